// Checks of options. A misspelt option must not be ignored: it may have been meant to restrict something.

import { isPlain } from "./json.js";

/** Throws unless `options` is an object with only `known` members. Methods of earlier releases only warn. */
export function checkOptions(what: string, options: unknown, known: readonly string[], onlyWarns = false): void {
  const unknown = isPlain(options) ? Object.keys(options).find(name => !known.includes(name)) : undefined;
  if (isPlain(options) && unknown === undefined) return;
  const message = `${what} ${unknown === undefined ? "takes an object of options" : `has no option ${unknown}`}; use ${known.join(", ")}`;
  if (!onlyWarns) throw new TypeError(message);
  if (unknown !== undefined) process.emitWarning(message, { code: "ASSENT_OPTION_IGNORED" });
}

export function whole(name: string, value: unknown, least = 1): number {
  if (Number.isSafeInteger(value) && Number(value) >= least) return Number(value);
  throw new TypeError(`${name} is ${String(value)}; give an integer of at least ${least}`);
}
