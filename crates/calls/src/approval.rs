//! An approval request and the votes on it.

use assent_ledger::ids::Time;
use assent_ledger::subject::reviewer_of;
use serde::{Deserialize, Serialize};

use crate::limits::VOTES_PER_APPROVAL_MAX;
use crate::reference::{PayloadRef, Position};

/// An approval request and the votes on it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// Its id.
    pub id: String,
    /// The request's entry; `None` if it precedes the first entry that was read.
    pub requested: Option<Position>,
    /// The deadline for votes, if the request was read.
    pub expires: Option<Time>,
    /// The number of people that must agree.
    pub required: u32,
    /// The roles that they must have, if any, and `reviewer(SUBJECT)` for each automated reviewer that must agree too.
    pub roles: Vec<String>,
    /// The kernel's count of agreeing people at the latest vote that counted.
    pub agreed: u32,
    /// The votes, oldest first, including those that did not count.
    pub votes: Vec<Vote>,
}

/// A vote, by a person or [an automated reviewer](crate::CallRecord::is_automated).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vote {
    /// The position of its entry.
    pub seq: u64,
    /// The time of its entry.
    pub time: Time,
    /// The voter's subject.
    pub approver: String,
    /// `approve`, `modify`, `deny` or `request_more_info`.
    pub action: String,
    /// Whether it counted.
    pub counted: bool,
    /// The approval's status after it: `pending`, `used`, `denied`, `expired` or `void`.
    pub status: String,
    /// The numbers of the reason codes that explain why it counted or not.
    pub codes: Vec<u16>,
    /// The justification, modified arguments and other payloads.
    pub payloads: Vec<PayloadRef>,
}

impl Vote {
    /// Whether the vote counted in favour of the call.
    pub fn agrees(&self) -> bool {
        self.counted && matches!(self.action.as_str(), "approve" | "modify")
    }
}

impl Approval {
    /// The distinct people who agreed since the arguments were last modified. A vote that became void before the approval was complete is
    /// among them, but not counted in [`agreed`](Self::agreed). [`CallRecord::approvers`](crate::CallRecord::approvers) omits it.
    pub fn approvers(&self) -> Vec<&str> {
        let mut approvers = Vec::new();
        for vote in self.votes.iter().filter(|vote| vote.agrees()) {
            if vote.action == "modify" {
                approvers.clear();
            }
            let is_reviewer = self.roles.iter().any(|role| reviewer_of(role) == Some(&vote.approver));
            if !is_reviewer && !approvers.contains(&vote.approver.as_str()) {
                approvers.push(vote.approver.as_str());
            }
        }
        approvers
    }

    pub(crate) fn add(&mut self, vote: Vote) {
        if self.votes.len() >= VOTES_PER_APPROVAL_MAX {
            self.votes.remove(self.votes.iter().position(|vote| !vote.agrees()).unwrap_or(0));
        }
        self.votes.push(vote);
    }
}
