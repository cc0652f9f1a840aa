/// `CommandResponse`.
pub static COMMAND_RESPONSE: Message = Message {
name: "CommandResponse", doc: "The response to a command other than an evaluation.", fields: &[
Field { name: "first_seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "entries", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "replayed", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
] };
/// `ReasonCode`.
pub static REASON_CODE: Message = Message {
name: "ReasonCode", doc: "", fields: &[
Field { name: "number", number: 1, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `Detail`.
pub static DETAIL: Message = Message {
name: "Detail", doc: "A name and a value.", fields: &[
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "value", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `RulingResponse`.
pub static RULING_RESPONSE: Message = Message {
name: "RulingResponse", doc: "The result of a request other than an evaluation: a redemption, a capability request, an approval, a message or a memory access.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "event_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Event id of the ruling's entry; empty if the request is recorded without a verdict." },
Field { name: "verdict", number: 3, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "Unspecified if the request is recorded without a verdict." },
Field { name: "codes", number: 4, kind: Kind::Message(&REASON_CODE), label: Label::Repeated, choice: None, doc: "" },
Field { name: "seq", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "details", number: 6, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "Additional results, such as the id of a lease." },
Field { name: "replayed", number: 7, kind: Kind::Bool, label: Label::Single, choice: None, doc: "True if the request id was already known and this repeats the first response." },
Field { name: "receipt", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON (docs/formats/receipts.md); empty if the request is recorded without a verdict." },
Field { name: "value", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The value that a memory read returns." },
] };
/// `Verdict`.
pub static VERDICT: Enumeration = Enumeration {
name: "Verdict", doc: "", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "deny", number: 1 },
Value { name: "escalate", number: 2 },
Value { name: "compute", number: 3 },
Value { name: "allow", number: 4 },
] };
/// `CreateTenantRequest`.
pub static CREATE_TENANT_REQUEST: Message = Message {
name: "CreateTenantRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `RegisterPrincipalRequest`.
pub static REGISTER_PRINCIPAL_REQUEST: Message = Message {
name: "RegisterPrincipalRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "owner", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `DisablePrincipalRequest`.
pub static DISABLE_PRINCIPAL_REQUEST: Message = Message {
name: "DisablePrincipalRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `RegisterCredentialRequest`.
pub static REGISTER_CREDENTIAL_REQUEST: Message = Message {
name: "RegisterCredentialRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "token_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the token. The token itself is not sent." },
Field { name: "role", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "agent, tenant-admin, approver, auditor, monitor, recorder, reporter, reviewer, operator" },
Field { name: "subject", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty for a tenant-wide credential." },
] };
/// `RevokeCredentialRequest`.
pub static REVOKE_CREDENTIAL_REQUEST: Message = Message {
name: "RevokeCredentialRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `OfferBundleRequest`.
pub static OFFER_BUNDLE_REQUEST: Message = Message {
name: "OfferBundleRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "source", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `OfferBundleResponse`.
pub static OFFER_BUNDLE_RESPONSE: Message = Message {
name: "OfferBundleResponse", doc: "", fields: &[
Field { name: "command", number: 1, kind: Kind::Message(&COMMAND_RESPONSE), label: Label::Single, choice: None, doc: "" },
Field { name: "bundle_hash", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `ActivateBundleRequest`.
pub static ACTIVATE_BUNDLE_REQUEST: Message = Message {
name: "ActivateBundleRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "bundle_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `OpenRunRequest`.
pub static OPEN_RUN_REQUEST: Message = Message {
name: "OpenRunRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "parent_run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The run that caused this one to be opened." },
] };
/// `CloseRunRequest`.
pub static CLOSE_RUN_REQUEST: Message = Message {
name: "CloseRunRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `EndorseKeyRequest`.
pub static ENDORSE_KEY_REQUEST: Message = Message {
name: "EndorseKeyRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "endorsement", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON body of assent.key.endorsed (docs/formats/keys-and-endorsements.md)." },
] };
/// `RetireKeyRequest`.
pub static RETIRE_KEY_REQUEST: Message = Message {
name: "RetireKeyRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "retirement", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON body of assent.key.retired." },
] };
/// `SealNowRequest`.
pub static SEAL_NOW_REQUEST: Message = Message {
name: "SealNowRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `Admin.CreateTenant`.
pub static ADMIN_CREATE_TENANT: Method = Method {
service: "Admin", name: "CreateTenant", path: "/assent.v1.Admin/CreateTenant", doc: "Creates a tenant. Role: operator.",
input: &CREATE_TENANT_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RegisterPrincipal`.
pub static ADMIN_REGISTER_PRINCIPAL: Method = Method {
service: "Admin", name: "RegisterPrincipal", path: "/assent.v1.Admin/RegisterPrincipal", doc: "Registers an agent or a person with a tenant. Role: operator or the tenant's admin, as for every method below that names a tenant.",
input: &REGISTER_PRINCIPAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.DisablePrincipal`.
pub static ADMIN_DISABLE_PRINCIPAL: Method = Method {
service: "Admin", name: "DisablePrincipal", path: "/assent.v1.Admin/DisablePrincipal", doc: "Denies all further requests of a principal, and from kernel version 13 of all subjects of the same person; `Control.EnablePrincipal` reverses it.",
input: &DISABLE_PRINCIPAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RegisterCredential`.
pub static ADMIN_REGISTER_CREDENTIAL: Method = Method {
service: "Admin", name: "RegisterCredential", path: "/assent.v1.Admin/RegisterCredential", doc: "Registers a credential by the hash of its token.",
input: &REGISTER_CREDENTIAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RevokeCredential`.
pub static ADMIN_REVOKE_CREDENTIAL: Method = Method {
service: "Admin", name: "RevokeCredential", path: "/assent.v1.Admin/RevokeCredential", doc: "Revokes a credential permanently.",
input: &REVOKE_CREDENTIAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.OfferBundle`.
pub static ADMIN_OFFER_BUNDLE: Method = Method {
service: "Admin", name: "OfferBundle", path: "/assent.v1.Admin/OfferBundle", doc: "Compiles and stores a policy bundle without activating it. An invalid bundle is refused with a message that lists its errors.",
input: &OFFER_BUNDLE_REQUEST, output: &OFFER_BUNDLE_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.ActivateBundle`.
pub static ADMIN_ACTIVATE_BUNDLE: Method = Method {
service: "Admin", name: "ActivateBundle", path: "/assent.v1.Admin/ActivateBundle", doc: "Activates an offered bundle in an environment.",
input: &ACTIVATE_BUNDLE_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.OpenRun`.
pub static ADMIN_OPEN_RUN: Method = Method {
service: "Admin", name: "OpenRun", path: "/assent.v1.Admin/OpenRun", doc: "Opens a run. Role: the run's agent.",
input: &OPEN_RUN_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.CloseRun`.
pub static ADMIN_CLOSE_RUN: Method = Method {
service: "Admin", name: "CloseRun", path: "/assent.v1.Admin/CloseRun", doc: "Closes a run, so that it accepts no further calls. Role: the run's agent.",
input: &CLOSE_RUN_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.EndorseKey`.
pub static ADMIN_ENDORSE_KEY: Method = Method {
service: "Admin", name: "EndorseKey", path: "/assent.v1.Admin/EndorseKey", doc: "Records the root key's endorsement of a key. Role: operator.",
input: &ENDORSE_KEY_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RetireKey`.
pub static ADMIN_RETIRE_KEY: Method = Method {
service: "Admin", name: "RetireKey", path: "/assent.v1.Admin/RetireKey", doc: "Records the root key's retirement of a key. Role: operator.",
input: &RETIRE_KEY_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.SealNow`.
pub static ADMIN_SEAL_NOW: Method = Method {
service: "Admin", name: "SealNow", path: "/assent.v1.Admin/SealNow", doc: "Seals the open span immediately, without waiting for the count or time threshold.",
input: &SEAL_NOW_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin`.
pub static ADMIN: Service = Service {
name: "Admin", doc: "Administrative commands. Each is recorded as a ledger entry.", methods: &[&ADMIN_CREATE_TENANT, &ADMIN_REGISTER_PRINCIPAL, &ADMIN_DISABLE_PRINCIPAL, &ADMIN_REGISTER_CREDENTIAL, &ADMIN_REVOKE_CREDENTIAL, &ADMIN_OFFER_BUNDLE, &ADMIN_ACTIVATE_BUNDLE, &ADMIN_OPEN_RUN, &ADMIN_CLOSE_RUN, &ADMIN_ENDORSE_KEY, &ADMIN_RETIRE_KEY, &ADMIN_SEAL_NOW] };
/// `AnswerQuestionRequest`.
pub static ANSWER_QUESTION_REQUEST: Message = Message {
name: "AnswerQuestionRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "approval_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "answer", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The text that the approvers read, at most 16 KiB. It becomes a payload of the entry." },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide credentials." },
] };
/// `ResolveApprovalRequest`.
pub static RESOLVE_APPROVAL_REQUEST: Message = Message {
name: "ResolveApprovalRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "approval_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "action", number: 3, kind: Kind::Enumeration(&APPROVAL_ACTION), label: Label::Single, choice: None, doc: "" },
Field { name: "inputs", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "With `modify`: the complete replacement arguments." },
Field { name: "conditions", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Conditions of the approval, each as `name:value`." },
Field { name: "justification", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry. With `request-more-info` it is the question, which the agent and other approvers read." },
Field { name: "tell_agent", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "With `deny`: a message that the agent reads in the `detail` of its denial, at most 1,000 bytes. It becomes a payload of the entry. The agent never reads a denial's justification. Needs kernel version 12." },
] };
/// `ResolveSignedRequest`.
pub static RESOLVE_SIGNED_REQUEST: Message = Message {
name: "ResolveSignedRequest", doc: "The fields of `ResolveApprovalRequest`, and a signature.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "approval_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "action", number: 3, kind: Kind::Enumeration(&APPROVAL_ACTION), label: Label::Single, choice: None, doc: "" },
Field { name: "inputs", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "conditions", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "" },
Field { name: "justification", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "tell_agent", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "salt", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The 32 random bytes that salt the statement's commitments." },
Field { name: "signature", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "The signature as canonical JSON; see docs/formats/signed-approvals.md." },
] };
/// `ApprovalAction`.
pub static APPROVAL_ACTION: Enumeration = Enumeration {
name: "ApprovalAction", doc: "", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "approve", number: 1 },
Value { name: "deny", number: 2 },
Value { name: "modify", number: 3 },
Value { name: "request-more-info", number: 4 },
] };
/// `Approvals.Resolve`.
pub static APPROVALS_RESOLVE: Method = Method {
service: "Approvals", name: "Resolve", path: "/assent.v1.Approvals/Resolve", doc: "Records an approver's vote. The agent starts an approved call by repeating it, and until it has started, a denial withdraws the approval.",
input: &RESOLVE_APPROVAL_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Approvals.ResolveSigned`.
pub static APPROVALS_RESOLVE_SIGNED: Method = Method {
service: "Approvals", name: "ResolveSigned", path: "/assent.v1.Approvals/ResolveSigned", doc: "Records a vote with its signature. An invalid signature refuses the vote. Needs kernel version 12.",
input: &RESOLVE_SIGNED_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Approvals.Answer`.
pub static APPROVALS_ANSWER: Method = Method {
service: "Approvals", name: "Answer", path: "/assent.v1.Approvals/Answer", doc: "Records an agent's answer to an approver's question. Needs kernel version 13.",
input: &ANSWER_QUESTION_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Approvals`.
pub static APPROVALS: Service = Service {
name: "Approvals", doc: "Approvals. `State.Approvals` lists the pending ones.", methods: &[&APPROVALS_RESOLVE, &APPROVALS_RESOLVE_SIGNED, &APPROVALS_ANSWER] };
/// `PlaceHoldRequest`.
pub static PLACE_HOLD_REQUEST: Message = Message {
name: "PlaceHoldRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "`-` for the whole ledger." },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Unique among the tenant's holds. It is permanent, so it should contain no personal data." },
Field { name: "from_seq", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The first entry that the hold covers." },
Field { name: "through_seq", number: 5, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "The last entry. Without it, the hold also covers future entries." },
Field { name: "justification", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `ReleaseHoldRequest`.
pub static RELEASE_HOLD_REQUEST: Message = Message {
name: "ReleaseHoldRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "`-` for a hold on the whole ledger." },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `ConfigureRetentionRequest`.
pub static CONFIGURE_RETENTION_REQUEST: Message = Message {
name: "ConfigureRetentionRequest", doc: "An omitted field keeps its setting.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "destroy_expired", number: 3, kind: Kind::Bool, label: Label::Optional, choice: None, doc: "Destroy payload keys when their class ends, including classes that have ended already." },
Field { name: "close_idle_seconds", number: 4, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "Close named runs after this idle time: at least 600, or 0 for never." },
] };
/// `OffboardTenantRequest`.
pub static OFFBOARD_TENANT_REQUEST: Message = Message {
name: "OffboardTenantRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "confirm", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The tenant's name again. Empty for a dry run, which records nothing." },
Field { name: "justification", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `OffboardTenantResponse`.
pub static OFFBOARD_TENANT_RESPONSE: Message = Message {
name: "OffboardTenantResponse", doc: "", fields: &[
Field { name: "complete", number: 1, kind: Kind::Bool, label: Label::Single, choice: None, doc: "False while the leader is still reading the bucket's legal holds: repeat the request, with the same id, within a minute." },
Field { name: "checked_spans", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The number of spans whose legal holds were read so far." },
Field { name: "recorded", number: 3, kind: Kind::Message(&COMMAND_RESPONSE), label: Label::Single, choice: None, doc: "The entry, if the tenant was off-boarded." },
Field { name: "entries", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The tenant's entries. Only a complete dry run has this count and the following ones." },
Field { name: "open_runs", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Counting stops at 20,000 records of a kind, so these are lower bounds." },
Field { name: "open_intents", number: 6, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "waiting_calls", number: 7, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "memory_values", number: 8, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `RetentionRequest`.
pub static RETENTION_REQUEST: Message = Message {
name: "RetentionRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant. `-` returns the holds of all tenants." },
Field { name: "size_min", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The node must have applied this many entries." },
] };
/// `RetentionResponse`.
pub static RETENTION_RESPONSE: Message = Message {
name: "RetentionResponse", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "holds", number: 2, kind: Kind::Message(&HOLD_INFO), label: Label::Repeated, choice: None, doc: "The holds on the whole ledger, and the tenant's." },
Field { name: "destroy_expired", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "close_idle_seconds", number: 4, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "classes", number: 5, kind: Kind::Message(&CLASS_INFO), label: Label::Repeated, choice: None, doc: "The tenant's signed classes, in ascending order. Each applies until the next begins." },
Field { name: "expired", number: 6, kind: Kind::Message(&EXPIRED_RANGE), label: Label::Repeated, choice: None, doc: "The positions at which the tenant's retention has ended." },
Field { name: "offboarded", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "When the tenant was off-boarded; otherwise empty." },
Field { name: "swept", number: 8, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the off-boarded tenant's state has been removed." },
] };
/// `HoldInfo`.
pub static HOLD_INFO: Message = Message {
name: "HoldInfo", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "`-` for the whole ledger." },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "from_seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "through_seq", number: 4, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "Absent if the hold also covers future entries." },
Field { name: "placed", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant_id", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The tenant's opaque id, in hexadecimal." },
] };
/// `ClassInfo`.
pub static CLASS_INFO: Message = Message {
name: "ClassInfo", doc: "", fields: &[
Field { name: "from_seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "days", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "0 never ends." },
] };
/// `ExpiredRange`.
pub static EXPIRED_RANGE: Message = Message {
name: "ExpiredRange", doc: "", fields: &[
Field { name: "from_seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "through_seq", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `ArchiveStatusRequest`.
pub static ARCHIVE_STATUS_REQUEST: Message = Message {
name: "ArchiveStatusRequest", doc: "", fields: &[
] };
/// `ArchiveStatusResponse`.
pub static ARCHIVE_STATUS_RESPONSE: Message = Message {
name: "ArchiveStatusResponse", doc: "", fields: &[
Field { name: "storage", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The storage's name as it appears in entries." },
Field { name: "url", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The bucket's URL, without credentials. Only for the ledger's operators and auditors." },
Field { name: "lock_mode", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The strictest lock mode that the node requests from S3: compliance or governance. Empty if it requests no lock." },
Field { name: "cosigned_size", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "anchored_size", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "backlog_since", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "When the oldest span that is not anchored yet was sealed." },
Field { name: "retain_until", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "The time until which every object of the newest anchored span is locked." },
Field { name: "write_once", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Result of the last storage check: proven, configured or failed. Empty if there was none." },
Field { name: "reason", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "checked", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "troubles", number: 11, kind: Kind::String, label: Label::Repeated, choice: None, doc: "This node's problems with the storage or with witnesses. Only for the ledger's operators and auditors." },
] };
/// `LinksRequest`.
pub static LINKS_REQUEST: Message = Message {
name: "LinksRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant." },
Field { name: "after_size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Selects spans that end after this size." },
] };
/// `Link`.
pub static LINK: Message = Message {
name: "Link", doc: "", fields: &[
Field { name: "object", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The object's path, relative to the archive's root." },
Field { name: "url", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "URL for a GET request, valid for 15 minutes." },
Field { name: "offset", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "length", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "range", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The `Range` header that is signed with the URL; empty for a whole object." },
] };
/// `LinksResponse`.
pub static LINKS_RESPONSE: Message = Message {
name: "LinksResponse", doc: "", fields: &[
Field { name: "links", number: 1, kind: Kind::Message(&LINK), label: Label::Repeated, choice: None, doc: "Empty when no more spans are anchored." },
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The size at which the last returned span ends." },
Field { name: "tenant_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The tenant's opaque id, in hexadecimal." },
] };
/// `AttestationsRequest`.
pub static ATTESTATIONS_REQUEST: Message = Message {
name: "AttestationsRequest", doc: "", fields: &[
Field { name: "from_size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `Attestation`.
pub static ATTESTATION: Message = Message {
name: "Attestation", doc: "", fields: &[
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The object's name in the archive's `witness` directory." },
Field { name: "content", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `AttestationsResponse`.
pub static ATTESTATIONS_RESPONSE: Message = Message {
name: "AttestationsResponse", doc: "", fields: &[
Field { name: "size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The checkpoint's size; 0 if there is none." },
Field { name: "attestations", number: 2, kind: Kind::Message(&ATTESTATION), label: Label::Repeated, choice: None, doc: "" },
Field { name: "configured", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the node has any witness or timestamp authority configured." },
] };
/// `BasesRequest`.
pub static BASES_REQUEST: Message = Message {
name: "BasesRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant." },
Field { name: "after_size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Selects bases after this size." },
Field { name: "with_keys", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Also requests the parts' keys, which counts as reading the parts." },
] };
/// `BasePart`.
pub static BASE_PART: Message = Message {
name: "BasePart", doc: "", fields: &[
Field { name: "id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The opaque id of the tenant or the system, or zeros for the baseline's sources; in hexadecimal." },
Field { name: "key_id", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The key's name in a file of payload keys." },
Field { name: "key", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `Base`.
pub static BASE: Message = Message {
name: "Base", doc: "", fields: &[
Field { name: "size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The size of the base's checkpoint." },
Field { name: "time", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The time of its seal." },
Field { name: "parts", number: 3, kind: Kind::Message(&BASE_PART), label: Label::Repeated, choice: None, doc: "The parts that the caller may read and that have a key, the system's first. The archive may lack them." },
Field { name: "destroyed", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether an erasure, the end of retention or off-boarding has destroyed the key of the tenant's part." },
] };
/// `BasesResponse`.
pub static BASES_RESPONSE: Message = Message {
name: "BasesResponse", doc: "", fields: &[
Field { name: "bases", number: 1, kind: Kind::Message(&BASE), label: Label::Repeated, choice: None, doc: "At most 256, oldest first; empty when there are no more." },
] };
/// `BaseStateRequest`.
pub static BASE_STATE_REQUEST: Message = Message {
name: "BaseStateRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant." },
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The size of the base's checkpoint." },
Field { name: "part", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The part's id." },
Field { name: "offset", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The number of the part's bytes to skip." },
] };
/// `BaseStateResponse`.
pub static BASE_STATE_RESPONSE: Message = Message {
name: "BaseStateResponse", doc: "", fields: &[
Field { name: "content", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "At most 2 MiB of the encrypted part." },
Field { name: "length", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The length of the whole encrypted part." },
Field { name: "key", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The part's key; only at offset 0." },
] };
/// `Archive.Status`.
pub static ARCHIVE_STATUS: Method = Method {
service: "Archive", name: "Status", path: "/assent.v1.Archive/Status", doc: "Returns the anchoring progress and the status of the storage.",
input: &ARCHIVE_STATUS_REQUEST, output: &ARCHIVE_STATUS_RESPONSE, streams_in: false, streams_out: false };
/// `Archive.Links`.
pub static ARCHIVE_LINKS: Method = Method {
service: "Archive", name: "Links", path: "/assent.v1.Archive/Links", doc: "Returns signed URLs for a tenant's part of some anchored spans. Role: the tenant's admin or auditor, or the ledger's. S3 only.",
input: &LINKS_REQUEST, output: &LINKS_RESPONSE, streams_in: false, streams_out: false };
/// `Archive.Attestations`.
pub static ARCHIVE_ATTESTATIONS: Method = Method {
service: "Archive", name: "Attestations", path: "/assent.v1.Archive/Attestations", doc: "Returns the timestamps and witness cosignatures of the first attested checkpoint at or after a size.",
input: &ATTESTATIONS_REQUEST, output: &ATTESTATIONS_RESPONSE, streams_in: false, streams_out: false };
/// `Archive.Bases`.
pub static ARCHIVE_BASES: Method = Method {
service: "Archive", name: "Bases", path: "/assent.v1.Archive/Bases", doc: "Lists the anchored bases, from which a replay can start. Role: the tenant's admin or auditor, or the ledger's auditor.",
input: &BASES_REQUEST, output: &BASES_RESPONSE, streams_in: false, streams_out: false };
/// `Archive.BaseState`.
pub static ARCHIVE_BASE_STATE: Method = Method {
service: "Archive", name: "BaseState", path: "/assent.v1.Archive/BaseState", doc: "Returns a page of one encrypted part of a base's kernel state. Same roles; counted as a payload read.",
input: &BASE_STATE_REQUEST, output: &BASE_STATE_RESPONSE, streams_in: false, streams_out: false };
/// `Archive.Retention`.
pub static ARCHIVE_RETENTION: Method = Method {
service: "Archive", name: "Retention", path: "/assent.v1.Archive/Retention", doc: "Returns a tenant's legal holds, retention opt-ins, classes and expired ranges. Role: operator, tenant admin, auditor or monitor.",
input: &RETENTION_REQUEST, output: &RETENTION_RESPONSE, streams_in: false, streams_out: false };
/// `Archive`.
pub static ARCHIVE: Service = Service {
name: "Archive", doc: "Archive status and access for auditors. Served by any node.", methods: &[&ARCHIVE_STATUS, &ARCHIVE_LINKS, &ARCHIVE_ATTESTATIONS, &ARCHIVE_BASES, &ARCHIVE_BASE_STATE, &ARCHIVE_RETENTION] };
/// `Agent`.
pub static AGENT: Message = Message {
name: "Agent", doc: "", fields: &[
Field { name: "instance_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "version", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `EvaluateRequest`.
pub static EVALUATE_REQUEST: Message = Message {
name: "EvaluateRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Lower-case UUIDv7 that makes the request idempotent: a retry with the same id and content returns the first decision." },
Field { name: "environment", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the principal's implicit run." },
Field { name: "trace_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "agent", number: 5, kind: Kind::Message(&AGENT), label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide credentials, and recorded as not attested." },
Field { name: "tool", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "content_type", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to application/json." },
Field { name: "inputs", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The tool's arguments: the caller's exact bytes." },
Field { name: "context", number: 10, kind: Kind::Message(&CALL_CONTEXT), label: Label::Single, choice: None, doc: "Additional context from the caller. It is not trusted, so it can only make the decision stricter." },
Field { name: "redeem", number: 11, kind: Kind::Message(&REDEMPTION), label: Label::Single, choice: None, doc: "Also redeems an allowed decision in the same step. Needs kernel version 6." },
Field { name: "token_audience", number: 12, kind: Kind::String, label: Label::Single, choice: None, doc: "Requests a signed token for this executor, such as a gateway's name." },
] };
/// `Redemption`.
pub static REDEMPTION: Message = Message {
name: "Redemption", doc: "A redemption that is submitted with its evaluation.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "A separate UUIDv7 that only the executing process may know: any caller that repeats it is also told to run the call." },
Field { name: "audience", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The executor's name; required if the decision names an audience." },
] };
/// `CallContext`.
pub static CALL_CONTEXT: Message = Message {
name: "CallContext", doc: "The context of a call. All fields are optional.", fields: &[
Field { name: "span_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "parent_decision", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The decision whose execution makes this call." },
Field { name: "on_behalf_of", number: 3, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The delegation chain, from the nearest subject to the original one; each step must be a recorded delegation." },
Field { name: "taint", number: 4, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Taint labels of the data in the arguments." },
Field { name: "source_labels", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Labels of the sources, such as user_input." },
Field { name: "orm_risk_score_milli", number: 6, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "The caller's own risk score, in thousandths; used only if it is higher than the known risk." },
Field { name: "budgets", number: 7, kind: Kind::Message(&CALLER_BUDGETS), label: Label::Single, choice: None, doc: "The caller's remaining budgets." },
Field { name: "usage", number: 8, kind: Kind::Message(&USAGE), label: Label::Single, choice: None, doc: "The call's expected usage; the tool's declared cost is the minimum." },
Field { name: "approval_id", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "An approval that the caller has for this exact call." },
Field { name: "claimed", number: 10, kind: Kind::Message(&CLAIMED_TOOL), label: Label::Single, choice: None, doc: "The caller's claims about the tool and its policy; a mismatch denies the call." },
Field { name: "tool_idempotency_key", number: 11, kind: Kind::String, label: Label::Single, choice: None, doc: "Idempotency key of the effect; a second call with the same effect is denied." },
Field { name: "claims", number: 12, kind: Kind::Message(&CLAIM), label: Label::Repeated, choice: None, doc: "Digests of the agent's components." },
Field { name: "fulfils", number: 13, kind: Kind::Message(&OBLIGATIONS), label: Label::Single, choice: None, doc: "Obligations that the enforcement point can fulfil; absent if unspecified." },
Field { name: "cooperative", number: 14, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The agent enforces the decision in its own process." },
Field { name: "path_roots", number: 15, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Absolute directories that all name the directory against which the enforcement point resolves relative paths: at most 4, of at most 1,024 bytes each. Cannot be combined with token_audience. Kernel version 12." },
Field { name: "end_user", number: 16, kind: Kind::String, label: Label::Single, choice: None, doc: "The person whom the agent serves, as the caller claims: 1 to 256 bytes of text. Never take it from the model's output. Approvals and refusals apply to one end user. It is recorded as an erasable payload. Kernel version 13." },
Field { name: "hidden_parameters", number: 17, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The tool has injected or omitted parameters, so an approval without an end user applies only to this call's named run. Ignored before kernel version 13." },
Field { name: "new_process", number: 18, kind: Kind::Bool, label: Label::Single, choice: None, doc: "This is the process's first call. On the local development node, or if the policy opts in, the implicit run forgets its strikes. Ignored before kernel version 13." },
Field { name: "tool_unavailable", number: 19, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The enforcement point has no such tool, so the call is recorded as denied, also in observe mode. Kernel version 13." },
] };
/// `TaintLabel`.
pub static TAINT_LABEL: Message = Message {
name: "TaintLabel", doc: "The provenance of data.", fields: &[
Field { name: "source", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "web, rag, email, retrieved-doc, model-generated, user-provided, tool-output" },
Field { name: "origin", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The specific source, such as a host or a collection; never the data itself." },
Field { name: "confidence_milli", number: 3, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "The labeller's confidence in thousandths, 0 to 1000; defaults to 1000." },
Field { name: "propagated_from", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The decision, message or memory entry that the label came from." },
] };
/// `CallerBudgets`.
pub static CALLER_BUDGETS: Message = Message {
name: "CallerBudgets", doc: "The remainder of a caller's own budgets; an absent budget is unlimited.", fields: &[
Field { name: "tokens_remaining", number: 1, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "" },
Field { name: "tool_calls_remaining", number: 2, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "" },
Field { name: "cost_micro_usd_remaining", number: 3, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "Millionths of a US dollar." },
] };
/// `Usage`.
pub static USAGE: Message = Message {
name: "Usage", doc: "Resource usage.", fields: &[
Field { name: "tokens", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "cost_micro_usd", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Millionths of a US dollar." },
] };
/// `ClaimedTool`.
pub static CLAIMED_TOOL: Message = Message {
name: "ClaimedTool", doc: "The caller's claims about a tool; empty fields claim nothing.", fields: &[
Field { name: "category", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "risk_tier", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "policy_bundle_hash", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Hash of the active bundle." },
Field { name: "prompt_bundle_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Hash of the prompt bundle; only recorded." },
Field { name: "tool_schema_hash", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Digest of the tool's declaration as its server lists it; compared with the bundle's pin." },
] };
/// `Claim`.
pub static CLAIM: Message = Message {
name: "Claim", doc: "The digest of one of the agent's components.", fields: &[
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Such as image_digest or config_hash." },
Field { name: "digest", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `Obligations`.
pub static OBLIGATIONS: Message = Message {
name: "Obligations", doc: "Obligation types.", fields: &[
Field { name: "types", number: 1, kind: Kind::String, label: Label::Repeated, choice: None, doc: "" },
] };
/// `EvaluateResponse`.
pub static EVALUATE_RESPONSE: Message = Message {
name: "EvaluateResponse", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "verdict", number: 3, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "" },
Field { name: "codes", number: 4, kind: Kind::Message(&REASON_CODE), label: Label::Repeated, choice: None, doc: "" },
Field { name: "seq", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "request_salt", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The salt under which the request's hash is committed in the leaf; 32 bytes." },
Field { name: "replayed", number: 8, kind: Kind::Bool, label: Label::Single, choice: None, doc: "True if the request id was already known and this repeats the first decision." },
Field { name: "receipt", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON (docs/formats/receipts.md)." },
Field { name: "terms", number: 10, kind: Kind::Message(&DECISION_TERMS), label: Label::Single, choice: None, doc: "The terms under which the call may run." },
Field { name: "detail", number: 11, kind: Kind::String, label: Label::Single, choice: None, doc: "For a denied call, a short explanation for the model that names the argument or rule. It is not recorded." },
Field { name: "redemption", number: 12, kind: Kind::Message(&RULING_RESPONSE), label: Label::Single, choice: None, doc: "The result of the requested redemption; absent if no call may run." },
Field { name: "token", number: 13, kind: Kind::String, label: Label::Single, choice: None, doc: "The requested token (docs/formats/tokens.md); empty if no call may run or the decision is already redeemed." },
Field { name: "pass_ratio_milli", number: 14, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "Thousandths of the evaluated contract predicates that passed, as in the entry; absent if none was evaluated." },
Field { name: "question", number: 15, kind: Kind::String, label: Label::Single, choice: None, doc: "For a waiting call, an approver's unanswered question. Answer it with `Approvals.Answer`." },
] };
/// `DecisionTerms`.
pub static DECISION_TERMS: Message = Message {
name: "DecisionTerms", doc: "The terms under which a decided call may run.", fields: &[
Field { name: "effective", number: 1, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "The enforced verdict; differs from the policy's verdict only in observe mode." },
Field { name: "observe", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The decision is recorded without being enforced." },
Field { name: "token_expires", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The deadline for redeeming the decision; empty if it cannot be redeemed." },
Field { name: "audience", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The only executor that can redeem the decision." },
Field { name: "constraints", number: 5, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "Conditions that an approver attached." },
Field { name: "obligations", number: 6, kind: Kind::Message(&OBLIGATION), label: Label::Repeated, choice: None, doc: "Additional actions that the enforcement point must perform." },
Field { name: "approval_id", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "The approval that the call is waiting for." },
Field { name: "replacement_tool", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "The tool to run instead, if the policy replaced it." },
Field { name: "replacement_inputs", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The arguments to use instead, if the policy replaced the call." },
Field { name: "tool_schema_hash", number: 10, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Hash of the declaration of the tool that may run, needed for request hashes; empty if the tool is unknown." },
] };
/// `Obligation`.
pub static OBLIGATION: Message = Message {
name: "Obligation", doc: "An additional action that an enforcement point must perform.", fields: &[
Field { name: "kind", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "required", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The call must not run unless the obligation is fulfilled." },
Field { name: "params", number: 3, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "" },
] };
/// `CheckResponse`.
pub static CHECK_RESPONSE: Message = Message {
name: "CheckResponse", doc: "The result of a dry run.", fields: &[
Field { name: "verdict", number: 1, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "" },
Field { name: "effective", number: 2, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "The verdict that would be enforced; differs from the policy's verdict only in observe mode." },
Field { name: "codes", number: 3, kind: Kind::Message(&REASON_CODE), label: Label::Repeated, choice: None, doc: "" },
Field { name: "bundle_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The deciding bundle; empty if evaluation stopped before a bundle was selected." },
Field { name: "rules", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The first rules that determined the verdict, and their total number." },
Field { name: "rules_total", number: 6, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "size", number: 7, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The ledger size at which the call was evaluated." },
Field { name: "detail", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "For a denied call, a short explanation that names the argument or rule." },
Field { name: "closed", number: 9, kind: Kind::Bool, label: Label::Single, choice: None, doc: "True if this subject would currently be denied every call of this tool, regardless of the arguments." },
Field { name: "pass_ratio_milli", number: 10, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "Thousandths of the evaluated contract predicates that passed; absent if none was evaluated." },
] };
/// `Failure`.
pub static FAILURE: Message = Message {
name: "Failure", doc: "The reason why a request was not decided, and whether anything was recorded.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "code", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "message", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "write", number: 4, kind: Kind::Enumeration(&WRITE), label: Label::Single, choice: None, doc: "" },
Field { name: "retry_after_ms", number: 5, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
] };
/// `EvaluateResult`.
pub static EVALUATE_RESULT: Message = Message {
name: "EvaluateResult", doc: "", fields: &[
Field { name: "decision", number: 1, kind: Kind::Message(&EVALUATE_RESPONSE), label: Label::Single, choice: Some("result"), doc: "" },
Field { name: "failure", number: 2, kind: Kind::Message(&FAILURE), label: Label::Single, choice: Some("result"), doc: "" },
] };
/// `EvaluateManyRequest`.
pub static EVALUATE_MANY_REQUEST: Message = Message {
name: "EvaluateManyRequest", doc: "", fields: &[
Field { name: "requests", number: 1, kind: Kind::Message(&EVALUATE_REQUEST), label: Label::Repeated, choice: None, doc: "" },
] };
/// `EvaluateManyResponse`.
pub static EVALUATE_MANY_RESPONSE: Message = Message {
name: "EvaluateManyResponse", doc: "", fields: &[
Field { name: "results", number: 1, kind: Kind::Message(&EVALUATE_RESULT), label: Label::Repeated, choice: None, doc: "" },
] };
/// `StatusRequest`.
pub static STATUS_REQUEST: Message = Message {
name: "StatusRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject that the request asserted, if any." },
] };
/// `StatusResponseState`.
pub static STATUS_RESPONSE_STATE: Enumeration = Enumeration {
name: "StatusResponseState", doc: "", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "unknown", number: 1 },
Value { name: "pending", number: 2 },
Value { name: "committed", number: 3 },
Value { name: "refused", number: 4 },
] };
/// `StatusResponse`.
pub static STATUS_RESPONSE: Message = Message {
name: "StatusResponse", doc: "", fields: &[
Field { name: "state", number: 1, kind: Kind::Enumeration(&STATUS_RESPONSE_STATE), label: Label::Single, choice: None, doc: "" },
Field { name: "decision", number: 2, kind: Kind::Message(&EVALUATE_RESPONSE), label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `EntriesRequest`.
pub static ENTRIES_REQUEST: Message = Message {
name: "EntriesRequest", doc: "", fields: &[
Field { name: "from_seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "limit", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Maximum number of entries; 0 for all current entries." },
Field { name: "tenant", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Only this tenant's entries; empty for every entry that the caller may see." },
Field { name: "run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "type", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "follow", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Keeps streaming new entries as they are committed." },
Field { name: "verdict", number: 7, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "Only decisions with this verdict." },
Field { name: "tool", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Only decisions about this tool." },
Field { name: "from_time", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "Only entries at or after this time, in RFC 3339 and UTC, as in entries." },
Field { name: "until_time", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "Only entries before this time." },
] };
/// `EntryRecord`.
pub static ENTRY_RECORD: Message = Message {
name: "EntryRecord", doc: "", fields: &[
Field { name: "seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "leaf", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The leaf's bytes, verbatim; empty if the caller may see only the hash." },
Field { name: "leaf_hash", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `PayloadRequest`.
pub static PAYLOAD_REQUEST: Message = Message {
name: "PayloadRequest", doc: "", fields: &[
Field { name: "commitment", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The entry that commits to the payload. The payload's author may omit it for recent payloads." },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject that the payload's author asserted; only with tenant-wide agent credentials." },
Field { name: "with_key", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Also requests the data key." },
Field { name: "approval_id", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "For an approver: a waiting approval that it can answer. It may then read that call's arguments and its votes' notes; `seq` is required." },
Field { name: "vote_seq", number: 7, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Alternatively, the entry of a vote of its own on that call." },
] };
/// `PayloadResponse`.
pub static PAYLOAD_RESPONSE: Message = Message {
name: "PayloadResponse", doc: "", fields: &[
Field { name: "salt", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "content", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "data_key", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The key that decrypts the payload in the archive, if requested. It is as confidential as the content, for as long as the content." },
] };
/// `CheckpointRequest`.
pub static CHECKPOINT_REQUEST: Message = Message {
name: "CheckpointRequest", doc: "", fields: &[
] };
/// `CheckpointResponse`.
pub static CHECKPOINT_RESPONSE: Message = Message {
name: "CheckpointResponse", doc: "", fields: &[
Field { name: "note", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Signed note with the committed cosignatures." },
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `InclusionProofRequest`.
pub static INCLUSION_PROOF_REQUEST: Message = Message {
name: "InclusionProofRequest", doc: "", fields: &[
Field { name: "seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Defaults to the newest cosigned size." },
] };
/// `ConsistencyProofRequest`.
pub static CONSISTENCY_PROOF_REQUEST: Message = Message {
name: "ConsistencyProofRequest", doc: "", fields: &[
Field { name: "from_size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "to_size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `ProofResponse`.
pub static PROOF_RESPONSE: Message = Message {
name: "ProofResponse", doc: "", fields: &[
Field { name: "size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "root", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "path", number: 3, kind: Kind::Bytes, label: Label::Repeated, choice: None, doc: "" },
Field { name: "leaf_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `TokenKeysRequest`.
pub static TOKEN_KEYS_REQUEST: Message = Message {
name: "TokenKeysRequest", doc: "", fields: &[
] };
/// `TokenKeysResponse`.
pub static TOKEN_KEYS_RESPONSE: Message = Message {
name: "TokenKeysResponse", doc: "", fields: &[
Field { name: "keys", number: 1, kind: Kind::Message(&TOKEN_KEY), label: Label::Repeated, choice: None, doc: "" },
] };
/// `TokenKey`.
pub static TOKEN_KEY: Message = Message {
name: "TokenKey", doc: "A JSON Web Key.", fields: &[
Field { name: "kty", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "OKP" },
Field { name: "crv", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Ed25519" },
Field { name: "alg", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "EdDSA" },
Field { name: "use", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "sig" },
Field { name: "kid", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Name of the key on the ledger." },
Field { name: "x", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The key, base64url." },
] };
/// `KeyringRequest`.
pub static KEYRING_REQUEST: Message = Message {
name: "KeyringRequest", doc: "", fields: &[
Field { name: "min_size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "A node that has applied fewer entries fails the call with BEHIND; retry on another node." },
] };
/// `KeyringResponse`.
pub static KEYRING_RESPONSE: Message = Message {
name: "KeyringResponse", doc: "", fields: &[
Field { name: "genesis", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The body of the ledger's first entry, as canonical JSON." },
Field { name: "changes", number: 2, kind: Kind::Message(&KEY_CHANGE), label: Label::Repeated, choice: None, doc: "In ledger order." },
Field { name: "size", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The response includes every change among this many entries." },
] };
/// `KeyChange`.
pub static KEY_CHANGE: Message = Message {
name: "KeyChange", doc: "The body of one entry about a key, as canonical JSON. Exactly one field is set.", fields: &[
Field { name: "endorsement", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "retirement", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `SealsRequest`.
pub static SEALS_REQUEST: Message = Message {
name: "SealsRequest", doc: "", fields: &[
Field { name: "from_size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "limit", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
] };
/// `SealInfo`.
pub static SEAL_INFO: Message = Message {
name: "SealInfo", doc: "", fields: &[
Field { name: "start", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "root", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "reason", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "cosigned", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "anchored", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "checkpoint", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "manifest", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "sink_uri", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `SealsResponse`.
pub static SEALS_RESPONSE: Message = Message {
name: "SealsResponse", doc: "", fields: &[
Field { name: "seals", number: 1, kind: Kind::Message(&SEAL_INFO), label: Label::Repeated, choice: None, doc: "" },
] };
/// `Write`.
pub static WRITE: Enumeration = Enumeration {
name: "Write", doc: "", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "refused", number: 1 },
Value { name: "not-accepted", number: 2 },
Value { name: "outcome-unknown", number: 3 },
] };
/// `Ledger.Evaluate`.
pub static LEDGER_EVALUATE: Method = Method {
service: "Ledger", name: "Evaluate", path: "/assent.v1.Ledger/Evaluate", doc: "Evaluates one call and responds after the decision is durable on a quorum.",
input: &EVALUATE_REQUEST, output: &EVALUATE_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.EvaluateMany`.
pub static LEDGER_EVALUATE_MANY: Method = Method {
service: "Ledger", name: "EvaluateMany", path: "/assent.v1.Ledger/EvaluateMany", doc: "Evaluates several calls independently and returns the results in request order.",
input: &EVALUATE_MANY_REQUEST, output: &EVALUATE_MANY_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.EvaluateStream`.
pub static LEDGER_EVALUATE_STREAM: Method = Method {
service: "Ledger", name: "EvaluateStream", path: "/assent.v1.Ledger/EvaluateStream", doc: "Evaluates a stream of calls and returns the results in request order.",
input: &EVALUATE_REQUEST, output: &EVALUATE_RESULT, streams_in: true, streams_out: true };
/// `Ledger.Check`.
pub static LEDGER_CHECK: Method = Method {
service: "Ledger", name: "Check", path: "/assent.v1.Ledger/Check", doc: "Evaluates a call as a dry run: nothing is recorded and no token is issued. Any node responds from the state that it has applied.",
input: &EVALUATE_REQUEST, output: &CHECK_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Status`.
pub static LEDGER_STATUS: Method = Method {
service: "Ledger", name: "Status", path: "/assent.v1.Ledger/Status", doc: "Returns the status of a request id.",
input: &STATUS_REQUEST, output: &STATUS_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Entries`.
pub static LEDGER_ENTRIES: Method = Method {
service: "Ledger", name: "Entries", path: "/assent.v1.Ledger/Entries", doc: "Lists entries in order. A tenant's callers see their tenant's and the system's entries; the ledger's auditors, operators and monitors see all.",
input: &ENTRIES_REQUEST, output: &ENTRY_RECORD, streams_in: false, streams_out: true };
/// `Ledger.Payload`.
pub static LEDGER_PAYLOAD: Method = Method {
service: "Ledger", name: "Payload", path: "/assent.v1.Ledger/Payload", doc: "Returns one decrypted payload. Role: the tenant's admin or auditor, the ledger's auditor, or the payload's author.",
input: &PAYLOAD_REQUEST, output: &PAYLOAD_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Checkpoint`.
pub static LEDGER_CHECKPOINT: Method = Method {
service: "Ledger", name: "Checkpoint", path: "/assent.v1.Ledger/Checkpoint", doc: "Returns the newest cosigned checkpoint.",
input: &CHECKPOINT_REQUEST, output: &CHECKPOINT_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.InclusionProof`.
pub static LEDGER_INCLUSION_PROOF: Method = Method {
service: "Ledger", name: "InclusionProof", path: "/assent.v1.Ledger/InclusionProof", doc: "Proves that an entry is in the tree of a given size.",
input: &INCLUSION_PROOF_REQUEST, output: &PROOF_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.ConsistencyProof`.
pub static LEDGER_CONSISTENCY_PROOF: Method = Method {
service: "Ledger", name: "ConsistencyProof", path: "/assent.v1.Ledger/ConsistencyProof", doc: "Proves that the tree of a given size extends the tree of a smaller size.",
input: &CONSISTENCY_PROOF_REQUEST, output: &PROOF_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Seals`.
pub static LEDGER_SEALS: Method = Method {
service: "Ledger", name: "Seals", path: "/assent.v1.Ledger/Seals", doc: "Lists seals, oldest first.",
input: &SEALS_REQUEST, output: &SEALS_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.TokenKeys`.
pub static LEDGER_TOKEN_KEYS: Method = Method {
service: "Ledger", name: "TokenKeys", path: "/assent.v1.Ledger/TokenKeys", doc: "Returns the current token signing keys as a JSON Web Key Set. Needs no credential.",
input: &TOKEN_KEYS_REQUEST, output: &TOKEN_KEYS_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Keyring`.
pub static LEDGER_KEYRING: Method = Method {
service: "Ledger", name: "Keyring", path: "/assent.v1.Ledger/Keyring", doc: "Returns the genesis and every endorsement and retirement, each signed by the root key. The cost is independent of the ledger's size.",
input: &KEYRING_REQUEST, output: &KEYRING_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger`.
pub static LEDGER: Service = Service {
name: "Ledger", doc: "Decisions, entries and proofs. Authentication: mutual TLS, and `authorization: Bearer <token>`, which determines tenant and role.\nThe metadata of a failed call has `assent-code` (an error code) and `assent-write`: `refused` (nothing was recorded), `not-accepted` (nothing was recorded, try again) or `outcome-unknown` (retry with the same request id only).", methods: &[&LEDGER_EVALUATE, &LEDGER_EVALUATE_MANY, &LEDGER_EVALUATE_STREAM, &LEDGER_CHECK, &LEDGER_STATUS, &LEDGER_ENTRIES, &LEDGER_PAYLOAD, &LEDGER_CHECKPOINT, &LEDGER_INCLUSION_PROOF, &LEDGER_CONSISTENCY_PROOF, &LEDGER_SEALS, &LEDGER_TOKEN_KEYS, &LEDGER_KEYRING] };
/// `RedeemRequest`.
pub static REDEEM_REQUEST: Message = Message {
name: "RedeemRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the decision." },
Field { name: "request_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Digest of the call that is about to run (docs/formats/entry.md). Alternatively set `call`, and the node computes it." },
Field { name: "call", number: 5, kind: Kind::Message(&EVALUATE_REQUEST), label: Label::Single, choice: None, doc: "The call that is about to run, as it was evaluated: environment, subject, tool, content_type, inputs, context.on_behalf_of." },
Field { name: "request_salt", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The salt that came with the decision; 32 bytes." },
Field { name: "audience", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "The executor's name; required if the decision names an audience." },
] };
/// `CompleteRequest`.
pub static COMPLETE_REQUEST: Message = Message {
name: "CompleteRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the decision." },
Field { name: "status", number: 4, kind: Kind::Enumeration(&COMPLETION), label: Label::Single, choice: None, doc: "" },
Field { name: "duration_ms", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "content_type", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to application/json." },
Field { name: "output", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The tool's exact output; empty if there is none." },
Field { name: "redacted", number: 8, kind: Kind::Bytes, label: Label::Optional, choice: None, doc: "The output after redaction; absent if nothing was redacted." },
Field { name: "taint", number: 9, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Taint labels of the output, in addition to those that the tool declares." },
Field { name: "fulfilled", number: 10, kind: Kind::Message(&FULFILLED_OBLIGATION), label: Label::Repeated, choice: None, doc: "Obligations that were fulfilled." },
Field { name: "usage", number: 11, kind: Kind::Message(&USAGE), label: Label::Single, choice: None, doc: "Actual usage; if absent, the reserved amount is charged." },
] };
/// `SettleRequest`.
pub static SETTLE_REQUEST: Message = Message {
name: "SettleRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the decision." },
Field { name: "status", number: 4, kind: Kind::Enumeration(&COMPLETION), label: Label::Single, choice: None, doc: "The established outcome: success or failure." },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text description of how the outcome was established." },
] };
/// `FulfilledObligation`.
pub static FULFILLED_OBLIGATION: Message = Message {
name: "FulfilledObligation", doc: "", fields: &[
Field { name: "kind", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "proof", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the proof, which the executor keeps." },
] };
/// `Completion`.
pub static COMPLETION: Enumeration = Enumeration {
name: "Completion", doc: "The outcome of an execution.", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "success", number: 1 },
Value { name: "failure", number: 2 },
Value { name: "unknown", number: 3 },
Value { name: "not-observed", number: 4 },
Value { name: "suspended", number: 5 },
Value { name: "presumed-failure", number: 6 },
] };
/// `Execution.Redeem`.
pub static EXECUTION_REDEEM: Method = Method {
service: "Execution", name: "Redeem", path: "/assent.v1.Execution/Redeem", doc: "Claims an allowed decision. If several executors try, at most one succeeds. Run the call only if the verdict is allow.",
input: &REDEEM_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Execution.Complete`.
pub static EXECUTION_COMPLETE: Method = Method {
service: "Execution", name: "Complete", path: "/assent.v1.Execution/Complete", doc: "Reports the outcome of an execution.",
input: &COMPLETE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Execution.Settle`.
pub static EXECUTION_SETTLE: Method = Method {
service: "Execution", name: "Settle", path: "/assent.v1.Execution/Settle", doc: "Records the outcome of an execution whose executor crashed or reported `unknown`. Role: tenant admin. Needs kernel version 5.",
input: &SETTLE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Execution`.
pub static EXECUTION: Service = Service {
name: "Execution", doc: "Executors redeem a decision before they run the call, and report its outcome afterwards.", methods: &[&EXECUTION_REDEEM, &EXECUTION_COMPLETE, &EXECUTION_SETTLE] };
/// `BatchRequest`.
pub static BATCH_REQUEST: Message = Message {
name: "BatchRequest", doc: "", fields: &[
Field { name: "commands", number: 1, kind: Kind::Message(&BATCH_COMMAND), label: Label::Repeated, choice: None, doc: "1 to 256 commands, of at most 4 MiB together." },
] };
/// `BatchCommand`.
pub static BATCH_COMMAND: Message = Message {
name: "BatchCommand", doc: "One command of a batch. Set exactly one of evaluate, redeem and complete.", fields: &[
Field { name: "evaluate", number: 1, kind: Kind::Message(&EVALUATE_REQUEST), label: Label::Single, choice: None, doc: "" },
Field { name: "redeem", number: 2, kind: Kind::Message(&REDEEM_REQUEST), label: Label::Single, choice: None, doc: "" },
Field { name: "complete", number: 3, kind: Kind::Message(&COMPLETE_REQUEST), label: Label::Single, choice: None, doc: "" },
Field { name: "authorization", number: 4, kind: Kind::String, label: Label::Optional, choice: None, doc: "`Bearer <token>`. If absent, the request's `authorization` applies; if empty, the command has no credential." },
Field { name: "traceparent", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The command's trace, as W3C Trace Context writes it. The request's `traceparent` does not apply." },
Field { name: "timeout_ms", number: 6, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "The time after which the command fails with an unknown outcome. With 0, only the node's request timeout applies." },
] };
/// `BatchResponse`.
pub static BATCH_RESPONSE: Message = Message {
name: "BatchResponse", doc: "", fields: &[
Field { name: "results", number: 1, kind: Kind::Message(&BATCH_RESULT), label: Label::Repeated, choice: None, doc: "" },
] };
/// `BatchResult`.
pub static BATCH_RESULT: Message = Message {
name: "BatchResult", doc: "The result of one command. Exactly one field is set.", fields: &[
Field { name: "decision", number: 1, kind: Kind::Message(&EVALUATE_RESPONSE), label: Label::Single, choice: None, doc: "The result of an evaluation." },
Field { name: "ruling", number: 2, kind: Kind::Message(&RULING_RESPONSE), label: Label::Single, choice: None, doc: "The result of a redemption or a completion." },
Field { name: "failure", number: 3, kind: Kind::Message(&FAILURE), label: Label::Single, choice: None, doc: "The code SEND_ALONE asks the caller to repeat the command with its own method and the same request id." },
] };
/// `Batch.Submit`.
pub static BATCH_SUBMIT: Method = Method {
service: "Batch", name: "Submit", path: "/assent.v1.Batch/Submit", doc: "Runs evaluations, redemptions and completions concurrently, and returns the results in request order. A batch is no transaction: each command is authenticated, limited, recorded and failed as if it had been sent alone, in no particular order.",
input: &BATCH_REQUEST, output: &BATCH_RESPONSE, streams_in: false, streams_out: false };
/// `Batch`.
pub static BATCH: Service = Service {
name: "Batch", doc: "Carries the commands of concurrent calls together. The SDKs use it automatically.", methods: &[&BATCH_SUBMIT] };
/// `GrantTerms`.
pub static GRANT_TERMS: Message = Message {
name: "GrantTerms", doc: "The permissions of a lease.", fields: &[
Field { name: "environment", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The environment whose bundle defines the capability." },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The run to which the lease is bound; empty for every run of its holder." },
Field { name: "class", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The tool class." },
Field { name: "actions", number: 4, kind: Kind::String, label: Label::Repeated, choice: None, doc: "`*` alone means every action that the bundle's capability covers." },
Field { name: "constraints", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Additional constraints on arguments: a JSON object in the format of the bundle's `constraints`." },
Field { name: "calls", number: 6, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Maximum number of calls." },
Field { name: "seconds", number: 7, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Lifetime in seconds." },
Field { name: "justification", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `RequestCapabilityRequest`.
pub static REQUEST_CAPABILITY_REQUEST: Message = Message {
name: "RequestCapabilityRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide credentials." },
Field { name: "terms", number: 3, kind: Kind::Message(&GRANT_TERMS), label: Label::Single, choice: None, doc: "" },
] };
/// `DelegateRequest`.
pub static DELEGATE_REQUEST: Message = Message {
name: "DelegateRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide credentials." },
Field { name: "lease_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The lease to delegate; empty to delegate a standing capability of the bundle." },
Field { name: "to", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The receiving subject." },
Field { name: "terms", number: 5, kind: Kind::Message(&GRANT_TERMS), label: Label::Single, choice: None, doc: "" },
] };
/// `RevokeCapabilityRequest`.
pub static REVOKE_CAPABILITY_REQUEST: Message = Message {
name: "RevokeCapabilityRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide agent credentials." },
Field { name: "lease_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `Capabilities.Request`.
pub static CAPABILITIES_REQUEST: Method = Method {
service: "Capabilities", name: "Request", path: "/assent.v1.Capabilities/Request", doc: "Requests a lease for a capability of the bundle that requires one.",
input: &REQUEST_CAPABILITY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Capabilities.Delegate`.
pub static CAPABILITIES_DELEGATE: Method = Method {
service: "Capabilities", name: "Delegate", path: "/assent.v1.Capabilities/Delegate", doc: "Delegates a lease or a standing capability to another subject, with narrower terms.",
input: &DELEGATE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Capabilities.Revoke`.
pub static CAPABILITIES_REVOKE: Method = Method {
service: "Capabilities", name: "Revoke", path: "/assent.v1.Capabilities/Revoke", doc: "Revokes a lease and every lease that was delegated from it.",
input: &REVOKE_CAPABILITY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Capabilities`.
pub static CAPABILITIES: Service = Service {
name: "Capabilities", doc: "Requesting, delegating and revoking leases.", methods: &[&CAPABILITIES_REQUEST, &CAPABILITIES_DELEGATE, &CAPABILITIES_REVOKE] };
/// `ClusterInfoRequest`.
pub static CLUSTER_INFO_REQUEST: Message = Message {
name: "ClusterInfoRequest", doc: "", fields: &[
] };
/// `MemberInfo`.
pub static MEMBER_INFO: Message = Message {
name: "MemberInfo", doc: "", fields: &[
Field { name: "node_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "client_address", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "peer_address", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "voter", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "matched_index", number: 6, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Last replicated Raft index as seen by the leader; 0 on followers." },
] };
/// `ClusterInfoResponse`.
pub static CLUSTER_INFO_RESPONSE: Message = Message {
name: "ClusterInfoResponse", doc: "", fields: &[
Field { name: "origin", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "leader_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty while no leader is known." },
Field { name: "node_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "members", number: 4, kind: Kind::Message(&MEMBER_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "term", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "applied_index", number: 6, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "committed_index", number: 7, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "size", number: 8, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "This node's tree: size, root, and the digest of the kernel's state at that size." },
Field { name: "root", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "state_digest", number: 10, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "last_sealed_size", number: 11, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "last_cosigned_size", number: 12, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "last_anchored_size", number: 13, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "fenced", number: 14, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "fence_reason", number: 15, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "kernel_version", number: 16, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "server_state", number: 17, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "last_log_index", number: 18, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "kernel_versions", number: 19, kind: Kind::Uint32, label: Label::Repeated, choice: None, doc: "Kernel versions that this node supports." },
Field { name: "unendorsed_voters", number: 20, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Voters whose keys the root key has not endorsed, by node id." },
Field { name: "held_reason", number: 30, kind: Kind::String, label: Label::Single, choice: None, doc: "Why the ledger rejects new entries: it has not been compared with its archive, or the archive is ahead. Empty if it accepts them." },
Field { name: "archive_trouble", number: 31, kind: Kind::String, label: Label::Single, choice: None, doc: "Why this node cannot use the archive. Empty if it can." },
Field { name: "history_floor", number: 32, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "This node has pruned the entries before this position, and reads them from the archive. 0 if it has pruned nothing." },
Field { name: "pruning_trouble", number: 33, kind: Kind::String, label: Label::Single, choice: None, doc: "Why this node cannot prune. Empty if it can, or if pruning is off." },
] };
/// `IdentitiesRequest`.
pub static IDENTITIES_REQUEST: Message = Message {
name: "IdentitiesRequest", doc: "", fields: &[
] };
/// `NodeIdentity`.
pub static NODE_IDENTITY: Message = Message {
name: "NodeIdentity", doc: "", fields: &[
Field { name: "node_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "client_address", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "peer_address", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "cosigner_key", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Public key for its cosignatures; empty if the member did not respond." },
Field { name: "receipt_key", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Public key for its receipts; empty if the member did not respond." },
Field { name: "endorsed", number: 7, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the root key has endorsed the member's keys." },
Field { name: "trouble", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Why the member did not respond." },
] };
/// `IdentitiesResponse`.
pub static IDENTITIES_RESPONSE: Message = Message {
name: "IdentitiesResponse", doc: "", fields: &[
Field { name: "nodes", number: 1, kind: Kind::Message(&NODE_IDENTITY), label: Label::Repeated, choice: None, doc: "" },
] };
/// `ExamineRequest`.
pub static EXAMINE_REQUEST: Message = Message {
name: "ExamineRequest", doc: "", fields: &[
] };
/// `Finding`.
pub static FINDING: Message = Message {
name: "Finding", doc: "", fields: &[
Field { name: "subject", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The check's name, such as disk speed." },
Field { name: "found", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The result, with advice if the check failed." },
Field { name: "good", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
] };
/// `ExamineResponse`.
pub static EXAMINE_RESPONSE: Message = Message {
name: "ExamineResponse", doc: "", fields: &[
Field { name: "findings", number: 1, kind: Kind::Message(&FINDING), label: Label::Repeated, choice: None, doc: "" },
] };
/// `BootstrapRequest`.
pub static BOOTSTRAP_REQUEST: Message = Message {
name: "BootstrapRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "origin", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "members", number: 3, kind: Kind::Message(&MEMBER_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "genesis", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON body of assent.ledger.created, signed by the root key." },
Field { name: "endorsements", number: 5, kind: Kind::Bytes, label: Label::Repeated, choice: None, doc: "Canonical JSON bodies of assent.key.endorsed." },
Field { name: "operator_name", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The first operator credential." },
Field { name: "operator_token_hash", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `AddLearnerRequest`.
pub static ADD_LEARNER_REQUEST: Message = Message {
name: "AddLearnerRequest", doc: "", fields: &[
Field { name: "member", number: 1, kind: Kind::Message(&MEMBER_INFO), label: Label::Single, choice: None, doc: "" },
] };
/// `ChangeMembersRequest`.
pub static CHANGE_MEMBERS_REQUEST: Message = Message {
name: "ChangeMembersRequest", doc: "", fields: &[
Field { name: "voters", number: 1, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The complete set of voters, as node ids." },
] };
/// `TransferLeaderRequest`.
pub static TRANSFER_LEADER_REQUEST: Message = Message {
name: "TransferLeaderRequest", doc: "", fields: &[
Field { name: "node_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the most up-to-date follower." },
] };
/// `RemoveLearnerRequest`.
pub static REMOVE_LEARNER_REQUEST: Message = Message {
name: "RemoveLearnerRequest", doc: "", fields: &[
Field { name: "node_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `MembershipResponse`.
pub static MEMBERSHIP_RESPONSE: Message = Message {
name: "MembershipResponse", doc: "", fields: &[
Field { name: "log_index", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `ResumeRequest`.
pub static RESUME_REQUEST: Message = Message {
name: "ResumeRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `Cluster.Info`.
pub static CLUSTER_INFO: Method = Method {
service: "Cluster", name: "Info", path: "/assent.v1.Cluster/Info", doc: "Returns the responding node's view of itself and the cluster.",
input: &CLUSTER_INFO_REQUEST, output: &CLUSTER_INFO_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Identities`.
pub static CLUSTER_IDENTITIES: Method = Method {
service: "Cluster", name: "Identities", path: "/assent.v1.Cluster/Identities", doc: "Returns the public keys that each member reports, for the root key to endorse.",
input: &IDENTITIES_REQUEST, output: &IDENTITIES_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Examine`.
pub static CLUSTER_EXAMINE: Method = Method {
service: "Cluster", name: "Examine", path: "/assent.v1.Cluster/Examine", doc: "Runs diagnostics on the responding node's machine and network, and returns findings with advice.",
input: &EXAMINE_REQUEST, output: &EXAMINE_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Bootstrap`.
pub static CLUSTER_BOOTSTRAP: Method = Method {
service: "Cluster", name: "Bootstrap", path: "/assent.v1.Cluster/Bootstrap", doc: "Creates the ledger: initialises Raft with the given members and commits the genesis. Call it once, on one node, before anything else.",
input: &BOOTSTRAP_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.AddLearner`.
pub static CLUSTER_ADD_LEARNER: Method = Method {
service: "Cluster", name: "AddLearner", path: "/assent.v1.Cluster/AddLearner", doc: "Adds a non-voting node. For an existing member, voter or not, it updates the addresses; the name must be the same.",
input: &ADD_LEARNER_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.ChangeMembers`.
pub static CLUSTER_CHANGE_MEMBERS: Method = Method {
service: "Cluster", name: "ChangeMembers", path: "/assent.v1.Cluster/ChangeMembers", doc: "Replaces the set of voters.",
input: &CHANGE_MEMBERS_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.TransferLeader`.
pub static CLUSTER_TRANSFER_LEADER: Method = Method {
service: "Cluster", name: "TransferLeader", path: "/assent.v1.Cluster/TransferLeader", doc: "Transfers leadership to a node.",
input: &TRANSFER_LEADER_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Resume`.
pub static CLUSTER_RESUME: Method = Method {
service: "Cluster", name: "Resume", path: "/assent.v1.Cluster/Resume", doc: "Resumes writes on a ledger that is waiting for its archive. The override is recorded with its reason.",
input: &RESUME_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.RemoveLearner`.
pub static CLUSTER_REMOVE_LEARNER: Method = Method {
service: "Cluster", name: "RemoveLearner", path: "/assent.v1.Cluster/RemoveLearner", doc: "Removes a non-voting node.",
input: &REMOVE_LEARNER_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster`.
pub static CLUSTER: Service = Service {
name: "Cluster", doc: "Cluster membership and health. Every method except Info requires the operator role.", methods: &[&CLUSTER_INFO, &CLUSTER_IDENTITIES, &CLUSTER_EXAMINE, &CLUSTER_BOOTSTRAP, &CLUSTER_ADD_LEARNER, &CLUSTER_CHANGE_MEMBERS, &CLUSTER_TRANSFER_LEADER, &CLUSTER_RESUME, &CLUSTER_REMOVE_LEARNER] };
/// `Issuer`.
pub static ISSUER: Message = Message {
name: "Issuer", doc: "A token issuer that a tenant trusts. A claim is addressed by its name, or by a JSON pointer such as `/kubernetes.io/namespace`. A pattern is an exact value, or a prefix followed by `*`.", fields: &[
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The name in policies and entries." },
Field { name: "url", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The `iss` of its tokens, or `spiffe://` and a trust domain. The nodes' configuration must list it." },
Field { name: "audience", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The value that `aud` must contain." },
Field { name: "subjects", number: 4, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Patterns, one of which the subject claim must match." },
Field { name: "subject_claim", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to `sub`." },
Field { name: "subject_prefix", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Text before the subject claim in the credential's subject." },
Field { name: "required_claims", number: 7, kind: Kind::Message(&CLAIM_CONDITION), label: Label::Repeated, choice: None, doc: "Each claim must match one of the patterns that are listed for it." },
Field { name: "recorded_claims", number: 8, kind: Kind::Message(&RECORDED_CLAIM), label: Label::Repeated, choice: None, doc: "Claims that are recorded permanently, and that policies can match." },
Field { name: "roles", number: 9, kind: Kind::Message(&ROLE_MAPPING), label: Label::Repeated, choice: None, doc: "The roles that its tokens can get, in order of preference. Defaults to `agent`." },
Field { name: "lifetime_seconds", number: 10, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "The longest lifetime of a credential, at most 86400; defaults to 900." },
Field { name: "outlive_token", number: 11, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Credentials stay valid after their token has expired." },
Field { name: "credentials_max", number: 12, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "The most live credentials of one subject, at most 100000; defaults to 10000." },
Field { name: "trusted_email_claim", number: 13, kind: Kind::String, label: Label::Single, choice: None, doc: "A claim whose e-mail address counts as verified, for a provider that sends no `email_verified`." },
Field { name: "policy_roles", number: 14, kind: Kind::Message(&ROLE_MAPPING), label: Label::Repeated, choice: None, doc: "Roles in policies that a claim, such as a group, gives. This field and the following need kernel version 13." },
Field { name: "audience_claim", number: 15, kind: Kind::String, label: Label::Single, choice: None, doc: "The claim that must contain the audience, for tokens without `aud`. Defaults to `aud`." },
Field { name: "userinfo", number: 16, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Nodes also read the claims of role mappings from the provider's UserInfo endpoint." },
Field { name: "link_by_email", number: 17, kind: Kind::Bool, label: Label::Single, choice: None, doc: "A verified address also links the person to subjects outside this issuer that have the same address." },
Field { name: "previous_urls", number: 18, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Earlier URLs of the same provider. Its people keep their subjects." },
] };
/// `ClaimCondition`.
pub static CLAIM_CONDITION: Message = Message {
name: "ClaimCondition", doc: "", fields: &[
Field { name: "claim", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "value", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "A pattern." },
] };
/// `RecordedClaim`.
pub static RECORDED_CLAIM: Message = Message {
name: "RecordedClaim", doc: "", fields: &[
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The name in policies and entries." },
Field { name: "claim", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the name." },
] };
/// `RoleMapping`.
pub static ROLE_MAPPING: Message = Message {
name: "RoleMapping", doc: "", fields: &[
Field { name: "role", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "claim", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "A claim such as `groups`; empty for all tokens." },
Field { name: "value", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "A pattern for the claim." },
] };
/// `SetIssuerRequest`.
pub static SET_ISSUER_REQUEST: Message = Message {
name: "SetIssuerRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "issuer", number: 3, kind: Kind::Message(&ISSUER), label: Label::Single, choice: None, doc: "" },
] };
/// `RemoveIssuerRequest`.
pub static REMOVE_ISSUER_REQUEST: Message = Message {
name: "RemoveIssuerRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `IssuersResponse`.
pub static ISSUERS_RESPONSE: Message = Message {
name: "IssuersResponse", doc: "", fields: &[
Field { name: "issuers", number: 1, kind: Kind::Message(&ISSUER), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `ExchangeTokenRequest`.
pub static EXCHANGE_TOKEN_REQUEST: Message = Message {
name: "ExchangeTokenRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "identity_token", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The issuer's JSON Web Token, at most 16 KiB. It is not recorded." },
Field { name: "token_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the new bearer token, which the caller generates: 64 random lower-case hexadecimal characters." },
Field { name: "role", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the first role that the token can get." },
Field { name: "access_token", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The access token that came with the ID token. It is sent only to the UserInfo endpoint of an issuer with `userinfo`, and is not recorded." },
] };
/// `ExchangeTokenResponse`.
pub static EXCHANGE_TOKEN_RESPONSE: Message = Message {
name: "ExchangeTokenResponse", doc: "", fields: &[
Field { name: "command", number: 1, kind: Kind::Message(&COMMAND_RESPONSE), label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The credential's name." },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "role", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "issuer", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The issuer's name." },
Field { name: "expires", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "RFC 3339." },
Field { name: "expires_in_ms", number: 7, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "The remaining lifetime, for callers whose clock differs from the ledger's." },
Field { name: "roles", number: 8, kind: Kind::String, label: Label::Repeated, choice: None, doc: "All roles that the issuer gives the token." },
Field { name: "lacks_verified_email", number: 9, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The role can approve, but the token has no verified e-mail address, so separation of duties may refuse its votes." },
] };
/// `RegisterExpiringCredentialRequest`.
pub static REGISTER_EXPIRING_CREDENTIAL_REQUEST: Message = Message {
name: "RegisterExpiringCredentialRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "token_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the token. The token itself is not sent." },
Field { name: "role", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty for a tenant-wide credential." },
Field { name: "expires", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "RFC 3339." },
] };
/// `ExpireCredentialRequest`.
pub static EXPIRE_CREDENTIAL_REQUEST: Message = Message {
name: "ExpireCredentialRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "expires", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "RFC 3339." },
] };
/// `LinkSubjectsRequest`.
pub static LINK_SUBJECTS_REQUEST: Message = Message {
name: "LinkSubjectsRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "other", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Another subject of the same person." },
] };
/// `UnlinkSubjectRequest`.
pub static UNLINK_SUBJECT_REQUEST: Message = Message {
name: "UnlinkSubjectRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `NamePersonRequest`.
pub static NAME_PERSON_REQUEST: Message = Message {
name: "NamePersonRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "display_name", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "At most 256 bytes. It is stored as a payload, which can be erased." },
] };
/// `SetOwnerRequest`.
pub static SET_OWNER_REQUEST: Message = Message {
name: "SetOwnerRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "owner", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty for no owner." },
] };
/// `PeopleResponse`.
pub static PEOPLE_RESPONSE: Message = Message {
name: "PeopleResponse", doc: "", fields: &[
Field { name: "people", number: 1, kind: Kind::Message(&PERSON_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `PersonInfo`.
pub static PERSON_INFO: Message = Message {
name: "PersonInfo", doc: "A subject that is registered, has signed in, or was linked or named.", fields: &[
Field { name: "subject", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "linked", number: 2, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The person's other subjects." },
Field { name: "display_name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty if there is none, if it was erased, and for callers that may not read payloads or vote." },
Field { name: "name_seq", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The entry whose payload `name` holds the display name; 0 if there is none." },
Field { name: "registered", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the subject is a registered principal." },
Field { name: "owner", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "owner_unknown", number: 7, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The owner is the name of no principal, credential or person who has signed in." },
Field { name: "disabled_by", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "The disabled principal that stops this subject: itself, a linked subject or its address. Empty if it is enabled." },
Field { name: "issuer", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "The issuer of its latest sign-in." },
Field { name: "last_sign_in", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "RFC 3339; empty if it has not signed in under kernel version 13 or later." },
Field { name: "credential_roles", number: 11, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The credential roles with which it has signed in." },
Field { name: "policy_roles", number: 12, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The policy roles that its groups gave it at its latest sign-in." },
] };
/// `SetQuotasRequest`.
pub static SET_QUOTAS_REQUEST: Message = Message {
name: "SetQuotasRequest", doc: "Quotas that the request does not name keep their limits.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "`-` for the default of all tenants." },
Field { name: "set", number: 3, kind: Kind::Message(&QUOTA_LIMIT), label: Label::Repeated, choice: None, doc: "" },
Field { name: "clear", number: 4, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Quotas whose limits are removed. A tenant then gets the default." },
] };
/// `QuotaLimit`.
pub static QUOTA_LIMIT: Message = Message {
name: "QuotaLimit", doc: "Specify either `limit` or `unlimited`.", fields: &[
Field { name: "quota", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "limit", number: 2, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "" },
Field { name: "unlimited", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Exempts a tenant from the default." },
] };
/// `QuotasRequest`.
pub static QUOTAS_REQUEST: Message = Message {
name: "QuotasRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant. `-` for the default of all tenants." },
Field { name: "size_min", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The node must have applied this many entries." },
] };
/// `QuotasResponse`.
pub static QUOTAS_RESPONSE: Message = Message {
name: "QuotasResponse", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "quotas", number: 2, kind: Kind::Message(&QUOTA_INFO), label: Label::Repeated, choice: None, doc: "Every quota, without its use." },
] };
/// `QuotaInfo`.
pub static QUOTA_INFO: Message = Message {
name: "QuotaInfo", doc: "", fields: &[
Field { name: "quota", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "limit", number: 2, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "The effective limit; absent if unlimited." },
Field { name: "source", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Where the limit is set: tenant or default. Empty if it is not set." },
Field { name: "used", number: 4, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "The current use, in the limit's unit; absent if the responding node does not measure it." },
] };
/// `UsageRequest`.
pub static USAGE_REQUEST: Message = Message {
name: "UsageRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant. `-` returns all tenants, for the ledger's operators, auditors and monitors." },
Field { name: "after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Only tenants after this one, usually `next_after` of the previous page." },
Field { name: "limit", number: 3, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Tenants per page, at most 1000; defaults to 100." },
Field { name: "from_day", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The first UTC day, as YYYY-MM-DD. Defaults to `through_day`." },
Field { name: "through_day", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The last UTC day, as YYYY-MM-DD. Defaults to today." },
] };
/// `UsageResponse`.
pub static USAGE_RESPONSE: Message = Message {
name: "UsageResponse", doc: "", fields: &[
Field { name: "tenants", number: 1, kind: Kind::Message(&TENANT_USAGE), label: Label::Repeated, choice: None, doc: "Ordered by name." },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The start of the next page; empty on the last page." },
Field { name: "from_day", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The range of days, with the defaults applied." },
Field { name: "through_day", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "incomplete_through_day", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Days up to this one may be undercounted, because an older release recorded their entries. Empty if the range is complete." },
] };
/// `TenantUsage`.
pub static TENANT_USAGE: Message = Message {
name: "TenantUsage", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "disabled", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "days", number: 3, kind: Kind::Message(&DAY_USAGE), label: Label::Repeated, choice: None, doc: "In ascending order. Days without activity are omitted." },
Field { name: "quotas", number: 4, kind: Kind::Message(&QUOTA_INFO), label: Label::Repeated, choice: None, doc: "Every quota, with its current use." },
] };
/// `DayUsage`.
pub static DAY_USAGE: Message = Message {
name: "DayUsage", doc: "", fields: &[
Field { name: "day", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The UTC day, as YYYY-MM-DD." },
Field { name: "calls", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Decided calls." },
Field { name: "stored_bytes", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The size of the day's entries and payloads." },
Field { name: "refusals", number: 4, kind: Kind::Message(&REFUSAL_COUNT), label: Label::Repeated, choice: None, doc: "Quotas without refusals are omitted." },
] };
/// `RefusalCount`.
pub static REFUSAL_COUNT: Message = Message {
name: "RefusalCount", doc: "", fields: &[
Field { name: "quota", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "count", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `RequestApproverKeyRequest`.
pub static REQUEST_APPROVER_KEY_REQUEST: Message = Message {
name: "RequestApproverKeyRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "key", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The key as JSON. Its subject is the caller's." },
] };
/// `ChangeSignersRequest`.
pub static CHANGE_SIGNERS_REQUEST: Message = Message {
name: "ChangeSignersRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "change", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The body of the entry `assent.signers.changed` as JSON." },
] };
/// `SignersRequest`.
pub static SIGNERS_REQUEST: Message = Message {
name: "SignersRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty for the caller's own tenant." },
] };
/// `SignersResponse`.
pub static SIGNERS_RESPONSE: Message = Message {
name: "SignersResponse", doc: "", fields: &[
Field { name: "origin", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "head", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The `previous` of the next change, in hexadecimal; zeros before the first key." },
Field { name: "keys", number: 4, kind: Kind::Message(&APPROVER_KEY_INFO), label: Label::Repeated, choice: None, doc: "Enrolled keys, and then requested ones." },
Field { name: "environments", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The environments whose active bundle demands signed votes." },
Field { name: "authorizations", number: 6, kind: Kind::Message(&AUTHORIZATION_INFO), label: Label::Repeated, choice: None, doc: "Policy changes that are authorized and have not happened yet." },
Field { name: "warnings", number: 7, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Settings under which a call can run without the signatures that a bundle demands, or cannot get them." },
] };
/// `ApproverKeyInfo`.
pub static APPROVER_KEY_INFO: Message = Message {
name: "ApproverKeyInfo", doc: "", fields: &[
Field { name: "key", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The key as JSON. Compute the fingerprint from it." },
Field { name: "enrolled", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "False while it is only requested." },
Field { name: "entry", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The entry that enrolled it." },
Field { name: "confirmed_by", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject whose key confirmed it; empty for the first key and after a recovery." },
Field { name: "expires", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The time from which a request cannot be confirmed." },
] };
/// `AuthorizationInfo`.
pub static AUTHORIZATION_INFO: Message = Message {
name: "AuthorizationInfo", doc: "", fields: &[
Field { name: "policy", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "`bundle ENVIRONMENT HASH`, `runtime ENVIRONMENT HASH` or `observe`." },
Field { name: "expires", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "signed_by", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject whose key signed it." },
] };
/// `VoteTermsRequest`.
pub static VOTE_TERMS_REQUEST: Message = Message {
name: "VoteTermsRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty for the caller's own tenant." },
Field { name: "approval_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `VoteTermsResponse`.
pub static VOTE_TERMS_RESPONSE: Message = Message {
name: "VoteTermsResponse", doc: "The lines of a vote's statement that the ledger determines.", fields: &[
Field { name: "demanded", number: 1, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether only signed votes count in favour." },
Field { name: "signable", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "False if the approval no longer waits, or is older than the tenant's first key. The following fields are then empty." },
Field { name: "origin", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tool", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "request_commitment", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "In hexadecimal." },
Field { name: "bundle", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "In hexadecimal." },
Field { name: "expires", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "inputs", number: 11, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The call's current arguments. Show them to the approver before signing." },
] };
/// `ErasePayloadRequest`.
pub static ERASE_PAYLOAD_REQUEST: Message = Message {
name: "ErasePayloadRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The entry that commits to the payload." },
Field { name: "commitment", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The commitment in that entry." },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a new payload." },
] };
/// `ConfigureTenantRequest`.
pub static CONFIGURE_TENANT_REQUEST: Message = Message {
name: "ConfigureTenantRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "observe", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Verdicts are recorded but not enforced." },
Field { name: "require_attested", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Only attested subjects may act, not subjects that a tenant-wide credential asserts." },
Field { name: "opened_runs", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Agents may act only in explicitly opened runs, so a mistyped run id does not open a new one. Needs kernel version 4." },
] };
/// `SetTenantDisabledRequest`.
pub static SET_TENANT_DISABLED_REQUEST: Message = Message {
name: "SetTenantDisabledRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "disabled", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
] };
/// `SetKillSwitchRequest`.
pub static SET_KILL_SWITCH_REQUEST: Message = Message {
name: "SetKillSwitchRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "target", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The kill switch's scope: tenant, agent or tool." },
Field { name: "name", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The agent's subject or the tool's name; empty for the tenant." },
Field { name: "engaged", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `ActivateKernelVersionRequest`.
pub static ACTIVATE_KERNEL_VERSION_REQUEST: Message = Message {
name: "ActivateKernelVersionRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "version", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
] };
/// `SetRuntimeRulesRequest`.
pub static SET_RUNTIME_RULES_REQUEST: Message = Message {
name: "SetRuntimeRulesRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "source", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "YAML with `rules`; a document without rules removes the runtime layer." },
] };
/// `EnablePrincipalRequest`.
pub static ENABLE_PRINCIPAL_REQUEST: Message = Message {
name: "EnablePrincipalRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `SetRetentionRequest`.
pub static SET_RETENTION_REQUEST: Message = Message {
name: "SetRetentionRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "days", number: 3, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "At most 36500; 0 selects the nodes' default." },
] };
/// `RecordStorageCheckRequest`.
pub static RECORD_STORAGE_CHECK_REQUEST: Message = Message {
name: "RecordStorageCheckRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "storage", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The name that `Archive.Status` returns." },
Field { name: "write_once", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "proven, configured or failed" },
Field { name: "reason", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "A short name for the reason." },
] };
/// `RecoverOperatorRequest`.
pub static RECOVER_OPERATOR_REQUEST: Message = Message {
name: "RecoverOperatorRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "statement", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "JSON body of assent.operator.recovered, as `assent keys operator` writes it (docs/formats/keys-and-endorsements.md)." },
] };
/// `Control.ErasePayload`.
pub static CONTROL_ERASE_PAYLOAD: Method = Method {
service: "Control", name: "ErasePayload", path: "/assent.v1.Control/ErasePayload", doc: "Erases a payload permanently; every proof stays valid.",
input: &ERASE_PAYLOAD_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ConfigureTenant`.
pub static CONTROL_CONFIGURE_TENANT: Method = Method {
service: "Control", name: "ConfigureTenant", path: "/assent.v1.Control/ConfigureTenant", doc: "Replaces all of a tenant's settings.",
input: &CONFIGURE_TENANT_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetTenantDisabled`.
pub static CONTROL_SET_TENANT_DISABLED: Method = Method {
service: "Control", name: "SetTenantDisabled", path: "/assent.v1.Control/SetTenantDisabled", doc: "Disables or enables a tenant.",
input: &SET_TENANT_DISABLED_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetKillSwitch`.
pub static CONTROL_SET_KILL_SWITCH: Method = Method {
service: "Control", name: "SetKillSwitch", path: "/assent.v1.Control/SetKillSwitch", doc: "Engages or releases the kill switch of an agent, a tool or the whole tenant, with immediate effect.",
input: &SET_KILL_SWITCH_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ActivateKernelVersion`.
pub static CONTROL_ACTIVATE_KERNEL_VERSION: Method = Method {
service: "Control", name: "ActivateKernelVersion", path: "/assent.v1.Control/ActivateKernelVersion", doc: "Activates a kernel version; every member of the cluster must support it.",
input: &ACTIVATE_KERNEL_VERSION_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetRuntimeRules`.
pub static CONTROL_SET_RUNTIME_RULES: Method = Method {
service: "Control", name: "SetRuntimeRules", path: "/assent.v1.Control/SetRuntimeRules", doc: "Sets the rules that are evaluated before those of the active bundle.",
input: &SET_RUNTIME_RULES_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.EnablePrincipal`.
pub static CONTROL_ENABLE_PRINCIPAL: Method = Method {
service: "Control", name: "EnablePrincipal", path: "/assent.v1.Control/EnablePrincipal", doc: "Re-enables a disabled principal.",
input: &ENABLE_PRINCIPAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetRetention`.
pub static CONTROL_SET_RETENTION: Method = Method {
service: "Control", name: "SetRetention", path: "/assent.v1.Control/SetRetention", doc: "Sets how long the storage locks a tenant's part of the open span and of later spans. Role: operator. Needs kernel version 8.",
input: &SET_RETENTION_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.RecordStorageCheck`.
pub static CONTROL_RECORD_STORAGE_CHECK: Method = Method {
service: "Control", name: "RecordStorageCheck", path: "/assent.v1.Control/RecordStorageCheck", doc: "Records the result of a check of the archive's storage. Role: operator. Needs kernel version 8.",
input: &RECORD_STORAGE_CHECK_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.RequestApproverKey`.
pub static CONTROL_REQUEST_APPROVER_KEY: Method = Method {
service: "Control", name: "RequestApproverKey", path: "/assent.v1.Control/RequestApproverKey", doc: "Requests the enrolment of the caller's key for signing votes. Role: approver or tenant admin. Needs kernel version 12.",
input: &REQUEST_APPROVER_KEY_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ChangeSigners`.
pub static CONTROL_CHANGE_SIGNERS: Method = Method {
service: "Control", name: "ChangeSigners", path: "/assent.v1.Control/ChangeSigners", doc: "Enrols or revokes a key, recovers from the loss of all keys, or authorizes a policy change. Approvers may call it. Needs kernel version 12.",
input: &CHANGE_SIGNERS_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.RecoverOperator`.
pub static CONTROL_RECOVER_OPERATOR: Method = Method {
service: "Control", name: "RecoverOperator", path: "/assent.v1.Control/RecoverOperator", doc: "Registers an operator with a statement signed by the root key. Needs kernel version 12, but no token.",
input: &RECOVER_OPERATOR_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetIssuer`.
pub static CONTROL_SET_ISSUER: Method = Method {
service: "Control", name: "SetIssuer", path: "/assent.v1.Control/SetIssuer", doc: "Trusts a token issuer, or replaces the issuer of that name and ends the credentials that the new terms may not give. Needs kernel version 12.",
input: &SET_ISSUER_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.RemoveIssuer`.
pub static CONTROL_REMOVE_ISSUER: Method = Method {
service: "Control", name: "RemoveIssuer", path: "/assent.v1.Control/RemoveIssuer", doc: "Stops trusting an issuer and ends its credentials. Needs kernel version 12.",
input: &REMOVE_ISSUER_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ExchangeToken`.
pub static CONTROL_EXCHANGE_TOKEN: Method = Method {
service: "Control", name: "ExchangeToken", path: "/assent.v1.Control/ExchangeToken", doc: "Exchanges a trusted issuer's token for a short-lived credential. Needs kernel version 12, but no bearer token.",
input: &EXCHANGE_TOKEN_REQUEST, output: &EXCHANGE_TOKEN_RESPONSE, streams_in: false, streams_out: false };
/// `Control.RegisterExpiringCredential`.
pub static CONTROL_REGISTER_EXPIRING_CREDENTIAL: Method = Method {
service: "Control", name: "RegisterExpiringCredential", path: "/assent.v1.Control/RegisterExpiringCredential", doc: "Registers a credential with an expiry. Needs kernel version 12.",
input: &REGISTER_EXPIRING_CREDENTIAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ExpireCredential`.
pub static CONTROL_EXPIRE_CREDENTIAL: Method = Method {
service: "Control", name: "ExpireCredential", path: "/assent.v1.Control/ExpireCredential", doc: "Gives a credential an expiry, or an earlier one. Needs kernel version 12.",
input: &EXPIRE_CREDENTIAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.PlaceHold`.
pub static CONTROL_PLACE_HOLD: Method = Method {
service: "Control", name: "PlaceHold", path: "/assent.v1.Control/PlaceHold", doc: "Records a legal hold, which prevents erasure, expiry and off-boarding. It does not change the bucket. Needs kernel version 12.",
input: &PLACE_HOLD_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ReleaseHold`.
pub static CONTROL_RELEASE_HOLD: Method = Method {
service: "Control", name: "ReleaseHold", path: "/assent.v1.Control/ReleaseHold", doc: "Releases a recorded legal hold. Role: operator. Needs kernel version 12.",
input: &RELEASE_HOLD_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ConfigureRetention`.
pub static CONTROL_CONFIGURE_RETENTION: Method = Method {
service: "Control", name: "ConfigureRetention", path: "/assent.v1.Control/ConfigureRetention", doc: "Changes whether a tenant's expired payloads are destroyed and its idle runs are closed. Needs kernel version 12.",
input: &CONFIGURE_RETENTION_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.OffboardTenant`.
pub static CONTROL_OFFBOARD_TENANT: Method = Method {
service: "Control", name: "OffboardTenant", path: "/assent.v1.Control/OffboardTenant", doc: "Disables a tenant permanently and destroys all its payload keys; every proof stays valid. Role: operator. Needs kernel version 12.",
input: &OFFBOARD_TENANT_REQUEST, output: &OFFBOARD_TENANT_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetQuotas`.
pub static CONTROL_SET_QUOTAS: Method = Method {
service: "Control", name: "SetQuotas", path: "/assent.v1.Control/SetQuotas", doc: "Sets or clears some of a tenant's quotas, or of the default quotas. Role: operator. Needs kernel version 13.",
input: &SET_QUOTAS_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.LinkSubjects`.
pub static CONTROL_LINK_SUBJECTS: Method = Method {
service: "Control", name: "LinkSubjects", path: "/assent.v1.Control/LinkSubjects", doc: "Records that two subjects are one person. Needs kernel version 13.",
input: &LINK_SUBJECTS_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.UnlinkSubject`.
pub static CONTROL_UNLINK_SUBJECT: Method = Method {
service: "Control", name: "UnlinkSubject", path: "/assent.v1.Control/UnlinkSubject", doc: "Separates a subject from its person. For calls that already wait, they remain one voter. Needs kernel version 13.",
input: &UNLINK_SUBJECT_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.NamePerson`.
pub static CONTROL_NAME_PERSON: Method = Method {
service: "Control", name: "NamePerson", path: "/assent.v1.Control/NamePerson", doc: "Sets a person's display name. Needs kernel version 13.",
input: &NAME_PERSON_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetOwner`.
pub static CONTROL_SET_OWNER: Method = Method {
service: "Control", name: "SetOwner", path: "/assent.v1.Control/SetOwner", doc: "Changes a principal's owner. The previous owner still cannot approve calls that already wait. Needs kernel version 13.",
input: &SET_OWNER_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control`.
pub static CONTROL: Service = Service {
name: "Control", doc: "Operational commands for operators and tenant admins. Each is recorded as a ledger entry.", methods: &[&CONTROL_ERASE_PAYLOAD, &CONTROL_CONFIGURE_TENANT, &CONTROL_SET_TENANT_DISABLED, &CONTROL_SET_KILL_SWITCH, &CONTROL_ACTIVATE_KERNEL_VERSION, &CONTROL_SET_RUNTIME_RULES, &CONTROL_ENABLE_PRINCIPAL, &CONTROL_SET_RETENTION, &CONTROL_RECORD_STORAGE_CHECK, &CONTROL_REQUEST_APPROVER_KEY, &CONTROL_CHANGE_SIGNERS, &CONTROL_RECOVER_OPERATOR, &CONTROL_SET_ISSUER, &CONTROL_REMOVE_ISSUER, &CONTROL_EXCHANGE_TOKEN, &CONTROL_REGISTER_EXPIRING_CREDENTIAL, &CONTROL_EXPIRE_CREDENTIAL, &CONTROL_PLACE_HOLD, &CONTROL_RELEASE_HOLD, &CONTROL_CONFIGURE_RETENTION, &CONTROL_OFFBOARD_TENANT, &CONTROL_SET_QUOTAS, &CONTROL_LINK_SUBJECTS, &CONTROL_UNLINK_SUBJECT, &CONTROL_NAME_PERSON, &CONTROL_SET_OWNER] };
/// `RecordEventsRequest`.
pub static RECORD_EVENTS_REQUEST: Message = Message {
name: "RecordEventsRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "events", number: 2, kind: Kind::Bytes, label: Label::Repeated, choice: None, doc: "1 to 1000 JSON objects, of at most 4 MiB together. Each is a CloudEvent, or has `type` and optionally `actor`, `target`, `outcome`, `end_user`, `data`, `source`, `id` and `time`." },
Field { name: "offset", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The position of the first event in a longer list that is sent in parts under one request id." },
] };
/// `RecordEventsResponse`.
pub static RECORD_EVENTS_RESPONSE: Message = Message {
name: "RecordEventsResponse", doc: "", fields: &[
Field { name: "results", number: 1, kind: Kind::Message(&RECORDED_EVENT), label: Label::Repeated, choice: None, doc: "One for each event, in request order." },
] };
/// `RecordedEvent`.
pub static RECORDED_EVENT: Message = Message {
name: "RecordedEvent", doc: "", fields: &[
Field { name: "seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "replayed", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "True if the event was recorded earlier, under the same request id or event id." },
Field { name: "receipt", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON (docs/formats/receipts.md)." },
] };
/// `Events.Record`.
pub static EVENTS_RECORD: Method = Method {
service: "Events", name: "Record", path: "/assent.v1.Events/Record", doc: "Records events in the caller's tenant, in order. Roles: recorder, tenant-admin. If one is malformed, none is recorded. After an unknown outcome some may be recorded; a retry with the same request id records the rest.",
input: &RECORD_EVENTS_REQUEST, output: &RECORD_EVENTS_RESPONSE, streams_in: false, streams_out: false };
/// `Events`.
pub static EVENTS: Service = Service {
name: "Events", doc: "Application events, such as deployments and changes of permissions (docs/guides/events.md). Kernel version 13.", methods: &[&EVENTS_RECORD] };
/// `MemoryAct`.
pub static MEMORY_ACT: Message = Message {
name: "MemoryAct", doc: "The subject and namespace of a memory access.", fields: &[
Field { name: "environment", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The environment whose bundle decides; each environment has separate memory." },
Field { name: "namespace", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide credentials." },
Field { name: "run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the subject's implicit run." },
Field { name: "trace_id", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `MemoryWriteRequest`.
pub static MEMORY_WRITE_REQUEST: Message = Message {
name: "MemoryWriteRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "act", number: 2, kind: Kind::Message(&MEMORY_ACT), label: Label::Single, choice: None, doc: "" },
Field { name: "key", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The entry's name; it must not contain any of the value." },
Field { name: "content_type", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to application/json." },
Field { name: "value", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The exact bytes of the value, or of a reference to it." },
Field { name: "external", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The value is stored externally and the bytes are a reference to it." },
Field { name: "ttl_seconds", number: 7, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "Defaults to the longest lifetime that the namespace allows." },
Field { name: "labels", number: 8, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Taint labels of the value, in addition to those of the run." },
Field { name: "classification", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "none (the default), internal, confidential or secret" },
] };
/// `MemoryReadRequest`.
pub static MEMORY_READ_REQUEST: Message = Message {
name: "MemoryReadRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "act", number: 2, kind: Kind::Message(&MEMORY_ACT), label: Label::Single, choice: None, doc: "" },
Field { name: "key", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The entry's name. Set either this or `query`." },
Field { name: "query", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The exact bytes of a query to an external store." },
Field { name: "content_type", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The query's media type; defaults to application/json." },
Field { name: "clearance", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The highest classification that this use permits; defaults to the namespace's." },
] };
/// `MemoryForgetRequest`.
pub static MEMORY_FORGET_REQUEST: Message = Message {
name: "MemoryForgetRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "act", number: 2, kind: Kind::Message(&MEMORY_ACT), label: Label::Single, choice: None, doc: "" },
Field { name: "key", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `MemoryReleaseRequest`.
pub static MEMORY_RELEASE_REQUEST: Message = Message {
name: "MemoryReleaseRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "act", number: 2, kind: Kind::Message(&MEMORY_ACT), label: Label::Single, choice: None, doc: "" },
Field { name: "query_decision", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Event id of the query's decision." },
Field { name: "items", number: 4, kind: Kind::Message(&RETRIEVED_ITEM), label: Label::Repeated, choice: None, doc: "" },
] };
/// `RetrievedItem`.
pub static RETRIEVED_ITEM: Message = Message {
name: "RetrievedItem", doc: "One item of an external store.", fields: &[
Field { name: "id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Its id in that store." },
Field { name: "labels", number: 2, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Taint labels of the item." },
Field { name: "classification", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "none (the default), internal, confidential or secret" },
] };
/// `MemoryQuarantineRequest`.
pub static MEMORY_QUARANTINE_REQUEST: Message = Message {
name: "MemoryQuarantineRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "namespace", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "key", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The entry's name, or the external item's id." },
Field { name: "quarantined", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `Memory.Write`.
pub static MEMORY_WRITE: Method = Method {
service: "Memory", name: "Write", path: "/assent.v1.Memory/Write", doc: "Stores a value, or a reference to an external value.",
input: &MEMORY_WRITE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Read`.
pub static MEMORY_READ: Method = Method {
service: "Memory", name: "Read", path: "/assent.v1.Memory/Read", doc: "Reads a value from the built-in store, or requests permission to query an external store, whose results then need `Release`.",
input: &MEMORY_READ_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Forget`.
pub static MEMORY_FORGET: Method = Method {
service: "Memory", name: "Forget", path: "/assent.v1.Memory/Forget", doc: "Deletes a value.",
input: &MEMORY_FORGET_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Release`.
pub static MEMORY_RELEASE: Method = Method {
service: "Memory", name: "Release", path: "/assent.v1.Memory/Release", doc: "Decides which of the items that an external query returned may be used.",
input: &MEMORY_RELEASE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Quarantine`.
pub static MEMORY_QUARANTINE: Method = Method {
service: "Memory", name: "Quarantine", path: "/assent.v1.Memory/Quarantine", doc: "Quarantines an entry or an external item so that it cannot be read, or releases it.",
input: &MEMORY_QUARANTINE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory`.
pub static MEMORY: Service = Service {
name: "Memory", doc: "Each access is decided and recorded; reads taint the run.", methods: &[&MEMORY_WRITE, &MEMORY_READ, &MEMORY_FORGET, &MEMORY_RELEASE, &MEMORY_QUARANTINE] };
/// `RecordMessageRequest`.
pub static RECORD_MESSAGE_REQUEST: Message = Message {
name: "RecordMessageRequest", doc: "A message from one agent to another in the same tenant (DARE's AgentMessageEnvelope).", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "schema_version", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "time", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "When the message was written, in the time format of entries." },
Field { name: "run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "trace_id", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "protocol", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "capabilities", number: 7, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The capabilities that the sender grants the recipient." },
Field { name: "nonce", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "At least 16 randomly generated characters; the sender must never reuse a nonce." },
Field { name: "expires_at", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "sender_instance", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "sender", number: 11, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "recipient", number: 12, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "recipient_run_id", number: 13, kind: Kind::String, label: Label::Single, choice: None, doc: "The run in which the recipient will act on the message." },
Field { name: "content_type", number: 14, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to application/json." },
Field { name: "payload", number: 15, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "payload_hash", number: 16, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the payload, computed by the sender." },
Field { name: "key_id", number: 17, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "signature", number: 18, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The sender's Ed25519 signature; 64 bytes." },
Field { name: "taint", number: 19, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Taint labels of the message's content, in addition to those of the run." },
] };
/// `RegisterAgentKeyRequest`.
pub static REGISTER_AGENT_KEY_REQUEST: Message = Message {
name: "RegisterAgentKeyRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "key_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "public_key", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Ed25519; 32 bytes." },
] };
/// `RotateAgentKeyRequest`.
pub static ROTATE_AGENT_KEY_REQUEST: Message = Message {
name: "RotateAgentKeyRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "key_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The new key's name." },
Field { name: "public_key", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "old_key_id", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The key to replace." },
Field { name: "signature", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The old key's signature over the rotation; 64 bytes." },
] };
/// `Messages.Record`.
pub static MESSAGES_RECORD: Method = Method {
service: "Messages", name: "Record", path: "/assent.v1.Messages/Record", doc: "Records a message before it is delivered. Deliver it only when the verdict is allow.",
input: &RECORD_MESSAGE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Messages.RegisterKey`.
pub static MESSAGES_REGISTER_KEY: Method = Method {
service: "Messages", name: "RegisterKey", path: "/assent.v1.Messages/RegisterKey", doc: "Registers a subject's signing key.",
input: &REGISTER_AGENT_KEY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Messages.RotateKey`.
pub static MESSAGES_ROTATE_KEY: Method = Method {
service: "Messages", name: "RotateKey", path: "/assent.v1.Messages/RotateKey", doc: "Replaces a signing key with a new key that the old one has signed.",
input: &ROTATE_AGENT_KEY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Messages`.
pub static MESSAGES: Service = Service {
name: "Messages", doc: "Signed, versioned, nonce-protected, expiring messages that propagate taint.", methods: &[&MESSAGES_RECORD, &MESSAGES_REGISTER_KEY, &MESSAGES_ROTATE_KEY] };
/// `RaftMessage`.
pub static RAFT_MESSAGE: Message = Message {
name: "RaftMessage", doc: "", fields: &[
Field { name: "body", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "clock_micros", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "In responses to calls: the responder's clock, in microseconds since 1970; 0 if not reported." },
Field { name: "declines_to_lead", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "In responses to calls: the responder must not lead, because it is fenced or stopping." },
Field { name: "sick", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "In responses to calls: the responder is sick, and should lead only if no other node can." },
Field { name: "dialing", number: 5, kind: Kind::Enumeration(&DIALING), label: Label::Single, choice: None, doc: "In responses to calls: whether the responder can dial its leader's client address." },
Field { name: "traced", number: 10, kind: Kind::Message(&TRACED_ENTRY), label: Label::Repeated, choice: None, doc: "With log entries: the entries that belong to traces. Used only for the receiver's trace spans." },
] };
/// `TracedEntry`.
pub static TRACED_ENTRY: Message = Message {
name: "TracedEntry", doc: "", fields: &[
Field { name: "index", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The entry's index in the Raft log." },
Field { name: "spans", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The spans that it was proposed in: trace id and span id, 24 bytes each." },
] };
/// `RaftCallKind`.
pub static RAFT_CALL_KIND: Enumeration = Enumeration {
name: "RaftCallKind", doc: "", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "append", number: 1 },
Value { name: "vote", number: 2 },
Value { name: "pre-vote", number: 3 },
Value { name: "transfer-leader", number: 4 },
Value { name: "snapshot-offer", number: 5 },
] };
/// `RaftCall`.
pub static RAFT_CALL: Message = Message {
name: "RaftCall", doc: "", fields: &[
Field { name: "kind", number: 1, kind: Kind::Enumeration(&RAFT_CALL_KIND), label: Label::Single, choice: None, doc: "" },
Field { name: "ledger", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "target", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The intended recipient; any other node rejects the call." },
Field { name: "body", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "clock_micros", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "In heartbeats: the leader's estimate of the ledger's time, in microseconds since 1970; 0 if not reported." },
Field { name: "acknowledged", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "In heartbeats: the target has acknowledged the entry that the message builds on. A target that lacks it has lost data." },
Field { name: "dialing", number: 7, kind: Kind::Enumeration(&DIALING), label: Label::Single, choice: None, doc: "In heartbeats: whether the leader can dial the target's client address." },
Field { name: "lacks_successor", number: 8, kind: Kind::Bool, label: Label::Single, choice: None, doc: "In heartbeats: the leader is sick and has no healthy successor." },
] };
/// `SnapshotChunk`.
pub static SNAPSHOT_CHUNK: Message = Message {
name: "SnapshotChunk", doc: "", fields: &[
Field { name: "header", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "In the first chunk only: the vote, the snapshot's metadata and the list of files, in Assent's own encoding." },
Field { name: "file", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "offset", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "data", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `CosignRequest`.
pub static COSIGN_REQUEST: Message = Message {
name: "CosignRequest", doc: "", fields: &[
Field { name: "ledger", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "root", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The leader's root at that size." },
] };
/// `CosignResponse`.
pub static COSIGN_RESPONSE: Message = Message {
name: "CosignResponse", doc: "", fields: &[
Field { name: "key_name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The signature line; present if this node recomputed the same root." },
Field { name: "signature_line", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "root", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The root that this node recomputed; differs from the request's if the nodes disagree." },
Field { name: "refusal", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Free-text reason for not signing: the node is behind, is fenced, or has signed a different root." },
] };
/// `StandingRequest`.
pub static STANDING_REQUEST: Message = Message {
name: "StandingRequest", doc: "", fields: &[
Field { name: "ledger", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `StandingResponse`.
pub static STANDING_RESPONSE: Message = Message {
name: "StandingResponse", doc: "", fields: &[
Field { name: "writes", number: 1, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the responder is the leader and accepts new entries." },
Field { name: "applied_index", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Index of the last Raft entry that it has applied." },
Field { name: "reason", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Free-text reason why the leader does not accept new entries." },
] };
/// `IntroduceRequest`.
pub static INTRODUCE_REQUEST: Message = Message {
name: "IntroduceRequest", doc: "", fields: &[
Field { name: "ledger", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `IntroduceResponse`.
pub static INTRODUCE_RESPONSE: Message = Message {
name: "IntroduceResponse", doc: "", fields: &[
Field { name: "node", number: 1, kind: Kind::Message(&NODE_ADDRESS), label: Label::Single, choice: None, doc: "" },
Field { name: "member", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether it belongs to a cluster." },
Field { name: "leader", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The leader's peer address; empty while no leader is known." },
Field { name: "cosigner_key", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Public keys for its cosignatures and receipts." },
Field { name: "receipt_key", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "storage_key_fingerprint", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "A one-way hash of its storage key; empty from earlier releases." },
] };
/// `NodeAddress`.
pub static NODE_ADDRESS: Message = Message {
name: "NodeAddress", doc: "", fields: &[
Field { name: "node", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "client_address", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "peer_address", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `JoinRequest`.
pub static JOIN_REQUEST: Message = Message {
name: "JoinRequest", doc: "", fields: &[
Field { name: "ledger", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "node", number: 2, kind: Kind::Message(&NODE_ADDRESS), label: Label::Single, choice: None, doc: "" },
Field { name: "storage_key_fingerprint", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "A one-way hash of the node's storage key; empty from earlier releases." },
] };
/// `JoinResponse`.
pub static JOIN_RESPONSE: Message = Message {
name: "JoinResponse", doc: "", fields: &[
Field { name: "voter", number: 1, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the node is a voter now." },
Field { name: "reason", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Free-text reason why the node is not a voter yet." },
] };
/// `RecordReadsRequest`.
pub static RECORD_READS_REQUEST: Message = Message {
name: "RecordReadsRequest", doc: "", fields: &[
Field { name: "ledger", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "command", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The kernel's encoding of a record-payload-reads command. The leader replaces its stamp." },
] };
/// `RecordReadsResponse`.
pub static RECORD_READS_RESPONSE: Message = Message {
name: "RecordReadsResponse", doc: "", fields: &[
] };
/// `LastUsesRequest`.
pub static LAST_USES_REQUEST: Message = Message {
name: "LastUsesRequest", doc: "", fields: &[
Field { name: "ledger", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "process", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "From the previous response, or 0." },
Field { name: "revision", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
] };
/// `LastUsesResponse`.
pub static LAST_USES_RESPONSE: Message = Message {
name: "LastUsesResponse", doc: "", fields: &[
Field { name: "process", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "A random number that changes when the node restarts, as its revisions then start again." },
Field { name: "revision", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The last revision that this response covers." },
Field { name: "uses", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "40 bytes each: a token's hash, and big-endian microseconds since 1970." },
] };
/// `Dialing`.
pub static DIALING: Enumeration = Enumeration {
name: "Dialing", doc: "The result of one node's probes of another node's client address.", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "undecided", number: 1 },
Value { name: "works", number: 2 },
Value { name: "fails", number: 3 },
] };
/// `Peer.Append`.
pub static PEER_APPEND: Method = Method {
service: "Peer", name: "Append", path: "/assent.v1.Peer/Append", doc: "AppendEntries as a stream: requests are pipelined, and responses arrive in request order.",
input: &RAFT_MESSAGE, output: &RAFT_MESSAGE, streams_in: true, streams_out: true };
/// `Peer.Call`.
pub static PEER_CALL: Method = Method {
service: "Peer", name: "Call", path: "/assent.v1.Peer/Call", doc: "Heartbeat, vote, pre-vote, leader transfer.",
input: &RAFT_CALL, output: &RAFT_MESSAGE, streams_in: false, streams_out: false };
/// `Peer.Snapshot`.
pub static PEER_SNAPSHOT: Method = Method {
service: "Peer", name: "Snapshot", path: "/assent.v1.Peer/Snapshot", doc: "One snapshot: a header, then the files in chunks.",
input: &SNAPSHOT_CHUNK, output: &RAFT_MESSAGE, streams_in: true, streams_out: false };
/// `Peer.Cosign`.
pub static PEER_COSIGN: Method = Method {
service: "Peer", name: "Cosign", path: "/assent.v1.Peer/Cosign", doc: "Requests a node's cosignature on a checkpoint, which the node recomputes from its own store.",
input: &COSIGN_REQUEST, output: &COSIGN_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.Standing`.
pub static PEER_STANDING: Method = Method {
service: "Peer", name: "Standing", path: "/assent.v1.Peer/Standing", doc: "Queries the leader whether the ledger was compared with its archive since its nodes started.",
input: &STANDING_REQUEST, output: &STANDING_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.Introduce`.
pub static PEER_INTRODUCE: Method = Method {
service: "Peer", name: "Introduce", path: "/assent.v1.Peer/Introduce", doc: "Returns the identity of the node at an address, and whether it belongs to a cluster.",
input: &INTRODUCE_REQUEST, output: &INTRODUCE_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.Join`.
pub static PEER_JOIN: Method = Method {
service: "Peer", name: "Join", path: "/assent.v1.Peer/Join", doc: "Requests membership from the leader. The joining node repeats the call until it is a voter.",
input: &JOIN_REQUEST, output: &JOIN_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.RecordReads`.
pub static PEER_RECORD_READS: Method = Method {
service: "Peer", name: "RecordReads", path: "/assent.v1.Peer/RecordReads", doc: "Has the leader commit a node's count of payload reads.",
input: &RECORD_READS_REQUEST, output: &RECORD_READS_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.LastUses`.
pub static PEER_LAST_USES: Method = Method {
service: "Peer", name: "LastUses", path: "/assent.v1.Peer/LastUses", doc: "Returns the last uses of static credentials that the node has learned of since an earlier response.",
input: &LAST_USES_REQUEST, output: &LAST_USES_RESPONSE, streams_in: false, streams_out: false };
/// `Peer`.
pub static PEER: Service = Service {
name: "Peer", doc: "", methods: &[&PEER_APPEND, &PEER_CALL, &PEER_SNAPSHOT, &PEER_COSIGN, &PEER_STANDING, &PEER_INTRODUCE, &PEER_JOIN, &PEER_RECORD_READS, &PEER_LAST_USES] };
/// `NewestEntriesRequest`.
pub static NEWEST_ENTRIES_REQUEST: Message = Message {
name: "NewestEntriesRequest", doc: "", fields: &[
Field { name: "before_seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Only entries before this position, usually the previous page's next_before_seq; 0 starts at the newest entry. A node that has applied fewer entries fails the call with BEHIND." },
Field { name: "from_seq", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Only entries at or after this position." },
Field { name: "limit", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Page size, at most 1000; defaults to 100." },
Field { name: "tenant", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Only this tenant's entries; empty for every entry that the caller may see." },
Field { name: "run_id", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "type", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "verdict", number: 7, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "Only decisions with this verdict." },
Field { name: "tool", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Only decisions about this tool." },
Field { name: "from_time", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "Only entries at or after this time, in RFC 3339 and UTC, as in entries." },
Field { name: "until_time", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "Only entries before this time." },
] };
/// `NewestEntriesResponse`.
pub static NEWEST_ENTRIES_RESPONSE: Message = Message {
name: "NewestEntriesResponse", doc: "", fields: &[
Field { name: "entries", number: 1, kind: Kind::Message(&ENTRY_RECORD), label: Label::Repeated, choice: None, doc: "In descending order. The work per page is bounded, so a short or empty page need not be the last." },
Field { name: "next_before_seq", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The next page's before_seq; 0 on the last page." },
Field { name: "omits_expired", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the page omits expired entries of the selected tenant or run." },
] };
/// `LeafHashesRequest`.
pub static LEAF_HASHES_REQUEST: Message = Message {
name: "LeafHashesRequest", doc: "", fields: &[
Field { name: "from_seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "count", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "The number of hashes, from 1 to 4096. A node that lacks one of the entries fails the call with BEHIND." },
] };
/// `LeafHashesResponse`.
pub static LEAF_HASHES_RESPONSE: Message = Message {
name: "LeafHashesResponse", doc: "", fields: &[
Field { name: "leaf_hashes", number: 1, kind: Kind::Bytes, label: Label::Repeated, choice: None, doc: "" },
] };
/// `PayloadsRequest`.
pub static PAYLOADS_REQUEST: Message = Message {
name: "PayloadsRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant." },
Field { name: "commitments", number: 2, kind: Kind::Bytes, label: Label::Repeated, choice: None, doc: "At most 256." },
Field { name: "with_key", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Also requests the data keys." },
] };
/// `PayloadsResponse`.
pub static PAYLOADS_RESPONSE: Message = Message {
name: "PayloadsResponse", doc: "", fields: &[
Field { name: "results", number: 1, kind: Kind::Message(&PAYLOAD_RESULT), label: Label::Repeated, choice: None, doc: "In request order. If the payloads are large, only the first ones are returned; request the others again." },
] };
/// `PayloadResult`.
pub static PAYLOAD_RESULT: Message = Message {
name: "PayloadResult", doc: "", fields: &[
Field { name: "payload", number: 1, kind: Kind::Message(&PAYLOAD_RESPONSE), label: Label::Single, choice: None, doc: "Absent if the tenant has no such payload, or it was erased." },
] };
/// `WhoamiRequest`.
pub static WHOAMI_REQUEST: Message = Message {
name: "WhoamiRequest", doc: "", fields: &[
Field { name: "allow_stale", number: 1, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Also accepts a response from a node without contact to the leader, which may have missed a revocation." },
] };
/// `WhoamiResponse`.
pub static WHOAMI_RESPONSE: Message = Message {
name: "WhoamiResponse", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "`-` for a credential of the whole ledger." },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "role", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty for a tenant-wide credential." },
Field { name: "expires", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "RFC 3339; empty if it does not expire." },
Field { name: "issuer", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The issuer whose token was exchanged for it; empty for a static credential." },
Field { name: "claims", number: 7, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "The issuer's recorded claims. A list has one item for each element." },
Field { name: "disabled", number: 8, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the tenant or the subject's principal is disabled." },
] };
/// `ApprovalPolicyRequest`.
pub static APPROVAL_POLICY_REQUEST: Message = Message {
name: "ApprovalPolicyRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant." },
Field { name: "approval_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `ApprovalPolicyResponse`.
pub static APPROVAL_POLICY_RESPONSE: Message = Message {
name: "ApprovalPolicyResponse", doc: "", fields: &[
Field { name: "tool", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The tool's `description`, `category`, `risk_tier`, `summary`, and `inputs` or `schema`, as a JSON object; empty if it is not declared." },
Field { name: "reasons", number: 2, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "The id and reason of each rule that escalates." },
Field { name: "caller_roles", number: 3, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The caller's policy roles, from the bundle and from its groups." },
Field { name: "owners", number: 4, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The owners of the requesting subjects, who cannot approve. It includes the caller's subject if that may be the same person." },
] };
/// `ReadMessageRequest`.
pub static READ_MESSAGE_REQUEST: Message = Message {
name: "ReadMessageRequest", doc: "", fields: &[
Field { name: "seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The message's entry: the seq of the response to the sender. A node that has not applied it fails the call with BEHIND." },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The recipient; only with tenant-wide agent credentials." },
] };
/// `ReadMessageResponse`.
pub static READ_MESSAGE_RESPONSE: Message = Message {
name: "ReadMessageResponse", doc: "A message with everything that verifying its signature needs (docs/formats/agent-messages.md).", fields: &[
Field { name: "seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "event_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "origin", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The ledger's origin." },
Field { name: "tenant", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "message", number: 5, kind: Kind::Message(&RECORD_MESSAGE_REQUEST), label: Label::Single, choice: None, doc: "The message as its sender submitted it, without the request id." },
Field { name: "public_key", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The sender's registered Ed25519 key that signed; 32 bytes." },
Field { name: "key_retired", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "When the key was replaced, which was after the message was accepted; empty if the key is current." },
Field { name: "taint", number: 8, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "The taint labels that the recipient inherits." },
] };
/// `BudgetsRequest`.
pub static BUDGETS_REQUEST: Message = Message {
name: "BudgetsRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant." },
Field { name: "environment", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Selects the counters of budgets with scope `principal`." },
Field { name: "run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Selects the counters of budgets with scope `run`." },
Field { name: "key", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Selects the counters of budgets with a key, such as a customer's id. It is neither recorded nor logged." },
] };
/// `BudgetsResponse`.
pub static BUDGETS_RESPONSE: Message = Message {
name: "BudgetsResponse", doc: "", fields: &[
Field { name: "budgets", number: 1, kind: Kind::Message(&BUDGET_INFO), label: Label::Repeated, choice: None, doc: "In the policy's order." },
] };
/// `BudgetInfo`.
pub static BUDGET_INFO: Message = Message {
name: "BudgetInfo", doc: "A budget and its use in the current window. Amounts are decimal numbers.", fields: &[
Field { name: "id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "scope", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "run, principal or tenant." },
Field { name: "key_expression", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The expression that computes a call's key; empty for a budget without keys." },
Field { name: "measure", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The unit, or the expression that computes a call's amount." },
Field { name: "window", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "For example `day (Europe/Berlin)` or `rolling 24h`." },
Field { name: "limit", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "used", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "The amount that is spent or reserved; empty if the request lacks the subject, run or key that this budget needs." },
Field { name: "left", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "The limit less `used`, at least 0; empty if `used` is." },
Field { name: "next_release", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "The next time at which `used` decreases, in RFC 3339; empty if there is none." },
] };
/// `Query.NewestEntries`.
pub static QUERY_NEWEST_ENTRIES: Method = Method {
service: "Query", name: "NewestEntries", path: "/assent.v1.Query/NewestEntries", doc: "Returns one page of entries, newest first. Callers see the same entries as with `Ledger.Entries`.",
input: &NEWEST_ENTRIES_REQUEST, output: &NEWEST_ENTRIES_RESPONSE, streams_in: false, streams_out: false };
/// `Query.LeafHashes`.
pub static QUERY_LEAF_HASHES: Method = Method {
service: "Query", name: "LeafHashes", path: "/assent.v1.Query/LeafHashes", doc: "Returns the leaf hashes of consecutive entries of any tenant. Inclusion proofs disclose the same hashes.",
input: &LEAF_HASHES_REQUEST, output: &LEAF_HASHES_RESPONSE, streams_in: false, streams_out: false };
/// `Query.Payloads`.
pub static QUERY_PAYLOADS: Method = Method {
service: "Query", name: "Payloads", path: "/assent.v1.Query/Payloads", doc: "Returns several decrypted payloads. Role: the tenant's admin or auditor, or the ledger's auditor.",
input: &PAYLOADS_REQUEST, output: &PAYLOADS_RESPONSE, streams_in: false, streams_out: false };
/// `Query.Whoami`.
pub static QUERY_WHOAMI: Method = Method {
service: "Query", name: "Whoami", path: "/assent.v1.Query/Whoami", doc: "Describes the caller's own credential.",
input: &WHOAMI_REQUEST, output: &WHOAMI_RESPONSE, streams_in: false, streams_out: false };
/// `Query.ApprovalPolicy`.
pub static QUERY_APPROVAL_POLICY: Method = Method {
service: "Query", name: "ApprovalPolicy", path: "/assent.v1.Query/ApprovalPolicy", doc: "Returns the part of the active policy that concerns one approval. Role: approver, tenant admin or auditor.",
input: &APPROVAL_POLICY_REQUEST, output: &APPROVAL_POLICY_RESPONSE, streams_in: false, streams_out: false };
/// `Query.VoteTerms`.
pub static QUERY_VOTE_TERMS: Method = Method {
service: "Query", name: "VoteTerms", path: "/assent.v1.Query/VoteTerms", doc: "Returns the terms that a vote on an approval signs. Role: approver, tenant admin or auditor.",
input: &VOTE_TERMS_REQUEST, output: &VOTE_TERMS_RESPONSE, streams_in: false, streams_out: false };
/// `Query.Signers`.
pub static QUERY_SIGNERS: Method = Method {
service: "Query", name: "Signers", path: "/assent.v1.Query/Signers", doc: "Returns the keys of a tenant's approvers. Role: approver, tenant admin, auditor or operator.",
input: &SIGNERS_REQUEST, output: &SIGNERS_RESPONSE, streams_in: false, streams_out: false };
/// `Query.ReadMessage`.
pub static QUERY_READ_MESSAGE: Method = Method {
service: "Query", name: "ReadMessage", path: "/assent.v1.Query/ReadMessage", doc: "Returns an accepted message and its sender's key until the message expires. Role: the agent that is its recipient.",
input: &READ_MESSAGE_REQUEST, output: &READ_MESSAGE_RESPONSE, streams_in: false, streams_out: false };
/// `Query.Budgets`.
pub static QUERY_BUDGETS: Method = Method {
service: "Query", name: "Budgets", path: "/assent.v1.Query/Budgets", doc: "Returns the budgets of an environment's active policy and what is left of them. Role: the tenant's admin or auditor, or the ledger's auditor.",
input: &BUDGETS_REQUEST, output: &BUDGETS_RESPONSE, streams_in: false, streams_out: false };
/// `Query`.
pub static QUERY: Service = Service {
name: "Query", doc: "Paginated and batched reads. Served by any node; a node of an earlier release fails them as unimplemented.", methods: &[&QUERY_NEWEST_ENTRIES, &QUERY_LEAF_HASHES, &QUERY_PAYLOADS, &QUERY_WHOAMI, &QUERY_APPROVAL_POLICY, &QUERY_VOTE_TERMS, &QUERY_SIGNERS, &QUERY_READ_MESSAGE, &QUERY_BUDGETS] };
/// `SetRunModeRequest`.
pub static SET_RUN_MODE_REQUEST: Message = Message {
name: "SetRunModeRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "mode", number: 4, kind: Kind::Enumeration(&RUN_MODE), label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `ReleaseQuarantineRequest`.
pub static RELEASE_QUARANTINE_REQUEST: Message = Message {
name: "ReleaseQuarantineRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Free-text reason, stored as a payload of the entry." },
] };
/// `AttachTaintRequest`.
pub static ATTACH_TAINT_REQUEST: Message = Message {
name: "AttachTaintRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide agent credentials." },
Field { name: "labels", number: 4, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "At least one." },
] };
/// `RecordStepRequest`.
pub static RECORD_STEP_REQUEST: Message = Message {
name: "RecordStepRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "From kernel version 12 on, a run that does not exist is opened, and empty means the principal's implicit run." },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only with tenant-wide credentials." },
Field { name: "kind", number: 4, kind: Kind::Enumeration(&STEP_KIND), label: Label::Single, choice: None, doc: "" },
Field { name: "source", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The name of the step's source, such as a model or a collection." },
Field { name: "labels", number: 6, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Taint labels that the step adds to the run." },
Field { name: "content_type", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to application/json." },
Field { name: "content", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The step's exact output, stored as a payload of the entry." },
Field { name: "end_user", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "For kind user-input: the end user who wrote it, as in a call's context. `said` reads it only for calls of the same end user." },
] };
/// `RunMode`.
pub static RUN_MODE: Enumeration = Enumeration {
name: "RunMode", doc: "The mode of a run, which limits the calls that it may make.", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "normal", number: 1 },
Value { name: "restricted", number: 2 },
Value { name: "quarantined", number: 3 },
] };
/// `StepKind`.
pub static STEP_KIND: Enumeration = Enumeration {
name: "StepKind", doc: "The kind of a step.", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "retrieval", number: 1 },
Value { name: "model-output", number: 2 },
Value { name: "final-output", number: 3 },
Value { name: "user-input", number: 4 },
] };
/// `Runs.SetMode`.
pub static RUNS_SET_MODE: Method = Method {
service: "Runs", name: "SetMode", path: "/assent.v1.Runs/SetMode", doc: "Restricts a run or lifts its restriction; only `Release` ends a quarantine. Role: tenant admin.",
input: &SET_RUN_MODE_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs.Release`.
pub static RUNS_RELEASE: Method = Method {
service: "Runs", name: "Release", path: "/assent.v1.Runs/Release", doc: "Releases a run from quarantine. Role: an approver or tenant admin who neither acts in the run nor owns its agent.",
input: &RELEASE_QUARANTINE_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs.AttachTaint`.
pub static RUNS_ATTACH_TAINT: Method = Method {
service: "Runs", name: "AttachTaint", path: "/assent.v1.Runs/AttachTaint", doc: "Attaches taint to an open run when data of known origin enters it. Taint cannot be removed. Role: the run's agent or a tenant admin.",
input: &ATTACH_TAINT_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs.RecordStep`.
pub static RUNS_RECORD_STEP: Method = Method {
service: "Runs", name: "RecordStep", path: "/assent.v1.Runs/RecordStep", doc: "Records a step of an open run other than a call, so that the run can be replayed. Role: the run's agent.",
input: &RECORD_STEP_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs`.
pub static RUNS: Service = Service {
name: "Runs", doc: "A run's mode, its taint, and its steps other than calls.", methods: &[&RUNS_SET_MODE, &RUNS_RELEASE, &RUNS_ATTACH_TAINT, &RUNS_RECORD_STEP] };
/// `ReportSignalRequest`.
pub static REPORT_SIGNAL_REQUEST: Message = Message {
name: "ReportSignalRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "scope", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The signals' scope: tenant, subject or run." },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject or the run; empty for the tenant." },
Field { name: "risk_milli", number: 4, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "Risk in thousandths, 0 to 1000." },
Field { name: "queue_depth", number: 5, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "The amount of queued work." },
Field { name: "budget_use_milli", number: 6, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "Budget usage in thousandths; above 1000 if the budget was exceeded." },
Field { name: "valid_seconds", number: 7, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Validity in seconds; at most one day." },
] };
/// `Signals.Report`.
pub static SIGNALS_REPORT: Method = Method {
service: "Signals", name: "Report", path: "/assent.v1.Signals/Report", doc: "Reports signals for a limited time; omitted signals keep their values. Role: reporter, never about itself or an agent that it owns.",
input: &REPORT_SIGNAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Signals`.
pub static SIGNALS: Service = Service {
name: "Signals", doc: "Signals describe the current condition of a run, a subject or a tenant. The bundle's orchestration rules determine their effect.", methods: &[&SIGNALS_REPORT] };
/// `ListRequest`.
pub static LIST_REQUEST: Message = Message {
name: "ListRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Defaults to the caller's tenant." },
Field { name: "after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Only names after this one, usually the last name of the previous page." },
Field { name: "limit", number: 3, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Page size, at most 1000; defaults to 100." },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Filters runs, approvals, leases and people by subject." },
Field { name: "status", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Filters runs by mode and approvals by status." },
] };
/// `RunsResponse`.
pub static RUNS_RESPONSE: Message = Message {
name: "RunsResponse", doc: "", fields: &[
Field { name: "runs", number: 1, kind: Kind::Message(&RUN_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The start of the next page; empty on the last page." },
] };
/// `RunInfo`.
pub static RUN_INFO: Message = Message {
name: "RunInfo", doc: "", fields: &[
Field { name: "run_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "mode", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "normal, restricted, quarantined, closed" },
Field { name: "implicit", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The run was opened automatically because a call named no run." },
Field { name: "opened", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "counters", number: 6, kind: Kind::Message(&COUNTER), label: Label::Repeated, choice: None, doc: "" },
Field { name: "taint", number: 7, kind: Kind::Message(&TAINT_COUNT), label: Label::Repeated, choice: None, doc: "" },
Field { name: "open_intents", number: 8, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Executions that were started and not completed." },
Field { name: "generation", number: 9, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "The number of runs, messages or delegations between a person and this run." },
Field { name: "shadow_mode", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "The mode that the run would have if every verdict were enforced." },
Field { name: "shadow_strikes", number: 11, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Denials that observe mode did not enforce." },
] };
/// `Counter`.
pub static COUNTER: Message = Message {
name: "Counter", doc: "", fields: &[
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "value", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
] };
/// `TaintCount`.
pub static TAINT_COUNT: Message = Message {
name: "TaintCount", doc: "", fields: &[
Field { name: "source", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "origin", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "count", number: 3, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
] };
/// `ActiveBundlesResponse`.
pub static ACTIVE_BUNDLES_RESPONSE: Message = Message {
name: "ActiveBundlesResponse", doc: "", fields: &[
Field { name: "bundles", number: 1, kind: Kind::Message(&ACTIVE_BUNDLE_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `ActiveBundleInfo`.
pub static ACTIVE_BUNDLE_INFO: Message = Message {
name: "ActiveBundleInfo", doc: "", fields: &[
Field { name: "environment", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "bundle_hash", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "runtime_hash", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The hash of the environment's runtime rules; empty if it has none." },
] };
/// `ApprovalsResponse`.
pub static APPROVALS_RESPONSE: Message = Message {
name: "ApprovalsResponse", doc: "", fields: &[
Field { name: "approvals", number: 1, kind: Kind::Message(&APPROVAL_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `ApprovalInfo`.
pub static APPROVAL_INFO: Message = Message {
name: "ApprovalInfo", doc: "", fields: &[
Field { name: "approval_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "status", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "pending, or the status that the approval ended with." },
Field { name: "decision_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The decision that is waiting for this approval." },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "on_behalf_of", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "" },
Field { name: "run_id", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tool", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "roles", number: 9, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Roles that must each be held by one of the approvers; empty for any approver." },
Field { name: "required", number: 10, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "The number of approvers who must agree." },
Field { name: "fields", number: 11, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Arguments that an approver may change; empty for any." },
Field { name: "expires", number: 12, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "agreed", number: 13, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The approvers who have agreed so far; while pending, only those whose votes still count." },
Field { name: "conditions", number: 14, kind: Kind::String, label: Label::Repeated, choice: None, doc: "" },
Field { name: "inputs", number: 15, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "While pending: the arguments to be approved. Only for approvers, admins and auditors." },
Field { name: "successor", number: 16, kind: Kind::String, label: Label::Single, choice: None, doc: "The approval that replaced this one after a policy change." },
Field { name: "signatures_required", number: 17, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether only signed votes count in favour." },
Field { name: "modified", number: 18, kind: Kind::Bool, label: Label::Single, choice: None, doc: "While pending: whether an approver has replaced the agent's arguments." },
Field { name: "issuer", number: 19, kind: Kind::String, label: Label::Single, choice: None, doc: "While pending: the issuer that verified the caller, if any." },
Field { name: "claims", number: 20, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "Its recorded claims." },
Field { name: "start_by", number: 21, kind: Kind::String, label: Label::Single, choice: None, doc: "While it is granted and its call has not started: the deadline for the start. A denial can withdraw it until then." },
Field { name: "binding", number: 22, kind: Kind::String, label: Label::Single, choice: None, doc: "end-user or run, if only a call for the same end user or in the same run can use it." },
Field { name: "end_user", number: 23, kind: Kind::String, label: Label::Single, choice: None, doc: "The end user that the caller claims, until the call starts. Only for approvers, admins and auditors." },
Field { name: "question", number: 24, kind: Kind::String, label: Label::Single, choice: None, doc: "The latest question of an approver. Only for approvers, admins and auditors." },
Field { name: "answer", number: 25, kind: Kind::String, label: Label::Single, choice: None, doc: "The agent's answer to that question. Only for approvers, admins and auditors." },
Field { name: "facts", number: 26, kind: Kind::Message(&FACT_REFERENCE), label: Label::Repeated, choice: None, doc: "The facts that the escalating decision relied on, until the call starts. Only for approvers, admins and auditors." },
Field { name: "reasons", number: 27, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The reasons that budgets and Rego recorded with that decision. Only for approvers, admins and auditors." },
Field { name: "reviewers", number: 28, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The automated reviewers who must agree. They are not in `roles`, and do not count towards `required`." },
Field { name: "reviewed_by", number: 29, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Those of them who have agreed. They are not in `agreed`." },
Field { name: "budgets", number: 30, kind: Kind::String, label: Label::Repeated, choice: None, doc: "What was left of each budget that the call would be charged to, when it escalated. Only for those who see `inputs`." },
Field { name: "caller_roles", number: 31, kind: Kind::String, label: Label::Repeated, choice: None, doc: "While pending: the roles in which the caller can vote; empty if it cannot." },
Field { name: "caller_agreed", number: 32, kind: Kind::Bool, label: Label::Single, choice: None, doc: "While pending: whether the caller, under any of its subjects, has agreed." },
] };
/// `FactReference`.
pub static FACT_REFERENCE: Message = Message {
name: "FactReference", doc: "A fact, or a message of the user, that a policy has read.", fields: &[
Field { name: "fact", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The fact's name; empty for a message of the user." },
Field { name: "key", number: 2, kind: Kind::String, label: Label::Optional, choice: None, doc: "Absent if the policy read the whole table; empty for a fact without keys." },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the outcome or step that supplied it; 0 for a whole table, or if the key was absent." },
Field { name: "value", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The value that the policy read, as JSON; empty if it was absent, or is a whole table or a message." },
] };
/// `LeasesResponse`.
pub static LEASES_RESPONSE: Message = Message {
name: "LeasesResponse", doc: "", fields: &[
Field { name: "leases", number: 1, kind: Kind::Message(&LEASE_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `LeaseInfo`.
pub static LEASE_INFO: Message = Message {
name: "LeaseInfo", doc: "", fields: &[
Field { name: "lease_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "holder", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "class", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "actions", number: 6, kind: Kind::String, label: Label::Repeated, choice: None, doc: "" },
Field { name: "calls_left", number: 7, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "expires", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "revoked", number: 9, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "parent", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "The lease that this one was delegated from." },
] };
/// `IntentsResponse`.
pub static INTENTS_RESPONSE: Message = Message {
name: "IntentsResponse", doc: "", fields: &[
Field { name: "intents", number: 1, kind: Kind::Message(&INTENT_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `IntentInfo`.
pub static INTENT_INFO: Message = Message {
name: "IntentInfo", doc: "", fields: &[
Field { name: "seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the decision." },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tool", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "status", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "waiting: not redeemed; redeemed: running, or no outcome was reported; suspended: paused until the agent resumes it; void: a kill switch, a run's mode, a revocation or a restore prevents it from starting or resuming." },
Field { name: "expires", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "The deadline for redeeming the decision." },
Field { name: "redeemer", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "The credential that redeemed it." },
Field { name: "call_id", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "The call's id, which is that of its first decision." },
] };
/// `PrincipalsResponse`.
pub static PRINCIPALS_RESPONSE: Message = Message {
name: "PrincipalsResponse", doc: "", fields: &[
Field { name: "principals", number: 1, kind: Kind::Message(&PRINCIPAL_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `PrincipalInfo`.
pub static PRINCIPAL_INFO: Message = Message {
name: "PrincipalInfo", doc: "", fields: &[
Field { name: "subject", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "owner", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "disabled", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
] };
/// `KillSwitchesResponse`.
pub static KILL_SWITCHES_RESPONSE: Message = Message {
name: "KillSwitchesResponse", doc: "", fields: &[
Field { name: "switches", number: 1, kind: Kind::Message(&KILL_SWITCH_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `KillSwitchInfo`.
pub static KILL_SWITCH_INFO: Message = Message {
name: "KillSwitchInfo", doc: "", fields: &[
Field { name: "target", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "tenant, agent or tool" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "engaged", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "changed", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `SignalsResponse`.
pub static SIGNALS_RESPONSE: Message = Message {
name: "SignalsResponse", doc: "", fields: &[
Field { name: "signals", number: 1, kind: Kind::Message(&SIGNAL_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `SignalInfo`.
pub static SIGNAL_INFO: Message = Message {
name: "SignalInfo", doc: "", fields: &[
Field { name: "scope", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "tenant, subject or run" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject or the run; empty for the tenant." },
Field { name: "values", number: 3, kind: Kind::Message(&SIGNAL_VALUE), label: Label::Repeated, choice: None, doc: "" },
] };
/// `SignalValue`.
pub static SIGNAL_VALUE: Message = Message {
name: "SignalValue", doc: "", fields: &[
Field { name: "signal", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "risk_milli, queue_depth, budget_use_milli" },
Field { name: "number", number: 2, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "expires", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "When the value expires." },
] };
/// `TenantsResponse`.
pub static TENANTS_RESPONSE: Message = Message {
name: "TenantsResponse", doc: "", fields: &[
Field { name: "tenants", number: 1, kind: Kind::Message(&TENANT_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `TenantInfo`.
pub static TENANT_INFO: Message = Message {
name: "TenantInfo", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "disabled", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "created", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "observe", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Policy is recorded but not enforced." },
Field { name: "require_attested", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Subjects that a tenant-wide credential asserts are denied." },
Field { name: "opened_runs", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Agents act only in runs that were opened explicitly." },
] };
/// `CredentialsResponse`.
pub static CREDENTIALS_RESPONSE: Message = Message {
name: "CredentialsResponse", doc: "", fields: &[
Field { name: "credentials", number: 1, kind: Kind::Message(&CREDENTIAL_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `CredentialInfo`.
pub static CREDENTIAL_INFO: Message = Message {
name: "CredentialInfo", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "name", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "role", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty for a tenant-wide credential." },
Field { name: "revoked", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "expires", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "RFC 3339; empty if it does not expire." },
Field { name: "expired", number: 7, kind: Kind::Bool, label: Label::Single, choice: None, doc: "It is past its expiry, or its issuer was changed." },
Field { name: "issuer", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "The issuer whose token was exchanged for it; empty for a static credential." },
Field { name: "last_used", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "RFC 3339, accurate to a minute; empty if no use is known, and for an exchanged credential." },
] };
/// `State.Runs`.
pub static STATE_RUNS: Method = Method {
service: "State", name: "Runs", path: "/assent.v1.State/Runs", doc: "Lists runs with their modes, counters and taint.",
input: &LIST_REQUEST, output: &RUNS_RESPONSE, streams_in: false, streams_out: false };
/// `State.ActiveBundles`.
pub static STATE_ACTIVE_BUNDLES: Method = Method {
service: "State", name: "ActiveBundles", path: "/assent.v1.State/ActiveBundles", doc: "Lists the active bundle of each environment.",
input: &LIST_REQUEST, output: &ACTIVE_BUNDLES_RESPONSE, streams_in: false, streams_out: false };
/// `State.Approvals`.
pub static STATE_APPROVALS: Method = Method {
service: "State", name: "Approvals", path: "/assent.v1.State/Approvals", doc: "Lists requested approvals; filter by status `pending` for the open ones.",
input: &LIST_REQUEST, output: &APPROVALS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Leases`.
pub static STATE_LEASES: Method = Method {
service: "State", name: "Leases", path: "/assent.v1.State/Leases", doc: "Lists granted and delegated leases.",
input: &LIST_REQUEST, output: &LEASES_RESPONSE, streams_in: false, streams_out: false };
/// `State.Intents`.
pub static STATE_INTENTS: Method = Method {
service: "State", name: "Intents", path: "/assent.v1.State/Intents", doc: "Lists unredeemed decisions and executions without an outcome. Their status is `waiting`, `redeemed`, `suspended` or `void`.",
input: &LIST_REQUEST, output: &INTENTS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Principals`.
pub static STATE_PRINCIPALS: Method = Method {
service: "State", name: "Principals", path: "/assent.v1.State/Principals", doc: "Lists principals and whether they are disabled.",
input: &LIST_REQUEST, output: &PRINCIPALS_RESPONSE, streams_in: false, streams_out: false };
/// `State.KillSwitches`.
pub static STATE_KILL_SWITCHES: Method = Method {
service: "State", name: "KillSwitches", path: "/assent.v1.State/KillSwitches", doc: "Lists every kill switch that was ever set.",
input: &LIST_REQUEST, output: &KILL_SWITCHES_RESPONSE, streams_in: false, streams_out: false };
/// `State.Signals`.
pub static STATE_SIGNALS: Method = Method {
service: "State", name: "Signals", path: "/assent.v1.State/Signals", doc: "Lists reported signals that have not expired.",
input: &LIST_REQUEST, output: &SIGNALS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Tenants`.
pub static STATE_TENANTS: Method = Method {
service: "State", name: "Tenants", path: "/assent.v1.State/Tenants", doc: "Tenants and their settings. Operators, auditors and monitors of the ledger see all of them, other callers only their own.",
input: &LIST_REQUEST, output: &TENANTS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Credentials`.
pub static STATE_CREDENTIALS: Method = Method {
service: "State", name: "Credentials", path: "/assent.v1.State/Credentials", doc: "A tenant's credentials, without tokens or their hashes. Their status is `active`, `expired` or `revoked`. For operators, tenant admins and auditors.",
input: &LIST_REQUEST, output: &CREDENTIALS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Issuers`.
pub static STATE_ISSUERS: Method = Method {
service: "State", name: "Issuers", path: "/assent.v1.State/Issuers", doc: "A tenant's trusted issuers. For operators, tenant admins and auditors.",
input: &LIST_REQUEST, output: &ISSUERS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Quotas`.
pub static STATE_QUOTAS: Method = Method {
service: "State", name: "Quotas", path: "/assent.v1.State/Quotas", doc: "The limits that apply to a tenant, or the default limits.",
input: &QUOTAS_REQUEST, output: &QUOTAS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Usage`.
pub static STATE_USAGE: Method = Method {
service: "State", name: "Usage", path: "/assent.v1.State/Usage", doc: "Tenants' calls, stored bytes and refusals per day, and their current use of each quota. For operators, tenant admins, auditors and monitors.",
input: &USAGE_REQUEST, output: &USAGE_RESPONSE, streams_in: false, streams_out: false };
/// `State.People`.
pub static STATE_PEOPLE: Method = Method {
service: "State", name: "People", path: "/assent.v1.State/People", doc: "A tenant's people and agents, or with `subject` only that one. Not for agents, reporters and reviewers.",
input: &LIST_REQUEST, output: &PEOPLE_RESPONSE, streams_in: false, streams_out: false };
/// `State`.
pub static STATE: Service = Service {
name: "State", doc: "Paginated lists of the current state, ordered by name. A tenant's callers see their tenant; the ledger's auditors, operators and monitors see any.", methods: &[&STATE_RUNS, &STATE_ACTIVE_BUNDLES, &STATE_APPROVALS, &STATE_LEASES, &STATE_INTENTS, &STATE_PRINCIPALS, &STATE_KILL_SWITCHES, &STATE_SIGNALS, &STATE_TENANTS, &STATE_CREDENTIALS, &STATE_ISSUERS, &STATE_QUOTAS, &STATE_USAGE, &STATE_PEOPLE] };
/// Every service.
pub static SERVICES: &[&Service] = &[&ADMIN, &APPROVALS, &ARCHIVE, &LEDGER, &EXECUTION, &BATCH, &CAPABILITIES, &CLUSTER, &CONTROL, &EVENTS, &MEMORY, &MESSAGES, &PEER, &QUERY, &RUNS, &SIGNALS, &STATE];
