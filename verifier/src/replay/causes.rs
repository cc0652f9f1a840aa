//! Why each decision of a run was made. An approved call has several: the request, the last vote, and each repetition by the agent.

use std::collections::BTreeMap;

use assent_kernel::event::{EventBody, PolicyDecision};
use assent_kernel::replay::Recorded;
use assent_kernel::state::keys::ApprovalStatus;
use assent_ledger::ids::{Seq, Time};

/// The cause of a decision. A position is that of the call's first decision in this run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The agent made a call.
    Call,
    /// The agent repeated a call that waits for approval, has it, or is suspended.
    Repeat(Seq),
    /// The ledger evaluated a waiting call again because of a vote.
    Vote(Seq),
}

impl Cause {
    /// The name in the output.
    pub const fn name(self) -> &'static str {
        match self {
            Cause::Call => "call",
            Cause::Repeat(_) => "repeat",
            Cause::Vote(_) => "vote",
        }
    }

    /// The first decision of the call, unless this is that decision.
    pub const fn first(self) -> Option<Seq> {
        match self {
            Cause::Call => None,
            Cause::Repeat(seq) | Cause::Vote(seq) => Some(seq),
        }
    }
}

/// The causes of one run's decisions.
#[derive(Default)]
pub struct Causes {
    by_decision: BTreeMap<Seq, Cause>,
    /// The first decision of a call, by the ids of its approvals and escalated decisions.
    calls: BTreeMap<String, Seq>,
    /// The time and the waiting decision of a vote that leads to a new decision.
    vote: Option<(Time, String)>,
}

impl Causes {
    /// Takes the run's next entry.
    pub fn add(&mut self, recorded: &Recorded) {
        match &recorded.body {
            Some(EventBody::HitlDecision(vote)) => {
                let decides =
                    (vote.counted && vote.status == ApprovalStatus::Used) || vote.status == ApprovalStatus::Void;
                self.vote = (decides && vote.expires.is_none()).then(|| (recorded.entry.time, vote.decision.clone()));
            }
            Some(EventBody::Decision(decision)) => self.decided(recorded, decision),
            _ => {}
        }
    }

    fn decided(&mut self, recorded: &Recorded, decision: &PolicyDecision) {
        let (entry, effects) = (&recorded.entry, &decision.effects);
        let links = || [&effects.replaces, &effects.approved_by, &effects.approval].into_iter().flatten();
        let resumed = effects.resumes.map(|seq| self.of(seq).first().unwrap_or(seq));
        let first = resumed.or_else(|| links().find_map(|id| self.calls.get(id)).copied());
        let vote = self.vote.take();
        let by_vote = vote.is_some_and(|(time, waiting)| time == entry.time && effects.replaces == Some(waiting));
        let cause = first.map_or(Cause::Call, if by_vote { Cause::Vote } else { Cause::Repeat });
        self.by_decision.insert(entry.seq, cause);
        for id in links().chain(effects.approval.as_ref().map(|_| &entry.event_id)) {
            self.calls.insert(id.clone(), first.unwrap_or(entry.seq));
        }
    }

    /// The cause of the decision at this position.
    pub fn of(&self, seq: Seq) -> Cause {
        self.by_decision.get(&seq).copied().unwrap_or(Cause::Call)
    }

    /// The number of distinct calls.
    pub fn calls(&self) -> usize {
        self.by_decision.values().filter(|cause| **cause == Cause::Call).count()
    }
}
