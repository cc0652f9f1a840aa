//! The cache of verified parts of spans: bounded by bytes, and least recently used out first.

use std::any::{Any, TypeId};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_ledger::hash::Hash;
use assent_ledger::ids::TreeSize;

use super::ColdFigures;

/// Items that stay whatever their size. A reader alternates between a span's hashes, leaves and ciphertexts, and would otherwise download
/// an oversized part once for each entry.
const ITEMS_MIN: usize = 4;
/// Keeps the linear search short.
const ITEMS_MAX: usize = 1_024;

pub(super) trait Cached: Any + Send + Sync {
    fn bytes(&self) -> usize;
}

/// A span, a tenant's opaque id, and the kind of part.
type Key = (TreeSize, Option<Hash>, TypeId);

struct Item {
    key: Key,
    bytes: u64,
    value: Arc<dyn Any + Send + Sync>,
}

pub(super) struct Cache {
    bytes_max: u64,
    /// The most recently used item comes first.
    inner: Mutex<(VecDeque<Item>, ColdFigures)>,
}

impl Cache {
    pub(super) fn new(bytes_max: usize) -> Self {
        Cache { bytes_max: bytes_max as u64, inner: Mutex::default() }
    }

    fn inner(&self) -> MutexGuard<'_, (VecDeque<Item>, ColdFigures)> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn figures(&self) -> ColdFigures {
        ColdFigures { ..self.inner().1 }
    }

    pub(super) fn count_failure(&self) {
        self.inner().1.failures += 1;
    }

    pub(super) fn get<T: Cached>(&self, span: TreeSize, tenant: Option<Hash>) -> Option<Arc<T>> {
        touch(&mut self.inner().0, (span, tenant, TypeId::of::<T>()))
    }

    /// Loads without the lock, so that a slow archive delays no cached read. Failures are not cached.
    pub(super) fn get_or_load<T: Cached, E>(
        &self,
        span: TreeSize,
        tenant: Option<Hash>,
        load: impl FnOnce() -> Result<T, E>,
    ) -> Result<Arc<T>, E> {
        let key = (span, tenant, TypeId::of::<T>());
        if let Some(known) = self.get(span, tenant) {
            return Ok(known);
        }
        let loaded = crate::support::runtime::run_blocking(load);
        let (items, figures) = &mut *self.inner();
        figures.reads += 1;
        let value = Arc::new(loaded?);
        if touch::<T>(items, key).is_none() {
            let bytes = value.bytes() as u64;
            figures.cached_bytes += bytes;
            items.push_front(Item { key, bytes, value: value.clone() });
        }
        while items.len() > ITEMS_MAX || (items.len() > ITEMS_MIN && figures.cached_bytes > self.bytes_max) {
            figures.cached_bytes -= items.pop_back().map_or(0, |oldest| oldest.bytes);
        }
        Ok(value)
    }
}

/// Finds an item and makes it the most recently used.
fn touch<T: Cached>(items: &mut VecDeque<Item>, key: Key) -> Option<Arc<T>> {
    let item = items.remove(items.iter().position(|item| item.key == key)?)?;
    let value = item.value.clone().downcast::<T>().ok();
    items.push_front(item);
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Cached for usize {
        fn bytes(&self) -> usize {
            *self
        }
    }

    #[test]
    fn it_stays_within_its_size_and_keeps_what_is_in_use() {
        let cache = Cache::new(1_000);
        let read = |span, loaded: Result<usize, ()>| cache.get_or_load(TreeSize(span), None, || loaded).is_ok();
        for span in 0..100 {
            assert!(read(span, Ok(100)) && read(0, Err(())));
            assert!(cache.figures().cached_bytes <= 1_000);
        }
        assert!(!read(1, Err(())) && read(1, Ok(100)));
        assert_eq!(cache.figures().reads, 102);
    }
}
