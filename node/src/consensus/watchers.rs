//! What a node watches of its own Raft: who the members are, how long the log is, and whether the core still runs.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;

use crate::node::Node;

/// The exit code of a process that cannot go on: it is to be restarted or replaced.
const CANNOT_GO_ON: i32 = 3;

/// Bytes of Raft entries after which a snapshot is due, however few they are.
const SNAPSHOT_BYTES: u64 = 128 << 20;
/// Shortest time between two reads of Raft's metrics.
const METRICS_PAUSE: Duration = Duration::from_millis(20);

/// A start reads the whole Raft log, and openraft bounds it by the number of its entries only.
pub async fn bound_log(node: Arc<Node>) {
    while tokio::time::timeout(Duration::from_secs(1), node.stopped()).await.is_err() {
        if node.store().bytes_since_snapshot() >= SNAPSHOT_BYTES && node.raft().trigger().snapshot().await.is_err() {
            return;
        }
    }
}

/// Tells the network and the clock who the members are, at once and with every change: a corrected address holds for connections that
/// exist, and a new voter's clock counts.
pub async fn follow_members(node: Arc<Node>) {
    let mut metrics = node.raft().server_metrics();
    loop {
        let membership = metrics.borrow_watched().membership_config.clone();
        node.clock().set_voters(membership.voter_ids().collect());
        for (id, member) in membership.nodes().filter(|(id, _)| **id != node.id().0) {
            node.network().locate(*id, member);
        }
        // A follower's metrics change with each message from its leader.
        tokio::time::sleep(METRICS_PAUSE).await;
        tokio::select! {
            changed = metrics.changed() => if changed.is_err() { return },
            () = node.stopped() => return,
        }
    }
}

/// A node whose Raft core has ended acknowledges nothing any more: then the process must end.
///
/// The core says so itself after a storage error. After a panic it says nothing: its end of the metrics is gone.
pub async fn stop_when_raft_stops(node: Arc<Node>) {
    let mut metrics = node.raft().metrics();
    let reason = loop {
        if let Err(fatal) = &metrics.borrow_watched().running_state {
            break fatal.to_string();
        }
        // The metrics change several times with each entry, and each change would wake a thread.
        tokio::time::sleep(METRICS_PAUSE).await;
        tokio::select! {
            changed = metrics.changed() => if changed.is_err() { break "the Raft core panicked; see above".to_owned() },
            () = node.stopped() => return,
        }
    };
    // A runtime that is being torn down ends the core first, and then this task while it waits here.
    tokio::time::sleep(Duration::from_millis(50)).await;
    if !node.stopping() {
        tracing::error!(reason, "raft stopped; exiting so that the process is restarted or replaced");
        std::process::exit(CANNOT_GO_ON);
    }
}

impl Node {
    /// Ends the process because this node lacks a Raft entry that it has acknowledged: its data folder is an old copy.
    ///
    /// It may have voted, too, and forgotten it: with it a leader could be elected that lacks what a quorum has committed.
    pub fn end_without_acknowledged(&self, entry: u64) -> ! {
        tracing::error!(
            entry,
            folder = %self.config().data_dir.display(),
            "this node has acknowledged a Raft entry that it does not have: its data directory is older than its last run, so it must not \
             vote. Remove it from the voters, and add it under a new id with an empty data directory; exiting"
        );
        std::process::exit(CANNOT_GO_ON);
    }
}
