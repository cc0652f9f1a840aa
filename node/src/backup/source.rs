//! Where a ledger is restored from: a backup, or the data folder of a node that is left over.

use std::path::Path;
use std::sync::Arc;

use assent_ledger::ids::{Origin, Time, TreeSize};
use assent_proto::v1::SnapshotChunk;
use assent_storage::Location;
use openraft::storage::{RaftLogReader, RaftLogStorage};

use super::BackupError;
use super::log::{self, Head};
use super::recover::from_backup;
use super::stop::{Halt, Stop};
use super::vault::Vault;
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
    /// Set if the stop ended the reading.
    pub halt: Option<Halt>,
    /// The backup, if entries that are shipped to it later may be applied too.
    pub open_end: Option<Vault>,
}

/// Whether a directory is a node's data directory instead of a backup.
pub fn is_data_dir(directory: &Path) -> bool {
    directory.join("db").is_dir()
}

/// The time of a store's last entry.
pub fn last_time(store: &Store) -> Time {
    store.view().progress().unwrap_or_default().time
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
    stop: Stop,
) -> Result<Recovered, BackupError> {
    let Location::Folder(from) = location else { return from_backup(location, origin, key, store, stop).await };
    std::fs::read_dir(from).map_err(|error| BackupError::Directory(from.to_owned(), error))?;
    if is_data_dir(from) {
        let (from_log, halt) = from_node(from, origin, key, store, stop).await?;
        let last = last_time(store);
        let warning = format!(
            "this node's last entry is from {last}; if it was stopped, removed or cut off before the other nodes were lost, \
             everything that they acknowledged later is lost, and the anchors show only part of it"
        );
        Ok(Recovered {
            from_log,
            warnings: Vec::from_iter(halt.is_none().then_some(warning)),
            halt,
            ..Recovered::default()
        })
    } else {
        from_backup(location, origin, key, store, stop).await
    }
}

/// The node's own log may have entries that no quorum had. They are taken over, too: nobody can tell them from the last that were acknowledged.
async fn from_node(
    from: &Path,
    origin: &Origin,
    key: &StorageKey,
    store: &Arc<Store>,
    stop: Stop,
) -> Result<(u64, Option<Halt>), BackupError> {
    let _folder = files::keep_to_oneself(from)?;
    let fence = Arc::new(Fence::load(from)?);
    if let Some(reason) = fence.reason() {
        return Err(failed(format!("the node in {} is fenced; restore from another node: {reason}", from.display())));
    }
    let old = Store::open(from, origin.clone(), key.clone(), fence).map_err(failed)?;
    if stop.is_passed(Head::of(&old).size, last_time(&old)) {
        return Err(failed(format!(
            "the node in {} has applied entries after the stop; restore from the backup",
            from.display()
        )));
    }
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
    let (mut next, mut halt) = (first, None);
    while next < end && halt.is_none() {
        let entries = raft_log.limited_get_log_entries(next, end).await?;
        if entries.is_empty() {
            return Err(BackupError::Lacks(format!("the Raft entry {next}")));
        }
        (next, halt) = apply(store, entries, next, stop).await?;
    }
    if store.progress().borrow().size == TreeSize(0) {
        return Err(BackupError::Lacks(format!("a ledger in {}", from.display())));
    }
    Ok((next - first, halt))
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

/// Applies the entries from `next` up to `stop`; returns the index after the last applied one.
pub async fn apply(
    store: &Arc<Store>,
    entries: Vec<Entry>,
    next: u64,
    stop: Stop,
) -> Result<(u64, Option<Halt>), BackupError> {
    let store = store.clone();
    let applied = tokio::task::spawn_blocking(move || {
        let (first, mut next, mut halt) = (next, next, None);
        for entry in entries.into_iter().skip_while(|entry| entry.log_id.index < first) {
            if entry.log_id.index != next {
                return Err(BackupError::Lacks(format!("the Raft entry {next}")));
            }
            let size = Head::of(&store).size;
            if stop.is_reached(size, || log::times(&entry)) {
                halt = Some(Halt::Reached);
                break;
            }
            store.apply_or_stop(entry)?;
            next += 1;
            if stop.is_passed(Head::of(&store).size, last_time(&store)) {
                halt = Some(Halt::Passed(stop.at_size(size.0)));
                break;
            }
        }
        match store.outdated().reason() {
            Some(reason) => Err(failed(reason)),
            None => Ok((next, halt)),
        }
    });
    applied.await.map_err(failed)?
}
