//! The signatures of votes.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::TenantId;
use assent_ledger::signing::{
    Signature, SigningError, VOTE_SALT_ROLE, VoteSigned, VoteStatement, arguments_commitment, conditions_commitment,
};

use crate::command::{ApprovalAction, ApprovalCommand};
use crate::decide::context::{Context, ledger};
use crate::decide::signers::refused;
use crate::event::{Event, PayloadIntent};
use crate::limits::SIGNED_VOTES_MAX;
use crate::refusal::Refusal;
use crate::state::keys::{ApprovalRecord, ApprovalSignaturesRecord, ApprovalStatus, SignersRecord, Vote};
use crate::state::{Record, StateKey, StateRead};

/// A vote's signature, with the salt of its statement.
pub(in crate::decide) type VoteProof<'a> = (&'a [u8; 32], &'a Signature);

/// Whether only signed votes count in favour of an approval.
pub(super) fn are_demanded(state: &impl StateRead, tenant: &TenantId, approval: &str) -> bool {
    ApprovalSignaturesRecord::of(state, tenant, approval).is_some_and(|record| record.demanded)
}

/// The bundle that an approval's votes sign, if it has or needs signed votes, or `signs` adds one.
pub(super) fn signed_bundle(state: &impl StateRead, tenant: &TenantId, approval: &str, signs: bool) -> Option<Hash> {
    let record = ApprovalSignaturesRecord::of(state, tenant, approval)?;
    (signs || record.demanded || !record.votes.is_empty()).then_some(record.bundle)
}

/// Whether an earlier vote's key has stayed enrolled since it signed, or the vote needs no signature.
pub(super) fn still_holds(state: &impl StateRead, tenant: &TenantId, approval: &str, vote: &Vote) -> bool {
    let Some(record) = ApprovalSignaturesRecord::of(state, tenant, approval) else { return true };
    let Some(signed) = record.votes.iter().find(|signed| signed.seq == vote.seq) else { return !record.demanded };
    SignersRecord::with(state, tenant, |record| record.signers.key(&signed.key).is_ok_and(|key| key.entry < vote.seq))
}

/// Verifies the caller's signature, and makes its entry. The statement comes from the state, so the signature fits only this call as it now stands.
pub(super) fn verified<S: StateRead>(
    ctx: &Context<'_, S>,
    known: &ApprovalRecord,
    command: &ApprovalCommand,
    (salt, signature): VoteProof<'_>,
) -> Result<Event, Refusal> {
    let tenant = &ctx.command.caller.tenant;
    let origin = ledger(ctx.state).ok_or(Refusal::NotCreated)?.origin;
    let record = ApprovalSignaturesRecord::of(ctx.state, tenant, &command.approval)
        .ok_or_else(|| refused("the approval is older than the tenant's first key; vote without a signature"))?;
    if known.status != ApprovalStatus::Pending {
        return Err(refused("the approval is already granted; withdraw it without a signature"));
    }
    let call = ctx.state.named(StateKey::PendingCall, tenant, &[&command.approval]);
    let arguments = match (&command.action, call.as_deref()) {
        (ApprovalAction::Modify(inputs), _) => inputs,
        (_, Some(Record::PendingCall(call))) => call.modified.as_ref().unwrap_or(&call.evaluate.inputs),
        _ => return Err(Refusal::ApprovalUnknown),
    };
    let statement = VoteStatement {
        approval: command.approval.clone(),
        approver: ctx.command.caller.subject.clone().unwrap_or_default(),
        subject: known.subject.clone(),
        environment: known.environment.clone(),
        tool: known.tool.clone(),
        request_commitment: record.request_commitment,
        bundle: record.bundle,
        expires: known.expires,
        action: command.action.name().to_owned(),
        arguments: arguments_commitment(salt, arguments),
        conditions: conditions_commitment(salt, command.conditions.join("\n").as_bytes()),
    };
    let digest = sha256(&[statement.text(&origin, tenant).as_bytes()]);
    if record.votes.iter().any(|earlier| earlier.statement == digest) {
        return Err(refused("the signature was already used"));
    }
    if record.votes.len() >= SIGNED_VOTES_MAX {
        return Err(refused(format_args!("an approval takes at most {SIGNED_VOTES_MAX} signed votes")));
    }
    let body = SignersRecord::with(ctx.state, tenant, |SignersRecord { signers, .. }| {
        let body = VoteSigned { statement, signature: signature.clone(), signers: signers.head };
        signers.check_vote(&origin, tenant, &body).map(|_| body)
    });
    let body = body.map_err(|error| match error {
        SigningError::Mismatch => refused("the signature is not for this vote on the call's current arguments"),
        other => refused(other),
    })?;
    let content_type = "application/octet-stream".to_owned();
    let payloads = vec![PayloadIntent { role: VOTE_SALT_ROLE, content_type, bytes: salt.to_vec() }];
    Ok(Event { run_id: known.run_id.clone(), payloads, ..ctx.event(tenant, body) })
}
