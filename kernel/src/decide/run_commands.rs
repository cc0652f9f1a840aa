//! What is done to a run by hand: its mode, its release, its taint, and steps besides calls.

use assent_ledger::ids::TenantId;

use super::context::Context;
use super::{people, principals, runs, subjects};
use crate::command::RunCommand;
use crate::event::{
    END_USER_ROLE, Event, EventBody, JUSTIFICATION_ROLE, ModeTrigger, PayloadIntent, RunModeChanged, RunStep,
    STEP_ROLE, StepKind, TaintAttached,
};
use crate::refusal::Refusal;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{RunCounters, RunMode, RunRecord};
use crate::state::{Record, StateKey, StateRead};

/// Decides a command about a run.
pub(super) fn run<S: StateRead>(ctx: &Context<'_, S>, asked: &RunCommand) -> Result<Vec<Event>, Refusal> {
    match asked {
        RunCommand::SetRunMode { tenant, run_id, mode, justification } => {
            ctx.enabled_tenant(tenant)?;
            let known = open_run(ctx, tenant, run_id)?;
            if *mode == known.mode && !known.is_tightened_by(*mode) {
                return Err(Refusal::Unchanged);
            }
            // Only what is restricted comes back this way; out of quarantine there is one door, which asks who opens it.
            if *mode < known.mode && known.mode != RunMode::Restricted {
                return Err(Refusal::RunQuarantined);
            }
            let body = changed(&known, *mode, ModeTrigger::Person);
            Ok(vec![justified(in_run(ctx.event(tenant, body), run_id), justification)])
        }
        RunCommand::ReleaseQuarantine { tenant, run_id, justification } => {
            ctx.enabled_tenant(tenant)?;
            let known = known_run(ctx, tenant, run_id)?;
            if !known.quarantined {
                return Err(Refusal::Unchanged);
            }
            release_permitted(ctx, tenant, &known.subject)?;
            let to = if known.mode == RunMode::Quarantined { RunMode::Normal } else { known.mode };
            let body = changed(&known, to, ModeTrigger::Release);
            Ok(vec![justified(in_run(ctx.event(tenant, body), run_id), justification)])
        }
        RunCommand::AttachTaint { run_id, labels, .. } => {
            let (tenant, known) = own_run(ctx, asked)?;
            let body = TaintAttached { labels: labels.clone(), subject: known.subject };
            Ok(vec![in_run(ctx.event(tenant, body), run_id)])
        }
        RunCommand::RecordStep { source, labels, content_type, content, .. }
        | RunCommand::RecordUserInput { source, labels, content_type, content, .. } => {
            let kind = if let RunCommand::RecordStep { kind, .. } = asked { *kind } else { StepKind::UserInput };
            let mut events = Vec::with_capacity(1);
            let (subject, run_id) = run_of_step(ctx, asked, &mut events)?;
            let body = RunStep { kind, labels: labels.clone(), source: source.clone(), subject };
            let mut event = in_run(ctx.event(&ctx.command.caller.tenant, body), &run_id);
            let (content_type, bytes) = (content_type.clone(), content.clone());
            event.payloads.push(PayloadIntent { role: STEP_ROLE, content_type, bytes });
            if let RunCommand::RecordUserInput { end_user, .. } = asked {
                event.payloads.push(PayloadIntent::text(END_USER_ROLE, end_user.clone()));
            }
            events.push(event);
            Ok(events)
        }
    }
}

/// The subject and the run of a step. Events that open the run, or close an idle implicit run, are appended.
fn run_of_step<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &RunCommand,
    events: &mut Vec<Event>,
) -> Result<(String, String), Refusal> {
    match own_run(ctx, asked) {
        Err(Refusal::RunUnknown) if Rules::of(version_in_force(ctx.state)).steps_open_runs => {}
        found => return found.map(|(_, known)| (known.subject, asked.run_id().to_owned())),
    }
    let (tenant, subject) = runs::owner(ctx, asked.asserted_subject())?;
    principals::require_enabled(ctx, tenant, subject)?;
    let run_id = Some(asked.run_id()).filter(|run_id| !run_id.is_empty());
    match runs::of_call(ctx, runs::RunSelector { tenant, run_id, trace_id: None }, subject, events) {
        Ok(run_id) => Ok((subject.to_owned(), run_id)),
        // The run does not exist, so the only obstacle is a tenant that requires opened runs.
        Err(_) => Err(Refusal::RunUnknown),
    }
}

/// A run's mode changes; the caller adds what it knows besides.
pub(super) fn changed(run: &RunRecord, to: RunMode, trigger: ModeTrigger) -> RunModeChanged {
    RunModeChanged {
        counters: nonzero(&run.counters),
        decision: None,
        from: run.mode,
        rule: None,
        shadow: false,
        steps: Vec::new(),
        subject: run.subject.clone(),
        to,
        trigger,
    }
}

/// The counters that are not zero.
fn nonzero(counters: &RunCounters) -> Vec<(&'static str, u32)> {
    counters.iter().filter(|(_, count)| *count > 0).collect()
}

/// Nobody releases itself, and no owner its own agent. A credential that several people share cannot show that none of them is the owner.
fn release_permitted<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, subject: &str) -> Result<(), Refusal> {
    let caller = &ctx.command.caller;
    let who = caller.subject.as_deref().ok_or(Refusal::SubjectMissing)?;
    let is_caller = |other: &str| people::may_be_same(ctx.state, tenant, who, other);
    if is_caller(subject) || subjects::owns(ctx, tenant, subject, is_caller) {
        Err(Refusal::SeparationOfDuties)
    } else {
        Ok(())
    }
}

/// The caller's tenant and a run in it that the caller may write to: its own, or as an admin any.
fn own_run<'a, S: StateRead>(ctx: &Context<'a, S>, asked: &RunCommand) -> Result<(&'a TenantId, RunRecord), Refusal> {
    let caller = &ctx.command.caller;
    ctx.enabled_tenant(&caller.tenant)?;
    let known = open_run(ctx, &caller.tenant, asked.run_id())?;
    if caller.role == crate::command::Role::TenantAdmin {
        return Ok((&caller.tenant, known));
    }
    subjects::proven(ctx)?;
    match (caller.subject.as_deref(), asked.asserted_subject()) {
        (Some(own), Some(asserted)) if own != asserted => Err(Refusal::SubjectMismatch),
        (Some(subject), _) | (None, Some(subject)) if subject == known.subject => Ok((&caller.tenant, known)),
        (None, None) => Err(Refusal::SubjectMissing),
        _ => Err(Refusal::RunNotOwned),
    }
}

fn known_run<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, run_id: &str) -> Result<RunRecord, Refusal> {
    match ctx.state.get(&StateKey::Run(tenant.clone(), run_id.to_owned())).as_deref() {
        Some(Record::Run(known)) => Ok(known.clone()),
        _ => Err(Refusal::RunUnknown),
    }
}

fn open_run<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, run_id: &str) -> Result<RunRecord, Refusal> {
    let known = known_run(ctx, tenant, run_id)?;
    if known.is_closed() { Err(Refusal::RunClosed) } else { Ok(known) }
}

fn in_run(event: Event, run_id: &str) -> Event {
    Event { run_id: Some(run_id.to_owned()), ..event }
}

/// The reason in words is a payload, if one was given.
fn justified(mut event: Event, justification: &[u8]) -> Event {
    assert!(matches!(event.body, EventBody::RunModeChanged(_)), "only modes are justified here");
    if !justification.is_empty() {
        let content_type = "text/plain; charset=utf-8".to_owned();
        event.payloads.push(PayloadIntent { role: JUSTIFICATION_ROLE, content_type, bytes: justification.to_vec() });
    }
    event
}
