//! Where recent scans found their first record.
//!
//! An off-boarding repeatedly scans a prefix and deletes its first records. RocksDB steps over deleted rows until it compacts them, so each
//! scan from the prefix's start would take longer than the last.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use assent_kernel::bundle::CompiledBundle;
use assent_kernel::evolve::keys_to_sweep;
use assent_kernel::state::{Record, StateKey, StateRead, Visitor};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::generation::Generation;

/// More than the prefixes of one off-boarding step.
const PREFIXES_MAX: usize = 64;
/// Batches without a scan after which everything is forgotten, so that ordinary writes have nothing to compare.
const IDLE_BATCHES_MAX: u32 = 1024;

#[derive(Default)]
pub(crate) struct ScanStarts {
    /// A prefix has no record before this key; with `None` it has no record.
    first_keys: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    idle_batches: u32,
}

impl ScanStarts {
    /// Scans a prefix. The database must contain every batch that was passed to `note_batch`.
    pub(super) fn scan(&mut self, generation: &Generation, prefix: &[u8], visit: &mut Visitor<'_>) {
        let mut first = None;
        if let Some(from) = self.first_keys.remove(prefix).unwrap_or_else(|| Some(prefix.to_vec())) {
            generation.scan_from(from, prefix, &mut |key, record| {
                first.get_or_insert_with(|| key.encode());
                visit(key, record)
            });
        }
        if self.first_keys.len() >= PREFIXES_MAX {
            self.first_keys.clear();
        }
        self.first_keys.insert(prefix.to_vec(), first);
        self.idle_batches = 0;
    }

    /// Some of an off-boarded tenant's remaining keys; empty only when none is left. The caller need not call `note_batch`, because a
    /// scan from the start confirms an empty result.
    pub(crate) fn remaining_keys(&mut self, generation: &Generation, tenant: &TenantId) -> Vec<StateKey> {
        let keys = keys_to_sweep(&ResumingReader { generation, starts: RefCell::new(self) }, tenant);
        if keys.is_empty() { keys_to_sweep(generation, tenant) } else { keys }
    }

    /// Forgets the prefixes under which a batch has written a record.
    pub(super) fn note_batch<'a>(&mut self, written: impl IntoIterator<Item = &'a StateKey>) {
        self.idle_batches = self.idle_batches.saturating_add(1);
        if self.idle_batches > IDLE_BATCHES_MAX {
            self.first_keys.clear();
        }
        if !self.first_keys.is_empty() {
            for key in written.into_iter().map(StateKey::encode) {
                self.first_keys.retain(|prefix, _| !key.starts_with(prefix));
            }
        }
    }
}

/// A reader whose scans skip the rows before the known starts. Its visitors must not scan.
struct ResumingReader<'a> {
    generation: &'a Generation,
    starts: RefCell<&'a mut ScanStarts>,
}

impl StateRead for ResumingReader<'_> {
    fn get(&self, key: &StateKey) -> Option<Arc<Record>> {
        self.generation.get(key)
    }

    fn scan(&self, prefix: &[u8], visit: &mut Visitor<'_>) {
        ScanStarts::scan(&mut self.starts.borrow_mut(), self.generation, prefix, visit);
    }

    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        self.generation.bundle(hash)
    }
}

#[cfg(test)]
mod tests {
    use assent_kernel::state::keys::LeaseIndexRecord;

    use super::*;
    use crate::store::columns::Column;
    use crate::store::db::Db;

    #[test]
    fn the_search_for_remaining_keys_returns_to_the_start_only_when_it_finds_none() {
        let folder = tempfile::tempdir().unwrap();
        let generation = Generation::new(String::new(), Db::open(folder.path(), true).unwrap(), Default::default());
        let tenant = TenantId::new("acme").unwrap();
        let key = |name: &str| StateKey::LeaseIndex(tenant.clone(), name.to_owned());
        let record = Record::LeaseIndex(LeaseIndexRecord::default()).encode();
        let mut starts = ScanStarts::default();
        let steps = [("b", true, Some("b")), ("a", true, Some("b")), ("b", false, Some("a")), ("a", false, None)];
        for (name, exists, found) in steps {
            let mut batch = generation.db.batch();
            if exists {
                batch.put(Column::State, &key(name).encode(), &record).unwrap();
            } else {
                batch.delete(Column::State, &key(name).encode()).unwrap();
            }
            batch.write().unwrap();
            assert_eq!(starts.remaining_keys(&generation, &tenant), Vec::from_iter(found.map(key)));
        }
    }
}
