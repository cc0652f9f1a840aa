//! Leases, delegations and people's answers as commands again.

use assent_ledger::signing::VOTE_SALT_ROLE;

use super::payload::{bytes, stand_in};
use crate::command::{ApprovalAction, ApprovalCommand, CommandBody, GrantCommand, GrantTerms, Role, SigningCommand};
use crate::event::{
    CONDITIONS_ROLE, CONSTRAINTS_ROLE, CapabilityDelegated, CapabilityRevoked, EventBody, GrantRuled, HitlDecision,
    JUSTIFICATION_ROLE, MODIFIED_ROLE, QUESTION_ROLE, REFUSAL_ROLE, conditions,
};
use crate::reason::ReasonCode;
use crate::replay::finding::Why;
use crate::replay::recorded::{Payloads, Recorded};

/// The request for a lease that an entry records.
pub(super) fn request(recorded: &Recorded, ruled: &GrantRuled, payloads: &impl Payloads) -> Result<CommandBody, Why> {
    let run_id = recorded.entry.run_id.clone().filter(|_| ruled.bound);
    let terms = terms(recorded, ruled, run_id, payloads)?;
    Ok(CommandBody::Grant(Box::new(GrantCommand::Request { subject: ruled.asked_subject.clone(), terms })))
}

/// The delegation that an entry records. Whether it named its run is not said; a run that was there is as good as one that was named.
pub(super) fn delegation(
    recorded: &Recorded,
    body: &CapabilityDelegated,
    implicit: bool,
    payloads: &impl Payloads,
) -> Result<CommandBody, Why> {
    let run_id = recorded.entry.run_id.clone().filter(|_| !implicit);
    let terms = terms(recorded, &body.ruled, run_id, payloads)?;
    let (lease, to) = (body.from.clone(), body.to.clone());
    let subject = body.ruled.asked_subject.clone();
    Ok(CommandBody::Grant(Box::new(GrantCommand::Delegate { subject, lease, to, terms })))
}

fn terms(
    recorded: &Recorded,
    ruled: &GrantRuled,
    run_id: Option<String>,
    payloads: &impl Payloads,
) -> Result<GrantTerms, Why> {
    let constraints = if ruled.constrained { bytes(recorded, CONSTRAINTS_ROLE, payloads)? } else { Vec::new() };
    Ok(GrantTerms {
        environment: ruled.environment.clone(),
        run_id: ruled.asked_run_id.clone().or(run_id),
        class: ruled.class.clone(),
        actions: ruled.actions.clone(),
        constraints,
        calls: ruled.calls,
        seconds: ruled.seconds,
        justification: stand_in(recorded, JUSTIFICATION_ROLE, payloads).unwrap_or_default(),
    })
}

/// The revocation that an entry records.
pub(super) fn revocation(recorded: &Recorded, body: &CapabilityRevoked, payloads: &impl Payloads) -> CommandBody {
    let actor = recorded.entry.actor.as_deref().unwrap_or_default();
    CommandBody::Grant(Box::new(GrantCommand::Revoke {
        tenant: recorded.entry.tenant.clone(),
        // The record does not say for whom a tenant-wide credential acted. The holder may always revoke, so that the holder stands in.
        subject: actor.starts_with("credential:").then(|| body.subject.clone()),
        lease: body.lease.clone(),
        justification: stand_in(recorded, JUSTIFICATION_ROLE, payloads).unwrap_or_default(),
    }))
}

/// The answer that an entry records.
pub(super) fn answer(
    recorded: &Recorded,
    body: &HitlDecision,
    next: Option<&Recorded>,
    payloads: &impl Payloads,
) -> Result<CommandBody, Why> {
    let action = match body.action {
        "approve" => ApprovalAction::Approve,
        "deny" => {
            stand_in(recorded, REFUSAL_ROLE, payloads).map_or(ApprovalAction::Deny, ApprovalAction::DenyWithMessage)
        }
        "modify" => ApprovalAction::Modify(bytes(recorded, MODIFIED_ROLE, payloads)?),
        _ => ApprovalAction::RequestMoreInfo,
    };
    let conditions = match recorded.commitment(CONDITIONS_ROLE) {
        Some(_) => conditions::read(&bytes(recorded, CONDITIONS_ROLE, payloads)?),
        None => body.conditions.clone(),
    };
    let vote = ApprovalCommand {
        approval: body.approval.clone(),
        action,
        conditions,
        justification: [JUSTIFICATION_ROLE, QUESTION_ROLE]
            .into_iter()
            .find_map(|role| stand_in(recorded, role, payloads))
            .unwrap_or_default(),
    };
    let Some(next @ Recorded { body: Some(EventBody::VoteSigned(signed)), .. }) = next else {
        return Ok(CommandBody::Approval(Box::new(vote)));
    };
    let role = VOTE_SALT_ROLE;
    let salt = bytes(next, role, payloads)?.try_into().map_err(|_| Why::PayloadMissing { role })?;
    Ok(CommandBody::Signing(Box::new(SigningCommand::Vote { vote, salt, signature: signed.signature.clone() })))
}

/// The role of the credential that answered, as far as it shows in what came of the answer: it only counts as the role `approver`.
pub(super) fn role_of_approver(body: &HitlDecision) -> Role {
    let refused = body.codes.contains(&ReasonCode::ApproverNotPermitted);
    let in_another_role = !body.roles.is_empty() && !body.roles.iter().any(|role| role == Role::Approver.name());
    if refused || in_another_role { Role::TenantAdmin } else { Role::Approver }
}
