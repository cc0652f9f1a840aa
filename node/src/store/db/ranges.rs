//! Removes the deleted and overwritten rows of some key ranges from the tables, and leaves the other tables as they are.
//!
//! No RocksDB snapshot is ever taken, so a table never holds two versions of a row. A compaction of a range moves each deletion down until
//! it meets the old row, and both are dropped there. Tables of the last level that no change reaches therefore need no rewrite.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;

use rocksdb::{BottommostLevelCompaction, properties};

use super::{Db, DbError, wrap};
use crate::store::columns::Column;
use crate::store::families::Family;

/// RocksDB's default is seven levels.
const LAST_LEVEL: i32 = 6;

type Keys = Range<Vec<u8>>;

/// A table of one family.
struct Table {
    first: Vec<u8>,
    last: Vec<u8>,
    path: PathBuf,
    /// Whether it reached the last level without a rewrite, and so kept the keys of deleted rows.
    keeps_deletions: bool,
}

impl Table {
    fn overlaps(&self, keys: &Keys) -> bool {
        self.first < keys.end && keys.start <= self.last
    }
}

/// Joins neighbouring ranges unless a whole table lies between them, so that a table is not rewritten once for each of its ranges.
/// Ranges with different first bytes stay apart: in the state, other kinds of records lie between them.
fn join(mut ranges: Vec<Keys>, tables: &[Table]) -> Vec<Keys> {
    ranges.sort_by(|one, other| one.start.cmp(&other.start));
    let mut joined: Vec<Keys> = Vec::new();
    for next in ranges {
        let is_near = |before: &Keys| {
            let after = tables.iter().skip(tables.partition_point(|table| table.first < before.end));
            before.start.first() == next.start.first()
                && !after.take_while(|table| table.first < next.start).any(|table| table.last < next.start)
        };
        match joined.last_mut().filter(|before| is_near(before)) {
            Some(before) => before.end = next.end.max(before.end.clone()),
            None => joined.push(next),
        }
    }
    joined
}

impl Db {
    /// Compacts ranges of the wrapped keys and of the state, and adds the paths of the replaced tables to `old`.
    pub(in crate::store) fn compact_ranges(
        &self,
        keys: &[Keys],
        state: &[Keys],
        old: &mut BTreeSet<PathBuf>,
    ) -> Result<(), DbError> {
        if let Some(damage) = self.damage() {
            return Err(self.error(format!("a corrupt database is not compacted: {damage}")));
        }
        let mut ranges: Vec<_> = keys.iter().map(|keys| (Family::WrappedKeys, keys.clone())).collect();
        let stretches = state.iter().flat_map(|keys| self.stretches(Column::State, &keys.start, Some(&keys.end)));
        ranges.extend(stretches.filter_map(|stretch| Some((stretch.family, stretch.from..stretch.to?))));
        if ranges.is_empty() {
            return Ok(());
        }
        let errors = self.background_errors()?;
        self.flush()?;
        for family in Family::all() {
            let own: Vec<_> = ranges.iter().filter(|(of, _)| *of == family).map(|(_, keys)| keys.clone()).collect();
            if !own.is_empty() {
                self.compact_family(family, own, old)?;
            }
        }
        // RocksDB's C API drops the status of a manual compaction. The next write returns it if it was fatal, and any failure is counted.
        self.batch().write()?;
        if self.background_errors()? != errors {
            return Err(self.error("a compaction failed; see the LOG file in the same directory".to_owned()));
        }
        Ok(())
    }

    fn compact_family(&self, family: Family, ranges: Vec<Keys>, old: &mut BTreeSet<PathBuf>) -> Result<(), DbError> {
        let before = self.tables_of(family)?;
        let ranges = join(ranges, &before);
        let compact =
            |keys: &Keys, last_level| self.compact_manually(family, Some((&keys.start, &keys.end)), last_level);
        ranges.iter().try_for_each(|keys| compact(keys, BottommostLevelCompaction::Skip))?;
        for table in self.tables_of(family)?.into_iter().filter(|table| table.keeps_deletions) {
            if ranges.iter().any(|keys| table.overlaps(keys)) {
                compact(&(table.first..table.last), BottommostLevelCompaction::Force)?;
            }
        }
        let live: BTreeSet<_> = self.tables_of(family)?.into_iter().map(|table| table.path).collect();
        old.extend(before.into_iter().map(|table| table.path).filter(|path| !live.contains(path)));
        Ok(())
    }

    /// In the order of their first keys.
    fn tables_of(&self, family: Family) -> Result<Vec<Table>, DbError> {
        let live = self.inner.live_files().map_err(|e| wrap(&self.path, e))?;
        let table = |file: rocksdb::LiveFile| Table {
            path: self.path.join(file.name.trim_start_matches('/')),
            // RocksDB reports 0 entries until it has loaded a table's statistics. In the state, a row's key can be a digest of erased text.
            keeps_deletions: file.level == LAST_LEVEL
                && (file.num_deletions > 0 || (file.num_entries == 0 && family != Family::WrappedKeys)),
            first: file.start_key.unwrap_or_default(),
            last: file.end_key.unwrap_or_default(),
        };
        let mut tables: Vec<_> =
            live.into_iter().filter(|file| file.column_family_name == family.name()).map(table).collect();
        tables.sort_by(|one, other| one.first.cmp(&other.first));
        Ok(tables)
    }

    fn background_errors(&self) -> Result<Option<u64>, DbError> {
        self.inner.property_int_value(properties::BACKGROUND_ERRORS).map_err(|e| self.failed(e))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_joined_unless_a_table_or_another_kind_lies_between_them() {
        let table = |(first, last)| Table {
            first: vec![0, first],
            last: vec![0, last],
            path: PathBuf::new(),
            keeps_deletions: false,
        };
        let keys = |(kind, from, to): (u8, u8, u8)| vec![kind, from]..vec![kind, to];
        let tables = [(0, 9), (1, 99), (10, 19), (20, 29), (30, 39)].map(table);
        let ranges = [(0, 35, 36), (0, 2, 8), (0, 3, 4), (0, 12, 13), (1, 0, 1)].map(keys);
        assert_eq!(join(ranges.to_vec(), &tables), [(0, 2, 13), (0, 35, 36), (1, 0, 1)].map(keys));
    }
}
