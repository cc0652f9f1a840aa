//! Times the pages' queries on an index whose entries span the whole retention, while calls keep arriving. See docs/performance.md.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use assent_calls::CallState;
use assent_ledger::ids::Time;

use super::history::History;
use super::{ask, open};
use crate::feed::database::Result;
use crate::feed::{SECOND, now};
use crate::index::limits::{DAY, HOUR, MINUTE};
use crate::index::query::{Filter, RunFilter, Scope, Snapshot, TimelinePage};
use crate::index::shape::{Outcome, Verdict};
use crate::index::store::Store;
use crate::index::writer::Writer;

const AGENTS: u64 = 200;
const CALLS_PER_MINUTE: u64 = 10_000;
const REPEATS: usize = 9;

#[test]
#[ignore = "a benchmark"]
fn index_queries() {
    let entries = std::env::var("ASSENT_BENCH_ENTRIES").map_or(1_000_000, |text| text.parse().unwrap());
    let directory = tempfile::tempdir().unwrap();
    let (mut writer, mut history) = (open(directory.path()), History::new(AGENTS));
    let (started, end) = (Instant::now(), now().0);
    // Half of the entries are spread over 30 days. The other half arrived at full rate, just now.
    let (half, burst) = (entries / 2, entries / 2 * MINUTE / (3 * CALLS_PER_MINUTE));
    while history.next_seq < entries {
        let age = match history.next_seq.checked_sub(half) {
            None => burst + 30 * DAY / half * (half - history.next_seq),
            Some(later) => burst / half * half.saturating_sub(later),
        };
        history.call(Time(end - age));
        if history.records.len() >= 4096 || history.next_seq >= entries {
            writer.apply(&std::mem::take(&mut history.records)).unwrap();
        }
    }
    let (store, is_done) = (writer.store.clone(), AtomicBool::new(false));
    let shapes: usize = store.catalog().tenants.values().map(|shapes| shapes.len()).sum();
    let megabytes = directory.path().join("index.db").metadata().unwrap().len() / 1_000_000;
    println!("\nIndexed {entries} entries in {:.0?}: {shapes} shapes, {megabytes} MB\n", started.elapsed());
    println!("| Query | Filter | Median ms | Slowest ms |\n|---|---|--:|--:|");
    std::thread::scope(|threads| {
        let arrivals = threads.spawn(|| keep_writing(&mut writer, &mut history, &is_done));
        let slowest = threads.spawn(|| measure_all(&store, Time(end - burst / 2))).join();
        is_done.store(true, Ordering::Relaxed);
        println!(
            "\nSlowest query: {:.0?}, with {} calls a minute arriving",
            slowest.unwrap(),
            arrivals.join().unwrap()
        );
    });
}

/// Returns the achieved calls per minute.
fn keep_writing(writer: &mut Writer, history: &mut History, is_done: &AtomicBool) -> u64 {
    let (start, mut calls) = (now().0, 0);
    while !is_done.load(Ordering::Relaxed) {
        std::thread::sleep(Duration::from_millis(200));
        let time = now();
        while calls < (time.0 - start) * CALLS_PER_MINUTE / MINUTE {
            history.call(time);
            calls += 1;
        }
        writer.apply(&std::mem::take(&mut history.records)).unwrap();
    }
    calls * MINUTE / (now().0 - start)
}

fn filters(in_burst: Time) -> Vec<(&'static str, Filter)> {
    let (text, all) = (|text: &str| Some(text.to_owned()), Filter::default);
    let last = |span: u64| Filter { from: Some(Time((now().0 - span) / MINUTE * MINUTE)), ..all() };
    let agent = |number: u64| Some(format!("spiffe://fleet/agent-{number}"));
    vec![
        ("1 hour", last(HOUR)),
        ("24 hours", last(DAY)),
        ("7 days", last(7 * DAY)),
        ("30 days", all()),
        ("period to the microsecond", Filter { from: Some(Time(in_burst.0 - DAY)), until: Some(in_burst), ..all() }),
        ("common agent", Filter { agent: agent(1), ..all() }),
        ("rare agent", Filter { agent: agent(AGENTS - 3), ..all() }),
        ("common agent and tool, never together", Filter { agent: agent(1), tool: text("tool.2"), ..all() }),
        (
            "agent, rule and outcome",
            Filter { agent: agent(7), rule: text("ask-7"), outcome: Some(Outcome::State(CallState::Refused)), ..all() },
        ),
        ("rare outcome", Filter { outcome: Some(Outcome::State(CallState::Refused)), ..all() }),
        (
            "denials until last week",
            Filter { verdict: Some(Verdict::Deny), until: Some(Time(now().0 - 7 * DAY - SECOND)), ..all() },
        ),
        ("text", Filter { text: text("AGENT-19"), ..all() }),
        ("absent text", Filter { text: text("nothing"), ..all() }),
        (
            "longest run, rare outcome",
            Filter { run: text("endless"), outcome: Some(Outcome::State(CallState::Unknown)), ..all() },
        ),
    ]
}

fn measure_all(store: &Store, in_burst: Time) -> Duration {
    let (mut slowest, acme) = (Duration::ZERO, Scope::Tenant("acme".to_owned()));
    let mut measure = |query: &str, filter: &str, scope: &Scope, run: &dyn Fn(&Snapshot<'_>) -> Result<String>| {
        let timed = |_| {
            let started = Instant::now();
            ask(store, scope, run);
            started.elapsed()
        };
        let mut times: Vec<Duration> = (0..REPEATS).map(timed).collect();
        times.sort();
        let [median, worst] = [times[REPEATS / 2], times[REPEATS - 1]];
        println!("| {query} | {filter} | {:.1} | {:.1} |", median.as_secs_f64() * 1e3, worst.as_secs_f64() * 1e3);
        slowest = slowest.max(worst);
    };
    let cases = filters(in_burst).into_iter().map(|(name, filter)| (name, acme.clone(), filter));
    let others = [("30 days, all tenants", Scope::All), ("30 days, quiet tenant", Scope::Tenant("other".to_owned()))];
    for (name, scope, filter) in cases.chain(others.map(|(name, scope)| (name, scope, Filter::default()))) {
        measure("calls", name, &scope, &|index| Ok(index.calls(&filter, None, 50)?.to_string()));
        measure("series", name, &scope, &|index| Ok(index.series(&filter)?.to_string()));
        measure("top", name, &scope, &|index| Ok(index.top(&filter, 8)?.to_string()));
    }
    measure("rules", "30 days", &acme, &|index| Ok(index.rules(&Filter::default())?.to_string()));
    for (name, mode, prefix) in [("none", None, ""), ("mode", Some("quarantined"), ""), ("prefix", None, "run-1")] {
        let filter = RunFilter { agent: None, mode: mode.map(str::to_owned), prefix: prefix.to_owned() };
        measure("runs", name, &acme, &|index| Ok(index.runs(&filter, None, 50)?.to_string()));
    }
    let latest = TimelinePage::Before(u64::MAX);
    measure("timeline", "longest run", &acme, &|index| {
        Ok(index.timeline("endless", latest, 200)?.unwrap().to_string())
    });
    slowest
}
