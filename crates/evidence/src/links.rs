//! Finds the entries that belong to one call, by exact matches of id fields.

use std::collections::BTreeSet;

use crate::record::{Record, kind};

/// The known ids of one call's decisions and approvals.
///
/// Links also point backwards, so pass the entries to [`DecisionLinks::follow`] repeatedly until a pass adds no id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DecisionLinks {
    ids: BTreeSet<String>,
}

impl DecisionLinks {
    /// Starts from a decision's event id.
    pub fn new(decision: &str) -> Self {
        DecisionLinks { ids: BTreeSet::from([decision.to_owned()]) }
    }

    /// Starts from those of these entries that are decisions about an approval. Only such calls can have entries in several runs.
    pub fn of_approvals<'a>(records: impl IntoIterator<Item = &'a Record>) -> Self {
        let has_approval = |record: &&Record| record.effect("approval").or(record.effect("approved_by")).is_some();
        DecisionLinks { ids: records.into_iter().filter(has_approval).map(|record| record.event_id.clone()).collect() }
    }

    /// Returns whether the entry belongs to the call, and if so adds the call's other ids from it.
    pub fn follow(&mut self, record: &Record) -> bool {
        let ids = match record.kind.as_str() {
            kind::DECISION => {
                let mut ids =
                    ["approval", "approved_by", "replaces", "call"].map(|field| record.effect_text(field)).to_vec();
                ids.push(&record.event_id);
                ids
            }
            kind::APPROVAL_REQUESTED
            | kind::VOTE
            | kind::APPROVAL_ANSWERED
            | kind::APPROVAL_EXPIRED
            | kind::APPROVAL_VOID => {
                vec![record.text("approval"), record.text("decision")]
            }
            // These refer to a decision without extending the call. One expiry entry lists unrelated decisions.
            kind::REDEMPTION | kind::OUTCOME => return self.ids.contains(record.text("decision_id")),
            kind::SIGNATURE => return self.ids.contains(record.text("approval")),
            kind::RUN_MODE => return self.ids.contains(record.text("decision")),
            kind::TOKEN_EXPIRED => return record.expired_decisions().any(|id| self.ids.contains(id)),
            _ => return false,
        };
        let belongs = ids.iter().any(|id| self.ids.contains(*id));
        if belongs {
            self.ids.extend(ids.into_iter().filter(|id| !id.is_empty()).map(str::to_owned));
        }
        belongs
    }
}
