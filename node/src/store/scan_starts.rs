//! Where the decider's recent scans found their first record.
//!
//! An off-boarding repeatedly scans a prefix and deletes its first records. RocksDB steps over deleted rows until it compacts them, so each
//! scan from the prefix's start would take longer than the last.

use std::collections::BTreeMap;

use assent_kernel::state::{StateKey, Visitor};

use super::generation::Generation;

/// More than the prefixes of one off-boarding step.
const PREFIXES_MAX: usize = 64;
/// Batches without a scan after which everything is forgotten, so that ordinary writes have nothing to compare.
const IDLE_BATCHES_MAX: u32 = 1024;

#[derive(Default)]
pub(super) struct ScanStarts {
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
