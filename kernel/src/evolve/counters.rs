//! What calls add to the counters of budgets, and how their outcomes correct it.

use assent_ledger::ids::{Seq, TenantId, Time};

use super::entry::EntryFacts;
use super::{derived, scoped};
use crate::accumulator;
use crate::charge::run_of_key;
use crate::counters::CounterCharge;
use crate::event::ACCUMULATE_ROLE;
use crate::state::keys::counters::{Amount, Counter, Slots};
use crate::state::keys::{CountersRecord, OutstandingRecord};
use crate::state::{Record, StateKey, StateWrite};

/// Adds the charges in a decision's payload.
pub(super) fn charge(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, payload: &[u8]) {
    for charge in accumulator::decode_charges(payload) {
        change(state, tenant, (&charge, at.seq), Amount::default(), charge.amount);
    }
}

/// Replaces each charge of a decision by what its call has used.
pub(super) fn settle(
    state: &mut impl StateWrite,
    (decision, call): (Seq, &OutstandingRecord),
    used: impl Fn(&CounterCharge) -> Amount,
) {
    for charge in call.progress.payload(ACCUMULATE_ROLE).map(accumulator::decode_charges).unwrap_or_default() {
        change(state, &call.tenant, (&charge, decision), charge.amount, used(&charge));
    }
}

/// Changes what a decision counts for. A key that has used nothing takes no place.
fn change(
    state: &mut impl StateWrite,
    tenant: &TenantId,
    (charge, decision): (&CounterCharge, Seq),
    before: Amount,
    after: Amount,
) {
    if before == after {
        return;
    }
    let (key, now) = (StateKey::Counters(tenant.clone(), charge.record.clone()), crate::decide::progress(state).time);
    let stored = stored(state, &key);
    if stored.is_none() && (charge.ends < Time::MAX || run_of_key(&charge.record).is_some()) {
        scoped::watch(state, now, key.clone());
    }
    let mut record = stored.unwrap_or_default();
    record.prune(now);
    let has_space = record.admits(&charge.key, now);
    let known = record.counters.extract_if(.., |counter| counter.key == charge.key).next();
    let mut counter =
        known.unwrap_or_else(|| Counter { key: charge.key.clone(), source: decision, slots: Slots::default() });
    if after < before {
        counter.slots.subtract(charge.ends, before.minus(after));
    } else {
        counter.source = counter.source.max(decision);
        (if has_space { &mut counter.slots } else { &mut record.erased }).add(charge.ends, after.minus(before));
    }
    record.counters.push(counter);
    record.prune(now);
    derived::set(state, &key, Some(Record::Counters(record)));
}

/// Removes the keys that came from an entry.
pub(super) fn erase(state: &mut impl StateWrite, key: &StateKey, entry: Seq) {
    if let Some(mut record) = stored(state, key) {
        record.erase(entry);
        derived::set(state, key, Some(Record::Counters(record)));
    }
}

/// Removes counters whose window or run has ended, and returns whether any remain.
pub(super) fn expire(state: &mut impl StateWrite, key: &StateKey, now: Time) -> bool {
    let (StateKey::Counters(tenant, text), Some(mut record)) = (key, stored(state, key)) else { return false };
    record.prune(now);
    let remains = !record.is_empty() && run_of_key(text).is_none_or(|run_id| scoped::is_open(state, tenant, run_id));
    derived::set(state, key, remains.then_some(Record::Counters(record)));
    remains
}

fn stored(state: &impl StateWrite, key: &StateKey) -> Option<CountersRecord> {
    match state.get(key).as_deref() {
        Some(Record::Counters(known)) => Some(known.clone()),
        _ => None,
    }
}
