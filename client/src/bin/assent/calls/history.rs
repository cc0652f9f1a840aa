//! Reads calls from the ledger. Entries can only be read forwards, so a search starts shortly before the end and widens until it has enough:
//! its cost depends on how far back the calls are, not on the ledger's size.

use std::collections::BTreeMap;

use assent_ledger::entry::EntryView;
use assent_sdk::{Client, Entries, v1};

use super::call::Call;
use super::filter::Filter;
use super::tracker::Tracker;
use crate::context::Context;
use crate::local_node::LocalNode;
use crate::output::CliError;

/// Entries that a search reads first.
const FIRST_WINDOW: u64 = 128;
/// The factor by which it widens.
const GROWTH: u64 = 4;

/// A user's reference to a call.
#[derive(Debug, Clone)]
pub enum CallId {
    /// The position of one of its decisions.
    Seq(u64),
    /// The id of one of its decisions, or of its approval.
    Uuid(String),
}

impl CallId {
    /// Parses an argument.
    pub fn parse(text: &str) -> Result<CallId, String> {
        let is_uuid = text.len() == 36 && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
        match text.parse() {
            Ok(seq) => Ok(CallId::Seq(seq)),
            Err(_) if is_uuid => Ok(CallId::Uuid(text.to_ascii_lowercase())),
            Err(_) => Err("give a number from the first column of `assent calls`, or a UUID".to_owned()),
        }
    }

    fn names(&self, call: &Call) -> bool {
        match self {
            CallId::Seq(seq) => call.seq == *seq,
            CallId::Uuid(id) => call.decision_id == *id || call.approval.as_ref() == Some(id),
        }
    }
}

/// A tenant's calls, as one credential may read them.
pub struct History<'a> {
    pub context: &'a Context,
    pub client: Client,
    tenant: String,
}

impl<'a> History<'a> {
    /// The calls of `tenant`; if that is empty, of all that the credential may read.
    pub fn new(context: &'a Context, tenant: String) -> Result<Self, CliError> {
        let client = context.reader(&tenant)?;
        let tenant = if context.picking_node(&tenant).is_some() { LocalNode::TENANT.to_owned() } else { tenant };
        Ok(History { context, client, tenant })
    }

    /// The same with a new connection, for which the local node is started if it has exited.
    pub fn reconnect(self) -> Result<Self, CliError> {
        History::new(self.context, self.tenant)
    }

    /// The entries from `from_seq` on.
    pub async fn entries(&self, from_seq: u64, follow: bool) -> Result<Entries, CliError> {
        let request = v1::EntriesRequest { from_seq, follow, tenant: self.tenant.clone(), ..Default::default() };
        Ok(self.client.entries(request, self.context.deadline()).await?)
    }

    async fn size(&self) -> Result<u64, CliError> {
        Ok(self.client.cluster_info(self.context.deadline()).await?.size)
    }

    /// The newest `limit` calls that pass the filter, oldest first, and the tracker from which to follow the ledger.
    pub(super) async fn newest(&self, filter: &Filter, limit: usize) -> Result<(Vec<Call>, Tracker), CliError> {
        let mut found = (Vec::new(), Tracker::default());
        for from in starts(self.size().await?) {
            let (mut tracker, mut entries) = (Tracker::at(from), self.entries(from, false).await?);
            let (mut calls, mut has_older) = (BTreeMap::new(), false);
            let mut keep = |call: &Call| {
                calls.insert(call.seq, call.clone());
                if calls.len() > limit {
                    calls.pop_first();
                }
            };
            while let Some(record) = entries.next().await? {
                let entry = parse(&record)?;
                has_older |= filter.since.is_some_and(|since| entry.time < since);
                let changed = tracker.apply(&entry)?;
                changed.iter().filter(|call| call.outcome.is_final() && filter.admits(call)).for_each(&mut keep);
            }
            tracker.open().filter(|call| filter.admits(call)).for_each(&mut keep);
            let is_complete = (has_older || calls.len() == limit) && !calls.values().any(|call| call.is_partial);
            found = (calls.into_values().collect(), tracker);
            if is_complete {
                break;
            }
        }
        Ok(found)
    }

    /// The calls from position `from` on whose outcome is not final.
    pub async fn open_from(&self, from: u64) -> Result<Vec<Call>, CliError> {
        let (mut tracker, mut entries) = (Tracker::at(from), self.entries(from, false).await?);
        while let Some(record) = entries.next().await? {
            tracker.apply(&parse(&record)?)?;
        }
        Ok(tracker.open().cloned().collect())
    }

    /// The hexadecimal hash of the bundle that asked for an approval.
    pub async fn bundle_of(&self, approval_id: &str) -> Result<Option<String>, CliError> {
        Ok(self.find(&CallId::Uuid(approval_id.to_owned())).await?.decision.bundle)
    }

    /// One call in its present state.
    pub(super) async fn find(&self, id: &CallId) -> Result<Call, CliError> {
        let (end, shown) = match id {
            CallId::Seq(seq) => (*seq, seq.to_string()),
            CallId::Uuid(id) => (self.size().await?, id.clone()),
        };
        let mut found = None;
        for from in starts(end) {
            found = self.find_from(from, id).await?;
            if found.as_ref().map_or(matches!(id, CallId::Seq(_)), |call| !call.is_partial) {
                break;
            }
        }
        found.ok_or_else(|| {
            CliError::Failed(format!(
                "there is no call {shown} that this credential may read; `assent calls` lists them"
            ))
        })
    }

    async fn find_from(&self, from: u64, id: &CallId) -> Result<Option<Call>, CliError> {
        let (mut tracker, mut entries) = (Tracker::at(from), self.entries(from, false).await?);
        let mut found: Option<Call> = None;
        while let Some(record) = entries.next().await? {
            for call in tracker.apply(&parse(&record)?)? {
                if found.as_ref().map_or_else(|| id.names(&call), |found| found.id == call.id) {
                    found = Some(call);
                }
            }
            let is_passed = matches!(id, CallId::Seq(seq) if record.seq >= *seq);
            if found.as_ref().map_or(is_passed, |call| call.outcome.is_final()) {
                break;
            }
        }
        Ok(found)
    }
}

/// The positions from which a search reads, each further before `end`; the last is 0.
fn starts(end: u64) -> impl Iterator<Item = u64> {
    let wider = move |window: &u64| (*window < end).then(|| window.saturating_mul(GROWTH));
    std::iter::successors(Some(FIRST_WINDOW), wider).map(move |window| end.saturating_sub(window))
}

/// The entry of a record.
pub fn parse(record: &v1::EntryRecord) -> Result<EntryView<'_>, CliError> {
    EntryView::parse(&record.leaf).map_err(|e| CliError::Failed(format!("entry {} is malformed: {e}", record.seq)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_starts_near_the_end_and_reaches_the_beginning() {
        assert_eq!(starts(0).collect::<Vec<_>>(), [0]);
        assert_eq!(starts(1_000).collect::<Vec<_>>(), [872, 488, 0]);
        assert_eq!((starts(u64::MAX).next(), starts(u64::MAX).last()), (Some(u64::MAX - FIRST_WINDOW), Some(0)));
    }
}
