//! Invariant: no report or evidence is complete across a restore that lost entries, and other periods stay complete.

use std::fs;

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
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
}
