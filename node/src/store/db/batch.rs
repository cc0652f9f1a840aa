//! The one way to write to the database.

use rocksdb::{ErrorKind, WriteBatch, WriteOptions};

use super::super::columns::{Column, meta};
use super::super::families::{Family, Split};
use super::{Db, DbError, Handle};
use crate::support::runtime::run_blocking;

/// Copying a batch of this length takes less time than stepping aside for its write.
const SHORT_BATCH_BYTES: usize = 64 << 10;

/// What is written at once or not at all.
pub struct Batch<'a> {
    db: &'a Db,
    inner: WriteBatch,
    /// RocksDB finds a family by its name, which takes as long as the put itself.
    handles: [Option<Handle<'a>>; Family::COUNT],
}

impl<'a> Batch<'a> {
    pub(super) fn new(db: &'a Db, bytes: usize) -> Self {
        Batch { db, inner: WriteBatch::with_capacity_bytes(bytes), handles: Default::default() }
    }

    /// Changes the batch in the family where a row lies.
    fn at(&mut self, column: Column, key: &[u8], change: impl Fn(&mut WriteBatch, &Handle<'a>)) -> Result<(), DbError> {
        self.in_family(self.db.family_of(column, key), change)
    }

    fn in_family(&mut self, family: Family, change: impl Fn(&mut WriteBatch, &Handle<'a>)) -> Result<(), DbError> {
        match self.handles.get_mut(family.number()) {
            Some(Some(known)) => change(&mut self.inner, known),
            Some(unknown) => change(&mut self.inner, unknown.insert(self.db.handle(family)?)),
            None => change(&mut self.inner, &self.db.handle(family)?),
        }
        Ok(())
    }

    /// Sets a value.
    pub fn put(&mut self, column: Column, key: &[u8], value: &[u8]) -> Result<(), DbError> {
        self.at(column, key, |batch, family| batch.put_cf(family, key, value))
    }

    /// Sets a record of the state, encrypted.
    pub(in crate::store) fn put_encrypted(&mut self, key: &[u8], record: &[u8]) -> Result<(), DbError> {
        let row = self.db.cipher.as_ref().and_then(|cipher| cipher.encrypt(key, record));
        let row =
            row.ok_or_else(|| self.db.error("a record cannot be encrypted without the storage key".to_owned()))?;
        self.put(Column::State, key, &row)
    }

    /// Removes a value.
    pub fn delete(&mut self, column: Column, key: &[u8]) -> Result<(), DbError> {
        self.at(column, key, |batch, family| batch.delete_cf(family, key))
    }

    /// Removes every key from `from` (inclusive) to `to` (exclusive).
    pub fn delete_range(&mut self, column: Column, from: &[u8], to: &[u8]) -> Result<(), DbError> {
        for stretch in self.db.stretches(column, from, Some(to)) {
            let to = stretch.to.as_deref().unwrap_or(to);
            self.inner.delete_range_cf(&self.db.handle(stretch.family)?, stretch.from.as_slice(), to);
        }
        Ok(())
    }

    /// Splits the state. This comes before the batch's rows, and no other batch may be written before this one.
    ///
    /// A crash before the batch is flushed leaves one or both of the new families, empty and unused. The entry is applied again and finds them.
    pub(in crate::store) fn split(&mut self, split: Split) -> Result<(), DbError> {
        self.db.add_families(&Family::SPLIT_OFF)?;
        self.put(Column::Meta, meta::SPLIT, &self.db.split.get_or_init(|| split).encode())
    }

    /// Adds the family of wrapped keys, if it is missing.
    pub(in crate::store) fn add_wrapped_keys(&self) -> Result<(), DbError> {
        self.db.add_families(&[Family::WrappedKeys])
    }

    /// Sets a row of that family.
    pub(in crate::store) fn put_wrapped_key(&mut self, name: &[u8], key: &[u8]) -> Result<(), DbError> {
        self.in_family(Family::WrappedKeys, |batch, family| batch.put_cf(family, name, key))
    }

    /// Removes a row of that family.
    pub(in crate::store) fn delete_wrapped_key(&mut self, name: &[u8]) -> Result<(), DbError> {
        self.in_family(Family::WrappedKeys, |batch, family| batch.delete_cf(family, name))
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
            .unwrap_or_else(|| run_blocking(|| write(self.inner, true)))
            .map_err(|e| self.db.failed(e))
    }
}
