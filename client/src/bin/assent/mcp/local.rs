//! The user's own node: one for everything that the user wraps, started when it is needed, in the user's data folder.

use std::fs::{self, File, Permissions};
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use assent_ledger::hash::sha256;
use assent_sdk::{Client, ClientError, Deadline, settings, v1};
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use crate::context::Context;
use crate::files;
use crate::output::CliError;

/// The tenant of everything on the user's own node.
pub const TENANT: &str = "local";
/// Folder of what is remembered of the wrapped servers.
pub const SERVERS: &str = "mcp";
/// The same of those whose calls another ledger decides.
pub const SERVERS_ELSEWHERE: &str = "mcp/elsewhere";
/// Who acts: whatever runs in the user's MCP clients.
const AGENT: &str = "agent";
/// Who answers for it when a policy asks for a person.
const PERSON: &str = "me";
/// After how long without a call the node ends by itself.
const IDLE_EXIT_SECONDS: u64 = 900;
/// How long a node may take to start; it may have a ledger to check.
const STARTS_WITHIN: Duration = Duration::from_secs(30);
/// How long to wait for the answer of a node that may not run.
const LOOK: Duration = Duration::from_secs(2);
/// Between two looks at a lock, or at a node that starts.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The user's node, by its folder.
#[derive(Debug, Clone)]
pub struct LocalNode {
    folder: PathBuf,
}

/// Holds off every other process that would start the node or write to its folder.
pub struct Locked(#[expect(dead_code, reason = "the lock lasts as long as the file is open")] File);

impl LocalNode {
    /// The tenant of everything on the node.
    pub const TENANT: &str = TENANT;

    /// The node in the user's data folder, which is made if need be.
    pub fn of_user() -> Result<LocalNode, CliError> {
        let folder = files::data_folder().ok_or_else(|| {
            CliError::Usage("there is no home folder; set XDG_DATA_HOME, or name a node with --config".to_owned())
        })?;
        let made = fs::create_dir_all(folder.join(SERVERS_ELSEWHERE))
            .and_then(|()| fs::set_permissions(&folder, Permissions::from_mode(0o700)));
        made.map_err(|e| CliError::Failed(format!("cannot use the folder {}: {e}", folder.display())))?;
        Ok(LocalNode { folder })
    }

    /// The same if it was ever started.
    pub fn existing() -> Option<LocalNode> {
        let node = LocalNode { folder: files::data_folder()? };
        node.client_config().exists().then_some(node)
    }

    /// The configuration of its operator's client.
    pub fn client_config(&self) -> PathBuf {
        self.path("client.toml")
    }

    /// A file in the node's folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Waits for a lock, by the name of its file; the system lets go of it when its holder dies.
    pub async fn lock(&self, name: &str) -> Result<Locked, CliError> {
        let path = self.path(name);
        let wrap = |e: std::io::Error| CliError::Failed(format!("cannot lock {}: {e}", path.display()));
        let file = File::options().create(true).truncate(false).write(true).open(&path).map_err(wrap)?;
        loop {
            match flock(&file, FlockOperation::NonBlockingLockExclusive) {
                Ok(()) => return Ok(Locked(file)),
                Err(Errno::WOULDBLOCK) => tokio::time::sleep(LOOK_EVERY).await,
                Err(error) => return Err(wrap(error.into())),
            }
        }
    }

    /// Starts the node if it does not run.
    pub async fn wake(&self) -> Result<Locked, CliError> {
        let locked = self.lock("node.lock").await?;
        if !self.answers().await {
            self.start().await?;
        }
        Ok(locked)
    }

    /// The agent's client of the node, which is started if it does not run.
    pub async fn client(&self) -> Result<Client, CliError> {
        let _locked = self.wake().await?;
        if !self.path("agent.token").exists() {
            self.settle().await?;
        }
        self.context(Some("agent.token")).client()
    }

    /// The operator's client, for what the user does on the own node.
    pub fn operator(&self) -> Result<Client, CliError> {
        self.context(None).client()
    }

    fn context(&self, token: Option<&str>) -> Context {
        Context::at(self.client_config(), token.map(|name| self.path(name)))
    }

    async fn answers(&self) -> bool {
        let context = self.context(None);
        let (Ok(client), Ok(endpoints)) = (context.client(), context.endpoints()) else { return false };
        let Some(endpoint) = endpoints.first() else { return false };
        client.cluster_info_of(endpoint, Deadline::after(LOOK)).await.is_ok()
    }

    async fn start(&self) -> Result<(), CliError> {
        let until = Instant::now() + STARTS_WITHIN;
        // Whoever started it last may have ended before it answered.
        while self.pid().is_some() && Instant::now() < until {
            if self.answers().await {
                return Ok(());
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        let mut node = self.spawn()?;
        let (pid, said) = (self.path("node.pid"), format!("{}\n", node.id()));
        fs::write(&pid, said).map_err(|e| CliError::Failed(format!("cannot write {}: {e}", pid.display())))?;
        let until = Instant::now() + STARTS_WITHIN;
        while !self.answers().await {
            let ended = node.try_wait().ok().flatten();
            if ended.is_some() || Instant::now() > until {
                let log = self.path("node.log");
                let what = ended.map_or_else(|| "does not answer".to_owned(), |status| format!("ended ({status})"));
                return Err(CliError::Failed(format!(
                    "the local node {what}: {}; see {}",
                    last_line(&log),
                    log.display()
                )));
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        // It may end before this process does, and must not stay as a zombie.
        std::thread::spawn(move || node.wait());
        Ok(())
    }

    /// The process id of the node that was started last, if it is still a process.
    pub fn pid(&self) -> Option<u32> {
        let pid = fs::read_to_string(self.path("node.pid")).ok()?.trim().parse().ok()?;
        assent_platform::runs_with(pid, &[&self.folder]).then_some(pid)
    }

    fn spawn(&self) -> Result<Child, CliError> {
        let log = self.path("node.log");
        let wrap = |e: std::io::Error| CliError::Failed(format!("cannot write {}: {e}", log.display()));
        let out = File::create(&log).map_err(wrap)?;
        let err = out.try_clone().map_err(wrap)?;
        let beside = std::env::current_exe()
            .ok()
            .and_then(|own| own.canonicalize().ok())
            .map(|own| own.with_file_name("assentd"));
        let program = beside.filter(|path| path.is_file()).unwrap_or_else(|| PathBuf::from("assentd"));
        let mut command = Command::new(program);
        command.args(["--dev", "--detach", "--port", "0", "--idle-exit", &IDLE_EXIT_SECONDS.to_string(), "--data"]);
        command.arg(&self.folder).current_dir(&self.folder).stdin(Stdio::null()).stdout(out).stderr(err);
        command.spawn().map_err(|error| match error.kind() {
            ErrorKind::NotFound => CliError::Failed(
                "assentd is neither beside assent nor on the PATH; install it there, or name a node with --config"
                    .to_owned(),
            ),
            _ => CliError::Failed(format!("cannot start assentd: {error}")),
        })
    }

    /// Makes the tenant, the agent and the person. Each step may have been done before a crash.
    async fn settle(&self) -> Result<(), CliError> {
        let client = self.operator()?;
        let tenant = || TENANT.to_owned();
        unless_there(
            client.create_tenant(v1::CreateTenantRequest { tenant: tenant(), ..Default::default() }, deadline()).await,
        )?;
        for (subject, role) in [(PERSON, "tenant-admin"), (PERSON, "approver"), (AGENT, "agent")] {
            let request =
                v1::RegisterPrincipalRequest { tenant: tenant(), subject: subject.to_owned(), ..Default::default() };
            unless_there(client.register_principal(request, deadline()).await)?;
            // A token has its name only once its hash is registered.
            let (draft, token) = (self.path(&format!("{role}.token.new")), self.path(&format!("{role}.token")));
            // An existing token may be registered already, and is never replaced.
            let draft = if token.exists() { token.clone() } else { draft };
            if !draft.exists() {
                files::write_secret(&draft, &files::hex_line(&*files::random()?))?;
            }
            let line = settings::read_secret(&draft)?;
            let request = v1::RegisterCredentialRequest {
                tenant: tenant(),
                name: role.to_owned(),
                token_hash: sha256(&[line.trim_ascii_end()]).as_bytes().to_vec().into(),
                role: role.to_owned(),
                subject: subject.to_owned(),
                ..Default::default()
            };
            unless_there(client.register_credential(request, deadline()).await)?;
            fs::rename(&draft, &token)
                .map_err(|e| CliError::Failed(format!("cannot write {}: {e}", token.display())))?;
        }
        Ok(())
    }
}

/// For what is done on the user's own node.
pub fn deadline() -> Deadline {
    Deadline::after(STARTS_WITHIN)
}

fn unless_there(answer: Result<v1::CommandResponse, ClientError>) -> Result<(), ClientError> {
    match answer {
        Err(ClientError::Refused { code, .. }) if code.ends_with("_EXISTS") => Ok(()),
        answer => answer.map(drop),
    }
}

fn last_line(log: &Path) -> String {
    let text = fs::read(log).unwrap_or_default();
    String::from_utf8_lossy(&text).lines().last().unwrap_or("it wrote nothing").to_owned()
}
