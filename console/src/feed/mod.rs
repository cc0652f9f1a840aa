//! The ledger's entries as the index and the notifier consume them: in batches, from a saved position, with a check that the history is the same.

pub(crate) mod body;
pub(crate) mod database;
mod limits;
pub(crate) mod notice;

use std::time::Instant;

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::v1::{EntriesRequest, EntryRecord};
use assent_sdk::{Client, ClientError, Deadline, Entries, ResumeError};
use futures::stream::{self, BoxStream, StreamExt};
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

pub(crate) use assent_time::now;
pub(crate) use limits::RECONNECT_DELAY;
use limits::{BATCH_DELAY, BATCH_ENTRIES, IDLE_INTERVAL, LAGGING_NODE_WAIT, LEDGER_TIMEOUT};

/// Microseconds in a second.
pub(crate) const SECOND: u64 = 1_000_000;

/// An [`assent_sdk::Mark`] in the form in which the console's databases store it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    pub(crate) seq: u64,
    pub(crate) hash: String,
    pub(crate) time: Time,
}

impl Mark {
    /// The mark after an entry.
    pub(crate) fn of(record: &EntryRecord, entry: &EntryView<'_>) -> Mark {
        Mark { seq: record.seq, hash: hex::encode(&record.leaf_hash), time: entry.time }
    }
}

/// The reason why a consumer stopped following the ledger.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FeedError {
    /// The marked entry is not in the ledger.
    #[error("the ledger is a different one, or was restored from an older copy")]
    HistoryChanged,
    /// The console's credential is unknown or revoked.
    #[error("the ledger rejects the console's own credential; put a valid monitor token in --monitor-token-file")]
    Credential,
    /// The ledger is unreachable or refuses the request.
    #[error("cannot read the ledger's entries: {0}")]
    Client(ClientError),
    /// The consumer cannot store its progress.
    #[error("cannot use the database file: {0}")]
    Database(#[from] database::DatabaseError),
}

impl From<ClientError> for FeedError {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Refused { code, .. } if code == "HISTORY_CHANGED" => FeedError::HistoryChanged,
            ClientError::Refused { code, .. } if code == "UNAUTHENTICATED" => FeedError::Credential,
            error => FeedError::Client(error),
        }
    }
}

/// Consecutive entries.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(crate) records: Vec<EntryRecord>,
    /// Whether the feed has delivered every entry that existed when it was opened.
    pub(crate) is_live: bool,
    /// Whether more entries are probably waiting.
    pub(crate) is_full: bool,
    /// Whether the ledger has skipped expired entries among them.
    pub(crate) has_gaps: bool,
}

/// An entry, or `None` at the end of the existing entries, with whether the listing has skipped expired entries so far.
type Item = (Option<EntryRecord>, bool);

/// An open listing of entries. It is wrapped in a stream, because [`Entries::next`] cannot be cancelled safely.
pub(crate) struct Feed {
    items: BoxStream<'static, Result<Item, ClientError>>,
    is_live: bool,
}

impl Feed {
    /// Follows the entries after `mark` that are not older than `since`. Fails unless the ledger has the marked entry.
    pub(crate) async fn open(client: Client, mark: Option<&Mark>, since: Time) -> Result<Feed, FeedError> {
        let mark = mark.map(|mark| assent_sdk::Mark::new(mark.seq, mark.time, mark.hash.clone()));
        let request = EntriesRequest { from_time: since.to_string(), ..EntriesRequest::default() };
        let started = Instant::now();
        loop {
            match client.entries_after(mark.as_ref(), request.clone(), deadline()).await {
                Ok(entries) => return Ok(Feed { items: stream::try_unfold(entries, read).boxed(), is_live: false }),
                Err(ResumeError::Client(error)) => return Err(error.into()),
                // After a failover, the node may not have applied the entry yet.
                Err(ResumeError::Behind(_)) if started.elapsed() < LAGGING_NODE_WAIT => sleep(RECONNECT_DELAY).await,
                Err(_) => return Err(FeedError::HistoryChanged),
            }
        }
    }

    /// The next entries. An idle ledger yields an empty batch periodically, so that the consumer can do its housekeeping.
    pub(crate) async fn next(&mut self) -> Result<Batch, FeedError> {
        let mut items = Vec::from_iter(timeout(IDLE_INTERVAL, self.items.next()).await.unwrap_or_default());
        if let [Ok(_)] = items[..] {
            let more = self.items.by_ref().take(BATCH_ENTRIES - 1).take_until(sleep(BATCH_DELAY));
            items.extend(more.collect::<Vec<_>>().await);
        }
        let (mut records, mut has_gaps) = (Vec::with_capacity(items.len()), false);
        for item in items {
            // The entries that an error drops follow the consumer's mark, so it reads them again.
            let (record, follows_gap) = item?;
            self.is_live |= record.is_none();
            has_gaps |= follows_gap && record.is_some();
            records.extend(record);
        }
        Ok(Batch { is_live: self.is_live, is_full: records.len() >= BATCH_ENTRIES / 2, records, has_gaps })
    }
}

/// Reads the next item. At the end of the existing entries, the listing starts to follow new ones.
async fn read(mut entries: Entries) -> Result<Option<(Item, Entries)>, ClientError> {
    let record = entries.next().await?;
    if record.is_none() {
        entries.follow().await?;
    }
    Ok(Some(((record, entries.first_expired().is_some()), entries)))
}

/// The deadline for one request to the ledger, and for resuming a stream.
pub(crate) fn deadline() -> Deadline {
    Deadline::after(LEDGER_TIMEOUT)
}
