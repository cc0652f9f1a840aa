//! The entries that openraft takes for applied, and that are not written yet.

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
    decided: u64,
    left: u64,
}

/// Guard that keeps an entry in the backlog until it is dropped.
pub(super) struct BacklogGuard(Arc<Backlog>);

impl Backlog {
    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn enter(self: &Arc<Self>) -> BacklogGuard {
        self.counts().entered += 1;
        BacklogGuard(self.clone())
    }

    pub(super) fn is_empty(&self) -> bool {
        let counts = self.counts();
        counts.entered == counts.left
    }

    /// How many of them are decided.
    pub(super) fn decided(&self) -> usize {
        let counts = self.counts();
        counts.decided.saturating_sub(counts.left) as usize
    }

    /// Blocks until the entries that are here now are written, however many come meanwhile.
    pub(super) fn wait(&self) {
        self.wait_for(|counts| counts.entered);
    }

    /// The same for the decider, which must not wait for its own work.
    pub(super) fn wait_for_decided(&self) {
        self.wait_for(|counts| counts.decided);
    }

    fn wait_for(&self, count: fn(&Counts) -> u64) {
        let counts = self.counts();
        let wanted = count(&counts);
        drop(self.shrunk.wait_while(counts, |counts| counts.left < wanted));
    }
}

impl BacklogGuard {
    /// Say so before the next entry is decided.
    pub(super) fn decided(&self) {
        self.0.counts().decided += 1;
    }
}

impl Drop for BacklogGuard {
    fn drop(&mut self) {
        self.0.counts().left += 1;
        self.0.shrunk.notify_all();
    }
}
