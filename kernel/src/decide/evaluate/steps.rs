//! The steps of a call whose subject and run are known, in their order: what is structural, then what votes.

use assent_ledger::hash::Hash;

use super::judgement::{ActingSubject, CheckedCall, Judgement, against};
use super::layers::Layers;
use super::{
    behaviour, called, charges, counters, facts, nesting, obligations, orchestration, policy, rego, room, run_mode,
    runaway, undeclared,
};
use crate::bundle::{Outcome, Tool, Work};
use crate::decide::approvals;
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::decide::control::settings;
use crate::decide::grants::Cover;
use crate::event::RunModeChanged;
use crate::reason::ReasonCode;
use crate::rules::{Rules, Version, version_in_force};
use crate::state::keys::RunMode;
use crate::state::{StateKey, StateRead};
use crate::verdict::Verdict;

/// Denies invalid arguments for a variant of a baseline's name, if they have one. That error comes before the schema's, which would hide
/// the baseline's names from the gateway's dry runs.
fn denies_baseline_variant<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    tool: &Tool,
    work: &Work,
    judged: &mut Judgement,
) -> Result<bool, ReasonCode> {
    if !Version::in_force(ctx.state).denies_variants_of_all_names() {
        return Ok(false);
    }
    let layers = Layers::of_baseline(ctx, asked)?;
    if layers.baseline().is_none() {
        return Ok(false);
    }
    let sent = called::json(asked.evaluate)?;
    let written = tool.without_nulls(&sent).unwrap_or(sent);
    let Err(error) = layers.check_baseline_spelling(tool, &written, work) else { return Ok(false) };
    layers.note(&mut judged.effects);
    judged.outcome = called::misspelled(&error);
    Ok(true)
}

/// Takes a call through the steps. An error is structural and final.
pub(super) fn steps<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    who: &ActingSubject<'_>,
    judged: &mut Judgement,
) -> Result<Option<RunModeChanged>, ReasonCode> {
    let active = called::active(ctx, asked)?;
    judged.bundle = Some(active);
    let bundle = called::bundle(ctx, &active)?;
    if asked.evaluate.context.is_tool_unavailable() {
        return Err(ReasonCode::UnknownTool);
    }
    judged.observe = bundle.observes() || settings(ctx.state, &asked.caller.tenant).observe;
    let mode = judged.effects.mode;
    let is_normal = run_mode::enforced(mode, who.run, judged.observe) == RunMode::Normal;
    let tool = match called::tool(&bundle, &asked.evaluate.tool) {
        Err(code) if bundle.observes_unknown_tools() && is_normal => {
            undeclared::observe(ctx, asked, who, &bundle, judged)?;
            against(&mut judged.outcome, code);
            return Ok(None);
        }
        found => found?,
    };
    judged.schema = Some(tool.schema_hash());
    judged.only_reads = tool.category() == Some("read");
    let rules = Rules::of(version_in_force(ctx.state));
    let mut work = Work::with_path_roots(asked.evaluate.context.path_roots()).under(Version::in_force(ctx.state));
    let args = called::arguments((&bundle, tool), (asked.evaluate, asked.arguments), rules, &work);
    if matches!(args, Err(ReasonCode::ArgumentsInvalid)) && denies_baseline_variant(ctx, asked, tool, &work, judged)? {
        return Ok(None);
    }
    let args = args?;
    let layers = Layers::of(ctx, asked)?;
    if bundle.uses_facts() || layers.use_facts() {
        work.knowledge = facts::knowledge(ctx, asked, who, &bundle);
    }
    let work = &work;
    layers.note(&mut judged.effects);
    if let Err(error) = layers.check_spelling(&bundle, tool, &args, work) {
        judged.outcome = called::misspelled(&error);
        return Ok(None);
    }
    rego::admit(ctx, &asked.caller.tenant, Some(&bundle), &layers, work);
    let reported = orchestration::signals(ctx, asked, who);
    let adjustment = &orchestration::adjust(who, (&active, &bundle), reported, judged);
    let limits = adjustment.limits(bundle.limits());
    let ActingSubject { subject, run_id, run, of_subject } = *who;
    let (bundle, layers) = (&bundle, &layers);
    let called = CheckedCall {
        subject,
        run_id,
        run,
        of_subject,
        mode,
        bundle,
        layers,
        tool,
        args: args.compared(),
        written: &args.written,
        limits,
        adjustment,
        reported,
        work,
        rules,
    };
    Ok(checked(ctx, asked, &called, &active, judged))
}

/// The steps of a call whose tool and arguments are in order.
fn checked<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    called: &CheckedCall<'_>,
    active: &Hash,
    judged: &mut Judgement,
) -> Option<RunModeChanged> {
    match structural(ctx, asked, called, active, judged) {
        Ok(capability) => {
            vote(ctx, asked, called, capability, judged);
            keep_waiting(asked, judged);
            if !meets_conditions(asked, judged) {
                judged.outcome = Outcome::deny(ReasonCode::ApprovalDenied);
            }
            uphold_refusal(ctx, asked, called.subject, judged);
            room::enforce(ctx, asked, called.subject, judged);
        }
        Err(code) => judged.outcome = Outcome::deny(code),
    }
    judged.effects.rego_units = called.work.rego_spent();
    if called.mode < RunMode::Quarantined {
        behaviour::take(asked, called, judged);
        nesting::check(ctx, asked, called, judged);
    }
    if called.work.is_exhausted() && !judged.outcome.codes.contains(&ReasonCode::PolicyBudget) {
        against(&mut judged.outcome, ReasonCode::PolicyBudget);
    }
    obligations::check(asked, judged);
    runaway::weigh(called, ctx.now, judged);
    behaviour::mode_change(called, judged)
}

/// Makes the repetition of a modified call wait for that call's approval.
fn keep_waiting(asked: &CallRequest<'_>, judged: &mut Judgement) {
    if let Some(need) = asked.again.and_then(|again| again.modified_under) {
        let (verdict, approval) = (Verdict::Escalate, Some(need.clone()));
        judged.outcome = Outcome { verdict, approval, ..Outcome::deny(ReasonCode::ApprovalRequired) };
        judged.replacement = None;
    }
}

/// Denies a call that a person has just refused and that a new policy would let run. One that needs approval is denied when it asks for it.
fn uphold_refusal<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>, subject: &str, judged: &mut Judgement) {
    let applies = judged.effective() > Verdict::Escalate
        && asked.approved_by.is_none()
        // The index lists refused approvals, and most subjects have none.
        && ctx.state.named(StateKey::LeaseIndex, &asked.caller.tenant, &[subject]).is_some()
        && Version::in_force(ctx.state).has_call_lifecycle();
    judged.effects.refusal = applies.then(|| approvals::refusal(ctx, asked)).flatten();
    if judged.effects.refusal.is_some() {
        (judged.outcome, judged.soft) = (Outcome::deny(ReasonCode::ApprovalDenied), false);
    }
}

/// Whether what is to run in the place of a call that people have agreed to is what they tied their word to: they saw the call, not this.
fn meets_conditions(asked: &CallRequest<'_>, judged: &Judgement) -> bool {
    let (Some(given), Some(replacement)) = (asked.approved_by, &judged.replacement) else { return true };
    approvals::are_met(given.conditions, &replacement.evaluate.inputs)
}

/// What no policy can allow. Answers on what capability the call rests, or what it lacks, which is a matter of policy.
fn structural<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    called: &CheckedCall<'_>,
    active: &Hash,
    judged: &mut Judgement,
) -> Result<Result<Cover, ReasonCode>, ReasonCode> {
    approvals::held(ctx, asked, called.subject)?;
    called::envelope(asked.evaluate, active, Some(called.tool))?;
    if !asked.has_started() {
        charges::effect(ctx, asked, called.tool, judged)?;
    }
    run_mode::check(called, judged.observe)?;
    match policy::covered(ctx, asked, called, called.run_id, (called.tool, called.args)) {
        // A delegation that does not hold, or that somebody in it may not stand for, is no matter of policy.
        Err(code) if code.number() < ReasonCode::CapabilityMissing.number() => Err(code),
        // Whether a capability covers the call is not known: that is no lack of one.
        Err(_) if called.work.is_exhausted() => Err(ReasonCode::PolicyBudget),
        capability => Ok(capability),
    }
}

/// What policy says: capability, rates and budgets first, then the votes. What is enforced ends with the first reason against the
/// call. What is only observed runs, so that everything is asked: the baseline, which is not softened, and what is added up.
fn vote<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    called: &CheckedCall<'_>,
    capability: Result<Cover, ReasonCode>,
    judged: &mut Judgement,
) {
    judged.soft = true;
    let mut reasons: Vec<ReasonCode> = Vec::new();
    if judged.observe {
        let refusal = |mode| run_mode::admits(mode, called.run, called.tool, called.args).err();
        reasons.extend(refusal(called.run.shadow.mode).or_else(|| refusal(called.mode)));
    }
    reasons.extend(capability.as_ref().err());
    // Nobody is charged for a call on his behalf that he has not passed the capability for.
    let chain = if capability.is_ok() { asked.evaluate.context.on_behalf_of.as_slice() } else { &[] };
    if !asked.has_started() {
        reasons.extend(charges::charge(ctx, asked, called, called.tool, chain, judged).err());
    }
    if let Some(code) = reasons.first().filter(|_| !judged.observe) {
        judged.outcome = Outcome::deny(*code);
        return;
    }
    let voted = policy::vote(ctx, asked, called, capability.unwrap_or_default(), judged.observe);
    (judged.outcome, judged.replacement, judged.effects.lease) = voted;
    reasons.into_iter().for_each(|code| against(&mut judged.outcome, code));
    if judged.observe && (judged.replacement.is_some() || policy::is_replaced_by_baseline(ctx, &judged.outcome)) {
        judged.soft = false;
    }
    // Only the replacement is charged, if it is another tool.
    let other = judged.replacement.as_ref().and_then(|replaced| called.bundle.tool(&replaced.evaluate.tool));
    if let Some(other) = other.filter(|other| other.name() != called.tool.name()) {
        let charged = charges::effect(ctx, asked, other, judged)
            .and_then(|()| charges::charge(ctx, asked, called, other, chain, judged));
        if let Err(code) = charged {
            judged.outcome = Outcome::deny(code);
        }
    }
    let runs = other.unwrap_or(called.tool);
    let exceeded = counters::charge(ctx, asked, called, (runs, chain), judged);
    judged.facts = called.work.knowledge.payload(runs, !(judged.observe && judged.soft));
    if !exceeded.is_empty() && judged.effective() == Verdict::Escalate {
        judged.facts.get_or_insert_default().exceeds = exceeded;
    }
}
