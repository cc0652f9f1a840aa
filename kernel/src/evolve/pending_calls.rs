//! The calls that wait for an approval, with the index by payload that lets an erasure remove them.

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::{approvals, standing};
use crate::rules::{Rules, Version, version_in_force};
use crate::state::keys::{ApprovalDetailsRecord, PendingCall, PendingIdentityRecord, PendingPayloadRecord};
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::issuer::VerifiedIdentity;

/// Sets or removes an approval's call.
pub(super) fn set(state: &mut impl StateWrite, tenant: &TenantId, id: &str, call: Option<PendingCall>) {
    let key = StateKey::PendingCall(tenant.clone(), id.to_owned());
    if Rules::of(version_in_force(state)).erasure_removes_calls {
        let index = |payload: &Hash| StateKey::PendingPayload(tenant.clone(), *payload);
        if let Some(Record::PendingCall(before)) = state.get(&key).as_deref() {
            before.payloads.iter().for_each(|payload| state.delete(index(payload)));
        }
        for payload in call.iter().flat_map(|call| &call.payloads) {
            state.put(index(payload), Record::PendingPayload(PendingPayloadRecord { approval: id.to_owned() }));
        }
    }
    if call.is_none() {
        set_identity(state, tenant, id, None);
    }
    if Version::in_force(state).bounds_command_cost() {
        let digest = call.as_ref().and_then(standing::unbound_digest);
        let known = ApprovalDetailsRecord::of(state, tenant, id);
        // Both digests would confirm a guess about an erased call.
        let facts = if call.is_some() { known.facts } else { Hash::default() };
        if (known.call, known.facts) != (digest, facts) {
            approvals::change_details(state, tenant, id, |details| (details.call, details.facts) = (digest, facts));
        }
    }
    match call {
        Some(call) => state.put(key, Record::PendingCall(call)),
        None => state.delete(key),
    }
}

/// Sets or removes the verified identity of an approval's call.
pub(super) fn set_identity(
    state: &mut impl StateWrite,
    tenant: &TenantId,
    id: &str,
    identity: Option<VerifiedIdentity>,
) {
    let key = StateKey::PendingIdentity(tenant.clone(), id.to_owned());
    match identity {
        Some(identity) => state.put(key, Record::PendingIdentity(PendingIdentityRecord { identity })),
        None if state.get(&key).is_some() => state.delete(key),
        None => {}
    }
}

/// Removes the call that an erased payload is part of, or holds conditions for.
pub(super) fn payload_erased(state: &mut impl StateWrite, tenant: &TenantId, commitment: Hash) {
    let indexed = state.get(&StateKey::PendingPayload(tenant.clone(), commitment));
    if let Some(Record::PendingPayload(indexed)) = indexed.as_deref() {
        standing::expired(state, tenant, &indexed.approval);
        standing::remove_call(state, tenant, &indexed.approval);
    }
}
