//! Invariant: a rehearsal reports what a restore would lose and leaves no file behind. A restore that is stopped early declares its loss.

use std::collections::BTreeMap;

use assent_ledger::lineage::LineageNote;

use super::*;
use crate::recovery::refused;

async fn rehearse(real: &RealCluster, args: &[&str]) -> Output {
    let args = [&["rehearse", "--config", "n1/assentd.toml", "--scratch", "."], args].concat();
    real.cluster.commands().output(Program::Assentd, &args).await.unwrap()
}

/// All paths below a directory, with their modification times.
fn tree(dir: &Path) -> BTreeMap<PathBuf, std::time::SystemTime> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap() {
        let entry = entry.unwrap();
        found.insert(entry.path(), entry.metadata().unwrap().modified().unwrap());
        if entry.file_type().unwrap().is_dir() {
            found.extend(tree(&entry.path()));
        }
    }
    // The harness stores the output of commands there.
    found.retain(|path, _| !path.starts_with(dir.join("commands")));
    found
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rehearsal_changes_nothing_and_an_early_stop_is_a_declared_loss() {
    let mut real = create("rehearsal", 1, &[]).await;
    let (kept, _) = shipped(&real, 0).await;
    let since_epoch = std::time::UNIX_EPOCH.elapsed().unwrap();
    let time = assent_ledger::ids::Time(since_epoch.as_micros().try_into().unwrap()).to_string();
    // One command with two entries: the system's, then the tenant's.
    done(assent(&real, "tenant create unwanted").await);
    let created = assent(&real, "--json entries --tenant - --type assent.tenant.created").await.out;
    let created: serde_json::Value = serde_json::from_str(created.lines().next_back().unwrap()).unwrap();
    let first: u64 = created["seq"].as_str().unwrap().parse().unwrap();
    let (size, _) = shipped(&real, 0).await;
    real.cluster.wait_anchored(size).await.unwrap();
    shipped(&real, 0).await;
    assert!(restored_size(&rehearse(&real, &[]).await) >= size);
    real.cluster.stop_all().await.unwrap();

    let (before, unwanted) = (tree(real.dir()), (first + 1).to_string());
    let stopped = rehearse(&real, &["--before-entry", &unwanted]).await;
    refused(&stopped, "would lose entries");
    assert!(stopped.out.contains("anchored entries, seq"), "{}", stopped.out);
    refused(&rehearse(&real, &["--before-time", "2001-01-01"]).await, "from before the stop");
    refused(&rehearse(&real, &["--from", "n1/data"]).await, "data directory");
    assert_eq!(tree(real.dir()), before);

    let (commands, dir) = (real.cluster.commands(), real.dir());
    refused(&restore(commands, dir, &["--from", "backup", "--before-time", &time]).await, "--accept-loss");
    for (flag, value) in [("--before-time", &time), ("--before-entry", &unwanted)] {
        let output = restore(commands, dir, &["--from", "backup", "--accept-loss", flag, value]).await;
        let restored = restored_size(&output);
        assert!(output.out.contains("--skip-entries"), "{}", output.out);
        assert!((kept..=first).contains(&restored), "{flag}: {restored} is not in {kept}..={first}");
        let lineage = LineageNote::parse(&fs::read(dir.join("restored/lineage")).unwrap()).unwrap().lineage;
        assert!(lineage.size.0 == restored && lineage.lost.unwrap().size.0 >= size);
    }
    done(assent(&real, "keys lineage --root keys/root.key --out signed restored/lineage").await);
    done(restore(commands, dir, &["--lineage", "signed"]).await);
    serves_and_backs_up(&mut real).await;
}

/// Starts the restored node beside the old lineage's backup, which has later log pieces.
async fn serves_and_backs_up(real: &mut RealCluster) {
    let (dir, old_log) = (real.dir().to_owned(), files(real.dir(), "log"));
    fs::remove_dir_all(dir.join("n1/data")).unwrap();
    fs::rename(dir.join("n1/drill"), dir.join("n1/data")).unwrap();
    real.cluster.start(0).unwrap();
    real.cluster.wait_node_answering(0).await.unwrap();
    done(assent(real, ENDORSE).await);
    real.cluster.take_identities().await.unwrap();
    assert!(!done(assent(real, "tenant list").await).contains("unwanted"));
    let size = decide(real).await;
    real.cluster.wait_anchored(size).await.unwrap();
    let copies = old_log[0].ancestors().nth(3).unwrap().join("1/copies");
    let is_complete = |copy: fs::DirEntry| !copy.file_name().to_string_lossy().contains('#');
    eventually("the new lineage's copy", || fs::read_dir(&copies).into_iter().flatten().flatten().any(is_complete))
        .await;
    healthy(port(real, 0)).await;
    assert!(restored_size(&rehearse(real, &[]).await) >= size);
    assert_eq!(files(&dir, "log"), old_log);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stop_that_the_lineage_cannot_declare_is_refused() {
    let mut real = create("undeclared", 1, &[]).await;
    shipped(&real, 0).await;
    // A file in place of the archive keeps later entries from being anchored.
    let (archive, away) = (real.dir().join("worm"), real.dir().join("away"));
    let size = decide(&real).await;
    real.cluster.wait_anchored(size).await.unwrap();
    fs::rename(&archive, &away).unwrap();
    fs::write(&archive, "").unwrap();
    let seq = (shipped(&real, 0).await.0 - 1).to_string();
    real.cluster.kill(0).unwrap();
    fs::remove_file(&archive).unwrap();
    fs::rename(&away, &archive).unwrap();

    refused(&rehearse(&real, &["--before-entry", &seq]).await, "cannot declare");
    let (commands, dir) = (real.cluster.commands(), real.dir());
    let output = restore(commands, dir, &["--from", "backup", "--accept-loss", "--before-entry", &seq]).await;
    refused(&output, "cannot declare");
    assert!(!dir.join("restored/lineage").exists());
    let suggested = output.err.rsplit("--before-entry ").next().unwrap().split_whitespace().next().unwrap();
    let output = restore(commands, dir, &["--from", "backup", "--accept-loss", "--before-entry", suggested]).await;
    assert!(done(output).contains("are lost"));
}
