//! Reads a tenant's entries, and finds single calls in them. A search starts shortly before the end and widens until it has the whole call.

use std::ops::Range;

use assent_calls::{CallRecord, CallState, CallTracker, MalformedEntry};
use assent_ledger::entry::EntryView;
use assent_sdk::{Client, TenantReader, v1};
use tokio::sync::OnceCell;

use super::entries::CallEntries;
use super::limits::{FIRST_WINDOW, GROWTH};
use crate::connection::context::Context;
use crate::connection::local_node::LocalNode;
use crate::terminal::clock::now;
use crate::terminal::output::CliError;

impl From<MalformedEntry> for CliError {
    fn from(error: MalformedEntry) -> CliError {
        CliError::Failed(error.to_string())
    }
}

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

    fn names(&self, call: &CallRecord) -> bool {
        match self {
            CallId::Seq(seq) => call.seq == *seq,
            CallId::Uuid(id) => call.decision_id == *id || call.approval().is_some_and(|known| known.id == *id),
        }
    }
}

/// A tenant's calls, as one credential may read them.
pub struct History<'a> {
    pub context: &'a Context,
    pub client: Client,
    pub tenant: String,
    /// The credential's permissions, once a payload is needed.
    pub permissions: OnceCell<assent_sdk::Permissions>,
}

impl<'a> History<'a> {
    /// The calls of `tenant`; if that is empty, of all that the credential may read.
    pub fn new(context: &'a Context, tenant: String) -> Result<Self, CliError> {
        let client = context.reader(&tenant)?;
        let tenant = if context.picking_node(&tenant).is_some() { LocalNode::TENANT.to_owned() } else { tenant };
        Ok(History { context, client, tenant, permissions: OnceCell::new() })
    }

    /// The same with a new connection, for which the local node is started if it has exited.
    pub fn reconnect(self) -> Result<Self, CliError> {
        History::new(self.context, self.tenant)
    }

    /// The tenant's entries.
    pub(super) fn entries(&self) -> TenantReader {
        self.client.reader(&self.tenant, self.context.deadline())
    }

    /// The number of entries in the ledger.
    pub async fn size(&self) -> Result<u64, CliError> {
        Ok(self.client.cluster_info(self.context.deadline()).await?.size)
    }

    /// The tracker after the entries in a range.
    pub(super) async fn fold(&self, range: Range<u64>) -> Result<CallTracker, CliError> {
        let (mut tracker, mut entries) =
            (CallTracker::at(range.start), CallEntries::open(self, range.start, false).await?);
        while let Some(record) = entries.next().await?.filter(|record| record.seq < range.end) {
            tracker.has_gaps = entries.first_expired().is_some();
            tracker.apply(&parse(&record)?)?;
        }
        Ok(tracker)
    }

    /// The calls from position `from` on that can be settled.
    pub async fn open_from(&self, from: u64) -> Result<Vec<CallRecord>, CliError> {
        Ok(self.fold(from..u64::MAX).await?.into_open().filter(CallRecord::can_be_settled).collect())
    }

    /// The hexadecimal hash of the bundle that asked for an approval.
    pub async fn bundle_of(&self, approval_id: &str) -> Result<Option<String>, CliError> {
        Ok(self.find(&CallId::Uuid(approval_id.to_owned())).await?.decision.bundle.clone())
    }

    /// One call in its present state.
    pub async fn find(&self, id: &CallId) -> Result<CallRecord, CliError> {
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
        found.map(present).ok_or_else(|| {
            CliError::Failed(format!(
                "there is no call {shown} that this credential may read; `assent calls` lists them"
            ))
        })
    }

    async fn find_from(&self, from: u64, id: &CallId) -> Result<Option<CallRecord>, CliError> {
        let (mut tracker, mut entries) = (CallTracker::at(from), CallEntries::open(self, from, false).await?);
        let mut found: Option<CallRecord> = None;
        while let Some(record) = entries.next().await? {
            tracker.has_gaps = entries.first_expired().is_some();
            for call in tracker.apply(&parse(&record)?)? {
                if found.as_ref().map_or_else(|| id.names(&call), |found| found.id == call.id) {
                    found = Some(call);
                }
            }
            let is_passed = matches!(id, CallId::Seq(seq) if record.seq >= *seq);
            if found.as_ref().map_or(is_passed, |call| call.is_closed) {
                break;
            }
        }
        Ok(found)
    }
}

/// A call as it is now. No entry records that a granted approval has expired.
pub fn present(call: CallRecord) -> CallRecord {
    if call.state == CallState::Approved { call.at(now()) } else { call }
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
