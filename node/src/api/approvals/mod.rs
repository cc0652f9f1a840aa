//! The list of approvals, and who sees their payload text.

mod payloads;

use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::grounds::Grounds;
use assent_kernel::decide::people::Person;
use assent_kernel::decide::{counting_votes, grant_deadline, has_agreed, held_roles, successor, voting_roles};
use assent_kernel::event::{ANSWER_ROLE, QUESTION_ROLE};
use assent_kernel::rules::knows_people;
use assent_kernel::state::keys::{ApprovalDetailsRecord, ApprovalSignaturesRecord, ApprovalStatus, RestoredRecord};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::TenantId;
use assent_ledger::subject::reviewer_of;
use assent_proto::v1::{ApprovalInfo, ApprovalsResponse, ListRequest};
use prost::Message;

pub(super) use self::payloads::is_of_own_call;
use super::convert::state as write;
use super::limits::PAGE_BYTES_MAX;
use super::scans::Scan;
use super::{Api, convert, state};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::payload_reads::Disclosure;

/// A page of approvals. The payload text in it is counted as read.
pub(super) async fn list(scan: &Scan, request: ListRequest) -> Result<ApprovalsResponse, ApiError> {
    let (tenant, caller) = (state::tenant_of(&request.tenant, &scan.caller)?, scan.caller.clone());
    let status = request.status.clone();
    let (approvals, next_after) = state::list(scan, request, StateKey::Approval, write::approval).await?;
    let (of, page) = (tenant.clone(), ApprovalsResponse { approvals, next_after });
    let page = scan.slice(move |api| Ok(api.detailed(&of, &caller, &status, page))).await?;
    // An agent sees only the conditions of its own calls.
    if scan.caller.role != Role::Agent {
        let has_text = |approval: &&ApprovalInfo| {
            !(approval.inputs.is_empty()
                && approval.conditions.is_empty()
                && approval.question.is_empty()
                && approval.answer.is_empty())
        };
        let disclosure =
            Disclosure { waiting_calls: page.approvals.iter().filter(has_text).count(), ..Disclosure::default() };
        scan.api.node.count_payload_reads(&tenant, &scan.caller, disclosure);
    }
    Ok(page)
}

/// Fills in the fields that depend on other records than the approval's own.
fn add_related(state: &impl StateRead, tenant: &TenantId, approval: &mut ApprovalInfo) {
    let id = &approval.approval_id;
    approval.successor = successor(state, tenant, &approval.decision_id, id).unwrap_or_default();
    approval.binding =
        ApprovalDetailsRecord::of(state, tenant, id).binding.map(|it| it.name().to_owned()).unwrap_or_default();
    approval.signatures_required =
        ApprovalSignaturesRecord::of(state, tenant, id).is_some_and(|record| record.demanded);
    let record = state.get(&StateKey::Approval(tenant.clone(), id.clone()));
    let Some(Record::Approval(known)) = record.as_deref() else { return };
    // The kernel records this only when the agent retries.
    if !approval.start_by.is_empty() && known.votes.last().is_some_and(|vote| RestoredRecord::voids(state, vote.seq)) {
        (approval.status, approval.start_by) = (ApprovalStatus::Void.name().to_owned(), String::new());
    }
    if known.status == ApprovalStatus::Pending {
        (approval.agreed, approval.reviewed_by) = write::voters(counting_votes(state, tenant, id, &known.votes));
        let call = state.get(&StateKey::PendingCall(tenant.clone(), id.clone()));
        approval.modified = matches!(call.as_deref(), Some(Record::PendingCall(call)) if call.modified.is_some());
        if let Some(Record::PendingIdentity(known)) =
            state.get(&StateKey::PendingIdentity(tenant.clone(), id.clone())).as_deref()
        {
            approval.issuer.clone_from(&known.identity.issuer);
            approval.claims = convert::terms::details(&known.identity.claims);
        }
    }
}

/// Fills in the caller's part, while a vote can still grant or withdraw the approval.
fn add_callers_part(state: &impl StateRead, caller: &Caller, approval: &mut ApprovalInfo) {
    let can_vote = matches!(caller.role, Role::Approver | Role::TenantAdmin | Role::Reviewer);
    if can_vote && (approval.status == ApprovalStatus::Pending.name() || !approval.start_by.is_empty()) {
        approval.caller_roles = voting_roles(state, caller, &approval.approval_id);
        approval.caller_agreed = has_agreed(state, caller, &approval.approval_id);
    }
}

/// Whether a caller sees the payload text of an approval. Every route that returns such text must ask this.
pub(super) fn sees_text(state: &impl StateRead, caller: &Caller, id: &str) -> bool {
    let concerns_caller = || {
        let record = state.get(&StateKey::Approval(caller.tenant.clone(), id.to_owned()));
        let (Some(Record::Approval(known)), Some(subject)) = (record.as_deref(), caller.subject.as_deref()) else {
            return false;
        };
        if caller.role == Role::Reviewer {
            return known.roles.iter().any(|role| reviewer_of(role) == Some(subject));
        }
        let person = Person::of(state, &caller.tenant, subject);
        known.votes.iter().any(|vote| person.has_subject(&vote.approver)) || !held_roles(state, caller, id).is_empty()
    };
    match caller.role {
        Role::TenantAdmin | Role::Auditor => true,
        Role::Approver if !knows_people(state) => true,
        Role::Approver | Role::Reviewer => concerns_caller(),
        _ => false,
    }
}

impl Api {
    /// Completes a page of approvals for a caller, and shortens it if the payload text makes it too large.
    fn detailed(&self, tenant: &TenantId, caller: &Caller, status: &str, page: ApprovalsResponse) -> ApprovalsResponse {
        let (mut approvals, mut bytes) = (Vec::new(), 0);
        for mut approval in page.approvals {
            let view = self.node.store().view();
            let deadline = grant_deadline(view.as_ref(), tenant, &approval.approval_id, self.node.now());
            approval.start_by = deadline.map(|time| time.to_string()).unwrap_or_default();
            add_related(view.as_ref(), tenant, &mut approval);
            if !write::wanted(status, &approval.status) {
                continue;
            }
            add_callers_part(view.as_ref(), caller, &mut approval);
            if sees_text(view.as_ref(), caller, &approval.approval_id) {
                self.add_payloads(tenant, &mut approval);
            } else if caller.role != Role::Agent || caller.subject.as_ref() != Some(&approval.subject) {
                approval.conditions.clear();
            }
            bytes += approval.encoded_len();
            let next_after = approval.approval_id.clone();
            approvals.push(approval);
            if bytes > PAGE_BYTES_MAX {
                return ApprovalsResponse { approvals, next_after };
            }
        }
        ApprovalsResponse { approvals, next_after: page.next_after }
    }

    /// Adds the payload text that approvers need, until the call starts or ends. Nothing is added once a part of the call was erased.
    fn add_payloads(&self, tenant: &TenantId, approval: &mut ApprovalInfo) {
        let view = self.node.store().view();
        let call = view.get(&StateKey::PendingCall(tenant.clone(), approval.approval_id.clone()));
        let Some(Record::PendingCall(call)) = call.as_deref() else { return };
        let erased = |payload| view.get(&StateKey::ErasedPayload(tenant.clone(), payload)).is_some();
        if approval.status == ApprovalStatus::Denied.name() || call.payloads.iter().copied().any(erased) {
            return;
        }
        approval.inputs = call.modified.clone().unwrap_or_else(|| call.evaluate.inputs.clone()).into();
        approval.end_user = call.evaluate.context.end_user().unwrap_or_default().to_owned();
        let details = ApprovalDetailsRecord::of(view.as_ref(), tenant, &approval.approval_id);
        approval.question = details.question.and_then(|seq| self.stored_text(seq, QUESTION_ROLE)).unwrap_or_default();
        approval.answer = details.answer.and_then(|seq| self.stored_text(seq, ANSWER_ROLE)).unwrap_or_default();
        let grounds = Grounds::of(view.as_ref(), tenant, call, self.node.now());
        // The first payload is the input of the decision that waits.
        if let Some(seq) = call.payloads.first().and_then(|input| self.node.store().entry_of_payload(tenant, input)) {
            (approval.facts, approval.reasons) = self.grounds_of(seq).unwrap_or_default();
            for read in &mut approval.facts {
                let value = read.key.as_deref().and_then(|key| grounds.fact_value(&read.fact, key, seq));
                read.value = value.unwrap_or_default();
            }
        }
        if approval.status == ApprovalStatus::Pending.name() {
            approval.budgets = grounds.budgets(view.as_ref(), &approval.approval_id);
        }
    }
}
