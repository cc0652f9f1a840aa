//! What each tenant uses: calls, bytes and refusals per day, and how many runs, calls, memory values and credentials it has now.
//!
//! The rows are written with each batch, outside of the state digest. An older release ignores them, so they carry the ledger's size, and a
//! node that finds them behind catches up when it opens the database.

mod catch_up;
mod day;
mod limits;
mod rows;
mod update;

use std::sync::{PoisonError, RwLock, RwLockReadGuard};

use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::{TenantId, Time};
use foldhash::HashMap;

use super::StoreError;
use super::generation::Generation;

pub use day::Day;
pub use limits::HISTORY_DAYS;
pub(super) use update::Update;

/// The quotas that limit a number of records.
const HELD: [Quota; 5] =
    [Quota::OpenRuns, Quota::WaitingCalls, Quota::RunningCalls, Quota::MemoryValues, Quota::Credentials];

/// A tenant's activity in some period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Activity {
    /// Calls that were decided. A call that waits or is suspended counts once.
    pub calls: u64,
    /// Bytes of leaves, and of payloads before encryption.
    pub stored_bytes: u64,
    refusals: [u64; Quota::ALL.len()],
}

impl Activity {
    /// The recorded refusals of each quota that has any.
    pub fn refusals(&self) -> impl Iterator<Item = (Quota, u64)> + use<> {
        Quota::ALL.into_iter().zip(self.refusals).filter(|(_, count)| *count > 0)
    }

    /// The recorded refusals of one quota.
    pub fn refusals_of(&self, quota: Quota) -> u64 {
        self.refusals.get(quota.index()).copied().unwrap_or(0)
    }

    fn refuse(&mut self, quota: Quota, count: u64) {
        if let Some(sum) = self.refusals.get_mut(quota.index()) {
            *sum = sum.saturating_add(count);
        }
    }
}

/// A tenant's current usage.
#[derive(Clone, Copy, Debug, Default)]
pub struct TenantUsage {
    /// The day of its newest entry.
    day: Day,
    on_day: Activity,
    /// In the order of [`HELD`].
    held: [u64; HELD.len()],
    /// Its activity since the database was opened. It is not stored.
    pub(crate) since_open: Activity,
}

impl TenantUsage {
    /// How much of a quota is used; `None` for the quotas that the store does not count.
    pub fn used(&self, quota: Quota, now: Time) -> Option<u64> {
        match quota {
            Quota::StoredBytesPerDay => Some(self.today(now).stored_bytes),
            _ => HELD.into_iter().zip(self.held).find_map(|(held, count)| (held == quota).then_some(count)),
        }
    }

    /// Its activity on the current day. `now` may be slightly behind the ledger's time.
    pub fn today(&self, now: Time) -> Activity {
        if self.day >= Day::of(now) { self.on_day } else { Activity::default() }
    }
}

/// The part of the ledger that the rows cover.
#[derive(Clone, Copy, Debug, Default)]
struct Coverage {
    /// The number of entries.
    size: u64,
    /// The last day of which entries were skipped.
    incomplete_through: Option<Day>,
}

#[derive(Default)]
struct Table {
    coverage: Coverage,
    tenants: HashMap<TenantId, TenantUsage>,
}

/// The current usage of all tenants, in memory. It omits the system tenant and off-boarded tenants.
#[derive(Default)]
pub(super) struct UsageTable(RwLock<Table>);

impl UsageTable {
    fn read(&self) -> RwLockReadGuard<'_, Table> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut Table)) {
        change(&mut self.0.write().unwrap_or_else(PoisonError::into_inner));
    }
}

impl Generation {
    /// A tenant's current usage, from memory; zeros if it has none.
    pub fn usage(&self, tenant: &TenantId) -> TenantUsage {
        self.usage.read().tenants.get(tenant).copied().unwrap_or_default()
    }

    /// The current usage of every tenant, in no order.
    pub(crate) fn usages(&self) -> Vec<(TenantId, TenantUsage)> {
        self.usage.read().tenants.iter().map(|(tenant, usage)| (tenant.clone(), *usage)).collect()
    }

    /// A tenant's days with activity from `from` through `through`, in order. Days more than [`HISTORY_DAYS`] ago may be missing.
    pub fn daily_usage(&self, tenant: &TenantId, from: Day, through: Day) -> Result<Vec<(Day, Activity)>, StoreError> {
        // Memory first: a day that ends meanwhile is then in both places, and not in neither.
        let newest = self.usage(tenant);
        let mut days = if from < newest.day { rows::past_days(&self.db, tenant)? } else { Vec::new() };
        days.retain(|(day, _)| *day < newest.day);
        days.push((newest.day, newest.on_day));
        days.retain(|(day, activity)| (from..=through).contains(day) && *activity != Activity::default());
        days.sort_unstable_by_key(|(day, _)| *day);
        Ok(days)
    }

    /// The last day whose figures may be too low, because an older release applied more entries than this node could count afterwards.
    pub fn usage_incomplete_through(&self) -> Option<Day> {
        self.usage.read().coverage.incomplete_through
    }
}
