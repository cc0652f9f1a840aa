//! Invariant: a ledger whose nodes are all lost goes on from its backup with all that had been shipped, and the lost nodes, when they come back,
//! neither lead nor sign. What was anchored and is nowhere else is given up in the open: the root key signs it, and the older archive keeps it.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_chaos_tests::support::health::{self, metric};
use assent_chaos_tests::support::real_cluster::{Load, RealCluster, TENANT, allowed_call};
use assent_sdk::Deadline;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::Program;
use assent_testkit::verify::verify;

use super::anchor_outage::assert_valid;

const NODES: [usize; 3] = [0, 1, 2];

async fn create(name: &str) -> RealCluster {
    let dir = std::env::temp_dir().join(format!("assent-chaos-{name}-{}", std::process::id()));
    let mut spec = ClusterSpec::new(&dir);
    spec.origin = "assent.test/chaos".to_owned();
    spec.environment = [("ASSENT_LOG".to_owned(), "info".to_owned())].into();
    spec.forms_itself = true;
    spec.seal_seconds = 1;
    let mut cluster = Cluster::prepare(&spec, Binaries::find().unwrap()).await.unwrap();
    for node in NODES {
        cluster.edit_config(node, |text| text + "\n[backup]\ndirectory = \"../backup\"\n").unwrap();
    }
    cluster.start_all().unwrap();
    cluster.found(&spec).await.unwrap();
    RealCluster::settled(cluster, dir).await
}

/// Waits until every entry so far is in the backup.
async fn backed_up(real: &mut RealCluster) {
    let leader = real.cluster.leader().await.unwrap();
    let http = real.cluster.node(leader).unwrap().ports.http;
    tokio::time::sleep(Duration::from_secs(2)).await;
    health::wait(http, "/metrics", "assent_backup_behind_seconds 0.0\n").await;
    let copies = real.dir().join("backup");
    assert!(fs::read_dir(&copies).unwrap().next().is_some());
    assert_eq!(metric(http, "assent_fenced"), 0);
}

fn swap(real: &RealCluster, from: &str, to: &str) {
    for node in NODES {
        let folder = &real.cluster.node(node).unwrap().folder;
        fs::rename(folder.join(from), folder.join(to)).unwrap();
    }
}

async fn command(real: &RealCluster, program: Program, args: &[&str]) -> String {
    let said = real.cluster.commands().run(program, args).await.unwrap();
    println!("{said}");
    said
}

/// Restores the first node, has the root key sign, and lets the others join.
async fn restore(real: &mut RealCluster, from: &str) -> String {
    let config = "n1/assentd.toml";
    let said = command(real, Program::Assentd, &["restore", "--config", config, "--from", from]).await;
    let early = real.cluster.commands().output(Program::Assentd, &["run", "--config", config]).await.unwrap();
    assert!(early.err.contains("is not signed yet"), "{}", early.err);
    let sign = ["keys", "lineage", "--root", "keys/root.key", "--out", "restored/signed", "restored/lineage"];
    command(real, Program::Assent, &sign).await;
    command(real, Program::Assentd, &["restore", "--config", config, "--lineage", "restored/signed"]).await;
    real.cluster.start(0).unwrap();
    real.cluster.wait_node_answering(0).await.unwrap();
    let endorse = ["--config", "client.toml", "cluster", "endorse", "--root", "keys/root.key"];
    command(real, Program::Assent, &endorse).await;
    for node in [1, 2] {
        real.cluster.start(node).unwrap();
        let http = real.cluster.node(node).unwrap().ports.http;
        health::wait(http, "/health/ready", "200 OK").await;
        command(real, Program::Assent, &endorse).await;
    }
    real.cluster.take_identities().await.unwrap();
    said
}

async fn killed(real: &mut RealCluster) -> Load {
    let load = real.load(4);
    load.more(300).await;
    load.stop().await;
    load
}

/// How many entries a restored ledger has, by what the command said.
fn entries(said: &str) -> u64 {
    said.split("chaos: ").nth(1).unwrap().split(' ').next().unwrap().parse().unwrap()
}

/// Removes from the backup what came after the last seal, so that it lacks the cosignatures with which the span was anchored.
async fn cut_behind_the_seal(real: &RealCluster, sealed: u64) {
    loop {
        let said =
            command(real, Program::Assentd, &["restore", "--config", "n1/assentd.toml", "--from", "backup"]).await;
        if entries(&said) == sealed {
            return;
        }
        assert!(entries(&said) > sealed, "{said}");
        let pieces =
            names(&real.dir().join("backup")).into_iter().filter(|path| path.parent().unwrap().ends_with("log"));
        fs::remove_file(pieces.max().unwrap()).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_goes_on_from_its_backup_and_the_lost_nodes_stay_out() {
    let mut real = create("lost").await;
    let load = killed(&mut real).await;
    backed_up(&mut real).await;
    let told = load.acknowledged().values().map(|(seq, _)| seq.0 + 1).max().unwrap();
    let sealed = real.cluster.wait_anchored(told).await.unwrap();
    real.kill_at_once(&NODES);
    swap(&real, "data", "lost");

    cut_behind_the_seal(&real, sealed).await;
    let said = restore(&mut real, "backup").await;
    assert!(said.contains("the archive matches the ledger"), "{said}");
    let kept = entries(&said);
    assert!(kept >= told, "{kept} of {told} entries");
    real.assert_on_every_node(&load).await;
    let more = real.load(4);
    more.more(100).await;
    let size = more.stop().await;
    real.cluster.wait_converged(size).await.unwrap();
    real.cluster.wait_anchored(size).await.unwrap();
    assert_valid(&real, "worm").await;
    let anchored = names(&real.dir().join("worm"));

    // The lost ones come back, all of them: a majority of what was the cluster.
    real.cluster.stop_all().await.unwrap();
    swap(&real, "data", "new");
    swap(&real, "lost", "data");
    real.cluster.start_all().unwrap();
    for node in NODES {
        let http = real.cluster.node(node).unwrap().ports.http;
        println!("{}", health::wait(http, "/health/ready", "was recovered without this node").await);
    }
    let late = real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(Duration::from_secs(3))).await;
    println!("{}", late.unwrap_err());
    assert_eq!(names(&real.dir().join("worm")), anchored, "the lost nodes signed something");
    real.cluster.stop_all().await.unwrap();
    swap(&real, "data", "lost");
    swap(&real, "new", "data");
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    real.assert_on_every_node(&more).await;
}

/// Every file below a folder.
fn names(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { found.extend(names(&path)) } else { found.push(path) }
    }
    found.sort();
    found
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_goes_on_from_the_one_node_that_is_left_without_what_only_the_others_had() {
    let mut real = create("left").await;
    let load = killed(&mut real).await;
    let size = real.cluster.leader_info().await.unwrap().size;
    real.cluster.wait_converged(size).await.unwrap();
    real.cluster.kill(2).unwrap();
    let late = killed(&mut real).await;
    let told = late.acknowledged().values().map(|(seq, _)| seq.0 + 1).max().unwrap();
    real.cluster.wait_anchored(told).await.unwrap();
    real.kill_at_once(&[0, 1]);
    swap(&real, "data", "lost");
    let older = names(&real.dir().join("worm"));

    let said = restore(&mut real, "n3/lost").await;
    assert!(said.contains(&format!("those from {} on are lost", entries(&said))), "{said}");
    real.assert_on_every_node(&load).await;
    let more = killed(&mut real).await;
    let size = real.cluster.leader_info().await.unwrap().size;
    real.cluster.wait_anchored(size).await.unwrap();
    real.assert_on_every_node(&more).await;
    let report = verify(real.cluster.commands(), &["worm", "--root-key", "keys/root.pub"]).await.unwrap();
    println!("{}", report.headline);
    assert_eq!((report.verdict.as_str(), report.findings[0].kind.as_str()), ("VALID", "entries-lost"));
    let kept = names(&real.dir().join("worm"));
    assert!(older.iter().all(|object| kept.contains(object)), "the older archive is evidence");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_died_before_its_first_flush_gives_the_ledger_from_its_log() {
    let mut real = RealCluster::create("unflushed", |_| ()).await;
    let size = real.cluster.leader_info().await.unwrap().size;
    real.cluster.wait_converged(size).await.unwrap();
    let leader = real.cluster.leader().await.unwrap();
    real.kill_at_once(&[0, 1, 2]);
    swap(&real, "data", "lost");
    let from = format!("n{}/lost", leader + 1);
    let restore = ["restore", "--config", "n1/assentd.toml", "--from", &from];
    let said = command(&real, Program::Assentd, &restore).await;
    assert!(entries(&said) >= size, "{said}");
}
