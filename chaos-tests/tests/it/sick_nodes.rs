//! Invariant: a sick node names the cause and steps aside, and a fault that all nodes share stops nothing that still works.

use std::net::TcpListener;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster};
use assent_chaos_tests::support::stalled_disk::StalledDisk;
use assent_sdk::Deadline;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::{Output, Program};

const PATIENCE: Duration = Duration::from_secs(90);

pub(super) async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds().await {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

pub(super) fn http(real: &RealCluster, node: usize) -> u16 {
    real.cluster.node(node).unwrap().ports.http
}

pub(super) fn sick(real: &RealCluster, node: usize, cause: &str) -> u64 {
    health::metric(http(real, node), &format!("assent_sick{{cause=\"{cause}\"}}"))
}

/// Waits until a node's readiness is as given and its answer contains these words.
pub(super) async fn health_is(real: &RealCluster, node: usize, ready: bool, words: &str) {
    until(&format!("node {node} has ready={ready} and reports {words:?}"), async || {
        let (is_ready, answer) = health::readiness(http(real, node));
        is_ready == ready && answer.contains("reasons") && answer.contains(words)
    })
    .await;
}

pub(super) async fn leads_one_of(real: &RealCluster, nodes: &[usize]) {
    let leads = |node: &usize| health::metric(http(real, *node), "assent_raft_quorum") == 1;
    until(&format!("one of {nodes:?} leads"), async || nodes.iter().any(leads)).await;
}

async fn assent(real: &RealCluster, args: &[&str]) -> Output {
    real.cluster.commands().output(Program::Assent, &[&["--config", "client.toml"], args].concat()).await.unwrap()
}

/// Runs `assent doctor` through the sick node 0.
pub(super) async fn doctor_names(real: &RealCluster, words: &str) {
    let output = assent(real, &["--endpoint", &real.cluster.node(0).unwrap().endpoint(), "doctor"]).await;
    assert!(output.code == Some(1) && output.out.contains(words), "{output:?}");
}

async fn node_0_is_refused_as_successor(real: &RealCluster) {
    let (client, id) = (real.cluster.client().unwrap(), real.cluster.node(0).unwrap().id.to_string());
    until("a transfer to the sick node is refused", async || {
        let error = client.transfer_leader(id.clone(), Deadline::after(CALL_MAX)).await.unwrap_err();
        error.to_string().contains("cannot lead")
    })
    .await;
}

fn often_sealed(spec: &mut ClusterSpec) {
    (spec.seal_seconds, spec.patience) = (1, PATIENCE);
}

/// A cluster that node 0 leads, with a disk that can hang below this part of its data directory.
async fn with_disk(name: &str, below: &str) -> (RealCluster, StalledDisk) {
    let mut real = RealCluster::create(name, |spec| {
        often_sealed(spec);
        spec.snapshot_entries = Some(100);
    })
    .await;
    let disk = StalledDisk::under(&real.cluster.node(0).unwrap().data_dir.join(below));
    real.cluster.stop_all().await.unwrap();
    let mut spec = ClusterSpec::new(real.dir());
    spec.environment = disk.environment().map(|(name, value)| (name.to_owned(), value.into_string().unwrap())).into();
    spec.patience = PATIENCE;
    real.cluster = Cluster::open(spec, Binaries::find().unwrap()).unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    real.make_leader(0).await;
    health_is(&real, 0, true, "").await;
    (real, disk)
}

async fn hangs_and_recovers(name: &str, below: &str, target: &str) {
    let (mut real, disk) = with_disk(name, below).await;
    let load = real.load(1);
    load.more(5).await;
    disk.stall();
    health_is(&real, 0, false, target).await;
    leads_one_of(&real, &[1, 2]).await;
    assert_eq!([0, 1, 2].map(|node| sick(&real, node, "disk_stalled")), [1, 0, 0]);
    doctor_names(&real, "disk_stalled").await;
    load.more(5).await;
    let size = load.stop().await;
    until("the others anchor", async || health::metric(http(&real, 1), "assent_anchored_size") >= size).await;

    disk.heal();
    health_is(&real, 0, true, "").await;
    assert_eq!(sick(&real, 0, "disk_stalled"), 0);
    real.cluster.wait_converged(size).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_raft_log_hangs_steps_aside_and_recovers() {
    hangs_and_recovers("log-hangs", "raft", "the Raft log").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_database_hangs_steps_aside_and_recovers() {
    hangs_and_recovers("db-hangs", "db", "the database").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_sound_nodes_seal_while_the_leaders_promise_hangs() {
    let (real, disk) = with_disk("promise-hangs", "node").await;
    disk.stall();
    let load = real.load(1);
    load.more(5).await;
    let size = load.stop().await;
    until("the span is co-signed", async || health::metric(http(&real, 1), "assent_cosigned_size") >= size).await;
    assert!(!real.log_of(0).contains("this node is sick"), "sealing waited for the handover");
    health_is(&real, 0, false, "promise file").await;
    leads_one_of(&real, &[1, 2]).await;
    node_0_is_refused_as_successor(&real).await;
}

/// Changes two bytes in the first block of the oldest table of entries.
fn rot(database: &Path) {
    let tables = std::fs::read_dir(database).unwrap().map(|entry| entry.unwrap().path());
    let tables = tables.filter(|path| path.extension().is_some_and(|extension| extension == "sst"));
    let has_entries = |path: &PathBuf| std::fs::read(path).unwrap().windows(14).any(|text| text == b"assent/entry/1");
    let table = tables.filter(has_entries).min().unwrap();
    let bytes = std::fs::read(&table).unwrap();
    let file = std::fs::OpenOptions::new().write(true).open(table).unwrap();
    file.write_all_at(&[!bytes[200], !bytes[201]], 200).unwrap();
}

/// A cluster whose oldest tables are in snapshots and whose entries are all anchored.
async fn with_tables(name: &str) -> RealCluster {
    let mut real = RealCluster::create(name, |spec| {
        often_sealed(spec);
        (spec.snapshot_entries, spec.keep_entries) = (Some(100), Some(0));
    })
    .await;
    let load = real.load(1);
    load.more(130).await;
    let size = load.stop().await;
    real.cluster.wait_anchored(size).await.unwrap();
    until("there are snapshots", async || (0..3).all(|node| real.log_of(node).contains("snapshot created"))).await;
    real
}

/// Restarts a node with a corrupt table, so that no cache hides it.
async fn restart_rotten(real: &mut RealCluster, node: usize) {
    real.cluster.stop(node).await.unwrap();
    rot(&real.database(node));
    real.cluster.start(node).unwrap();
    real.cluster.wait_node_answering(node).await.unwrap();
}

async fn read_entries(real: &RealCluster, node: usize) {
    let endpoint = real.cluster.node(node).unwrap().endpoint();
    let (client, id) = (real.cluster.client().unwrap(), real.cluster.node(node).unwrap().id.to_string());
    until("a read meets the corruption", async || {
        // The command line reads from the leader.
        let _ = client.transfer_leader(id.clone(), Deadline::after(CALL_MAX)).await;
        assent(real, &["--endpoint", &endpoint, "--deadline", "3", "entries"]).await;
        sick(real, node, "data_corrupt") == 1
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_sends_a_corrupt_table_steps_aside_until_it_is_replaced() {
    let mut real = with_tables("rotten-snapshot").await;
    real.make_leader(0).await;
    rot(&real.database(0));
    real.cluster.kill(2).unwrap();
    real.cluster.wipe(2).unwrap();
    real.cluster.rejoin_as_learner(2).await.unwrap();
    health_is(&real, 0, false, "data_corrupt").await;
    leads_one_of(&real, &[1]).await;
    until("the new node has a snapshot", async || real.log_of(2).contains("snapshot installed")).await;
    real.cluster.make_all_voters().await.unwrap();

    real.cluster.kill(0).unwrap();
    real.cluster.start(0).unwrap();
    real.cluster.wait_ready().await.unwrap();
    health_is(&real, 0, false, "replace the node").await;
    assert_eq!([0, 1, 2].map(|node| sick(&real, node, "data_corrupt")), [1, 0, 0]);
    doctor_names(&real, "checksum mismatch").await;
    leads_one_of(&real, &[1, 2]).await;
    node_0_is_refused_as_successor(&real).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_would_back_up_a_corrupt_table_steps_aside() {
    let mut real = with_tables("rotten-backup").await;
    real.cluster.edit_config(0, |text| text + "\n[backup]\ndirectory = \"../backup\"\n").unwrap();
    restart_rotten(&mut real, 0).await;
    // Not `make_leader`: the node may hand over again before anybody sees it lead.
    let (client, id) = (real.cluster.client().unwrap(), real.cluster.node(0).unwrap().id.to_string());
    until("the backup meets the corruption", async || {
        let _ = client.transfer_leader(id.clone(), Deadline::after(CALL_MAX)).await;
        sick(&real, 0, "data_corrupt") == 1
    })
    .await;
    health_is(&real, 0, false, "data_corrupt").await;
    leads_one_of(&real, &[1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_all_read_corrupt_tables_keep_one_leader_and_keep_serving() {
    let mut real = with_tables("all-rotten").await;
    for node in 0..3 {
        restart_rotten(&mut real, node).await;
        read_entries(&real, node).await;
    }
    for node in 0..3 {
        health_is(&real, node, true, "no healthy node can lead").await;
    }
    let handovers = || (0..3).map(|node| real.log_of(node).matches("sick and is transferring").count()).sum::<usize>();
    let (before, load) = (handovers(), real.load(1));
    // Longer than the pause between two handovers.
    tokio::time::sleep(Duration::from_secs(6)).await;
    load.more(5).await;
    load.stop().await;
    assert_eq!(handovers(), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_its_followers_cannot_dial_steps_aside_and_recovers() {
    let real = RealCluster::create("undialable", |_| ()).await;
    real.make_leader(0).await;
    let node = real.cluster.node(0).unwrap();
    let identity = format!("{}/identity.json", node.name);
    let move_to = async |address: &str| {
        let moved = assent(&real, &["cluster", "add-learner", &identity, "--client-address", address]).await;
        assert_eq!(moved.code, Some(0), "{moved:?}");
    };
    // It accepts no connection, like a firewall that drops packets.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    move_to(&silent.local_addr().unwrap().to_string()).await;
    health_is(&real, 0, false, "cannot dial it").await;
    leads_one_of(&real, &[1, 2]).await;
    assert_eq!([0, 1, 2].map(|node| sick(&real, node, "unreachable")), [1, 0, 0]);
    doctor_names(&real, "is unreachable at").await;
    node_0_is_refused_as_successor(&real).await;

    move_to(&node.endpoint()).await;
    for node in 0..3 {
        health_is(&real, node, true, "").await;
    }
    assert_eq!(sick(&real, 0, "unreachable"), 0);
    let [free, total] = ["free", "total"].map(|of| health::metric(http(&real, 0), &format!("assent_disk_{of}_bytes")));
    assert!(0 < free && free <= total);
}

/// Kills node 2, empties its data directory, and changes the name of its storage key file.
fn lose_with_key(real: &mut RealCluster, from: &str, to: &str) {
    real.cluster.kill(2).unwrap();
    real.cluster.wipe(2).unwrap();
    let other = real.keys_dir().join("other.key");
    std::fs::copy(real.keys_dir().join("storage.key"), &other).unwrap();
    std::fs::write(other, "07".repeat(32)).unwrap();
    real.cluster.edit_config(2, |text| text.replace(from, to)).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_another_storage_key_cannot_join() {
    let mut spec =
        ClusterSpec::new(std::env::temp_dir().join(format!("assent-chaos-other-key-{}", std::process::id())));
    spec.forms_itself = true;
    let mut real =
        RealCluster::settled(Cluster::create(spec.clone(), Binaries::find().unwrap()).await.unwrap(), spec.dir).await;
    lose_with_key(&mut real, "storage.key", "other.key");
    real.cluster.start(2).unwrap();
    health_is(&real, 2, false, "keys.storage must be the same").await;
    let info = real.cluster.info(2).await.unwrap();
    assert!(info.members.is_empty() && info.size == 0, "{info:?}");

    lose_with_key(&mut real, "other.key", "storage.key");
    real.cluster.start(2).unwrap();
    health_is(&real, 2, true, "").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_cannot_add_a_node_with_another_storage_key() {
    let mut real = RealCluster::create("other-key-added", |_| ()).await;
    lose_with_key(&mut real, "storage.key", "other.key");
    let refused = real.cluster.rejoin_as_learner(2).await.unwrap_err().to_string();
    assert!(refused.contains("keys.storage must be the same"), "{refused}");

    // A node that is down cannot be asked. It refuses the leader's messages when it starts, and gets no vote.
    real.cluster.kill(2).unwrap();
    let identity = format!("{}/identity.json", real.cluster.node(2).unwrap().name);
    assert_eq!(assent(&real, &["cluster", "add-learner", &identity]).await.code, Some(0));
    real.cluster.start(2).unwrap();
    health_is(&real, 2, false, "keys.storage must be the same").await;
    let refused = real.cluster.make_all_voters().await.unwrap_err().to_string();
    assert!(refused.contains("keys.storage must be the same"), "{refused}");
    assert_eq!(real.cluster.info(2).await.unwrap().size, 0);
}
