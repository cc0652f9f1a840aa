//! Invariant: whatever an earlier version stored opens in this one, is served, goes on, can be pruned, and verifies from its first entry to its last.
//!
//! `testdata/stored/<version>.tar.gz` is the folder of a cluster of one node that was stopped after every command of a tenant.
//! `chaos-tests/mixed-versions.sh` makes one with the programs of its time.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::real_cluster::CALL_MAX;
use assent_kernel::limits::KERNEL_VERSION;
use assent_proto::v1;
use assent_sdk::Deadline;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::ports;
use assent_testkit::verify::verify;
use serde_json::{Value, json};

use super::every_command::doors::{Document, Door, Protocol};
use super::every_command::play::{Play, call, with_id};
use super::pruning;

/// What was there when the sample was made: beside `cluster.json`.
const KEPT: &str = "kept.json";
pub const TENANT: &str = "sample";

/// The tenant's door into a cluster of one node.
pub(super) async fn door(cluster: &Cluster) -> Door {
    let (node, keys) = (cluster.node(0).unwrap(), cluster.keys_dir());
    let (document, _) = Document::of(&keys, node.ports.http_api).await;
    Door::open(Protocol::Grpc, &keys, &[(node.ports.client, node.ports.http_api)], document.into()).await
}

pub(super) fn play<'a>(cluster: &Cluster, door: &'a Door) -> Play<'a> {
    let operator = fs::read_to_string(cluster.keys_dir().join("operator.token")).unwrap();
    Play::new(door, TENANT, operator.trim_end(), cluster.origin().clone())
}

fn tar(args: &[&str], folder: &Path) {
    assert!(Command::new("tar").args(args).arg("-C").arg(folder).arg(".").status().unwrap().success());
}

/// Fills a ledger with the programs in a folder and keeps what they leave.
pub async fn make(programs: &Path, sample: &Path) {
    let folder = tempfile::tempdir().unwrap();
    let spec = ClusterSpec { nodes: 1, seal_seconds: 1, ..ClusterSpec::new(folder.path()) };
    let mut cluster = Cluster::create(spec, Binaries::in_folder(programs).unwrap()).await.unwrap();
    let door = door(&cluster).await;
    let mut play = play(&cluster, &door);
    play.tenant().await;
    let asked = with_id(call("crm.read", json!({"n": 42})));
    let decision = play.ruled("Ledger.Evaluate", "agents", asked, "allow").await;
    let size = cluster.info(0).await.unwrap().size;
    let anchored = cluster.wait_anchored(size).await.unwrap();
    cluster.stop_all().await.unwrap();
    let kept = json!({"anchored": anchored, "decision": decision});
    fs::write(folder.path().join(KEPT), kept.to_string()).unwrap();
    fs::remove_dir_all(folder.path().join("commands")).unwrap();
    fs::remove_file(cluster.node(0).unwrap().log()).unwrap();
    tar(&["--sort=name", "--owner=0", "--group=0", "-czf", sample.to_str().unwrap()], folder.path());
}

/// Puts a sample into a folder, with certificates that are not at their end and ports that are free here.
fn unpack(sample: &Path, folder: &Path) -> Cluster {
    assert!(Command::new("tar").arg("-xzf").arg(sample).arg("-C").arg(folder).status().unwrap().success());
    let binaries = Binaries::find().unwrap();
    let saved: Value = serde_json::from_slice(&fs::read(folder.join("cluster.json")).unwrap()).unwrap();
    let (origin, fresh) = (saved["origin"].as_str().unwrap(), folder.join("fresh"));
    let args = ["keys", "dev", "--origin", origin, "--nodes", "n1", "--out"];
    assert!(Command::new(&binaries.assent).args(args).arg(&fresh).output().unwrap().status.success());
    for name in ["ca.pem", "client.pem", "client.key", "node-n1.pem", "node-n1.key"] {
        fs::rename(fresh.join(name), folder.join("keys").join(name)).unwrap();
    }
    let old = saved["nodes"][0]["ports"].as_object().unwrap();
    let new = ports::free(old.len()).unwrap();
    for file in ["cluster.json", "client.toml", "n1/assentd.toml"].map(|name| folder.join(name)) {
        let mut text = fs::read_to_string(&file).unwrap();
        for (old, new) in old.values().zip(&new) {
            text = text.replace(&old.to_string(), &new.to_string());
        }
        fs::write(file, text).unwrap();
    }
    Cluster::open(ClusterSpec::new(folder), binaries).unwrap()
}

/// Whether the archive holds from its first entry on; its size.
async fn verified(cluster: &Cluster) -> u64 {
    let report = verify(cluster.commands(), &["worm", "--root-key", "keys/root.pub"]).await.unwrap();
    println!("assent-verify worm: {}", report.headline);
    assert_eq!(report.verdict, "VALID", "{:?}", report.findings);
    report.coverage.size.parse().unwrap()
}

/// The first entries, each with its proof.
async fn history(cluster: &Cluster, size: u64) -> Vec<(v1::EntryRecord, v1::ProofResponse)> {
    let (operator, deadline, mut found) = (cluster.client().unwrap(), || Deadline::after(CALL_MAX), Vec::new());
    let mut entries =
        operator.entries(v1::EntriesRequest { limit: size, ..Default::default() }, deadline()).await.unwrap();
    while let Some(entry) = entries.next().await.unwrap() {
        let proof = operator.inclusion_proof(entry.seq, size, deadline()).await.unwrap();
        found.push((entry, proof));
    }
    assert_eq!(found.len() as u64, size);
    found
}

async fn opens_and_goes_on(sample: &Path) {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = unpack(sample, folder.path());
    let kept: Value = serde_json::from_slice(&fs::read(folder.path().join(KEPT)).unwrap()).unwrap();
    assert_eq!(verified(&cluster).await, kept["anchored"].as_u64().unwrap());
    cluster.edit_config(0, |text| text + &pruning::history(1)).unwrap();
    cluster.start_all().unwrap();
    cluster.wait_ready().await.unwrap();
    let door = door(&cluster).await;
    let mut play = play(&cluster, &door);

    // What was decided is there, with what it was about; what is in force decides.
    let receipt = kept["decision"]["receipt"].as_str().unwrap().replace('\\', "");
    let commitment = receipt.split(r#""commitment":""#).nth(1).unwrap()[..64].to_owned();
    let payload = play.ok("Ledger.Payload", "admin", json!({"commitment": commitment})).await;
    assert_eq!(payload["content"], json!({"n": 42}));
    for (tool, verdict) in [("crm.read", "allow"), ("nope", "deny")] {
        play.ruled("Ledger.Evaluate", "agents", with_id(call(tool, json!({"n": 1}))), verdict).await;
    }
    let stored = kept["anchored"].as_u64().unwrap();
    let before = history(&cluster, stored).await;
    if cluster.info(0).await.unwrap().kernel_version < KERNEL_VERSION {
        play.ok("Control.ActivateKernelVersion", "operator", json!({"version": KERNEL_VERSION})).await;
    }
    play.ruled("Ledger.Evaluate", "agents", with_id(call("crm.read", json!({"n": 2}))), "allow").await;
    let size = cluster.info(0).await.unwrap().size;
    pruning::prune(&cluster, size).await;
    assert_eq!(history(&cluster, stored).await, before);
    assert_eq!(play.ok("Ledger.Payload", "admin", json!({"commitment": commitment})).await, payload);
    assert!(metric(cluster.nodes()[0].ports.http, "assent_cold_reads_total") > 0);
    let anchored = cluster.wait_anchored(size).await.unwrap();
    cluster.stop_all().await.unwrap();
    assert!(verified(&cluster).await >= anchored);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_stored_ledger_opens_and_goes_on() {
    let stored = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../testdata/stored");
    let mut samples: Vec<PathBuf> = fs::read_dir(stored).unwrap().map(|entry| entry.unwrap().path()).collect();
    samples.retain(|path| path.extension().is_some_and(|extension| extension == "gz"));
    assert!(!samples.is_empty());
    for sample in samples {
        println!("{}", sample.display());
        opens_and_goes_on(&sample).await;
    }
}
