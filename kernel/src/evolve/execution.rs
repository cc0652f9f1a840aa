//! What an allowed call sets aside until its outcome is known, and what becomes of it: redeemed, completed, or never used.

use assent_ledger::ids::{Seq, TenantId, Time};

use super::budgets::Charged;
use super::entry::EntryFacts;
use super::{budgets, counters, facts, grants, open_calls, standing, sums, suspension, tally};
use crate::charge::{Unit, rego_rate_key};
use crate::command::{Completion, Role};
use crate::decide::digest_of_effect;
use crate::event::{Event, PolicyDecision, TokenExpired, ToolRequest, ToolResponse};
use crate::expiry;
use crate::limits::EFFECT_KEY_MICROS;
use crate::rules::{Rules, Version, version_in_force};
use crate::state::keys::counters::Amount;
use crate::state::keys::{
    CallDigest, CallProgress, EffectKeyRecord, OutstandingRecord, RedeemedRecord, RestoredRecord, RunRecord,
};
use crate::state::{Record, StateKey, StateWrite};
use crate::taint::{TaintLabel, TaintSource};
use crate::verdict::Verdict;

/// Takes what a decision sets aside into the state.
pub(super) fn decided(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    event: &Event,
    body: &PolicyDecision,
    call: Option<CallDigest>,
) {
    let (tenant, effects) = (&event.tenant, &body.effects);
    let may_run = effects.token_expires.is_some() && event.run_id.is_some() && body.subject.is_some();
    let reserved = if may_run { effects.reserved.as_slice() } else { &[] };
    let charged = Charged { tenant, run_id: event.run_id.as_deref() };
    budgets::charge(state, at, charged, &effects.rates, reserved);
    if effects.rego_units > 0 {
        budgets::take(state, tenant, &rego_rate_key(), at.time, effects.rego_units);
    }
    let (Some(expires), Some(run_id), Some(subject)) = (effects.token_expires, &event.run_id, &body.subject) else {
        return;
    };
    // In observe mode the original runs, whatever was computed.
    let replaced = body.effective == Verdict::Compute;
    let tool = effects.replacement_tool.as_ref().filter(|_| replaced).unwrap_or(&body.tool);
    let effect = effects.effect_key.as_ref().map(|key| digest_of_effect(&body.environment, tool, key));
    if let Some(effect) = effect {
        remember_effect(state, at, StateKey::EffectKey(tenant.clone(), effect));
    }
    let record = OutstandingRecord {
        tenant: tenant.clone(),
        decision_id: at.event_id.clone(),
        run_id: run_id.clone(),
        subject: subject.clone(),
        chain: effects.chain.clone(),
        environment: body.environment.clone(),
        tool: tool.clone(),
        commitment: effects.replacement.filter(|_| replaced).unwrap_or(body.request_commitment),
        expires,
        audience: effects.audience.clone(),
        reserved: effects.reserved.clone(),
        leases: grants::chain_of(state, tenant, effects.lease.as_deref()),
        effect,
        obligations: effects.obligations.clone(),
        output_labels: effects.output_labels.clone(),
        mode: effects.mode,
        depth: effects.depth,
        children: 0,
        redeemed: None,
        call: call.filter(|_| Rules::of(version_in_force(state)).progress_is_no_loop).unwrap_or_default(),
        progress: match Version::in_force(state).has_call_lifecycle() {
            true => suspension::progress(state, at, event, body),
            false => CallProgress::default(),
        },
    };
    if record.is_approved_token() && Version::in_force(state).schedules_approved_tokens() {
        expiry::schedule(state, expires, StateKey::Outstanding(at.seq.0));
    }
    state.put(StateKey::Outstanding(at.seq.0), Record::Outstanding(record));
}

/// A decision is redeemed. The run takes on what the tool's output may bring before anybody has seen it: the labels that the bundle
/// gives it, and in any case that it is some tool's output.
pub(super) fn requested(state: &mut impl StateWrite, at: &EntryFacts, tenant: &TenantId, body: &ToolRequest) {
    let Some(mut record) = outstanding(state, body.decision.0).filter(|_| body.verdict == Verdict::Allow) else {
        return;
    };
    let made = TaintLabel {
        source: TaintSource::ToolOutput,
        origin: record.tool.clone(),
        confidence_milli: 1_000,
        propagated_from: Some(record.decision_id.clone()),
    };
    change_run(state, tenant, &record.run_id, |run| {
        record.output_labels.iter().chain([&made]).for_each(|label| run.taint.join(label, at.time));
        if record.progress.suspensions == 0 {
            run.open_intents = run.open_intents.saturating_add(1);
            run.counters.add_one("redeemed");
        }
    });
    if record.progress.suspensions == 0 {
        open_calls::started(state, body.decision, &record);
        facts::started(state, at, body.decision, &record);
    }
    suspension::unlist(state, body.decision, &record);
    standing::redeemed(state, tenant, body.decision);
    // A decision from before version 13 has no progress.
    record.progress.has_named_executor |= body.audience.is_some() && !record.progress.id.is_empty();
    record.progress.has_unknown_outcome = false;
    record.redeemed = Some(RedeemedRecord { redeemer: body.redeemer.clone(), seq: at.seq, time: at.time });
    state.put(StateKey::Outstanding(body.decision.0), Record::Outstanding(record));
}

/// The outcome is known: what was set aside is settled. Labels of the output are added; those that the run took on stay.
pub(super) fn responded(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &ToolResponse) {
    let tenant = &event.tenant;
    let Some(mut record) = outstanding(state, body.decision.0).filter(|_| body.verdict == Verdict::Allow) else {
        return;
    };
    let honest = Rules::of(version_in_force(state)).outcomes_are_honest;
    suspension::unlist(state, body.decision, &record);
    let stated = (body.status != Completion::Suspended).then(|| facts::ended(state, &record, Some((event, body))));
    if (honest && body.status == Completion::Unknown) || body.status == Completion::Suspended {
        // It stays listed until somebody knows.
        change_run(state, tenant, &record.run_id, |run| {
            body.taint.iter().for_each(|label| run.taint.join(label, at.time));
        });
        if body.status == Completion::Suspended {
            suspension::suspended(state, at, body.decision, record);
        } else if !record.progress.id.is_empty() {
            (record.progress.suspended_until, record.progress.has_unknown_outcome) = (None, true);
            state.put(StateKey::Outstanding(body.decision.0), Record::Outstanding(record));
        }
        return;
    }
    if honest && body.status == Completion::Failure {
        free_effect(state, tenant, &record, body.decision);
    }
    if body.status != Completion::Success || !is_agents_claim(state, &record, &body.redeemer) {
        sums::refund(state, &record, Some(body.reported_status()));
    }
    // Where nobody knows what was used, what was set aside counts as used.
    let used = |unit: Unit| body.usage.map(|usage| unit.of(usage)).max(stated.and_then(|stated| stated.of(unit)));
    budgets::settle(state, charged(tenant, &record), &record.reserved, |reservation, charge| {
        used(charge.unit).unwrap_or(reservation.amount)
    });
    counters::settle(state, (body.decision, &record), |charge| match charge.unit() {
        Some(unit) => used(unit).map_or(charge.amount, Amount::whole),
        None if body.reported_status() == Completion::Failure => Amount::default(),
        None => charge.amount,
    });
    change_run(state, tenant, &record.run_id, |run| {
        body.taint.iter().for_each(|label| run.taint.join(label, at.time));
        run.open_intents = run.open_intents.saturating_sub(1);
        run.counters.add_one("completed");
        tally::returned(run, at, event, &record.call);
        if body.status == Completion::Failure {
            run.counters.add_one("failed");
        }
    });
    open_calls::ended(state, body.decision, &record);
    state.delete(StateKey::Outstanding(body.decision.0));
}

/// Whether a report may come from the agent, although a named executor such as a gateway ran the call or a part of it.
fn is_agents_claim(state: &impl StateWrite, call: &OutstandingRecord, reporter: &str) -> bool {
    let has_run_all =
        call.progress.executor.is_none() && call.redeemed.as_ref().is_some_and(|by| by.redeemer == reporter);
    if !call.progress.has_named_executor || has_run_all {
        return false;
    }
    let name = state.get(&StateKey::CredentialName(call.tenant.clone(), reporter.to_owned()));
    let Some(Record::CredentialName(name)) = name.as_deref() else { return false };
    let credential = state.get(&StateKey::Credential(name.token_hash));
    matches!(credential.as_deref(), Some(Record::Credential(known)) if known.role == Role::Agent && known.subject.is_some())
}

/// Nobody redeemed these in time: what was set aside is given back, and the effect may be tried again, since it did not happen.
pub(super) fn expired(state: &mut impl StateWrite, tenant: &TenantId, body: &TokenExpired) {
    body.tokens.iter().for_each(|token| end_unredeemed(state, tenant, token.decision));
}

/// Ends a decision that can be neither redeemed nor resumed any more.
pub(crate) fn end_unredeemed(state: &mut impl StateWrite, tenant: &TenantId, decision: Seq) {
    let is_idle = |record: &OutstandingRecord| record.redeemed.is_none() || record.is_suspended();
    let Some(record) = outstanding(state, decision.0).filter(is_idle) else { return };
    let has_started = record.progress.suspensions > 0;
    if has_started {
        facts::ended(state, &record, None);
        suspension::unlist(state, decision, &record);
        open_calls::ended(state, decision, &record);
        change_run(state, tenant, &record.run_id, |run| run.open_intents = run.open_intents.saturating_sub(1));
    }
    if has_started || RestoredRecord::voids(state, decision) {
        // It has run in part, or the restore may have lost its redemption: its charges stay, and the effect's key stays taken.
        budgets::settle(state, charged(tenant, &record), &record.reserved, |reservation, _| reservation.amount);
    } else {
        budgets::settle(state, charged(tenant, &record), &record.reserved, |_, _| 0);
        sums::refund(state, &record, None);
        counters::settle(state, (decision, &record), |_| Amount::default());
        grants::give_back(state, tenant, &record.leases);
        free_effect(state, tenant, &record, decision);
    }
    standing::not_redeemed(state, decision);
    state.delete(StateKey::Outstanding(decision.0));
}

/// The effect did not happen: it may be tried again.
fn free_effect(state: &mut impl StateWrite, tenant: &TenantId, record: &OutstandingRecord, decision: Seq) {
    let Some(effect) = record.effect else { return };
    let key = StateKey::EffectKey(tenant.clone(), effect);
    let own = matches!(state.get(&key).as_deref(), Some(Record::EffectKey(known)) if known.seq == decision);
    if own {
        state.delete(key);
    }
}

fn charged<'a>(tenant: &'a TenantId, record: &'a OutstandingRecord) -> Charged<'a> {
    Charged { tenant, run_id: Some(&record.run_id) }
}

pub(super) fn outstanding(state: &impl StateWrite, seq: u64) -> Option<OutstandingRecord> {
    match state.get(&StateKey::Outstanding(seq)).as_deref() {
        Some(Record::Outstanding(record)) => Some(record.clone()),
        _ => None,
    }
}

fn change_run(state: &mut impl StateWrite, tenant: &TenantId, run_id: &str, change: impl FnOnce(&mut RunRecord)) {
    let key = StateKey::Run(tenant.clone(), run_id.to_owned());
    if let Some(Record::Run(known)) = state.get(&key).as_deref() {
        let mut run = known.clone();
        change(&mut run);
        state.put(key, Record::Run(run));
    }
}

/// Remembers that this entry has used an idempotency key.
pub(super) fn remember_effect(state: &mut impl StateWrite, at: &EntryFacts, key: StateKey) {
    let expires = Time(at.time.0.saturating_add(EFFECT_KEY_MICROS));
    state.put(key.clone(), Record::EffectKey(EffectKeyRecord { seq: at.seq, expires }));
    expiry::schedule(state, expires, key);
}
