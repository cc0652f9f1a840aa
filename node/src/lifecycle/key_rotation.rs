//! Rotation of the storage key. A node that starts with a previous key replaces its files that may be under that key, and reports when the
//! operator can remove it. `store::rekey` has already re-encrypted the live rows; `backup::rotation` does the same for the backup.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::lifecycle::erasure::{pause, replace_files};
use crate::node::Node;
use crate::store;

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

/// Replaces this node's old files, again after each installed snapshot; runs until the node stops.
pub async fn run(node: Arc<Node>) {
    while !node.storage_key().previous_keys().is_empty() && pause(&node, CHECK_EVERY).await {
        let generation = node.store().view().name.clone();
        if node.rotation.are_files_done(&generation) || !store::is_created(&node.store().view()) {
            continue;
        }
        let replaced = replace_files(&node).await;
        match &replaced {
            Ok(()) => tracing::info!("this node's files no longer need a previous storage key"),
            Err(_) if node.stopping() => return,
            Err(error) => tracing::warn!(%error, "files under a previous storage key remain; retrying"),
        }
        *node.rotation.files() = Some(replaced.map(|()| generation).map_err(|error| error.to_string()));
    }
}

impl Node {
    /// The health warning for as long as `keys.storage` has more than one key.
    pub(crate) fn rotation_progress(&self) -> Option<String> {
        let key = self.storage_key();
        let next = key.next_key().map(|next| format!("has the next key {}", next.id()));
        let previous = key.previous_keys().iter().map(|key| key.id().to_string()).collect::<Vec<_>>().join(", ");
        let previous = (!previous.is_empty()).then(|| match self.needs_previous_key() {
            Some(reason) => format!("still needs the previous key {previous} for {reason}"),
            None => format!("no longer needs the previous key {previous}"),
        });
        let states: Vec<String> = next.into_iter().chain(previous).collect();
        let text =
            || format!("storage key rotation: this node writes with key {} and {}", key.id(), states.join(" and "));
        (!states.is_empty()).then(text)
    }

    fn needs_previous_key(&self) -> Option<String> {
        if !self.rotation.are_files_done(&self.store().view().name) {
            let failure = self.rotation.files().clone().and_then(Result::err);
            return Some(failure.map_or_else(|| "its files".to_owned(), |cause| format!("its files ({cause})")));
        }
        // Only a leader knows about the backup, so without one nothing can be promised.
        let is_unknown = || match self.leader() {
            Some((leader, _)) => leader == self.id() && !self.rotation.is_backup_done(self.raft_metrics().current_term),
            None => true,
        };
        (self.config().backup.is_some() && is_unknown()).then(|| "the backup".to_owned())
    }
}
