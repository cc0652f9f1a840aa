//! Invariant: no file of a node, a snapshot, the backup or the archive holds payload text in the clear. Soon after an erasure none yields
//! it even to the storage key, although the ledger is idle.

mod costs;
mod key_migration;
mod lone_ledger;
mod offboarding;
mod search;
mod tables;
mod writes;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use assent_testkit::cluster::Cluster;
use serde_json::json;

use super::every_command::play::{call, with_id};
use super::stored_ledgers::{door, play};
use search::Search;
use writes::{IN_FORCE, MARKER};

const SETTINGS: &str = "\n[backup]\ndirectory = \"../backup\"\n\n[erasure]\nwithin_minutes = 1\n";
const NOWHERE: BTreeSet<String> = BTreeSet::new();

fn in_the_clear(real: &RealCluster) -> BTreeSet<String> {
    Search { texts: &[MARKER, IN_FORCE], ..Search::default() }.below(real.dir())
}

async fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(180);
    while !holds() {
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

/// Waits until every node has noticed the latest erasure, and then until every node reports it as purged.
async fn purged(cluster: &Cluster) {
    for (pending, what) in [(1, "an erasure to be noticed"), (0, "an erasure to be purged")] {
        let reports =
            || cluster.nodes().iter().all(|node| metric(node.ports.http, "assent_erasure_pending") == pending);
        eventually(what, reports).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_file_holds_payload_text_in_the_clear() {
    let mut real = RealCluster::create("clear-text", |spec| (spec.nodes, spec.seal_seconds) = (1, 1)).await;
    let door = door(&real.cluster).await;
    let mut play = play(&real.cluster, &door);
    writes::policy(&mut play).await;
    writes::everything(&mut play).await;
    let last = play.ruled("Ledger.Evaluate", "agents", with_id(call("crm.read", json!({"n": 1}))), "allow").await;
    real.cluster.wait_anchored(last["seq"].as_u64().unwrap() + 1).await.unwrap();
    real.cluster.stop_all().await.unwrap();
    assert_eq!(in_the_clear(&real), NOWHERE);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erased_text_leaves_every_file_of_an_upgraded_cluster() {
    let mut real =
        RealCluster::create("erased-text", |spec| (spec.kernel_version, spec.seal_seconds) = (Some(11), 1)).await;
    let old_call = {
        let door = door(&real.cluster).await;
        let mut play = play(&real.cluster, &door);
        writes::policy(&mut play).await;
        writes::waiting_call(&mut play, "old").await
    };
    real.cluster.stop_all().await.unwrap();
    assert!(in_the_clear(&real).iter().any(|file| file.ends_with(".sst")), "version 11 stores plain text");
    (0..3).for_each(|node| real.cluster.edit_config(node, |text| text + SETTINGS).unwrap());
    real.cluster.start(0).unwrap();
    real.cluster.start(1).unwrap();
    let hosted = HostedNode::start(&real.dir().join("n3/assentd.toml")).await;
    real.cluster.wait_ready().await.unwrap();
    let door = door(&real.cluster).await;
    let mut play = play(&real.cluster, &door);

    // The search does see into each kind of file.
    let storage_key = Some(*hosted.node.storage_key().as_bytes());
    let is_found_in = |part| {
        let found = Search { texts: &[MARKER], storage_key, ..Search::default() }.below(real.dir());
        found.iter().any(|file| file.contains(part))
    };
    assert!(is_found_in("/raft/"));
    eventually("the marker in the backup", || is_found_in("backup/")).await;
    play.ok("Control.ActivateKernelVersion", "operator", json!({"version": 12})).await;
    purged(&real.cluster).await;
    assert!(is_found_in("/db/") && is_found_in("/snapshots/"));
    assert_eq!(in_the_clear(&real), NOWHERE, "old rows are migrated");

    writes::since_version_12(&mut play).await;
    writes::everything(&mut play).await;
    play.ok("Control.ActivateKernelVersion", "operator", json!({"version": 13})).await;
    writes::since_version_13(&mut play).await;
    let last = play.ruled("Ledger.Evaluate", "agents", with_id(call("crm.read", json!({"n": 1}))), "allow").await;
    let size = last["seq"].as_u64().unwrap() + 1;
    eventually("the hosted node to catch up", || hosted.node.store().progress().borrow().size.0 >= size).await;
    hosted.node.store().sync().unwrap();
    assert_eq!(in_the_clear(&real), NOWHERE);
    let marked = writes::marked_payloads(hosted.node.store(), &TenantId::new(play.own()).unwrap());
    let payloads: Vec<Hash> = marked.iter().map(|(_, commitment)| *commitment).collect();
    assert_ne!(Search { payloads: &payloads, storage_key, ..Search::default() }.below(real.dir()), NOWHERE);
    for (seq, commitment) in marked {
        let erase = json!({"tenant": play.own(), "seq": seq.0, "commitment": commitment.to_string()});
        play.ok("Control.ErasePayload", "admin", erase).await;
    }
    // A call from before version 12 stays until its approval ends.
    play.ok("Approvals.Resolve", "approver", json!({"approval_id": old_call, "action": "deny"})).await;
    purged(&real.cluster).await;
    assert_eq!(Search { texts: &[MARKER], payloads: &payloads, rows: &[], storage_key }.below(real.dir()), NOWHERE);

    hosted.stop().await;
    real.cluster.stop_all().await.unwrap();
    real.cluster.start(0).unwrap();
    real.cluster.start(1).unwrap();
    real.cluster.wait_ready().await.unwrap();
    let door = super::stored_ledgers::door(&real.cluster).await;
    let asked = with_id(call("crm.read", json!({"n": 1})));
    super::stored_ledgers::play(&real.cluster, &door).ruled("Ledger.Evaluate", "agents", asked, "allow").await;
}
