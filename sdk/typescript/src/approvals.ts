// Waits for approvals by reading their state, which leaves no entry and counts against no limit.

import { setTimeout as sleep } from "node:timers/promises";
import type { Ledger } from "./ledger.js";
import { checkOptions } from "./options.js";
import { replayOf } from "./replay.js";
import { requestId } from "./request_id.js";
import type { ApprovalInfo } from "./wire.js";

const POLL_FIRST_MS = 100;
const POLL_LONGEST_MS = 1_000;

export type ApprovalStatus = "pending" | "approved" | "denied" | "expired" | "void";

export interface WaitOptions {
  /** After this time the status is returned although it is `pending`. By default there is no limit. */
  timeoutMs?: number;
  /** Ends the wait with the signal's reason. */
  signal?: AbortSignal;
}

const STATUSES: Record<string, ApprovalStatus> = {
  pending: "pending",
  used: "approved",
  denied: "denied",
  expired: "expired",
};

/** An idle ledger still lists an approval as pending when its time is over. */
function statusOf({ status = "", expires = "" }: ApprovalInfo): ApprovalStatus {
  return status === "pending" && Date.parse(expires) < Date.now() ? "expired" : (STATUSES[status] ?? "void");
}

/** Waits while an approval is pending, and returns its status. */
export async function waitForApproval(
  ledger: Ledger,
  approvalId: string,
  options: WaitOptions = {},
): Promise<ApprovalStatus> {
  checkOptions("wait", options, ["timeoutMs", "signal"], true);
  const { timeoutMs = Infinity, signal } = options;
  const replay = replayOf("a wait for an approval");
  if (replay) return (replay.recording.approvals[approvalId] ?? "pending") as ApprovalStatus;
  const until = performance.now() + timeoutMs;
  for (let pause = POLL_FIRST_MS; ; pause = Math.min(2 * pause, POLL_LONGEST_MS)) {
    signal?.throwIfAborted();
    let approval = await ledger.approval(approvalId);
    // The policy has changed, or asks for more people.
    while (approval.successor) approval = await ledger.approval(approval.successor);
    const [status, left] = [statusOf(approval), until - performance.now()];
    if (status !== "pending" || !(left > 0)) return status;
    await sleep(Math.min(pause, left), undefined, { signal }).catch(() => signal?.throwIfAborted());
  }
}

/** Records the answer to an approver's question. */
export async function answerApprover(
  ledger: Ledger,
  subject: string,
  approvalId: string,
  answer: string,
): Promise<void> {
  if (replayOf("an answer to an approver")) return;
  const path = `/v1/approvals/${encodeURIComponent(approvalId)}/answer`;
  await ledger.ask("/v1/approvals/{approval_id}/answer", { request_id: requestId(), answer, subject }, 1, path);
}
