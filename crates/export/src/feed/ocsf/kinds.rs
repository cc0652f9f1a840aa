//! The table of entry types: each one's activity, usual severity, summary and target.

use Severity::{High, Informational, Low, Medium};
use assent_calls::kind;

/// OCSF's `activity_id` and `activity_name`.
type Activity = (u32, &'static str);

const CREATE: Activity = (1, "Create");
pub const READ: Activity = (2, "Read");
const UPDATE: Activity = (3, "Update");
pub const DELETE: Activity = (4, "Delete");
/// The id of every other activity.
const OTHER: u32 = 99;

/// OCSF's `severity_id`; the variants' names are its captions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    Informational = 1,
    Low = 2,
    Medium = 3,
    High = 4,
}

/// The type of an entry's target, and the JSON pointer to its name in the body.
type Resource = (&'static str, &'static str);

/// The mapping of an entry type.
pub struct Kind {
    pub activity: Activity,
    pub severity: Severity,
    pub summary: &'static str,
    pub resource: Resource,
}

impl Kind {
    /// The mapping of a type. A type of a newer release gets a generic one.
    pub fn of(name: &str) -> Kind {
        let unknown = ("", (OTHER, "Other"), Informational, "Entry recorded", NONE);
        let (_, activity, severity, summary, resource) = KINDS.iter().find(|row| row.0 == name).unwrap_or(&unknown);
        Kind { activity: *activity, severity: *severity, summary, resource: *resource }
    }
}

/// No target: the empty pointer selects the whole body, which is not a string.
const NONE: Resource = ("", "");

#[rustfmt::skip]
const KINDS: &[(&str, Activity, Severity, &str, Resource)] = &[
    (kind::DECISION, (OTHER, "Evaluate"), Informational, "Tool call decided", ("tool", "/tool")),
    (kind::REDEMPTION, (OTHER, "Redeem"), Informational, "Decision presented for execution", ("tool", "/tool")),
    (kind::OUTCOME, (OTHER, "Complete"), Informational, "Tool call outcome reported", ("tool", "/tool")),
    (kind::VOTE, (OTHER, "Vote"), Informational, "Approver voted", ("tool", "/tool")),
    (kind::MEMORY_ACCESS, UPDATE, Informational, "Memory accessed", ("memory namespace", "/namespace")),
    (kind::AGENT_MESSAGE, (OTHER, "Send"), Informational, "Agent message checked", ("principal", "/recipient")),
    (kind::TOKEN_EXPIRED, DELETE, Informational, "Unredeemed decisions expired", NONE),
    (kind::APPROVAL_REQUESTED, CREATE, Informational, "Approval requested", ("tool", "/tool")),
    (kind::APPROVAL_ANSWERED, UPDATE, Informational, "Approver's question answered", ("approval", "/approval")),
    (kind::APPROVAL_EXPIRED, DELETE, Low, "Approval expired", ("approval", "/approval")),
    (kind::APPROVAL_VOID, DELETE, Low, "Approval invalidated", ("approval", "/approval")),
    (kind::APPROVAL_SIGNED, (OTHER, "Sign"), Informational, "Vote signed", ("approval", "/approval")),
    (kind::SIGNERS_REQUESTED, CREATE, Low, "Approver key requested", ("principal", "/key/subject")),
    (kind::SIGNERS_CHANGED, UPDATE, Medium, "Approver keys changed or policy change authorized", ("principal", "/key/subject")),
    (kind::SIGNERS_DEMAND, UPDATE, Medium, "Demand for signed votes changed", ("environment", "/environment")),
    (kind::CAPABILITY_GRANTED, CREATE, Low, "Capability requested", ("tool class", "/class")),
    (kind::CAPABILITY_DELEGATED, CREATE, Low, "Capability delegation requested", ("tool class", "/class")),
    (kind::CAPABILITY_REVOKED, DELETE, Low, "Capability revoked", ("lease", "/lease")),
    (kind::CAPABILITY_EXPIRED, DELETE, Informational, "Capability expired", ("lease", "/lease")),
    (kind::RUN_OPENED, CREATE, Informational, "Run opened", ("principal", "/subject")),
    (kind::RUN_CLOSED, DELETE, Informational, "Run closed", ("principal", "/subject")),
    (kind::RUN_MODE, UPDATE, Low, "Run mode changed", ("principal", "/subject")),
    (kind::RUN_TAINT, UPDATE, Informational, "Run tainted", ("principal", "/subject")),
    (kind::RUN_STEP, CREATE, Informational, "Run step recorded", ("principal", "/subject")),
    (kind::SIGNAL_REPORTED, CREATE, Informational, "Signal reported", ("signal target", "/name")),
    (kind::ORCHESTRATION_ADJUSTED, UPDATE, Low, "Restrictions adjusted", ("principal", "/subject")),
    (kind::AGENT_KEY_REGISTERED, CREATE, Low, "Agent key registered", ("principal", "/subject")),
    (kind::AGENT_KEY_ROTATED, UPDATE, Low, "Agent key rotated", ("principal", "/subject")),
    (kind::TENANT_CREATED, CREATE, Low, "Tenant created", ("tenant", "/tenant")),
    (kind::TENANT_CONFIGURED, UPDATE, Medium, "Tenant configured", NONE),
    (kind::TENANT_DISABLED, UPDATE, Medium, "Tenant disabled or enabled", NONE),
    (kind::QUOTA_SET, UPDATE, Medium, "Quotas changed", NONE),
    (kind::QUOTA_EXCEEDED, (OTHER, "Refuse"), Low, "Requests refused by quotas", NONE),
    (kind::REQUESTS_REFUSED, (OTHER, "Refuse"), Medium, "Requests refused", ("credential", "/credential")),
    (kind::APPLICATION_EVENT, (OTHER, "Record"), Informational, "Application event recorded", ("application target", "/target")),
    (kind::RETENTION_SET, UPDATE, Medium, "Retention changed", NONE),
    (kind::RETENTION_CONFIGURED, UPDATE, Medium, "Retention opt-ins changed", NONE),
    (kind::RETENTION_ENDED, DELETE, Low, "Retention ended", NONE),
    (kind::HOLD_PLACED, CREATE, Medium, "Legal hold placed", ("legal hold", "/name")),
    (kind::HOLD_RELEASED, DELETE, Medium, "Legal hold released", ("legal hold", "/name")),
    (kind::TENANT_OFFBOARDED, DELETE, High, "Tenant off-boarded", NONE),
    (kind::TENANT_SWEPT, DELETE, Informational, "Off-boarded tenant's state removed", NONE),
    (kind::PRINCIPAL_REGISTERED, CREATE, Low, "Principal registered", ("principal", "/subject")),
    (kind::PRINCIPAL_DISABLED, UPDATE, Low, "Principal disabled", ("principal", "/subject")),
    (kind::PRINCIPAL_ENABLED, UPDATE, Low, "Principal enabled", ("principal", "/subject")),
    (kind::PRINCIPAL_OWNER_SET, UPDATE, Medium, "Owner changed", ("principal", "/subject")),
    (kind::PERSON_LINKED, UPDATE, Medium, "Subjects linked as one person", ("principal", "/subject")),
    (kind::PERSON_ROLES_ENDED, UPDATE, Low, "Roles ended by the issuer", ("principal", "/subject")),
    (kind::PERSON_UNLINKED, UPDATE, Medium, "Subject unlinked from its person", ("principal", "/subject")),
    (kind::PERSON_NAMED, UPDATE, Informational, "Display name set", ("principal", "/subject")),
    (kind::CREDENTIAL_REGISTERED, CREATE, Medium, "Credential registered", ("credential", "/name")),
    (kind::CREDENTIAL_REVOKED, DELETE, Low, "Credential revoked", ("credential", "/name")),
    (kind::CREDENTIAL_EXCHANGED, CREATE, Informational, "Token exchanged for a credential", ("principal", "/subject")),
    (kind::CREDENTIAL_EXPIRY_SET, UPDATE, Low, "Credential expiry set", ("credential", "/name")),
    (kind::ISSUER_SET, UPDATE, Medium, "Issuer trusted", ("issuer", "/name")),
    (kind::ISSUER_REMOVED, DELETE, Low, "Issuer removed", ("issuer", "/name")),
    (kind::KILL_SWITCH_SET, UPDATE, Medium, "Kill switch set", ("kill switch target", "/name")),
    (kind::BUNDLE_OFFERED, CREATE, Informational, "Policy uploaded", ("policy bundle", "/bundle")),
    (kind::BUNDLE_ACTIVATED, UPDATE, Medium, "Policy activated", ("environment", "/environment")),
    (kind::BUNDLE_RUNTIME, UPDATE, Medium, "Runtime rules changed", ("environment", "/environment")),
    (kind::PAYLOAD_ERASED, DELETE, Medium, "Payload erased", ("payload", "/commitment")),
    (kind::PAYLOAD_READ, READ, Informational, "Payloads read", ("credential", "/reader")),
    (kind::LEDGER_CREATED, CREATE, Informational, "Ledger created", ("ledger", "/origin")),
    (kind::LEDGER_RESTORED, UPDATE, High, "Ledger restored from a copy", NONE),
    (kind::ENTRIES_LOST, UPDATE, High, "Entries lost by a restore", NONE),
    (kind::OPERATOR_RECOVERED, CREATE, High, "Operator credential recovered", ("credential", "/name")),
    (kind::KEY_ENDORSED, CREATE, Medium, "Key endorsed", ("key", "/key_name")),
    (kind::KEY_RETIRED, DELETE, Medium, "Key retired", ("key", "/key_name")),
    (kind::KERNEL_ACTIVATED, UPDATE, Low, "Kernel version activated", NONE),
    (kind::STORAGE_CHECKED, READ, Informational, "Archive locks tested", ("storage", "/storage")),
    (kind::BASE_MARKED, CREATE, Informational, "Base marked", NONE),
    (kind::SPAN_SEALED, CREATE, Informational, "Span sealed", NONE),
    (kind::SPAN_COSIGNED, UPDATE, Informational, "Span cosigned", NONE),
    (kind::SPAN_ANCHORED, UPDATE, Informational, "Span anchored", ("storage", "/sink_uri")),
    (kind::EXPIRY_SWEPT, DELETE, Informational, "Expired state removed", NONE),
];
