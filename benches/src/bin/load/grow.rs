//! What a large ledger costs: filled under load, killed and started, and measured by turns with a small one.

mod turns;

use std::path::Path;
use std::time::{Duration, Instant};

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::Cluster;
use assent_testkit::error::Result;

use crate::drive::{self, CREDENTIAL};
use crate::http;
use crate::options::Options;
use crate::pace::{self, Phase};
use crate::spread::spread;

const PHASE: Phase = Phase { clients: 64, batch: 32, rate: None };
const SMALL_ENTRIES: u64 = 10_000;
/// Nobody redeems the tokens of this load, and each expires on the record after a minute.
const TOKENS_EXPIRE: Duration = Duration::from_secs(63);

/// Fills a ledger with so many entries, and gives the table.
pub async fn run(folder: &Path, binaries: Binaries, options: &Options, entries: u64) -> Result<String> {
    let mut large = drive::cluster(&folder.join("cluster"), binaries.clone(), options).await?;
    let mut table = "| entries | decisions/s up to there | MiB of a node at most |\n|--:|--:|--:|\n".to_owned();
    for fifth in 1..=5 {
        let size = entries / 5 * fifth;
        let rate = fill(&mut large, size, options).await?;
        let memory = drive::costs(&mut large).await?.iter().map(|node| node.peak_kib / 1024).max().unwrap_or(0);
        table += &format!("| {size} | {rate:.0} | {memory} |\n");
        eprintln!("{size} entries, {rate:.0} decisions/s, {memory} MiB");
    }
    let log = std::fs::read_to_string(large.node(0)?.log()).unwrap_or_default();
    let snapshot = log.lines().rfind(|line| line.contains("snapshot created")).unwrap_or("none");
    let busy = restarts(&mut large, Some(PHASE), options).await?;
    tokio::time::sleep(TOKENS_EXPIRE).await;
    let quiet = restarts(&mut large, None, options).await?;
    let ratios = turns::beside_small(&mut large, &folder.join("small"), &binaries, options).await?;
    let size = large.leader_info().await?.size;
    large.wait_anchored(size).await?;
    large.stop_all().await?;
    Ok(format!(
        "{table}\n- ready after SIGKILL right behind full load, with a minute's tokens outstanding: {busy} s\n- when they have expired: {quiet} s\n\
         - decisions/s ÷ those of a ledger of {SMALL_ENTRIES} entries: {ratios}\n- the last snapshot under load: {snapshot}\n"
    ))
}

/// Decides until the ledger has a size; gives the decisions a second.
async fn fill(cluster: &mut Cluster, size: u64, options: &Options) -> Result<f64> {
    let mut agents = drive::agents(cluster, CREDENTIAL, PHASE, options)?;
    let (begun, mut written) = (Instant::now(), 0);
    while let Some(left) = size.checked_sub(cluster.leader_info().await?.size) {
        // Short enough not to overshoot on a quick machine.
        let time = Duration::from_millis((left / 100).clamp(50, 10_000));
        let count = pace::run(&mut agents, PHASE, time).await?;
        count.check()?;
        written += count.written;
    }
    Ok(written as f64 / begun.elapsed().as_secs_f64())
}

/// Seconds from SIGKILL to readiness, of a follower where there is one. The load comes before each round: a start may flush what the last one left.
async fn restarts(cluster: &mut Cluster, load: Option<Phase>, options: &Options) -> Result<String> {
    let mut seconds = Vec::new();
    for _ in 0..options.rounds {
        if let Some(phase) = load {
            drive::run(cluster, phase, options).await?.count.check()?;
        }
        let node = (cluster.leader().await? + 1) % options.nodes;
        let (port, begun) = (cluster.node(node)?.ports.http, Instant::now());
        cluster.kill(node)?;
        cluster.start(node)?;
        http::wait("a node that is ready", async || http::get(port, "/health/ready").await).await?;
        seconds.push(begun.elapsed().as_secs_f64());
    }
    Ok(spread(seconds))
}
