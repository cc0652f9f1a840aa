//! Invariant: sealing and fencing need no pruned entry, pruning frees the disk, and damage to pruned spans is found.
//! `tests/s3/test_pruning.py` compares the reads.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::raw_client::with_token;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call, token_of};
use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::{Seq, TreeSize};
use assent_node::store::Store;
use assent_proto::v1;
use assent_sdk::Deadline;
use assent_testkit::cluster::Cluster;

use crate::sick_nodes::{doctor_names, health_is, until};
use crate::streams_never_end_silently::{code, ledger};

/// Settings that prune a directory archive after some seconds.
pub fn history(seconds: usize) -> String {
    format!("\n[history]\nkeep = \"{seconds}s\"\nallow_short = true\nallow_unproven = true\n")
}

/// Seals until the condition holds, because only entries move the ledger's time.
async fn seal_until(cluster: &Cluster, what: &str, condition: impl Fn() -> bool) {
    let (operator, begun) = (cluster.client().unwrap(), Instant::now());
    while !condition() {
        assert!(begun.elapsed() < Duration::from_secs(90), "waited in vain until {what}");
        let _may_be_pending = operator.seal_now(Default::default(), Deadline::after(CALL_MAX)).await;
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
}

/// Waits until the first node has pruned the entries before a size.
pub async fn prune(cluster: &Cluster, size: u64) {
    seal_until(cluster, "the node has pruned", || {
        metric(cluster.nodes()[0].ports.http, "assent_history_floor") >= size
    })
    .await;
}

/// Seals what is open, and waits for its upload. An upload that is still running would recreate an unmounted directory.
async fn finish_uploads(real: &RealCluster, store: &Store) {
    let progress = || store.progress().borrow().clone();
    let before = progress().sealed;
    seal_until(&real.cluster, "the open span is sealed", || progress().sealed > before).await;
    until("every span is anchored", async || matches!(progress(), now if now.anchored == now.sealed)).await;
}

async fn quiet_entry(real: &RealCluster, seq: Seq) -> Result<v1::EntryRecord, tonic::Status> {
    let request = v1::EntriesRequest { tenant: "quiet".to_owned(), from_seq: seq.0, limit: 1, ..Default::default() };
    let stream = ledger(real, 0).await.entries(with_token(&token_of("quiet"), request)).await;
    stream.unwrap().into_inner().message().await.map(Option::unwrap)
}

/// A read of a pruned entry leaves its slot before it asks the archive, which is unmounted, and runs again as a second slice.
async fn cold_reads_change_slots(real: &RealCluster, pruned: Seq, recent: Seq) {
    let names = ["assent_scan_slices_total", "assent_cold_reads_total"];
    let counts = || names.map(|name| metric(real.cluster.nodes()[0].ports.http, name));
    let [slices, downloads] = counts();
    assert_eq!(quiet_entry(real, recent).await.unwrap().seq, recent.0);
    assert_eq!(counts(), [slices + 1, downloads]);
    assert_eq!(code(&quiet_entry(real, pruned).await.unwrap_err()), "ARCHIVE_UNAVAILABLE");
    // One attempt loads the tenant's part, and for that the span's manifest.
    assert_eq!(counts(), [slices + 3, downloads + 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_that_was_quiet_is_sealed_without_the_archive_and_the_disk_shrinks() {
    let mut real = RealCluster::create("pruning", |spec| spec.nodes = 1).await;
    real.settle_tenant("quiet").await;
    let deadline = || Deadline::after(CALL_MAX);
    let busy = real.agent(TENANT);
    let load = async |from: u64| {
        for number in from..from + 40 {
            let inputs = format!(r#"{{"n":{number}{}}}"#, " ".repeat(20_000)).into();
            busy.evaluate(v1::EvaluateRequest { inputs, ..allowed_call(0) }, deadline()).await.unwrap();
        }
    };
    load(0).await;
    let denied = v1::EvaluateRequest { tool: "crm.delete".to_owned(), ..allowed_call(1) };
    let last = Seq(real.agent("quiet").evaluate(denied, deadline()).await.unwrap().response.seq);
    let hash = leaf_hash(&quiet_entry(&real, last).await.unwrap().leaf);
    load(40).await;
    real.cluster.stop(0).await.unwrap();
    let blob_bytes = || -> u64 {
        let files = std::fs::read_dir(real.database(0)).unwrap().flatten();
        let blobs = files.filter(|file| file.path().extension().is_some_and(|kind| kind == "blob"));
        blobs.filter_map(|file| Some(file.metadata().ok()?.len())).sum()
    };
    assert!(blob_bytes() > 80 * 20_000);

    real.cluster.edit_config(0, |text| text + &history(1)).unwrap();
    let hosted = HostedNode::start(&real.cluster.nodes()[0].config).await;
    let store = hosted.node.store().clone();
    busy.evaluate(allowed_call(80), deadline()).await.unwrap();
    // Once their tokens have expired, the decisions are no longer live.
    hosted.clock.set_ahead(120);
    seal_until(&real.cluster, "the ciphertexts are gone", || {
        blob_bytes() < 20_000 && store.local_entry(last).unwrap().is_none()
    })
    .await;

    finish_uploads(&real, &store).await;
    std::fs::rename(real.cluster.worm_dir(), real.dir().join("unmounted")).unwrap();
    let next = Seq(real.agent("quiet").evaluate(allowed_call(2), deadline()).await.unwrap().response.seq);
    let heads = store.tenant_heads_before(store.floor()).unwrap();
    let (_, head) = heads.iter().find(|(tenant, _)| tenant.as_str() == "quiet").unwrap();
    assert_eq!(head.last, hash);
    assert!(store.entry(last).is_err());
    cold_reads_change_slots(&real, last, next).await;
    for seal in store.seals(TreeSize(0), usize::MAX).unwrap() {
        assert_eq!(store.root_at(seal.size).unwrap(), seal.root);
    }
    seal_until(&real.cluster, "the entry is cosigned", || store.progress().borrow().cosigned.0 > next.0).await;
    assert!(!hosted.node.fence().is_up());
    hosted.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_archive_that_is_unmounted_between_two_reads_is_not_damaged() {
    let mut real = RealCluster::create("unmounted", |spec| spec.nodes = 1).await;
    real.cluster.stop(0).await.unwrap();
    let hosted = HostedNode::start(&real.cluster.nodes()[0].config).await;
    let store = hosted.node.store().clone();
    finish_uploads(&real, &store).await;
    finish_uploads(&real, &store).await;
    let seals = store.seals(TreeSize(0), 2).unwrap();

    store.archived_manifest(&seals[0]).unwrap();
    std::fs::rename(real.cluster.worm_dir(), real.dir().join("unmounted")).unwrap();
    let error = store.archived_manifest(&seals[1]).unwrap_err().to_string();
    assert!(error.contains("the archive cannot be read"), "{error}");
    assert_eq!(store.archive_damage(), None);
    std::fs::rename(real.dir().join("unmounted"), real.cluster.worm_dir()).unwrap();
    store.archived_manifest(&seals[1]).unwrap();
    hosted.stop().await;
}

/// The pack of the oldest span below a directory.
fn first_pack(directory: &Path) -> Option<PathBuf> {
    let paths = std::fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
    paths.filter_map(|path| if path.ends_with("pack-0") { Some(path) } else { first_pack(&path) }).min()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damage_to_a_pruned_span_is_reported_without_a_reader_until_it_is_repaired() {
    let mut real = RealCluster::create("scrubbing", |spec| spec.nodes = 1).await;
    real.cluster.stop(0).await.unwrap();
    real.cluster.edit_config(0, |text| text + &history(1)).unwrap();
    real.cluster.start_with_environment(0, &[("ASSENT_SCRUB_PERIOD", "1s".into())]).unwrap();
    real.cluster.wait_ready().await.unwrap();
    prune(&real.cluster, 1).await;
    let http = real.cluster.nodes()[0].ports.http;
    until("a span is scrubbed", async || metric(http, "assent_scrubbed_spans_total") > 0).await;
    assert_eq!(metric(http, "assent_archive_damaged"), 0);

    let pack = first_pack(&real.cluster.worm_dir()).unwrap();
    let flip_a_bit = || {
        let mut bytes = std::fs::read(&pack).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        let changed = real.dir().join("changed");
        std::fs::write(&changed, bytes).unwrap();
        std::fs::rename(&changed, &pack).unwrap();
    };
    flip_a_bit();
    health_is(&real, 0, true, "the archive is damaged: pack-0").await;
    assert_eq!(["assent_archive_damaged", "assent_cold_read_failures_total"].map(|name| metric(http, name)), [1, 0]);
    doctor_names(&real, "damaged").await;
    flip_a_bit();
    until("the repair is noticed", async || metric(http, "assent_archive_damaged") == 0).await;
}
