//! Invariant: a backup belongs to one history. No other ledger or fork changes it, and a restore does not mix two histories.

use assent_ledger::hash::sha256;
use chacha20poly1305::aead::{Aead, KeyInit, Payload};
use chacha20poly1305::{XChaCha20Poly1305, XNonce};
use serde_json::json;

use super::*;
use crate::recovery::refused;
use crate::stored_ledgers::{door, play};

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap().success());
}

fn contents(dir: &Path) -> Vec<Vec<u8>> {
    let paths = ["copies", "log", "parts"].into_iter().flat_map(|kind| files(dir, kind));
    paths.map(|path| fs::read(path).unwrap()).collect()
}

async fn start(real: &mut RealCluster) {
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
}

/// Starts the node on a foreign backup, passes that backup's last Raft index, and then moves the backup to `foreign`.
async fn leaves_alone(real: &mut RealCluster, cause: &str) {
    let (dir, http) = (real.dir().to_owned(), port(real, 0));
    let (before, end) = (contents(&dir), range(&files(&dir, "log").pop().unwrap()).1);
    start(real).await;
    while metric(http, "assent_raft_applied_index") <= end {
        decide(real).await;
    }
    eventually(cause, || readiness(http).1.contains(cause)).await;
    assert_eq!(metric(http, "assent_backup_broken"), 1);
    assert!(assent(real, "doctor").await.out.contains("another ledger or history"));
    assert!(contents(&dir) == before, "the foreign backup was changed");
    fs::rename(dir.join("backup"), dir.join("foreign")).unwrap();
    eventually("a new copy", || !files(&dir, "copies").is_empty()).await;
    healthy(http).await;
    assert_restores(real, shipped(real, 0).await.0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_ledger_leaves_the_backup_of_its_namesake_alone() {
    let mut old = create("namesake-old", 1, &[]).await;
    shipped(&old, 0).await;
    old.cluster.stop_all().await.unwrap();
    let mut new = create("namesake-new", 1, &[]).await;
    new.cluster.stop_all().await.unwrap();
    fs::remove_dir_all(new.dir().join("backup")).unwrap();
    copy(&old.dir().join("backup"), &new.dir().join("backup"));
    leaves_alone(&mut new, "cannot be read with keys.storage").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_on_rolled_back_disks_does_not_extend_the_backup() {
    let mut real = create("fork", 1, &[]).await;
    real.cluster.stop_all().await.unwrap();
    let disks = ["n1/data", "worm"].map(|name| real.dir().join(name));
    disks.iter().for_each(|disk| copy(disk, &disk.with_extension("saved")));
    start(&mut real).await;
    shipped(&real, 0).await;
    shipped(&real, 0).await;
    real.cluster.stop_all().await.unwrap();
    // The copy matches both forks, so only the piece before this one distinguishes them.
    flip(&files(real.dir(), "log").pop().unwrap());
    for disk in &disks {
        fs::remove_dir_all(disk).unwrap();
        fs::rename(disk.with_extension("saved"), disk).unwrap();
    }
    leaves_alone(&mut real, "does not match this ledger").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_proves_ownership_when_no_copy_is_readable() {
    let real = create("unreadable-copies", 1, &[]).await;
    let damage = |dir: &Path| [files(dir, "copies"), files(dir, "parts")].concat().iter().for_each(|file| flip(file));
    is_repaired(&real, "cannot decrypt", damage).await;
}

/// Edits a file's plaintext and encrypts it again.
fn rewrite(real: &RealCluster, file: &Path, edit: impl FnOnce(&mut Vec<u8>)) {
    let key = assent_node::support::files::read_key(&real.keys_dir().join("storage.key")).unwrap();
    let cipher = XChaCha20Poly1305::new(&sha256(&[b"assent backup/1\n", key.as_slice()]).0.into());
    let aad = file.strip_prefix(real.dir().join("backup")).unwrap().to_str().unwrap().as_bytes();
    let bytes = fs::read(file).unwrap();
    let (nonce, msg) = bytes[1..].split_first_chunk::<24>().unwrap();
    let mut plain = cipher.decrypt(&XNonce::from(*nonce), Payload { msg, aad }).unwrap();
    edit(&mut plain);
    let sealed = cipher.encrypt(&XNonce::from(*nonce), Payload { msg: &plain, aad }).unwrap();
    fs::write(file, [&bytes[..25], sealed.as_slice()].concat()).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_continues_across_version_13_and_must_then_reach_its_roots() {
    let mut real = RealCluster::create("chained", |spec| (spec.nodes, spec.kernel_version) = (1, Some(12))).await;
    real.cluster.stop_all().await.unwrap();
    real.cluster.edit_config(0, |text| text + "\n[backup]\ndirectory = \"../backup\"\n").unwrap();
    start(&mut real).await;
    eventually("a first copy", || !files(real.dir(), "copies").is_empty()).await;
    let (_, piece) = shipped(&real, 0).await;
    real.cluster.stop_all().await.unwrap();
    rewrite(&real, &piece, |plain| assert_eq!(plain[0], 1, "the previous release reads only this format"));

    start(&mut real).await;
    let door = door(&real.cluster).await;
    play(&real.cluster, &door).ok("Control.ActivateKernelVersion", "operator", json!({"version": 13})).await;
    let (size, piece) = shipped(&real, 0).await;
    real.cluster.stop_all().await.unwrap();
    assert!(!real.log_of(0).contains("another ledger or history"));
    assert_restores(&real, size).await;

    // A piece ends with the root.
    rewrite(&real, &piece, |plain| *plain.last_mut().unwrap() ^= 1);
    let output = restore(real.cluster.commands(), real.dir(), &["--from", "backup", "--accept-loss"]).await;
    refused(&output, "mixes two histories");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lineage_is_refused_when_the_old_nodes_have_anchored_more() {
    let mut real = create("stale-lineage", 1, &[]).await;
    assert_restores(&real, shipped(&real, 0).await.0).await;
    let size = decide(&real).await;
    real.cluster.wait_anchored(size).await.unwrap();
    done(assent(&real, "keys lineage --root keys/root.key --out signed restored/lineage").await);
    let output = restore(real.cluster.commands(), real.dir(), &["--lineage", "signed"]).await;
    refused(&output, "lineage 1 was not started");
    let size = decide(&real).await;
    real.cluster.wait_anchored(size).await.unwrap();
}
