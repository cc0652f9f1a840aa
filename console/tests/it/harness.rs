//! One real node with two tenants, a console process, and browsers' sessions.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use assent_ledger::hash::sha256;
use assent_sdk::{Client, Deadline, v1};
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use assent_testkit::process::Process;
use reqwest::header::HeaderMap;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use tempfile::TempDir;

const PROGRAM: &str = env!("CARGO_BIN_EXE_assent-console");
const PATIENCE: Duration = Duration::from_secs(90);
/// Name, tenant, role and subject of each credential besides `operator`.
const CREDENTIALS: [(&str, &str, &str, &str); 9] = [
    ("agent", "acme", "agent", "bot"),
    ("approver", "acme", "approver", "ada"),
    ("approver2", "acme", "approver", "bea"),
    ("owner", "acme", "approver", "olga"),
    ("admin", "acme", "tenant-admin", "alan"),
    ("auditor", "acme", "auditor", "audrey"),
    ("other-admin", "other", "tenant-admin", "otto"),
    ("monitor", "-", "monitor", ""),
    ("ledger-auditor", "-", "auditor", ""),
];

pub fn deadline() -> Deadline {
    Deadline::after(PATIENCE)
}

/// Waits until the probe returns a value.
pub async fn eventually<T, F: Future<Output = Option<T>>>(mut probe: impl FnMut() -> F) -> T {
    let start = Instant::now();
    loop {
        if let Some(value) = probe().await {
            return value;
        }
        assert!(start.elapsed() < PATIENCE, "the condition did not become true");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// A ledger and its console.
pub struct World {
    pub console: Option<Process>,
    pub url: String,
    pub cluster: Cluster,
    pub dir: TempDir,
}

impl World {
    pub async fn start() -> World {
        World::with_flags(&[]).await
    }

    pub async fn with_flags(flags: &[&str]) -> World {
        let mut world = World::without_console().await;
        world.start_console(flags).await;
        world
    }

    pub async fn without_console() -> World {
        World::at_kernel_version(None).await
    }

    /// A ledger without a console; `None` is the newest version.
    pub async fn at_kernel_version(kernel_version: Option<u32>) -> World {
        let dir = tempfile::tempdir().unwrap();
        let beside = |name| Path::new(PROGRAM).with_file_name(name);
        let binaries =
            Binaries { assentd: beside("assentd"), assent: beside("assent"), assent_verify: beside("assent-verify") };
        let spec = ClusterSpec {
            nodes: 1,
            seal_seconds: 1,
            patience: PATIENCE,
            kernel_version,
            ..ClusterSpec::new(dir.path())
        };
        let world =
            World { console: None, url: String::new(), cluster: Cluster::create(spec, binaries).await.unwrap(), dir };
        world.populate().await;
        world
    }

    async fn populate(&self) {
        let operator = self.client("operator");
        for tenant in ["acme", "other"] {
            let request = v1::CreateTenantRequest { tenant: tenant.into(), ..Default::default() };
            operator.create_tenant(request, deadline()).await.unwrap();
        }
        for (name, tenant, role, subject) in CREDENTIALS {
            let (token, file) = (sha256(&[name.as_bytes()]).to_string(), self.token_file(name));
            fs::write(&file, &token).unwrap();
            fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
            let [name, tenant, role, subject] = [name, tenant, role, subject].map(str::to_owned);
            if !subject.is_empty() {
                let request = v1::RegisterPrincipalRequest {
                    tenant: tenant.clone(),
                    subject: subject.clone(),
                    ..Default::default()
                };
                operator.register_principal(request, deadline()).await.unwrap();
            }
            let token_hash = sha256(&[token.as_bytes()]).0.to_vec().into();
            let request =
                v1::RegisterCredentialRequest { tenant, name, token_hash, role, subject, ..Default::default() };
            operator.register_credential(request, deadline()).await.unwrap();
        }
        self.activate(include_str!("bundle.yaml")).await;
    }

    /// Activates a bundle in acme's environment `prod`.
    pub async fn activate(&self, source: &str) {
        let (operator, tenant) = (self.client("operator"), || "acme".to_owned());
        let request =
            v1::OfferBundleRequest { tenant: tenant(), source: source.to_owned().into(), ..Default::default() };
        let bundle_hash = operator.offer_bundle(request, deadline()).await.unwrap().bundle_hash;
        let request = v1::ActivateBundleRequest {
            tenant: tenant(),
            environment: "prod".into(),
            bundle_hash,
            ..Default::default()
        };
        operator.activate_bundle(request, deadline()).await.unwrap();
    }

    /// The console's command line. A later flag overrides an earlier one, and paths are relative to the world's directory.
    pub fn command(&self, flags: &[&str]) -> Command {
        let mut command = Command::new(PROGRAM);
        command.current_dir(self.dir.path()).args(["--config", "client.toml", "--listen", "127.0.0.1:0"]);
        command.args(["--monitor-token-file", "keys/monitor.token", "--data-dir", "console"]).args(flags);
        command
    }

    /// Starts the console, after stopping the one that runs.
    pub async fn start_console(&mut self, flags: &[&str]) {
        self.stop_console().await;
        let (out, log) = (self.dir.path().join("console.out"), self.dir.path().join("console.log"));
        let mut console = Process::start_apart(self.command(flags), "assent-console", &out, &log).unwrap();
        self.url = eventually(|| {
            assert!(console.ended().is_none(), "{}", console.log_tail());
            std::future::ready(self.printed("Console: "))
        })
        .await;
        self.console = Some(console);
    }

    /// Starts another console with its own data directory, and returns it with its address.
    pub async fn start_replica(&self, flags: &[&str]) -> (Process, String) {
        let [out, log] = ["replica.out", "replica.log"].map(|name| self.dir.path().join(name));
        let command = self.command(&[flags, &["--data-dir", "replica"]].concat());
        let replica = Process::start_apart(command, "assent-console", &out, &log).unwrap();
        let printed = || Some(fs::read_to_string(&out).ok()?.strip_prefix("Console: ")?.strip_suffix('\n')?.to_owned());
        (replica, eventually(|| std::future::ready(printed())).await)
    }

    pub async fn stop_console(&mut self) {
        if let Some(mut console) = self.console.take() {
            assert!(console.terminate(PATIENCE).await.unwrap().success(), "{}", console.log_tail());
        }
    }

    /// The rest of the console's output line with this prefix.
    pub fn printed(&self, prefix: &str) -> Option<String> {
        let text = fs::read_to_string(self.dir.path().join("console.out")).unwrap();
        text.split_inclusive('\n').find_map(|line| Some(line.strip_prefix(prefix)?.strip_suffix('\n')?.to_owned()))
    }

    pub fn token_file(&self, name: &str) -> PathBuf {
        self.cluster.keys_dir().join(format!("{name}.token"))
    }

    pub fn token(&self, name: &str) -> String {
        fs::read_to_string(self.token_file(name)).unwrap().trim().to_owned()
    }

    pub fn client(&self, name: &str) -> Client {
        self.cluster.client_as(&self.token_file(name), None).unwrap()
    }

    /// A call of acme's agent.
    pub async fn call(&self, run: &str, tool: &str, arguments: &str) -> v1::EvaluateResponse {
        let (environment, inputs) = ("prod".to_owned(), arguments.to_owned().into());
        let request =
            v1::EvaluateRequest { environment, run_id: run.into(), tool: tool.into(), inputs, ..Default::default() };
        self.client("agent").evaluate(request, deadline()).await.unwrap().response
    }

    /// A call that waits; returns the id of its approval.
    pub async fn waiting(&self, run: &str, tool: &str, arguments: &str) -> String {
        let response = self.call(run, tool, arguments).await;
        assert_eq!(response.verdict(), v1::Verdict::Escalate, "{:?}", response.codes);
        response.terms.unwrap().approval_id
    }

    /// A browser without a session.
    pub fn visitor(&self) -> Browser {
        // No roots: loading the system's takes long, and the tests use plain HTTP.
        let http = reqwest::Client::builder().no_proxy().tls_certs_only([]).timeout(PATIENCE).build().unwrap();
        Browser { http, url: self.url.clone(), cookie: String::new(), key: "1".to_owned() }
    }

    pub async fn sign_in(&self, name: &str) -> Browser {
        self.sign_in_with(json!({"token": self.token(name)})).await
    }

    pub async fn sign_in_with(&self, body: Value) -> Browser {
        let visitor = self.visitor();
        let reply = visitor.post("/api/session", body).await;
        assert_eq!(reply.status, 200, "{}", reply.text);
        let cookie = reply.header("set-cookie").split(';').next().unwrap().to_owned();
        Browser { cookie, key: reply.json["key"].as_str().unwrap().to_owned(), ..visitor }
    }
}

/// The requests of one browser.
#[derive(Clone)]
pub struct Browser {
    pub http: reqwest::Client,
    pub url: String,
    pub cookie: String,
    pub key: String,
}

/// A response; `json` is null if the body is not JSON.
#[derive(Debug)]
pub struct Reply {
    pub status: u16,
    pub headers: HeaderMap,
    pub text: String,
    pub json: Value,
}

impl Browser {
    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.url));
        request.header("cookie", &self.cookie).header("x-assent-console", &self.key)
    }

    pub async fn get(&self, path: &str) -> Reply {
        Reply::to(self.request(Method::GET, path)).await
    }

    pub async fn post(&self, path: &str, body: Value) -> Reply {
        Reply::to(self.request(Method::POST, path).header("content-type", "application/json").body(body.to_string()))
            .await
    }
}

impl Reply {
    pub async fn to(request: RequestBuilder) -> Reply {
        let response = request.send().await.unwrap();
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        let text = response.text().await.unwrap();
        Reply { status, headers, json: serde_json::from_str(&text).unwrap_or_default(), text }
    }

    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// The status and the error's code.
    pub fn error(&self) -> (u16, &str) {
        (self.status, self.json["error"]["code"].as_str().unwrap_or_default())
    }
}
