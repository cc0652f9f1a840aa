//! Many tenants on one ledger: what their number costs, and what a noisy one does to a quiet one.

mod noise;
mod population;

use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use assent_kernel::limits::TOKEN_MICROS;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::Cluster;
use assent_testkit::error::{HarnessError, Result};
use clap::ValueEnum;

use crate::drive;
use crate::options::Options;
use crate::pace::{self, Count, Phase};
use crate::spread::spread;
pub use noise::Noise;
use population::{Caller, Tenant};

/// The number of tenants that the larger number is compared with.
const FEW: usize = 10;
const LOAD: Phase = Phase { clients: 64, batch: 1, rate: None };
/// An open loop, so that a stall counts for every call that was due during it. The clients suffice for a latency of two seconds.
const QUIET: Phase = Phase { clients: 100, batch: 1, rate: Some(50) };

/// Runs both measurements and returns their tables.
pub async fn run(folder: &Path, binaries: Binaries, options: &Options, tenants: usize) -> Result<String> {
    let mut tables = String::new();
    if options.noise.is_empty() {
        tables = scale(folder, &binaries, options, tenants).await? + "\n";
        eprint!("{tables}");
    }
    Ok(tables + &neighbours(folder, &binaries, options).await?)
}

/// A cluster that purges erased data every 15 seconds.
async fn start(folder: &Path, binaries: &Binaries, options: &Options) -> Result<Cluster> {
    let mut cluster = drive::cluster(folder, binaries.clone(), options).await?;
    for node in 0..options.nodes {
        cluster.edit_config(node, |text| text + "\n[erasure]\nwithin_minutes = 1\n")?;
    }
    restart(&mut cluster).await?;
    Ok(cluster)
}

async fn restart(cluster: &mut Cluster) -> Result<()> {
    cluster.stop_all().await?;
    cluster.start_all()?;
    cluster.wait_ready().await
}

/// Waits until the ledger has not grown for two seconds.
async fn wait_idle(cluster: &mut Cluster) -> Result<()> {
    let mut earlier = None;
    for _ in 0..300 {
        let leader = cluster.leader().await?;
        let size = cluster.info(leader).await?.size;
        if earlier.replace(size) == Some(size) {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    Err(HarnessError::new("the ledger keeps growing without load"))
}

/// A cluster with few tenants and one with many take turns, before and after a restart.
async fn scale(folder: &Path, binaries: &Binaries, options: &Options, many: usize) -> Result<String> {
    let mut ledgers = Vec::new();
    for (name, count) in [("few", FEW), ("many", many)] {
        let cluster = start(&folder.join(name), binaries, options).await?;
        let tenants = population::create_many(&cluster, count).await?;
        ledgers.push((cluster, tenants));
    }
    let mut table = format!(
        "| nodes | CPU µs per call, {FEW} tenants | {many} tenants | ratio | peak MiB of a node, {many} tenants |\n\
         |---|--:|--:|--:|--:|\n"
    );
    for (stage, is_restarted) in [("as set up", false), ("restarted", true)] {
        let (mut micros, mut peak_mib) = ([Vec::new(), Vec::new()], 0);
        if is_restarted {
            let expired = tokio::time::Instant::now() + Duration::from_micros(TOKEN_MICROS);
            for (cluster, _) in &mut ledgers {
                restart(cluster).await?;
            }
            // Otherwise only the ledger that restarts slowly would record the first stage's expired tokens while it is measured.
            tokio::time::sleep_until(expired).await;
            for (cluster, _) in &mut ledgers {
                wait_idle(cluster).await?;
            }
        }
        for _ in 0..options.rounds {
            for ((cluster, tenants), micros) in ledgers.iter_mut().zip(&mut micros) {
                let cost = cost_per_call(cluster, tenants, options).await?;
                micros.push(cost.0);
                peak_mib = cost.1;
            }
        }
        let [few, many] = micros;
        let ratio = spread(many.iter().zip(&few).map(|(many, few)| many / few));
        let _ = writeln!(table, "| {stage} | {} | {} | {ratio} | {peak_mib} |", spread(few), spread(many));
    }
    for (cluster, _) in ledgers {
        drive::remove(cluster).await?;
    }
    Ok(table)
}

/// The CPU time of all nodes per call in microseconds, and the highest peak memory in MiB. The tenants call in rotation.
async fn cost_per_call(cluster: &mut Cluster, tenants: &[Tenant], options: &Options) -> Result<(f64, u64)> {
    let share = |client: usize| tenants.iter().skip(client % tenants.len()).step_by(LOAD.clients);
    let mut callers = (0..LOAD.clients).map(|client| Caller::new(cluster, share(client))).collect::<Result<_>>()?;
    pace::run(&mut callers, LOAD, options.warm_up()).await?;
    let cpu = |nodes: &[drive::NodeCost]| nodes.iter().map(|node| node.cpu).sum::<Duration>();
    let before = cpu(&drive::costs(cluster).await?);
    let count = pace::run(&mut callers, LOAD, options.measured()).await?;
    count.check()?;
    let nodes = drive::costs(cluster).await?;
    let micros = cpu(&nodes).saturating_sub(before).as_secs_f64() * 1e6 / count.written as f64;
    Ok((micros, nodes.iter().map(|node| node.peak_kib / 1024).max().unwrap_or(0)))
}

/// A noisy tenant on one build, with the figures of each round.
struct Case {
    noise: Noise,
    has_quota: bool,
    build: &'static str,
    binaries: Binaries,
    rounds: Vec<[f64; 5]>,
    failed: u64,
}

impl Case {
    /// Each round has a new ledger, so that none pays for the compactions and expiries of another.
    async fn measure(&mut self, folder: &Path, options: &Options) -> Result<()> {
        let cluster = start(folder, &self.binaries, options).await?;
        let quiet = Tenant::create(&cluster.client()?, "quiet").await?;
        let alone = measure_quiet(&cluster, &quiet, options.warm_up(), options.measured()).await?;
        let noisy = self.noise.prepare(&cluster, self.has_quota).await?;
        let beside = measure_quiet(&cluster, &quiet, options.warm_up(), self.noise.duration(options));
        let (beside, rate) = tokio::try_join!(beside, self.noise.run(&cluster, &noisy, options))?;
        self.failed += alone.failed + alone.not_allowed + beside.failed + beside.not_allowed;
        let (alone, p99) = (alone.millis(990), beside.millis(990));
        self.rounds.push([rate, beside.millis(500), p99, alone, p99 / alone]);
        drive::remove(cluster).await
    }

    fn row(&self) -> String {
        let column = |n: usize| spread(self.rounds.iter().filter_map(|figures| figures.get(n).copied()));
        let (figures, quota) = ([0, 1, 2, 3, 4].map(column).join(" | "), if self.has_quota { "yes" } else { "none" });
        format!("| {}{} | {quota} | {figures} | {} |\n", self.noise.name(), self.build, self.failed)
    }
}

async fn neighbours(folder: &Path, binaries: &Binaries, options: &Options) -> Result<String> {
    let case = |noise, has_quota| Case {
        noise,
        has_quota,
        build: "",
        binaries: binaries.clone(),
        rounds: Vec::new(),
        failed: 0,
    };
    let limited = Noise::value_variants().iter().map(|noise| case(*noise, true));
    let mut cases: Vec<_> = limited.chain(options.unlimited.iter().map(|noise| case(*noise, false))).collect();
    if let Some(baseline) = &options.baseline {
        let binaries = Binaries::in_folder(&baseline.canonicalize().map_err(|e| HarnessError::at(baseline, e))?)?;
        cases.push(Case { build: ", baseline build", binaries, ..case(Noise::Flood, false) });
    }
    cases.retain(|case| options.noise.is_empty() || options.noise.contains(&case.noise));
    // Interleaved, because the speed of a shared host drifts.
    for round in 1..=options.rounds {
        for case in &mut cases {
            case.measure(&folder.join("neighbours"), options).await?;
            eprint!("after round {round}: {}", case.row());
        }
    }
    let head = "| noisy tenant | its quota | its operations/s | quiet tenant's p50 ms | p99 ms | p99 ms alone | ratio | failed |\n\
                |---|---|--:|--:|--:|--:|--:|--:|\n";
    Ok(cases.iter().fold(head.to_owned(), |table, case| table + &case.row()))
}

/// The quiet tenant has a runtime of its own, so that its latency does not include waiting for the noisy tenant's tasks.
async fn measure_quiet(cluster: &Cluster, tenant: &Tenant, warm_up: Duration, measured: Duration) -> Result<Count> {
    let failed = |error: &dyn std::fmt::Display| HarnessError::new(format!("the quiet tenant's runtime: {error}"));
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.map_err(|error| failed(&error))?;
    let callers = {
        let _context = runtime.enter();
        (0..QUIET.clients).map(|_| Caller::new(cluster, [tenant])).collect::<Result<Vec<_>>>()
    };
    let measurement = runtime.spawn(async move {
        let mut callers = callers?;
        pace::run(&mut callers, QUIET, warm_up).await?;
        pace::run(&mut callers, QUIET, measured).await
    });
    let count = measurement.await;
    runtime.shutdown_background();
    count.map_err(|error| failed(&error))?
}
