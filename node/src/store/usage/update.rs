//! Counting entries and records into the usage table.

use assent_kernel::decide::is_offboarded;
use assent_kernel::event::EventBody;
use assent_kernel::machine::AppliedBatch;
use assent_kernel::state::keys::{ApprovalStatus, MemoryRecord};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{TenantId, Time};
use foldhash::HashMap;

use super::{Activity, Coverage, Day, HELD, TenantUsage, rows};
use crate::store::db::{Batch, DbError};
use crate::store::generation::Generation;

/// A change of the usage table. It reaches memory only after its rows are written, because a write may be retried.
pub(in crate::store) struct Update<'a> {
    generation: &'a Generation,
    pub(super) coverage: Coverage,
    /// The changed tenants; `None` for one that has no rows.
    pub(super) tenants: HashMap<TenantId, Option<TenantUsage>>,
    /// Days that have ended, oldest first.
    past: Vec<(TenantId, Day, Activity)>,
}

impl<'a> Update<'a> {
    pub(super) fn new(generation: &'a Generation) -> Self {
        let coverage = generation.usage.read().coverage;
        Update { generation, coverage, tenants: HashMap::default(), past: Vec::new() }
    }

    /// The change that a batch makes; the generation must not have the batch yet. `None` if the table was not loaded: its rows then stay
    /// behind, and the next load catches up.
    pub(in crate::store) fn of(generation: &'a Generation, applied: &AppliedBatch) -> Option<Self> {
        let (mut update, size) = (Update::new(generation), applied.head.head.size.0);
        if update.coverage.size + applied.entries.len() as u64 != size {
            return None;
        }
        update.coverage.size = size;
        for (entry, body) in applied.entries.iter().zip(&applied.bodies) {
            let payloads: u64 = entry.payloads.iter().map(|payload| payload.length).sum();
            update.count_entry(&entry.tenant, entry.time, entry.leaf.len() as u64 + payloads, Some(body));
        }
        for (key, new) in &applied.state {
            if let StateKey::Offboarded(tenant) = key {
                update.tenants.insert(tenant.clone(), None);
            } else if is_counted(key) {
                // A decision of this batch has no earlier record, and looking for one would read the disk.
                let is_new = matches!(key, StateKey::Outstanding(seq) if *seq >= size - applied.entries.len() as u64);
                let old = if is_new { None } else { generation.get(key) };
                update.count_record(key, old.as_deref(), new.as_deref());
            }
        }
        Some(update)
    }

    /// A tenant's usage, unless it has no rows.
    fn tenant(&mut self, tenant: &TenantId) -> Option<&mut TenantUsage> {
        if tenant.is_system() {
            return None;
        }
        let generation = self.generation;
        let stored = || {
            let known = generation.usage.read().tenants.get(tenant).copied();
            known.or_else(|| (!is_offboarded(generation, tenant)).then(TenantUsage::default))
        };
        self.tenants.entry(tenant.clone()).or_insert_with(stored).as_mut()
    }

    /// Counts an entry. Only the bodies of decisions and of refusals matter.
    pub(super) fn count_entry(&mut self, tenant: &TenantId, time: Time, bytes: u64, body: Option<&EventBody>) {
        // Otherwise a revoked token could use up the tenant's quota.
        if matches!(body, Some(EventBody::RequestsRefused(_))) {
            return;
        }
        let Some(usage) = self.tenant(tenant) else { return };
        let day = Day::of(time);
        let ended =
            (day > usage.day).then(|| (std::mem::replace(&mut usage.day, day), std::mem::take(&mut usage.on_day)));
        for activity in [&mut usage.on_day, &mut usage.since_open] {
            activity.stored_bytes += bytes;
            match body {
                Some(EventBody::Decision(decision)) => {
                    activity.calls += u64::from(decision.effects.call.is_none() && decision.effects.replaces.is_none());
                }
                Some(EventBody::QuotaExceeded(refused)) => {
                    refused.counts.iter().for_each(|(quota, count)| activity.refuse(*quota, *count));
                }
                _ => {}
            }
        }
        if let Some((day, activity)) = ended.filter(|(_, activity)| *activity != Activity::default()) {
            self.past.push((tenant.clone(), day, activity));
        }
    }

    /// Counts the replacement of a record.
    pub(super) fn count_record(&mut self, key: &StateKey, old: Option<&Record>, new: Option<&Record>) {
        let [old, new] = [old, new].map(|record| record.and_then(|record| holdings(key, record)));
        if old == new {
            return;
        }
        for (holdings, sign) in [(old, -1), (new, 1)] {
            let Some((tenant, amounts)) = holdings else { continue };
            let Some(usage) = self.tenant(tenant) else { continue };
            for (count, amount) in usage.held.iter_mut().zip(amounts) {
                *count = count.saturating_add_signed(sign * i64::from(amount));
            }
        }
    }

    /// Adds its rows to a batch.
    pub(in crate::store) fn put(&self, batch: &mut Batch<'_>) -> Result<(), DbError> {
        self.past.iter().try_for_each(|(tenant, day, activity)| rows::put_past(batch, tenant, *day, activity))?;
        for (tenant, usage) in &self.tenants {
            match usage {
                Some(usage) => rows::put_current(batch, tenant, usage)?,
                None => rows::delete(batch, tenant)?,
            }
        }
        rows::put_coverage(batch, self.coverage)
    }

    /// Makes it visible to readers, after its rows were written.
    pub(in crate::store) fn publish(self) {
        self.generation.usage.change(|table| {
            table.coverage = self.coverage;
            for (tenant, usage) in self.tenants {
                match usage {
                    Some(usage) => table.tenants.insert(tenant, usage),
                    None => table.tenants.remove(&tenant),
                };
            }
        });
    }
}

/// Whether [`holdings`] counts records of this kind.
const fn is_counted(key: &StateKey) -> bool {
    matches!(
        key,
        StateKey::Run(..)
            | StateKey::Approval(..)
            | StateKey::Memory(..)
            | StateKey::Credential(_)
            | StateKey::Outstanding(_)
    )
}

/// A record's tenant, and what the record adds to each of [`HELD`].
fn holdings<'r>(key: &'r StateKey, record: &'r Record) -> Option<(&'r TenantId, [u32; HELD.len()])> {
    match record {
        Record::Run(run) => Some((key.tenant()?, [u32::from(!run.is_closed()), 0, 0, 0, 0])),
        Record::Outstanding(call) if call.is_running() => Some((&call.tenant, [0, 0, 1, 0, 0])),
        Record::Approval(known) if known.status == ApprovalStatus::Pending => Some((key.tenant()?, [0, 1, 0, 0, 0])),
        Record::Memory(MemoryRecord::Entry(_)) => Some((key.tenant()?, [0, 0, 0, 1, 0])),
        Record::Credential(known) if !known.revoked => Some((&known.tenant, [0, 0, 0, 0, 1])),
        _ => None,
    }
}
