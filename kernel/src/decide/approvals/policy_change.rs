//! What a change of policy means for an approval that was requested before it, from kernel version 13 on.

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::anew::active;
use super::consent::still_counts;
use super::{approval, policy_hash, signatures};
use crate::bundle::ApprovalNeed;
use crate::decide::call::{CallRequest, EarlierAttempt};
use crate::decide::context::Context;
use crate::decide::evaluate::{facts, try_call};
use crate::reason::ReasonCode;
use crate::rules::Version;
use crate::state::StateRead;
use crate::state::keys::{ApprovalDetailsRecord, ApprovalRecord, PendingCall};
use crate::verdict::Verdict;

/// What the policy in force requires of a call that has an approval.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Requirement {
    /// The same approval, as far as can be told now. The call is checked again when it starts.
    Same,
    /// No approval.
    Nothing,
    /// Another approval, or it forbids the call, or the facts that approvers saw have changed.
    Other,
}

/// Denials that do not pass with time.
const FORBIDDING: [ReasonCode; 9] = [
    ReasonCode::UnknownTool,
    ReasonCode::ArgumentsInvalid,
    ReasonCode::CapabilityMissing,
    ReasonCode::CapabilityConstraint,
    ReasonCode::BaselineDenied,
    ReasonCode::RuleDenied,
    ReasonCode::RegoDenied,
    ReasonCode::RegoUndefined,
    ReasonCode::NoMatchingRule,
];

/// Whether a denial is the policy's own, and not that of a limit or a switch.
pub(in crate::decide) fn is_forbidding(codes: &[ReasonCode]) -> bool {
    codes.iter().any(|code| FORBIDDING.contains(code))
}

/// The modified arguments with which a call is decided after its approval became void. An approver who lowered an amount must not see the
/// original one paid; but arguments from someone whose vote has lapsed are dropped.
pub(super) fn kept_modification<'a>(
    state: &impl StateRead,
    tenant: &TenantId,
    (id, known): (&str, &ApprovalRecord),
    pending: &'a PendingCall,
) -> Option<&'a Vec<u8>> {
    let modifier = || known.votes.first().filter(|_| ApprovalDetailsRecord::of(state, tenant, id).is_modified);
    let counts = || modifier().is_none_or(|vote| still_counts(state, tenant, id, vote));
    pending.modified.as_ref().filter(|_| Version::in_force(state).has_call_lifecycle() && counts())
}

/// Compares approval `id` with what the policy requires of `asked`, the call with the agent's own arguments. `signs` is whether a signed vote
/// is about to be added.
pub(super) fn requirement<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    (id, pending): (&str, &PendingCall),
    signs: bool,
) -> Requirement {
    let tenant = &asked.caller.tenant;
    if have_facts_changed(ctx, asked, (id, pending)) {
        return Requirement::Other;
    }
    let Some(known) = approval(ctx, tenant, id).filter(|known| is_older(ctx.state, tenant, known)) else {
        return Requirement::Same;
    };
    let bundle = active(ctx, tenant, &known.environment).map(|bundle| bundle.hash());
    if signatures::signed_bundle(ctx.state, tenant, id, signs).is_some_and(|signed| Some(signed) != bundle) {
        return Requirement::Other;
    }
    let mut evaluate = asked.evaluate.clone();
    evaluate.context.approval_id = None;
    let again = Some(EarlierAttempt::of(pending));
    let Some((effective, outcome)) = try_call(ctx, &CallRequest { evaluate: &evaluate, again, ..*asked }) else {
        return Requirement::Same;
    };
    let lacks_signatures =
        outcome.codes.contains(&ReasonCode::SignaturesRequired) && !signatures::are_demanded(ctx.state, tenant, id);
    match effective {
        Verdict::Allow | Verdict::Compute => Requirement::Nothing,
        Verdict::Escalate if lacks_signatures || !covers(&known, &outcome.approval.unwrap_or_default()) => {
            Requirement::Other
        }
        Verdict::Deny if is_forbidding(&outcome.codes) => Requirement::Other,
        Verdict::Escalate | Verdict::Deny => Requirement::Same,
    }
}

/// Whether the call that approvers were asked about would now rely on other facts than it did then.
fn have_facts_changed<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    (id, pending): (&str, &PendingCall),
) -> bool {
    let details = ApprovalDetailsRecord::of(ctx.state, &asked.caller.tenant, id);
    if details.facts == Hash::default() {
        return false;
    }
    let mut evaluate = asked.evaluate.clone();
    evaluate.context.approval_id = None;
    if let Some(inputs) = pending.modified.as_ref().filter(|_| !details.is_modified) {
        evaluate.inputs.clone_from(inputs);
    }
    let again = Some(EarlierAttempt::of(pending));
    facts::digest(ctx, &CallRequest { evaluate: &evaluate, arguments: None, again, ..*asked }, details.is_modified)
        .is_some_and(|now| now != details.facts)
}

/// Whether another policy is in force than the one that requested an approval.
pub(super) fn is_older(state: &impl StateRead, tenant: &TenantId, known: &ApprovalRecord) -> bool {
    known.policy != policy_hash(state, tenant, &known.environment)
}

/// Whether an approval asks for the roles and fields of a requirement, and for at least as many votes.
pub(super) fn covers(known: &ApprovalRecord, need: &ApprovalNeed) -> bool {
    known.required >= need.required
        && known.roles.iter().map(String::as_str).eq(need.roles.iter().map(|role| &**role))
        && known.fields.iter().map(String::as_str).eq(need.fields.iter().map(|field| &**field))
}
