//! Approvals that stand for a call until they are used or expire, from kernel version 5 on.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::entry::EntryFacts;
use super::execution::end_unredeemed;
use super::grants::{index_of, put_index};
use super::pending_calls;
use crate::event::PolicyDecision;
use crate::expiry;
use crate::limits::REFUSAL_MICROS;
use crate::rules::{Rules, version_in_force};
use crate::standing::digest_of_approved;
use crate::state::keys::{
    ApprovalStatus, ApprovedDecisionRecord, PendingCall, RefusedCallRecord, StandingApprovalRecord,
};
use crate::state::{Record, StateKey, StateRead, StateWrite};

/// A call waits for an approval: who asks for the same call finds it.
pub(super) fn waits(state: &mut impl StateWrite, tenant: &TenantId, id: &str, call: &PendingCall, expires: Time) {
    let Some(key) = place_of(state, tenant, call) else { return };
    if let Some(Record::StandingApproval(before)) = state.get(&key).as_deref() {
        // One that was given did not suffice; one that still waits goes on waiting by itself.
        expired(state, tenant, &before.approval);
    }
    let record = StandingApprovalRecord { approval: id.to_owned(), expires, decision: None };
    state.put(key.clone(), Record::StandingApproval(record));
    expiry::schedule(state, expires, key);
}

/// Enough people have agreed. Says whether the approval goes on standing for its call.
pub(super) fn given(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    tenant: &TenantId,
    id: &str,
    conditions: &[String],
) -> bool {
    let Some((key, mut standing)) = of_approval(state, tenant, id) else { return false };
    let seconds = conditions.iter().filter_map(|text| text.strip_prefix("expires_in_seconds:")?.parse::<u64>().ok());
    if let Some(seconds) = seconds.min() {
        let end = Time(at.time.0.saturating_add(seconds.saturating_mul(1_000_000)));
        if end < standing.expires {
            standing.expires = end;
            state.put(key.clone(), Record::StandingApproval(standing));
            // Expiries must not depend on a payload, which a replay may lack. The row for the original expiry removes the record.
            if !Rules::of(version_in_force(state)).conditions_are_payloads {
                expiry::schedule(state, end, key);
            }
        }
    }
    true
}

/// A person has refused an approval that `policy` asked for: for a time its call opens no other.
pub(super) fn refused(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, id: &str, policy: Hash) {
    if !Rules::of(version_in_force(state)).refusals_stand {
        return;
    }
    let call = match of_approval(state, tenant, id) {
        Some((StateKey::StandingApproval(_, call), _)) => Some(call),
        _ => None,
    };
    let key = StateKey::RefusedCall(tenant.clone(), call.unwrap_or_default());
    let expires = Time(at.time.0.saturating_add(REFUSAL_MICROS));
    if call.is_some() {
        let record = RefusedCallRecord { approval: id.to_owned(), policy, entry: at.seq, expires };
        state.put(key.clone(), Record::RefusedCall(record));
    }
    // Also without the call, so that a replay after its erasure finds the same expiries.
    expiry::schedule(state, expires, key);
}

/// A decision rests on an approval. The one that rested on it before cannot be redeemed any more: people have agreed to one execution.
pub(super) fn decided(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, body: &PolicyDecision) {
    let Some(id) = &body.effects.approved_by else { return };
    let Some((key, mut standing)) = of_approval(state, tenant, id) else { return };
    if let Some(before) = standing.decision {
        end_unredeemed(state, tenant, before);
    }
    let (Some(expires), StateKey::StandingApproval(_, call)) = (body.effects.token_expires, &key) else { return };
    let owner = Rules::of(version_in_force(state)).state_is_partitioned.then(|| tenant.clone());
    state.put(
        StateKey::ApprovedDecision(at.seq.0),
        Record::ApprovedDecision(ApprovedDecisionRecord { call: *call, tenant: owner }),
    );
    if standing.decision.is_none() && expires > standing.expires {
        // People have agreed at the last moment: their word holds as long as the decision that it led to.
        standing.expires = expires;
        expiry::schedule(state, expires, key.clone());
    }
    standing.decision = Some(at.seq);
    state.put(key, Record::StandingApproval(standing));
}

/// A decision is redeemed: the approval that it rests on is used.
pub(super) fn redeemed(state: &mut impl StateWrite, tenant: &TenantId, decision: Seq) {
    let key = StateKey::ApprovedDecision(decision.0);
    let Some(Record::ApprovedDecision(approved)) = state.get(&key).as_deref().cloned() else { return };
    state.delete(key);
    let key = StateKey::StandingApproval(tenant.clone(), approved.call);
    if let Some(Record::StandingApproval(standing)) = state.get(&key).as_deref()
        && standing.decision == Some(decision)
    {
        expired(state, tenant, &standing.approval);
        state.delete(key);
    }
}

/// A decision ends without having been redeemed: its approval goes on standing.
pub(super) fn not_redeemed(state: &mut impl StateWrite, decision: Seq) {
    let key = StateKey::ApprovedDecision(decision.0);
    if state.get(&key).is_some() {
        state.delete(key);
    }
}

/// An approval that was given is of no use any more: nothing keeps its call. One that still waits ends by an event of its own.
pub(super) fn expired(state: &mut impl StateWrite, tenant: &TenantId, id: &str) {
    let approval = state.get(&StateKey::Approval(tenant.clone(), id.to_owned()));
    if let Some(Record::Approval(known)) = approval.as_deref()
        && known.status == ApprovalStatus::Used
    {
        forget(state, tenant, id, &known.subject);
    }
}

/// Forgets the call of an approval, and that its subject waits for it.
pub(super) fn forget(state: &mut impl StateWrite, tenant: &TenantId, id: &str, subject: &str) {
    remove_call(state, tenant, id);
    let mut index = index_of(state, tenant, subject);
    index.approvals.retain(|known| known != id);
    put_index(state, tenant, subject, index);
}

/// Removes an approval's call, so that the same call no longer finds the approval.
pub(super) fn remove_call(state: &mut impl StateWrite, tenant: &TenantId, id: &str) {
    if let Some((key, _)) = of_approval(state, tenant, id) {
        state.delete(key);
    }
    pending_calls::set(state, tenant, id, None);
}

/// What stands for an approval's call, if it is this approval.
fn of_approval(state: &impl StateRead, tenant: &TenantId, id: &str) -> Option<(StateKey, StandingApprovalRecord)> {
    let call = state.get(&StateKey::PendingCall(tenant.clone(), id.to_owned()));
    let Some(Record::PendingCall(call)) = call.as_deref() else { return None };
    let key = place_of(state, tenant, call)?;
    match state.get(&key).as_deref() {
        Some(Record::StandingApproval(standing)) if standing.approval == id => Some((key, standing.clone())),
        _ => None,
    }
}

fn place_of(state: &impl StateRead, tenant: &TenantId, call: &PendingCall) -> Option<StateKey> {
    if !Rules::of(version_in_force(state)).approvals_stand {
        return None;
    }
    let call = digest_of_approved(call.evaluate.subject.as_deref()?, &call.evaluate)?;
    Some(StateKey::StandingApproval(tenant.clone(), call))
}
