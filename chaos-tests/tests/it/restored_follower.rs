//! Invariant: a node that comes back with an old copy of its data ends with a clear word, and its leader goes on as if it were dead.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use assent_chaos_tests::support::real_cluster::RealCluster;

/// Longest time until the node has noticed.
const NOTICED_WITHIN: Duration = Duration::from_secs(30);

fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status().unwrap();
    assert!(copied.success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_of_a_follower_ends_and_its_leader_lives() {
    let mut real = RealCluster::create("restored-follower", |_| ()).await;
    real.cap();
    real.make_leader(0).await;
    let load = real.load(4);
    load.more(100).await;
    real.cluster.stop(1).await.unwrap();
    let data = real.cluster.node(1).unwrap().data_dir.clone();
    let old = data.with_extension("old");
    copy(&data, &old);
    real.cluster.start(1).unwrap();
    real.cluster.wait_node_answering(1).await.unwrap();
    load.more(300).await;
    let size = real.cluster.info(0).await.unwrap().size;
    while real.cluster.info(1).await.unwrap().size < size {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let leader = real.cluster.pid(0).unwrap();
    real.cluster.stop(1).await.unwrap();
    std::fs::remove_dir_all(&data).unwrap();
    copy(&old, &data);

    real.cluster.start(1).unwrap();
    let mut process = real.cluster.take_process(1).unwrap();
    let status = process.wait(NOTICED_WITHIN).await.unwrap();
    let log = std::fs::read_to_string(process.log()).unwrap();
    assert_eq!(status.code(), Some(3), "{log}");
    let word = log.lines().find(|line| line.contains("data directory is older than its last run"));
    println!("{}", word.expect(&log));

    load.more(300).await;
    assert_eq!(real.cluster.pid(0).unwrap(), leader, "the leader's process lives");
    let info = real.cluster.info(0).await.unwrap();
    assert_eq!(info.leader_id, info.node_id, "and leads");
    load.stop().await;
}
