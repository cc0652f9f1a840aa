//! Invariant: data arrives intact, in both directions.

use serde_json::json;

use super::clients::request;
use super::rig::{Options, Rig};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_and_responses_of_web_services_are_intact() {
    let config = r#"
tools.one.http = { method = "PATCH", url = "http://UPSTREAM/pods/{id}", headers = { content-type = "application/merge-patch+json" } }
tools.two.http = { method = "post", url = "http://UPSTREAM/form", headers = { content-type = "application/x-www-form-urlencoded" } }
tools.three.http.url = "http://UPSTREAM/orders?customer=7""#;
    let rig = Rig::start(Options { config, ..Options::default() }).await;
    rig.call("one", r#"{"id":10.0,"amount":999.99999999999999999}"#).await;
    rig.call("two", r#"{"a":"x&b=1","n":[1,2.50]}"#).await;
    rig.call("three", r#"{"state":["open","paid"],"unused":null}"#).await;
    for line in [
        r#"PATCH /pods/10 key=None type=application/merge-patch+json b'{"amount":999.99999999999999999}'"#,
        "POST /form key=None type=application/x-www-form-urlencoded b'a=x%26b%3D1&n=1&n=2.50'",
        "GET /orders?customer=7&state=open&state=paid ",
    ] {
        assert_eq!(rig.upstream_saw(line), 1, "{line} in {}", rig.read("upstream.log"));
    }
    for name in ["customer", "Customer", "customer[]"] {
        assert_eq!(rig.call("three", json!({name: 8})).await["status"], "failed", "{name}");
    }

    let digits = r#"{"wei":123456789012345678901,"ether":1.234567890123456789}"#;
    rig.store("digits", digits).await;
    let arguments = json!({"name": "digits", "content-type": "application/json", "link": "</next>; rel=next"});
    let (_, answer) = rig.post("/v1/call", json!({"tool": "http", "arguments": arguments}).to_string()).await;
    assert!(answer.contains(digits) && answer.contains(r#""headers":{"link":"</next>; rel=next"}"#), "{answer}");

    let before = rig.upstream_saw("connected");
    for _ in 0..40 {
        assert_eq!(rig.call("http", "{}").await["status"], "done");
    }
    assert!(rig.upstream_saw("connected") - before < 20, "connections are reused");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_program_gets_its_braces_and_returns_its_output_with_its_exit_code() {
    let config = r#"
tools.one.shell = { command = ["awk", "{n += $1} END {print n} END {{print \"{unit}\"}}"], folder = ".", input = "text" }
tools.two.shell = { command = ["sh", "-c", "sleep 600 & echo started"], folder = "." }"#;
    let rig = Rig::start(Options { config, ..Options::default() }).await;
    assert_eq!(rig.call("one", json!({"text": "1\n2\n", "unit": "kg"})).await["output"]["output"], "3\nkg\n");
    assert_eq!(rig.call("two", "{}").await["output"]["output"], "started\n", "although its child holds the pipe");
    let failed = rig.call("shell", json!({"name": "plain", "how": "fail"})).await;
    assert_eq!(failed["output"], json!({"output": "hello", "errors": "hello", "exit_code": 3}));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tool_with_an_odd_name_is_listed_decided_and_called() {
    let rig = Rig::start(Options::default()).await;
    let mut relay = rig.relay();
    let (list, call) = (
        request(1, "tools/list", "{}"),
        request(2, "tools/call", r#"{"name":"Scan file","arguments":{"name":"plain"}}"#),
    );
    for listed in [rig.post("/mcp/t", list.clone()).await.1, relay.ask(&list)] {
        assert!(listed.contains("Scan file") && !listed.contains("undeclared"), "{listed}");
    }
    assert!(rig.post("/mcp/t", call.clone()).await.1.contains("hello") && relay.ask(&call).contains("hello"));
    assert_eq!(rig.upstream_saw("mcp tools/call Scan file"), 2);
    assert!(
        rig.entries("dare.policy.decision").await.iter().all(|decision| decision.to_string().contains("Scan#20file"))
    );
}
