//! The table of entry types: each one's activity, usual severity, summary and target.

use Activity::{Create, Delete, Other, Read, Update};
use Severity::{High, Informational, Low, Medium};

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

/// The entry types of this release.
pub fn known_types() -> impl Iterator<Item = &'static str> {
    KINDS.iter().map(|row| row.0)
}

/// No target: the empty pointer selects the whole body, which is not a string.
const NONE: Resource = ("", "");

#[rustfmt::skip]
const KINDS: &[(&str, Activity, Severity, &str, Resource)] = &[
    ("dare.policy.decision", Other("Evaluate"), Informational, "Tool call decided", ("tool", "/tool")),
    ("dare.tool.request", Other("Redeem"), Informational, "Decision presented for execution", ("tool", "/tool")),
    ("dare.tool.response", Other("Complete"), Informational, "Tool call outcome reported", ("tool", "/tool")),
    ("dare.hitl.decision", Other("Vote"), Informational, "Approver voted", ("tool", "/tool")),
    ("dare.memory.access", Update, Informational, "Memory accessed", ("memory namespace", "/namespace")),
    ("dare.agent.message", Other("Send"), Informational, "Agent message checked", ("principal", "/recipient")),
    ("assent.token.expired", Delete, Informational, "Unredeemed decisions expired", NONE),
    ("assent.approval.requested", Create, Informational, "Approval requested", ("tool", "/tool")),
    ("assent.approval.expired", Delete, Low, "Approval expired", ("approval", "/approval")),
    ("assent.approval.void", Delete, Low, "Approval invalidated", ("approval", "/approval")),
    ("assent.approval.signed", Other("Sign"), Informational, "Vote signed", ("approval", "/approval")),
    ("assent.signers.requested", Create, Low, "Approver key requested", ("principal", "/key/subject")),
    ("assent.signers.changed", Update, Medium, "Approver keys changed or policy change authorized", ("principal", "/key/subject")),
    ("assent.signers.demand", Update, Medium, "Demand for signed votes changed", ("environment", "/environment")),
    ("assent.capability.granted", Create, Low, "Capability requested", ("tool class", "/class")),
    ("assent.capability.delegated", Create, Low, "Capability delegation requested", ("tool class", "/class")),
    ("assent.capability.revoked", Delete, Low, "Capability revoked", ("lease", "/lease")),
    ("assent.capability.expired", Delete, Informational, "Capability expired", ("lease", "/lease")),
    ("assent.run.opened", Create, Informational, "Run opened", ("principal", "/subject")),
    ("assent.run.closed", Delete, Informational, "Run closed", ("principal", "/subject")),
    ("assent.run.mode", Update, Low, "Run mode changed", ("principal", "/subject")),
    ("assent.run.taint", Update, Informational, "Run tainted", ("principal", "/subject")),
    ("assent.run.step", Create, Informational, "Run step recorded", ("principal", "/subject")),
    ("assent.signal.reported", Create, Informational, "Signal reported", ("signal target", "/name")),
    ("assent.orchestration.adjusted", Update, Low, "Restrictions adjusted", ("principal", "/subject")),
    ("assent.agent-key.registered", Create, Low, "Agent key registered", ("principal", "/subject")),
    ("assent.agent-key.rotated", Update, Low, "Agent key rotated", ("principal", "/subject")),
    ("assent.tenant.created", Create, Low, "Tenant created", ("tenant", "/tenant")),
    ("assent.tenant.configured", Update, Medium, "Tenant configured", NONE),
    ("assent.tenant.disabled", Update, Medium, "Tenant disabled or enabled", NONE),
    ("assent.retention.set", Update, Medium, "Retention changed", NONE),
    ("assent.retention.configured", Update, Medium, "Retention opt-ins changed", NONE),
    ("assent.retention.ended", Delete, Low, "Retention ended", NONE),
    ("assent.hold.placed", Create, Medium, "Legal hold placed", ("legal hold", "/name")),
    ("assent.hold.released", Delete, Medium, "Legal hold released", ("legal hold", "/name")),
    ("assent.tenant.offboarded", Delete, High, "Tenant off-boarded", NONE),
    ("assent.tenant.swept", Delete, Informational, "Off-boarded tenant's state removed", NONE),
    ("assent.principal.registered", Create, Low, "Principal registered", ("principal", "/subject")),
    ("assent.principal.disabled", Update, Low, "Principal disabled", ("principal", "/subject")),
    ("assent.principal.enabled", Update, Low, "Principal enabled", ("principal", "/subject")),
    ("assent.credential.registered", Create, Medium, "Credential registered", ("credential", "/name")),
    ("assent.credential.revoked", Delete, Low, "Credential revoked", ("credential", "/name")),
    ("assent.credential.exchanged", Create, Informational, "Token exchanged for a credential", ("principal", "/subject")),
    ("assent.credential.expiry-set", Update, Low, "Credential expiry set", ("credential", "/name")),
    ("assent.issuer.set", Update, Medium, "Issuer trusted", ("issuer", "/name")),
    ("assent.issuer.removed", Delete, Low, "Issuer removed", ("issuer", "/name")),
    ("assent.kill-switch.set", Update, Medium, "Kill switch set", ("kill switch target", "/name")),
    ("assent.bundle.offered", Create, Informational, "Policy uploaded", ("policy bundle", "/bundle")),
    ("assent.bundle.activated", Update, Medium, "Policy activated", ("environment", "/environment")),
    ("assent.bundle.runtime", Update, Medium, "Runtime rules changed", ("environment", "/environment")),
    ("assent.payload.erased", Delete, Medium, "Payload erased", ("payload", "/commitment")),
    ("assent.payload.read", Read, Informational, "Payloads read", ("credential", "/reader")),
    ("assent.ledger.created", Create, Informational, "Ledger created", ("ledger", "/origin")),
    ("assent.ledger.restored", Update, High, "Ledger restored from a copy", NONE),
    ("assent.operator.recovered", Create, High, "Operator credential recovered", ("credential", "/name")),
    ("assent.key.endorsed", Create, Medium, "Key endorsed", ("key", "/key_name")),
    ("assent.key.retired", Delete, Medium, "Key retired", ("key", "/key_name")),
    ("assent.kernel.activated", Update, Low, "Kernel version activated", NONE),
    ("assent.storage.checked", Read, Informational, "Archive locks tested", ("storage", "/storage")),
    ("assent.base.marked", Create, Informational, "Base marked", NONE),
    ("assent.span.sealed", Create, Informational, "Span sealed", NONE),
    ("assent.span.cosigned", Update, Informational, "Span cosigned", NONE),
    ("assent.span.anchored", Update, Informational, "Span anchored", ("storage", "/sink_uri")),
    ("assent.expiry.swept", Delete, Informational, "Expired state removed", NONE),
];
