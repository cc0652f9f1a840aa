//! A sick node: its disk hangs, its data is corrupt, its apply is stuck, or the other nodes cannot dial it. It reports the cause, becomes
//! unready and hands over.
//!
//! A sick node still votes and stands for election, because it may have the only current log. A sick leader without a sound successor
//! keeps leading, and sickness is then only a warning on every node: otherwise a fault that all nodes share would stop what still works.
//! A stuck apply is the exception, because such a node can serve no call.

mod apply;
pub(crate) mod disk;
pub(crate) mod disk_space;
pub(crate) mod reach;

use std::sync::Arc;
use std::time::Duration;

use assent_platform::backoff::Backoff;
use tokio::time::{Instant, sleep};

use crate::config::Config;
use crate::consensus::leadership::Leadership;
use crate::consensus::log_store::RaftLogStore;
use crate::consensus::network::PeerNetwork;
use crate::seal::cosigner::Cosigner;
use crate::store::Store;
use crate::store::disk_space::Room;
use crate::support::diagnosis::{Cause, Sickness, TICK};
use crate::support::runtime::run_blocking;
use apply::ApplyWatch;
use disk::{DiskState, DiskWatch};

/// Least time between two handovers. It doubles with each one, so that a fault that follows the leadership cannot keep it moving.
const BACKOFF_MIN: Duration = Duration::from_secs(5);
/// Longest time between two handovers; twice this time without one resets the backoff.
const BACKOFF_MAX: Duration = Duration::from_secs(160);

/// What the diagnosis examines.
pub(crate) struct Diagnostics {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub raft_log: RaftLogStore,
    pub network: PeerNetwork,
    pub leadership: Arc<Leadership>,
    pub room: Arc<Room>,
    pub sickness: Sickness,
    pub cosigner: Arc<Cosigner>,
}

/// Keeps the diagnosis up to date.
pub(crate) async fn diagnose(task: Diagnostics) {
    let (sickness, mut disk, mut apply) = (&task.sickness, DiskWatch::default(), ApplyWatch::default());
    loop {
        sleep(TICK).await;
        // On a full disk the Raft log waits for space, which has its own alert.
        let log = task.raft_log.pending().oldest().filter(|_| task.room.is_enough_to_follow());
        let DiskState { suspect, stalled } =
            disk.tick([log, task.cosigner.pending().oldest(), sickness.probe.oldest()]);
        sickness.set_disk_suspect(suspect);
        let stalled = stalled.map(|what| {
            let directory = task.config.data_dir.display();
            format!("a write to {what} in {directory} is stalled; check the disk or its volume, or replace the node")
        });
        sickness.set(Cause::DiskStalled, stalled);
        diagnose_data(&task.store, sickness);
        diagnose_apply(&task, &mut apply);
        if let Some(unreachable) = task.leadership.is_unreachable() {
            let detail = unreachable.then(|| {
                let address =
                    task.leadership.members().remove(&task.leadership.id().0).unwrap_or_default().client_address;
                format!("other nodes cannot dial it at {address}; check the firewall, DNS and advertise.client")
            });
            sickness.set(Cause::Unreachable, detail);
        }
        task.network.reach().set_lacks_successor(task.leadership.is_leader() && task.leadership.lacks_sound_leader());
    }
}

fn diagnose_apply(task: &Diagnostics, watch: &mut ApplyWatch) {
    let committed = task.leadership.raft_metrics().local_committed.map_or(0, |id| id.index);
    // openraft's own position is ahead of what is written.
    let applied = task.store.progress().borrow().applied_index;
    // An outdated program and a full disk have their own reports.
    let is_excused = task.store.is_apply_paused() || task.store.outdated().is_up() || !task.room.is_enough_to_follow();
    task.sickness.set_apply_stuck(watch.tick(committed, applied, is_excused).then(|| {
        let directory = task.config.data_dir.join("db");
        format!(
            "committed entries after Raft index {applied} are not being applied; check the disk and RocksDB's LOG file in {}, \
             or restart the node",
            directory.display()
        )
    }));
}

/// Reports damage that the database has found.
pub(crate) fn diagnose_data(store: &Store, sickness: &Sickness) {
    let detail = store.view().db.damage().map(|damage| {
        format!("its database is corrupt ({damage}); check the disk, and replace the node with an empty data directory")
    });
    sickness.set(Cause::DataCorrupt, detail);
}

/// A snapshot's tables are hard links to the database's. This task is separate from the diagnosis because it writes to the disk.
pub(crate) async fn record_snapshot_damage(store: Arc<Store>) {
    loop {
        sleep(TICK).await;
        if let Some(damage) = store.snapshots().take_damage() {
            run_blocking(|| store.view().db.mark_damaged(&damage));
        }
    }
}

/// Transfers leadership while this node is sick and another can lead.
pub(crate) async fn transfer_when_sick(leadership: Arc<Leadership>) {
    let (mut last, mut pause) = (None::<Instant>, Duration::ZERO);
    let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX);
    loop {
        sleep(TICK).await;
        let since = last.map_or(Duration::MAX, |at| at.elapsed());
        let should_go =
            leadership.is_sick_and_held() || (leadership.sickness().is_sick() && leadership.has_sound_successor());
        if since >= pause && should_go && leadership.leads_a_quorum() {
            if since > 2 * BACKOFF_MAX {
                backoff.reset();
            }
            pause = backoff.pause();
            last = Some(Instant::now());
            tracing::warn!("this node is sick and is transferring leadership");
            leadership.hand_over().await;
        }
    }
}
