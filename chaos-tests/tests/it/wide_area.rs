//! Invariant: with 150 ms of round trip between the nodes the default configuration elects, commits and survives its leader's death. On
//! the way there: an address that has changed is corrected while the cluster runs, a voter's too.

use std::time::Duration;

use assent_chaos_tests::support::delay::Relay;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster};
use assent_sdk::Deadline;

const ONE_WAY: Duration = Duration::from_millis(75);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_are_far_apart_work_with_the_defaults() {
    let mut real = RealCluster::create("wide", |_| ()).await;
    let mut relays = Vec::new();
    for node in 0..3 {
        let peer = real.cluster.node(node).unwrap().ports.peer;
        relays.push(Relay::start(peer, ONE_WAY).await);
    }
    let client = real.cluster.client().unwrap();
    for mut member in real.cluster.leader_info().await.unwrap().members {
        let node = real.cluster.position(member.node_id.parse().unwrap()).unwrap();
        member.peer_address = relays[node].address();
        client.add_learner(member, Deadline::after(CALL_MAX)).await.unwrap();
    }
    let members = real.cluster.leader_info().await.unwrap().members;
    assert!(members.iter().all(|m| m.voter && relays.iter().any(|r| r.address() == m.peer_address)), "{members:?}");

    // Everything anew: from here on each connection is a long one.
    real.cluster.stop_all().await.unwrap();
    real.cluster.start_all().unwrap();
    let load = real.load(4);
    load.more(50).await;
    let leader = real.cluster.leader().await.unwrap();
    real.kill_at_once(&[leader]);
    load.more(50).await;
    real.cluster.start(leader).unwrap();
    load.more(50).await;
    let size = load.stop().await;
    real.cluster.wait_converged(size).await.unwrap();
}
