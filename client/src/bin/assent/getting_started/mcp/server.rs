//! The wrapped server as a process group: launchers such as `npx` start the real server as their child.

use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use assent_platform::process_group::ProcessGroup;
use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, sleep_until};

use super::lines::{Lines, Sink, lines, sink};
use crate::terminal::output::CliError;

/// How long a server may take to exit after a signal. Clients kill what takes two seconds.
const EXIT_TIMEOUT: Duration = Duration::from_millis(1500);
/// How often the group is checked for remaining processes.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The running server.
pub struct Server {
    group: ProcessGroup,
    ended: oneshot::Receiver<io::Result<ExitStatus>>,
}

impl Server {
    /// Starts it; its errors go to ours.
    pub fn start(command: &[String]) -> Result<(Server, Lines, Sink), CliError> {
        let Some((program, args)) = command.split_first() else {
            return Err(CliError::Usage("give the command that starts the server after `--`".to_owned()));
        };
        let mut command = Command::new(program);
        command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0);
        let child = command.spawn();
        let mut child = child.map_err(|e| CliError::Failed(format!("cannot start the server `{program}`: {e}")))?;
        let (Some(stdin), Some(stdout)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(CliError::Failed("the server has no standard input and output".to_owned()));
        };
        let group =
            ProcessGroup::of(child.id()).ok_or_else(|| CliError::Failed("the server has no process id".to_owned()))?;
        Ok((Server { group, ended: wait(child) }, lines(stdout, "server"), sink(stdin).0))
    }

    /// Waits for the server to exit. Signals are forwarded to its group, which also gets SIGTERM when `abandoned` completes, and is killed if it stays.
    pub async fn end(mut self, abandoned: impl Future<Output = ()>) -> Result<u8, CliError> {
        let listen = |kind| signal(kind).map_err(|e| CliError::Failed(format!("cannot listen for signals: {e}")));
        let mut terminate = listen(SignalKind::terminate())?;
        let mut interrupt = listen(SignalKind::interrupt())?;
        let mut hang_up = listen(SignalKind::hangup())?;
        let mut abandoned = std::pin::pin!(abandoned);
        let mut kill_at: Option<Instant> = None;
        let status = loop {
            let signal = tokio::select! {
                status = &mut self.ended => break status,
                _ = terminate.recv() => Signal::TERM,
                _ = interrupt.recv() => Signal::INT,
                _ = hang_up.recv() => Signal::HUP,
                () = &mut abandoned, if kill_at.is_none() => Signal::TERM,
                () = sleep_until(kill_at.unwrap_or_else(Instant::now)), if kill_at.is_some() => Signal::KILL,
            };
            self.group.signal(signal);
            kill_at = Some(Instant::now() + EXIT_TIMEOUT);
        };
        // The launcher's children get the same time to exit; dropping `self` kills the rest.
        let kill_at = kill_at.unwrap_or_else(|| {
            self.group.signal(Signal::TERM);
            Instant::now() + EXIT_TIMEOUT
        });
        while self.group.is_alive() && Instant::now() < kill_at {
            sleep(POLL_INTERVAL).await;
        }
        exit_code(status)
    }
}

fn wait(mut child: Child) -> oneshot::Receiver<io::Result<ExitStatus>> {
    let (ended, receiver) = oneshot::channel();
    std::thread::spawn(move || ended.send(child.wait()));
    receiver
}

/// As a shell reports it: of a signal, 128 and its number.
fn exit_code(status: Result<io::Result<ExitStatus>, oneshot::error::RecvError>) -> Result<u8, CliError> {
    let unknown = |error: &dyn std::fmt::Display| CliError::Failed(format!("the server's end is not known: {error}"));
    let status = status.map_err(|e| unknown(&e))?.map_err(|e| unknown(&e))?;
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(1);
    Ok(u8::try_from(code).unwrap_or(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn exit_codes_are_the_servers() {
        for (script, code) in [("exit 7", 7), ("kill -s KILL $$", 137)] {
            let command = ["sh", "-c", script].map(str::to_owned);
            let (server, _lines, _sink) = Server::start(&command).unwrap();
            assert_eq!(server.end(std::future::pending()).await.unwrap(), code);
        }
        let deaf = ["sh", "-c", "trap '' TERM; echo deaf; while :; do sleep 0.1; done"].map(str::to_owned);
        let (server, mut lines, _sink) = Server::start(&deaf).unwrap();
        assert_eq!(lines.recv().await.unwrap().unwrap(), b"deaf\n");
        assert_eq!(server.end(std::future::ready(())).await.unwrap(), 137);
        let missing = Server::start(&["no-such-program".to_owned()]).err().unwrap().to_string();
        assert!(missing.contains("cannot start the server `no-such-program`"), "{missing}");
    }
}
