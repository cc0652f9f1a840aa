//! Invariant: a new node behind a slow link that breaks off again and again catches up while the others go on making snapshots, and no
//! node needs more file handles or memory for it than it is given.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::bad_link::BadLink;
use assent_chaos_tests::support::real_cluster::RealCluster;

/// Bytes that one connection to the new node carries before it breaks, for each decision that was there before.
const BYTES_PER_DECISION: usize = 350;
/// File handles that a node may have.
const HANDLES_MAX: usize = 400;
/// Memory that a node may need, in KiB.
const MEMORY_KIB_MAX: u64 = 512 << 10;
/// Longest time in which the new node has what there was when it came.
const PATIENCE: Duration = Duration::from_secs(120);

/// Decisions before the new node comes; `chaos-tests/slow-node.sh` asks for more.
fn decisions() -> usize {
    std::env::var("ASSENT_SLOW_NODE_DECISIONS").map_or(300, |count| count.parse().unwrap())
}

/// File handles that a process has, and the most memory that it ever had, in KiB.
fn use_of(pid: u32) -> (usize, u64) {
    let handles = std::fs::read_dir(format!("/proc/{pid}/fd")).unwrap().count();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    (handles, peak.trim().trim_end_matches(" kB").parse().unwrap())
}

/// The newest snapshot of a node, by name.
fn newest_snapshot(data_dir: &Path) -> String {
    let folders = std::fs::read_dir(data_dir.join("snapshots")).unwrap();
    let names = folders.map(|folder| folder.unwrap().file_name().into_string().unwrap());
    names.filter(|name| name.ends_with(".snapshot")).max().unwrap_or_default()
}

fn cap_handles(pid: u32) {
    let (pid, handles) = (pid.to_string(), format!("--nofile={HANDLES_MAX}:{HANDLES_MAX}"));
    assert!(Command::new("prlimit").args(["--pid", &pid, &handles]).status().unwrap().success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_catches_up_over_a_bad_link_while_snapshots_are_made() {
    let mut real = RealCluster::create("slow-node", |spec| {
        spec.snapshot_entries = Some(100);
        spec.keep_entries = Some(50);
        spec.patience = PATIENCE;
    })
    .await;
    for node in 0..3 {
        cap_handles(real.cluster.pid(node).unwrap().unwrap());
    }
    let load = real.load(6);
    for _ in 0..decisions().div_ceil(50) {
        load.more(50).await;
    }
    real.kill_at_once(&[2]);
    real.cluster.wipe(2).unwrap();
    // A new connection takes about a second. Whoever gets less in that time than the ledger grows by never catches up.
    let link = BadLink::to(real.cluster.node(2).unwrap().ports.peer, decisions() * BYTES_PER_DECISION).await;
    let advertise = format!("\n[advertise]\npeer = \"127.0.0.1:{}\"\n", link.port);
    real.cluster.edit_config(2, |text| text + &advertise).unwrap();
    std::fs::write(real.cluster.node(2).unwrap().log(), "").unwrap();
    let there = real.cluster.leader_info().await.unwrap().size;
    let leader = real.cluster.leader().await.unwrap();
    let leaders_data = real.cluster.node(leader).unwrap().data_dir.clone();
    let first = newest_snapshot(&leaders_data);
    real.cluster.rejoin_as_learner(2).await.unwrap();
    cap_handles(real.cluster.pid(2).unwrap().unwrap());
    let until = Instant::now() + PATIENCE;
    loop {
        let size = real.cluster.info(2).await.map(|info| info.size).unwrap_or_default();
        if size >= there {
            break;
        }
        assert!(Instant::now() < until, "{size} of {there} entries, {} connections broken", link.broken());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let broken = link.broken();
    assert!(real.log_of(2).contains("snapshot installed"), "the node caught up without a snapshot");
    assert!(broken >= 2, "{broken} connections were broken off");
    let last = newest_snapshot(&leaders_data);
    assert!(last > first, "no snapshot was made meanwhile");
    println!(
        "{there} entries came over {broken} broken connections; the leader's snapshots went from {first} to {last}"
    );
    for node in 0..3 {
        let (handles, peak_kib) = use_of(real.cluster.pid(node).unwrap().unwrap());
        println!("node {node}: {handles} of {HANDLES_MAX} file handles, at most {} MiB of memory", peak_kib >> 10);
        assert!(peak_kib <= MEMORY_KIB_MAX, "node {node} needed {peak_kib} KiB");
    }
    let size = load.stop().await;
    real.cluster.wait_converged(size).await.unwrap();
    real.cluster.make_all_voters().await.unwrap();
    real.assert_on_every_node(&load).await;
}
