//! A cache of two halves: what is used moves to the young one, and when that is full it becomes the old one.

use assent_kernel::state::StateKey;
use foldhash::HashMap;

/// Records in one half: some 32 MiB for both, at a thousand bytes each.
const HALF_RECORDS: usize = 14_000;

pub(super) struct GenerationalCache<T> {
    young: HashMap<StateKey, T>,
    old: HashMap<StateKey, T>,
}

impl<T> Default for GenerationalCache<T> {
    fn default() -> Self {
        GenerationalCache { young: HashMap::default(), old: HashMap::default() }
    }
}

impl<T: Clone> GenerationalCache<T> {
    pub(super) fn get(&mut self, key: &StateKey) -> Option<T> {
        if let Some(value) = self.young.get(key) {
            return Some(value.clone());
        }
        let (key, value) = self.old.remove_entry(key)?;
        self.young.insert(key, value.clone());
        Some(value)
    }

    pub(super) fn insert(&mut self, key: StateKey, value: T) {
        self.young.insert(key, value);
    }

    /// Changes the value under a key that is here, and takes no other key in.
    pub(super) fn replace(&mut self, key: &StateKey, value: &T) {
        if let Some(known) = self.young.get_mut(key).or_else(|| self.old.get_mut(key)) {
            *known = value.clone();
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.young.len() >= HALF_RECORDS
    }

    /// Forgets the old half.
    pub(super) fn age(&mut self) {
        std::mem::swap(&mut self.young, &mut self.old);
        self.young.clear();
    }
}
