//! One purge: it replaces every file of this node that may hold erased data, and checks that the old ones are gone.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::consensus::RaftHandle;
use crate::consensus::log_store::RaftLogStore;
use crate::store::Store;
use crate::support::shutdown::Shutdown;

/// Pauses between the checks. The first lets followers and the backup fetch the entries that are about to be purged.
const PAUSES_SECONDS: [u64; 8] = [2, 1, 1, 2, 4, 8, 16, 30];
/// From this check on the whole log is purged: an old segment may hold uncommitted entries with higher indexes, which were truncated.
const WHOLE_LOG_FROM: usize = 4;

/// The handles with which a node replaces its files.
pub(crate) struct Purger {
    pub store: Arc<Store>,
    pub raft: RaftHandle,
    pub raft_log: RaftLogStore,
    pub shutdown: Shutdown,
}

/// Purges what was erased up to a Raft index. A crash at any point leaves a sound node, and the next start begins again.
pub(super) async fn purge(task: &Purger, generation: String, erased_at: u64) -> io::Result<()> {
    replace_files(task).await?;
    let store = task.store.clone();
    tokio::task::spawn_blocking(move || store.set_purged(&generation, erased_at)).await?
}

/// Replaces the Raft log's segments, the tables of keys and records, and the snapshots; returns once the old files are gone.
pub(crate) async fn replace_files(task: &Purger) -> io::Result<()> {
    // The log holds each command with its text and with the seed of its keys.
    let (segment, log_end) = task.raft_log.begin_segment().await?;
    let store = task.store.clone();
    let old_tables = tokio::task::spawn_blocking(move || store.rewrite_erased()).await?.map_err(io::Error::other)?;
    let mut left = "";
    for (check, seconds) in PAUSES_SECONDS.into_iter().enumerate() {
        // Raft purges its log only behind a snapshot that it asked for.
        task.raft.trigger().snapshot().await.map_err(io::Error::other)?;
        if !task.shutdown.sleep(Duration::from_secs(seconds)).await {
            break;
        }
        let through = if check < WHOLE_LOG_FROM { log_end } else { task.store.progress().borrow().applied_index };
        task.raft.trigger().purge_log(through).await.map_err(io::Error::other)?;
        match remaining(task, segment, old_tables.clone()).await? {
            Some(what) => left = what,
            None => return Ok(()),
        }
    }
    Err(io::Error::other(left))
}

/// The first kind of file that still holds erased data.
async fn remaining(task: &Purger, segment: u64, old_tables: Vec<PathBuf>) -> io::Result<Option<&'static str>> {
    let (store, has_old_log) = (task.store.clone(), task.raft_log.first_segment() < segment);
    let check = move || {
        let kinds = [
            (store.snapshots().remove_stale().map_err(io::Error::other)?, "an old snapshot is still being transferred"),
            (store.remove_replaced(), "a replaced database is still being read"),
            (old_tables.iter().all(|table| !table.exists()), "old tables are still being read"),
            (!has_old_log, "old Raft log entries are not committed yet, or are still being sent to another node"),
        ];
        Ok(kinds.into_iter().find(|(is_gone, _)| !is_gone).map(|(_, what)| what))
    };
    tokio::task::spawn_blocking(check).await?
}
