//! Where wrapped keys are stored, and how they get there.
//!
//! Before kernel version 13 a wrapped key is part of its row in `Column::PayloadKeys`, whose order is random. From then on that row holds nothing
//! secret, and the key is in a family of small tables in the order of the ledger, so that a purge rewrites only the tables around it.
//!
//! | Key of | Name in that family |
//! |---|---|
//! | a payload | entry ‖ tenant tag ‖ commitment |
//! | a part of a base | size of the base, with the highest bit set ‖ part id |

use assent_kernel::machine::AppliedBatch;
use assent_kernel::rules::version_in_force;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Seq;
use assent_ledger::payload::WRAPPED_KEY_BYTES;

use super::columns::{Column, entry_key, meta};
use super::db::{Batch, Db, DbError};
use super::erasure::marks::Mark;
use super::generation::Generation;
use super::key_row::{KeyRow, Source};
use super::{Store, StoreError};

/// The first kernel version with the family. Programs without it cannot open the database.
pub(super) const SINCE_VERSION: u32 = 13;
/// Rows that are migrated while applying waits.
const MIGRATE_ROWS: usize = 512;
/// A mark covers the names that share this many bytes: 256 positions.
const MARKED_BYTES: usize = 7;
const BASE_BIT: u64 = 1 << 63;

pub(super) type WrappedKey = [u8; WRAPPED_KEY_BYTES];

/// Whether new keys are written to the family, and purges go by marks.
pub(super) fn are_ordered(view: &Generation) -> bool {
    version_in_force(view) >= SINCE_VERSION
}

/// Whether the tables of `Column::PayloadKeys` hold no wrapped key, not even a deleted one.
pub(super) fn are_migrated(view: &Generation) -> Result<bool, DbError> {
    Ok(are_ordered(view) && view.db.get(Column::Meta, meta::KEY_MIGRATION)?.is_none())
}

/// Adds the family in the batch that brings its version into force. That batch's own keys are still written the old way.
///
/// A crash before the batch is flushed leaves the family empty and unused. The entry is applied again and finds it.
pub(super) fn activate(batch: &mut Batch<'_>, db: &Db, applied: &AppliedBatch) -> Result<(), DbError> {
    batch.add_wrapped_keys()?;
    let is_new = applied.entries.first().is_some_and(|entry| entry.seq == Seq(0))
        && applied.sealed.is_empty()
        && applied.entries.iter().all(|entry| entry.payloads.is_empty());
    if is_new {
        return Ok(());
    }
    // The keys that earlier sweeps spared or have not reached are anywhere.
    if db.get(Column::Meta, meta::RETENTION_ENDED)?.is_some() {
        let end = applied.entries.first().map_or(0, |entry| entry.seq.0);
        super::history::note_unswept(batch, 0..end, 0)?;
    }
    batch.put(Column::Meta, meta::KEY_MIGRATION, &[])
}

pub(super) fn of_payload(source: Source, commitment: &Hash) -> Vec<u8> {
    [entry_key(source.entry).as_slice(), &source.tenant, commitment.as_bytes()].concat()
}

/// The inverse of [`of_payload`].
pub(super) fn payload_of(name: &[u8]) -> Option<(Source, Hash)> {
    let (entry, rest) = name.split_first_chunk()?;
    let (tenant, commitment) = rest.split_first_chunk()?;
    Some((Source { entry: Seq(u64::from_be_bytes(*entry)), tenant: *tenant }, Hash(commitment.try_into().ok()?)))
}

/// The name of the key that belongs to a row of `Column::PayloadKeys`; `None` unless that is a base's row.
pub(super) fn of_base(row_key: &[u8]) -> Option<Vec<u8>> {
    let (part, size) = row_key.strip_prefix(b"base")?.split_first_chunk::<32>()?;
    let size = u64::from_be_bytes(size.try_into().ok()?);
    Some([(size | BASE_BIT).to_be_bytes().as_slice(), part].concat())
}

/// A payload's wrapped key, wherever it is stored; `None` if it was destroyed.
pub(super) fn get(db: &Db, commitment: &Hash, row: &KeyRow) -> Result<Option<WrappedKey>, DbError> {
    let (None, Some(source)) = (row.wrapped, row.source) else { return Ok(row.wrapped) };
    Ok(db.wrapped_key(&of_payload(source, commitment))?.and_then(|key| key.try_into().ok()))
}

/// Writes a payload's row, and its key apart from it. A row that names no entry keeps its key.
pub(super) fn put(batch: &mut Batch<'_>, commitment: &Hash, mut row: KeyRow) -> Result<(), DbError> {
    if let Some(source) = row.source
        && let Some(wrapped) = row.wrapped.take()
    {
        batch.put_wrapped_key(&of_payload(source, commitment), &wrapped)?;
    }
    row.put(batch, commitment)
}

/// Deletes a key from the family, and marks its tables for the next purge.
pub(super) fn destroy(batch: &mut Batch<'_>, name: &[u8]) -> Result<(), DbError> {
    batch.delete_wrapped_key(name)?;
    Mark::Keys(name.iter().copied().take(MARKED_BYTES).collect()).put(batch)
}

/// Moves the key out of a row of `Column::PayloadKeys`, if it has one.
fn migrate(batch: &mut Batch<'_>, row_key: &[u8], row: &[u8]) -> Result<(), DbError> {
    if let Ok(commitment) = row_key.try_into().map(Hash) {
        let row = KeyRow::decode(row);
        return if row.wrapped.is_some() { put(batch, &commitment, row) } else { Ok(()) };
    }
    let (Some(name), Some((public, wrapped))) = (of_base(row_key), row.split_last_chunk::<WRAPPED_KEY_BYTES>()) else {
        return Ok(());
    };
    batch.put_wrapped_key(&name, wrapped)?;
    batch.put(Column::PayloadKeys, row_key, public)
}

impl Store {
    /// Whether this node is moving the keys from before kernel version 13.
    pub fn is_migrating_keys(&self) -> Result<bool, StoreError> {
        Ok(self.view().db.get(Column::Meta, meta::KEY_MIGRATION)?.is_some())
    }

    /// Takes one step of that migration; returns whether it is finished. The last step rewrites the old tables.
    ///
    /// Each key moves in one batch with its row and with the migration's position, so a crash only repeats work.
    pub fn migrate_keys(&self) -> Result<bool, StoreError> {
        let view = self.view();
        let Some(from) = view.db.get(Column::Meta, meta::KEY_MIGRATION)? else { return Ok(true) };
        if view.meta_number(meta::LOCATED)? != u64::MAX {
            return self.locate_payloads().map(|_| false);
        }
        let rows = view.db.scan(Column::PayloadKeys, &from, &[])?.take(MIGRATE_ROWS).collect::<Result<Vec<_>, _>>()?;
        let row_keys: Vec<&[u8]> = rows.iter().map(|(key, _)| key.as_ref()).collect();
        let mut batch = view.db.batch();
        let Some(last) = row_keys.last() else {
            self.rewrite_tables(&view)?;
            batch.delete(Column::Meta, meta::KEY_MIGRATION)?;
            batch.write()?;
            return Ok(true);
        };
        // The rows are read again between two batches. Otherwise this could write back a key that has just been destroyed.
        let _between_batches = self.applier();
        for (row_key, row) in row_keys.iter().zip(view.db.get_many(Column::PayloadKeys, &row_keys)?) {
            migrate(&mut batch, row_key, &row.unwrap_or_default())?;
        }
        batch.put(Column::Meta, meta::KEY_MIGRATION, &[last, &[0][..]].concat())?;
        batch.write()?;
        Ok(false)
    }
}
