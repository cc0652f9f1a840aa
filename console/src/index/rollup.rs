//! Rollups: the number of calls of each shape per tenant and time bucket, packed into one value so that a query reads few rows.

use std::collections::BTreeMap;
use std::ops::Range;

use assent_ledger::ids::Time;
use rusqlite::{Connection, OptionalExtension};

use super::limits::{DAY, HOUR, MINUTE};
use crate::feed::database::{Result, signed};

/// The bucket widths. Each divides the next.
const WIDTHS: [u64; 4] = [MINUTE, 15 * MINUTE, 3 * HOUR, DAY];

/// One shape's count as it is stored.
pub(super) fn pack(shape: u32, count: u32) -> [u8; 8] {
    (u64::from(shape) << 32 | u64::from(count)).to_le_bytes()
}

/// The shapes and counts of a bucket, by ascending shape.
pub(super) fn unpack(bucket: &[u8]) -> impl Iterator<Item = (u32, u32)> {
    bucket.as_chunks::<8>().0.iter().map(|bytes| {
        let both = u64::from_le_bytes(*bytes);
        ((both >> 32) as u32, both as u32)
    })
}

/// The changes of one transaction, by tenant, minute and shape.
#[derive(Debug, Default)]
pub(super) struct Deltas(BTreeMap<(String, u64), BTreeMap<u32, i32>>);

impl Deltas {
    pub(super) fn add(&mut self, tenant: &str, time: Time, shape: u32, delta: i32) {
        let minute = (tenant.to_owned(), time.0 - time.0 % MINUTE);
        *self.0.entry(minute).or_default().entry(shape).or_default() += delta;
    }

    pub(super) fn write(self, connection: &Connection) -> Result<()> {
        let mut buckets: BTreeMap<_, BTreeMap<u32, i32>> = BTreeMap::new();
        for ((tenant, minute), shapes) in self.0 {
            for width in WIDTHS {
                let bucket = buckets.entry((tenant.clone(), width, minute - minute % width)).or_default();
                shapes.iter().for_each(|(shape, delta)| *bucket.entry(*shape).or_default() += delta);
            }
        }
        let mut read = connection.prepare("SELECT counts FROM rollups WHERE tenant = ? AND width = ? AND start = ?")?;
        let mut write = connection
            .prepare("INSERT INTO rollups VALUES (?, ?, ?, ?) ON CONFLICT DO UPDATE SET counts = excluded.counts")?;
        for ((tenant, width, start), deltas) in buckets {
            let (width, start) = (signed(width), signed(start));
            let old: Option<Vec<u8>> = read.query_row((&tenant, width, start), |row| row.get(0)).optional()?;
            write.execute((&tenant, width, start, merge(&old.unwrap_or_default(), &deltas)))?;
        }
        Ok(())
    }
}

fn merge(bucket: &[u8], deltas: &BTreeMap<u32, i32>) -> Vec<u8> {
    let mut rest = bucket.as_chunks::<8>().0;
    let mut merged = Vec::with_capacity(bucket.len());
    for (&shape, &delta) in deltas {
        let (before, after) =
            rest.split_at(rest.partition_point(|pair| u64::from_le_bytes(*pair) >> 32 < shape.into()));
        merged.extend_from_slice(before.as_flattened());
        let old = unpack(after.as_flattened()).next().filter(|(found, _)| *found == shape);
        rest = after.get(usize::from(old.is_some())..).unwrap_or_default();
        let count = old.map_or(0, |(_, count)| count).saturating_add_signed(delta);
        if count > 0 {
            merged.extend_from_slice(&pack(shape, count));
        }
    }
    merged.extend_from_slice(rest.as_flattened());
    merged
}

/// Splits a period into runs of the widest buckets that fit, up to `width_max`. The ends that are not whole minutes have no width.
pub(super) fn cover(period: Range<u64>, width_max: u64) -> Vec<(Option<u64>, Range<u64>)> {
    let (mut pieces, mut rest, mut width) = (Vec::new(), period, None);
    for wider in WIDTHS.into_iter().filter(|wider| *wider <= width_max) {
        let inner = rest.start.next_multiple_of(wider)..rest.end - rest.end % wider;
        if inner.is_empty() {
            break;
        }
        pieces.extend([(width, rest.start..inner.start), (width, inner.end..rest.end)]);
        (rest, width) = (inner, Some(wider));
    }
    pieces.push((width, rest));
    pieces.retain(|(_, piece)| !piece.is_empty());
    pieces
}
