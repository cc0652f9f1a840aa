//! Assent beside other systems: the same clients and payloads, by turns, in several rounds.
//!
//! Each system starts empty for its turn and is gone afterwards, so that none works in another's time. Only with `--lone` and
//! `--governed` do all run throughout. A ratio is of one round.

mod etcd;
mod events;
mod governed;
mod lone;
mod postgres;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::error::{HarnessError, Result};

use crate::drive;
use crate::drive::Stranger;
use crate::options::{Options, Peer};
use crate::pace::{self, Count, Phase, Writer};
use crate::spread::spread;
use etcd::Etcd;
use postgres::Postgres;

/// Requests a second in the open loop, unless `--rate` says otherwise.
const RATE: u32 = 2_000;
const SINGLE: Phase = Phase { clients: 64, batch: 1, rate: None };
const LONE: Phase = Phase { clients: 1, ..SINGLE };
const BATCHED: Phase = Phase { batch: 32, ..SINGLE };
/// What a node's figure for requests that it refuses at once is called, and the figure for writes that it bounds.
const REFUSED: [(Phase, &str, &str); 2] = [(LONE, "refused, p50 ms", "p50 ms"), (SINGLE, "refusals/s", "writes/s")];
/// The same for a node without replicas, as PostgreSQL has none: it shows what replicating costs, and sharing the cores.
const ONE_NODE: [(Phase, &str, &str); 3] = [
    (LONE, "one node, p50 ms", "p50 ms"),
    (SINGLE, "one node, writes/s", "writes/s"),
    (BATCHED, "one node, writes/s", "writes/s"),
];
/// The figure for application events, and the peers' figure beside which it stands.
const EVENTS: (Phase, &str, &str) = (BATCHED, "application events/s", "writes/s");

/// What one turn came to, by the name of the figure.
type Figures = BTreeMap<String, f64>;

/// Runs all rounds and gives the tables.
pub async fn run(folder: &Path, binaries: Binaries, options: &Options) -> Result<String> {
    if options.governed {
        return governed::run(folder, binaries, options).await;
    }
    let keys = Cluster::prepare(&ClusterSpec::new(folder.join("certificates")), binaries.clone()).await?.keys_dir();
    let mut ours = Vec::new();
    let mut theirs: Vec<(&Peer, Vec<Figures>)> = options.beside.iter().map(|peer| (peer, Vec::new())).collect();
    for round in 1..=options.rounds {
        eprintln!("round {round} of {}", options.rounds);
        let figures = if options.lone {
            lone::round(&folder.join("turn"), &binaries, &keys, options).await?
        } else {
            whole_round(&folder.join("turn"), &binaries, &keys, options).await?
        };
        let systems = std::iter::once(&mut ours).chain(theirs.iter_mut().map(|(_, rounds)| rounds));
        systems.zip(figures).for_each(|(rounds, figures)| rounds.push(figures));
    }
    Ok(tables(&ours, &theirs))
}

/// Gives Assent's figures, then those of each peer.
async fn whole_round(folder: &Path, binaries: &Binaries, keys: &Path, options: &Options) -> Result<Vec<Figures>> {
    let mut ours = assent(folder, binaries, options).await?;
    ours.extend(one_node(folder, binaries, options).await?);
    let cluster = drive::cluster(folder, binaries.clone(), options).await?;
    ours.insert(name(EVENTS.0, EVENTS.1), events::run(&cluster, EVENTS.0, options).await?.rate());
    drive::remove(cluster).await?;
    let mut all = vec![ours];
    for peer in &options.beside {
        all.push(turn(peer, folder, keys, options).await.map_err(|e| e.during(peer.name()))?);
    }
    Ok(all)
}

/// The phases with one write to a request.
fn unbatched(options: &Options) -> [Phase; 3] {
    [LONE, Phase { rate: Some(options.rate.unwrap_or(RATE)), ..SINGLE }, SINGLE]
}

async fn turn(peer: &Peer, folder: &Path, keys: &Path, options: &Options) -> Result<Figures> {
    std::fs::create_dir(folder).map_err(|e| HarnessError::at(folder, e))?;
    let figures = match peer {
        Peer::Build(programs) => assent(&folder.join("cluster"), &Binaries::in_folder(programs)?, options).await?,
        Peer::Etcd => {
            let etcd = Etcd::start(folder, keys).await?;
            measure(async |_| etcd.connect().await, options).await?
        }
        Peer::Postgres => {
            let postgres = Postgres::start(folder, keys).await?;
            let figures = measure(async |batch| postgres.connect(batch).await, options).await;
            postgres.stop().await.and(figures)?
        }
    };
    std::fs::remove_dir_all(folder).map_err(|e| HarnessError::at(folder, e))?;
    Ok(figures)
}

async fn measure<W: Writer>(connect: impl AsyncFn(usize) -> Result<W>, options: &Options) -> Result<Figures> {
    let mut figures = Figures::new();
    for phase in unbatched(options).into_iter().chain([BATCHED]) {
        let mut writers = Vec::new();
        for _ in 0..phase.clients {
            writers.push(connect(phase.batch).await?);
        }
        pace::run(&mut writers, phase, options.warm_up()).await?;
        note(&mut figures, phase, &pace::run(&mut writers, phase, options.measured()).await?)?;
    }
    Ok(figures)
}

async fn assent(folder: &Path, binaries: &Binaries, options: &Options) -> Result<Figures> {
    let mut figures = Figures::new();
    let mut cluster = drive::cluster(folder, binaries.clone(), options).await?;
    for phase in unbatched(options) {
        note(&mut figures, phase, &drive::run(&mut cluster, phase, options).await?.count)?;
    }
    for (phase, what, _) in REFUSED {
        let agents = drive::agents(&cluster, drive::CREDENTIAL, phase, options)?;
        let mut strangers = agents.into_iter().map(Stranger::instead_of).collect::<Result<_>>()?;
        pace::run(&mut strangers, phase, options.warm_up()).await?;
        let count = pace::run(&mut strangers, phase, options.measured()).await?;
        count.check()?;
        figures.insert(name(phase, what), main_figure(phase, &count).1);
    }
    drive::remove(cluster).await?;

    // Bytes count until the nodes have anchored everything and stopped: a write that is put off is no saving.
    let mut cluster = drive::cluster(folder, binaries.clone(), options).await?;
    let before = assent_platform::bytes_written(folder);
    let measured = drive::run(&mut cluster, BATCHED, options).await?;
    cluster.wait_anchored(measured.size).await?;
    cluster.stop_all().await?;
    let written = assent_platform::bytes_written(folder).zip(before).map(|(after, before)| after - before);
    drive::remove(cluster).await?;
    note(&mut figures, BATCHED, &measured.count)?;
    let serial = measured.nodes.iter().find(|node| node.leads).and_then(|leader| leader.serial);
    let costs = [
        ("bytes to disk, all nodes", written.map(|bytes| bytes as f64 / measured.size as f64)),
        ("CPU µs, leader", Some(measured.micros(true))),
        ("CPU µs, follower", Some(measured.micros(false))),
        ("CPU µs, serial part", serial.map(|seconds| measured.each(seconds))),
    ];
    figures.extend(costs.into_iter().filter_map(|(what, cost)| Some((name(BATCHED, what), cost?))));
    Ok(figures)
}

async fn one_node(folder: &Path, binaries: &Binaries, options: &Options) -> Result<Figures> {
    let mut figures = Figures::new();
    let mut cluster = drive::cluster_of(1, folder, binaries.clone(), options).await?;
    for (phase, what, _) in ONE_NODE {
        let count = drive::run(&mut cluster, phase, options).await?.count;
        count.check()?;
        figures.insert(name(phase, what), main_figure(phase, &count).1);
    }
    drive::remove(cluster).await?;
    Ok(figures)
}

fn main_figure(phase: Phase, count: &Count) -> (&'static str, f64) {
    match phase {
        Phase { clients: 1, .. } | Phase { rate: Some(_), .. } => ("p50 ms", count.millis(500)),
        _ => ("writes/s", count.rate()),
    }
}

fn note(figures: &mut Figures, phase: Phase, count: &Count) -> Result<()> {
    let (what, figure) = main_figure(phase, count);
    figures.extend([(name(phase, what), figure), (name(phase, "p99 ms"), count.millis(990))]);
    count.check()
}

fn name(phase: Phase, what: &str) -> String {
    match phase.rate {
        Some(rate) => format!("open loop, {rate}/s: {what}"),
        None => format!("{} × {}: {what}", phase.clients, phase.batch),
    }
}

fn tables(ours: &[Figures], theirs: &[(&Peer, Vec<Figures>)]) -> String {
    let row = |first: &str, cell: &dyn Fn(&Peer, &[Figures]) -> String| {
        let cells: Vec<String> = theirs.iter().map(|(peer, rounds)| cell(peer, rounds)).collect();
        format!("| {first} | {} |\n", cells.join(" | "))
    };
    let ratios = |label: &str, our: &str, their: &str| {
        if !ours.iter().any(|round| round.contains_key(our)) {
            return String::new();
        }
        row(label, &|_, rounds| spread(ours.iter().zip(rounds).filter_map(|(a, b)| Some(a.get(our)? / b.get(their)?))))
    };
    let mut plain = row("clients × writes a request | Assent", &|peer, _| peer.name().to_owned());
    plain += &row("--- | --:", &|_, _| "--:".to_owned());
    let mut divided = row("Assent", &|peer, _| format!("÷ {}", peer.name())) + &row("---", &|_, _| "--:".to_owned());
    for name in ours.iter().take(1).flat_map(Figures::keys) {
        let figures = |rounds: &[Figures]| spread(rounds.iter().filter_map(|round| round.get(name).copied()));
        plain += &row(&format!("{name} | {}", figures(ours)), &|_, rounds| figures(rounds));
        divided += &ratios(name, name, name);
    }
    divided += &ratios("64 × 32 ÷ their 64 × 1: writes/s", &name(BATCHED, "writes/s"), &name(SINGLE, "writes/s"));
    for (phase, bound, written) in REFUSED.into_iter().chain(ONE_NODE).chain([EVENTS]) {
        let (bound, label) = (name(phase, bound), format!(" ÷ their {written}"));
        divided += &ratios(&(bound.clone() + &label), &bound, &name(phase, written));
    }
    format!(
        "Medians of {} rounds, with the least and the greatest. Costs are of one decision.\n\n{plain}\n{divided}",
        ours.len()
    )
}

/// Tells the payloads of all clients apart.
fn next_number() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

fn failed(error: impl std::fmt::Display) -> HarnessError {
    HarnessError::new(error.to_string())
}
