//! A payload's row in `Column::PayloadKeys`: the wrapped key unless it was erased or [is separate](super::wrapped_keys), and then one of four endings.
//!
//! | From kernel version | Bytes | Fields, in bits |
//! |---|---|---|
//! | 1 | 0 | |
//! | 10 | 16 | row 64, start 32, length 32 |
//! | 12 | 18 | entry 56, distance back to the row 24, start 26, length 22 (0 without a place), tenant tag 16 |
//! | 12 | 12 | the same in 38, 10, 15 and 17 bits, where they fit. These rows are most of what a pruned node keeps |

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Seq;
use assent_ledger::payload::WRAPPED_KEY_BYTES;

use super::columns::Column;
use super::db::{Batch, DbError};

const PLACE_ONLY: [u32; 3] = [64, 32, 32];
const WIDE: [u32; 4] = [56, 24, 26, 22];
const NARROW: [u32; 4] = [38, 10, 15, 17];

fn pack<const N: usize>(fields: [u64; N], widths: [u32; N]) -> impl Iterator<Item = u8> {
    let number = fields.into_iter().zip(widths).fold(0, |number, (field, width)| number << width | u128::from(field));
    number.to_be_bytes().into_iter().skip((u128::BITS - widths.iter().sum::<u32>()) as usize / 8)
}

/// `None` if the bytes have another length.
fn unpack<const N: usize>(bytes: &[u8], widths: [u32; N]) -> Option<[u64; N]> {
    let mut left = Some(widths.iter().sum::<u32>()).filter(|bits| *bits as usize == 8 * bytes.len())?;
    let number = bytes.iter().fold(0, |number, byte| number << 8 | u128::from(*byte));
    Some(widths.map(|width| {
        left -= width;
        (number >> left & ((1 << width) - 1)) as u64
    }))
}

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
    /// Only a key that is in the row itself.
    pub(super) wrapped: Option<[u8; WRAPPED_KEY_BYTES]>,
    pub(super) place: Option<Place>,
    pub(super) source: Option<Source>,
}

impl KeyRow {
    pub(super) fn decode(bytes: &[u8]) -> Self {
        let (wrapped, rest) = bytes.split_first_chunk().map_or((None, bytes), |(wrapped, rest)| (Some(*wrapped), rest));
        let place = |row, start: u64, length: u64| {
            (length > 0).then_some(Place { row: Seq(row), start: start as u32, length: length as u32 })
        };
        let tagged = rest
            .split_last_chunk()
            .and_then(|(fields, tag)| Some((unpack(fields, NARROW).or(unpack(fields, WIDE))?, *tag)));
        match (tagged, unpack(rest, PLACE_ONLY)) {
            (Some(([entry, back, start, length], tenant)), _) => KeyRow {
                wrapped,
                place: place(entry.saturating_sub(back), start, length),
                source: Some(Source { entry: Seq(entry), tenant }),
            },
            (None, fields) => KeyRow {
                wrapped,
                place: fields.and_then(|[row, start, length]| place(row, start, length)),
                source: None,
            },
        }
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(WRAPPED_KEY_BYTES + 18);
        bytes.extend(self.wrapped.iter().flatten());
        let place = self.place.map(|place| [place.row.0, place.start.into(), place.length.into()]);
        if let Some(Source { entry: Seq(entry), tenant }) = self.source {
            let fields = place.map_or([entry, 0, 0, 0], |[row, start, length]| [entry, entry - row, start, length]);
            let fits = fields.iter().zip(NARROW).all(|(field, width)| field >> width == 0);
            bytes.extend(pack(fields, if fits { NARROW } else { WIDE }).chain(tenant));
        } else if let Some(fields) = place {
            bytes.extend(pack(fields, PLACE_ONLY));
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
    fn a_row_is_narrow_as_long_as_it_fits() {
        for (length, bytes) in [((1 << 17) - 1, 12), (1 << 17, 18)] {
            let (place, source) =
                (Place { row: Seq(7), start: 16_000, length }, Source { entry: Seq(1_030), tenant: [1, 2] });
            let row = KeyRow { wrapped: None, place: Some(place), source: Some(source) };
            assert_eq!((row.encode().len(), KeyRow::decode(&row.encode())), (bytes, row));
        }
    }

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
