//! Rotation of the storage key. A node that starts with a previous key replaces its files that may be under that key, and reports when the
//! operator can remove it. `store::rekey` has already re-encrypted the live rows; `backup::rotation` does the same for the backup.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::config::Config;
use crate::config::storage_key::StorageKey;
use crate::consensus::leadership::Leadership;
use crate::lifecycle::erasure::{Purger, replace_files};
use crate::store::{self, Store};
use crate::support::shutdown::Shutdown;

/// Interval of the check for a database that a snapshot has replaced, and of retries.
const CHECK_EVERY: Duration = Duration::from_secs(2);

/// The progress of a rotation. It is not persisted: each start with a previous key repeats the work.
#[derive(Default)]
pub struct RotationStatus {
    /// The database whose old files are gone, or the reason why the last attempt failed.
    files: Mutex<Option<Result<String, String>>>,
    /// The term in which this node, as the leader, found the backup free of previous keys. No leader has the term 0.
    backup_term: AtomicU64,
}

impl RotationStatus {
    fn files(&self) -> MutexGuard<'_, Option<Result<String, String>>> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn are_files_done(&self, generation: &str) -> bool {
        matches!(&*self.files(), Some(Ok(done)) if done == generation)
    }

    pub(crate) fn is_backup_done(&self, term: u64) -> bool {
        self.backup_term.load(Ordering::Relaxed) == term
    }

    pub(crate) fn set_backup_done(&self, term: u64) {
        self.backup_term.store(term, Ordering::Relaxed);
    }
}

/// The handles of a rotation.
pub(crate) struct KeyRotation {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub leadership: Arc<Leadership>,
    pub storage_key: StorageKey,
    pub rotation: Arc<RotationStatus>,
    pub purger: Purger,
    pub shutdown: Shutdown,
}

/// Replaces this node's old files, again after each installed snapshot; runs until the node stops.
pub(crate) async fn run(task: KeyRotation) {
    while !task.storage_key.previous_keys().is_empty() && task.shutdown.sleep(CHECK_EVERY).await {
        let generation = task.store.view().name.clone();
        if task.rotation.are_files_done(&generation) || !store::is_created(&task.store.view()) {
            continue;
        }
        let replaced = replace_files(&task.purger).await;
        match &replaced {
            Ok(()) => tracing::info!("this node's files no longer need a previous storage key"),
            Err(_) if task.shutdown.is_requested() => return,
            Err(error) => tracing::warn!(%error, "files under a previous storage key remain; retrying"),
        }
        *task.rotation.files() = Some(replaced.map(|()| generation).map_err(|error| error.to_string()));
    }
}

/// The health warning for as long as `keys.storage` has more than one key.
pub(crate) fn progress(task: &KeyRotation) -> Option<String> {
    let key = &task.storage_key;
    let next = key.next_key().map(|next| format!("has the next key {}", next.id()));
    let previous = key.previous_keys().iter().map(|key| key.id().to_string()).collect::<Vec<_>>().join(", ");
    let previous = (!previous.is_empty()).then(|| match needs_previous_key(task) {
        Some(reason) => format!("still needs the previous key {previous} for {reason}"),
        None => format!("no longer needs the previous key {previous}"),
    });
    let states: Vec<String> = next.into_iter().chain(previous).collect();
    let text = || format!("storage key rotation: this node writes with key {} and {}", key.id(), states.join(" and "));
    (!states.is_empty()).then(text)
}

fn needs_previous_key(task: &KeyRotation) -> Option<String> {
    if !task.rotation.are_files_done(&task.store.view().name) {
        let failure = task.rotation.files().clone().and_then(Result::err);
        return Some(failure.map_or_else(|| "its files".to_owned(), |cause| format!("its files ({cause})")));
    }
    // Only a leader knows about the backup, so without one nothing can be promised.
    let is_unknown = || match task.leadership.leader() {
        Some((leader, _)) => {
            leader == task.leadership.id() && !task.rotation.is_backup_done(task.leadership.raft_metrics().current_term)
        }
        None => true,
    };
    (task.config.backup.is_some() && is_unknown()).then(|| "the backup".to_owned())
}
