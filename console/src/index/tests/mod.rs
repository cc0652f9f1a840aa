//! Compares the index's answers with a scan of the calls that were generated.

mod benchmark;
mod history;

use std::collections::BTreeMap;
use std::path::Path;

use assent_calls::CallState;
use assent_ledger::ids::Time;
use serde_json::{Value, json};

use self::history::{Expected, History};
use super::limits::{DAY, HOUR};
use super::query::{Filter, RunFilter, Scope, Snapshot, TimelinePage};
use super::shape::{Outcome, Verdict};
use super::store::Store;
use super::writer::{Coverage, Writer};
use crate::feed::database::Result;
use crate::feed::now;

fn open(directory: &Path) -> Writer {
    Writer::open(&directory.join("index.db"), &Coverage { tenant: None, days: 30 }).unwrap()
}

fn ask<T>(store: &Store, scope: &Scope, query: impl FnOnce(&Snapshot<'_>) -> Result<T>) -> T {
    let oldest = Time((now().0 / DAY - 31) * DAY);
    store.read(|connection| query(&Snapshot::new(connection, store, scope.clone(), oldest)?)).unwrap()
}

/// Indexes `calls` calls from the last four days. Batches end anywhere, and the writer restarts often.
fn fill(directory: &Path, calls: u64) -> (Writer, History, Vec<Expected>) {
    let (mut history, start) = (History::new(6), now().0 - 4 * DAY);
    let calls: Vec<Expected> =
        (0..calls).map(|number| history.call(Time(start + number * (4 * DAY / calls)))).collect();
    let mut writer = open(directory);
    let records = std::mem::take(&mut history.records);
    let is_request = |leaf: &[u8]| leaf.ends_with(b"approval.requested\"}");
    for (number, batch) in
        records.split_inclusive(|record| is_request(&record.leaf) || record.seq.is_multiple_of(211)).enumerate()
    {
        writer.apply(batch).unwrap();
        if number.is_multiple_of(10) {
            drop(writer);
            writer = open(directory);
        }
    }
    (writer, history, calls)
}

fn is_denied(call: &Expected) -> bool {
    matches!(call.outcome, Outcome::State(CallState::Denied) | Outcome::State(CallState::Refused))
}

fn matches(call: &Expected, scope: &Scope, filter: &Filter) -> bool {
    let is = |wanted: &Option<String>, name: &String| wanted.as_ref().is_none_or(|wanted| wanted == name);
    let has =
        |text: &String| [&call.agent, &call.tool, &call.rule].iter().any(|name| name.contains(&text.to_lowercase()));
    scope.includes(call.tenant)
        && is(&filter.agent, &call.agent)
        && is(&filter.tool, &call.tool)
        && is(&filter.rule, &call.rule)
        && is(&filter.run, &call.run)
        && filter.text.as_ref().is_none_or(has)
        && filter.outcome.is_none_or(|outcome| outcome == call.outcome)
        && filter.verdict.is_none_or(|verdict| if verdict == Verdict::Deny { is_denied(call) } else { call.waited })
        && filter.from.is_none_or(|from| call.time >= from)
        && filter.until.is_none_or(|until| call.time < until)
}

/// A filter that takes some of its conditions from `like`.
fn random_filter(history: &mut History, like: &Expected) -> Filter {
    let (before, after) = (history.below(3 * DAY), history.below(30 * HOUR));
    let mut sometimes = |one_in| history.below(one_in) == 0;
    Filter {
        agent: sometimes(3).then(|| like.agent.clone()),
        tool: sometimes(3).then(|| like.tool.clone()),
        rule: sometimes(5).then(|| like.rule.clone()),
        run: sometimes(5).then(|| like.run.clone()),
        text: sometimes(6).then(|| like.rule[2..].to_uppercase()),
        outcome: sometimes(4).then_some(like.outcome),
        verdict: sometimes(5).then_some(if like.waited { Verdict::Escalate } else { Verdict::Deny }),
        from: sometimes(2).then_some(Time(like.time.0 - before)),
        until: sometimes(2).then_some(Time(like.time.0 + after)),
        environment: None,
    }
}

/// The items of every page. `page` returns a page for a cursor.
fn all_pages(items: &str, cursor: &str, page: impl Fn(Option<u64>) -> Value) -> Vec<Value> {
    let pages = std::iter::successors(Some(page(None)), |last| last[cursor].as_u64().map(|next| page(Some(next))));
    pages.flat_map(|page| page[items].as_array().unwrap().clone()).collect()
}

fn counts<'a>(calls: impl Iterator<Item = &'a &'a Expected> + Clone) -> Value {
    let (denied, waited) = (calls.clone().filter(|call| is_denied(call)), calls.clone().filter(|call| call.waited));
    json!({"calls": calls.count(), "denied": denied.count(), "would_deny": 0, "waited": waited.count()})
}

#[test]
fn lists_and_counts_equal_a_scan_for_any_filter() {
    let directory = tempfile::tempdir().unwrap();
    let (writer, mut history, calls) = fill(directory.path(), 2500);
    for round in 0..60 {
        let like = &calls[history.below(2500) as usize];
        let scope = if round % 3 == 0 { Scope::All } else { Scope::Tenant(like.tenant.to_owned()) };
        let filter = random_filter(&mut history, like);
        let expected: Vec<_> = calls.iter().rev().filter(|call| matches(call, &scope, &filter)).collect();
        let limit = expected.len() / 4 + 1;
        let found = all_pages("calls", "next", |before| {
            ask(&writer.store, &scope, |index| index.calls(&filter, before, limit))
        });
        let found: Vec<_> = found.iter().map(|call| json!([call["seq"], call["outcome"], call["waited"]])).collect();
        let wanted: Vec<_> = expected.iter().map(|call| json!([call.seq, call.outcome, call.waited])).collect();
        assert_eq!(found, wanted, "{filter:?}");

        let series = ask(&writer.store, &scope, |index| index.series(&filter));
        assert_eq!(series["totals"], counts(expected.iter()), "{filter:?}");
        for point in series["points"].as_array().unwrap() {
            let start = Time::parse(point["time"].as_str().unwrap().as_bytes()).unwrap().0;
            let step = start..start + series["step_seconds"].as_u64().unwrap() * 1_000_000;
            assert_eq!(
                point["calls"],
                expected.iter().filter(|call| step.contains(&call.time.0)).count(),
                "{filter:?}"
            );
        }
        let top = ask(&writer.store, &scope, |index| index.top(&filter, 100));
        let mut tools: BTreeMap<&str, u64> = BTreeMap::new();
        expected.iter().for_each(|call| *tools.entry(&call.tool).or_default() += 1);
        let rows = top["tools"].as_array().unwrap().iter();
        let found: BTreeMap<_, _> =
            rows.map(|row| (row["name"].as_str().unwrap(), row["calls"].as_u64().unwrap())).collect();
        assert_eq!(found, tools, "{filter:?}");
    }
}

#[test]
fn runs_timelines_and_rules_equal_a_scan() {
    let directory = tempfile::tempdir().unwrap();
    let (writer, _, calls) = fill(directory.path(), 400);
    let (store, scope) = (&writer.store, Scope::Tenant("acme".to_owned()));
    let own: Vec<_> = calls.iter().filter(|call| call.tenant == "acme").collect();
    let runs =
        all_pages("runs", "next", |before| ask(store, &scope, |index| index.runs(&RunFilter::default(), before, 4)));
    assert_eq!((runs.len(), &runs[0]["id"]), (6, &json!(own.last().unwrap().run)));
    for run in runs {
        let id = run["id"].as_str().unwrap();
        let of_run = own.iter().filter(|call| call.run == id);
        let expected = counts(of_run.clone());
        assert!(["calls", "denied", "waited"].iter().all(|name| run[name] == expected[name]), "{run} {expected}");
        let page = |page| ask(store, &scope, |index| index.timeline(id, page, 7)).unwrap();
        let forwards = all_pages("items", "later", |after| page(TimelinePage::From(after.map_or(0, |seq| seq + 1))));
        let mut backwards =
            all_pages("items", "earlier", |before| page(TimelinePage::Before(before.unwrap_or(u64::MAX))));
        backwards.sort_by_key(|item| item["seq"].as_u64());
        assert_eq!(forwards, backwards);
        let listed = forwards.iter().filter_map(|item| item["call"]["seq"].as_u64());
        assert!(listed.eq(of_run.map(|call| call.seq)));
    }
    let by_prefix = RunFilter { prefix: "run-3".to_owned(), ..RunFilter::default() };
    assert_eq!(ask(store, &scope, |index| index.runs(&by_prefix, None, 9))["runs"].as_array().unwrap().len(), 1);
    for rule in ask(store, &scope, |index| index.rules(&Filter::default()))["rules"].as_array().unwrap() {
        let fired: Vec<_> = own.iter().filter(|call| rule["name"] == call.rule).collect();
        assert_eq!(
            (&rule["calls"], &rule["last_time"]),
            (&json!(fired.len()), &json!(fired.last().unwrap().time.to_string()))
        );
    }
}

#[test]
fn pruning_deletes_whole_days_from_every_table() {
    let directory = tempfile::tempdir().unwrap();
    let (mut writer, _, calls) = fill(directory.path(), 300);
    let oldest = Time((now().0 / DAY - 1) * DAY);
    while !writer.prune(oldest).unwrap() {}
    let kept: Vec<_> = calls.iter().filter(|call| call.time >= oldest).collect();
    let series = ask(&writer.store, &Scope::All, |index| index.series(&Filter::default()));
    assert_eq!(series["totals"], counts(kept.iter()));
    while !writer.prune(Time(oldest.0 + 2 * DAY)).unwrap() {}
    for table in ["calls", "parts", "open_calls", "items", "runs", "rollups", "shapes"] {
        let count = |connection: &rusqlite::Connection| {
            Ok(connection.query_row(&format!("SELECT count(*) FROM {table}"), [], |row| row.get::<_, i64>(0))?)
        };
        assert_eq!(writer.store.read(count).unwrap(), 0, "{table}");
    }
    assert!(writer.store.catalog().tenants.values().all(|shapes| shapes.is_empty()));
}

#[test]
fn an_index_that_lacks_entries_or_has_another_schema_is_unusable() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("index.db");
    let is_unusable = |tenant: Option<&str>, days| {
        let result = Writer::open(&path, &Coverage { tenant: tenant.map(str::to_owned), days });
        result.err().is_some_and(|error| error.is_damage())
    };
    assert!(!is_unusable(None, 30) && !is_unusable(None, 7));
    assert!(is_unusable(None, 8) && is_unusable(Some("acme"), 7));
    rusqlite::Connection::open(&path).unwrap().execute_batch("PRAGMA user_version = 99").unwrap();
    assert!(is_unusable(None, 7));
}
