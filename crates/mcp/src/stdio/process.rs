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

use super::error::ProxyError;
use super::lines::{Lines, Sink, lines, sink};

/// How long a server may take to exit after a signal. Clients kill what takes two seconds.
const EXIT_TIMEOUT: Duration = Duration::from_millis(1500);
const _: () = assert!(EXIT_TIMEOUT.as_secs() < 2);
/// How often the group is checked for remaining processes.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The running server.
pub struct Server {
    group: ProcessGroup,
    ended: oneshot::Receiver<io::Result<ExitStatus>>,
}

impl Server {
    /// Starts it; its errors go to ours.
    pub fn start(command: &[String], log: fn(&str)) -> Result<(Server, Lines, Sink), ProxyError> {
        let (program, args) = command.split_first().ok_or(ProxyError::NoCommand)?;
        let mut command = Command::new(program);
        command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).process_group(0);
        let failed = |error| ProxyError::Spawn(program.clone(), error);
        let mut child = command.spawn().map_err(failed)?;
        let (Some(stdin), Some(stdout), Some(group)) =
            (child.stdin.take(), child.stdout.take(), ProcessGroup::of(child.id()))
        else {
            return Err(failed(io::Error::other("it has no pipes or no process id")));
        };
        Ok((Server { group, ended: wait(child) }, lines(stdout, "server", log), sink(stdin).0))
    }

    /// Waits for the server to exit. Signals are forwarded to its group, which also gets SIGTERM when `abandoned` completes, and is killed if it stays.
    pub async fn end(mut self, abandoned: impl Future<Output = ()>) -> Result<u8, ProxyError> {
        let listen = |kind| signal(kind).map_err(ProxyError::Wait);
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
        status.map_err(io::Error::other).and_then(|status| status).map(exit_code).map_err(ProxyError::Wait)
    }
}

fn wait(mut child: Child) -> oneshot::Receiver<io::Result<ExitStatus>> {
    let (ended, receiver) = oneshot::channel();
    std::thread::spawn(move || ended.send(child.wait()));
    receiver
}

/// As a shell reports it: of a signal, 128 and its number.
fn exit_code(status: ExitStatus) -> u8 {
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(1);
    u8::try_from(code).unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn exit_codes_are_the_servers() {
        for (script, code) in [("exit 7", 7), ("kill -s KILL $$", 137)] {
            let command = ["sh", "-c", script].map(str::to_owned);
            let (server, _lines, _sink) = Server::start(&command, |_| ()).unwrap();
            assert_eq!(server.end(std::future::pending()).await.unwrap(), code);
        }
        let deaf = ["sh", "-c", "trap '' TERM; echo deaf; while :; do sleep 0.1; done"].map(str::to_owned);
        let (server, mut lines, _sink) = Server::start(&deaf, |_| ()).unwrap();
        assert_eq!(lines.recv().await.unwrap().unwrap(), b"deaf\n");
        assert_eq!(server.end(std::future::ready(())).await.unwrap(), 137);
        let missing = Server::start(&["no-such-program".to_owned()], |_| ()).err().unwrap().to_string();
        assert!(missing.contains("cannot start the server `no-such-program`"), "{missing}");
    }
}
