//! What a decided call changes in its run, and in what holds for all runs of its subject.

use assent_ledger::hash::sha256;

use super::entry::EntryFacts;
use super::run::change_subject;
use super::tenant::is_implicit_run;
use super::{counters, sums, tally};
use crate::event::{ACCUMULATE_ROLE, Event, INPUT_ROLE, PolicyDecision};
use crate::limits::{LATCHES_MAX, PRINCIPAL_LATCH_PREFIX};
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{CallDigest, ImplicitRunRecord, RunRecord, call_digest};
use crate::state::{Record, StateKey, StateWrite};
use crate::value::{Object, parse_object};

/// Takes a decision into the state.
pub(super) fn decided(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    event: &Event,
    body: &PolicyDecision,
    call: Option<CallDigest>,
) {
    let (Some(run_id), Some(subject)) = (&event.run_id, &body.subject) else { return };
    keep_alive(state, at, event, run_id, subject);
    let key = StateKey::Run(event.tenant.clone(), run_id.clone());
    if let Some(Record::Run(known)) = state.get(&key).as_deref() {
        let mut run = known.clone();
        if body.effects.new_process {
            run.forget_strikes();
        }
        advance(&mut run, at, body);
        if Rules::of(version_in_force(state)).progress_is_no_loop {
            tally::decided(&mut run, at.time, body, call);
        } else if let (Some(call), None) = (call, &body.effects.replaces) {
            // What people have answered is the call that came before, once more decided.
            run.recent.take(call);
        }
        state.put(key, Record::Run(run));
    }
    across_runs(state, event, subject, &body.effects.latches);
    if let Some(additions) = event.payload(ACCUMULATE_ROLE) {
        sums::charge(state, at, (&event.tenant, run_id), additions);
        counters::charge(state, at, &event.tenant, additions);
    }
}

/// A decision keeps its subject's implicit run alive.
pub(super) fn keep_alive(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, run_id: &str, subject: &str) {
    if is_implicit_run(state, &event.tenant, subject, run_id) {
        let record = ImplicitRunRecord { run_id: run_id.to_owned(), last: at.time };
        state.put(StateKey::ImplicitRun(event.tenant.clone(), subject.to_owned()), Record::ImplicitRun(record));
    }
}

fn advance(run: &mut RunRecord, at: &EntryFacts, body: &PolicyDecision) {
    let effects = &body.effects;
    for name in &effects.counts {
        // What is only observed leads to a mode in the shadow state only.
        if *name == "strikes" && body.observe {
            run.shadow.strikes = run.shadow.strikes.saturating_add(1);
        } else {
            run.counters.add_one(name);
        }
    }
    effects.taint.iter().for_each(|label| run.taint.join(label, at.time));
    in_run(run, &effects.latches);
}

/// Moves the latches of rules that are about one run.
pub(super) fn in_run(run: &mut RunRecord, latches: &[(String, u8)]) {
    for (latch, step) in latches.iter().filter(|(latch, _)| !latch.starts_with(PRINCIPAL_LATCH_PREFIX)) {
        set_latch(&mut run.latches, latch, *step);
    }
}

/// Moves the latches of rules that are about all runs of a subject.
pub(super) fn across_runs(state: &mut impl StateWrite, event: &Event, subject: &str, latches: &[(String, u8)]) {
    let of_subject =
        |(latch, step): &(String, u8)| Some((latch.strip_prefix(PRINCIPAL_LATCH_PREFIX)?.to_owned(), *step));
    let across: Vec<_> = latches.iter().filter_map(of_subject).collect();
    if !across.is_empty() {
        change_subject(state, &event.tenant, subject, |known| {
            across.iter().for_each(|(rule, step)| set_latch(&mut known.latches, rule, *step));
        });
    }
}

fn set_latch(latches: &mut std::collections::BTreeMap<String, u8>, rule: &str, step: u8) {
    if step == 0 {
        latches.remove(rule);
    } else if latches.len() < LATCHES_MAX || latches.contains_key(rule) {
        latches.insert(rule.to_owned(), step);
    }
}

/// What tells a call from others. The arguments are a payload; where they were erased, nothing does.
pub(super) fn call_of(event: &Event, body: &PolicyDecision) -> Option<CallDigest> {
    let input = event.payloads.iter().find(|payload| payload.role == INPUT_ROLE)?;
    Some(digest_of_inputs(&body.tool, &input.bytes, parse_object(&input.bytes).ok().as_ref()))
}

/// The same from a call's inputs, and from its arguments if the inputs are a JSON object.
pub(crate) fn digest_of_inputs(tool: &str, inputs: &[u8], args: Option<&Object>) -> CallDigest {
    match args {
        Some(args) => digest_of_call(tool, args),
        // No other text says the same.
        None => call_digest(&sha256(&[b"assent call/2\n", tool.as_bytes(), &[1], inputs])),
    }
}

/// What tells a call from others, for finding loops: its tool and what its arguments say, however they are written.
pub fn digest_of_call(tool: &str, args: &Object) -> CallDigest {
    call_digest(&sha256(&[b"assent call/2\n", tool.as_bytes(), &[0], &args.canonical_bytes()]))
}
