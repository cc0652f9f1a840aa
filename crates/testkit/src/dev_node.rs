//! `assentd --dev` as a process, on a directory that may already hold a ledger.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::binaries::Binaries;
use crate::error::{HarnessError, Result};
use crate::ports;
use crate::process::Process;

/// Generous, because a test machine can be overloaded.
const START_MAX: Duration = Duration::from_secs(120);
const POLL_EVERY: Duration = Duration::from_millis(20);

/// Reserves the four consecutive ports of a development node, and returns the first.
///
/// Port 0 would not do: it prefers the directory's previous port, which is the same for all embedded ledgers.
pub fn reserve_ports() -> Result<u16> {
    ports::free(4)?.first().copied().ok_or_else(|| HarnessError::new("no port was reserved"))
}

/// Starts a development node on reserved ports and waits until it serves. It writes `client.toml` and its log, `node.log`, in `directory`.
pub async fn start(binaries: &Binaries, directory: &Path) -> Result<Process> {
    let log = directory.join("node.log");
    // The log of an earlier start would already have the awaited line.
    fs::write(&log, "").map_err(|error| HarnessError::at(&log, error))?;
    let mut command = Command::new(&binaries.assentd);
    command.args(["--dev", "--port", &reserve_ports()?.to_string(), "--data-dir"]).arg(directory);
    let (mut node, deadline) = (Process::start(command, "assentd", &log, false)?, Instant::now() + START_MAX);
    while !fs::read_to_string(&log).is_ok_and(|text| text.contains("Talk to it")) {
        if node.ended().is_some() || Instant::now() >= deadline {
            return Err(HarnessError::new(format!("the development node did not start{}", node.log_tail())));
        }
        sleep(POLL_EVERY).await;
    }
    Ok(node)
}
