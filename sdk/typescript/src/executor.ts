// A guarded call from its decision to its outcome, which a generator or a framework's pause may postpone.

import { AsyncLocalStorage } from "node:async_hooks";
import { createHash } from "node:crypto";
import { types } from "node:util";
import { bindStreams } from "./binding.js";
import { withNotice } from "./changes.js";
import { type Call, PAUSED, saysFailed } from "./decision.js";
import { AssentError, nest, NotDone, WaitsForApproval } from "./errors.js";
import { isPause } from "./frameworks.js";
import { canonical, Items } from "./json.js";
import type { Ledger } from "./ledger.js";
import { watch } from "./mutations.js";
import { collecting, failure, type Marks, standIn, typeNames } from "./outputs.js";
import { type Permit, permit, recordUnstarted } from "./permit.js";
import { tolerating, type Usage } from "./usage.js";
import { InvalidArgument, type Snapshot } from "./values.js";
import type { EvaluateRequest } from "./wire.js";

/** How long an approved call can be resumed if the ledger cannot suspend it: as long as an approval is valid by default. */
const PAUSE_MAX_MS = 3_600_000;
/** How many successful calls a client remembers, to recognize their replay. */
const SUCCESSES_MAX = 1024;

/** A call that is to be decided and run. */
export interface Job {
  call: Call;
  request: EvaluateRequest;
  inputs: Snapshot;
  run: (inputs: unknown, tool: string) => unknown;
  /** The other tools that can run in its place. */
  instead: readonly string[];
  onlyReads: boolean;
  /** Whether the result reports a changed call. */
  tellModel: boolean;
  signal: AbortSignal | undefined;
  /** Reads the actual usage from the result. */
  meter: ((result: unknown) => Usage | undefined) | undefined;
}

/** A guarded tool while it runs. */
interface Body {
  /** The guarded tool that the model called. */
  outermost: string;
  madeCalls: boolean;
  hasEnded?: boolean;
  /** Whether its context has changed since it started. */
  hasMutated?: () => boolean;
  marks: Marks & { inner: number[] };
  items?: Items;
}

/** A call that was redeemed. */
interface Running extends Permit {
  job: Job;
  body: Body;
}

/** Shared by all clients: a tool of one may call a tool of another. */
const bodies = new AsyncLocalStorage<Body>();
/** The tool that threw each `NotDone`. It says nothing about a tool that called that one. */
const origins = new WeakMap<NotDone, string>();

/** Whether the running code was started by a guarded tool that has not ended. */
export function isInsideTool(): boolean {
  const body = bodies.getStore();
  return body !== undefined && !body.hasEnded;
}

/** Has the outcome of the tool that is starting note whether it modifies these objects. */
export function watchContexts(contexts: readonly unknown[]): void {
  const body = bodies.getStore();
  if (body) body.hasMutated = watch(contexts);
}

/** Tells the enclosing tool, if any, that it makes a guarded call. */
export function noteInnerCall(): void {
  const outer = bodies.getStore();
  if (outer) outer.madeCalls = true;
}

function conclude(body: Body): void {
  body.hasEnded = true;
  body.marks.mutated ||= body.hasMutated?.();
}

/** Has an error of a call of `tool` say so if the call was made inside a guarded tool. */
export function attributed(error: unknown, tool: string): unknown {
  const outer = bodies.getStore();
  if (outer && error instanceof AssentError) nest(error, outer.outermost, tool);
  return error;
}

/** Runs guarded calls. Where the ledger cannot suspend an approved call, it keeps the redemption for the call's resumption. */
export class Executor {
  readonly #ledger: Ledger;
  readonly #held = new Map<string, { running: Running; timer: NodeJS.Timeout }>();
  readonly #successes: string[] = [];

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Runs a call if it may run, and gives out its result once it is recorded. */
  async run(job: Job): Promise<unknown> {
    const outer = bodies.getStore();
    noteInnerCall();
    job.signal?.throwIfAborted();
    const resumed = this.#held.size > 0 ? await this.#resume(job) : undefined;
    const leave = resumed ?? (await this.#permit(job));
    const body = {
      outermost: outer?.outermost ?? job.call.tool,
      madeCalls: resumed?.body.madeCalls ?? false,
      marks: resumed?.body.marks ?? { inner: [] },
    };
    const running = { ...leave, job, body };
    const notice = job.tellModel ? leave.decision.notice : "";
    let inputs: unknown;
    try {
      // Nothing is awaited between this and the start of the tool, so an object that is not copied cannot change.
      job.signal?.throwIfAborted();
      inputs = job.inputs.restore(leave.decision.inputs);
    } catch (error) {
      await recordUnstarted(leave.execution, job.request, leave.decision.answer, error);
      throw error;
    }
    let result: unknown;
    try {
      result = await bodies.run(body, async () =>
        collecting(body.marks.inner, () => job.run(inputs, leave.decision.tool)),
      );
      if (types.isGeneratorObject(result)) return withNotice(await this.#stream(running, result), notice);
    } catch (error) {
      await this.#threw(running, error);
      throw error;
    }
    await this.#returned(running, result, saysFailed(result));
    return withNotice(result, notice);
  }

  async #permit(job: Job): Promise<Permit> {
    const isAtHand = (name: string) => name === job.call.tool || job.instead.includes(name);
    try {
      return await permit(this.#ledger, job.call, job.request, isAtHand, job.signal);
    } catch (error) {
      job.signal?.throwIfAborted();
      if (!(error instanceof WaitsForApproval) || !this.#successes.includes(identity(job))) throw error;
      throw new WaitsForApproval(
        error.approvalId,
        options => error.wait(options),
        true,
        error.question,
        text => error.answer(text),
      );
    }
  }

  #returned({ job, decision, execution, body }: Running, result: unknown, hasFailed: boolean): Promise<void> {
    conclude(body);
    // A replacement tool has another kind of result.
    if (decision.tool === job.call.tool) tolerating(() => execution.withUsage(job.meter?.(result)));
    if (hasFailed) return execution.complete(job.onlyReads ? "failure" : "unknown", result, undefined, body.marks);
    if (this.#successes.push(identity(job)) > SUCCESSES_MAX) this.#successes.shift();
    return execution.complete("success", result, undefined, body.marks);
  }

  /** A generator that records the outcome when the tool's own ends. */
  async #stream(running: Running, generator: object): Promise<AsyncGenerator> {
    if (!(Symbol.asyncIterator in generator)) {
      throw new TypeError("the tool has returned a generator that is not async; guard the generator function itself");
    }
    const stream = this.#items(running, generator as AsyncGenerator);
    // A generator that is closed before its first step would run none of its handlers.
    await stream.next();
    return stream;
  }

  async *#items(running: Running, generator: AsyncGenerator): AsyncGenerator {
    const [items, types, { marks }] = [(running.body.items = new Items()), new Set<string>(), running.body];
    const observed = (step: Promise<IteratorResult<unknown>>) =>
      step.then(item => {
        if (item.done) return item;
        items.add(item.value);
        typeNames(item.value).forEach(name => types.add(name));
        return item;
      });
    // Its steps run in the context in which the tool was started.
    const enter = bodies.run(running.body, () => collecting(marks.inner, () => AsyncLocalStorage.snapshot()));
    const source: AsyncIterableIterator<unknown> = {
      next: value => observed(generator.next(value)),
      throw: error => observed(generator.throw(error)),
      return: value => generator.return(value),
      [Symbol.asyncIterator]: () => source,
    };
    bindStreams(source, enter);
    let end: { result: unknown } | { error: unknown } = {
      error: new Error("the caller stopped before the tool ended"),
    };
    try {
      yield;
      end = { result: yield* source };
      return end.result;
    } catch (error) {
      end = { error };
      throw error;
    } finally {
      Object.assign(marks, { form: "async-items", types: [...types], lost: standIn(items.output()) });
      if ("error" in end) await this.#threw(running, end.error);
      else await this.#returned(running, items.output(), false);
    }
  }

  /** Nobody knows how far a tool came that threw, unless it says so itself, only reads, or will be run again after a pause. */
  async #threw(running: Running, error: unknown): Promise<void> {
    const { job, decision, execution, body } = running;
    conclude(body);
    if (error instanceof AssentError) nest(error, body.outermost);
    if (error instanceof InvalidArgument) error.isInner = true;
    if (error instanceof NotDone && !origins.has(error)) origins.set(error, job.call.tool);
    if (!isPause(error)) {
      const isFailure = job.onlyReads || (error instanceof NotDone && origins.get(error) === job.call.tool);
      const output = { ...failure(error), ...(body.items && { items: body.items.output() }) };
      return execution.complete(isFailure ? "failure" : "unknown", output, error, body.marks);
    }
    if (await execution.suspend(PAUSED, error, body.marks)) return;
    const key = identity(job);
    if (this.#held.has(key) || !decision.answer.codes.some(({ name }) => name === "APPROVED")) return paused(running);
    if (this.#held.size === 0) process.once("beforeExit", this.#releaseAll);
    this.#held.set(key, { running, timer: setTimeout(() => this.#release(key), PAUSE_MAX_MS).unref() });
  }

  async #resume(job: Job): Promise<Running | undefined> {
    const key = identity(job);
    if (!this.#held.has(key)) return undefined;
    // A kill switch, a restriction or taint may have come in between. The idempotency key is taken by this very execution.
    const context = { ...job.request.context, tool_idempotency_key: undefined };
    const { answer } = await this.#ledger.judge("/v1/check", { ...job.request, context });
    const running = this.#take(key);
    if (!running || ["allow", "compute", "escalate"].includes(answer.effective ?? answer.verdict ?? "")) return running;
    await paused(running);
    return undefined;
  }

  #take(key: string): Running | undefined {
    const { running, timer } = this.#held.get(key) ?? {};
    clearTimeout(timer);
    this.#held.delete(key);
    if (this.#held.size === 0) process.off("beforeExit", this.#releaseAll);
    return running;
  }

  #release(key: string): void {
    const running = this.#take(key);
    if (running) paused(running).catch(() => undefined);
  }

  readonly #releaseAll = () => [...this.#held.keys()].forEach(key => this.#release(key));
}

/** Frameworks forbid effects before a pause, since they run that code again. Guarded calls in it show that there may be some. */
function paused({ execution, body }: Running): Promise<void> {
  return execution.complete(body.madeCalls ? "not-observed" : "failure", PAUSED, undefined, body.marks);
}

/** The same for a paused call and its resumption. */
function identity({ request, inputs }: Job): string {
  const { end_user, on_behalf_of, tool_idempotency_key } = request.context ?? {};
  const call = canonical([request.run_id, end_user, on_behalf_of, request.tool, inputs.json, tool_idempotency_key]);
  return createHash("sha256").update(call).digest("hex");
}
