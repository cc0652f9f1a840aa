// Made by scripts/wire.js from the OpenAPI document of the node; not to be edited.

/** The paths that the SDK calls. */
export interface Calls {
  /** Lists requested approvals; filter by status `pending` for the open ones. */
  "/v1/approvals": {
    request: { tenant?: string; after?: string; limit?: number; subject?: string; status?: string };
    answer: ApprovalsResponse;
  };
  /** Records an agent's answer to an approver's question. Needs kernel version 13. */
  "/v1/approvals/{approval_id}/answer": { request: AnswerQuestionRequest; answer: RulingResponse };
  /** Records an approver's vote. The agent starts an approved call by repeating it, and until it has started, a denial withdraws the approval. */
  "/v1/approvals/{approval_id}/resolve": { request: ResolveApprovalRequest; answer: RulingResponse };
  /** Evaluates a call as a dry run: nothing is recorded and no token is issued. Any node responds from the state that it has applied. */
  "/v1/check": { request: EvaluateRequest; answer: CheckResponse };
  /** Reports the outcome of an execution. */
  "/v1/complete": { request: CompleteRequest; answer: RulingResponse };
  /** Lists entries in order. A tenant's callers see their tenant's and the system's entries; the ledger's auditors, operators and monitors see all. */
  "/v1/entries": {
    request: {
      from_seq?: number;
      limit?: number;
      tenant?: string;
      run_id?: string;
      type?: string;
      follow?: boolean;
      verdict?: "deny" | "escalate" | "compute" | "allow";
      tool?: string;
      from_time?: string;
      until_time?: string;
    };
    answer: EntriesPage;
  };
  /** Evaluates one call and responds after the decision is durable on a quorum. */
  "/v1/evaluate": { request: EvaluateRequest; answer: EvaluateResponse };
  /** Returns the genesis and every endorsement and retirement, each signed by the root key. The cost is independent of the ledger's size. */
  "/v1/keyring": { request: { min_size?: number }; answer: KeyringResponse };
  /** Claims an allowed decision. If several executors try, at most one succeeds. Run the call only if the verdict is allow. */
  "/v1/redeem": { request: RedeemRequest; answer: RulingResponse };
}

/** An error, with advice and the outcome of the write. */
export interface Problem {
  /** A stable upper-case error code; each response lists the codes for its status. */
  code: string;
  /** A human-readable description of the error and how to fix it. */
  message: string;
  /** How long to wait before retrying; 0 if unspecified. */
  retry_after_ms: number;
  write: "refused" | "not-accepted" | "outcome-unknown";
}

export interface ApprovalsResponse {
  approvals: Array<ApprovalInfo>;
  next_after?: string;
}

/** The result of a request other than an evaluation: a redemption, a capability request, an approval, a message or a memory access. */
export interface RulingResponse {
  codes: Array<ReasonCode>;
  /** Additional results, such as the id of a lease. */
  details: Array<Detail>;
  /** Event id of the ruling's entry; empty if the request is recorded without a verdict. */
  event_id?: string;
  /** Canonical JSON (docs/formats/receipts.md); empty if the request is recorded without a verdict. */
  receipt?: string;
  /** Alternative to `receipt`: its bytes in base64. */
  receipt_base64?: string;
  /** True if the request id was already known and this repeats the first response. */
  replayed: boolean;
  request_id?: string;
  seq: number;
  /** The value that a memory read returns. */
  value?: unknown;
  /** Alternative to `value`: its bytes in base64. */
  value_base64?: string;
  /** Unspecified if the request is recorded without a verdict. */
  verdict?: "deny" | "escalate" | "compute" | "allow";
}

export interface AnswerQuestionRequest {
  /** The text that the approvers read, at most 16 KiB. It becomes a payload of the entry. */
  answer?: string;
  request_id?: string;
  /** Asserted subject; only with tenant-wide credentials. */
  subject?: string;
}

export interface ResolveApprovalRequest {
  action?: "approve" | "deny" | "modify" | "request-more-info";
  /** Conditions of the approval, each as `name:value`. */
  conditions?: Array<string>;
  /** With `modify`: the complete replacement arguments. */
  inputs?: unknown;
  /** Alternative to `inputs`: its bytes in base64. */
  inputs_base64?: string;
  /** Free-text reason, stored as a payload of the entry. With `request-more-info` it is the question, which the agent and other approvers read. */
  justification?: string;
  /** Alternative to `justification`: its bytes in base64. */
  justification_base64?: string;
  request_id?: string;
  /** With `deny`: a message that the agent reads in the `detail` of its denial, at most 1,000 bytes. It becomes a payload of the entry. The agent never reads a denial's justification. Needs kernel version 12. */
  tell_agent?: string;
}

/** The result of a dry run. */
export interface CheckResponse {
  /** The deciding bundle; empty if evaluation stopped before a bundle was selected. */
  bundle_hash?: string;
  /** True if this subject would currently be denied every call of this tool, regardless of the arguments. */
  closed: boolean;
  codes: Array<ReasonCode>;
  /** For a denied call, a short explanation that names the argument or rule. */
  detail?: string;
  /** The verdict that would be enforced; differs from the policy's verdict only in observe mode. */
  effective?: "deny" | "escalate" | "compute" | "allow";
  /** Thousandths of the evaluated contract predicates that passed; absent if none was evaluated. */
  pass_ratio_milli?: number;
  /** The first rules that determined the verdict, and their total number. */
  rules: Array<string>;
  rules_total: number;
  /** The ledger size at which the call was evaluated. */
  size: number;
  verdict?: "deny" | "escalate" | "compute" | "allow";
}

export interface EvaluateRequest {
  agent?: Agent;
  /** Defaults to application/json. */
  content_type?: string;
  /** Additional context from the caller. It is not trusted, so it can only make the decision stricter. */
  context?: CallContext;
  environment?: string;
  /** The tool's arguments: the caller's exact bytes. */
  inputs?: unknown;
  /** Alternative to `inputs`: its bytes in base64. */
  inputs_base64?: string;
  /** Also redeems an allowed decision in the same step. Needs kernel version 6. */
  redeem?: Redemption;
  /** Lower-case UUIDv7 that makes the request idempotent: a retry with the same id and content returns the first decision. */
  request_id?: string;
  /** Defaults to the principal's implicit run. */
  run_id?: string;
  /** Asserted subject; only with tenant-wide credentials, and recorded as not attested. */
  subject?: string;
  /** Requests a signed token for this executor, such as a gateway's name. */
  token_audience?: string;
  tool?: string;
  trace_id?: string;
}

export interface CompleteRequest {
  /** Defaults to application/json. */
  content_type?: string;
  decision_id?: string;
  duration_ms?: number;
  /** Obligations that were fulfilled. */
  fulfilled?: Array<FulfilledObligation>;
  /** The tool's exact output; empty if there is none. */
  output?: unknown;
  /** Alternative to `output`: its bytes in base64. */
  output_base64?: string;
  /** The output after redaction; absent if nothing was redacted. */
  redacted?: unknown;
  /** Alternative to `redacted`: its bytes in base64. */
  redacted_base64?: string;
  request_id?: string;
  /** Position of the decision. */
  seq?: number;
  status?: "success" | "failure" | "unknown" | "not-observed" | "suspended" | "presumed-failure";
  /** Taint labels of the output, in addition to those that the tool declares. */
  taint?: Array<TaintLabel>;
  /** Actual usage; if absent, the reserved amount is charged. */
  usage?: Usage;
}

/** Entries in order, at most 1000. */
export interface EntriesPage {
  entries: Array<EntryRecord>;
  /** The start of the next page; absent on the last page. */
  next_from_seq?: number;
  /** Present if the page omits expired entries of the selected tenant or run. */
  omits_expired?: boolean;
}

export interface EvaluateResponse {
  codes: Array<ReasonCode>;
  decision_id?: string;
  /** For a denied call, a short explanation for the model that names the argument or rule. It is not recorded. */
  detail?: string;
  /** Thousandths of the evaluated contract predicates that passed, as in the entry; absent if none was evaluated. */
  pass_ratio_milli?: number;
  /** For a waiting call, an approver's unanswered question. Answer it with `Approvals.Answer`. */
  question?: string;
  /** Canonical JSON (docs/formats/receipts.md). */
  receipt?: string;
  /** Alternative to `receipt`: its bytes in base64. */
  receipt_base64?: string;
  /** The result of the requested redemption; absent if no call may run. */
  redemption?: RulingResponse;
  /** True if the request id was already known and this repeats the first decision. */
  replayed: boolean;
  request_id?: string;
  /** The salt under which the request's hash is committed in the leaf; 32 bytes. */
  request_salt?: string;
  run_id?: string;
  seq: number;
  /** The terms under which the call may run. */
  terms?: DecisionTerms;
  /** The requested token (docs/formats/tokens.md); empty if no call may run or the decision is already redeemed. */
  token?: string;
  verdict?: "deny" | "escalate" | "compute" | "allow";
}

export interface KeyringResponse {
  /** In ledger order. */
  changes: Array<KeyChange>;
  /** The body of the ledger's first entry, as canonical JSON. */
  genesis?: string;
  /** Alternative to `genesis`: its bytes in base64. */
  genesis_base64?: string;
  /** The response includes every change among this many entries. */
  size: number;
}

export interface RedeemRequest {
  /** The executor's name; required if the decision names an audience. */
  audience?: string;
  /** The call that is about to run, as it was evaluated: environment, subject, tool, content_type, inputs, context.on_behalf_of. */
  call?: EvaluateRequest;
  decision_id?: string;
  /** Digest of the call that is about to run (docs/formats/entry.md). Alternatively set `call`, and the node computes it. */
  request_hash?: string;
  request_id?: string;
  /** The salt that came with the decision; 32 bytes. */
  request_salt?: string;
  /** Position of the decision. */
  seq?: number;
}

export interface ApprovalInfo {
  /** The approvers who have agreed so far; while pending, only those whose votes still count. */
  agreed: Array<string>;
  /** The agent's answer to that question. Only for approvers, admins and auditors. */
  answer?: string;
  approval_id?: string;
  /** end-user or run, if only a call for the same end user or in the same run can use it. */
  binding?: string;
  /** What was left of each budget that the call would be charged to, when it escalated. Only for those who see `inputs`. */
  budgets: Array<string>;
  /** While pending: whether the caller, under any of its subjects, has agreed. */
  caller_agreed: boolean;
  /** While pending: the roles in which the caller can vote; empty if it cannot. */
  caller_roles: Array<string>;
  /** Its recorded claims. */
  claims: Array<Detail>;
  conditions: Array<string>;
  /** The decision that is waiting for this approval. */
  decision_id?: string;
  /** The end user that the caller claims, until the call starts. Only for approvers, admins and auditors. */
  end_user?: string;
  environment?: string;
  expires?: string;
  /** The facts that the escalating decision relied on, until the call starts. Only for approvers, admins and auditors. */
  facts: Array<FactReference>;
  /** Arguments that an approver may change; empty for any. */
  fields: Array<string>;
  /** While pending: the arguments to be approved. Only for approvers, admins and auditors. */
  inputs?: unknown;
  /** Alternative to `inputs`: its bytes in base64. */
  inputs_base64?: string;
  /** While pending: the issuer that verified the caller, if any. */
  issuer?: string;
  /** While pending: whether an approver has replaced the agent's arguments. */
  modified: boolean;
  on_behalf_of: Array<string>;
  /** The latest question of an approver. Only for approvers, admins and auditors. */
  question?: string;
  /** The reasons that budgets and Rego recorded with that decision. Only for approvers, admins and auditors. */
  reasons: Array<string>;
  /** The number of approvers who must agree. */
  required: number;
  /** Those of them who have agreed. They are not in `agreed`. */
  reviewed_by: Array<string>;
  /** The automated reviewers who must agree. They are not in `roles`, and do not count towards `required`. */
  reviewers: Array<string>;
  /** Roles that must each be held by one of the approvers; empty for any approver. */
  roles: Array<string>;
  run_id?: string;
  /** Whether only signed votes count in favour. */
  signatures_required: boolean;
  /** While it is granted and its call has not started: the deadline for the start. A denial can withdraw it until then. */
  start_by?: string;
  /** pending, or the status that the approval ended with. */
  status?: string;
  subject?: string;
  /** The approval that replaced this one after a policy change. */
  successor?: string;
  tool?: string;
}

export interface ReasonCode {
  name?: string;
  number: number;
}

/** A name and a value. */
export interface Detail {
  name?: string;
  value?: string;
}

export interface Agent {
  instance_id?: string;
  name?: string;
  version?: string;
}

/** The context of a call. All fields are optional. */
export interface CallContext {
  /** An approval that the caller has for this exact call. */
  approval_id?: string;
  /** The caller's remaining budgets. */
  budgets?: CallerBudgets;
  /** The caller's claims about the tool and its policy; a mismatch denies the call. */
  claimed?: ClaimedTool;
  /** Digests of the agent's components. */
  claims?: Array<Claim>;
  /** The agent enforces the decision in its own process. */
  cooperative?: boolean;
  /** The person whom the agent serves, as the caller claims: 1 to 256 bytes of text. Never take it from the model's output. Approvals and refusals apply to one end user. It is recorded as an erasable payload. Kernel version 13. */
  end_user?: string;
  /** Obligations that the enforcement point can fulfil; absent if unspecified. */
  fulfils?: Obligations;
  /** The tool has injected or omitted parameters, so an approval without an end user applies only to this call's named run. Ignored before kernel version 13. */
  hidden_parameters?: boolean;
  /** This is the process's first call. On the local development node, or if the policy opts in, the implicit run forgets its strikes. Ignored before kernel version 13. */
  new_process?: boolean;
  /** The delegation chain, from the nearest subject to the original one; each step must be a recorded delegation. */
  on_behalf_of?: Array<string>;
  /** The caller's own risk score, in thousandths; used only if it is higher than the known risk. */
  orm_risk_score_milli?: number;
  /** The decision whose execution makes this call. */
  parent_decision?: string;
  /** Absolute directories that all name the directory against which the enforcement point resolves relative paths: at most 4, of at most 1,024 bytes each. Cannot be combined with token_audience. Kernel version 12. */
  path_roots?: Array<string>;
  /** Labels of the sources, such as user_input. */
  source_labels?: Array<string>;
  span_id?: string;
  /** Taint labels of the data in the arguments. */
  taint?: Array<TaintLabel>;
  /** Idempotency key of the effect; a second call with the same effect is denied. */
  tool_idempotency_key?: string;
  /** The enforcement point has no such tool, so the call is recorded as denied, also in observe mode. Kernel version 13. */
  tool_unavailable?: boolean;
  /** The call's expected usage; the tool's declared cost is the minimum. */
  usage?: Usage;
}

/** A redemption that is submitted with its evaluation. */
export interface Redemption {
  /** The executor's name; required if the decision names an audience. */
  audience?: string;
  /** A separate UUIDv7 that only the executing process may know: any caller that repeats it is also told to run the call. */
  request_id?: string;
}

export interface FulfilledObligation {
  kind?: string;
  /** SHA-256 of the proof, which the executor keeps. */
  proof?: string;
}

/** The provenance of data. */
export interface TaintLabel {
  /** The labeller's confidence in thousandths, 0 to 1000; defaults to 1000. */
  confidence_milli?: number;
  /** The specific source, such as a host or a collection; never the data itself. */
  origin?: string;
  /** The decision, message or memory entry that the label came from. */
  propagated_from?: string;
  /** web, rag, email, retrieved-doc, model-generated, user-provided, tool-output */
  source?: string;
}

/** Resource usage. */
export interface Usage {
  /** Millionths of a US dollar. */
  cost_micro_usd?: number;
  tokens?: number;
}

export interface EntryRecord {
  /** The leaf's bytes, verbatim; empty if the caller may see only the hash. */
  leaf?: string;
  /** Alternative to `leaf`: its bytes in base64. */
  leaf_base64?: string;
  leaf_hash?: string;
  seq: number;
}

/** The terms under which a decided call may run. */
export interface DecisionTerms {
  /** The approval that the call is waiting for. */
  approval_id?: string;
  /** The only executor that can redeem the decision. */
  audience?: string;
  /** Conditions that an approver attached. */
  constraints: Array<Detail>;
  /** The enforced verdict; differs from the policy's verdict only in observe mode. */
  effective?: "deny" | "escalate" | "compute" | "allow";
  /** Additional actions that the enforcement point must perform. */
  obligations: Array<Obligation>;
  /** The decision is recorded without being enforced. */
  observe: boolean;
  /** The arguments to use instead, if the policy replaced the call. */
  replacement_inputs?: unknown;
  /** Alternative to `replacement_inputs`: its bytes in base64. */
  replacement_inputs_base64?: string;
  /** The tool to run instead, if the policy replaced it. */
  replacement_tool?: string;
  /** The deadline for redeeming the decision; empty if it cannot be redeemed. */
  token_expires?: string;
  /** Hash of the declaration of the tool that may run, needed for request hashes; empty if the tool is unknown. */
  tool_schema_hash?: string;
}

/** The body of one entry about a key, as canonical JSON. Exactly one field is set. */
export interface KeyChange {
  endorsement?: string;
  /** Alternative to `endorsement`: its bytes in base64. */
  endorsement_base64?: string;
  retirement?: string;
  /** Alternative to `retirement`: its bytes in base64. */
  retirement_base64?: string;
}

/** A fact, or a message of the user, that a policy has read. */
export interface FactReference {
  /** The fact's name; empty for a message of the user. */
  fact?: string;
  /** Absent if the policy read the whole table; empty for a fact without keys. */
  key?: string;
  /** Position of the outcome or step that supplied it; 0 for a whole table, or if the key was absent. */
  seq: number;
  /** The value that the policy read, as JSON; empty if it was absent, or is a whole table or a message. */
  value?: string;
}

/** The remainder of a caller's own budgets; an absent budget is unlimited. */
export interface CallerBudgets {
  /** Millionths of a US dollar. */
  cost_micro_usd_remaining?: number;
  tokens_remaining?: number;
  tool_calls_remaining?: number;
}

/** The caller's claims about a tool; empty fields claim nothing. */
export interface ClaimedTool {
  category?: string;
  /** Hash of the active bundle. */
  policy_bundle_hash?: string;
  /** Hash of the prompt bundle; only recorded. */
  prompt_bundle_hash?: string;
  risk_tier?: string;
  /** Digest of the tool's declaration as its server lists it; compared with the bundle's pin. */
  tool_schema_hash?: string;
}

/** The digest of one of the agent's components. */
export interface Claim {
  digest?: string;
  /** Such as image_digest or config_hash. */
  name?: string;
}

/** Obligation types. */
export interface Obligations {
  types?: Array<string>;
}

/** An additional action that an enforcement point must perform. */
export interface Obligation {
  kind?: string;
  params: Array<Detail>;
  /** The call must not run unless the obligation is fulfilled. */
  required: boolean;
}
