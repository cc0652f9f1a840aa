//! Backups: a copy of the store now and then, and every committed Raft entry since, for the day on which a majority of the nodes is lost.
//!
//! ```text
//! <directory>/<ledger>/<lineage>/copies/<index>         what a copy of the store consists of; written when all its parts are there
//!                               /parts/<digest>         pieces of the copies' files, each once however many copies have it
//!                               /log/<first>-<last>     committed Raft entries
//! ```
//!
//! Everything is encrypted under the storage key. The leader writes, and deletes what newer copies replace. The backup never lies in
//! write-once storage, because `erasure` has to delete from it.
//!
//! `ship` writes the log. `upkeep` runs `check` on the storage and carries out what `plan` decides. `restore` and `rehearsal` read a backup through `recover`.
//! `finish` completes a restore: `lost` reads what only the archive has, `reapply` chooses from it, and `record` writes the entries.
//! `vault` encrypts, and `medium` hides whether the storage is a directory or a bucket. `ownership` keeps the leader out of another history's backup.

mod check;
mod copies;
mod directory;
mod erasure;
mod finish;
mod limits;
mod log;
mod lost;
mod medium;
mod ownership;
mod pending;
mod plan;
mod reapply;
mod record;
mod recover;
mod rehearsal;
mod restore;
mod rotation;
mod scrub;
pub(crate) mod ship;
mod signing_request;
mod source;
mod status;
mod stop;
mod target;
pub(crate) mod upkeep;
mod vault;

pub use finish::{Finished, begin_lineage, finish_restore};
pub use rehearsal::{Rehearsal, rehearse};
pub use restore::{RestoreError, Restored, is_unfinished, restore, restore_before};
pub use signing_request::KEYS_FILE;
pub use status::BackupStatus;
pub use stop::Stop;

#[doc(hidden)]
pub use crate::compat::in_backup::*;

use crate::store::snapshot::SnapshotError;

/// Why something cannot be written to or read from a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The storage.
    #[error("backup storage: {0}")]
    Storage(#[from] object_store::Error),
    /// A directory of the backup cannot be opened or listed.
    #[error("{0}: {1}")]
    Directory(std::path::PathBuf, #[source] std::io::Error),
    /// A bucket is refused, or a request to it failed. It is no evidence of damage.
    #[error("{0}: {1}")]
    Bucket(String, #[source] assent_storage::ErasableError),
    /// An object does not open.
    #[error(
        "cannot decrypt {0} in the backup: it is damaged, or keys.storage differs from the key of the nodes that wrote it"
    )]
    Sealed(String),
    /// No copy's index file opens.
    #[error(
        "cannot decrypt the backup: it has no intact copy, or keys.storage differs from the key of the nodes that wrote it"
    )]
    WrongKey,
    /// An object opens and cannot be read.
    #[error("{name} in the backup cannot be read: {reason}")]
    Malformed {
        /// The object.
        name: String,
        /// The cause.
        reason: String,
    },
    /// Something that a copy consists of is not there.
    #[error("the backup lacks {0}")]
    Lacks(String),
    /// This node's own copy of the store.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// This node's own disk.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// Whoever led does not any more; the new leader goes on.
    #[error("this node is no longer the leader")]
    NotLeader,
}

/// Separates an outage, the outer error, from the result of a read. Taking an outage for damage would discard intact files.
fn unless_outage<T>(read: Result<T, BackupError>) -> Result<Result<T, BackupError>, BackupError> {
    match read {
        Err(outage @ BackupError::Bucket(..)) => Err(outage),
        read => Ok(read),
    }
}
