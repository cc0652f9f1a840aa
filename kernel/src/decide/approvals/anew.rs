//! A call that waited for people is decided anew: under what holds now, with what they have agreed to.

use std::borrow::Cow;
use std::sync::Arc;

use assent_ledger::hash::sha256;
use assent_ledger::ids::{TenantId, Time};

use super::conditions::TokenTerms;
use super::consent::Consent;
use super::open::recount;
use super::{signatures, stricter};
use crate::bundle::{CompiledBundle, Granted};
use crate::command::{Caller, Evaluate, RequestId, VerifiedIdentity};
use crate::decide::call::{CallRequest, EarlierAttempt, GrantedApproval};
use crate::decide::context::Context;
use crate::decide::evaluate;
use crate::decide::grants::until;
use crate::decide::request_hash;
use crate::event::{
    Event, EventBody, INPUT_ROLE, MODIFIED_ROLE, PayloadIntent, PolicyDecision, REPLACEMENT_ROLE, SALT_ROLE, conditions,
};
use crate::reason::ReasonCode;
use crate::refusal::Refusal;
use crate::rules::{Rules, Version, version_in_force};
use crate::stamp::Purpose;
use crate::state::StateRead;
use crate::state::keys::PendingCall;
use crate::verdict::Verdict;

/// A call that waited.
pub(super) struct WaitedCall<'a> {
    /// The approval that it waited for.
    pub(super) approval: &'a str,
    /// The decision that it got first.
    pub(super) first: &'a str,
    /// Who asks for it.
    pub(super) caller: &'a Caller,
    /// The caller's verified identity.
    pub(super) identity: Option<&'a VerifiedIdentity>,
    /// The id under which it is asked for.
    pub(super) request_id: RequestId,
    /// The call as its caller asks for it.
    pub(super) evaluate: &'a Evaluate,
    /// What it was when it began to wait.
    pub(super) pending: &'a PendingCall,
    /// Arguments that people have put in the place of the caller's.
    pub(super) modified: Option<&'a Vec<u8>>,
}

/// Decides the call; with `consent`, the approval is given. The decision is the last of the events.
pub(super) fn decide_anew<S: StateRead>(
    ctx: &Context<'_, S>,
    waited: &WaitedCall<'_>,
    consent: Option<&Consent>,
    events: &mut Vec<Event>,
) -> Result<(), Refusal> {
    let WaitedCall { evaluate, pending, modified, .. } = waited;
    let agreed_to = match modified {
        Some(inputs) => Cow::Owned(Evaluate { inputs: (*inputs).clone(), ..(*evaluate).clone() }),
        None => Cow::Borrowed(*evaluate),
    };
    let approved_by = consent.map(|consent| GrantedApproval {
        approval: waited.approval,
        granted: Granted { votes: consent.votes, roles: &consent.roles },
        conditions: &consent.conditions,
        signed: signatures::are_demanded(ctx.state, &waited.caller.tenant, waited.approval),
        is_charged: consent.is_charged,
    });
    let again = Some(EarlierAttempt { modified: modified.is_some(), ..EarlierAttempt::of(pending) });
    let (caller, identity, request_id) = (waited.caller, waited.identity, waited.request_id);
    let asked = CallRequest { caller, identity, request_id, evaluate: &agreed_to, arguments: None, again, approved_by };
    evaluate::decide_call(ctx, &asked, events)?;
    let has_lifecycle = Version::in_force(ctx.state).has_call_lifecycle();
    if has_lifecycle {
        name_call(events, waited.first);
    }
    let Some(event) = events.last_mut() else { return Ok(()) };
    let salt: [u8; 32] = ctx.command.stamp.derive(Purpose::RequestSalt, 0);
    let (role, content_type) = (SALT_ROLE, "application/octet-stream".to_owned());
    event.payloads.push(PayloadIntent { role, content_type, bytes: salt.to_vec() });
    let Event { body: EventBody::Decision(body), payloads, .. } = event else { return Ok(()) };
    body.effects.replaces = Some(waited.first.to_owned());
    body.effects.call = has_lifecycle.then(|| waited.first.to_owned());
    if body.effective >= Verdict::Compute
        && let Some(consent) = consent
    {
        let bundle = active(ctx, &caller.tenant, &evaluate.environment);
        bind(ctx, body, &consent.terms, stricter::token_micros(bundle.as_deref()));
        if Rules::of(version_in_force(ctx.state)).conditions_are_payloads {
            payloads.extend(conditions::payload(&consent.conditions));
        } else {
            body.effects.constraints.clone_from(&consent.terms.constraints);
        }
    }
    if modified.is_some() {
        in_its_place(ctx, waited, (body, payloads), &salt);
        let commitment = body.request_commitment;
        for event in &mut *events {
            if let EventBody::ApprovalRequested(body) = &mut event.body {
                body.request_commitment = commitment;
            }
        }
    }
    Ok(())
}

/// Names the call in the approval request among the events.
pub(super) fn name_call(events: &mut [Event], first: &str) {
    for event in events {
        if let EventBody::ApprovalRequested(body) = &mut event.body {
            body.decision = Some(first.to_owned());
        }
    }
}

/// The bundle that decides in an environment.
pub(super) fn active<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    environment: &str,
) -> Option<Arc<CompiledBundle>> {
    crate::decide::active_bundle(ctx.state, tenant, environment)
}

/// The decision is tied to what those who agreed have set.
fn bind<S: StateRead>(ctx: &Context<'_, S>, body: &mut PolicyDecision, terms: &TokenTerms, micros: u64) {
    let leased = body.effects.lease.as_ref().map_or(Time::MAX, |lease| until(ctx, &ctx.command.caller.tenant, lease));
    let longest = Time(ctx.now.0.saturating_add(micros)).min(leased);
    let within = |seconds: u64| Time(ctx.now.0.saturating_add(seconds.saturating_mul(1_000_000)));
    body.effects.token_expires = Some(terms.expires_in_seconds.map_or(longest, within).min(longest));
    body.effects.audience.clone_from(&terms.audience);
}

/// The caller asks for other arguments than people agreed to: what it is allowed is a replacement of its call.
fn in_its_place<S: StateRead>(
    ctx: &Context<'_, S>,
    waited: &WaitedCall<'_>,
    (body, payloads): (&mut PolicyDecision, &mut Vec<PayloadIntent>),
    salt: &[u8; 32],
) {
    let (tenant, evaluate) = (&waited.caller.tenant, waited.evaluate);
    let bundle = active(ctx, tenant, &evaluate.environment);
    let schema = bundle.and_then(|bundle| bundle.tool(&body.tool).map(|tool| tool.schema_hash()));
    let hash = request_hash(tenant, body.subject.as_deref(), evaluate, schema.as_ref());
    let modified = core::mem::replace(&mut body.request_commitment, sha256(&[salt, &hash.0]));
    let Some(input) = payloads.iter_mut().find(|payload| payload.role == INPUT_ROLE) else { return };
    let bytes = core::mem::replace(&mut input.bytes, evaluate.inputs.clone());
    let content_type = evaluate.content_type.clone();
    if body.effective == Verdict::Allow {
        (body.verdict, body.effective) = (Verdict::Compute, Verdict::Compute);
        body.codes.push(ReasonCode::ArgumentsReplaced);
        body.codes.sort_unstable();
        body.codes.dedup();
        body.effects.replacement = Some(modified);
        recount(body, "allowed", "computed");
        payloads.push(PayloadIntent { role: REPLACEMENT_ROLE, content_type, bytes });
    } else if body.effective == Verdict::Escalate || body.effects.replacement.is_none() {
        // What was denied, or what others have to agree to as well, is what people agreed to: it stays on the record beside what was
        // asked for.
        payloads.push(PayloadIntent { role: MODIFIED_ROLE, content_type, bytes });
    }
}
