//! Reads the ledger for a feed, one page at a time. No stream stays open while the receiver is slow.

use assent_calls::kind;
use assent_ledger::entry::{EntryView, PayloadView};
use assent_ledger::ids::Time;
use assent_sdk::{Client, ClientError, Resumption, v1};

use super::failure::{Failure, Outage, Peer};
use super::limits::PAGE_ENTRIES;
use super::ocsf::Content;
use super::position::{Cursor, Mark, Position, Scope, Start};
use crate::connection::context::Context;
use crate::terminal::output::CliError;

/// The tenant of the ledger's own entries.
const SYSTEM: &str = "-";
const SHORTEST_CLASS_MICROS: u64 = 86_400 * 1_000_000;

/// A connection to the ledger.
pub struct Source<'a> {
    context: &'a Context,
    client: Client,
    origin: String,
    /// The ledger's size when the connection was made.
    pub size: u64,
}

/// The entries after a position.
pub struct Page {
    pub records: Vec<v1::EntryRecord>,
    /// Whether the ledger had no further entries.
    pub is_last: bool,
}

impl<'a> Source<'a> {
    /// Connects with the current content of the credential files.
    pub async fn connect(context: &'a Context, scope: &Scope) -> Result<Source<'a>, Failure> {
        let client = scope.tenant.as_ref().map_or_else(|| context.client(), |tenant| context.reader(tenant));
        let client = client.map_err(|error| match error {
            CliError::Usage(message) => Outage::misconfiguration(Peer::Ledger, message),
            error => Outage::misconfiguration(Peer::Ledger, error.to_string()),
        })?;
        let info = client.cluster_info(context.deadline()).await?;
        Ok(Source { context, client, origin: info.origin, size: info.size })
    }

    /// The position of a new feed. A mistyped tenant or start would otherwise make a feed that stays silent.
    pub async fn new_position(&self, scope: &Scope, start: Start) -> Result<Position, Failure> {
        if start.seq > self.size {
            let message =
                format!("--from {} is past the end of the ledger, which has {} entries", start.seq, self.size);
            return Err(CliError::Usage(message).into());
        }
        if let Some(tenant) = &scope.tenant
            && self.first(v1::EntriesRequest { tenant: tenant.clone(), ..Default::default() }).await?.is_none()
        {
            return Err(CliError::Usage(format!("the ledger has no tenant {tenant}")).into());
        }
        Ok(Position { origin: self.origin.clone(), scope: scope.clone(), start, cursor: Cursor::default() })
    }

    /// The next entries. The last entry that was read is read again, to check that the ledger still has the same history.
    pub async fn page(&self, position: &Position) -> Result<Page, Failure> {
        if position.origin != self.origin {
            return Err(fatal(format!(
                "the stored position belongs to the ledger {}, but the nodes serve {}; use another --state directory",
                position.origin, self.origin
            )));
        }
        let (scope, start) = (&position.scope, position.start);
        let tenant = scope.tenant.clone().unwrap_or_default();
        let request = v1::EntriesRequest { tenant, limit: PAGE_ENTRIES, ..Default::default() };
        let (mut entries, repeated) = if let Some(last) = &position.cursor.last_entry {
            let resumed = self.client.entries_after((last.seq, &last.leaf_hash), request, self.context.deadline());
            match self.unless_stalled(resumed).await? {
                Resumption::Continues(entries) => (entries, 1),
                Resumption::Expired(entries) if self.may_skip_after(scope, last).await? => (entries, 0),
                // The node may have been behind, and have received the entry since it ended the listing.
                Resumption::Expired(mut entries) => match self.unless_stalled(entries.next()).await? {
                    None => return Err(self.behind_or_restored(last).await?),
                    Some(_) if scope.tenant.is_none() => return Err(gap(last.seq)),
                    Some(_) => return Err(self.history_changed(last).await?),
                },
                Resumption::Absent => return Err(self.behind_or_restored(last).await?),
                Resumption::Omitted if scope.tenant.is_none() => return Err(gap(last.seq)),
                _ => return Err(self.history_changed(last).await?),
            }
        } else {
            let from_time = start.time.map(|time| time.to_string()).unwrap_or_default();
            let request = v1::EntriesRequest { from_seq: start.seq, from_time, ..request };
            (self.client.entries(request, self.context.deadline()).await?, 0)
        };
        let mut records = Vec::new();
        while let Some(record) = self.unless_stalled(entries.next()).await? {
            records.push(record);
        }
        Ok(Page { is_last: records.len() as u64 + repeated < PAGE_ENTRIES, records })
    }

    /// Whether expiry can explain a gap in the listing at or after an entry. A tenant's credential has gaps in the whole ledger anyway.
    pub async fn may_skip_after(&self, scope: &Scope, last: &Mark) -> Result<bool, Failure> {
        let is_old = crate::terminal::clock::now().0.saturating_sub(last.time.0) >= SHORTEST_CLASS_MICROS;
        Ok(is_old && (scope.tenant.is_some() || self.client.whoami(self.context.deadline()).await?.tenant == SYSTEM))
    }

    /// Times never decrease along a ledger, so a newer entry at or before the position of `last` proves another history.
    async fn behind_or_restored(&self, last: &Mark) -> Result<Failure, Failure> {
        if self.first(system_entries_after(last)).await?.is_some_and(|newer| newer.seq <= last.seq) {
            return self.history_changed(last).await;
        }
        let message = format!(
            "the node does not have entry {}, which the feed has read: it is behind, or the ledger was restored from an older copy",
            last.seq
        );
        Ok(Outage::transient(Peer::Ledger, message).into())
    }

    async fn history_changed(&self, last: &Mark) -> Result<Failure, Failure> {
        let restores = v1::EntriesRequest { r#type: kind::LEDGER_RESTORED.to_owned(), ..system_entries_after(last) };
        let start = match self.first(restores).await?.filter(|restore| restore.seq <= last.seq) {
            Some(restore) => format!("--from {}", restore.seq),
            None => format!("--since {}", last.time),
        };
        Ok(fatal(format!(
            "the ledger no longer has entry {} as the feed read it (HISTORY_CHANGED): it was restored from an older copy, or \
             created again; keep the receiver's events as a record of the lost entries, and start a feed with a new --state \
             directory and {start}",
            last.seq
        )))
    }

    /// The content of one of an entry's payloads, checked against its commitment.
    pub async fn content(&self, entry: &EntryView<'_>, payload: &PayloadView<'_>) -> Result<Content, Failure> {
        if let Some(bytes) = self.payload(entry, payload).await? {
            return Ok(Content::Bytes(bytes));
        }
        // After a failover, a node that is behind lacks the payload too. It was erased only if the node has the entry.
        let (tenant, from_seq) = (entry.tenant.to_owned(), entry.seq.0);
        if self.first(v1::EntriesRequest { tenant, from_seq, ..Default::default() }).await?.is_none() {
            return Err(Outage::transient(Peer::Ledger, format!("the node does not have entry {from_seq} yet")).into());
        }
        Ok(self.payload(entry, payload).await?.map_or(Content::Erased, Content::Bytes))
    }

    /// `None` only if the node does not have the payload: a refused credential must not look like an erasure.
    async fn payload(&self, entry: &EntryView<'_>, payload: &PayloadView<'_>) -> Result<Option<Vec<u8>>, Failure> {
        let found =
            self.client.verified_payload((entry.tenant, entry.seq.0), &payload.commitment, self.context.deadline());
        match found.await {
            Err(ClientError::Protocol(_)) => {
                Err(fatal(format!("the node returned a payload that entry {} does not commit to", entry.seq)))
            }
            found => Ok(found?.map(|found| found.content)),
        }
    }

    async fn first(&self, request: v1::EntriesRequest) -> Result<Option<v1::EntryRecord>, Failure> {
        self.unless_stalled(self.client.first_entry(request, self.context.deadline())).await
    }

    /// A node can stop sending without closing the stream.
    async fn unless_stalled<T>(&self, read: impl Future<Output = Result<T, ClientError>>) -> Result<T, Failure> {
        let patience = self.context.deadline().remaining().saturating_mul(2);
        let stalled = |_| Outage::transient(Peer::Ledger, "the node stopped sending entries".to_owned());
        Ok(tokio::time::timeout(patience, read).await.map_err(stalled)??)
    }
}

fn system_entries_after(last: &Mark) -> v1::EntriesRequest {
    let from_time = Time(last.time.0.saturating_add(1)).to_string();
    v1::EntriesRequest { tenant: SYSTEM.to_owned(), from_time, ..Default::default() }
}

/// The failure for a listing that omits entries near `seq`.
pub fn gap(seq: u64) -> Failure {
    fatal(format!(
        "the node's listing has a gap at entry {seq}; --all-tenants needs a monitor or auditor of the whole ledger, and a \
         tenant's credential needs --tenant"
    ))
}

/// A failure that stops the feed.
pub fn fatal(message: String) -> Failure {
    Failure::Fatal(CliError::Failed(message))
}
