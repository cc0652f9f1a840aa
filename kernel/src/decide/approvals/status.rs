//! What has become of a decision that waited for people.

use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::consent::grant_deadline;
use crate::event::{Binding, EventBody, HitlDecision, conditions};
use crate::reason::ReasonCode;
use crate::rules::Version;
use crate::state::keys::{
    ApprovalDetailsRecord, ApprovalStatus, DecidedRecord, DecisionStatusRecord, DecisionTerms, ReplacedDecision,
    RequestRecord,
};
use crate::state::{Record, StateKey, StateRead};
use crate::verdict::Verdict;

/// The current status of an escalated decision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DecisionState {
    /// It waits for this approval, or from kernel version 13 on for its start once the approval is granted.
    Pending {
        /// The approval.
        approval: String,
    },
    /// Nobody answered in time; the entry that says so may still be to come.
    Expired,
    /// It was decided.
    Replaced(ReplacedDecision),
}

/// The current status of a decision; `None` when it never waited for people, or so long ago that nobody can ask any more.
pub fn decision_state(state: &impl StateRead, tenant: &TenantId, decision: &str, now: Time) -> Option<DecisionState> {
    let key = StateKey::DecisionStatus(tenant.clone(), decision.to_owned());
    let Some(Record::DecisionStatus(status)) = state.get(&key).as_deref().cloned() else { return None };
    let DecisionStatusRecord { approval, replaced } = status;
    if let Some(mut replaced) = replaced {
        add_conditions(state, tenant, replaced.seq, &mut replaced.decided);
        return Some(DecisionState::Replaced(replaced));
    }
    let waits = match state.get(&StateKey::Approval(tenant.clone(), approval.clone())).as_deref() {
        Some(Record::Approval(known)) => known.status == ApprovalStatus::Pending && known.expires > now,
        _ => false,
    } || grant_deadline(state, tenant, &approval, now).is_some();
    Some(if waits { DecisionState::Pending { approval } } else { DecisionState::Expired })
}

/// The approval that a decision waits for in the place of an earlier one.
pub fn successor(state: &impl StateRead, tenant: &TenantId, decision: &str, approval: &str) -> Option<String> {
    match state.get(&StateKey::DecisionStatus(tenant.clone(), decision.to_owned())).as_deref() {
        Some(Record::DecisionStatus(status)) if status.approval != approval => Some(status.approval.clone()),
        _ => None,
    }
}

/// The same for the approval that a person's answer was about: `leaf` is that answer's entry.
pub fn successor_of_answered(state: &impl StateRead, leaf: &[u8]) -> Option<String> {
    let (tenant, vote) = vote_in(leaf)?;
    successor(state, &tenant, &vote.decision, &vote.approval)
}

/// The codes with which the call was denied after the vote in `leaf`, if it was.
pub fn denial_after_vote(state: &impl StateRead, leaf: &[u8]) -> Option<Vec<ReasonCode>> {
    let (tenant, vote) = vote_in(leaf)?;
    let record = state.get(&StateKey::DecisionStatus(tenant, vote.decision))?;
    let Record::DecisionStatus(status) = &*record else { return None };
    let decided = &status.replaced.as_ref()?.decided;
    (decided.terms.effective == Verdict::Deny).then(|| decided.codes.clone())
}

fn vote_in(leaf: &[u8]) -> Option<(TenantId, HitlDecision)> {
    let entry = EntryView::parse(leaf).ok()?;
    match EventBody::from_value(entry.kind, &entry.body_value().ok()?) {
        Some(Ok(EventBody::HitlDecision(vote))) => {
            Some((TenantId::new(entry.tenant).ok()?, HitlDecision::clone(&vote)))
        }
        _ => None,
    }
}

/// The decision that began to wait for the approval of this one, which joined it later.
fn first_decision(state: &impl StateRead, tenant: &TenantId, decided: &DecidedRecord) -> Option<String> {
    let approval = decided.terms.approval.clone()?;
    match state.get(&StateKey::Approval(tenant.clone(), approval)).as_deref() {
        Some(Record::Approval(known)) => Some(known.decision.clone()),
        _ => None,
    }
}

/// A remembered request with its decision's conditions, which are stored separately so that they can be erased.
pub fn with_conditions(state: &impl StateRead, tenant: &TenantId, mut row: RequestRecord) -> RequestRecord {
    let seq = row.last_seq();
    if let Some(decided) = &mut row.decided {
        add_conditions(state, tenant, seq, decided);
    }
    row
}

fn add_conditions(state: &impl StateRead, tenant: &TenantId, seq: Seq, decided: &mut DecidedRecord) {
    let found = state.get(&StateKey::DecisionConditions(tenant.clone(), seq.0));
    if let Some(Record::DecisionConditions(known)) = found.as_deref() {
        decided.terms.constraints = conditions::pairs(&known.conditions);
    }
}

/// The answer to a repeated request: where its decision waited for people, what has become of it.
pub(in crate::decide) fn current(
    state: &impl StateRead,
    tenant: &TenantId,
    row: RequestRecord,
    now: Time,
) -> RequestRecord {
    let Some(decided) = row.decided.as_ref().filter(|decided| decided.terms.approval.is_some()) else { return row };
    let became = decision_state(state, tenant, &decided.decision_id, now)
        .or_else(|| decision_state(state, tenant, &first_decision(state, tenant, decided)?, now));
    let denied = |code| {
        let terms = Box::new(DecisionTerms::nothing(Verdict::Deny));
        Some(DecidedRecord { verdict: Verdict::Deny, codes: vec![code], terms, ..decided.clone() })
    };
    match became {
        // The refusal's entry has the approver's message, which is not for another conversation.
        Some(DecisionState::Replaced(later)) if is_others_refusal(state, tenant, decided, &later.decided) => {
            RequestRecord { decided: denied(ReasonCode::ApprovalDenied), ..row }
        }
        Some(DecisionState::Replaced(ReplacedDecision { seq, decided })) => {
            RequestRecord { first_seq: seq, count: 1, decided: Some(decided), ..row }
        }
        Some(DecisionState::Expired) => RequestRecord { decided: denied(ReasonCode::ApprovalExpired), ..row },
        Some(DecisionState::Pending { approval }) if is_lapsed_grant(state, tenant, &approval) => {
            RequestRecord { decided: denied(ReasonCode::ApprovalVoid), ..row }
        }
        Some(DecisionState::Pending { approval }) => {
            let mut decided = decided.clone();
            decided.terms.approval = Some(approval);
            RequestRecord { decided: Some(decided), ..row }
        }
        None => row,
    }
}

/// Whether a granted approval did not start its call when the request was repeated: somebody in the call was stopped since.
fn is_lapsed_grant(state: &impl StateRead, tenant: &TenantId, approval: &str) -> bool {
    let found = state.named(StateKey::Approval, tenant, &[approval]);
    matches!(found.as_deref(), Some(Record::Approval(known)) if known.status == ApprovalStatus::Used)
}

/// Whether `later` is the refusal of a request from another run, which `own` has joined without an end user.
fn is_others_refusal(state: &impl StateRead, tenant: &TenantId, own: &DecidedRecord, later: &DecidedRecord) -> bool {
    let binding = || ApprovalDetailsRecord::of(state, tenant, own.terms.approval.as_deref()?).binding;
    later.codes == [ReasonCode::ApprovalDenied]
        && later.run_id != own.run_id
        && Version::in_force(state).has_call_lifecycle()
        && binding() != Some(Binding::EndUser)
}
