//! Files of snapshots on the disk: headers, checksums, and which folder is a complete snapshot.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::{SnapshotError, io_error};
use crate::store::replication::types::{LogId, Vote};
use crate::store::replication::wire::{self, SnapshotHeader};
use crate::support::files;

const HEADER_FILE: &str = "header";

/// Sorts as the log index does, so that the newest is the last.
pub fn name_of(last: Option<&LogId>) -> String {
    format!("{:020}.snapshot", last.map_or(0, |id| id.index))
}

/// The folders of complete snapshots below `root`, the newest last.
pub fn complete(root: &Path) -> Result<Vec<PathBuf>, SnapshotError> {
    let mut found = Vec::new();
    for folder in fs::read_dir(root).map_err(io_error(root))? {
        let path = folder.map_err(io_error(root))?.path();
        if path.extension().is_some_and(|e| e == "snapshot") && path.join(HEADER_FILE).exists() {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

/// Writes a snapshot's header; with it, the folder is complete. Syncs the folder.
pub fn write_header(folder: &Path, header: &SnapshotHeader) -> Result<(), SnapshotError> {
    let path = folder.join(HEADER_FILE);
    // A snapshot at rest belongs to no leader; the sender's vote is put in its place on the wire.
    let bytes = wire::encode_snapshot_header(&Vote::new(0, 0), header);
    files::write_durably(&path, &bytes, 0o600).map_err(io_error(&path))
}

/// Reads what [`write_header`] wrote.
pub fn read_header(folder: &Path) -> Result<SnapshotHeader, SnapshotError> {
    let path = folder.join(HEADER_FILE);
    let bytes = fs::read(&path).map_err(io_error(&path))?;
    let (_, header) = wire::decode_snapshot_header(&bytes)
        .map_err(|e| SnapshotError::Malformed(format!("{}: {e}", path.display())))?;
    Ok(header)
}

/// The header of a complete snapshot; nothing when there is none, or it is damaged.
pub fn header_of(folder: &Path) -> Option<SnapshotHeader> {
    read_header(folder).ok()
}

/// Whether a file may be in a snapshot under this name: the header has its own.
pub fn is_free_name(name: &str) -> bool {
    name != HEADER_FILE
}

/// Whether a file is a table, or holds the values of one: written once by RocksDB, never changed, and so shared by hard links.
pub fn is_table(name: &str) -> bool {
    name.ends_with(".sst") || name.ends_with(".blob")
}

/// Length and SHA-256 of a file.
pub fn digest_file(path: &Path) -> Result<(u64, [u8; 32]), SnapshotError> {
    let mut file = File::open(path).map_err(io_error(path))?;
    let mut hasher = Sha256::new();
    let mut buffer = vec![0u8; 1 << 16];
    let mut length = 0u64;
    loop {
        let read = file.read(&mut buffer).map_err(io_error(path))?;
        let Some(data) = buffer.get(..read).filter(|d| !d.is_empty()) else { break };
        hasher.update(data);
        length += read as u64;
    }
    Ok((length, hasher.finalize().into()))
}

/// Removes a folder and all in it; nothing happens when it is not there.
pub fn remove_folder(path: &Path) -> Result<(), SnapshotError> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(io_error(path)(error)),
        _ => Ok(()),
    }
}
