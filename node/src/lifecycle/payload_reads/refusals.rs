//! Unrecorded quota refusals, by tenant and quota.

use std::collections::BTreeMap;

use assent_kernel::command::{CommandBody, QuotaCommand};
use assent_kernel::terms::quota::Quota;
use assent_ledger::ids::{TenantId, Time};

use super::limits::MINUTE_MICROS;

/// At most one item for each tenant, however long nothing can be recorded.
#[derive(Default)]
pub(super) struct Refusals(BTreeMap<TenantId, TenantRefusals>);

#[derive(Default)]
struct TenantRefusals {
    counts: BTreeMap<Quota, u64>,
    first: Time,
    last: Time,
    /// When the tenant's previous count was taken.
    taken: Option<Time>,
}

impl Refusals {
    pub(super) fn add(&mut self, tenant: &TenantId, quota: Quota, now: Time) {
        let refusals = self.0.entry(tenant.clone()).or_default();
        (refusals.first, refusals.last) =
            if refusals.counts.is_empty() { (now, now) } else { (refusals.first.min(now), refusals.last.max(now)) };
        *refusals.counts.entry(quota).or_default() += 1;
    }

    /// Removes at most `limit` counts: those that are due at `now`, or any without it.
    ///
    /// A tenant's first count is due immediately, and each further one a minute after the previous.
    pub(super) fn take(&mut self, now: Option<Time>, limit: usize) -> Vec<CommandBody> {
        let is_due = |refusals: &TenantRefusals| {
            now.zip(refusals.taken).is_none_or(|(now, taken)| now.0.abs_diff(taken.0) >= MINUTE_MICROS)
        };
        self.0.retain(|_, refusals| !(refusals.counts.is_empty() && is_due(refusals)));
        let due = self.0.iter_mut().filter(|(_, refusals)| !refusals.counts.is_empty() && is_due(refusals));
        let command = |(tenant, refusals): (&TenantId, &mut TenantRefusals)| {
            let TenantRefusals { counts, first, last, .. } = std::mem::take(refusals);
            refusals.taken = now;
            let (until, counts) = (Time(last.0.saturating_add(1)), counts.into_iter().collect());
            QuotaCommand::RecordRefusals { tenant: tenant.clone(), since: first, until, counts }.into()
        };
        due.take(limit).map(command).collect()
    }

    pub(super) fn len(&self) -> usize {
        self.0.values().filter(|refusals| !refusals.counts.is_empty()).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_refusals_is_recorded_once_a_minute_and_none_is_lost() {
        let (mut refusals, tenant) = (Refusals::default(), TenantId::new("acme").unwrap());
        let at = |seconds: u64| Time(seconds * 1_000_000);
        let mut recorded = Vec::new();
        for second in 0..90 {
            refusals.add(&tenant, Quota::Streams, at(second));
            refusals.add(&tenant, Quota::OpenRuns, at(second));
            recorded.extend(refusals.take(Some(at(second)), usize::MAX));
        }
        recorded.extend(refusals.take(None, usize::MAX));
        let expected = [(0, 0, 1), (1, 60, 60), (61, 89, 29)].map(|(first, last, count)| {
            let (since, until) = (at(first), Time(at(last).0 + 1));
            let counts = vec![(Quota::OpenRuns, count), (Quota::Streams, count)];
            CommandBody::from(QuotaCommand::RecordRefusals { tenant: tenant.clone(), since, until, counts })
        });
        assert_eq!(recorded, expected);
        assert!(refusals.take(None, usize::MAX).is_empty() && refusals.0.is_empty());
    }
}
