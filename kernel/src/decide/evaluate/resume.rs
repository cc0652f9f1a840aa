//! A call that is identical to a suspended one resumes it: it is allowed on the same terms, and nothing is approved or charged again.

use assent_ledger::ids::{Seq, Time};

use super::judgement::{Judgement, ReplacementCall};
use super::{called, facts, identity, judge, obligations, record};
use crate::bundle::Outcome;
use crate::command::{CallContext, Evaluate};
use crate::decide::approvals::{is_forbidding, policy_hash};
use crate::decide::call::{CallRequest, EarlierAttempt};
use crate::decide::context::Context;
use crate::decide::digest_of_effect;
use crate::decide::execution::may_continue;
use crate::event::{
    CONDITIONS_ROLE, CONTEXT_ROLE, DETAIL_ROLE, END_USER_ROLE, Event, FACTS_ROLE, PayloadIntent, PolicyDetail,
    REPLACEMENT_ROLE,
};
use crate::evolve::digest_of_inputs;
use crate::limits::{RESUME_TRIALS_MAX, TOKEN_MICROS};
use crate::reason::ReasonCode;
use crate::state::keys::{OpenCallsRecord, OutstandingRecord};
use crate::state::{Record, StateKey, StateRead};
use crate::value::parse_object;
use crate::verdict::Verdict;

/// The decision that resumes a call. Without one, such as after a kill switch, the call is decided as a new one.
pub(super) fn decide<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>) -> Option<Event> {
    let (seq, suspended) = find(ctx, asked)?;
    let evaluate = asked.evaluate;
    identity::subject(ctx, asked).ok()?;
    // The requested tool has its own kill switch, even if another one runs instead.
    identity::tenant(ctx, asked).ok().filter(Option::is_none)?;
    let active = called::active(ctx, asked).ok()?;
    let bundle = called::bundle(ctx, &active).ok()?;
    called::envelope(evaluate, &active, bundle.tool(&evaluate.tool)).ok()?;
    if suspended.obligations.iter().any(|known| known.required && !obligations::can_fulfil(asked, &known.kind)) {
        return None;
    }
    let schema = |tool: &str| bundle.tool(tool).map(crate::bundle::Tool::schema_hash);
    let progress = &suspended.progress;
    let replacement =
        replaced(evaluate, &suspended).map(|evaluate| ReplacementCall { evaluate, schema: schema(&suspended.tool) });
    let verdict = if replacement.is_some() { Verdict::Compute } else { Verdict::Allow };
    let mut judged = Judgement {
        run_id: Some(suspended.run_id.clone()),
        bundle: Some(active),
        schema: schema(&evaluate.tool),
        outcome: Outcome { verdict, ..Outcome::deny(ReasonCode::Resumed) },
        replacement,
        ..Judgement::deny(ReasonCode::Resumed)
    };
    let effects = &mut judged.effects;
    (effects.call, effects.resumes) = (Some(progress.id.clone()), Some(seq));
    (effects.audience, effects.obligations) = (suspended.audience.clone(), suspended.obligations.clone());
    (effects.mode, effects.taint) = (suspended.mode, evaluate.context.taint.clone());
    effects.token_expires = Some(Time(ctx.now.0.saturating_add(TOKEN_MICROS)));
    effects.rego_units = ctx.rego_spent.get();
    let mut decision = record::decision(&ctx.command.stamp, asked, judged);
    // The call's record moves to this decision, where an erasure has to find what it keeps.
    decision.payloads.extend([DETAIL_ROLE, FACTS_ROLE].into_iter().filter_map(|role| {
        Some(PayloadIntent {
            role,
            content_type: "application/json".to_owned(),
            bytes: progress.payload(role)?.to_vec(),
        })
    }));
    decision.payloads.extend(progress.payload(CONDITIONS_ROLE).map(|text| PayloadIntent::text(CONDITIONS_ROLE, text)));
    Some(decision)
}

/// The oldest suspended call of the run that is identical to this one and may continue.
fn find<S: StateRead>(ctx: &Context<'_, S>, asked: &CallRequest<'_>) -> Option<(Seq, OutstandingRecord)> {
    let (tenant, evaluate) = (&asked.caller.tenant, asked.evaluate);
    let implicit = evaluate
        .run_id
        .is_none()
        .then(|| ctx.state.named(StateKey::ImplicitRun, tenant, &[asked.subject()?]))
        .flatten();
    let run_id = match implicit.as_deref() {
        Some(Record::ImplicitRun(known)) => &known.run_id,
        _ => evaluate.run_id.as_ref()?,
    };
    // The run's record is read for every call anyway.
    let run = ctx.state.named(StateKey::Run, tenant, &[run_id]);
    if !matches!(run.as_deref(), Some(Record::Run(run)) if run.open_intents > 0) {
        return None;
    }
    let calls = Some(OpenCallsRecord::of(ctx.state, tenant, run_id).suspended).filter(|calls| !calls.is_empty())?;
    let call = digest_of_inputs(&evaluate.tool, &evaluate.inputs, parse_object(&evaluate.inputs).ok().as_ref());
    let policy = policy_hash(ctx.state, tenant, &evaluate.environment);
    let mut trials = 0..RESUME_TRIALS_MAX;
    calls.into_iter().filter(|(digest, _)| *digest == call).find_map(|(_, seq)| {
        let found = ctx.state.get(&StateKey::Outstanding(seq.0))?;
        let Record::Outstanding(known) = &*found else { return None };
        // An unchanged policy is not evaluated on unchanged facts, because the call's own taint could deny it.
        let has_other_facts = facts::have_changed(ctx.state, seq, known, ctx.now);
        let needs_trial = known.progress.policy != Some(policy) || has_other_facts;
        let is_resumable = known.progress.suspended_until.unwrap_or(known.expires) > ctx.now
            && is_same(asked, known)
            && may_continue(ctx, seq, known);
        match (is_resumable, needs_trial) {
            (false, _) => None,
            (true, false) => Some((seq, known.clone())),
            (true, true) => trials.next().and_then(|_| Some((seq, tried(ctx, asked, known, has_other_facts)?))),
        }
    })
}

/// Whether a call with the tool and arguments of a suspended one is also made by the same subject, for the same people and effect, in the same place.
fn is_same(asked: &CallRequest<'_>, known: &OutstandingRecord) -> bool {
    let (context, progress) = (&asked.evaluate.context, &known.progress);
    let before = CallContext::from_payloads(progress.payload(CONTEXT_ROLE), progress.payload(END_USER_ROLE));
    let effect = context.idempotency_key.as_ref().map(|key| digest_of_effect(&known.environment, &known.tool, key));
    !progress.is_erased
        && effect == known.effect
        && asked.subject() == Some(&known.subject)
        && asked.evaluate.environment == known.environment
        && context.on_behalf_of == known.chain
        && before.is_some_and(|before| {
            before.end_user() == context.end_user() && before.path_roots().eq(context.path_roots())
        })
}

/// The call that runs instead of the requested one.
fn replaced(requested: &Evaluate, known: &OutstandingRecord) -> Option<Evaluate> {
    let inputs = known.progress.payload(REPLACEMENT_ROLE)?.to_vec();
    Some(Evaluate { tool: known.tool.clone(), inputs, ..requested.clone() })
}

/// The call with the facts that the policy in force relies on; `None` if that forbids it on its old terms. Nobody has approved it on other facts.
fn tried<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    known: &OutstandingRecord,
    has_other_facts: bool,
) -> Option<OutstandingRecord> {
    let mut evaluate = replaced(asked.evaluate, known).unwrap_or_else(|| asked.evaluate.clone());
    evaluate.context.approval_id = None;
    let again = Some(EarlierAttempt { started: Some(known.call_id()), ..EarlierAttempt::default() });
    let asked = CallRequest { evaluate: &evaluate, arguments: None, again, ..*asked };
    let mut call = known.clone();
    let Ok((judged, _)) = judge(ctx, &asked, &mut Vec::new()) else { return Some(call) };
    let (effective, codes) = (judged.effective(), &judged.outcome.codes);
    // The contract saw this call alone.
    let also =
        [ReasonCode::ContractViolated, ReasonCode::FactMissing, ReasonCode::PolicyError, ReasonCode::PolicyBudget];
    let is_denied =
        effective == Verdict::Deny && (is_forbidding(codes) || also.iter().any(|code| codes.contains(code)));
    if is_denied || (effective == Verdict::Escalate && has_other_facts) || requires_more(&judged.outcome, known) {
        return None;
    }
    let needs_facts = judged.facts.is_some();
    let facts = judged.facts.unwrap_or_default();
    if effective != Verdict::Deny {
        call.progress.replace_payload(FACTS_ROLE, &facts.to_payload().bytes);
    }
    // A call that began without facts has no place for them, so it could neither notice their next change nor change them.
    (known.progress.uses_facts || !needs_facts).then_some(call)
}

/// Whether an outcome requires an obligation that the suspended call does not have, with the same parameters.
fn requires_more(outcome: &Outcome, known: &OutstandingRecord) -> bool {
    let detail = known.progress.payload(DETAIL_ROLE).and_then(PolicyDetail::read).unwrap_or_default();
    let mut had = known.obligations.clone();
    for (at, params) in detail.params {
        if let Some(made) = had.get_mut(at) {
            made.params = params;
        }
    }
    outcome.obligations.iter().filter(|new| new.required).any(|new| {
        let params = || new.params.iter().map(|(name, text)| (&**name, &**text));
        !had.iter().any(|old| {
            old.required
                && *old.kind == *new.kind
                && old.params.iter().map(|(name, text)| (&**name, &**text)).eq(params())
        })
    })
}
