//! The snapshots on this node's disk: how one is made, which one is current, and how long the older ones stay.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::damage::Found;
use super::disk::{self, digest_file, read_header, remove_folder, write_header};
use super::receiving::Receiving;
use super::{SnapshotError, SnapshotFolder, io_error};
use crate::store::replication::wire::{SnapshotFile, SnapshotHeader};

/// Below `data_dir`.
const FOLDER: &str = "snapshots";
/// Snapshots that are kept beside the newest one because they are being sent. Each follower gets one at a time; beyond this, the oldest
/// transfer breaks off and goes on with the newest snapshot.
const SUPERSEDED_MAX: usize = 4;

/// The folder below `data_dir` that holds finished snapshots and what is being received.
pub struct SnapshotStore {
    pub(super) root: PathBuf,
    /// Who uses which snapshot. Locked while folders come and go.
    in_use: Mutex<InUse>,
    /// Snapshots whose tables may hold erased data. A new snapshot of the same content replaces them.
    stale: Mutex<BTreeSet<PathBuf>>,
    /// Locked while one is made: Raft and the backup both ask for snapshots.
    making: Mutex<()>,
    /// Locked while something is received: an old and a new leader may both be sending.
    pub(super) receiving: Mutex<Receiving>,
    pub(super) damage: Found,
}

/// The folders of finished snapshots in a data folder that no node has open.
pub fn finished_snapshots(data_dir: &Path) -> Result<Vec<PathBuf>, SnapshotError> {
    let root = data_dir.join(FOLDER);
    if root.exists() { disk::complete(&root) } else { Ok(Vec::new()) }
}

type InUse = BTreeMap<PathBuf, Weak<()>>;

/// A file on the disk, whatever its name: device and inode.
type FileId = (u64, u64);

impl SnapshotStore {
    /// Opens the folder; what an earlier process left half made is removed, what it left half received is kept for resumption.
    pub fn open(data_dir: &Path) -> Result<Self, SnapshotError> {
        let root = data_dir.join(FOLDER);
        fs::create_dir_all(&root).map_err(io_error(&root))?;
        for folder in fs::read_dir(&root).map_err(io_error(&root))? {
            let path = folder.map_err(io_error(&root))?.path();
            if path.extension().is_some_and(|e| e == "making") {
                remove_folder(&path)?;
            }
        }
        let receiving = Mutex::new(Receiving::below(&root));
        Ok(SnapshotStore {
            root,
            in_use: Mutex::default(),
            stale: Mutex::default(),
            making: Mutex::default(),
            receiving,
            damage: Found::default(),
        })
    }

    fn in_use(&self) -> MutexGuard<'_, InUse> {
        self.in_use.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn stale(&self) -> MutexGuard<'_, BTreeSet<PathBuf>> {
        self.stale.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks all snapshots as stale, including one that is being made.
    pub fn mark_stale(&self) -> Result<(), SnapshotError> {
        let _alone = self.making.lock().unwrap_or_else(PoisonError::into_inner);
        *self.stale() = disk::complete(&self.root)?.into_iter().collect();
        Ok(())
    }

    /// Whether a snapshot may hold erased data.
    pub fn is_stale(&self, snapshot: &SnapshotFolder) -> bool {
        self.stale().contains(&snapshot.path)
    }

    /// Removes the stale snapshots that are superseded and not in use; returns whether none is left.
    pub fn remove_stale(&self) -> Result<bool, SnapshotError> {
        self.remove_superseded()?;
        Ok(self.stale().iter().all(|path| !path.exists()))
    }

    /// Makes a snapshot: `copy` fills an empty place with a copy of the database and says what it holds.
    ///
    /// A crash before the rename leaves a folder that ends in `.making`, removed at the next start; after it, a complete snapshot.
    pub fn build(
        &self,
        copy: impl FnOnce(&Path) -> Result<SnapshotHeader, SnapshotError>,
    ) -> Result<SnapshotFolder, SnapshotError> {
        let _alone = self.making.lock().unwrap_or_else(PoisonError::into_inner);
        let making = self.root.join("snapshot.making");
        remove_folder(&making)?;
        let mut header = copy(&making)?;
        header.files = list_files(&making, &self.known_digests()?)?;
        let built = self.keep(&making, header)?;
        self.remove_superseded()?;
        self.forget_unfinished()?;
        Ok(built)
    }

    /// The checksums of the tables in the snapshots that are here. The tables of the database are the very same files.
    fn known_digests(&self) -> Result<BTreeMap<FileId, SnapshotFile>, SnapshotError> {
        let _in_use = self.in_use();
        let mut known = BTreeMap::new();
        for folder in disk::complete(&self.root)? {
            for file in read_header(&folder)?.files.into_iter().filter(|file| disk::is_table(&file.name)) {
                // A file that is missing is not known.
                if let Ok(found) = fs::metadata(folder.join(&file.name)) {
                    known.insert((found.dev(), found.ino()), file);
                }
            }
        }
        Ok(known)
    }

    /// Completes a folder and gives it its place among the snapshots.
    pub(super) fn keep(&self, made: &Path, header: SnapshotHeader) -> Result<SnapshotFolder, SnapshotError> {
        write_header(made, &header)?;
        let mut in_use = self.in_use();
        let path = self.root.join(disk::name_of(header.meta.last_log_id.as_ref()));
        let stays = !self.stale().contains(&path) || in_use.get(&path).is_some_and(|users| users.strong_count() > 0);
        if let Some(kept) = disk::header_of(&path).filter(|kept| stays && of_same_content(kept, &header)) {
            // It may be on its way to somebody.
            remove_folder(made)?;
            return Ok(hold(&mut in_use, path, kept, &self.damage));
        }
        // Moved aside first, so that a crash never leaves a header without its tables. Raft builds a missing snapshot when it starts.
        let replaced = self.root.join("replaced.making");
        remove_folder(&replaced)?;
        if path.exists() {
            assent_platform::files::rename(&path, &replaced).map_err(io_error(&path))?;
        }
        assent_platform::files::rename_strictly(made, &path).map_err(io_error(&path))?;
        remove_folder(&replaced)?;
        self.stale().remove(&path);
        Ok(hold(&mut in_use, path, header, &self.damage))
    }

    /// The complete snapshot with just this header.
    pub(super) fn find(&self, header: &SnapshotHeader) -> Result<Option<SnapshotFolder>, SnapshotError> {
        let mut in_use = self.in_use();
        let path = self.root.join(disk::name_of(header.meta.last_log_id.as_ref()));
        let found = disk::header_of(&path).filter(|kept| kept == header);
        Ok(found.map(|kept| hold(&mut in_use, path, kept, &self.damage)))
    }

    /// The newest complete snapshot. It stays as long as the answer is held.
    pub fn current(&self) -> Result<Option<SnapshotFolder>, SnapshotError> {
        let mut in_use = self.in_use();
        let Some(path) = disk::complete(&self.root)?.pop() else { return Ok(None) };
        let header = read_header(&path)?;
        Ok(Some(hold(&mut in_use, path, header, &self.damage)))
    }

    /// Removes what a newer snapshot has made superfluous, but for what is being sent.
    pub fn remove_superseded(&self) -> Result<(), SnapshotError> {
        let mut in_use = self.in_use();
        in_use.retain(|_, users| users.strong_count() > 0);
        let mut superseded = disk::complete(&self.root)?;
        superseded.pop();
        let mut kept = 0;
        for path in superseded.iter().rev() {
            if in_use.contains_key(path) && kept < SUPERSEDED_MAX {
                kept += 1;
            } else {
                remove_folder(path)?;
            }
        }
        Ok(())
    }

    /// Removes a snapshot whose content was refused: as the newest one it would be taken for good at the next start.
    pub fn discard(&self, refused: &SnapshotFolder) -> Result<(), SnapshotError> {
        let _in_use = self.in_use();
        remove_folder(&refused.path)
    }
}

fn hold(in_use: &mut InUse, path: PathBuf, header: SnapshotHeader, damage: &Found) -> SnapshotFolder {
    let users = in_use.get(&path).and_then(Weak::upgrade).unwrap_or_default();
    in_use.insert(path.clone(), Arc::downgrade(&users));
    SnapshotFolder { path, header, _in_use: users, damage: damage.clone() }
}

/// Whether two snapshots come to the same, whatever files they consist of.
fn of_same_content(one: &SnapshotHeader, other: &SnapshotHeader) -> bool {
    let of = |header: &SnapshotHeader| (header.meta.clone(), header.size, header.root, header.state_digest);
    of(one) == of(other)
}

/// The files of a copied database with their checksums; only what is not known yet is read.
fn list_files(folder: &Path, known: &BTreeMap<FileId, SnapshotFile>) -> Result<Vec<SnapshotFile>, SnapshotError> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).map_err(io_error(folder))? {
        let path = entry.map_err(io_error(folder))?.path();
        let Some(name) = path.file_name().and_then(|n| n.to_str()) else { continue };
        // RocksDB's own notes and lock are not part of the database.
        if name == "LOCK" || name.starts_with("LOG") {
            continue;
        }
        let found = fs::metadata(&path).map_err(io_error(&path))?;
        let (length, digest) = match known.get(&(found.dev(), found.ino())) {
            Some(file) if file.length == found.len() && disk::is_table(name) => (file.length, file.digest),
            _ => digest_file(&path)?,
        };
        files.push(SnapshotFile { name: name.to_owned(), length, digest });
    }
    files.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(files)
}
