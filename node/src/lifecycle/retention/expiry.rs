//! Finding the whole anchored spans whose class has ended for a tenant, and recording them.

use std::ops::Range;
use std::sync::Arc;

use assent_kernel::command::RetentionCommand;
use assent_kernel::decide::{class_ranges, expired_ranges, holds_on};
use assent_kernel::limits::DAY_MICROS;
use assent_kernel::state::keys::ExpiredRecord;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::Retention;
use super::bucket::BucketCheck;
use super::limits::SPANS_PER_EXPIRY_MAX;
use super::proposal::{RetentionError, next_span, propose, read, span_of};
use crate::store::StoreError;
use crate::store::seals::SealRow;

/// The time as of which a tenant's spans expire.
///
/// Each expiry makes every node sweep and purge, so all tenants share one round after midnight UTC. A tenant's first expiry does not wait.
const fn round(now: Time, has_expired_before: bool) -> u64 {
    if has_expired_before { now.0 - now.0 % DAY_MICROS } else { now.0 }
}

/// Records everything that is due in the current round.
pub(super) async fn record_due(task: &Arc<Retention>, tenant: &TenantId) -> Result<(), RetentionError> {
    let now = round(task.proposer.confirmed(), ExpiredRecord::of(task.store.view().as_ref(), tenant).is_some());
    while let Some(mut due) = read(task, tenant, move |task, tenant| first_due(task, tenant, now)).await? {
        let mut check = BucketCheck::new(tenant.clone(), due.start);
        while check.advance(task, due.end).await? {
            if check.spans >= SPANS_PER_EXPIRY_MAX {
                due.end = check.next;
            }
        }
        if !check.held.is_empty() {
            // Follow the hold to its end, or each span would get a hold of its own as it becomes due.
            while check.is_in_hold() && check.advance(task, u64::MAX).await? {}
            check.record(task).await?;
            continue;
        }
        let through = Seq(due.end - 1);
        let sealed = span_of(&task.store, through)?.ok_or(StoreError::Malformed("seal"))?.time;
        propose(task, RetentionCommand::End { tenant: tenant.clone(), from: Seq(due.start), through, sealed }).await?;
        tracing::info!(%tenant, from = due.start, %through, "retention has ended");
    }
    Ok(())
}

/// The first range of spans that has one ended class and an entry of the tenant, and is neither expired nor held.
fn first_due(task: &Retention, tenant: &TenantId, now: u64) -> Result<Option<Range<u64>>, StoreError> {
    let (store, view) = (&task.store, task.store.view());
    let mut excluded = expired_ranges(view.as_ref(), tenant);
    excluded.push(view.progress().unwrap_or_default().anchored.0..u64::MAX);
    for hold in holds_on(view.as_ref(), tenant) {
        // The next range must begin with a span.
        let last = hold.through.map(|last| span_of(store, last)).transpose()?.flatten();
        excluded.push(hold.from.0..last.map_or(u64::MAX, |span| span.size.0));
    }
    excluded.sort_by_key(|range| range.start);
    for (class, days) in class_ranges(view.as_ref(), tenant).into_iter().filter(|(_, days)| *days > 0) {
        for gap in gaps(class, &excluded) {
            let is_due = |span: &SealRow| {
                span.size.0 <= gap.end && now.saturating_sub(span.time.0) >= u64::from(days) * DAY_MICROS
            };
            let Some(first) = next_span(store, tenant, gap.start)?.filter(is_due) else { continue };
            // Seal times never decrease, so bisection finds the last span that is due.
            let (mut low, mut high) = (first.size.0, gap.end);
            while low < high {
                let middle = low.midpoint(high);
                match span_of(store, Seq(middle))?.filter(is_due) {
                    Some(span) => low = span.size.0,
                    None => high = middle,
                }
            }
            return Ok(Some(gap.start..low));
        }
    }
    Ok(None)
}

/// The parts of a range that no excluded range covers. These are sorted by their starts, and may overlap.
fn gaps(mut rest: Range<u64>, excluded: &[Range<u64>]) -> Vec<Range<u64>> {
    let mut gaps = Vec::new();
    for range in excluded {
        gaps.push(rest.start..range.start.min(rest.end));
        rest.start = rest.start.max(range.end);
    }
    gaps.into_iter().chain([rest]).filter(|gap| !gap.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::{DAY_MICROS, Time, round};

    #[test]
    fn tenants_share_one_round_a_day_whenever_they_last_expired() {
        let at = |hour: u64| Time(hour * DAY_MICROS / 24);
        assert!((24..48).all(|now| round(at(now), true) == DAY_MICROS));
        assert_eq!(round(at(30), false), at(30).0);
    }

    #[test]
    fn gaps_skip_overlapping_and_nested_ranges() {
        let excluded = [0..12, 20..40, 25..30, 35..45, 60..u64::MAX];
        assert_eq!(super::gaps(10..50, &excluded), [12..20, 45..50]);
        assert!(super::gaps(22..44, &excluded).is_empty());
    }
}
