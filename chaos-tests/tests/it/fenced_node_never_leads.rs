//! Invariant: leadership never goes to a fenced node, whoever hands it over; a node that is fenced while it leads goes on trying to hand over
//! until somebody else can take it.

use std::time::{Duration, Instant};

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster};
use assent_node::consensus::leader_transfer::NoSuccessor;
use assent_sdk::Deadline;

/// Restarts a node with the mark of a fence.
async fn fence(real: &mut RealCluster, node: usize) {
    let mark = real.cluster.node(node).unwrap().data_dir.join("node/fenced");
    real.cluster.stop(node).await.unwrap();
    std::fs::write(mark, "a test\n").unwrap();
    real.cluster.start(node).unwrap();
    real.cluster.wait_node_answering(node).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_hands_over_to_a_fenced_node() {
    let mut real = RealCluster::create("fenced-heir", |_| ()).await;
    let id = real.cluster.node(1).unwrap().id.to_string();
    fence(&mut real, 1).await;

    for leader in [0, 2, 0, 2] {
        real.make_leader(leader).await;
        refuses_to_transfer(&real, &id).await;
        // SIGTERM: the only other node that is up to date as well is the fenced one.
        let load = real.load(2);
        load.more(50).await;
        real.cluster.stop(leader).await.unwrap();
        let log = real.log_of(leader);
        let handed = log.lines().rfind(|line| line.contains("leadership transferred")).expect(&log);
        assert!(!handed.contains(&id), "{handed}");
        real.cluster.start(leader).unwrap();
        health::wait(real.cluster.node(leader).unwrap().ports.http, "/health/ready", "\"ready\":true").await;
        load.more(50).await;
        load.stop().await;
    }
}

/// The leader names the node as unfit. On a busy machine a call may end without an answer, and is made again.
async fn refuses_to_transfer(real: &RealCluster, id: &str) {
    let until = Instant::now() + Duration::from_secs(60);
    loop {
        let client = real.cluster.client().unwrap();
        let error = client.transfer_leader(id.to_owned(), Deadline::after(CALL_MAX)).await.unwrap_err().to_string();
        if error.contains("cannot lead") {
            return;
        }
        assert!(Instant::now() < until, "{error}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_asks_its_successor_and_does_not_go_by_the_last_heartbeat() {
    let mut real = RealCluster::create("asked-heir", |_| ()).await;
    let [fenced, healthy] = [1, 2].map(|node| real.cluster.node(node).unwrap().id);
    real.cluster.stop(0).await.unwrap();
    let hosted = HostedNode::start(&real.cluster.node(0).unwrap().config).await;
    fence(&mut real, 1).await;
    real.make_leader(0).await;
    let load = real.load(1);
    load.more(10).await;
    load.stop().await;

    let peers = hosted.node.network().peers();
    for (asked, chosen) in [(Some(fenced), Err(NoSuccessor::Unfit(fenced))), (None, Ok(healthy.0))] {
        // What both may have said before a restart.
        peers.set_declines(fenced.0, false);
        peers.set_declines(healthy.0, true);
        assert_eq!(hosted.node.choose_successor(asked).await, chosen);
    }
    hosted.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_is_fenced_while_alone_hands_over_later() {
    let mut real = RealCluster::create("fenced-leader", |_| ()).await;
    real.cluster.stop(0).await.unwrap();
    let (config, http) = {
        let node = real.cluster.node(0).unwrap();
        (node.config.clone(), node.ports.http)
    };
    let hosted = HostedNode::start(&config).await;
    real.make_leader(0).await;
    real.kill_at_once(&[1, 2]);
    health::wait(http, "/health/ready", "majority").await;
    hosted.node.fence().raise("a test");
    assert!(hosted.node.is_leader(), "there is nobody to hand over to");
    real.cluster.start_all().unwrap_or_default();
    let until = Instant::now() + Duration::from_secs(30);
    while hosted.node.is_leader() {
        assert!(Instant::now() < until, "it leads for ever");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let load = real.load(2);
    load.more(50).await;
    load.stop().await;
    hosted.stop().await;
}
