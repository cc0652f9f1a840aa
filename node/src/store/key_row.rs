//! A payload's row in `Column::PayloadKeys`: the wrapped key unless it was erased, and then one of three endings.
//!
//! | From kernel version | Bytes | Fields, in bits |
//! |---|---|---|
//! | 1 | 0 | |
//! | 10 | 16 | row 64, start 32, length 32 |
//! | 12 | 18 | entry 56, distance back to the row 24, start 26, length 22 (0 without a place), tenant tag 16 |

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Seq;
use assent_ledger::payload::WRAPPED_KEY_BYTES;

use super::columns::Column;
use super::db::{Batch, DbError};

/// Narrows down whose payload a row is.
pub(super) type TenantTag = [u8; 2];

pub(super) fn tag_of(tenant: &str) -> TenantTag {
    let [first, second, ..] = sha256(&[tenant.as_bytes()]).0;
    [first, second]
}

/// Where a ciphertext lies in a shared row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Place {
    pub(super) row: Seq,
    pub(super) start: u32,
    pub(super) length: u32,
}

/// The entry that commits to a payload. Cold reads and expiry need it when the leaf is gone.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Source {
    pub(super) entry: Seq,
    pub(super) tenant: TenantTag,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct KeyRow {
    pub(super) wrapped: Option<[u8; WRAPPED_KEY_BYTES]>,
    pub(super) place: Option<Place>,
    pub(super) source: Option<Source>,
}

impl KeyRow {
    pub(super) fn decode(bytes: &[u8]) -> Self {
        let (wrapped, rest) = bytes.split_first_chunk().map_or((None, bytes), |(wrapped, rest)| (Some(*wrapped), rest));
        let Some((number, tag)) = rest.split_first_chunk() else {
            return KeyRow { wrapped, place: None, source: None };
        };
        let bits = |from: u32, count: u32| (u128::from_be_bytes(*number) << from >> (128 - count)) as u64;
        let source = tag.try_into().ok().map(|tenant| Source { entry: Seq(bits(0, 56)), tenant });
        let (row, start, length) = match source {
            Some(source) => (source.entry.0.saturating_sub(bits(56, 24)), bits(80, 26), bits(106, 22)),
            None => (bits(0, 64), bits(64, 32), bits(96, 32)),
        };
        let place = (length > 0).then_some(Place { row: Seq(row), start: start as u32, length: length as u32 });
        KeyRow { wrapped, place, source }
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(WRAPPED_KEY_BYTES + 18);
        bytes.extend(self.wrapped.iter().flatten());
        let place = self.place.map(|place| [place.row.0, place.start.into(), place.length.into()].map(u128::from));
        if let Some(source) = self.source {
            let entry = u128::from(source.entry.0);
            let place = place.map_or(0, |[row, start, length]| (entry - row) << 48 | start << 22 | length);
            bytes.extend((entry << 72 | place).to_be_bytes().into_iter().chain(source.tenant));
        } else if let Some([row, start, length]) = place {
            bytes.extend((row << 64 | start << 32 | length).to_be_bytes());
        }
        bytes
    }

    pub(super) fn put(&self, batch: &mut Batch<'_>, commitment: &Hash) -> Result<(), DbError> {
        match self.encode().as_slice() {
            [] => batch.delete(Column::PayloadKeys, commitment.as_bytes()),
            row => batch.put(Column::PayloadKeys, commitment.as_bytes(), row),
        }
    }

    /// Whether the ciphertext is stored under its commitment, as before kernel version 10.
    pub(super) const fn has_own_row(&self) -> bool {
        self.place.is_none()
    }
}

#[cfg(test)]
mod tests {
    use assent_kernel::limits::{COMMANDS_PER_BATCH_MAX, ENTRIES_PER_COMMAND_MAX};

    use super::*;

    #[test]
    fn every_form_holds_the_largest_values() {
        let entry = Seq((1 << 56) - 1);
        let row = Seq(entry.0 - (COMMANDS_PER_BATCH_MAX * ENTRIES_PER_COMMAND_MAX) as u64);
        for form in 0..8 {
            let row = KeyRow {
                wrapped: (form & 1 > 0).then_some([7; WRAPPED_KEY_BYTES]),
                place: (form & 2 > 0).then_some(Place { row, start: 17 << 20, length: (1 << 20) + 48 }),
                source: (form & 4 > 0).then_some(Source { entry, tenant: [1, 2] }),
            };
            assert_eq!(KeyRow::decode(&row.encode()), row);
        }
    }
}
