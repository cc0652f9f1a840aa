//! Counts approvals that counted when they were cast and were discarded later.
//!
//! No entry names them. They show as a difference in the kernel's count between two agreeing votes on one request.

use std::collections::BTreeMap;

use super::limits::NAMES_MAX;
use crate::record::{Record, kind};

#[derive(Debug, Default)]
pub struct Discards {
    /// The number of approvals that votes in the period discarded.
    pub count: u64,
    /// Whether too many requests were pending to follow them all, so that `count` may be too low.
    pub is_partial: bool,
    /// The kernel's count for each pending request.
    pending: BTreeMap<String, u64>,
}

impl Discards {
    pub fn add(&mut self, record: &Record, is_within: bool, is_v2: bool) {
        let (approval, is_vote) = (record.text("approval"), record.kind == kind::VOTE);
        if is_vote && record.flag("counted") && matches!(record.text("action"), "approve" | "modify") {
            let votes = record.number("votes");
            let earlier = self.pending.insert(approval.to_owned(), votes).unwrap_or_default();
            if is_within {
                // The kernel counts only people.
                let added = u64::from(!(is_v2 && record.is_automated()));
                self.count += earlier.saturating_add(added).saturating_sub(votes);
            }
        }
        let has_lapsed = matches!(record.kind.as_str(), kind::APPROVAL_EXPIRED | kind::APPROVAL_VOID);
        if has_lapsed || (is_vote && record.flag("counted") && record.text("status") != "pending") {
            self.pending.remove(approval);
        }
        if self.pending.len() > NAMES_MAX {
            self.is_partial |= self.pending.pop_first().is_some();
        }
    }
}
