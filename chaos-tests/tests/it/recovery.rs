//! Invariant: the root key's holder is never locked out, former members' keys end, and a restore lets nothing be redeemed a second time.

use std::fs;

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_sdk::Deadline;
use assent_testkit::commands::{Output, Program};
use serde_json::{Value, json};

use super::anchor_outage::assert_valid;
use super::every_command::play::{call, with_id};
use super::stored_ledgers::{door, play};

pub const ENDORSE: &str = "cluster endorse --root keys/root.key";
const SIGN: &str = "keys operator --root keys/root.key --origin assent.test/chaos --name rescue --token-out rescue.token --out rescue.json";

pub async fn run(real: &RealCluster, program: Program, line: &str) -> Output {
    real.cluster.commands().output(program, &line.split(' ').collect::<Vec<_>>()).await.unwrap()
}

pub async fn assent(real: &RealCluster, line: &str) -> Output {
    run(real, Program::Assent, &format!("--config client.toml {line}")).await
}

#[track_caller]
pub fn done(output: Output) -> String {
    assert_eq!(output.code, Some(0), "{}{}", output.out, output.err);
    output.out + &output.err
}

#[track_caller]
pub fn refused(output: &Output, words: &str) {
    assert!(output.code != Some(0) && output.err.contains(words), "{}{}", output.out, output.err);
}

/// Loses the first node's data and restores it from there; returns what the second step printed.
pub async fn restore(real: &mut RealCluster, lost: &str) -> String {
    real.cluster.stop_all().await.unwrap();
    fs::rename(real.dir().join("n1/data"), real.dir().join(lost)).unwrap();
    let restore = "restore --config n1/assentd.toml";
    done(run(real, Program::Assentd, &format!("{restore} --from {lost}")).await);
    done(assent(real, &format!("keys lineage --root keys/root.key --out {lost}.signed restored/lineage")).await);
    let second_step = format!("{restore} --lineage {lost}.signed");
    done(run(real, Program::Assentd, &second_step).await);
    // A crash just before the end of the second step leaves this mark.
    fs::write(real.dir().join("n1/data/restoring"), "").unwrap();
    let printed = done(run(real, Program::Assentd, &second_step).await);
    real.cluster.start(0).unwrap();
    real.cluster.wait_node_answering(0).await.unwrap();
    printed
}

async fn anchored(real: &mut RealCluster) {
    real.agent(TENANT).evaluate(allowed_call(1), Deadline::after(CALL_MAX)).await.unwrap();
    let size = real.cluster.leader_info().await.unwrap().size;
    real.cluster.wait_anchored(size).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn below_version_12_the_last_operator_stays_and_a_restore_warns() {
    let mut real = RealCluster::create("recovery-11", |spec| (spec.nodes, spec.kernel_version) = (1, Some(11))).await;
    refused(&assent(&real, "credential revoke --tenant - --name operator").await, "last operator");
    done(assent(&real, SIGN).await);
    refused(&assent(&real, "credential recover rescue.json").await, "needs kernel version 12");
    done(assent(&real, "credential issue --tenant - --name second --role operator --out second.token").await);
    done(assent(&real, "--token-file second.token credential revoke --tenant - --name second").await);
    assert!(restore(&mut real, "lost").await.contains("does NOT void"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_voids_what_was_outstanding_and_the_root_key_replaces_a_lost_token() {
    let mut real = RealCluster::create("recovery-12", |spec| (spec.nodes, spec.seal_seconds) = (1, 1)).await;
    refused(&assent(&real, "credential revoke --tenant - --name operator").await, "last operator");
    let read = || call("crm.read", json!({"n": 1}));
    let redeem = |decision: &Value| {
        let (id, seq, salt) = (&decision["decision_id"], &decision["seq"], &decision["request_salt"]);
        json!({"decision_id": id, "seq": seq, "request_salt": salt, "call": read()})
    };
    let first = door(&real.cluster).await;
    let mut before = play(&real.cluster, &first);
    before.people().await;
    before.policy().await;
    let running = before.ruled("Ledger.Evaluate", "agents", with_id(read()), "allow").await;
    before.ruled("Execution.Redeem", "agents", redeem(&running), "allow").await;
    let unused = before.ruled("Ledger.Evaluate", "agents", with_id(read()), "allow").await;

    assert!(!restore(&mut real, "lost").await.contains("WARNING"));
    // The token is lost too, and the only node is not endorsed yet.
    let token = real.keys_dir().join("operator.token");
    fs::remove_file(&token).unwrap();
    done(assent(&real, SIGN).await);
    done(assent(&real, "credential recover rescue.json").await);
    refused(&assent(&real, "credential recover rescue.json").await, "already exists");
    fs::rename(real.dir().join("rescue.token"), &token).unwrap();
    assert_eq!(done(assent(&real, ENDORSE).await).matches("retired").count(), 2);

    let list = format!("--json intents list --tenant {} --status void", super::stored_ledgers::TENANT);
    let void = done(assent(&real, &list).await);
    assert!(void.contains(unused["decision_id"].as_str().unwrap()), "{void}");
    assert!(!void.contains(running["decision_id"].as_str().unwrap()), "{void}");
    // The restore is not among the tenant's entries.
    for scope in [format!(" --tenant {}", super::stored_ledgers::TENANT), String::new()] {
        let calls = done(assent(&real, &format!("--json calls{scope}")).await);
        let outcome = |line| serde_json::from_str::<Value>(line).unwrap()["outcome"].clone();
        assert_eq!(Vec::from_iter(calls.lines().map(outcome)), ["running", "expired"], "{calls}");
    }

    let second = door(&real.cluster).await;
    let mut after = play(&real.cluster, &second);
    let denied = after.ruled("Execution.Redeem", "agents", redeem(&unused), "deny").await;
    assert_eq!(denied["codes"][0]["name"], "TOKEN_VOID");
    let outcome = json!({"decision_id": running["decision_id"], "seq": running["seq"], "status": "success"});
    after.ruled("Execution.Complete", "agents", outcome, "allow").await;
    let fresh = after.ruled("Ledger.Evaluate", "agents", with_id(read()), "allow").await;
    after.ruled("Execution.Redeem", "agents", redeem(&fresh), "allow").await;
    assert_eq!(done(assent(&real, "--json entries --type assent.ledger.restored").await).lines().count(), 1);
    real.cluster.take_identities().await.unwrap();
    anchored(&mut real).await;
    assert_valid(&real, "worm").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replaced_nodes_lose_their_keys_and_what_they_signed_stays_valid() {
    let mut real = RealCluster::create("retirement", |spec| (spec.forms_itself, spec.seal_seconds) = (true, 1)).await;
    anchored(&mut real).await;
    real.cluster.stop_all().await.unwrap();
    for node in ["n2", "n3"] {
        fs::remove_dir_all(real.dir().join(node).join("data")).unwrap();
    }
    restore(&mut real, "lost").await;
    assert_eq!(done(assent(&real, ENDORSE).await).matches("retired").count(), 6);
    assert!(
        assent(&real, "doctor")
            .await
            .out
            .contains("a seal needs 2 cosignatures, but the endorsed voters can provide 1")
    );
    for node in [1, 2] {
        real.cluster.start(node).unwrap();
        health::wait(real.cluster.node(node).unwrap().ports.http, "/health/ready", "200 OK").await;
        done(assent(&real, ENDORSE).await);
    }
    real.cluster.take_identities().await.unwrap();

    // The node that restored the ledger is replaced: the others know their lineage by its keys.
    real.make_leader(0).await;
    let decided = real.agent(TENANT).evaluate(allowed_call(2), Deadline::after(CALL_MAX)).await.unwrap();
    let founder = real.cluster.node(0).unwrap().id.to_string();
    real.cluster.stop(0).await.unwrap();
    fs::remove_dir_all(real.dir().join("n1/data")).unwrap();
    real.cluster.start(0).unwrap();
    health::wait(real.cluster.node(0).unwrap().ports.http, "/health/ready", "200 OK").await;
    real.cluster.take_identities().await.unwrap();
    let warning = format!("still valid: {founder}");
    assert!(!done(assent(&real, &format!("{ENDORSE} --no-retire")).await).contains("retired"));
    assert!(assent(&real, "doctor").await.out.contains(&warning));
    assert_eq!(done(assent(&real, ENDORSE).await).matches("retired").count(), 2);
    assert!(!assent(&real, "doctor").await.out.contains("still valid"));

    // A node checks its lineage when it starts.
    real.cluster.stop_all().await.unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    anchored(&mut real).await;
    assert!(real.cluster.infos().await.unwrap().iter().all(|(_, info)| !info.fenced));
    assert_valid(&real, "worm").await;
    let (agent, trust) = (real.agent(TENANT), real.cluster.trust().unwrap());
    trust.extend(&agent).await.unwrap();
    trust.receipt(&agent, &decided.response.receipt).await.unwrap();
}
