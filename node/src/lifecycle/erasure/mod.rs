//! Erasure deadlines. Erasing a payload deletes its key, but old tables, snapshots, the Raft log and the backup still hold the key or the
//! text. Each node purges its own files, and the leader replaces the backup's, within `erasure.within_minutes`.

mod purge;
mod status;

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::config::Config;
use crate::store::Store;
use crate::store::erasure::Erasure;
use crate::support::shutdown::Shutdown;

pub(crate) use purge::{Purger, replace_files};
pub use status::ErasureStatus;

/// Interval of the check for new erasures.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// Pause before a failed purge is retried.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The handles of the task that meets erasure deadlines.
pub(crate) struct Eraser {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub erasure: Arc<ErasureStatus>,
    pub purger: Purger,
    pub shutdown: Shutdown,
}

/// Purges erased data from this node's files; runs until the node stops.
pub(crate) async fn run(task: Eraser) {
    let delay = task.config.erasure.batch_time();
    // The age of an erasure that this process did not see arrive is unknown: the first purge of a database does not wait.
    let (mut watched, mut due, mut has_failed) = (None, None, false);
    while task.shutdown.sleep(CHECK_EVERY).await {
        let (generation, purged, last) = match position(&task).await {
            Ok(position) => position,
            Err(error) => {
                task.erasure.failed(&error.to_string());
                continue;
            }
        };
        task.erasure.observe(last, purged, task.config.backup.is_some());
        let is_new = watched.replace(generation.clone()).is_none_or(|before| before != generation);
        let Some(last) = last.filter(|last| last.index > purged) else {
            due = None;
            continue;
        };
        let now = Instant::now();
        if !is_new && now < *due.get_or_insert(now + delay) {
            continue;
        }
        // The oldest erasure was applied at most `delay` before the purge was due, so half of the deadline remains after the log was kept.
        let keep_log_until = due.filter(|_| !is_new && !has_failed).map_or(now, |due| due + delay);
        let purged = purge::purge(&task.purger, generation, last.index, keep_log_until).await;
        has_failed = purged.is_err();
        match purged {
            Ok(()) => {
                tracing::info!(index = last.index, took_s = now.elapsed().as_secs(), "erased data was purged");
                task.erasure.purged(now);
                due = Some(now + delay);
            }
            Err(_) if task.shutdown.is_requested() => return,
            Err(error) => {
                task.erasure.failed(&error.to_string());
                due = Some(Instant::now() + RETRY_AFTER);
            }
        }
    }
}

/// The database's name, the last erasure purged from it, and the last one applied.
async fn position(task: &Eraser) -> std::io::Result<(String, u64, Option<Erasure>)> {
    let store = task.store.clone();
    let read = move || {
        let (generation, purged) = store.purged();
        Ok((generation, purged, store.last_erasure()?))
    };
    tokio::task::spawn_blocking(read).await?
}
