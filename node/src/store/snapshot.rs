//! Snapshots: hard-linked copies of the database with a checksummed list of files.
//!
//! Tables, which are nearly all of a database, never change. So a checksum is computed once for each, and a receiver that has a
//! table already, from whatever snapshot, does not get it again.

mod building;
mod damage;
mod disk;
mod keeping;
mod receiving;
mod requests;
mod sending;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use assent_kernel::rules::{Rules, version_in_force};
use assent_kernel::state::PartitionSums;
use assent_ledger::hash::Hash;

use super::db::Db;
use super::generation::Generation;
use super::load;
use crate::store::replication::wire::SnapshotHeader;

pub(super) use building::Candidates;
pub use keeping::{SnapshotStore, finished_snapshots};
pub use sending::chunk;

/// A snapshot on this node's disk: the files in a folder, and what they must come to.
#[derive(Clone, Debug)]
pub struct SnapshotFolder {
    /// The folder.
    pub path: PathBuf,
    /// What it holds.
    pub header: SnapshotHeader,
    /// As long as anybody has this, the snapshot is in use and a newer one does not remove it.
    _in_use: Arc<()>,
    damage: damage::Found,
}

/// Why a snapshot could not be made, kept or taken in.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// The disk.
    #[error("snapshot in {path}: {source}")]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The database.
    #[error(transparent)]
    Db(#[from] super::db::DbError),
    /// What the database holds does not fit together.
    #[error(transparent)]
    Load(#[from] load::LoadError),
    /// The sender did not keep to the protocol.
    #[error("malformed snapshot: {0}")]
    Malformed(String),
    /// The disk is too small for what is offered.
    #[error(
        "not enough disk space for a snapshot: {missing} bytes are needed and {free} are free; free up space on {path}"
    )]
    NoRoom {
        /// Where it would be received.
        path: PathBuf,
        /// Bytes that the sender would send.
        missing: u64,
        /// Bytes that the disk has for this process.
        free: u64,
    },
    /// The sender ended the transfer before a file was complete.
    #[error("snapshot file {name} is incomplete; the transfer will resume where it stopped")]
    Incomplete {
        /// The file.
        name: String,
    },
    /// A file arrived with another content than its checksum says.
    #[error("snapshot file {name} arrived damaged; it was discarded and must be sent again")]
    Damaged {
        /// The file.
        name: String,
    },
    /// The content does not come to what the header says.
    #[error("snapshot has {what} {got}, but its header states {expected}; it was not installed")]
    Contradiction {
        /// Which figure.
        what: &'static str,
        /// What the content gives.
        got: String,
        /// What the header says.
        expected: String,
    },
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> SnapshotError + '_ {
    move |source| SnapshotError::Io { path: path.to_owned(), source }
}

fn contradiction(what: &'static str, got: impl ToString, expected: impl ToString) -> SnapshotError {
    SnapshotError::Contradiction { what, got: got.to_string(), expected: expected.to_string() }
}

/// What a snapshot's header says, without the files, of a database that this machine has just brought to where it is.
pub fn describe(loaded: &mut load::LoadedState) -> SnapshotHeader {
    SnapshotHeader {
        meta: loaded.snapshot_meta(),
        size: loaded.machine.size().0,
        root: loaded.machine.root().0,
        state_digest: loaded.machine.state_digest().0,
        files: Vec::new(),
    }
}

/// Reads a received database and compares what it comes to with what its header says.
pub fn check(header: &SnapshotHeader, db: &Db) -> Result<load::LoadedState, SnapshotError> {
    let mut loaded = load::load(db)?;
    let found = describe(&mut loaded);
    if found.meta != header.meta {
        return Err(contradiction("position", format!("{:?}", found.meta), format!("{:?}", header.meta)));
    }
    if found.size != header.size {
        return Err(contradiction("size", found.size, header.size));
    }
    if found.root != header.root {
        return Err(contradiction("root", Hash(found.root), Hash(header.root)));
    }
    if found.state_digest != header.state_digest {
        return Err(contradiction("state digest", Hash(found.state_digest), Hash(header.state_digest)));
    }
    requests::check(db)?;
    Ok(loaded)
}

/// Compares the records that the state digest covers through partitions with those partitions.
pub fn check_partitions(state: &Generation) -> Result<(), SnapshotError> {
    if !Rules::of(version_in_force(state)).state_is_partitioned {
        return Ok(());
    }
    let computed = PartitionSums::recomputed(state).finish();
    // A partition that is missing as a whole shows in the census.
    if computed.is_empty() || computed.iter().any(|(key, record)| state.read(key).as_deref() != record.as_ref()) {
        return Err(contradiction("state records", "with other set hashes", "those of its state digest"));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
