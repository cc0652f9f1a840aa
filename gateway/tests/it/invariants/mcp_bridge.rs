//! Invariant: a stdio or HTTP+SSE server behind the gateway behaves as one of streamable HTTP, and each of its sessions has one owner.

use assent_sdk::v1;
use assent_testkit::process::{runs, signal};
use reqwest::{Method, RequestBuilder, Response};
use serde_json::{Value, json};

use super::clients::{http, request, say};
use super::rig::{Options, Rig, eventually, upstream_script};
use crate::sql::secret;
use crate::{TENANT, until};

const SERVERS: [&str; 2] = ["program", "legacy"];

/// The servers `program` and `legacy`, each with these further settings.
pub fn servers(more: &str) -> String {
    let command = json!(["python3", upstream_script(), "session"]);
    let stdio = format!(
        "stdio = {{ command = {command}, environment = {{ PATH = {} }} }}",
        json!(std::env::var("PATH").unwrap())
    );
    format!(
        "\nmcp.program = {{ environment = 'prod', {stdio}{more} }}
        mcp.legacy = {{ environment = 'prod', url = 'http://UPSTREAM/sse', transport = 'sse'{more} }}\n"
    )
}

/// A client's session at one replica.
pub struct Session {
    url: String,
    token: &'static str,
    id: String,
}

impl Session {
    /// The error is the status and the body of a refusal.
    async fn try_open(rig: &Rig, server: &str, token: &'static str) -> Result<Session, (u16, String)> {
        // Always the first replica, as with session affinity.
        let url = format!("http://127.0.0.1:{}/mcp/{server}", rig.gateway.port).trim_end_matches('/').to_owned();
        let response = http().post(&url).bearer_auth(token).body(request(0, "initialize", "{}")).send().await.unwrap();
        match response.headers().get("mcp-session-id") {
            Some(id) => Ok(Session { url, token, id: id.to_str().unwrap().to_owned() }),
            None => Err((response.status().as_u16(), response.text().await.unwrap())),
        }
    }

    pub async fn open(rig: &Rig, server: &str) -> Session {
        Session::try_open(rig, server, "one").await.unwrap()
    }

    fn request(&self, method: Method) -> RequestBuilder {
        http().request(method, &self.url).bearer_auth(self.token).header("mcp-session-id", &self.id)
    }

    fn start(&self, message: String) -> impl Future<Output = Response> + use<> {
        let request = self.request(Method::POST).body(message);
        async { request.send().await.unwrap() }
    }

    pub async fn post(&self, message: String) -> (u16, String) {
        let response = self.start(message).await;
        (response.status().as_u16(), response.text().await.unwrap())
    }

    pub async fn close(&self) {
        assert_eq!(self.request(Method::DELETE).send().await.unwrap().status(), 200);
    }

    /// The variables of a program, and its `pid`.
    async fn environment(&self) -> Value {
        let (_, text) = self.post(say(1, r#"{"how":"environment"}"#)).await;
        let response: Value = serde_json::from_str(&text).unwrap();
        serde_json::from_str(response["result"]["content"][0]["text"].as_str().unwrap()).unwrap()
    }
}

/// Reads a stream until it has a text, and returns all that was read.
async fn read_until(stream: &mut Response, text: &str) -> String {
    let mut read = String::new();
    while !read.contains(text) {
        read += &String::from_utf8_lossy(&stream.chunk().await.unwrap().unwrap_or_else(|| panic!("no {text}: {read}")));
    }
    read
}

fn notification(method: &str, params: &Value) -> String {
    json!({"jsonrpc": "2.0", "method": method, "params": params}).to_string()
}

fn call(id: usize, arguments: &Value, meta: &Value) -> String {
    request(id, "tools/call", &json!({"name": "say", "arguments": arguments, "_meta": meta}).to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_message_of_a_bridged_server_reaches_its_stream() {
    let rig = Rig::start(Options { config: &servers(", runs = 'named'"), ..Options::default() }).await;
    for (round, server) in SERVERS.into_iter().enumerate() {
        let session = Session::open(&rig, server).await;
        // The server sends it before the client listens.
        assert_eq!(session.post(notification("notifications/roots/list_changed", &json!({}))).await.0, 202);
        read_until(&mut session.request(Method::GET).send().await.unwrap(), "tools/list_changed").await;

        let ask = |id, method: &str| call(id, &json!({"how": "ask", "method": method}), &json!({}));
        let mut asking = session.start(ask(1, "elicitation/create")).await;
        read_until(&mut asking, "who?").await;
        let answer = json!({"jsonrpc": "2.0", "id": "q", "result": {"action": "decline"}});
        assert_eq!(session.post(format!("{answer:#}")).await.0, 202);
        read_until(&mut asking, "decline").await;
        let (_, denied) = session.post(ask(2, "sampling/createMessage")).await;
        assert!(denied.contains("did not reach the client") && !denied.contains("who?"), "{denied}");

        let progress = |step: u32| json!({"how": "progress", "token": "first", "progress": step});
        let mut first = session.start(call(3, &progress(41), &json!({"progressToken": "first"}))).await;
        read_until(&mut first, "41").await;
        let second = session.start(call(4, &progress(42), &json!({"progressToken": 2, "assent/run": "other"})));
        let second = tokio::spawn(second);
        read_until(&mut first, "42").await;
        let (_, ambiguous) = session.post(ask(5, "elicitation/create")).await;
        assert!(ambiguous.contains("several runs") && !ambiguous.contains("who?"), "{ambiguous}");

        for (id, stream) in [(3, tokio::spawn(async { first })), (4, second)] {
            session.post(notification("notifications/cancelled", &json!({"requestId": id}))).await;
            let rest = stream.await.unwrap().text().await.unwrap();
            assert!(rest.contains("the client cancelled it") && !rest.contains("progress"), "{rest}");
            assert_eq!(rig.last("dare.tool.response").await["body"]["status"], "unknown");
        }
        eventually("the server is notified", async || rig.upstream_saw("cancelled a request") == 2 * (round + 1)).await;
        let (_, reused) = session.post(say(3, r#"{"name":"plain"}"#)).await;
        assert!(reused.contains("hello"), "{reused}");
    }
}

/// The server sends a result after an error, and an id as a string. `ask` returns what the client gets for a request.
async fn assert_each_call_gets_its_own_result(mut ask: impl AsyncFnMut(String) -> String) {
    for (how, expected) in [("fail-first", "timeout"), ("ok", "hello"), ("quoted-id", "quoted")] {
        let response = ask(say(1, &json!({"name": "plain", "how": how}).to_string())).await;
        assert!(response.contains(expected), "{how}: {response}");
        assert_eq!(serde_json::from_str::<Value>(&response).unwrap()["id"], 1, "{how}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_that_reuses_an_id_gets_no_result_of_an_earlier_call() {
    let rig = Rig::start(Options { config: &servers(""), ..Options::default() }).await;
    for server in SERVERS {
        let session = Session::open(&rig, server).await;
        assert_each_call_gets_its_own_result(async |request| session.post(request).await.1).await;
    }
    let mut relay = rig.relay_of(&["python3", upstream_script().to_str().unwrap(), "session"]);
    assert_each_call_gets_its_own_result(async |request| relay.ask(&request)).await;

    let running = rig.upstream_saw("mcp tools/call") + 1;
    relay.write(say(1, r#"{"name":"plain","how":"hang"}"#) + "\n");
    eventually("the call runs", async || rig.upstream_saw("mcp tools/call") == running).await;
    let malformed = relay.ask(&notification("notifications/cancelled", &json!({"requestId": 1.5})));
    assert!(malformed.contains("a string or an integer"), "{malformed}");
    for id in [2, 1, 1] {
        relay.write(notification("notifications/cancelled", &json!({"requestId": id})) + "\n");
    }
    let reused = relay.ask(&say(1, r#"{"name":"plain"}"#));
    assert!(reused.contains("hello"), "{reused}");
    assert_eq!((rig.upstream_saw("cancelled a request"), rig.upstream_saw("cancelled nothing")), (1, 0));

    // This cancellation overtakes the decision.
    let cancel = notification("notifications/cancelled", &json!({"requestId": 1}));
    let lines = [say(1, r#"{"name":"plain","how":"hang"}"#), cancel, say(1, r#"{"name":"plain"}"#)];
    let reused = relay.ask(&lines.join("\n"));
    assert!(reused.contains("hello"), "{reused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_subscription_keeps_the_clients_id() {
    let rig = Rig::start(Options { config: &servers(""), ..Options::default() }).await;
    let listen = r#"{"jsonrpc":"2.0","id":"mine","method":"subscriptions/listen","params":{}}"#;
    let mut relay = rig.relay_of(&["python3", upstream_script().to_str().unwrap(), "session"]);
    for received in [relay.ask(listen), Session::open(&rig, "program").await.post(listen.to_owned()).await.1] {
        // In the acknowledgement, in the result, and as the id of the response.
        assert_eq!(received.matches(r#""mine""#).count(), 3, "{received}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_program_gets_only_its_variables_and_reveals_no_secret() {
    let config = servers("").replace("stdio = {", "stdio = { secret_environment = { KEY = 'env.key' },");
    let rig =
        Rig::start(Options { config: &config, secrets: &[("env.key", "key-number-0")], ..Options::default() }).await;
    let session = Session::open(&rig, "program").await;
    // The process keeps its value for more rotations than the gateway remembers.
    for rotation in 1..=12 {
        let environment = session.environment().await;
        assert_eq!(environment["KEY"], "[secret]");
        assert!(
            ["ASSENT_LOG", "HTTP_PROXY", "HOME"].iter().all(|name| environment.get(name).is_none()),
            "{environment}"
        );
        secret(&rig.dir().join("env.key"), &format!("key-number-{rotation}"));
    }
    eventually("its output is logged", async || {
        let log = rig.read("gateway.log");
        ["my key is [secret]", "not a message [secret]"].iter().all(|text| log.matches(text).count() == 12)
    })
    .await;
    let mut seen = rig.read("gateway.log");
    for entry in rig.entries("").await {
        seen += &rig.payloads(&entry).await;
    }
    assert!(!seen.contains("key-number"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bridged_session_has_one_subject_and_one_end_user() {
    let callers = "callers = [{ subject = 'agent-1', token_file = '1' }, { subject = 'agent-2', token_file = '2' }]";
    let config = format!("{callers}{}", servers(", sessions = 3"));
    let rig =
        Rig::start(Options { config: &config, secrets: &[("1", "one"), ("2", "two")], ..Options::default() }).await;
    let (tenant, subject) = (TENANT.to_owned(), "agent-2".to_owned());
    let second = v1::RegisterPrincipalRequest { tenant, subject, ..Default::default() };
    rig.cluster.client().unwrap().register_principal(second, until()).await.unwrap();
    let [first, second] = [Session::open(&rig, "program").await, Session::open(&rig, "program").await];
    assert_ne!(first.environment().await["pid"], second.environment().await["pid"]);
    first.close().await;
    second.close().await;
    for server in SERVERS {
        let (session, plain) = (Session::open(&rig, server).await, json!({"name": "plain"}));
        assert!(session.post(call(1, &plain, &json!({"assent/end-user": "ann"}))).await.1.contains("hello"));
        let decisions = rig.entries("dare.policy.decision").await.len();
        for meta in [json!({"assent/end-user": "bob"}), json!({})] {
            let (status, text) = session.post(call(2, &plain, &meta)).await;
            assert!(status == 400 && text.contains("one end user"), "{meta}: {text}");
        }
        for method in [Method::GET, Method::DELETE] {
            let response = session.request(method).header("assent-end-user", "bob").send().await.unwrap();
            assert!(response.status().is_client_error());
        }
        let stranger = Session { url: session.url.clone(), token: "two", id: session.id.clone() };
        assert_eq!(stranger.post(say(2, "{}")).await.0, 404);
        assert_eq!(rig.entries("dare.policy.decision").await.len(), decisions, "a refusal consumes no approval");

        // Sessions whose clients listen are never replaced.
        let other = Session::open(&rig, server).await;
        let kept = session.request(Method::GET).send().await.unwrap();
        let left = other.request(Method::GET).send().await.unwrap();
        let (status, text) = Session::try_open(&rig, server, "one").await.err().unwrap();
        assert!(status == 429 && text.contains("sessions_per_subject = 2"), "{text}");
        let last = Session::try_open(&rig, server, "two").await.unwrap();
        let also_kept = last.request(Method::GET).send().await.unwrap();
        drop(left);
        let (status, text) = Session::try_open(&rig, server, "two").await.err().unwrap();
        assert!(status == 429 && text.contains("sessions = 3"), "{text}");
        eventually("the subject's unused session is replaced", async || {
            Session::try_open(&rig, server, "one").await.is_ok()
        })
        .await;
        assert_eq!(other.post(request(3, "tools/list", "{}")).await.0, 404);
        assert_eq!(session.post(request(3, "tools/list", "{}")).await.0, 200);
        drop((kept, also_kept));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_session_ends_its_calls_as_unknown() {
    let rig = Rig::start(Options { config: &servers(""), ..Options::default() }).await;
    for (server, how, cause) in [
        ("program", r#"{"how":"exit"}"#, "exited with exit status: 3"),
        ("legacy", r#"{"how":"exit"}"#, "closed its stream"),
        ("legacy", r#"{"how":"long","mebibytes":160}"#, "limit of 16777216 bytes"),
    ] {
        let (session, before) = (Session::open(&rig, server).await, rig.upstream_saw("mcp tools/call"));
        let waiting = tokio::spawn(session.start(say(1, r#"{"name":"plain","how":"hang"}"#)));
        eventually("the call runs", async || rig.upstream_saw("mcp tools/call") > before).await;
        session.post(say(2, how)).await;
        let text = waiting.await.unwrap().text().await.unwrap();
        assert!(text.contains("outcome of the call is unknown") && text.contains(cause), "{server}: {text}");
        let (status, text) = session.post(say(3, "{}")).await;
        assert!(status == 404 && text.contains("has ended"), "{text}");
    }
    let outcomes = rig.entries("dare.tool.response").await;
    assert_eq!(outcomes.iter().map(|outcome| &outcome["body"]["status"]).collect::<Vec<_>>(), ["unknown"; 6]);
    assert_eq!(rig.entries("dare.policy.decision").await.len(), 6);

    let session = Session::open(&rig, "program").await;
    assert!(session.post(say(1, r#"{"how":"long","mebibytes":160}"#)).await.1.contains("limit of 16777216 bytes"));
    assert!(session.post(say(2, r#"{"name":"plain"}"#)).await.1.contains("hello"), "a long line fails only its call");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_process_outlives_its_session() {
    let launcher = r#"["sh","-c","(trap '' TERM; exec sleep 600) & echo $! > child; exec \"$@\"","sh","python3""#;
    let config = servers("").replace(r#"["python3""#, launcher);
    let brief =
        config.replace("mcp.", "mcp.brief-").replace("environment = 'prod'", "environment = 'prod', idle_seconds = 1");
    for ending in ["TERM", "KILL"] {
        let mut rig = Rig::start(Options { config: &format!("{config}{brief}"), ..Options::default() }).await;
        let child_runs = |rig: &Rig| runs(rig.read("child").trim().parse().unwrap(), &["sleep", "600"]);
        let session = Session::open(&rig, "program").await;
        eventually("the launcher has started its child", async || child_runs(&rig)).await;
        if ending == "TERM" {
            session.close().await;
            eventually("the child of a closed session is gone", async || !child_runs(&rig)).await;
            Session::open(&rig, "brief-program").await;
            Session::open(&rig, "brief-legacy").await;
            eventually("idle sessions end", async || rig.upstream_saw("session closed") == 3 && !child_runs(&rig))
                .await;
            Session::open(&rig, "program").await;
        }
        signal(rig.gateway.process.id(), ending).unwrap();
        rig.gateway.process.wait().unwrap();
        eventually("the child is gone", async || !child_runs(&rig)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_transport_or_replica_is_a_clear_error() {
    let config = servers("")
        + r#"
mcp.old = { environment = "prod", url = "http://UPSTREAM/sse" }
mcp.lenient = { environment = "prod", url = "http://UPSTREAM/sse?any-method=1" }
mcp.new = { environment = "prod", url = "http://UPSTREAM/say?status=405", transport = "sse" }
mcp.silent = { environment = "prod", url = "http://UPSTREAM/mcp", transport = "sse", seconds = 10 }
mcp.foreign = { environment = "prod", url = "http://UPSTREAM/sse?endpoint=http://127.0.0.1:1/messages", transport = "sse" }
mcp.deaf = { environment = "prod", stdio.command = ["sleep", "600"], seconds = 10 }
mcp.broken = { environment = "prod", stdio.command = ["sh", "-c", "exit 7"] }
mcp.missing = { environment = "prod", stdio.command = ["no-such-program"] }"#;
    let rig = Rig::start(Options { config: &config, has_replicas: true, ..Options::default() }).await;
    let rows = [
        ("old", "set transport = 'sse'"),
        ("lenient", "set transport = 'sse'"),
        ("new", "remove `transport`"),
        ("silent", "remove `transport`"),
        ("foreign", "outside the origin"),
        ("deaf", "starts a stdio server"),
        ("broken", "exit status: 7"),
        ("missing", "cannot start no-such-program"),
    ];
    let checks = rows.map(async |(server, cause)| {
        let (_, text) = Session::try_open(&rig, server, "one").await.err().unwrap();
        assert!(text.contains(cause) && text.contains(r#""id":0"#), "{server}: {text}");
    });
    futures::future::join_all(checks).await;
    // A client of HTTP+SSE must not wait for an endpoint that never comes.
    let stream = http().get(format!("http://127.0.0.1:{}/mcp/old", rig.gateway.port)).send().await.unwrap();
    assert!(!stream.text().await.unwrap().contains("messages"));

    for server in SERVERS {
        let (status, text) = rig.post(&format!("/mcp/{server}"), request(1, "server/discover", "{}")).await;
        assert!(status == 400 && text.contains("-32600") && text.contains("send `initialize`"), "{text}");
    }
    let [_, other] = rig.balancer.as_ref().unwrap().replicas().await;
    let url = format!("http://127.0.0.1:{other}/mcp/program");
    let (status, text) = Session { url, ..Session::open(&rig, "program").await }.post(say(1, "{}")).await;
    assert!(status == 404 && text.contains("needs session affinity"), "{text}");
    assert!(rig.entries("dare.policy.decision").await.is_empty());

    let mut check = std::process::Command::new(env!("CARGO_BIN_EXE_assent-gateway"));
    let checked = check.current_dir(rig.dir()).args(["check", "--config", "gateway.toml"]).output().unwrap().stdout;
    for text in [String::from_utf8(checked).unwrap(), rig.read("gateway.log")] {
        let says = |name: &str| text.lines().any(|line| line.contains(name) && line.contains("exists on one replica"));
        assert!(says("program") && says("legacy") && !says("lenient"), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bridged_servers_keep_their_sessions_at_the_combined_endpoint() {
    let rig = Rig::start(Options { config: &servers(""), ..Options::default() }).await;
    let session = Session::open(&rig, "").await;
    let of = |server: &str, call: String| call.replace(r#""say""#, &format!(r#""{server}__say""#));
    for server in SERVERS {
        let mut asking = session.start(of(server, say(1, r#"{"how":"ask","method":"elicitation/create"}"#))).await;
        let question = read_until(&mut asking, "who?").await;
        let question: Value = serde_json::from_str(question.split_once("data: ").unwrap().1).unwrap();
        session
            .post(json!({"jsonrpc": "2.0", "id": question["id"], "result": {"action": "decline"}}).to_string())
            .await;
        read_until(&mut asking, "decline").await;
    }
    let pid = async |request: RequestBuilder, meta: Value| {
        let call = of("program", call(2, &json!({"how": "environment"}), &meta));
        let text = request.body(call).send().await.unwrap().text().await.unwrap();
        let (_, rest) = text.split_once(r#"pid\": "#).unwrap_or_else(|| panic!("{text}"));
        rest.split_once('}').unwrap().0.parse::<u32>().unwrap()
    };
    let own = pid(session.request(Method::POST), json!({})).await;
    assert_eq!(pid(session.request(Method::POST), json!({})).await, own);

    let other = session.request(Method::POST).header("assent-end-user", "bob").body(of("program", say(3, "{}")));
    assert!(other.send().await.unwrap().text().await.unwrap().contains("serves one end user"));

    // A client without a session is told to open one. If it calls anyway, it gets a process for one call.
    let stateless = |method: &str| {
        http().post(&session.url).header("mcp-protocol-version", "2026-07-28").header("mcp-method", method)
    };
    let meta = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientCapabilities": {},
    });
    let discover =
        stateless("server/discover").body(request(4, "server/discover", &json!({"_meta": meta}).to_string()));
    assert!(discover.send().await.unwrap().text().await.unwrap().contains("send `initialize`"));
    let temporary = pid(stateless("tools/call").header("mcp-name", "program__say"), meta).await;
    assert_ne!(temporary, own);
    eventually("a temporary process ends", async || !runs(temporary, &["session"])).await;
    assert!(runs(own, &["session"]));
    assert!(session.request(Method::DELETE).send().await.unwrap().status().is_success());
    eventually("the session's process ends", async || !runs(own, &["session"])).await;
}
