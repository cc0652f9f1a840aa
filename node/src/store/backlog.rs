//! The entries that are decided and not written yet.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

/// Counts them, in their order.
#[derive(Default)]
pub(super) struct Backlog {
    counts: Mutex<Counts>,
    shrunk: Condvar,
}

#[derive(Default)]
struct Counts {
    entered: u64,
    left: u64,
}

/// Keeps an entry in the backlog until it is dropped.
pub(super) struct Unwritten(Arc<Backlog>);

impl Backlog {
    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn enter(self: &Arc<Self>) -> Unwritten {
        self.counts().entered += 1;
        Unwritten(self.clone())
    }

    pub(super) fn len(&self) -> usize {
        let counts = self.counts();
        (counts.entered - counts.left) as usize
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Blocks until the entries that are here now are written, however many come meanwhile.
    pub(super) fn wait(&self) {
        let counts = self.counts();
        let entered = counts.entered;
        drop(self.shrunk.wait_while(counts, |counts| counts.left < entered));
    }
}

impl Drop for Unwritten {
    fn drop(&mut self) {
        self.0.counts().left += 1;
        self.0.shrunk.notify_all();
    }
}
