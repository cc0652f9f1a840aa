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
        let restored =
            restored_size(&restore(commands, dir, &["--from", "backup", "--accept-loss", flag, value]).await);
        assert!((kept..=first).contains(&restored), "{flag}: {restored} is not in {kept}..={first}");
        let lineage = LineageNote::parse(&fs::read(dir.join("restored/lineage")).unwrap()).unwrap().lineage;
        assert!(lineage.size.0 == restored && lineage.lost.unwrap().size.0 >= size);
    }
    done(assent(&real, "keys lineage --root keys/root.key --out signed restored/lineage").await);
    done(restore(commands, dir, &["--lineage", "signed"]).await);
}
