//! What calls add to the sums and counts of contracts, and what they return if they do not run.

use assent_ledger::ids::{TenantId, Time};

use super::counts;
use super::entry::EntryFacts;
use crate::accumulator::{self, Addition, DAY_MICROS};
use crate::bundle::{Addend, is_pending, limits::DISTINCT_MAX};
use crate::command::Completion;
use crate::event::ACCUMULATE_ROLE;
use crate::state::keys::{AccumulatorRecord, OutstandingRecord};
use crate::state::{Record, StateKey, StateWrite};
use crate::{counting, expiry};

/// Adds the additions in a decision's payload.
pub(super) fn charge(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    (tenant, run_id): (&TenantId, &str),
    payload: &[u8],
) {
    let additions = accumulator::decode(payload).unwrap_or_default();
    let of_run = || additions.iter().filter(|(_, daily, _)| !daily).map(|(text, _, addend)| (text.as_str(), addend));
    if of_run().next().is_some() {
        counts::change(state, tenant, Some(run_id), |counts| {
            counting::add(counts, of_run());
        });
    }
    additions.into_iter().filter(|(_, daily, _)| *daily).for_each(|addition| add(state, at, tenant, addition));
}

/// Takes back what a call's outcome frees, in the run and the day that it was charged in: pending amounts after a success, all amounts after a known
/// failure, and counts too if the call never started and so has no outcome. Distinct values stay, because other calls may share them.
pub(super) fn refund(state: &mut impl StateWrite, call: &OutstandingRecord, outcome: Option<Completion>) {
    let Some(payload) = call.progress.payload(ACCUMULATE_ROLE) else { return };
    let is_returned = |(text, _, addend): &Addition| match (addend, outcome) {
        (Addend::Sum(_), Some(Completion::Success)) => is_pending(text),
        (Addend::Sum(_), Some(Completion::Failure)) | (Addend::Sum(_) | Addend::Count, None) => true,
        _ => false,
    };
    let returned = accumulator::decode(payload).unwrap_or_default().into_iter().filter(is_returned);
    let (pending, others): (Vec<_>, Vec<_>) = returned.partition(|(text, ..)| is_pending(text));
    let mut is_complete = true;
    for addition in others {
        is_complete &= take_back(state, call, addition);
    }
    // An amount that a sum could not give back stays pending, so that it never makes room.
    for addition in pending.into_iter().filter(|_| is_complete) {
        take_back(state, call, addition);
    }
}

/// Returns `false` if the amount stays, because the sum without it would have too many digits.
fn take_back(state: &mut impl StateWrite, call: &OutstandingRecord, (text, daily, addend): Addition) -> bool {
    let mut is_taken = true;
    if !daily {
        counts::change(state, &call.tenant, Some(&call.run_id), |counts| {
            is_taken = counting::subtract(counts, &text, &addend);
        });
        return is_taken;
    }
    let key = StateKey::Accumulator(call.tenant.clone(), text);
    let Some(Record::Accumulator(mut record)) = state.get(&key).as_deref().cloned() else { return true };
    match addend {
        Addend::Sum(number) => is_taken = counting::add_number(&mut record.sum, &number.negated()),
        _ => record.count = record.count.saturating_sub(1),
    }
    state.put(key, Record::Accumulator(record));
    is_taken
}

/// Adds to what the calls of a day add up to.
fn add(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, (text, _, addend): Addition) {
    let key = StateKey::Accumulator(tenant.clone(), text);
    let mut record = match state.get(&key).as_deref() {
        Some(Record::Accumulator(known)) => known.clone(),
        _ => {
            // The day may have begun just now, and decisions may be applied late: two days are long enough.
            let expires = Time(at.time.0.saturating_add(2 * DAY_MICROS));
            expiry::schedule(state, expires, key.clone());
            AccumulatorRecord::until(expires)
        }
    };
    match addend {
        Addend::Count => record.count = record.count.saturating_add(1),
        Addend::Sum(number) => _ = counting::add_number(&mut record.sum, &number),
        Addend::Distinct(hash) => {
            if u64::try_from(record.distinct.len()).is_ok_and(|known| known < DISTINCT_MAX) {
                record.distinct.insert(hash);
            }
        }
    }
    state.put(key, Record::Accumulator(record));
}
