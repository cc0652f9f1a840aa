//! Summaries of what a batch of entries changed, from which event streams tell pages what to fetch again.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::kind;
use assent_ledger::entry::EntryView;

use super::limits::{EVENT_IDS_MAX, EVENT_NOTICES_MAX};
use crate::feed::body::Body;
use crate::feed::notice::Notice;

/// A bounded set of things that changed.
#[derive(Debug, Clone, Default)]
pub(crate) struct Changed<T> {
    pub(crate) items: BTreeSet<T>,
    /// Whether others changed too.
    pub(crate) more: bool,
}

impl<T: Ord + Clone> Changed<T> {
    pub(super) fn insert(&mut self, item: T) {
        if self.items.len() < EVENT_IDS_MAX {
            self.items.insert(item);
        } else {
            self.more |= !self.items.contains(&item);
        }
    }

    fn merge(&mut self, other: &Changed<T>) {
        other.items.iter().for_each(|item| self.insert(item.clone()));
        self.more |= other.more;
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.items.is_empty() && !self.more
    }
}

/// The changes of one tenant, or those that one stream has not sent yet. Its size is bounded.
#[derive(Debug, Clone, Default)]
pub(crate) struct Changes {
    /// The position after the last entry that changed a call or a run.
    pub(crate) position: Option<u64>,
    pub(crate) runs: Changed<String>,
    pub(crate) approvals: Changed<String>,
    /// The position and commitment of each erased payload.
    pub(crate) erased: Changed<(u64, String)>,
    pub(crate) policy: bool,
    pub(crate) switches: bool,
    pub(crate) notices: Vec<Notice>,
}

impl Changes {
    /// Notes the changes that do not concern calls and runs.
    pub(super) fn note(&mut self, entry: &EntryView<'_>, body: Body<'_>) {
        if let Some(id) = body.owned("approval") {
            self.approvals.insert(id);
        }
        match entry.kind {
            kind::PAYLOAD_ERASED => {
                self.erased.insert((body.number("entry").unwrap_or(0), body.owned("commitment").unwrap_or_default()));
                // The payload may be the arguments of a waiting call.
                self.approvals.more = true;
            }
            kind::BUNDLE_OFFERED | kind::BUNDLE_ACTIVATED | kind::BUNDLE_RUNTIME | kind::TENANT_CONFIGURED => {
                self.policy = true
            }
            kind::TENANT_OFFBOARDED | kind::RETENTION_ENDED => self.erased.more = true,
            kind::KILL_SWITCH_SET => self.switches = true,
            _ => {}
        }
    }

    pub(super) fn announce(&mut self, notice: Notice) {
        self.notices.push(notice);
        self.notices.sort_by_key(|notice| notice.kind as u8);
        self.notices.truncate(EVENT_NOTICES_MAX);
    }

    pub(crate) fn merge(&mut self, other: &Changes) {
        self.position = self.position.max(other.position);
        self.runs.merge(&other.runs);
        self.approvals.merge(&other.approvals);
        self.erased.merge(&other.erased);
        self.policy |= other.policy;
        self.switches |= other.switches;
        other.notices.iter().for_each(|notice| self.announce(notice.clone()));
    }
}

/// A message to all event streams.
#[derive(Debug)]
pub(crate) enum Update {
    /// The changes of a committed batch, by tenant.
    Batch(BTreeMap<String, Changes>),
    /// Anything may have changed.
    Reset,
}
