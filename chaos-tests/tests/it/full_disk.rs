//! Invariant: a disk that is full to the last byte stops no node and loses nothing that was acknowledged. One full node holds nobody up; with
//! all of them full, callers are told that nothing was recorded; with room again, everything goes on by itself.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_sdk::{ClientError, Deadline};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const DISK: &str = "size=320m";
const RESERVE: &str = "\n[limits]\ndisk_reserve_bytes = 67108864\n";

/// A small file system in memory that holds a node's data.
struct Disk(PathBuf);

fn run(program: &str, args: &[&str]) {
    assert!(Command::new(program).args(args).status().unwrap().success(), "{program} {args:?}");
}

impl Disk {
    /// Moves the data of a stopped node to a disk of its own.
    fn under(data_dir: &Path) -> Disk {
        let before = data_dir.with_extension("before");
        std::fs::rename(data_dir, &before).unwrap();
        std::fs::create_dir(data_dir).unwrap();
        let (from, to) = (before.join("."), data_dir.to_str().unwrap());
        run("mount", &["-t", "tmpfs", "-o", DISK, "tmpfs", to]);
        run("cp", &["-a", from.to_str().unwrap(), to]);
        Disk(data_dir.to_owned())
    }

    /// Leaves not one byte; what the node gives up meanwhile is taken, too.
    fn fill(&self) {
        let others = format!("of={}", self.0.join("others").display());
        for _ in 0..5 {
            let args = ["if=/dev/zero", &others, "bs=64k", "oflag=append", "conv=notrunc"];
            // It ends with an error, for the disk is full then.
            Command::new("dd").args(args).output().unwrap();
            std::thread::sleep(Duration::from_millis(300));
        }
    }

    fn make_room(&self) {
        std::fs::remove_file(self.0.join("others")).unwrap();
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        run("umount", &["--lazy", self.0.to_str().unwrap()]);
    }
}

async fn get(real: &RealCluster, node: usize, path: &str) -> String {
    let mut probe = TcpStream::connect(("127.0.0.1", real.cluster.node(node).unwrap().ports.http)).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
    probe.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    probe.read_to_string(&mut answer).await.unwrap();
    answer
}

async fn wait_for_metric(real: &RealCluster, node: usize, line: &str) {
    let until = Instant::now() + Duration::from_secs(30);
    while !get(real, node, "/metrics").await.contains(line) {
        assert!(Instant::now() < until, "node {node} does not say `{line}`");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "mounts file systems, for which it needs root: run chaos-tests/full-disk.sh"]
async fn a_full_disk_stops_no_node_and_loses_nothing() {
    let mut real = RealCluster::create("full-disk", |_| ()).await;
    real.cluster.stop_all().await.unwrap();
    let mut disks = Vec::new();
    for node in 0..3 {
        real.cluster.edit_config(node, |text| text + RESERVE).unwrap();
        disks.push(Disk::under(&real.cluster.node(node).unwrap().data_dir));
    }
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    real.cap();
    let pids: Vec<_> = (0..3).map(|node| real.cluster.pid(node).unwrap()).collect();
    let load = real.load(4);
    load.more(100).await;

    let leader = real.cluster.leader().await.unwrap();
    let follower = (leader + 1) % 3;
    disks[follower].fill();
    wait_for_metric(&real, follower, "assent_disk_full 1").await;
    load.more(100).await;
    println!("a follower's disk is full: decisions go on");
    disks[follower].make_room();
    disks[leader].fill();
    load.more(100).await;
    println!("the leader's disk is full: decisions go on, led by node {}", real.cluster.leader().await.unwrap());

    disks.iter().enumerate().filter(|(node, _)| *node != leader).for_each(|(_, disk)| disk.fill());
    for node in 0..3 {
        wait_for_metric(&real, node, "assent_disk_full 1").await;
        assert!(get(&real, node, "/health/live").await.starts_with("HTTP/1.1 200 "));
    }
    let refused = real.agent(TENANT).evaluate(allowed_call(0), Deadline::after(Duration::from_secs(5))).await;
    let refused = refused.expect_err("nothing is recorded on full disks");
    println!("all disks are full: {refused}");
    assert!(matches!(&refused, ClientError::NotAccepted { code, .. } if code == "DISK_FULL"), "{refused}");
    let read = real.cluster.client().unwrap().checkpoint(Deadline::after(CALL_MAX)).await.unwrap();
    println!("reading goes on: a checkpoint of size {}", read.size);

    disks.iter().for_each(Disk::make_room);
    load.more(100).await;
    println!("there is room again: decisions go on");
    let size = load.stop().await;
    real.cluster.wait_converged(size).await.unwrap();
    let after: Vec<_> = (0..3).map(|node| real.cluster.pid(node).unwrap()).collect();
    assert_eq!(pids, after, "every node is still the same process");
    real.assert_on_every_node(&load).await;
    println!("{} acknowledged decisions, each of them on every node", load.acknowledged().len());
    real.cluster.stop_all().await.unwrap();
}
