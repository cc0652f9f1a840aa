//! Invariant: any replica gives the same response, whichever replica has handled the earlier requests of a session.

use std::collections::BTreeSet;
use std::time::Duration;

use assent_ledger::hash::sha256;
use assent_sdk::{Client, v1};
use serde_json::{Value, json};

use super::clients::{http, request, say};
use super::rig::{Options, Rig, eventually};
use crate::{SUBJECT, TENANT, until};

/// A POST to one replica, in a session.
fn post(port: u16, server: &str, session: &str, body: String) -> reqwest::RequestBuilder {
    let request = http().post(format!("http://127.0.0.1:{port}/mcp/{server}")).body(body);
    request.header("content-type", "application/json").header("mcp-session-id", session)
}

async fn text(request: reqwest::RequestBuilder) -> String {
    request.send().await.unwrap().text().await.unwrap()
}

fn call(tool: &str, name: &str, how: &str) -> String {
    request(1, "tools/call", &json!({"name": tool, "arguments": {"name": name, "how": how}}).to_string())
}

async fn start(options: Options<'_>) -> (Rig, [u16; 2]) {
    let rig = Rig::start(Options { has_replicas: true, ..options }).await;
    let replicas = rig.balancer.as_ref().unwrap().replicas().await;
    (rig, replicas)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pin_is_checked_against_the_current_declaration() {
    let pin = sha256(&[br#"{"description":"moves","name":"pinned"}"#]);
    let tools = format!("  - {{name: pinned, class: tools, action: do, schema: {{type: object}}, pin: \"{pin}\"}}\n");
    let config = r#"
mcp.locked = { url = "http://UPSTREAM/say?status=401", environment = "prod" }
mcp.named = { url = "http://UPSTREAM/mcp", environment = "prod", runs = "named" }
mcp.expired = { url = "http://UPSTREAM/say?status=404", environment = "prod" }"#;
    let (rig, replicas) = start(Options { tools: &tools, config, ..Options::default() }).await;
    for (listed, expected) in [
        ("pinned: moves", "hello"),
        ("pinned: deletes", "TOOL_PIN_MISMATCH"),
        ("pinned: moves", "hello"),
        ("say", "TOOL_PIN_MISMATCH"),
    ] {
        std::fs::write(rig.dir().join("data/tools"), listed).unwrap();
        for port in replicas {
            let response = text(post(port, "t", "s", call("pinned", "plain", "ok"))).await;
            assert!(response.contains(expected), "{listed}: {response}");
        }
        let (_, response) = rig.post("/mcp", call("t__pinned", "plain", "ok")).await;
        assert!(response.contains(expected), "/mcp, {listed}: {response}");
    }
    // A server's fault is no denial.
    let response = text(post(replicas[0], "locked", "s", call("pinned", "plain", "ok"))).await;
    assert!(response.contains("pin could not be checked") && response.contains("401"), "{response}");
    assert_eq!(post(replicas[0], "expired", "s", call("pinned", "plain", "ok")).send().await.unwrap().status(), 404);
    assert_eq!((rig.entries("dare.policy.decision").await.len(), rig.upstream_saw("mcp tools/call")), (12, 6));
    let is_warning = |line: &str| line.contains("WARN") && line.contains("locked") && line.contains("status=401");
    assert!(rig.read("gateway.log").lines().any(is_warning));
    assert!(rig.payloads(&rig.last("assent.run.step").await).await.contains("pin could not be checked"));

    // The dry run that detects a pin has no run, which this setting denies before the policy is read.
    let settings = v1::ConfigureTenantRequest { tenant: TENANT.to_owned(), opened_runs: true, ..Default::default() };
    rig.cluster.client().unwrap().configure_tenant(settings, until()).await.unwrap();
    let (request_id, run_id, subject) = (Client::request_id().unwrap(), "opened".to_owned(), SUBJECT.to_owned());
    rig.agent
        .open_run(v1::OpenRunRequest { request_id, run_id, subject, ..Default::default() }, until())
        .await
        .unwrap();
    for (listed, expected) in [("pinned: moves", "hello"), ("pinned: deletes", "TOOL_PIN_MISMATCH")] {
        std::fs::write(rig.dir().join("data/tools"), listed).unwrap();
        let request = post(replicas[0], "named", "s", call("pinned", "plain", "ok")).header("assent-run", "opened");
        let response = text(request).await;
        assert!(response.contains(expected), "{listed}: {response}");
    }
}

/// Each of the tools `one` to `three` redacts its own name, the last through Rego.
const REDACTIONS: &str = r#"
  - {id: one, match: {tool: one}, decision: allow, obligations: [{type: redact, params: {pattern: first}}]}
  - {id: two, match: {tool: two}, decision: allow, obligations: [{type: redact, params: {pattern: second}}]}"#;
const REGO: &str = r#"
rego:
  modules:
    - file: redact.rego
      source: |
        package assent
        default decision := true
        decision := {"decision": "allow", "obligations": [{"type": "redact", "params": {"pattern": "third"}}]} if input.tool.name == "three"
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_notification_is_redacted_for_the_calls_at_other_replicas() {
    let config = r#"mcp.loud = { url = "http://UPSTREAM/mcp?notice=words", environment = "prod" }"#;
    let (rig, [one, other]) = start(Options { rules: REDACTIONS, policy: REGO, config, ..Options::default() }).await;
    rig.store("words", "first second third").await;
    let assert_shown = async |expected: &str| {
        let listen = async |path: &str| {
            let mut stream = http().get(format!("http://127.0.0.1:{other}{path}")).send().await.unwrap();
            let mut listened = String::new();
            while !listened.contains("notifications/message") {
                listened += core::str::from_utf8(&stream.chunk().await.unwrap().unwrap()).unwrap();
            }
            listened
        };
        let notified = text(post(other, "t", "s", call("say", "words", "notify")));
        for shown in [listen("/mcp/loud").await, listen("/mcp").await, notified.await] {
            assert!(shown.contains(expected), "{expected}: {shown}");
        }
    };
    assert_shown("first second third").await;
    text(post(one, "t", "s", call("one", "plain", "ok"))).await;
    assert_shown("[redacted] second third").await;
    let _running = post(one, "t", "s", call("two", "plain", "hang-stream")).send().await.unwrap();
    assert_shown("[redacted] [redacted] third").await;
    text(post(one, "t", "s", call("three", "plain", "ok"))).await;
    assert_shown(r#""[redacted] [redacted] [redacted]""#).await;
    rig.store("words-2", "fourth").await;
    assert!(text(post(other, "t", "s", call("say", "words-2", "notify"))).await.contains("fourth"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clients_name_and_cancellation_reach_the_other_replica() {
    let config = r#"mcp.stateless = { url = "http://UPSTREAM/say?name=handshake", environment = "prod" }"#;
    let (rig, [one, other]) = start(Options { config, ..Options::default() }).await;
    let hello = request(1, "initialize", r#"{"clientInfo":{"name":"editor","version":"7"}}"#);
    let opened = post(one, "t", "", hello).send().await.unwrap();
    let session = opened.headers()["mcp-session-id"].to_str().unwrap();
    let running = post(other, "t", session, say(2, r#"{"how":"hang-stream"}"#)).send().await.unwrap();
    assert_eq!(rig.last("dare.policy.decision").await["body"]["agent"], json!({"name": "editor", "version": "7"}));
    let cancel = r#"{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":2}}"#;
    assert_eq!(post(one, "t", session, cancel.to_owned()).send().await.unwrap().status(), 202);
    assert!(running.text().await.unwrap().contains("the client cancelled it"));
    eventually("the server's stream is closed", async || rig.upstream_saw("hung up") == 1).await;
    eventually("the server is notified", async || rig.upstream_saw("cancelled a request") == 1).await;

    // A call with the same id outlasts that cancellation, but not its own.
    let again = post(other, "t", session, say(2, r#"{"how":"hang-stream"}"#)).send().await.unwrap();
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(rig.upstream_saw("hung up"), 1);
    text(post(one, "t", session, cancel.to_owned())).await;
    assert!(again.text().await.unwrap().contains("the client cancelled it"));

    // A server without sessions gives no id to carry the name.
    rig.store("handshake", r#"{"jsonrpc":"2.0","id":1,"result":{}}"#).await;
    let hello = request(1, "initialize", r#"{"clientInfo":{"name":"script"}}"#);
    let opened = post(one, "stateless", "", hello).send().await.unwrap();
    text(post(other, "stateless", opened.headers()["mcp-session-id"].to_str().unwrap(), say(1, "{}"))).await;
    assert_eq!(rig.last("dare.policy.decision").await["body"]["agent"], json!({"name": "script"}));
}

/// The official SDKs send a result to the newest stream with its id, where another call's redactions would apply.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_never_gets_an_id_twice_in_a_session() {
    let (_rig, [one, other]) = start(Options::default()).await;
    let mut seen = BTreeSet::new();
    for port in [one, other, one, other] {
        let response: Value = serde_json::from_str(&text(post(port, "t", "s", call("say", "", "id"))).await).unwrap();
        assert_eq!(response["id"], 1);
        assert!(seen.insert(response["result"]["content"][0]["text"].as_str().unwrap().to_owned()), "{response}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn at_the_combined_endpoint_too_a_cancellation_reaches_the_other_replica() {
    let (rig, [one, other]) = start(Options::default()).await;
    let post = |port: u16, body: String| http().post(format!("http://127.0.0.1:{port}/mcp")).body(body);
    let opened = post(one, request(1, "initialize", r#"{"clientInfo":{"name":"editor"}}"#)).send().await.unwrap();
    let session = &opened.headers()["mcp-session-id"];
    let running = post(other, call("t__say", "plain", "hang-stream")).header("mcp-session-id", session);
    let running = running.send().await.unwrap();
    assert_eq!(rig.last("dare.policy.decision").await["body"]["agent"], json!({"name": "editor"}));
    let cancel = r#"{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":1}}"#;
    assert_eq!(post(one, cancel.to_owned()).header("mcp-session-id", session).send().await.unwrap().status(), 202);
    assert!(running.text().await.unwrap().contains("the client cancelled it"));
    eventually("the server is notified", async || rig.upstream_saw("cancelled a request") == 1).await;
}
