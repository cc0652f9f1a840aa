//! Approvers' conditions in the state, indexed so that erasing their payload removes them.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::entry::EntryFacts;
use crate::event::{CONDITIONS_ROLE, Event, HitlDecision, conditions};
use crate::expiry;
use crate::limits::{
    APPROVERS_MAX, CONDITION_PAYLOADS_MAX, CONDITIONS_MAX, REQUEST_FUTURE_SECONDS, REQUEST_WINDOW_SECONDS,
};
use crate::state::keys::{ApprovalRecord, ConditionPayloadsRecord, DecisionConditionsRecord, PendingPayloadRecord};
use crate::state::{Record, StateKey, StateRead, StateWrite};

/// Adds the conditions of a counted vote to `known`, those of its approval. Only a replay can lack their payload, and it reports that.
pub(super) fn voted(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    (event, body): (&Event, &HitlDecision),
    known: &mut Vec<String>,
) {
    let (tenant, id) = (&event.tenant, &body.approval);
    let (given, before) = (conditions::among(&event.payloads), known.len());
    for condition in given.as_ref().unwrap_or(&body.conditions) {
        if known.len() < CONDITIONS_MAX && !known.contains(condition) {
            known.push(condition.clone());
        }
    }
    let Some(payload) = at.commitment(CONDITIONS_ROLE) else { return };
    let mut payloads = payloads_of(state, tenant, id);
    // Repeated votes leave room for those that add a condition.
    let most = if known.len() > before { CONDITION_PAYLOADS_MAX } else { APPROVERS_MAX };
    if payloads.len() < most {
        payloads.push(payload);
        let record = Record::ConditionPayloads(ConditionPayloadsRecord { payloads });
        state.put(StateKey::ConditionPayloads(tenant.clone(), id.clone()), record);
        let record = Record::PendingPayload(PendingPayloadRecord { approval: id.clone() });
        state.put(StateKey::PendingPayload(tenant.clone(), payload), record);
    }
}

/// Keeps a decision's conditions for as long as its request can be retried.
pub(super) fn decided(state: &mut impl StateWrite, at: &EntryFacts, event: &Event) {
    let Some(payload) = at.commitment(CONDITIONS_ROLE) else { return };
    let key = StateKey::DecisionConditions(event.tenant.clone(), at.seq.0);
    if let Some(conditions) = conditions::among(&event.payloads) {
        state.put(key.clone(), Record::DecisionConditions(DecisionConditionsRecord { payload, conditions }));
    }
    // Also without the payload, so that a replay after its erasure finds the same expiries.
    let micros = (REQUEST_WINDOW_SECONDS + REQUEST_FUTURE_SECONDS) * 1_000_000;
    expiry::schedule(state, Time(at.time.0.saturating_add(micros)), key);
}

/// Removes the index of an approval whose conditions are discarded.
pub(super) fn discard(state: &mut impl StateWrite, tenant: &TenantId, id: &str) {
    let payloads = payloads_of(state, tenant, id);
    if !payloads.is_empty() {
        state.delete(StateKey::ConditionPayloads(tenant.clone(), id.to_owned()));
    }
    payloads.into_iter().for_each(|payload| state.delete(StateKey::PendingPayload(tenant.clone(), payload)));
}

/// Removes the conditions of an erased payload. Call it only after the approval's call was removed, which could otherwise run without them.
pub(super) fn erased(state: &mut impl StateWrite, tenant: &TenantId, (entry, payload): (Seq, Hash)) {
    let key = StateKey::DecisionConditions(tenant.clone(), entry.0);
    if matches!(state.get(&key).as_deref(), Some(Record::DecisionConditions(known)) if known.payload == payload) {
        state.delete(key);
    }
    let indexed = state.get(&StateKey::PendingPayload(tenant.clone(), payload));
    let Some(Record::PendingPayload(PendingPayloadRecord { approval })) = indexed.as_deref() else { return };
    let key = StateKey::Approval(tenant.clone(), approval.clone());
    if let Some(Record::Approval(known)) = state.get(&key).as_deref()
        && payloads_of(state, tenant, approval).contains(&payload)
    {
        state.put(key, Record::Approval(ApprovalRecord { conditions: Vec::new(), ..known.clone() }));
        discard(state, tenant, approval);
    }
}

fn payloads_of(state: &impl StateRead, tenant: &TenantId, id: &str) -> Vec<Hash> {
    match state.get(&StateKey::ConditionPayloads(tenant.clone(), id.to_owned())).as_deref() {
        Some(Record::ConditionPayloads(known)) => known.payloads.clone(),
        _ => Vec::new(),
    }
}
