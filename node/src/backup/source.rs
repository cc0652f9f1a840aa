//! Where a ledger is restored from: a backup, or the data folder of a node that is left over.

use std::path::Path;
use std::sync::Arc;

use assent_ledger::ids::{Origin, TreeSize};
use assent_proto::v1::SnapshotChunk;
use assent_storage::Location;
use openraft::storage::{RaftLogReader, RaftLogStorage};

use super::BackupError;
use super::recover::from_backup;
use crate::config::storage_key::StorageKey;
use crate::consensus;
use crate::store::Store;
use crate::store::fence::Fence;
use crate::store::replication::types::Entry;
use crate::store::snapshot::{SnapshotFolder, SnapshotStore};
use crate::support::files;

/// Bytes of a file that are read at once.
const PIECE_BYTES: usize = 1 << 20;

fn failed(error: impl std::fmt::Display) -> BackupError {
    std::io::Error::other(error.to_string()).into()
}

/// The outcome of reading a source.
#[derive(Default)]
pub struct Recovered {
    /// Raft entries that came from the log after the copy.
    pub from_log: u64,
    /// The damage that was found, and what was done about it.
    pub warnings: Vec<String>,
    /// The entries that the backup once had and that could not be restored.
    pub loss: Option<String>,
}

/// Parses a source, which is a URL or a path.
pub fn locate(from: &Path) -> Result<Location, String> {
    match from.to_str().filter(|text| text.contains("://")) {
        Some(url) => url.parse().map_err(|error| format!("--from: {error}")),
        None => Ok(Location::Folder(from.to_owned())),
    }
}

/// Puts what is to be restored into an empty store.
pub async fn read(
    location: &Location,
    origin: &Origin,
    key: &StorageKey,
    store: &Arc<Store>,
) -> Result<Recovered, BackupError> {
    let Location::Folder(from) = location else { return from_backup(location, origin, key, store).await };
    std::fs::read_dir(from).map_err(|error| BackupError::Directory(from.to_owned(), error))?;
    if from.join("db").is_dir() {
        let from_log = from_node(from, origin, key, store).await?;
        let last = store.view().progress().unwrap_or_default().time;
        let warning = format!(
            "this node's last entry is from {last}; if it was stopped, removed or cut off before the other nodes were lost, \
             everything that they acknowledged later is lost, and the anchors show only part of it"
        );
        Ok(Recovered { from_log, warnings: vec![warning], loss: None })
    } else {
        from_backup(location, origin, key, store).await
    }
}

/// The node's own log may have entries that no quorum had. They are taken over, too: nobody can tell them from the last that were acknowledged.
async fn from_node(from: &Path, origin: &Origin, key: &StorageKey, store: &Arc<Store>) -> Result<u64, BackupError> {
    let _folder = files::keep_to_oneself(from)?;
    let fence = Arc::new(Fence::load(from)?);
    if let Some(reason) = fence.reason() {
        return Err(failed(format!("the node in {} is fenced; restore from another node: {reason}", from.display())));
    }
    let old = Store::open(from, origin.clone(), key.clone(), fence).map_err(failed)?;
    let mut first = 0;
    // A node that died before its store's first flush has the whole ledger in its log.
    if old.progress().borrow().size > TreeSize(0) {
        let (built, target) = (old.clone(), store.clone());
        let taken = tokio::task::spawn_blocking(move || take_over(&built.build_snapshot()?, target.snapshots()));
        let snapshot = taken.await.map_err(failed)??;
        first = snapshot.header.meta.last_log_id.map_or(0, |id| id.index + 1);
        install(store, snapshot).await?;
    }
    let mut raft_log = consensus::open::open_with(&from.join("raft"), key, origin).map_err(failed)?;
    let end = raft_log.get_log_state().await?.last_log_id.map_or(0, |id| id.index + 1);
    let mut next = first;
    while next < end {
        let entries = raft_log.limited_get_log_entries(next, end).await?;
        if entries.is_empty() {
            return Err(BackupError::Lacks(format!("the Raft entry {next}")));
        }
        next = apply(store, entries, next).await?;
    }
    if store.progress().borrow().size == TreeSize(0) {
        return Err(BackupError::Lacks(format!("a ledger in {}", from.display())));
    }
    Ok(next - first)
}

/// Takes a snapshot of another store over, through the same checks as one that another node sends.
fn take_over(snapshot: &SnapshotFolder, snapshots: &SnapshotStore) -> Result<SnapshotFolder, BackupError> {
    use std::io::Read;
    let offsets = snapshots.offsets(&snapshot.header)?;
    for (index, (file, held)) in snapshot.header.files.iter().zip(offsets).enumerate() {
        let mut from = std::fs::File::open(snapshot.path.join(&file.name))?;
        let mut offset = 0;
        while offset < file.length && held < file.length {
            let mut data = Vec::with_capacity(PIECE_BYTES);
            let read = Read::by_ref(&mut from).take(PIECE_BYTES as u64).read_to_end(&mut data)?;
            let file = u32::try_from(index).unwrap_or(u32::MAX);
            snapshots
                .receive(&snapshot.header, &SnapshotChunk { file, offset, data: data.into(), ..Default::default() })?;
            offset += read as u64;
            if read == 0 {
                break;
            }
        }
    }
    Ok(snapshots.finish(snapshot.header.clone())?)
}

/// Replaces the store's content by a snapshot.
pub async fn install(store: &Arc<Store>, snapshot: SnapshotFolder) -> Result<(), BackupError> {
    let store = store.clone();
    Ok(tokio::task::spawn_blocking(move || store.install_snapshot(&snapshot)).await.map_err(failed)??)
}

/// Applies the entries from `next` on; gives the index behind the last one.
pub async fn apply(store: &Arc<Store>, entries: Vec<Entry>, next: u64) -> Result<u64, BackupError> {
    let store = store.clone();
    let applied = tokio::task::spawn_blocking(move || {
        let (first, mut next) = (next, next);
        for entry in entries.into_iter().skip_while(|entry| entry.log_id.index < first) {
            if entry.log_id.index != next {
                return Err(BackupError::Lacks(format!("the Raft entry {next}")));
            }
            store.apply_or_stop(entry)?;
            next += 1;
        }
        match store.outdated().reason() {
            Some(reason) => Err(failed(reason)),
            None => Ok(next),
        }
    });
    applied.await.map_err(failed)?
}
