//! The stdio transport: one process group for each session.

use std::time::Duration;

use assent_mcp::SALVAGED_BYTES;
use assent_platform::process_group::ProcessGroup;
use bytes::Bytes;
use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::session::Session;
use crate::config::mcp::StdioSettings;
use crate::error::GatewayError;
use crate::large::{LargeQueue, Ticket};
use crate::mcp::reply::{MESSAGE_BYTES_MAX, cleaned, too_long};
use crate::run::program::Program;
use crate::secrets::Secrets;
use crate::setup::Setup;

/// How long a server may take to exit after the end of its input, and again after SIGTERM.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long output is still read after the server has exited: a process that has left its group may hold the pipe open.
const LINGER: Duration = Duration::from_secs(5);
/// How often the group is checked for remaining processes.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Bytes of a line that are read at a time.
const STEP_BYTES: usize = 64 << 10;
/// Longest line of standard error that is logged.
const LOG_LINE_BYTES_MAX: usize = 16 << 10;

/// Starts the processes of one server.
pub struct Launcher {
    /// The program.
    pub program: Program,
    arguments: Vec<String>,
    secrets: Secrets,
    large_replies: LargeQueue,
}

/// A running server. Dropping it kills its process group.
pub struct Process {
    child: Child,
    group: ProcessGroup,
    input: mpsc::Receiver<Bytes>,
    cleaner: Cleaner,
    large_replies: LargeQueue,
}

/// Removes secrets from a process's output.
struct Cleaner {
    all: Secrets,
    /// The values in its environment. The gateway forgets a secret after several rotations, but the process does not.
    given: Option<Secrets>,
}

impl Cleaner {
    fn clean(&self, text: &str) -> String {
        let text = cleaned(&self.all, text);
        self.given.as_ref().map(|given| given.scrub(&text)).unwrap_or(text)
    }
}

impl Launcher {
    /// Validates the settings and opens their secrets.
    pub fn new(setup: &Setup<'_>, settings: &StdioSettings) -> Result<Launcher, GatewayError> {
        let (path, arguments) =
            settings.command.split_first().ok_or_else(|| GatewayError("command is empty".to_owned()))?;
        let StdioSettings { folder, environment, secret_environment, .. } = settings;
        Ok(Launcher {
            program: Program::new(setup, path.clone(), folder, environment, secret_environment)?,
            arguments: arguments.to_vec(),
            secrets: setup.secrets.clone(),
            large_replies: LargeQueue::new(),
        })
    }

    /// Starts a process, and returns it with the queue of its input.
    pub fn start(&self) -> Result<(Process, mpsc::Sender<Bytes>), String> {
        let (child, given) = self.program.spawn(Command::new(&self.program.path).args(&self.arguments))?;
        let group = child.id().and_then(ProcessGroup::of).ok_or("the server has no process id")?;
        let (sender, input) = mpsc::channel(1);
        let cleaner = Cleaner { all: self.secrets.clone(), given };
        Ok((Process { child, group, input, cleaner, large_replies: self.large_replies.clone() }, sender))
    }
}

impl Process {
    /// Moves messages until the process or the session ends. The process group is gone afterwards.
    pub async fn serve(self, session: &Session) {
        let Process { mut child, group, input, cleaner, large_replies } = self;
        let (Some(stdin), Some(stdout), Some(stderr)) = (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return session.fail("the server has no pipes");
        };
        let mut logging = std::pin::pin!(log(stderr, &session.server, &cleaner));
        let mut running = std::pin::pin!(async {
            let mut reading = std::pin::pin!(read(stdout, session, &cleaner, &large_replies));
            let status = tokio::select! {
                () = session.ended() => None,
                () = write(stdin, input) => None,
                () = &mut reading => timeout(EXIT_TIMEOUT, child.wait()).await.ok(),
                status = child.wait() => {
                    // Its last responses may still be in the pipe.
                    group.signal(Signal::KILL);
                    let _ = timeout(LINGER, &mut reading).await;
                    Some(status)
                }
            };
            session.fail(&match status {
                Some(Ok(status)) => {
                    format!("the server exited with {status}; the gateway's log has its standard error")
                }
                _ => "the server closed its standard output".to_owned(),
            });
            stop(child, group).await;
        });
        tokio::select! {
            () = &mut logging => running.await,
            () = &mut running => timeout(EXIT_TIMEOUT, logging).await.unwrap_or_default(),
        }
    }
}

/// Ends a server whose input is closed, in the steps that the protocol specifies.
async fn stop(mut child: Child, group: ProcessGroup) {
    let _ = timeout(EXIT_TIMEOUT, child.wait()).await;
    group.signal(Signal::TERM);
    let all_exited = async {
        let _ = child.wait().await;
        while group.is_alive() {
            sleep(POLL_INTERVAL).await;
        }
    };
    let _ = timeout(EXIT_TIMEOUT, all_exited).await;
}

/// Writes each message whole and on one line, also if its request is cancelled meanwhile. It never completes: a server that has closed its
/// input may still respond.
async fn write(mut stdin: ChildStdin, mut input: mpsc::Receiver<Bytes>) {
    while let Some(message) = input.recv().await {
        let mut line = Vec::from(message);
        line.iter_mut().filter(|byte| matches!(byte, b'\r' | b'\n')).for_each(|byte| *byte = b' ');
        line.push(b'\n');
        if stdin.write_all(&line).await.is_err() {
            break;
        }
    }
    drop(input);
    std::future::pending().await
}

async fn read(stdout: ChildStdout, session: &Session, cleaner: &Cleaner, large_replies: &LargeQueue) {
    let mut stdout = BufReader::with_capacity(STEP_BYTES, stdout);
    loop {
        let mut ticket = large_replies.ticket();
        match line(&mut stdout, MESSAGE_BYTES_MAX, Some(&mut ticket)).await {
            Some(Ok(line)) => match core::str::from_utf8(&line) {
                Ok(text) => session.receive(cleaner.clean(text), Some(ticket)).await,
                Err(_) => session.unreadable(&line, "it is not UTF-8"),
            },
            Some(Err(ends)) => session.unreadable(&ends, &too_long().message),
            None => return,
        }
    }
}

async fn log(stderr: ChildStderr, server: &str, cleaner: &Cleaner) {
    let mut stderr = BufReader::new(stderr);
    while let Some(line) = line(&mut stderr, LOG_LINE_BYTES_MAX, None).await {
        // A part of a line could have half of a secret, which would not be recognized.
        let text = line.map_or_else(
            |_| format!("(a line of more than {LOG_LINE_BYTES_MAX} bytes)"),
            |line| cleaner.clean(&String::from_utf8_lossy(&line)),
        );
        tracing::info!(server, text, "standard error");
    }
}

/// The next line; `None` at the end. The error has the two ends of a line that is longer than `most` bytes.
async fn line(
    from: &mut BufReader<impl AsyncRead + Unpin>,
    most: usize,
    mut ticket: Option<&mut Ticket>,
) -> Option<Result<Vec<u8>, Vec<u8>>> {
    let (mut line, mut is_cut) = (Vec::new(), false);
    loop {
        let count = (&mut *from).take(STEP_BYTES as u64).read_until(b'\n', &mut line).await.ok()?;
        let is_whole = count == 0 || line.ends_with(b"\n");
        is_cut |= line.strip_suffix(b"\n").unwrap_or(&line).len() > most;
        if is_cut && line.len() > 2 * SALVAGED_BYTES {
            line.drain(SALVAGED_BYTES..line.len() - SALVAGED_BYTES);
            line.shrink_to_fit();
        }
        if let Some(ticket) = &mut ticket {
            ticket.resize(line.len()).await;
        }
        if is_whole {
            return (!line.is_empty()).then_some(if is_cut { Err(line) } else { Ok(line) });
        }
    }
}
