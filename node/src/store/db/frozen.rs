//! Reads of a column as it was at one moment, while writes continue.

use rocksdb::ReadOptions;

use super::{Db, DbError, Row};
use crate::store::columns::Column;

impl Db {
    /// The rows from `from` up to `to` as of this call, which reads no file. Nothing may be written during the call.
    ///
    /// Iterators pin the current files. A RocksDB snapshot would instead carry erased rows into the files that a purge writes.
    pub(in crate::store) fn frozen<'a>(
        &'a self,
        column: Column,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Result<impl Iterator<Item = Result<Row, DbError>> + use<'a>, DbError> {
        let mut cursors = Vec::new();
        for stretch in self.stretches(column, from, to) {
            let mut options = ReadOptions::default();
            options.fill_cache(false);
            stretch.to.into_iter().for_each(|to| options.set_iterate_upper_bound(to));
            cursors.push((self.inner.raw_iterator_cf_opt(&self.handle(stretch.family)?, options), stretch.from));
        }
        Ok(cursors.into_iter().flat_map(move |(mut cursor, from)| {
            cursor.seek(from);
            std::iter::from_fn(move || {
                let Some((key, value)) = cursor.item() else {
                    return cursor.status().err().map(|error| Err(self.failed(error)));
                };
                let row = self.plain(column, key, Box::from(value)).map(|value| (Box::from(key), value));
                cursor.next();
                Some(row)
            })
        }))
    }
}
