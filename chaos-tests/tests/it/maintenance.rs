//! Invariant: neither a compaction nor a flush stops calls, a purge spares a follower that was briefly down, and spans are bounded in bytes.

use std::path::Path;

use assent_chaos_tests::support::commands::SUBJECT;
use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_chaos_tests::support::stalled_disk::StalledDisk;
use assent_ledger::entry::EntryView;
use assent_sdk::{Client, ClientError, Deadline, v1};
use assent_testkit::cluster::ClusterSpec;

use super::sick_nodes::{doctor_names, health_is, http, leads_one_of, sick, until};

/// Restarts node 0 on a disk that can hang below a directory.
async fn restart_on_disk(real: &mut RealCluster, directory: &Path) -> StalledDisk {
    let disk = StalledDisk::under(directory);
    real.cluster.stop(0).await.unwrap();
    real.cluster.start_with_environment(0, &disk.environment()).unwrap();
    real.cluster.wait_ready().await.unwrap();
    disk
}

fn set_erasure_deadline(real: &RealCluster, node: usize, minutes: u32) {
    real.cluster.edit_config(node, |text| format!("{text}\n[erasure]\nwithin_minutes = {minutes}\n")).unwrap();
}

async fn erase_a_payload(real: &RealCluster) {
    // A node purges without delay what its first check finds, one second after the start.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    let decision = real.agent(TENANT).evaluate(allowed_call(0), Deadline::after(CALL_MAX)).await.unwrap();
    let receipt = decision.receipt.unwrap();
    let payload = EntryView::parse(receipt.leaf()).unwrap().payloads().next().unwrap();
    let request = v1::ErasePayloadRequest {
        tenant: TENANT.to_owned(),
        seq: receipt.seq().0,
        commitment: payload.commitment.0.to_vec().into(),
        justification: "requested".into(),
        ..Default::default()
    };
    real.cluster.client().unwrap().erase_payload(request, Deadline::after(CALL_MAX)).await.unwrap();
}

/// Records a step of one megabyte.
async fn large_step(agent: &Client) -> Result<u64, ClientError> {
    let step = v1::RecordStepRequest {
        run_id: "large".to_owned(),
        subject: SUBJECT.to_owned(),
        kind: v1::StepKind::Retrieval.into(),
        content_type: "text/plain".to_owned(),
        content: vec![b'a'; 1_000_000].into(),
        ..Default::default()
    };
    agent.record_step(step, Deadline::after(CALL_MAX)).await.map(|recorded| recorded.first_seq)
}

fn snapshots(real: &RealCluster, node: usize) -> usize {
    real.log_of(node).matches("snapshot created").count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_flushes_and_other_compactions_continue_while_a_purge_hangs() {
    let mut real =
        RealCluster::create("purge-hangs", |spec| (spec.nodes, spec.snapshot_entries) = (1, Some(100))).await;
    set_erasure_deadline(&real, 0, 1);
    let database = real.database(0);
    let disk = restart_on_disk(&mut real, &database).await;
    erase_a_payload(&real).await;
    disk.stall_one_compaction();
    until("a compaction hangs", async || disk.syncs_held() == 1).await;

    // RocksDB's defaults delay flushes from 20 unmerged tables on.
    let events = |name| std::fs::read_to_string(database.join("LOG")).unwrap().matches(name).count();
    let (load, flushed, compacted) = (real.load(1), snapshots(&real, 0), events("compaction_finished"));
    for count in 1..=25 {
        until("the next snapshot", async || snapshots(&real, 0) >= flushed + count).await;
    }
    load.more(5).await;
    load.stop().await;
    assert!(events("compaction_finished") > compacted, "the hanging compaction blocks the others");

    disk.heal();
    until("the purge ends", async || metric(http(&real, 0), "assent_erasure_pending") == 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hanging_flush_stops_no_call_until_memory_is_full_and_then_the_leader_steps_aside() {
    let mut real = RealCluster::create("flush-hangs", |spec| spec.snapshot_entries = Some(100)).await;
    let database = real.database(0);
    let disk = restart_on_disk(&mut real, &database).await;
    real.make_leader(0).await;
    disk.stall();
    let load = real.load(4);
    until("a flush hangs", async || disk.syncs_held() > 0).await;
    // Long enough for further flushes to become due.
    for _ in 0..10 {
        load.more(50).await;
    }
    load.stop().await;
    assert_eq!(metric(http(&real, 0), "assent_raft_quorum"), 1, "node 0 has decided them");

    let agent = real.agent(TENANT);
    let mut size = 0;
    while sick(&real, 0, "apply_stuck") == 0 {
        size = large_step(&agent).await.map_or(size, |seq| seq + 1);
        assert!(size < 1_000, "apply never stopped");
    }
    health_is(&real, 0, false, "apply_stuck").await;
    leads_one_of(&real, &[1, 2]).await;
    doctor_names(&real, "apply_stuck").await;
    assert_eq!([1, 2].map(|node| sick(&real, node, "apply_stuck")), [0, 0]);

    disk.heal();
    health_is(&real, 0, true, "").await;
    real.cluster.wait_converged(size).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_was_down_during_a_purge_needs_no_snapshot() {
    let mut real = RealCluster::create("purge-keeps-log", |_| ()).await;
    real.cluster.stop_all().await.unwrap();
    (0..3).for_each(|node| set_erasure_deadline(&real, node, 2));
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    real.make_leader(0).await;
    real.cluster.stop(2).await.unwrap();
    erase_a_payload(&real).await;
    until("the leader has replaced its snapshot", async || snapshots(&real, 0) > 0).await;
    // Without the retention, the log would be purged two seconds after the snapshot.
    tokio::time::sleep(std::time::Duration::from_secs(4)).await;

    real.cluster.start(2).unwrap();
    real.cluster.wait_converged(metric(http(&real, 0), "assent_sealed_size")).await.unwrap();
    let is_purged = |node| real.log_of(node).contains("erased data was purged");
    until("every node has purged", async || (0..3).all(is_purged)).await;
    assert!(!real.log_of(2).contains("snapshot installed"));
}

fn rarely_sealed(spec: &mut ClusterSpec) {
    (spec.nodes, spec.seal_seconds, spec.interval_max_seconds) = (1, 1_800, 3_600);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_span_is_sealed_by_size_and_refuses_only_the_flood_while_no_seal_is_cosigned() {
    let mut real = RealCluster::create("large-spans", rarely_sealed).await;
    real.settle_tenant("quiet").await;
    let (agent, port) = (real.agent(TENANT), http(&real, 0));
    let first = large_step(&agent).await.unwrap();
    for _ in 1..20 {
        large_step(&agent).await.unwrap();
    }
    // The next process must count these too. It cannot store its promise, and so cosigns nothing.
    let promises = real.cluster.node(0).unwrap().data_dir.join("node");
    let disk = restart_on_disk(&mut real, &promises).await;
    disk.stall();
    for _ in 0..14 {
        large_step(&agent).await.unwrap();
    }
    until("a seal by size", async || metric(port, "assent_sealed_size") > first).await;

    // Half of 192 MiB.
    for _ in 0..101 {
        large_step(&agent).await.unwrap();
    }
    let refused = large_step(&real.agent_without_retries(TENANT)).await.unwrap_err();
    assert!(matches!(&refused, ClientError::NotAccepted { code, .. } if code == "SPAN_FULL"), "{refused}");
    let decision = real.agent("quiet").evaluate(allowed_call(1), Deadline::after(CALL_MAX)).await.unwrap();

    disk.heal();
    let size = decision.receipt.unwrap().seq().0;
    until("the full span is anchored", async || metric(port, "assent_anchored_size") > size).await;
    large_step(&agent).await.unwrap();
}
