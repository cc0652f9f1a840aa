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
        let key = StateKey::Counters(tenant.clone(), charge.record.clone());
        let stored = stored(state, &key);
        if stored.is_none() && (charge.ends < Time::MAX || run_of_key(&charge.record).is_some()) {
            scoped::watch(state, at.time, key.clone());
        }
        let mut record = stored.unwrap_or_default();
        record.prune(at.time);
        let known = record.counters.extract_if(.., |counter| counter.key == charge.key).next();
        let mut slots = known.map_or_else(Slots::default, |counter| counter.slots);
        slots.add(charge.ends, charge.amount);
        record.counters.push(Counter { key: charge.key, source: at.seq, slots });
        derived::set(state, &key, Some(Record::Counters(record)));
    }
}

/// Replaces each charge of a call by what the call has used.
pub(super) fn settle(state: &mut impl StateWrite, call: &OutstandingRecord, used: impl Fn(&CounterCharge) -> Amount) {
    for charge in call.progress.payload(ACCUMULATE_ROLE).map(accumulator::decode_charges).unwrap_or_default() {
        let (key, used) = (StateKey::Counters(call.tenant.clone(), charge.record.clone()), used(&charge));
        let Some(mut record) = stored(state, &key).filter(|_| used != charge.amount) else { continue };
        let own = record.counters.iter_mut().find(|counter| counter.key == charge.key);
        match own.map(|counter| &mut counter.slots) {
            Some(slots) if used < charge.amount => slots.subtract(charge.ends, charge.amount.minus(used)),
            own => own.unwrap_or(&mut record.erased).add(charge.ends, used.minus(charge.amount)),
        }
        record.prune(crate::decide::progress(state).time);
        derived::set(state, &key, Some(Record::Counters(record)));
    }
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
