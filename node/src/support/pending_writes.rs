//! Counting the writes to a disk, so that one that hangs can be detected.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A count of the writes that have begun and ended; clones share it.
#[derive(Clone, Default)]
pub struct PendingWrites(Arc<Counts>);

#[derive(Default)]
struct Counts {
    begun: AtomicU64,
    ended: AtomicU64,
}

/// A write that is pending until this is dropped.
pub struct PendingWrite(Arc<Counts>);

impl PendingWrites {
    /// Counts a write.
    pub fn begin(&self) -> PendingWrite {
        self.0.begun.fetch_add(1, Ordering::AcqRel);
        PendingWrite(self.0.clone())
    }

    /// The number of the oldest pending write; it changes whenever a write ends.
    pub(crate) fn oldest(&self) -> Option<u64> {
        let ended = self.0.ended.load(Ordering::Acquire);
        (self.0.begun.load(Ordering::Acquire) > ended).then_some(ended)
    }
}

impl Drop for PendingWrite {
    fn drop(&mut self) {
        self.0.ended.fetch_add(1, Ordering::AcqRel);
    }
}
