//! The three stages of applying a committed Raft entry: read, decide, then record and write once.
//!
//! Nothing here may fail and go on: an error that only this replica has would make its record differ.
//!
//! A crash in any stage or between two leaves the store before the entry, and nobody answered. The Raft log has the entry, and the next
//! start decides it again, with the same result.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use assent_kernel::codec::CodecError;
use assent_kernel::command::{Batch, Command, CommandBody, Role};
use assent_kernel::machine::{DecidedBatch, Decider, LogPosition, ReadBatch};
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::ids::NodeId;
use openraft::EntryPayload;

use super::ahead::Ahead;
use super::backlog::Backlog;
use super::commit::{self, CommitError};
use super::generation::Generation;
use super::load::Loaded;
use super::{Store, View};
use crate::cipher;
use crate::raft::types::{BatchAnswer, Entry, LogId, StoredMembership};
use crate::runtime::aside;

/// How long to wait for room on the disk before a write is tried again.
pub(super) const ROOM_PAUSE: Duration = Duration::from_millis(500);

/// What deciding owns.
pub(super) struct SerialStage {
    decider: Decider,
    state: Ahead,
    voters: Vec<NodeId>,
}

impl SerialStage {
    /// Goes on where a generation ends.
    pub(super) fn new(loaded: &Loaded, generation: View, backlog: Arc<Backlog>) -> Self {
        let voters = loaded.membership.voter_ids().map(NodeId).collect();
        SerialStage { decider: loaded.machine.decider(), state: Ahead::new(generation, backlog), voters }
    }

    fn decide(&mut self, batch: &ReadBatch, log_id: &LogId) -> DecidedBatch {
        let position = LogPosition {
            index: log_id.index,
            term: log_id.leader_id.term,
            leader: NodeId(log_id.leader_id.node_id),
            membership: self.voters.clone(),
        };
        self.state.prepare();
        let decided = self.decider.decide(&self.state, batch, &position);
        self.state.take_in(&decided);
        decided
    }
}

/// A Raft entry that waits to be decided.
pub(super) enum Read {
    Blank,
    Membership(StoredMembership),
    Batch(ReadBatch),
    TooLarge(CodecError),
    Unreadable(CodecError),
}

/// A Raft entry that waits to be recorded.
pub(super) enum Decided {
    Blank,
    Membership(StoredMembership),
    Batch(ReadBatch, DecidedBatch),
    TooLarge,
    PassedOver,
}

impl Store {
    /// All stages at once. The backlog must be empty.
    pub(crate) fn apply_or_stop(&self, entry: Entry) -> io::Result<BatchAnswer> {
        let log_id = entry.log_id;
        self.record(log_id, self.decide(log_id, self.read(entry)))
    }

    /// The first stage. It looks at no state.
    pub(super) fn read(&self, entry: Entry) -> Read {
        let bytes = match entry.payload {
            EntryPayload::Blank => return Read::Blank,
            EntryPayload::Membership(members) => {
                return Read::Membership(StoredMembership::new(Some(entry.log_id), members));
            }
            EntryPayload::Normal(batch) => batch.bytes,
        };
        self.bytes_since_snapshot.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        if let Some(excess) = Batch::excess(&bytes) {
            return Read::TooLarge(excess);
        }
        self.reading
            .on(|| or_stop(|| Batch::decode(&bytes).map(ReadBatch::new).map_or_else(Read::Unreadable, Read::Batch)))
    }

    /// The second stage. The caller has its result recorded, or marked as decided in the backlog, before the next entry is decided.
    ///
    /// Once an entry could not be read, it and all that follow are passed over: openraft takes them for applied, so that it goes on to
    /// replicate and to vote, while the store's position stays before them. The next start goes on from that position; the log is purged
    /// only behind a snapshot, which cannot reach beyond it.
    pub(super) fn decide(&self, log_id: LogId, read: Read) -> Decided {
        let decide = || {
            let mut stage = self.serial_stage();
            if self.outdated.is_up() {
                self.outdated.pass_over();
                return Decided::PassedOver;
            }
            match read {
                Read::Blank => Decided::Blank,
                Read::Membership(membership) => {
                    stage.voters = membership.voter_ids().map(NodeId).collect();
                    Decided::Membership(membership)
                }
                Read::Batch(batch) => {
                    let decided = stage.decide(&batch, &log_id);
                    Decided::Batch(batch, decided)
                }
                Read::TooLarge(excess) => {
                    // A rule of the record: every replica, of whatever release, passes over this batch and has the same ledger after it.
                    tracing::error!(%log_id, %excess, "a committed batch exceeds the size limit: every replica skips it");
                    Decided::TooLarge
                }
                Read::Unreadable(error) => {
                    self.backlog.wait_for_decided();
                    self.outdated.raise(log_id.index, &error);
                    Decided::PassedOver
                }
            }
        };
        self.deciding.on(|| or_stop(decide))
    }

    /// The third stage. After an error the caller applies nothing more.
    pub(super) fn record(&self, log_id: LogId, decided: Decided) -> io::Result<BatchAnswer> {
        let recorded = self.recording.on(|| or_stop(|| self.write(log_id, decided)));
        self.flush_in_time();
        recorded.inspect_err(|error| tracing::error!(%error, "a committed entry cannot be applied; stopping"))
    }

    fn write(&self, log_id: LogId, decided: Decided) -> io::Result<BatchAnswer> {
        let mut loaded = self.applier();
        let generation = self.view();
        let position = |members| when_there_is_room(|| commit::commit_position(&generation, &log_id, members));
        let answer = match decided {
            Decided::PassedOver => return Ok(BatchAnswer::NotApplied),
            Decided::Blank => position(None).map(|()| BatchAnswer::Nothing)?,
            Decided::TooLarge => position(None).map(|()| BatchAnswer::TooLarge)?,
            Decided::Membership(membership) => {
                position(Some(&membership))?;
                loaded.membership = membership;
                BatchAnswer::Nothing
            }
            Decided::Batch(read, decided) => {
                let applied = loaded.machine.record(decided, cipher::encrypt);
                when_there_is_room(|| commit::commit(&generation, &self.storage_key, &applied, &log_id))?;
                if !applied.erased.is_empty() {
                    self.erased_index.store(log_id.index, Ordering::Relaxed);
                }
                self.compare_cosigned(&generation, read.commands());
                BatchAnswer::Applied(Arc::new(applied))
            }
        };
        loaded.last_applied = Some(log_id);
        self.announce(&loaded);
        Ok(answer)
    }

    /// Committed cosignatures of a checkpoint that this node does not have: a quorum contradicts it. What the kernel here made of the
    /// command does not matter: to a replica of another size it is stale, and just that replica must be found out.
    fn compare_cosigned(&self, generation: &Generation, commands: &[Command]) {
        for command in commands {
            let CommandBody::Cosigned(facts) = &command.body else { continue };
            if command.caller.role != Role::Node {
                continue;
            }
            let own = generation.root_at(facts.size).map(|root| Checkpoint {
                origin: self.origin.clone(),
                size: facts.size,
                root,
            });
            match own {
                Ok(own) if own.digest() == facts.checkpoint => {}
                Ok(own) => self.fence.raise(&format!(
                    "a quorum cosigned a checkpoint of size {} that differs from this node's, whose root is {}",
                    facts.size, own.root
                )),
                Err(error) => {
                    self.fence.raise(&format!("checkpoint of size {} cannot be recomputed: {error}", facts.size))
                }
            }
        }
    }
}

/// A panic ends the process: the state may be half changed in memory, and what is on disk is whole.
fn or_stop<T>(stage: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(stage)).unwrap_or_else(|_| {
        tracing::error!("a panic while applying a committed entry; stopping");
        std::process::abort()
    })
}

/// Writes what an entry came to, again and again while the disk is full. The entry is in the Raft log, and nobody is answered before it is
/// written: a crash while this waits leaves it to be applied at the next start.
fn when_there_is_room(write: impl Fn() -> Result<(), CommitError>) -> io::Result<()> {
    let mut told = false;
    loop {
        match write() {
            Err(CommitError::Db(error)) if error.is_out_of_room() => {
                if !told {
                    tracing::error!(%error, "the database is out of disk space: applying is paused until space is freed");
                    told = true;
                }
                aside(|| std::thread::sleep(ROOM_PAUSE));
            }
            written => return written.map_err(io::Error::other),
        }
    }
}
