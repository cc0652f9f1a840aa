// Guarded functions and generators, as a framework gets them.

import { AsyncLocalStorage } from "node:async_hooks";
import { types } from "node:util";
import { type Enter, yields } from "./binding.js";
import { AssentError } from "./errors.js";
import { watchContexts } from "./executor.js";
import { contextsAmong, readsMore, signalAmong } from "./frameworks.js";
import type { Id } from "./names.js";
import { checkOptions } from "./options.js";
import { type Label, NAME, NAME_RULE, taintLabel } from "./taint.js";
import { type Usage, wireUsage } from "./usage.js";
import { InvalidArgument } from "./values.js";

/** What else a call can say. */
export interface CallOptions {
  /** Where the data in the arguments came from, besides the run's labels. */
  taint?: readonly Label[];
  /** Names the effect: the same one is denied for a day. */
  idempotencyKey?: string;
  /** The tool changes nothing: what it throws is a failure, and not an outcome that nobody knows. */
  onlyReads?: boolean;
  /** Once it is aborted, the tool is not started. By default the one that a framework passes to a guarded function. */
  signal?: AbortSignal | undefined;
  /** Rebuilds the result, or each item of a generator, from its JSON in a replay. Needed for dates, maps and class instances. */
  revive?: ((json: any) => unknown) | undefined;
  /** The person whom the call serves, instead of the run's. Never take it from the model's arguments. */
  user?: Id | undefined;
  /** The tool receives more than its decided arguments. By default, whether a guarded function reads `this` or further parameters. */
  hiddenParameters?: boolean;
  /** The result reports a call that an approver or a rule changed, as that of `forModel` does. */
  tellModel?: boolean;
  /** The usage that budgets reserve. If it is an upper bound, concurrent calls cannot exceed a budget together. */
  estimate?: Usage | undefined;
  /** Reads the actual usage from the result, or from the list of a generator's items. Without it, the reservation counts as used. */
  usage?: ((result: any) => Usage | undefined) | undefined;
}

export interface ToolOptions<A extends unknown[], R> extends Pick<CallOptions, "taint" | "onlyReads" | "revive"> {
  /** As in `CallOptions`, for every call. */
  estimate?: CallOptions["estimate"];
  /** As in `CallOptions`, for every call. */
  usage?: CallOptions["usage"];
  /** What else each call says. Its labels are added to `taint`. */
  call?: (...args: A) => CallOptions;
  /** Other tools that policy may have run in this one's place, by their names. */
  instead?: Record<string, (...args: never[]) => R | Promise<R>>;
}

/** A function that runs only when the ledger allows the call. */
export interface Tool<A extends unknown[], R> {
  (...args: A): Promise<R>;
  /** The same for a framework: what the ledger has against a call is returned as text instead of thrown, and a result reports a changed call. */
  forModel: (...args: A) => Promise<R | string>;
}

/** A generator that is decided when its first item is requested, and completed when it ends. */
export interface GeneratorTool<A extends unknown[], Y> {
  (...args: A): AsyncGenerator<Y>;
  /** The same for a framework: what the ledger has against a call is yielded as text instead of thrown. */
  forModel: (...args: A) => AsyncGenerator<Y | string>;
}

export type AnyGenerator<Y = unknown> = AsyncGenerator<Y> | Generator<Y>;
/** Keeps a function that returns `any`, or only throws, from being taken for a generator. */
export type Yielding<G> = 0 extends 1 & G ? never : [G] extends [never] ? never : unknown;

type Body = (...args: unknown[]) => unknown;
type MakeCall = (
  inputs: unknown,
  run: (inputs: unknown, tool: string) => unknown,
  options: CallOptions & { instead: string[] },
) => Promise<unknown>;

/** Guards `body`, whose calls `makeCall` makes. `keepRun` binds a generator to the run in which it is created. */
export function guarded(
  name: string,
  body: Body,
  options: ToolOptions<unknown[], unknown>,
  makeCall: MakeCall,
  keepRun: () => Enter,
): unknown {
  const others = Object.entries(options.instead ?? {}).filter(([, other]) => other);
  const bodies = new Map<string, unknown>(others).set(name, body);
  checkDefinition(bodies, options);
  if ("user" in options)
    throw new TypeError("an end user belongs to a call; write { call: (input, context) => ({ user }) }");
  checkOptions(
    name,
    options,
    ["taint", "onlyReads", "call", "instead", "revive", "idempotencyKey", "estimate", "usage"],
    true,
  );
  const constant = constantOptions(name, options);
  const call = async (receiver: unknown, args: unknown[], tellModel: boolean) => {
    const rest = args.slice(1);
    const run = (inputs: unknown, tool: string) => {
      watchContexts(contextsAmong(rest));
      const chosen = bodies.get(tool) as Body;
      const start = () => chosen.call(receiver, inputs, ...rest);
      return yields(chosen) ? delegating(start) : start();
    };
    const said = {
      signal: signalAmong(rest),
      onlyReads: constant.onlyReads,
      revive: options.revive,
      estimate: options.estimate,
      usage: options.usage,
      hiddenParameters: readsMore(body, receiver, rest),
      tellModel,
      ...options.call?.(...args),
    };
    const taint = [...constant.taint, ...(said.taint ?? [])];
    return makeCall(args[0] ?? {}, run, { ...said, taint, instead: [...bodies.keys()] });
  };
  if (!yields(body)) return withForModel(call, result => result.then(lastItem).catch(told));
  const items = (receiver: unknown, args: unknown[], tellModel: boolean) => {
    // The call belongs to the run in which the generator is created.
    const [enter, keep] = [AsyncLocalStorage.snapshot(), keepRun()];
    return delegating(() => enter(() => keep(() => call(receiver, args, tellModel))));
  };
  return withForModel(items, telling);
}

/** The tool and its `forModel`, which both pass `this` on. */
function withForModel<R>(
  call: (receiver: unknown, args: unknown[], tellModel: boolean) => R,
  tell: (result: R) => unknown,
): unknown {
  function tool(this: unknown, ...args: unknown[]): R {
    return call(this, args, false);
  }
  function forModel(this: unknown, ...args: unknown[]): unknown {
    return tell(call(this === tool ? undefined : this, args, true));
  }
  return Object.assign(tool, { forModel });
}

function checkDefinition(bodies: Map<string, unknown>, options: ToolOptions<unknown[], unknown>): void {
  for (const [name, body] of bodies) {
    if (typeof name !== "string" || !NAME.test(name)) {
      throw new TypeError(`the first argument names the tool with ${NAME_RULE}; got ${String(name).slice(0, 130)}`);
    }
    if (typeof body !== "function") throw new TypeError(`the tool ${name} is not a function`);
  }
  if (options.estimate) wireUsage(options.estimate);
  if (options.usage && typeof options.usage !== "function") throw new TypeError("usage is a function of the result");
  if (options.call && typeof options.call !== "function") {
    throw new TypeError("options of a call come from a function; write { call: input => ({ ... }) }");
  }
}

/** The options that apply to every call. Those that cannot apply give a warning, since earlier releases ignored them. */
function constantOptions(
  name: string,
  options: ToolOptions<unknown[], unknown>,
): { taint: Label[]; onlyReads: boolean } {
  const ignored = (why: string) => process.emitWarning(`${name}: ${why}`, { code: "ASSENT_OPTION_IGNORED" });
  if ((options as CallOptions).idempotencyKey) {
    ignored("one idempotencyKey for all calls is ignored; write { call: input => ({ idempotencyKey: ... }) }");
  }
  const taint = [options.taint ?? []].flat().filter(label => {
    try {
      return taintLabel(label);
    } catch (error) {
      ignored(`a label in taint is ignored: ${(error as Error).message}`);
      return false;
    }
  });
  return { taint, onlyReads: options.onlyReads === true };
}

async function* delegating(start: () => unknown): AsyncGenerator {
  const result = await start();
  if (types.isGeneratorObject(result)) return yield* result;
  // Policy had a plain function run instead.
  return yield result;
}

/** A framework does not iterate a generator that arrives in a promise, so this does. The last item is the result. */
async function lastItem(result: unknown): Promise<unknown> {
  if (!types.isGeneratorObject(result)) return result;
  let last: unknown;
  for await (last of result);
  return last;
}

async function* telling(items: AsyncGenerator): AsyncGenerator {
  try {
    return yield* items;
  } catch (error) {
    return yield told(error);
  }
}

/** The text for the model. What the tool itself threw is passed on. */
function told(error: unknown): string {
  if (error instanceof AssentError) return error.forModel();
  if (error instanceof InvalidArgument && !error.isInner) return `This call did not run: ${error.message}.`;
  throw error;
}
