//! Approvers' keys, and the policy changes that need one's signature.

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use assent_ledger::signing::{ApproverKey, PolicyChange, Signers, SignersChanged};

use super::context::{Context, ledger};
use super::people::is_disabled_person;
use crate::event::{ApproverKeyRequested, Event, SignatureDemandSet};
use crate::refusal::Refusal;
use crate::rules::{Rules, version_in_force};
use crate::state::StateRead;
use crate::state::keys::SignersRecord;

/// The refusal of a key or a signature.
pub(super) fn refused(reason: impl ToString) -> Refusal {
    Refusal::SignatureRefused { reason: reason.to_string() }
}

/// Records that the caller wants a key enrolled.
pub(super) fn request<S: StateRead>(ctx: &Context<'_, S>, key: &ApproverKey) -> Result<Vec<Event>, Refusal> {
    let caller = &ctx.command.caller;
    ctx.enabled_tenant(&caller.tenant)?;
    if caller.subject.as_ref() != Some(&key.subject) {
        return Err(refused("a key must be requested with a personal credential of the key's subject"));
    }
    SignersRecord::with(ctx.state, &caller.tenant, |record| record.signers.check_new(key)).map_err(refused)?;
    Ok(vec![ctx.event(&caller.tenant, ApproverKeyRequested { key: key.clone() })])
}

/// Records a change to a tenant's signers.
pub(super) fn change<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    body: &SignersChanged,
) -> Result<Vec<Event>, Refusal> {
    match ctx.enabled_tenant(tenant) {
        // A stolen key can be revoked before the tenant is enabled again.
        Ok(_) | Err(Refusal::TenantDisabled) => {}
        Err(other) => return Err(other),
    }
    let ledger = ledger(ctx.state).ok_or(Refusal::NotCreated)?;
    SignersRecord::with(ctx.state, tenant, |record| {
        record.signers.check((&ledger.origin, &ledger.root_key), tenant, body, ctx.now).map_err(refused)?;
        if body.signer().is_some_and(|key| is_suspended(ctx.state, tenant, &record.signers, &key)) {
            return Err(refused("the signing key is suspended, because its holder is disabled"));
        }
        if body.change.new_key().is_some_and(|key| is_disabled_person(ctx.state, tenant, &key.subject)) {
            return Err(refused("the new key's holder is disabled"));
        }
        let is_requested = |key| record.open_requests(ctx.now).any(|request| &request.key == key);
        if !body.change.new_key().is_none_or(is_requested) {
            return Err(refused("the key's holder has not requested its enrolment, or the request has expired"));
        }
        Ok(vec![ctx.event(tenant, body.clone())])
    })
}

/// A suspended key stays enrolled, so disabling its holder neither lifts a demand for signatures nor reopens the first enrolment.
fn is_suspended(state: &impl StateRead, tenant: &TenantId, signers: &Signers, key: &Hash) -> bool {
    signers.key(key).is_ok_and(|known| is_disabled_person(state, tenant, &known.key.subject))
}

/// Refuses a policy change that lacks its authorization.
pub(super) fn require_authorization<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    policy: &PolicyChange,
) -> Result<(), Refusal> {
    let (is_permitted, is_suspended) = SignersRecord::with(ctx.state, tenant, |SignersRecord { signers, .. }| {
        let mut given = signers.authorizations.iter().filter(|known| known.policy == *policy && signers.guards(policy));
        (signers.permits(policy, ctx.now), given.any(|known| is_suspended(ctx.state, tenant, signers, &known.signer)))
    });
    if is_permitted && !is_suspended {
        return Ok(());
    }
    // A file, not the hash: the key holder must not be invited to sign what they have not read.
    let flags = match policy {
        PolicyChange::Bundle(environment, _) => format!("--environment {environment} --policy FILE"),
        PolicyChange::RuntimeRules(environment, _) => format!("--environment {environment} --runtime-rules FILE"),
        PolicyChange::Observe => "--observe".to_owned(),
    };
    let note = SignersRecord::with(ctx.state, tenant, |SignersRecord { signers, .. }| {
        match signers.authorizations.iter().find(|known| known.policy.competes_with(policy)) {
            Some(_) if is_suspended => "; the holder of the key that authorized it is disabled",
            Some(known) if known.policy == *policy => "; its authorization has expired",
            Some(_) => "; another version was authorized, and a comment or a line ending is a difference",
            None if signers.keys.is_empty() => "; no key is left, so see `assent signer recover --help`",
            None => "",
        }
    });
    Err(Refusal::AuthorizationRequired { change: format!("{policy}{note}"), flags })
}

/// The entry that follows an activation which begins or ends a demand for signed votes. Verifiers cannot compile bundles, so they read this.
pub(super) fn demand<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    environment: &str,
    bundle: &Hash,
) -> Option<Event> {
    if !Rules::of(version_in_force(ctx.state)).votes_can_be_signed {
        return None;
    }
    let demanded = ctx.state.bundle(bundle)?.demands_signatures();
    let environment = environment.to_owned();
    let before = SignersRecord::with(ctx.state, tenant, |record| record.signers.environments.contains(&environment));
    (demanded != before).then(|| ctx.event(tenant, SignatureDemandSet { demanded, environment }))
}
