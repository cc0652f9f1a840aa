//! The ledger's entries as the index and the notifier consume them: in batches, from a saved position, with a check that the history is the same.

pub(crate) mod body;
pub(crate) mod database;
mod limits;
pub(crate) mod notice;

use std::time::Instant;

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::v1::{EntriesRequest, EntryRecord};
use assent_sdk::{Client, ClientError, Deadline, Resumption};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

pub(crate) use assent_time::now;
pub(crate) use limits::RECONNECT_DELAY;
use limits::{BATCH_DELAY, BATCH_ENTRIES, IDLE_INTERVAL, LAGGING_NODE_WAIT, LEDGER_TIMEOUT};

/// Microseconds in a second.
pub(crate) const SECOND: u64 = 1_000_000;

/// The last entry that a consumer has processed. Its hash covers the origin and, through the chain, all earlier entries.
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

/// The reason why a feed ended.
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

enum Message {
    /// With whether the listing has skipped expired entries so far.
    Entry(EntryRecord, bool),
    Live,
    Failed(FeedError),
}

/// An open stream of entries. A task reads ahead, because the SDK's `next` cannot be cancelled safely.
pub(crate) struct Feed {
    messages: mpsc::Receiver<Message>,
    task: JoinHandle<()>,
    is_live: bool,
}

impl Feed {
    /// Follows the entries after `mark` that are not older than `since`.
    pub(crate) async fn open(client: Client, mark: Option<&Mark>, since: Time) -> Result<Feed, FeedError> {
        if let Some(mark) = mark {
            check_history(&client, mark).await?;
        }
        let (sender, messages) = mpsc::channel(BATCH_ENTRIES);
        let mark = mark.cloned();
        let task = tokio::spawn(async move {
            if let Err(error) = read(&client, mark, since, &sender).await {
                let _ = sender.send(Message::Failed(error)).await;
            }
        });
        Ok(Feed { messages, task, is_live: false })
    }

    /// The next entries. An idle ledger yields an empty batch periodically, so that the consumer can do its housekeeping.
    pub(crate) async fn next(&mut self) -> Result<Batch, FeedError> {
        let mut messages = Vec::new();
        match tokio::time::timeout(IDLE_INTERVAL, self.messages.recv()).await {
            Ok(Some(message)) => messages.push(message),
            Ok(None) => return Err(ClientError::Protocol("the stream of entries ended".to_owned()).into()),
            Err(_) => {}
        }
        if !messages.is_empty() && self.messages.len() < BATCH_ENTRIES / 2 {
            tokio::time::sleep(BATCH_DELAY).await;
        }
        messages.extend(std::iter::from_fn(|| self.messages.try_recv().ok()).take(BATCH_ENTRIES));
        let (mut records, mut has_gaps) = (Vec::with_capacity(messages.len()), false);
        for message in messages {
            match message {
                Message::Entry(record, follows_gap) => {
                    records.push(record);
                    has_gaps |= follows_gap;
                }
                Message::Live => self.is_live = true,
                // The dropped entries follow the consumer's mark, so it reads them again.
                Message::Failed(error) => return Err(error),
            }
        }
        Ok(Batch { is_live: self.is_live, is_full: records.len() >= BATCH_ENTRIES / 2, records, has_gaps })
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The deadline for one request to the ledger, and for resuming a stream.
pub(crate) fn deadline() -> Deadline {
    Deadline::after(LEDGER_TIMEOUT)
}

/// Fails unless the ledger has the marked entry.
async fn check_history(client: &Client, mark: &Mark) -> Result<(), FeedError> {
    let started = Instant::now();
    loop {
        let request = EntriesRequest { limit: 1, ..EntriesRequest::default() };
        match client.entries_after((mark.seq, &mark.hash), request, deadline()).await? {
            Resumption::Continues(_) | Resumption::Expired(_) => return Ok(()),
            // After a failover, the node may not have applied the entry yet.
            Resumption::Absent if started.elapsed() < LAGGING_NODE_WAIT => tokio::time::sleep(RECONNECT_DELAY).await,
            _ => return Err(FeedError::HistoryChanged),
        }
    }
}

/// Lists the existing entries, reports that the feed is live, and then follows new ones.
async fn read(
    client: &Client,
    mark: Option<Mark>,
    since: Time,
    sender: &mpsc::Sender<Message>,
) -> Result<(), FeedError> {
    let from_seq = mark.map_or(0, |mark| mark.seq.saturating_add(1));
    let request = EntriesRequest { from_seq, from_time: since.to_string(), ..EntriesRequest::default() };
    let mut entries = client.entries(request, deadline()).await?;
    loop {
        let message = match entries.next().await? {
            Some(record) => Message::Entry(record, entries.first_expired().is_some()),
            None => entries.follow().await.map(|()| Message::Live)?,
        };
        if sender.send(message).await.is_err() {
            return Ok(());
        }
    }
}
