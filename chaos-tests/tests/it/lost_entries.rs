//! Invariant: no report or evidence is complete across a restore that lost entries, and other periods stay complete.

use std::fs;

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_evidence::report::{ReportStatement, Reporter, chain_path, findings_path};
use assent_evidence::{Files, PAGE, PageFormat, Proven};
use assent_ledger::evidence::{CONTENTS, Contents, Listed};
use assent_ledger::keys::{PublicKey, SecretKey};
use assent_sdk::Deadline;
use assent_testkit::commands::Program;
use assent_testkit::forge;

use super::recovery::{ENDORSE, assent, done, restore};

/// Decides a call and waits until it is anchored; returns its time.
pub(super) async fn anchored_call(real: &mut RealCluster) -> String {
    let seq = real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(CALL_MAX)).await.unwrap().response.seq;
    real.cluster.wait_anchored(seq + 1).await.unwrap();
    let shown: serde_json::Value =
        serde_json::from_str(&assent(real, &format!("--json show {seq}")).await.out).unwrap();
    shown["leaf"]["time"].as_str().unwrap().to_owned()
}

async fn restore_and_call(real: &mut RealCluster, name: &str) -> String {
    restore(real, name).await;
    done(assent(real, ENDORSE).await);
    real.cluster.take_identities().await.unwrap();
    anchored_call(real).await
}

async fn verify(real: &RealCluster, line: &str, code: i32, expected: &str) -> String {
    let args: Vec<&str> = line.split(' ').chain(["--root-key", "keys/root.pub"]).collect();
    let output = real.cluster.commands().output(Program::AssentVerify, &args).await.unwrap();
    assert!(output.code == Some(code) && output.out.contains(expected), "{line}: {}{}", output.out, output.err);
    output.out
}

/// Rewrites a report with one chain file in format `report/1`.
fn rewrite_as_v1(real: &RealCluster, name: &str) {
    let dir = real.dir().join(name);
    let read = |path: &str| fs::read(dir.join(path)).unwrap();
    let root: PublicKey = fs::read_to_string(real.dir().join("keys/root.pub")).unwrap().trim().parse().unwrap();
    let mut contents = Contents::verify(&read(CONTENTS)).unwrap();
    let mut files: Files = contents.files.iter().map(|it| (it.path.clone(), read(&it.path))).collect();
    let mut statement = ReportStatement::parse(&contents.about).unwrap().unwrap();
    statement.common.format = PageFormat::ReportV1;
    let mut reporter = Reporter::new(&statement, &[]);
    reporter.read("", &files.remove(&chain_path(0)).unwrap()).unwrap();
    reporter.tally("", &files.remove(&findings_path(0)).unwrap_or_default()).unwrap();
    let proven = Proven::verify_report(&contents.origin, &root, &files).unwrap();
    fs::write(dir.join(PAGE), reporter.finish(&proven, &statement).unwrap().html).unwrap();
    let key = SecretKey::from_seed(&[1; 32]);
    (contents.signer, contents.about) = (key.public(), statement.to_lines());
    contents.files = contents.files.iter().map(|it| Listed::new(it.path.clone(), &read(&it.path))).collect();
    fs::write(dir.join(CONTENTS), contents.sign(&key).unwrap()).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_periods_with_a_loss_are_incomplete() {
    let mut real = RealCluster::create("lost-entries", |spec| (spec.nodes, spec.seal_seconds) = (1, 1)).await;
    done(assent(&real, &format!("credential issue --tenant {TENANT} --name own --role auditor --out own")).await);
    done(assent(&real, "keys log --out clerk.key").await);
    fs::write(real.dir().join("assertions"), "never ran tool wire\n").unwrap();
    let kept = anchored_call(&mut real).await;
    real.cluster.stop_all().await.unwrap();
    let data = real.dir().join("n1/data");
    forge::copy(&data, &real.dir().join("older")).unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let (lost, also_lost) = (anchored_call(&mut real).await, anchored_call(&mut real).await);
    let options = format!("--tenant {TENANT} --because test --sign-with clerk.key");
    let report = format!("--token-file own report {options} --assertions assertions");
    done(assent(&real, &format!("{report} --until {also_lost} issued")).await);

    real.cluster.stop_all().await.unwrap();
    fs::remove_dir_all(&data).unwrap();
    fs::rename(real.dir().join("older"), &data).unwrap();
    let resumed = restore_and_call(&mut real, "lossy").await;
    let end = restore_and_call(&mut real, "lossless").await;

    for (name, period, code, expected) in [
        ("before", format!("--until {kept}"), 0, "complete for the period"),
        ("inside", format!("--since {lost} --until {also_lost}"), 21, "NOT COMPLETE"),
        ("after", format!("--since {resumed} --until {end}"), 0, "complete for the period"),
    ] {
        assert!(done(assent(&real, &format!("{report} {period} {name}")).await).contains(expected), "{name}");
        verify(&real, &format!("report {name}"), code, expected).await;
        done(assent(&real, &format!("--token-file own evidence {options} {period} {name}-evidence")).await);
        verify(&real, &format!("evidence {name}-evidence"), 0, expected).await;
    }
    verify(&real, "report issued --lineage lossless.signed", 0, "complete for the period").await;
    verify(&real, "report issued --lineage lossy.signed", 21, "lineage 1 lost entries").await;
    let loss = "lineage 1 lost entries";
    let declared = verify(&real, "report inside", 21, loss).await;
    let confirmed = verify(&real, "report inside --lineage lossy.signed", 21, loss).await;
    assert_eq!(confirmed.matches(loss).count(), declared.matches(loss).count(), "{confirmed}");

    rewrite_as_v1(&real, "after");
    verify(&real, "report after", 21, "completeness is not proven").await;
    verify(&real, "report after --lineage lossless.signed", 0, "complete for the period").await;
    rewrite_as_v1(&real, "before");
    verify(&real, "report before", 0, "complete for the period").await;
}
