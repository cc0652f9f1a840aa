//! One RocksDB: opening, reading and flushing. Callers name columns, and need not know in which family a row lies.

mod batch;
mod damage;
mod frozen;
mod keys;
mod ranges;

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rocksdb::{
    BottommostLevelCompaction, BoundColumnFamily, Cache, ColumnFamilyDescriptor, CompactOptions, DBWithThreadMode,
    Direction, FlushOptions, IteratorMode, MultiThreaded, Options, ReadOptions,
};

use super::columns::{Column, meta};
use super::families::{Family, Split, Stretch};
use super::record_cipher::{RecordCipher, is_encrypted};
use super::tuning::{self, OPEN_FILES_MAX};
use crate::config::storage_key::StorageKey;

pub use batch::Batch;

/// How long a process that ends may keep its database open, and how often that is looked at.
const CLOSES_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The one kind of database that takes a new column family while others use it.
type RocksDb = DBWithThreadMode<MultiThreaded>;
type Handle<'a> = Arc<BoundColumnFamily<'a>>;

/// A storage error: the node cannot go on.
#[derive(Debug, thiserror::Error)]
#[error("database {path}: {message}")]
pub struct DbError {
    /// The database's folder.
    pub path: PathBuf,
    /// What RocksDB says.
    pub message: String,
}

impl DbError {
    /// Whether the disk was full. RocksDB gives no number for it, only the system's words; it goes on by itself some seconds after there is
    /// room.
    pub fn is_out_of_room(&self) -> bool {
        ["No space left on device", "Disk quota exceeded"].iter().any(|words| self.message.contains(words))
    }
}

/// An open database.
pub struct Db {
    path: PathBuf,
    inner: RocksDb,
    cache: Cache,
    split: OnceLock<Split>,
    cipher: Option<RecordCipher>,
    /// A flush takes the families that it found when it began. If one were added and written meanwhile, the position would reach the disk without its rows.
    adding: RwLock<()>,
    read_only: bool,
    damage: OnceLock<String>,
    /// The size of tables of wrapped keys that was last set.
    key_table_bytes: AtomicU64,
}

/// Bytes of a key and of its value.
pub type Row = (Box<[u8]>, Box<[u8]>);

impl Db {
    /// Opens (and creates, if asked) the database in a folder.
    ///
    /// It holds what was flushed. The rest is applied again from the Raft log, which is purged only behind a synced checkpoint.
    pub fn open(path: &Path, create: bool) -> Result<Db, DbError> {
        let mut options = tuning::options();
        options.create_if_missing(create);
        options.create_missing_column_families(create);
        let (cache, until) = (tuning::cache(), Instant::now() + CLOSES_WITHIN);
        let inner = loop {
            match RocksDb::open_cf_descriptors(&options, path, families(path, &cache)) {
                // The node's folder is kept by this process: whoever has the database open is ending.
                Err(error) if error.as_ref().contains("lock file") && Instant::now() < until => sleep(LOOK_EVERY),
                opened => break opened.map_err(|e| wrap(path, e))?,
            }
        };
        Db::around(path, inner, cache, false)
    }

    /// Opens a database that nobody writes to, such as a snapshot's.
    pub fn open_read_only(path: &Path) -> Result<Db, DbError> {
        let mut options = Options::default();
        options.set_max_open_files(OPEN_FILES_MAX);
        let cache = tuning::cache();
        let inner = RocksDb::open_cf_descriptors_read_only(&options, path, families(path, &cache), false);
        Db::around(path, inner.map_err(|e| wrap(path, e))?, cache, true)
    }

    fn around(path: &Path, inner: RocksDb, cache: Cache, read_only: bool) -> Result<Db, DbError> {
        let (path, damage) = (path.to_owned(), damage::recorded(path).map(OnceLock::from).unwrap_or_default());
        let (split, cipher, adding, key_table_bytes) = Default::default();
        let mut db = Db { path, inner, cache, split, cipher, adding, read_only, damage, key_table_bytes };
        if let Some(stored) = db.get(Column::Meta, meta::SPLIT)? {
            db.split = Split::decode(&stored).map_err(|error| db.error(error.to_string()))?.into();
            Family::SPLIT_OFF.into_iter().try_for_each(|family| db.handle(family).map(drop))?;
        }
        Ok(db)
    }

    /// The same database, which decrypts the state's records. Without the key, reads return encrypted rows as they are stored.
    pub fn with_key(mut self, key: &StorageKey) -> Db {
        self.cipher = Some(RecordCipher::new(key));
        self
    }

    fn plain<V: AsRef<[u8]> + From<Vec<u8>>>(&self, column: Column, key: &[u8], value: V) -> Result<V, DbError> {
        let cipher = self.cipher.as_ref().filter(|_| column == Column::State && is_encrypted(value.as_ref()));
        let Some(cipher) = cipher else { return Ok(value) };
        let failed = "cannot decrypt a record: check keys.storage, which must be the same file on every node";
        cipher.decrypt(key, value.as_ref()).map(V::from).ok_or_else(|| self.error(failed.to_owned()))
    }

    fn error(&self, message: String) -> DbError {
        DbError { path: self.path.clone(), message }
    }

    fn handle(&self, family: Family) -> Result<Handle<'_>, DbError> {
        let name = family.name();
        self.inner.cf_handle(name).ok_or_else(|| self.error(format!("column family {name} is missing")))
    }

    /// Adds those of the families that are missing.
    fn add_families(&self, families: &[Family]) -> Result<(), DbError> {
        let _alone = self.adding.write().unwrap_or_else(PoisonError::into_inner);
        for family in families.iter().copied().filter(|family| self.handle(*family).is_err()) {
            let options = tuning::family_options(family, &self.cache);
            self.inner.create_cf(family.name(), &options).map_err(|e| self.failed(e))?;
        }
        Ok(())
    }

    fn split_of(&self, column: Column) -> Option<&Split> {
        self.split.get().filter(|_| column == Column::State)
    }

    fn family_of(&self, column: Column, key: &[u8]) -> Family {
        self.split_of(column).map_or(Family::Of(column), |split| split.family_of(key))
    }

    fn stretches(&self, column: Column, from: &[u8], to: Option<&[u8]>) -> Vec<Stretch> {
        match self.split_of(column) {
            Some(split) => split.stretches(from, to),
            None => vec![Stretch { family: Family::Of(column), from: from.to_vec(), to: to.map(<[u8]>::to_vec) }],
        }
    }

    /// One value.
    pub fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, DbError> {
        let stored = self.inner.get_cf(&self.handle(self.family_of(column, key))?, key);
        stored.map_err(|e| self.failed(e))?.map(|value| self.plain(column, key, value)).transpose()
    }

    /// The values of several keys, in the order of the keys; one look-up for all costs less than one each.
    pub fn get_many(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Vec<u8>>>, DbError> {
        if self.split_of(column).is_some() {
            return keys.iter().map(|key| self.get(column, key)).collect();
        }
        let found = self.inner.batched_multi_get_cf(&self.handle(Family::Of(column))?, keys, false);
        let value = |one: Result<Option<rocksdb::DBPinnableSlice<'_>>, rocksdb::Error>| {
            one.map(|value| value.map(|bytes| bytes.to_vec())).map_err(|e| self.failed(e))
        };
        found.into_iter().map(value).collect()
    }

    /// Rows from `from` (inclusive) on, in key order, while they begin with `prefix`.
    pub fn scan<'a>(
        &'a self,
        column: Column,
        from: &[u8],
        prefix: &[u8],
    ) -> Result<impl Iterator<Item = Result<Row, DbError>> + use<'a>, DbError> {
        let prefix = prefix.to_vec();
        let rows = self.rows(column, self.stretches(column, from, None))?;
        Ok(rows.take_while(move |row| row.as_ref().map_or(true, |(key, _)| key.starts_with(&prefix))))
    }

    /// Rows from `from` (inclusive) backwards, while they begin with `prefix`. The column must not be split or encrypted.
    pub(super) fn scan_back<'a>(
        &'a self,
        column: Column,
        from: &[u8],
        prefix: &[u8],
    ) -> Result<impl Iterator<Item = Result<Row, DbError>> + use<'a>, DbError> {
        let (prefix, family) = (prefix.to_vec(), self.handle(Family::Of(column))?);
        let rows = self.inner.iterator_cf(&family, IteratorMode::From(from, Direction::Reverse));
        let rows = rows.map(move |row| row.map_err(|e| self.failed(e)));
        Ok(rows.take_while(move |row| row.as_ref().map_or(true, |(key, _)| key.starts_with(&prefix))))
    }

    /// Rows within a range of keys. RocksDB stops at its end, however many deleted rows follow.
    pub fn range(
        &self,
        column: Column,
        keys: Range<Vec<u8>>,
    ) -> Result<impl Iterator<Item = Result<Row, DbError>>, DbError> {
        self.rows(column, self.stretches(column, &keys.start, Some(&keys.end)))
    }

    /// A stretch is looked at only when the one before it has ended: its first row may lie behind many deleted ones.
    fn rows(
        &self,
        column: Column,
        stretches: Vec<Stretch>,
    ) -> Result<impl Iterator<Item = Result<Row, DbError>>, DbError> {
        let handles = stretches.iter().map(|stretch| self.handle(stretch.family)).collect::<Result<Vec<_>, _>>()?;
        let rows = stretches.into_iter().zip(handles).flat_map(|(stretch, family)| {
            let mut options = ReadOptions::default();
            stretch.to.into_iter().for_each(|to| options.set_iterate_upper_bound(to));
            self.inner.iterator_cf_opt(&family, options, IteratorMode::From(&stretch.from, Direction::Forward))
        });
        Ok(rows.map(move |row| {
            let (key, value) = row.map_err(|e| self.failed(e))?;
            self.plain(column, &key, value).map(|value| (key, value))
        }))
    }

    /// The families that hold a column's rows.
    fn families_of(&self, column: Column) -> impl Iterator<Item = Family> {
        self.split_of(column).into_iter().flat_map(|_| Family::SPLIT_OFF).chain([Family::Of(column)])
    }

    /// The last row of a column.
    pub fn last(&self, column: Column) -> Result<Option<Row>, DbError> {
        let families = self.families_of(column).map(|family| self.handle(family)).collect::<Result<Vec<_>, _>>()?;
        let last = families.iter().filter_map(|family| self.inner.iterator_cf(family, IteratorMode::End).next());
        Ok(last.collect::<Result<Vec<_>, _>>().map_err(|e| self.failed(e))?.into_iter().max())
    }

    /// A batch to be filled and written at once.
    pub fn batch(&self) -> Batch<'_> {
        self.batch_of(0)
    }

    /// The same with room for so many bytes.
    pub fn batch_of(&self, bytes: usize) -> Batch<'_> {
        Batch::new(self, bytes)
    }

    /// Writes what is in memory to tables. Batches may be written meanwhile.
    pub fn flush(&self) -> Result<(), DbError> {
        self.flush_with(&FlushOptions::default())
    }

    /// The same without waiting for the tables. It still waits for a flush in progress.
    pub fn begin_flush(&self) -> Result<(), DbError> {
        let mut options = FlushOptions::default();
        options.set_wait(false);
        self.flush_with(&options)
    }

    fn flush_with(&self, options: &FlushOptions) -> Result<(), DbError> {
        self.size_key_tables();
        let _no_new_family = self.adding.read().unwrap_or_else(PoisonError::into_inner);
        let families: Vec<_> = Family::all().filter_map(|family| self.inner.cf_handle(family.name())).collect();
        let families: Vec<_> = families.iter().collect();
        self.inner.flush_cfs_opt(&families, options).map_err(|e| self.failed(e))
    }

    /// Rewrites a column's tables, which hold deleted rows until then. Returns the paths of the old tables.
    pub fn compact(&self, column: Column) -> Result<Vec<PathBuf>, DbError> {
        if let Some(damage) = self.damage() {
            return Err(self.error(format!("a corrupt database is not compacted: {damage}")));
        }
        self.flush()?;
        let old = self.tables(column)?;
        for family in self.families_of(column) {
            self.compact_manually(family, None, BottommostLevelCompaction::Force)?;
        }
        // RocksDB's C API drops the status of a manual compaction. The next write returns it, if it was fatal.
        self.batch().write()?;
        match self.tables(column)?.intersection(&old).next() {
            Some(table) => {
                Err(self
                    .error(format!("{} was not compacted; see the LOG file in the same directory", table.display())))
            }
            None => Ok(old.into_iter().collect()),
        }
    }

    /// Drops the deleted rows between two positions, or in the whole column, and the blob files that only they referred to.
    pub(super) fn compact_between(&self, column: Column, keys: Option<[[u8; 8]; 2]>) -> Result<(), DbError> {
        if let Some(damage) = self.damage() {
            return Err(self.error(format!("a corrupt database is not compacted: {damage}")));
        }
        self.flush()?;
        let keys = keys.as_ref().map(|[from, to]| (from.as_slice(), to.as_slice()));
        self.compact_manually(Family::Of(column), keys, BottommostLevelCompaction::ForceOptimized)
    }

    /// Compacts the flushed rows from one key up to and including another, or all. Automatic compactions continue meanwhile.
    fn compact_manually(
        &self,
        family: Family,
        keys: Option<(&[u8], &[u8])>,
        last_level: BottommostLevelCompaction,
    ) -> Result<(), DbError> {
        const NO_ROW: &[u8] = &[u8::MAX; 64];
        let mut options = CompactOptions::default();
        options.set_exclusive_manual_compaction(false);
        options.set_bottommost_level_compaction(last_level);
        // RocksDB flushes first if the range has unflushed rows. A universal compaction rewrites everything whatever the range, and may take
        // hours: an empty range avoids its flush, and so the lock, for which the activation of a kernel version would wait.
        let is_universal = matches!(family, Family::Of(column) if tuning::sorted_runs(column).is_some());
        let _no_new_family = (!is_universal).then(|| self.adding.read().unwrap_or_else(PoisonError::into_inner));
        let (from, to) = if is_universal { Some((NO_ROW, NO_ROW)) } else { keys }.unzip();
        self.inner.compact_range_cf_opt(&self.handle(family)?, from, to, &options);
        Ok(())
    }

    fn tables(&self, column: Column) -> Result<BTreeSet<PathBuf>, DbError> {
        let split_off = Family::SPLIT_OFF.into_iter().filter(|_| column == Column::State);
        let families: Vec<_> = split_off.chain([Family::Of(column)]).map(Family::name).collect();
        let live = self.inner.live_files().map_err(|e| wrap(&self.path, e))?;
        let of_column = live.iter().filter(|file| families.contains(&file.column_family_name.as_str()));
        Ok(of_column.map(|file| self.path.join(file.name.trim_start_matches('/'))).collect())
    }

    /// Makes everything written so far survive power loss.
    pub fn sync(&self) -> Result<(), DbError> {
        self.flush()
    }

    /// A row of [`Column::Meta`] in a checkpoint. It opens no other column, and writes nothing.
    pub(super) fn meta_of_copy(path: &Path, key: &[u8]) -> Result<Option<Vec<u8>>, DbError> {
        let (name, mut options) = (Family::Of(Column::Meta).name(), Options::default());
        options.set_max_open_files(OPEN_FILES_MAX);
        let copy = RocksDb::open_cf_for_read_only(&options, path, [name], false).map_err(|e| wrap(path, e))?;
        copy.cf_handle(name).map_or(Ok(None), |family| copy.get_cf(&family, key)).map_err(|e| wrap(path, e))
    }

    /// A consistent copy by hard links, with everything flushed and synced. Batches may be written meanwhile.
    pub fn checkpoint(&self, into: &Path) -> Result<(), DbError> {
        let _no_new_family = self.adding.read().unwrap_or_else(PoisonError::into_inner);
        let checkpoint = rocksdb::checkpoint::Checkpoint::new(&self.inner).map_err(|e| self.failed(e))?;
        checkpoint.create_checkpoint(into).map_err(|e| DbError { path: into.to_owned(), ..self.failed(e) })
    }
}

/// RocksDB opens a database only with all of its families. Where they cannot be listed, opening says why.
fn families(path: &Path, cache: &Cache) -> Vec<ColumnFamilyDescriptor> {
    let stored = RocksDb::list_cf(&Options::default(), path).unwrap_or_default();
    let is_there = |family: &Family| matches!(family, Family::Of(_)) || stored.iter().any(|name| name == family.name());
    let is_damaged = damage::recorded(path).is_some();
    let described = |family: Family| {
        let mut options = tuning::family_options(family, cache);
        options.set_disable_auto_compactions(is_damaged);
        ColumnFamilyDescriptor::new(family.name(), options)
    };
    Family::all().filter(is_there).map(described).collect()
}

fn wrap(path: &Path, error: rocksdb::Error) -> DbError {
    DbError { path: path.to_owned(), message: error.into_string() }
}

#[cfg(test)]
mod tests;
