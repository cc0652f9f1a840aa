/// `CommandResponse`.
pub static COMMAND_RESPONSE: Message = Message {
name: "CommandResponse", doc: "Answer to a command that is not an evaluation.", fields: &[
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
name: "RulingResponse", doc: "What something else than an evaluation came to: a redemption, a capability, an approval, a message, an access to memory.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "event_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Event id of the ruling's entry; empty for what is only recorded." },
Field { name: "verdict", number: 3, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "Unspecified for what is only recorded." },
Field { name: "codes", number: 4, kind: Kind::Message(&REASON_CODE), label: Label::Repeated, choice: None, doc: "" },
Field { name: "seq", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "details", number: 6, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "What else the caller needs to know, such as the id of a lease." },
Field { name: "replayed", number: 7, kind: Kind::Bool, label: Label::Single, choice: None, doc: "True when the request id was known and this repeats the first answer." },
Field { name: "receipt", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON (docs/formats/receipts.md); empty for what is only recorded." },
Field { name: "value", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "What a read of memory gives out." },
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
Field { name: "token_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the token: the node never sees the token itself here." },
Field { name: "role", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "agent, tenant-admin, approver, auditor, reporter, operator" },
Field { name: "subject", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: tenant-wide." },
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
service: "Admin", name: "CreateTenant", path: "/assent.v1.Admin/CreateTenant", doc: "Creates a tenant. Operator.",
input: &CREATE_TENANT_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RegisterPrincipal`.
pub static ADMIN_REGISTER_PRINCIPAL: Method = Method {
service: "Admin", name: "RegisterPrincipal", path: "/assent.v1.Admin/RegisterPrincipal", doc: "Makes an agent or a person known to its tenant. Operator or the tenant's admin, as for everything below that names a tenant.",
input: &REGISTER_PRINCIPAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.DisablePrincipal`.
pub static ADMIN_DISABLE_PRINCIPAL: Method = Method {
service: "Admin", name: "DisablePrincipal", path: "/assent.v1.Admin/DisablePrincipal", doc: "Denies everything that a principal asks for from now on; `Control.EnablePrincipal` undoes it.",
input: &DISABLE_PRINCIPAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RegisterCredential`.
pub static ADMIN_REGISTER_CREDENTIAL: Method = Method {
service: "Admin", name: "RegisterCredential", path: "/assent.v1.Admin/RegisterCredential", doc: "Makes a credential known by the hash of its token.",
input: &REGISTER_CREDENTIAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RevokeCredential`.
pub static ADMIN_REVOKE_CREDENTIAL: Method = Method {
service: "Admin", name: "RevokeCredential", path: "/assent.v1.Admin/RevokeCredential", doc: "Ends a credential for good.",
input: &REVOKE_CREDENTIAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.OfferBundle`.
pub static ADMIN_OFFER_BUNDLE: Method = Method {
service: "Admin", name: "OfferBundle", path: "/assent.v1.Admin/OfferBundle", doc: "Compiles a policy bundle and keeps it; it decides nothing yet. One with errors is refused, and the message names them.",
input: &OFFER_BUNDLE_REQUEST, output: &OFFER_BUNDLE_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.ActivateBundle`.
pub static ADMIN_ACTIVATE_BUNDLE: Method = Method {
service: "Admin", name: "ActivateBundle", path: "/assent.v1.Admin/ActivateBundle", doc: "Makes an offered bundle decide in an environment.",
input: &ACTIVATE_BUNDLE_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.OpenRun`.
pub static ADMIN_OPEN_RUN: Method = Method {
service: "Admin", name: "OpenRun", path: "/assent.v1.Admin/OpenRun", doc: "Opens a run. Its agent.",
input: &OPEN_RUN_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.CloseRun`.
pub static ADMIN_CLOSE_RUN: Method = Method {
service: "Admin", name: "CloseRun", path: "/assent.v1.Admin/CloseRun", doc: "Closes a run: no call is decided in it any more. Its agent.",
input: &CLOSE_RUN_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.EndorseKey`.
pub static ADMIN_ENDORSE_KEY: Method = Method {
service: "Admin", name: "EndorseKey", path: "/assent.v1.Admin/EndorseKey", doc: "Records that the root key has endorsed a key. Operator.",
input: &ENDORSE_KEY_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.RetireKey`.
pub static ADMIN_RETIRE_KEY: Method = Method {
service: "Admin", name: "RetireKey", path: "/assent.v1.Admin/RetireKey", doc: "Records that the root key has retired a key. Operator.",
input: &RETIRE_KEY_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin.SealNow`.
pub static ADMIN_SEAL_NOW: Method = Method {
service: "Admin", name: "SealNow", path: "/assent.v1.Admin/SealNow", doc: "Seals what is there now, without waiting for count or time.",
input: &SEAL_NOW_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Admin`.
pub static ADMIN: Service = Service {
name: "Admin", doc: "Administrative commands; each is an entry on the ledger.", methods: &[&ADMIN_CREATE_TENANT, &ADMIN_REGISTER_PRINCIPAL, &ADMIN_DISABLE_PRINCIPAL, &ADMIN_REGISTER_CREDENTIAL, &ADMIN_REVOKE_CREDENTIAL, &ADMIN_OFFER_BUNDLE, &ADMIN_ACTIVATE_BUNDLE, &ADMIN_OPEN_RUN, &ADMIN_CLOSE_RUN, &ADMIN_ENDORSE_KEY, &ADMIN_RETIRE_KEY, &ADMIN_SEAL_NOW] };
/// `ResolveApprovalRequest`.
pub static RESOLVE_APPROVAL_REQUEST: Message = Message {
name: "ResolveApprovalRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "approval_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "action", number: 3, kind: Kind::Enumeration(&APPROVAL_ACTION), label: Label::Single, choice: None, doc: "" },
Field { name: "inputs", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "With `modify`: the arguments that are to run instead, all of them." },
Field { name: "conditions", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Under which conditions, each `name:value`." },
Field { name: "justification", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; becomes a payload of the entry." },
Field { name: "tell_agent", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "With `deny`: a message that the agent reads in the `detail` of its denial, at most 1,000 bytes. It becomes a payload of the entry. The agent never reads the justification. Needs kernel version 12." },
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
service: "Approvals", name: "Resolve", path: "/assent.v1.Approvals/Resolve", doc: "A person's answer. What was approved is decided anew; the agent that retries under the same request id hears of it.",
input: &RESOLVE_APPROVAL_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Approvals`.
pub static APPROVALS: Service = Service {
name: "Approvals", doc: "Approvals; what waits is listed by `State.Approvals`.", methods: &[&APPROVALS_RESOLVE] };
/// `ArchiveStatusRequest`.
pub static ARCHIVE_STATUS_REQUEST: Message = Message {
name: "ArchiveStatusRequest", doc: "", fields: &[
] };
/// `ArchiveStatusResponse`.
pub static ARCHIVE_STATUS_RESPONSE: Message = Message {
name: "ArchiveStatusResponse", doc: "", fields: &[
Field { name: "storage", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The storage, as entries name it." },
Field { name: "url", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "How the node reaches a bucket, without credentials. For the ledger's operators and auditors." },
Field { name: "lock_mode", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "compliance or governance: the strictest that the node asks S3 for. Empty where it asks for no lock." },
Field { name: "cosigned_size", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "anchored_size", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "backlog_since", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "When the oldest span was sealed that waits for its anchor." },
Field { name: "retain_until", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "Until when every object of the newest anchored span is locked." },
Field { name: "write_once", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "The last trial of this storage: proven, configured or failed. Empty when there was none." },
Field { name: "reason", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "checked", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "troubles", number: 11, kind: Kind::String, label: Label::Repeated, choice: None, doc: "What keeps this node from the storage, or from witnesses. For the ledger's operators and auditors." },
] };
/// `LinksRequest`.
pub static LINKS_REQUEST: Message = Message {
name: "LinksRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: the caller's own." },
Field { name: "after_size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Spans that end behind this size." },
] };
/// `Link`.
pub static LINK: Message = Message {
name: "Link", doc: "", fields: &[
Field { name: "object", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Of the object, below the archive's root." },
Field { name: "url", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "For GET, within 15 minutes." },
Field { name: "offset", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "length", number: 4, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "range", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "The header `Range` that is signed with the URL; empty for a whole object." },
] };
/// `LinksResponse`.
pub static LINKS_RESPONSE: Message = Message {
name: "LinksResponse", doc: "", fields: &[
Field { name: "links", number: 1, kind: Kind::Message(&LINK), label: Label::Repeated, choice: None, doc: "Empty when no more spans are anchored." },
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Where the last of the spans ends." },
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
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Of the object in the archive's folder `witness`." },
Field { name: "content", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `AttestationsResponse`.
pub static ATTESTATIONS_RESPONSE: Message = Message {
name: "AttestationsResponse", doc: "", fields: &[
Field { name: "size", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Of the checkpoint; 0 when there is none." },
Field { name: "attestations", number: 2, kind: Kind::Message(&ATTESTATION), label: Label::Repeated, choice: None, doc: "" },
Field { name: "configured", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the node asks anybody to attest." },
] };
/// `Archive.Status`.
pub static ARCHIVE_STATUS: Method = Method {
service: "Archive", name: "Status", path: "/assent.v1.Archive/Status", doc: "How far the archive has come, and what is known of its storage.",
input: &ARCHIVE_STATUS_REQUEST, output: &ARCHIVE_STATUS_RESPONSE, streams_in: false, streams_out: false };
/// `Archive.Links`.
pub static ARCHIVE_LINKS: Method = Method {
service: "Archive", name: "Links", path: "/assent.v1.Archive/Links", doc: "Signed URLs for what a tenant's auditor may read of some anchored spans. The tenant's admins and auditors, and the ledger's; S3 only.",
input: &LINKS_REQUEST, output: &LINKS_RESPONSE, streams_in: false, streams_out: false };
/// `Archive.Attestations`.
pub static ARCHIVE_ATTESTATIONS: Method = Method {
service: "Archive", name: "Attestations", path: "/assent.v1.Archive/Attestations", doc: "Timestamps and witnesses' cosignatures of the first checkpoint from a size on that has any.",
input: &ATTESTATIONS_REQUEST, output: &ATTESTATIONS_RESPONSE, streams_in: false, streams_out: false };
/// `Archive`.
pub static ARCHIVE: Service = Service {
name: "Archive", doc: "What is anchored where, and how auditors get at it. Any node answers.", methods: &[&ARCHIVE_STATUS, &ARCHIVE_LINKS, &ARCHIVE_ATTESTATIONS] };
/// `GrantTerms`.
pub static GRANT_TERMS: Message = Message {
name: "GrantTerms", doc: "What a lease is to allow.", fields: &[
Field { name: "environment", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The environment in whose bundle the capability lies." },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The run to which the lease is bound; empty: every run of its holder." },
Field { name: "class", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The class of tools." },
Field { name: "actions", number: 4, kind: Kind::String, label: Label::Repeated, choice: None, doc: "`*` alone is every action that the bundle's capability covers." },
Field { name: "constraints", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "What arguments must satisfy besides: a JSON object as the bundle's `constraints`." },
Field { name: "calls", number: 6, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "For how many calls." },
Field { name: "seconds", number: 7, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "For how long, in seconds." },
Field { name: "justification", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; becomes a payload of the entry." },
] };
/// `RequestCapabilityRequest`.
pub static REQUEST_CAPABILITY_REQUEST: Message = Message {
name: "RequestCapabilityRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted; only with tenant-wide credentials." },
Field { name: "terms", number: 3, kind: Kind::Message(&GRANT_TERMS), label: Label::Single, choice: None, doc: "" },
] };
/// `DelegateRequest`.
pub static DELEGATE_REQUEST: Message = Message {
name: "DelegateRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted; only with tenant-wide credentials." },
Field { name: "lease_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The lease that is passed on; empty: a standing capability of the bundle." },
Field { name: "to", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Who gets it." },
Field { name: "terms", number: 5, kind: Kind::Message(&GRANT_TERMS), label: Label::Single, choice: None, doc: "" },
] };
/// `RevokeCapabilityRequest`.
pub static REVOKE_CAPABILITY_REQUEST: Message = Message {
name: "RevokeCapabilityRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted; only with tenant-wide credentials of agents." },
Field { name: "lease_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `Capabilities.Request`.
pub static CAPABILITIES_REQUEST: Method = Method {
service: "Capabilities", name: "Request", path: "/assent.v1.Capabilities/Request", doc: "Asks for a lease within a capability of the bundle that needs one.",
input: &REQUEST_CAPABILITY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Capabilities.Delegate`.
pub static CAPABILITIES_DELEGATE: Method = Method {
service: "Capabilities", name: "Delegate", path: "/assent.v1.Capabilities/Delegate", doc: "Passes a lease, or a standing capability, on to another subject, narrowed.",
input: &DELEGATE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Capabilities.Revoke`.
pub static CAPABILITIES_REVOKE: Method = Method {
service: "Capabilities", name: "Revoke", path: "/assent.v1.Capabilities/Revoke", doc: "Takes a lease back, and with it everything that was passed on from it.",
input: &REVOKE_CAPABILITY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Capabilities`.
pub static CAPABILITIES: Service = Service {
name: "Capabilities", doc: "Leases: asking for one, passing one on, taking one back.", methods: &[&CAPABILITIES_REQUEST, &CAPABILITIES_DELEGATE, &CAPABILITIES_REVOKE] };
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
Field { name: "matched_index", number: 6, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Leader's view; 0 on followers." },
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
Field { name: "kernel_versions", number: 19, kind: Kind::Uint32, label: Label::Repeated, choice: None, doc: "Versions of the kernel that this node can decide with." },
Field { name: "unendorsed_voters", number: 20, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Voters whose keys the root key has not endorsed, by node id." },
Field { name: "held_reason", number: 30, kind: Kind::String, label: Label::Single, choice: None, doc: "Why the ledger takes no new entries: it was not compared with its anchors, or they know more. Empty when it does." },
Field { name: "archive_trouble", number: 31, kind: Kind::String, label: Label::Single, choice: None, doc: "What keeps this node from the archive. Empty when nothing does." },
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
Field { name: "cosigner_key", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Verifies its cosignatures; empty when the member did not answer." },
Field { name: "receipt_key", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Verifies its receipts; empty when the member did not answer." },
Field { name: "endorsed", number: 7, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the root key has endorsed the member's keys." },
Field { name: "trouble", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Why the member did not answer." },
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
Field { name: "subject", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "What was looked at, such as disk speed." },
Field { name: "found", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "What was found and, where it is not good, what to do." },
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
Field { name: "node_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: the follower that is furthest." },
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
Field { name: "justification", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; a payload of the entry." },
] };
/// `Cluster.Info`.
pub static CLUSTER_INFO: Method = Method {
service: "Cluster", name: "Info", path: "/assent.v1.Cluster/Info", doc: "What the node that answers knows of itself and of the cluster.",
input: &CLUSTER_INFO_REQUEST, output: &CLUSTER_INFO_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Identities`.
pub static CLUSTER_IDENTITIES: Method = Method {
service: "Cluster", name: "Identities", path: "/assent.v1.Cluster/Identities", doc: "The members' public keys, as each member says them itself: for the root key to endorse.",
input: &IDENTITIES_REQUEST, output: &IDENTITIES_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Examine`.
pub static CLUSTER_EXAMINE: Method = Method {
service: "Cluster", name: "Examine", path: "/assent.v1.Cluster/Examine", doc: "What the node that answers finds out about its machine and its surroundings, and what to do about it.",
input: &EXAMINE_REQUEST, output: &EXAMINE_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Bootstrap`.
pub static CLUSTER_BOOTSTRAP: Method = Method {
service: "Cluster", name: "Bootstrap", path: "/assent.v1.Cluster/Bootstrap", doc: "Creates the ledger: initialises Raft with the given members and commits the genesis. Once, on one node, before anything else.",
input: &BOOTSTRAP_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.AddLearner`.
pub static CLUSTER_ADD_LEARNER: Method = Method {
service: "Cluster", name: "AddLearner", path: "/assent.v1.Cluster/AddLearner", doc: "Adds a node that follows without a vote. For a member, voter or not, it corrects the addresses; its name must be the same.",
input: &ADD_LEARNER_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.ChangeMembers`.
pub static CLUSTER_CHANGE_MEMBERS: Method = Method {
service: "Cluster", name: "ChangeMembers", path: "/assent.v1.Cluster/ChangeMembers", doc: "Sets the voters, all of them.",
input: &CHANGE_MEMBERS_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.TransferLeader`.
pub static CLUSTER_TRANSFER_LEADER: Method = Method {
service: "Cluster", name: "TransferLeader", path: "/assent.v1.Cluster/TransferLeader", doc: "Hands leadership to a node.",
input: &TRANSFER_LEADER_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.Resume`.
pub static CLUSTER_RESUME: Method = Method {
service: "Cluster", name: "Resume", path: "/assent.v1.Cluster/Resume", doc: "Lets a ledger that waits for its anchors go on without them. Recorded with the reason.",
input: &RESUME_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster.RemoveLearner`.
pub static CLUSTER_REMOVE_LEARNER: Method = Method {
service: "Cluster", name: "RemoveLearner", path: "/assent.v1.Cluster/RemoveLearner", doc: "Removes a node that has no vote.",
input: &REMOVE_LEARNER_REQUEST, output: &MEMBERSHIP_RESPONSE, streams_in: false, streams_out: false };
/// `Cluster`.
pub static CLUSTER: Service = Service {
name: "Cluster", doc: "Membership and health of the cluster; operators only, but for Info.", methods: &[&CLUSTER_INFO, &CLUSTER_IDENTITIES, &CLUSTER_EXAMINE, &CLUSTER_BOOTSTRAP, &CLUSTER_ADD_LEARNER, &CLUSTER_CHANGE_MEMBERS, &CLUSTER_TRANSFER_LEADER, &CLUSTER_RESUME, &CLUSTER_REMOVE_LEARNER] };
/// `ErasePayloadRequest`.
pub static ERASE_PAYLOAD_REQUEST: Message = Message {
name: "ErasePayloadRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The entry that commits to the payload." },
Field { name: "commitment", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The commitment in that entry." },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; becomes a payload itself." },
] };
/// `ConfigureTenantRequest`.
pub static CONFIGURE_TENANT_REQUEST: Message = Message {
name: "ConfigureTenantRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "observe", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Policy is recorded and not enforced." },
Field { name: "require_attested", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Only proven subjects may act, not those that a tenant-wide credential states." },
Field { name: "opened_runs", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Agents act in opened runs only: a mistyped run id does not open another one. Kernel version 4." },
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
Field { name: "target", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "What is stopped: tenant, agent or tool." },
Field { name: "name", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The agent's subject or the tool's name; empty for the tenant." },
Field { name: "engaged", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; becomes a payload of the entry." },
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
Field { name: "source", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "YAML with `rules`; one without rules takes the layer away." },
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
Field { name: "days", number: 3, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "At most 36500; 0 is the nodes' default." },
] };
/// `RecordStorageCheckRequest`.
pub static RECORD_STORAGE_CHECK_REQUEST: Message = Message {
name: "RecordStorageCheckRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "storage", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "As `Archive.Status` names it." },
Field { name: "write_once", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "proven, configured or failed" },
Field { name: "reason", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Why, in a word." },
] };
/// `RecoverOperatorRequest`.
pub static RECOVER_OPERATOR_REQUEST: Message = Message {
name: "RecoverOperatorRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "statement", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "JSON body of assent.operator.recovered, as `assent keys operator` writes it (docs/formats/keys-and-endorsements.md)." },
] };
/// `Control.ErasePayload`.
pub static CONTROL_ERASE_PAYLOAD: Method = Method {
service: "Control", name: "ErasePayload", path: "/assent.v1.Control/ErasePayload", doc: "Makes a payload unreadable for good; every proof stays valid.",
input: &ERASE_PAYLOAD_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ConfigureTenant`.
pub static CONTROL_CONFIGURE_TENANT: Method = Method {
service: "Control", name: "ConfigureTenant", path: "/assent.v1.Control/ConfigureTenant", doc: "Sets how a tenant is decided for; what was set before is gone.",
input: &CONFIGURE_TENANT_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetTenantDisabled`.
pub static CONTROL_SET_TENANT_DISABLED: Method = Method {
service: "Control", name: "SetTenantDisabled", path: "/assent.v1.Control/SetTenantDisabled", doc: "Switches a tenant off or on.",
input: &SET_TENANT_DISABLED_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetKillSwitch`.
pub static CONTROL_SET_KILL_SWITCH: Method = Method {
service: "Control", name: "SetKillSwitch", path: "/assent.v1.Control/SetKillSwitch", doc: "Stops an agent, a tool or the whole tenant at once, or lets it go on.",
input: &SET_KILL_SWITCH_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.ActivateKernelVersion`.
pub static CONTROL_ACTIVATE_KERNEL_VERSION: Method = Method {
service: "Control", name: "ActivateKernelVersion", path: "/assent.v1.Control/ActivateKernelVersion", doc: "Makes another version of the kernel decide; every member of the cluster must know it.",
input: &ACTIVATE_KERNEL_VERSION_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetRuntimeRules`.
pub static CONTROL_SET_RUNTIME_RULES: Method = Method {
service: "Control", name: "SetRuntimeRules", path: "/assent.v1.Control/SetRuntimeRules", doc: "Sets the rules that are asked before those of the active bundle.",
input: &SET_RUNTIME_RULES_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.EnablePrincipal`.
pub static CONTROL_ENABLE_PRINCIPAL: Method = Method {
service: "Control", name: "EnablePrincipal", path: "/assent.v1.Control/EnablePrincipal", doc: "Lets a disabled principal act again.",
input: &ENABLE_PRINCIPAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.SetRetention`.
pub static CONTROL_SET_RETENTION: Method = Method {
service: "Control", name: "SetRetention", path: "/assent.v1.Control/SetRetention", doc: "Sets how long storage locks a tenant's part of the open span and of later ones. Operator; kernel version 8.",
input: &SET_RETENTION_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.RecordStorageCheck`.
pub static CONTROL_RECORD_STORAGE_CHECK: Method = Method {
service: "Control", name: "RecordStorageCheck", path: "/assent.v1.Control/RecordStorageCheck", doc: "Records what a trial of the archive's storage came to. Operator; kernel version 8.",
input: &RECORD_STORAGE_CHECK_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control.RecoverOperator`.
pub static CONTROL_RECOVER_OPERATOR: Method = Method {
service: "Control", name: "RecoverOperator", path: "/assent.v1.Control/RecoverOperator", doc: "Registers an operator by a statement that the root key has signed. Needs no token; kernel version 12.",
input: &RECOVER_OPERATOR_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Control`.
pub static CONTROL: Service = Service {
name: "Control", doc: "What operators and tenants' administrators do besides registering; each is an entry on the ledger.", methods: &[&CONTROL_ERASE_PAYLOAD, &CONTROL_CONFIGURE_TENANT, &CONTROL_SET_TENANT_DISABLED, &CONTROL_SET_KILL_SWITCH, &CONTROL_ACTIVATE_KERNEL_VERSION, &CONTROL_SET_RUNTIME_RULES, &CONTROL_ENABLE_PRINCIPAL, &CONTROL_SET_RETENTION, &CONTROL_RECORD_STORAGE_CHECK, &CONTROL_RECOVER_OPERATOR] };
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
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "UUIDv7, lower case; the same id with the same content is answered with the first decision." },
Field { name: "environment", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: the principal's implicit run." },
Field { name: "trace_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "agent", number: 5, kind: Kind::Message(&AGENT), label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted subject; only for tenant-wide credentials, recorded as not attested." },
Field { name: "tool", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "content_type", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: application/json." },
Field { name: "inputs", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The tool's arguments: the caller's exact bytes." },
Field { name: "context", number: 10, kind: Kind::Message(&CALL_CONTEXT), label: Label::Single, choice: None, doc: "What else the caller says. None of it is trusted: it may only tighten." },
Field { name: "redeem", number: 11, kind: Kind::Message(&REDEMPTION), label: Label::Single, choice: None, doc: "Also redeems what is allowed, in the same step. Kernel version 6." },
Field { name: "token_audience", number: 12, kind: Kind::String, label: Label::Single, choice: None, doc: "Asks for a signed token for this executor, such as a gateway's name." },
] };
/// `Redemption`.
pub static REDEMPTION: Message = Message {
name: "Redemption", doc: "A redemption that comes with its evaluation.", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "A UUIDv7 of its own, which only the executing process knows: whoever repeats it is told again that it may run." },
Field { name: "audience", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Which executor it is; needed when the decision names one." },
] };
/// `CallContext`.
pub static CALL_CONTEXT: Message = Message {
name: "CallContext", doc: "The envelope around a call; everything is optional.", fields: &[
Field { name: "span_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "parent_decision", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The decision in whose execution this call is made." },
Field { name: "on_behalf_of", number: 3, kind: Kind::String, label: Label::Repeated, choice: None, doc: "On whose behalf, from the nearest to the origin; each step must be a recorded delegation." },
Field { name: "taint", number: 4, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Labels of the data in the arguments." },
Field { name: "source_labels", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Labels of the sources, such as user_input." },
Field { name: "orm_risk_score_milli", number: 6, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "What the caller believes its risk to be, in thousandths; counts only when it is higher than what is known." },
Field { name: "budgets", number: 7, kind: Kind::Message(&CALLER_BUDGETS), label: Label::Single, choice: None, doc: "What the caller may still spend." },
Field { name: "usage", number: 8, kind: Kind::Message(&USAGE), label: Label::Single, choice: None, doc: "What the call will use; a tool's declared cost is the least." },
Field { name: "approval_id", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "An approval that the caller holds for this very call." },
Field { name: "claimed", number: 10, kind: Kind::Message(&CLAIMED_TOOL), label: Label::Single, choice: None, doc: "What the caller believes the tool and its policy to be; a mismatch denies." },
Field { name: "tool_idempotency_key", number: 11, kind: Kind::String, label: Label::Single, choice: None, doc: "The same effect twice is denied." },
Field { name: "claims", number: 12, kind: Kind::Message(&CLAIM), label: Label::Repeated, choice: None, doc: "Digests of what the agent consists of." },
Field { name: "fulfils", number: 13, kind: Kind::Message(&OBLIGATIONS), label: Label::Single, choice: None, doc: "Obligations that the enforcement point can fulfil; absent when it does not say." },
Field { name: "cooperative", number: 14, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The agent enforces in its own process." },
Field { name: "path_roots", number: 15, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Absolute directories that all name the directory against which the enforcement point resolves relative paths: at most 4, of at most 1,024 bytes each. Cannot be combined with token_audience. Kernel version 12." },
] };
/// `TaintLabel`.
pub static TAINT_LABEL: Message = Message {
name: "TaintLabel", doc: "Where data came from.", fields: &[
Field { name: "source", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "web, rag, email, retrieved-doc, model-generated, user-provided, tool-output" },
Field { name: "origin", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Which one, such as a host or a collection; never text of the data itself." },
Field { name: "confidence_milli", number: 3, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "How sure the labeller is, 0 to 1000 thousandths; absent: 1000." },
Field { name: "propagated_from", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The decision, message or memory entry that it came with." },
] };
/// `CallerBudgets`.
pub static CALLER_BUDGETS: Message = Message {
name: "CallerBudgets", doc: "What remains of a caller's own budgets; what is absent is not limited.", fields: &[
Field { name: "tokens_remaining", number: 1, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "" },
Field { name: "tool_calls_remaining", number: 2, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "" },
Field { name: "cost_micro_usd_remaining", number: 3, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "Millionths of a US dollar." },
] };
/// `Usage`.
pub static USAGE: Message = Message {
name: "Usage", doc: "What something uses.", fields: &[
Field { name: "tokens", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "cost_micro_usd", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Millionths of a US dollar." },
] };
/// `ClaimedTool`.
pub static CLAIMED_TOOL: Message = Message {
name: "ClaimedTool", doc: "What the caller believes; what is empty is not claimed.", fields: &[
Field { name: "category", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "risk_tier", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "policy_bundle_hash", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Hash of the active bundle." },
Field { name: "prompt_bundle_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Hash of the prompt bundle; only recorded." },
Field { name: "tool_schema_hash", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Digest of the tool's declaration as its server lists it; compared with the bundle's pin." },
] };
/// `Claim`.
pub static CLAIM: Message = Message {
name: "Claim", doc: "A digest of something that the agent consists of.", fields: &[
Field { name: "name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Such as image_digest or config_hash." },
Field { name: "digest", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `Obligations`.
pub static OBLIGATIONS: Message = Message {
name: "Obligations", doc: "Types of obligations.", fields: &[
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
Field { name: "replayed", number: 8, kind: Kind::Bool, label: Label::Single, choice: None, doc: "True when the id was known and this repeats the first decision." },
Field { name: "receipt", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Canonical JSON (docs/formats/receipts.md)." },
Field { name: "terms", number: 10, kind: Kind::Message(&DECISION_TERMS), label: Label::Single, choice: None, doc: "Under which terms the call may run." },
Field { name: "detail", number: 11, kind: Kind::String, label: Label::Single, choice: None, doc: "Of a denied call, in few words what to change: which argument, which rule. For the model; it is nowhere on the record." },
Field { name: "redemption", number: 12, kind: Kind::Message(&RULING_RESPONSE), label: Label::Single, choice: None, doc: "What came of the redemption that was asked for; absent when nothing may run." },
Field { name: "token", number: 13, kind: Kind::String, label: Label::Single, choice: None, doc: "The token that was asked for (docs/formats/tokens.md); empty when nothing may run, or when it runs already." },
] };
/// `DecisionTerms`.
pub static DECISION_TERMS: Message = Message {
name: "DecisionTerms", doc: "Under which terms a decided call may run.", fields: &[
Field { name: "effective", number: 1, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "What is enforced; differs from the verdict in observe mode only." },
Field { name: "observe", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The decision is recorded without being enforced." },
Field { name: "token_expires", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Until when the decision can be redeemed; empty when it cannot." },
Field { name: "audience", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The only executor that can redeem it." },
Field { name: "constraints", number: 5, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "What an approver tied it to." },
Field { name: "obligations", number: 6, kind: Kind::Message(&OBLIGATION), label: Label::Repeated, choice: None, doc: "What the enforcement point has to do besides." },
Field { name: "approval_id", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "The approval that it waits for." },
Field { name: "replacement_tool", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "The tool that is to run in the call's place, when it is another one." },
Field { name: "replacement_inputs", number: 9, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The arguments that are to run in the call's place." },
Field { name: "tool_schema_hash", number: 10, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Hash of the declaration of the tool that may run, as request hashes need it; empty when the tool is not known." },
] };
/// `Obligation`.
pub static OBLIGATION: Message = Message {
name: "Obligation", doc: "Something that an enforcement point has to do besides.", fields: &[
Field { name: "kind", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "required", number: 2, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The call must not run without it." },
Field { name: "params", number: 3, kind: Kind::Message(&DETAIL), label: Label::Repeated, choice: None, doc: "" },
] };
/// `CheckResponse`.
pub static CHECK_RESPONSE: Message = Message {
name: "CheckResponse", doc: "What a call would come to.", fields: &[
Field { name: "verdict", number: 1, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "" },
Field { name: "effective", number: 2, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "What would be enforced; differs from the verdict in observe mode only." },
Field { name: "codes", number: 3, kind: Kind::Message(&REASON_CODE), label: Label::Repeated, choice: None, doc: "" },
Field { name: "bundle_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The bundle that decided; empty when it did not come to that." },
Field { name: "rules", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "The first rules that mattered, and how many there are." },
Field { name: "rules_total", number: 6, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "" },
Field { name: "size", number: 7, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The size of the ledger that this is an answer of." },
Field { name: "detail", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Of a denied call, in few words what to change: which argument, which rule." },
Field { name: "closed", number: 9, kind: Kind::Bool, label: Label::Single, choice: None, doc: "No call of this tool by this subject would be allowed now, whatever its arguments are." },
] };
/// `Failure`.
pub static FAILURE: Message = Message {
name: "Failure", doc: "Why something was not decided, and whether anything was recorded.", fields: &[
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
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject that the request asserted, if it did." },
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
Field { name: "limit", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "0: as many as there are now." },
Field { name: "tenant", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Only this tenant's entries; empty: every entry that the caller may see." },
Field { name: "run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "type", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "follow", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Go on with new entries as they are committed." },
Field { name: "verdict", number: 7, kind: Kind::Enumeration(&VERDICT), label: Label::Single, choice: None, doc: "Only decisions with this verdict." },
Field { name: "tool", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Only decisions about this tool." },
Field { name: "from_time", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "Only entries from this time on, RFC 3339 in UTC as entries state it." },
Field { name: "until_time", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "Only entries before this time." },
] };
/// `EntryRecord`.
pub static ENTRY_RECORD: Message = Message {
name: "EntryRecord", doc: "", fields: &[
Field { name: "seq", number: 1, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "leaf", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The leaf's bytes, verbatim; empty where the caller may only see the hash." },
Field { name: "leaf_hash", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
] };
/// `PayloadRequest`.
pub static PAYLOAD_REQUEST: Message = Message {
name: "PayloadRequest", doc: "", fields: &[
Field { name: "commitment", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The entry that commits to it. Whoever wrote it finds the newest ones without." },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject that it was written under; only with tenant-wide credentials." },
Field { name: "with_key", number: 5, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Asks for the data key, too." },
] };
/// `PayloadResponse`.
pub static PAYLOAD_RESPONSE: Message = Message {
name: "PayloadResponse", doc: "", fields: &[
Field { name: "salt", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "content", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "data_key", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "What opens the payload in the archive, if it was asked for: as confidential as the content, and useful for as long." },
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
Field { name: "size", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "0: the newest co-signed size." },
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
Field { name: "changes", number: 2, kind: Kind::Message(&KEY_CHANGE), label: Label::Repeated, choice: None, doc: "In the order of the ledger." },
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
service: "Ledger", name: "Evaluate", path: "/assent.v1.Ledger/Evaluate", doc: "Decides one action; answers after the decision is durable on a quorum.",
input: &EVALUATE_REQUEST, output: &EVALUATE_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.EvaluateMany`.
pub static LEDGER_EVALUATE_MANY: Method = Method {
service: "Ledger", name: "EvaluateMany", path: "/assent.v1.Ledger/EvaluateMany", doc: "Decides several actions; answers in the order of the requests, each on its own merits.",
input: &EVALUATE_MANY_REQUEST, output: &EVALUATE_MANY_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.EvaluateStream`.
pub static LEDGER_EVALUATE_STREAM: Method = Method {
service: "Ledger", name: "EvaluateStream", path: "/assent.v1.Ledger/EvaluateStream", doc: "Decides actions as they come; answers in the order of the requests.",
input: &EVALUATE_REQUEST, output: &EVALUATE_RESULT, streams_in: true, streams_out: true };
/// `Ledger.Check`.
pub static LEDGER_CHECK: Method = Method {
service: "Ledger", name: "Check", path: "/assent.v1.Ledger/Check", doc: "What a call would come to now: nothing is recorded, and no token comes of it. Any node answers, as of its own size.",
input: &EVALUATE_REQUEST, output: &CHECK_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Status`.
pub static LEDGER_STATUS: Method = Method {
service: "Ledger", name: "Status", path: "/assent.v1.Ledger/Status", doc: "What became of a request id.",
input: &STATUS_REQUEST, output: &STATUS_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Entries`.
pub static LEDGER_ENTRIES: Method = Method {
service: "Ledger", name: "Entries", path: "/assent.v1.Ledger/Entries", doc: "Entries in order; a tenant's callers see their own and the system's, auditors of the ledger all.",
input: &ENTRIES_REQUEST, output: &ENTRY_RECORD, streams_in: false, streams_out: true };
/// `Ledger.Payload`.
pub static LEDGER_PAYLOAD: Method = Method {
service: "Ledger", name: "Payload", path: "/assent.v1.Ledger/Payload", doc: "One payload's bytes, decrypted: for the tenant's admins and auditors, the ledger's auditors, and whoever wrote it.",
input: &PAYLOAD_REQUEST, output: &PAYLOAD_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Checkpoint`.
pub static LEDGER_CHECKPOINT: Method = Method {
service: "Ledger", name: "Checkpoint", path: "/assent.v1.Ledger/Checkpoint", doc: "The newest co-signed checkpoint.",
input: &CHECKPOINT_REQUEST, output: &CHECKPOINT_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.InclusionProof`.
pub static LEDGER_INCLUSION_PROOF: Method = Method {
service: "Ledger", name: "InclusionProof", path: "/assent.v1.Ledger/InclusionProof", doc: "Proves that an entry is in the tree of a size.",
input: &INCLUSION_PROOF_REQUEST, output: &PROOF_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.ConsistencyProof`.
pub static LEDGER_CONSISTENCY_PROOF: Method = Method {
service: "Ledger", name: "ConsistencyProof", path: "/assent.v1.Ledger/ConsistencyProof", doc: "Proves that the tree of a size begins with the tree of a smaller one.",
input: &CONSISTENCY_PROOF_REQUEST, output: &PROOF_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Seals`.
pub static LEDGER_SEALS: Method = Method {
service: "Ledger", name: "Seals", path: "/assent.v1.Ledger/Seals", doc: "Seals, newest last.",
input: &SEALS_REQUEST, output: &SEALS_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.TokenKeys`.
pub static LEDGER_TOKEN_KEYS: Method = Method {
service: "Ledger", name: "TokenKeys", path: "/assent.v1.Ledger/TokenKeys", doc: "The keys that sign tokens now, as a JSON Web Key Set. Anybody may ask, without a credential.",
input: &TOKEN_KEYS_REQUEST, output: &TOKEN_KEYS_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger.Keyring`.
pub static LEDGER_KEYRING: Method = Method {
service: "Ledger", name: "Keyring", path: "/assent.v1.Ledger/Keyring", doc: "The genesis and every endorsement and retirement, each signed by the root key. The cost does not depend on the ledger's size.",
input: &KEYRING_REQUEST, output: &KEYRING_RESPONSE, streams_in: false, streams_out: false };
/// `Ledger`.
pub static LEDGER: Service = Service {
name: "Ledger", doc: "Deciding, reading and proving. Authentication: mutual TLS, and `authorization: Bearer <token>` naming tenant and role.\nA failed call carries in its metadata `assent-code` (a name from the table of errors) and `assent-write`: `refused` (nothing was recorded), `not-accepted` (nothing was recorded, try again) or `outcome-unknown` (retry with the same request id only).", methods: &[&LEDGER_EVALUATE, &LEDGER_EVALUATE_MANY, &LEDGER_EVALUATE_STREAM, &LEDGER_CHECK, &LEDGER_STATUS, &LEDGER_ENTRIES, &LEDGER_PAYLOAD, &LEDGER_CHECKPOINT, &LEDGER_INCLUSION_PROOF, &LEDGER_CONSISTENCY_PROOF, &LEDGER_SEALS, &LEDGER_TOKEN_KEYS, &LEDGER_KEYRING] };
/// `RedeemRequest`.
pub static REDEEM_REQUEST: Message = Message {
name: "RedeemRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the decision." },
Field { name: "request_hash", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Digest of what is about to run (docs/formats/entry.md); or `call`, from which the node computes it." },
Field { name: "call", number: 5, kind: Kind::Message(&EVALUATE_REQUEST), label: Label::Single, choice: None, doc: "What is about to run, as it was evaluated: environment, subject, tool, content_type, inputs, context.on_behalf_of." },
Field { name: "request_salt", number: 6, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The salt that came with the decision; 32 bytes." },
Field { name: "audience", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "Which executor it is; needed when the decision names one." },
] };
/// `CompleteRequest`.
pub static COMPLETE_REQUEST: Message = Message {
name: "CompleteRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the decision." },
Field { name: "status", number: 4, kind: Kind::Enumeration(&COMPLETION), label: Label::Single, choice: None, doc: "" },
Field { name: "duration_ms", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "" },
Field { name: "content_type", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: application/json." },
Field { name: "output", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "What the tool returned, exactly; empty when there is nothing." },
Field { name: "redacted", number: 8, kind: Kind::Bytes, label: Label::Optional, choice: None, doc: "The same as it may be shown; absent when nothing was redacted." },
Field { name: "taint", number: 9, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Labels of the output, besides those that the tool always has." },
Field { name: "fulfilled", number: 10, kind: Kind::Message(&FULFILLED_OBLIGATION), label: Label::Repeated, choice: None, doc: "Obligations that were fulfilled." },
Field { name: "usage", number: 11, kind: Kind::Message(&USAGE), label: Label::Single, choice: None, doc: "What it used; absent: what was set aside counts as used." },
] };
/// `SettleRequest`.
pub static SETTLE_REQUEST: Message = Message {
name: "SettleRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "decision_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "seq", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Position of the decision." },
Field { name: "status", number: 4, kind: Kind::Enumeration(&COMPLETION), label: Label::Single, choice: None, doc: "What has been found out: success or failure." },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "How, in words." },
] };
/// `FulfilledObligation`.
pub static FULFILLED_OBLIGATION: Message = Message {
name: "FulfilledObligation", doc: "", fields: &[
Field { name: "kind", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "proof", number: 2, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the proof, which the executor keeps." },
] };
/// `Completion`.
pub static COMPLETION: Enumeration = Enumeration {
name: "Completion", doc: "How an execution ended.", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "success", number: 1 },
Value { name: "failure", number: 2 },
Value { name: "unknown", number: 3 },
Value { name: "not-observed", number: 4 },
] };
/// `Execution.Redeem`.
pub static EXECUTION_REDEEM: Method = Method {
service: "Execution", name: "Redeem", path: "/assent.v1.Execution/Redeem", doc: "Asks to run what was allowed; of all that ask, at most one may. Act only when the verdict is allow.",
input: &REDEEM_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Execution.Complete`.
pub static EXECUTION_COMPLETE: Method = Method {
service: "Execution", name: "Complete", path: "/assent.v1.Execution/Complete", doc: "Reports what came of an execution.",
input: &COMPLETE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Execution.Settle`.
pub static EXECUTION_SETTLE: Method = Method {
service: "Execution", name: "Settle", path: "/assent.v1.Execution/Settle", doc: "Says what came of an execution whose executor does not know it, or cannot be asked any more. Tenant admins; kernel version 5.",
input: &SETTLE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Execution`.
pub static EXECUTION: Service = Service {
name: "Execution", doc: "Executors redeem a decision before they act, and say afterwards what came of it.", methods: &[&EXECUTION_REDEEM, &EXECUTION_COMPLETE, &EXECUTION_SETTLE] };
/// `MemoryAct`.
pub static MEMORY_ACT: Message = Message {
name: "MemoryAct", doc: "Who acts on which namespace.", fields: &[
Field { name: "environment", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "The environment whose bundle decides; memory of another one is apart." },
Field { name: "namespace", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted; only with tenant-wide credentials." },
Field { name: "run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: the subject's implicit run." },
Field { name: "trace_id", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `MemoryWriteRequest`.
pub static MEMORY_WRITE_REQUEST: Message = Message {
name: "MemoryWriteRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "act", number: 2, kind: Kind::Message(&MEMORY_ACT), label: Label::Single, choice: None, doc: "" },
Field { name: "key", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The entry's name; never text of the value." },
Field { name: "content_type", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: application/json." },
Field { name: "value", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The exact bytes of the value, or of a reference to it." },
Field { name: "external", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "The value lies elsewhere and the bytes are a reference." },
Field { name: "ttl_seconds", number: 7, kind: Kind::Uint64, label: Label::Optional, choice: None, doc: "Absent: as long as the namespace lets it." },
Field { name: "labels", number: 8, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Labels of the value, besides those of the run." },
Field { name: "classification", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "none, internal, confidential, secret; empty: none." },
] };
/// `MemoryReadRequest`.
pub static MEMORY_READ_REQUEST: Message = Message {
name: "MemoryReadRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "act", number: 2, kind: Kind::Message(&MEMORY_ACT), label: Label::Single, choice: None, doc: "" },
Field { name: "key", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The entry's name; or `query`." },
Field { name: "query", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "A query to an external store, byte for byte." },
Field { name: "content_type", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Of the query; empty: application/json." },
Field { name: "clearance", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The highest classification that this use admits; empty: the namespace's." },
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
Field { name: "labels", number: 2, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Labels of where it came from." },
Field { name: "classification", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "none, internal, confidential, secret; empty: none." },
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
Field { name: "justification", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; becomes a payload of the entry." },
] };
/// `Memory.Write`.
pub static MEMORY_WRITE: Method = Method {
service: "Memory", name: "Write", path: "/assent.v1.Memory/Write", doc: "Keeps a value, or a reference to one that lies elsewhere.",
input: &MEMORY_WRITE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Read`.
pub static MEMORY_READ: Method = Method {
service: "Memory", name: "Read", path: "/assent.v1.Memory/Read", doc: "Reads a value of the built-in store, or asks to query an external one, whose results need `Release`.",
input: &MEMORY_READ_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Forget`.
pub static MEMORY_FORGET: Method = Method {
service: "Memory", name: "Forget", path: "/assent.v1.Memory/Forget", doc: "Drops a value.",
input: &MEMORY_FORGET_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Release`.
pub static MEMORY_RELEASE: Method = Method {
service: "Memory", name: "Release", path: "/assent.v1.Memory/Release", doc: "Asks which of the items that an external query has found may be used.",
input: &MEMORY_RELEASE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory.Quarantine`.
pub static MEMORY_QUARANTINE: Method = Method {
service: "Memory", name: "Quarantine", path: "/assent.v1.Memory/Quarantine", doc: "Keeps an entry or an external item from being read, or lets it be read again.",
input: &MEMORY_QUARANTINE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Memory`.
pub static MEMORY: Service = Service {
name: "Memory", doc: "Each access is decided and recorded; reads taint the run.", methods: &[&MEMORY_WRITE, &MEMORY_READ, &MEMORY_FORGET, &MEMORY_RELEASE, &MEMORY_QUARANTINE] };
/// `RecordMessageRequest`.
pub static RECORD_MESSAGE_REQUEST: Message = Message {
name: "RecordMessageRequest", doc: "A message from one agent to another of its tenant (DARE's AgentMessageEnvelope).", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "schema_version", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "time", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "When it was written, as entries state times." },
Field { name: "run_id", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "trace_id", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "protocol", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "capabilities", number: 7, kind: Kind::String, label: Label::Repeated, choice: None, doc: "What the sender lets the recipient do." },
Field { name: "nonce", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Never used twice by the sender; at least 16 characters, drawn at random." },
Field { name: "expires_at", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "sender_instance", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "sender", number: 11, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "recipient", number: 12, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "recipient_run_id", number: 13, kind: Kind::String, label: Label::Single, choice: None, doc: "The run in which the recipient is to act on it." },
Field { name: "content_type", number: 14, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: application/json." },
Field { name: "payload", number: 15, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "payload_hash", number: 16, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "SHA-256 of the payload, as the sender has it." },
Field { name: "key_id", number: 17, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "signature", number: 18, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The sender's Ed25519 signature; 64 bytes." },
Field { name: "taint", number: 19, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Labels of what the message holds, besides those of the run." },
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
Field { name: "old_key_id", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "The key that ends." },
Field { name: "signature", number: 7, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The old key's signature over the rotation; 64 bytes." },
] };
/// `Messages.Record`.
pub static MESSAGES_RECORD: Method = Method {
service: "Messages", name: "Record", path: "/assent.v1.Messages/Record", doc: "Records a message before it is delivered. Deliver it only when the verdict is allow.",
input: &RECORD_MESSAGE_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Messages.RegisterKey`.
pub static MESSAGES_REGISTER_KEY: Method = Method {
service: "Messages", name: "RegisterKey", path: "/assent.v1.Messages/RegisterKey", doc: "Makes a key known with which a subject signs.",
input: &REGISTER_AGENT_KEY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Messages.RotateKey`.
pub static MESSAGES_ROTATE_KEY: Method = Method {
service: "Messages", name: "RotateKey", path: "/assent.v1.Messages/RotateKey", doc: "Puts a key in the place of another one, which vouches for it.",
input: &ROTATE_AGENT_KEY_REQUEST, output: &RULING_RESPONSE, streams_in: false, streams_out: false };
/// `Messages`.
pub static MESSAGES: Service = Service {
name: "Messages", doc: "Signed, versioned, nonce-protected, expiring messages; taint travels with them.", methods: &[&MESSAGES_RECORD, &MESSAGES_REGISTER_KEY, &MESSAGES_ROTATE_KEY] };
/// `RaftMessage`.
pub static RAFT_MESSAGE: Message = Message {
name: "RaftMessage", doc: "", fields: &[
Field { name: "body", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "clock_micros", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Of answers to calls: the answering node's clock, in microseconds since 1970; 0 from a node that does not say." },
Field { name: "declines_to_lead", number: 3, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Of answers to calls: the answering node must not lead, because it is fenced off or stopping." },
Field { name: "sick", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Of answers to calls: the answering node is sick, and should lead only if no other node can." },
Field { name: "dialing", number: 5, kind: Kind::Enumeration(&DIALING), label: Label::Single, choice: None, doc: "Of answers to calls: whether the answering node can dial its leader's client address." },
Field { name: "traced", number: 10, kind: Kind::Message(&TRACED_ENTRY), label: Label::Repeated, choice: None, doc: "Of log entries: those that belong to traces, for the receiver's own spans. Nothing else depends on it." },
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
Field { name: "target", number: 3, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "The node that the sender means to reach; another node refuses." },
Field { name: "body", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "" },
Field { name: "clock_micros", number: 5, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Of heartbeats: the ledger's time as the leader reckons it, in microseconds since 1970; 0 from a leader that does not say." },
Field { name: "acknowledged", number: 6, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Of heartbeats: the target has acknowledged the entry that the message builds on. A target that lacks it has lost data." },
Field { name: "dialing", number: 7, kind: Kind::Enumeration(&DIALING), label: Label::Single, choice: None, doc: "Of heartbeats: whether the leader can dial the target's client address." },
Field { name: "lacks_successor", number: 8, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Of heartbeats: the leader is sick and has no sound successor." },
] };
/// `SnapshotChunk`.
pub static SNAPSHOT_CHUNK: Message = Message {
name: "SnapshotChunk", doc: "", fields: &[
Field { name: "header", number: 1, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "In the first chunk only: the vote, the snapshot's meta data and the list of files, in Assent's own encoding." },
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
Field { name: "key_name", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Present when this node recomputed the same root: its signature line." },
Field { name: "signature_line", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "root", number: 3, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "The root that this node recomputed; differs from the request's when it contradicts." },
Field { name: "refusal", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Why it did not sign (behind, fenced, already signed another root), in words." },
] };
/// `StandingRequest`.
pub static STANDING_REQUEST: Message = Message {
name: "StandingRequest", doc: "", fields: &[
Field { name: "ledger", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
] };
/// `StandingResponse`.
pub static STANDING_RESPONSE: Message = Message {
name: "StandingResponse", doc: "", fields: &[
Field { name: "writes", number: 1, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Whether the node that answers leads and takes new entries." },
Field { name: "applied_index", number: 2, kind: Kind::Uint64, label: Label::Single, choice: None, doc: "Index of the last Raft entry that it has applied." },
Field { name: "reason", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Why it leads and takes no new entries, in words." },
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
Field { name: "leader", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The leader's address for other nodes; empty while it knows none." },
Field { name: "cosigner_key", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Public keys of its cosignatures and of its receipts." },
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
Field { name: "reason", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Why it is none yet, in words." },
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
service: "Peer", name: "Append", path: "/assent.v1.Peer/Append", doc: "AppendEntries as a stream: requests are pipelined, answers come in the order of the requests.",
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
service: "Peer", name: "Cosign", path: "/assent.v1.Peer/Cosign", doc: "Asks a node to co-sign a checkpoint that it has recomputed from its own store.",
input: &COSIGN_REQUEST, output: &COSIGN_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.Standing`.
pub static PEER_STANDING: Method = Method {
service: "Peer", name: "Standing", path: "/assent.v1.Peer/Standing", doc: "Asks the leader whether the ledger was compared with its anchors since its nodes started.",
input: &STANDING_REQUEST, output: &STANDING_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.Introduce`.
pub static PEER_INTRODUCE: Method = Method {
service: "Peer", name: "Introduce", path: "/assent.v1.Peer/Introduce", doc: "Asks a node of which only the address is known who it is, and whether it belongs to a cluster.",
input: &INTRODUCE_REQUEST, output: &INTRODUCE_RESPONSE, streams_in: false, streams_out: false };
/// `Peer.Join`.
pub static PEER_JOIN: Method = Method {
service: "Peer", name: "Join", path: "/assent.v1.Peer/Join", doc: "Asks the leader for a place in its cluster, again and again until the node that asks is a voter.",
input: &JOIN_REQUEST, output: &JOIN_RESPONSE, streams_in: false, streams_out: false };
/// `Peer`.
pub static PEER: Service = Service {
name: "Peer", doc: "", methods: &[&PEER_APPEND, &PEER_CALL, &PEER_SNAPSHOT, &PEER_COSIGN, &PEER_STANDING, &PEER_INTRODUCE, &PEER_JOIN] };
/// `SetRunModeRequest`.
pub static SET_RUN_MODE_REQUEST: Message = Message {
name: "SetRunModeRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "mode", number: 4, kind: Kind::Enumeration(&RUN_MODE), label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 5, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; becomes a payload of the entry." },
] };
/// `ReleaseQuarantineRequest`.
pub static RELEASE_QUARANTINE_REQUEST: Message = Message {
name: "ReleaseQuarantineRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tenant", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "justification", number: 4, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "Why, in words; becomes a payload of the entry." },
] };
/// `AttachTaintRequest`.
pub static ATTACH_TAINT_REQUEST: Message = Message {
name: "AttachTaintRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted; only with tenant-wide credentials of agents." },
Field { name: "labels", number: 4, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "At least one." },
] };
/// `RecordStepRequest`.
pub static RECORD_STEP_REQUEST: Message = Message {
name: "RecordStepRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "run_id", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "From kernel version 12 on, a run that does not exist is opened, and empty means the principal's implicit run." },
Field { name: "subject", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "Asserted; only with tenant-wide credentials." },
Field { name: "kind", number: 4, kind: Kind::Enumeration(&STEP_KIND), label: Label::Single, choice: None, doc: "" },
Field { name: "source", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "What made it, such as a model or a collection: a name." },
Field { name: "labels", number: 6, kind: Kind::Message(&TAINT_LABEL), label: Label::Repeated, choice: None, doc: "Labels that it brings into the run." },
Field { name: "content_type", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: application/json." },
Field { name: "content", number: 8, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "What came of it, byte for byte; becomes a payload of the entry." },
] };
/// `RunMode`.
pub static RUN_MODE: Enumeration = Enumeration {
name: "RunMode", doc: "What a run may still do.", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "normal", number: 1 },
Value { name: "restricted", number: 2 },
Value { name: "quarantined", number: 3 },
] };
/// `StepKind`.
pub static STEP_KIND: Enumeration = Enumeration {
name: "StepKind", doc: "What a step was.", values: &[
Value { name: "unspecified", number: 0 },
Value { name: "retrieval", number: 1 },
Value { name: "model-output", number: 2 },
Value { name: "final-output", number: 3 },
] };
/// `Runs.SetMode`.
pub static RUNS_SET_MODE: Method = Method {
service: "Runs", name: "SetMode", path: "/assent.v1.Runs/SetMode", doc: "Makes a run do less, or lets a restricted one go on; a quarantined one is let go by `Release` only. The tenant's admin.",
input: &SET_RUN_MODE_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs.Release`.
pub static RUNS_RELEASE: Method = Method {
service: "Runs", name: "Release", path: "/assent.v1.Runs/Release", doc: "Lets a quarantined run go on. An approver or the tenant's admin, who neither acts in the run nor answers for who does.",
input: &RELEASE_QUARANTINE_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs.AttachTaint`.
pub static RUNS_ATTACH_TAINT: Method = Method {
service: "Runs", name: "AttachTaint", path: "/assent.v1.Runs/AttachTaint", doc: "Attaches taint to an open run, where data of known origin enters it. Its agent or the tenant's admin; nothing takes taint away.",
input: &ATTACH_TAINT_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs.RecordStep`.
pub static RUNS_RECORD_STEP: Method = Method {
service: "Runs", name: "RecordStep", path: "/assent.v1.Runs/RecordStep", doc: "Records what an open run did besides calls, so that it can be replayed. Its agent.",
input: &RECORD_STEP_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Runs`.
pub static RUNS: Service = Service {
name: "Runs", doc: "A run's mode, its taint, and the steps in it that are no calls.", methods: &[&RUNS_SET_MODE, &RUNS_RELEASE, &RUNS_ATTACH_TAINT, &RUNS_RECORD_STEP] };
/// `ReportSignalRequest`.
pub static REPORT_SIGNAL_REQUEST: Message = Message {
name: "ReportSignalRequest", doc: "", fields: &[
Field { name: "request_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "scope", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "What it is about: tenant, subject or run." },
Field { name: "name", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The subject or the run; empty for the tenant." },
Field { name: "risk_milli", number: 4, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "How risky it is, 0 to 1000 thousandths." },
Field { name: "queue_depth", number: 5, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "How much waits to be done." },
Field { name: "budget_use_milli", number: 6, kind: Kind::Uint32, label: Label::Optional, choice: None, doc: "How much of a budget is used, in thousandths; more than 1000 when it was exceeded." },
Field { name: "valid_seconds", number: 7, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "For how long this holds, in seconds; at most a day." },
] };
/// `Signals.Report`.
pub static SIGNALS_REPORT: Method = Method {
service: "Signals", name: "Report", path: "/assent.v1.Signals/Report", doc: "Reports signals for a time. A reporter, and never about itself or an agent of its own; what a report does not name stays as it was.",
input: &REPORT_SIGNAL_REQUEST, output: &COMMAND_RESPONSE, streams_in: false, streams_out: false };
/// `Signals`.
pub static SIGNALS: Service = Service {
name: "Signals", doc: "Signals: what a run, a subject or the whole tenant is like just now; the bundle's orchestration rules say what follows.", methods: &[&SIGNALS_REPORT] };
/// `ListRequest`.
pub static LIST_REQUEST: Message = Message {
name: "ListRequest", doc: "", fields: &[
Field { name: "tenant", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "Empty: the caller's own." },
Field { name: "after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Only names after this one: the last of the page before." },
Field { name: "limit", number: 3, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "0: 100; at most 1000." },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "Only of this subject: of runs, approvals and leases." },
Field { name: "status", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "Only in this state: modes of runs, statuses of approvals." },
] };
/// `RunsResponse`.
pub static RUNS_RESPONSE: Message = Message {
name: "RunsResponse", doc: "", fields: &[
Field { name: "runs", number: 1, kind: Kind::Message(&RUN_INFO), label: Label::Repeated, choice: None, doc: "" },
Field { name: "next_after", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "Where the next page begins; empty when this is the last." },
] };
/// `RunInfo`.
pub static RUN_INFO: Message = Message {
name: "RunInfo", doc: "", fields: &[
Field { name: "run_id", number: 1, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "subject", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "mode", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "normal, restricted, quarantined, closed" },
Field { name: "implicit", number: 4, kind: Kind::Bool, label: Label::Single, choice: None, doc: "Opened because a call named none." },
Field { name: "opened", number: 5, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "counters", number: 6, kind: Kind::Message(&COUNTER), label: Label::Repeated, choice: None, doc: "" },
Field { name: "taint", number: 7, kind: Kind::Message(&TAINT_COUNT), label: Label::Repeated, choice: None, doc: "" },
Field { name: "open_intents", number: 8, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "Executions that were started and not completed." },
Field { name: "generation", number: 9, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "How many runs, messages or delegations lie between a person and this run." },
Field { name: "shadow_mode", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "The mode that it would be in if everything were enforced." },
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
Field { name: "status", number: 2, kind: Kind::String, label: Label::Single, choice: None, doc: "pending, and what it can come to." },
Field { name: "decision_id", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "The decision that waits for it." },
Field { name: "subject", number: 4, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "on_behalf_of", number: 5, kind: Kind::String, label: Label::Repeated, choice: None, doc: "" },
Field { name: "run_id", number: 6, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "environment", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "tool", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "roles", number: 9, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Roles of which each must be held by one of those who agree; none: any approver." },
Field { name: "required", number: 10, kind: Kind::Uint32, label: Label::Single, choice: None, doc: "How many have to agree." },
Field { name: "fields", number: 11, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Arguments that an approver may change; none: any." },
Field { name: "expires", number: 12, kind: Kind::String, label: Label::Single, choice: None, doc: "" },
Field { name: "agreed", number: 13, kind: Kind::String, label: Label::Repeated, choice: None, doc: "Who has agreed so far." },
Field { name: "conditions", number: 14, kind: Kind::String, label: Label::Repeated, choice: None, doc: "" },
Field { name: "inputs", number: 15, kind: Kind::Bytes, label: Label::Single, choice: None, doc: "While it waits: the arguments that are to run. For approvers, admins and auditors." },
Field { name: "successor", number: 16, kind: Kind::String, label: Label::Single, choice: None, doc: "The approval that the call waits for instead, since the policy has changed." },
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
Field { name: "parent", number: 10, kind: Kind::String, label: Label::Single, choice: None, doc: "The lease that it was passed on from." },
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
Field { name: "status", number: 7, kind: Kind::String, label: Label::Single, choice: None, doc: "waiting: not redeemed; redeemed: running, or no outcome was reported; void: outstanding when the ledger was restored, so it can no longer be redeemed." },
Field { name: "expires", number: 8, kind: Kind::String, label: Label::Single, choice: None, doc: "Until when it can be redeemed." },
Field { name: "redeemer", number: 9, kind: Kind::String, label: Label::Single, choice: None, doc: "The credential that redeemed it." },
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
Field { name: "expires", number: 3, kind: Kind::String, label: Label::Single, choice: None, doc: "From when on it says nothing any more." },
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
] };
/// `State.Runs`.
pub static STATE_RUNS: Method = Method {
service: "State", name: "Runs", path: "/assent.v1.State/Runs", doc: "Runs with their modes, counters and taint.",
input: &LIST_REQUEST, output: &RUNS_RESPONSE, streams_in: false, streams_out: false };
/// `State.ActiveBundles`.
pub static STATE_ACTIVE_BUNDLES: Method = Method {
service: "State", name: "ActiveBundles", path: "/assent.v1.State/ActiveBundles", doc: "Which bundle decides in which environment.",
input: &LIST_REQUEST, output: &ACTIVE_BUNDLES_RESPONSE, streams_in: false, streams_out: false };
/// `State.Approvals`.
pub static STATE_APPROVALS: Method = Method {
service: "State", name: "Approvals", path: "/assent.v1.State/Approvals", doc: "Approvals that were asked for; pending ones with status `pending`.",
input: &LIST_REQUEST, output: &APPROVALS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Leases`.
pub static STATE_LEASES: Method = Method {
service: "State", name: "Leases", path: "/assent.v1.State/Leases", doc: "Capabilities that were granted or passed on for a time.",
input: &LIST_REQUEST, output: &LEASES_RESPONSE, streams_in: false, streams_out: false };
/// `State.Intents`.
pub static STATE_INTENTS: Method = Method {
service: "State", name: "Intents", path: "/assent.v1.State/Intents", doc: "Decisions that wait to be redeemed, and executions without an outcome. Their status is `waiting`, `redeemed` or `void`.",
input: &LIST_REQUEST, output: &INTENTS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Principals`.
pub static STATE_PRINCIPALS: Method = Method {
service: "State", name: "Principals", path: "/assent.v1.State/Principals", doc: "Principals, and whether they are disabled.",
input: &LIST_REQUEST, output: &PRINCIPALS_RESPONSE, streams_in: false, streams_out: false };
/// `State.KillSwitches`.
pub static STATE_KILL_SWITCHES: Method = Method {
service: "State", name: "KillSwitches", path: "/assent.v1.State/KillSwitches", doc: "Kill switches that were ever set.",
input: &LIST_REQUEST, output: &KILL_SWITCHES_RESPONSE, streams_in: false, streams_out: false };
/// `State.Signals`.
pub static STATE_SIGNALS: Method = Method {
service: "State", name: "Signals", path: "/assent.v1.State/Signals", doc: "Signals that were reported and still hold.",
input: &LIST_REQUEST, output: &SIGNALS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Tenants`.
pub static STATE_TENANTS: Method = Method {
service: "State", name: "Tenants", path: "/assent.v1.State/Tenants", doc: "Tenants and their settings. Operators and auditors of the ledger see all of them, other callers only their own.",
input: &LIST_REQUEST, output: &TENANTS_RESPONSE, streams_in: false, streams_out: false };
/// `State.Credentials`.
pub static STATE_CREDENTIALS: Method = Method {
service: "State", name: "Credentials", path: "/assent.v1.State/Credentials", doc: "A tenant's credentials, without tokens or their hashes. Their status is `active` or `revoked`. For operators, tenant admins and auditors.",
input: &LIST_REQUEST, output: &CREDENTIALS_RESPONSE, streams_in: false, streams_out: false };
/// `State`.
pub static STATE: Service = Service {
name: "State", doc: "Lists of what holds now, in the order of names, in pages. A tenant's callers see their own; auditors and operators of the ledger any.", methods: &[&STATE_RUNS, &STATE_ACTIVE_BUNDLES, &STATE_APPROVALS, &STATE_LEASES, &STATE_INTENTS, &STATE_PRINCIPALS, &STATE_KILL_SWITCHES, &STATE_SIGNALS, &STATE_TENANTS, &STATE_CREDENTIALS] };
/// Every service.
pub static SERVICES: &[&Service] = &[&ADMIN, &APPROVALS, &ARCHIVE, &CAPABILITIES, &CLUSTER, &CONTROL, &LEDGER, &EXECUTION, &MEMORY, &MESSAGES, &PEER, &RUNS, &SIGNALS, &STATE];
