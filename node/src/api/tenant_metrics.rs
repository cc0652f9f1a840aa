//! Metrics that name tenants. Each names only the largest few, so the number of series does not grow with the number of tenants.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Mutex, PoisonError};

use assent_kernel::decide::effective_limits;
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::{TenantId, Time};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::limits::NAMED_SERIES_MAX;
use super::observed::add;
use crate::node::Node;
use crate::store::generation::Generation;
use crate::store::usage::{Activity, TenantUsage};
use crate::support::runtime::run_blocking;

/// The label of all tenants that are not named. No tenant can have this name, and no tenant's name needs escaping.
const OTHERS: &str = "(other)";

type Labels = Vec<(&'static str, String)>;
/// A tenant, with a quota if the metric has one series for each.
type Series = (TenantId, Option<Quota>);

fn labels(tenant: &str, quota: Option<Quota>) -> Labels {
    let quota = quota.map(|quota| ("quota", quota.name().to_owned()));
    [("tenant", tenant.to_owned())].into_iter().chain(quota).collect()
}

pub(super) struct TenantMetrics {
    calls: Family<Labels, Counter>,
    stored: Family<Labels, Counter>,
    refusals: Family<Labels, Counter>,
    shares: Family<Labels, Gauge<f64, AtomicU64>>,
    /// The name of the generation that was read last, and the state of the three counters.
    rankings: Mutex<(String, [Ranking; 3])>,
}

impl TenantMetrics {
    pub(super) fn new(r: &mut Registry) -> Self {
        TenantMetrics {
            calls: add(r, "tenant_calls", "Decided calls, by tenant"),
            stored: add(r, "tenant_stored_bytes", "Bytes of new entries and payloads, by tenant"),
            refusals: add(r, "tenant_refusals", "Recorded refusals, by tenant and quota"),
            shares: add(r, "tenant_quota_used_ratio", "Share of a tenant's quota that is used; only the highest"),
            rankings: Mutex::default(),
        }
    }

    pub(super) fn read(&self, node: &Node) {
        let (name, [calls, stored, refusals]) = &mut *self.rankings.lock().unwrap_or_else(PoisonError::into_inner);
        let (view, now) = (node.store().view(), node.now());
        if *name != view.name {
            // A snapshot has replaced the store, which counts from zero again.
            name.clone_from(&view.name);
            [&mut *calls, &mut *stored, &mut *refusals].into_iter().for_each(Ranking::rebase);
        }
        let usages = view.usages();
        let samples = |quota: Option<Quota>, amount: &dyn Fn(&Activity) -> u64| -> Vec<Sample> {
            let sample = |(tenant, usage): &(TenantId, TenantUsage)| {
                let (today, total) = (amount(&usage.today(now)), amount(&usage.since_open));
                (today > 0 || total > 0).then(|| Sample { series: (tenant.clone(), quota), today, total })
            };
            usages.iter().filter_map(sample).collect()
        };
        calls.export(&self.calls, samples(None, &|activity| activity.calls));
        stored.export(&self.stored, samples(None, &|activity| activity.stored_bytes));
        let by_quota = Quota::ALL.map(|quota| samples(Some(quota), &|activity| activity.refusals_of(quota)));
        refusals.export(&self.refusals, by_quota.into_iter().flatten().collect());
        // Limits are read from the database, so the shares keep their last values while the disk hangs.
        if !node.sickness().is_disk_suspect() {
            let shares = run_blocking(|| highest_shares(&view, &usages, now));
            self.shares.clear();
            for ((tenant, quota), share) in shares {
                self.shares.get_or_create(&labels(tenant.as_str(), quota)).set(share);
            }
        }
    }
}

fn highest_shares(view: &Generation, usages: &[(TenantId, TenantUsage)], now: Time) -> Vec<(Series, f64)> {
    let mut shares = Vec::new();
    for (tenant, usage) in usages {
        let limits = effective_limits(view, tenant);
        for quota in Quota::ALL {
            if let Some((used, limit)) = usage.used(quota, now).filter(|used| *used > 0).zip(limits.limit(quota)) {
                let share = if limit == 0 { 1.0 } else { used as f64 / limit as f64 };
                shares.push(((tenant.clone(), Some(quota)), share));
            }
        }
    }
    shares.sort_unstable_by(|a, b| b.1.total_cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
    shares.truncate(NAMED_SERIES_MAX);
    shares
}

struct Sample {
    series: Series,
    /// Its rank. It changes slowly, and all nodes agree on it.
    today: u64,
    /// The store's count since it was opened.
    total: u64,
}

/// The state of one counter. Each increase goes to the tenant's series while it is named, and to [`OTHERS`] otherwise. No series ever
/// decreases: one that is named again continues from its last value.
#[derive(Default)]
struct Ranking(HashMap<Series, Exported>);

#[derive(Default)]
struct Exported {
    /// The last [`Sample::total`].
    seen: u64,
    /// The sum of the increases while it was named.
    value: u64,
    is_named: bool,
}

impl Ranking {
    fn rebase(&mut self) {
        self.0.values_mut().for_each(|exported| exported.seen = 0);
    }

    fn export(&mut self, family: &Family<Labels, Counter>, mut samples: Vec<Sample>) {
        for ((tenant, quota), exported) in &mut self.0 {
            if std::mem::take(&mut exported.is_named) {
                family.remove(&labels(tenant.as_str(), *quota));
            }
        }
        samples.sort_unstable_by(|a, b| (Reverse(a.today), &a.series).cmp(&(Reverse(b.today), &b.series)));
        for (rank, Sample { series: (tenant, quota), total, .. }) in samples.into_iter().enumerate() {
            let exported = self.0.entry((tenant.clone(), quota)).or_default();
            let increase = total.saturating_sub(std::mem::replace(&mut exported.seen, total));
            exported.is_named = rank < NAMED_SERIES_MAX;
            if exported.is_named {
                exported.value = exported.value.saturating_add(increase);
                family.get_or_create(&labels(tenant.as_str(), quota)).inc_by(exported.value);
            } else if increase > 0 {
                family.get_or_create(&labels(OTHERS, quota)).inc_by(increase);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TENANTS: usize = 1_000;

    /// The value of each series of a counter, by tenant.
    fn values(family: &Family<Labels, Counter>) -> HashMap<String, u64> {
        let mut registry = Registry::default();
        registry.register("calls", "", family.clone());
        let (.., text) = assent_platform::metrics::scrape(&registry);
        let series = text.lines().filter_map(|line| line.strip_prefix("calls_total{tenant=\"")?.split_once("\"} "));
        series.map(|(tenant, value)| (tenant.to_owned(), value.parse().unwrap())).collect()
    }

    #[test]
    fn tenant_series_are_bounded_never_decrease_and_count_each_call_once() {
        let (family, mut ranking) = (Family::default(), Ranking::default());
        let (mut totals, mut calls, mut newest) = ([0; TENANTS], 0, HashMap::new());
        for round in 0..12 {
            if round == 7 {
                ranking.rebase();
                totals.fill(0);
            }
            // Three groups of tenants take turns at the top.
            let today = |number: usize| if number % 3 == round % 3 { 50 } else { 1 };
            let sample = |(number, total): (usize, &mut u64)| {
                *total += today(number);
                calls += today(number);
                let tenant = TenantId::new(format!("t{number:03}")).unwrap();
                Sample { series: (tenant, None), today: today(number), total: *total }
            };
            ranking.export(&family, totals.iter_mut().enumerate().map(sample).collect());
            let values = values(&family);
            assert_eq!(values.len(), NAMED_SERIES_MAX + 1);
            assert!(values.contains_key(&format!("t{:03}", round % 3)) && values.contains_key(OTHERS), "{values:?}");
            for (tenant, value) in values {
                assert!(newest.insert(tenant.clone(), value) < Some(value), "{tenant} in round {round}");
            }
            assert_eq!(newest.values().sum::<u64>(), calls);
        }
    }
}
