// Runs an agent's code against a recording. While a replay is open, no guarded tool of this process runs.

import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { ReplayDifference, ReplayError } from "./errors.js";
import { canonical } from "./json.js";
import type { Json } from "./outputs.js";
import type { Recording } from "./recording.js";

const SHOWN_CHARACTERS_MAX = 2000;
/** How much of a long call is shown before its first difference. */
const CONTEXT_CHARACTERS = 200;

/** A tool call, memory access, message or lease, as a replay compares it. */
export interface GovernedCall {
  name: string;
  /** `null` if the recorded arguments cannot be read. */
  arguments: Json | null;
  options: Json;
  /** The entry of a recorded call. */
  seq?: number;
}

export interface ReplayOptions {
  /** `false` accepts the recorded calls in any order. */
  ordered?: boolean;
  /** How long a call that comes early waits for the calls recorded before it. By default 5,000. */
  waitMs?: number;
  /** Each call takes as long as it did in the recording. */
  realTime?: boolean;
  /** The classes of the errors that tools threw, other than those of JavaScript and of this package. */
  errors?: readonly (abstract new (...args: never[]) => Error)[];
}

/** A recorded call during a replay. */
export interface Slot extends GovernedCall {
  seq: number;
  end: number;
  outcome: Json;
  decision?: Json;
  optional?: boolean;
  isClaimed?: boolean;
  /** Whether later calls no longer wait for it. */
  isPassed?: boolean;
  hasTurn?: boolean;
  wake?: () => void;
}

const storage = new AsyncLocalStorage<Replay>();
const open = new Set<Replay>();

export class Replay {
  readonly outer = storage.getStore();
  readonly #slots: Slot[];
  /** The calls in the order in which they ended. Later ones wait for the one at `#next`. */
  readonly #queue: Slot[];
  #next = 0;
  /** By signature, the next one last. */
  readonly #unclaimed = new Map<string, Slot[]>();
  #failure: ReplayError | undefined;
  #hasEnded = false;
  readonly #stop = new AbortController();

  constructor(
    readonly recording: Recording,
    readonly options: Required<ReplayOptions>,
  ) {
    this.#slots = structuredClone(recording.calls) as Slot[];
    this.#queue = this.#slots.toSorted((a, b) => a.end - b.end);
    for (const slot of this.#slots.toSorted(
      (a, b) => Number(b.optional ?? 0) - Number(a.optional ?? 0) || b.seq - a.seq,
    )) {
      const same = this.#unclaimed.get(signature(slot)) ?? [];
      this.#unclaimed.set(signature(slot), same);
      same.push(slot);
      slot.isPassed = slot.optional;
      slot.hasTurn = slot.optional || !options.ordered;
    }
    this.#advance();
  }

  /** Runs the agent. Throws the first difference, even if the agent caught it. */
  async run<R>(body: () => R): Promise<Awaited<R>> {
    open.add(this);
    const [end] = await Promise.allSettled([storage.run(this, async () => body())]);
    const missing = this.#slots.find(slot => !slot.isClaimed && !slot.optional);
    // The agent's own error is the reason for a missing call, and must not be hidden.
    if (missing && end.status === "fulfilled") this.fail(this.#difference(missing, undefined));
    this.#hasEnded = true;
    this.#slots.forEach(release);
    this.#stop.abort();
    open.delete(this);
    if (this.#failure && end.status === "rejected" && end.reason !== this.#failure) this.#failure.cause ??= end.reason;
    if (this.#failure) throw this.#failure;
    if (end.status === "rejected") throw end.reason;
    return end.value as Awaited<R>;
  }

  /** Stops the replay, and returns its first error, which every later call throws too. */
  fail(error: ReplayError): ReplayError {
    if (this.#hasEnded) return error;
    if (!this.#failure) this.#slots.forEach(release);
    this.#stop.abort();
    return (this.#failure ??= error);
  }

  check(name: string): this {
    if (this.#hasEnded) {
      throw new ReplayError(
        `${name} did not run: it belongs to the replay of ${this.recording.runId}, which has ended; await background work inside the replay`,
      );
    }
    if (this.#failure) throw this.#failure;
    return this;
  }

  /** The first identical recorded call that has not been made yet, once those that ended before it have their outcomes. */
  async answer(call: GovernedCall): Promise<Slot> {
    this.check(call.name);
    const found = [call, { ...call, arguments: null }].map(each => this.#unclaimed.get(signature(each)) ?? []);
    const slot = found
      .filter(same => same.length > 0)
      .sort((a, b) => (a.at(-1)?.seq ?? 0) - (b.at(-1)?.seq ?? 0))[0]
      ?.pop();
    if (!slot) throw this.fail(this.#difference(this.#expected(call), call));
    slot.isClaimed = true;
    // A generator's duration includes the time of its consumer.
    if (this.options.realTime && !slot.outcome.form?.endsWith("items"))
      await this.#pause(slot.outcome.duration_ms ?? 0);
    while (!slot.hasTurn) {
      const next = this.#next;
      await new Promise<void>(resolve => {
        const timer = setTimeout(resolve, this.options.waitMs);
        slot.wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
      if (!slot.hasTurn && next === this.#next) this.#overtake(slot);
    }
    // The earlier call's caller, or its `Promise.race`, continues first.
    await nextTurn();
    slot.isPassed = true;
    this.#advance();
    // A call that the agent did not await still gets its outcome.
    if (this.#failure) throw this.#failure;
    return slot;
  }

  /** Keeps a call without an outcome pending while the replay makes progress: the agent may abort or abandon it again. */
  async linger(signal?: AbortSignal): Promise<void> {
    for (let next = -1; next !== this.#next && !this.#stop.signal.aborted && !signal?.aborted;) {
      next = this.#next;
      await this.#pause(this.options.waitMs, signal);
    }
    signal?.throwIfAborted();
    // The recorded call never settled either.
    if (this.#hasEnded) await new Promise(() => undefined);
  }

  async #pause(ms: number, signal?: AbortSignal): Promise<void> {
    const stops = AbortSignal.any(signal ? [signal, this.#stop.signal] : [this.#stop.signal]);
    await sleep(ms, undefined, { signal: stops }).catch(() => undefined);
  }

  /** After a wait without progress, a call may overtake only those that overlapped it in the recording. */
  #overtake(slot: Slot): void {
    for (const earlier of this.#queue.slice(this.#next, this.#queue.indexOf(slot))) {
      if (!earlier.isClaimed && !earlier.isPassed && earlier.end < slot.seq)
        this.fail(this.#difference(earlier, slot, true));
      earlier.isPassed = true;
      release(earlier);
    }
    this.#advance();
  }

  #advance(): void {
    while (this.#queue[this.#next]?.isPassed) this.#next += 1;
    this.#queue.slice(this.#next, this.#next + 1).forEach(release);
  }

  /** The next recorded call or, of several that ran in parallel, the most similar one. */
  #expected(call: GovernedCall): Slot | undefined {
    const left = this.#slots.filter(slot => !slot.isClaimed && !slot.optional);
    const distance = (slot: Slot) =>
      slot.name === call.name ? differences(slot, call).length : Number.MAX_SAFE_INTEGER;
    return left.filter(slot => slot.seq <= (left[0]?.end ?? 0)).sort((a, b) => distance(a) - distance(b))[0];
  }

  #difference(recorded: Slot | undefined, replayed: GovernedCall | undefined, isEarly = false): ReplayDifference {
    let what = replayed ? "the agent made an extra call" : "the agent did not make this call";
    if (isEarly) what = `the agent made a later call, and not this one within ${this.options.waitMs} ms`;
    else if (recorded && replayed) {
      what =
        recorded.name === replayed.name
          ? `different ${differences(recorded, replayed).join(", ")}`
          : "the agent made another call";
    }
    const where = recorded ? `${this.#slots.indexOf(recorded) + 1} (entry ${recorded.seq})` : this.#slots.length + 1;
    const versions = `  recorded: ${described(recorded, replayed)}\n  replayed: ${described(replayed, recorded)}`;
    return new ReplayDifference(
      `the replay of ${this.recording.runId} differs at call ${where}: ${what}\n${versions}`,
      recorded,
      replayed,
    );
  }
}

function release(slot: Slot): void {
  if (!slot.hasTurn) slot.wake?.();
  slot.hasTurn = true;
}

function signature(call: GovernedCall): string {
  return canonical(call.arguments === null ? [call.name] : [call.name, call.arguments, call.options]);
}

function differences(one: GovernedCall, other: GovernedCall): string[] {
  const names = (a: Json, b: Json) =>
    Object.keys({ ...a, ...b }).filter(name => canonical(a[name]) !== canonical(b[name]));
  return [...names(one.arguments ?? {}, other.arguments ?? {}), ...names(one.options, other.options)];
}

/** A call as text. Of a long one, the part in which it first differs from `other`. */
function described(call: GovernedCall | undefined, other: GovernedCall | undefined): string {
  if (!call) return "no call";
  const textOf = ({ arguments: args, options }: GovernedCall) =>
    `${canonical(args)}${Object.keys(options).length ? ` with ${canonical(options)}` : ""}`;
  const [text, theirs] = [textOf(call), other ? textOf(other) : ""];
  let same = 0;
  if (Math.max(text.length, theirs.length) > SHOWN_CHARACTERS_MAX)
    while (same < text.length && text[same] === theirs[same]) same += 1;
  const start = Math.max(same - CONTEXT_CHARACTERS, 0);
  const end = start + SHOWN_CHARACTERS_MAX;
  return `${call.name} ${start ? "..." : ""}${text.slice(start, end)}${end < text.length ? "..." : ""}`;
}

/** A function that runs code in the current replay, for callbacks that lose their context. */
export function keepReplay(): <R>(code: () => R) => R {
  const replay = storage.getStore();
  return code => (replay ? storage.run(replay, code) : code());
}

/** The replay that answers a call made now, or nothing if the call is live. Throws if it may be neither. */
export function replayOf(name: string, runId?: string): Replay | undefined {
  const own = storage.getStore();
  // Replays of several agents' runs can be nested.
  for (let each = own; each; each = each.outer) if (each.recording.runId === runId) return each.check(name);
  const replay = own ?? open.values().find(each => each.recording.runId === runId);
  if (replay || open.size === 0) return replay?.check(name);
  const error = new ReplayError(
    `${name} did not run: it was called outside the open replay, as from a queue; bind its function inside the replay with \`assent.run(id).bind(function)\``,
  );
  throw [...open].map(each => each.fail(error)).at(-1);
}

export function refuseInReplay(name: string, why: string): void {
  const replay = replayOf(name);
  if (replay) throw replay.fail(new ReplayError(`${name} cannot be replayed: ${why}`));
}
