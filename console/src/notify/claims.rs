//! The record with which replicas avoid sending a message twice. Every replica queues every message, so none has to take over from another.
//!
//! A message has one file in the shared directory. Its sender locks the file, and fills it once the endpoint has accepted the message.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use tokio::task::spawn_blocking;

use super::limits::{CLAIM_LIFETIME, CLAIM_SWEEP_INTERVAL};

/// The result of claiming a message.
pub(super) enum Claim {
    /// This replica sends it. There is no lock without a usable shared directory.
    Own(Option<File>),
    /// Another replica is sending it.
    Busy,
    /// Another replica has delivered it.
    Delivered,
}

/// The directory of the claims, if replicas share one.
#[derive(Clone)]
pub(super) struct Claims(Option<PathBuf>);

impl Claims {
    /// Creates the directory below `shared`.
    pub(super) fn open(shared: Option<&Path>) -> Result<Claims, String> {
        let Some(directory) = shared.map(|shared| shared.join("notified")) else { return Ok(Claims(None)) };
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&directory);
        created.map_err(|error| format!("cannot create {}: {error}", directory.display()))?;
        Ok(Claims(Some(directory)))
    }

    fn path(&self, endpoint: &str, id: &str) -> Option<PathBuf> {
        self.0.as_ref().map(|directory| directory.join(format!("{endpoint}.{id}")))
    }

    /// Whether a replica is known to have delivered a message. It blocks.
    pub(super) fn is_delivered(&self, endpoint: &str, id: &str) -> bool {
        self.path(endpoint, id).is_some_and(|path| fs::metadata(path).is_ok_and(|file| file.len() > 0))
    }

    /// Claims a message. If the directory fails, a duplicate is better than no message.
    pub(super) async fn claim(&self, endpoint: &str, id: &str) -> Claim {
        let Some(path) = self.path(endpoint, id) else { return Claim::Own(None) };
        let claim = move || {
            let file = File::options().create(true).truncate(false).write(true).open(path)?;
            match file.try_lock() {
                Ok(()) if file.metadata()?.len() > 0 => Ok(Claim::Delivered),
                Ok(()) => Ok(Claim::Own(Some(file))),
                Err(TryLockError::WouldBlock) => Ok(Claim::Busy),
                Err(TryLockError::Error(error)) => Err(error),
            }
        };
        logged(claim).await.unwrap_or(Claim::Own(None))
    }

    /// Deletes old claims until the future is dropped.
    pub(super) async fn sweep(&self) {
        while let Some(directory) = self.0.clone() {
            logged(move || {
                for entry in fs::read_dir(directory)?.flatten() {
                    let age =
                        entry.metadata().and_then(|file| file.modified()).ok().and_then(|time| time.elapsed().ok());
                    if age.is_some_and(|age| age > CLAIM_LIFETIME) {
                        // Another replica may have been faster.
                        let _ = fs::remove_file(entry.path());
                    }
                }
                Ok(())
            })
            .await;
            tokio::time::sleep(CLAIM_SWEEP_INTERVAL).await;
        }
    }
}

/// Tells the other replicas that a claimed message was delivered.
pub(super) async fn mark_delivered(lock: Option<File>) {
    if let Some(mut file) = lock {
        logged(move || file.write_all(b"delivered\n")).await;
    }
}

async fn logged<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> Option<T> {
    let result = spawn_blocking(work).await.unwrap_or_else(|error| Err(error.into()));
    result.map_err(|error| tracing::warn!(%error, "cannot use --shared-dir; replicas may repeat notifications")).ok()
}
