//! Invariant: nodes that are told each other's addresses become one cluster, whatever the order of their starts; one that lost its data comes
//! back as a new node, and leads only when the root key vouches for it.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_sdk::v1::ClusterInfoResponse;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::Program;

/// Longest time for a node that comes back empty to get everything and a vote.
const REPLACED_WITHIN: Duration = Duration::from_secs(60);

fn spec(name: &str) -> ClusterSpec {
    let dir = std::env::temp_dir().join(format!("assent-chaos-{name}-{}", std::process::id()));
    let mut spec = ClusterSpec::new(dir);
    spec.origin = "assent.test/chaos".to_owned();
    spec.environment = [("ASSENT_LOG".to_owned(), "info".to_owned())].into();
    spec.forms_itself = true;
    spec
}

fn voters(info: &ClusterInfoResponse) -> BTreeSet<String> {
    info.members.iter().filter(|member| member.voter).map(|member| member.node_id.clone()).collect()
}

/// Waits until a node says of the cluster what is expected.
async fn wait_for(real: &RealCluster, node: usize, what: &str, holds: impl Fn(&ClusterInfoResponse) -> bool) {
    let until = Instant::now() + REPLACED_WITHIN;
    loop {
        let info = real.cluster.info(node).await;
        if info.as_ref().is_ok_and(&holds) {
            return;
        }
        assert!(Instant::now() < until, "{what}: {info:?}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn lose(real: &mut RealCluster, node: usize) {
    real.cluster.kill(node).unwrap();
    real.cluster.wipe(node).unwrap();
    real.cluster.start(node).unwrap();
}

async fn endorse(real: &RealCluster) {
    let args = ["--config", "client.toml", "cluster", "endorse", "--root", "keys/root.key"];
    println!("{}", real.cluster.commands().run(Program::Assent, &args).await.unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_cluster_comes_of_any_order_of_starts_and_replaces_whoever_lost_its_data() {
    let spec = spec("forms");
    let mut cluster = Cluster::prepare(&spec, Binaries::find().unwrap()).await.unwrap();
    // The last founder is there first, and loses its volume before it has seen the others.
    cluster.start(2).unwrap();
    cluster.wait_node_answering(2).await.unwrap();
    let before = cluster.info(2).await.unwrap().node_id;
    cluster.kill(2).unwrap();
    cluster.wipe(2).unwrap();
    cluster.start(0).unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    cluster.start_all().unwrap();
    cluster.found(&spec).await.unwrap();
    let mut real = RealCluster::settled(cluster, spec.dir.clone()).await;
    let info = real.cluster.info(0).await.unwrap();
    let own: BTreeSet<String> = real.cluster.nodes().iter().map(|node| node.id.to_string()).collect();
    assert_eq!(voters(&info), own);
    assert!(!own.contains(&before) && info.unendorsed_voters.is_empty());

    real.make_leader(0).await;
    let load = real.load(4);
    load.more(100).await;
    let lost = real.cluster.node(1).unwrap().id.to_string();
    lose(&mut real, 1).await;
    let replaced = |info: &ClusterInfoResponse| voters(info).len() == 3 && !voters(info).contains(&lost);
    wait_for(&real, 0, "the new node takes the place of the lost one", replaced).await;
    let unendorsed = real.cluster.info(0).await.unwrap().unendorsed_voters;
    assert_eq!(unendorsed.len(), 1);
    load.more(100).await;

    // Two whose signatures nobody believes could outvote the one that may lead: the second one waits for a person.
    let second = real.cluster.node(2).unwrap().id.to_string();
    lose(&mut real, 2).await;
    wait_for(&real, 0, "the second one follows", |info| info.members.len() == 4).await;
    let http = real.cluster.node(2).unwrap().ports.http;
    health::wait(http, "/health/ready", "assent cluster endorse").await;
    assert!(voters(&real.cluster.info(0).await.unwrap()).contains(&second));
    endorse(&real).await;
    wait_for(&real, 0, "the second one votes", |info| voters(info).len() == 3 && !voters(info).contains(&second)).await;
    real.cluster.take_identities().await.unwrap();
    endorse(&real).await;
    wait_for(&real, 0, "all are endorsed", |info| info.unendorsed_voters.is_empty()).await;
    load.more(100).await;
    let size = load.stop().await;
    real.make_leader(2).await;
    real.cluster.wait_converged(size).await.unwrap();
    real.assert_on_every_node(&load).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unendorsed_node_hands_leadership_on() {
    let spec = spec("unendorsed");
    let mut cluster = Cluster::prepare(&spec, Binaries::find().unwrap()).await.unwrap();
    cluster.start_all().unwrap();
    cluster.found(&spec).await.unwrap();
    let mut real = RealCluster::settled(cluster, spec.dir.clone()).await;
    real.make_leader(0).await;
    lose(&mut real, 1).await;
    wait_for(&real, 0, "the new node votes", |info| info.unendorsed_voters.len() == 1).await;
    real.cluster.take_identities().await.unwrap();
    let unendorsed = real.cluster.node(1).unwrap().id.to_string();
    let load = real.load(2);
    for leader in [0, 2, 0] {
        load.more(20).await;
        real.cluster.stop(leader).await.unwrap();
        real.cluster.start(leader).unwrap();
        wait_for(&real, 1, "an endorsed one leads", |info| !info.leader_id.is_empty() && info.leader_id != unendorsed)
            .await;
    }
    load.more(20).await;
    let size = load.stop().await;
    real.cluster.wait_ready().await.unwrap();
    real.cluster.wait_converged(size).await.unwrap();
    real.assert_on_every_node(&load).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_whose_peer_addresses_all_changed_serves_again_and_records_them() {
    let mut real = RealCluster::create("moved", |spec| spec.forms_itself = true).await;
    real.cluster.stop_all().await.unwrap();
    let old: Vec<u16> = real.cluster.nodes().iter().map(|node| node.ports.peer).collect();
    let new = assent_testkit::ports::free(3).unwrap();
    for (from, to) in old.iter().zip(&new) {
        for node in 0..3 {
            real.cluster.edit_config(node, |text| text.replace(&format!(":{from}\""), &format!(":{to}\""))).unwrap();
        }
    }
    real.cluster.start(0).unwrap();
    health::wait(real.cluster.nodes()[0].ports.http, "/health/ready", "but the cluster has recorded").await;
    // The second node completes a majority. The third arrives when there is a leader.
    for node in [1, 2] {
        real.cluster.start(node).unwrap();
        wait_for(&real, node, "the new addresses are recorded", |info| {
            let is_recorded =
                |port: &u16| info.members.iter().any(|member| member.peer_address == format!("127.0.0.1:{port}"));
            voters(info).len() == 3 && new[..=node].iter().all(is_recorded)
        })
        .await;
        real.settle_tenant(&format!("moved-{node}")).await;
    }
}
