// Automatic batching. A command is sent immediately unless two requests are in flight; those that arrive meanwhile go out together.
// A batch carries single attempts, so deadlines and retries stay with each caller.

import { itemTexts } from "./json.js";
import { trace } from "./trace.js";
import type { Problem } from "./wire.js";

/** An HTTP response, or a command's part of one. */
export interface Reply {
  status: number;
  text: string;
}

/** One attempt of a call. */
export interface Command {
  path: string;
  body: string;
  token: string;
  /** The deadline by `Date.now`, at which `signal` aborts. */
  until: number;
  signal: AbortSignal;
  /** Multiplies the time that the node may be silent. */
  timeoutFactor: number;
  /** Withdraws the command while its batch waits. Once it is sent, the caller needs its result. */
  cancel?: AbortSignal | undefined;
  /** Keeps it out of batches, one of which may have lost the previous response. */
  isAlone?: boolean | undefined;
}

interface Member {
  command: Command;
  traceparent: string;
  /** Without a reply, the caller sends its command alone. */
  resolve(reply: Reply | undefined): void;
  reject(error: unknown): void;
}

interface Batch {
  members: Member[];
  bytes: number;
  timer: NodeJS.Timeout;
}

export const IN_FLIGHT_MAX = 2;
/** Larger batches save little, and a busy node must finish one within the timeout of an attempt. */
export const COMMANDS_MAX = 64;
/** Longest wait for a request to return, so that a slow call cannot hold up the others. */
const WAIT_MAX_MS = 50;
const COMMAND_BYTES_MAX = 64 << 10;
const BATCH_BYTES_MAX = 1 << 20;
const FALLBACK_MS = 60_000;
const PATHS = ["/v1/evaluate", "/v1/redeem", "/v1/complete"];
const WITHDRAWN = { status: 409, text: '{"code":"ABORTED","write":"refused","message":"the call was aborted"}' };
const STATUSES: Record<string, number> = {
  UNAUTHENTICATED: 401,
  CREDENTIAL_NOT_VALID: 401,
  OVERLOADED: 429,
  QUOTA_EXCEEDED: 429,
};

/** Which commands may join batches. It outlives a connection. */
export class BatchPolicy {
  #resumesAt: number;

  constructor() {
    const value = (process.env["ASSENT_BATCHING"] ?? "").trim().toLowerCase();
    const isOff = ["off", "false", "0"].includes(value);
    if (!isOff && !["", "on", "true", "1"].includes(value)) {
      throw new TypeError(`ASSENT_BATCHING is "${value}"; set it to on or off`);
    }
    this.#resumesAt = isOff ? Infinity : 0;
  }

  accepts(path: string, body: string): boolean {
    return performance.now() >= this.#resumesAt && PATHS.includes(path) && Buffer.byteLength(body) <= COMMAND_BYTES_MAX;
  }

  /** For an older node, or a proxy that permits only the paths it knows. */
  suspend(): void {
    this.#resumesAt = performance.now() + FALLBACK_MS;
  }
}

/** The batches of one connection. */
export class Batcher {
  readonly #policy: BatchPolicy;
  readonly #post: (command: Command) => Promise<Reply>;
  readonly #waiting: Batch[] = [];
  #inFlight = 0;

  constructor(policy: BatchPolicy, post: (command: Command) => Promise<Reply>) {
    this.#policy = policy;
    this.#post = post;
  }

  /** Sends a request, in a batch if it would otherwise be the third in flight. */
  async send(command: Command): Promise<Reply> {
    if (command.cancel?.aborted) return WITHDRAWN;
    const isUrgent = command.until - Date.now() <= 2 * WAIT_MAX_MS;
    if (isUrgent || command.isAlone || !this.#policy.accepts(command.path, command.body)) return this.#post(command);
    if (this.#inFlight < IN_FLIGHT_MAX) return this.#counted(command);
    return (await this.#join(command)) ?? this.#post(command);
  }

  async #counted(command: Command): Promise<Reply> {
    this.#inFlight += 1;
    try {
      return await this.#post(command);
    } finally {
      this.#inFlight -= 1;
      if (this.#inFlight < IN_FLIGHT_MAX) this.#dispatchOldest();
    }
  }

  #join(command: Command): Promise<Reply | undefined> {
    const [bytes, { signal }] = [Buffer.byteLength(command.body), command];
    let batch = this.#waiting.at(-1);
    if (!batch || batch.members.length === COMMANDS_MAX || batch.bytes + bytes > BATCH_BYTES_MAX) {
      batch = { members: [], bytes: 0, timer: setTimeout(() => this.#dispatchOldest(), WAIT_MAX_MS) };
      this.#waiting.push(batch);
    }
    batch.bytes += bytes;
    let abort: () => void;
    return new Promise<Reply | undefined>((resolve, reject) => {
      signal.throwIfAborted();
      signal.addEventListener("abort", (abort = () => reject(signal.reason)));
      batch.members.push({ command, traceparent: trace()["traceparent"] ?? "", resolve, reject });
    }).finally(() => signal.removeEventListener("abort", abort));
  }

  #dispatchOldest(): void {
    const batch = this.#waiting.shift();
    clearTimeout(batch?.timer);
    for (const { command, resolve } of batch?.members ?? []) if (command.cancel?.aborted) resolve(WITHDRAWN);
    const members = batch?.members.filter(({ command }) => !command.signal.aborted && !command.cancel?.aborted) ?? [];
    if (members.length === 0) {
      // No response will come to send the next one.
      if (batch && this.#inFlight < IN_FLIGHT_MAX) this.#dispatchOldest();
      return;
    }
    this.#exchange(members).then(
      replies => members.forEach((member, index) => member.resolve(replies[index])),
      (error: unknown) => members.forEach(member => member.reject(error)),
    );
  }

  async #exchange(members: Member[]): Promise<(Reply | undefined)[]> {
    const latest = members.map(({ command }) => command).reduce((a, b) => (b.until > a.until ? b : a));
    const body = `{"commands":[${members.map(member => commandText(member, latest.token)).join()}]}`;
    const timeoutFactor = Math.max(...members.map(({ command }) => command.timeoutFactor));
    const reply = await this.#counted({ ...latest, path: "/v1/batch", body, timeoutFactor });
    if ([403, 404, 405, 501].includes(reply.status)) this.#policy.suspend();
    else if (reply.status === 429 || reply.status >= 500) return members.map(() => reply);
    // Any other refusal may be about one command: a field of the wrong type makes the whole body malformed.
    if (reply.status !== 200) return [];
    const results = itemTexts(reply.text);
    if (results.length !== members.length) throw new Error(`${results.length} results for ${members.length} commands`);
    return results.map(replyOf);
  }
}

function commandText({ command: { path, body, token, until }, traceparent }: Member, sharedToken: string): string {
  const timeout_ms = Math.min(Math.max(Math.ceil(until - Date.now()), 1), 2 ** 31);
  const rest = { traceparent, timeout_ms, ...(token !== sharedToken && { authorization: `Bearer ${token}` }) };
  return `{"${path.slice("/v1/".length)}":${body},${JSON.stringify(rest).slice(1)}`;
}

/** A result, which is an object with one member, as the command's own path returns it. */
function replyOf(result: string): Reply | undefined {
  const colon = result.indexOf(":");
  const text = result.slice(colon + 1, -1);
  if (!result.slice(0, colon).includes('"failure"')) return { status: 200, text };
  const { code, write } = JSON.parse(text) as Problem;
  return code === "SEND_ALONE" ? undefined : { status: STATUSES[code] ?? (write === "refused" ? 409 : 503), text };
}
