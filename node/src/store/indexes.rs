//! The indexes of tenants and runs: where their entries lie in the ledger.
//!
//! A row stands under the last of its entries, so that a search for any of them finds it. From kernel version 9 on, a batch's entries of
//! one tenant or run share a row. An older row is one with a single entry. From version 12 on, rows are delta-encoded, because pruning
//! keeps them.

use std::collections::BTreeMap;

use assent_kernel::machine::AppliedEntry;
use assent_kernel::rules::Rules;
use assent_ledger::ids::{Seq, TenantId, TenantSeq};
use prost::Message;

use super::StoreError;
use super::columns::{Column, last_u64, run_index_key, run_prefix, tenant_index_key, tenant_prefix};
use super::db::{Batch, Db, DbError};

/// Writes one row for each tenant and each run of these entries.
pub(super) fn put(batch: &mut Batch<'_>, entries: &[AppliedEntry], rules: Rules) -> Result<(), DbError> {
    let encode = if rules.history_can_be_pruned { encode_deltas } else { encode_fixed };
    let mut tenants: BTreeMap<_, (TenantSeq, Vec<Seq>)> = BTreeMap::new();
    let mut runs: BTreeMap<_, Vec<Seq>> = BTreeMap::new();
    for entry in entries {
        let (last, seqs) = tenants.entry(&entry.tenant).or_default();
        *last = entry.tseq;
        seqs.push(entry.seq);
        if let Some(run) = &entry.run_id {
            runs.entry((&entry.tenant, run)).or_default().push(entry.seq);
        }
    }
    for (tenant, (last, seqs)) in tenants {
        batch.put(Column::TenantIndex, &tenant_index_key(tenant, last), &encode(&seqs))?;
    }
    for ((tenant, run), seqs) in runs {
        if let Some((last, earlier)) = seqs.split_last() {
            batch.put(Column::RunIndex, &run_index_key(tenant, run, *last), &encode(earlier))?;
        }
    }
    Ok(())
}

/// Where a tenant's entries lie, from a position in its chain on; at most `limit`.
pub(super) fn of_tenant(db: &Db, tenant: &TenantId, from: TenantSeq, limit: usize) -> Result<Vec<Seq>, StoreError> {
    let mut rows = db.scan(Column::TenantIndex, &tenant_index_key(tenant, from), &tenant_prefix(tenant))?;
    let mut found = Vec::new();
    while found.len() < limit
        && let Some((key, value)) = rows.next().transpose()?
    {
        // A row that does not reach back to the next position means that another row is missing.
        let next = from.0.saturating_add(found.len() as u64);
        let wanted = last_u64(&key).zip(decode(&value)).and_then(|(last, seqs)| {
            let behind_next = usize::try_from(last.checked_sub(next)?).ok()?;
            let before_next = seqs.len().checked_sub(behind_next)?.checked_sub(1)?;
            Some(seqs.skip(before_next))
        });
        found.extend(wanted.ok_or(StoreError::Malformed("tenant index"))?.take(limit - found.len()));
    }
    Ok(found)
}

/// Where a run's entries lie, from a position in the ledger on; at most `limit`.
pub(super) fn of_run(db: &Db, tenant: &TenantId, run: &str, from: Seq, limit: usize) -> Result<Vec<Seq>, StoreError> {
    let mut rows = db.scan(Column::RunIndex, &run_index_key(tenant, run, from), &run_prefix(tenant, run))?;
    let mut found = Vec::new();
    while found.len() < limit
        && let Some((key, value)) = rows.next().transpose()?
    {
        let (earlier, last) = decode(&value).zip(last_u64(&key)).ok_or(StoreError::Malformed("run index"))?;
        found.extend(earlier.chain([Seq(last)]).filter(|seq| *seq >= from).take(limit - found.len()));
    }
    Ok(found)
}

/// The positions of a run's last entries before a position in the ledger, in ascending order; at most `limit`.
pub(super) fn of_run_before(
    db: &Db,
    tenant: &TenantId,
    run: &str,
    before: Seq,
    limit: usize,
) -> Result<Vec<Seq>, StoreError> {
    let prefix = run_prefix(tenant, run);
    // The row of the first later entry can contain earlier ones too.
    let last_row = db.scan(Column::RunIndex, &run_index_key(tenant, run, before), &prefix)?.next().transpose()?;
    let from = last_row.map_or_else(|| run_index_key(tenant, run, before), |(key, _)| key.into_vec());
    let mut rows = db.scan_back(Column::RunIndex, &from, &prefix)?;
    let mut found = Vec::new();
    while found.len() < limit
        && let Some((key, value)) = rows.next().transpose()?
    {
        let (earlier, last) = decode(&value).zip(last_u64(&key)).ok_or(StoreError::Malformed("run index"))?;
        found.extend(earlier.chain([Seq(last)]).rev().filter(|seq| *seq < before).take(limit - found.len()));
    }
    found.reverse();
    Ok(found)
}

/// Ascending positions, each as its distance from the previous one.
#[derive(Message)]
struct Deltas {
    #[prost(uint64, repeated, tag = "1")]
    deltas: Vec<u64>,
}

fn encode_fixed(seqs: &[Seq]) -> Vec<u8> {
    seqs.iter().flat_map(|seq| seq.0.to_be_bytes()).collect()
}

fn encode_deltas(seqs: &[Seq]) -> Vec<u8> {
    let deltas = seqs.iter().scan(0, |last, seq| Some(seq.0 - std::mem::replace(last, seq.0)));
    Deltas { deltas: deltas.collect() }.encode_to_vec()
}

fn decode(value: &[u8]) -> Option<std::vec::IntoIter<Seq>> {
    // Positions are below 2^56, and no protobuf tag is zero.
    let seqs: Vec<Seq> = if value.first().is_none_or(|first| *first == 0) {
        let (seqs, []) = value.as_chunks() else { return None };
        seqs.iter().map(|seq| Seq(u64::from_be_bytes(*seq))).collect()
    } else {
        let Deltas { deltas } = Deltas::decode(value).ok().filter(|row| row.encoded_len() == value.len())?;
        let mut last = 0u64;
        let seqs = deltas.into_iter().map(|delta| last.checked_add(delta).inspect(|next| last = *next).map(Seq));
        seqs.collect::<Option<_>>()?
    };
    Some(seqs.into_iter())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_encodings_round_trip_and_a_truncated_row_is_refused() {
        let seqs = [0, 1, 2, 300, (1 << 56) - 1].map(Seq);
        for encode in [encode_fixed, encode_deltas] {
            for part in (0..=seqs.len()).map(|from| &seqs[from..]) {
                assert_eq!(decode(&encode(part)).unwrap().as_slice(), part);
            }
            assert!(decode(encode(&seqs).split_last().unwrap().1).is_none());
        }
    }

    #[test]
    fn a_neighbouring_entry_takes_one_byte() {
        let row = |count| encode_deltas(&(1 << 30..).take(count).map(Seq).collect::<Vec<_>>());
        assert_eq!(row(101).len() - row(1).len(), 100);
    }
}
