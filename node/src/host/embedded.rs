//! A node inside another program: the development node's directory and single voter, on threads of its own and without listeners. The
//! `assent-embedded` crate is its interface.

use std::fs::{DirBuilder, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;

use crate::api::{Api, in_process};
use crate::host::dev;
use crate::lifecycle::payload_reads;
use crate::node::{Node, StartError};
use crate::store::Store;
use crate::support::clock::SystemClock;
use crate::support::{files, runtime};

/// Recorded as the node's addresses, and never bound. It is the default of `assentd --dev`, which can serve the directory later.
const PORT: u16 = 7400;
/// How long a stop waits for each of: calls in flight, blocking tasks, and the store's threads.
const STOP_STEP_MAX: Duration = Duration::from_secs(5);
/// How often a lock or a stopping store is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A running embedded node. Dropping it stops the node in the background.
pub struct EmbeddedNode {
    channel: Channel,
    stop: CancellationToken,
    /// Closed when the node has released its directory.
    released: Option<oneshot::Receiver<()>>,
}

impl EmbeddedNode {
    /// Opens or creates the ledger in `directory`, and returns when it accepts writes.
    pub async fn start(directory: &Path) -> Result<EmbeddedNode, StartError> {
        let (stop, directory) = (CancellationToken::new(), directory.to_owned());
        // A caller that stops waiting must not leave a node running.
        let abandoned = stop.clone().drop_guard();
        let ((ready, started), (release, released)) = (oneshot::channel(), oneshot::channel());
        let stopped = stop.clone();
        let host = move || {
            let mut ready = Some(ready);
            let ended = host(&directory, &stopped, &mut ready);
            drop(release);
            if let (Err(error), Some(ready)) = (ended, ready) {
                let _ = ready.send(Err(error));
            }
        };
        std::thread::Builder::new().name("assent-embedded".to_owned()).spawn(host).map_err(failed)?;
        let channel = started.await.map_err(|_| failed("the ledger's thread panicked while starting"))??;
        abandoned.disarm();
        Ok(EmbeddedNode { channel, stop, released: Some(released) })
    }

    /// Returns a source of connections to the node's services, which gives `None` once the node is stopping.
    pub fn connector(&self) -> impl Fn() -> Option<Channel> + Send + Sync + use<> {
        let (channel, stop) = (self.channel.clone(), self.stop.clone());
        move || (!stop.is_cancelled()).then(|| channel.clone())
    }

    /// Stops the node, and waits until the directory can be opened again.
    pub async fn stop(mut self) {
        self.stop.cancel();
        if let Some(released) = self.released.take() {
            let _ = released.await;
        }
    }
}

impl Drop for EmbeddedNode {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

type Ready = Option<oneshot::Sender<Result<Channel, StartError>>>;

/// Runs the node until `stop`. The process may end at any point of this: nothing that was acknowledged depends on a clean stop.
fn host(directory: &Path, stop: &CancellationToken, ready: &mut Ready) -> Result<(), StartError> {
    let (directory, _lock) = claim(directory)?;
    let runtime = runtime::start().map_err(StartError)?;
    let mut store: Weak<Store> = Weak::new();
    let served = runtime.block_on(async {
        let node = dev::start(&directory, PORT, Arc::new(SystemClock)).await?;
        store = Arc::downgrade(node.store());
        let served = serve(&node, stop, ready).await;
        node.begin_stop();
        node.finish().await;
        served
    });
    runtime.shutdown_timeout(STOP_STEP_MAX);
    // RocksDB holds its own lock until the last of the store's threads has ended.
    let until = Instant::now() + STOP_STEP_MAX;
    while store.strong_count() > 0 && Instant::now() < until {
        std::thread::sleep(POLL_INTERVAL);
    }
    served
}

async fn serve(node: &Arc<Node>, stop: &CancellationToken, ready: &mut Ready) -> Result<(), StartError> {
    dev::writable(node).await?;
    let api = Api::new(node.clone(), node.tls().clone());
    let (channel, connection) = in_process::connect(&api, stop.clone()).await.map_err(failed)?;
    if let Some(ready) = ready.take() {
        let _ = ready.send(Ok(channel));
    }
    stop.cancelled().await;
    let _ = tokio::time::timeout(STOP_STEP_MAX, connection).await;
    payload_reads::flush(&node.read_recorder()).await;
    Ok(())
}

/// Creates and locks the directory before any key is generated in it.
fn claim(directory: &Path) -> Result<(PathBuf, File), StartError> {
    let unusable = |error: io::Error| failed(format!("cannot use the directory {}: {error}", directory.display()));
    DirBuilder::new().recursive(true).mode(0o700).create(directory).map_err(unusable)?;
    let path = directory.canonicalize().map_err(unusable)?;
    let mut names = path.read_dir().map_err(unusable)?.flatten().map(|entry| entry.file_name());
    let has_files = names.any(|name| name != "lost+found" && !name.as_encoded_bytes().starts_with(b"."));
    // Checked second: a concurrent open creates its lock first, so any file of its that was listed implies the lock.
    let is_ledger = ["lock", "root.key", "client.toml"].iter().any(|name| path.join(name).exists());
    if has_files && !is_ledger {
        return Err(failed(format!("{} contains other files and no ledger; use an empty directory", path.display())));
    }
    // A ledger that was just dropped may still be stopping.
    let until = Instant::now() + STOP_STEP_MAX;
    loop {
        match files::keep_to_oneself(&path) {
            Ok(lock) => return Ok((path, lock)),
            Err(error) if error.kind() != ErrorKind::ResourceBusy => return Err(unusable(error)),
            Err(_) if Instant::now() < until => std::thread::sleep(POLL_INTERVAL),
            Err(_) => {
                let shown = path.display();
                return Err(failed(format!("the ledger in {shown} is already open, in this process or another")));
            }
        }
    }
}

fn failed(error: impl core::fmt::Display) -> StartError {
    StartError(error.to_string())
}
