//! Invariant: a service that acts and then refuses or redirects takes no call past a sum.

use serde_json::json;

use super::clients::say;
use super::rig::{Options, Rig};
use super::routes::Route;

const POLICY: &str = "contract:
  - {id: one, tools: [one], require: [{sum: n, per: day, op: '<=', value: 20}]}
  - {id: two, tools: [two, three], require: [{sum: n, per: day, op: '<=', value: 100}]}
  - {id: say, tools: [say], require: [{sum: n, per: day, op: '<=', value: 20}]}";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_declared_status_returns_an_amount() {
    let config = r#"
tools.one.http = { method = "POST", url = "http://UPSTREAM/say?status={code}", no_effect_statuses = [429, 503] }
mcp.s = { url = "http://UPSTREAM/mcp", environment = "prod", no_effect_statuses = [429, 503] }"#;
    let rig = Rig::start(Options { policy: POLICY, config, ..Options::default() }).await;
    for (code, codes) in [(429, json!([907])), (503, json!([907])), (403, json!([907, 913])), (404, json!([907, 913]))]
    {
        let assert_recorded = async || {
            let recorded = rig.last("dare.tool.response").await;
            assert_eq!(
                (&recorded["body"]["status"], &recorded["body"]["codes"]),
                (&json!("failure"), &codes),
                "{code}"
            );
        };
        assert_eq!(rig.call("one", json!({"n": 10, "code": code})).await["status"], "failed");
        assert_recorded().await;
        rig.post("/mcp/s", say(1, &format!(r#"{{"name":"plain","how":"error-{code}","n":10}}"#))).await;
        assert_recorded().await;
    }
    assert_eq!(rig.call("one", json!({"n": 1, "code": 200})).await["status"], "denied");
    let (_, text) = rig.post("/mcp/s", say(1, r#"{"name":"plain","n":1}"#)).await;
    assert!(text.contains("CONTRACT"), "{text}");
    assert!(rig.open_intents().await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_error_page_warns_the_model_if_the_call_may_have_run() {
    let rig = Rig::start(Options::default()).await;
    let mut relay = rig.relay();
    for (code, warning) in [(502, "do not repeat it"), (429, "check before you repeat it")] {
        let reply =
            rig.send(&mut relay, Route::McpCombined, &format!(r#"{{"name":"plain","how":"page-{code}"}}"#)).await;
        assert!(reply.text.contains(&format!("t returned {code}")) && reply.text.contains(warning), "{reply:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kernel_version_12_records_a_refusal_as_a_failure() {
    let rig = Rig::start(Options { kernel_version: Some(12), ..Options::default() }).await;
    assert_eq!(rig.call("http", json!({"status": 404})).await["status"], "failed");
    assert_eq!(rig.last("dare.tool.response").await["body"]["status"], "failure");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_get_with_effects_follows_no_redirect() {
    let config = r#"
tools.two.http.url = "http://UPSTREAM/moved"
tools.three = { only_reads = true, http.url = "http://UPSTREAM/moved" }
tools.look.http.url = "http://UPSTREAM/moved"
tools.four = { only_reads = false, http.url = "http://UPSTREAM/moved" }"#;
    let tools = "  - {name: look, class: tools, action: do, category: read, schema: {type: object}}\n";
    let policy = &POLICY.replace("[two, three]", "[two, three, look]");
    let rig = Rig::start(Options { tools, policy, config, ..Options::default() }).await;
    let arguments = |code: u16| json!({"n": 1, "status": code, "to": "/say?status=200"});
    for tool in ["two", "four"] {
        for (code, status) in [(302, "unknown"), (303, "done"), (307, "failed")] {
            let result = rig.call(tool, arguments(code)).await;
            assert_eq!(result["status"], status, "{tool} {code}: {result}");
            assert_eq!(result.to_string().contains("redirect_origins"), code != 303, "{result}");
        }
    }
    let token = rig.token("two", &arguments(307).to_string(), "run-1").await;
    let (_, text) =
        rig.post("/v1/call", json!({"tool": "two", "arguments": arguments(307), "token": token}).to_string()).await;
    assert!(text.contains("redirect_origins"), "{text}");
    assert_eq!(rig.upstream_saw("GET /say"), 0);
    for tool in ["three", "look"] {
        assert_eq!(rig.call(tool, arguments(302)).await["status"], "done");
    }
    assert_eq!(rig.upstream_saw("GET /say"), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_mcp_call_that_its_server_redirects_is_sent_once() {
    // The second server also redirects messages that are not calls, and the third has moved.
    for url in ["mcp", "mcp?redirects", "moved"] {
        let config = &format!("mcp.s = {{ url = 'http://UPSTREAM/{url}', environment = 'prod' }}");
        let rig = Rig::start(Options { policy: POLICY, config, ..Options::default() }).await;
        for sent in 1..=2 {
            let (_, text) = rig.post("/mcp/s", say(1, r#"{"name":"plain","how":"redirect","n":9}"#)).await;
            assert!(text.contains("a call is sent only once. It may still have had an effect"), "{url}: {text}");
            assert_eq!(rig.upstream_saw("redirected a call"), sent, "{url}");
        }
        for (amount, expected) in [(3, "CONTRACT"), (2, "hello")] {
            let (_, text) = rig.post("/mcp/s", say(1, &format!(r#"{{"name":"plain","n":{amount}}}"#))).await;
            assert!(text.contains(expected), "{url}: {text}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_mcp_call_that_a_redirect_loop_keeps_from_its_server_returns_its_amount() {
    let config = "mcp.s = { url = 'http://UPSTREAM/moved?to=%23loop', environment = 'prod' }";
    let rig = Rig::start(Options { policy: POLICY, config, ..Options::default() }).await;
    for _ in 0..2 {
        let (_, text) = rig.post("/mcp/s", say(1, r#"{"name":"plain","n":20}"#)).await;
        assert!(text.contains("redirects in a loop"), "{text}");
    }
    assert_eq!(rig.upstream_saw("tools/call"), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replicas_first_message_reaches_a_server_that_has_moved() {
    let tools = "  - {name: mcp/custom, class: tools, action: do, schema: {type: object}}\n";
    let config = "mcp.s = { url = 'http://UPSTREAM/moved', environment = 'prod' }";
    let rig = Rig::start(Options { tools, config, ..Options::default() }).await;
    let (_, text) = rig.post("/mcp/s", r#"{"id":1,"method":"custom"}"#.to_owned()).await;
    assert!(!text.contains("redirects"), "{text}");
    assert_eq!(rig.upstream_saw(r#""method":"custom""#), 1, "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_is_neither_sent_nor_charged_while_its_url_cannot_be_found() {
    let config = "mcp.s = { url = 'http://UPSTREAM/moved?busy=1', environment = 'prod' }";
    let rig = Rig::start(Options { policy: POLICY, config, ..Options::default() }).await;
    for _ in 0..2 {
        let (_, text) = rig.post("/mcp/s", say(1, r#"{"name":"plain","n":20}"#)).await;
        assert!(text.contains("is unavailable (503"), "{text}");
    }
    assert_eq!(rig.upstream_saw("tools/call"), 0);
}
