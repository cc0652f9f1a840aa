// Leave to make a call at once: decided and redeemed in one step.

import { type Call, Decision, Execution } from "./decision.js";
import { decisionEvent } from "./hooks.js";
import type { Ledger } from "./ledger.js";
import { failure, noteEntry } from "./outputs.js";
import { requestId } from "./request_id.js";
import { UNUSED } from "./usage.js";
import type { EvaluateRequest, EvaluateResponse } from "./wire.js";

export interface Permit {
  /** What may run. */
  decision: Decision;
  execution: Execution;
}

/** Asks for a call that is to be made at once. Throws unless it may run here; `isAtHand` says which tools can. */
export async function permit(
  ledger: Ledger,
  call: Call,
  request: EvaluateRequest,
  isAtHand: (tool: string) => boolean,
  signal?: AbortSignal,
): Promise<Permit> {
  // Whoever knows this id is told again that the call may run: it must not outlive the process.
  const answer = await ledger.decide(request, { request_id: requestId() }, signal);
  observe(ledger, call, answer.answer);
  try {
    const decision = new Decision(ledger, call, answer);
    decision.assertRuns();
    if (!isAtHand(decision.tool)) {
      throw decision.refused(`the policy replaces it with a call of ${decision.tool}, which is not available here`);
    }
    return { decision, execution: await decision.redeem() };
  } catch (error) {
    const { redemption, decision_id, seq } = answer.answer;
    if (redemption?.verdict === "allow") {
      const execution = new Execution(ledger, { decision_id, seq }, { name: call.tool, runId: request.run_id ?? "" });
      await recordUnstarted(execution, request, answer.answer, error);
    }
    throw error;
  }
}

/**
 * Records that the tool does not start, or the ledger would list the call as started. Its estimate is returned. A resumed call stays suspended,
 * because its earlier parts have run.
 */
export async function recordUnstarted(
  execution: Execution,
  request: EvaluateRequest,
  { codes }: EvaluateResponse,
  error: unknown,
): Promise<void> {
  const isResumed = codes.some(({ name }) => name === "RESUMED");
  if (request.context?.usage && !isResumed) execution.withUsage(UNUSED);
  await execution.complete(isResumed ? "suspended" : "failure", failure(error)).catch(() => undefined);
}

/** Tells the enclosing tool and the hooks of a decision. */
export function observe(ledger: Ledger, { tool, inputs_base64 }: Call, answer: EvaluateResponse): void {
  noteEntry(answer.seq);
  ledger.decisions.emit(() =>
    decisionEvent(tool, JSON.parse(Buffer.from(inputs_base64, "base64").toString()), "", answer),
  );
}
