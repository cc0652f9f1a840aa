//! Writes and reads the objects with a base's kernel state.

use assent_ledger::base_state::{INDEX_BYTES_MAX, StateIndex, index_path};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use bytes::Bytes;

use super::{AnchorError, AnchorTarget};

impl AnchorTarget {
    /// Writes an object below the spans' prefix, locked like a pack of the class `days`.
    pub(crate) async fn put_state(&self, path: &str, bytes: Bytes, days: u32, sealed: Time) -> Result<(), AnchorError> {
        let sealed = self.lock_start(sealed).await?;
        let lock = self.locks.as_ref().and_then(|locks| locks.of_class(days, sealed));
        self.write(&format!("{}/{path}", self.prefix()), bytes, lock).await
    }

    /// A part's encrypted bytes from `from` to the end of their object, and its whole length; `None` if they are missing.
    pub(crate) async fn state_page(
        &self,
        size: TreeSize,
        part: &Hash,
        from: u64,
    ) -> Result<Option<(Bytes, u64)>, AnchorError> {
        let index = self.read(&self.locate(size, &index_path(size)).await?, INDEX_BYTES_MAX).await?;
        let Some(location) = index.and_then(|bytes| StateIndex::parse(&bytes)?.0.remove(part)) else { return Ok(None) };
        let Some((path, range)) = location.piece(size, from) else { return Ok(Some((Bytes::new(), location.length))) };
        let storage = self.storage().await?;
        match storage.find(&self.locate(size, &path).await?).await? {
            Some(object) if range.end <= object.length => {
                Ok(Some((storage.read(&object, Some(range)).await?, location.length)))
            }
            _ => Ok(None),
        }
    }
}
