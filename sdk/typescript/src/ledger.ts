// Asks the nodes of a ledger over HTTP/JSON: attempts until an answer, a refusal or the deadline, all with the same bytes.

import type { Agent } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { Batcher, BatchPolicy, COMMANDS_MAX, IN_FLIGHT_MAX, type Command, type Reply } from "./batching.js";
import { NotDecided } from "./errors.js";
import { type DecisionEvent, Hooks, type OutcomeEvent } from "./hooks.js";
import { agentFor, CONNECTIONS_MAX, NoResponse, send } from "./https.js";
import { Exchanger, type Identity, UnreadableToken, UnsettledFile } from "./identity.js";
import { given, type Json } from "./outputs.js";
import { trace } from "./trace.js";
import { Turns } from "./turns.js";
import { exact, type Fields, type KeyChanges, type Pinned, type Stated, Trust } from "./trust.js";
import type {
  ApprovalInfo,
  ApprovalsResponse,
  Calls,
  EntriesPage,
  EvaluateRequest,
  EvaluateResponse,
  KeyringResponse,
  Problem,
  Redemption,
} from "./wire.js";

/** Where a ledger is, who asks, and whose certificates are accepted. */
export interface Place {
  /** HTTP/JSON addresses of nodes, `host:port`; one that answers is enough. */
  addresses: string[];
  /** The authority of the nodes' certificates, PEM. */
  ca: Buffer;
  /** The client's certificate and its key, PEM; not needed where nodes take the token alone. */
  cert?: Buffer | undefined;
  key?: Buffer | undefined;
  /** The bearer token; unused with `identity`. */
  token: string;
  /** A token that is exchanged for bearer tokens. */
  identity?: Identity | undefined;
  /** The name to expect in the nodes' certificates instead of the address's host. */
  domain?: string | undefined;
  /** The ledger's name and its public root key, in hexadecimal: what answers are verified against. */
  pinned?: Pinned | undefined;
}

/** Throws if no decision may be requested. */
export type Precondition = (ledger: Ledger) => Promise<void>;

/** An answer, and the exact text that it was read from. */
export interface Answer<A> {
  answer: A;
  text: string;
}

type Request =
  { method: "GET" } | ({ method: "POST"; id?: string | undefined } & Pick<Command, "body" | "cancel" | "isAlone">);

interface Deadline {
  until: number;
  signal: AbortSignal;
  timeoutFactor: number;
}

interface Connection {
  place: Place;
  agent: Agent;
  batcher: Batcher;
}

const PAUSE_FIRST_MS = 20;
const PAUSE_LONGEST_MS = 500;
/** The response timeout doubles after each such timeout, up to this factor, so that a slow request can succeed. */
const TIMEOUT_FACTOR_MAX = 8;
/** The requests that a policy decides. */
const DECIDED = /^\/v1\/(evaluate|check|memory\/.*|messages|leases|leases\/delegate)$/;
/** How a node from before kernel version 13 refuses these members. */
const UNKNOWN_MEMBER = /context\.(end_user|hidden_parameters|new_process)\b.* is unknown/;
const STALE_CREDENTIAL = ["UNAUTHENTICATED", "CREDENTIAL_NOT_VALID"];

/** The environment and subject of each decision that this process has received in an implicit run. */
const knownActors = new Set<string>();

export class Ledger {
  readonly decisions = new Hooks<DecisionEvent>();
  readonly outcomes = new Hooks<OutcomeEvent>();
  readonly #locate: () => Promise<Place>;
  readonly #deadlineMs: number;
  readonly #precondition: Precondition | undefined;
  #connection: Promise<Connection> | undefined;
  /** The connection to a ledger whose kernel is too old to redeem together with the decision. */
  #older: Promise<Connection> | undefined;
  #trust: Trust | undefined;
  readonly #exchanger = new Exchanger();
  readonly #turns = new Turns(CONNECTIONS_MAX);
  readonly #batching = new BatchPolicy();
  /** Commands in batches need no connection each: these turns fill the requests in flight and the next one. */
  readonly #batchTurns = new Turns((IN_FLIGHT_MAX + 1) * COMMANDS_MAX);
  /** Which of the addresses is asked. */
  #turn = 0;

  /** `locate` is asked again whenever a connection failed: certificates are renewed, and nodes come back elsewhere. */
  constructor(locate: () => Promise<Place>, deadlineMs: number, precondition?: Precondition) {
    this.#precondition = precondition;
    this.#locate = locate;
    this.#deadlineMs = deadlineMs;
  }

  /**
   * Makes a call. Its request needs an id already: it may be sent several times. `patience` makes the deadline longer. `at` is the path where it
   * names something.
   */
  ask<P extends keyof Calls>(
    path: P,
    request: Calls[P]["request"],
    patience = 1,
    at: string = path,
  ): Promise<Answer<Calls[P]["answer"]>> {
    return this.#repeat(at, posted(request), patience);
  }

  /** `behindMax` limits the attempts for an entry that no node has, and that may not exist. */
  get(path: string, query: Json = {}, behindMax = Infinity): Promise<Answer<Json>> {
    return this.#repeat(`${path}?${new URLSearchParams(given(query))}`, { method: "GET" }, 1, behindMax);
  }

  /** Sends a request that has its id already. */
  async post(path: string, request: Json): Promise<Json> {
    return (await this.#repeat<Json>(path, posted(request))).answer;
  }

  /** The ledger's name: the pinned one or, without one, the one that a node reports. */
  async origin(): Promise<string> {
    const { pinned } = (await this.#connected()).place;
    return pinned?.origin ?? JSON.parse((await this.get("/v1/keyring")).answer.genesis).origin;
  }

  /** Every approval that is pending, page by page. */
  async approvals(): Promise<ApprovalInfo[]> {
    const found: ApprovalInfo[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const query = new URLSearchParams({ status: "pending", after });
      const { answer }: Answer<ApprovalsResponse> = await this.#repeat(`/v1/approvals?${query}`, { method: "GET" });
      found.push(...answer.approvals);
      after = answer.next_after || undefined;
    }
    return found;
  }

  /** One approval, whatever its status. */
  async approval(id: string): Promise<ApprovalInfo> {
    // The list is in the order of ids, so this page starts at the approval or just before it.
    const query = new URLSearchParams({ after: id.slice(0, -1), limit: "16" });
    const { answer } = await this.#repeat<ApprovalsResponse>(`/v1/approvals?${query}`, { method: "GET" });
    const found = answer.approvals.find(({ approval_id }) => approval_id === id);
    if (!found) throw new NotDecided("APPROVAL_UNKNOWN", "refused", `the ledger has no approval ${id}`);
    return found;
  }

  /** Has a call decided and redeemed in one step. A ledger of an older kernel only decides it. */
  async decide(request: EvaluateRequest, redeem: Redemption, cancel?: AbortSignal): Promise<Answer<EvaluateResponse>> {
    if (!this.#older || this.#older !== this.#connection) {
      try {
        return await this.judge("/v1/evaluate", { ...request, redeem }, cancel);
      } catch (error) {
        if (!(error instanceof NotDecided && error.code === "NEEDS_KERNEL") || request.context?.end_user) throw error;
        this.#older = this.#connection;
      }
    }
    return this.judge("/v1/evaluate", request, cancel);
  }

  /** Has a call evaluated or checked. An older node gets it without the hints that it does not know. */
  async judge<P extends "/v1/evaluate" | "/v1/check">(
    path: P,
    request: EvaluateRequest,
    cancel?: AbortSignal,
  ): Promise<Answer<Calls[P]["answer"]>> {
    const actor = JSON.stringify([request.environment, request.subject]);
    const isFirst = !request.run_id && !knownActors.has(actor);
    const send = (hints: Json) =>
      this.#repeat<Calls[P]["answer"]>(path, posted({ ...request, context: { ...request.context, ...hints } }, cancel));
    const answer = await send(given({ new_process: isFirst })).catch((error: unknown) => {
      if (!(error instanceof NotDecided && error.code === "MALFORMED" && UNKNOWN_MEMBER.test(error.why))) throw error;
      // The refusal is not remembered, because the next node may know the hints.
      if (!request.context?.end_user) return send({ hidden_parameters: undefined });
      const why = "an end user needs kernel version 13; upgrade the ledger's nodes";
      throw new NotDecided("NEEDS_KERNEL", error.write, why, { cause: error });
    });
    if (isFirst && path === "/v1/evaluate") knownActors.add(actor);
    return answer;
  }

  /** Verifies what an answer's receipt says, where a root key is pinned. */
  async prove(receipt: string | undefined, stated: Stated): Promise<void> {
    const { pinned } = (await this.#connected()).place;
    if (!pinned) return;
    this.#trust ??= new Trust(pinned, minSize => this.#keyChanges(minSize));
    await this.#trust.prove(receipt, stated).catch((error: unknown) => {
      if (error instanceof NotDecided) throw error;
      throw new NotDecided("NOT_PROVEN", "outcome-unknown", said(error), { cause: error });
    });
  }

  /** The endorsements and retirements, from a node with at least `minSize` entries. */
  async #keyChanges(minSize: number): Promise<KeyChanges> {
    try {
      const { answer } = await this.#repeat<KeyringResponse>(`/v1/keyring?min_size=${minSize}`, { method: "GET" });
      const bodies = (field: "endorsement" | "retirement") =>
        answer.changes.flatMap(({ [field]: text }) => (text ? [exact(text) as Fields] : []));
      return { endorsed: bodies("endorsement"), retired: bodies("retirement") };
    } catch (error) {
      if (!(error instanceof NotDecided && error.code === "NO_SUCH_PATH")) throw error;
    }
    // An older node. When it stops, it cuts a listing without an error and refuses the next request. A missing endorsement fails the call,
    // but a missing retirement would go unnoticed, so those are listed twice.
    const endorsed = await this.#systemEntries("assent.key.endorsed");
    const retired = await this.#systemEntries("assent.key.retired");
    return { endorsed, retired: [...retired, ...(await this.#systemEntries("assent.key.retired"))] };
  }

  /** The bodies of the system entries of a type. */
  async #systemEntries(type: string): Promise<Fields[]> {
    const bodies: Fields[] = [];
    for (let from: number | undefined = 0; from !== undefined;) {
      const query = new URLSearchParams({ tenant: "-", type, from_seq: String(from), limit: "1000" });
      const { answer }: Answer<EntriesPage> = await this.#repeat(`/v1/entries?${query}`, { method: "GET" });
      bodies.push(...answer.entries.map(entry => (exact(entry.leaf ?? "") as { body: Fields }).body));
      from = answer.next_from_seq;
    }
    return bodies;
  }

  async #repeat<A>(path: string, request: Request, patience = 1, behindMax = Infinity): Promise<Answer<A>> {
    if (this.#precondition && DECIDED.test(path)) await this.#precondition(this);
    let until = Date.now() + patience * this.#deadlineMs;
    let [inDoubt, waits, behind, timeoutFactor] = [false, 0, 0, 1];
    let previous: Failure | undefined;
    for (let pause = PAUSE_FIRST_MS; ; pause = Math.min(2 * pause, PAUSE_LONGEST_MS)) {
      // A request that may have been recorded cannot be withdrawn.
      if (inDoubt && request.method === "POST") request = { ...request, cancel: undefined, isAlone: true };
      const isBatched = request.method === "POST" && !inDoubt && this.#batching.accepts(path, request.body);
      const turns = isBatched ? this.#batchTurns : this.#turns;
      until += await turns.take();
      try {
        const text = await this.#attempt(path, request, Math.max(until - Date.now(), 1), timeoutFactor);
        turns.answered();
        const answer: Json = JSON.parse(text);
        if (request.method === "POST") assertResponseTo(path, request.id, answer);
        return { answer: answer as A, text };
      } catch (error) {
        const failure = Failure.of(error);
        // A quota's delay is exact: an earlier retry cannot succeed. Other delays are estimates.
        const longest = failure.code === "QUOTA_EXCEEDED" ? Infinity : PAUSE_LONGEST_MS;
        const wait = Math.max(pause * (0.5 + Math.random() / 2), Math.min(failure.retryAfterMs, longest));
        inDoubt ||= failure.write === "outcome-unknown";
        if (failure.code === "BEHIND") behind += 1;
        if (failure.code === "ETIMEDOUT" && failure.cause instanceof NoResponse && failure.cause.wasSent) {
          timeoutFactor = Math.min(2 * timeoutFactor, TIMEOUT_FACTOR_MAX);
        }
        if (failure.write === "refused" || behind >= behindMax || Date.now() + wait >= until) {
          // If the deadline left no time to connect, the previous response says why the call failed.
          const isCutShort = failure.cause instanceof NoResponse && failure.cause.cause.name === "TimeoutError";
          const { code, message, cause } = (isCutShort && failure.write === "not-accepted" && previous) || failure;
          // A refusal says nothing about the attempts before it.
          throw new NotDecided(code, inDoubt ? "outcome-unknown" : failure.write, message, { cause });
        }
        // One lagging node does not show that an entry is missing.
        previous = failure.cause || failure.code === "BEHIND" ? undefined : failure;
        waits = wait;
      } finally {
        turns.leave();
      }
      // An aborted call stops waiting, and its next attempt withdraws it.
      const signal = request.method === "POST" && !inDoubt && !request.cancel?.aborted ? request.cancel : undefined;
      await sleep(waits, undefined, { signal }).catch(() => {});
    }
  }

  #connected(): Promise<Connection> {
    this.#connection ??= this.#connect().catch((error: unknown) => {
      this.#connection = undefined;
      throw error;
    });
    return this.#connection;
  }

  async #attempt(path: string, request: Request, timeMs: number, timeoutFactor: number): Promise<string> {
    const connecting = this.#connected();
    try {
      const connection = await connecting;
      const deadline = after(timeMs, timeoutFactor);
      const { identity, token } = connection.place;
      if (!identity) return await this.#send(connection, path, request, token, deadline);
      for (let mayRepeat = true; ; mayRepeat = false) {
        const exchanged = await this.#exchanged(connection, identity, timeMs, timeoutFactor);
        try {
          return await this.#send(connection, path, request, exchanged, deadline);
        } catch (error) {
          if (!(error instanceof Failure && STALE_CREDENTIAL.includes(error.code))) throw error;
          this.#exchanger.discard(exchanged);
          if (!mayRepeat) throw error;
        }
      }
    } catch (error) {
      const failure = Failure.of(error);
      if (!failure.stays) this.#leave(connecting);
      throw failure;
    }
  }

  async #send(
    connection: Connection,
    path: string,
    request: Request,
    token: string,
    deadline: Deadline,
  ): Promise<string> {
    const { status, text } = await (request.method === "POST"
      ? connection.batcher.send({ ...request, path, token, ...deadline })
      : this.#request(connection, path, request, token, deadline));
    if (status >= 200 && status < 300) return text;
    throw Failure.answered(status, text);
  }

  async #request(
    { place, agent }: Connection,
    path: string,
    request: Request,
    token: string,
    { signal, timeoutFactor }: Deadline,
  ): Promise<Reply> {
    return send(agent, `https://${place.addresses[this.#turn % place.addresses.length]}${path}`, {
      method: request.method,
      body: request.method === "POST" ? request.body : undefined,
      headers: { ...(token && { authorization: `Bearer ${token}` }), "content-type": "application/json", ...trace() },
      signal,
      timeoutFactor,
    });
  }

  /** A bearer token from an exchange. If that fails, the call that needed it was not sent. */
  #exchanged(connection: Connection, identity: Identity, timeMs: number, timeoutFactor: number): Promise<string> {
    const post = (path: string, body: string) =>
      this.#send(connection, path, { method: "POST", body }, "", after(timeMs, timeoutFactor));
    return this.#exchanger.token(identity, post).catch((error: unknown) => {
      if (error instanceof UnreadableToken) throw new Failure("IDENTITY_TOKEN", "refused", error.message);
      if (error instanceof UnsettledFile) throw new Failure("IDENTITY_TOKEN", "not-accepted", error.message);
      const { code, write, message, cause, retryAfterMs, stays } = Failure.of(error);
      const unsent = write === "refused" ? write : "not-accepted";
      throw new Failure(code, unsent, `the token exchange failed: ${message}`, cause, retryAfterMs, stays);
    });
  }

  async #connect(): Promise<Connection> {
    const place = await this.#locate().catch((error: unknown) => {
      throw new Failure("NOT_CONFIGURED", "refused", said(error), error);
    });
    const connection: Connection = {
      place,
      agent: agentFor(place),
      batcher: new Batcher(this.#batching, ({ path, body, token, ...deadline }) =>
        this.#request(connection, path, { method: "POST", body }, token, deadline),
      ),
    };
    return connection;
  }

  /** Has the next attempt look anew where the ledger is, and ask another node. */
  #leave(connecting: Promise<Connection>): void {
    if (this.#connection !== connecting) return; // Somebody else did.
    this.#connection = undefined;
    this.#turn += 1;
  }
}

/** Why an attempt came to nothing, and what became of its request. */
class Failure extends Error {
  constructor(
    readonly code: string,
    readonly write: Problem["write"],
    message: string,
    cause?: unknown,
    readonly retryAfterMs = 0,
    /** Whether the next request goes the same way. Otherwise certificates and token are read anew, and another node is asked. */
    readonly stays = false,
  ) {
    super(message, { cause });
  }

  static of(error: unknown): Failure {
    if (error instanceof Failure) return error;
    const cause = error instanceof NoResponse ? error.cause : error;
    const given = typeof cause === "object" && cause !== null && "code" in cause ? cause.code : undefined;
    const code = typeof given === "string" ? given : "";
    if (/CERT|ERR_TLS|ERR_SSL|UNABLE_TO_/.test(code)) return new Failure(code, "refused", said(cause), error);
    const neverSent = error instanceof NoResponse && !error.wasSent;
    return new Failure(code || "NO_ANSWER", neverSent ? "not-accepted" : "outcome-unknown", said(cause), error);
  }

  static answered(status: number, text: string): Failure {
    try {
      const { code, write, message, retry_after_ms } = JSON.parse(text) as Problem;
      // One that has too much to do stays the right one: others would only pass the request on to it.
      const stays = status === 429 || (write === "refused" && status !== 401);
      const explained = ["NO_SUCH_PATH", "UNIMPLEMENTED"].includes(code)
        ? "the node runs an older release that lacks this feature; upgrade the cluster"
        : message;
      if (code && write) return new Failure(code, write, explained, undefined, retry_after_ms, stays);
    } catch {
      // Not a node's words.
    }
    return new Failure(`HTTP_${status}`, "outcome-unknown", "the response did not come from an Assent node");
  }
}

function posted(request: Json, cancel?: AbortSignal): Request {
  return { method: "POST", body: JSON.stringify(request), id: request.request_id, cancel };
}

/** A receipt proves the request id that its response states. Only this check ties that id to the caller's request. */
function assertResponseTo(path: string, sent: string | undefined, { request_id: stated }: Json): void {
  if (!sent || stated === sent || (!stated && path !== "/v1/evaluate")) return;
  throw new Failure("NOT_PROVEN", "outcome-unknown", "the response has the request_id of another request");
}

function after(timeMs: number, timeoutFactor: number): Deadline {
  return { until: Date.now() + timeMs, signal: AbortSignal.timeout(timeMs), timeoutFactor };
}

function said(error: unknown): string {
  return error instanceof Error ? error.message || error.name : String(error);
}
