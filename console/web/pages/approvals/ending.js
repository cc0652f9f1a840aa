// The status of a request in words, with the true cause if it has ended.

import { plural } from "../../lib/format.js";

/** @typedef {import("../../components/call.js").Look & { text: string }} Standing */

/** @type {Record<string, Standing | undefined>} */
const STATUSES = {
  pending: { tone: "warn", icon: "clock", label: "Waiting", text: "" },
  used: { tone: "ok", icon: "check", label: "Approved", text: "Enough approvers agreed." },
  denied: { tone: "danger", icon: "x", label: "Denied", text: "An approver denied this call. It will not run." },
  expired: {
    tone: "neutral",
    icon: "clock",
    label: "Expired",
    text: "The time to decide has passed. The agent must repeat the call.",
  },
  void: {
    tone: "neutral",
    icon: "x",
    label: "Void",
    text: "A kill switch was engaged, the policy, the run or the agent's status changed, the arguments were erased, or the ledger was restored.",
  },
};

/** @type {Record<string, string | undefined>} */
const VOID_REASONS = {
  policy: "Another policy was activated after this request.",
  run: "The run or the agent was quarantined, or the run was closed.",
  stopped: "A kill switch was engaged, the agent was disabled, or the vote that changed the arguments was revoked.",
  erased: "The arguments or an approver's conditions were erased.",
  votes: "The votes stopped being enough before the call started.",
};

/**
 * What became of an approved call, by its outcome.
 * @type {Record<string, string | undefined>}
 */
const APPROVED_CALLS = {
  approved: "The call runs when the agent repeats it, if the policy still allows it.",
  allowed: "The policy has allowed the call. It has not started.",
  running: "The call is running.",
  suspended: "The call started, and its tool suspended it.",
  success: "The call ran and succeeded.",
  failure: "The call ran and failed.",
  "not-observed": "The call ran. Its executor does not see the outcome.",
  unknown: "The call started, and its outcome is unknown.",
  expired: "The call was suspended, and not resumed in time.",
  unused: "The call did not start in time.",
  void: "The call was stopped before it was completed.",
};

/**
 * @param {import("../../lib/types.js").ApprovalDetail} approval
 * @returns {Standing}
 */
export function standing({ status, outcome, start_by, result, void_reason, votes }) {
  const plain = STATUSES[status] ?? { tone: "neutral", icon: "info", label: status, text: "" };
  const cause = result?.cause ? ` (${result.cause})` : "";
  const counted = votes.filter(vote => vote.counted);
  const wasGranted = counted.some(vote => vote.status === "used");
  const isOverruled = status === "used" || (wasGranted && void_reason === "policy");
  if (start_by && outcome !== "void" && result?.verdict === "deny") {
    const text = `The policy denied the agent's last attempt${cause}. The approval is still valid, so the call may run later.`;
    return { ...plain, tone: "warn", text };
  }
  if (isOverruled && result?.verdict === "deny") {
    const text = `Enough approvers agreed, but the policy then denied the call${cause}. It did not run.`;
    return { tone: "danger", icon: "ban", label: "Denied by policy", text };
  }
  if (isOverruled && result?.verdict === "escalate") {
    const text = `Enough approvers agreed, but the policy then opened a new request${cause}.`;
    return { tone: "warn", icon: "clock", label: "Escalated again", text };
  }
  if (status === "used") return { ...plain, text: APPROVED_CALLS[outcome ?? ""] ?? plain.text };
  if (status === "denied" && wasGranted) {
    return { ...plain, label: "Withdrawn", text: "An approver withdrew the approval. The call will not run." };
  }
  if (status === "denied" && ["approve", "modify"].includes(counted.at(-1)?.action ?? "")) {
    return { ...plain, text: "The call was approved on conditions that it does not meet. It will not run." };
  }
  if (status === "denied" && counted.at(-1)?.automated) {
    return { ...plain, text: "An automated reviewer denied this call. It will not run." };
  }
  const reason = status === "void" && VOID_REASONS[void_reason ?? ""];
  if (!reason) return plain;
  const effect = { deny: "denied the call", escalate: "opened a new request" }[result?.verdict ?? ""];
  return { ...plain, text: result ? `${reason} The policy then ${effect ?? "allowed the call"}${cause}.` : reason };
}

/**
 * Who else must agree after this person, in words; empty if nobody.
 * @param {import("../../lib/types.js").Approval} approval
 */
export function stillNeeded({ required, agreed, reviewers, reviewed_by }) {
  const [people, automated] = [required - agreed.length - 1, reviewers.length - reviewed_by.length];
  const parts = [
    people > 0 && plural(people, "more approver"),
    automated > 0 && plural(automated, "automated reviewer"),
  ];
  return parts.filter(Boolean).join(" and ");
}
