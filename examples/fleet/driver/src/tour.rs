//! The guided tour of `make up`: the console, a trickle of calls, and the actions of the Demo page.
//!
//! The console contains none of these actions. It runs this program for each, which no package ships.

pub mod actions;
mod agent;
pub mod trickle;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use assent_sdk::v1;
use assent_testkit::cluster::Cluster;
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::fleet::{Fleet, settle_credential, token_file};
use assent_testkit::process::{self, Process};
use serde_json::json;
use tokio::time::{Instant, sleep};

/// The tenant that a visitor acts in.
const TENANT: &str = "dunmore";
/// The credential of its agents.
const AGENTS: &str = "dunmore/claims";
/// The environment of its calls.
const ENVIRONMENT: &str = "prod";
/// How long the console may take to start.
const START_MAX: Duration = Duration::from_secs(60);

/// A process of the tour that runs in the background.
#[derive(Debug, Clone, Copy)]
pub struct Service {
    /// The stem of its pid file and its log.
    pub name: &'static str,
    /// An argument that only this process has, besides the cluster's directory.
    pub marker: &'static str,
}

const TRICKLE: Service = Service { name: "trickle", marker: "trickle" };
const CONSOLE: Service = Service { name: "console", marker: "--demo" };
/// The services, in the order in which they are stopped: the console first, because it can start nodes.
pub const SERVICES: [Service; 2] = [CONSOLE, TRICKLE];

impl Service {
    fn file(self, dir: &Path, extension: &str) -> PathBuf {
        dir.join(format!("{}.{extension}", self.name))
    }

    /// Its process id, if it runs for the cluster in this canonical directory.
    pub fn pid(self, dir: &Path) -> Option<u32> {
        let pid = fs::read_to_string(self.file(dir, "pid")).ok()?.trim().parse().ok()?;
        process::runs(pid, &[self.marker, &dir.to_string_lossy()]).then_some(pid)
    }

    /// Starts it with an empty log, unless it runs.
    fn start(self, dir: &Path, command: Command) -> Result<()> {
        if self.pid(dir).is_some() {
            return Ok(());
        }
        write(&self.file(dir, "log"), "")?;
        let process = Process::start(command, self.name, &self.file(dir, "log"), true)?;
        write(&self.file(dir, "pid"), &format!("{}\n", process.pid()))?;
        process.release();
        Ok(())
    }
}

fn write(file: &Path, text: &str) -> Result<()> {
    fs::write(file, text).map_err(|e| HarnessError::at(file, e))
}

/// The claims desk, whose calls wait for approval.
fn desk(fleet: &Path) -> Result<Fleet> {
    Fleet::read(&fleet.join("claims"))
}

/// Starts the console and the trickle, unless they run; returns the console's address.
pub async fn start(cluster: &Cluster, fleet: &Path, listen: Option<&str>) -> Result<String> {
    let (dir, fleet) = (cluster.dir(), fleet.canonicalize().map_err(|e| HarnessError::at(fleet, e))?);
    let own = std::env::current_exe().map_err(|e| HarnessError::new(format!("cannot find this program: {e}")))?;
    let program = own.with_file_name("assent-console");
    if !program.is_file() {
        return Err(HarnessError::at(&program, "does not exist; build it with: make up"));
    }
    upgrade(cluster).await?;
    desk(&fleet)?.settle(cluster).await?;
    let monitor = settle_credential(cluster, "-", ("console", "monitor", "")).await?;
    let manifest = json!({"command": [own, "--fleet", fleet, "act", "--dir", dir], "roles": roles(cluster).await?});
    write(&dir.join("demo.json"), &manifest.to_string())?;

    let mut console = Command::new(program);
    console.arg(CONSOLE.marker).arg(dir).arg("--config").arg(cluster.client_config());
    console.arg("--monitor-token-file").arg(monitor).arg("--data-dir").arg(dir.join("console"));
    console.args(listen.map(|address| format!("--listen={address}")));
    CONSOLE.start(dir, console)?;
    let mut trickle = Command::new(own);
    trickle.arg("--fleet").arg(fleet).args([TRICKLE.marker, "--dir"]).arg(dir);
    TRICKLE.start(dir, trickle)?;
    console_address(dir).await
}

/// Activates the newest kernel version on a cluster of an earlier release, which knows no monitor role.
async fn upgrade(cluster: &Cluster) -> Result<()> {
    let (client, info) = (cluster.client()?, cluster.info(0).await?);
    if let Some(version) = info.kernel_versions.into_iter().max().filter(|newest| *newest > info.kernel_version) {
        let request = v1::ActivateKernelVersionRequest { version, ..Default::default() };
        client.activate_kernel_version(request, agent::deadline()).await?;
    }
    Ok(())
}

/// The roles that a visitor can try, each with the files of its tokens.
async fn roles(cluster: &Cluster) -> Result<serde_json::Value> {
    let admin = settle_credential(cluster, TENANT, ("dunmore/admin", "tenant-admin", "ada@dunmore.example")).await?;
    let auditor = settle_credential(cluster, "-", ("auditor", "auditor", "")).await?;
    let (approver, operator) = (token_file(cluster, "dunmore/ada"), cluster.keys_dir().join("operator.token"));
    Ok(json!({
        "tour": [admin, approver, operator], "approver": [approver], "admin": [admin], "auditor": [auditor],
        "operator": [operator],
    }))
}

async fn console_address(dir: &Path) -> Result<String> {
    let (log, start) = (CONSOLE.file(dir, "log"), Instant::now());
    loop {
        sleep(Duration::from_millis(50)).await;
        let text = fs::read_to_string(&log).unwrap_or_default();
        if let Some(address) =
            text.split_inclusive('\n').find_map(|line| line.strip_prefix("Console: ")?.strip_suffix('\n'))
        {
            return Ok(address.to_owned());
        }
        if CONSOLE.pid(dir).is_none() || start.elapsed() > START_MAX {
            return Err(HarnessError::at(&log, format!("the console did not start: {}", process::log_tail(&log))));
        }
    }
}
