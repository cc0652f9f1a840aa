//! The task that bounds this node's disk: it prunes archived spans, destroys expired payload keys and migrates older ones. Each node does this for itself.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use assent_kernel::command::{CommandBody, WriteOnce};
use assent_kernel::rules::{Rules, version_in_force};
use assent_ledger::ids::{Seq, Time, TreeSize};
use assent_ledger::seal::SealReason;
use assent_platform::backoff::Backoff;

use crate::config::Config;
use crate::consensus::RaftHandle;
use crate::consensus::leadership::Leadership;
use crate::consensus::proposer::Proposer;
use crate::consensus::write_gate::WriteGate;
use crate::store::Store;
use crate::store::StoreError;
use crate::store::anchor::AnchorTarget;
use crate::store::disk_space::Room;
use crate::store::fence::Fence;
use crate::store::seals::SealRow;
use crate::support::clock::LedgerClock;
use crate::support::shutdown::Shutdown;

const CHECK_EVERY: Duration = Duration::from_secs(1);
/// Pauses after failures grow, because each attempt downloads a span.
const RETRY_AFTER: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(64));
/// Rounds in the time of one window. Each costs a compaction and a snapshot.
const ROUNDS_PER_WINDOW: u32 = 24;
/// Most spans of one round, so that the first pruning of a large ledger frees space early.
const ROUND_SPANS_MAX: usize = 1_024;
/// Steps of the key migration between two checks. This limits it to some 30,000 keys a second.
const MIGRATION_STEPS: usize = 64;

const UNPROVEN: &str = "the archive is not proven to be write-once; prove its Object Lock with `assent doctor`, or set history.allow_unproven = true";
const FENCED: &str = "this node is fenced, and keeps its data as evidence";
const HELD: &str = "this node may be running on a stale copy, and accepts no entries";
const NO_TIME: &str = "disks are too full to record a seal, so ledger time stands still; free up disk space";

/// What health checks report about pruning; clones share it.
#[derive(Clone, Default)]
pub struct HistoryStatus(Arc<Mutex<Option<String>>>);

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

/// The handles of the task.
pub(crate) struct Pruner {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub raft: RaftHandle,
    pub leadership: Arc<Leadership>,
    pub proposer: Proposer,
    pub clock: LedgerClock,
    pub room: Arc<Room>,
    pub gate: WriteGate,
    pub fence: Arc<Fence>,
    pub anchor: AnchorTarget,
    pub history: HistoryStatus,
    pub shutdown: Shutdown,
}

/// Why old data is not being removed, unless the cause has ended since the last round, as when `assent doctor` has just proven the lock.
pub(crate) fn trouble(task: &Pruner) -> Option<String> {
    task.history.trouble().filter(|trouble| match trouble.as_str() {
        UNPROVEN => obstacle(task).is_some(),
        HELD => !task.gate.is_open(),
        _ => true,
    })
}

/// Runs until the node stops.
pub(crate) async fn run(task: Arc<Pruner>) {
    let (mut wait, mut backoff) = (CHECK_EVERY, RETRY_AFTER);
    while task.shutdown.sleep(wait).await {
        // A fenced node's data is evidence, and a node that is held may be running on a stale copy.
        if task.fence.is_up() || !task.gate.is_open() {
            let cause = if task.fence.is_up() { Some(FENCED) } else { task.gate.held().map(|_| HELD) };
            task.history.set(task.config.history.keep.and(cause).map(str::to_owned));
            continue;
        }
        let own = task.clone();
        let work = move || {
            let obstacle = own.config.history.keep.and_then(|_| obstacle(&own));
            let worked = expire(&own).and_then(|()| if obstacle.is_none() { prune(&own) } else { Ok(false) });
            (obstacle, worked, own.store.compact_pruned().and_then(|compacted| Ok(migrate(&own)? || compacted)))
        };
        let Ok((obstacle, worked, compacted)) = tokio::task::spawn_blocking(work).await else { return };
        // The last snapshot links the old tables, and is what a new node would receive.
        if matches!(compacted, Ok(true)) && task.raft.trigger().snapshot().await.is_err() {
            return;
        }
        let is_stuck = matches!(worked, Ok(true))
            && tokio::select! {
                advances = advance_time(&task) => !advances,
                () = task.shutdown.requested() => return,
            };
        let failure = worked.and(compacted).err().map(|error| error.to_string());
        wait = if failure.is_some() {
            backoff.pause()
        } else {
            backoff.reset();
            CHECK_EVERY
        };
        task.history.set(failure.or(obstacle.or(is_stuck.then_some(NO_TIME)).map(str::to_owned)));
    }
}

/// Why this node must not rely on the archive as the only copy.
fn obstacle(task: &Pruner) -> Option<&'static str> {
    let (view, config) = (task.store.view(), &task.config);
    if !Rules::of(view.ledger()?.kernel_version).history_can_be_pruned {
        return Some("pruning needs kernel version 12; upgrade all nodes, then activate it");
    }
    let is_locked = config.anchor.lock.as_ref().is_some_and(|lock| lock.mode.0.is_some());
    let check = view.storage_check().filter(|check| check.storage == task.anchor.location().name());
    let is_proven = is_locked && check.is_some_and(|check| check.write_once == WriteOnce::Proven);
    (!is_proven && !config.history.allow_unproven).then_some(UNPROVEN)
}

/// Migrates the key rows of older kernel versions; false if that is not finished.
fn locate(task: &Pruner) -> Result<bool, StoreError> {
    while !task.shutdown.is_requested() && Rules::of(version_in_force(task.store.view().as_ref())).history_can_be_pruned
    {
        if task.store.locate_payloads()? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Moves some keys from before kernel version 13, unless the disk is short of space. Returns whether that ended the migration.
fn migrate(task: &Pruner) -> Result<bool, StoreError> {
    let steps = if task.store.is_migrating_keys()? { MIGRATION_STEPS } else { 0 };
    for _ in (0..steps).take_while(|_| task.room.is_enough() && !task.shutdown.is_requested()) {
        if task.store.migrate_keys()? {
            tracing::info!("the payload keys were migrated");
            return Ok(true);
        }
    }
    Ok(false)
}

fn expire(task: &Pruner) -> Result<(), StoreError> {
    // The ledger's time, so that one wrong clock deletes nothing early.
    let (store, now) = (&task.store, || task.store.view().progress().unwrap_or_default().time);
    if store.is_sweep_due(now())? && locate(task)? {
        let mut sweep = store.key_sweep()?;
        while !task.shutdown.is_requested() && sweep.step(now())? {}
    }
    store.purge_swept(now())
}

/// Prunes what is due. Returns whether a full disk is waiting for ledger time: a span is due by the clock, but not by the last entry.
fn prune(task: &Pruner) -> Result<bool, StoreError> {
    let Some(keep) = task.config.history.keep else { return Ok(false) };
    let (confirmed, due) = (task.proposer.confirmed(), keep + keep / ROUNDS_PER_WINDOW);
    let recorded = task.store.view().progress().unwrap_or_default().time;
    // Entries may have been stamped while all clocks were ahead.
    let recorded = if task.clock.guard().is_some() { recorded.min(confirmed) } else { recorded };
    if prunable(task, recorded, due, 1)?.is_empty() {
        return Ok(!task.room.is_enough() && !prunable(task, confirmed, due, 1)?.is_empty());
    }
    if !locate(task)? {
        return Ok(false);
    }
    let (spans, pruning) = (prunable(task, recorded, keep, ROUND_SPANS_MAX)?, task.store.pruning()?);
    spans.iter().take_while(|_| !task.shutdown.is_requested()).try_for_each(|span| pruning.span(span))?;
    tracing::info!(floor = task.store.floor().0, "archived entries were pruned");
    pruning.release().map(|()| false)
}

/// On the leader, advances ledger time with a seal, which carries the median of the voters' clocks. Returns false if disks prevent that.
///
/// A crash leaves a seal that is committed or not; the sealer cosigns it like any other.
async fn advance_time(task: &Pruner) -> bool {
    let view = task.store.view();
    let (Some(ledger), Some(progress)) = (view.ledger(), view.progress()) else { return true };
    // A seal that too few nodes can cosign would stop sealing.
    if !task.leadership.may_write() || task.leadership.signers() < ledger.quorum as usize {
        return task.room.has_reserve();
    }
    let reason = if progress.span_entries == 0 { SealReason::Idle } else { SealReason::Time };
    let seal = task.proposer.submit(CommandBody::Seal { reason, expected_start: TreeSize(progress.span_start.0) });
    // Followers without space never acknowledge it. Waiting for this seal keeps further ones from filling the queue.
    let mut seal = std::pin::pin!(seal);
    let result = match tokio::time::timeout(task.config.limits.request_timeout(), &mut seal).await {
        Ok(result) => result,
        Err(_) => {
            task.history.set(Some(NO_TIME.to_owned()));
            seal.await
        }
    };
    result.is_ok() || task.room.has_reserve()
}

/// Anchored spans from the floor on that are at least this old at `now`. The two newest anchored spans always stay.
fn prunable(task: &Pruner, now: Time, age: Duration, limit: usize) -> Result<Vec<SealRow>, StoreError> {
    let view = task.store.view();
    let progress = view.progress().unwrap_or_default();
    let newest = view.seal(progress.anchored)?.map_or(Seq(0), |span| span.start);
    let mut spans = task.store.seals(TreeSize(view.floor()?.0 + 1), limit)?;
    spans.retain(|span| span.size.0 < newest.0 && Duration::from_micros(now.0.saturating_sub(span.time.0)) >= age);
    Ok(spans)
}
