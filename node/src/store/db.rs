//! One RocksDB: opening, reading, and the one way to write.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rocksdb::{
    BottommostLevelCompaction, CompactOptions, DB, ErrorKind, FlushOptions, IteratorMode, Options, ReadOptions,
    WriteBatch, WriteOptions,
};

use super::columns::Column;
use super::tuning::{self, OPEN_FILES_MAX, families};
use crate::runtime::aside;

/// How long a process that ends may keep its database open, and how often that is looked at.
const CLOSES_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Copying a batch of this length takes less time than stepping aside for its write.
const SHORT_BATCH_BYTES: usize = 64 << 10;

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
    inner: DB,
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
        let until = Instant::now() + CLOSES_WITHIN;
        let inner = loop {
            match DB::open_cf_descriptors(&options, path, families()) {
                // The node's folder is kept by this process: whoever has the database open is ending.
                Err(error) if error.as_ref().contains("lock file") && Instant::now() < until => sleep(LOOK_EVERY),
                opened => break opened.map_err(|e| wrap(path, e))?,
            }
        };
        Ok(Db { path: path.to_owned(), inner })
    }

    /// Opens a database that nobody writes to, such as a snapshot's.
    pub fn open_read_only(path: &Path) -> Result<Db, DbError> {
        let mut options = Options::default();
        options.set_max_open_files(OPEN_FILES_MAX);
        let inner = DB::open_cf_descriptors_read_only(&options, path, families(), false).map_err(|e| wrap(path, e))?;
        Ok(Db { path: path.to_owned(), inner })
    }

    fn family(&self, column: Column) -> Result<&rocksdb::ColumnFamily, DbError> {
        self.inner.cf_handle(column.name()).ok_or_else(|| DbError {
            path: self.path.clone(),
            message: format!("column family {} is missing", column.name()),
        })
    }

    /// One value.
    pub fn get(&self, column: Column, key: &[u8]) -> Result<Option<Vec<u8>>, DbError> {
        self.inner.get_cf(self.family(column)?, key).map_err(|e| wrap(&self.path, e))
    }

    /// The values of several keys, in the order of the keys; one look-up for all costs less than one each.
    pub fn get_many(&self, column: Column, keys: &[&[u8]]) -> Result<Vec<Option<Vec<u8>>>, DbError> {
        let found = self.inner.batched_multi_get_cf(self.family(column)?, keys, false);
        let value = |one: Result<Option<rocksdb::DBPinnableSlice<'_>>, rocksdb::Error>| {
            one.map(|value| value.map(|bytes| bytes.to_vec())).map_err(|e| wrap(&self.path, e))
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
        let mode = IteratorMode::From(from, rocksdb::Direction::Forward);
        let rows = self.inner.iterator_cf_opt(self.family(column)?, ReadOptions::default(), mode);
        Ok(rows
            .map(|row| row.map_err(|e| wrap(&self.path, e)))
            .take_while(move |row| row.as_ref().map_or(true, |(key, _)| key.starts_with(&prefix))))
    }

    /// Rows within a range of keys. RocksDB stops at its end, however many deleted rows follow.
    pub fn range(
        &self,
        column: Column,
        keys: Range<Vec<u8>>,
    ) -> Result<impl Iterator<Item = Result<Row, DbError>>, DbError> {
        let mut options = ReadOptions::default();
        options.set_iterate_range(keys);
        let rows = self.inner.iterator_cf_opt(self.family(column)?, options, IteratorMode::Start);
        Ok(rows.map(|row| row.map_err(|e| wrap(&self.path, e))))
    }

    /// The last row of a column family.
    pub fn last(&self, column: Column) -> Result<Option<Row>, DbError> {
        let mut rows = self.inner.iterator_cf(self.family(column)?, IteratorMode::End);
        rows.next().transpose().map_err(|e| wrap(&self.path, e))
    }

    /// A batch to be filled and written at once.
    pub fn batch(&self) -> Batch<'_> {
        self.batch_of(0)
    }

    /// The same with room for so many bytes.
    pub fn batch_of(&self, bytes: usize) -> Batch<'_> {
        Batch { db: self, inner: WriteBatch::with_capacity_bytes(bytes), families: Default::default() }
    }

    /// Writes what is in memory to tables. Batches may be written meanwhile.
    pub fn flush(&self) -> Result<(), DbError> {
        self.flush_with(&FlushOptions::default())
    }

    /// The same without waiting for the tables.
    pub fn begin_flush(&self) -> Result<(), DbError> {
        let mut options = FlushOptions::default();
        options.set_wait(false);
        self.flush_with(&options)
    }

    fn flush_with(&self, options: &FlushOptions) -> Result<(), DbError> {
        let families = Column::ALL.iter().map(|column| self.family(*column)).collect::<Result<Vec<_>, _>>()?;
        let families: Vec<_> = families.iter().collect();
        self.inner.flush_cfs_opt(&families, options).map_err(|e| wrap(&self.path, e))
    }

    /// Writes a column's tables anew: what was deleted stays in them until then.
    pub fn compact(&self, column: Column) -> Result<(), DbError> {
        let mut whole = CompactOptions::default();
        whole.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
        self.inner.compact_range_cf_opt(self.family(column)?, None::<&[u8]>, None::<&[u8]>, &whole);
        Ok(())
    }

    /// Makes everything written so far survive power loss.
    pub fn sync(&self) -> Result<(), DbError> {
        self.flush()
    }

    /// A consistent copy by hard links, with everything flushed and synced.
    pub fn checkpoint(&self, into: &Path) -> Result<(), DbError> {
        let checkpoint = rocksdb::checkpoint::Checkpoint::new(&self.inner).map_err(|e| wrap(&self.path, e))?;
        checkpoint.create_checkpoint(into).map_err(|e| wrap(into, e))
    }
}

fn wrap(path: &Path, error: rocksdb::Error) -> DbError {
    DbError { path: path.to_owned(), message: error.into_string() }
}

/// What is written at once or not at all.
pub struct Batch<'a> {
    db: &'a Db,
    inner: WriteBatch,
    /// RocksDB finds a family by its name, which takes as long as the put itself.
    families: [Option<&'a rocksdb::ColumnFamily>; Column::ALL.len()],
}

impl<'a> Batch<'a> {
    fn family(&mut self, column: Column) -> Result<&'a rocksdb::ColumnFamily, DbError> {
        match self.families.get_mut(column as usize) {
            Some(Some(known)) => Ok(known),
            Some(unknown) => Ok(unknown.insert(self.db.family(column)?)),
            None => self.db.family(column),
        }
    }

    /// Sets a value.
    pub fn put(&mut self, column: Column, key: &[u8], value: &[u8]) -> Result<(), DbError> {
        let family = self.family(column)?;
        self.inner.put_cf(family, key, value);
        Ok(())
    }

    /// Removes a value.
    pub fn delete(&mut self, column: Column, key: &[u8]) -> Result<(), DbError> {
        let family = self.family(column)?;
        self.inner.delete_cf(family, key);
        Ok(())
    }

    /// Removes every key from `from` (inclusive) to `to` (exclusive).
    pub fn delete_range(&mut self, column: Column, from: &[u8], to: &[u8]) -> Result<(), DbError> {
        self.inner.delete_range_cf(self.db.family(column)?, from, to);
        Ok(())
    }

    /// Writes everything.
    ///
    /// The batch is in memory only: the Raft log has what it came from. A crash leaves all of it, the position included, if it was
    /// flushed, and otherwise nothing of it.
    pub fn write(self) -> Result<(), DbError> {
        let write = |batch, may_wait: bool| {
            let mut options = WriteOptions::default();
            options.disable_wal(true);
            options.set_no_slowdown(!may_wait);
            self.db.inner.write_opt(batch, &options)
        };
        // RocksDB holds writers up while flushes or compactions are behind. It writes nothing of a batch that must not wait then.
        let is_short = self.inner.size_in_bytes() <= SHORT_BATCH_BYTES;
        let at_once = is_short.then(|| write(WriteBatch::from_data(self.inner.data()), false));
        at_once
            .filter(|written| !matches!(written, Err(error) if error.kind() == ErrorKind::Incomplete))
            .unwrap_or_else(|| aside(|| write(self.inner, true)))
            .map_err(|e| wrap(&self.db.path, e))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tables of the database in `folder` that this process has open.
    fn open_tables(folder: &Path) -> usize {
        let handles = std::fs::read_dir("/proc/self/fd").unwrap().filter_map(|handle| {
            // The handle of this very listing is gone by now.
            std::fs::read_link(handle.unwrap().path()).ok()
        });
        handles.filter(|path| path.starts_with(folder) && path.extension().is_some_and(|e| e == "sst")).count()
    }

    fn tables(folder: &Path) -> usize {
        let files = std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
        files.filter(|path| path.extension().is_some_and(|e| e == "sst")).count()
    }

    #[test]
    fn a_copy_has_nothing_of_what_was_deleted_before() {
        const SECRET: &[u8] = b"the wrapped key of an erased payload";
        let folder = tempfile::tempdir().unwrap();
        let db = Db::open(&folder.path().join("db"), true).unwrap();
        let copied = |name: &str| {
            let copy = folder.path().join(name);
            db.checkpoint(&copy).unwrap();
            let files = std::fs::read_dir(copy).unwrap().map(|file| std::fs::read(file.unwrap().path()).unwrap());
            files.filter(|bytes| bytes.windows(SECRET.len()).any(|part| part == SECRET)).count()
        };
        let mut batch = db.batch();
        batch.put(Column::PayloadKeys, b"a", SECRET).unwrap();
        batch.put(Column::PayloadKeys, b"b", b"another").unwrap();
        batch.write().unwrap();
        assert_eq!(copied("before"), 1);
        let mut batch = db.batch();
        batch.delete(Column::PayloadKeys, b"a").unwrap();
        batch.write().unwrap();
        db.compact(Column::PayloadKeys).unwrap();
        assert_eq!(copied("after"), 0);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_write_that_rocksdb_holds_up_lets_other_tasks_go_on_and_is_not_lost() {
        let folder = tempfile::tempdir().unwrap();
        let db = std::sync::Arc::new(Db::open(folder.path(), true).unwrap());
        let put = |db: &Db, key: &[u8]| {
            let mut batch = db.batch();
            batch.put(Column::Nodes, key, b"written").unwrap();
            batch.write().unwrap();
        };
        let stop_at = |db: &Db, tables| {
            let at = ["file_num_compaction", "slowdown_writes", "stop_writes"].map(|at| format!("level0_{at}_trigger"));
            let options = at.each_ref().map(|trigger| (trigger.as_str(), tables));
            db.inner.set_options_cf(db.family(Column::Nodes).unwrap(), &options).unwrap();
        };
        put(&db, b"first");
        db.flush().unwrap();
        // No compaction of this column makes one table fewer.
        stop_at(&db, "1");
        let ((tell, told), held_up) = (std::sync::mpsc::channel(), db.clone());
        let writer = tokio::spawn(async move {
            tokio::spawn(async move { tell.send(()) });
            put(&held_up, b"second");
        });
        let went_on = told.recv_timeout(Duration::from_secs(30));
        let early = db.get(Column::Nodes, b"second").unwrap();
        stop_at(&db, "10");
        writer.await.unwrap();
        assert_eq!((went_on, early), (Ok(()), None));
        assert_eq!(db.get(Column::Nodes, b"second").unwrap().unwrap(), b"written");
    }

    #[test]
    fn a_merged_table_of_the_state_has_one_kind_of_record() {
        let folder = tempfile::tempdir().unwrap();
        let db = Db::open(folder.path(), true).unwrap();
        for name in [b'a', b'b'] {
            let mut batch = db.batch();
            [14, 21, 22].into_iter().for_each(|kind| batch.put(Column::State, &[kind, name], b"record").unwrap());
            batch.write().unwrap();
            db.flush().unwrap();
        }
        db.compact(Column::State).unwrap();
        let tables = db.inner.live_files().unwrap().into_iter();
        let mut ranges: Vec<_> = tables.map(|table| [table.start_key.unwrap(), table.end_key.unwrap()]).collect();
        ranges.sort();
        assert_eq!(ranges, [14, 21, 22].map(|kind| [vec![kind, b'a'], vec![kind, b'b']]));
    }

    #[test]
    fn open_tables_are_bounded_however_many_there_are() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().canonicalize().unwrap().join("db");
        let db = Db::open(&path, true).unwrap();
        let column = db.family(Column::TenantKeys).unwrap();
        db.inner.set_options_cf(column, &[("target_file_size_base", "4096")]).unwrap();
        let mut batch = db.batch();
        for number in 0..2_000u64 {
            batch.put(Column::TenantKeys, &number.to_be_bytes(), &[0; 1024]).unwrap();
        }
        batch.write().unwrap();
        db.flush().unwrap();
        db.compact(Column::TenantKeys).unwrap();
        let most = usize::try_from(OPEN_FILES_MAX).unwrap();
        assert!(tables(&path) > most, "{} tables", tables(&path));
        let read_all = |db: &Db| {
            assert_eq!(db.scan(Column::TenantKeys, &[], &[]).unwrap().map(Result::unwrap).count(), 2_000);
            assert!(open_tables(&path) <= most, "{} of {} tables are open", open_tables(&path), tables(&path));
        };
        read_all(&db);
        let copy = path.with_extension("copy");
        db.checkpoint(&copy).unwrap();
        drop(db);
        read_all(&Db::open(&path, false).unwrap());
        read_all(&Db::open_read_only(&path).unwrap());
        assert_eq!(tables(&copy), tables(&path));
    }
}
