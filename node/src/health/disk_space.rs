//! Watching the free space on a node's disk, and sampling its usage for the forecast.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::consensus::leadership::Leadership;
use crate::store::disk_space::{Room, SAMPLE_EVERY};
use crate::support::shutdown::Shutdown;

/// How often the disk is looked at: what can be written in between is far less than any reserve.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// How often a leader without room looks for another one.
const HAND_OVER_EVERY: Duration = Duration::from_secs(30);

/// Watches a node's disk until the node stops. A leader whose disk is full leaves leading to one that may have room.
pub(crate) async fn watch(room: Arc<Room>, leadership: Arc<Leadership>, shutdown: Shutdown) {
    let peers = Arc::downgrade(&leadership);
    room.watch_quorum(move || peers.upgrade().is_some_and(|leadership| leadership.quorum_lacks_space()));
    let mut handed_over: Option<Instant> = None;
    loop {
        if !shutdown.sleep(LOOK_EVERY).await {
            return;
        }
        // On a disk that hangs this call may hang too, and health must still answer.
        let disk = room.clone();
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || disk.look()).await {
            tracing::warn!(%error, "cannot determine the free disk space");
        }
        let again = handed_over.is_none_or(|at| at.elapsed() >= HAND_OVER_EVERY);
        if !room.is_enough() && leadership.is_leader() && again {
            handed_over = Some(Instant::now());
            leadership.hand_over().await;
        }
    }
}

/// Samples the disk's usage until the node stops.
pub(crate) async fn sample_usage(room: Arc<Room>, shutdown: Shutdown) {
    while shutdown.sleep(SAMPLE_EVERY).await {
        let room = room.clone();
        let _ = tokio::task::spawn_blocking(move || room.sample()).await;
    }
}
