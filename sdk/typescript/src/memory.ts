// One namespace of the memory firewall, also in front of a user's own store (docs/policy/memory.md).

import { createHash } from "node:crypto";
import { Denied } from "./errors.js";
import { isPlain } from "./json.js";
import { denialOf, encoded, jsonOf, type Operations } from "./operations.js";
import { checkOptions, whole } from "./options.js";
import { collecting, failure, given, type Json, typeNames } from "./outputs.js";
import { REASONS } from "./reasons.js";
import type { GovernedCall } from "./replay.js";
import { type Label, NAME, NAME_RULE, taintLabel } from "./taint.js";

const CLASSIFICATIONS = ["none", "internal", "confidential", "secret"] as const;
const RELEASE_ITEMS_MAX = 64;
const ABSENT = ["MEMORY_UNKNOWN", "MEMORY_EXPIRED"];
const ITEM_REASONS = [...ABSENT, "MEMORY_QUARANTINED", "MEMORY_CLASSIFICATION"];
const ID_FIELDS = ["id", "id_", "_id", "node_id", "doc_id", "rowid"];
const TEXT_FIELDS = ["page_content", "pageContent", "text", "content", "document"];

export type Classification = (typeof CLASSIFICATIONS)[number];

export interface WriteOptions {
  labels?: readonly Label[];
  classification?: Classification;
  ttlSeconds?: number;
  /** The key is the id of a document in your own store, and the value describes it. */
  external?: boolean;
}

export interface MemoryWrite {
  seq: number;
  version: number;
  expires: string;
  /** Whether the value is tainted, and unreadable until an admin restores it. */
  quarantined: boolean;
}

/** A document that the firewall did not release. */
export interface Withheld {
  key: string;
  reason: string;
}

export interface RetrieverOptions<D> {
  /** A document's id in the store. */
  id?: (document: D) => unknown;
  labels?: readonly Label[] | ((document: D) => readonly Label[]);
  classification?: Classification | ((document: D) => Classification | undefined);
  /** The highest classification to release. */
  clearance?: Classification;
  onWithheld?: (withheld: Withheld) => unknown;
  /** Rebuilds a document from its JSON in a replay. */
  revive?: (json: any) => D;
}

/** A namespace. Each access is decided and recorded, and throws `Denied` unless it is allowed. */
export class Memory {
  readonly #operations: Operations;

  constructor(
    readonly namespace: string,
    operations: Operations,
  ) {
    if (typeof namespace !== "string" || !NAME.test(namespace)) throw new TypeError(`a namespace has ${NAME_RULE}`);
    this.#operations = operations;
  }

  /** The name under which the ledger knows a key or a document's id: itself if it is a valid name, otherwise its SHA-256. */
  key(key: unknown): string {
    if (key === undefined || key === null || key === "" || typeof key === "boolean")
      throw new TypeError(`${JSON.stringify(key)} cannot be a key`);
    const json = key instanceof Uint8Array ? Buffer.from(key).toString("hex") : jsonOf(key);
    const name = typeof json === "string" ? json : JSON.stringify(json);
    return NAME.test(name) ? name : `sha256:${createHash("sha256").update(name).digest("hex")}`;
  }

  /** Stores a value as JSON. */
  async write(key: unknown, value: unknown, options: WriteOptions = {}): Promise<MemoryWrite> {
    checkOptions("write", options, ["labels", "classification", "ttlSeconds", "external"]);
    const [args, labels] = [{ key: this.key(key), value: jsonOf(value) }, this.#operations.labels(options.labels)];
    const said = given({
      classification: checked(options.classification) !== "none" && options.classification,
      external: Boolean(options.external),
      ttl_seconds: options.ttlSeconds !== undefined && whole("ttlSeconds", options.ttlSeconds),
    });
    const call = this.#call("write", args, { ...said, labels });
    return this.#operations.do(call, async runId => {
      const request = { ...said, key: args.key, value_base64: encoded(args.value), labels: labels.map(taintLabel) };
      const { seq, details } = await this.#access(call, runId, "write", request);
      return { seq, version: Number(details.version), expires: details.expires, quarantined: "quarantined" in details };
    });
  }

  /** The value, or `undefined` if it is missing or expired. The run acquires the value's labels. */
  async read<T = unknown>(key: unknown, options: { clearance?: Classification } = {}): Promise<T | undefined> {
    checkOptions("read", options, ["clearance"]);
    const call = this.#call("read", { key: this.key(key) }, { clearance: checked(options.clearance) });
    const read = async (runId: string) => {
      const { value, value_base64 } = await this.#access(call, runId, "read", { ...call.options, key: this.key(key) });
      return value_base64 === undefined ? value : parsed(Buffer.from(value_base64, "base64"));
    };
    return this.#operations.do(call, read).catch(error => unlessAmong(ABSENT, error, undefined));
  }

  /** Removes a value, and returns whether there was one. Its payload stays in the ledger until it is erased. */
  async forget(key: unknown): Promise<boolean> {
    const request = { key: this.key(key) };
    const call = this.#call("forget", request);
    const forgotten = this.#operations.do(call, runId => this.#access(call, runId, "forget", request));
    return forgotten.then(
      () => true,
      error => unlessAmong(ABSENT, error, false),
    );
  }

  /** Puts the firewall in front of a function that searches your own store. The result has only the released documents. */
  retriever<A extends unknown[], D>(
    search: (...args: A) => Iterable<D> | Promise<Iterable<D>>,
    options: RetrieverOptions<D> = {},
  ): (...args: A) => Promise<D[]> {
    if (typeof search !== "function") throw new TypeError("retriever takes the function that searches the store");
    checkOptions("retriever", options, ["id", "labels", "classification", "clearance", "onWithheld", "revive"]);
    const [clearance, { revive }] = [checked(options.clearance), options];
    const revived = (types: string[]) => (value: Json) => {
      if (!revive && types.length > 0)
        throw new TypeError(`JSON does not restore ${types.join(", ")}; give the retriever \`revive\``);
      return { ...value, documents: value.documents.map((json: unknown) => (revive ? revive(json) : json)) };
    };
    return async (...args) => {
      const call = this.#call("search", { query: args.map(jsonOf) }, { clearance });
      const found = await this.#operations.do(
        call,
        runId => this.#search(call, runId, () => search(...args), options),
        revived,
      );
      for (const each of found.withheld) options.onWithheld?.(each);
      return found.documents;
    };
  }

  async #search<D>(call: GovernedCall, runId: string, search: () => unknown, options: RetrieverOptions<D>) {
    const ask = () =>
      this.#access(call, runId, "read", { ...call.options, query_base64: encoded(call.arguments?.query) });
    const [query, inner] = [await ask(), [] as number[]];
    const note = (outcome: Json) => this.#operations.note(call, runId, { outcome, inner }, query.seq);
    const found = { documents: [] as D[], withheld: [] as Withheld[] };
    try {
      const result = await collecting(inner, search);
      if (typeof result !== "object" || !(Symbol.iterator in Object(result))) {
        throw new TypeError("the search must return a list of documents; wrap it in a function that does");
      }
      const all = [...(result as Iterable<D>)];
      for (let start = 0; start < all.length; start += RELEASE_ITEMS_MAX) {
        const batch = all.slice(start, start + RELEASE_ITEMS_MAX);
        const items = batch.map(document => this.#item(document, options));
        // A release uses up its query.
        const { event_id } = start ? await collecting(inner, ask) : query;
        const reasons = await this.#release(runId, event_id, items);
        found.documents.push(...batch.filter((_, at) => !reasons[at]));
        found.withheld.push(...items.flatMap(({ id }, at) => (reasons[at] ? [{ key: id, reason: reasons[at] }] : [])));
      }
    } catch (error) {
      await note(error instanceof Denied ? denialOf(error) : { type: "error", ...failure(error) }).catch(
        () => undefined,
      );
      throw error;
    }
    let outcome: Json = { type: "unavailable", why: "json" };
    try {
      outcome = { type: "result", value: JSON.parse(JSON.stringify(found)), types: typeNames(found.documents) };
    } catch {
      // The agent gets its documents all the same.
    }
    await note(outcome);
    return found;
  }

  /** Why each item is withheld; empty for one that is released. */
  async #release(runId: string, query_decision: string, items: Json[]): Promise<string[]> {
    try {
      const { details } = await this.#access(this.#call("release", { items }), runId, "release", {
        query_decision,
        items,
      });
      const [released, codes] = [
        details.released?.split(",") ?? [],
        Object.fromEntries((details.withheld ?? "").split(",").map((pair: string) => pair.split(":"))),
      ];
      return items.map((_, at) => (released.includes(String(at)) ? "" : (REASONS[codes[at]] ?? "MEMORY_UNKNOWN")));
    } catch (error) {
      return unlessAmong(
        ITEM_REASONS,
        error,
        items.map(() => (error as Denied).codes?.[0]?.name ?? "MEMORY_UNKNOWN"),
      );
    }
  }

  #item<D>(document: D, { id, labels = [], classification }: RetrieverOptions<D>): Json {
    return {
      id: this.key(id?.(document) ?? idOf(document)),
      labels: (typeof labels === "function" ? labels(document) : labels).map(taintLabel),
      classification:
        checked(typeof classification === "function" ? classification(document) : classification) ?? "none",
    };
  }

  #call(verb: string, args: Json, options: Json = {}): GovernedCall {
    return { name: `memory ${verb}`, arguments: { namespace: this.namespace, ...args }, options: given(options) };
  }

  #access(call: GovernedCall, runId: string, verb: string, request: Json): Promise<Json> {
    const { environment, subject } = this.#operations;
    const act = given({ environment, subject, namespace: this.namespace, run_id: runId });
    return this.#operations.rule(call, runId, `/v1/memory/${verb}`, { ...request, act }, "dare.memory.access");
  }
}

/** A document's id where stores usually put it. One without an id is identified by its text. */
function idOf(document: any): unknown {
  if (typeof document !== "object" || document instanceof URL) return document;
  // `[document, score]`, or a row that starts with its id.
  if (Array.isArray(document)) return idOf(document[0]);
  const ids = [document, document?.metadata].flatMap(holder => ID_FIELDS.map(name => holder?.[name]));
  const texts = TEXT_FIELDS.map(name => document?.[name]).filter(text => !isPlain(text));
  const found = [...ids, ...texts].find(value => (value || value === 0) && typeof value !== "function");
  if (found === undefined)
    throw new TypeError("cannot find the id of a document; give the retriever `id: document => ...`");
  return found;
}

function checked(level: Classification | undefined): Classification | undefined {
  if (level === undefined || CLASSIFICATIONS.includes(level)) return level;
  throw new TypeError(`${JSON.stringify(level)} is not a classification; give one of ${CLASSIFICATIONS.join(", ")}`);
}

function unlessAmong<T>(reasons: string[], error: unknown, result: T): T {
  if (error instanceof Denied && error.codes.every(({ name = "" }) => reasons.includes(name))) return result;
  throw error;
}

/** JSON data, or the bytes of anything else that another client stored. */
export function parsed(content: Buffer): unknown {
  try {
    return JSON.parse(content.toString());
  } catch {
    return content;
  }
}
