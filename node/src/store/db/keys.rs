//! Reads and settings of the family of wrapped keys, which belongs to no column.

use std::ops::Range;
use std::sync::atomic::Ordering;

use rocksdb::{Direction, IteratorMode, ReadOptions, properties};

use super::{Db, DbError, Row};
use crate::store::families::Family;
use crate::store::tuning;

impl Db {
    /// One wrapped key; `None` also in a database from before kernel version 13.
    pub(in crate::store) fn wrapped_key(&self, name: &[u8]) -> Result<Option<Vec<u8>>, DbError> {
        let Some(family) = self.inner.cf_handle(Family::WrappedKeys.name()) else { return Ok(None) };
        self.inner.get_cf(&family, name).map_err(|e| self.failed(e))
    }

    /// The first wrapped keys in a range, at most `limit`.
    pub(in crate::store) fn wrapped_keys(&self, names: &Range<Vec<u8>>, limit: usize) -> Result<Vec<Row>, DbError> {
        let (family, mut options) = (self.handle(Family::WrappedKeys)?, ReadOptions::default());
        options.set_iterate_upper_bound(names.end.clone());
        let rows = self.inner.iterator_cf_opt(&family, options, IteratorMode::From(&names.start, Direction::Forward));
        rows.take(limit).map(|row| row.map_err(|e| self.failed(e))).collect()
    }

    /// Adapts the size of new tables to the size of the family. After a failure the next call tries again.
    pub(super) fn size_key_tables(&self) {
        let Some(family) = self.inner.cf_handle(Family::WrappedKeys.name()) else { return };
        let Ok(Some(total)) = self.inner.property_int_value_cf(&family, properties::LIVE_SST_FILES_SIZE) else {
            return;
        };
        let bytes = tuning::key_table_bytes(total);
        if bytes > self.key_table_bytes.load(Ordering::Relaxed).max(tuning::key_table_bytes(0)) {
            let text = bytes.to_string();
            let options = ["target_file_size_base", "max_bytes_for_level_base"].map(|name| (name, text.as_str()));
            if self.inner.set_options_cf(&family, &options).is_ok() {
                self.key_table_bytes.store(bytes, Ordering::Relaxed);
            }
        }
    }
}
