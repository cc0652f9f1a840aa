// What a model can do about a denial. Changing the call helps only where the call itself was the reason.

import type { ReasonCode } from "./wire.js";

const NEEDS_PERSON = "Other arguments do not help; tell the user, because only a person can change this.";
const ADVICE = {
  TENANT_DISABLED: NEEDS_PERSON,
  PRINCIPAL_DISABLED: NEEDS_PERSON,
  PRINCIPAL_UNKNOWN: NEEDS_PERSON,
  KILL_SWITCH_TENANT: NEEDS_PERSON,
  KILL_SWITCH_AGENT: NEEDS_PERSON,
  KILL_SWITCH_TOOL: NEEDS_PERSON,
  NO_ACTIVE_BUNDLE: NEEDS_PERSON,
  UNKNOWN_TOOL: NEEDS_PERSON,
  TOOL_PIN_MISMATCH: NEEDS_PERSON,
  CAPABILITY_MISSING: NEEDS_PERSON,
  RUN_QUARANTINED: NEEDS_PERSON,
  RUN_RESTRICTED: "Other arguments do not help; tell the user, who can lift the restriction or start a new run.",
  RUN_CLOSED: "Other arguments do not help; tell the user, who can start a new run.",
  APPROVAL_DENIED: "Do not repeat the call or work around the refusal; tell the user.",
  APPROVAL_EXPIRED: "No approver responded in time. Tell the user; repeating the call requests a new approval.",
  EFFECT_REPEATED: "Do not repeat the call; it was already allowed once.",
  TOO_MANY_WAITING: "Too many calls wait for approval. Tell the user, and call again once some are decided.",
  FACT_MISSING: "Make the look-up first, then repeat this call.",
  RATE_EXCEEDED: "Wait before you call again.",
  BUDGET_EXCEEDED: "The budget does not cover this call. Continue without it, or tell the user.",
  BEHAVIOUR_LOOP: "Stop repeating the call; do something else, or tell the user.",
};

/** The advice for the first of `ADVICE` that is among the reasons. */
export function advice(codes: readonly ReasonCode[], otherwise: string): string {
  return Object.entries(ADVICE).find(([code]) => codes.some(({ name }) => name === code))?.[1] ?? otherwise;
}
