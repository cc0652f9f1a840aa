//! Reads the ledger for a feed, one page at a time. No stream stays open while the receiver is slow.

use std::time::Duration;

use assent_calls::kind;
use assent_ledger::entry::{EntryView, PayloadView};
use assent_platform::delivery::Outage;
use assent_sdk::{Client, ClientError, Deadline, Mark, ResumeError, v1};

use super::limits::PAGE_ENTRIES;
use super::ocsf::Content;
use super::position::{Cursor, Position, Scope};
use super::{FeedError, Host, Options};

/// The tenant of the ledger's own entries.
const SYSTEM: &str = "-";
const SHORTEST_CLASS_MICROS: u64 = 86_400 * 1_000_000;

/// A connection to the ledger.
#[derive(Clone)]
pub struct Source {
    client: Client,
    timeout: Duration,
    origin: String,
    /// The ledger's size when the connection was made.
    pub size: u64,
}

impl Source {
    /// Connects with the current content of the credential files.
    pub async fn connect(host: &dyn Host, options: &Options) -> Result<Source, FeedError> {
        let client = host.connect(options.scope.tenant.as_deref());
        let client = client.map_err(|error| FeedError::Ledger(Outage::misconfiguration(error.to_string())))?;
        let info = client.cluster_info(Deadline::after(options.timeout)).await?;
        Ok(Source { client, timeout: options.timeout, origin: info.origin, size: info.size })
    }

    /// The position of a new feed. A mistyped tenant or start would otherwise make a feed that stays silent.
    pub async fn new_position(&self, Options { scope, start, .. }: &Options) -> Result<Position, FeedError> {
        if start.seq > self.size {
            let message =
                format!("--from {} is past the end of the ledger, which has {} entries", start.seq, self.size);
            return Err(FeedError::Setting(message));
        }
        if let Some(tenant) = &scope.tenant
            && self.first(v1::EntriesRequest { tenant: tenant.clone(), ..Default::default() }).await?.is_none()
        {
            return Err(FeedError::Setting(format!("the ledger has no tenant {tenant}")));
        }
        Ok(Position { origin: self.origin.clone(), scope: scope.clone(), start: *start, cursor: Cursor::default() })
    }

    /// The entries after a position, and whether the ledger had no further ones.
    pub async fn page(&self, position: &Position) -> Result<(Vec<v1::EntryRecord>, bool), FeedError> {
        if position.origin != self.origin {
            return Err(FeedError::OtherLedger(position.origin.clone(), self.origin.clone()));
        }
        let (last, start) = (position.cursor.last_entry.as_ref(), position.start);
        let request = v1::EntriesRequest {
            tenant: position.scope.tenant.clone().unwrap_or_default(),
            from_seq: start.seq,
            from_time: start.time.filter(|_| last.is_none()).map(|time| time.to_string()).unwrap_or_default(),
            limit: PAGE_ENTRIES,
            ..Default::default()
        };
        let mut entries = match self.unless_stalled(self.client.entries_after(last, request, self.deadline())).await? {
            Ok(entries) => entries,
            Err(ResumeError::Client(error)) => return Err(error.into()),
            Err(ResumeError::HistoryChanged(last)) => return Err(self.history_changed(&last).await?),
            Err(behind) => return Err(FeedError::Ledger(Outage::transient(behind.to_string()))),
        };
        let mut records = Vec::new();
        while let Some(record) = self.unless_stalled(entries.next()).await?? {
            records.push(record);
        }
        if let Some(last) = last.filter(|_| entries.omits_mark())
            && !self.may_skip_after(&position.scope, last).await?
        {
            return Err(match (records.is_empty(), &position.scope.tenant) {
                (true, _) => FeedError::Ledger(Outage::transient(ResumeError::Behind(last.seq).to_string())),
                (false, None) => FeedError::Gap(last.seq),
                (false, Some(_)) => self.history_changed(last).await?,
            });
        }
        let is_last = records.len() as u64 + u64::from(last.is_some()) < PAGE_ENTRIES;
        Ok((records, is_last))
    }

    /// Whether expiry can explain a gap in the listing at or after an entry. A tenant's credential has gaps in the whole ledger anyway.
    pub async fn may_skip_after(&self, scope: &Scope, last: &Mark) -> Result<bool, FeedError> {
        let is_old = assent_time::now().0.saturating_sub(last.time.0) >= SHORTEST_CLASS_MICROS;
        Ok(is_old && (scope.tenant.is_some() || self.client.whoami(self.deadline()).await?.tenant == SYSTEM))
    }

    /// The error for a lost entry, with the point at which a new feed misses nothing.
    async fn history_changed(&self, last: &Mark) -> Result<FeedError, FeedError> {
        let restores = v1::EntriesRequest { r#type: kind::LEDGER_RESTORED.to_owned(), ..last.later_system_entries() };
        let start = match self.first(restores).await?.filter(|restore| restore.seq <= last.seq) {
            Some(restore) => format!("--from {}", restore.seq),
            None => format!("--since {}", last.time),
        };
        Ok(FeedError::HistoryChanged(last.seq, start))
    }

    /// The content of one of an entry's payloads, checked against its commitment.
    pub async fn content(&self, entry: &EntryView<'_>, payload: &PayloadView<'_>) -> Result<Content, FeedError> {
        if let Some(bytes) = self.payload(entry, payload).await? {
            return Ok(Content::Bytes(bytes));
        }
        // After a failover, a node that is behind lacks the payload too. It was erased only if the node has the entry.
        let (tenant, from_seq) = (entry.tenant.to_owned(), entry.seq.0);
        if self.first(v1::EntriesRequest { tenant, from_seq, ..Default::default() }).await?.is_none() {
            return Err(FeedError::Ledger(Outage::transient(format!("the node does not have entry {from_seq} yet"))));
        }
        Ok(self.payload(entry, payload).await?.map_or(Content::Erased, Content::Bytes))
    }

    /// `None` only if the node does not have the payload: a refused credential must not look like an erasure.
    async fn payload(&self, entry: &EntryView<'_>, payload: &PayloadView<'_>) -> Result<Option<Vec<u8>>, FeedError> {
        match self.client.verified_payload((entry.tenant, entry.seq.0), &payload.commitment, self.deadline()).await {
            Err(ClientError::Protocol(_)) => Err(FeedError::WrongPayload(entry.seq.0)),
            found => Ok(found?.map(|found| found.content)),
        }
    }

    async fn first(&self, request: v1::EntriesRequest) -> Result<Option<v1::EntryRecord>, FeedError> {
        Ok(self.unless_stalled(self.client.first_entry(request, self.deadline())).await??)
    }

    /// A node can stop sending without closing the stream.
    async fn unless_stalled<T>(&self, read: impl Future<Output = T>) -> Result<T, FeedError> {
        let stalled = |_| FeedError::Ledger(Outage::transient("the node stopped sending entries".to_owned()));
        tokio::time::timeout(self.deadline().remaining().saturating_mul(2), read).await.map_err(stalled)
    }

    fn deadline(&self) -> Deadline {
        Deadline::after(self.timeout)
    }
}
