// A call's usage in tokens and cost, which budgets reserve before the call and settle after it.

import { shown } from "./json.js";
import { checkOptions, whole } from "./options.js";
import type { Usage as WireUsage } from "./wire.js";

/** An absent member is zero. */
export interface Usage {
  tokens?: number;
  /** Millionths of a US dollar. */
  costMicroUsd?: number;
}

export const UNUSED: Usage = { tokens: 0, costMicroUsd: 0 };

/** An empty or misspelt usage is refused, because the ledger would read it as free. */
export function wireUsage(usage: Usage): WireUsage {
  checkOptions("a usage", usage, ["tokens", "costMicroUsd"]);
  if (Object.keys(usage).length === 0) throw new TypeError("a usage needs tokens, costMicroUsd or both");
  const amount = (name: keyof Usage) => (name in usage ? whole(name, usage[name], 0) : 0);
  return { tokens: amount("tokens"), cost_micro_usd: amount("costMicroUsd") };
}

/** Reports the usage of a result. A failure must not keep the outcome from being recorded. */
export function tolerating(report: () => unknown): void {
  try {
    report();
  } catch (error) {
    const message = `a usage function failed, so the reservation counts as used: ${shown(error)}`;
    process.emitWarning(message, { code: "ASSENT_USAGE_UNKNOWN" });
  }
}
