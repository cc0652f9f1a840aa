//! A snapshot on its way in.
//!
//! Received files are named by their checksum. So a transfer goes on where any earlier one stood, whoever sends it and however much newer
//! the snapshot is: only what differs comes over the wire. A file has the ending `.part` until its content was checked.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{MutexGuard, PoisonError};

use assent_ledger::hash::Hash;
use assent_proto::v1::SnapshotChunk;

use super::disk::{self, digest_file, read_header, remove_folder};
use super::keeping::SnapshotStore;
use super::{SnapshotError, SnapshotFolder, io_error};
use crate::store::replication::wire::{SnapshotFile, SnapshotHeader};

/// Bytes that must stay free beside a snapshot: the node goes on working while it receives.
const SPARE_BYTES: u64 = 64 << 20;

type Digest = [u8; 32];

/// What was received and is not a snapshot yet.
pub struct Receiving {
    folder: PathBuf,
    /// Tables that this node's own snapshots hold damaged: they have to be sent.
    damaged_here: BTreeSet<Digest>,
    /// Whether this node made a snapshot since it received anything.
    idle: bool,
}

impl SnapshotStore {
    fn lock_receiving(&self) -> MutexGuard<'_, Receiving> {
        let mut receiving = self.receiving.lock().unwrap_or_else(PoisonError::into_inner);
        receiving.idle = false;
        receiving
    }

    /// How much of each file of an offered snapshot is here already. Refused when the rest does not fit on the disk.
    pub fn offsets(&self, header: &SnapshotHeader) -> Result<Vec<u64>, SnapshotError> {
        check_names(header)?;
        let receiving = self.lock_receiving();
        if self.find(header)?.is_some() {
            // The sender went away while its snapshot was being checked.
            return Ok(header.files.iter().map(|file| file.length).collect());
        }
        fs::create_dir_all(&receiving.folder).map_err(io_error(&receiving.folder))?;
        receiving.take_from(&self.own_tables(header)?)?;
        let offsets = header.files.iter().map(|file| receiving.held(file)).collect::<Result<Vec<_>, _>>()?;
        let missing = header.files.iter().zip(&offsets).map(|(file, offset)| file.length.saturating_sub(*offset));
        receiving.make_room(header, missing.fold(0, u64::saturating_add))?;
        Ok(offsets)
    }

    /// Writes one piece of a snapshot that is being received.
    pub fn receive(&self, header: &SnapshotHeader, piece: &SnapshotChunk) -> Result<(), SnapshotError> {
        let file = usize::try_from(piece.file)
            .ok()
            .and_then(|index| header.files.get(index))
            .ok_or_else(|| SnapshotError::Malformed(format!("no file number {}", piece.file)))?;
        let end = piece.offset.saturating_add(piece.data.len() as u64);
        if end > file.length {
            return Err(SnapshotError::Malformed(format!("{} is {} bytes long, not {end}", file.name, file.length)));
        }
        let mut receiving = self.lock_receiving();
        receiving.append(file, piece)?;
        if end == file.length { receiving.check(file) } else { Ok(()) }
    }

    /// Makes a snapshot of what was received. A damaged file is discarded, so that the next try sends it anew.
    ///
    /// A crash before the last rename leaves the received files, and the next try sends nothing; after it, a complete snapshot, which the
    /// next start installs.
    pub fn finish(&self, header: SnapshotHeader) -> Result<SnapshotFolder, SnapshotError> {
        check_names(&header)?;
        let mut receiving = self.lock_receiving();
        if let Some(complete) = self.find(&header)? {
            return Ok(complete);
        }
        let making = self.root.join("received.making");
        remove_folder(&making)?;
        fs::create_dir_all(&making).map_err(io_error(&making))?;
        for file in &header.files {
            receiving.check(file)?;
            let (from, to) = (receiving.whole(&file.digest), making.join(&file.name));
            fs::hard_link(&from, &to).map_err(io_error(&to))?;
        }
        let folder = self.keep(&making, header)?;
        receiving.clear()?;
        Ok(folder)
    }

    /// Removes what was half received when nothing more of it came since this node's last snapshot: it caught up without.
    pub(super) fn forget_unfinished(&self) -> Result<(), SnapshotError> {
        let mut receiving = self.receiving.lock().unwrap_or_else(PoisonError::into_inner);
        if std::mem::replace(&mut receiving.idle, true) { receiving.clear() } else { Ok(()) }
    }

    /// Those tables of an offered snapshot that a snapshot of this node has too. What the database has is in its last snapshot, as far as
    /// it can be equal to another node's.
    fn own_tables(&self, offered: &SnapshotHeader) -> Result<BTreeMap<Digest, PathBuf>, SnapshotError> {
        let offered: BTreeSet<&Digest> = offered.files.iter().map(|file| &file.digest).collect();
        let mut own = BTreeMap::new();
        for folder in disk::complete(&self.root)? {
            // One that goes just now has nothing to give.
            let Ok(header) = read_header(&folder) else { continue };
            for file in header.files.iter().filter(|f| disk::is_table(&f.name) && offered.contains(&f.digest)) {
                let path = folder.join(&file.name);
                // A shorter one would be gone on with, and with it this node's own table.
                if fs::metadata(&path).is_ok_and(|found| found.len() == file.length) {
                    own.insert(file.digest, path);
                }
            }
        }
        Ok(own)
    }
}

impl Receiving {
    /// What an earlier process has received below `root` is found again.
    pub fn below(root: &Path) -> Self {
        Receiving { folder: root.join("files.receiving"), damaged_here: BTreeSet::new(), idle: false }
    }

    fn whole(&self, digest: &Digest) -> PathBuf {
        self.folder.join(Hash(*digest).to_string())
    }

    fn part(&self, digest: &Digest) -> PathBuf {
        self.folder.join(format!("{}.part", Hash(*digest)))
    }

    /// Links this node's own tables in. They are checked like everything else, before they become part of a snapshot.
    fn take_from(&self, own: &BTreeMap<Digest, PathBuf>) -> Result<(), SnapshotError> {
        for (digest, path) in own {
            let part = self.part(digest);
            if self.damaged_here.contains(digest) || self.whole(digest).exists() {
                continue;
            }
            remove_file(&part)?;
            match fs::hard_link(path, &part) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(io_error(&part)(error)),
                _ => {}
            }
        }
        Ok(())
    }

    /// How many bytes of a file are here.
    fn held(&self, file: &SnapshotFile) -> Result<u64, SnapshotError> {
        if self.whole(&file.digest).exists() {
            return Ok(file.length);
        }
        let part = self.part(&file.digest);
        match fs::metadata(&part) {
            Ok(found) if found.len() <= file.length => Ok(found.len()),
            Ok(_) => remove_file(&part).map(|()| 0),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(0),
            Err(error) => Err(io_error(&part)(error)),
        }
    }

    /// Adds the bytes of a piece that are not here yet.
    fn append(&self, file: &SnapshotFile, piece: &SnapshotChunk) -> Result<(), SnapshotError> {
        let held = self.held(file)?;
        let Some(known) = held.checked_sub(piece.offset) else {
            return Err(SnapshotError::Malformed(format!("{} resumes at {held}, not {}", file.name, piece.offset)));
        };
        let new = usize::try_from(known).ok().and_then(|known| piece.data.get(known..)).unwrap_or_default();
        if new.is_empty() {
            return Ok(());
        }
        let part = self.part(&file.digest);
        let mut out = OpenOptions::new().create(true).append(true).open(&part).map_err(io_error(&part))?;
        out.write_all(new).map_err(io_error(&part))
    }

    /// Checks a file that has come to its end; nothing happens when that was done before.
    ///
    /// A crash before the rename leaves the file to be checked again; after it, its content is on the disk.
    fn check(&mut self, file: &SnapshotFile) -> Result<(), SnapshotError> {
        let (whole, part) = (self.whole(&file.digest), self.part(&file.digest));
        if whole.exists() {
            return Ok(());
        }
        if self.held(file)? < file.length {
            return Err(SnapshotError::Incomplete { name: file.name.clone() });
        }
        if file.length == 0 {
            // No piece ever creates an empty file.
            File::create(&part).map_err(io_error(&part))?;
        }
        if digest_file(&part)? != (file.length, file.digest) {
            remove_file(&part)?;
            self.damaged_here.insert(file.digest);
            return Err(SnapshotError::Damaged { name: file.name.clone() });
        }
        File::open(&part).and_then(|f| f.sync_all()).map_err(io_error(&part))?;
        assent_platform::files::rename(&part, &whole).map_err(io_error(&whole))
    }

    /// Sees to it that `missing` bytes fit. Files of earlier offers stay, for their sender may come back, as long as there is room and they
    /// are not more than what is offered now.
    fn make_room(&self, offered: &SnapshotHeader, missing: u64) -> Result<(), SnapshotError> {
        let listed: BTreeSet<PathBuf> =
            offered.files.iter().flat_map(|file| [self.whole(&file.digest), self.part(&file.digest)]).collect();
        let mut others = Vec::new();
        for entry in fs::read_dir(&self.folder).map_err(io_error(&self.folder))? {
            let path = entry.map_err(io_error(&self.folder))?.path();
            if !listed.contains(&path) {
                let found = fs::metadata(&path).map_err(io_error(&path))?;
                others.push((found.modified().ok(), found.len(), path));
            }
        }
        others.sort();
        let mut held = others.iter().fold(0u64, |sum, (_, length, _)| sum.saturating_add(*length));
        let offered = offered.files.iter().fold(0u64, |sum, file| sum.saturating_add(file.length));
        for (_, length, path) in others {
            if held <= offered && self.free()? >= missing.saturating_add(SPARE_BYTES) {
                return Ok(());
            }
            remove_file(&path)?;
            held = held.saturating_sub(length);
        }
        let free = self.free()?;
        if missing > 0 && free < missing.saturating_add(SPARE_BYTES) {
            return Err(SnapshotError::NoRoom { path: self.folder.clone(), missing, free });
        }
        Ok(())
    }

    /// Bytes that the disk has for this process.
    fn free(&self) -> Result<u64, SnapshotError> {
        let disk = rustix::fs::statvfs(&self.folder).map_err(|error| io_error(&self.folder)(error.into()))?;
        Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
    }

    fn clear(&self) -> Result<(), SnapshotError> {
        remove_folder(&self.folder)
    }
}

fn remove_file(path: &Path) -> Result<(), SnapshotError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(io_error(path)(error)),
        _ => Ok(()),
    }
}

/// Two files of one name, or one that takes the header's place, would hide each other.
fn check_names(header: &SnapshotHeader) -> Result<(), SnapshotError> {
    let mut names = BTreeSet::new();
    match header.files.iter().find(|file| !disk::is_free_name(&file.name) || !names.insert(&file.name)) {
        Some(file) => Err(SnapshotError::Malformed(format!("two files are named {}", file.name))),
        None => Ok(()),
    }
}
