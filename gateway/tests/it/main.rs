//! Invariant: a tool of the gateway runs only when the ledger allows it, and once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod combined;
mod conformance;
mod conformance_state;
mod conversations;
mod dare;
mod facts;
mod generated;
mod import;
mod invariants;
mod mcp;
mod metrics;
mod oauth;
mod postgres;
mod postgres_tls;
mod quotas;
mod reference;
mod sql;
mod traces;
mod workloads;

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Barrier};
use std::thread;
use std::time::{Duration, Instant};

use assent_ledger::hash::sha256;
use assent_sdk::{Client, Deadline, v1};
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::{Value, json};

/// It only ends a test that hangs: a large policy takes a busy machine more than a minute to compile.
const HUNG_AFTER: Duration = Duration::from_secs(180);
const TENANT: &str = "acme";
const SUBJECT: &str = "agent-1";
/// What each tool does is seen in a file or at the service.
const POLICY: &str = r#"
name: gateway
version: "1"
tools:
  - {name: web, class: tools, action: do, schema: {type: object}}
  - {name: slow, class: tools, action: do, schema: {type: object}}
  - {name: write, class: tools, action: do, schema: {type: object}}
  - {name: touch, class: tools, action: do, schema: {type: object}}
  - {name: insert, class: tools, action: do, schema: {type: object}}
  - {name: find, class: tools, action: do, schema: {type: object}}
principals:
  - {subject: "*", capabilities: [{class: tools, actions: ["*"]}]}
memory:
  - {namespace: docs, readers: ["*"], labels: [], classification_max: internal}
rules:
  - {id: never, match: {parameters: {mode: {in: ["no"]}}}, decision: deny}
  - {id: ask, match: {parameters: {mode: {in: ["ask"]}}}, decision: escalate}
  - {id: else, match: {toolClass: tools}, decision: allow}
"#;

/// A web service that counts its requests, and never answers those to `/slow`.
struct Service {
    port: u16,
    asked: Arc<AtomicUsize>,
}

impl Service {
    fn start() -> Service {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (port, asked) = (listener.local_addr().unwrap().port(), Arc::new(AtomicUsize::new(0)));
        let count = asked.clone();
        thread::spawn(move || {
            let mut held = Vec::new();
            for stream in listener.incoming() {
                let (mut stream, mut request) = (stream.unwrap(), [0; 4096]);
                let length = stream.read(&mut request).unwrap();
                count.fetch_add(1, Ordering::SeqCst);
                if request[..length].starts_with(b"POST /slow") {
                    held.push(stream);
                } else {
                    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok").unwrap();
                }
            }
        });
        Service { port, asked }
    }

    fn asked(&self) -> usize {
        self.asked.load(Ordering::SeqCst)
    }
}

/// A running gateway.
struct Gateway {
    process: Child,
    port: u16,
}

impl Drop for Gateway {
    fn drop(&mut self) {
        // It may have been killed by the test.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Gateway {
    fn start(folder: &Path, service: u16) -> Gateway {
        let shown = folder.display();
        let tools = format!(
            r#"
[tools]
web = {{ http = {{ method = "POST", url = "http://127.0.0.1:{service}/web" }} }}
slow = {{ http = {{ method = "POST", url = "http://127.0.0.1:{service}/slow" }} }}
write = {{ file = {{ root = "{shown}/effects", action = "write" }} }}
touch = {{ shell = {{ command = ["touch", "--", "{{path}}"], folder = "{shown}/effects" }} }}
insert = {{ sql = {{ sqlite = "{shown}/tools.db", statement = "insert into done values (?1)", parameters = ["path"] }} }}
find = {{ search = {{ namespace = "docs", find = {{ sqlite = "{shown}/tools.db", statement = "select * from docs where text like ?1", parameters = ["text"] }} }} }}
"#
        );
        Gateway::with(folder, &tools)
    }

    fn with(folder: &Path, behind: &str) -> Gateway {
        Gateway::configured(folder, &format!("subject = \"{SUBJECT}\"\n{behind}"))
    }

    fn configured(folder: &Path, behind: &str) -> Gateway {
        let port = free_port();
        let config = folder.join(format!("gateway-{port}.toml"));
        let text = format!(
            r#"
listen = "127.0.0.1:{port}"
name = "gateway"
environment = "prod"
ledger = "client.toml"
private_networks = ["127.0.0.1"]
{behind}"#
        );
        std::fs::write(&config, text).unwrap();
        let own = env!("CARGO_BIN_EXE_assent-gateway");
        let process =
            Command::new(own).args(["run", "--config"]).arg(&config).env("ASSENT_LOG", "warn").spawn().unwrap();
        let until = Instant::now() + HUNG_AFTER;
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert!(Instant::now() < until, "the gateway does not listen");
            thread::sleep(Duration::from_millis(20));
        }
        Gateway { process, port }
    }

    /// The status and the text of an answer.
    fn call(&self, body: &Value) -> Value {
        post(self.port, body)
    }
}

fn post(port: u16, body: &Value) -> Value {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let body = body.to_string();
    let head = "POST /v1/call HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json";
    write!(stream, "{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).unwrap();
    let mut answer = String::new();
    // A gateway that is killed leaves no answer.
    let _ = stream.read_to_string(&mut answer);
    answer.split_once("\r\n\r\n").map_or(Value::Null, |(_, body)| serde_json::from_str(body).unwrap())
}

fn until() -> Deadline {
    Deadline::after(HUNG_AFTER)
}

/// A tenant with a policy, and a configuration with its agents' credential.
async fn settle(cluster: &Cluster, folder: &Path, (environment, policy): (&str, &str)) -> Client {
    let (operator, tenant) = (cluster.client().unwrap(), || TENANT.to_owned());
    operator.create_tenant(v1::CreateTenantRequest { tenant: tenant(), ..Default::default() }, until()).await.unwrap();
    let request = v1::RegisterPrincipalRequest { tenant: tenant(), subject: SUBJECT.to_owned(), ..Default::default() };
    operator.register_principal(request, until()).await.unwrap();
    let token = sha256(&[b"the gateway's"]).to_string();
    let file = folder.join("gateway.token");
    std::fs::write(&file, &token).unwrap();
    std::fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
    let request = v1::RegisterCredentialRequest {
        tenant: tenant(),
        name: "gateway".to_owned(),
        token_hash: sha256(&[token.as_bytes()]).as_bytes().to_vec().into(),
        role: "agent".to_owned(),
        ..Default::default()
    };
    operator.register_credential(request, until()).await.unwrap();
    let offer =
        v1::OfferBundleRequest { tenant: tenant(), source: policy.as_bytes().to_vec().into(), ..Default::default() };
    let bundle_hash = operator.offer_bundle(offer, until()).await.unwrap().bundle_hash;
    let environment = environment.to_owned();
    let activate = v1::ActivateBundleRequest { tenant: tenant(), environment, bundle_hash, ..Default::default() };
    operator.activate_bundle(activate, until()).await.unwrap();

    let theirs = cluster.client_config();
    let keys = theirs.parent().unwrap().to_owned();
    let settings = assent_sdk::settings::Settings::read(&theirs).unwrap();
    let path = |path: &Option<PathBuf>| path.as_ref().unwrap().display().to_string();
    let text = format!(
        "endpoints = {:?}\nca = {:?}\ncert = {:?}\nkey = {:?}\ntoken_file = {:?}\nroot_key = {:?}\norigin = {:?}\ntenant = \"{TENANT}\"\n",
        settings.endpoints,
        path(&settings.ca),
        path(&settings.cert),
        path(&settings.key),
        file.display().to_string(),
        settings.root_key.unwrap(),
        settings.origin.unwrap()
    );
    assert!(keys.is_dir());
    std::fs::write(folder.join("client.toml"), text).unwrap();
    assent_sdk::settings::Settings::read(&folder.join("client.toml")).unwrap().client().unwrap()
}

fn databases(folder: &Path) {
    std::fs::create_dir(folder.join("effects")).unwrap();
    let database = rusqlite::Connection::open(folder.join("tools.db")).unwrap();
    let tables = "create table done (path text); create table docs (id text, text text, classification text);
        insert into docs values ('a', 'prices of 2026', 'none'), ('b', 'prices of friends', 'secret')";
    database.execute_batch(tables).unwrap();
}

/// How often the tools have had an effect.
fn effects(folder: &Path, service: &Service) -> usize {
    let database = rusqlite::Connection::open(folder.join("tools.db")).unwrap();
    let rows: u32 = database.query_row("select count(*) from done", [], |row| row.get(0)).unwrap();
    rows as usize + std::fs::read_dir(folder.join("effects")).unwrap().count() + service.asked()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tool_runs_when_the_ledger_allows_it_and_once() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    let mut cluster = Cluster::create(ClusterSpec::new(dir.join("cluster")), Binaries::find().unwrap()).await.unwrap();
    let client = settle(&cluster, dir, ("prod", POLICY)).await;
    databases(dir);
    let service = Service::start();
    let mut gateway = Gateway::start(dir, service.port);

    let mut ran = 0;
    for (number, tool) in ["web", "write", "touch", "insert"].into_iter().enumerate() {
        let call = |mode: &str| {
            let arguments = json!({"mode": mode, "path": format!("by-{tool}"), "content": "x"});
            gateway.call(&json!({"tool": tool, "run_id": format!("run-{number}"), "arguments": arguments}))
        };
        for (mode, status) in [("no", "denied"), ("ask", "waits")] {
            let answer = call(mode);
            assert_eq!((&answer["status"], effects(dir, &service)), (&json!(status), ran), "{tool}: {answer}");
        }
        let answer = call("yes");
        ran += 1;
        assert_eq!((&answer["status"], effects(dir, &service)), (&json!("done"), ran), "{tool}: {answer}");
    }
    let found =
        gateway.call(&json!({"tool": "find", "run_id": "find", "arguments": {"text": "prices%", "mode": "yes"}}));
    assert_eq!(
        (&found["output"]["results"][0]["id"], &found["output"]["withheld"]),
        (&json!("a"), &json!(1)),
        "{found}"
    );
    let denied =
        gateway.call(&json!({"tool": "find", "run_id": "find", "arguments": {"text": "prices%", "mode": "no"}}));
    assert_eq!((&denied["status"], &denied["output"]), (&json!("denied"), &Value::Null));

    ran += with_tokens(&client, &gateway, &Gateway::start(dir, service.port), &service).await;
    assert_eq!(effects(dir, &service), ran);

    // Killed while a tool runs: it stays an open question, and nobody runs it again.
    let (port, before) = (gateway.port, service.asked());
    let calling =
        thread::spawn(move || post(port, &json!({"tool": "slow", "run_id": "slow", "arguments": {"mode": "yes"}})));
    while service.asked() == before {
        thread::sleep(Duration::from_millis(10));
    }
    gateway.process.kill().unwrap();
    assert_eq!(calling.join().unwrap(), Value::Null);
    let gateway = Gateway::start(dir, service.port);
    let open = v1::ListRequest { tenant: TENANT.to_owned(), status: "redeemed".to_owned(), ..Default::default() };
    let open = cluster.client().unwrap().intents(open, until()).await.unwrap().intents;
    assert_eq!(open.iter().map(|intent| intent.tool.as_str()).collect::<Vec<_>>(), ["slow"]);
    assert_eq!(effects(dir, &service), ran + 1);

    // Without a quorum, and without any node.
    let leader = cluster.leader().await.unwrap();
    for nodes in [vec![(leader + 1) % 3, (leader + 2) % 3], vec![leader]] {
        nodes.into_iter().for_each(|node| cluster.kill(node).unwrap());
        thread::scope(|scope| {
            for tool in ["web", "write", "touch", "insert", "find"] {
                let arguments = json!({"mode": "yes", "path": "late", "content": "x", "text": "%"});
                let call = json!({"tool": tool, "run_id": format!("late-{tool}"), "arguments": arguments});
                scope.spawn(|| assert_eq!(gateway.call(&{ call })["status"], "unasked"));
            }
        });
        assert_eq!(effects(dir, &service), ran + 1);
    }
}

/// Calls that were decided before they reach a gateway. Gives how many have run.
async fn with_tokens(client: &Client, one: &Gateway, other: &Gateway, service: &Service) -> usize {
    let asked = |arguments: &str, audience: &str| {
        let request = v1::EvaluateRequest {
            environment: "prod".to_owned(),
            subject: SUBJECT.to_owned(),
            tool: "web".to_owned(),
            inputs: arguments.as_bytes().to_vec().into(),
            token_audience: audience.to_owned(),
            ..Default::default()
        };
        async move { client.evaluate(request, until()).await.unwrap().response.token }
    };
    let before = service.asked();
    let token = asked(r#"{"mode": "yes", "to": "a"}"#, "gateway").await;
    let mut altered = token.clone();
    altered.replace_range(80..81, if &token[80..81] == "A" { "B" } else { "A" });
    for (token, arguments) in [
        (&altered, json!({"to": "a", "mode": "yes"})),
        (&token, json!({"to": "b", "mode": "yes"})),
        (&asked(r#"{"mode": "yes", "to": "a"}"#, "elsewhere").await, json!({"to": "a", "mode": "yes"})),
        (&String::new(), json!({"to": "a", "mode": "yes"})),
    ] {
        let answer = one.call(&json!({"tool": "web", "arguments": arguments, "token": token}));
        assert_eq!((&answer["status"], service.asked()), (&json!("denied"), before), "{answer}");
    }
    let together = Barrier::new(2);
    let call = |gateway: &Gateway| {
        together.wait();
        // Written in another way, it is the same call.
        gateway.call(&json!({"tool": "web", "arguments": {"to": "a", "mode": "yes"}, "token": token}))["status"].clone()
    };
    let mut statuses = thread::scope(|scope| {
        [one, other].map(|gateway| scope.spawn(|| call(gateway))).map(|call| call.join().unwrap())
    });
    statuses.sort_by_key(Value::to_string);
    assert_eq!(statuses, ["denied", "done"]);
    service.asked() - before
}

fn free_port() -> u16 {
    assent_testkit::ports::free(1).unwrap()[0]
}
