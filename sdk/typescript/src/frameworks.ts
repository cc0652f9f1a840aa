// What the guard has to recognize of agent frameworks, by name and without importing any.

import { Suspended } from "./errors.js";
import { inspected } from "./json.js";

/** Errors after which a framework runs the tool again from its start. */
const PAUSES = ["GraphInterrupt", "NodeInterrupt", "GraphDrained"];

export function isPause(error: unknown): boolean {
  return (
    inspected(() => error instanceof Suspended || (error instanceof Error && PAUSES.includes(error.name))) ?? false
  );
}

/** The signal among what a framework passes after a tool's arguments: `abortSignal` in the AI SDK, `signal` in LangChain and OpenAI Agents. */
export function signalAmong(passed: readonly unknown[]): AbortSignal | undefined {
  return passed
    .map(each => Object(each) as Record<string, unknown>)
    .flatMap(({ abortSignal, signal }) => [abortSignal, signal])
    .find(signal => signal instanceof AbortSignal);
}

/** The program's own data among what a framework passes after a tool's arguments. */
export function contextsAmong(passed: readonly unknown[]): unknown[] {
  return passed.flatMap(each => inspected(() => [Object(each).context, Object(each).experimental_context]) ?? []);
}

/** Whether `next build` is importing the program's modules. A build machine has no ledger and no credentials. */
export function isBuilding(): boolean {
  return process.env["NEXT_PHASE"] === "phase-production-build";
}

/** Whether a function can read more than its first argument. Frameworks pass further ones to every tool, so their presence says nothing. */
export function readsMore(body: (...args: never[]) => unknown, receiver: unknown, rest: readonly unknown[]): boolean {
  const source = Function.prototype.toString.call(body);
  if (receiver !== undefined && /\bthis\b/.test(source)) return true;
  if (rest.length === 0) return false;
  if (source.includes("[native code]")) return body.length !== 1;
  if (body.length > 1 || /\barguments\[|\.\.\.arguments\b/.test(source)) return true;
  // `length` does not count a rest parameter, or one with a default.
  const [, parameters = ""] = /^[^(=]*\((.*)/s.exec(source) ?? [];
  let depth = 0;
  for (const [token] of parameters.matchAll(/"[^"]*"|'[^']*'|[()[\]{}]|,(?!\s*\))|\.\.\./g)) {
    if ("([{".includes(token)) depth += 1;
    else if (")]}".includes(token) && --depth < 0) break;
    else if (depth === 0 && (token === "," || token === "...")) return true;
  }
  return false;
}
