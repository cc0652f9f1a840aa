//! Loads the log keys and the storage key, and has a key management service (KMS) unwrap them where a file requires it. This happens only
//! when a process starts, so a running node does not depend on the service.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use assent_kms::{FormatError, KeyFile, KmsError, Purpose, Secret};
use assent_platform::backoff::Backoff;

use crate::config::Keys;
use crate::config::log_keys::LogKeys;
use crate::config::storage_key::StorageKey;
use crate::support::files::{self, KeyFileError};
use crate::support::runtime::run_blocking;

/// How long a starting node waits for the service. The Helm chart's startup probe allows ten minutes.
const OUTAGE_MAX: Duration = Duration::from_secs(300);
/// The pauses between attempts.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(10));

fn unreadable(path: &Path, cause: impl std::error::Error + Send + Sync + 'static) -> KeyFileError {
    KeyFileError::Read { path: path.to_owned(), source: io::Error::other(cause) }
}

fn read(path: &Path, purpose: Purpose) -> Result<KeyFile, KeyFileError> {
    let file = KeyFile::parse(&files::read_secret(path)?).and_then(|file| file.check(purpose).map(|()| file));
    file.map_err(|error| match error {
        FormatError::NoKey => KeyFileError::Format { path: path.to_owned() },
        error @ FormatError::Invalid(_) => unreadable(path, error),
    })
}

/// The seed of a log key.
pub fn log_key(path: &Path) -> Result<Secret, KeyFileError> {
    let file = read(path, Purpose::Log)?;
    run_blocking(|| file.active.open()).map_err(|error| unreadable(path, error))
}

/// The storage key, with the other keys of a rotation.
pub fn storage_key(path: &Path) -> Result<StorageKey, KeyFileError> {
    let file = read(path, Purpose::Storage)?;
    run_blocking(|| StorageKey::open(&file)).map_err(|error| unreadable(path, error))
}

/// Loads all keys of a starting node, and waits if the service is unavailable. A refusal fails immediately.
pub async fn load_at_start(keys: &Keys) -> Result<(LogKeys, StorageKey), KeyFileError> {
    let (deadline, mut backoff) = (Instant::now() + OUTAGE_MAX, PAUSES);
    loop {
        match LogKeys::load(keys).and_then(|log| Ok((log, storage_key(&keys.storage)?))) {
            Err(error) if is_outage(&error) && Instant::now() < deadline => {
                tracing::warn!(%error, "waiting for the key management service");
            }
            loaded => return loaded,
        }
        tokio::time::sleep(backoff.pause()).await;
    }
}

fn is_outage(error: &KeyFileError) -> bool {
    let KeyFileError::Read { source, .. } = error else { return false };
    matches!(source.get_ref().and_then(|cause| cause.downcast_ref()), Some(KmsError::Unavailable(_)))
}
