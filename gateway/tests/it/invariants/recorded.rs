//! Invariant: every text that an MCP server sends is on the record before the client gets it.

use serde_json::{Value, json};

use super::clients::request;
use super::rig::{Options, Rig};

/// A request to which the upstream sends this result or error.
fn answered(method: &str, reply: &Value) -> String {
    request(1, method, &json!({"reply": reply}).to_string())
}

/// The steps whose payload contains a text.
async fn steps_with(rig: &Rig, text: &str) -> Vec<Value> {
    let mut found = Vec::new();
    for step in rig.entries("assent.run.step").await {
        found.extend(rig.payloads(&step).await.contains(text).then_some(step));
    }
    found
}

async fn check_table(rig: &Rig, mut ask: impl AsyncFnMut(String) -> String) {
    let error = |text: &str| json!({"error": {"code": -32601, "message": text}});
    // A description is recorded once and taints no run. Other texts are recorded in the run each time.
    for (method, text, reply, is_description) in [
        ("initialize", "text-1", json!({"result": {"instructions": "text-1"}}), true),
        ("initialize", "text-2", json!({"result": {"instructions": "text-2"}}), true),
        ("server/discover", "text-3", json!({"result": {"instructions": "text-3"}}), true),
        ("resources/list", "text-4", json!({"result": {"resources": [{"name": "text-4"}]}}), true),
        ("prompts/list", "text-5", error("text-5"), true),
        ("tools/list", "text-6", json!({"result": {"tools": [], "_meta": {"note": "text-6"}}}), true),
        ("completion/complete", "text-7", json!({"result": {"completion": {"values": ["text-7"]}}}), false),
        ("resources/subscribe", "text-8", error("text-8"), false),
    ] {
        for _ in 0..2 {
            assert!(ask(answered(method, &reply)).await.contains(text), "{method}");
        }
        let steps = steps_with(rig, text).await;
        assert_eq!(steps.len(), if is_description { 1 } else { 2 }, "{method}");
        assert!(steps.iter().all(|step| step["body"]["labels"].is_null() == is_description), "{steps:?}");
    }
    let before = rig.entries("assent.run.step").await.len();
    let response = ask(answered("resources/subscribe", &json!({"result": {}, "note": "text-9"}))).await;
    assert!(response.contains("result") && !response.contains("text-9"), "{response}");
    assert_eq!(rig.entries("assent.run.step").await.len(), before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_gateway_records_a_servers_texts_or_withholds_them() {
    let config = r#"mcp.broken = { url = "http://UPSTREAM/say?status=500&name=plain", environment = "prod" }"#;
    let rig = Rig::start(Options { config, ..Options::default() }).await;
    check_table(&rig, async |message| rig.post("/mcp/t", message).await.1).await;
    let notification = r#"{"jsonrpc":"2.0","method":"notifications/initialized"}"#;
    assert_eq!(rig.post("/mcp/broken", notification).await, (500, "hello".to_owned()));
    assert_eq!(steps_with(&rig, "hello").await.len(), 1);

    // The ledger refuses an unknown token immediately.
    crate::sql::secret(&rig.dir().join("gateway.token"), &"0".repeat(64));
    let handshake = json!({"protocolVersion": "1", "capabilities": {"tools": {}}, "instructions": "unrecorded"});
    for (method, result, expected) in [
        ("initialize", handshake, r#""capabilities":{"tools":{}}"#),
        ("tools/list", json!({"tools": [{"name": "unrecorded"}]}), "withheld"),
        ("tasks/list", json!({"tasks": ["unrecorded"]}), "withheld"),
    ] {
        let (_, response) = rig.post("/mcp/t", answered(method, &json!({"result": result}))).await;
        assert!(response.contains(expected) && !response.contains("unrecorded"), "{method}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn assent_mcp_records_a_servers_texts() {
    let rig = Rig::start(Options::default()).await;
    let mut relay = rig.relay();
    check_table(&rig, async |message| relay.ask(&message)).await;
}
