//! Invariant: whatever an earlier version stored opens in this one, is served, goes on, can be pruned, and verifies from its first entry to its last.
//!
//! `testdata/stored/<version>.tar.gz` is the folder of a cluster of one node that was stopped after every command of a tenant.
//! `chaos-tests/mixed-versions.sh` makes one with the programs of its time. From version 12 on, it also contains a backup, an evidence directory
//! and a report.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use assent_chaos_tests::support::health::{self, metric};
use assent_chaos_tests::support::real_cluster::CALL_MAX;
use assent_kernel::limits::KERNEL_VERSION;
use assent_kernel::terms::quota::Quota;
use assent_proto::v1;
use assent_sdk::Deadline;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::Program;
use assent_testkit::ports;
use assent_testkit::verify::verify;
use serde_json::{Value, json};

use super::every_command::doors::{Document, Door, Protocol};
use super::every_command::play::{Play, call, with_id};
use super::evidence::files;
use super::pruning;
use super::recovery::ENDORSE;

/// What was there when the sample was made: beside `cluster.json`.
const KEPT: &str = "kept.json";
pub const TENANT: &str = "sample";
/// The first version whose sample has a backup, an evidence directory and a report.
const EXPORTS_SINCE: u32 = 12;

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

/// The samples of this kernel version and later ones.
fn samples(since: u32) -> Vec<PathBuf> {
    let version = |path: &Path| path.file_name()?.to_str()?.strip_suffix(".tar.gz")?.parse::<u32>().ok();
    let mut samples = files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/stored"));
    samples
        .retain(|path| path.extension().is_some_and(|extension| extension == "gz") && version(path).unwrap() >= since);
    assert!(!samples.is_empty());
    samples
}

/// Runs a command line that must succeed, and returns its output.
async fn run(cluster: &Cluster, program: Program, line: &str) -> String {
    let output = cluster.commands().run(program, &line.split(' ').collect::<Vec<_>>()).await.unwrap();
    println!("{} {line}: {}", program.name(), output.lines().next().unwrap_or_default());
    output
}

/// Writes an evidence directory, and a report on the period before an entry.
async fn export(cluster: &Cluster, seq: &Value) {
    let issue = format!("credential issue --tenant {TENANT} --name exports --role auditor --out auditor.token");
    run(cluster, Program::Assent, &format!("--config client.toml {issue}")).await;
    fs::write(cluster.dir().join("assertions"), "never allowed tool pay.send where amount > 1000000\n").unwrap();
    let auditor = "--config client.toml --token-file auditor.token";
    let shown = run(cluster, Program::Assent, &format!("{auditor} --json show {seq}")).await;
    let shown: Value = serde_json::from_str(&shown).unwrap();
    let until = shown["leaf"]["time"].as_str().unwrap();
    let signed = format!("--tenant {TENANT} --because sample --sign-with clerk.key");
    for line in [
        "keys log --out clerk.key".to_owned(),
        format!("{auditor} evidence {signed} --with-policy evidence"),
        format!("{auditor} report {signed} --until {until} --assertions assertions --save-payloads arguments report"),
    ] {
        run(cluster, Program::Assent, &line).await;
    }
}

/// Fills a ledger with the programs in a folder and keeps what they leave.
pub async fn make(programs: &Path, sample: &Path) {
    let folder = tempfile::tempdir().unwrap();
    let spec = ClusterSpec { nodes: 1, seal_seconds: 1, ..ClusterSpec::new(folder.path()) };
    let mut cluster = Cluster::create(spec, Binaries::in_folder(programs).unwrap()).await.unwrap();
    play(&cluster, &door(&cluster).await).tenant().await;
    // The backup starts here, so that both its copy of the store and its log have entries.
    cluster.stop_all().await.unwrap();
    cluster.edit_config(0, |text| text + "\n[backup]\ndirectory = \"../backup\"\n").unwrap();
    cluster.start_all().unwrap();
    cluster.wait_ready().await.unwrap();
    backed_up(&cluster).await;
    let door = door(&cluster).await;
    let mut play = play(&cluster, &door);
    let asked = with_id(call("crm.read", json!({"n": 42})));
    let decision = play.ruled("Ledger.Evaluate", "agents", asked, "allow").await;
    let size = cluster.info(0).await.unwrap().size;
    cluster.wait_anchored(size).await.unwrap();
    export(&cluster, &decision["seq"]).await;
    let size = cluster.info(0).await.unwrap().size;
    cluster.wait_anchored(size).await.unwrap();
    backed_up(&cluster).await;
    cluster.stop_all().await.unwrap();
    let kept = json!({"anchored": verified(&cluster).await, "decision": decision});
    fs::write(folder.path().join(KEPT), kept.to_string()).unwrap();
    fs::remove_dir_all(folder.path().join("commands")).unwrap();
    fs::remove_file(cluster.node(0).unwrap().log()).unwrap();
    // RocksDB's diagnostic logs describe the machine, and a node recreates its disk reserve.
    let options = ["--sort=name", "--owner=0", "--group=0", "--exclude=LOG", "--exclude=LOG.old.*", "--exclude=room"];
    tar(&[&options[..], &["-czf", sample.to_str().unwrap()]].concat(), folder.path());
}

async fn backed_up(cluster: &Cluster) {
    tokio::time::sleep(Duration::from_secs(3)).await;
    health::wait(cluster.nodes()[0].ports.http, "/metrics", "assent_backup_behind_seconds 0.0\n").await;
}

/// Puts a sample into a folder, with certificates that are not at their end and ports that are free here.
fn unpack(sample: &Path, folder: &Path) -> Cluster {
    assert!(Command::new("tar").arg("-xzf").arg(sample).arg("-C").arg(folder).status().unwrap().success());
    // Confirm the clock, as an operator would after downtime. Otherwise pruning waits for a hundredth of the sample's age.
    let _absent_in_older_samples = fs::remove_file(folder.join("n1/data/node/confirmed-time"));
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
        // Two passes, because a new port may equal another old one.
        for (name, port) in old {
            text = text.replace(&port.to_string(), &format!("<{name}>"));
        }
        for (name, port) in old.keys().zip(&new) {
            text = text.replace(&format!("<{name}>"), &port.to_string());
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

/// Replaces the node's data with the content of the backup.
async fn restore(cluster: &mut Cluster) {
    fs::remove_dir_all(&cluster.nodes()[0].data_dir).unwrap();
    let restore = "restore --config n1/assentd.toml";
    let restored = run(cluster, Program::Assentd, &format!("{restore} --from backup")).await;
    assert!(restored.contains("the archive matches the ledger"), "{restored}");
    run(cluster, Program::Assent, "keys lineage --root keys/root.key --out restored/signed restored/lineage").await;
    run(cluster, Program::Assentd, &format!("{restore} --lineage restored/signed")).await;
    cluster.start_all().unwrap();
    cluster.wait_answering().await.unwrap();
    run(cluster, Program::Assent, &format!("--config client.toml {ENDORSE}")).await;
    cluster.take_identities().await.unwrap();
}

async fn opens_and_goes_on(sample: &Path, from_backup: bool) {
    println!("{}", sample.display());
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = unpack(sample, folder.path());
    let kept: Value = serde_json::from_slice(&fs::read(folder.path().join(KEPT)).unwrap()).unwrap();
    assert_eq!(verified(&cluster).await, kept["anchored"].as_u64().unwrap());
    cluster.edit_config(0, |text| text + &pruning::history(1)).unwrap();
    if from_backup {
        restore(&mut cluster).await;
    }
    cluster.start_all().unwrap();
    cluster.wait_ready().await.unwrap();
    let door = door(&cluster).await;
    let mut play = play(&cluster, &door);

    let listed = play.ok("State.Credentials", "admin", json!({})).await;
    let valid = listed["credentials"].as_array().unwrap().iter().filter(|one| one["revoked"] != true).count();
    let usage = play.ok("State.Usage", "admin", json!({})).await;
    assert_eq!(usage["tenants"][0]["quotas"][Quota::Credentials.index()]["used"], valid, "{usage}");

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
        let log = || fs::read_to_string(cluster.nodes()[0].log()).unwrap();
        super::retention::until("the keys to move", || log().contains("the payload keys were migrated")).await;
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
    for sample in samples(1) {
        opens_and_goes_on(&sample, false).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_stored_backup_is_restored_and_goes_on() {
    for sample in samples(EXPORTS_SINCE) {
        opens_and_goes_on(&sample, true).await;
    }
}

#[tokio::test]
async fn stored_evidence_and_reports_verify() {
    for sample in samples(EXPORTS_SINCE) {
        let folder = tempfile::tempdir().unwrap();
        let cluster = unpack(&sample, folder.path());
        for export in ["evidence evidence", "report report --payloads arguments"] {
            let line = format!("{export} --root-key keys/root.pub --signer clerk.pub");
            let verdict = run(&cluster, Program::AssentVerify, &line).await;
            assert!(verdict.starts_with("VALID"), "{verdict}");
        }
    }
}
