//! The security meaning of an entry: what Assent did, whether the activity succeeded, and how severe it is.

use assent_calls::{Body, kind};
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
    /// Assesses an entry whose type has the severity `usual`. `body` has the fields of the types that do not affect calls.
    pub fn of(kind: &str, usual: Severity, typed: &Body, body: &Value) -> Assessment {
        let text = |field: &str| body.get(field).and_then(Value::as_str).unwrap_or_default();
        let control = control(kind, typed, body);
        let has_failed_locks = kind == kind::STORAGE_CHECKED && text("write_once") == "failed";
        let status = match (typed, control) {
            (_, Control::Blocked | Control::Ignored) => Status::Failure,
            (Body::Outcome(outcome), _) if outcome.status == "failure" => Status::Failure,
            (Body::Outcome(outcome), _) if outcome.status == "success" => Status::Success,
            (Body::Outcome(_), _) | (Body::Decision(..), Control::Held) => Status::Unknown,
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

fn control(kind: &str, typed: &Body, body: &Value) -> Control {
    let text = |field: &str| body.get(field).and_then(Value::as_str);
    let verdict = text("verdict").unwrap_or_default();
    let quarantines = body.get("quarantined") == Some(&Value::Bool(true)) || text("op") == Some("quarantine");
    match (typed, text("effective").unwrap_or(verdict)) {
        (Body::Vote(vote), _) => match (vote.counted, vote.status.as_str()) {
            (false, _) => Control::Ignored,
            (true, "used") => Control::Approved,
            (true, "pending") => Control::Held,
            (true, _) => Control::Rejected,
        },
        (Body::ApprovalRequested(_), _) | (_, "escalate") => Control::Held,
        (Body::ApprovalExpired(_) | Body::ApprovalVoid(_), _) => Control::Rejected,
        (Body::Control(switch), _) if kind == kind::KILL_SWITCH_SET && switch.engaged => Control::Restricted,
        (Body::Control(_), _) if kind == kind::KILL_SWITCH_SET => Control::Released,
        (Body::Control(mode), _) if kind == kind::RUN_MODE => match mode.to.as_str() {
            _ if mode.shadow => Control::Detected,
            "quarantined" => Control::Quarantined,
            "normal" => Control::Released,
            _ => Control::Restricted,
        },
        (_, "deny") => Control::Blocked,
        (_, "compute") => Control::Replaced,
        (Body::Outcome(_), _) => Control::Logged,
        (_, "allow") if kind == kind::MEMORY_ACCESS && quarantines => Control::Quarantined,
        (_, "allow") if verdict != "allow" => Control::Detected,
        (Body::Decision(decision, _), "allow") if decision.effects.approved_by.is_some() => Control::Approved,
        (_, "allow") => Control::Allowed,
        _ => Control::Logged,
    }
}
