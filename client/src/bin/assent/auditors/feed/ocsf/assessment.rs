//! The security meaning of an entry: what Assent did, whether the activity succeeded, and how severe it is.

use assent_calls::kind;
use serde_json::Value;

use super::kinds::Severity;

/// Assent's action as a security control.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Control {
    Logged,
    Allowed,
    Approved,
    Replaced,
    Held,
    Blocked,
    Rejected,
    /// Policy objected, but observe mode or a shadow rule let the activity proceed.
    Detected,
    /// A vote that did not count.
    Ignored,
    Quarantined,
    Restricted,
    Released,
}

/// A value of an OCSF enumeration, and its caption.
type Caption = (u8, &'static str);

impl Control {
    /// OCSF's `action_id` and `disposition_id`.
    pub const fn action_and_disposition(self) -> (Caption, Caption) {
        let (allowed, denied, observed) = ((1, "Allowed"), (2, "Denied"), (3, "Observed"));
        match self {
            Control::Logged => (observed, (17, "Logged")),
            Control::Allowed => (allowed, (1, "Allowed")),
            Control::Approved => (allowed, (8, "Approved")),
            Control::Replaced => ((4, "Modified"), (11, "Corrected")),
            Control::Held => ((99, "Held for approval"), (14, "Delayed")),
            Control::Blocked => (denied, (2, "Blocked")),
            Control::Rejected => (denied, (25, "Rejected")),
            Control::Detected => (observed, (15, "Detected")),
            Control::Ignored => (observed, (16, "No Action")),
            Control::Quarantined => (denied, (3, "Quarantined")),
            Control::Restricted => (denied, (24, "Access Revoked")),
            Control::Released => (allowed, (9, "Restored")),
        }
    }
}

/// OCSF's `status_id`; the variants' names are its captions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    Unknown = 0,
    Success = 1,
    Failure = 2,
}

/// The assessment of one entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Assessment {
    pub control: Control,
    pub status: Status,
    pub severity: Severity,
}

impl Assessment {
    /// Assesses the body of an entry whose type has the severity `usual`.
    pub fn of(kind: &str, usual: Severity, body: &Value) -> Assessment {
        let text = |field: &str| body.get(field).and_then(Value::as_str).unwrap_or_default();
        let control = control(kind, body);
        let has_failed_locks = kind == kind::STORAGE_CHECKED && text("write_once") == "failed";
        let status = match (kind, text("status"), control) {
            (_, _, Control::Blocked | Control::Ignored) | (kind::OUTCOME, "failure", _) => Status::Failure,
            (kind::OUTCOME, "success", _) => Status::Success,
            (kind::OUTCOME, ..) | (kind::DECISION, _, Control::Held) => Status::Unknown,
            _ if has_failed_locks => Status::Failure,
            _ => Status::Success,
        };
        let severity = match (kind, control) {
            (_, Control::Quarantined) | (kind::KILL_SWITCH_SET, Control::Restricted) => Severity::High,
            (_, Control::Blocked | Control::Detected | Control::Restricted) => Severity::Medium,
            (_, Control::Rejected | Control::Ignored | Control::Replaced) => Severity::Low,
            _ if has_failed_locks => Severity::High,
            (kind::SIGNERS_CHANGED, _) if text("action") == "recover" => Severity::High,
            _ => usual,
        };
        Assessment { control, status, severity }
    }
}

fn control(kind: &str, body: &Value) -> Control {
    let text = |field: &str| body.get(field).and_then(Value::as_str).unwrap_or_default();
    let flag = |field: &str| body.get(field) == Some(&Value::Bool(true));
    let verdict = text("verdict");
    let enforced = body.get("effective").and_then(Value::as_str).unwrap_or(verdict);
    match (kind, enforced) {
        (kind::VOTE, _) => match (flag("counted"), text("status")) {
            (false, _) => Control::Ignored,
            (true, "used") => Control::Approved,
            (true, "pending") => Control::Held,
            (true, _) => Control::Rejected,
        },
        (kind::APPROVAL_REQUESTED, _) | (_, "escalate") => Control::Held,
        (kind::APPROVAL_EXPIRED | kind::APPROVAL_VOID, _) => Control::Rejected,
        (kind::KILL_SWITCH_SET, _) if flag("engaged") => Control::Restricted,
        (kind::KILL_SWITCH_SET, _) => Control::Released,
        (kind::RUN_MODE, _) if flag("shadow") => Control::Detected,
        (kind::RUN_MODE, _) => match text("to") {
            "quarantined" => Control::Quarantined,
            "normal" => Control::Released,
            _ => Control::Restricted,
        },
        (_, "deny") => Control::Blocked,
        (_, "compute") => Control::Replaced,
        (kind::OUTCOME, _) => Control::Logged,
        (kind::MEMORY_ACCESS, "allow") if flag("quarantined") || text("op") == "quarantine" => Control::Quarantined,
        (_, "allow") if verdict != "allow" => Control::Detected,
        (_, "allow") if body.pointer("/effects/approved_by").is_some() => Control::Approved,
        (_, "allow") => Control::Allowed,
        _ => Control::Logged,
    }
}
