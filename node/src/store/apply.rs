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
use assent_kernel::command::{Batch, Command, CommandBody, ControlCommand, Role};
use assent_kernel::machine::{DecidedBatch, Decider, LogPosition, ReadBatch};
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::ids::NodeId;
use openraft::EntryPayload;

use super::ahead::DeciderState;
use super::backlog::Backlog;
use super::commit::{self, CommitError};
use super::generation::Generation;
use super::load::LoadedState;
use super::{Store, View};
use crate::store::replication::types::{BatchAnswer, Entry, LogId, StoredMembership};
use crate::support::cipher;
use crate::support::runtime::run_blocking;

/// How long to wait for room on the disk before a write is tried again.
pub(super) const ROOM_PAUSE: Duration = Duration::from_millis(500);

/// What deciding owns.
pub(super) struct SerialStage {
    decider: Decider,
    state: DeciderState,
    voters: Vec<NodeId>,
}

impl SerialStage {
    /// Goes on where a generation ends.
    pub(super) fn new(loaded: &LoadedState, generation: View, backlog: Arc<Backlog>) -> Self {
        let voters = loaded.membership.voter_ids().map(NodeId).collect();
        SerialStage { decider: loaded.machine.decider(), state: DeciderState::new(generation, backlog), voters }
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

/// A parsed Raft entry that is ready to be decided.
pub(super) enum ParsedEntry {
    Blank,
    Membership(StoredMembership),
    Batch(ReadBatch),
    TooLarge(CodecError),
    Unreadable(CodecError),
}

/// A decided Raft entry that is ready to be recorded.
pub(super) enum DecidedEntry {
    Blank,
    Membership(StoredMembership),
    Batch(ReadBatch, DecidedBatch),
    TooLarge,
    Skipped,
}

fn activates_version(command: &Command) -> bool {
    matches!(&command.body, CommandBody::Control(asked) if matches!(**asked, ControlCommand::ActivateKernelVersion { .. }))
}

impl Store {
    /// All stages at once. The backlog must be empty.
    pub(crate) fn apply_or_stop(&self, entry: Entry) -> io::Result<BatchAnswer> {
        let log_id = entry.log_id;
        self.record(log_id, self.decide(log_id, self.read(entry)))
    }

    /// The first stage. It looks at no state.
    pub(super) fn read(&self, entry: Entry) -> ParsedEntry {
        let bytes = match entry.payload {
            EntryPayload::Blank => return ParsedEntry::Blank,
            EntryPayload::Membership(members) => {
                return ParsedEntry::Membership(StoredMembership::new(Some(entry.log_id), members));
            }
            EntryPayload::Normal(batch) => batch.bytes,
        };
        self.bytes_since_snapshot.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        if let Some(excess) = Batch::excess(&bytes) {
            return ParsedEntry::TooLarge(excess);
        }
        self.reading.on(|| {
            abort_on_panic(|| {
                Batch::decode(&bytes).map(ReadBatch::new).map_or_else(ParsedEntry::Unreadable, ParsedEntry::Batch)
            })
        })
    }

    /// The second stage. The caller has its result recorded, or marked as decided in the backlog, before the next entry is decided.
    ///
    /// Once an entry could not be read, it and all later entries are skipped: openraft considers them applied, so it keeps
    /// replicating and voting, while the store's position stays before them. The next start resumes from that position; the log is purged
    /// only up to a snapshot, which cannot be later than that position.
    pub(super) fn decide(&self, log_id: LogId, read: ParsedEntry) -> DecidedEntry {
        let decide = || {
            let mut stage = self.serial_stage();
            if self.outdated.is_up() {
                self.outdated.pass_over();
                return DecidedEntry::Skipped;
            }
            match read {
                ParsedEntry::Blank => DecidedEntry::Blank,
                ParsedEntry::Membership(membership) => {
                    stage.voters = membership.voter_ids().map(NodeId).collect();
                    DecidedEntry::Membership(membership)
                }
                ParsedEntry::Batch(batch) => {
                    if batch.commands().iter().any(activates_version) {
                        self.activation_index.store(log_id.index, Ordering::Relaxed);
                    }
                    let decided = self.bundles.count_in_apply(|| stage.decide(&batch, &log_id));
                    DecidedEntry::Batch(batch, decided)
                }
                ParsedEntry::TooLarge(excess) => {
                    // A rule of the record: every replica, of whatever release, passes over this batch and has the same ledger after it.
                    tracing::error!(%log_id, %excess, "a committed batch exceeds the size limit: every replica skips it");
                    DecidedEntry::TooLarge
                }
                ParsedEntry::Unreadable(error) => {
                    self.backlog.wait_for_decided();
                    self.outdated.raise(log_id.index, &error);
                    DecidedEntry::Skipped
                }
            }
        };
        self.deciding.on(|| abort_on_panic(decide))
    }

    /// The third stage. After an error the caller applies nothing more.
    pub(super) fn record(&self, log_id: LogId, decided: DecidedEntry) -> io::Result<BatchAnswer> {
        let recorded = self.recording.on(|| abort_on_panic(|| self.write(log_id, decided)));
        self.flush_in_time();
        recorded.inspect_err(|error| tracing::error!(%error, "a committed entry cannot be applied; stopping"))
    }

    fn write(&self, log_id: LogId, decided: DecidedEntry) -> io::Result<BatchAnswer> {
        let mut loaded = self.applier();
        let generation = self.view();
        let position = |members| retry_while_disk_full(|| commit::commit_position(&generation, &log_id, members));
        let answer = match decided {
            DecidedEntry::Skipped => return Ok(BatchAnswer::NotApplied),
            DecidedEntry::Blank => position(None).map(|()| BatchAnswer::Nothing)?,
            DecidedEntry::TooLarge => position(None).map(|()| BatchAnswer::TooLarge)?,
            DecidedEntry::Membership(membership) => {
                position(Some(&membership))?;
                loaded.membership = membership;
                BatchAnswer::Nothing
            }
            DecidedEntry::Batch(read, decided) => {
                let bases = decided.state_at_bases();
                let applied = loaded.machine.record(decided, cipher::encrypt);
                self.prepare_bases(&generation, read.commands(), &applied, bases)?;
                self.open_span.add(&applied);
                retry_while_disk_full(|| commit::commit(&generation, &self.storage_key, &applied, &log_id))?;
                if super::erasure::destroys(&applied) {
                    self.erased_index.store(log_id.index, Ordering::Relaxed);
                }
                self.compare_cosigned(&generation, read.commands());
                BatchAnswer::Applied(Arc::new(applied))
            }
        };
        loaded.last_applied = Some(log_id);
        self.candidates.note(&mut loaded);
        self.announce(&loaded);
        if let BatchAnswer::Applied(applied) = &answer {
            self.followers.wake(applied.tenant_heads.iter().map(|(tenant, _)| tenant));
        }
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

/// Aborts the process on a panic: the state in memory may be half updated, while the state on disk is consistent.
fn abort_on_panic<T>(stage: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(stage)).unwrap_or_else(|_| {
        tracing::error!("a panic while applying a committed entry; stopping");
        std::process::abort()
    })
}

/// Writes an entry's result, retrying while the disk is full. The entry is in the Raft log and no caller gets a response before the write,
/// so after a crash the next start applies it.
pub(super) fn retry_while_disk_full(write: impl Fn() -> Result<(), CommitError>) -> io::Result<()> {
    let mut told = false;
    loop {
        match write() {
            Err(CommitError::Db(error)) if error.is_out_of_room() => {
                if !told {
                    tracing::error!(%error, "the database is out of disk space: applying is paused until space is freed");
                    told = true;
                }
                run_blocking(|| std::thread::sleep(ROOM_PAUSE));
            }
            written => return written.map_err(io::Error::other),
        }
    }
}
