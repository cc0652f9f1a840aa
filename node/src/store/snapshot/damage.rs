//! Files of this node's snapshots that no longer match their checksums.

use std::sync::{Arc, Mutex, PoisonError};

use super::disk::digest_file;
use super::{SnapshotError, SnapshotFolder, SnapshotStore};
use crate::store::replication::wire::SnapshotFile;

/// Damage that was found and not yet passed on; the store and its snapshots share it.
pub(super) type Found = Arc<Mutex<Option<String>>>;

impl SnapshotFolder {
    /// Reads a file and checks it, before it is copied to where nothing checks it until a restore.
    pub async fn verify(&self, file: &SnapshotFile) -> Result<(), SnapshotError> {
        let path = self.path.join(&file.name);
        let read = tokio::task::spawn_blocking(move || digest_file(&path)).await;
        let (_, digest) = read.map_err(|error| super::io_error(&self.path)(error.into()))??;
        self.compare(file, digest).map_err(super::io_error(&self.path))
    }

    /// Compares the digest of a file as it was just read with the header's.
    pub(super) fn compare(&self, file: &SnapshotFile, digest: [u8; 32]) -> std::io::Result<()> {
        if digest == file.digest {
            return Ok(());
        }
        let damage = format!("checksum mismatch in {}", self.path.join(&file.name).display());
        *self.damage.lock().unwrap_or_else(PoisonError::into_inner) = Some(damage.clone());
        Err(std::io::Error::new(std::io::ErrorKind::InvalidData, damage))
    }
}

impl SnapshotStore {
    /// The damage that was found since the last call.
    pub fn take_damage(&self) -> Option<String> {
        self.damage.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}
