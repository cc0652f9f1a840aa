//! Below the disk reserve, protective commands are recorded and pruning continues. A reserve above the free space imitates the full disk.

use std::time::Duration;

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_sdk::ClientError;

use super::*;
use crate::pruning::history;

/// Seals until some spans could be pruned, stops all nodes, and configures a window of ten minutes. Returns the free bytes.
/// The third node, if any, lacks the last call.
async fn prepare(real: &mut RealCluster) -> u64 {
    let operator = real.cluster.client().unwrap();
    for number in 0..4 {
        let request = v1::CreateTenantRequest { tenant: format!("t{number}"), ..Default::default() };
        let size = operator.create_tenant(request, deadline()).await.unwrap().first_seq + 2;
        // It is refused if the leader's own seal comes first.
        drop(operator.seal_now(Default::default(), deadline()).await);
        real.cluster.wait_anchored(size).await.unwrap();
    }
    let free = metric(real.cluster.nodes()[0].ports.http, "assent_disk_free_bytes");
    if real.cluster.nodes().len() > 1 {
        real.cluster.stop(2).await.unwrap();
        real.agent(TENANT).evaluate(allowed_call(2), deadline()).await.unwrap();
    }
    real.cluster.stop_all().await.unwrap();
    (0..real.cluster.nodes().len())
        .for_each(|node| real.cluster.edit_config(node, |text| text + &history(600)).unwrap());
    free
}

fn set_reserve(real: &RealCluster, node: usize, bytes: u64) {
    let edit = |text: String| {
        format!("{}\n[limits]\ndisk_reserve_bytes = {bytes}\n", text.split("\n[limits]").next().unwrap())
    };
    real.cluster.edit_config(node, edit).unwrap();
}

/// Repeats a request until it is not refused for the lack of a leader, which full nodes keep changing.
async fn assert_disk_full<T: std::fmt::Debug>(mut send: impl AsyncFnMut(Deadline) -> Result<T, ClientError>) {
    let until = deadline();
    loop {
        let error = send(Deadline::after(Duration::from_millis(900))).await.unwrap_err().to_string();
        if error.contains("DISK_FULL") {
            return;
        }
        assert!(!until.has_passed(), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_nodes_record_and_archive_protective_commands_and_one_clock_prunes_nothing() {
    let mut real = RealCluster::create("reserve", |_| ()).await;
    add_admin(&real).await;
    let decided = real.agent(TENANT).evaluate(allowed_call(0), deadline()).await.unwrap().response;
    let erasure = erasure(&real, decided.seq).await;
    let free = prepare(&mut real).await;
    // Less than half of the reserve is free, so followers need the reserve too.
    (0..3).for_each(|node| set_reserve(&real, node, 4 * free));
    (1..3).for_each(|node| real.cluster.start(node).unwrap());
    let hosted = HostedNode::start(&real.cluster.nodes()[0].config).await;
    let (agent, operator) = (real.agent(TENANT), real.cluster.client().unwrap());
    let admin = operator.with_token(&token_of("admin"), Some(TENANT.into())).unwrap();
    assert_disk_full(async |soon| agent.evaluate(allowed_call(1), soon).await).await;
    hosted.clock.set_ahead(3_600);

    admin.set_kill_switch(kill_switch("tenant", "", true), deadline()).await.unwrap();
    let repeated = admin.set_kill_switch(kill_switch("tenant", "", true), deadline()).await.unwrap_err();
    assert!(repeated.to_string().contains("UNCHANGED"), "{repeated}");
    assert_disk_full(async |soon| admin.set_kill_switch(kill_switch("tenant", "", false), soon).await).await;
    admin.erase_payload(erasure, deadline()).await.unwrap();
    let last = operator.revoke_credential(revocation("agents"), deadline()).await.unwrap().first_seq;
    let until = Deadline::after(3 * CALL_MAX);
    for node in real.cluster.nodes() {
        while metric(node.ports.http, "assent_anchored_size") <= last {
            assert!(!until.has_passed(), "the revocation is not anchored");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        assert_eq!(
            ["assent_history_floor", "assent_pruning_blocked"].map(|name| metric(node.ports.http, name)),
            [0, 0]
        );
    }
    hosted.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_node_seals_in_order_to_prune_or_reports_that_it_cannot() {
    let mut real =
        RealCluster::create("reserve-pruning", |spec| (spec.nodes, spec.interval_max_seconds) = (1, 86_400)).await;
    let free = prepare(&mut real).await;
    let (config, http) = (real.cluster.nodes()[0].config.clone(), real.cluster.nodes()[0].ports.http);
    for (reserve, is_blocked) in [(1 << 60, true), (2 * free, false)] {
        set_reserve(&real, 0, reserve);
        let hosted = HostedNode::start(&config).await;
        hosted.clock.set_ahead(700);
        if is_blocked {
            health::wait(http, "/metrics", "assent_pruning_blocked 1").await;
            assert_eq!(metric(http, "assent_history_floor"), 0);
        } else {
            let until = Deadline::after(3 * CALL_MAX);
            while metric(http, "assent_history_floor") == 0 {
                assert!(!until.has_passed(), "nothing was pruned");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            assert_eq!(["assent_disk_full", "assent_pruning_blocked"].map(|name| metric(http, name)), [1, 0]);
        }
        hosted.stop().await;
    }
}

/// Sends new calls to the first node until it refuses one with this message.
async fn await_refusal(real: &RealCluster, message: &str) -> Status {
    let (node, until) = (connect(real, 0).await, Deadline::after(3 * CALL_MAX));
    loop {
        let status = node.evaluate(&token_of(TENANT), call(0)).await.unwrap_err();
        if status.message().contains(message) {
            return status;
        }
        assert!(!until.has_passed() && metadata(&status, "assent-code") != "QUOTA_EXCEEDED", "{status}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_with_space_appends_nothing_that_its_full_followers_would_refuse() {
    let mut real = RealCluster::create("reserve-followers", |_| ()).await;
    add_admin(&real).await;
    real.make_leader(0).await;
    let free = metric(real.cluster.nodes()[0].ports.http, "assent_disk_free_bytes");
    for node in 1..3 {
        real.cluster.stop(node).await.unwrap();
        set_reserve(&real, node, 4 * free);
        real.cluster.start(node).unwrap();
        health::wait(real.cluster.nodes()[node].ports.http, "/metrics", "assent_disk_full 1").await;
    }
    // Until the leader has had both warnings, a call counts as in flight, and the followers accept it.
    let (node, until) = (connect(&real, 0).await, Deadline::after(3 * CALL_MAX));
    let is_refusal = |status: Status| status.message().contains("too many followers");
    while !node.evaluate(&token_of(TENANT), call(0)).await.err().is_some_and(is_refusal) {
        assert!(!until.has_passed(), "the leader still appends");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    await_refusal(&real, "too many followers").await;
    let admin = real.cluster.client().unwrap().with_token(&token_of("admin"), Some(TENANT.into())).unwrap();
    admin.set_kill_switch(kill_switch("tenant", "", true), deadline()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_with_full_followers_names_them_and_answers_nothing_from_its_state() {
    let mut real = RealCluster::create("reserve-new-leader", |_| ()).await;
    real.make_leader(0).await;
    let recorded = call(1);
    real.agent(TENANT).evaluate(recorded.clone(), deadline()).await.unwrap();
    set_quota(&real, "requests_per_second", 0).await;
    real.make_leader(1).await;
    real.cluster.stop(2).await.unwrap();
    real.cluster.kill(1).unwrap();
    // This node votes but appends nothing, so the next leader cannot commit its first entry.
    set_reserve(&real, 2, 1 << 60);
    real.cluster.start(2).unwrap();
    assert_eq!(metadata(&await_refusal(&real, "too many followers").await, "assent-code"), "DISK_FULL");
    // A leader that has applied an entry of its term would answer this retry.
    let retried = connect(&real, 0).await.evaluate(&token_of(TENANT), recorded).await.unwrap_err();
    assert_eq!(retried.code(), tonic::Code::Unavailable, "{retried}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_leader_that_cannot_commit_its_first_entry_names_its_disk() {
    let mut real = RealCluster::create("reserve-full-election", |_| ()).await;
    let free = metric(real.cluster.nodes()[0].ports.http, "assent_disk_free_bytes");
    real.cluster.stop(0).await.unwrap();
    // This node is full, but still follows.
    set_reserve(&real, 0, free / 8 * 9);
    real.cluster.start(0).unwrap();
    real.make_leader(1).await;
    real.cluster.stop(2).await.unwrap();
    // Only node 0 gets this entry, so it wins the next election.
    real.agent(TENANT).evaluate(call(1), deadline()).await.unwrap();
    real.cluster.kill(1).unwrap();
    set_reserve(&real, 2, 1 << 60);
    real.cluster.start(2).unwrap();
    assert_eq!(metadata(&await_refusal(&real, "disk").await, "assent-code"), "DISK_FULL");
    // After a restart, it cannot compare its ledger with the archive either.
    real.cluster.kill(0).unwrap();
    set_reserve(&real, 0, 1 << 60);
    real.cluster.start(0).unwrap();
    health::wait(real.cluster.nodes()[0].ports.http, "/metrics", "assent_disk_full 1").await;
    assert_eq!(metadata(&await_refusal(&real, "disk").await, "assent-code"), "DISK_FULL");
}
