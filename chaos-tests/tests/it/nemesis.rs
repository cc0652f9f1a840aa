//! Invariant: under any combination of partitions, pauses, kills, hanging disks, clock jumps and membership changes, the ledger agrees with
//! what its clients were told, and the cluster recovers once the faults end.
//!
//! A seed fixes the schedule of faults, not the interleaving. `checker` lists the properties.

mod checker;
mod clients;
mod doctored;
mod evidence;
mod faults;
mod history;
mod neighbour;
mod network;
mod schedule;
mod testbed;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use assent_chaos_tests::support::dice::{repeat, seeds};
use assent_chaos_tests::support::health::metric;
use assent_testkit::cluster::NodeHandle;
use futures::FutureExt;

use clients::{Clients, Workload};
use history::{Operation, Recorder};
use neighbour::Neighbour;
use schedule::Schedule;
use testbed::Testbed;

/// Deadline for anything that a healthy cluster must do; generous, because a slow machine is not a failure.
const PATIENCE: Duration = Duration::from_secs(120);

/// Counts of faults and operations, by kind.
type Totals = BTreeMap<String, u64>;

#[test]
fn random_faults_break_no_promise() {
    let seeds = seeds(3);
    let queue = Mutex::new(seeds.iter().copied());
    let next = || queue.lock().unwrap().next();
    let work = || std::iter::from_fn(next).map(|seed| (seed, run(seed))).collect::<Vec<_>>();
    // A run mostly waits for timeouts, so there is one more of them than cores.
    let jobs = std::thread::available_parallelism().map_or(1, usize::from) + 1;
    let results: Vec<_> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    let (mut totals, mut failed) = (Totals::new(), Vec::new());
    for (seed, result) in results {
        match result {
            Some(counts) => counts.into_iter().for_each(|(name, count)| *totals.entry(name).or_default() += count),
            None => failed.push(repeat("nemesis", seed)),
        }
    }
    println!("{} of {} seeds passed; their totals:", seeds.len() - failed.len(), seeds.len());
    totals.iter().for_each(|(name, count)| println!("{count:>8}  {name}"));
    assert!(failed.is_empty(), "failed seeds are reported above\n{}", failed.join("\n"));
}

/// Runs one seed. A failure is printed, and its directory is kept.
fn run(seed: u64) -> Option<Totals> {
    let schedule = Schedule::of(seed);
    let home = tempfile::Builder::new().prefix(&format!("assent-nemesis-{seed}-")).tempdir().unwrap();
    let (recorder, started) = (Arc::new(Recorder::new()), Instant::now());
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let result = runtime.block_on(AssertUnwindSafe(execute(&schedule, home.path(), &recorder)).catch_unwind());
    runtime.shutdown_timeout(Duration::from_secs(10));
    let history = recorder.history();
    let (mut totals, problems) = result.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        (Totals::new(), vec![format!("the run stopped: {}", text.unwrap_or("a panic"))])
    });
    if problems.is_empty() {
        let (calls, faults, seconds) = (history.calls.len(), history.faults.len(), started.elapsed().as_secs());
        println!("seed {seed}: {} nodes, {faults} faults, {calls} calls, {seconds} s", schedule.nodes);
        totals.extend(history.totals());
        return Some(totals);
    }
    let home = home.keep();
    let mut report = format!("seed {seed} FAILED\n{schedule}{history}problems of seed {seed}:\n");
    problems.iter().for_each(|problem| writeln!(report, "  {problem}").unwrap());
    writeln!(report, "logs, data and this report are in {}\n{}", home.display(), repeat("nemesis", seed)).unwrap();
    println!("{report}");
    std::fs::write(home.join("report.txt"), report).unwrap();
    None
}

/// Injects the faults under load, heals them, and returns the neighbour's counts and the violations.
async fn execute(schedule: &Schedule, home: &Path, recorder: &Arc<Recorder>) -> (Totals, Vec<String>) {
    let mut testbed = Testbed::start(schedule, home).await;
    let clients = Clients::new(testbed.channels.clone(), recorder.clone());
    let workload = Workload::start(clients.clone(), schedule.seed);
    let neighbour = Neighbour::start(testbed.channels.clone(), testbed.operator(), schedule.seed);
    let recovered = faults::run(&mut testbed, schedule, &clients, recorder).await;
    if recovered {
        // On a slow machine the schedule can end before every kind of race has happened.
        eventually(PATIENCE, async || Operation::RACED.iter().all(|raced| recorder.history().races(*raced) > 0)).await;
    }
    if recovered && schedule.prunes() {
        let floor = |node: &NodeHandle| metric(node.ports.http, "assent_history_floor");
        let floors = || testbed.cluster.nodes().iter().map(floor).collect::<BTreeSet<_>>();
        assert!(eventually(PATIENCE, async || floors().len() > 2).await, "the floors do not differ: {:?}", floors());
        println!("seed {}: floors {:?}", schedule.seed, floors());
    }
    workload.stop().await;
    let (totals, mut problems) = if recovered { neighbour.finish().await } else { Default::default() };
    let history = recorder.history();
    let evidence = evidence::collect(testbed, &history).await;
    problems.extend(checker::check(&history, &evidence).iter().map(ToString::to_string));
    (totals, problems)
}

/// Polls until the condition is true; false if the time runs out first.
async fn eventually(limit: Duration, mut condition: impl AsyncFnMut() -> bool) -> bool {
    let deadline = Instant::now() + limit;
    while !condition().await {
        if Instant::now() >= deadline {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    true
}
