//! A node, a gateway with one tool for each executor, and the services behind them. The gateway and `assent mcp` run under `ulimit`.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use assent_ledger::hash::sha256;
use assent_sdk::{Client, v1};
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::Value;
use tempfile::TempDir;

use super::balancer::Balancer;
use crate::free_port;
use crate::postgres::Postgres;
use crate::sql::secret;
use crate::{Gateway, SUBJECT, TENANT, settle, until};

/// The tools of the policy: one for each executor, those of the MCP server, and spare ones for single tests.
const TOOLS: &str = "http file shell sqlite postgres search say Scan#20file http.request mcp/elicitation/create one two three four five six";
/// Address space in KiB and processor seconds of each program under test.
const ULIMIT: &str = "ulimit -c 0; ulimit -v 1500000; ulimit -t 300";
/// How long anything may take before a test fails instead of hanging.
pub const PATIENCE: Duration = Duration::from_secs(120);

/// How a rig differs from the plain one.
#[derive(Default)]
pub struct Options<'a> {
    /// Rules before the one that allows everything.
    pub rules: &'a str,
    /// More tools of the policy.
    pub tools: &'a str,
    /// More keys of the policy.
    pub policy: &'a str,
    /// More of the gateway's configuration, with `UPSTREAM` for the service's host and port, and `ALIAS` for the same as another origin.
    pub config: &'a str,
    /// Secret files, by name.
    pub secrets: &'a [(&'a str, &'a str)],
    /// Whether PostgreSQL runs.
    pub has_postgres: bool,
    /// Whether requests alternate between two replicas, one of which restarts meanwhile.
    pub has_replicas: bool,
    pub kernel_version: Option<u32>,
    /// The gateway's limit of open files.
    pub open_files: Option<u32>,
}

/// A process that ends with its test.
pub struct Process(pub Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub struct Rig {
    /// The only replica, or the first.
    pub gateway: Gateway,
    pub balancer: Option<Balancer>,
    /// The port that clients use: the balancer's, if there is one.
    pub port: u16,
    pub envoy_port: u16,
    /// Host and port of the web service and MCP server.
    pub upstream: String,
    /// The agents' client.
    pub agent: Client,
    pub database: Option<tokio_postgres::Client>,
    auditor: Client,
    _postgres: Option<Postgres>,
    _upstream: Process,
    pub cluster: Cluster,
    directory: TempDir,
}

pub fn upstream_script() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/mcp/upstream.py")
}

/// A command that runs a program under the limits, in a directory that is also its home.
pub fn limited(program: impl AsRef<Path>, directory: &Path, open_files: Option<u32>) -> Command {
    let files = open_files.map(|most| format!("; ulimit -n {most}")).unwrap_or_default();
    let mut command = Command::new("sh");
    command.arg("-c").arg(format!("{ULIMIT}{files}; exec \"$0\" \"$@\"")).arg(program.as_ref()).current_dir(directory);
    // Each thread reserves address space, and a large machine would start many.
    command.env("XDG_DATA_HOME", directory).env("TOKIO_WORKER_THREADS", "2").env("MALLOC_ARENA_MAX", "4");
    command
}

/// Waits until a condition holds.
pub async fn eventually(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !condition().await {
        assert!(Instant::now() < deadline, "it never happened: {what}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn policy(Options { rules, tools: more, policy, .. }: &Options<'_>) -> String {
    let tool = |name| format!("  - {{name: \"{name}\", class: tools, action: do, schema: {{type: object}}}}\n");
    let tools: String = TOOLS.split(' ').map(tool).collect();
    format!(
        r#"name: invariants
version: "1"
limits: {{strikes: 1000, repeats: 1000}}
tools:
{tools}{more}principals: [{{subject: "*", capabilities: [{{class: tools, actions: [do]}}]}}]
memory: [{{namespace: docs, readers: ["*"], labels: []}}]
rules:
{rules}
  - {{id: rest, match: {{toolClass: tools}}, decision: allow}}
{policy}"#
    )
}

/// Each executor returns the content that the argument `name` names, or fails with it when `how` says so.
const CONFIG: &str = r#"
name = "gateway"
environment = "prod"
ledger = "client.toml"
private_networks = ["127.0.0.1"]
mcp.t = { url = "http://UPSTREAM/mcp", environment = "prod" }
tools.http.http = { url = "http://UPSTREAM/say" }
tools.file.file = { root = "data", action = "read" }
tools.shell.shell = { folder = "data", command = ["sh", "-c", 'cat "$0"; [ "$1" != fail ] || { cat "$0" >&2; exit 3; }', "{name}", "{how}"] }
tools.sqlite.sql = { sqlite = "data.db", parameters = ["name", "how"], statement = "select iif(?2 = 'fail', json_extract('{}', text), text) as text from data where id = ?1" }
tools.search.search = { namespace = "docs", find = { sqlite = "data.db", parameters = ["name"], statement = "select id, text from data where id = ?1" } }
"#;
const POSTGRES: &str = r#"
tools.postgres.sql = { postgres = "db.url", parameters = ["name", "how"], statement = "select case when $2 = 'fail' then text::int::text else text end as text from data where id = $1" }
"#;

impl Rig {
    pub async fn start(options: Options<'_>) -> Rig {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path();
        let spec =
            ClusterSpec { nodes: 1, kernel_version: options.kernel_version, ..ClusterSpec::new(dir.join("cluster")) };
        let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
        let agent = settle(&cluster, dir, ("prod", &policy(&options))).await;
        let auditor = credential(&cluster, dir, "auditor").await;
        options.secrets.iter().for_each(|(name, value)| secret(&dir.join(name), value));
        fs::create_dir(dir.join("data")).unwrap();
        fs::write(dir.join("data/tools"), "say\nScan file\nundeclared").unwrap();
        let schema = "create table data (id text, text text)";
        rusqlite::Connection::open(dir.join("data.db")).unwrap().execute_batch(schema).unwrap();
        let (mut postgres, mut database) = (None, None);
        if options.has_postgres {
            let server = postgres.insert(Postgres::start(dir));
            database.insert(server.client().await).batch_execute(schema).await.unwrap();
            secret(
                &dir.join("db.url"),
                &format!("postgresql://gateway:database-password@127.0.0.1:{}/postgres", server.port),
            );
        }
        let mut command = Command::new("python3");
        let mut service = Process(
            command.arg(upstream_script()).arg("http").current_dir(dir).stdout(Stdio::piped()).spawn().unwrap(),
        );
        let port = BufReader::new(service.0.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let upstream = format!("127.0.0.1:{port}");
        let subject =
            if options.config.contains("callers") { String::new() } else { format!("subject = \"{SUBJECT}\"") };
        let tools = if options.has_postgres { POSTGRES } else { "" };
        let config = format!("{subject}{CONFIG}{tools}{}", options.config).replace("UPSTREAM", &upstream);
        let config = config.replace("ALIAS", &upstream.replace("127.0.0.1", "localhost"));
        let (gateway, envoy_port) = start_gateway(dir, &config, options.open_files).await;
        let own = [gateway.port, envoy_port];
        let balancer = if options.has_replicas { Some(Balancer::start(own, dir.into(), config).await) } else { None };
        let [port, envoy_port] = balancer.as_ref().map_or(own, |balancer| balancer.ports);
        let rig = Rig {
            gateway,
            balancer,
            port,
            envoy_port,
            upstream,
            agent,
            database,
            auditor,
            _postgres: postgres,
            _upstream: service,
            cluster,
            directory,
        };
        rig.store("plain", "hello").await;
        rig
    }

    pub fn dir(&self) -> &Path {
        self.directory.path()
    }

    /// Makes content available to every executor under a name.
    pub async fn store(&self, name: &str, text: &str) {
        fs::write(self.dir().join("data").join(name), text).unwrap();
        let insert = "insert into data values ($1, $2)";
        rusqlite::Connection::open(self.dir().join("data.db")).unwrap().execute(insert, [name, text]).unwrap();
        if let Some(database) = &self.database {
            database.execute(insert, &[&name, &text]).await.unwrap();
        }
    }

    /// A file of the rig; empty if it does not exist.
    pub fn read(&self, name: &str) -> String {
        String::from_utf8_lossy(&fs::read(self.dir().join(name)).unwrap_or_default()).into_owned()
    }

    /// How many lines of the upstream's log contain a text.
    pub fn upstream_saw(&self, text: &str) -> usize {
        self.read("upstream.log").lines().filter(|line| line.contains(text)).count()
    }

    /// The tenant's entries of a type, as leaves.
    pub async fn entries(&self, kind: &str) -> Vec<Value> {
        let request = v1::EntriesRequest { tenant: TENANT.to_owned(), r#type: kind.to_owned(), ..Default::default() };
        let (mut entries, mut leaves) = (self.auditor.entries(request, until()).await.unwrap(), Vec::new());
        while let Some(entry) = entries.next().await.unwrap() {
            leaves.push(serde_json::from_slice(&entry.leaf).unwrap());
        }
        leaves
    }

    /// The newest entry of a type.
    pub async fn last(&self, kind: &str) -> Value {
        self.entries(kind).await.pop().unwrap_or_else(|| panic!("there is no {kind}"))
    }

    /// The payloads of an entry, one on each line.
    pub async fn payloads(&self, leaf: &Value) -> String {
        let mut all = String::new();
        for payload in leaf["payloads"].as_array().into_iter().flatten() {
            let commitment = hex::decode(payload["commitment"].as_str().unwrap()).unwrap().into();
            let request = v1::PayloadRequest { tenant: TENANT.to_owned(), commitment, ..Default::default() };
            all += &String::from_utf8_lossy(&self.auditor.payload(request, until()).await.unwrap().content);
            all.push('\n');
        }
        all
    }

    /// The tools of the calls that were redeemed and have no certain outcome.
    pub async fn open_intents(&self) -> Vec<String> {
        let request =
            v1::ListRequest { tenant: TENANT.to_owned(), status: "redeemed".to_owned(), ..Default::default() };
        let intents = self.cluster.client().unwrap().intents(request, until()).await.unwrap().intents;
        intents.into_iter().map(|intent| intent.tool).collect()
    }
}

/// Registers a credential of a role, in the file `ROLE.token`.
pub async fn credential(cluster: &Cluster, dir: &Path, role: &str) -> Client {
    let (token, file) = (sha256(&[role.as_bytes()]).to_string(), dir.join(format!("{role}.token")));
    secret(&file, &token);
    let request = v1::RegisterCredentialRequest {
        tenant: TENANT.to_owned(),
        name: role.to_owned(),
        token_hash: sha256(&[token.as_bytes()]).as_bytes().to_vec().into(),
        role: role.to_owned(),
        ..Default::default()
    };
    cluster.client().unwrap().register_credential(request, until()).await.unwrap();
    cluster.client_as(&file, Some(TENANT)).unwrap()
}

/// Starts a gateway with `gateway.toml`, and returns it with Envoy's port. It logs to `gateway.log`, at a level at which libraries log too.
pub async fn start_gateway(dir: &Path, config: &str, open_files: Option<u32>) -> (Gateway, u16) {
    let (port, envoy_port) = (free_port(), free_port());
    let ports = format!("listen = \"127.0.0.1:{port}\"\nenvoy = \"127.0.0.1:{envoy_port}\"");
    fs::write(dir.join("gateway.toml"), format!("{ports}\n{config}")).unwrap();
    let log = File::options().create(true).append(true).open(dir.join("gateway.log")).unwrap();
    let mut command = limited(env!("CARGO_BIN_EXE_assent-gateway"), dir, open_files);
    command.args(["run", "--config", "gateway.toml"]).env("ASSENT_LOG", "debug,h2=info,tower=info");
    // The gateway must ignore it; nothing listens there.
    command.env("HTTP_PROXY", "http://127.0.0.1:1").env_remove("NO_PROXY").env_remove("no_proxy");
    let mut gateway = Gateway { process: command.stderr(log).spawn().unwrap(), port };
    // The future of `eventually` is not `Send`, which the balancer's task needs.
    let deadline = Instant::now() + PATIENCE;
    while [port, envoy_port].iter().any(|port| TcpStream::connect(("127.0.0.1", *port)).is_err()) {
        let is_starting = gateway.process.try_wait().unwrap().is_none() && Instant::now() < deadline;
        assert!(is_starting, "{}", fs::read_to_string(dir.join("gateway.log")).unwrap());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    (gateway, envoy_port)
}
