//! The store's part of erasure: it notes when data was erased, and rewrites the files that still hold it.

pub(super) mod marks;

use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use assent_kernel::codec::{CodecError, Reader, Writer};
use assent_kernel::decide::is_erased;
use assent_kernel::machine::AppliedBatch;
use assent_kernel::rules::{Rules, version_in_force};
use assent_kernel::state::{Record, StateKey};
use assent_ledger::ids::Time;

use super::columns::{Column, meta, prefix_range};
use super::db::{Batch, DbError};
use super::generation::Generation;
use super::snapshot::SnapshotError;
use super::{Store, wrapped_keys};
use crate::support::files;
use marks::Mark;

const VERSION: u8 = 1;
/// Beside the generations: the generation and the index of the last erasure that this node has purged.
const PURGED_FILE: &str = "purged";

/// A Raft entry that erased data. The files written before it may still hold that data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Erasure {
    /// The entry's index.
    pub index: u64,
    /// The ledger's time at the entry.
    pub time: Time,
}

impl Erasure {
    fn encode(self) -> Vec<u8> {
        let mut writer = Writer::versioned(VERSION);
        writer.u64(self.index);
        writer.u64(self.time.0);
        writer.finish()
    }

    fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut reader = Reader::versioned(bytes, "the last erasure", VERSION)?;
        let erasure = Erasure { index: reader.u64("its index")?, time: reader.time("its time")? };
        reader.finish().map(|()| erasure)
    }
}

/// Whether a batch destroys a payload's key or a tenant's key, or completes the removal of a tenant's state.
pub(super) fn destroys(applied: &AppliedBatch) -> bool {
    !applied.erased.is_empty() || applied.state.iter().any(|(key, _)| matches!(key, StateKey::Offboarded(_)))
}

/// Whether a batch erases a payload, or removes a call that outlived the erasure of its payload because it is older than kernel version 12.
pub(super) fn is_in(applied: &AppliedBatch, before: &Generation) -> bool {
    let ends_erased_call = |key: &StateKey| {
        let StateKey::PendingCall(tenant, _) = key else { return false };
        matches!(before.read(key).as_deref(), Some(Record::PendingCall(call))
            if call.payloads.iter().any(|payload| is_erased(before, tenant, payload)))
    };
    destroys(applied) || applied.state.iter().any(|(key, record)| record.is_none() && ends_erased_call(key))
}

/// Notes an erasure in the batch that makes it, so that it reaches snapshots and backups with it. With `marks`, it also notes which
/// records are to be purged.
pub(super) fn note(batch: &mut Batch<'_>, applied: &AppliedBatch, index: u64, marks: bool) -> Result<(), DbError> {
    let of_change = |(key, record): &(StateKey, Option<_>)| match key {
        StateKey::Offboarded(_) => Some(Mark::State),
        StateKey::PendingCall(tenant, _) if record.is_none() => Some(Mark::records_of(tenant)),
        _ => None,
    };
    if marks {
        let erased = applied.erased.iter().map(|(tenant, _)| Mark::records_of(tenant));
        erased.chain(applied.state.iter().filter_map(of_change)).try_for_each(|mark| mark.put(batch))?;
    }
    let time = applied.entries.last().map(|entry| entry.time).unwrap_or_default();
    put(batch, Erasure { index, time })
}

pub(super) fn put(batch: &mut Batch<'_>, erasure: Erasure) -> Result<(), DbError> {
    batch.put(Column::Meta, meta::ERASURE, &erasure.encode())
}

impl Store {
    /// The newest erasure that this store has applied.
    pub fn last_erasure(&self) -> io::Result<Option<Erasure>> {
        let stored = self.view().db.get(Column::Meta, meta::ERASURE).map_err(io::Error::other)?;
        stored.map(|bytes| Erasure::decode(&bytes).map_err(io::Error::other)).transpose()
    }

    /// The index of the last Raft entry with which this process has erased a payload. It reads no file.
    pub fn erased_index(&self) -> u64 {
        self.erased_index.load(Ordering::Relaxed)
    }

    /// The name of the current database and the index of the last erasure that was purged from it. A database that came as a snapshot
    /// has its sender's tables, and so counts as never purged.
    pub fn purged(&self) -> (String, u64) {
        let generation = self.view().name.clone();
        let noted = fs::read_to_string(self.root.join(PURGED_FILE)).unwrap_or_default();
        let index = noted.strip_prefix(&generation).and_then(|index| index.trim().parse().ok());
        (generation, index.unwrap_or(0))
    }

    /// Records a finished purge. A crash before this repeats the purge.
    pub fn set_purged(&self, generation: &str, index: u64) -> io::Result<()> {
        files::write_durably(&self.root.join(PURGED_FILE), format!("{generation} {index}\n").as_bytes(), 0o600)
    }

    /// Whether this node's tables or snapshots may hold erased data, or rows under a previous storage key.
    pub fn needs_rewrite(&self) -> io::Result<bool> {
        let view = self.view();
        // Programs without kernel version 12 do not note their erasures.
        Ok(!Rules::of(version_in_force(view.as_ref())).records_are_encrypted
            || marks::exist(&view.db).map_err(io::Error::other)?
            || !self.storage_key.previous_keys().is_empty()
            || self.last_erasure()?.is_some_and(|last| last.index > self.purged().1))
    }

    /// Rewrites the tables that may hold erased keys or records. The snapshots made so far link to the old tables, and become stale.
    ///
    /// Returns the paths of the old tables, which RocksDB deletes once no reader uses them.
    pub fn rewrite_erased(&self) -> Result<Vec<PathBuf>, SnapshotError> {
        let old = self.rewrite_tables(&self.view())?;
        self.snapshots.mark_stale()?;
        Ok(old)
    }

    /// Rewrites the marked tables. Returns the old tables of this and earlier rewrites. A crash leaves the marks for the next call.
    pub(super) fn rewrite_tables(&self, view: &Generation) -> Result<Vec<PathBuf>, DbError> {
        let (mut old, db) = (self.rewritten.lock().unwrap_or_else(PoisonError::into_inner), &view.db);
        old.retain(|table| table.exists());
        // No mark covers what was destroyed before kernel version 13, or the old rows of keys that have moved.
        let is_unmarked = !wrapped_keys::are_migrated(view)?;
        let claimed = marks::claim(db)?;
        let (mut keys, mut tenants) = (Vec::new(), Vec::new());
        for mark in &claimed {
            match mark {
                Mark::Keys(start) => keys.push(prefix_range(start)),
                Mark::Records(tenant) => tenants.push(tenant.as_slice()),
                Mark::UnmovedKeys | Mark::State => {}
            }
        }
        if is_unmarked || claimed.contains(&Mark::UnmovedKeys) {
            old.extend(db.compact(Column::PayloadKeys)?);
        }
        if is_unmarked || claimed.contains(&Mark::State) || !self.storage_key.previous_keys().is_empty() {
            old.extend(db.compact(Column::State)?);
            old.extend(db.compact(Column::TenantKeys)?);
            tenants.clear();
        }
        db.compact_ranges(&keys, &marks::ranges_of_records(db, &tenants)?, &mut old)?;
        marks::release(db, &claimed)?;
        Ok(old.iter().cloned().collect())
    }

    /// Removes the databases that snapshots have replaced and that nobody reads any more; returns whether none is left.
    pub fn remove_replaced(&self) -> bool {
        let mut replaced = self.replaced.lock().unwrap_or_else(PoisonError::into_inner);
        replaced.retain(|(readers, path)| {
            if readers.strong_count() == 0 && path.exists() {
                super::remove_generation(path);
            }
            path.exists()
        });
        replaced.is_empty()
    }
}
