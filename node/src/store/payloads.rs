//! Payloads in the database: ciphertexts, and apart from them the wrapped keys, which erasure destroys.
//!
//! From kernel version 10 on, the ciphertexts of neighbouring entries share a row under the position of the first. A payload's row of keys then
//! says where its ciphertext lies, and still does when the key is gone. An older ciphertext has a row of its own, under its commitment.

use assent_kernel::machine::{AppliedBatch, AppliedEntry};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::payload::{WRAPPED_KEY_BYTES, unwrap_key, wrap_key_with};

use super::StoreError;
use super::columns::{Column, entry_key};
use super::commit::{CommitError, inconsistent};
use super::db::{Batch, Db};
use super::tenant_keys::TenantKeyring;
use crate::cipher;

/// A row takes further entries while it is shorter. Whoever asks for one payload reads all of its row.
const ROW_BYTES: usize = 16 << 10;
/// The row's position in eight bytes; start and length within the row in four each.
const PLACE_BYTES: usize = 16;

/// Where a ciphertext lies.
#[derive(Clone, Copy)]
struct Place {
    row: Seq,
    start: u32,
    length: u32,
}

impl Place {
    fn encode(self) -> [u8; PLACE_BYTES] {
        (u128::from(self.row.0) << 64 | u128::from(self.start) << 32 | u128::from(self.length)).to_be_bytes()
    }

    fn decode(bytes: [u8; PLACE_BYTES]) -> Place {
        let number = u128::from_be_bytes(bytes);
        Place { row: Seq((number >> 64) as u64), start: (number >> 32) as u32, length: number as u32 }
    }

    fn within(self, row: &[u8]) -> Option<&[u8]> {
        row.get(self.start as usize..)?.get(..self.length as usize)
    }
}

/// A row of `Column::PayloadKeys`: the wrapped key unless it was erased, then the place unless the ciphertext has a row of its own.
struct KeyRow<'a> {
    wrapped: Option<&'a [u8; WRAPPED_KEY_BYTES]>,
    place: Option<Place>,
}

impl<'a> KeyRow<'a> {
    fn decode(bytes: &'a [u8]) -> Self {
        let (wrapped, rest) = bytes.split_first_chunk().map_or((None, bytes), |(wrapped, rest)| (Some(wrapped), rest));
        KeyRow { wrapped, place: rest.try_into().ok().map(Place::decode) }
    }

    fn put(&self, batch: &mut Batch<'_>, commitment: &Hash) -> Result<(), CommitError> {
        let place = self.place.map(Place::encode);
        let parts = [self.wrapped.map(|key| key.as_slice()), place.as_ref().map(|place| place.as_slice())];
        match parts.map(Option::unwrap_or_default).concat().as_slice() {
            [] => Ok(batch.delete(Column::PayloadKeys, commitment.as_bytes())?),
            row => Ok(batch.put(Column::PayloadKeys, commitment.as_bytes(), row)?),
        }
    }
}

/// Writes a batch's payloads, and destroys the keys of those that it erases.
pub(super) fn put(
    batch: &mut Batch<'_>,
    keys: &TenantKeyring<'_>,
    applied: &AppliedBatch,
    share_rows: bool,
) -> Result<(), CommitError> {
    let mut row = share_rows.then(SharedRow::default);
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
                applied.erased.iter().any(|(tenant, erased)| erased == commitment && *tenant == entry.tenant);
            KeyRow { wrapped: Some(&wrapped).filter(|_| !is_erased), place }.put(batch, commitment)?;
        }
        row.iter_mut().filter(|row| row.bytes.len() >= ROW_BYTES).try_for_each(|row| row.put(batch))?;
    }
    row.iter_mut().try_for_each(|row| row.put(batch))?;
    applied.erased.iter().try_for_each(|(tenant, commitment)| erase(batch, keys, tenant, commitment))
}

/// Destroys a key that an earlier batch has written. The commitment of another tenant's payload destroys nothing: its key does not open.
fn erase(
    batch: &mut Batch<'_>,
    keys: &TenantKeyring<'_>,
    tenant: &TenantId,
    commitment: &Hash,
) -> Result<(), CommitError> {
    let stored = keys.generation.db.get(Column::PayloadKeys, commitment.as_bytes())?.unwrap_or_default();
    let KeyRow { wrapped: Some(wrapped), place } = KeyRow::decode(&stored) else { return Ok(()) };
    if unwrap_key(keys.get(tenant)?.as_ref(), commitment, wrapped).is_ok() {
        KeyRow { wrapped: None, place }.put(batch, commitment)?;
    }
    Ok(())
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

/// A payload's wrapped key; `None` when it was erased or never was.
pub(super) fn wrapped_key(db: &Db, commitment: &Hash) -> Result<Option<[u8; WRAPPED_KEY_BYTES]>, StoreError> {
    let stored = db.get(Column::PayloadKeys, commitment.as_bytes())?.unwrap_or_default();
    Ok(KeyRow::decode(&stored).wrapped.copied())
}

/// Ciphertexts in the order of their commitments. Neighbours read their row once.
pub(super) fn ciphertexts(db: &Db, commitments: &[Hash]) -> Result<Vec<Option<Vec<u8>>>, StoreError> {
    let keys: Vec<&[u8]> = commitments.iter().map(|commitment| commitment.as_bytes().as_slice()).collect();
    let (mut read, mut row) = (None, Vec::new());
    let ciphertext = |(key, stored): (&&[u8], Option<Vec<u8>>)| {
        let Some(place) = KeyRow::decode(&stored.unwrap_or_default()).place else {
            return Ok(db.get(Column::Payloads, key)?);
        };
        if read.replace(place.row) != Some(place.row) {
            row = db.get(Column::Payloads, &entry_key(place.row))?.unwrap_or_default();
        }
        Ok(Some(place.within(&row).ok_or(StoreError::Malformed("payload"))?.to_vec()))
    };
    keys.iter().zip(db.get_many(Column::PayloadKeys, &keys)?).map(ciphertext).collect()
}
