//! Invariant: no change of the membership stops a ledger that worked, and a node that was removed or lost its keys says so.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_chaos_tests::support::test_node::TestNode;
use assent_node::store::replication::types::{LogId, Vote};
use assent_sdk::Deadline;
use assent_testkit::commands::Program;
use futures::{StreamExt, stream};
use openraft::RaftNetworkV2;
use openraft::network::RPCOption;
use openraft::raft::{AppendEntriesRequest, VoteRequest};

use super::anchor_outage::assert_valid;
use super::recovery::{ENDORSE, assent, done, refused};

const STRANGER: &str = "00000000000000ab";

fn ids(real: &RealCluster) -> Vec<String> {
    real.cluster.nodes().iter().map(|node| node.id.to_string()).collect()
}

/// Repeats a command that is refused until a node has caught up.
async fn eventually(real: &RealCluster, line: &str) {
    for _ in 0..100 {
        if assent(real, line).await.code == Some(0) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    done(assent(real, line).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voters_that_could_not_commit_are_refused() {
    let mut real = RealCluster::create("voters", |_| {}).await;
    real.make_leader(0).await;
    let ids = ids(&real);
    let identity = fs::read_to_string(real.dir().join("n1/identity.json")).unwrap();
    fs::write(real.dir().join("lost.json"), identity.replace(&ids[0], STRANGER)).unwrap();
    refused(&assent(&real, "cluster add-learner lost.json").await, &format!("is {}, not {STRANGER}", ids[0]));

    real.cluster.stop(2).await.unwrap();
    let nobody = format!("127.0.0.1:{}", real.cluster.node(2).unwrap().ports.peer);
    done(assent(&real, &format!("cluster add-learner lost.json --peer-address {nobody}")).await);
    refused(&assent(&real, &format!("cluster voters {STRANGER}")).await, "has not acknowledged any entry");
    // The leader counts a node as answering for three election timeouts.
    let noticed = async {
        while !assent(&real, "doctor").await.out.contains(&format!("({}) does not respond", ids[2])) {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), noticed).await.unwrap();
    refused(&assent(&real, &format!("cluster voters {} {}", ids[0], ids[2])).await, "would have no majority");
    real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(CALL_MAX)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_leader_steps_down_and_its_retired_keys_return_only_on_request() {
    let real = RealCluster::create("removed-leader", |_| {}).await;
    real.make_leader(0).await;
    let (ids, removed) = (ids(&real), real.cluster.node(0).unwrap());
    let second = format!("--endpoint {}", real.cluster.node(1).unwrap().endpoint());
    eventually(&real, &format!("cluster voters {} {}", ids[1], ids[2])).await;
    health::wait(removed.ports.http, "/health/ready", "no leader is known").await;
    let info = real.cluster.client().unwrap().cluster_info_of(&removed.endpoint(), Deadline::after(CALL_MAX)).await;
    assert_ne!(info.unwrap().leader_id, ids[0]);
    assert_eq!(done(assent(&real, &format!("{second} {ENDORSE}")).await).matches("retired").count(), 2);

    eventually(&real, &format!("{second} cluster add-learner n1/identity.json")).await;
    eventually(&real, &format!("{second} cluster voters {}", ids.join(" "))).await;
    health::wait(removed.ports.http, "/health/ready", "keys are not endorsed").await;
    let declined = done(assent(&real, &format!("{second} {ENDORSE}")).await);
    assert!(declined.contains("--reinstate") && declined.contains("nothing was endorsed"), "{declined}");
    done(assent(&real, &format!("{second} {ENDORSE} --reinstate")).await);
    health::wait(removed.ports.http, "/health/ready", "\"warnings\":[]").await;
    real.make_leader(0).await;
    real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(CALL_MAX)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_seal_that_is_older_than_its_signers_is_reported_and_can_be_completed() {
    let mut real = RealCluster::create("late-signer", |_| {}).await;
    real.make_leader(0).await;
    let ids = ids(&real);
    eventually(&real, &format!("cluster voters {}", ids[0])).await;
    real.cluster.stop(1).await.unwrap();
    real.cluster.stop(2).await.unwrap();
    real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(CALL_MAX)).await.unwrap();
    assent(&real, "--deadline 2 seal").await;
    real.agent(TENANT).evaluate(allowed_call(2), Deadline::after(CALL_MAX)).await.unwrap();
    let size = real.cluster.client().unwrap().cluster_info(Deadline::after(CALL_MAX)).await.unwrap().size;

    fs::remove_dir_all(real.dir().join("n2/data")).unwrap();
    let init = ["init", "--config", "n2/assentd.toml", "--out", "new.json"];
    real.cluster.commands().run(Program::Assentd, &init).await.unwrap();
    let new: serde_json::Value = serde_json::from_slice(&fs::read(real.dir().join("new.json")).unwrap()).unwrap();
    let endorse = "keys endorse --root keys/root.key --origin assent.test/chaos --node new.json --out late.json";
    done(assent(&real, &format!("{endorse} --from {size}")).await);
    done(assent(&real, "keys submit late.json").await);
    real.cluster.start(1).unwrap();
    let (leader, wiped) = (real.cluster.node(0).unwrap(), real.cluster.node(1).unwrap());
    eventually(&real, "cluster add-learner new.json").await;
    eventually(&real, &format!("cluster voters {} {}", ids[0], new["node"].as_str().unwrap())).await;

    health::wait(leader.ports.http, "/health/ready", "endorsed for that size can provide 1").await;
    done(assent(&real, ENDORSE).await);
    health::wait(leader.ports.http, "/health/ready", "\"warnings\":[]").await;
    health::wait(wiped.ports.http, "/health/ready", "\"warnings\":[]").await;
    eventually(&real, "seal").await;
    real.cluster.wait_anchored(size).await.unwrap();
    real.cluster.stop_all().await.unwrap();
    assert!(assert_valid(&real, "worm").await >= size);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_data_does_not_hide_the_cluster() {
    let mut real = RealCluster::create("wiped", |_| {}).await;
    real.make_leader(1).await;
    real.cluster.stop(0).await.unwrap();
    fs::remove_dir_all(real.dir().join("n1/data")).unwrap();
    let init = ["init", "--config", "n1/assentd.toml", "--out", "new.json"];
    real.cluster.commands().run(Program::Assentd, &init).await.unwrap();
    real.cluster.start(0).unwrap();
    eventually(&real, &format!("--endpoint {} cluster info", real.cluster.node(0).unwrap().endpoint())).await;
    let info = done(assent(&real, "cluster info").await);
    assert!(info.contains(&format!("leader {}", ids(&real)[1])), "{info}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_leadership_transfer_overrides_the_lease_of_a_leader() {
    let hosted = TestNode::start().await;
    let node = hosted.node();
    let mut connection = node.network().connect(node.id().0, &node.members()[&node.id().0]);
    let term = node.raft_metrics().current_term;
    let vote = Vote::new(term + 1, 7);
    for leadership_transfer_from in [None, Some(Vote::new_committed(term, node.id().0))] {
        let request =
            VoteRequest { vote, last_log_id: Some(LogId::new(vote.leader_id, 1 << 20)), leadership_transfer_from };
        let response = connection.vote(request, RPCOption::new(CALL_MAX)).await.unwrap();
        assert_eq!(response.vote_granted, leadership_transfer_from.is_some());
    }
    hosted.stop().await;
}

/// Requests that outlived their stream could block the next one. The follower would stay behind, and a change of the membership
/// that needs it would stop the ledger.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_abandoned_append_stream_takes_no_more_entries() {
    let hosted = TestNode::start().await;
    let (node, position_in_log) = (hosted.node(), Arc::new(()));
    let mut connection = node.network().connect(node.id().0, &node.members()[&node.id().0]);
    let vote = Vote::new_committed(node.raft_metrics().current_term + 1, 7);
    let first = AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
    let held = position_in_log.clone();
    let requests = stream::iter([first]).chain(stream::pending()).inspect(move |_| drop(held.clone()));
    let mut answers = connection.stream_append(requests, RPCOption::new(CALL_MAX)).await.unwrap();
    assert!(matches!(answers.next().await, Some(Ok(Ok(_)))));
    assert_eq!(Arc::strong_count(&position_in_log), 2);
    drop(answers);
    assert_eq!(Arc::strong_count(&position_in_log), 1);
    hosted.stop().await;
}
