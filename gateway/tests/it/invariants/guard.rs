//! Invariant: the gateway and `assent mcp` treat a call alike, also where an older kernel needs a fallback.

use serde_json::{Value, json};

use super::clients::{request, say};
use super::rig::{Options, Rig};

const RULES: &str = r#"
  - {id: other, match: {tool: say, parameters: {name: {in: [diary]}}}, decision: compute, compute: {set: {name: plain}}}"#;

/// Sends messages to the gateway and to a relay. Returns for each the last response, and the last decision and outcome on the record.
async fn on_both(rig: &Rig, messages: &[String]) -> [(String, Value, Value); 2] {
    let recorded =
        async |response| (response, rig.last("dare.policy.decision").await, rig.last("dare.tool.response").await);
    let (mut relay, mut responses) = (rig.relay(), [String::new(), String::new()]);
    let mut session = reqwest::header::HeaderMap::new();
    for message in messages {
        let response = rig.request("/mcp/t", message.clone()).headers(session.clone()).send().await.unwrap();
        if let Some(id) = response.headers().get("mcp-session-id") {
            session.insert("mcp-session-id", id.clone());
        }
        responses[0] = response.text().await.unwrap();
    }
    let over_http = recorded(responses[0].clone()).await;
    messages.iter().for_each(|message| responses[1] = relay.ask(message));
    [over_http, recorded(responses[1].clone()).await]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_record_the_same_of_a_call() {
    let rig = Rig::start(Options { rules: RULES, ..Options::default() }).await;
    let hello = request(1, "initialize", r#"{"clientInfo":{"name":"Some Editor","version":"7 (beta)"}}"#);
    for (how, status) in [("ok", "success"), ("fail", "unknown"), ("error", "unknown")] {
        let call = say(2, &json!({"name": "diary", "how": how}).to_string());
        for (response, decision, outcome) in on_both(&rig, &[hello.clone(), call]).await {
            assert!(response.contains("hello"), "the replacement runs: {response}");
            assert!(format!("{decision}{}", rig.payloads(&decision).await).contains("Some-Editor"), "{decision}");
            let found = (
                &outcome["body"]["status"],
                &outcome["payloads"][0]["content_type"],
                &outcome["body"]["taint"][0]["source"],
            );
            assert_eq!(found, (&json!(status), &json!("application/json"), &json!("tool-output")), "{outcome}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_redeem_in_a_second_step_where_the_kernel_needs_it() {
    let rig = Rig::start(Options { rules: RULES, kernel_version: Some(5), ..Options::default() }).await;
    for (response, _, outcome) in on_both(&rig, &[say(1, r#"{"name":"diary"}"#)]).await {
        assert!(response.contains("hello") && outcome["body"]["status"] == "success", "{response} {outcome}");
    }
    assert_eq!(rig.call("file", json!({"path": "plain"})).await["output"], "hello");
    assert_eq!(rig.entries("dare.tool.request").await.len(), 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn before_version_12_directory_rules_fail_closed_and_content_gets_its_own_run() {
    let rules = "  - {id: private, match: {tool: file, parameters: {path: {within: [/private]}}}, decision: deny}";
    let rig = Rig::start(Options { rules, kernel_version: Some(11), ..Options::default() }).await;
    assert_eq!(rig.call("file", json!({"path": "plain"})).await["status"], "denied");
    let read = request(1, "resources/read", r#"{"uri":"plain"}"#);
    assert!(rig.post("/mcp/t", read.clone()).await.1.contains("hello") && rig.relay().ask(&read).contains("hello"));
    let steps = rig.entries("assent.run.step").await;
    assert!(
        steps.len() == 2 && steps.iter().all(|step| step["run_id"].as_str().unwrap().starts_with("content-")),
        "{steps:?}"
    );
}
