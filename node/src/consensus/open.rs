//! Opening the Raft log on the node's disk.

use std::path::Path;
use std::sync::Arc;

use assent_ledger::hash::sha256;
use assent_ledger::ids::Origin;

use super::log_store::RaftLogStore;
use crate::config::storage_key::StorageKey;
use crate::consensus::raft_log::disk::RealDisk;
use crate::consensus::raft_log::{LogOptions, OpenError, RaftLogConfig, RaftLogEngine};
use crate::support::random;

/// Why the Raft log cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenLogError {
    /// The folder.
    #[error("raft log in {path}: {source}")]
    Disk {
        /// The folder.
        path: String,
        /// The cause.
        source: std::io::Error,
    },
    /// Its content. Damage to acknowledged records is named here: such a node must not vote.
    #[error("raft log: {0}{advice}", advice = advice(.0))]
    Log(#[from] OpenError),
}

const fn advice(error: &OpenError) -> &'static str {
    match error {
        OpenError::WrongKey { .. } => ", or add it to keys.storage as a `previous` key if it is being replaced",
        _ => "; this node must not vote: remove it from the cluster and add a new one under a new id",
    }
}

/// Opens the log in `folder`, encrypted under the storage key, for one ledger.
pub fn open(folder: &Path, storage_key: &[u8; 32], origin: &Origin) -> Result<RaftLogStore, OpenLogError> {
    open_with(folder, &StorageKey::new((*storage_key).into()), origin)
}

/// Like [`open`], and also reads segments under the other keys of a rotation.
pub fn open_with(folder: &Path, key: &StorageKey, origin: &Origin) -> Result<RaftLogStore, OpenLogError> {
    let disk =
        RealDisk::open(folder).map_err(|source| OpenLogError::Disk { path: folder.display().to_string(), source })?;
    let sync_seconds = disk.sync_seconds().clone();
    let options = LogOptions {
        config: RaftLogConfig::default(),
        ledger: sha256(&[b"assent raft log/1\n", origin.as_str().as_bytes()]).0,
        random: Box::new(|| Ok(random::bytes())),
        // After a failed fsync nobody can say what is on the disk: the process ends, and the next start reads what is really there.
        fatal: Arc::new(|error| {
            tracing::error!(%error, "the raft log's disk failed; stopping");
            std::process::abort();
        }),
    };
    let others: Vec<_> = key.all().skip(1).map(StorageKey::as_bytes).collect();
    let (engine, recovered) = RaftLogEngine::open_rotating(Arc::new(disk), options, key.as_bytes(), &others)?;
    if let Some(torn) = &recovered.torn {
        tracing::warn!(?torn, "truncated a torn tail left by a crash; none of it was acknowledged");
    }
    tracing::info!(first = ?recovered.first, last = ?recovered.last, "raft log opened");
    Ok(RaftLogStore::new(Arc::new(engine)).timed(sync_seconds))
}
