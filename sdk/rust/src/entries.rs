//! Listing entries, unverified. An interrupted stream resumes at the next entry, on another node if necessary. A follower that
//! has stored its position resumes with [`Client::entries_after`].

use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_ledger::entry::EntryView;
use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::{TenantId, Time};
use assent_platform::backoff::Backoff;
use assent_proto::v1;
use serde::{Deserialize, Serialize};
use tonic::metadata::MetadataValue;
use tonic::{Response, Status, Streaming};

use crate::call::{authorized, call};
use crate::client::{Client, ledger};
use crate::deadline::{Deadline, backoff};
use crate::endpoints::Endpoints;
use crate::error::{ClientError, Effect, Failure, History, Kind};

/// The timeout that is sent with a stream that follows the ledger.
const FOLLOW_MAX: Duration = Duration::from_secs(86_400);
/// A following stream that stays open this long has recovered, even if no entry arrives.
const RECOVERED_AFTER: Duration = Duration::from_secs(1);
/// Response metadata with the node's ledger size when it opened the stream. Older nodes do not send it.
const SIZE_KEY: &str = "assent-size";
/// Request metadata that asks for a record without a hash in place of the first expired entry. Older nodes ignore it.
const MARK_EXPIRED_KEY: &str = "assent-mark-expired";

/// Entries as they come.
pub struct Entries {
    endpoints: Arc<Endpoints>,
    /// The request for the entries that have not been returned yet.
    rest: v1::EntriesRequest,
    /// The ledger's size on the first node. A node with fewer entries would end the listing early.
    size_min: u64,
    /// The position and hash of the last entry that was returned.
    last: Option<(u64, Vec<u8>)>,
    /// How long to try to resume after an interruption.
    resume_timeout: Duration,
    state: State,
    outage: Option<Outage>,
    first_expired: Option<u64>,
    /// An entry that has been received but not returned.
    ahead: Option<v1::EntryRecord>,
    omits_mark: bool,
}

/// The last entry that a follower has processed. A restored ledger reuses positions, so the position alone does not identify it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Mark {
    /// Its position.
    pub seq: u64,
    /// Its time.
    pub time: Time,
    /// Its hexadecimal leaf hash, which covers the origin and, through the chain, all earlier entries.
    pub leaf_hash: String,
}

impl Mark {
    /// A mark that was stored in another form.
    pub const fn new(seq: u64, time: Time, leaf_hash: String) -> Mark {
        Mark { seq, time, leaf_hash }
    }

    /// The mark of the entry that was parsed from `leaf`.
    pub fn of(entry: &EntryView<'_>, leaf: &[u8]) -> Mark {
        Mark::new(entry.seq.0, entry.time, leaf_hash(leaf).to_string())
    }

    /// A listing of the system tenant's entries that are newer than this one.
    pub fn later_system_entries(&self) -> v1::EntriesRequest {
        let from_time = Time(self.time.0.saturating_add(1)).to_string();
        v1::EntriesRequest { tenant: TenantId::system().to_string(), from_time, ..Default::default() }
    }
}

/// The reason why a listing cannot continue after a [`Mark`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ResumeError {
    /// A request failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The node has no entry at or after this position, and nothing proves that it never will.
    #[error(
        "the node does not have entry {0}, which was read: it is behind, or the ledger was restored from an older copy"
    )]
    Behind(u64),
    /// The marked entry is not in the ledger.
    #[error("the ledger is a different one, or was restored from an older copy")]
    HistoryChanged(Mark),
}

enum State {
    /// `repeats`: the stream begins with the last entry that was returned, to show that it continues the same history.
    Open {
        stream: Box<Streaming<v1::EntryRecord>>,
        since: Instant,
        repeats: bool,
    },
    Interrupted,
    Complete,
}

/// The interruptions since the stream last made progress.
struct Outage {
    deadline: Deadline,
    backoff: Backoff,
    history: History,
}

impl Client {
    /// Entries in order. The deadline bounds the time until the stream is open. After each interruption the client
    /// tries for the same length of time to resume.
    pub async fn entries(&self, request: v1::EntriesRequest, deadline: Deadline) -> Result<Entries, ClientError> {
        let mut entries = Entries {
            endpoints: self.endpoints.clone(),
            rest: request,
            size_min: 0,
            last: None,
            resume_timeout: deadline.remaining(),
            state: State::Interrupted,
            outage: None,
            first_expired: None,
            ahead: None,
            omits_mark: false,
        };
        entries.open(deadline).await?;
        Ok(entries)
    }

    /// The first entry of a listing.
    pub async fn first_entry(
        &self,
        request: v1::EntriesRequest,
        deadline: Deadline,
    ) -> Result<Option<v1::EntryRecord>, ClientError> {
        self.entries(v1::EntriesRequest { limit: 1, ..request }, deadline).await?.next().await
    }

    /// Resumes a listing after a stored mark; without one, it starts as requested. The marked entry is read again, to check that the
    /// ledger still has the same history, and counts towards the limit. It may have expired. The listing ends at the newest entry, and
    /// [`Entries::follow`] continues it.
    pub async fn entries_after(
        &self,
        mark: Option<&Mark>,
        request: v1::EntriesRequest,
        deadline: Deadline,
    ) -> Result<Entries, ResumeError> {
        let from_seq = mark.map_or(request.from_seq, |mark| mark.seq);
        let mut entries = self.entries(v1::EntriesRequest { from_seq, follow: false, ..request }, deadline).await?;
        let Some(mark) = mark else { return Ok(entries) };
        let timeout = entries.resume_timeout;
        let is_changed = match entries.next().await? {
            Some(first) if leaf_hash(&first.leaf).to_string() == mark.leaf_hash => return Ok(entries),
            Some(first) if first.seq <= mark.seq => true,
            ahead if self.has_expired(mark.seq, &mark.leaf_hash, Deadline::after(timeout)).await? => {
                entries.rest.from_seq = entries.rest.from_seq.max(mark.seq.saturating_add(1));
                return Ok(Entries { ahead, omits_mark: true, ..entries });
            }
            Some(_) => true,
            // Times never decrease along a ledger, so a newer entry at or before the marked position proves another history.
            None => {
                let newer = self.first_entry(mark.later_system_entries(), Deadline::after(timeout)).await;
                matches!(newer, Ok(Some(newer)) if newer.seq <= mark.seq)
            }
        };
        Err(if is_changed { ResumeError::HistoryChanged(mark.clone()) } else { ResumeError::Behind(mark.seq) })
    }
}

impl Entries {
    /// Whether [`Client::entries_after`] resumed without reading the marked entry again: it has expired, or this credential cannot list it.
    pub const fn omits_mark(&self) -> bool {
        self.omits_mark
    }

    /// The next entry; `None` when the listing is complete. An error means that a node refused the caller, or that no
    /// node resumed the listing in time, or that a restore has lost entries that were returned (`HISTORY_CHANGED`).
    pub async fn next(&mut self) -> Result<Option<v1::EntryRecord>, ClientError> {
        if let Some(record) = self.ahead.take() {
            return Ok(Some(record));
        }
        loop {
            let (message, since, repeats) = match &mut self.state {
                State::Complete => return Ok(None),
                State::Open { stream, since, repeats } => match stream.message().await {
                    Ok(Some(marker)) if marker.leaf.is_empty() && marker.leaf_hash.is_empty() => {
                        self.first_expired.get_or_insert(marker.seq);
                        continue;
                    }
                    message => (message, *since, std::mem::take(repeats)),
                },
                State::Interrupted => {
                    let deadline = self.outage().deadline;
                    self.open(deadline).await.inspect_err(|_| self.outage = None)?;
                    continue;
                }
            };
            let status = match message {
                Ok(Some(record)) if repeats && self.last == Some((record.seq, record.leaf_hash.to_vec())) => continue,
                Ok(record) if repeats && (record.is_some() || !self.rest.follow) => return Err(self.history_changed()),
                Ok(Some(record)) => {
                    self.advance(&record);
                    return Ok(Some(record));
                }
                // Older nodes end the stream without an error when they stop.
                Ok(None) if self.rest.follow => Status::unavailable("the node ended the stream"),
                Ok(None) => {
                    self.state = State::Complete;
                    continue;
                }
                Err(status) => status,
            };
            self.state = State::Interrupted;
            if self.rest.follow && since.elapsed() >= RECOVERED_AFTER {
                self.outage = None;
            }
            self.pause(Failure::from_status(&status)).await.inspect_err(|_| self.outage = None)?;
        }
    }

    /// The rest of the listing.
    pub async fn collect(mut self) -> Result<Vec<v1::EntryRecord>, ClientError> {
        let mut records = Vec::new();
        while let Some(record) = self.next().await? {
            records.push(record);
        }
        Ok(records)
    }

    /// Continues the listing with the entries that are recorded later, without a limit.
    pub async fn follow(&mut self) -> Result<(), ClientError> {
        (self.rest.follow, self.rest.limit) = (true, 0);
        self.open(Deadline::after(self.resume_timeout)).await
    }

    /// The position of the first entry that the listing has skipped so far because it has expired. That entry is of the selected tenant or
    /// run, and its span overlaps the period; the other filters cannot be applied to it.
    pub const fn first_expired(&self) -> Option<u64> {
        self.first_expired
    }

    /// Removes a returned entry from the rest of the listing.
    fn advance(&mut self, record: &v1::EntryRecord) {
        self.outage = None;
        self.last = Some((record.seq, record.leaf_hash.to_vec()));
        self.rest.from_seq = record.seq.saturating_add(1);
        match self.rest.limit {
            0 => {}
            1 => self.state = State::Complete,
            _ => self.rest.limit -= 1,
        }
    }

    fn history_changed(&mut self) -> ClientError {
        self.state = State::Interrupted;
        let seq = self.rest.from_seq.saturating_sub(1);
        let message = format!(
            "the ledger no longer has the entry that was read at seq {seq}: it was restored from an older copy; \
             read again from its last assent.ledger.restored entry, and keep what you read after that as a record of the loss"
        );
        ClientError::Refused { code: "HISTORY_CHANGED".to_owned(), message }
    }

    fn outage(&mut self) -> &mut Outage {
        self.outage.get_or_insert_with(|| Outage {
            deadline: Deadline::after(self.resume_timeout),
            backoff: backoff(self.endpoints.policy()),
            history: History::default(),
        })
    }

    /// Waits before the next attempt, or gives up.
    async fn pause(&mut self, failure: Failure) -> Result<(), ClientError> {
        if failure.is_about_credential() && self.endpoints.exchanges() {
            // The stream outlived its credential. Opening the next one fails if no new credential can be had.
            return Ok(());
        }
        let outage = self.outage();
        outage.history.note(&failure);
        let pause = failure.pause(&mut outage.backoff);
        if failure.effect == Effect::Refused || outage.deadline.remaining() <= pause {
            return Err(outage.history.give_up(&Kind::Read, failure));
        }
        tokio::time::sleep(pause).await;
        Ok(())
    }

    /// Opens a stream for the rest of the listing. A node that is stopping, cut off or behind fails the attempt, so the next node is tried.
    async fn open(&mut self, deadline: Deadline) -> Result<(), ClientError> {
        let mut request = self.rest.clone();
        let follow = request.follow;
        let mut size_min = if follow { 0 } else { self.size_min };
        if let Some((seq, _)) = &self.last {
            size_min = size_min.max(request.from_seq);
            request.from_seq = *seq;
            request.limit = if request.limit == 0 { 0 } else { request.limit.saturating_add(1) };
        }
        let opened = call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            // A stream lives longer than one attempt: the node must not cut it at the attempt's time.
            let life = if follow { FOLLOW_MAX } else { deadline.remaining() };
            let token = message.metadata().get("authorization").cloned();
            let mut request = authorized(message.into_inner(), token.as_ref(), life);
            request.metadata_mut().insert(MARK_EXPIRED_KEY, MetadataValue::from_static("1"));
            let response = ledger(channel).entries(request).await?;
            let size = response.metadata().get(SIZE_KEY).and_then(|size| size.to_str().ok()?.parse::<u64>().ok());
            if let Some(size) = size.filter(|size| *size < size_min) {
                return Err(Status::unavailable(format!(
                    "the node has only {size} of {size_min} entries: it is behind, or the ledger was restored from an older copy"
                )));
            }
            Ok(Response::new((response.into_inner(), size)))
        });
        let (stream, size) = opened.await?;
        if self.size_min == 0 {
            self.size_min = size.unwrap_or_default();
        }
        self.state = State::Open { stream: Box::new(stream), since: Instant::now(), repeats: self.last.is_some() };
        Ok(())
    }
}
