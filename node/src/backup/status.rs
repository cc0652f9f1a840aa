//! The backup's lag and problems, for the sealer and for operators. All of it is in memory, so it is available while the directory hangs.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::Instant;

use super::limits::{HANGS_AFTER, LATE_AFTER, LOG_AGAIN_AFTER, SAMPLES_MAX, SEAL_WAIT};
use super::pending::Pending;
use crate::seal::BackupBarrier;

/// An activity that can fail independently of the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Task {
    /// Shipping the log.
    Ship,
    /// Writing a copy.
    Copy,
    /// Checking the directory and deleting from it.
    Check,
    /// Reading the leader's position, on a follower.
    Follow,
}

/// The position of log shipping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Position {
    /// The term in which this node ships.
    pub term: u64,
    /// The lineage that it ships to.
    pub lineage: u32,
    /// Index of the last shipped Raft entry.
    pub index: u64,
}

#[derive(Debug, Default)]
struct State {
    is_leader: bool,
    /// `None` while this node does not write the backup.
    position: Option<Position>,
    /// The last Raft entry known to be shipped, by any leader.
    reached: u64,
    /// Bytes of log that this process has shipped.
    shipped_bytes: u64,
    /// Samples of the applied index beyond `reached`, each with the time since which its entries have waited.
    waiting: VecDeque<(u64, Instant)>,
    /// The entry up to which the backup cannot be restored, and since when. Only a new copy helps.
    gap: Option<(u64, Instant)>,
    errors: BTreeMap<Task, String>,
    /// The loss or damage that the last check found.
    defect: Option<String>,
    /// The operation that hangs.
    hanging: Option<String>,
    /// When problems were last logged, and how many.
    logged: Option<(Instant, usize)>,
}

impl State {
    fn behind(&self) -> Duration {
        let oldest = self.waiting.front().into_iter().chain(&self.gap).map(|(_, since)| *since).min();
        oldest.filter(|_| self.is_leader).map_or(Duration::ZERO, |since| since.elapsed())
    }

    fn reach(&mut self, index: u64) {
        self.reached = index;
        self.waiting.retain(|(sampled, _)| *sampled > index);
    }

    fn sample(&mut self, applied: u64) {
        if applied <= self.waiting.back().map_or(self.reached, |(sampled, _)| *sampled) {
            return;
        }
        if self.waiting.len() >= SAMPLES_MAX {
            // Merged samples keep the earlier time, so that the lag is never understated.
            let pairs = self.waiting.make_contiguous().chunks(2);
            self.waiting = pairs.filter_map(|pair| Some((pair.last()?.0, pair.first()?.1))).collect();
        }
        self.waiting.push_back((applied, Instant::now()));
    }

    fn problems(&self) -> Vec<String> {
        let hanging = self.hanging.iter().map(|what| format!("the backup is stalled: {what}"));
        let errors = self.errors.iter().map(|(task, why)| match task {
            Task::Ship => format!("the backup cannot be written: {why}"),
            Task::Copy => format!("the backup cannot be written: no new copy of the store: {why}"),
            Task::Check => format!("the backup cannot be checked or pruned: {why}"),
            Task::Follow => format!("this node cannot use the backup storage, which it needs as the leader: {why}"),
        });
        let defect = self.defect.iter().map(|why| format!("the backup is broken: {why}"));
        let mut problems: Vec<String> = hanging.chain(errors).chain(defect).collect();
        let behind = self.behind();
        if behind >= LATE_AFTER || (behind >= HANGS_AFTER && !problems.is_empty()) {
            problems.push(format!("the backup is {} s behind the ledger", behind.as_secs()));
        }
        problems
    }

    /// Returns the line to log: when a problem is added, and periodically while any lasts.
    fn log_line(&mut self) -> Option<Result<(), String>> {
        let problems = self.problems();
        if problems.is_empty() {
            return self.logged.take().map(|_| Ok(()));
        }
        let is_due = self.logged.is_none_or(|(at, count)| problems.len() > count || at.elapsed() >= LOG_AGAIN_AFTER);
        is_due.then(|| {
            self.logged = Some((Instant::now(), problems.len()));
            Err(problems.join("; "))
        })
    }
}

/// The backup's lag and problems.
pub struct BackupStatus {
    is_configured: bool,
    state: watch::Sender<State>,
    pending: Pending,
    /// Set by a check that found a foreign backup, until log shipping has noticed.
    found_foreign: AtomicBool,
}

impl BackupStatus {
    /// The status of a node that has just started.
    pub fn new(is_configured: bool) -> Self {
        BackupStatus {
            is_configured,
            state: watch::Sender::default(),
            pending: Pending::default(),
            found_foreign: AtomicBool::new(false),
        }
    }

    /// Changes the state, and logs outside the lock.
    fn update(&self, change: impl FnOnce(&mut State)) {
        let mut line = None;
        self.state.send_modify(|state| {
            change(state);
            line = state.log_line();
        });
        match line {
            Some(Err(why)) => tracing::error!(why, "the backup is failing; retrying"),
            Some(Ok(())) => tracing::info!("this node's backup problem is resolved"),
            None => {}
        }
    }

    /// Whether the configuration has a backup.
    pub(super) const fn is_configured(&self) -> bool {
        self.is_configured
    }

    /// The storage operations in flight.
    pub(super) const fn pending(&self) -> &Pending {
        &self.pending
    }

    /// Samples the applied index and the node's role, and looks for an operation that hangs.
    pub(super) fn tick(&self, applied: u64, is_leader: bool, writes: bool) {
        let hanging = self.pending.oldest().filter(|(age, _)| *age >= HANGS_AFTER);
        self.update(|state| {
            state.is_leader = is_leader;
            state.sample(applied);
            state.hanging = hanging.map(|(age, what)| format!("{what} has not returned for {} s", age.as_secs()));
            state.errors.retain(|task, _| (*task != Task::Follow) == writes);
            if !writes {
                (state.position, state.gap, state.defect) = (None, None, None);
            }
        });
    }

    /// Records that this node has shipped up to a position.
    pub(super) fn shipped(&self, position: Position) {
        self.update(|state| {
            state.position = Some(position);
            state.reach(position.index);
        });
    }

    /// Counts a piece that this node has shipped.
    pub(super) fn add_shipped_bytes(&self, bytes: u64) {
        self.update(|state| state.shipped_bytes += bytes);
    }

    /// Bytes of log that this process has shipped.
    pub(super) fn shipped_bytes(&self) -> u64 {
        self.state.borrow().shipped_bytes
    }

    /// Records that another node has shipped up to an entry.
    pub(super) fn reached(&self, index: u64) {
        self.update(|state| state.reach(index));
    }

    /// Records the age of the oldest unshipped entry.
    pub(super) fn backdate(&self, age: Duration) {
        self.update(|state| {
            if let (Some((_, since)), Some(stamped)) = (state.waiting.front_mut(), Instant::now().checked_sub(age)) {
                *since = stamped.min(*since);
            }
        });
    }

    /// Records that entries up to this one cannot be shipped any more. They count as lag until a copy has them.
    pub(super) fn lacks_entries(&self, upto: u64) {
        self.update(|state| {
            let since = state.gap.iter().chain(state.waiting.front()).map(|(_, since)| *since).min();
            state.gap = Some((upto, since.unwrap_or_else(Instant::now)));
        });
    }

    /// Records whether a check found the entries up to `shipped` restorable, and its defect.
    pub(super) fn checked(&self, shipped: u64, is_restorable: bool, defect: Option<String>) {
        self.update(|state| {
            state.gap = match is_restorable {
                true => state.gap.filter(|(upto, _)| *upto > shipped),
                false => state.gap.or(Some((shipped, Instant::now()))),
            };
            state.defect = defect;
        });
    }

    /// Records that a check found a foreign backup.
    pub(super) fn refused(&self, shipped: u64, why: String) {
        self.found_foreign.store(true, Ordering::Relaxed);
        self.checked(shipped, false, Some(why));
    }

    /// Whether a check has found a foreign backup since the last call.
    pub(super) fn take_refusal(&self) -> bool {
        self.found_foreign.swap(false, Ordering::Relaxed)
    }

    /// Records the error of a task's last attempt, or its success.
    pub(super) fn report(&self, task: Task, error: Option<String>) {
        self.update(|state| {
            state.errors.remove(&task);
            state.errors.extend(error.map(|why| (task, why)));
        });
    }

    /// The position of log shipping, once this node has found it.
    pub(super) fn position(&self) -> Option<Position> {
        self.state.borrow().position
    }

    /// Everything that is wrong with the backup, with the causes.
    pub fn trouble(&self) -> Option<String> {
        let problems = self.state.borrow().problems();
        (!problems.is_empty()).then(|| problems.join("; "))
    }

    /// Whether this node leads and has no sound copy, has a damaged one, or cannot check.
    pub fn is_broken(&self) -> bool {
        let state = self.state.borrow();
        let cannot_start = state.position.is_none() && state.errors.contains_key(&Task::Ship);
        state.defect.is_some() || state.gap.is_some() || state.errors.contains_key(&Task::Check) || cannot_start
    }

    /// The age of the oldest entry that the backup lacks; zero on a follower.
    pub fn behind(&self) -> Duration {
        self.state.borrow().behind()
    }

    /// Waits until the backup has an entry, if one is configured and working. A checkpoint that is co-signed earlier could not be restored:
    /// a ledger that continues from the backup would contradict it.
    pub async fn has(&self, index: u64) {
        if !self.is_configured {
            return;
        }
        let mut state = self.state.subscribe();
        // A new leader begins to ship a moment later than it leads.
        let shipped = state.wait_for(|state| {
            let is_stuck = state.hanging.is_some() && state.behind() >= SEAL_WAIT;
            is_stuck || state.errors.contains_key(&Task::Ship) || state.position.is_some_and(|at| at.index >= index)
        });
        // After that time the seal continues without the backup.
        let _ = tokio::time::timeout(SEAL_WAIT, shipped).await;
    }
}

impl BackupBarrier for BackupStatus {
    fn has(&self, index: u64) -> BoxFuture<'_, ()> {
        Box::pin(BackupStatus::has(self, index))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(index: u64) -> Position {
        Position { term: 1, lineage: 0, index }
    }

    #[tokio::test(start_paused = true)]
    async fn a_seal_waits_for_a_backup_that_is_written_and_not_for_ever() {
        let (status, begun) = (BackupStatus::new(true), Instant::now());
        BackupStatus::new(false).has(9).await;
        assert_eq!(begun.elapsed(), Duration::ZERO, "none is configured");
        status.tick(9, true, true);
        status.shipped(at(8));
        status.has(8).await;
        assert_eq!(begun.elapsed(), Duration::ZERO);
        status.has(9).await;
        assert!(begun.elapsed() >= SEAL_WAIT && status.behind() >= SEAL_WAIT);
        let waited = begun.elapsed();
        status.report(Task::Ship, Some("no room".to_owned()));
        status.has(9).await;
        assert_eq!(begun.elapsed(), waited);
        assert!(status.trouble().unwrap().contains("no room"));
        status.lacks_entries(7);
        status.shipped(at(9));
        status.report(Task::Ship, None);
        assert!(status.trouble().is_none() && status.is_broken() && status.behind() > Duration::ZERO);
        status.report(Task::Copy, Some("no room".to_owned()));
        status.shipped(at(9));
        assert!(status.trouble().is_some() && status.behind() > Duration::ZERO);
        status.checked(6, true, None);
        assert!(status.is_broken(), "the check was begun before the gap");
        status.checked(7, true, None);
        status.report(Task::Copy, None);
        assert!(status.trouble().is_none() && status.behind() == Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_leader_knows_the_lag_after_any_time_with_bounded_memory() {
        let (status, seconds) = (BackupStatus::new(true), 3 * SAMPLES_MAX as u64);
        status.tick(1, false, false);
        tokio::time::advance(LATE_AFTER).await;
        status.reached(1);
        for applied in 2..2 + seconds {
            status.tick(applied, false, false);
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert_eq!((status.behind(), status.trouble()), (Duration::ZERO, None));
        status.tick(2 + seconds, true, true);
        assert_eq!(status.behind().as_secs(), seconds);
        assert!(status.trouble().is_some() && status.state.borrow().waiting.len() <= SAMPLES_MAX);
    }
}
