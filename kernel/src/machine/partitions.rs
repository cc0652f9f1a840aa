//! Brings the partitions up to date, before a seal and at the end of a batch. A record that a batch changes many times is hashed once.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_ledger::ids::TreeSize;

use crate::rules::{Rules, version_in_force};
use crate::state::{Overlay, PartitionSums, Record, StateKey, StateRead, StateWrite};

/// The records that this batch has changed, as the partitions already cover them.
#[derive(Default)]
pub(super) struct Summed(BTreeMap<StateKey, Option<Arc<Record>>>);

impl Summed {
    /// Updates the partitions in the middle of a batch that began at `start`.
    pub(super) fn update(&mut self, overlay: &mut Overlay<'_, dyn StateRead + '_>, start: TreeSize) {
        self.finish(overlay, start);
        self.0 = overlay.changes().map(|(key, record)| (key.clone(), record.clone())).collect();
    }

    /// Updates them for the last time in this batch.
    pub(super) fn finish(&self, overlay: &mut Overlay<'_, dyn StateRead + '_>, start: TreeSize) {
        if !Rules::of(version_in_force(overlay)).state_is_partitioned {
            return;
        }
        let records = if overlay.get(&StateKey::Census).is_some() {
            let mut sums = PartitionSums::stored(&*overlay);
            for (key, new) in overlay.changes().filter(|(key, _)| key.is_partitioned()) {
                let old = self.0.get(key).cloned().unwrap_or_else(|| match key {
                    // Spares a database read for each call.
                    StateKey::Outstanding(seq) if *seq >= start.0 => None,
                    _ => overlay.base().get(key),
                });
                sums.change(key, old.as_deref(), new.as_deref());
            }
            sums.finish()
        } else {
            migrate(overlay)
        };
        for (key, record) in records {
            match record {
                Some(record) => overlay.put(key, record),
                None => overlay.delete(key),
            }
        }
    }
}

/// The first partitions, and all resident records again: the machine starts a new trie when the version changes.
fn migrate(state: &impl StateRead) -> Vec<(StateKey, Option<Record>)> {
    let mut records = PartitionSums::recomputed(state).finish();
    for kind in StateKey::RESIDENT_KINDS {
        state.scan(&[kind], &mut |key, record| {
            records.push((key.clone(), Some(record.as_ref().clone())));
            true
        });
    }
    records
}
