//! Removing an off-boarded tenant's state in bounded steps.
//!
//! Some keys derive from payloads, so no entry names them. Each kind has its own limit per step: a replay, which lacks the records that come
//! from payloads, then removes approvals and leases at the same entries, and finds the same expiries.

use std::collections::BTreeSet;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};

use crate::rules::Version;
use crate::state::{NamedKey, Record, StateKey, StateRead, StateWrite};

/// The kinds that are removed. Principals, people, credentials, signers, switches, classes and erasure marks repeat only what leaves state, and stay.
const KINDS: &[NamedKey] = &[
    StateKey::PendingCall,
    StateKey::PendingIdentity,
    StateKey::Approval,
    StateKey::ApprovalSignatures,
    StateKey::ConditionPayloads,
    StateKey::DecisionStatus,
    StateKey::Lease,
    StateKey::LeaseIndex,
    StateKey::Memory,
    StateKey::MessageNonce,
    StateKey::Run,
    StateKey::ImplicitRun,
    StateKey::RunCounts,
    StateKey::Nesting,
    StateKey::Adjustment,
    StateKey::Signal,
    StateKey::SubjectState,
    StateKey::Accumulator,
    StateKey::Budget,
    StateKey::Rate,
    StateKey::RuntimeRules,
    StateKey::ActiveBundle,
    StateKey::ApprovalDetails,
    StateKey::OpenCalls,
    StateKey::Facts,
    StateKey::FactDefinitions,
    StateKey::Counters,
    |tenant, _| StateKey::Derived(tenant, 0),
    |tenant, _| StateKey::EndUsers(tenant, Hash::default()),
    |tenant, _| StateKey::OfferedBundle(tenant, Hash::default()),
    |tenant, _| StateKey::PendingPayload(tenant, Hash::default()),
    |tenant, _| StateKey::StandingApproval(tenant, Hash::default()),
    |tenant, _| StateKey::RefusedCall(tenant, Hash::default()),
    |tenant, _| StateKey::EffectKey(tenant, Hash::default()),
    |tenant, _| StateKey::DecisionConditions(tenant, 0),
];

/// The keys that the next step removes; empty when none is left.
pub fn keys_to_sweep(state: &impl StateRead, tenant: &TenantId) -> Vec<StateKey> {
    let per_kind = Version::in_force(state).sweep_records();
    let mut keys = Vec::new();
    for kind in KINDS {
        let mut prefix = kind(tenant.clone(), String::new()).encode();
        // The kind's number, the length of the tenant's name, and the name.
        prefix.truncate(2 + tenant.as_str().len());
        let limit = keys.len() + per_kind;
        state.scan(&prefix, &mut |key, _| {
            keys.push(key.clone());
            keys.len() < limit
        });
    }
    keys
}

/// Removes the next keys, and those of the given decisions that are the tenant's.
pub(crate) fn step(state: &mut impl StateWrite, tenant: &TenantId, decisions: &[Seq]) {
    let mut bundles = BTreeSet::new();
    for key in keys_to_sweep(state, tenant) {
        if let StateKey::OfferedBundle(_, bundle) = &key {
            bundles.insert(*bundle);
        }
        state.delete(key);
    }
    state.delete(StateKey::Environments(tenant.clone()));
    if state.get(&StateKey::FormerTies(tenant.clone())).is_some() {
        state.delete(StateKey::FormerTies(tenant.clone()));
    }
    // Tenants that offered the same source share its record.
    state.scan(&[StateKey::OfferedBundle(tenant.clone(), Hash::default()).number()], &mut |key, _| {
        if let StateKey::OfferedBundle(_, bundle) = key {
            bundles.remove(bundle);
        }
        !bundles.is_empty()
    });
    bundles.into_iter().for_each(|bundle| state.delete(StateKey::Bundle(bundle)));
    for seq in decisions {
        let key = StateKey::Outstanding(seq.0);
        if matches!(state.get(&key).as_deref(), Some(Record::Outstanding(known)) if known.tenant == *tenant) {
            state.delete(key);
            state.delete(StateKey::ApprovedDecision(seq.0));
        }
    }
}
