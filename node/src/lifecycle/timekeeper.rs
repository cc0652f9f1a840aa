//! The task that compares this node's clock with the ledger and the bucket, and keeps the confirmed time across restarts.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use assent_ledger::ids::Time;
use assent_storage::StorageError;

use crate::config::Config;
use crate::store::Store;
use crate::store::anchor::{AnchorError, AnchorTarget};
use crate::support::clock::{Clock, LedgerClock};
use crate::support::clock_guard::{GRACE, Guard, MINUTE};
use crate::support::files;
use crate::support::shutdown::Shutdown;

const FILE: &str = "node/confirmed-time";
const OBSERVE_EVERY: Duration = Duration::from_millis(500);
const ASK_EVERY: Duration = Duration::from_secs(5);
/// The change of the confirmed time that is worth saving. A node that is catching up thus saves often, and short runs add up.
const UNSAVED_MAX: u64 = 5 * MINUTE;

/// The handles of the task.
pub(crate) struct Timekeeper {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub clock: LedgerClock,
    pub anchor: AnchorTarget,
    pub shutdown: Shutdown,
}

/// The clock of a starting node. Without the file, the node trusts its clock; that is also how an operator confirms it.
pub(crate) fn load(own: Arc<dyn Clock>, data_dir: &Path, store: &Store) -> LedgerClock {
    let (clock, recorded) = (LedgerClock::new(own), recorded(store));
    clock.observe(recorded);
    if data_dir.join(FILE).exists() {
        let saved = read(data_dir).unwrap_or(recorded.0);
        clock.update(|guard| guard.confirmed = saved);
    } else {
        save(&clock, data_dir);
    }
    clock
}

/// Runs until the node stops.
pub(crate) async fn run(task: Timekeeper) {
    task.shutdown.cancels(futures::future::join(observe(&task), ask_bucket(&task))).await;
}

fn recorded(store: &Store) -> Time {
    store.view().progress().unwrap_or_default().time
}

async fn observe(task: &Timekeeper) {
    let confirmed = || task.clock.guard().map_or(0, |guard| guard.confirmed);
    let mut saved = read(&task.config.data_dir).unwrap_or_default();
    while task.shutdown.sleep(OBSERVE_EVERY).await {
        task.clock.observe(recorded(&task.store));
        if confirmed().abs_diff(saved) > UNSAVED_MAX {
            saved = confirmed();
            save(&task.clock, &task.config.data_dir);
        }
    }
}

async fn ask_bucket(task: &Timekeeper) {
    let is_in_doubt = |guard: Guard| guard.stepped.is_some() || guard.steady.abs_diff(guard.confirmed) > GRACE;
    while task.shutdown.sleep(ASK_EVERY).await {
        if !task.clock.guard().is_some_and(is_in_doubt) {
            continue;
        }
        let before = task.clock.own().now();
        // Reading a bucket's policy compares its clock with ours. A directory has neither.
        match task.anchor.policy().await {
            Ok(Some(_)) => {
                // The clock may have stepped during the request.
                let time = before.min(task.clock.own().now());
                task.clock.update(|guard| guard.confirm(time.0));
            }
            Err(AnchorError::Store(StorageError::Clock { .. })) => task.clock.update(Guard::contradict),
            _ => {}
        }
    }
}

fn read(data_dir: &Path) -> Option<u64> {
    std::fs::read_to_string(data_dir.join(FILE)).ok()?.trim().parse().ok()
}

/// A crash or a failure leaves an earlier time, which only delays destruction.
fn save(clock: &LedgerClock, data_dir: &Path) {
    let Some(guard) = clock.guard() else { return };
    if let Err(error) = files::write_durably(&data_dir.join(FILE), guard.confirmed.to_string().as_bytes(), 0o600) {
        tracing::warn!(%error, "the confirmed time was not saved");
    }
}
