//! A map of state keys in which each kind stands apart: what every decision asks for is among few, however many requests there are.

use std::collections::BTreeMap;

use super::StateKey;

#[derive(Clone)]
pub(super) struct ByKind<T>(Vec<BTreeMap<StateKey, T>>);

impl<T> ByKind<T> {
    pub(super) const fn new() -> Self {
        ByKind(Vec::new())
    }

    pub(super) fn get(&self, key: &StateKey) -> Option<&T> {
        self.0.get(usize::from(key.number()))?.get(key)
    }

    /// Sets or removes what stands under a key; gives what stood there.
    pub(super) fn set(&mut self, key: &StateKey, value: Option<T>) -> Option<T> {
        let number = usize::from(key.number());
        if self.0.len() <= number {
            self.0.resize_with(number + 1, BTreeMap::new);
        }
        let kind = self.0.get_mut(number)?;
        match value {
            // Each call brings these two anew. Most other changes are to a record that the batch has changed before, whose key needs no copy.
            Some(value) if matches!(key, StateKey::Request(..) | StateKey::Outstanding(_)) => {
                kind.insert(key.clone(), value)
            }
            Some(value) => match kind.get_mut(key) {
                Some(known) => Some(std::mem::replace(known, value)),
                None => kind.insert(key.clone(), value),
            },
            None => kind.remove(key),
        }
    }

    /// By the number of the key's kind, then by key.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&StateKey, &T)> {
        self.0.iter().flatten()
    }

    /// Those whose encoded keys start with `prefix`, by those bytes.
    pub(super) fn with_prefix(&self, prefix: &[u8]) -> BTreeMap<Vec<u8>, (&StateKey, &T)> {
        let kinds = self.0.iter().zip(0..=u8::MAX).filter(|(_, kind)| prefix.first().is_none_or(|first| first == kind));
        let encoded = kinds.flat_map(|(rows, _)| rows).map(|row| (row.0.encode(), row));
        encoded.filter(|(bytes, _)| bytes.starts_with(prefix)).collect()
    }

    /// The keys of a minute's requests.
    pub(super) fn requests(&self, bucket: u64) -> Vec<StateKey> {
        let keys = self.iter().map(|(key, _)| key);
        keys.filter(|key| matches!(key, StateKey::Request(minute, ..) if *minute == bucket)).cloned().collect()
    }

    /// By key.
    pub(super) fn into_sorted(mut self) -> Vec<(StateKey, T)> {
        self.0.retain(|kind| !kind.is_empty());
        self.0.sort_by(|a, b| a.keys().next().cmp(&b.keys().next()));
        self.0.into_iter().flatten().collect()
    }
}

impl<T> Default for ByKind<T> {
    fn default() -> Self {
        ByKind::new()
    }
}
