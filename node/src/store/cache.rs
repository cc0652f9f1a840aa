//! A cache of state records in two halves: what is used moves to the young one, and when that is full it becomes the old one.

use std::sync::Arc;

use assent_kernel::codec::Writer;
use assent_kernel::state::{Record, StateKey};
use foldhash::HashMap;

/// Bytes in memory of one half.
const HALF_BYTES_MAX: usize = 16 << 20;
/// Bytes of a key with its text and its place in a hash table that is half empty.
const KEY_BYTES: usize = 2 * size_of::<(StateKey, Cached)>() + 64;
/// How many times as large as its encoding a record's texts and lists are in memory.
const ENCODING_FACTOR: usize = 2;
/// The same for facts, which keep their JSON parsed too.
const FACTS_ENCODING_FACTOR: usize = 8;

/// A record or its absence, and its bytes in memory.
type Cached = (Option<Arc<Record>>, usize);

/// Records by key, absent ones too. Its user ages it when it is full.
#[derive(Default)]
pub(super) struct RecordCache {
    young: HashMap<StateKey, Cached>,
    young_bytes: usize,
    old: HashMap<StateKey, Cached>,
    /// Measures records.
    scratch: Writer,
}

impl RecordCache {
    /// `None` if the key is unknown, and `Some(None)` if it is known to have no record.
    pub(super) fn get(&mut self, key: &StateKey) -> Option<Option<Arc<Record>>> {
        if let Some((record, _)) = self.young.get(key) {
            return Some(record.clone());
        }
        if self.is_full() {
            return self.old.get(key).map(|(record, _)| record.clone());
        }
        let (key, (record, bytes)) = self.old.remove_entry(key)?;
        self.put(key, (record.clone(), bytes));
        Some(record)
    }

    /// Keeps a record, also if the cache is full.
    pub(super) fn insert(&mut self, key: StateKey, record: Option<Arc<Record>>) {
        let bytes = record.as_deref().map_or(0, |record| {
            let factor = if matches!(record, Record::Facts(_)) { FACTS_ENCODING_FACTOR } else { ENCODING_FACTOR };
            size_of::<Record>() + factor * self.scratch.anew(|w| record.write(w)).len()
        });
        self.put(key, (record, KEY_BYTES + bytes));
    }

    fn put(&mut self, key: StateKey, cached: Cached) {
        self.young_bytes += cached.1;
        self.young_bytes -= self.young.insert(key, cached).map_or(0, |(_, bytes)| bytes);
    }

    pub(super) fn contains(&self, key: &StateKey) -> bool {
        self.young.contains_key(key) || self.old.contains_key(key)
    }

    pub(super) fn is_full(&self) -> bool {
        self.young_bytes >= HALF_BYTES_MAX
    }

    /// Forgets the old half if the young one is full.
    pub(super) fn age_if_full(&mut self) {
        if self.is_full() {
            std::mem::swap(&mut self.young, &mut self.old);
            self.young.clear();
            self.young_bytes = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use assent_kernel::state::keys::BundleRecord;
    use assent_ledger::hash::sha256;

    use super::*;

    fn key(number: u32) -> StateKey {
        StateKey::Bundle(sha256(&[&number.to_be_bytes()]))
    }

    fn record(bytes: usize) -> Arc<Record> {
        Arc::new(Record::Bundle(BundleRecord { source: vec![0; bytes] }))
    }

    #[test]
    fn large_records_are_bounded_in_bytes_even_if_all_stay_in_use() {
        let (mut cache, large) = (RecordCache::default(), record(1 << 20));
        for number in 0..200 {
            cache.age_if_full();
            cache.insert(key(number), Some(large.clone()));
            (0..number).for_each(|earlier| drop(cache.get(&key(earlier))));
            let kept = Arc::strong_count(&large) - 1;
            assert!((kept << 20) * ENCODING_FACTOR <= 2 * HALF_BYTES_MAX, "{kept} records");
        }
    }

    #[test]
    fn a_record_counts_for_its_newest_value_only() {
        let mut cache = RecordCache::default();
        (0..100).for_each(|_| cache.insert(key(0), Some(record(1 << 20))));
        cache.insert(key(0), None);
        assert_eq!((cache.get(&key(0)), cache.young_bytes), (Some(None), KEY_BYTES));
    }
}
