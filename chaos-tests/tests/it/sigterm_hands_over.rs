//! Invariant: SIGTERM to a leader under load hands leadership over: another leads within 3 s, nothing acknowledged is lost,
//! and the process ends with exit code 0. A follower that is told to stop does not wait for its leader's append stream to end, which never does.

use std::time::{Duration, Instant};

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_sdk::Deadline;
use assent_testkit::process::signal;

/// Longest time without a leader.
const HANDED_OVER_WITHIN: Duration = Duration::from_secs(3);
/// Longest time that a stopping process may take for everything.
const GRACE: Duration = Duration::from_secs(20);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_is_told_to_stop_hands_over() {
    let mut real = RealCluster::create("sigterm", |_| ()).await;
    real.cluster.stop(0).await.unwrap();
    let node = real.cluster.node(0).unwrap();
    let (log, id) = (node.log(), node.id.to_string());
    real.cluster.start_with_environment(0, &[("ASSENT_LOG", "info".into())]).unwrap();
    let mut process = real.cluster.take_process(0).unwrap();
    real.make_leader(0).await;
    let load = real.load(6);
    load.more(200).await;
    assert_eq!(real.cluster.info(1).await.unwrap().leader_id, id, "it leads when it is told to stop");

    let told = Instant::now();
    signal(process.pid(), "TERM").unwrap();
    let handed_over = loop {
        let other = real.cluster.info(1).await.is_ok_and(|info| !info.leader_id.is_empty() && info.leader_id != id);
        if other {
            break told.elapsed();
        }
        assert!(told.elapsed() < GRACE, "no other leader; see {}", log.display());
    };
    let status = process.wait(GRACE).await.unwrap();
    println!("another leader after {handed_over:?}, the process ended after {:?} with {status}", told.elapsed());
    assert!(handed_over < HANDED_OVER_WITHIN, "{handed_over:?}");
    assert_eq!(status.code(), Some(0), "see {}", log.display());

    load.more(50).await;
    real.cluster.start(0).unwrap();
    let size = load.stop().await;
    real.cluster.wait_converged(size).await.unwrap();
    real.assert_on_every_node(&load).await;
    let infos = real.cluster.wait_converged(size).await.unwrap();
    assert_eq!(infos.len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_stops_when_its_clients_are_answered() {
    let mut real = RealCluster::create("stops", |_| ()).await;
    real.make_leader(0).await;
    let client = real.agent(TENANT);
    for follower in [1, 2] {
        client.evaluate(allowed_call(follower as u64), Deadline::after(CALL_MAX)).await.unwrap();
        // No call is under way at the follower, but its leader replicates to it.
        let told = Instant::now();
        real.cluster.stop(follower).await.unwrap();
        println!("the follower ended after {:?}", told.elapsed());
        let log = real.log_of(follower);
        assert!(!log.contains("aborting calls"), "{log}");
        real.cluster.start(follower).unwrap();
        real.cluster.wait_node_answering(follower).await.unwrap();
    }
}
