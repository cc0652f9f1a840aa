//! Invariant: a purge, a sweep and a backup copy cost what changed, however long the history is.

use std::collections::BTreeSet;
use std::fs;

use assent_chaos_tests::support::commands::tenant;
use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_kernel::command::RetentionCommand;
use assent_kernel::limits::KERNEL_VERSION;
use assent_node::store::columns::Column;

use super::NOWHERE;
use super::lone_ledger::LoneLedger;
use crate::evidence::files;
use crate::retention::until;

/// Calls of the shorter history. Their keys fill more than one table.
const CALLS: usize = 4_000;

/// Bytes of new tables, and of all files that a backup with the earlier snapshots lacks.
#[derive(Clone, Copy, Debug, Default)]
struct Cost {
    rewritten: u64,
    uploaded: u64,
}

/// Adds the cost of a backup copy, which consists of a snapshot's files and finds them by their digests.
fn copy(ledger: &LoneLedger, known: &mut BTreeSet<[u8; 32]>, cost: &mut Cost) {
    for file in ledger.store.build_snapshot().unwrap().header.files.iter().filter(|file| known.insert(file.digest)) {
        cost.uploaded += file.length;
        cost.rewritten += if file.name.ends_with(".sst") { file.length } else { 0 };
    }
}

/// The mean cost of erasing payloads of different ages one at a time, and the cost of an idle day.
async fn costs(calls: usize) -> [Cost; 2] {
    let folder = tempfile::tempdir().unwrap();
    let (mut ledger, mut payloads) = (LoneLedger::found(folder.path(), KERNEL_VERSION).await, Vec::new());
    for _ in 0..calls / 2_000 {
        payloads.extend(ledger.calls(2_000).await);
        ledger.wait_minutes(10).await;
        ledger.anchor().await;
    }
    // The other columns come to rest, so that their ordinary compactions do not fall into the measurement.
    ledger.wait_minutes(25 * 60).await;
    ledger.anchor().await;
    Column::ALL.into_iter().for_each(|column| drop(ledger.store.view().db.compact(column).unwrap()));
    let erased = [1, 2, 4, 6, 8].map(|tenth| payloads[calls * tenth / 10]);
    ledger.erase(erased[0]).await;
    ledger.purge();
    let (mut known, mut erasures, mut idle) = (BTreeSet::new(), Cost::default(), Cost::default());
    copy(&ledger, &mut known, &mut Cost::default());
    assert_ne!(ledger.files_with(&erased[1..]), NOWHERE);
    for payload in &erased[1..] {
        ledger.erase(*payload).await;
        assert!(ledger.store.needs_rewrite().unwrap());
        ledger.purge();
        copy(&ledger, &mut known, &mut erasures);
    }
    assert_eq!(ledger.files_with(&erased), NOWHERE);
    ledger.wait_minutes(25 * 60).await;
    ledger.anchor().await;
    assert!(!ledger.store.needs_rewrite().unwrap());
    copy(&ledger, &mut known, &mut idle);
    [Cost { rewritten: erasures.rewritten / 4, uploaded: erasures.uploaded / 4 }, idle]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ten_times_the_history_at_most_doubles_the_bytes_of_an_erasure_and_of_an_idle_backup() {
    let (short, long) = (costs(CALLS).await, costs(10 * CALLS).await);
    println!("erasure and idle day after {CALLS} calls: {short:?}; after ten times as many: {long:?}");
    for (short, long) in short.into_iter().zip(long) {
        assert!(long.rewritten <= 2 * short.rewritten && long.uploaded <= 2 * short.uploaded, "{short:?} {long:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sweep_reads_only_what_has_expired_or_was_spared() {
    let folder = tempfile::tempdir().unwrap();
    let mut ledger = LoneLedger::found(folder.path(), KERNEL_VERSION).await;
    let all = ledger.calls(30).await;
    ledger.opt_in().await;
    ledger.wait_minutes(25 * 60).await;
    ledger.anchor().await;
    assert_eq!(ledger.sweep(), 0);
    ledger.end_retention(&all[..10]).await;
    let (name, (from, through)) = ("case".to_owned(), (all[3].0, Some(all[3].0)));
    let justification = Vec::new();
    ledger.operator(RetentionCommand::PlaceHold { tenant: tenant(), name, from, through, justification }.into()).await;
    assert_eq!(ledger.sweep(), 1);
    ledger.assert_destroyed(&all, &[&all[..3], &all[4..10]].concat());

    let (name, justification) = ("case".to_owned(), Vec::new());
    ledger.operator(RetentionCommand::ReleaseHold { tenant: tenant(), name, justification }.into()).await;
    ledger.end_retention(&all[10..20]).await;
    assert_eq!(ledger.sweep(), 2);
    ledger.assert_destroyed(&all, &all[..20]);
    assert_eq!(ledger.sweep(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_text_of_a_spared_payload_is_purged_with_its_key() {
    const TEXT: &str = "rules that outlive their retention";
    let folder = tempfile::tempdir().unwrap();
    let mut ledger = LoneLedger::found(folder.path(), KERNEL_VERSION).await;
    let rules = [ledger.set_runtime_rules(TEXT).await];
    ledger.opt_in().await;
    ledger.anchor().await;
    ledger.wait_minutes(25 * 60).await;
    ledger.end_retention(&rules).await;
    ledger.sweep();
    ledger.assert_destroyed(&rules, &[]);
    assert_ne!(ledger.files_with_text(TEXT), NOWHERE);

    ledger.set_runtime_rules("their replacement").await;
    ledger.sweep();
    ledger.assert_destroyed(&rules, &rules);
    assert_eq!(ledger.files_with_text(TEXT), NOWHERE);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_daily_copy_compacts_nothing_while_nothing_was_erased() {
    let mut real = RealCluster::create("daily-copy", |spec| (spec.nodes, spec.kernel_version) = (1, Some(12))).await;
    real.cluster.stop_all().await.unwrap();
    real.cluster.edit_config(0, |text| text + super::SETTINGS).unwrap();
    let hosted = HostedNode::start(&real.dir().join("n1/assentd.toml")).await;
    let copies = || -> BTreeSet<_> {
        let is_copy = |path: &std::path::PathBuf| path.parent().unwrap().ends_with("copies");
        let backup = real.dir().join("backup");
        if backup.exists() { files(&backup).into_iter().filter(is_copy).collect() } else { BTreeSet::new() }
    };
    until("the first copy", || !copies().is_empty()).await;
    let first = copies();
    hosted.clock.set_ahead(25 * 3_600);
    until("the daily copy", || !copies().is_subset(&first)).await;
    let log = real.cluster.nodes()[0].data_dir.join("db").join(&hosted.node.store().view().name).join("LOG");
    hosted.stop().await;
    let log = fs::read_to_string(log).unwrap();
    assert!(log.contains("flush_finished") && !log.contains("Manual compaction"));
}
