//! `replay --run`: the calls of one run at the governed boundary, each with its recorded result and the result of deciding it again.
//!
//! All entries from the start are replayed, because a run's decisions depend on state that other runs changed.

use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::dare::Json;
use assent_kernel::replay::{Boundary, Finding, Recorded, Served, replay_from};
use assent_ledger::ids::{Seq, TenantId};

use super::causes::{Cause, Causes};
use super::entries::Entries;
use super::payloads::Payloads;
use super::start::Start;
use super::{ReplayError, ReplayOutput, Task, exit_code, finding_line, table};
use crate::terminal::{counted, counted_as, printable};

/// What the record has of a run in one tenant.
struct Run {
    boundary: Boundary,
    causes: Causes,
    entries: BTreeSet<Seq>,
}

/// Replays the record and reports on the run `id`.
pub fn replay_run(
    task: &Task,
    id: &str,
    verified: &str,
    (entries, Start { state, coverage, .. }): (Entries<'_>, Start),
    payloads: &Payloads,
) -> Result<ReplayOutput, ReplayError> {
    let (mut runs, mut findings) = (BTreeMap::<TenantId, Run>::new(), Vec::new());
    let mut collect = |recorded: &Recorded| {
        let entry = &recorded.entry;
        if entry.run_id.as_deref() == Some(id) {
            let new = || Run {
                boundary: Boundary::new(entry.tenant.clone(), id.to_owned()),
                causes: Causes::default(),
                entries: BTreeSet::new(),
            };
            let run = runs.entry(entry.tenant.clone()).or_insert_with(new);
            run.entries.insert(entry.seq);
            run.causes.add(recorded);
            run.boundary.add(recorded, None, payloads);
        }
    };
    let entries = entries.inspect(|read| read.iter().for_each(&mut collect));
    let summary = replay_from(state, entries, payloads, |finding| findings.push(finding))?;
    if runs.is_empty() && coverage.skipped > 0 {
        let reason = format!("the run {id:?} precedes the oldest usable base\n{}", coverage.text().trim_end());
        return Err(ReplayError::Malformed { path: task.dir.clone(), reason });
    }
    let (tenant, run) = only(task, id, runs)?;
    findings.retain(|finding| run.entries.contains(&finding.seq));

    let count = |n: usize| u64::try_from(n).unwrap_or(u64::MAX);
    let contradictions = count(findings.iter().filter(|finding| finding.what.contradicts()).count());
    let not_replayable = count(findings.len()) - contradictions + coverage.skipped;
    let (entries, decisions) = (count(run.entries.len()), count(run.boundary.calls().count()));
    let calls = count(run.causes.calls());
    let outside = summary.contradictions.saturating_sub(contradictions);
    let mut text = calls_of(&run, &findings, task.json);
    text.extend(findings.iter().map(|finding| finding_line(task, finding)));
    if task.json {
        let number = |n: u64| Json::int(Some(n));
        let end = Json::object([
            ("verified", Json::text(Some(verified))),
            ("tenant", Json::text(Some(tenant.as_str()))),
            ("run_id", Json::text(Some(id))),
            ("entries", number(entries)),
            ("decisions", number(decisions)),
            ("calls", number(calls)),
            ("contradictions", number(contradictions)),
            ("not_replayable", number(not_replayable)),
            ("contradictions_outside", number(outside)),
            ("start", coverage.json()),
        ]);
        text += &(end.to_text() + "\n");
    } else {
        text += &coverage.text();
        let word = if contradictions == 0 { "REPLAYED" } else { "CONTRADICTED" };
        text += &format!(
            "{word}: run {} of tenant {tenant}, {}, including {} on {}; {}, {not_replayable} not replayable\n",
            printable(id),
            counted(entries, "entry"),
            counted(decisions, "decision"),
            counted(calls, "call"),
            counted(contradictions, "contradiction")
        );
        if outside > 0 {
            let outside = counted_as(outside, "contradiction is", "contradictions are");
            text += &format!("{outside} outside this run; replay without --run to see them\n");
        }
        text += &format!("{verified}\n");
    }
    Ok(ReplayOutput { text, code: exit_code(contradictions, not_replayable) })
}

/// The error for a selection that matches nothing.
pub fn not_found(task: &Task, what: &str) -> ReplayError {
    let reason = format!(
        "{what}; check --run and --tenant, and that the run's entries were sealed before this copy was made and have not expired"
    );
    ReplayError::Malformed { path: task.dir.clone(), reason }
}

fn only(task: &Task, id: &str, mut runs: BTreeMap<TenantId, Run>) -> Result<(TenantId, Run), ReplayError> {
    if runs.len() > 1 {
        let tenants: Vec<&str> = runs.keys().map(TenantId::as_str).collect();
        let reason = format!("the tenants {} each have a run {id:?}; select one with --tenant", tenants.join(", "));
        return Err(ReplayError::Malformed { path: task.dir.clone(), reason });
    }
    runs.pop_first().ok_or_else(|| not_found(task, &format!("no entry belongs to the run {id:?}")))
}

/// One row or JSON line per decision.
fn calls_of(run: &Run, findings: &[Finding], json: bool) -> String {
    let found: BTreeMap<Seq, &str> = findings.iter().map(|finding| (finding.seq, finding.what.name())).collect();
    let rows = run.boundary.calls().map(|(seq, tool, served)| {
        let (cause, replayed) = (run.causes.of(seq), found.get(&seq).copied().unwrap_or("SAME"));
        (seq, printable(tool), cause, result(served, cause), replayed)
    });
    if json {
        let lines = rows.map(|(seq, tool, cause, result, replayed)| {
            let members = [
                ("seq", seq.to_string()),
                ("tool", tool),
                ("cause", cause.name().to_owned()),
                ("call_seq", cause.first().unwrap_or(seq).to_string()),
                ("result", result),
                ("replay", replayed.to_owned()),
            ];
            Json::object(members.map(|(name, text)| (name, Json::Text(text)))).to_text() + "\n"
        });
        return lines.collect();
    }
    let rows = rows.map(|(seq, tool, cause, result, replayed)| {
        let cause = match cause {
            Cause::Call => "call".to_owned(),
            Cause::Repeat(first) => format!("repeat of {first}"),
            Cause::Vote(first) => format!("vote on {first}"),
        };
        [seq.to_string(), tool, cause, result, replayed.to_owned()]
    });
    let header = ["SEQ", "TOOL", "CAUSE", "RECORDED", "REPLAY"].map(str::to_owned);
    table::lines(&std::iter::once(header).chain(rows).collect::<Vec<_>>()) + "\n"
}

fn result(served: &Served, cause: Cause) -> String {
    match served {
        Served::Response(response) => {
            format!("ran: {}, {}", response.status.name(), counted(response.output.len(), "byte"))
        }
        Served::NotAllowed { verdict, codes } => {
            format!("{verdict}: {}", codes.iter().map(|code| code.name()).collect::<Vec<_>>().join(","))
        }
        Served::NoOutcome if matches!(cause, Cause::Vote(_)) => "approved".to_owned(),
        Served::NoOutcome => "allowed, no outcome".to_owned(),
        Served::NotReplayable => "ran: result erased or not provided".to_owned(),
    }
}
