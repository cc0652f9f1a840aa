//! The task that bounds this node's disk: it prunes archived spans and destroys expired payload keys. Each node does this for itself.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use assent_kernel::command::WriteOnce;
use assent_kernel::rules::{Rules, version_in_force};
use assent_ledger::ids::{Seq, TreeSize};

use crate::lifecycle::erasure::pause;
use crate::node::Node;
use crate::store::StoreError;
use crate::store::seals::SealRow;

const CHECK_EVERY: Duration = Duration::from_secs(1);
/// Pauses after failures double up to this, because each attempt downloads a span.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(64);
/// Rounds in the time of one window. Each costs a compaction and a snapshot.
const ROUNDS_PER_WINDOW: u32 = 24;
/// Most spans of one round, so that the first pruning of a large ledger frees space early.
const ROUND_SPANS_MAX: usize = 1_024;

const UNPROVEN: &str = "the archive is not proven to be write-once; prove its Object Lock with `assent doctor`, or set history.allow_unproven = true";

/// What health checks report about pruning.
#[derive(Default)]
pub struct HistoryStatus(Mutex<Option<String>>);

impl HistoryStatus {
    /// Why this node does not prune, or does not destroy expired keys, although it should.
    pub fn trouble(&self) -> Option<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn set(&self, new: Option<String>) {
        let mut trouble = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(reason) = new.as_ref().filter(|_| *trouble != new) {
            tracing::warn!(reason, "old data is not being removed from this node");
        }
        *trouble = new;
    }
}

impl Node {
    /// Why old data is not being removed, counting a proof of the lock that `assent doctor` has only just recorded.
    pub(crate) fn history_trouble(&self) -> Option<String> {
        self.history.trouble().filter(|trouble| trouble != UNPROVEN || obstacle(self).is_some())
    }

    /// The state of pruning.
    pub const fn history(&self) -> &HistoryStatus {
        &self.history
    }
}

/// Runs until the node stops.
pub async fn run(node: Arc<Node>) {
    let mut wait = CHECK_EVERY;
    while pause(&node, wait).await {
        // A fenced node's data is evidence, and a node that is held may be running on a stale copy.
        if node.fence().is_up() || !node.gate().is_open() {
            continue;
        }
        let own = node.clone();
        let work = move || {
            let obstacle = own.config().history.keep.and_then(|_| obstacle(&own));
            let worked = expire(&own).and_then(|()| if obstacle.is_none() { prune(&own) } else { Ok(()) });
            (obstacle, worked, own.store().compact_pruned())
        };
        let Ok((obstacle, worked, compacted)) = tokio::task::spawn_blocking(work).await else { return };
        // The last snapshot links the old tables, and is what a new node would receive.
        if matches!(compacted, Ok(true)) && node.raft().trigger().snapshot().await.is_err() {
            return;
        }
        let failure = worked.and(compacted).err().map(|error| error.to_string());
        wait = if failure.is_some() { RETRY_AFTER_MAX.min(2 * wait) } else { CHECK_EVERY };
        node.history().set(failure.or(obstacle.map(str::to_owned)));
    }
}

/// Why this node must not rely on the archive as the only copy.
fn obstacle(node: &Node) -> Option<&'static str> {
    let (view, config) = (node.store().view(), node.config());
    if !Rules::of(view.ledger()?.kernel_version).history_can_be_pruned {
        return Some("pruning needs kernel version 12; upgrade all nodes, then activate it");
    }
    let is_locked = config.anchor.lock.as_ref().is_some_and(|lock| lock.mode.0.is_some());
    let check = view.storage_check().filter(|check| check.storage == node.anchor().location().name());
    let is_proven = is_locked && check.is_some_and(|check| check.write_once == WriteOnce::Proven);
    (!is_proven && !config.history.allow_unproven).then_some(UNPROVEN)
}

/// Migrates the key rows of older kernel versions; false if that is not finished.
fn locate(node: &Node) -> Result<bool, StoreError> {
    while !node.stopping() && Rules::of(version_in_force(node.store().view().as_ref())).history_can_be_pruned {
        if node.store().locate_payloads()? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn expire(node: &Node) -> Result<(), StoreError> {
    // The ledger's time, so that one wrong clock deletes nothing early.
    let (store, now) = (node.store(), || node.store().view().progress().unwrap_or_default().time);
    if store.is_sweep_due(now())? && locate(node)? {
        let mut sweep = store.key_sweep()?;
        while !node.stopping() && sweep.step(now())? {}
    }
    store.purge_swept(now())
}

fn prune(node: &Node) -> Result<(), StoreError> {
    let Some(keep) = node.config().history.keep else { return Ok(()) };
    if prunable(node, keep + keep / ROUNDS_PER_WINDOW, 1)?.is_empty() || !locate(node)? {
        return Ok(());
    }
    let (spans, pruning) = (prunable(node, keep, ROUND_SPANS_MAX)?, node.store().pruning()?);
    spans.iter().take_while(|_| !node.stopping()).try_for_each(|span| pruning.span(span))?;
    tracing::info!(floor = node.store().floor().0, "archived entries were pruned");
    pruning.release()
}

/// Anchored spans from the floor on that are at least this old by the ledger's time. The two newest anchored spans always stay.
fn prunable(node: &Node, age: Duration, limit: usize) -> Result<Vec<SealRow>, StoreError> {
    let view = node.store().view();
    let progress = view.progress().unwrap_or_default();
    let newest = view.seal(progress.anchored)?.map_or(Seq(0), |span| span.start);
    let mut spans = node.store().seals(TreeSize(view.floor()?.0 + 1), limit)?;
    spans.retain(|span| {
        span.size.0 < newest.0 && Duration::from_micros(progress.time.0.saturating_sub(span.time.0)) >= age
    });
    Ok(spans)
}
