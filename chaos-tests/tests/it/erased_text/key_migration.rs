//! Invariant: the migration of wrapped keys at kernel version 13 loses no key and brings back no destroyed one, wherever it is interrupted.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use assent_chaos_tests::support::commands::tenant;
use assent_node::store::columns::Column;
use assent_node::store::db::{Db, Row};

use super::NOWHERE;
use super::lone_ledger::{LoneLedger, Payload};
use super::search::Search;

/// Makes the test's process a migrating node with this data directory.
const MIGRATES: &str = "ASSENT_TEST_MIGRATES";

/// A ledger with every form of row and with a base, directly after the activation. Every payload is anchored and a day old.
async fn upgraded(dir: &Path) -> (LoneLedger, Vec<Payload>) {
    let mut ledger = LoneLedger::found(dir, 9).await;
    let mut payloads = ledger.calls(700).await;
    for version in [10, 12] {
        ledger.activate(version).await;
        payloads.extend(ledger.calls(700).await);
    }
    ledger.opt_in().await;
    ledger.anchor().await;
    ledger.wait_minutes(25 * 60).await;
    ledger.anchor().await;
    ledger.purge();
    let log = std::fs::read_to_string(dir.join("db").join(&ledger.store.view().name).join("LOG")).unwrap();
    assert!(log.contains("payload_keys") && !log.contains("wrapped_keys"), "older programs can still open it");
    ledger.activate(13).await;
    assert!(ledger.store.is_migrating_keys().unwrap());
    (ledger, payloads)
}

/// The rows of payloads and of bases that hold their key themselves.
fn unmoved(db: &Db) -> Vec<Row> {
    db.scan(Column::PayloadKeys, &[], &[]).unwrap().map(Result::unwrap).filter(|(_, row)| row.len() >= 48).collect()
}

/// Takes steps until about half of the keys have moved.
fn migrate_half(ledger: &LoneLedger) {
    while unmoved(&ledger.store.view().db).len() > 1_200 {
        assert!(!ledger.store.migrate_keys().unwrap());
    }
}

fn finish(ledger: &LoneLedger) {
    while !ledger.store.migrate_keys().unwrap() {}
    assert!(unmoved(&ledger.store.view().db).is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erasures_and_expiry_reach_every_key_before_during_and_after_the_migration() {
    let folder = tempfile::tempdir().unwrap();
    let (mut ledger, mut all) = upgraded(folder.path()).await;
    all.extend(ledger.calls(100).await);
    let of_all_versions = |first: usize| all.iter().skip(first).step_by(50).copied().collect::<Vec<_>>();
    let mut destroyed = Vec::new();
    for (first, expired) in [(0, 10..20), (1, 710..720), (2, 1_410..1_420)] {
        match first {
            0 => {}
            1 => migrate_half(&ledger),
            _ => {
                // These erasures race the remaining steps.
                let store = ledger.store.clone();
                let migration = std::thread::spawn(move || while !store.migrate_keys().unwrap() {});
                for payload in [30, 31, 32].into_iter().flat_map(of_all_versions) {
                    ledger.erase(payload).await;
                    destroyed.push(payload);
                }
                migration.join().unwrap();
                finish(&ledger);
            }
        }
        assert_ne!(ledger.files_with(&of_all_versions(first)), NOWHERE);
        for payload in of_all_versions(first) {
            ledger.erase(payload).await;
            destroyed.push(payload);
        }
        ledger.end_retention(&all[expired.clone()]).await;
        ledger.sweep();
        destroyed.extend(&all[expired]);
        ledger.assert_destroyed(&all, &destroyed);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_carries_the_migration_and_what_is_still_to_be_purged() {
    let folder = tempfile::tempdir().unwrap();
    let (mut sender, all) = upgraded(&folder.path().join("sender")).await;
    let part = sender.store.view().opaque_id(&tenant()).unwrap();
    let of_base =
        unmoved(&sender.store.view().db).into_iter().rfind(|(key, _)| key[4..].starts_with(&part.0)).unwrap().1;
    let base_key = Search { rows: &[&of_base[40..]], ..Search::default() };
    migrate_half(&sender);
    let mut receiver = LoneLedger::open(&folder.path().join("receiver"));
    receiver.store.install_snapshot(&sender.store.build_snapshot().unwrap()).unwrap();
    finish(&receiver);
    receiver.assert_destroyed(&all, &[]);
    assert_eq!(base_key.below(&receiver.dir.join("db")).len(), 1, "the key has moved, and the old tables are gone");

    finish(&sender);
    sender.erase(all[7]).await;
    receiver = LoneLedger::open(&folder.path().join("later"));
    receiver.store.install_snapshot(&sender.store.build_snapshot().unwrap()).unwrap();
    assert!(receiver.files_with(&all[7..8]) != NOWHERE && base_key.below(&receiver.dir) != NOWHERE);
    receiver.assert_destroyed(&all, &all[7..8]);
    assert_eq!(base_key.below(&receiver.dir), NOWHERE, "the base may hold the erased text");
}

/// Takes a step for each line of input, and flushes after every other one.
fn migrate_on_demand(dir: &Path) {
    let ledger = LoneLedger::open(dir);
    for (step, _) in std::io::stdin().lines().enumerate() {
        println!("stepping");
        if ledger.store.migrate_keys().unwrap() || step % 2 == 1 {
            ledger.store.sync().unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_migration_that_is_killed_again_and_again_ends_with_all_keys() {
    if let Some(dir) = std::env::var_os(MIGRATES) {
        return migrate_on_demand(Path::new(&dir));
    }
    let (folder, name) = (tempfile::tempdir().unwrap(), std::thread::current().name().unwrap().to_owned());
    let (mut ledger, all) = upgraded(folder.path()).await;
    let mut erased = Vec::new();
    while ledger.store.is_migrating_keys().unwrap() {
        erased.push(all[erased.len() * 97]);
        ledger.erase(*erased.last().unwrap()).await;
        ledger.store.sync().unwrap();
        drop(ledger);
        let mut node = Command::new(std::env::current_exe().unwrap());
        node.args(["--exact", &name, "--nocapture"]).env(MIGRATES, folder.path());
        let mut node = node.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        // Two steps are flushed, and the kill meets the third, the fourth or its flush.
        let steps = 3 + erased.len() % 2;
        node.stdin.as_mut().unwrap().write_all(&b"\n".repeat(steps)).unwrap();
        let lines = BufReader::new(node.stdout.as_mut().unwrap()).lines();
        assert!(lines.filter(|line| line.as_ref().unwrap().ends_with("stepping")).nth(steps - 1).is_some());
        node.kill().unwrap();
        node.wait().unwrap();
        ledger = LoneLedger::open(folder.path());
        assert!(all.iter().all(|payload| ledger.opens(payload) != erased.contains(payload)));
    }
    assert!(erased.len() >= 3 && unmoved(&ledger.store.view().db).is_empty());
    ledger.assert_destroyed(&all, &erased);
}
