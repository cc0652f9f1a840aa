//! Invariant: a backup that hangs, loses files or is damaged is reported with its cause and repaired. A restore uses what is intact, states
//! what is lost, and can be repeated.

#[cfg(target_os = "linux")]
mod hanging_archive;
mod histories;
mod lost_restrictions;
mod rehearsal;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health::{self, metric, readiness};
use assent_chaos_tests::support::real_cluster::{RealCluster, TENANT, allowed_call};
use assent_sdk::Deadline;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::commands::{Commands, Output, Program};

use super::recovery::{ENDORSE, assent, done};

const PATIENCE: Duration = Duration::from_secs(90);

fn testdata(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/backups").join(name)
}

async fn create(name: &str, nodes: usize, environment: &[(&str, &str)]) -> RealCluster {
    let dir = std::env::temp_dir().join(format!("assent-chaos-{name}-{}", std::process::id()));
    let mut spec = ClusterSpec { nodes, forms_itself: true, ..ClusterSpec::new(&dir) };
    spec.origin = "assent.test/chaos".to_owned();
    let environment = environment.iter().chain(&[("ASSENT_LOG", "info")]);
    spec.environment = environment.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let mut cluster = Cluster::prepare(&spec, Binaries::find().unwrap()).await.unwrap();
    for node in 0..nodes {
        cluster.edit_config(node, |text| text + "\n[backup]\ndirectory = \"../backup\"\n").unwrap();
    }
    cluster.start_all().unwrap();
    cluster.found(&spec).await.unwrap();
    let real = RealCluster::settled(cluster, dir).await;
    eventually("a first copy", || !files(real.dir(), "copies").is_empty()).await;
    assert!((0..nodes).all(|node| !real.log_of(node).contains("the backup is broken")), "a new backup is no fault");
    real
}

async fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < deadline, "waited in vain for {what}");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// The complete files in one of the backup's directories, in order.
fn files(dir: &Path, kind: &str) -> Vec<PathBuf> {
    let ledgers = fs::read_dir(dir.join("backup")).into_iter().flatten();
    let entries = ledgers.flat_map(|ledger| fs::read_dir(ledger.unwrap().path().join("0").join(kind))).flatten();
    let mut found: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    found.retain(|path| !path.file_name().unwrap().to_str().unwrap().contains('#'));
    found.sort();
    found
}

/// The first and last Raft index in the name of a log piece.
fn range(piece: &Path) -> (u64, u64) {
    let (first, last) = piece.file_name().unwrap().to_str().unwrap().split_once('-').unwrap();
    (first.parse().unwrap(), last.parse().unwrap())
}

/// Flips a bit as a failing disk does: the length and the modification time stay.
fn flip(path: &Path) {
    use std::os::unix::fs::FileExt;
    let file = fs::OpenOptions::new().read(true).write(true).open(path).unwrap();
    let (modified, mut byte) = (file.metadata().unwrap().modified().unwrap(), [0]);
    file.read_exact_at(&mut byte, 30).unwrap();
    file.write_all_at(&[byte[0] ^ 1], 30).unwrap();
    file.set_modified(modified).unwrap();
}

fn port(real: &RealCluster, node: usize) -> u16 {
    real.cluster.node(node).unwrap().ports.http
}

fn behind(port: u16) -> f64 {
    let text = health::get(port, "/metrics");
    text.lines().find_map(|line| line.strip_prefix("assent_backup_behind_seconds ")).unwrap().parse().unwrap()
}

/// Records a decision; returns the size that the ledger has at least.
async fn decide(real: &RealCluster) -> u64 {
    let decision = real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(PATIENCE)).await.unwrap();
    decision.receipt.unwrap().seq().0 + 1
}

/// Records a decision and waits until the leader has shipped it; returns the ledger's size and the last piece.
async fn shipped(real: &RealCluster, leader: usize) -> (u64, PathBuf) {
    let size = decide(real).await;
    let applied = metric(port(real, leader), "assent_raft_applied_index");
    let last = || files(real.dir(), "log").pop();
    eventually("the log to be shipped", || last().is_some_and(|piece| range(&piece).1 >= applied)).await;
    (size, last().unwrap())
}

async fn healthy(port: u16) {
    eventually("a healthy backup", || !readiness(port).1.contains("backup") && behind(port) == 0.0).await;
}

/// Runs `assentd restore` for a node whose data directory is `n1/drill`.
async fn restore(commands: &Commands, dir: &Path, args: &[&str]) -> Output {
    let config = fs::read_to_string(dir.join("n1/assentd.toml")).unwrap();
    let lines = config.lines().map(|line| if line.starts_with("data_dir") { "data_dir = \"drill\"" } else { line });
    fs::write(dir.join("n1/drill.toml"), lines.collect::<Vec<_>>().join("\n")).unwrap();
    let args = [&["restore", "--config", "n1/drill.toml"], args].concat();
    commands.output(Program::Assentd, &args).await.unwrap()
}

/// The size of the ledger that a restore reports.
fn restored_size(output: &Output) -> u64 {
    assert_eq!(output.code, Some(0), "{}", output.err);
    output.out.split(' ').nth(1).unwrap().parse().unwrap()
}

async fn assert_restores(real: &RealCluster, size: u64) {
    let output = restore(real.cluster.commands(), real.dir(), &["--from", "backup"]).await;
    assert!(restored_size(&output) >= size && !output.out.contains("warning"), "{}", output.out);
}

/// Builds the library that makes a directory hang; returns its path and that of its flag file.
#[cfg(target_os = "linux")]
fn hang_library(dir: &Path) -> (PathBuf, PathBuf) {
    let (library, mut cc) = (dir.join("hang.so"), Command::new("cc"));
    cc.args(["-std=gnu23", "-shared", "-fPIC", "-o"]).arg(&library).arg(testdata("hang.c")).arg("-ldl");
    assert!(cc.status().unwrap().success());
    (library, dir.join("hang"))
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hanging_directory_is_reported_and_the_lag_survives_a_change_of_leader() {
    let temp = tempfile::tempdir().unwrap();
    let (library, flag) = hang_library(temp.path());
    let environment =
        [("LD_PRELOAD", library.to_str().unwrap()), ("HANG_FLAG", flag.to_str().unwrap()), ("HANG_UNDER", "/backup")];
    let mut real = create("hanging", 3, &environment).await;
    let leader = real.cluster.leader().await.unwrap();
    healthy(port(&real, leader)).await;

    fs::write(&flag, "").unwrap();
    let size = decide(&real).await;
    let decided = Instant::now();
    eventually("lag", || behind(port(&real, leader)) >= 10.0).await;
    let warning = health::wait(port(&real, leader), "/health/ready", "the backup is stalled").await;
    assert!(warning.contains("200 OK") && warning.contains("/backup"), "{warning}");
    eventually("a line in the log", || real.log_of(leader).contains("the backup is stalled")).await;
    let doctor = real.cluster.commands().output(Program::Assent, &["--config", "client.toml", "doctor"]).await.unwrap();
    assert!(doctor.code == Some(1) && doctor.out.contains("the backup is stalled"), "{}", doctor.out);

    real.cluster.kill(leader).unwrap();
    let next = real.cluster.leader().await.unwrap();
    let http = port(&real, next);
    eventually("the next leader's lag", || behind(http) > 0.0).await;
    let waited = decided.elapsed().as_secs_f64();
    assert!(behind(http) > waited - 5.0, "{} s of {waited} s", behind(http));
    health::wait(http, "/health/ready", "the backup is stalled").await;

    fs::remove_file(&flag).unwrap();
    healthy(http).await;
    assert_restores(&real, size).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_emptied_or_replaced_directory_is_reported_until_it_has_a_copy_again() {
    let real = create("emptied", 1, &[]).await;
    let (http, backup) = (port(&real, 0), real.dir().join("backup"));
    shipped(&real, 0).await;
    healthy(http).await;
    let logged = real.log_of(0).len();
    fs::rename(&backup, real.dir().join("unmounted")).unwrap();
    eventually("a new copy", || !files(real.dir(), "copies").is_empty()).await;
    assert!(real.log_of(0)[logged..].contains("the backup is broken"));
    healthy(http).await;
    assert_restores(&real, shipped(&real, 0).await.0).await;

    // The parts are lost, and a dangling link keeps new ones from being written.
    let parts = files(real.dir(), "parts")[0].parent().unwrap().to_owned();
    fs::remove_dir_all(&parts).unwrap();
    std::os::unix::fs::symlink("nowhere/parts", &parts).unwrap();
    let warning = health::wait(http, "/health/ready", "no new copy of the store").await;
    assert!(warning.contains("is missing"), "{warning}");
    assert_eq!(metric(http, "assent_backup_broken"), 1);
    let (size, _) = shipped(&real, 0).await;
    fs::remove_file(&parts).unwrap();
    healthy(http).await;
    assert_eq!(metric(http, "assent_backup_broken"), 0);
    assert_restores(&real, size).await;
}

/// Damages a running node's backup, and waits until the node has logged the cause and repaired it.
async fn is_repaired(real: &RealCluster, cause: &str, damage: impl FnOnce(&Path)) {
    shipped(real, 0).await;
    healthy(port(real, 0)).await;
    let logged = real.log_of(0).len();
    damage(real.dir());
    eventually(cause, || real.log_of(0)[logged..].contains(cause)).await;
    healthy(port(real, 0)).await;
    assert!(real.log_of(0)[logged..].contains("wrote a new copy of the store"));
    assert_restores(real, shipped(real, 0).await.0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damaged_parts_are_rewritten() {
    let real = create("parts", 1, &[]).await;
    let all = |dir: &Path| files(dir, "parts").into_iter();
    is_repaired(&real, "cannot decrypt", |dir| all(dir).for_each(|part| flip(&part))).await;
    is_repaired(&real, "is damaged: parts/", |dir| all(dir).for_each(|part| fs::write(part, "cut").unwrap())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_or_missing_log_piece_is_bridged_by_a_copy() {
    let real = create("pieces", 1, &[]).await;
    let last = |dir: &Path| files(dir, "log").pop().unwrap();
    is_repaired(&real, "cannot decrypt", |dir| flip(&last(dir))).await;
    is_repaired(&real, "lacks Raft entries", |dir| fs::remove_file(last(dir)).unwrap()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_newer_copy_is_skipped_by_a_restore_and_replaced_by_the_next_leader() {
    let mut real = create("newer", 1, &[]).await;
    let (dir, http) = (real.dir().to_owned(), port(&real, 0));
    // A second copy without waiting a day: a piece of the log is taken away until a copy bridges the gap.
    let older = files(&dir, "copies").remove(0);
    let (_, piece) = shipped(&real, 0).await;
    shipped(&real, 0).await;
    real.cluster.stop_all().await.unwrap();
    fs::rename(&piece, dir.join("piece")).unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    eventually("a second copy", || files(&dir, "copies").len() == 2).await;
    let (size, _) = shipped(&real, 0).await;
    real.cluster.kill(0).unwrap();
    fs::rename(dir.join("piece"), &piece).unwrap();
    let newer = files(&dir, "copies").pop().unwrap();
    flip(&newer);

    let output = restore(real.cluster.commands(), &dir, &["--from", "backup"]).await;
    assert!(restored_size(&output) >= size && output.out.contains("fell back to the older copy"), "{}", output.out);

    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let (size, _) = shipped(&real, 0).await;
    eventually("the damaged copy to be replaced", || !newer.exists()).await;
    healthy(http).await;
    assert!(real.log_of(0).contains("is damaged: cannot decrypt copies/"));
    assert!(older.exists() && files(&dir, "copies").len() == 2, "the intact copy was displaced");
    assert_restores(&real, size).await;
}

/// A backup of release fd046c0 with two copies, its archive and keys, and the output of that release's restore.
fn stored_backup() -> (tempfile::TempDir, Commands, String) {
    let temp = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    assert!(tar.arg("-xzf").arg(testdata("fd046c0.tar.gz")).arg("-C").arg(temp.path()).status().unwrap().success());
    let commands = Commands::new(Binaries::find().unwrap(), temp.path(), None);
    let expected = fs::read_to_string(temp.path().join("expected")).unwrap();
    (temp, commands, expected.trim_end().to_owned())
}

#[tokio::test]
async fn an_earlier_releases_backup_restores_from_either_copy_and_a_gap_is_stated() {
    let (temp, commands, expected) = stored_backup();
    let (dir, from) = (temp.path(), ["--from", "backup"]);
    let whole = restore(&commands, dir, &from).await;
    assert!(whole.out.contains(&expected) && !whole.out.contains("warning"), "{}{}", whole.out, whole.err);
    flip(&files(dir, "copies")[1]);
    let older = restore(&commands, dir, &from).await;
    assert!(older.out.contains(&expected) && older.out.contains("fell back"), "{}{}", older.out, older.err);

    let pieces = files(dir, "log");
    let [.., hit, end] = pieces.as_slice() else { panic!("{pieces:?}") };
    let ((first, last), end) = (range(hit), range(end).1);
    let loss =
        format!("{first} to {last} are missing or damaged in the backup, so Raft entries {first} to {end} are lost");
    for damage in [flip, |piece: &Path| fs::remove_file(piece).unwrap()] {
        damage(hit);
        let refused = restore(&commands, dir, &from).await;
        assert!(refused.code == Some(1) && refused.err.contains(&loss), "{}", refused.err);
        let accepted = restore(&commands, dir, &["--from", "backup", "--accept-loss"]).await;
        let size = restored_size(&accepted);
        assert!(size < restored_size(&whole) && accepted.out.contains(&loss), "{}", accepted.out);
        assert!(accepted.out.contains(&format!("from seq {size} on; this includes")), "{}", accepted.out);
    }
    flip(&files(dir, "copies")[0]);
    assert!(restore(&commands, dir, &from).await.err.contains("has no intact copy"));
}

#[tokio::test]
async fn both_steps_of_a_restore_can_be_repeated() {
    let (temp, commands, _) = stored_backup();
    let (dir, first, second) = (temp.path(), ["--from", "backup"], ["--lineage", "restored/signed"]);
    fs::create_dir_all(dir.join("n1/drill/lost+found")).unwrap();
    let text = || fs::read_to_string(dir.join("restored/lineage")).unwrap();
    restored_size(&restore(&commands, dir, &first).await);
    let signed = text();
    let sign = ["keys", "lineage", "--root", "keys/root.key", "--out", "restored/signed", "restored/lineage"];
    commands.run(Program::Assent, &sign).await.unwrap();

    let missing = restore(&commands, dir, &["--from", "nowhere"]).await;
    assert!(missing.code == Some(1) && missing.err.contains("nowhere: No such file"), "{}", missing.err);
    let early = restore(&commands, dir, &second).await;
    assert!(early.err.contains("did not finish"), "{}", early.err);
    restored_size(&restore(&commands, dir, &first).await);
    assert_eq!(text(), signed, "the signature must stay valid");

    assert_eq!(restore(&commands, dir, &second).await.code, Some(0));
    // As if the second step had been interrupted after it published the lineage.
    fs::write(dir.join("n1/drill/restoring"), "").unwrap();
    restored_size(&restore(&commands, dir, &first).await);
    assert_eq!(text(), signed);
    for _ in 0..2 {
        let output = restore(&commands, dir, &second).await;
        assert!(output.out.starts_with("lineage 1 "), "{}", output.err);
    }
    assert!(restore(&commands, dir, &first).await.err.contains("already contains a node's data"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erasure_points_at_the_backup_from_before_a_restore() {
    let mut real = create("earlier", 1, &[]).await;
    let earlier = files(real.dir(), "copies")[0].ancestors().nth(2).unwrap().to_owned();
    super::recovery::restore(&mut real, "lost").await;
    done(assent(&real, ENDORSE).await);
    done(assent(&real, &format!("kill-switch engage --tenant {TENANT} --tool any --because name")).await);
    let entry = done(assent(&real, "--json entries --type assent.kill-switch.set").await);
    let entry: serde_json::Value = serde_json::from_str(&entry).unwrap();
    let seq = entry["seq"].as_str().unwrap();
    let shown = done(assent(&real, &format!("show {seq}")).await);
    let commitment =
        shown.lines().find_map(|line| line.trim().strip_prefix("payload")?.split_whitespace().nth(1)).unwrap();
    let erase = format!("payload erase --tenant {TENANT} --seq {seq} --commitment {commitment} --because request");
    done(assent(&real, &erase).await);
    let warns = || readiness(port(&real, 0)).1.contains(&format!("erased data may remain in {}", earlier.display()));
    eventually("a warning", warns).await;
    fs::remove_dir_all(&earlier).unwrap();
    eventually("the warning to end", || !warns()).await;
}
