//! The relations between a timeline's decisions. Formats `evidence/1` and `evidence/2` differ only in these and in the count of votes.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::Tracker;
use assent_ledger::entry::EntryView;

use crate::record::{Record, kind};
use crate::statement::PageFormat;

pub struct Decisions<'a> {
    pub is_v1: bool,
    /// Positions by event id.
    pub positions: BTreeMap<&'a str, u64>,
    /// The position of the same call's next decision, by the position of the earlier one. Empty in `evidence/1`.
    pub superseded: BTreeMap<u64, u64>,
    /// The approvals in which an approver changed the arguments.
    modified: BTreeSet<&'a str>,
}

impl<'a> Decisions<'a> {
    pub fn new(format: PageFormat, timeline: &[&'a Record]) -> Self {
        let is_v1 = format == PageFormat::EvidenceV1;
        let of_kind = |kind: &'static str| timeline.iter().copied().filter(move |record| record.kind == kind);
        let changes = of_kind(kind::VOTE).filter(|vote| vote.flag("counted") && vote.text("action") == "modify");
        Decisions {
            is_v1,
            positions: of_kind(kind::DECISION).map(|record| (record.event_id.as_str(), record.seq)).collect(),
            superseded: if is_v1 { BTreeMap::new() } else { superseded(timeline) },
            modified: changes.map(|vote| vote.text("approval")).collect(),
        }
    }

    /// The last decision about each call. `evidence/1` counts a call again each time that the agent repeats it.
    pub fn calls(&self, timeline: &[&'a Record]) -> Vec<&'a Record> {
        let decisions = || timeline.iter().copied().filter(|record| record.kind == kind::DECISION);
        if !self.is_v1 {
            return decisions().filter(|record| !self.superseded.contains_key(&record.seq)).collect();
        }
        let replaced: BTreeSet<&str> = decisions().map(|record| record.effect_text("replaces")).collect();
        decisions().filter(|record| !replaced.contains(&*record.event_id)).collect()
    }

    /// Who replaced a decision's arguments, unless it can only have been the policy.
    pub fn replacement(&self, record: &Record) -> Option<&'static str> {
        let approval = record.effect("approved_by").filter(|_| !self.is_v1)?.as_str()?;
        Some(if self.modified.contains(approval) || record.has_payload("modified") {
            "An approver changed the call's arguments"
        } else {
            "The policy or an approver replaced the call's arguments"
        })
    }
}

/// Groups decisions into calls with the tracker that reports use, so that both have the same totals.
fn superseded(timeline: &[&Record]) -> BTreeMap<u64, u64> {
    let (mut tracker, mut latest, mut superseded) = (Tracker::default(), BTreeMap::new(), BTreeMap::new());
    for record in timeline {
        let calls = EntryView::parse(&record.leaf).ok().and_then(|entry| tracker.apply(&entry).ok());
        for call in calls.iter().flatten().filter(|call| call.seq == record.seq) {
            superseded.extend(latest.insert(call.id, call.seq).map(|earlier| (earlier, call.seq)));
        }
        // A decision that ran is never left out of the summary.
        if let Some(decision) = record.accepted_decision().filter(|_| record.kind == kind::REDEMPTION) {
            superseded.remove(&decision);
        }
    }
    superseded
}
