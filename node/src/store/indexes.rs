//! The indexes of tenants and runs: where their entries lie in the ledger.
//!
//! A row stands under the last of its entries, so that a search for any of them finds it. From kernel version 9 on, a batch's entries of
//! one tenant or run share a row. An older row is one with a single entry.

use std::collections::BTreeMap;

use assent_kernel::machine::AppliedEntry;
use assent_ledger::ids::{Seq, TenantId, TenantSeq};

use super::StoreError;
use super::columns::{Column, last_u64, run_index_key, run_prefix, tenant_index_key, tenant_prefix};
use super::db::{Batch, Db, DbError};

/// Writes one row for each tenant and each run of these entries.
pub(super) fn put(batch: &mut Batch<'_>, entries: &[AppliedEntry]) -> Result<(), DbError> {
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

fn encode(seqs: &[Seq]) -> Vec<u8> {
    seqs.iter().flat_map(|seq| seq.0.to_be_bytes()).collect()
}

fn decode(value: &[u8]) -> Option<impl ExactSizeIterator<Item = Seq> + DoubleEndedIterator> {
    let (seqs, rest) = value.as_chunks();
    rest.is_empty().then(|| seqs.iter().map(|seq| Seq(u64::from_be_bytes(*seq))))
}
