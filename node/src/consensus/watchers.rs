//! What a node watches of its own Raft: who the members are, how long the log is, and whether the core still runs.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use assent_ledger::ids::NodeId;
use openraft::async_runtime::watch::WatchReceiver;

use super::RaftHandle;
use super::network::PeerNetwork;
use crate::store::Store;
use crate::support::clock::LedgerClock;
use crate::support::shutdown::Shutdown;

/// The exit code of a process that cannot go on: it is to be restarted or replaced.
const CANNOT_GO_ON: i32 = 3;

/// Bytes of Raft entries after which a snapshot is due, however few they are.
const SNAPSHOT_BYTES: u64 = 128 << 20;
/// Shortest time between two reads of Raft's metrics.
const METRICS_PAUSE: Duration = Duration::from_millis(20);

/// A start reads the whole Raft log, and openraft bounds it by the number of its entries only.
pub(crate) async fn bound_log(store: Arc<Store>, raft: RaftHandle, shutdown: Shutdown) {
    while shutdown.sleep(Duration::from_secs(1)).await {
        if store.bytes_since_snapshot() >= SNAPSHOT_BYTES && raft.trigger().snapshot().await.is_err() {
            return;
        }
    }
}

/// Tells the network and the clock who the members are, at once and with every change: a corrected address holds for connections that
/// exist, and a new voter's clock counts.
pub(crate) async fn follow_members(
    own: NodeId,
    raft: RaftHandle,
    network: PeerNetwork,
    clock: LedgerClock,
    shutdown: Shutdown,
) {
    let mut metrics = raft.server_metrics();
    loop {
        let membership = metrics.borrow_watched().membership_config.clone();
        clock.set_voters(membership.voter_ids().collect());
        for (id, member) in membership.nodes().filter(|(id, _)| **id != own.0) {
            network.locate(*id, member);
        }
        // A follower's metrics change with each message from its leader.
        tokio::time::sleep(METRICS_PAUSE).await;
        tokio::select! {
            changed = metrics.changed() => if changed.is_err() { return },
            () = shutdown.requested() => return,
        }
    }
}

/// A node whose Raft core has ended acknowledges nothing any more: then the process must end.
///
/// The core says so itself after a storage error. After a panic it says nothing: its end of the metrics is gone.
pub(crate) async fn stop_when_raft_stops(raft: RaftHandle, shutdown: Shutdown) {
    let mut metrics = raft.metrics();
    let reason = loop {
        if let Err(fatal) = &metrics.borrow_watched().running_state {
            break fatal.to_string();
        }
        // The metrics change several times with each entry, and each change would wake a thread.
        tokio::time::sleep(METRICS_PAUSE).await;
        tokio::select! {
            changed = metrics.changed() => if changed.is_err() { break "the Raft core panicked; see above".to_owned() },
            () = shutdown.requested() => return,
        }
    };
    // A runtime that is being torn down ends the core first, and then this task while it waits here.
    tokio::time::sleep(Duration::from_millis(50)).await;
    if !shutdown.is_requested() {
        tracing::error!(reason, "raft stopped; exiting so that the process is restarted or replaced");
        std::process::exit(CANNOT_GO_ON);
    }
}

/// Ends the process because this node lacks a Raft entry that it has acknowledged: its data folder is an old copy.
///
/// It may have voted, too, and forgotten it: with it a leader could be elected that lacks what a quorum has committed.
pub(crate) fn end_without_acknowledged(data_dir: &Path, entry: u64) -> ! {
    tracing::error!(
        entry,
        folder = %data_dir.display(),
        "this node has acknowledged a Raft entry that it does not have: its data directory is older than its last run, so it must not \
         vote. Remove it from the voters, and add it under a new id with an empty data directory; exiting"
    );
    std::process::exit(CANNOT_GO_ON);
}
