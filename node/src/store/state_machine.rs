//! The state machine that openraft drives: decode, decide, evolve, hash, write once, answer.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use assent_kernel::command::{Batch, CommandBody, Role};
use assent_kernel::machine::LogPosition;
use assent_ledger::ids::NodeId;
use futures::{Stream, StreamExt};
use openraft::entry::RaftEntry;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::SnapshotOf;
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};

use super::commit::CommitError;
use super::generation::Generation;
use super::load::Loaded;
use super::snapshot::{SnapshotError, SnapshotFolder};
use super::{Store, commit};
use crate::files;
use crate::raft::types::{BatchAnswer, CommandBatch, Entry, LogId, SnapshotMeta, StoredMembership, TypeConfig};
use crate::traces::Traces;

/// How long to wait for room on the disk before a write is tried again.
const ROOM_PAUSE: Duration = Duration::from_millis(500);

/// The handle that openraft owns.
#[derive(Clone)]
pub struct StateMachine {
    store: Arc<Store>,
    traces: Traces,
}

impl StateMachine {
    /// Over a node's store.
    pub fn new(store: Arc<Store>) -> Self {
        StateMachine { store, traces: Traces::default() }
    }

    /// The same, which has a span for each entry of a trace.
    pub fn tracing(self, traces: Traces) -> Self {
        StateMachine { traces, ..self }
    }
}

impl Store {
    /// Applies one committed Raft entry.
    ///
    /// Nothing here may fail and go on: an error that only this replica has would make its record differ. It is returned, openraft
    /// stops, and the process ends.
    ///
    /// Once an entry could not be read, it and all that follow are passed over: openraft takes them for applied, so that it goes on to
    /// replicate and to vote, while the store's position stays before them. The next start goes on from that position; the log is purged
    /// only behind a snapshot, which cannot reach beyond it.
    fn apply(&self, entry: Entry) -> io::Result<BatchAnswer> {
        let log_id = entry.log_id();
        let mut loaded = self.applier();
        if self.outdated.is_up() {
            self.outdated.pass_over();
            return Ok(BatchAnswer::NotApplied);
        }
        let generation = self.view();
        let answer = match &entry.payload {
            EntryPayload::Blank => {
                when_there_is_room(|| commit::commit_position(&generation, &log_id, None))?;
                BatchAnswer::default()
            }
            EntryPayload::Membership(membership) => {
                let stored = StoredMembership::new(Some(log_id), membership.clone());
                when_there_is_room(|| commit::commit_position(&generation, &log_id, Some(&stored)))?;
                loaded.membership = stored;
                BatchAnswer::default()
            }
            EntryPayload::Normal(CommandBatch { bytes, .. }) => {
                if let Some(excess) = Batch::excess(bytes) {
                    // A rule of the record: every replica, of whatever release, passes over this batch and has the same ledger after it.
                    tracing::error!(%log_id, %excess, "a committed batch is too large for every replica: nothing of it is recorded");
                    when_there_is_room(|| commit::commit_position(&generation, &log_id, None))?;
                    BatchAnswer::TooLarge
                } else {
                    match Batch::decode(bytes) {
                        Ok(batch) => self.apply_batch(&mut loaded, &generation, &batch, &log_id)?,
                        Err(error) => {
                            self.outdated.raise(log_id.index, &error);
                            return Ok(BatchAnswer::NotApplied);
                        }
                    }
                }
            }
        };
        loaded.last_applied = Some(log_id);
        self.announce(&loaded);
        Ok(answer)
    }

    fn apply_batch(
        &self,
        loaded: &mut Loaded,
        generation: &Generation,
        batch: &Batch,
        log_id: &LogId,
    ) -> io::Result<BatchAnswer> {
        let position = LogPosition {
            index: log_id.index,
            term: log_id.leader_id.term,
            leader: NodeId(log_id.leader_id.node_id),
            membership: loaded.membership.voter_ids().map(NodeId).collect(),
        };
        let applied = loaded.machine.apply(generation, batch, &position);
        when_there_is_room(|| commit::commit(generation, &self.storage_key, &applied, log_id))?;
        self.compare_cosigned(generation, batch);
        Ok(BatchAnswer::Applied(Arc::new(applied)))
    }

    /// Committed cosignatures of a checkpoint that this node does not have: a quorum contradicts it. What the kernel here made of the
    /// command does not matter: to a replica of another size it is stale, and just that replica must be found out.
    fn compare_cosigned(&self, generation: &Generation, batch: &Batch) {
        for command in &batch.commands {
            let CommandBody::Cosigned(facts) = &command.body else { continue };
            if command.caller.role != Role::Node {
                continue;
            }
            let own = generation.root_at(facts.size).map(|root| assent_ledger::checkpoint::Checkpoint {
                origin: self.origin.clone(),
                size: facts.size,
                root,
            });
            match own {
                Ok(own) if own.digest() == facts.checkpoint => {}
                Ok(own) => self.fence.raise(&format!(
                    "a quorum co-signed another checkpoint of size {} than this node's, whose root is {}",
                    facts.size, own.root
                )),
                Err(error) => {
                    self.fence.raise(&format!("checkpoint of size {} cannot be recomputed: {error}", facts.size))
                }
            }
        }
    }

    /// As `apply`, with a panic ending the process: the state may be half changed in memory, and what is on disk is whole.
    pub(crate) fn apply_or_stop(&self, entry: Entry) -> io::Result<BatchAnswer> {
        match catch_unwind(AssertUnwindSafe(|| self.deciding.on(|| self.apply(entry)))) {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(error)) => {
                tracing::error!(%error, "a committed entry cannot be applied; stopping");
                Err(error)
            }
            Err(_) => {
                tracing::error!("a panic while applying a committed entry; stopping");
                std::process::abort()
            }
        }
    }
}

/// Writes what an entry came to, again and again while the disk is full. The entry is in the Raft log, and nobody is answered before it is
/// written: a crash while this waits leaves it to be applied at the next start.
fn when_there_is_room(write: impl Fn() -> Result<(), CommitError>) -> io::Result<()> {
    let mut told = false;
    loop {
        match write() {
            Err(CommitError::Db(error)) if error.is_out_of_room() => {
                if !told {
                    tracing::error!(%error, "the database has no room: applying waits until there is some");
                    told = true;
                }
                std::thread::sleep(ROOM_PAUSE);
            }
            written => return written.map_err(io::Error::other),
        }
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotFolder;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<TypeConfig, SnapshotFolder>, io::Error> {
        loop {
            let store = self.store.clone();
            match tokio::task::spawn_blocking(move || store.build_snapshot()).await.map_err(io::Error::other)? {
                // An error would end the process, and a snapshot can wait.
                Err(error) if is_out_of_room(&error) => tokio::time::sleep(ROOM_PAUSE).await,
                Err(error) => return Err(io::Error::other(error)),
                Ok(folder) => return Ok(openraft::Snapshot { meta: folder.header.meta.clone(), snapshot: folder }),
            }
        }
    }
}

fn is_out_of_room(error: &SnapshotError) -> bool {
    match error {
        SnapshotError::Io { source, .. } => files::is_passing(source),
        SnapshotError::Db(error) => error.is_out_of_room(),
        _ => false,
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotFolder;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let loaded = self.store.applier();
        Ok((loaded.last_applied, loaded.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some(item) = entries.next().await {
            let (entry, responder) = item?;
            let store = self.store.clone();
            let applying = self.traces.begin("apply", &entry.log_id);
            let answer = tokio::task::block_in_place(|| store.apply_or_stop(entry))?;
            drop(applying);
            if let Some(responder) = responder {
                responder.send(answer);
            }
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Self> {
        // While nothing is applied, the next snapshot would be the last one again.
        (force || !self.store.outdated().is_up()).then(|| self.clone())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, folder: SnapshotFolder) -> Result<(), io::Error> {
        if *meta != folder.header.meta {
            return Err(io::Error::other("the snapshot's header is about another position than Raft's"));
        }
        let store = self.store.clone();
        tokio::task::spawn_blocking(move || store.install_snapshot(&folder))
            .await
            .map_err(io::Error::other)?
            .map_err(io::Error::other)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<SnapshotOf<TypeConfig, SnapshotFolder>>, io::Error> {
        let folder = self.store.snapshots().current().map_err(io::Error::other)?;
        Ok(folder.map(|folder| openraft::Snapshot { meta: folder.header.meta.clone(), snapshot: folder }))
    }
}
