//! Invariant: while the archive hangs, an operator can resume the ledger, and a restore fails with the cause.

use std::ffi::OsString;

use super::*;
use crate::pruning;

/// The environment of a process whose archive hangs.
fn hanging(dir: &Path) -> [(&'static str, OsString); 3] {
    let (library, flag) = hang_library(dir);
    fs::write(&flag, "").unwrap();
    [("LD_PRELOAD", library.into()), ("HANG_FLAG", flag.into()), ("HANG_UNDER", "/worm".into())]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pruned_ledger_can_be_resumed() {
    let mut real = RealCluster::create("resume-pruned", |spec| spec.nodes = 1).await;
    real.cluster.stop_all().await.unwrap();
    real.cluster.edit_config(0, |text| text + &pruning::history(1)).unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    pruning::prune(&real.cluster, decide(&real).await).await;
    real.cluster.stop_all().await.unwrap();
    let environment = hanging(real.dir());
    real.cluster.start_with_environment(0, &environment).unwrap();
    real.cluster.wait_node_answering(0).await.unwrap();
    done(assent(&real, "--deadline 25 cluster resume --because outage").await);
    decide(&real).await;
}

#[test]
fn a_restore_fails_before_it_reads_the_backup() {
    let (temp, commands, _) = stored_backup();
    let mut restore = Command::new("timeout");
    restore.arg("60").arg(&commands.binaries().assentd);
    restore.args(["restore", "--config", "n1/assentd.toml", "--from", "backup"]);
    let output = restore.current_dir(temp.path()).envs(hanging(temp.path())).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1) && error.contains("anchor.directory is not responding"), "{error}");
    assert!(!temp.path().join("n1/data/db").exists());
}
