//! Invariant: everything that comes back is labelled, redacted and recorded, whatever its status or encoding.

use serde_json::json;

use super::clients::request;
use super::mcp_bridge::servers;
use super::rig::{Options, Rig};
use super::routes::{BRIDGED, Route, members};

const CARD: &str = "4111111111111111";
const REDACT: &str = r#"
  - {id: cards, match: {toolClass: tools}, decision: allow, obligations: [{type: redact, params: {pattern: "4[0-9]{15}"}}]}"#;

/// The label that the outcomes of a route carry.
fn label_of(route: Route) -> (&'static str, &'static str) {
    match route {
        Route::Call("http") | Route::Envelope("http") => ("web", "127.0.0.1"),
        Route::Call("file" | "sqlite") => ("tool-output", "data"),
        Route::Call("shell") => ("tool-output", "sh"),
        Route::Call("postgres") => ("tool-output", "postgres"),
        Route::Call("search") => ("rag", "docs"),
        Route::McpOwn(tool) => label_of(Route::Call(tool)),
        Route::McpHttp | Route::McpCombined | Route::McpStateless => ("tool-output", "t"),
        Route::McpStdio => ("tool-output", "prod"),
        Route::McpBridged(server) => ("tool-output", server),
        _ => panic!("which label do the results of {route:?} have?"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_result_and_error_is_labelled_redacted_and_recorded() {
    let rig = Rig::start(Options {
        rules: REDACT,
        config: &servers(""),
        has_postgres: true,
        has_replicas: true,
        ..Options::default()
    })
    .await;
    rig.store("card", &format!("card {CARD} declined")).await;
    let mut relay = rig.relay();
    for route in Route::with_results().into_iter().chain(BRIDGED) {
        let more: &[&str] = match route {
            Route::McpHttp | Route::McpCombined => &["error", "notify", "error-500", "page-502", "gzip"],
            // Such a client gets no log messages unless it requests them.
            Route::McpStateless => &["error", "error-500", "page-502", "gzip"],
            Route::McpStdio | Route::McpBridged(_) => &["error", "notify", "log-line"],
            _ => &[],
        };
        for how in ["ok", "fail"].iter().chain(more) {
            let reply = rig.send(&mut relay, route, &format!("{{{}}}", members("card", how))).await;
            assert!(
                reply.text.contains("card [redacted] declined") && !reply.text.contains(CARD),
                "{route:?} {how}: {reply:?}"
            );
            let (entry, labels) =
                if *how == "notify" { ("assent.run.step", "labels") } else { ("dare.tool.response", "taint") };
            let entry = rig.last(entry).await;
            assert!(rig.payloads(&entry).await.contains(&format!("card {CARD} declined")), "{route:?} {how}: {entry}");
            let (source, origin) = label_of(route);
            let is_ours = |label: &serde_json::Value| label["source"] == source && label["origin"] == origin;
            assert!(entry["body"][labels].as_array().unwrap().iter().any(is_ours), "{route:?} {how}: {entry}");
        }
    }
    // These never see a result, so they cannot promise to redact it.
    for route in [Route::Opa, Route::Envoy] {
        assert!(rig.send(&mut relay, route, "{}").await.text.contains("OBLIGATION_UNSUPPORTED"), "{route:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_encoding_hides_nothing_from_redaction() {
    let rig = Rig::start(Options {
        rules: REDACT,
        has_postgres: true,
        has_replicas: true,
        config: &(servers("") + BYTES),
        ..Options::default()
    })
    .await;
    let write = |name: &str, bytes: &[u8]| std::fs::write(rig.dir().join("data").join(name), bytes).unwrap();
    let utf16: Vec<u8> = CARD.encode_utf16().flat_map(u16::to_le_bytes).collect();
    write("latin1", &[b"M\xfcller ", CARD.as_bytes()].concat());
    write("utf16-marked", &[b"\xff\xfe", utf16.as_slice()].concat());
    write("utf16", &utf16);
    write("number", format!(r#"{{"card":{CARD}}}"#).as_bytes());
    let of = |name: &str| json!({"name": name, "path": name, "how": "ok"});
    let mut rows = vec![
        ("http", json!({"name": "latin1", "content-type": "text/csv; charset=iso-8859-1"}), "Müller [redacted]"),
        ("http", json!({"name": "utf16", "content-type": "text/plain; charset=utf-16le"}), "[redacted]"),
        (
            "http",
            json!({"name": "number", "content-type": "application/json", "content-encoding": "gzip"}),
            "[redacted]",
        ),
        ("http", json!({"name": "number", "content-encoding": "deflate", "status": 500}), "[redacted]"),
        ("http", json!({"name": "number", "content-encoding": "br"}), "withheld"),
        ("one", json!({"sql": format!("select cast(x'fc' || '{CARD}' as blob) as b")}), "withheld"),
        ("one", json!({"sql": format!("select {CARD} as n")}), "[redacted]"),
        ("two", json!({"sql": format!("select '\\xfc'::bytea || '{CARD}'::bytea as b")}), "withheld"),
        ("two", json!({"sql": format!("select '{CARD}'::bytea as b, {CARD} as n")}), "[redacted]"),
    ];
    for tool in ["http", "file", "shell"] {
        rows.extend([
            (tool, of("latin1"), "withheld"),
            (tool, of("utf16"), "[redacted]"),
            (tool, of("utf16-marked"), "[redacted]"),
        ]);
    }
    for (tool, arguments, expected) in rows {
        let answer = rig.call(tool, &arguments).await.to_string();
        assert!(
            answer.contains(expected) && !answer.contains(CARD) && !answer.contains("base64"),
            "{tool} {arguments}: {answer}"
        );
    }
    let mut relay = rig.relay();
    for route in [Route::McpHttp, Route::McpCombined, Route::McpStateless, Route::McpStdio].into_iter().chain(BRIDGED) {
        let reply = rig.send(&mut relay, route, &format!("{{{}}}", members("plain", "image"))).await;
        assert!(reply.text.contains("withheld") && !reply.text.contains("hello"), "{route:?}: {reply:?}");
    }
}

const BYTES: &str = "tools.one.sql.sqlite = 'data.db'\ntools.two.sql.postgres = 'db.url'";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_error_page_taints_the_run_and_a_resource_is_recorded_in_it() {
    let rules = "  - {id: not-after-the-web, match: {tool: file, taintSources: [web]}, decision: deny}";
    let rig = Rig::start(Options { rules, ..Options::default() }).await;
    let read = request(1, "resources/read", r#"{"uri":"plain"}"#);
    for response in [rig.post("/mcp/t", read.clone()).await.1, rig.relay().ask(&read)] {
        assert!(response.contains("hello"), "{response}");
    }
    assert_eq!(rig.call("file", json!({"path": "plain"})).await["status"], "done");
    let (steps, run) = (rig.entries("assent.run.step").await, rig.last("dare.policy.decision").await["run_id"].clone());
    assert_eq!(steps.iter().map(|step| &step["run_id"]).collect::<Vec<_>>(), [&run, &run]);
    assert!(rig.payloads(&steps[1]).await.contains("hello"));

    assert_eq!(rig.call("http", json!({"name": "plain", "status": 404})).await["status"], "failed");
    assert_eq!(rig.call("file", json!({"path": "plain"})).await["status"], "denied");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_for_input_is_redacted_as_its_own_decision_says() {
    let rules = REDACT.replace("toolClass: tools", "tool: mcp/elicitation/create");
    let rig = Rig::start(Options { rules: &rules, config: &servers(""), ..Options::default() }).await;
    rig.store("card", &format!("charge {CARD}?")).await;
    let mut relay = rig.relay();
    for route in [Route::McpHttp, Route::McpCombined, Route::McpStateless, Route::McpStdio].into_iter().chain(BRIDGED) {
        let reply = rig.send(&mut relay, route, &format!("{{{}}}", members("card", "input"))).await;
        assert!(
            reply.text.contains("charge [redacted]?") && reply.text.contains("input_required"),
            "{route:?}: {reply:?}"
        );
    }
}
