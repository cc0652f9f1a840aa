//! Approvals that stand for a call until they are used or expire, from kernel version 5 on.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::entry::EntryFacts;
use super::execution::end_unredeemed;
use super::grants::{index_of, put_index};
use super::pending_calls;
use crate::event::{Binding, PolicyDecision};
use crate::expiry;
use crate::limits::REFUSAL_MICROS;
use crate::rules::{Rules, Version, version_in_force};
use crate::standing::{digest_of_approved, end_users, for_alias, for_end_user, in_run};
use crate::state::keys::{
    ApprovalDetailsRecord, ApprovalStatus, ApprovedDecisionRecord, PendingCall, RefusedCallRecord,
    StandingApprovalRecord,
};
use crate::state::{Record, StateKey, StateRead, StateWrite};

/// A call waits for an approval: who asks for the same call finds it.
pub(super) fn waits(state: &mut impl StateWrite, tenant: &TenantId, id: &str, call: &PendingCall, expires: Time) {
    let key_of = |digest| StateKey::StandingApproval(tenant.clone(), digest);
    let before = digest_of(state, tenant, id, call).and_then(|digest| state.get(&key_of(digest)));
    if let Some(Record::StandingApproval(before)) = before.as_deref() {
        // One that was given did not suffice; one that still waits goes on waiting by itself.
        expired(state, tenant, &before.approval);
    }
    let digest = digest_of(state, tenant, id, call).or_else(|| add_end_user(state, tenant, id, call));
    let Some(key) = digest.map(key_of) else { return };
    let record = StandingApprovalRecord { approval: id.to_owned(), expires, decision: None };
    state.put(key.clone(), Record::StandingApproval(record));
    expiry::schedule(state, expires, key);
}

/// Makes the same call find this approval again, if a request that asks for other approvers has taken its place.
pub(super) fn reclaim(state: &mut impl StateWrite, tenant: &TenantId, id: &str, expires: Time) {
    if let Some(Record::PendingCall(call)) = state.named(StateKey::PendingCall, tenant, &[id]).as_deref()
        && of_approval(state, tenant, id).is_none()
    {
        waits(state, tenant, id, call, expires);
    }
}

/// The last vote has granted an approval until `expires`, from kernel version 13 on.
pub(super) fn granted(state: &mut impl StateWrite, tenant: &TenantId, id: &str, expires: Time) {
    let found = of_approval(state, tenant, id);
    if let Some((key, standing)) = found.clone() {
        state.put(key, Record::StandingApproval(StandingApprovalRecord { expires, ..standing }));
    }
    // Also without the call, so that a replay after its erasure finds the same expiries.
    let key = found.map_or_else(|| StateKey::StandingApproval(tenant.clone(), Hash::default()), |(key, _)| key);
    expiry::schedule(state, expires, key);
}

/// Ends the decision that a granted approval has allowed, unless it was redeemed.
pub(super) fn withdraw(state: &mut impl StateWrite, tenant: &TenantId, id: &str) {
    if let Some(decision) = of_approval(state, tenant, id).and_then(|(_, standing)| standing.decision) {
        end_unredeemed(state, tenant, decision);
    }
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
    let conditions = if Version::in_force(state).has_call_lifecycle() { &[] } else { conditions };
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

/// An approval that was given or refused is of no use any more: nothing keeps its call. One that still waits ends by an event of its own.
pub(super) fn expired(state: &mut impl StateWrite, tenant: &TenantId, id: &str) {
    let approval = state.get(&StateKey::Approval(tenant.clone(), id.to_owned()));
    if let Some(Record::Approval(known)) = approval.as_deref()
        && (known.status == ApprovalStatus::Used
            || (known.status == ApprovalStatus::Denied && Version::in_force(state).has_call_lifecycle()))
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

/// Stops the same call from finding a refused approval. Its call and its place in the subject's index stay for as long as the refusal does:
/// an erasure finds the refusal through the call, and only the calls of indexed subjects are compared with refusals.
pub(super) fn keep_refused(state: &mut impl StateWrite, tenant: &TenantId, id: &str) {
    if let Some((key, _)) = of_approval(state, tenant, id) {
        state.delete(key);
    }
}

/// Removes an approval's call, so that the same call no longer finds the approval, and with it what names its end user.
pub(super) fn remove_call(state: &mut impl StateWrite, tenant: &TenantId, id: &str) {
    keep_refused(state, tenant, id);
    if let Some(Record::PendingCall(call)) = state.named(StateKey::PendingCall, tenant, &[id]).as_deref() {
        remove_end_user(state, tenant, id, call);
    }
    pending_calls::set(state, tenant, id, None);
}

/// Gives the call's end user the approval's id as an alias, and returns the key that follows from it.
fn add_end_user(state: &mut impl StateWrite, tenant: &TenantId, id: &str, call: &PendingCall) -> Option<Hash> {
    let (end_user, digest) = (call.evaluate.context.end_user()?, stored_digest(state, tenant, id, call)?);
    let mut known = end_users(state, tenant, &digest);
    known.aliases.push((end_user.to_owned(), id.to_owned()));
    state.put(StateKey::EndUsers(tenant.clone(), digest), Record::EndUsers(known));
    Some(for_alias(&digest, id))
}

/// Removes the end user's alias and the approval's refusal, unless another approval of the same call and user needs them.
fn remove_end_user(state: &mut impl StateWrite, tenant: &TenantId, id: &str, call: &PendingCall) -> Option<()> {
    let (end_user, digest) = (call.evaluate.context.end_user()?, stored_digest(state, tenant, id, call)?);
    let bound = for_end_user(state, tenant, &digest, end_user)?;
    let refusal = StateKey::RefusedCall(tenant.clone(), bound);
    if matches!(state.get(&refusal).as_deref(), Some(Record::RefusedCall(known)) if known.approval == id) {
        state.delete(refusal.clone());
    }
    if state.get(&refusal).or_else(|| state.get(&StateKey::StandingApproval(tenant.clone(), bound))).is_some() {
        return None;
    }
    let mut known = end_users(state, tenant, &digest);
    known.aliases.retain(|(user, _)| user != end_user);
    let key = StateKey::EndUsers(tenant.clone(), digest);
    if known.aliases.is_empty() {
        state.delete(key)
    } else {
        state.put(key, Record::EndUsers(known))
    }
    Some(())
}

/// What stands for an approval's call, if it is this approval.
pub(crate) fn of_approval(
    state: &impl StateRead,
    tenant: &TenantId,
    id: &str,
) -> Option<(StateKey, StandingApprovalRecord)> {
    let call = state.get(&StateKey::PendingCall(tenant.clone(), id.to_owned()));
    let Some(Record::PendingCall(call)) = call.as_deref() else { return None };
    let key = StateKey::StandingApproval(tenant.clone(), digest_of(state, tenant, id, call)?);
    match state.get(&key).as_deref() {
        Some(Record::StandingApproval(standing)) if standing.approval == id => Some((key, standing.clone())),
        _ => None,
    }
}

/// The digest under which an approval and its refusal are stored.
fn digest_of(state: &impl StateRead, tenant: &TenantId, id: &str, call: &PendingCall) -> Option<Hash> {
    let digest =
        stored_digest(state, tenant, id, call).filter(|_| Rules::of(version_in_force(state)).approvals_stand)?;
    match ApprovalDetailsRecord::of(state, tenant, id).binding {
        Some(Binding::EndUser) => for_end_user(state, tenant, &digest, call.evaluate.context.end_user()?),
        Some(Binding::Run) => Some(in_run(&digest, call.evaluate.run_id.as_deref()?)),
        None => Some(digest),
    }
}

/// The same without the binding. Only a call that is not stored yet, or was stored before kernel version 13, is parsed.
fn stored_digest(state: &impl StateRead, tenant: &TenantId, id: &str, call: &PendingCall) -> Option<Hash> {
    ApprovalDetailsRecord::of(state, tenant, id).call.or_else(|| unbound_digest(call))
}

pub(super) fn unbound_digest(call: &PendingCall) -> Option<Hash> {
    digest_of_approved(call.evaluate.subject.as_deref()?, &call.evaluate)
}
