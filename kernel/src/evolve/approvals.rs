//! What events about approvals change: who has agreed, the call that waits, and what its caller gets to know on a retry.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};

use super::entry::EntryFacts;
use super::grants::{index_of, put_index};
use super::{conditions, pending_calls, signing, standing};
use crate::command::{CallContext, Evaluate};
use crate::decide::counting_votes;
use crate::event::{
    ApprovalExpired, ApprovalRequested, ApprovalVoid, CONTEXT_ROLE, END_USER_ROLE, Event, FACTS_ROLE, HitlDecision,
    INPUT_ROLE, MODIFIED_ROLE, PayloadIntent, PolicyDecision, QUESTION_ROLE, QuestionAnswered, SALT_ROLE, VoidReason,
};
use crate::expiry;
use crate::facts::{FactView, FactsPayload};
use crate::limits::{APPROVALS_PER_SUBJECT_MAX, APPROVERS_MAX, INDEXED_APPROVALS_MAX, REQUEST_WINDOW_SECONDS};
use crate::reason::ReasonCode;
use crate::rules::Version;
use crate::state::keys::{
    ApprovalDetailsRecord, ApprovalRecord, ApprovalStatus, DecidedRecord, DecisionStatusRecord, DecisionTerms,
    DerivedDetails, PendingCall, PendingPayloadRecord, ReplacedDecision, Vote,
};
use crate::state::{Record, StateKey, StateRead, StateWrite};
use crate::verdict::Verdict;

pub(super) fn requested(state: &mut impl StateWrite, event: &Event, body: &ApprovalRequested) {
    let tenant = &event.tenant;
    let record = ApprovalRecord {
        status: ApprovalStatus::Pending,
        decision: body.decision.clone().unwrap_or_default(),
        subject: body.subject.clone(),
        chain: body.chain.clone(),
        run_id: event.run_id.clone(),
        environment: body.environment.clone(),
        tool: body.tool.clone(),
        policy: body.policy,
        roles: body.roles.clone(),
        required: body.required,
        fields: body.fields.clone(),
        expires: body.expires,
        votes: Vec::new(),
        conditions: Vec::new(),
    };
    let key = StateKey::Approval(tenant.clone(), body.approval.clone());
    state.put(key.clone(), Record::Approval(record));
    expiry::schedule(state, body.expires, key);
    if body.binding.is_some() {
        change_details(state, tenant, &body.approval, |details| details.binding = body.binding);
    }
    let mut index = index_of(state, tenant, &body.subject);
    let most = if has_lifecycle(state) { INDEXED_APPROVALS_MAX } else { APPROVALS_PER_SUBJECT_MAX };
    if index.approvals.len() >= most {
        // What was given and is not used yet gives way to what waits.
        index.approvals.retain(|id| pending(state, tenant, id).is_some());
    }
    if index.approvals.len() < most {
        index.approvals.push(body.approval.clone());
        put_index(state, tenant, &body.subject, index);
    }
}

fn has_lifecycle(state: &impl StateRead) -> bool {
    Version::in_force(state).has_call_lifecycle()
}

pub(super) fn change_details(
    state: &mut impl StateWrite,
    tenant: &TenantId,
    id: &str,
    change: impl FnOnce(&mut ApprovalDetailsRecord),
) {
    let mut details = ApprovalDetailsRecord::of(state, tenant, id);
    change(&mut details);
    let key = StateKey::ApprovalDetails(tenant.clone(), id.to_owned());
    if details.facts == Hash::default() {
        details.derived = DerivedDetails::default();
    } else {
        details.derived.salt = state.salt(&key);
    }
    state.put(key, Record::ApprovalDetails(details));
}

pub(super) fn question_answered(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    tenant: &TenantId,
    body: &QuestionAnswered,
) {
    change_details(state, tenant, &body.approval, |details| details.answer = Some(at.seq));
}

/// A decision that waits for an approval, or one that takes the place of an earlier one.
pub(super) fn decided(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &PolicyDecision) {
    conditions::decided(state, at, event);
    if let Some(id) = &body.effects.approval {
        waits(state, at, event, body, id);
    } else if let Some(first) = &body.effects.replaces {
        let salt = payload(event, SALT_ROLE).and_then(|payload| payload.bytes.as_slice().try_into().ok());
        let mut decided = DecidedRecord {
            decision_id: at.event_id.clone(),
            run_id: event.run_id.clone(),
            verdict: body.verdict,
            codes: body.codes.clone(),
            // Without the salt, which may have been erased, the decision cannot be redeemed.
            request_salt: salt.unwrap_or_default(),
            terms: Box::new(DecisionTerms::of(body, &event.payloads)),
        };
        decided.terms.omit_erasable(body);
        replace(state, &event.tenant, first, ReplacedDecision { seq: at.seq, decided });
    }
}

/// The call as the leaf and its payloads say; one whose arguments were erased waits in vain.
fn waits(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &PolicyDecision, id: &str) {
    let tenant = &event.tenant;
    let key = StateKey::Approval(tenant.clone(), id.to_owned());
    let Some(Record::Approval(known)) = state.get(&key).as_deref().cloned() else { return };
    if !known.decision.is_empty() && known.decision != at.event_id && body.effects.replaces.is_none() {
        // The same call was asked for again. What people are looking at stays.
        return;
    }
    signing::opened(state, tenant, id, body);
    if let (Some(facts), Some(run_id)) = (event.payload(FACTS_ROLE).and_then(FactsPayload::read), &event.run_id) {
        let end_user = String::from_utf8_lossy(event.payload(END_USER_ROLE).unwrap_or_default());
        let digest = facts.digest(&FactView::of(state, tenant, (&body.environment, run_id), &end_user, at.time));
        change_details(state, tenant, id, |details| (details.facts, details.derived.exceeds) = (digest, facts.exceeds));
    }
    let expires = known.expires;
    let decision = if known.decision.is_empty() { at.event_id.clone() } else { known.decision.clone() };
    state.put(key, Record::Approval(ApprovalRecord { decision: decision.clone(), ..known }));
    if has_lifecycle(state) {
        let began = match state.named(StateKey::DecisionStatus, tenant, &[&decision]).as_deref() {
            Some(Record::DecisionStatus(earlier)) => ApprovalDetailsRecord::of(state, tenant, &earlier.approval).began,
            _ => at.seq,
        };
        change_details(state, tenant, id, |details| details.began = began);
    }
    let status = DecisionStatusRecord { approval: id.to_owned(), replaced: None };
    state.put(StateKey::DecisionStatus(tenant.clone(), decision), Record::DecisionStatus(status));
    let parts = || {
        [INPUT_ROLE, CONTEXT_ROLE, END_USER_ROLE, MODIFIED_ROLE]
            .into_iter()
            .filter_map(|role| Some((role, at.commitment(role)?)))
    };
    parts().for_each(|(_, commitment)| index_payload(state, tenant, id, commitment));
    // The call is decided again from these payloads: if one is missing, it would be another call than the one that people see.
    if parts().any(|(role, _)| payload(event, role).is_none()) {
        return;
    }
    let Some(input) = payload(event, INPUT_ROLE) else { return };
    let Some(context) = CallContext::from_payloads(event.payload(CONTEXT_ROLE), event.payload(END_USER_ROLE)) else {
        return;
    };
    let call = PendingCall {
        evaluate: Evaluate {
            environment: body.environment.clone(),
            run_id: event.run_id.clone(),
            trace_id: event.trace_id.clone(),
            agent: body.agent.clone(),
            subject: body.subject.clone(),
            tool: body.tool.clone(),
            content_type: input.content_type.clone(),
            inputs: input.bytes.clone(),
            context: Box::new(context),
        },
        attested: body.attested,
        request_id: body.request_id,
        // People have changed the call before, and more people are asked for it as it is now.
        modified: payload(event, MODIFIED_ROLE).map(|payload| payload.bytes.clone()),
        latches: body.effects.latches.iter().filter(|(_, step)| *step > 0).cloned().collect(),
        rates: body.effects.rates.clone(),
        payloads: parts().map(|(_, commitment)| commitment).collect(),
    };
    standing::waits(state, tenant, id, &call, expires);
    pending_calls::set(state, tenant, id, Some(call));
    pending_calls::set_identity(state, tenant, id, body.effects.identity.clone());
}

/// Lets the erasure of a payload find its approval, also in a replay that lacks the payload and therefore the call.
fn index_payload(state: &mut impl StateWrite, tenant: &TenantId, id: &str, commitment: Hash) {
    if has_lifecycle(state) {
        let record = Record::PendingPayload(PendingPayloadRecord { approval: id.to_owned() });
        state.put(StateKey::PendingPayload(tenant.clone(), commitment), record);
    }
}

/// From kernel version 13 on, erasing a part of a call ends its approval and a decision that rests on it.
pub(super) fn payload_erased(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, commitment: Hash) {
    let indexed = state.get(&StateKey::PendingPayload(tenant.clone(), commitment));
    let Some(Record::PendingPayload(PendingPayloadRecord { approval })) =
        indexed.as_deref().filter(|_| has_lifecycle(state))
    else {
        return;
    };
    standing::withdraw(state, tenant, approval);
    if pending(state, tenant, approval).is_some() {
        stopped(state, at, tenant, approval);
    }
}

fn payload<'a>(event: &'a Event, role: &str) -> Option<&'a PayloadIntent> {
    event.payloads.iter().find(|payload| payload.role == role)
}

pub(super) fn answered(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &HitlDecision) {
    let tenant = &event.tenant;
    let key = StateKey::Approval(tenant.clone(), body.approval.clone());
    let Some(Record::Approval(known)) = state.get(&key).as_deref().cloned() else { return };
    // Only a withdrawal counts once an approval is granted.
    if known.status != ApprovalStatus::Pending && !body.counted {
        return;
    }
    standing::withdraw(state, tenant, &body.approval);
    if body.counted
        && body.status != ApprovalStatus::Pending
        && known.status == ApprovalStatus::Pending
        && has_lifecycle(state)
    {
        standing::reclaim(state, tenant, &body.approval, known.expires);
    }
    if at.commitment(QUESTION_ROLE).is_some() {
        change_details(state, tenant, &body.approval, |details| {
            (details.question, details.answer) = (Some(at.seq), None)
        });
    }
    if let Some(expires) = body.expires {
        change_details(state, tenant, &body.approval, |details| details.is_grant = true);
        standing::granted(state, tenant, &body.approval, expires);
    }
    let mut record = known;
    if body.counted && matches!(body.action, "approve" | "modify") {
        if body.action == "modify" {
            record.votes.clear();
            record.conditions.clear();
            conditions::discard(state, tenant, &body.approval);
            modify(state, at, tenant, &body.approval, payload(event, MODIFIED_ROLE));
        }
        if has_lifecycle(state) {
            // A vote that this entry's count omits must not count later, or the entries would not show who granted the approval.
            record.votes = counting_votes(state, tenant, &body.approval, &record.votes).into_iter().cloned().collect();
        }
        // Somebody whose first word does not count any more may have come back.
        record.votes.retain(|known| known.approver != body.approver);
        if record.votes.len() < APPROVERS_MAX {
            let HitlDecision { approver, roles, credential, .. } = body.clone();
            record.votes.push(Vote { approver, roles, credential, seq: at.seq });
        }
        conditions::voted(state, at, (event, body), &mut record.conditions);
    }
    match body.status {
        ApprovalStatus::Pending => state.put(key, Record::Approval(record)),
        ApprovalStatus::Used => end(state, at, tenant, &body.approval, (record, ApprovalStatus::Used), None),
        ApprovalStatus::Denied => {
            standing::refused(state, at, tenant, &body.approval, record.policy);
            let code = Some(ReasonCode::ApprovalDenied);
            end(state, at, tenant, &body.approval, (record, ApprovalStatus::Denied), code);
        }
        ApprovalStatus::Expired => {
            let code = Some(ReasonCode::ApprovalExpired);
            end(state, at, tenant, &body.approval, (record, ApprovalStatus::Expired), code);
        }
        // Why it is void is in an entry of its own.
        ApprovalStatus::Void => {}
    }
}

/// Other arguments in place of the caller's; erased ones leave nothing to approve.
fn modify(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, id: &str, modified: Option<&PayloadIntent>) {
    at.commitment(MODIFIED_ROLE).into_iter().for_each(|commitment| index_payload(state, tenant, id, commitment));
    let key = StateKey::PendingCall(tenant.clone(), id.to_owned());
    let Some(Record::PendingCall(known)) = state.get(&key).as_deref().cloned() else { return };
    let call = modified.map(|payload| {
        let mut call = known;
        call.modify(payload.bytes.clone(), at.commitment(MODIFIED_ROLE));
        call
    });
    pending_calls::set(state, tenant, id, call);
    if has_lifecycle(state) {
        change_details(state, tenant, id, |details| details.is_modified = true);
    }
}

pub(super) fn expired(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, body: &ApprovalExpired) {
    if let Some(record) = pending(state, tenant, &body.approval) {
        let code = Some(ReasonCode::ApprovalExpired);
        end(state, at, tenant, &body.approval, (record, ApprovalStatus::Expired), code);
    }
}

pub(super) fn voided(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, body: &ApprovalVoid) {
    // For these reasons the call is decided again, and that decision follows.
    let is_continued = matches!(body.reason, VoidReason::Policy | VoidReason::Votes);
    void(state, at, tenant, &body.approval, (!is_continued).then_some(ReasonCode::ApprovalVoid));
}

/// The subject was stopped, disabled or quarantined.
pub(super) fn stopped(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, id: &str) {
    void(state, at, tenant, id, Some(ReasonCode::ApprovalVoid));
}

/// Ends an approval that waits, or from kernel version 13 on one that is granted and unused.
fn void(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, id: &str, denied: Option<ReasonCode>) {
    let Some(Record::Approval(known)) = state.named(StateKey::Approval, tenant, &[id]).as_deref().cloned() else {
        return;
    };
    if known.status == ApprovalStatus::Pending || (known.status == ApprovalStatus::Used && has_lifecycle(state)) {
        // A stopped subject's decision is void, and ends with an entry when it expires.
        if denied.is_none() {
            standing::withdraw(state, tenant, id);
        }
        end(state, at, tenant, id, (known, ApprovalStatus::Void), denied);
    }
}

fn pending(state: &impl StateRead, tenant: &TenantId, id: &str) -> Option<ApprovalRecord> {
    match state.get(&StateKey::Approval(tenant.clone(), id.to_owned())).as_deref() {
        Some(Record::Approval(known)) if known.status == ApprovalStatus::Pending => Some(known.clone()),
        _ => None,
    }
}

/// Ends an approval. The record stays as long as requests are remembered: it is not to be used twice.
fn end(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    tenant: &TenantId,
    id: &str,
    (mut record, status): (ApprovalRecord, ApprovalStatus),
    denied: Option<ReasonCode>,
) {
    // Whether a granted approval is still unused follows from its call, which a replay may lack. Its end must not add an expiry.
    let is_scheduled = record.status == ApprovalStatus::Used && status == ApprovalStatus::Void;
    record.status = status;
    let until = Time(at.time.0.saturating_add(REQUEST_WINDOW_SECONDS * 1_000_000));
    if status == ApprovalStatus::Used && standing::given(state, at, tenant, id, &record.conditions) {
        record.expires = record.expires.max(until);
    } else if status == ApprovalStatus::Denied && has_lifecycle(state) {
        record.expires = until;
        standing::keep_refused(state, tenant, id);
    } else {
        record.expires = if is_scheduled { record.expires } else { until };
        standing::forget(state, tenant, id, &record.subject);
    }
    let key = StateKey::Approval(tenant.clone(), id.to_owned());
    if !is_scheduled {
        expiry::schedule(state, record.expires, key.clone());
    }
    if let Some(code) = denied {
        let decided = DecidedRecord {
            decision_id: record.decision.clone(),
            run_id: record.run_id.clone(),
            verdict: Verdict::Deny,
            codes: vec![code],
            request_salt: [0; 32],
            terms: Box::new(DecisionTerms::nothing(Verdict::Deny)),
        };
        replace(state, tenant, &record.decision, ReplacedDecision { seq: at.seq, decided });
    }
    state.put(key, Record::Approval(record));
}

fn replace(state: &mut impl StateWrite, tenant: &TenantId, decision: &str, replaced: ReplacedDecision) {
    let key = StateKey::DecisionStatus(tenant.clone(), decision.to_owned());
    if let Some(Record::DecisionStatus(known)) = state.get(&key).as_deref().cloned() {
        state.put(key, Record::DecisionStatus(DecisionStatusRecord { replaced: Some(replaced), ..known }));
    }
}

/// Forgets what the caller could ask about an approval that ended long ago, unless another approval has taken its place.
pub(super) fn forget(state: &mut impl StateWrite, tenant: &TenantId, id: &str, known: &ApprovalRecord) {
    conditions::discard(state, tenant, id);
    signing::forget(state, tenant, id);
    if state.named(StateKey::ApprovalDetails, tenant, &[id]).is_some() {
        state.delete(StateKey::ApprovalDetails(tenant.clone(), id.to_owned()));
    }
    let key = StateKey::DecisionStatus(tenant.clone(), known.decision.clone());
    if matches!(state.get(&key).as_deref(), Some(Record::DecisionStatus(status)) if status.approval == id) {
        state.delete(key);
    }
}
