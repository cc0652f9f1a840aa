//! Which of a call's votes are a reviewer's, and which have stopped counting.
//!
//! No entry names a vote that stops counting. Some entries imply it, and each vote in favour has the kernel's count of the people who agree.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::approval::{Approval, Vote};
use crate::body::Ballot;
use crate::record::CallRecord;

/// What became of a vote that counted when it was cast.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Validity {
    /// No entry shows that it stopped counting.
    Valid,
    /// It stopped counting, for example because its voter was disabled or lost a role, or the arguments were modified.
    Void,
    /// It is one of several votes, of which the kernel did not count all.
    Uncertain,
}

/// What a [`Vote`] does not record, by the vote's position.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct VoteMarks {
    automated: BTreeSet<u64>,
    /// The votes that never count again.
    void: BTreeSet<u64>,
    /// The votes that the kernel's latest count lacks, or may lack. They count again if their voter gets a role back.
    missed: BTreeMap<u64, Validity>,
    /// The granted approval whose votes no longer sufficed when the call started.
    pub(crate) void_grant: Option<String>,
}

impl CallRecord {
    /// Whether an automated reviewer cast one of its votes.
    pub fn is_automated(&self, vote: &Vote) -> bool {
        self.marks.automated.contains(&vote.seq)
    }

    /// What became of one of its votes.
    pub fn validity(&self, vote: &Vote) -> Validity {
        let missed = self.marks.missed.get(&vote.seq).copied();
        if self.marks.void.contains(&vote.seq) { Validity::Void } else { missed.unwrap_or(Validity::Valid) }
    }

    /// People's votes in favour of one of its approvals, except those that are void.
    pub fn agreements<'a>(&'a self, approval: &'a Approval) -> impl Iterator<Item = &'a Vote> {
        let stands = |vote: &&Vote| vote.agrees() && !self.is_automated(vote) && self.validity(vote) != Validity::Void;
        approval.votes.iter().filter(stands)
    }

    /// Voids some votes in favour of the latest approval.
    pub(crate) fn void_votes(&mut self, is_void: impl Fn(&Vote) -> bool) {
        let votes = self.call.approval().into_iter().flat_map(|approval| &approval.votes);
        self.marks.void.extend(votes.filter(|vote| vote.agrees() && is_void(vote)).map(|vote| vote.seq));
    }

    /// Notes a vote before it is added.
    pub(crate) fn mark_votes(&mut self, seq: u64, ballot: &Ballot) {
        let kept: BTreeSet<u64> = self.votes().map(|vote| vote.seq).collect();
        let VoteMarks { automated, void, missed, .. } = &mut self.marks;
        automated.retain(|seq| kept.contains(seq));
        void.retain(|seq| kept.contains(seq));
        missed.retain(|seq, _| kept.contains(seq));
        automated.extend(ballot.is_automated().then_some(seq));
        if ballot.counted && matches!(ballot.action.as_str(), "approve" | "modify") && self.awaits(&ballot.approval) {
            // The kernel takes a voter's second vote only if the first is void.
            self.void_votes(|vote| ballot.action == "modify" || vote.approver == ballot.approver);
            self.mark_missed((ballot.votes as usize).saturating_sub(usize::from(!ballot.is_automated())));
        }
    }

    /// Compares people's earlier votes with the number of them that the kernel counted.
    fn mark_missed(&mut self, counted: usize) {
        let VoteMarks { automated, void, missed, .. } = &mut self.marks;
        let votes = self.call.approval().into_iter().flat_map(|approval| &approval.votes);
        let votes = votes.filter(|vote| vote.agrees()).map(|vote| vote.seq);
        let mut earlier: Vec<u64> = votes.filter(|seq| !automated.contains(seq) && !void.contains(seq)).collect();
        // A vote that was missed before is taken to be missed still, unless the count needs it.
        let standing: Vec<u64> =
            earlier.iter().copied().filter(|seq| missed.get(seq) != Some(&Validity::Void)).collect();
        if counted <= standing.len() {
            earlier = standing;
        }
        for seq in &earlier {
            match counted {
                0 => missed.insert(*seq, Validity::Void),
                _ if counted < earlier.len() => missed.insert(*seq, Validity::Uncertain),
                _ => missed.remove(seq),
            };
        }
    }
}
