//! A sick node: its disk hangs, its data is corrupt, or the other nodes cannot dial it. It reports the cause, becomes unready and hands over.
//!
//! A sick node still votes and stands for election, because it may have the only current log. A sick leader without a sound successor
//! keeps leading, and sickness is then only a warning on every node: otherwise a fault that all nodes share would stop what still works.

pub mod disk;
pub mod reach;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::node::Node;
use crate::support::runtime::run_blocking;
use disk::{DiskState, DiskWatch, PendingWrites};

/// Interval between two diagnoses.
const TICK: Duration = Duration::from_millis(250);
/// Least time between two handovers. It doubles with each one, so that a fault that follows the leadership cannot keep it moving.
const BACKOFF_MIN: Duration = Duration::from_secs(5);
/// Longest time between two handovers; twice this time without one resets the backoff.
const BACKOFF_MAX: Duration = Duration::from_secs(160);

/// The cause of a sickness.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// A write to the data directory does not finish.
    DiskStalled,
    /// A table has a bad checksum.
    DataCorrupt,
    /// The other nodes cannot dial this node's client address.
    Unreachable,
}

impl Cause {
    /// Every cause.
    pub const ALL: [Cause; 3] = [Cause::DiskStalled, Cause::DataCorrupt, Cause::Unreachable];

    /// The label in metrics, which health and the log use too.
    pub const fn name(self) -> &'static str {
        match self {
            Cause::DiskStalled => "disk_stalled",
            Cause::DataCorrupt => "data_corrupt",
            Cause::Unreachable => "unreachable",
        }
    }
}

/// A node's current diagnosis. Reading it never touches the disk.
#[derive(Default)]
pub struct Sickness {
    causes: Mutex<BTreeMap<Cause, String>>,
    disk_suspect: AtomicBool,
    probe: PendingWrites,
}

impl Sickness {
    fn causes(&self) -> MutexGuard<'_, BTreeMap<Cause, String>> {
        self.causes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the node is sick for this cause.
    pub fn has(&self, cause: Cause) -> bool {
        self.causes().contains_key(&cause)
    }

    /// Whether the node is sick for any cause.
    pub fn is_sick(&self) -> bool {
        !self.causes().is_empty()
    }

    /// Whether a write has been pending for seconds, which is true before the disk counts as stalled.
    pub fn is_disk_suspect(&self) -> bool {
        self.disk_suspect.load(Ordering::Relaxed)
    }

    /// Waits until the disk is suspect.
    pub async fn disk_suspected(&self) {
        while !self.is_disk_suspect() {
            sleep(TICK).await;
        }
    }

    /// Whether a leader should pass this node over. A suspect disk counts, so that disks that hang together cause no handover.
    pub fn is_poor_successor(&self) -> bool {
        self.is_sick() || self.is_disk_suspect()
    }

    /// One message for each cause, with the remedy.
    pub fn messages(&self) -> Vec<String> {
        self.causes().iter().map(|(cause, detail)| format!("the node is sick ({}): {detail}", cause.name())).collect()
    }

    fn set(&self, cause: Cause, detail: Option<String>) {
        let before = match &detail {
            Some(detail) => self.causes().insert(cause, detail.clone()),
            None => self.causes().remove(&cause),
        };
        match (before, detail) {
            (None, Some(detail)) => tracing::error!(cause = cause.name(), detail, "this node is sick"),
            (Some(_), None) => tracing::info!(cause = cause.name(), "this node has recovered"),
            _ => {}
        }
    }
}

impl Node {
    /// Whether the leader, this node or another, is sick and has no sound successor.
    pub fn lacks_sound_leader(&self) -> bool {
        if self.is_leader() {
            return self.sickness().is_sick() && self.leads_a_quorum() && !self.has_sound_successor();
        }
        self.network().reach().leader_lacks_successor(self.config().raft.lately())
    }

    /// Whether this node is sick and takes no entries, as when corruption keeps it from comparing the ledger with the anchors.
    pub(crate) fn is_sick_and_held(&self) -> bool {
        self.sickness().is_sick() && self.gate().held().is_some()
    }

    /// Whether another voter is sound and could win an election.
    fn has_sound_successor(&self) -> bool {
        let (peers, reach, voters) = (self.network().peers(), self.network().reach(), self.voters());
        let answers = |id: &u64| *id != self.id().0 && peers.answered_within(*id, self.config().raft.lately());
        let answering: Vec<u64> = voters.keys().copied().filter(answers).collect();
        // A successor cannot count on this node's vote when this node cannot store it or cannot be asked for it.
        let votes = !self.sickness().has(Cause::DiskStalled) && !self.sickness().has(Cause::Unreachable);
        answering.len() + usize::from(votes) > voters.len() / 2
            && answering.iter().any(|id| !peers.declines(*id) && !peers.is_sick(*id) && reach.can_dial(*id))
    }
}

/// Starts the tasks that diagnose a node and make it step aside; they end when the node stops.
pub fn watch(node: &Arc<Node>) {
    // Before the node serves: a corrupt node must not be ready for a moment after each restart.
    diagnose_data(node);
    until_stopped(node, disk::probe(node.clone()));
    until_stopped(node, reach::probe(node.clone()));
    until_stopped(node, diagnose(node.clone()));
    until_stopped(node, step_aside(node.clone()));
    until_stopped(node, record_snapshot_damage(node.clone()));
}

fn until_stopped(node: &Arc<Node>, task: impl Future<Output = ()> + Send + 'static) {
    let node = node.clone();
    tokio::spawn(async move {
        tokio::select! {
            () = task => {}
            () = node.stopped() => {}
        }
    });
}

async fn diagnose(node: Arc<Node>) {
    let (sickness, mut disk) = (node.sickness(), DiskWatch::default());
    loop {
        sleep(TICK).await;
        // On a full disk the Raft log waits for space, which has its own alert.
        let log = node.raft_log().pending().oldest().filter(|_| node.room().is_enough_to_follow());
        let DiskState { suspect, stalled } =
            disk.tick([log, node.cosigner().pending().oldest(), sickness.probe.oldest()]);
        sickness.disk_suspect.store(suspect, Ordering::Relaxed);
        let stalled = stalled.map(|what| {
            let directory = node.config().data_dir.display();
            format!("a write to {what} in {directory} is stalled; check the disk or its volume, or replace the node")
        });
        sickness.set(Cause::DiskStalled, stalled);
        diagnose_data(&node);
        if let Some(unreachable) = reach::verdict(&node) {
            let detail = unreachable.then(|| {
                let address = node.members().remove(&node.id().0).unwrap_or_default().client_address;
                format!("other nodes cannot dial it at {address}; check the firewall, DNS and advertise.client")
            });
            sickness.set(Cause::Unreachable, detail);
        }
        node.network().reach().set_lacks_successor(node.is_leader() && node.lacks_sound_leader());
    }
}

fn diagnose_data(node: &Node) {
    let detail = node.store().view().db.damage().map(|damage| {
        format!("its database is corrupt ({damage}); check the disk, and replace the node with an empty data directory")
    });
    node.sickness().set(Cause::DataCorrupt, detail);
}

/// A snapshot's tables are hard links to the database's. This task is separate from the diagnosis because it writes to the disk.
async fn record_snapshot_damage(node: Arc<Node>) {
    loop {
        sleep(TICK).await;
        if let Some(damage) = node.store().snapshots().take_damage() {
            run_blocking(|| node.store().view().db.mark_damaged(&damage));
        }
    }
}

async fn step_aside(node: Arc<Node>) {
    let (mut last, mut backoff) = (None::<Instant>, Duration::ZERO);
    loop {
        sleep(TICK).await;
        let since = last.map_or(Duration::MAX, |at| at.elapsed());
        let should_go = node.is_sick_and_held() || (node.sickness().is_sick() && node.has_sound_successor());
        if since >= backoff && should_go && node.leads_a_quorum() {
            backoff = if since > 2 * BACKOFF_MAX { BACKOFF_MIN } else { BACKOFF_MAX.min(2 * backoff) };
            last = Some(Instant::now());
            tracing::warn!("this node is sick and is transferring leadership");
            node.hand_over().await;
        }
    }
}
