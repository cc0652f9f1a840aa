//! The state of a call. The diagram is in `docs/concepts.md`.

use serde::{Deserialize, Serialize};

use crate::outcome::Outcome;

/// The state of a call.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum CallState {
    /// Waiting for approval.
    Waiting,
    /// Approved; it starts when the agent repeats it.
    Approved,
    /// Allowed but not redeemed.
    Allowed,
    /// Started, with no outcome reported yet.
    Running,
    /// Paused by its tool; an identical call resumes it.
    Suspended,
    /// Succeeded.
    Success,
    /// Failed without an effect.
    Failure,
    /// Passed on by an executor that does not see the outcome.
    NotObserved,
    /// May or may not have had its effect. It can still be settled.
    Unknown,
    /// Denied by the policy.
    #[default]
    Denied,
    /// Denied by an approver, or its approval was withdrawn.
    Refused,
    /// Not voted on, started or resumed in time, or void; see [`Expiry`].
    Expired,
}

/// Why a call is [expired](CallState::Expired).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expiry {
    /// The approvers did not vote in time.
    Unanswered,
    /// The agent did not start or resume it in time.
    Unused,
    /// A kill switch, a quarantine, a closed run, an erasure, an off-boarding or a restore ended it.
    Void,
}

impl CallState {
    /// The name in flags and in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            CallState::Approved => "approved",
            CallState::Allowed => "allowed",
            CallState::Suspended => "suspended",
            CallState::NotObserved => "not-observed",
            _ => self.outcome().name(),
        }
    }

    /// The word of `outcome` in `assent calls`: the name, but `not-started` for an approved or allowed call.
    pub const fn outcome_name(self) -> &'static str {
        if matches!(self, CallState::Approved | CallState::Allowed) { self.outcome().name() } else { self.name() }
    }

    /// Whether the call has ended and needs no settlement.
    pub const fn is_final(self) -> bool {
        matches!(self, CallState::NotObserved) || self.outcome().is_final()
    }

    /// Whether the call waits for approvers or for its agent, and so can expire or become void.
    pub const fn is_idle(self) -> bool {
        matches!(self, CallState::Waiting | CallState::Approved | CallState::Allowed | CallState::Suspended)
    }

    pub(crate) const fn outcome(self) -> Outcome {
        match self {
            CallState::Waiting => Outcome::Waiting,
            CallState::Approved | CallState::Allowed => Outcome::NotStarted,
            CallState::Running | CallState::Suspended => Outcome::Running,
            CallState::Success => Outcome::Success,
            CallState::Failure => Outcome::Failure,
            CallState::NotObserved | CallState::Unknown => Outcome::Unknown,
            CallState::Denied => Outcome::Denied,
            CallState::Refused => Outcome::Refused,
            CallState::Expired => Outcome::Expired,
        }
    }
}
