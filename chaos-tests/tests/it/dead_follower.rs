//! Invariant: a dead follower costs its leader next to nothing, and one that was away for longer than the log reaches back comes back by
//! snapshot. A dead learner can be removed.

use std::time::{Duration, Instant};

use assent_chaos_tests::support::raw_client::RawClient;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster};
use assent_sdk::Deadline;
use assent_sdk::v1::StandingRequest;
use assent_sdk::v1::peer_client::PeerClient;
use assent_testkit::commands::Program;

/// Longest time until the leader says that the node is dead.
const REPORTED_WITHIN: Duration = Duration::from_secs(60);
/// Lines about one dead node that its leader may write in the time that the test takes. A line for each failed try would make thousands.
const LINES_MAX: usize = 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_follower_is_reported_once_and_comes_back_by_snapshot() {
    let mut real = RealCluster::create("dead", |spec| {
        spec.snapshot_entries = Some(200);
        spec.keep_entries = Some(50);
    })
    .await;
    real.make_leader(0).await;
    let id = real.cluster.node(1).unwrap().id.to_string();
    let before = real.log_of(0).len();
    real.kill_at_once(&[1]);
    let load = real.load(4);
    let until = Instant::now() + REPORTED_WITHIN;
    while !real.log_of(0)[before..].contains("the node is not responding") {
        assert!(Instant::now() < until, "the dead node is not reported");
        load.more(50).await;
    }
    load.more(1000).await;
    let log = real.log_of(0);
    let lines: Vec<&str> = log[before..].lines().filter(|line| line.contains(&id) || line.contains("rror")).collect();
    assert!(lines.len() < LINES_MAX, "{} lines, such as {:?}", lines.len(), &lines[..LINES_MAX]);

    real.cluster.start(1).unwrap();
    let size = load.stop().await;
    real.cluster.wait_converged(size).await.unwrap();
    assert!(real.log_of(1).contains("snapshot"), "it came back by a snapshot");
    assert!(real.log_of(0)[before..].contains("the node is responding again"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_question_of_a_started_node_ends_the_pause_of_its_leader() {
    let log = "info,openraft=error,openraft::replication::backoff_consumer=info";
    let mut real =
        RealCluster::create("pause", |spec| spec.environment = [("ASSENT_LOG".into(), log.into())].into()).await;
    real.make_leader(0).await;
    real.kill_at_once(&[1]);
    let (before, load) = (real.log_of(0).len(), real.load(1));
    load.more(20).await;
    // The node stays dead and the test asks in its name: a live one might be reached just before it asks.
    let (keys, port) = (real.keys_dir(), real.cluster.node(0).unwrap().ports.peer);
    let mut leader =
        PeerClient::new(RawClient::connect_as(&keys, Some(&keys), "node-n2", port).await.unwrap().channel());
    let until = Instant::now() + REPORTED_WITHIN;
    while !real.log_of(0)[before..].contains("Backoff is reset") {
        assert!(Instant::now() < until, "the leader goes on pausing");
        leader.standing(StandingRequest { ledger: real.cluster.origin().to_string() }).await.unwrap();
        load.more(5).await;
    }
    load.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_learner_is_removed() {
    let mut real = RealCluster::create("learner", |spec| spec.spare_nodes = 1).await;
    let added = real.cluster.add_node().await.unwrap();
    let ids: Vec<String> = real.cluster.nodes().iter().map(|node| node.id.to_string()).collect();
    let client = real.cluster.client().unwrap();
    let error = client.remove_learner(ids[added].clone(), Deadline::after(CALL_MAX)).await.unwrap_err().to_string();
    assert!(error.contains("is a voter"), "{error}");

    // A voter that is left out leaves; it comes back as a learner, and dies.
    client.change_members(ids[..added].to_vec(), Deadline::after(CALL_MAX)).await.unwrap();
    let node = real.cluster.node(added).unwrap();
    let identity = node.folder.join("identity.json").display().to_string();
    let run = async |real: &RealCluster, args: &[&str]| {
        let args = [&["--config", "client.toml", "cluster"], args].concat();
        real.cluster.commands().run(Program::Assent, &args).await
    };
    run(&real, &["add-learner", &identity]).await.unwrap();
    real.kill_at_once(&[added]);
    run(&real, &["remove", &ids[added]]).await.unwrap();
    let members = real.cluster.leader_info().await.unwrap().members;
    assert!(members.len() == 3 && members.iter().all(|member| member.node_id != ids[added]), "{members:?}");
    assert!(run(&real, &["remove", &ids[added]]).await.unwrap_err().to_string().contains("not in the cluster"));
}
