//! One purge: it replaces every file of this node that may hold erased data, and checks that the old ones are gone.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use openraft::async_runtime::watch::WatchReceiver;

use super::CHECK_EVERY;
use crate::config::Config;
use crate::consensus::RaftHandle;
use crate::consensus::log_store::RaftLogStore;
use crate::store::Store;
use crate::support::shutdown::Shutdown;

/// Pauses between the checks. The first lets followers and the backup fetch the entries that are about to be purged.
const PAUSES_SECONDS: [u64; 8] = [2, 1, 1, 2, 4, 8, 16, 30];
/// From this check on the whole log is purged: an old segment may hold uncommitted entries with higher indexes, which were truncated.
const WHOLE_LOG_FROM: usize = 4;
/// The report of a purge for which only the log remains.
const OLD_LOG: &str = "old Raft log entries are not committed yet, or are still being sent to another node";

/// The handles with which a node replaces its files.
pub(crate) struct Purger {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub raft: RaftHandle,
    pub raft_log: RaftLogStore,
    pub shutdown: Shutdown,
}

/// Purges what was erased up to a Raft index. A crash at any point leaves a sound node, and the next start begins again.
pub(super) async fn purge(
    task: &Purger,
    generation: String,
    erased_at: u64,
    keep_log_until: Instant,
) -> io::Result<()> {
    replace_files_after(task, keep_log_until).await?;
    let store = task.store.clone();
    tokio::task::spawn_blocking(move || store.set_purged(&generation, erased_at)).await?
}

/// Replaces the Raft log's segments, the tables of keys and records, and the snapshots; returns once the old files are gone.
pub(crate) async fn replace_files(task: &Purger) -> io::Result<()> {
    replace_files_after(task, Instant::now()).await
}

/// The same, but until `keep_log_until` it keeps the entries that `raft.keep_entries` retains for a lagging member.
async fn replace_files_after(task: &Purger, keep_log_until: Instant) -> io::Result<()> {
    // The log holds each command with its text and with the seed of its keys.
    let (segment, log_end) = task.raft_log.begin_segment().await?;
    let store = task.store.clone();
    let old_tables = tokio::task::spawn_blocking(move || store.rewrite_erased()).await?.map_err(io::Error::other)?;
    let keeps_log = || Instant::now() < keep_log_until && may_be_needed(task, log_end);
    if keeps_log() {
        // The current snapshot keeps the old tables on disk.
        task.raft.trigger().snapshot().await.map_err(io::Error::other)?;
        while keeps_log() && task.shutdown.sleep(CHECK_EVERY).await {}
    }
    let mut left = "";
    for (check, seconds) in PAUSES_SECONDS.into_iter().enumerate() {
        // Raft purges its log only behind a snapshot that it asked for.
        task.raft.trigger().snapshot().await.map_err(io::Error::other)?;
        if !task.shutdown.sleep(Duration::from_secs(seconds)).await {
            break;
        }
        let is_whole = check >= WHOLE_LOG_FROM && left == OLD_LOG;
        let through = if is_whole { task.store.progress().borrow().applied_index } else { log_end };
        task.raft.trigger().purge_log(through).await.map_err(io::Error::other)?;
        match remaining(task, segment, old_tables.clone()).await? {
            Some(what) => left = what,
            None => return Ok(()),
        }
    }
    Err(io::Error::other(left))
}

/// Whether `raft.keep_entries` retains an entry that a member may lack. A follower cannot tell what the others have, and may become the leader.
fn may_be_needed(task: &Purger, index: u64) -> bool {
    let applied = task.store.progress().borrow().applied_index;
    let metrics = task.raft.metrics().borrow_watched().clone();
    let all_have_it = metrics
        .replication
        .is_some_and(|members| members.values().all(|matched| matched.is_some_and(|matched| matched.index >= index)));
    !all_have_it && applied.saturating_sub(index) < task.config.raft.keep_entries
}

/// The first kind of file that still holds erased data.
async fn remaining(task: &Purger, segment: u64, old_tables: Vec<PathBuf>) -> io::Result<Option<&'static str>> {
    let (store, has_old_log) = (task.store.clone(), task.raft_log.first_segment() < segment);
    let check = move || {
        let kinds = [
            (store.snapshots().remove_stale().map_err(io::Error::other)?, "an old snapshot is still being transferred"),
            (store.remove_replaced(), "a replaced database is still being read"),
            (old_tables.iter().all(|table| !table.exists()), "old tables are still being read"),
            (!has_old_log, OLD_LOG),
        ];
        Ok(kinds.into_iter().find(|(is_gone, _)| !is_gone).map(|(_, what)| what))
    };
    tokio::task::spawn_blocking(check).await?
}
