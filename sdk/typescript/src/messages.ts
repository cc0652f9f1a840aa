// Signed messages between the agents of a tenant (docs/formats/agent-messages.md).

import { createHash, createPrivateKey, createPublicKey, type KeyObject, randomBytes, sign, verify } from "node:crypto";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { InvalidMessage, NotDecided } from "./errors.js";
import { canonical, memberText } from "./json.js";
import { runName } from "./names.js";
import { parsed } from "./memory.js";
import { jsonOf, type Operations } from "./operations.js";
import { checkOptions, whole } from "./options.js";
import { given, type Json } from "./outputs.js";
import { exactBytes, labelsOf } from "./recording.js";
import { type Label, taintLabel } from "./taint.js";

const SIGNED_FIELDS =
  "schema_version time run_id trace_id protocol capabilities nonce expires_at sender_instance sender recipient recipient_run_id content_type payload_hash";
/** How many attempts, each at the next node, find that an entry does not exist before a read gives up. */
const BEHIND_MAX = 5;
/** The DER that precedes the 32 bytes of an Ed25519 key. */
const [PKCS8, SPKI] = ["302e020100300506032b657004220420", "302a300506032b6570032100"];

/** An agent's Ed25519 key. An admin registers its `publicKey` under `keyId` with `assent message register-key`. */
export class SigningKey {
  readonly publicKey: string;
  readonly #key: KeyObject;

  /** `secret` is 64 hexadecimal digits. */
  constructor(
    readonly keyId: string,
    secret: string,
  ) {
    if (!/^[0-9a-f]{64}$/i.test(secret)) throw new TypeError("a signing key is 64 hexadecimal digits");
    this.#key = createPrivateKey({ key: Buffer.from(PKCS8 + secret, "hex"), format: "der", type: "pkcs8" });
    this.publicKey = createPublicKey(this.#key).export({ format: "der", type: "spki" }).toString("hex").slice(-64);
  }

  /** Reads the file that `assent message send --sign-with` takes. */
  static load(keyId: string, path: string): SigningKey {
    if (process.platform !== "win32" && statSync(path).mode & 0o037)
      throw new Error(`${path} is readable by others; run: chmod 600 ${path}`);
    return new SigningKey(keyId, readFileSync(path, "utf8").trim());
  }

  /** Generates a key into a new file. */
  static create(keyId: string, path: string): SigningKey {
    writeFileSync(path, `${randomBytes(32).toString("hex")}\n`, { mode: 0o600, flag: "wx" });
    return SigningKey.load(keyId, path);
  }

  sign(text: Buffer): string {
    return sign(null, text, this.#key).toString("hex");
  }
}

export interface SendOptions {
  capabilities?: readonly string[];
  labels?: readonly Label[];
  recipientRun?: string;
  /** By default 300; at most a day. */
  ttlSeconds?: number;
}

/** What a message has to match. */
export interface ReadOptions {
  sender?: string;
  publicKey?: string;
}

/** A message that the ledger accepted and whose signature this process has verified. */
export interface Message<T = unknown> {
  seq: number;
  sender: string;
  recipient: string;
  payload: T;
  capabilities: string[];
  /** The taint that the recipient has acquired from it. */
  labels: string[];
  recipientRun: string;
  expiresAt: string;
  keyId: string;
}

/** Sends and reads messages. The sender passes the number that `send` returns to the recipient, by any means. */
export class Messages {
  readonly #operations: Operations;
  readonly #key: SigningKey | undefined;

  constructor(operations: Operations, key?: SigningKey) {
    if (key !== undefined && !(key instanceof SigningKey)) throw new TypeError("messages takes a SigningKey");
    this.#operations = operations;
    this.#key = key;
  }

  /** Signs and records a message, and returns its position in the ledger. The recipient acquires this run's taint. */
  async send(recipient: string, payload: unknown, options: SendOptions = {}): Promise<number> {
    checkOptions("send", options, ["capabilities", "labels", "recipientRun", "ttlSeconds"]);
    const { capabilities, ttlSeconds = 300 } = options;
    const recipientRun = options.recipientRun && runName(options.recipientRun);
    const [json, labels] = [jsonOf(payload), this.#operations.labels(options.labels)];
    const said = given({
      capabilities,
      labels,
      recipient_run: recipientRun,
      ttl_seconds: whole("ttlSeconds", ttlSeconds),
    });
    const call = { name: "message send", arguments: { recipient, payload: json }, options: said };
    return this.#operations.do(call, async runId => {
      if (!this.#key) throw new TypeError("sending needs a key; use assent.messages(SigningKey.load(keyId, path))");
      const [identity, content, now] = [
        await this.#operations.identity(),
        Buffer.from(JSON.stringify(json)),
        Date.now(),
      ];
      const stamp = (ms: number) => new Date(ms).toISOString().replace("Z", "000Z");
      const message = {
        ...given({ run_id: runId, capabilities, recipient_run_id: recipientRun }),
        schema_version: "v1",
        time: stamp(now),
        protocol: "1.0",
        nonce: randomBytes(16).toString("hex"),
        expires_at: stamp(now + ttlSeconds * 1000),
        sender: identity.subject,
        recipient,
        content_type: "application/json",
        payload_base64: content.toString("base64"),
        payload_hash: sha256(content),
        key_id: this.#key.keyId,
        taint: labels.map(taintLabel),
      };
      const signed = { ...message, signature: this.#key.sign(signedText(identity, message)) };
      return (await this.#operations.rule(call, runId, "/v1/messages", signed, "dare.agent.message")).seq;
    });
  }

  /** Fetches and verifies a message for this agent. Throws `InvalidMessage`. */
  read<T = unknown>(seq: number, options: ReadOptions = {}): Promise<Message<T>> {
    return this.#read("read", seq, options, {});
  }

  /** `read`, which also checks that a payload from your own transport is the signed one. */
  async verify<T>(seq: number, payload: T, options: ReadOptions = {}): Promise<Message<T>> {
    return this.#read("verify", seq, options, { payload: jsonOf(payload) });
  }

  async #read<T>(verb: string, seq: number, options: ReadOptions, expected: Json): Promise<Message<T>> {
    checkOptions(verb, options, ["sender", "publicKey"]);
    const pinned = given({ sender: options.sender, public_key: options.publicKey?.toLowerCase() });
    const call = { name: `message ${verb}`, arguments: { seq: whole("seq", seq, 0), ...expected }, options: pinned };
    const found = await this.#operations.noted(call, async (): Promise<Json> => {
      const [{ ledger, subject }, identity] = [this.#operations, await this.#operations.identity()];
      try {
        const { answer, text } = await ledger.get(`/v1/messages/${seq}`, { subject }, BEHIND_MAX);
        return verified(answer, exactBytes(answer.message, memberText(text, "message") ?? "{}", "payload"), identity, {
          ...pinned,
          ...expected,
        });
      } catch (error) {
        if (error instanceof NotDecided && error.code === "BEHIND")
          return { invalid: `the ledger has no entry ${seq} on the nodes that answered` };
        if (error instanceof NotDecided && ["NOT_FOUND", "FORBIDDEN", "CONFLICT"].includes(error.code))
          return { invalid: error.why };
        throw error;
      }
    });
    if (found.invalid) throw new InvalidMessage(seq, found.invalid);
    const { sender, recipient, payload, capabilities, labels, recipient_run, expires_at, key_id } = found;
    return {
      seq,
      sender,
      recipient,
      payload,
      capabilities,
      labels,
      recipientRun: recipient_run,
      expiresAt: expires_at,
      keyId: key_id,
    };
  }
}

/** The fields of a message, or why it is `invalid`. */
function verified({ message, public_key, taint }: Json, content: Buffer, identity: Json, expected: Json): Json {
  const { sender, recipient, expires_at, key_id, capabilities = [], recipient_run_id = "", signature = "" } = message;
  const key = createPublicKey({ key: Buffer.from(SPKI + public_key, "hex"), format: "der", type: "spki" });
  const payload = jsonOf(parsed(content));
  const checks = {
    "its payload is not the signed one": sha256(content) === message.payload_hash,
    "its signature does not verify": verify(null, signedText(identity, message), key, Buffer.from(signature, "hex")),
    "it is for another recipient": recipient === identity.subject,
    [`its sender is ${sender}`]: (expected.sender ?? sender) === sender,
    "it was signed with another key": (expected.public_key ?? public_key) === public_key,
    "the given payload is not the signed one":
      !("payload" in expected) || canonical(expected.payload) === canonical(payload),
  };
  const [invalid] = Object.entries(checks).find(([, holds]) => !holds) ?? [];
  if (invalid) return { invalid };
  return {
    sender,
    recipient,
    expires_at,
    key_id,
    payload,
    capabilities,
    labels: labelsOf(taint),
    recipient_run: recipient_run_id,
  };
}

function signedText({ origin, tenant }: Json, message: Json): Buffer {
  const fields = SIGNED_FIELDS.split(" ").map(name => [message[name] ?? ""].flat().join(","));
  return Buffer.from(["assent/agent-message/1", origin, tenant, ...fields, ""].join("\n"));
}

function sha256(content: Buffer): string {
  return createHash("sha256").update(content).digest("hex");
}
