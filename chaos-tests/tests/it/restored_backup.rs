//! Invariant: a cluster whose folders were all copied back from a backup does not issue entry numbers twice. It finds the later spans in
//! the archive and takes no new entries; the archive stays valid, also after an operator has let the ledger go on.

use std::path::Path;

use assent_chaos_tests::support::health::{metric, readiness};
use assent_chaos_tests::support::real_cluster::{RealCluster, TENANT, allowed_call};
use assent_sdk::Deadline;
use assent_testkit::commands::Program;
use assent_testkit::forge;

use super::anchor_outage::{anchored_and_killed, assert_valid, often_sealed, on_every_node, until};

const NODES: [usize; 3] = [0, 1, 2];

/// Load until everything so far is anchored, then no node runs; gives the size at which the load ended.
async fn load_and_kill(real: &mut RealCluster, decisions: usize) -> u64 {
    let load = real.load(4);
    load.more(decisions).await;
    let size = load.stop().await;
    anchored_and_killed(real, size).await;
    size
}

/// Copies the spans up to a size: what both histories have.
fn copy_common(from: &Path, to: &Path, size: u64) {
    forge::copy(from, to).unwrap();
    for (span, folder) in forge::spans(to).unwrap() {
        if span.end.0 > size {
            std::fs::remove_dir_all(folder).unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn folders_copied_back_are_held_until_an_operator_decides() {
    let mut real = RealCluster::create("restored", often_sealed).await;
    real.cap();
    let common = load_and_kill(&mut real, 100).await;
    let backups = NODES.map(|node| {
        let data = real.cluster.node(node).unwrap().data_dir.clone();
        let backup = data.with_extension("backup");
        forge::copy(&data, &backup).unwrap();
        (data, backup)
    });
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let lost = load_and_kill(&mut real, 300).await;
    let archived = assert_valid(&real, "worm").await;
    assert!(archived >= lost);

    for (data, backup) in &backups {
        std::fs::remove_dir_all(data).unwrap();
        forge::copy(backup, data).unwrap();
    }
    real.cluster.start_all().unwrap();
    real.cap();
    let load = real.load(4);
    on_every_node(&mut real, |port| {
        let (ready, body) = readiness(port);
        (!ready && body.contains("older copy of their data")).then_some(()).ok_or(body)
    })
    .await;
    let leader = real.cluster.leader().await.unwrap();
    println!("{}", readiness(real.cluster.node(leader).unwrap().ports.http).1);
    let (agent, deadline) = (real.agent(TENANT), Deadline::after(std::time::Duration::from_secs(2)));
    println!("a decision: {}", agent.evaluate(allowed_call(1), deadline).await.unwrap_err());
    let info = real.cluster.leader_info().await.unwrap();
    assert!(info.size < lost && info.held_reason.contains("cluster resume"), "{info:?}");
    assert_eq!(load.acknowledged().len(), 0, "entry numbers were issued twice");
    assert_eq!(assert_valid(&real, "worm").await, archived);

    let args = ["--config", "client.toml", "cluster", "resume", "--because", "the lost hour was exported elsewhere"];
    println!("{}", real.cluster.commands().run(Program::Assent, &args).await.unwrap());
    load.more(50).await;
    let again = real.cluster.commands().output(Program::Assent, &args).await.unwrap();
    println!("{}", again.err);
    assert_eq!(again.code, Some(1), "there is nothing to resume any more");
    // The ledger goes on and is sealed, but not into the archive of the other history.
    let restored_end = info.size;
    until(&mut real, |info| info.last_cosigned_size > restored_end && !info.archive_trouble.is_empty()).await;
    let http = real.cluster.node(real.cluster.position(info.node_id.parse().unwrap()).unwrap()).unwrap().ports.http;
    assert!(metric(http, "assent_anchor_backlog") > 0 && metric(http, "assent_archive_trouble") == 1);
    assert_eq!(assert_valid(&real, "worm").await, archived);

    load.stop().await;
    real.cluster.stop_all().await.unwrap();
    let kept = info.last_anchored_size;
    assert!(kept >= common);
    copy_common(&real.cluster.worm_dir(), &real.dir().join("worm-2"), kept);
    for node in NODES {
        real.cluster.edit_config(node, |text| text.replace("../worm", "../worm-2")).unwrap();
    }
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let size = load_and_kill(&mut real, 50).await;
    assert!(assert_valid(&real, "worm-2").await >= size);
    assert_eq!(assert_valid(&real, "worm").await, archived);
}
