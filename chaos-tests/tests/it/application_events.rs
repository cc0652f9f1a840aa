//! Invariant: an application event is recorded once, a recorder can do nothing else, and refusals of known credentials are recorded.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;
use std::time::Duration;

use assent_chaos_tests::support::raw_client::{RawClient, with_token};
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_ledger::json::Value;
use assent_proto::describe::SERVICES;
use assent_proto::v1::batch_client::BatchClient;
use assent_proto::v1::ledger_client::LedgerClient;
use assent_sdk::{Client, Event, v1};
use assent_testkit::commands::Program;
use serde_json::json;

use super::payload_readers::{deadline, entries, issue, token};
use super::recovery::{assent, done, refused};

const EVENT: &str = "assent.application.event";

async fn cluster(name: &str, nodes: usize) -> (RealCluster, Client) {
    let real = RealCluster::create(name, |spec| spec.nodes = nodes).await;
    let recorder = issue(&real, TENANT, ("ci", "recorder", "")).await;
    let file = real.cluster.dir().join("ci.token");
    std::fs::write(&file, token("ci")).unwrap();
    std::fs::set_permissions(file, PermissionsExt::from_mode(0o600)).unwrap();
    (real, recorder)
}

/// Writes events without ids, whose targets count from 0.
fn write_events(real: &RealCluster, count: usize) {
    let lines = (0..count)
        .map(|number| format!("{}\n", json!({"type": "t", "target": number.to_string(), "data": {"n": number}})));
    std::fs::write(real.cluster.dir().join("events.jsonl"), lines.collect::<String>()).unwrap();
}

async fn targets(real: &RealCluster) -> Vec<usize> {
    let events = entries(&real.cluster.client().unwrap(), EVENT).await;
    events.iter().map(|entry| entry.body.get("target").and_then(Value::as_str).unwrap().parse().unwrap()).collect()
}

/// `ASSENT_EVENTS` sets the number of events.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_line_is_recorded_once_although_the_leader_is_killed() {
    let count = std::env::var("ASSENT_EVENTS").map_or(5_000, |count| count.parse().unwrap());
    let (mut real, _) = cluster("events", 3).await;
    write_events(&real, count);
    let leader = real.cluster.leader().await.unwrap();
    let (size, pid) = (real.cluster.info(leader).await.unwrap().size, real.cluster.pid(leader).unwrap().unwrap());
    let line = format!(
        "--token-file ci.token --deadline 60 --request-id {} record --file events.jsonl",
        Client::request_id().unwrap()
    );
    let kill = async {
        while real.cluster.info(leader).await.unwrap().size < size + count as u64 / 4 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        assert!(std::process::Command::new("kill").args(["-KILL", &pid.to_string()]).status().unwrap().success());
    };
    tokio::join!(async { done(assent(&real, &line).await) }, kill);
    let again = done(assent(&real, &line).await);
    assert!(again.contains(&format!("recorded 0 events; {count} already recorded")), "{again}");
    let mut targets = targets(&real).await;
    targets.sort_unstable();
    assert!(targets.iter().copied().eq(0..count), "{} entries", targets.len());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_keeps_its_order_within_a_quota_and_continues_after_a_wrong_line() {
    let (real, _) = cluster("events-quota", 1).await;
    done(assent(&real, "tenant quota acme --requests-per-second 50").await);
    write_events(&real, 200);
    let path = real.cluster.dir().join("events.jsonl");
    let right = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, right.replace(r#""target":"180""#, r#""target":"180"#)).unwrap();
    let line =
        format!("--token-file ci.token --request-id {} record --file events.jsonl", Client::request_id().unwrap());
    let stopped = assent(&real, &line).await;
    refused(&stopped, "180 events had been recorded");
    refused(&stopped, "line 181");
    refused(&stopped, "--skip 180 --request-id");
    std::fs::write(&path, right).unwrap();
    assert!(
        done(assent(&real, &format!("{line} --receipt-out receipts")).await)
            .contains("recorded 20 events; 180 already")
    );
    assert!(done(assent(&real, &format!("{line} --skip 190")).await).contains("recorded 0 events; 10 already"));
    refused(&assent(&real, &format!("{line} --skip 201")).await, "only 200 events");
    assert_eq!(targets(&real).await, (0..200).collect::<Vec<_>>());
    assert_eq!(std::fs::read_to_string(real.cluster.dir().join("receipts")).unwrap().lines().count(), 200);
    assert_eq!(
        done(assent(&real, "--token-file ci.token receipt verify receipts").await).matches("VALID").count(),
        200
    );
    assert!(!entries(&real.cluster.client().unwrap(), "assent.quota.exceeded").await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recorder_reads_only_its_identity_and_public_facts_of_the_cluster() {
    let (real, recorder) = cluster("events-role", 1).await;
    assert!(!recorder.record_event(&Event::new("t"), deadline()).await.unwrap().receipt.is_empty());
    let deliver = async |data: &str| {
        let mut event = Event::new("t");
        (event.id, event.data) = (Some("1".into()), serde_json::from_str(data).unwrap());
        recorder.record_event(&event, deadline()).await.map(|result| result.replayed).ok()
    };
    assert_eq!(deliver(r#"{"a":["é"],"b":100000000000000000001}"#).await, Some(false));
    assert_eq!(
        [
            deliver(r#"{ "b": 100000000000000000001, "a": [ "\u00e9" ] }"#).await,
            deliver(r#"{"a":["é"],"b":100000000000000000002}"#).await
        ],
        [Some(true), None]
    );
    let raw = RawClient::connect(&real.keys_dir(), real.cluster.nodes()[0].ports.client).await.unwrap();
    let (mut answered, mut forbidden) = (BTreeSet::new(), 0);
    for method in SERVICES.iter().flat_map(|service| service.methods) {
        match raw.send(method.path, &token("ci"), Vec::new()).await {
            Ok(_) => drop(answered.insert(method.name)),
            Err(status) => forbidden += usize::from(status.code() == tonic::Code::PermissionDenied),
        }
    }
    assert_eq!(answered, ["EvaluateStream", "Identities", "Info", "Keyring", "TokenKeys", "Whoami"].into());
    assert!(forbidden > 30, "{forbidden}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_refusal_of_a_known_credential_is_counted_once_and_strangers_not_at_all() {
    let (mut real, _) = cluster("refusals", 3).await;
    issue(&real, TENANT, ("gone", "agent", "")).await;
    done(assent(&real, "credential revoke --tenant acme --name gone").await);
    let size = real.cluster.leader_info().await.unwrap().size;
    real.cluster.wait_converged(size).await.unwrap();
    let call = || v1::EvaluateRequest { request_id: Client::request_id().unwrap(), ..allowed_call(1) };
    let command = |name: &str| v1::BatchCommand {
        evaluate: Some(call()),
        authorization: Some(format!("Bearer {}", token(name))),
        ..Default::default()
    };
    for node in real.cluster.nodes() {
        let raw = RawClient::connect(&real.keys_dir(), node.ports.client).await.unwrap();
        for name in ["ci", "gone", "stranger"] {
            let status = raw.evaluate(&token(name), call()).await.unwrap_err();
            assert!(!status.metadata().contains_key("assent-forwarded"));
            let batch = v1::BatchRequest { commands: vec![command(name)] };
            BatchClient::new(raw.channel()).submit(with_token(&token("stranger"), batch)).await.unwrap();
            let many = v1::EvaluateManyRequest { requests: vec![call()] };
            let _ = LedgerClient::new(raw.channel()).evaluate_many(with_token(&token(name), many)).await;
            raw.send("/assent.v1.State/Runs", &token(name), Vec::new()).await.unwrap_err();
        }
    }
    // A stopping node records its counts early.
    for node in 0..3 {
        real.cluster.stop(node).await.unwrap();
        real.cluster.start(node).unwrap();
        real.cluster.wait_ready().await.unwrap();
    }
    let mut counts = BTreeMap::<String, u64>::new();
    for line in done(assent(&real, "feed --all-tenants --once").await).lines() {
        let event: serde_json::Value = serde_json::from_str(line).unwrap_or_default();
        if event["metadata"]["event_code"] == "assent.request.refused" {
            assert_eq!([&event["metadata"]["tenant_uid"], &event["disposition"]], [TENANT, "Blocked"]);
            let body = &event["unmapped"]["body"];
            let key = [&event["actor"]["user"]["name"], &event["api"]["operation"], &body["reason"]]
                .map(|text| text.as_str().unwrap());
            *counts.entry(key.join(" ")).or_default() += body["count"].as_u64().unwrap();
        }
    }
    let methods = [("Ledger.Evaluate", 6), ("Ledger.EvaluateMany", 3), ("State.Runs", 3)];
    let expected = [("ci", "permission_denied"), ("gone", "unauthenticated")].into_iter().flat_map(|(name, reason)| {
        methods.map(|(method, count)| (format!("credential:{name} {method} {reason}"), count))
    });
    assert_eq!(counts, expected.collect());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ordinary_reads_of_each_role_are_no_refusals() {
    let (mut real, _) = cluster("no-refusals", 1).await;
    real.agent(TENANT).evaluate_many((0..80).map(allowed_call).collect(), deadline()).await.unwrap();
    for role in ["approver", "monitor", "tenant-admin", "auditor"] {
        done(
            assent(&real, &format!("credential issue --tenant acme --name {role} --role {role} --out {role}.token"))
                .await,
        );
        for line in ["calls --tenant acme", "policy history --tenant acme", "entries"] {
            done(assent(&real, &format!("--token-file {role}.token {line}")).await);
        }
    }
    done(assent(&real, "calls --tenant acme").await);
    real.cluster.stop(0).await.unwrap();
    real.cluster.start(0).unwrap();
    real.cluster.wait_ready().await.unwrap();
    assert_eq!(entries(&real.cluster.client().unwrap(), "assent.request.refused").await, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_import_says_how_to_continue() {
    let (real, _) = cluster("events-interrupted", 1).await;
    done(assent(&real, "tenant quota acme --requests-per-second 20").await);
    write_events(&real, 300);
    let line = "--token-file ci.token record --file events.jsonl";
    let mut command = real.cluster.commands().program(Program::Assent);
    let child = command.args(["--config", "client.toml"]).args(line.split(' ')).stderr(Stdio::piped()).spawn().unwrap();
    let started = async {
        while targets(&real).await.is_empty() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(CALL_MAX, started).await.unwrap();
    assert!(std::process::Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap().success());
    let message = String::from_utf8(child.wait_with_output().unwrap().stderr).unwrap();
    let (_, flags) = message.trim_end().split_once("run it again with ").unwrap();
    done(assent(&real, "tenant quota acme --clear requests_per_second").await);
    done(assent(&real, &format!("{line} {flags}")).await);
    assert_eq!(targets(&real).await, (0..300).collect::<Vec<_>>());
}
