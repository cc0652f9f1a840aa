//! Listing entries, unverified. An interrupted stream resumes at the next entry, on another node if necessary. A follower that
//! has stored its position resumes with [`Client::entries_after`].

use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_ledger::hash::leaf_hash;
use assent_platform::backoff::Backoff;
use assent_proto::v1;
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
}

/// What a node has in the place of an entry that was read earlier.
#[non_exhaustive]
pub enum Resumption {
    /// The same entry. These are the entries after it.
    Continues(Entries),
    /// The entry has expired. These are the remaining entries after it.
    Expired(Entries),
    /// Nothing from there on: the node is behind, or the ledger was restored from an older copy.
    Absent,
    /// Only later entries: the selection or the credential excludes the one at that position.
    Omitted,
    /// Another entry: the ledger was restored from an older copy, or is a different one.
    Changed,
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

    /// Resumes a listing after the entry with this position and hexadecimal leaf hash. That entry is read again, to check that the ledger
    /// still has the same history: the request's filters must admit it, and it counts towards the limit.
    pub async fn entries_after(
        &self,
        (seq, hash): (u64, &str),
        request: v1::EntriesRequest,
        deadline: Deadline,
    ) -> Result<Resumption, ClientError> {
        let mut entries =
            self.entries(v1::EntriesRequest { from_seq: seq, follow: false, ..request }, deadline).await?;
        Ok(match entries.next().await? {
            Some(first) if leaf_hash(&first.leaf).to_string() == hash => Resumption::Continues(entries),
            Some(first) if first.seq <= seq => Resumption::Changed,
            ahead if self.has_expired(seq, hash, Deadline::after(entries.resume_timeout)).await? => {
                Resumption::Expired(Entries { ahead, ..entries })
            }
            Some(_) => Resumption::Omitted,
            None => Resumption::Absent,
        })
    }
}

impl Entries {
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
        let pause = outage.backoff.jittered_pause(failure.retry_after);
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
