//! Invariant: a result that passes through the gateway becomes a fact of its run, and a denial names the missing look-up.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::{Value, json};

use super::{Gateway, settle};

const POLICY: &str = r#"
form: short
tools:
  - {name: get_order, category: read, remember: [{fact: order, key: result.id, value: result.status}]}
  - cancel
rules:
  - {tool: get_order, decision: allow}
  - {tool: cancel, condition: 'facts.order[args.id] == "pending"', decision: allow}
"#;

/// An HTTP service and MCP server that counts calls, and responds to each with a pending order.
async fn upstream(calls: Arc<AtomicUsize>) -> u16 {
    let respond = move |body: String| {
        let message: Value = serde_json::from_str(&body).unwrap_or_default();
        if message["method"].is_null() || message["method"] == "tools/call" {
            calls.fetch_add(1, Ordering::SeqCst);
        }
        let order = json!({"id": "A1", "status": "pending"});
        let result = json!({"content": [{"type": "text", "text": order.to_string()}]});
        std::future::ready(axum::Json(match message["method"].as_str() {
            None => order,
            Some("tools/call") => json!({"jsonrpc": "2.0", "id": message["id"], "result": result}),
            Some(_) => json!({"jsonrpc": "2.0", "id": message["id"], "result": {"tools": []}}),
        }))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(respond)).into_future());
    port
}

/// Sends `cancel`, its look-up and `cancel` again to `path`. `request` gives the body that calls a tool.
async fn cancel_after_look_up(path: &str, request: fn(&str) -> Value) {
    let directory = tempfile::tempdir().unwrap();
    let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(directory.path().join("cluster")) };
    let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    settle(&cluster, directory.path(), ("prod", POLICY)).await;
    let calls = Arc::new(AtomicUsize::new(0));
    let url = format!("url = 'http://127.0.0.1:{}/'", upstream(Arc::clone(&calls)).await);
    let settings = format!(
        "tools.get_order.http = {{method = 'POST', {url}}}\ntools.cancel.http = {{method = 'POST', {url}}}\n\
         mcp.prod = {{{url}, runs = 'named'}}"
    );
    let gateway = Gateway::with(directory.path(), &settings);
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    for (tool, expected, count) in
        [("cancel", "call `get_order` first", 0), ("get_order", "pending", 1), ("cancel", "pending", 2)]
    {
        let post = client.post(format!("http://127.0.0.1:{}{path}", gateway.port)).body(request(tool).to_string());
        let text = post.header("content-type", "application/json").send().await.unwrap().text().await.unwrap();
        assert!(text.contains(expected), "{tool}: {text}");
        assert_eq!(text.contains("FACT_MISSING"), count == 0, "{tool}: {text}");
        assert_eq!(calls.load(Ordering::SeqCst), count, "{tool}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_http_tool_runs_after_the_look_up_that_its_denial_names() {
    cancel_after_look_up("/v1/call", |tool| json!({"tool": tool, "run_id": "run-1", "arguments": {"id": "A1"}})).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_mcp_tool_runs_after_the_look_up_that_its_denial_names() {
    cancel_after_look_up("/mcp/prod", |tool| {
        let params = json!({"name": tool, "arguments": {"id": "A1"}, "_meta": {"assent/run": "run-1"}});
        json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params})
    })
    .await;
}
