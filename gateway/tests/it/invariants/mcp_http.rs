//! Invariant: the gateway keeps the rules of MCP's HTTP transport, and records the tools that a server declares.

use super::clients::{request, say};
use super::rig::{Options, Rig, eventually};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_cancels_as_its_protocol_version_says() {
    let rig = Rig::start(Options::default()).await;
    #[allow(clippy::async_yields_async, reason = "the test aborts or awaits the running call")]
    let start = async |how: &str, (name, value): (&str, &str)| {
        let (before, call) =
            (rig.upstream_saw("hanging"), rig.request("/mcp/t", say(1, &format!(r#"{{"how":"{how}"}}"#))));
        let call = call.header(name, value);
        let calling = tokio::spawn(async move { call.send().await.unwrap().text().await.unwrap() });
        eventually("the call runs", async || rig.upstream_saw("hanging") > before).await;
        calling
    };
    let stopped = async |count: usize| {
        eventually("the server's stream is closed", async || rig.upstream_saw("hung up") == count).await;
        eventually("the outcome is recorded", async || rig.entries("dare.tool.response").await.len() == count).await;
        assert_eq!(rig.last("dare.tool.response").await["body"]["status"], "unknown");
    };
    // In an older version a closed stream cancels nothing: this call outlives all the others.
    start("hang-stream", ("mcp-protocol-version", "2025-11-25")).await.abort();
    for (done, how) in [(0, "hang"), (2, "hang-stream")] {
        start(how, ("mcp-protocol-version", "2026-07-28")).await.abort();
        stopped(done + 1).await;
        let calling = start(how, ("mcp-session-id", how)).await;
        let cancel = r#"{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":1}}"#;
        assert_eq!(rig.request("/mcp/t", cancel).header("mcp-session-id", how).send().await.unwrap().status(), 202);
        assert!(calling.await.unwrap().contains("cancelled"));
        stopped(done + 2).await;
    }
    eventually("the server is notified", async || rig.upstream_saw("cancelled a request") == 2).await;
    assert_eq!(rig.upstream_saw("hanging"), 5);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_redirect_is_followed_within_the_origin_and_named_otherwise() {
    let config = r#"
mcp.near = { url = "http://UPSTREAM/moved", environment = "prod" }
mcp.far = { url = "http://UPSTREAM/moved?to=http://localhost:1/mcp", environment = "prod" }"#;
    let rig = Rig::start(Options { config, ..Options::default() }).await;
    // The upstream ends its JSON with CRLF, and so does this client.
    let call = say(1, "{\r\n\"name\":\"plain\"}") + "\r\n";
    assert!(rig.post("/mcp/near", call.clone()).await.1.contains("hello"));
    let (_, response) = rig.post("/mcp/far", call).await;
    assert!(response.contains("The call did not run") && response.contains("http://localhost:1"), "{response}");
    assert!(rig.open_intents().await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_http_error_is_a_failure_only_if_the_transport_refused_the_call() {
    let rig = Rig::start(Options::default()).await;
    // `error` is a JSON-RPC error, `anonymous` and `internal` are errors without an id, and the others are results.
    for (body, code, outcome) in [
        ("error", 400, "unknown"),
        ("error", 404, "failure"),
        ("error", 422, "unknown"),
        ("error", 429, "failure"),
        ("anonymous", 400, "failure"),
        ("anonymous", 500, "unknown"),
        ("internal", 400, "unknown"),
        ("events", 404, "unknown"),
        ("truncated", 404, "unknown"),
        ("done", 404, "success"),
        ("fail", 404, "unknown"),
        ("fail", 429, "unknown"),
    ] {
        let (status, _) = rig.post("/mcp/t", say(1, &format!(r#"{{"name":"plain","how":"{body}-{code}"}}"#))).await;
        assert_eq!(status, code);
        assert_eq!(rig.last("dare.tool.response").await["body"]["status"], outcome, "{body} {code}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_and_changed_lists_of_tools_are_recorded() {
    let rig = Rig::start(Options::default()).await;
    for (tools, recorded) in [("say", 1), ("say", 1), ("say\nnew", 2), ("say: now with a description", 3)] {
        std::fs::write(rig.dir().join("data/tools"), tools).unwrap();
        rig.post("/mcp/t", request(1, "tools/list", "{}")).await;
        assert_eq!(rig.entries("assent.run.step").await.len(), recorded, "{tools}");
    }
    assert!(rig.payloads(&rig.last("assent.run.step").await).await.contains("now with a description"));
    assert!(
        rig.read("gateway.log")
            .lines()
            .any(|line| line.contains("declarations of these tools have changed") && line.contains("say"))
    );
}
