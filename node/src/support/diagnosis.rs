//! A node's diagnosis of itself. `health` makes it, and consensus, sealing and the API read it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::sleep;

use super::pending_writes::PendingWrites;

/// Interval between two diagnoses.
pub(crate) const TICK: Duration = Duration::from_millis(250);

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

/// The name of a further cause: committed entries wait, and none is applied. [`Cause`] is released, and cannot get a variant.
const APPLY_STUCK: &str = "apply_stuck";

/// A node's current diagnosis; clones share it. Reading it never touches the disk.
#[derive(Clone, Default)]
pub struct Sickness {
    /// The details of each cause, by its name.
    causes: Arc<Mutex<BTreeMap<&'static str, String>>>,
    disk_suspect: Arc<AtomicBool>,
    /// The writes that probe the database's directory.
    pub(crate) probe: PendingWrites,
}

impl Sickness {
    fn causes(&self) -> MutexGuard<'_, BTreeMap<&'static str, String>> {
        self.causes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the node is sick for this cause.
    pub fn has(&self, cause: Cause) -> bool {
        self.causes().contains_key(cause.name())
    }

    /// The name of every cause, and whether the node is sick for it.
    pub(crate) fn states(&self) -> impl Iterator<Item = (&'static str, bool)> {
        let names = Cause::ALL.map(Cause::name).into_iter().chain([APPLY_STUCK]);
        names.map(|name| (name, self.causes().contains_key(name)))
    }

    /// The message of a node whose apply is stuck.
    pub(crate) fn apply_stuck(&self) -> Option<String> {
        self.causes().get(APPLY_STUCK).map(|detail| message(APPLY_STUCK, detail))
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

    /// Waits until the disk is suspect or apply is stuck.
    pub(crate) async fn store_suspected(&self) {
        while !self.is_disk_suspect() && self.apply_stuck().is_none() {
            sleep(TICK).await;
        }
    }

    /// Whether a leader should pass this node over. A suspect disk counts, so that disks that hang together cause no handover.
    pub fn is_poor_successor(&self) -> bool {
        self.is_sick() || self.is_disk_suspect()
    }

    /// One message for each cause, with the remedy.
    pub fn messages(&self) -> Vec<String> {
        self.causes().iter().map(|(cause, detail)| message(cause, detail)).collect()
    }

    pub(crate) fn set_disk_suspect(&self, suspect: bool) {
        self.disk_suspect.store(suspect, Ordering::Relaxed);
    }

    pub(crate) fn set_apply_stuck(&self, detail: Option<String>) {
        self.set_named(APPLY_STUCK, detail);
    }

    pub(crate) fn set(&self, cause: Cause, detail: Option<String>) {
        self.set_named(cause.name(), detail);
    }

    fn set_named(&self, cause: &'static str, detail: Option<String>) {
        let before = match &detail {
            Some(detail) => self.causes().insert(cause, detail.clone()),
            None => self.causes().remove(cause),
        };
        match (before, detail) {
            (None, Some(detail)) => tracing::error!(cause, detail, "this node is sick"),
            (Some(_), None) => tracing::info!(cause, "this node has recovered"),
            _ => {}
        }
    }
}

fn message(cause: &str, detail: &str) -> String {
    format!("the node is sick ({cause}): {detail}")
}
