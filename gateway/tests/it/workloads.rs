//! Invariant: a gateway without a credential decides each call with the verified identity of the token that came with it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use futures::future::join_all;
use rcgen::{KeyPair, SigningKey};
use tempfile::TempDir;

use super::*;

#[allow(dead_code, clippy::all, clippy::pedantic, clippy::restriction, reason = "generated code")]
mod envoy {
    include!("../../src/generated/envoy.service.auth.v3.rs");
}

const ISSUER: &str = "https://issuer.example";
pub const TRUST: &str =
    "issuer set k8s --url https://issuer.example --audience assent --subject agent-* --record pod --outlive-token";
const BY_POD: &str = r#"
name: pods
version: "1"
limits: {strikes: 100, repeats: 100}
tools:
  - {name: web, class: tools, action: do, schema: {type: object}}
  - {name: http.request, class: tools, action: do, schema: {type: object}}
principals: [{subject: "*", capabilities: [{class: tools, actions: ["*"]}]}]
rules: [{id: good, match: {issuer: k8s, claims: {pod: "good-*"}}, decision: allow}]
"#;

pub struct Deployment {
    pub gateway: Gateway,
    pub settings: String,
    envoy: u16,
    runs: Arc<AtomicUsize>,
    key: KeyPair,
    pub http: reqwest::Client,
    cluster: Cluster,
    pub directory: TempDir,
}

fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

/// An HTTP tool and MCP server that counts its calls, and must never get a caller's token.
async fn upstream(runs: Arc<AtomicUsize>) -> u16 {
    let respond = move |headers: axum::http::HeaderMap, body: String| async move {
        assert!(!headers.contains_key("authorization"));
        let message: Value = serde_json::from_str(&body).unwrap_or_default();
        runs.fetch_add(usize::from(message["method"].is_null() || message["method"] == "tools/call"), Ordering::SeqCst);
        let result = json!({"content": [], "tools": [{"name": "web", "inputSchema": {"type": "object"}}]});
        ([("mcp-session-id", "one")], axum::Json(json!({"jsonrpc": "2.0", "id": message["id"], "result": result})))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(respond)).into_future());
    port
}

impl Deployment {
    pub async fn start() -> Deployment {
        let (directory, key) = (tempfile::tempdir().unwrap(), KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap());
        let dir = directory.path();
        let keys = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "x": BASE64.encode(key.public_key_raw())}]});
        fs::write(dir.join("keys.json"), keys.to_string()).unwrap();
        let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(dir.join("cluster")) };
        let mut cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
        cluster.stop_all().await.unwrap();
        let listed = format!("\n[[issuer]]\nurl = '{ISSUER}'\nkeys_file = '{}/keys.json'\n", dir.display());
        cluster
            .edit_config(0, |text| text.replace("http_api = ", "client_certificates = false\nhttp_api = ") + &listed)
            .unwrap();
        cluster.start_all().unwrap();
        cluster.wait_ready().await.unwrap();
        settle(&cluster, dir, ("prod", BY_POD)).await;
        let client = fs::read_to_string(dir.join("client.toml")).unwrap();
        fs::write(dir.join("static.toml"), &client).unwrap();
        let public =
            client.lines().filter(|line| !["token_file", "cert", "key"].iter().any(|key| line.starts_with(key)));
        fs::write(dir.join("client.toml"), public.collect::<Vec<_>>().join("\n")).unwrap();
        let tls = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        for (file, text) in [
            ("tls.crt", tls.cert.pem()),
            ("tls.key", tls.signing_key.serialize_pem()),
            ("old.token", "old-agent".into()),
        ] {
            fs::write(dir.join(file), text).unwrap();
            fs::set_permissions(dir.join(file), PermissionsExt::from_mode(0o600)).unwrap();
        }
        let trusted = [reqwest::Certificate::from_der(tls.cert.der()).unwrap()];
        let http = reqwest::Client::builder().no_proxy().tls_certs_only(trusted).build().unwrap();
        let runs = Arc::new(AtomicUsize::new(0));
        let url = format!("url = 'http://127.0.0.1:{}/'", upstream(runs.clone()).await);
        let settings = format!(
            "workload_identity = true\ntls = {{cert = 'tls.crt', key = 'tls.key'}}\n\
             tools.web.http = {{method = 'POST', {url}}}\nmcp.prod = {{{url}}}\n"
        );
        let envoy = free_port();
        let gateway = Gateway::configured(dir, &format!("{settings}envoy = '127.0.0.1:{envoy}'"));
        let deployment = Deployment { gateway, settings, envoy, runs, key, http, cluster, directory };
        deployment.assent(TRUST);
        deployment
    }

    pub fn assent(&self, line: &str) -> String {
        let mut command = Command::new(Binaries::find().unwrap().assent);
        command.env("HOME", self.directory.path()).arg("--config").arg(self.cluster.client_config());
        let output = command.args(line.split(' ')).args(["--tenant", TENANT, "--json"]).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn exchanges(&self) -> usize {
        self.assent("entries --type assent.credential.exchanged").lines().count()
    }

    /// A valid token, but for one claim.
    pub fn token(&self, claim: &str, value: impl Into<Value>) -> String {
        let mut claims = json!({"iss": ISSUER, "sub": SUBJECT, "aud": "assent", "exp": now() + 600, "pod": "good-0"});
        claims[claim] = value.into();
        let signed = [json!({"alg": "EdDSA"}), claims].map(|part| BASE64.encode(part.to_string())).join(".");
        format!("{signed}.{}", BASE64.encode(self.key.sign(signed.as_bytes()).unwrap()))
    }

    pub fn post(&self, token: &str, path: &str, body: &Value) -> reqwest::RequestBuilder {
        let request = self.http.post(format!("https://127.0.0.1:{}{path}", self.gateway.port)).bearer_auth(token);
        request.header("content-type", "application/json").body(body.to_string())
    }

    async fn call(&self, token: &str) -> (u16, String) {
        send(self.post(token, "/v1/call", &json!({"tool": "web"}))).await
    }

    async fn check(&self, token: &str) -> envoy::CheckResponse {
        use envoy::attribute_context::{HttpRequest, Peer, Request};
        let headers = [("authorization".to_owned(), format!("Bearer {token}"))].into();
        let http = HttpRequest {
            method: "GET".into(),
            host: "a.example".into(),
            path: "/".into(),
            headers,
            ..Default::default()
        };
        let source = Some(Peer { principal: SUBJECT.to_owned() });
        let attributes = Some(envoy::AttributeContext { source, request: Some(Request { http: Some(http) }) });
        let endpoint = tonic::transport::Endpoint::from_shared(format!("http://127.0.0.1:{}", self.envoy)).unwrap();
        let mut grpc = tonic::client::Grpc::new(endpoint.connect().await.unwrap());
        grpc.ready().await.unwrap();
        let path = "/envoy.service.auth.v3.Authorization/Check".parse().unwrap();
        let request = tonic::Request::new(envoy::CheckRequest { attributes });
        grpc.unary(request, path, tonic_prost::ProstCodec::default()).await.unwrap().into_inner()
    }
}

pub async fn send(request: reqwest::RequestBuilder) -> (u16, String) {
    let response = request.send().await.unwrap();
    (response.status().as_u16(), response.text().await.unwrap())
}

fn entry_points() -> [(&'static str, Value); 4] {
    let mut envelope: Value = serde_json::from_str(include_str!("../../../examples/dare/tool-request.json")).unwrap();
    (envelope["tenant_id"], envelope["tool"]) = (json!(TENANT), json!({"name": "web"}));
    envelope["agent"]["identity"] = json!({"subject": SUBJECT});
    envelope.as_object_mut().unwrap().remove("bundles");
    [
        ("/v1/call", json!({"tool": "web"})),
        ("/v1/dare/tool-request", envelope),
        ("/v1/data/allow", json!({"input": {"tool": "web"}})),
        ("/mcp/prod", json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "web"}})),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn every_entry_point_decides_with_the_calling_pods_identity() {
    let it = Deployment::start().await;
    let (good, bad) = (it.token("pod", "good-1"), it.token("pod", "bad-1"));
    let responses = join_all([(); 5].map(|()| it.call(&good))).await;
    assert!(responses.iter().all(|(status, _)| *status == 200) && it.exchanges() == 1, "{responses:?}");
    for (path, body) in entry_points() {
        let allowed = send(it.post(&good, path, &body)).await;
        assert_eq!(allowed.0, 200, "{path}: {allowed:?}");
        assert_ne!(send(it.post(&bad, path, &body)).await, allowed, "{path}");
        assert_eq!(send(it.post(&it.token("aud", "other"), path, &body)).await.0, 401, "{path}");
    }
    assert_eq!(it.check(&good).await.ok_response.unwrap().headers_to_remove, ["authorization"]);
    for token in [&bad, ""] {
        assert_ne!(it.check(token).await.status.unwrap().code, 0);
    }
    let pod = |line: &str| {
        let entry: Value = serde_json::from_str(line).unwrap();
        Some(entry.pointer("/leaf/body/effects/identity/claims/0/value")?.as_str()?.to_owned())
    };
    let pods: Vec<String> = it.assent("entries").lines().filter_map(pod).collect();
    assert_eq!(pods, [["good-1"].repeat(5), ["good-1", "bad-1"].repeat(5)].concat());
    assert_eq!((it.runs.load(Ordering::SeqCst), it.exchanges()), (8, 2));
    assert!(it.assent("calls").contains(r#"{"name":"pod","value":"bad-1"}"#));
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_name_their_cause_and_the_cache_outlasts_neither_token_nor_issuer() {
    let it = Deployment::start().await;
    let good = it.token("pod", "good-1");
    for (token, expected, cause) in [
        ("not-a-jwt".to_owned(), 401, "with a JWT"),
        (it.token("pod", "a".repeat(16 << 10)), 431, ""),
        (it.token("exp", now() - 1), 401, "has expired"),
        (it.token("aud", "other"), 401, "audience"),
        (it.token("iss", "https://other.example"), 401, "does not trust"),
        (it.token("sub", "stranger"), 401, "is not accepted"),
        (format!("{}.AAAA", good.rsplit_once('.').unwrap().0), 401, "signature"),
        (it.token("sub", "agent-2"), 403, "not a registered principal"),
    ] {
        let (status, text) = it.call(&token).await;
        assert!(status == expected && text.contains(cause) && !text.contains(&token), "{cause}: {status} {text}");
    }
    assert_eq!((it.runs.load(Ordering::SeqCst), it.exchanges()), (0, 0));

    let brief = it.token("exp", now() + 10);
    assert_eq!((it.call(&brief).await.0, it.call(&good).await.0), (200, 200));
    // New terms end the credentials.
    it.assent(&format!("{TRUST} --lifetime 10m"));
    assert_eq!((it.call(&good).await.0, it.exchanges()), (200, 3));
    let refused = async |token: &str, cause: &str| {
        let (ping, deadline) = (json!({"jsonrpc": "2.0", "id": 1, "method": "ping"}), until());
        while !send(it.post(token, "/mcp/prod", &ping)).await.1.contains(cause) {
            assert!(!deadline.has_passed(), "{cause}");
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    refused(&brief, "has expired").await;
    it.assent(&format!("principal disable {SUBJECT}"));
    refused(&good, "is disabled").await;
    it.assent(&format!("principal enable {SUBJECT}"));
    assert_eq!(it.call(&good).await.0, 200);
    it.assent("issuer remove k8s");
    assert_ne!(it.call(&good).await.0, 200);
    refused(&good, "does not trust").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_share_sessions_and_configured_callers_get_no_identity() {
    let mut it = Deployment::start().await;
    it.assent("principal register agent-2");
    let ping = json!({"jsonrpc": "2.0", "id": 1, "method": "ping"});
    let opened = it.post(&it.token("pod", "good-1"), "/mcp/prod", &ping).send().await.unwrap();
    it.gateway = Gateway::configured(it.directory.path(), &it.settings);
    for (subject, status) in [(SUBJECT, 200), ("agent-2", 404)] {
        let request = it.post(&it.token("sub", subject), "/mcp/prod", &ping);
        assert_eq!(send(request.header("mcp-session-id", &opened.headers()["mcp-session-id"])).await.0, status);
    }
    fs::copy(it.directory.path().join("static.toml"), it.directory.path().join("client.toml")).unwrap();
    let callers = "callers = [{subject = 'agent-1', token_file = 'old.token'}]";
    it.gateway = Gateway::configured(it.directory.path(), &format!("{}{callers}", it.settings));
    assert_eq!((it.call(&it.token("pod", "good-1")).await.0, it.call("old-agent").await.0), (200, 403));
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_without_a_shared_token_or_tls_key_share_sessions() {
    let it = Deployment::start().await;
    it.assent("principal register agent-2");
    let settings = it.settings.replace("tls = ", "# ");
    for key in ["", "session_key_file = 'old.token'"] {
        let replicas = [(); 2].map(|()| Gateway::configured(it.directory.path(), &format!("{settings}{key}")));
        let ping = |replica: usize, subject: &str| {
            let request = it.http.post(format!("http://127.0.0.1:{}/mcp/prod", replicas[replica].port));
            request.bearer_auth(it.token("sub", subject)).body(r#"{"jsonrpc":"2.0","id":1,"method":"ping"}"#)
        };
        let opened = ping(0, SUBJECT).send().await.unwrap();
        let session = opened.headers()["mcp-session-id"].to_str().unwrap();
        let (other_name, other_end) = (format!("0{session}"), format!("{session}0000"));
        for (subject, session, status) in [
            (SUBJECT, session, 200),
            ("agent-2", session, 404),
            (SUBJECT, &other_name, 404),
            (SUBJECT, &other_end, 404),
        ] {
            assert_eq!(send(ping(1, subject).header("mcp-session-id", session)).await.0, status, "{key}: {session}");
        }
        assert_eq!(
            it.assent("entries --type assent.run.step").matches("mcp-session-").count(),
            1,
            "only without a key"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_cannot_report_the_outcome_of_a_call_that_the_gateway_has_redeemed() {
    let mut it = Deployment::start().await;
    let dir = it.directory.path().to_owned();
    fs::copy(dir.join("static.toml"), dir.join("client.toml")).unwrap();
    let token = it.token("pod", "good-1");
    let caller = it.cluster.client().unwrap().with_forwarded(&assent_sdk::ForwardedToken::new(&token, TENANT));
    // A tool whose outcome is unknown, so that its intent stays open.
    let tool = "tools.web.shell = {command = ['false'], folder = '.'}";
    for (setting, verdict) in [(false, v1::Verdict::Allow), (true, v1::Verdict::Deny)] {
        let settings = "workload_identity = true\ntls = {cert = 'tls.crt', key = 'tls.key'}";
        it.gateway = Gateway::configured(&dir, &format!("{settings}\nredeem_as_gateway = {setting}\n{tool}"));
        let (_, response) = it.call(&token).await;
        assert!(response.contains(r#""status":"unknown""#), "{response}");
        let list = v1::ListRequest { tenant: TENANT.to_owned(), ..Default::default() };
        let open = it.cluster.client().unwrap().intents(list, until()).await.unwrap().intents.pop().unwrap();
        let status = v1::Completion::Failure.into();
        let report = v1::CompleteRequest { decision_id: open.decision_id, seq: open.seq, status, ..Default::default() };
        assert_eq!(caller.complete(report, until()).await.unwrap().verdict(), verdict, "{setting}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_frees_its_key_although_the_executors_credential_was_renewed_meanwhile() {
    use assent_sdk::guard::{CallRequest, Guard, Outcome, Scope};
    let it = Deployment::start().await;
    it.assent(&format!("{TRUST} --lifetime 30s"));
    let token = assent_sdk::ForwardedToken::new(&it.token("pod", "good-1"), TENANT);
    let guard = Guard::new(Arc::new(it.cluster.client().unwrap().with_forwarded(&token)), "gateway".to_owned());
    let scope = Scope { environment: "prod".to_owned(), ..Scope::default() };
    let call = |key: &str| CallRequest {
        tool: "web".to_owned(),
        arguments: "{}".to_owned(),
        idempotency_key: key.to_owned(),
        ..CallRequest::default()
    };
    let early = guard.permit(&scope, &call("early")).await.unwrap();
    tokio::time::sleep(Duration::from_secs(15)).await;
    // After half of the lifetime, a call renews the credential before it starts, and so outlasts the old one.
    let late = guard.permit(&scope, &call("late")).await.unwrap();
    for (permit, key, pause) in [(early, "early", 0), (late, "late", 15)] {
        tokio::time::sleep(Duration::from_secs(pause)).await;
        guard.complete(&permit, Outcome::not_started("refused")).await.unwrap();
        guard.permit(&scope, &call(key)).await.unwrap();
    }
}
