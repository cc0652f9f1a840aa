//! The table of entry types: each one's activity, usual severity, summary and target.

use Activity::{Create, Delete, Other, Read, Update};
use Severity::{High, Informational, Low, Medium};
use assent_calls::kind;

/// OCSF's `activity_id`.
#[derive(Debug, Clone, Copy)]
pub enum Activity {
    Create,
    Read,
    Update,
    Delete,
    Other(&'static str),
}

impl Activity {
    /// The values of `activity_id` and `activity_name`.
    pub const fn id_and_name(self) -> (u32, &'static str) {
        match self {
            Create => (1, "Create"),
            Read => (2, "Read"),
            Update => (3, "Update"),
            Delete => (4, "Delete"),
            Other(name) => (99, name),
        }
    }
}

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
        let unknown = ("", Other("Other"), Informational, "Entry recorded", NONE);
        let (_, activity, severity, summary, resource) = KINDS.iter().find(|row| row.0 == name).unwrap_or(&unknown);
        Kind { activity: *activity, severity: *severity, summary, resource: *resource }
    }
}

/// No target: the empty pointer selects the whole body, which is not a string.
const NONE: Resource = ("", "");

#[rustfmt::skip]
const KINDS: &[(&str, Activity, Severity, &str, Resource)] = &[
    (kind::DECISION, Other("Evaluate"), Informational, "Tool call decided", ("tool", "/tool")),
    (kind::REDEMPTION, Other("Redeem"), Informational, "Decision presented for execution", ("tool", "/tool")),
    (kind::OUTCOME, Other("Complete"), Informational, "Tool call outcome reported", ("tool", "/tool")),
    (kind::VOTE, Other("Vote"), Informational, "Approver voted", ("tool", "/tool")),
    (kind::MEMORY_ACCESS, Update, Informational, "Memory accessed", ("memory namespace", "/namespace")),
    (kind::AGENT_MESSAGE, Other("Send"), Informational, "Agent message checked", ("principal", "/recipient")),
    (kind::TOKEN_EXPIRED, Delete, Informational, "Unredeemed decisions expired", NONE),
    (kind::APPROVAL_REQUESTED, Create, Informational, "Approval requested", ("tool", "/tool")),
    (kind::APPROVAL_ANSWERED, Update, Informational, "Approver's question answered", ("approval", "/approval")),
    (kind::APPROVAL_EXPIRED, Delete, Low, "Approval expired", ("approval", "/approval")),
    (kind::APPROVAL_VOID, Delete, Low, "Approval invalidated", ("approval", "/approval")),
    (kind::APPROVAL_SIGNED, Other("Sign"), Informational, "Vote signed", ("approval", "/approval")),
    (kind::SIGNERS_REQUESTED, Create, Low, "Approver key requested", ("principal", "/key/subject")),
    (kind::SIGNERS_CHANGED, Update, Medium, "Approver keys changed or policy change authorized", ("principal", "/key/subject")),
    (kind::SIGNERS_DEMAND, Update, Medium, "Demand for signed votes changed", ("environment", "/environment")),
    (kind::CAPABILITY_GRANTED, Create, Low, "Capability requested", ("tool class", "/class")),
    (kind::CAPABILITY_DELEGATED, Create, Low, "Capability delegation requested", ("tool class", "/class")),
    (kind::CAPABILITY_REVOKED, Delete, Low, "Capability revoked", ("lease", "/lease")),
    (kind::CAPABILITY_EXPIRED, Delete, Informational, "Capability expired", ("lease", "/lease")),
    (kind::RUN_OPENED, Create, Informational, "Run opened", ("principal", "/subject")),
    (kind::RUN_CLOSED, Delete, Informational, "Run closed", ("principal", "/subject")),
    (kind::RUN_MODE, Update, Low, "Run mode changed", ("principal", "/subject")),
    (kind::RUN_TAINT, Update, Informational, "Run tainted", ("principal", "/subject")),
    (kind::RUN_STEP, Create, Informational, "Run step recorded", ("principal", "/subject")),
    (kind::SIGNAL_REPORTED, Create, Informational, "Signal reported", ("signal target", "/name")),
    (kind::ORCHESTRATION_ADJUSTED, Update, Low, "Restrictions adjusted", ("principal", "/subject")),
    (kind::AGENT_KEY_REGISTERED, Create, Low, "Agent key registered", ("principal", "/subject")),
    (kind::AGENT_KEY_ROTATED, Update, Low, "Agent key rotated", ("principal", "/subject")),
    (kind::TENANT_CREATED, Create, Low, "Tenant created", ("tenant", "/tenant")),
    (kind::TENANT_CONFIGURED, Update, Medium, "Tenant configured", NONE),
    (kind::TENANT_DISABLED, Update, Medium, "Tenant disabled or enabled", NONE),
    (kind::RETENTION_SET, Update, Medium, "Retention changed", NONE),
    (kind::RETENTION_CONFIGURED, Update, Medium, "Retention opt-ins changed", NONE),
    (kind::RETENTION_ENDED, Delete, Low, "Retention ended", NONE),
    (kind::HOLD_PLACED, Create, Medium, "Legal hold placed", ("legal hold", "/name")),
    (kind::HOLD_RELEASED, Delete, Medium, "Legal hold released", ("legal hold", "/name")),
    (kind::TENANT_OFFBOARDED, Delete, High, "Tenant off-boarded", NONE),
    (kind::TENANT_SWEPT, Delete, Informational, "Off-boarded tenant's state removed", NONE),
    (kind::PRINCIPAL_REGISTERED, Create, Low, "Principal registered", ("principal", "/subject")),
    (kind::PRINCIPAL_DISABLED, Update, Low, "Principal disabled", ("principal", "/subject")),
    (kind::PRINCIPAL_ENABLED, Update, Low, "Principal enabled", ("principal", "/subject")),
    (kind::CREDENTIAL_REGISTERED, Create, Medium, "Credential registered", ("credential", "/name")),
    (kind::CREDENTIAL_REVOKED, Delete, Low, "Credential revoked", ("credential", "/name")),
    (kind::CREDENTIAL_EXCHANGED, Create, Informational, "Token exchanged for a credential", ("principal", "/subject")),
    (kind::CREDENTIAL_EXPIRY_SET, Update, Low, "Credential expiry set", ("credential", "/name")),
    (kind::ISSUER_SET, Update, Medium, "Issuer trusted", ("issuer", "/name")),
    (kind::ISSUER_REMOVED, Delete, Low, "Issuer removed", ("issuer", "/name")),
    (kind::KILL_SWITCH_SET, Update, Medium, "Kill switch set", ("kill switch target", "/name")),
    (kind::BUNDLE_OFFERED, Create, Informational, "Policy uploaded", ("policy bundle", "/bundle")),
    (kind::BUNDLE_ACTIVATED, Update, Medium, "Policy activated", ("environment", "/environment")),
    (kind::BUNDLE_RUNTIME, Update, Medium, "Runtime rules changed", ("environment", "/environment")),
    (kind::PAYLOAD_ERASED, Delete, Medium, "Payload erased", ("payload", "/commitment")),
    (kind::PAYLOAD_READ, Read, Informational, "Payloads read", ("credential", "/reader")),
    (kind::LEDGER_CREATED, Create, Informational, "Ledger created", ("ledger", "/origin")),
    (kind::LEDGER_RESTORED, Update, High, "Ledger restored from a copy", NONE),
    (kind::OPERATOR_RECOVERED, Create, High, "Operator credential recovered", ("credential", "/name")),
    (kind::KEY_ENDORSED, Create, Medium, "Key endorsed", ("key", "/key_name")),
    (kind::KEY_RETIRED, Delete, Medium, "Key retired", ("key", "/key_name")),
    (kind::KERNEL_ACTIVATED, Update, Low, "Kernel version activated", NONE),
    (kind::STORAGE_CHECKED, Read, Informational, "Archive locks tested", ("storage", "/storage")),
    (kind::BASE_MARKED, Create, Informational, "Base marked", NONE),
    (kind::SPAN_SEALED, Create, Informational, "Span sealed", NONE),
    (kind::SPAN_COSIGNED, Update, Informational, "Span cosigned", NONE),
    (kind::SPAN_ANCHORED, Update, Informational, "Span anchored", ("storage", "/sink_uri")),
    (kind::EXPIRY_SWEPT, Delete, Informational, "Expired state removed", NONE),
];
