//! Invariant: a tool gets a current token of the right identity and never the caller's, and a client learns where to sign in.

use std::collections::BTreeMap;
use std::sync::Mutex;

use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use futures::future::join_all;

use super::invariants::rig::eventually;
use super::sql::secret;
use super::workloads::{Deployment, TRUST, send};
use super::*;

/// An authorization server at `/token`, and a service that returns the token that it gets, over HTTP and MCP.
#[derive(Clone)]
pub struct Provider {
    url: String,
    state: Arc<Mutex<ProviderState>>,
}

#[derive(Default)]
struct ProviderState {
    /// The forms of token requests, each with its `authorization` header.
    requests: Vec<BTreeMap<String, String>>,
    valid: Vec<String>,
    /// The token of each call that reached the service, and whether the call ran.
    calls: Vec<(String, bool)>,
    /// Replaces the token endpoint's response.
    response: Option<(u16, String)>,
    lifetime: Option<u32>,
    /// What the configuration declares about the tool and the server.
    no_effect_statuses: Vec<u16>,
}

impl ProviderState {
    fn issue(&mut self, authorization: &str, body: &str) -> Response {
        let mut form: BTreeMap<_, _> = url::form_urlencoded::parse(body.as_bytes()).into_owned().collect();
        let subject = form.get("subject_token").map_or("gateway".to_owned(), |token| {
            let claims: Value =
                serde_json::from_slice(&BASE64.decode(token.split('.').nth(1).unwrap()).unwrap()).unwrap();
            claims["sub"].as_str().unwrap().to_owned()
        });
        form.insert("authorization".to_owned(), authorization.to_owned());
        self.requests.push(form);
        if let Some((status, text)) = self.response.clone() {
            return (StatusCode::from_u16(status).unwrap(), [("location", "/token")], text).into_response();
        }
        let token = format!("obtained/{subject}+{}", self.requests.len());
        self.valid.push(token.clone());
        axum::Json(json!({"access_token": token, "token_type": "Bearer", "expires_in": self.lifetime.map(|seconds| seconds.to_string())})).into_response()
    }

    fn serve(&mut self, path: &str, authorization: &str, body: &str) -> Response {
        let token = authorization.trim_start_matches("Bearer ").to_owned();
        let message: Value = serde_json::from_str(body).unwrap_or_default();
        let is_valid = self.valid.contains(&token) && path != "/never";
        if message["method"] != "tools/list" {
            self.calls.push((token.clone(), is_valid));
        }
        // A call with the argument `stored` returns the tokens of all earlier calls.
        let stored = || self.valid.iter().map(|token| format!("{token} {}", BASE64.encode(token))).collect::<Vec<_>>();
        let token = if body.contains("stored") { stored().join(" ") } else { token };
        match (is_valid, path) {
            (false, _) => (StatusCode::UNAUTHORIZED, [("www-authenticate", r#"Basic, Bearer error="invalid_token""#)])
                .into_response(),
            // These fail after the call has run.
            (true, "/401") => {
                (StatusCode::UNAUTHORIZED, [("www-authenticate", r#"Bearer error="invalid_token""#)]).into_response()
            }
            (true, "/jwt") => {
                format!("got eyJ.{}.c2ln", BASE64.encode(r#"{"aud":["https://tool.example/?a&b"]}"#)).into_response()
            }
            (true, "/500") => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
            (true, _) => {
                let content = json!([{"type": "text", "text": format!("got {token}")}]);
                let result = json!({"content": content, "tools": [{"name": "web", "inputSchema": {"type": "object"}}]});
                axum::Json(json!({"jsonrpc": "2.0", "id": message["id"], "result": result})).into_response()
            }
        }
    }
}

impl Provider {
    pub async fn start() -> Provider {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let provider = Provider { url: format!("http://{}", listener.local_addr().unwrap()), state: Arc::default() };
        let own = provider.clone();
        let respond = move |uri: Uri, headers: HeaderMap, body: String| async move {
            let authorization = headers.get("authorization").map_or("", |value| value.to_str().unwrap());
            match uri.path() {
                "/token" => own.state().issue(authorization, &body),
                path => own.state().serve(path, authorization, &body),
            }
        };
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(respond)).into_future());
        provider
    }

    fn state(&self) -> std::sync::MutexGuard<'_, ProviderState> {
        self.state.lock().unwrap()
    }

    pub fn set_down(&self, is_down: bool) {
        self.state().response = is_down.then(|| (503, String::new()));
    }

    pub fn token_requests(&self) -> usize {
        self.state().requests.len()
    }

    /// The table `oauth.idp`, whose secret is in `client.secret`.
    pub fn table(&self, more: &str) -> String {
        let client = "client_id = 'the gateway', client_secret_file = 'client.secret'";
        format!("oauth.idp = {{token_url = '{}/token', {client}{more}}}\n", self.url)
    }

    /// Restarts the gateway with a tool and a server that use the table.
    fn configure(&self, it: &mut Deployment, table: &str, more: &str) {
        let dir = it.directory.path();
        secret(&dir.join("client.secret"), "client:secret");
        let (url, oauth) =
            (&self.url, format!("oauth = 'idp', no_effect_statuses = {:?}", self.state().no_effect_statuses));
        let tools = format!(
            "tools.web.http = {{method = 'POST', url = '{url}/{{path}}', {oauth}}}\nmcp.prod = {{url = '{url}/mcp', {oauth}}}"
        );
        let head = "workload_identity = true\ntls = {cert = 'tls.crt', key = 'tls.key'}";
        it.gateway = Gateway::configured(dir, &format!("{head}\n{}{tools}\n{more}", self.table(table)));
    }

    /// The tokens of the calls since the last time, with a `!` before one that was refused.
    fn calls(&self) -> Vec<String> {
        let shown = |(token, ran): (String, bool)| token.replace("obtained/", if ran { "" } else { "!" });
        self.state().calls.drain(..).map(shown).collect()
    }
}

fn tool(path: &str) -> (&'static str, Value) {
    ("/v1/call", json!({"tool": "web", "arguments": {"path": path}}))
}

/// A call of the HTTP tool, and one of the MCP server.
fn routes() -> [(&'static str, Value); 2] {
    [tool("ok"), ("/mcp/prod", json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "web"}}))]
}

async fn call(it: &Deployment, token: &str, (path, body): (&str, Value)) -> String {
    send(it.post(token, path, &body).header("assent-end-user", "agent-2")).await.1
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undeclared_401_renews_the_token_and_repeats_only_what_reads() {
    let (mut it, provider) = (Deployment::start().await, Provider::start().await);
    provider.configure(&mut it, "", "");
    let caller = it.token("pod", "good-1");
    assert!(call(&it, &caller, tool("401")).await.starts_with(r#"{"status":"failed""#));
    assert_eq!(provider.calls(), ["gateway+1"]);
    let [_, mcp_call] = routes();
    assert!(call(&it, &caller, mcp_call.clone()).await.contains("got [secret]"));
    assert_eq!(provider.calls(), ["gateway+2"]);

    provider.state().valid.clear();
    assert!(call(&it, &caller, mcp_call).await.contains("rejected the gateway's credentials"));
    assert_eq!(provider.calls(), ["!gateway+2"]);

    call(&it, &caller, tool("ok")).await;
    provider.state().valid.clear();
    let ping = json!({"jsonrpc": "2.0", "id": 1, "method": "ping"});
    assert!(call(&it, &caller, ("/mcp/prod", ping)).await.contains("result"));
    assert_eq!(provider.calls(), ["gateway+3", "!gateway+3", "gateway+4"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_is_shared_and_renewed_and_no_call_runs_twice() {
    let (mut it, provider) = (Deployment::start().await, Provider::start().await);
    provider.state().no_effect_statuses = vec![401];
    provider.configure(&mut it, ", scopes = ['a', 'b'], resource = 'https://tool.example/?a&b'", "");
    let caller = it.token("pod", "good-1");
    for number in 1..=2 {
        let responses = join_all((0..4).flat_map(|_| routes()).map(|route| call(&it, &caller, route))).await;
        assert!(responses.iter().all(|text| text.contains("got [secret]")), "{responses:?}");
        let ran: Vec<_> = provider.calls().into_iter().filter(|token| token != "!gateway+1").collect();
        assert_eq!(ran, vec![format!("gateway+{number}"); 8]);
        provider.state().valid.clear();
    }
    let basic = format!("Basic {}", base64::engine::general_purpose::STANDARD.encode("the+gateway:client%3Asecret"));
    let form = json!({"grant_type": "client_credentials", "scope": "a b", "resource": "https://tool.example/?a&b", "authorization": basic});
    assert_eq!(json!(provider.state().requests), json!([form, form]));

    for (path, status, calls) in [
        ("never", "failed", ["!gateway+2", "!gateway+3"].as_slice()),
        ("500", "unknown", &["gateway+4"]),
        ("ok", "done", &["gateway+4"]),
    ] {
        let text = call(&it, &caller, tool(path)).await;
        assert!(text.starts_with(&format!(r#"{{"status":"{status}""#)), "{path}: {text}");
        assert_eq!(provider.calls(), calls, "{path}");
    }

    // This token stands for one that another replica has obtained.
    assert!(call(&it, &caller, tool("jwt")).await.contains("got [secret]"));
    provider.calls();

    // The service would accept this token forever, so only its lifetime ends it.
    provider.state().lifetime = Some(0);
    provider.configure(&mut it, ", client_authentication = 'post'", "");
    for rotated in ["second-secret", "third-secret"] {
        secret(&it.directory.path().join("client.secret"), rotated);
        call(&it, &caller, tool("ok")).await;
        assert_eq!(provider.state().requests.last().unwrap()["client_secret"], rotated);
    }
    assert_eq!(provider.calls(), ["gateway+5", "gateway+6"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_verified_token_is_exchanged_and_each_caller_gets_its_own() {
    let (mut it, provider) = (Deployment::start().await, Provider::start().await);
    it.assent("principal register agent-2");
    let dir = it.directory.path().to_owned();
    std::fs::write(dir.join("any.yaml"), "{form: short, tools: [web], rules: [{decision: allow}]}").unwrap();
    it.assent(&format!("policy activate {}/any.yaml --environment prod", dir.display()));
    std::fs::copy(dir.join("static.toml"), dir.join("client.toml")).unwrap();
    let callers = "callers = [{subject = 'agent-1', token_file = 'old.token'}]";
    provider.configure(&mut it, ", grant = 'token_exchange', audience = 'tool'", callers);
    let tokens = [it.token("sub", "agent-1"), it.token("sub", "agent-2"), it.token("pod", "good-other")];
    for route in routes() {
        for token in &tokens {
            assert!(call(&it, token, route.clone()).await.contains("got [secret]"));
        }
        assert_eq!(provider.calls(), ["agent-1+1", "agent-2+2", "agent-1+3"]);
    }
    let access_token = "urn:ietf:params:oauth:token-type:access_token";
    let mut form = provider.state().requests[0].clone();
    assert!(form.remove("authorization").unwrap().starts_with("Basic "));
    let expected = json!({
        "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange", "audience": "tool",
        "subject_token": tokens[0], "subject_token_type": access_token, "requested_token_type": access_token,
    });
    assert_eq!(json!(form), expected);

    let unsigned = format!("{}.AAAA", tokens[1].rsplit_once('.').unwrap().0);
    for route in routes() {
        assert!(call(&it, &unsigned, route.clone()).await.contains("signature"));
        assert!(call(&it, "old-agent", route).await.contains("needs a caller that sends"));
    }
    it.assent("principal disable agent-2");
    assert!(!call(&it, &tokens[1], tool("ok")).await.contains("got "));
    assert_eq!((provider.calls().len(), provider.state().requests.len()), (0, 3));

    // Each caller's token has its own cache, so no case waits for the pause after the one before.
    let token = |text: &str, kind: &str| json!({"access_token": text, "token_type": kind}).to_string();
    for (number, (status, response, cause)) in [
        (400, r#"{"error":"invalid_target","error_description":"provider's text"}"#.to_owned(), "(invalid_target)"),
        (401, r#"{"error":"provider's text"}"#.to_owned(), "refused the request"),
        (503, "provider's text".to_owned(), "returned 503"),
        (307, String::new(), "returned 307"),
        (200, r#"{"expires_in":"provider's text"}"#.to_owned(), "neither a token nor an error"),
        (200, " ".repeat(1 << 17), "limit"),
        (200, token("two\r\nlines: a", "Bearer"), "visible ASCII"),
        (200, token("obtained", "DPoP"), "not a bearer token"),
        (200, token("CALLER", "Bearer"), "never passed on"),
    ]
    .into_iter()
    .enumerate()
    {
        let caller = it.token("pod", format!("good-case-{number}"));
        provider.state().response = Some((status, response.replace("CALLER", &caller)));
        let text = call(&it, &caller, tool("ok")).await;
        assert!(text.contains(r#""failed""#) && text.contains(cause) && !text.contains("provider's"), "{text}");
        assert_eq!((provider.calls().len(), provider.state().requests.len()), (0, 4 + number));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_opaque_token_is_removed_by_a_replica_that_never_had_it() {
    let (mut it, provider) = (Deployment::start().await, Provider::start().await);
    it.assent("principal register agent-2");
    let (table, echo) =
        (", grant = 'token_exchange'", "tools.echo.shell = {command = ['cat', 'stored'], folder = '.'}");
    let policy = it.directory.path().join("any.yaml");
    std::fs::write(&policy, "{form: short, tools: [web, echo], rules: [{decision: allow}]}").unwrap();
    it.assent(&format!("policy activate {} --environment prod", policy.display()));
    provider.configure(&mut it, table, echo);
    let settings =
        std::fs::read_to_string(it.directory.path().join(format!("gateway-{}.toml", it.gateway.port))).unwrap();
    let mut other = Gateway::configured(it.directory.path(), settings.split_once("[\"127.0.0.1\"]").unwrap().1);
    let arguments = json!({"path": "ok", "stored": 1});
    let stored = [
        ("/v1/call", json!({"tool": "echo"})),
        ("/v1/call", json!({"tool": "web", "arguments": arguments})),
        (
            "/mcp/prod",
            json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "web", "arguments": arguments}}),
        ),
    ];
    let reader = it.token("sub", "agent-2");
    for (round, route) in stored.iter().cycle().take(6).enumerate() {
        call(&it, &it.token("pod", format!("good-{round}")), tool("ok")).await;
        std::fs::write(it.directory.path().join("stored"), provider.state().valid.join(" ")).unwrap();
        // The other replica reads the token, and later a replica that has just started.
        std::mem::swap(&mut it.gateway, &mut other);
        if round >= stored.len() {
            provider.configure(&mut it, table, echo);
        }
        let text = call(&it, &reader, route.clone()).await;
        assert!(
            text.contains("[secret]") && !text.contains("obtained") && !text.contains("b2J0YWlu"),
            "{round}: {text}"
        );
        std::mem::swap(&mut it.gateway, &mut other);
    }
    assert!(!it.assent("entries").contains("obtained/"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_that_cannot_record_a_token_costs_the_others_nothing() {
    let (mut it, provider) = (Deployment::start().await, Provider::start().await);
    it.assent("principal register agent-2");
    it.assent("principal disable agent-2");
    let dir = it.directory.path().to_owned();
    std::fs::copy(dir.join("static.toml"), dir.join("client.toml")).unwrap();
    provider.configure(&mut it, "", "callers = [{subject = 'agent-2', token_file = 'old.token'}]");
    let ping = ("/mcp/prod", json!({"jsonrpc": "2.0", "id": 1, "method": "ping"}));
    for _ in 0..2 {
        call(&it, "old-agent", ping.clone()).await;
    }
    assert_eq!((provider.token_requests(), provider.calls().len()), (1, 0));
    assert!(call(&it, &it.token("pod", "good-1"), tool("ok")).await.contains("got [secret]"));
    assert_eq!(provider.calls(), ["gateway+1"]);

    // A replica that cannot read the records decides nothing.
    secret(&dir.join("gateway.token"), &"0".repeat(64));
    provider.configure(&mut it, "", "callers = [{subject = 'agent-1', token_file = 'old.token'}]");
    for route in routes() {
        let text = call(&it, "old-agent", route).await;
        assert!(text.contains("did not run: the access tokens to remove"), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_learns_where_to_sign_in_and_needs_a_token_for_this_resource() {
    const OWN: &str = "https://gateway.example";
    let mut it = Deployment::start().await;
    for (name, path) in [("all", "/mcp"), ("one", "/mcp/prod"), ("other", "/mcp/other")] {
        it.assent(&TRUST.replace("k8s", name).replace("assent", &format!("{OWN}{path}")));
    }
    let settings =
        format!("{}sign_in = {{url = '{OWN}/', issuer = 'https://issuer.example', scopes = ['a', 'b']", it.settings);
    it.gateway = Gateway::configured(it.directory.path(), &format!("{settings}}}"));
    let (base, ping) =
        (format!("https://127.0.0.1:{}", it.gateway.port), json!({"jsonrpc": "2.0", "id": 1, "method": "ping"}));
    for (path, resource) in [("/mcp", "/mcp"), ("/mcp/prod", "/mcp/prod"), ("/mcp/none", "/mcp/none"), ("/v1/call", "")]
    {
        let metadata = format!("/.well-known/oauth-protected-resource{resource}");
        let challenge = format!(r#"Bearer resource_metadata="{OWN}{metadata}", scope="a b""#);
        let anonymous = it.http.post(format!("{base}{path}")).header("content-type", "application/json");
        let invalid = |token: &str| (it.post(token, path, &ping), r#", error="invalid_token""#);
        for (request, error) in [(anonymous, ""), invalid("opaque"), invalid(&it.token("aud", "assent"))] {
            let response = request.send().await.unwrap();
            assert_eq!(response.status(), 401);
            assert_eq!(response.headers()["www-authenticate"], format!("{challenge}{error}"));
        }
        let document: Value = serde_json::from_str(&send(it.http.get(format!("{base}{metadata}"))).await.1).unwrap();
        let expected = json!({
            "resource": format!("{OWN}{resource}"), "authorization_servers": ["https://issuer.example"],
            "scopes_supported": ["a", "b"], "bearer_methods_supported": ["header"],
        });
        assert_eq!(document, expected);
    }
    let statuses = async |it: &Deployment, token: &str| {
        let opa = send(it.post(token, "/v1/data/allow", &json!({"input": {"tool": "web"}}))).await;
        [send(it.post(token, "/mcp/prod", &ping)).await.0, opa.0]
    };
    for (audience, expected) in [
        (json!(["account", format!("{OWN}/mcp")]), [200, 200]),
        (json!(format!("{OWN}/mcp/prod")), [200, 401]),
        (json!(format!("{OWN}/mcp/other")), [401, 401]),
        // The ledger accepts no token with this audience.
        (json!(OWN), [401, 401]),
        (json!(null), [401, 401]),
    ] {
        assert_eq!(statuses(&it, &it.token("aud", audience.clone())).await, expected, "{audience}");
    }
    assert_eq!(send(it.post(&it.token("aud", format!("{OWN}/mcp/prod")), "/mcp", &ping)).await.0, 401);
    it.gateway = Gateway::configured(it.directory.path(), &format!("{settings}, audiences = ['assent']}}"));
    let token = it.token("email", "ada@acme.example");
    assert_eq!(statuses(&it, &token).await, [200, 200]);
    let stream = it.http.get(format!("https://127.0.0.1:{}/mcp", it.gateway.port));
    let stream = stream.bearer_auth(&token).send().await.unwrap().error_for_status().unwrap();
    // A person is also disabled by their address. Signing in again would not help, so the status is not 401.
    it.assent("principal register ada@acme.example");
    it.assent("principal disable ada@acme.example");
    tokio::time::timeout(Duration::from_secs(60), stream.text()).await.expect("the stream ends").unwrap();
    eventually("the caller is refused", async || statuses(&it, &token).await == [403, 403]).await;
}

#[test]
fn settings_that_cannot_work_are_refused() {
    let directory = tempfile::tempdir().unwrap();
    secret(&directory.path().join("s"), "client-secret");
    let table = |more: &str| {
        format!("oauth.a = {{token_url = 'https://id.example', client_id = 'c', client_secret_file = 's'{more}}}\n")
    };
    let tool = |more: &str| format!("tools.t.http = {{url = 'https://tool.example', oauth = 'a'{more}}}");
    let sign_in =
        |url: &str| format!("workload_identity = true\nsign_in = {{url = '{url}', issuer = 'https://id.example'}}");
    for (settings, cause) in [
        (tool(""), "oauth.a: the configuration has no such table"),
        (table("").replace("https", "http") + &tool(""), "token_url must be an https URL"),
        (table("").replace("id.example", "127.0.0.1") + &tool(""), "private network"),
        (table(", scopes = ['a b']") + &tool(""), "not one scope"),
        (table(", subject_token_type = 'a'") + &tool(""), "has no effect"),
        (table(", grant = 'token_exchange'") + &tool(""), "needs `workload_identity`"),
        (table("") + &tool(", headers = {Authorization = 'a'}"), "cannot be configured too"),
        (table("") + &tool("").replace("https://tool.example", "{url}"), "could go anywhere"),
        (sign_in("https://gateway.example").replace("true", "false"), "needs `workload_identity`"),
        (sign_in("https://gateway.example/mcp"), "without a path"),
        (sign_in("http://gateway.example"), "https origin"),
    ] {
        let (path, head) =
            (directory.path().join("gateway.toml"), "listen = '127.0.0.1:0'\nname = 'g'\nenvironment = 'e'");
        let callers = "ledger = 'none'\ncallers = [{subject = 'a', token_file = 's'}]";
        std::fs::write(&path, format!("{head}\n{callers}\n{settings}")).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_assent-gateway"));
        let error =
            String::from_utf8(command.args(["check", "--offline", "--config"]).arg(path).output().unwrap().stderr)
                .unwrap();
        assert!(error.contains(cause), "{settings}: {error}");
    }
}
