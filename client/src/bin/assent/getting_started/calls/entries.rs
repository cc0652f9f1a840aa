//! The entries that affect a tenant's calls: its own, and the ledger's restores, which belong to the system tenant.

use std::collections::BTreeMap;
use std::ops::Range;

use assent_calls::kind;
use assent_ledger::ids::TenantId;
use assent_sdk::{ClientError, Entries, v1};

use super::history::History;
use super::limits::FIRST_WINDOW;
use crate::terminal::output::CliError;

/// A listing of those entries, oldest first.
pub struct CallEntries<'a> {
    history: &'a History<'a>,
    own: Entries,
    upcoming: Option<v1::EntryRecord>,
    start: u64,
    /// The positions that have not been searched for restores, up to the ledger's size when the listing was opened.
    unsearched: Range<u64>,
    restores: BTreeMap<u64, v1::EntryRecord>,
}

impl<'a> CallEntries<'a> {
    /// The entries from `from_seq` on.
    pub async fn open(history: &'a History<'a>, from_seq: u64, follow: bool) -> Result<Self, CliError> {
        let unsearched = from_seq..history.size().await?;
        let own = history.entries().starting_at(from_seq).with(|filter| filter.follow = follow).entries().await?;
        Ok(CallEntries { history, own, upcoming: None, start: from_seq, unsearched, restores: BTreeMap::new() })
    }

    /// The next entry; `None` when the listing is complete.
    pub async fn next(&mut self) -> Result<Option<v1::EntryRecord>, CliError> {
        if self.upcoming.is_none() {
            self.upcoming = self.own.next().await?;
        }
        let seq = self.upcoming.as_ref().map_or(u64::MAX, |record| record.seq);
        if self.unsearched.start < seq.min(self.unsearched.end) {
            // The searched range doubles, so that a short listing of old entries does not cost the rest of the ledger.
            let end = seq.saturating_add((seq - self.start).max(FIRST_WINDOW)).min(self.unsearched.end);
            self.search_until(end).await?;
        }
        // A listing of all tenants has the restores too.
        self.restores.remove(&seq);
        let restore = self.restores.first_entry().filter(|restore| *restore.key() < seq);
        Ok(restore.map(|restore| restore.remove()).or_else(|| self.upcoming.take()))
    }

    /// See [`Entries::first_expired`].
    pub const fn first_expired(&self) -> Option<u64> {
        self.own.first_expired()
    }

    async fn search_until(&mut self, end: u64) -> Result<(), CliError> {
        let system = self.history.client.reader(TenantId::system().as_str(), self.history.context.deadline());
        let start = std::mem::replace(&mut self.unsearched.start, end);
        let found = match system.of_kind(kind::LEDGER_RESTORED).starting_at(start).newest_first(end).await {
            // A node of an earlier release, or a credential that may not read the system tenant.
            Err(ClientError::Refused { code, .. }) if code == "UNIMPLEMENTED" || code == "FORBIDDEN" => return Ok(()),
            found => found?,
        };
        self.restores.extend(found.collect().await?.into_iter().map(|record| (record.seq, record)));
        Ok(())
    }
}
