//! The usage table's rows in `Column::Meta`. Their keys and values are persisted.

use assent_kernel::codec::{CodecError, Reader, Writer};
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::TenantId;

use super::{Activity, Coverage, Day, HISTORY_DAYS, Table, TenantUsage};
use crate::store::StoreError;
use crate::store::columns::{Column, prefix_range, tenant_prefix};
use crate::store::db::{Batch, Db, DbError};
use crate::store::load::{LoadError, malformed};

const VERSION: u8 = 1;
const WHAT: &str = "usage";
const COVERAGE: &[u8] = b"usage/coverage";
/// Followed by a tenant: its newest day and its numbers of records, so that a batch writes one row per tenant.
const CURRENT: &[u8] = b"usage/current/";
/// Followed by a tenant, a zero byte and a slot: an earlier day. Days take turns in the slots, so none has to be deleted.
const PAST: &[u8] = b"usage/past/";

fn current_key(tenant: &TenantId) -> Vec<u8> {
    [CURRENT, tenant.as_str().as_bytes()].concat()
}

fn past_prefix(tenant: &TenantId) -> Vec<u8> {
    [PAST, &tenant_prefix(tenant)].concat()
}

fn past_key(tenant: &TenantId, day: Day) -> Vec<u8> {
    [past_prefix(tenant).as_slice(), &(day.0 % HISTORY_DAYS).to_be_bytes()].concat()
}

pub(super) fn put_coverage(batch: &mut Batch<'_>, coverage: Coverage) -> Result<(), DbError> {
    let mut w = Writer::versioned(VERSION);
    w.u64(coverage.size);
    w.option(coverage.incomplete_through, |w, day| w.u32(day.0));
    batch.put(Column::Meta, COVERAGE, &w.finish())
}

pub(super) fn put_current(batch: &mut Batch<'_>, tenant: &TenantId, usage: &TenantUsage) -> Result<(), DbError> {
    let mut w = write_day(usage.day, &usage.on_day);
    usage.held.into_iter().for_each(|count| w.u64(count));
    batch.put(Column::Meta, &current_key(tenant), &w.finish())
}

pub(super) fn put_past(batch: &mut Batch<'_>, tenant: &TenantId, day: Day, activity: &Activity) -> Result<(), DbError> {
    batch.put(Column::Meta, &past_key(tenant, day), &write_day(day, activity).finish())
}

/// Deletes all of a tenant's rows.
pub(super) fn delete(batch: &mut Batch<'_>, tenant: &TenantId) -> Result<(), DbError> {
    (0..HISTORY_DAYS).try_for_each(|slot| batch.delete(Column::Meta, &past_key(tenant, Day(slot))))?;
    batch.delete(Column::Meta, &current_key(tenant))
}

/// The table as it is stored; empty in a database that only older releases have written.
pub(super) fn table(db: &Db) -> Result<Table, LoadError> {
    let mut table = Table::default();
    if let Some(bytes) = db.get(Column::Meta, COVERAGE)? {
        let coverage = |r: &mut Reader<'_>| {
            Ok(Coverage { size: r.u64(WHAT)?, incomplete_through: r.option(WHAT, |r| r.u32(WHAT).map(Day))? })
        };
        table.coverage = decode(&bytes, coverage).map_err(malformed(WHAT))?;
    }
    for row in db.range(Column::Meta, prefix_range(CURRENT))? {
        let (key, value) = row?;
        let tenant = TenantId::new(String::from_utf8_lossy(key.strip_prefix(CURRENT).unwrap_or_default()));
        let tenant = tenant.map_err(|_| CodecError::Invalid { what: "a tenant" }).map_err(malformed(WHAT))?;
        table.tenants.insert(tenant, decode(&value, read_current).map_err(malformed(WHAT))?);
    }
    Ok(table)
}

/// A tenant's days before its newest, in no order.
pub(super) fn past_days(db: &Db, tenant: &TenantId) -> Result<Vec<(Day, Activity)>, StoreError> {
    let rows = db.range(Column::Meta, prefix_range(&past_prefix(tenant)))?;
    rows.map(|row| decode(&row?.1, read_day).map_err(|_| StoreError::Malformed(WHAT))).collect()
}

fn write_day(day: Day, activity: &Activity) -> Writer {
    let mut w = Writer::versioned(VERSION);
    w.u32(day.0);
    w.u64(activity.calls);
    w.u64(activity.stored_bytes);
    w.count(activity.refusals().count());
    for (quota, count) in activity.refusals() {
        w.u8(quota.number());
        w.u64(count);
    }
    w
}

fn read_day(r: &mut Reader<'_>) -> Result<(Day, Activity), CodecError> {
    let day = Day(r.u32(WHAT)?);
    let mut activity = Activity { calls: r.u64(WHAT)?, stored_bytes: r.u64(WHAT)?, ..Activity::default() };
    for _ in 0..r.count(WHAT, Quota::ALL.len())? {
        let quota = Quota::from_number(r.u8(WHAT)?).ok_or(CodecError::Invalid { what: "a quota" })?;
        activity.refuse(quota, r.u64(WHAT)?);
    }
    Ok((day, activity))
}

fn read_current(r: &mut Reader<'_>) -> Result<TenantUsage, CodecError> {
    let (day, on_day) = read_day(r)?;
    let mut usage = TenantUsage { day, on_day, ..TenantUsage::default() };
    for count in &mut usage.held {
        *count = r.u64(WHAT)?;
    }
    Ok(usage)
}

fn decode<T>(bytes: &[u8], read: impl FnOnce(&mut Reader<'_>) -> Result<T, CodecError>) -> Result<T, CodecError> {
    let mut r = Reader::versioned(bytes, WHAT, VERSION)?;
    let value = read(&mut r)?;
    r.finish().map(|()| value)
}
