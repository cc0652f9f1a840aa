//! Invariant: a restore records its loss in every chain, and applies the anchored restrictions again, from verified spans only.

use super::*;
use crate::recovery::{refused, run};

/// Anchors these commands, stops the ledger, and returns the position of the first.
async fn lose(real: &mut RealCluster, commands: &[&str]) -> u64 {
    let size = decide(real).await;
    real.cluster.wait_anchored(size).await.unwrap();
    let (first, _) = shipped(real, 0).await;
    let lost = real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(PATIENCE)).await.unwrap();
    fs::write(real.dir().join("lost.receipt"), &lost.response.receipt).unwrap();
    for command in commands {
        done(assent(real, command).await);
    }
    let (size, _) = shipped(real, 0).await;
    real.cluster.wait_anchored(size).await.unwrap();
    shipped(real, 0).await;
    real.cluster.stop_all().await.unwrap();
    fs::rename(real.dir().join("backup"), real.dir().join("older")).unwrap();
    first
}

async fn restore(real: &RealCluster, flags: &str) -> Output {
    run(real, Program::Assentd, &format!("restore --config n1/assentd.toml {flags}")).await
}

/// Runs the first step and signs its lineage; returns what the step printed.
async fn prepare(real: &RealCluster, before: u64, signed: &str) -> String {
    fs::remove_dir_all(real.dir().join("n1/data")).unwrap();
    let printed = done(restore(real, &format!("--from older --accept-loss --before-entry {before}")).await);
    done(assent(real, &format!("keys lineage --root keys/root.key --out {signed} restored/lineage")).await);
    printed
}

async fn serve(real: &mut RealCluster) {
    real.cluster.start(0).unwrap();
    real.cluster.wait_node_answering(0).await.unwrap();
    done(assent(real, ENDORSE).await);
    real.cluster.take_identities().await.unwrap();
}

#[track_caller]
fn line<'a>(printed: &'a str, words: &str) -> &'a str {
    printed.lines().find(|line| line.contains(words)).unwrap_or_else(|| panic!("no {words} in {printed}"))
}

async fn count(real: &RealCluster, tenant: &str, kind: &str) -> usize {
    let listed = assent(real, &format!("--json entries --tenant {tenant} --type assent.{kind}")).await;
    done(listed).lines().filter(|line| line.starts_with('{')).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restrictions_survive_repeated_restores_of_one_backup_and_grants_are_listed() {
    let mut real = create("reapplied", 1, &[]).await;
    for tenant in ["one", "gone", "mistake"] {
        done(assent(&real, &format!("tenant create {tenant}")).await);
    }
    done(assent(&real, "credential issue --tenant one --name leaked --role auditor --out leaked.token").await);
    let commands = [
        "credential revoke --tenant one --name leaked",
        "credential issue --tenant one --name intruder --role auditor --out intruder.token",
        "principal register leaver --tenant one",
        "principal disable leaver --tenant one",
        "kill-switch engage --tenant one --tool pay --because incident",
        "hold place case --tenant one --no-bucket",
        "tenant offboard gone --because contract --confirm gone",
        "tenant offboard mistake --because typo --confirm mistake",
    ];
    let first = lose(&mut real, &commands).await;
    // The first lineage never anchors, so only the archive before it shows the loss.
    prepare(&real, first, "abandoned").await;
    done(restore(&real, "--lineage abandoned").await);
    let planned = prepare(&real, first, "signed").await;
    assert!(line(&planned, "intruder").contains("will NOT be applied again"), "{planned}");
    let mistake = line(&planned, "tenant mistake").split([' ', ',']).find_map(|word| word.parse::<u64>().ok()).unwrap();

    refused(&restore(&real, "--lineage signed --skip-entries 1").await, "no entry from 1 to 1");
    let second_step = format!("--lineage signed --skip-entries {mistake}");
    let report = done(restore(&real, &second_step).await);
    assert!(line(&report, "leaked").starts_with("applied again"), "{report}");
    assert!(line(&report, "tenant mistake").starts_with("NOT applied again"), "{report}");
    assert!(done(restore(&real, &second_step).await).contains(line(&report, "leaked")));
    // A crash just before the end of the second step leaves this mark.
    fs::write(real.dir().join("n1/data/restoring"), format!("skipping {mistake}-{mistake}")).unwrap();
    refused(&restore(&real, "--lineage signed").await, "the interrupted attempt had --skip-entries");
    done(restore(&real, &second_step).await);

    serve(&mut real).await;
    for token in ["leaked", "intruder"] {
        refused(&assent(&real, &format!("--token-file {token}.token whoami")).await, "UNAUTHENTICATED");
    }
    for kind in ["credential.revoked", "principal.disabled", "kill-switch.set", "hold.placed"] {
        assert_eq!(count(&real, "one", kind).await, 1, "{kind}");
    }
    for tenant in ["-", TENANT, "one", "gone", "mistake"] {
        assert_eq!(count(&real, tenant, "ledger.entries-lost").await, 1, "{tenant}");
        assert_eq!(count(&real, tenant, "tenant.offboarded").await, usize::from(tenant == "gone"), "{tenant}");
    }
    let size = decide(&real).await;
    real.cluster.wait_anchored(size).await.unwrap();
    real.cluster.stop_all().await.unwrap();
    let verified = done(run(&real, Program::AssentVerify, "worm --root-key keys/root.pub").await);
    assert!(verified.contains("lineage 1 continues from here"), "{verified}");

    let planned = prepare(&real, first, "third").await;
    assert!(line(&planned, "tenant mistake").contains("will NOT be applied again"), "{planned}");
    assert!(line(&planned, "tenant gone").contains("will be applied again"), "{planned}");
    refused(&restore(&real, "--from older").await, "that lineage 1 declared lost");
    prepare(&real, first, "last").await;
    done(restore(&real, "--lineage last").await);
    assert_losses_are_reported(&real).await;
}

/// Lineages 1 and 3 lost anchored entries.
async fn assert_losses_are_reported(real: &RealCluster) {
    let verify = async |line: &str| {
        let output = run(real, Program::AssentVerify, &format!("{line} --root-key keys/root.pub")).await;
        output.out + &output.err
    };
    for printed in [verify("worm").await, verify("show worm").await] {
        for lineage in ["lineage 1 continues", "lineage 3 continues"] {
            assert!(!line(&printed, lineage).contains("this copy lacks"), "{printed}");
        }
    }
    line(&verify("replay worm").await, "a restore lost entries");
    let ledger = real.dir().join("worm/assent.test_chaos");
    fs::rename(ledger.join("from-1"), real.dir().join("removed")).unwrap();
    assert!(line(&verify("worm").await, "lineage 3 continues").contains("this copy lacks"));
    fs::rename(real.dir().join("removed"), ledger.join("from-1")).unwrap();
    fs::remove_dir_all(ledger.join("from-3")).unwrap();
    line(&verify("worm").await, "from-3 is missing");
    fs::remove_file(ledger.join("lineage/3")).unwrap();
    line(&verify("worm --receipt lost.receipt").await, "inside a signed loss of lineage 1");
    fs::remove_file(ledger.join("lineage/1")).unwrap();
    let older = verify("worm --receipt lost.receipt").await;
    assert!(older.contains("1 of 1 receipts confirmed") && older.contains("from-1 was not read"), "{older}");
}

/// Replaces the first letter of `name` in the packs of one archive.
fn alter(real: &RealCluster, spans: &str, name: &[u8]) {
    for span in fs::read_dir(real.dir().join("worm/assent.test_chaos").join(spans)).unwrap() {
        let pack = span.unwrap().path().join("pack-0");
        let mut bytes = fs::read(&pack).unwrap_or_default();
        if let Some(at) = bytes.windows(name.len()).position(|window| window == name) {
            bytes[at] = b'x';
            fs::remove_file(&pack).unwrap();
            fs::write(&pack, bytes).unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_earlier_restores_choices_hold_unless_its_own_span_is_damaged() {
    let mut real = create("choices", 1, &[]).await;
    let [case, unwanted, later] =
        ["case", "unwanted", "later"].map(|name| format!("hold place {name} --no-bucket --tenant -"));
    done(assent(&real, &case).await);
    let first = lose(&mut real, &["hold release case --tenant -", &case, &unwanted]).await;
    let planned = prepare(&real, first, "first").await;
    let skipped = line(&planned, "unwanted").split([' ', ',']).find_map(|word| word.parse::<u64>().ok()).unwrap();
    done(restore(&real, &format!("--lineage first --skip-entries {skipped}")).await);
    serve(&mut real).await;
    crate::lost_entries::anchored_call(&mut real).await;
    done(assent(&real, &later).await);
    crate::lost_entries::anchored_call(&mut real).await;
    real.cluster.stop_all().await.unwrap();

    alter(&real, "from-1/spans.2", b"later");
    let planned = prepare(&real, first, "second").await;
    line(&planned, "damaged");
    assert!(line(&planned, "unwanted").contains("will NOT be applied again"), "{planned}");

    alter(&real, "from-1/spans.2", b"case-");
    prepare(&real, first, "third").await;
    let report = done(restore(&real, "--lineage third").await);
    assert!(line(&report, "hold.placed case").starts_with("applied again"), "{report}");
    assert!(line(&report, "hold.released case").starts_with("NOT applied again"), "{report}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_altered_entry_is_reported_and_not_applied() {
    let mut real = create("altered", 1, &[]).await;
    let commands = ["hold place genuine --no-bucket --tenant -", "hold place altered --no-bucket --tenant -"];
    let first = lose(&mut real, &commands).await;
    alter(&real, "spans.2", b"altered");
    prepare(&real, first, "signed").await;
    let report = done(restore(&real, "--lineage signed").await);
    assert!(line(&report, "genuine").starts_with("applied again") && !report.contains("xltered"), "{report}");
    assert!(line(&report, "damaged").starts_with("NOT applied again: 1 of the entries"), "{report}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_report_names_a_loss_that_was_never_anchored() {
    let mut real = create("unanchored", 1, &[]).await;
    done(assent(&real, &format!("credential issue --tenant {TENANT} --name own --role auditor --out own")).await);
    let (size, _) = shipped(&real, 0).await;
    real.cluster.wait_anchored(size).await.unwrap();
    let (archive, unmounted) = (real.dir().join("worm"), real.dir().join("unmounted"));
    fs::rename(&archive, &unmounted).unwrap();
    fs::write(&archive, "").unwrap();
    let [_, (_, gap), _] = [shipped(&real, 0).await, shipped(&real, 0).await, shipped(&real, 0).await];
    real.cluster.kill(0).unwrap();
    fs::remove_file(gap).unwrap();
    fs::remove_file(&archive).unwrap();
    fs::rename(unmounted, archive).unwrap();

    fs::remove_dir_all(real.dir().join("n1/data")).unwrap();
    let printed = done(restore(&real, "--from backup --accept-loss").await);
    assert!(printed.contains("the archive matches the ledger"), "{printed}");
    done(assent(&real, "keys lineage --root keys/root.key --out signed restored/lineage").await);
    done(restore(&real, "--lineage signed").await);
    serve(&mut real).await;
    let end = crate::lost_entries::anchored_call(&mut real).await;
    done(assent(&real, &format!("--token-file own report --tenant {TENANT} --until {end} report")).await);
    let verified = done(run(&real, Program::AssentVerify, "report report --root-key keys/root.pub").await);
    assert!(verified.contains("NOT COMPLETE") && verified.contains("lineage 1 lost entries"), "{verified}");
    real.cluster.stop_all().await.unwrap();
    line(&done(run(&real, Program::AssentVerify, "worm --root-key keys/root.pub").await), "its restore lost entries");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_an_unused_identity_is_reused() {
    let mut real = create("reused", 1, &[]).await;
    real.cluster.stop_all().await.unwrap();
    let init = || run(&real, Program::Assentd, "init --config n1/assentd.toml --reuse");
    refused(&init().await, "already");
    fs::remove_dir_all(real.dir().join("n1/data")).unwrap();
    assert_eq!(done(init().await), done(init().await));
}
