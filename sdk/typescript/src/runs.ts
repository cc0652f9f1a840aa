// Which run the running code belongs to, and how a client notices a call that has lost its run.

import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate } from "node:timers/promises";
import { types } from "node:util";
import { bindStreams, type Enter } from "./binding.js";
import { NotDecided } from "./errors.js";
import { isInsideTool } from "./executor.js";
import { jsonOf, type Operations } from "./operations.js";
import { checkOptions } from "./options.js";
import { given, type Json } from "./outputs.js";
import { MODEL_TYPE } from "./recording.js";
import { keepReplay, replayOf } from "./replay.js";
import { type Label, NAME, taintLabel } from "./taint.js";

const REMEDY = "bind the function to its run with `assent.run(id).bind(function)`, or give the call a separate run";

/** A run as one piece of code sees it. */
export class Scope {
  /** The calls that were reported as lost while it was open. */
  readonly warned = new Set<string>();
  /** Whether its body has returned a stream, whose producer keeps working for the run. */
  streams = false;

  constructor(
    readonly id: string,
    /** The end user, or an empty string. */
    readonly user = "",
    readonly taint = new Set<Label>(),
  ) {}
}

/** The runs of one client. */
export class Runs {
  readonly #storage = new AsyncLocalStorage<Scope>();
  /** The scope's end user, or the one that the running tool's call named. */
  readonly #users = new AsyncLocalStorage<string>();
  readonly #strict: boolean;
  /** The open scopes of each run, with how many functions are running in each. */
  readonly #open = new Map<string, Map<Scope, number>>();
  /** Of calls outside of any run: the subject's implicit one. */
  readonly #implicit = new Scope("");
  /** The scope whose body is on the call stack. */
  #entered: Scope | undefined;

  constructor(strict: boolean) {
    this.#strict = strict;
  }

  get current(): Scope | undefined {
    return this.#storage.getStore();
  }

  get user(): string {
    return this.#users.getStore() ?? "";
  }

  /** The end user that a nested run inherits. A worker that has outlived its run's body may be serving another one. */
  get liveUser(): string {
    const scope = this.current;
    return !scope || !this.#isInherited(scope) || this.#open.get(scope.id)?.has(scope) ? this.user : "";
  }

  /** Runs the tool of a call that names its own end user. */
  forUser<R>(user: string, body: () => R): R {
    return user === this.user ? body() : this.#users.run(user, body);
  }

  get currentLabels(): Label[] {
    return this.labels(this.current ?? this.#implicit);
  }

  /** Runs `body` in a scope, which is open until its promise settles. A generator or stream that it returns keeps the scope. */
  enter<R>(scope: Scope, body: () => R): R {
    const inReplay = keepReplay();
    const step = <T>(code: () => T) => inReplay(() => this.#step(scope, code, () => undefined));
    return this.#step(scope, body, result => {
      if (bindStreams(result, step)) scope.streams = true;
    });
  }

  /** Runs code later as part of the current run, if that is open now. */
  keep(): Enter {
    const [scope, user] = [this.current, this.user];
    if (!scope || !this.#open.has(scope.id)) return code => code();
    return code =>
      this.#step(
        scope,
        () => this.forUser(user, code),
        () => undefined,
      );
  }

  /** The scope for something that is done now. Warns or refuses where it may have left its run. */
  scopeOf(what: string): Scope {
    const scope = this.current;
    if (scope) {
      if (this.#isInherited(scope)) this.#checkInherited(scope, what);
      return scope;
    }
    const [open] = this.#open.values().next().value?.keys() ?? [];
    if (!open) return this.#implicit;
    const message = `${what} was called without a run while the run ${open.id} is open elsewhere, so that run's taint and limits do not apply; ${REMEDY}`;
    this.#report(open, what, message);
    return this.#implicit;
  }

  /** Repeats the check of `scopeOf` after pending promises have settled: a queue starts its next job just before the last job's run ends. */
  confirm(what: string): Promise<void> | undefined {
    const scope = this.current;
    if (!scope || !this.#isInherited(scope) || !this.#other(scope)) return undefined;
    // The call waits for the check: a response that came first would end the runs that it compares.
    return setImmediate().then(() => this.#checkInherited(scope, what));
  }

  /** Whether the code may be a reused worker, which keeps the run in which it was started. */
  #isInherited(scope: Scope): boolean {
    return this.#entered !== scope && !scope.streams && !isInsideTool();
  }

  #checkInherited(scope: Scope, what: string): void {
    const isOpen = [...(this.#open.get(scope.id)?.keys() ?? [])].some(({ user }) => user === scope.user);
    const other = isOpen ? undefined : this.#other(scope);
    if (!other) return;
    const meanwhile =
      other.id === scope.id
        ? "it is open for another end user"
        : `the run ${other.id} is open, whose taint and limits do not apply`;
    const message = `${what} was called in the inherited run ${scope.id}, whose body has ended, while ${meanwhile}; ${REMEDY}`;
    this.#report(other, what, message);
  }

  #other(scope: Scope): Scope | undefined {
    for (const [id, scopes] of this.#open) {
      for (const other of scopes.keys()) if (id !== scope.id || other.user !== scope.user) return other;
    }
    return undefined;
  }

  #report(open: Scope, what: string, message: string): void {
    if (this.#strict) throw new NotDecided("NO_RUN", "refused", message);
    if (!open.warned.has(what)) process.emitWarning(message, { type: "RuntimeWarning", code: "ASSENT_NO_RUN" });
    open.warned.add(what);
  }

  /** The labels of a scope, and of the open ones of the same run. */
  labels(scope: Scope): Label[] {
    return [scope, ...(this.#open.get(scope.id)?.keys() ?? [])].flatMap(({ taint }) => [...taint]);
  }

  #step<R>(scope: Scope, code: () => R, onResult: (result: unknown) => void): R {
    const outer = this.#entered;
    this.#entered = scope;
    this.#count(scope, 1);
    try {
      const result = this.#storage.run(scope, () => this.forUser(scope.user, code));
      if (!types.isPromise(result)) {
        onResult(result);
        return result;
      }
      this.#count(scope, 1);
      const settled = this.#storage.run(scope, async () => {
        try {
          const value: unknown = await result;
          onResult(value);
          return value;
        } finally {
          this.#count(scope, -1);
        }
      });
      // Returning the derived promise keeps an unhandled rejection visible. One with members of its own has to stay what it is.
      if (result.constructor.name === "Promise" && Object.keys(result).length === 0) return settled as R;
      settled.catch(() => undefined);
      return result;
    } finally {
      this.#entered = outer;
      this.#count(scope, -1);
    }
  }

  #count(scope: Scope, change: number): void {
    const scopes = this.#open.get(scope.id) ?? new Map<Scope, number>();
    const count = (scopes.get(scope) ?? 0) + change;
    if (count > 0) scopes.set(scope, count);
    else scopes.delete(scope);
    if (scopes.size > 0) this.#open.set(scope.id, scopes);
    else this.#open.delete(scope.id);
  }
}

/** A run, for code that runs outside of `assent.run(id, body)`. */
export class Run {
  readonly #runs: Runs;
  readonly #scope: Scope;
  readonly #operations: Operations;

  constructor(
    /** Its name in the ledger. */
    readonly id: string,
    operations: Operations,
    user = "",
  ) {
    this.#operations = operations;
    this.#runs = operations.runs;
    this.#scope = new Scope(id, user);
  }

  /** Records something other than a call. `source` names the model or the collection, and `labels` taint the run. */
  async step(
    kind: "retrieval" | "model-output" | "final-output",
    content: unknown,
    options: { source?: string; labels?: readonly Label[] } = {},
  ): Promise<void> {
    checkOptions("step", options, ["source", "labels"]);
    await this.#step({ kind, source: options.source, labels: options.labels?.map(taintLabel) }, content);
  }

  /** Records which model drives the run, for its `ReplayTrace` and for `Recording.model`. */
  async model(
    modelId: string,
    options: { version?: string; seed?: number; temperature?: number; decoding?: string } = {},
  ): Promise<void> {
    checkOptions("model", options, ["version", "seed", "temperature", "decoding"]);
    if (typeof modelId !== "string" || !modelId) throw new TypeError("the first argument is the model's id");
    const { version, ...rest } = options;
    const step = { kind: "model-output", source: NAME.test(modelId) && modelId, content_type: MODEL_TYPE };
    await this.#step(step, given({ model_id: modelId, model_version: version, ...rest }));
  }

  async #step(step: Json, content: unknown): Promise<void> {
    if (!replayOf("a step", this.id)) await this.#operations.step(this.id, step, jsonOf(content));
  }

  /** The function with its calls in this run, for any caller: an event emitter, a queue or a stream. */
  bind<A extends unknown[], R>(body: (...args: A) => R): (...args: A) => R {
    if (typeof body !== "function") throw new TypeError("bind takes a function; write run.bind(function)(...)");
    const [runs, inReplay] = [this.#runs, keepReplay()];
    const [base, user] = [runs.current?.id === this.id ? runs.current : this.#scope, this.#scope.user || runs.liveUser];
    const scope = base.user === user ? base : new Scope(this.id, user, base.taint);
    const bound = function (this: unknown, ...args: A) {
      return inReplay(() => runs.enter(scope, () => body.apply(this, args)));
    };
    // A generator function stays recognizable.
    return Object.setPrototypeOf(bound, Object.getPrototypeOf(body) as object) as typeof bound;
  }
}
