//! Redeem and Complete. Redeem decides again, on what may have changed since: of all that ask to run what was allowed, at most one
//! may. What an executor asks and does not get is a recorded deny.

use std::borrow::Cow;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, TenantId};

use super::approvals;
use super::context::Context;
use super::control::{killed, killed_since};
use super::evaluate::facts::are_outdated;
use super::grants::reason;
use super::subjects::of_subject;
use crate::command::{Complete, Completion, Ended, ExecutionCommand, Redeem, RequestId};
use crate::event::{
    ACCUMULATE_ROLE, Event, OUTPUT_REDACTED_ROLE, OUTPUT_ROLE, PayloadIntent, ToolRequest, ToolResponse,
};
use crate::idempotency::{may_be_known, request_key};
use crate::limits::{CHAIN_MAX, SUSPENDED_CALLS_MAX, SUSPENSIONS_MAX};
use crate::reason::ReasonCode;
use crate::refusal::Refusal;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{Lapse, OpenCallsRecord, OutstandingRecord, RestoredRecord, RunMode};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::is_exchanged_by;
use crate::verdict::Verdict;

/// Decides what an executor asks for or reports.
pub(super) fn execution<S: StateRead>(ctx: &Context<'_, S>, asked: &ExecutionCommand) -> Result<Vec<Event>, Refusal> {
    let tenant = &ctx.command.caller.tenant;
    if ctx.state.get(&StateKey::Tenant(tenant.clone())).is_none() {
        return Err(Refusal::TenantUnknown);
    }
    Ok(vec![match asked {
        ExecutionCommand::Redeem(redeem) => redeemed(ctx, tenant, &RedemptionRequest::of(redeem), None),
        ExecutionCommand::RedeemEnded { redeem, ended } => {
            redeemed(ctx, tenant, &RedemptionRequest::of(redeem), Some(*ended))
        }
        ExecutionCommand::RedeemEvaluated { evaluated, audience, .. } => {
            redeemed(ctx, tenant, &just_allowed(ctx, tenant, *evaluated, audience.as_ref())?, None)
        }
        ExecutionCommand::Complete(complete) => completed(ctx, tenant, complete),
        ExecutionCommand::Settle { decision_id, seq, status, justification } => {
            settled(ctx, tenant, (*seq, decision_id), *status, justification)
        }
    }])
}

/// An executor's claim on a decision.
struct RedemptionRequest {
    decision_id: String,
    seq: Seq,
    audience: Option<String>,
    /// Commitment to the call that the executor presents; `None` if it runs the decided call unseen.
    shown: Option<Hash>,
}

impl RedemptionRequest {
    fn of(redeem: &Redeem) -> RedemptionRequest {
        RedemptionRequest {
            decision_id: redeem.decision_id.clone(),
            seq: redeem.seq,
            audience: redeem.audience.clone(),
            shown: Some(sha256(&[&redeem.request_salt, &redeem.request_hash.0])),
        }
    }
}

/// The redemption of the decision that the request `evaluated` produced. If that allowed no call, nothing more is recorded.
fn just_allowed<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    evaluated: RequestId,
    audience: Option<&String>,
) -> Result<RedemptionRequest, Refusal> {
    if Rules::of(version_in_force(ctx.state)).forgotten_calls_are_gone && !may_be_known(ctx.state, evaluated) {
        return Err(Refusal::NothingAllowed);
    }
    let found = ctx.state.get(&request_key(tenant, ctx.command.principal(), evaluated));
    let Some(Record::Request(row)) = found.as_deref() else { return Err(Refusal::NothingAllowed) };
    let row = approvals::current(ctx.state, tenant, row.clone(), ctx.now);
    let seq = row.last_seq();
    let decided = row.decided.filter(|decided| decided.terms.token_expires.is_some()).ok_or(Refusal::NothingAllowed)?;
    Ok(RedemptionRequest { decision_id: decided.decision_id, seq, audience: audience.cloned(), shown: None })
}

fn redeemed<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    asked: &RedemptionRequest,
    ended: Option<Ended>,
) -> Event {
    let found = outstanding(ctx, tenant, asked.seq, &asked.decision_id);
    let refused = match &found {
        Some(found) => not_redeemable(ctx, asked, found),
        None => Some(match ended {
            None => ReasonCode::DecisionUnknown,
            Some(Ended::Expired) => ReasonCode::TokenExpired,
            Some(Ended::Redeemed) => ReasonCode::AlreadyRedeemed,
        }),
    };
    let body = ToolRequest {
        audience: asked.audience.clone(),
        call: found.as_ref().and_then(OutstandingRecord::other_call_id),
        codes: vec![refused.unwrap_or(ReasonCode::Redeemed)],
        decision: asked.seq,
        decision_id: asked.decision_id.clone(),
        redeemer: ctx.command.caller.credential.clone(),
        tool: found.as_ref().map(|found| found.tool.clone()),
        verdict: if refused.is_some() { Verdict::Deny } else { Verdict::Allow },
    };
    Event { run_id: found.map(|found| found.run_id), ..ctx.event(tenant, body) }
}

/// Why a decision cannot be redeemed; the first reason found.
fn not_redeemable<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &RedemptionRequest,
    found: &OutstandingRecord,
) -> Option<ReasonCode> {
    let caller = &ctx.command.caller;
    if caller.subject.as_ref().is_some_and(|own| *own != found.subject) {
        return Some(ReasonCode::SubjectMismatch);
    }
    if found.progress.executor.as_ref().is_some_and(|executor| !may_report(ctx, &found.tenant, executor)) {
        return Some(ReasonCode::AudienceMismatch);
    }
    if found.redeemed.is_some() {
        return Some(ReasonCode::AlreadyRedeemed);
    }
    if found.expires <= ctx.now {
        return Some(ReasonCode::TokenExpired);
    }
    if asked.shown.is_some_and(|shown| shown != found.commitment) {
        return Some(ReasonCode::RequestMismatch);
    }
    if found.audience.is_some() && found.audience != asked.audience {
        return Some(ReasonCode::AudienceMismatch);
    }
    let outdated = || are_outdated(ctx.state, asked.seq, found, ctx.now).then_some(ReasonCode::TokenVoid);
    not_permitted(ctx, found).or_else(|| not_open(ctx.state, asked.seq, found)).or_else(outdated)
}

/// Whether nothing has stopped a suspended call since its decision.
pub(super) fn may_continue<S: StateRead>(ctx: &Context<'_, S>, decision: Seq, found: &OutstandingRecord) -> bool {
    not_permitted(ctx, found).or_else(|| not_open(ctx.state, decision, found)).is_none()
}

/// The subject and everybody on whose behalf it acts.
fn subjects(found: &OutstandingRecord) -> impl Iterator<Item = &str> {
    core::iter::once(&found.subject).chain(&found.chain).map(String::as_str)
}

/// What stops everything of the tenant, of one of the subjects, or of the tool.
fn not_permitted<S: StateRead>(ctx: &Context<'_, S>, found: &OutstandingRecord) -> Option<ReasonCode> {
    match ctx.state.get(&StateKey::Tenant(found.tenant.clone())).as_deref() {
        Some(Record::Tenant(tenant)) if !tenant.disabled => {}
        _ => return Some(ReasonCode::TenantDisabled),
    }
    if let Some(code) = killed(ctx.state, &found.tenant, subjects(found), Some(&found.tool)) {
        return Some(code);
    }
    subjects(found).find_map(|subject| {
        match ctx.state.get(&StateKey::Principal(found.tenant.clone(), subject.to_owned())).as_deref() {
            Some(Record::Principal(known)) if known.disabled => Some(ReasonCode::PrincipalDisabled),
            Some(Record::Principal(_)) => None,
            _ => Some(ReasonCode::PrincipalUnknown),
        }
    })
}

/// What has happened to the run, to other runs of the subject and of those on whose behalf it acts, and to the lease since the
/// decision.
fn not_open(state: &impl StateRead, decision: Seq, found: &OutstandingRecord) -> Option<ReasonCode> {
    let tenant = &found.tenant;
    let run = state.get(&StateKey::Run(tenant.clone(), found.run_id.clone()));
    let Some(Record::Run(run)) = run.as_deref() else { return Some(ReasonCode::RunClosed) };
    let (mut mode, mut void_before) = (run.mode, Seq(0));
    for subject in subjects(found) {
        let known = of_subject(state, tenant, subject);
        void_before = void_before.max(known.void_before);
        if known.is_quarantined() {
            mode = mode.max(RunMode::Quarantined);
        }
    }
    match mode {
        RunMode::Closed => return Some(ReasonCode::RunClosed),
        // What was decided for a run in this mode may run in it.
        mode if mode <= found.mode => {}
        RunMode::Quarantined => return Some(ReasonCode::RunQuarantined),
        _ => return Some(ReasonCode::TokenVoid),
    }
    let subjects = subjects(found);
    let void = decision < void_before
        || RestoredRecord::voids(state, decision)
        || killed_since(state, tenant, subjects, &found.tool, decision)
        || found.leases.first().is_some_and(|lease| is_revoked(state, tenant, lease));
    void.then_some(ReasonCode::TokenVoid)
}

/// Whether a lease, or one that it was passed on from, was revoked.
fn is_revoked(state: &impl StateRead, tenant: &TenantId, lease: &str) -> bool {
    let mut next = Some(lease.to_owned());
    for _ in 0..=CHAIN_MAX {
        let Some(id) = next.take() else { return false };
        match state.get(&StateKey::Lease(tenant.clone(), id)).as_deref() {
            Some(Record::Lease(known)) if !known.revoked => next.clone_from(&known.parent),
            // A token ends with its lease at the latest: one that is gone was revoked before it ended.
            _ => return true,
        }
    }
    next.is_some()
}

/// Whether a decision that waits to be redeemed or resumed has been voided since: by its run's mode, a revocation, a kill switch, a restore or a changed fact.
pub fn is_void(state: &impl StateRead, decision: Seq, found: &OutstandingRecord) -> bool {
    (found.redeemed.is_none() || found.is_suspended())
        && (not_open(state, decision, found).is_some()
            || are_outdated(state, decision, found, super::progress(state).time))
}

/// An outcome is taken in whatever has happened since: the effect cannot be undone by not recording it.
fn completed<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, complete: &Complete) -> Event {
    let found = outstanding(ctx, tenant, complete.seq, &complete.decision_id);
    let refused = match found.as_ref().map(|found| found.redeemed.as_ref()) {
        None | Some(None) => Some(ReasonCode::DecisionUnknown),
        Some(Some(redeemed)) if !may_report(ctx, tenant, &redeemed.redeemer) => Some(ReasonCode::SubjectMismatch),
        Some(Some(_)) => found.as_ref().and_then(|found| not_suspendable(ctx, found, complete.status)),
    };
    let accepted = found.as_ref().filter(|_| refused.is_none());
    let complete = &*accepted.map_or(Cow::Borrowed(complete), |found| credible(ctx, found, complete));
    let missing = accepted.map(|found| missing_obligations(found, complete)).unwrap_or_default();
    let mut codes = vec![refused.unwrap_or(ReasonCode::Redeemed)];
    if !missing.is_empty() {
        codes.insert(0, ReasonCode::ObligationUnsupported);
    }
    if complete.status == Completion::PresumedFailure {
        codes.push(ReasonCode::FailurePresumed);
    }
    let body = ToolResponse {
        call: found.as_ref().and_then(OutstandingRecord::other_call_id),
        codes,
        decision: complete.seq,
        decision_id: complete.decision_id.clone(),
        duration_ms: complete.duration_ms,
        fulfilled: complete.fulfilled.clone(),
        missing,
        redeemer: ctx.command.caller.credential.clone(),
        status: if has_failed(complete) { Completion::Failure } else { complete.status },
        taint: complete.taint.clone(),
        tool: found.as_ref().map(|found| found.tool.clone()),
        usage: complete.usage,
        verdict: if refused.is_some() { Verdict::Deny } else { Verdict::Allow },
    };
    let payloads = if refused.is_some() { Vec::new() } else { outputs(complete) };
    Event { run_id: found.map(|found| found.run_id), payloads, ..ctx.event(tenant, body) }
}

const fn has_failed(report: &Complete) -> bool {
    matches!(report.status, Completion::Failure | Completion::PresumedFailure)
}

/// Whether the caller may be the agent, while a named executor such as a gateway runs its call with a credential of the same subject.
fn may_be_agent<S: StateRead>(ctx: &Context<'_, S>, found: &OutstandingRecord) -> bool {
    found.progress.has_named_executor && ctx.command.caller.subject.is_some()
}

fn has_redeemed<S: StateRead>(ctx: &Context<'_, S>, found: &OutstandingRecord) -> bool {
    found.redeemed.as_ref().is_some_and(|redeemed| redeemed.redeemer == ctx.command.caller.credential)
}

/// A report as it is recorded. Only the credential that ran the whole call can return its amount, idempotency key or reservation. The result is
/// its own fixed point, because a replay rebuilds the command from the entry.
fn credible<'a, S: StateRead>(
    ctx: &Context<'_, S>,
    found: &OutstandingRecord,
    report: &'a Complete,
) -> Cow<'a, Complete> {
    if !may_be_agent(ctx, found) || (has_redeemed(ctx, found) && found.progress.executor.is_none()) {
        return Cow::Borrowed(report);
    }
    let frees =
        found.effect.is_some() || found.progress.payload(ACCUMULATE_ROLE).is_some() || found.progress.uses_facts;
    let status = if frees && has_failed(report) { Completion::Unknown } else { report.status };
    Cow::Owned(Complete { status, usage: None, ..report.clone() })
}

/// Why a running call cannot be suspended. It then stays open, and its executor reports another outcome.
fn not_suspendable<S: StateRead>(
    ctx: &Context<'_, S>,
    found: &OutstandingRecord,
    status: Completion,
) -> Option<ReasonCode> {
    if status != Completion::Suspended {
        return None;
    }
    // A decision from before version 13 has not kept the terms on which it would resume.
    if found.progress.id.is_empty() || found.is_suspended() {
        return Some(ReasonCode::DecisionUnknown);
    }
    if may_be_agent(ctx, found) && !has_redeemed(ctx, found) {
        return Some(ReasonCode::SubjectMismatch);
    }
    let is_full = found.progress.suspensions >= SUSPENSIONS_MAX
        || OpenCallsRecord::of(ctx.state, &found.tenant, &found.run_id).suspended.len() >= SUSPENDED_CALLS_MAX;
    is_full.then_some(ReasonCode::RateExceeded)
}

/// What an admin has found out about an execution is recorded as its outcome, with the reason in place of an output.
fn settled<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    (decision, decision_id): (Seq, &str),
    status: Completion,
    justification: &[u8],
) -> Event {
    let found = outstanding(ctx, tenant, decision, decision_id).filter(|found| found.redeemed.is_some());
    let (code, verdict) = match &found {
        Some(_) => (ReasonCode::Redeemed, Verdict::Allow),
        None => (ReasonCode::DecisionUnknown, Verdict::Deny),
    };
    let body = ToolResponse {
        call: found.as_ref().and_then(OutstandingRecord::other_call_id),
        codes: vec![code],
        decision,
        decision_id: decision_id.to_owned(),
        duration_ms: 0,
        fulfilled: Vec::new(),
        missing: Vec::new(),
        redeemer: ctx.command.caller.credential.clone(),
        status,
        taint: Vec::new(),
        tool: found.as_ref().map(|found| found.tool.clone()),
        usage: None,
        verdict,
    };
    let payloads = reason(justification).into_iter().collect();
    Event { run_id: found.map(|found| found.run_id), payloads, ..ctx.event(tenant, body) }
}

/// Whether the caller is the credential that redeemed, or took its place: credentials are renewed while tools run. Of a subject's own each speaks for
/// it; one for the whole tenant speaks for another only when that is revoked or has expired.
fn may_report<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, redeemer: &str) -> bool {
    let caller = &ctx.command.caller;
    if caller.credential == redeemer {
        return true;
    }
    if !Rules::of(version_in_force(ctx.state)).successor_completes {
        return false;
    }
    let name = ctx.state.get(&StateKey::CredentialName(tenant.clone(), redeemer.to_owned()));
    let Some(Record::CredentialName(name)) = name.as_deref() else {
        // Only exchanged credentials leave the state.
        return is_exchanged_by(redeemer, caller.role, caller.subject.as_deref());
    };
    let has_lapsed = || Lapse::of(ctx.state, tenant, name.token_hash, || ctx.now).is_some();
    match ctx.state.get(&StateKey::Credential(name.token_hash)).as_deref() {
        Some(Record::Credential(before)) => {
            before.role == caller.role
                && before.subject == caller.subject
                && (before.subject.is_some() || before.revoked || has_lapsed())
        }
        _ => false,
    }
}

/// Required obligations without a proof. A failed execution has nothing that they could have been done to.
fn missing_obligations(found: &OutstandingRecord, complete: &Complete) -> Vec<String> {
    if has_failed(complete) || (complete.status == Completion::Suspended && complete.output.is_empty()) {
        return Vec::new();
    }
    let done = |kind: &str| complete.fulfilled.iter().any(|item| item.kind == kind);
    let required = found.obligations.iter().filter(|obligation| obligation.required && !done(&obligation.kind));
    let mut missing: Vec<String> = required.map(|obligation| obligation.kind.clone()).collect();
    missing.sort_unstable();
    missing.dedup();
    missing
}

fn outputs(complete: &Complete) -> Vec<PayloadIntent> {
    let payload = |role, bytes: &Vec<u8>| {
        let content_type = complete.content_type.clone();
        PayloadIntent { role, content_type, bytes: bytes.clone() }
    };
    let mut payloads = Vec::new();
    if !complete.output.is_empty() {
        payloads.push(payload(OUTPUT_ROLE, &complete.output));
    }
    payloads.extend(complete.redacted.as_ref().map(|bytes| payload(OUTPUT_REDACTED_ROLE, bytes)));
    payloads
}

/// The decision of this position and id, if it is of this tenant and waits for something.
fn outstanding<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    seq: Seq,
    decision_id: &str,
) -> Option<OutstandingRecord> {
    match ctx.state.get(&StateKey::Outstanding(seq.0)).as_deref() {
        Some(Record::Outstanding(found)) if found.tenant == *tenant && found.decision_id == decision_id => {
            Some(found.clone())
        }
        _ => None,
    }
}
