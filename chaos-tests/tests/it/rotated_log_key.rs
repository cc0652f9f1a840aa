//! Invariant: whatever was signed before the log key was replaced is shown as it was signed then, and the archive goes on under the new key.

use assent_sdk::Deadline;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::Program;
use assent_testkit::verify::verify;
use std::time::Duration;

fn soon() -> Deadline {
    Deadline::after(Duration::from_secs(20))
}

/// Fills the ledger up to a size and seals it; the size of the checkpoint.
async fn sealed_beyond(cluster: &mut Cluster, size: u64) -> u64 {
    let client = cluster.client().unwrap();
    while cluster.info(0).await.unwrap().size <= size {
        let request = assent_sdk::v1::CreateTenantRequest {
            tenant: format!("t{}", cluster.info(0).await.unwrap().size),
            ..Default::default()
        };
        client.create_tenant(request, soon()).await.unwrap();
    }
    let seal = client.seal_now(Default::default(), soon()).await.unwrap();
    cluster.wait_anchored(seal.first_seq + 1).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn checkpoints_keep_the_signature_of_their_time() {
    let folder = tempfile::tempdir().unwrap();
    let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(folder.path()) };
    let mut cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    let before = sealed_beyond(&mut cluster, 20).await;
    let client = cluster.client().unwrap().with_trust(cluster.trust().unwrap());
    let kept = client.checkpoint(soon()).await.unwrap();
    assert_eq!(kept.size, before);

    let (last, first) = ((before + 10).to_string(), (before + 11).to_string());
    let run = async |args: &[&str]| cluster.commands().run(Program::Assent, args).await.unwrap();
    run(&["keys", "log", "--out", "keys/log-2.key"]).await;
    let (root, origin) = (["--root", "keys/root.key"], ["--origin", cluster.origin().as_str()]);
    let retire = ["--role", "log", "--public-key", "keys/log.pub", "--to", &last, "--out", "retired.json"];
    run(&[&["keys", "retire"], &root[..], &origin, &retire].concat()).await;
    let endorse = ["--log", "keys/log-2.pub", "--from", &first, "--out", "endorsed.json"];
    run(&[&["keys", "endorse"], &root[..], &origin, &endorse].concat()).await;
    for list in ["retired.json", "endorsed.json"] {
        run(&["--config", "client.toml", "keys", "submit", list]).await;
    }
    cluster.stop(0).await.unwrap();
    let new_keys = |text: String| {
        let (old, new) = ("log.key\"", "log-2.key\"");
        let line = text.lines().find(|line| line.contains(old)).unwrap().to_owned();
        let earlier = line.replacen("log =", "log_earlier = [", 1).replacen(old, "log.key\"]", 1);
        text.replacen(&line, &format!("{}\n{earlier}", line.replace(old, new)), 1)
    };
    cluster.edit_config(0, new_keys).unwrap();
    cluster.start(0).unwrap();
    cluster.wait_ready().await.unwrap();

    let client = cluster.client().unwrap();
    let seals = client.seals(before, 1, soon()).await.unwrap();
    assert_eq!(seals[0].checkpoint, kept.note, "to the byte");
    let after = sealed_beyond(&mut cluster, before + 12).await;
    let newest = client.checkpoint(soon()).await.unwrap();
    assert!(newest.size >= after && newest.size > before + 11);
    cluster.trust().unwrap().checkpoint(&client, &newest.note).await.unwrap();
    std::fs::write(folder.path().join("kept"), &kept.note).unwrap();
    let args = ["worm", "--root-key", "keys/root.pub", "--known-checkpoint", "kept"];
    let report = verify(cluster.commands(), &args).await.unwrap();
    assert_eq!(report.verdict, "VALID", "{:?}", report.findings);
}
