//! How a run's facts change: with the start and the outcome of its calls, the user's input, a new bundle, an erasure and time.
//!
//! Whatever cannot be stored or read marks its table as incomplete. An outcome is never refused for the sake of a fact.

use std::collections::BTreeSet;
use std::sync::Arc;

use assent_ledger::ids::{Seq, TenantId, Time};

use super::entry::EntryFacts;
use super::{derived, fact_tables, open_calls, scoped};
use crate::bundle::{CompiledBundle, Extraction, ResultUsage};
use crate::command::Completion;
use crate::decide::{active_bundle, progress};
use crate::event::{
    BundleActivated, END_USER_ROLE, Event, INPUT_ROLE, OUTPUT_REDACTED_ROLE, OUTPUT_ROLE, REPLACEMENT_ROLE, RunStep,
    STEP_ROLE, ToolResponse,
};
use crate::facts::{FactView, is_stand_in};
use crate::limits::{ADOPTED_ARGUMENTS_MAX, FACT_LIFE_MICROS, NAME_BYTES_MAX, USER_INPUT_BYTES_MAX};
use crate::state::keys::facts::{Change, FactDefinition, FactRow, ITEM_BYTES, RunningCall, UserMessage};
use crate::state::keys::{FactDefinitionsRecord, FactsRecord, OutstandingRecord};
use crate::state::{Record, StateKey, StateWrite};
use crate::value::{Value, parse};

/// Notes since when each fact of a new bundle is collected. A fact whose clauses are unchanged continues.
pub(super) fn bundle_activated(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    tenant: &TenantId,
    body: &BundleActivated,
) {
    let before = FactDefinitionsRecord::of(state, tenant, &body.environment).facts;
    let bundle = state.bundle(&body.bundle);
    let defined = bundle.iter().flat_map(|bundle| bundle.fact_definitions()).map(|(name, new)| {
        let known = before.get(name).filter(|known| known.digest == new.digest).copied();
        (name.to_owned(), known.unwrap_or(FactDefinition { since: at.seq, time: at.time, ..new }))
    });
    let record = FactDefinitionsRecord { facts: defined.collect() };
    let key = StateKey::FactDefinitions(tenant.clone(), body.environment.clone());
    if !record.facts.is_empty() {
        state.put(key, Record::FactDefinitions(record));
    } else if !before.is_empty() {
        state.delete(key);
    }
}

/// A call is redeemed for the first time. Until its outcome is known, the rows that it may change are unknown.
pub(super) fn started(state: &mut impl StateWrite, at: &EntryFacts, decision: Seq, call: &OutstandingRecord) {
    let Some(bundle) = bundle_of(state, call) else { return };
    let Some(extraction) = extraction(&bundle, call, None) else {
        let view = view_of(state, call, at.time);
        if view.definitions.values().any(|definition| definition.since > decision) {
            change(state, &call.tenant, &call.run_id, at.time, |record, _| {
                hold_renamed(record, &view, view.definitions.keys(), (decision, call), at.seq);
            });
        }
        return;
    };
    if !extraction.has_clauses() {
        return;
    }
    let view = view_of(state, call, at.time);
    change(state, &call.tenant, &call.run_id, at.time, |record, state| {
        let targets: Vec<_> = extraction.targets().collect();
        let mut new = fact_tables::prepare(record, &view, targets.iter().map(|(fact, ..)| *fact));
        new.retain(|fact| view.definitions.get(fact).is_some_and(|definition| definition.time >= view.opened));
        if !new.is_empty() {
            adopt(state, record, (&bundle, &view), (decision, call), (&new, at.seq));
        }
        for (fact, key, change) in targets {
            let running = RunningCall { call: call.call_id().to_owned(), decision, started: at.time, key, change };
            fact_tables::start(record, &view, fact, running, at.seq);
        }
    });
}

/// Notes the run's open writes in the `new` tables of facts that are newer than the run, as if they had started under the present clauses.
fn adopt(
    state: &impl StateWrite,
    record: &mut FactsRecord,
    (bundle, view): (&CompiledBundle, &FactView),
    (own, call): (Seq, &OutstandingRecord),
    (new, entry): (&BTreeSet<String>, Seq),
) {
    let (decisions, are_all) = open_calls::beside(state, call);
    let mut readings = 0..ADOPTED_ARGUMENTS_MAX;
    for decision in decisions.into_iter().filter(|decision| *decision != own) {
        let stored = state.get(&StateKey::Outstanding(decision.0));
        let Some(Record::Outstanding(open)) = stored.as_deref() else { continue };
        if open.environment != view.environment {
            continue;
        }
        let Some(tool) = bundle.tool(&open.tool) else {
            hold_renamed(record, view, new.iter(), (decision, open), entry);
            continue;
        };
        let blind = Extraction::new((bundle, tool), None, None);
        for (fact, _) in blind.changes().filter(|(fact, _)| new.contains(*fact)) {
            fact_tables::untrack(record, view, fact, open.call_id());
        }
        let holds = |fact: &str, change: Change| {
            new.contains(fact) && blind.holds(fact, change, open.progress.has_unknown_outcome)
        };
        let is_read = open.progress.uses_facts
            && !open.progress.is_erased
            && blind.changes().any(|(fact, change)| holds(fact, change))
            && readings.next().is_some();
        let exact = is_read.then(|| extraction(bundle, open, None)).flatten();
        let targets: Vec<_> = match &exact {
            Some(exact) => exact.targets().collect(),
            None => blind.changes().map(|(fact, change)| (fact, None, change)).collect(),
        };
        for (fact, key, _) in targets.into_iter().filter(|(fact, _, change)| holds(fact, *change)) {
            fact_tables::start(record, view, fact, adopted(view, (decision, open), key), entry);
        }
    }
    // A call that the index lacks may be of any tool.
    for tool in bundle.tools().filter(|_| !are_all) {
        let blind = Extraction::new((bundle, tool), None, None);
        let held = blind.changes().filter(|(fact, change)| new.contains(*fact) && blind.holds(fact, *change, false));
        held.for_each(|(fact, _)| fact_tables::abandon(record, view, fact, entry));
    }
}

/// A call whose tool is not in the bundle can be any write, so it holds each of the `facts` that is newer than its decision.
fn hold_renamed<'a>(
    record: &mut FactsRecord,
    view: &FactView,
    facts: impl Iterator<Item = &'a String>,
    (decision, call): (Seq, &OutstandingRecord),
    entry: Seq,
) {
    for fact in facts.filter(|fact| view.definitions.get(*fact).is_some_and(|definition| definition.since > decision)) {
        fact_tables::untrack(record, view, fact, call.call_id());
        fact_tables::start(record, view, fact, adopted(view, (decision, call), None), entry);
    }
}

/// The table has not seen which calls overlapped with this write, so it cannot trust the write's own result.
fn adopted(view: &FactView, (decision, call): (Seq, &OutstandingRecord), key: Option<String>) -> RunningCall {
    let started = call.redeemed.as_ref().map_or(view.opened, |redeemed| redeemed.time);
    RunningCall { call: call.call_id().to_owned(), decision, started, key, change: Change::Forgets }
}

/// A call has an outcome; without `response`, it was suspended and never resumed. Returns the usage that its tool reads from the result.
pub(super) fn ended(
    state: &mut impl StateWrite,
    call: &OutstandingRecord,
    response: Option<(&Event, &ToolResponse)>,
) -> ResultUsage {
    let Some(bundle) = bundle_of(state, call) else { return ResultUsage::default() };
    let reporter = response.map_or("", |(_, body)| &body.redeemer);
    // An agent can report the outcome of a call that a gateway runs for it.
    let has_run = !call.progress.has_named_executor || call.redeemed.as_ref().is_some_and(|by| by.redeemer == reporter);
    let is_readable = has_run && call.progress.uses_facts && !call.progress.is_erased;
    let only_reads = || bundle.tool(&call.tool).is_some_and(|tool| tool.category() == Some("read"));
    let status = match response.map(|(_, body)| body.reported_status()) {
        // A write may have happened all the same, so the rows that it changes become unknown.
        Some(Completion::PresumedFailure) if only_reads() => Completion::Failure,
        Some(Completion::PresumedFailure) => Completion::NotObserved,
        Some(status) if status != Completion::Success || is_readable => status,
        _ => Completion::NotObserved,
    };
    // The agent has seen only the redacted form.
    let payload = |role: &str| response?.0.payloads.iter().find(|payload| payload.role == role);
    let output = payload(OUTPUT_REDACTED_ROLE).or(payload(OUTPUT_ROLE));
    let output = output.filter(|output| !is_stand_in(&output.content_type)).map(|output| output.bytes.as_slice());
    let extraction = extraction(&bundle, call, output.filter(|_| status == Completion::Success));
    if status != Completion::Unknown {
        release(state, call, extraction.as_ref());
    }
    if let Some(extraction) = extraction.as_ref().filter(|extraction| extraction.has_clauses()) {
        let ledger = progress(state);
        let (entry, now) = (Seq(ledger.size.0.saturating_sub(1)), ledger.time);
        let view = view_of(state, call, now);
        let template = FactRow {
            key: String::new(),
            end_user: view.end_user.clone(),
            value: None,
            is_excluded: false,
            decision: entry,
            entry,
            changed: entry,
            time: now,
            until: Time(now.0.saturating_add(FACT_LIFE_MICROS)),
        };
        let outcome = fact_tables::CallOutcome { call: call.call_id(), status, reporter, extraction, template };
        change(state, &call.tenant, &call.run_id, now, |record, _| fact_tables::end(record, &view, &outcome));
    }
    extraction.map(|extraction| extraction.usage()).unwrap_or_default()
}

/// Ends a write in the tables for which its tool has lost its clauses since it started.
fn release(state: &mut impl StateWrite, call: &OutstandingRecord, extraction: Option<&Extraction<'_>>) {
    let known = state.named(StateKey::Facts, &call.tenant, &[&call.run_id]);
    let Some(Record::Facts(known)) = known.as_deref() else { return };
    let is_orphan = |fact: &str, running: &RunningCall| {
        running.call == call.call_id()
            && running.change != Change::Adds
            && !extraction.is_some_and(|extraction| extraction.has_clause(fact, running.change))
    };
    if known.tables.iter().any(|table| table.running.iter().any(|running| is_orphan(&table.name, running))) {
        let ledger = progress(state);
        let (entry, now) = (Seq(ledger.size.0.saturating_sub(1)), ledger.time);
        change(state, &call.tenant, &call.run_id, now, |record, _| fact_tables::release(record, is_orphan, entry));
    }
}

/// Keeps the user's words. The input of a run that another run has opened is that agent's prompt, and not the user's.
pub(super) fn user_input(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &RunStep) {
    let Some(run_id) = &event.run_id else { return };
    let run = state.named(StateKey::Run, &event.tenant, &[run_id]);
    if !matches!(run.as_deref(), Some(Record::Run(run)) if run.generation == 0) {
        return;
    }
    let content = event.payloads.iter().find(|payload| payload.role == STEP_ROLE);
    let text = content.filter(|content| content.bytes.len() + ITEM_BYTES <= USER_INPUT_BYTES_MAX).and_then(|content| {
        match content.content_type.contains("json").then(|| parse(&content.bytes)) {
            Some(Ok(Value::String(text))) => Some(text),
            _ => String::from_utf8(content.bytes.clone()).ok(),
        }
    });
    let credential = event
        .actor
        .as_deref()
        .filter(|actor| *actor != body.subject)
        .and_then(|actor| actor.strip_prefix("credential:"));
    let credential = credential.filter(|name| name.len() <= NAME_BYTES_MAX).map(str::to_owned);
    // A replay can have the words without their author.
    let end_user = at.commitment(END_USER_ROLE).map_or(Some(&[][..]), |_| event.payload(END_USER_ROLE));
    let message = text.zip(end_user).map(|(text, end_user)| {
        let end_user = String::from_utf8_lossy(end_user).into_owned();
        UserMessage { entry: at.seq, time: at.time, credential, end_user, text }
    });
    change(state, &event.tenant, run_id, at.time, |record, _| {
        record.lacks_messages |= message.is_none();
        record.messages.extend(message);
        let mut bytes: usize = record.messages.iter().map(UserMessage::bytes).sum();
        while bytes > USER_INPUT_BYTES_MAX {
            bytes -= record.messages.remove(0).bytes();
            record.lacks_messages = true;
        }
    });
}

/// A run's facts end with it.
pub(super) fn run_closed(state: &mut impl StateWrite, tenant: &TenantId, run_id: &str) {
    let key = StateKey::Facts(tenant.clone(), run_id.to_owned());
    if state.get(&key).is_some() {
        derived::set(state, &key, None);
    }
}

/// Removes what came from an entry.
pub(super) fn erase(state: &mut impl StateWrite, key: &StateKey, entry: Seq) {
    let Some(mut record) = stored(state, key) else { return };
    fact_tables::remove(&mut record, next_entry(state), |source, _| source == entry);
    derived::set(state, key, Some(Record::Facts(record)));
}

/// Removes old content, which keeps its payloads from expiring, and returns whether newer content remains.
pub(super) fn expire(state: &mut impl StateWrite, key: &StateKey, now: Time) -> bool {
    let Some(known) = stored(state, key) else { return false };
    let mut record = known.clone();
    record.watched_until = record.watched_until.filter(|until| *until > now);
    let remains = record.watched_until.is_some();
    let is_old = |time: Time| time.0.saturating_add(FACT_LIFE_MICROS) <= now.0;
    fact_tables::remove(&mut record, next_entry(state), |_, time| time.map_or(!remains, is_old));
    if record != known {
        derived::set(state, key, Some(Record::Facts(record)));
    }
    remains
}

fn next_entry(state: &impl StateWrite) -> Seq {
    Seq(progress(state).size.0)
}

fn bundle_of(state: &impl StateWrite, call: &OutstandingRecord) -> Option<Arc<CompiledBundle>> {
    // A call that was decided before its tool had clauses must still forget what the run has learnt since.
    let has_facts = || state.named(StateKey::Facts, &call.tenant, &[&call.run_id]).is_some();
    (call.progress.uses_facts || has_facts()).then(|| active_bundle(state, &call.tenant, &call.environment))?
}

fn extraction<'b>(
    bundle: &'b CompiledBundle,
    call: &OutstandingRecord,
    output: Option<&'b [u8]>,
) -> Option<Extraction<'b>> {
    let inputs = call.progress.payload(REPLACEMENT_ROLE).or(call.progress.payload(INPUT_ROLE));
    Some(Extraction::new((bundle, bundle.tool(&call.tool)?), inputs, output))
}

fn view_of(state: &impl StateWrite, call: &OutstandingRecord, now: Time) -> FactView {
    let end_user = String::from_utf8_lossy(call.progress.payload(END_USER_ROLE).unwrap_or_default());
    FactView::of(state, &call.tenant, (&call.environment, &call.run_id), &end_user, now)
}

fn stored(state: &impl StateWrite, key: &StateKey) -> Option<FactsRecord> {
    match state.get(key).as_deref() {
        Some(Record::Facts(known)) => Some(known.clone()),
        _ => None,
    }
}

fn change<S: StateWrite>(
    state: &mut S,
    tenant: &TenantId,
    run_id: &str,
    now: Time,
    change: impl FnOnce(&mut FactsRecord, &S),
) {
    if !scoped::is_open(state, tenant, run_id) {
        return;
    }
    let key = StateKey::Facts(tenant.clone(), run_id.to_owned());
    let mut record = stored(state, &key).unwrap_or_default();
    change(&mut record, state);
    if record.watched_until.replace(Time(now.0.saturating_add(FACT_LIFE_MICROS))).is_none() {
        scoped::watch(state, now, key.clone());
    }
    derived::set(state, &key, Some(Record::Facts(record)));
}
