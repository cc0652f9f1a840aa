//! The state machine that openraft drives.
//!
//! openraft takes an entry for applied once the pipeline has it. Answers wait until it is written, and so must a reader that goes by openraft's
//! position: [`Store::written`].

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::SnapshotOf;
use openraft::{OptionalSend, RaftSnapshotBuilder};

use super::Store;
use super::apply::ROOM_PAUSE;
use super::compiled::ApplyPrecompiler;
use super::pipeline::Pipeline;
use super::snapshot::{SnapshotError, SnapshotFolder};
use crate::store::replication::traces::Traces;
use crate::store::replication::types::{LogId, SnapshotMeta, StoredMembership, TypeConfig};
use crate::support::files;

/// The handle that openraft owns.
pub struct StateMachine {
    store: Arc<Store>,
    traces: Traces,
    precompiler: ApplyPrecompiler,
    pipeline: Pipeline,
}

impl StateMachine {
    /// Over a node's store.
    pub fn new(store: Arc<Store>) -> Self {
        let (traces, precompiler, pipeline) = Default::default();
        StateMachine { store, traces, precompiler, pipeline }
    }

    /// The same, which has a span for each entry of a trace.
    pub fn tracing(self, traces: Traces) -> Self {
        StateMachine { traces, ..self }
    }
}

impl RaftSnapshotBuilder<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotFolder;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<TypeConfig, SnapshotFolder>, io::Error> {
        self.store.bytes_since_snapshot.store(0, Ordering::Relaxed);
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
        self.store.written().await;
        let loaded = self.store.applier();
        Ok((loaded.last_applied, loaded.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some(item) = entries.next().await {
            let (entry, responder) = item?;
            let applying = self.traces.begin("apply", &entry.log_id);
            let policies = self.precompiler.wait_for(&self.store, &entry).await;
            let answer = Box::new(move |answer| {
                drop((applying, policies));
                if let Some(responder) = responder {
                    responder.send(answer);
                }
            });
            self.pipeline.apply(&self.store, entry, answer).await?;
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Self> {
        // While nothing is applied, the next snapshot would be the last one again.
        (force || !self.store.outdated().is_up()).then(|| Self::new(self.store.clone()))
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        Self::new(self.store.clone())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, folder: SnapshotFolder) -> Result<(), io::Error> {
        if *meta != folder.header.meta {
            return Err(io::Error::other("the position in the snapshot's header differs from Raft's"));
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
