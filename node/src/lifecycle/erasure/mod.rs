//! Erasure deadlines. Erasing a payload deletes its key, but old tables, snapshots, the Raft log and the backup still hold the key or the
//! text. Each node purges its own files, and the leader replaces the backup's, within `erasure.within_minutes`.

mod purge;
mod status;

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::node::Node;
use crate::store::erasure::Erasure;

pub(crate) use purge::replace_files;
pub use status::ErasureStatus;

/// Interval of the check for new erasures.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// Pause before a failed purge is retried.
const RETRY_AFTER: Duration = Duration::from_secs(10);

impl Node {
    /// Whether erased data may still be in this node's files or, on the leader, in the backup.
    pub fn is_erasure_pending(&self) -> bool {
        self.erasure().is_pending(self.store().erased_index(), self.is_leader())
    }
}

/// Purges erased data from this node's files; runs until the node stops.
pub async fn run(node: Arc<Node>) {
    let delay = node.config().erasure.batch_time();
    // The age of an erasure that this process did not see arrive is unknown: the first purge of a database does not wait.
    let (mut watched, mut due) = (None, None);
    while pause(&node, CHECK_EVERY).await {
        let (generation, purged, last) = match position(&node).await {
            Ok(position) => position,
            Err(error) => {
                node.erasure().failed(&error.to_string());
                continue;
            }
        };
        node.erasure().observe(last, purged, node.config().backup.is_some());
        let is_new = watched.replace(generation.clone()).is_none_or(|before| before != generation);
        let Some(last) = last.filter(|last| last.index > purged) else {
            due = None;
            continue;
        };
        let now = Instant::now();
        if !is_new && now < *due.get_or_insert(now + delay) {
            continue;
        }
        match purge::purge(&node, generation, last.index).await {
            Ok(()) => {
                tracing::info!(index = last.index, took_s = now.elapsed().as_secs(), "erased data was purged");
                node.erasure().purged(now);
                due = Some(now + delay);
            }
            Err(_) if node.stopping() => return,
            Err(error) => {
                node.erasure().failed(&error.to_string());
                due = Some(Instant::now() + RETRY_AFTER);
            }
        }
    }
}

/// The database's name, the last erasure purged from it, and the last one applied.
async fn position(node: &Node) -> std::io::Result<(String, u64, Option<Erasure>)> {
    let store = node.store().clone();
    let read = move || {
        let (generation, purged) = store.purged();
        Ok((generation, purged, store.last_erasure()?))
    };
    tokio::task::spawn_blocking(read).await?
}

/// Sleeps; false when the node stops instead.
pub(crate) async fn pause(node: &Node, time: Duration) -> bool {
    tokio::time::timeout(time, node.stopped()).await.is_err()
}
