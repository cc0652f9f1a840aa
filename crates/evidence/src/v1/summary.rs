//! The first section of the page: what it covers, how complete it is, and one row per call.

use std::collections::BTreeMap;

use assent_calls::Validity;

use super::decisions::Decisions;
use super::events::{caller, is_unenforced, verdict};
use super::html::{Facts, count, exact_time, time, value};
use super::payloads::Payloads;
use super::{lifecycle, totals};
use crate::Page;
use crate::loss::{self, Loss};
use crate::record::{Record, kind};
use crate::scope::{Completeness, Scope, Selector, Subject};

/// With more calls than this, the summary gives only totals.
pub const ROWS_MAX: usize = 40;

pub fn html(
    selector: &Selector,
    scope: &Scope<'_>,
    decisions: &Decisions<'_>,
    (page, payloads): (&Page, &Payloads<'_>),
    losses: &[Loss],
) -> String {
    let calls = decisions.calls(&scope.timeline);
    let (automated, others): (Vec<&Record>, Vec<&Record>) =
        scope.timeline.iter().copied().partition(|record| decisions.states.is_some() && record.is_automated());
    let is_event = |record: &&&Record| decisions.states.is_some() && record.kind == kind::APPLICATION_EVENT;
    let events = scope.timeline.iter().filter(is_event).count();
    let tracked: Vec<_> = calls.iter().filter_map(|call| decisions.call(call)).collect();
    let mut facts = Facts::default();
    facts
        .add("Period", period(selector))
        .add("Entries", entries(&scope.timeline))
        .add("Tool calls", call_totals(&calls, decisions))
        .add("Approvers&#39; votes", votes(&others, decisions.is_v1))
        .add("Automated reviewers&#39; votes", votes(&automated, false))
        .add("Votes that became void", discarded(decisions))
        .add("Application events", if events == 0 { String::new() } else { events.to_string() })
        .add("Missing content", missing(page));
    format!(
        "<h2>Summary</h2>\n{}{}{}{}{}",
        facts.html(),
        loss::html(losses).unwrap_or_else(|| completeness(selector, scope)),
        table(&calls, &scope.timeline, decisions, payloads),
        totals::amounts(&tracked, payloads),
        totals::approvers(&tracked),
    )
}

fn period(selector: &Selector) -> String {
    match (selector.since.map(exact_time), selector.until.map(exact_time)) {
        (Some(since), Some(until)) => format!("From {since} until just before {until}"),
        (Some(since), None) => format!("From {since}"),
        (None, Some(until)) => format!("Before {until}"),
        (None, None) if selector.subject == Subject::Period => "From the creation of the tenant".to_owned(),
        (None, None) => String::new(),
    }
}

fn entries(timeline: &[&Record]) -> String {
    match timeline {
        [] => "None".to_owned(),
        [only] => format!("1, recorded at {}", time(only.time)),
        [first, .., last] => format!("{}, recorded from {} to {}", timeline.len(), time(first.time), time(last.time)),
    }
}

fn decision(record: &Record, decisions: &Decisions<'_>) -> String {
    let unenforced = if is_unenforced(record) { " (policy not enforced)" } else { "" };
    let class = decisions.call(record).and_then(lifecycle::voted_class);
    format!("{}{unenforced}", class.unwrap_or(verdict(record, "effective")))
}

fn call_totals(calls: &[&Record], decisions: &Decisions<'_>) -> String {
    let mut totals = BTreeMap::<String, usize>::new();
    for call in calls {
        *totals.entry(decision(call, decisions)).or_default() += 1;
    }
    let totals: Vec<String> = totals.iter().map(|(decision, number)| format!("{number} {decision}")).collect();
    if calls.is_empty() {
        "None on this page".to_owned()
    } else {
        format!("{} on this page: {}", calls.len(), totals.join(", "))
    }
}

fn votes(timeline: &[&Record], omits_questions: bool) -> String {
    let is_vote =
        |r: &&&Record| r.kind == "dare.hitl.decision" && !(omits_questions && r.text("action") == "request_more_info");
    let votes = || timeline.iter().filter(is_vote);
    match (votes().count(), votes().filter(|vote| !vote.flag("counted")).count()) {
        (0, _) => String::new(),
        (all, 0) => all.to_string(),
        (all, void) => format!("{all}, of which <strong>{void} did not count</strong>"),
    }
}

fn discarded(decisions: &Decisions<'_>) -> String {
    let void = decisions.discarded.values().filter(|(validity, _)| *validity == Validity::Void).count();
    match (void, decisions.discarded.len() - void) {
        (0, 0) => String::new(),
        (_, 0) => format!("<strong>{void}</strong>, marked below"),
        (_, uncertain) => format!("<strong>{void} certainly and {uncertain} possibly</strong>, marked below"),
    }
}

fn missing(page: &Page) -> String {
    let parts = [(page.withheld, "withheld by the preparer"), (page.erased, "erased from the ledger")];
    let parts = parts.iter().filter(|(number, _)| *number > 0);
    let parts: Vec<String> = parts.map(|(number, why)| format!("{} {why}", count(*number, "item", "items"))).collect();
    if parts.is_empty() { "None".to_owned() } else { format!("<strong>{}</strong>, marked below", parts.join(", ")) }
}

fn completeness(selector: &Selector, scope: &Scope<'_>) -> String {
    let bound = |record: &Record| format!("entry {}, at {}", record.seq, exact_time(record.time));
    let start = scope
        .before
        .map_or("its very first entry".to_owned(), |r| format!("its last one before the period ({})", bound(r)));
    let (class, text) = match scope.completeness {
        Completeness::Complete => (
            "good",
            format!(
                "<strong>Complete for this period.</strong> The tenant&#39;s entries are numbered without a gap from {start} to its \
                 first one after the period ({}).",
                scope.after.map(bound).unwrap_or_default()
            ),
        ),
        Completeness::Through { seq, time } => (
            "people",
            format!(
                "<strong>Complete only up to entry {seq}, at {}.</strong> The tenant&#39;s entries are numbered without a gap from \
                 {start} to that entry. Later entries may exist and are not shown.",
                exact_time(time)
            ),
        ),
        Completeness::Unproven => (
            "people",
            format!(
                "<strong>Completeness is not proven.</strong> The ledger may contain other entries about this {} that the preparer \
                 left out. To rule that out, request evidence for the tenant&#39;s whole period.",
                if matches!(selector.subject, Subject::Run(_)) { "run" } else { "decision" }
            ),
        ),
    };
    format!("<p class=\"box {class}\">{text}</p>\n")
}

/// The last accepted event after each decision or approval request, by its id.
fn outcomes<'a>(timeline: &[&'a Record]) -> BTreeMap<&'a str, &'static str> {
    let mut outcomes = BTreeMap::new();
    for record in timeline {
        let accepted = record.text("verdict") == "allow";
        let (id, outcome) = match (record.kind.as_str(), record.text("status")) {
            ("dare.tool.request", _) if accepted => ("decision_id", "cleared to run; no result on this page"),
            ("dare.tool.response", "success") if accepted => ("decision_id", "reported as successful"),
            ("dare.tool.response", "failure") if accepted => ("decision_id", "reported as failed"),
            ("dare.tool.response", _) if accepted => ("decision_id", "result unknown"),
            ("dare.hitl.decision", "denied") if record.flag("counted") => ("approval", "refused by an approver"),
            ("assent.approval.expired", _) => ("approval", "approval request expired"),
            ("assent.approval.void", _) => ("approval", "approval request became void"),
            ("assent.token.expired", _) => {
                outcomes.extend(record.expired_decisions().map(|id| (id, "permission expired unused")));
                continue;
            }
            _ => continue,
        };
        outcomes.insert(record.text(id), outcome);
    }
    outcomes
}

fn table(calls: &[&Record], timeline: &[&Record], decisions: &Decisions<'_>, payloads: &Payloads<'_>) -> String {
    if calls.is_empty() || calls.len() > ROWS_MAX {
        return String::new();
    }
    let outcomes = outcomes(timeline);
    let row = |call: &&Record| {
        let tracked = decisions.call(call);
        let (seq, requested_at) = tracked.map_or((call.seq, call.time), |call| (call.id, call.requested_at));
        let outcome = match tracked {
            Some(tracked) => lifecycle::afterwards(tracked),
            None => outcomes.get(&*call.event_id).or_else(|| outcomes.get(call.effect_text("approval"))).copied(),
        };
        let other =
            call.effect("replacement_tool").filter(|_| tracked.is_some() && call.text("effective") == "compute");
        let other = other.and_then(|tool| tool.as_str()).map(|tool| format!(" &rarr; {}", value(tool)));
        let (amounts, approvers) = tracked.map(|call| totals::of_call(call, payloads)).unwrap_or_default();
        let nothing = if call.text("effective") == "deny" { "&ndash;" } else { "nothing on this page" };
        format!(
            "<tr><td><a href=\"#entry-{seq}\">{seq}</a></td><td>{}</td><td>{}<br>{}{amounts}</td><td><strong>{}</strong>{approvers}</td><td>{}</td></tr>\n",
            time(requested_at),
            caller(call),
            value(call.text("tool")) + &other.unwrap_or_default(),
            decision(call, decisions),
            outcome.unwrap_or(nothing),
        )
    };
    format!(
        "<table>\n<thead><tr><th>Entry</th><th>Time</th><th>Agent and tool</th><th>Decision</th><th>Afterwards</th></tr></thead>\n{}</table>\n",
        calls.iter().map(row).collect::<String>()
    )
}
