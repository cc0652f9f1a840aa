//! What health, metrics and `assent doctor` report about erasure. It is all in memory, so that they answer while a disk hangs.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_ledger::ids::Time;

use crate::store::erasure::Erasure;

/// Whether erased data is still in this node's files or in the backup, and since when.
pub struct ErasureStatus {
    within: Duration,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    /// The index of the last erasure that the fields below account for.
    observed: u64,
    /// Since when this node's files may hold erased data.
    files_since: Option<Instant>,
    /// When the last purge began. It covers no erasure after that.
    purge_begun: Option<Instant>,
    /// The oldest erasure that the backup may still hold, and when it was noticed. Followers keep it for when they lead.
    backup_since: Option<(Time, Instant)>,
    /// The backup holds nothing that was erased up to this time.
    backup_clean_to: Time,
    failure: Option<String>,
    /// The backup of an earlier lineage, which no erasure reaches.
    earlier_backup: Option<String>,
}

impl ErasureStatus {
    /// For a node that has to purge within this time.
    pub fn new(within: Duration) -> Self {
        ErasureStatus { within, inner: Mutex::default() }
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn observe(&self, last: Option<Erasure>, purged: u64, has_backup: bool) {
        let (mut inner, now) = (self.inner(), Instant::now());
        inner.observed = last.map_or(0, |last| last.index);
        let since = inner.files_since.or(inner.purge_begun.take()).unwrap_or(now);
        inner.files_since = last.filter(|last| last.index > purged).map(|_| since);
        inner.failure = inner.failure.take().filter(|_| inner.files_since.is_some());
        let is_open = |(time, _): &(Time, Instant)| has_backup && *time > inner.backup_clean_to;
        inner.backup_since = inner.backup_since.filter(is_open).or(last.map(|last| (last.time, now)).filter(is_open));
    }

    pub(super) fn purged(&self, begun: Instant) {
        let mut inner = self.inner();
        (inner.files_since, inner.failure, inner.purge_begun) = (None, None, Some(begun));
    }

    pub(super) fn failed(&self, reason: &str) {
        if self.inner().failure.replace(reason.to_owned()).is_none_or(|before| before != reason) {
            tracing::warn!(reason, "erased data could not be purged yet; retrying");
        }
    }

    /// Notes that the backup holds nothing that was erased up to a time.
    pub fn backup_is_clean_to(&self, time: Time) {
        self.inner().backup_clean_to = time;
    }

    /// Notes whether the backup directory holds the backup of an earlier lineage.
    pub fn set_earlier_backup(&self, directory: Option<String>) {
        self.inner().earlier_backup = directory;
    }

    /// The warning about such a backup.
    pub fn earlier_backup(&self) -> Option<String> {
        let directory = self.inner().earlier_backup.clone()?;
        Some(format!("erased data may remain in {directory}, a backup from before a restore: delete it"))
    }

    /// Whether erased data may still be in this node's files or, on the leader, in the backup. `erased` is the index of the last
    /// erasure that this process has applied.
    pub fn is_pending(&self, erased: u64, leads: bool) -> bool {
        let inner = self.inner();
        erased > inner.observed || inner.files_since.is_some() || (leads && inner.backup_since.is_some())
    }

    /// Where erased data has stayed longer than it may, and why.
    pub fn overdue(&self, leads: bool) -> Option<String> {
        let (inner, minutes) = (self.inner(), self.within.as_secs() / 60);
        let is_late = |since: Instant| since.elapsed() > self.within;
        if inner.files_since.is_some_and(is_late) {
            let why =
                inner.failure.as_deref().unwrap_or("the purge is slow; check the disk or raise erasure.within_minutes");
            return Some(format!("erased data is still in this node's files after {minutes} min: {why}"));
        }
        let late = inner.backup_since.filter(|(_, since)| leads && is_late(*since));
        late.map(|_| {
            format!("erased data is still in the backup after {minutes} min: check that new copies are being written")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn erased_data_is_overdue_until_both_the_files_and_the_backup_are_clean() {
        let (status, last) = (ErasureStatus::new(Duration::ZERO), Some(Erasure { index: 7, time: Time(70) }));
        let overdue = |purged| {
            status.observe(last, purged, true);
            std::thread::sleep(Duration::from_millis(1));
            status.overdue(true).unwrap_or_default()
        };
        assert!(overdue(6).contains("this node's files"));
        status.failed("the disk is full");
        assert!(overdue(6).contains("the disk is full"));
        status.purged(Instant::now());
        status.backup_is_clean_to(Time(69));
        assert!(overdue(7).contains("backup") && status.is_pending(7, true));
        assert!(status.overdue(false).is_none() && !status.is_pending(7, false), "only the leader reports the backup");
        status.backup_is_clean_to(Time(70));
        assert!(overdue(7).is_empty() && !status.is_pending(7, true));
        assert!(status.is_pending(8, false), "a new erasure counts before it is observed");
    }
}
