//! Invariant: statuses and errors tell the truth.

use std::process::Command;

use serde_json::{Value, json};

use super::clients::http;
use super::rig::{Options, Rig};
use crate::free_port;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bad_request_is_a_4xx_in_json() {
    let rig = Rig::start(Options::default()).await;
    let long = |bytes: usize| json!({"tool": "http", "arguments": {"text": "x".repeat(bytes)}}).to_string();
    let token = rig.token("http", "{}", "run-1").await;
    for (path, body, status, cause) in [
        ("/v1/call", long(300_000), 400, "262144"),
        ("/v1/call", long(600_000), 413, "524288"),
        ("/v1/call", r#"{"tool":"http","run_id":"my run"}"#.to_owned(), 400, "run_id"),
        ("/v1/call", r#"{"tool":"http","idempotency_key":"my key"}"#.to_owned(), 400, "idempotency_key"),
        ("/v1/call", r#"{"tool":"http","args":{}}"#.to_owned(), 400, "unknown field"),
        (
            "/v1/call",
            json!({"tool": "http", "token": token, "idempotency_key": "k"}).to_string(),
            400,
            "no effect with a token",
        ),
        ("/v1/call", json!({"tool": "http", "token": token, "run_id": "run-2"}).to_string(), 400, "run-1"),
        ("/v1/data/allow", "{".to_owned(), 400, "cannot be read"),
        ("/mcp/unknown", "{}".to_owned(), 404, "no MCP server"),
        ("/v2/call", "{}".to_owned(), 404, "no such route"),
        ("/health/live", "{}".to_owned(), 405, "method"),
    ] {
        let (found, text) = rig.post(path, body).await;
        let answer: Value = serde_json::from_str(&text).unwrap();
        assert!(found == status && answer["status"] == "refused" && text.contains(cause), "{path}: {found} {text}");
    }
    let wrong_method = http().get(format!("http://127.0.0.1:{}/v1/call", rig.gateway.port)).send().await.unwrap();
    assert_eq!(wrong_method.headers()["content-type"], "application/json");
    assert_eq!((rig.upstream_saw("GET"), rig.open_intents().await), (0, Vec::new()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_call_that_may_have_run_is_unknown() {
    // It accepts connections and never completes a TLS handshake.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let config = format!(
        r#"
tools.one.shell = {{ command = ["no-such-program"], folder = "." }}
tools.two.http = {{ method = "POST", url = "http://127.0.0.1:{}/" }}
tools.three = {{ seconds = 5, http = {{ method = "POST", url = "https://{}/" }} }}
tools.four.http = {{ method = "POST", url = "http://UPSTREAM/say?status={{code}}" }}"#,
        free_port(),
        silent.local_addr().unwrap()
    );
    let rig = Rig::start(Options { config: &config, ..Options::default() }).await;
    for tool in ["one", "two", "three"] {
        assert_eq!(rig.call(tool, "{}").await["status"], "failed", "{tool}");
    }
    assert!(rig.open_intents().await.is_empty());
    for (code, status) in
        [(201, "done"), (303, "done"), (307, "failed"), (404, "failed"), (409, "unknown"), (503, "unknown")]
    {
        assert_eq!(rig.call("four", json!({"code": code})).await["status"], status, "{code}");
    }
    assert_eq!(rig.upstream_saw("POST /say"), 6, "nothing is sent twice");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_get_that_may_have_acted_keeps_its_amount() {
    let policy = "contract: [{id: cap, tools: [one, two, three], require: [{sum: n, per: day, op: '<=', value: 60}]}]";
    let config = r#"
tools.one.http.url = "http://UPSTREAM/say"
tools.two.http = { url = "http://ALIAS/moved", redirect_origins = ["http://UPSTREAM"] }
tools.three = { only_reads = true, http.url = "http://UPSTREAM/say" }"#;
    let rig = Rig::start(Options { policy, config, ..Options::default() }).await;
    let arguments = json!({"n": 10, "status": 500});
    let token = rig.token("one", &arguments.to_string(), "run-1").await;
    let (_, text) =
        rig.post("/v1/call", json!({"tool": "one", "arguments": arguments, "token": token}).to_string()).await;
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap()["status"], "unknown", "{text}");
    for (tool, code, status) in [
        ("http", 500, "failed"),
        ("three", 500, "failed"),
        ("one", 404, "failed"),
        ("two", 307, "failed"),
        ("one", 500, "unknown"),
        ("two", 302, "unknown"),
        ("two", 303, "unknown"),
        ("one", 200, "denied"),
    ] {
        let result = rig
            .call(tool, json!({"n": 10, "status": code, "to": format!("http://{}/say?status=404", rig.upstream)}))
            .await;
        assert_eq!(result["status"], status, "{tool} {code}: {result}");
        assert_eq!(result.to_string().contains("after a redirect"), matches!(code, 302 | 303), "{result}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_redirect_never_repeats_a_request() {
    let config = r#"
tools.one = { only_reads = false, http = { url = "http://UPSTREAM/moved", redirect_origins = ["http://UPSTREAM"] } }
tools.two = { only_reads = false, http = { url = "http://UPSTREAM/moved", redirect_origins = ["http://ALIAS"], no_effect_statuses = [301, 307, 429] } }"#;
    let rig = Rig::start(Options { config, ..Options::default() }).await;
    let (own, other) = (&rig.upstream, rig.upstream.replace("127.0.0.1", "localhost"));
    let away_and_back = format!("http://{other}/moved?to=http://{own}/say");
    let mut sent = 0;
    // The first redirect, the call's status, a part of its message, and the number of requests.
    for (tool, code, to, status, text, requests) in [
        ("one", 302, "/say", "unknown", "a call with effects", 1),
        ("one", 308, "?again", "failed", "a call with effects", 1),
        ("two", 307, "#again", "failed", "in a loop", 1),
        ("two", 307, "/say?status=200", "done", "", 2),
        ("two", 302, &away_and_back, "unknown", "a call with effects", 2),
    ] {
        let result = rig.call(tool, json!({"status": code, "to": to})).await;
        assert!(result["status"] == status && result.to_string().contains(text), "{to}: {result}");
        sent += requests;
        assert_eq!(rig.upstream_saw("GET /"), sent, "{to}");
    }
    assert_eq!(rig.call("two", json!({"status": 301, "to": "/say?status=429"})).await["status"], "failed");
    assert_eq!(rig.last("dare.tool.response").await["body"]["codes"], json!([907]), "the failure is not presumed");
    let elsewhere = json!({"status": 301, "to": format!("http://{other}/say?status=429")});
    assert_eq!(rig.call("two", elsewhere).await["status"], "failed");
    assert_eq!(
        rig.last("dare.tool.response").await["body"]["codes"],
        json!([907, 913]),
        "another origin may have acted"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn check_opens_everything_that_the_configuration_names() {
    let mut rig =
        Rig::start(Options { has_postgres: true, secrets: &[("key", "some-key")], ..Options::default() }).await;
    let (directory, sound) = (rig.dir().to_owned(), rig.read("gateway.toml"));
    let check = |text: &str, flags: &[&str]| {
        std::fs::write(directory.join("checked.toml"), text).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_assent-gateway"));
        let output =
            command.current_dir(&directory).args(["check", "--config", "checked.toml"]).args(flags).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
    };
    assert_eq!(check(&sound, &[]), (0, String::new()));
    for (more, cause) in [
        ("token_file = 'missing.token'", "missing.token"),
        ("token_file = 'key'", "ledger: refused"),
        ("token_file = 'auditor.token'", "ROLE_NOT_PERMITTED"),
        ("tls = { cert = 'missing.pem', key = 'key' }", "missing.pem"),
        ("tools.x.seconds = 3", "exactly one"),
        ("tools.x.http = { url = 'https://orders.test/', no_effect_statuses = [200] }", "from 300 to 599"),
        ("tools.x.sql.sqlite = 'missing.db'", "missing.db"),
        ("tools.x.sql = { postgres = 'db.url', statement = 'select * from missing' }", "does not exist"),
        ("tools.x.shell = { command = ['no-such-program'], folder = '.' }", "no-such-program"),
        ("tools.x.file = { root = 'missing', action = 'read' }", "missing"),
        ("tools.x.http.url = 'orders.test/v1'", "http://"),
        ("tools.x.http = { url = 'https://orders.test/', ca = 'key' }", "no PEM certificate"),
        ("tools.x.http = { url = '{url}', secret_headers = { authorization = 'key' } }", "secret_origins"),
        ("tools.x.http = { url = 'https://{t}.orders.test/', headers = { x-api-key = 'inline' } }", "secret_origins"),
        ("tools.x.http = { url = 'https://orders.test/', secrets = { unused = 'key' } }", "{secret:NAME}"),
        ("tools.x = { private_networks = [], http.url = 'http://127.0.0.1:1/' }", "private network"),
        ("tools.x = { private_networks = [], sql.sqlite = 'data.db' }", "no effect"),
        ("mcp.x.seconds = 3", "exactly one of `url` and `stdio`"),
        ("mcp.x.stdio.command = ['no-such-program']", "no-such-program"),
        ("mcp.x.stdio = { command = ['sh'], secret_environment = { KEY = 'missing.key' } }", "missing.key"),
        ("mcp.x = { stdio.command = ['sh'], ca = 'key' }", "ca has no effect"),
        ("mcp.x = { stdio.command = ['sh'], sessions = 0 }", "sessions must be between"),
        ("mcp.x = { url = 'https://tickets.test/', sessions = 3 }", "no effect with streamable HTTP"),
        (
            "mcp.x = { url = 'https://tickets.test/', secret_headers = { authorization = 'missing.header' } }",
            "missing.header",
        ),
    ] {
        let (code, error) = check(&format!("{sound}\n{more}"), &[]);
        assert!(code == 2 && error.contains(cause), "{more}: {error}");
    }
    let (code, warnings) =
        check(&format!("{}\ntools.x.sql.sqlite = 'data.db'", sound.replace("agent-1", "stranger")), &[]);
    assert!(code == 0 && warnings.contains("stranger is not registered"), "{warnings}");
    assert!(check(&format!("{sound}\ntools.x.sql.sqlite = 'data.db'"), &[]).1.contains("does not declare the tool x"));
    let callers = sound.replace("subject = \"agent-1\"", "callers = [{ subject = 'a', token_file = 'missing.token' }]");
    assert!(check(&format!("{callers}\ntools.x.seconds = 3"), &[]).1.contains("2 problems"));
    rig.cluster.kill(0).unwrap();
    assert_eq!((check(&sound, &[]).0, check(&sound, &["--offline"]).0), (2, 0));
}
