//! Invariant: an archive that cannot be reached holds up neither a running ledger nor its seals; what was sealed meanwhile is anchored in
//! order when it is back. Only a cluster that was started cold waits for it, and goes on by itself.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health::{metric, readiness};
use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_sdk::v1::ClusterInfoResponse;
use assent_testkit::cluster::ClusterSpec;
use assent_testkit::forge;
use assent_testkit::verify::verify;

/// Longest time that anything is waited for.
const PATIENCE: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(100);

/// A seal every two seconds, also while nothing happens, and time to catch up on a busy machine.
pub fn often_sealed(spec: &mut ClusterSpec) {
    spec.seal_seconds = 2;
    spec.interval_max_seconds = 4;
    spec.patience = 2 * PATIENCE;
}

/// Waits until every node's health port gives the answer that is wanted.
pub async fn on_every_node(real: &mut RealCluster, wanted: impl Fn(u16) -> Result<(), String>) {
    let deadline = Instant::now() + PATIENCE;
    for node in real.cluster.running() {
        let port = real.cluster.node(node).unwrap().ports.http;
        real.cluster.wait_node_answering(node).await.unwrap();
        while let Err(seen) = wanted(port) {
            assert!(Instant::now() < deadline, "node {node} says {seen}");
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Waits until the leader says what is wanted.
pub async fn until(real: &mut RealCluster, wanted: impl Fn(&ClusterInfoResponse) -> bool) -> ClusterInfoResponse {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let info = real.cluster.leader_info().await.unwrap();
        if wanted(&info) {
            return info;
        }
        assert!(Instant::now() < deadline, "the leader says {info:?}");
        tokio::time::sleep(PAUSE).await;
    }
}

fn ready(port: u16) -> Result<(), String> {
    let (ready, body) = readiness(port);
    if ready { Ok(()) } else { Err(body) }
}

/// What the offline verifier says of an archive to which nobody is writing just now; gives its size.
pub async fn assert_valid(real: &RealCluster, worm: &str) -> u64 {
    let report = verify(real.cluster.commands(), &[worm, "--root-key", "keys/root.pub"]).await.unwrap();
    println!("assent-verify {worm}: {}", report.headline);
    assert_eq!(report.verdict, "VALID", "{:?}", report.findings);
    report.coverage.size.parse().unwrap()
}

/// Waits until a size is anchored and kills all nodes at once, so that no later span is half written.
pub async fn anchored_and_killed(real: &mut RealCluster, size: u64) {
    real.cluster.wait_anchored(size).await.unwrap();
    real.kill_at_once(&[0, 1, 2]);
}

/// The archive's folder, out of reach: a file lies in its place, as an error of the storage would.
struct Away {
    worm: PathBuf,
    kept: PathBuf,
}

impl Away {
    fn take(worm: &Path) -> Self {
        let away = Away { worm: worm.to_owned(), kept: worm.with_extension("away") };
        std::fs::rename(&away.worm, &away.kept).unwrap();
        std::fs::write(&away.worm, "not mounted").unwrap();
        away
    }

    fn bring_back(self) {
        std::fs::remove_file(&self.worm).unwrap();
        std::fs::rename(&self.kept, &self.worm).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cold_start_needs_the_archive_and_goes_on_by_itself() {
    let mut real = RealCluster::create("cold", often_sealed).await;
    let load = real.load(4);
    load.more(100).await;
    real.kill_at_once(&[0, 1, 2]);
    real.cluster.start_all().unwrap();
    on_every_node(&mut real, ready).await;
    load.more(100).await;
    let size = load.stop().await;
    real.cluster.wait_anchored(size).await.unwrap();

    real.cluster.stop_all().await.unwrap();
    let away = Away::take(&real.cluster.worm_dir());
    real.cluster.start_all().unwrap();
    let load = real.load(4);
    on_every_node(&mut real, |port| {
        let (ready, body) = readiness(port);
        (!ready && body.contains("cannot be compared with its archive")).then_some(()).ok_or(body)
    })
    .await;
    println!("{}", readiness(real.cluster.node(0).unwrap().ports.http).1);
    assert_eq!(load.acknowledged().len(), 0);
    away.bring_back();
    load.more(50).await;
    on_every_node(&mut real, ready).await;
    let size = load.stop().await;
    real.cluster.wait_anchored(size).await.unwrap();

    // An empty folder where the storage should be mounted is no archive that is merely behind.
    real.cluster.stop_all().await.unwrap();
    let (worm, kept) = (real.cluster.worm_dir(), real.cluster.worm_dir().with_extension("away"));
    std::fs::rename(&worm, &kept).unwrap();
    real.cluster.start_all().unwrap();
    on_every_node(&mut real, |port| {
        let (ready, body) = readiness(port);
        // The reason, not the warning: only the comparison names the override.
        (!ready && body.contains("lacks span") && body.contains("or continue without")).then_some(()).ok_or(body)
    })
    .await;
    println!("{}", readiness(real.cluster.node(0).unwrap().ports.http).1);
    std::fs::remove_dir_all(&worm).unwrap();
    std::fs::rename(&kept, &worm).unwrap();
    on_every_node(&mut real, ready).await;
    anchored_and_killed(&mut real, size + 1).await;
    assert_valid(&real, "worm").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_ledger_is_sealed_without_the_archive_and_anchored_later() {
    let mut real = RealCluster::create("outage", often_sealed).await;
    let load = real.load(4);
    load.more(50).await;
    until(&mut real, |info| info.last_anchored_size > 0).await;
    let away = Away::take(&real.cluster.worm_dir());
    let before = real.cluster.leader_info().await.unwrap();
    let mut cosigned = before.last_cosigned_size;
    for _ in 0..4 {
        load.more(20).await;
        cosigned = until(&mut real, |info| info.last_cosigned_size > cosigned).await.last_cosigned_size;
    }
    // Neither a restarted node nor a new leader waits for the archive.
    let next = (real.cluster.leader().await.unwrap() + 1) % 3;
    real.cluster.stop(next).await.unwrap();
    real.cluster.start(next).unwrap();
    on_every_node(&mut real, ready).await;
    real.make_leader(next).await;
    load.more(50).await;
    let info = until(&mut real, |info| info.last_cosigned_size > cosigned && !info.archive_trouble.is_empty()).await;
    let http = real.cluster.node(next).unwrap().ports.http;
    println!("backlog {} entries; {}", metric(http, "assent_anchor_backlog"), readiness(http).1);
    assert!(info.last_anchored_size < cosigned && metric(http, "assent_anchor_backlog") > 0);

    away.bring_back();
    let size = load.stop().await;
    anchored_and_killed(&mut real, size).await;
    assert!(assert_valid(&real, "worm").await >= size);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_another_archive_says_so_and_does_not_write_to_it() {
    let mut real = RealCluster::create("apart", often_sealed).await;
    let apart = (real.cluster.leader().await.unwrap() + 1) % 3;
    real.cluster.stop(apart).await.unwrap();
    real.cluster.edit_config(apart, |text| text.replace("../worm", "../elsewhere")).unwrap();
    real.cluster.start(apart).unwrap();
    let load = real.load(2);
    load.more(50).await;
    let size = real.cluster.leader_info().await.unwrap().size;
    real.cluster.wait_anchored(size).await.unwrap();
    let http = real.cluster.node(apart).unwrap().ports.http;
    let deadline = Instant::now() + PATIENCE;
    while metric(http, "assent_archive_trouble") == 0 {
        assert!(Instant::now() < deadline, "{}", readiness(http).1);
        tokio::time::sleep(PAUSE).await;
    }
    let (is_ready, body) = readiness(http);
    println!("{body}");
    assert!(is_ready && body.contains("lacks span"), "{body}");

    real.make_leader(apart).await;
    let cosigned = real.cluster.leader_info().await.unwrap().last_cosigned_size;
    load.more(50).await;
    until(&mut real, |info| info.last_cosigned_size > cosigned).await;
    assert!(forge::spans(&real.dir().join("elsewhere")).map_or(true, |spans| spans.is_empty()));
    real.make_leader((apart + 1) % 3).await;
    let size = load.stop().await;
    anchored_and_killed(&mut real, size).await;
    assert!(assert_valid(&real, "worm").await >= size);
}
