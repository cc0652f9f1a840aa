// Guards the tools of an agent: each call is decided and recorded by an Assent ledger before it runs.

export type { ApprovalStatus, WaitOptions } from "./approvals.js";
export { Assent, type AssentOptions, type RunOptions } from "./assent.js";
export type { PlaceOptions } from "./config.js";
export type { Decision, Execution, Verdict } from "./decision.js";
export { AssentError, Denied, NotDecided, NotDone, NotRecorded, Suspended, WaitsForApproval } from "./errors.js";
export type { Run } from "./runs.js";
export type { Label } from "./taint.js";
export type { CallOptions, GeneratorTool, Tool, ToolOptions } from "./tool.js";
export type { ApprovalInfo, CheckResponse, EvaluateResponse, ReasonCode } from "./wire.js";
export {
  InvalidMessage,
  OutcomeMissing,
  ReplayDifference,
  ReplayError,
  ResultErased,
  ResultNotJson,
  ResultTooLarge,
} from "./errors.js";
export type { ApplicationEvent, CloudEvent, RecordedEvent } from "./events.js";
export type { DecisionEvent, OutcomeEvent } from "./hooks.js";
export type { Lease, Leases, LeaseTerms } from "./leases.js";
export type { Classification, Memory, MemoryWrite, RetrieverOptions, Withheld, WriteOptions } from "./memory.js";
export { type Message, type Messages, type ReadOptions, type SendOptions, SigningKey } from "./messages.js";
export type { ModelOptions, Price } from "./model_usage.js";
export type { Usage } from "./usage.js";
export { Recording } from "./recording.js";
export type { GovernedCall, ReplayOptions } from "./replay.js";
