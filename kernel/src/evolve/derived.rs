//! The index from an entry to the records that hold text from its payloads, and the erasure of that text.

use std::collections::BTreeSet;

use assent_ledger::ids::{Seq, TenantId};

use super::{counters, facts};
use crate::state::keys::{CountersRecord, DerivedRecord, FactsRecord};
use crate::state::{Record, StateKey, StateWrite};

/// Stores or deletes a record of facts or counters, and updates the index.
pub(super) fn set(state: &mut impl StateWrite, key: &StateKey, record: Option<Record>) {
    let Some(tenant) = key.tenant() else { return };
    let (before, after) = (sources(state.get(key).as_deref()), sources(record.as_ref()));
    for entry in before.symmetric_difference(&after) {
        let mut keys = listed(state, tenant, *entry);
        keys.retain(|listed| listed != key);
        keys.extend(after.contains(entry).then(|| key.clone()));
        let index = StateKey::Derived(tenant.clone(), entry.0);
        if keys.is_empty() { state.delete(index) } else { state.put(index, Record::Derived(DerivedRecord { keys })) }
    }
    let Some(mut record) = record else { return state.delete(key.clone()) };
    // A later state, such as a base, must not reveal the salt of an earlier one.
    if let Record::Facts(FactsRecord { salt, .. }) | Record::Counters(CountersRecord { salt, .. }) = &mut record {
        *salt = state.salt(key);
    }
    state.put(key.clone(), record);
}

/// Removes what was derived from an entry, after one of its payloads was erased.
pub(super) fn payload_erased(state: &mut impl StateWrite, tenant: &TenantId, entry: Seq) {
    for key in listed(state, tenant, entry) {
        facts::erase(state, &key, entry);
        counters::erase(state, &key, entry);
    }
}

fn sources(record: Option<&Record>) -> BTreeSet<Seq> {
    match record {
        Some(Record::Facts(known)) => known.sources(),
        Some(Record::Counters(known)) => known.sources(),
        _ => BTreeSet::new(),
    }
}

fn listed(state: &impl StateWrite, tenant: &TenantId, entry: Seq) -> Vec<StateKey> {
    match state.get(&StateKey::Derived(tenant.clone(), entry.0)).as_deref() {
        Some(Record::Derived(known)) => known.keys.clone(),
        _ => Vec::new(),
    }
}
