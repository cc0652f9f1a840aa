//! Payloads in the database: ciphertexts, and apart from them the wrapped keys, which erasure destroys.
//!
//! From kernel version 10 on, the ciphertexts of neighbouring entries share a row under the position of the first. A payload's row of keys then
//! says where its ciphertext lies, and still does when the key is gone. An older ciphertext has a row of its own, under its commitment.

use assent_kernel::event::EventBody;
use assent_kernel::machine::{AppliedBatch, AppliedEntry};
use assent_kernel::rules::Rules;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::payload::{unwrap_key, wrap_key_with};

use super::columns::{Column, entry_key, kept_payload_key, meta};
use super::commit::{CommitError, inconsistent};
use super::db::{Batch, Db, DbError};
use super::erasure::marks::Mark;
use super::key_row::{KeyRow, Place, Source, tag_of};
use super::tenant_keys::TenantKeyring;
use super::{Store, StoreError, wrapped_keys};
use crate::support::cipher;

/// A row takes further entries while it is shorter. Whoever asks for one payload reads all of its row.
const ROW_BYTES: usize = 16 << 10;
/// Entries whose key rows are migrated while applying waits.
const LOCATE_ENTRIES: usize = 256;

/// Writes a batch's payloads, and destroys the keys of those that it erases. `is_ordered` says whether keys lie apart from their rows.
pub(super) fn put(
    batch: &mut Batch<'_>,
    keys: &TenantKeyring<'_>,
    applied: &AppliedBatch,
    rules: Rules,
    is_ordered: bool,
) -> Result<(), CommitError> {
    // The batch brings an off-boarded tenant's new key, which must not wrap the keys of its earlier entries.
    let events = applied.entries.iter().zip(&applied.bodies);
    let offboardings: Vec<_> = events.filter(|(_, body)| matches!(body, EventBody::TenantOffboarded(_))).collect();
    let mut row = rules.payloads_share_rows.then(SharedRow::default);
    for entry in &applied.entries {
        for payload in &entry.payloads {
            let commitment = &payload.commitment;
            let place = match &mut row {
                Some(row) => Some(row.add(entry, &payload.ciphertext)),
                None => batch.put(Column::Payloads, commitment.as_bytes(), &payload.ciphertext).map(|()| None)?,
            };
            let wrapped =
                wrap_key_with(cipher::encrypt, keys.get(&entry.tenant)?.as_ref(), &payload.data_key, commitment)
                    .map_err(inconsistent)?;
            let is_erased =
                applied.erased.iter().any(|(tenant, erased)| erased == commitment && *tenant == entry.tenant)
                    || offboardings.iter().any(|(end, _)| end.tenant == entry.tenant && entry.seq < end.seq);
            let source =
                rules.history_can_be_pruned.then(|| Source { entry: entry.seq, tenant: tag_of(entry.tenant.as_str()) });
            let key = KeyRow { wrapped: (!is_erased).then_some(wrapped), place, source };
            if is_ordered { wrapped_keys::put(batch, commitment, key) } else { key.put(batch, commitment) }?;
        }
        row.iter_mut().filter(|row| row.bytes.len() >= ROW_BYTES).try_for_each(|row| row.put(batch))?;
    }
    row.iter_mut().try_for_each(|row| row.put(batch))?;
    applied.erased.iter().try_for_each(|(tenant, commitment)| erase(batch, keys, tenant, commitment, is_ordered))
}

/// Destroys a key that an earlier batch has written. The commitment of another tenant's payload destroys nothing: its key does not open.
fn erase(
    batch: &mut Batch<'_>,
    keys: &TenantKeyring<'_>,
    tenant: &TenantId,
    commitment: &Hash,
    is_ordered: bool,
) -> Result<(), CommitError> {
    let row = key_row(&keys.generation.db, commitment)?;
    let Some(wrapped) = wrapped_keys::get(&keys.generation.db, commitment, &row)? else { return Ok(()) };
    if unwrap_key(keys.get(tenant)?.as_ref(), commitment, &wrapped).is_err() {
        return Ok(());
    }
    if let (None, Some(source)) = (row.wrapped, row.source) {
        return Ok(wrapped_keys::destroy(batch, &wrapped_keys::of_payload(source, commitment))?);
    }
    if is_ordered {
        Mark::UnmovedKeys.put(batch)?;
    }
    Ok(KeyRow { wrapped: None, ..row }.put(batch, commitment)?)
}

/// The row that is being filled.
#[derive(Default)]
struct SharedRow {
    first: Option<Seq>,
    bytes: Vec<u8>,
}

impl SharedRow {
    /// An entry has at most sixteen payloads of a megabyte, so that start and length fit their four bytes.
    fn add(&mut self, entry: &AppliedEntry, ciphertext: &[u8]) -> Place {
        let (row, start) = (*self.first.get_or_insert(entry.seq), self.bytes.len() as u32);
        self.bytes.extend_from_slice(ciphertext);
        Place { row, start, length: ciphertext.len() as u32 }
    }

    fn put(&mut self, batch: &mut Batch<'_>) -> Result<(), CommitError> {
        if let Some(first) = self.first.take() {
            batch.put(Column::Payloads, &entry_key(first), &self.bytes)?;
            self.bytes.clear();
        }
        Ok(())
    }
}

/// A payload's row; empty if there is none.
pub(super) fn key_row(db: &Db, commitment: &Hash) -> Result<KeyRow, DbError> {
    Ok(KeyRow::decode(&db.get(Column::PayloadKeys, commitment.as_bytes())?.unwrap_or_default()))
}

/// Reads the ciphertexts that this node has. Neighbours read their shared row once.
pub(super) struct LocalCiphertexts<'a> {
    db: &'a Db,
    position: Option<Seq>,
    row: Vec<u8>,
}

impl<'a> LocalCiphertexts<'a> {
    pub(super) const fn new(db: &'a Db) -> Self {
        LocalCiphertexts { db, position: None, row: Vec::new() }
    }

    pub(super) fn get(&mut self, commitment: &Hash, key: &KeyRow) -> Result<Option<Vec<u8>>, DbError> {
        let found = match key.place {
            None => self.db.get(Column::Payloads, commitment.as_bytes())?,
            Some(Place { row, start, length }) => {
                if self.position.replace(row) != Some(row) {
                    self.row = self.db.get(Column::Payloads, &entry_key(row))?.unwrap_or_default();
                }
                self.row.get(start as usize..start as usize + length as usize).map(<[u8]>::to_vec)
            }
        };
        if found.is_some() { Ok(found) } else { self.db.get(Column::Meta, &kept_payload_key(commitment)) }
    }
}

/// Deletes the shared rows that begin before a position, except the last, which may also hold later entries' ciphertexts.
pub(super) fn delete_rows(batch: &mut Batch<'_>, db: &Db, before: Seq) -> Result<(), DbError> {
    // Starting at zero would step over every earlier deletion of this round.
    let (from, mut last) = (db.get(Column::Meta, meta::FIRST_PAYLOAD_ROW)?.unwrap_or_default(), None);
    for row in db.range(Column::Payloads, from..entry_key(before).to_vec())? {
        let key = row?.0;
        if key.len() == size_of::<Seq>()
            && let Some(earlier) = last.replace(key)
        {
            batch.delete(Column::Payloads, &earlier)?;
        }
    }
    last.map_or(Ok(()), |last| batch.put(Column::Meta, meta::FIRST_PAYLOAD_ROW, &last))
}

impl Store {
    /// Gives some key rows from before kernel version 12 their entries; returns whether all have them. That version must be in force.
    ///
    /// The position is written with the rows, so a crash only repeats work.
    pub fn locate_payloads(&self) -> Result<bool, StoreError> {
        let view = self.view();
        let from = view.meta_number(meta::LOCATED)?;
        if from == u64::MAX {
            return Ok(true);
        }
        let leaves = self.entries(Seq(from), LOCATE_ENTRIES)?;
        // Otherwise this could write back a key that an erasure has just destroyed.
        let _between_batches = self.applier();
        let (mut batch, mut is_done) = (view.db.batch(), leaves.is_empty());
        for (seq, leaf) in &leaves {
            let entry = EntryView::parse(leaf).map_err(|_| StoreError::Malformed("entry"))?;
            for payload in entry.payloads() {
                let row = key_row(&view.db, &payload.commitment)?;
                is_done |= row.source.is_some();
                let source = Some(Source { entry: *seq, tenant: tag_of(entry.tenant) });
                KeyRow { source, ..row }.put(&mut batch, &payload.commitment)?;
            }
        }
        let next = if is_done { u64::MAX } else { from + leaves.len() as u64 };
        batch.put(Column::Meta, meta::LOCATED, &next.to_be_bytes())?;
        batch.write()?;
        Ok(is_done)
    }
}
