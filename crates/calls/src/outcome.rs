//! The state of a call in the frozen page formats.

use serde::{Deserialize, Serialize};

/// The state of a call, in less detail than [`CallState`](crate::CallState).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// Denied by the policy.
    #[default]
    Denied,
    /// Waiting for approval.
    Waiting,
    /// Denied by an approver.
    Refused,
    /// Allowed but not started.
    NotStarted,
    /// The approval or decision expired or became void before the call started.
    Expired,
    /// Started, with no outcome reported yet.
    Running,
    /// Succeeded.
    Success,
    /// Failed without an effect.
    Failure,
    /// May or may not have had its effect.
    Unknown,
}

impl Outcome {
    /// Every outcome.
    pub const ALL: [Outcome; 9] = [
        Outcome::Denied,
        Outcome::Waiting,
        Outcome::Refused,
        Outcome::NotStarted,
        Outcome::Expired,
        Outcome::Running,
        Outcome::Success,
        Outcome::Failure,
        Outcome::Unknown,
    ];

    /// The name in flags and in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Outcome::Denied => "denied",
            Outcome::Waiting => "waiting",
            Outcome::Refused => "refused",
            Outcome::NotStarted => "not-started",
            Outcome::Expired => "expired",
            Outcome::Running => "running",
            Outcome::Success => "success",
            Outcome::Failure => "failure",
            Outcome::Unknown => "unknown",
        }
    }

    /// The outcome with this name.
    pub fn from_name(name: &str) -> Option<Outcome> {
        Outcome::ALL.into_iter().find(|outcome| outcome.name() == name)
    }

    /// Whether the latest decision has run its course. The agent can still repeat an approved call that did not start; see
    /// [`Call::is_closed`](crate::Call::is_closed).
    pub const fn is_final(self) -> bool {
        matches!(self, Outcome::Denied | Outcome::Refused | Outcome::Expired | Outcome::Success | Outcome::Failure)
    }

    /// Whether an executor redeemed the decision.
    pub const fn has_started(self) -> bool {
        matches!(self, Outcome::Running | Outcome::Success | Outcome::Failure | Outcome::Unknown)
    }
}
