//! Storage operations in flight. An operation on a hanging mount never returns an error, so its age is the only sign of trouble.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// Registry of the operations in flight. Clones share it.
#[derive(Clone, Default)]
pub struct Pending(Arc<Mutex<BTreeMap<u64, (Instant, String)>>>);

/// An operation that is registered until this value is dropped.
pub struct Operation {
    pending: Pending,
    id: u64,
}

impl Pending {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, (Instant, String)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers an operation under a description such as "writing FILE".
    pub fn begin(&self, description: String) -> Operation {
        let mut operations = self.lock();
        let id = operations.last_key_value().map_or(0, |(id, _)| id + 1);
        operations.insert(id, (Instant::now(), description));
        Operation { pending: self.clone(), id }
    }

    /// The operation that has made no progress for the longest time, and that time.
    pub fn oldest(&self) -> Option<(Duration, String)> {
        self.lock().values().min().map(|(since, description)| (since.elapsed(), description.clone()))
    }
}

impl Operation {
    /// Records progress, so that a long listing does not count as hanging.
    pub fn advance(&self) {
        if let Some((since, _)) = self.pending.lock().get_mut(&self.id) {
            *since = Instant::now();
        }
    }
}

impl Drop for Operation {
    fn drop(&mut self) {
        self.pending.lock().remove(&self.id);
    }
}
