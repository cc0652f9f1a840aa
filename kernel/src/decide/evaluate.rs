//! The pipeline of Evaluate, one small function a step. Whatever stops a call is a recorded deny.
//!
//! Steps up to the run's mode are structural: what they find is final, whatever the policy says. The steps behind them vote.

mod behaviour;
mod called;
mod charges;
mod counters;
pub(super) mod facts;
pub(super) mod identity;
mod judgement;
mod layers;
mod nesting;
mod new_process;
mod obligations;
mod orchestration;
mod policy;
mod record;
mod rego;
mod resume;
mod room;
mod run_mode;
mod runaway;
mod steps;
pub(super) mod taint;
mod undeclared;

use assent_ledger::ids::Time;

use super::call::CallRequest;
use super::context::Context;
use super::{approvals, credentials, grants, runs, subjects};
use crate::accumulator::{self, Scope};
use crate::bundle::Outcome;
use crate::bundle::rego::limits::BUDGET_DEFAULT as REGO_UNITS_PER_CALL_MAX;
use crate::command::{Command, CommandBody, Evaluate};
use crate::event::{Event, EventBody, RunModeChanged, ShadowVote};
use crate::limits::{RULES_SHOWN_MAX, TOKEN_MICROS};
use crate::reason::ReasonCode;
use crate::refusal::Refusal;
use crate::rules::{Rules, Version, version_in_force};
use crate::stamp::Purpose;
use crate::state::StateRead;
use crate::value::Object;
use crate::verdict::Verdict;

use judgement::{ActingSubject, Judgement};
pub use record::request_hash;

/// Decides the command's own call.
pub(super) fn evaluate<S: StateRead>(
    ctx: &Context<'_, S>,
    evaluate: &Evaluate,
    arguments: Option<&Object>,
) -> Result<Vec<Event>, Refusal> {
    let identity = credentials::identity(ctx.state, &ctx.command.caller);
    let asked = CallRequest { arguments, identity: identity.as_ref(), ..CallRequest::of(ctx.command, evaluate) };
    let mut events = Vec::with_capacity(1);
    // It must not use up an approval or resume a call that another enforcement point can run.
    if evaluate.context.is_tool_unavailable() {
        return decide_call(ctx, &asked, &mut events).map(|()| events);
    }
    if approvals::decide_approved(ctx.state, (ctx.command, ctx.now), &asked, &mut events)? {
        return Ok(events);
    }
    events.extend(resume::decide(ctx, &asked));
    if events.is_empty() && !approvals::decide_still_waiting(ctx, &asked, &mut events)? {
        decide_call(ctx, &asked, &mut events)?;
    }
    Ok(events)
}

/// Decides a call. Its events are appended in the order in which they happen; the decision is always the last.
pub(super) fn decide_call<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    events: &mut Vec<Event>,
) -> Result<(), Refusal> {
    let (mut judged, change) = judge(ctx, asked, events)?;
    let need = judged.outcome.approval.take();
    let mut decision = record::decision(&ctx.command.stamp, asked, judged);
    approvals::attach(ctx, asked, need, &mut decision, events);
    // A mode's entry comes first, so that the decision stays the last.
    events.extend(change.map(|change| mode_event(asked, decision.run_id.clone(), change)));
    if !events.is_empty() {
        name_decision(ctx, events);
    }
    events.push(decision);
    Ok(())
}

/// The entry of a change of mode that a call causes.
fn mode_event(asked: &CallRequest<'_>, run_id: Option<String>, change: RunModeChanged) -> Event {
    let event = Event::new(asked.caller.tenant.clone(), Some(change.subject.clone()), change);
    Event { run_id, trace_id: asked.evaluate.trace_id.clone(), ..event }
}

/// Puts the id of the decision that follows into the events that refer to it.
fn name_decision<S: StateRead>(ctx: &Context<'_, S>, events: &mut [Event]) {
    let number = u32::try_from(events.len()).unwrap_or(u32::MAX);
    let id = || Some(ctx.command.stamp.derive_uuid(Purpose::Event, number));
    for event in events {
        match &mut event.body {
            EventBody::RunModeChanged(body) => body.decision = id(),
            EventBody::ApprovalRequested(body) if Version::in_force(ctx.state).has_call_lifecycle() => {
                body.decision = id()
            }
            _ => {}
        }
    }
}

/// The enforced verdict and the policy's outcome for a call, which is not recorded.
pub(super) fn try_call<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>) -> Option<(Verdict, Outcome)> {
    let (judged, _) = judge(ctx, asked, &mut Vec::new()).ok()?;
    Some((judged.effective(), judged.outcome))
}

/// The recorded deny of a call on which the kernel failed, or whose decision cannot be recorded; `None` for commands of other kinds.
pub fn fault(command: &Command, code: ReasonCode) -> Option<Event> {
    let CommandBody::Evaluate(evaluate) = &command.body else { return None };
    let asked = CallRequest::of(command, evaluate);
    let mut judged = Judgement::deny(code);
    // Nobody knows what Rego had taken by then: a policy must not get away with what it took.
    judged.effects.rego_units = REGO_UNITS_PER_CALL_MAX;
    Some(record::decision(&command.stamp, &asked, judged))
}

type JudgedCall = (Judgement, Option<RunModeChanged>);

fn judge<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    events: &mut Vec<Event>,
) -> Result<JudgedCall, Refusal> {
    if let Some(code) = identity::tenant(ctx, asked)? {
        return Ok((Judgement::deny(code), None));
    }
    let subject = match identity::subject(ctx, asked) {
        Ok(subject) => subject,
        Err(code) => return Ok((Judgement::deny(code), None)),
    };
    let run_id = match runs::of_call(ctx, asked, subject, events) {
        Ok(run_id) => run_id,
        Err((code, run_id)) => return Ok((Judgement { run_id, ..Judgement::deny(code) }, None)),
    };
    let of_subject = subjects::of_subject(ctx.state, &asked.caller.tenant, subject);
    let stored = runs::stored(ctx, &asked.caller.tenant, &run_id);
    let mut run = runs::before(ctx, stored.as_deref(), asked, subject);
    taint::receive(ctx, asked, &of_subject, &run_id, &mut run, events);
    let mut judged = Judgement::deny(ReasonCode::KernelFault);
    judged.run_id = Some(run_id.clone());
    if new_process::applies(ctx, asked, &run) {
        events.extend(new_process::release(&run).map(|change| mode_event(asked, judged.run_id.clone(), change)));
        run.to_mut().forget_strikes();
        judged.effects.new_process = true;
    }
    judged.effects.mode = run_mode::of_call(&run, &of_subject);
    judged.effects.taint.clone_from(&asked.evaluate.context.taint);
    let who = ActingSubject { subject, run_id: &run_id, run: &run, of_subject: &of_subject };
    let change = match steps::steps(ctx, asked, &who, &mut judged) {
        Ok(change) => change,
        Err(code) => {
            judged.outcome = Outcome::deny(code);
            None
        }
    };
    rego::charge(ctx, &mut judged.effects.rego_units);
    orchestration::record(ctx, asked, &run_id, &mut judged, events);
    settle(ctx, asked, &who, &mut judged);
    judged.counts = record::counts(asked, &judged);
    Ok((judged, change))
}

/// What follows from the verdict: obligations, tried rules, what is added up, and until when it can be redeemed.
fn settle<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    who: &ActingSubject<'_>,
    judged: &mut Judgement,
) {
    let shadow = |vote: &crate::bundle::ShadowVote| ShadowVote { rule: vote.rule.to_string(), verdict: vote.verdict };
    let room = RULES_SHOWN_MAX.saturating_sub(judged.effects.shadow.len());
    judged.effects.shadow.extend(judged.outcome.shadow.iter().take(room).map(shadow));
    charges::settle(judged);
    let effective = judged.effective();
    if effective == Verdict::Deny {
        judged.replacement = None;
        judged.effects.lease = None;
        return;
    }
    if judged.outcome.verdict == Verdict::Allow && judged.effects.lease.is_some() {
        judged.outcome.codes.push(ReasonCode::LeaseValid);
        judged.outcome.codes.sort_unstable();
    }
    judged.effects.obligations = obligations::recorded(&judged.outcome.obligations);
    if effective > Verdict::Escalate {
        judged.effects.acts = !judged.only_reads && Rules::of(version_in_force(ctx.state)).progress_is_no_loop;
        let longest = Time(ctx.now.0.saturating_add(TOKEN_MICROS));
        let leased = judged.effects.lease.as_ref().map(|lease| grants::until(ctx, &asked.caller.tenant, lease));
        judged.effects.token_expires = Some(leased.map_or(longest, |end| longest.min(end)));
        if (!judged.outcome.accumulate.is_empty() || !judged.charges.is_empty()) && !asked.is_charged() {
            let ActingSubject { subject, run_id, .. } = *who;
            let scope = Scope {
                tenant: &asked.caller.tenant,
                environment: &asked.evaluate.environment,
                run_id,
                subject,
                now: ctx.now,
            };
            judged.accumulate =
                Some(accumulator::encode_with_charges(&scope, &judged.outcome.accumulate, &judged.charges));
        }
    }
}
