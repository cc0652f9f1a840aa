//! Invariant: a credential goes only to its origins, and appears in no result, error, payload or log line.

use serde_json::json;

use super::clients::{http, request, say};
use super::mcp_bridge::servers;
use super::rig::{Options, Rig, credential};
use super::routes::{BRIDGED, Route, members};
use crate::oauth::Provider;
use crate::sql::secret;
use crate::{SUBJECT, TENANT, until};

const SECRETS: [(&str, &str); 3] =
    [("api.header", "Bearer header/secret+1\n"), ("url.key", "url-secret-2"), ("env.key", "env-secret-3")];
const CONFIG: &str = r#"
tools.one.http = { url = "http://UPSTREAM/say?key={secret:key}", secrets = { key = "url.key" }, secret_headers = { authorization = "api.header" } }
tools.two.shell = { command = ["env"], folder = ".", secret_environment = { KEY = "env.key" } }
tools.three.http = { url = "https://UPSTREAM/s/unknown-secret-4/say?appid=inline-secret-5" }
mcp.keyed = { url = "http://UPSTREAM/mcp", environment = "prod", secret_headers = { authorization = "api.header" } }
mcp.tls = { url = "https://UPSTREAM/s/unknown-secret-4/mcp", environment = "prod" }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_executor_reveals_a_secret_that_comes_back() {
    let rig = Rig::start(Options {
        config: &(servers("") + CONFIG),
        secrets: &SECRETS,
        has_postgres: true,
        has_replicas: true,
        ..Options::default()
    })
    .await;
    let ledger_token = rig.read("gateway.token");
    let echoed = [
        "header/secret+1",
        "header%2Fsecret%2B1",
        "url-secret-2",
        "env-secret-3",
        "inline-secret-5",
        "database-password",
        &ledger_token,
    ];
    rig.store("echo", &format!("got {}.", echoed.join(" "))).await;
    let (mut relay, mut seen) = (rig.relay(), String::new());
    // `assent mcp` holds no credential of its server.
    for route in Route::with_results().into_iter().filter(|route| *route != Route::McpStdio).chain(BRIDGED) {
        let more: &[&str] = match route {
            Route::McpHttp | Route::McpCombined => &["error", "error-500", "page-502", "notify", "gzip"],
            Route::McpStateless => &["error", "error-500", "page-502", "gzip"],
            Route::McpBridged(_) => &["error", "notify"],
            _ => &[],
        };
        for how in ["ok", "fail"].iter().chain(more) {
            let reply = rig.send(&mut relay, route, &format!("{{{}}}", members("echo", how))).await;
            assert!(reply.text.contains("got [secret] [secret]"), "{route:?} {how}: {reply:?}");
            seen += &reply.text;
        }
    }
    seen += &rig.post("/mcp/t", request(1, "resources/read", r#"{"uri":"echo"}"#)).await.1;
    seen += &rig.post("/mcp/tls", request(1, "tools/list", "{}")).await.1;
    seen += &rig.post("/mcp", request(1, "resources/read", r#"{"uri":"assent:t:echo"}"#)).await.1;
    seen += &rig.post("/mcp", request(1, "tools/call", r#"{"name":"tls__say"}"#)).await.1;
    seen += &rig.post("/mcp", request(1, "tools/list", "{}")).await.1;
    for tool in ["one", "two", "three"] {
        seen += &rig.call(tool, json!({"name": "echo", "content-encoding": "br"})).await.to_string();
    }
    assert!(
        seen.contains("KEY=[secret]")
            && seen.contains("may echo a credential")
            && seen.contains("cannot reach 127.0.0.1"),
        "{seen}"
    );
    for entry in rig.entries("").await {
        seen += &format!("{entry}{}", rig.payloads(&entry).await);
    }
    seen += &rig.read("gateway.log");
    for secret in echoed.iter().chain(&["unknown-secret-4"]) {
        assert!(!seen.contains(secret), "{secret}: {:?}", seen.lines().find(|line| line.contains(secret)));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_executor_reveals_a_token_that_the_gateway_has_obtained() {
    let config = servers("")
        + &Provider::start().await.table("")
        + "tools.one.http = { url = 'http://UPSTREAM/say', oauth = 'idp' }\n\
           tools.two.http = { url = '{url}', oauth = 'idp', secret_origins = ['http://UPSTREAM'] }";
    let secrets = [("client.secret", "client-secret")];
    let rig =
        Rig::start(Options { config: &config, secrets: &secrets, has_postgres: true, ..Options::default() }).await;
    // The second token replaces the first, which may still be valid.
    rig.call("one", json!({"status": 401})).await;
    rig.call("two", json!({"url": format!("http://{}/other", rig.upstream.replace("127.0.0.1", "localhost"))})).await;
    assert_eq!((rig.upstream_saw("key=Bearer obtained/gateway+"), rig.upstream_saw("GET /other key=None")), (2, 1));
    let echoed = ["obtained/gateway+1", "obtained%2Fgateway%2B2", "client-secret"];
    rig.store("echo", &format!("got {}.", echoed.join(" "))).await;
    let (mut relay, mut seen) = (rig.relay(), String::new());
    for route in Route::with_results().into_iter().filter(|route| *route != Route::McpStdio).chain(BRIDGED) {
        for how in ["ok", "fail"] {
            let reply = rig.send(&mut relay, route, &format!("{{{}}}", members("echo", how))).await;
            assert!(reply.text.contains("got [secret] [secret] [secret]."), "{route:?} {how}: {reply:?}");
        }
    }
    for entry in rig.entries("").await {
        seen += &format!("{entry}{}", rig.payloads(&entry).await);
    }
    seen += &rig.read("gateway.log");
    assert!(seen.contains("returned 401") && !echoed.iter().any(|secret| seen.contains(secret)), "{seen}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_credential_goes_only_to_its_origins() {
    let config = r#"
tools.one.http = { url = "{url}", secret_headers = { authorization = "api.header" }, secret_origins = ["http://UPSTREAM"] }
tools.two.http = { url = "{url}", headers = { authorization = "Bearer inline-key" }, secret_origins = ["http://UPSTREAM"] }"#;
    let rig = Rig::start(Options { config, secrets: &SECRETS, ..Options::default() }).await;
    let (own, other) =
        (format!("http://{}", rig.upstream), format!("http://{}", rig.upstream.replace("127.0.0.1", "localhost")));
    for tool in ["one", "two"] {
        for url in [format!("{own}/own"), format!("{other}/other"), format!("{own}/moved?to={other}/other")] {
            rig.call(tool, json!({"url": url})).await;
        }
    }
    assert_eq!(
        (
            rig.upstream_saw("GET /own key=Bearer"),
            rig.upstream_saw("GET /other key=None"),
            rig.upstream_saw("GET /other")
        ),
        (2, 2, 2)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn private_networks_are_opened_for_a_tool_and_a_port() {
    let config = r#"
tools.one = { private_networks = ["UPSTREAM"], http.url = "{url}" }
tools.two = { private_networks = ["127.0.0.1:1"], http.url = "{url}" }
tools.three = { private_networks = [], http.url = "{url}" }
mcp.closed = { url = "http://UPSTREAM/mcp", environment = "prod", private_networks = [] }"#;
    let rig = Rig::start(Options { config, ..Options::default() }).await;
    let port = rig.upstream.split_once(':').unwrap().1;
    for host in ["127.0.0.1", "localhost", "0x7f.1", "2130706433"] {
        let url = json!({"url": format!("http://{host}:{port}/say")});
        // The first leaves a connection in its pool, which the others must not find.
        assert_eq!(rig.call("one", &url).await["status"], "done", "{host}");
        // The gateway itself listens on another port of the same address.
        let own = json!({"url": format!("http://{host}:{}/health/live", rig.gateway.port)});
        for (tool, url) in [("two", &url), ("three", &url), ("one", &own)] {
            let answer = rig.call(tool, url).await;
            assert!(
                answer["status"] == "failed" && answer.to_string().contains("private network"),
                "{tool} {host}: {answer}"
            );
        }
    }
    assert!(rig.post("/mcp/closed", request(1, "tools/list", "{}")).await.1.contains("private network"));
    assert_eq!(rig.upstream_saw("GET /say"), 4);

    for (path, host, status) in [
        ("/v1/call", "rebound.test", 403),
        ("/mcp/t", "rebound.test:80", 403),
        ("/mcp", "rebound.test", 403),
        ("/v1/data/allow", "127.0.0.1.test", 403),
        ("/v1/call", "LOCALHOST:1", 400),
    ] {
        assert_eq!(
            rig.request(path, "{}").header("host", host).send().await.unwrap().status(),
            status,
            "{path} {host}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_secret_is_read_again_when_it_changes() {
    let config = format!("callers = [{{ subject = '{SUBJECT}', token_file = 'caller.token' }}]{CONFIG}");
    let secrets = [SECRETS.as_slice(), &[("caller.token", "caller-1")]].concat();
    let rig = Rig::start(Options { config: &config, secrets: &secrets, ..Options::default() }).await;
    let mut relay = rig.relay();
    let call = async |token: &str, path: &str, body: String| {
        rig.request(path, body).bearer_auth(token).send().await.unwrap().status()
    };
    let (tool, arguments) = (|tool: &str| format!(r#"{{"tool":"{tool}"}}"#), r#"{"name":"plain"}"#);
    assert_eq!(call("caller-1", "/v1/call", tool("one")).await, 200);
    assert!(relay.ask(&say(1, arguments)).contains("hello"));

    for (name, value) in [("caller.token", "caller-2"), ("api.header", "Bearer new-header"), ("url.key", "new-url-key")]
    {
        secret(&rig.dir().join(name), value);
    }
    credential(&rig.cluster, rig.dir(), "agent").await;
    std::fs::rename(rig.dir().join("agent.token"), rig.dir().join("gateway.token")).unwrap();
    let revoke = assent_sdk::v1::RevokeCredentialRequest {
        tenant: TENANT.to_owned(),
        name: "gateway".to_owned(),
        ..Default::default()
    };
    rig.cluster.client().unwrap().revoke_credential(revoke, until()).await.unwrap();

    assert_eq!(call("caller-1", "/v1/call", tool("one")).await, 401);
    assert_eq!(call("caller-2", "/v1/call", tool("one")).await, 200);
    assert_eq!(call("caller-2", "/mcp/keyed", say(1, arguments)).await, 200);
    assert_eq!(rig.upstream_saw("GET /say?key=new-url-key key=Bearer new-header"), 1);
    assert!(rig.upstream_saw("POST /mcp key=Bearer new-header") > 0 && rig.upstream_saw("caller-") == 0);
    assert!(relay.ask(&say(2, arguments)).contains("hello"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_renewed_certificate_is_served_without_a_restart() {
    let [first, second] = [(); 2].map(|()| rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap());
    let files = [first.cert.pem(), first.signing_key.serialize_pem()];
    let secrets = [("tls.pem", files[0].as_str()), ("tls.key", &files[1])];
    let rig = Rig::start(Options {
        config: "tls = { cert = 'tls.pem', key = 'tls.key' }",
        secrets: &secrets,
        ..Options::default()
    })
    .await;
    let is_served = async |certificate: &rcgen::Certificate| {
        let roots = [reqwest::Certificate::from_der(certificate.der()).unwrap()];
        let client = reqwest::Client::builder().no_proxy().tls_certs_only(roots).build().unwrap();
        client.get(format!("https://localhost:{}/health/live", rig.gateway.port)).send().await.is_ok()
    };
    secret(&rig.dir().join("tls.pem"), &second.cert.pem());
    assert!(is_served(&first.cert).await, "until the key fits");
    secret(&rig.dir().join("tls.key"), &second.signing_key.serialize_pem());
    assert!(is_served(&second.cert).await && !is_served(&first.cert).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_mcp_session_belongs_to_the_caller_that_opened_it() {
    let config = "callers = [{ subject = 'agent-1', token_file = '1' }, { subject = 'agent-2', token_file = '2' }]";
    let rig = Rig::start(Options { config, secrets: &[("1", "one"), ("2", "two")], ..Options::default() }).await;
    let opened = rig.request("/mcp/t", request(1, "initialize", "{}")).bearer_auth("one").send().await.unwrap();
    let session = opened.headers()["mcp-session-id"].to_str().unwrap();
    let upstream_id = session.rsplit_once('.').unwrap().0;
    for (token, session, status) in
        [("two", session, 404), ("two", upstream_id, 404), ("one", upstream_id, 404), ("one", session, 200)]
    {
        let url = format!("http://127.0.0.1:{}/mcp/t", rig.gateway.port);
        for request in [rig.request("/mcp/t", request(2, "prompts/list", "{}")), http().get(url)] {
            let response = request.bearer_auth(token).header("mcp-session-id", session).send().await.unwrap();
            assert_eq!(response.status(), status, "{token} {session}");
        }
    }
    assert_eq!(rig.upstream_saw("mcp prompts/list"), 1);
}
