//! The leader's upkeep of the backup: it checks the directory, and writes copies and deletes files as the retention policy decides.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use assent_ledger::ids::Time;
use assent_platform::backoff::Backoff;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::BackupStatus;
use super::check::{Checker, Report};
use super::erasure::Remains;
use super::limits::{
    CHECK_PAUSE_MIN, COPY_BACKOFF_MAX, COPY_REST_FACTOR, LATE_AFTER, SHIP_EVERY, bucket_pause, pause_after,
};
use super::log::Piece;
use super::ownership::{History, refusal};
use super::plan::{Condition, Plan, Reason, plan};
use super::rotation::OldFiles;
use super::ship::writing_term;
use super::status::{Position, Task};
use super::target::Target;
use super::vault::Vault;
use super::{BackupError, copies, log};
use crate::config::Backup;
use crate::config::Config;
use crate::config::storage_key::StorageKey;
use crate::consensus::leadership::Leadership;
use crate::consensus::log_store::RaftLogStore;
use crate::lifecycle::erasure::ErasureStatus;
use crate::lifecycle::key_rotation::RotationStatus;
use crate::store::Store;
use crate::store::erasure::Erasure;
use crate::support::clock::LedgerClock;
use crate::support::shutdown::Shutdown;

type CopyTask = JoinHandle<Result<CopyRecord, BackupError>>;

/// The handles of the upkeep.
pub(crate) struct Copier {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub raft_log: RaftLogStore,
    pub leadership: Arc<Leadership>,
    pub clock: LedgerClock,
    pub storage_key: StorageKey,
    pub backup: Arc<BackupStatus>,
    pub erasure: Arc<ErasureStatus>,
    pub rotation: Arc<RotationStatus>,
    pub shutdown: Shutdown,
}

/// A copy that this leader has written.
#[derive(Clone, Copy)]
struct CopyRecord {
    /// The last erasure before it.
    erasure: Option<Erasure>,
    /// Whether it was begun long enough after that erasure to count as free of it.
    is_clean: bool,
    /// The earliest time of a copy by size, so that a busy leader does not copy constantly.
    rest_until: Instant,
}

/// State of the upkeep during one term.
#[derive(Default)]
struct Upkeep {
    term: u64,
    /// This leader has shipped the Raft entries after this one.
    shipped_from: u64,
    checker: Checker,
    /// When a check first found the directory without a copy.
    first_check: Option<Instant>,
    /// A fault that no copy begun so far makes up for.
    fault: Option<String>,
    /// The copy being written, and the fault that it makes up for. It is a separate task, so that checks continue during a long copy.
    copying: Option<(CopyTask, Option<String>)>,
    /// The earliest time of the next copy. Without it, storage that damages every copy would keep the leader compacting.
    not_before: Option<Instant>,
    /// The copies that have ended since none was needed.
    copies_in_a_row: u32,
    /// The time up to which the backup was last found free of erased data.
    clean_to: Option<Time>,
    last_copy: Option<CopyRecord>,
    /// The count of shipped bytes at which the log reaches `backup.copy_log_bytes`.
    copy_at_bytes: Option<u64>,
    /// Until when a healthy bucket needs no check.
    quiet_until: Option<Instant>,
    /// Whether a bucket's old versions were removed after the last deletion.
    is_purged: bool,
    /// Whether the last check after an erasure found the backup of an earlier lineage.
    has_earlier_lineage: bool,
}

/// Checks the backup and writes copies of the store while this node leads; runs until the node stops.
pub(crate) async fn keep_copies(task: Arc<Copier>) {
    let Some(backup) = task.config.backup.clone() else { return };
    let mut target = Target::new(backup.location());
    let (mut upkeep, mut next_check) = (Upkeep::default(), Instant::now());
    while task.shutdown.sleep(SHIP_EVERY).await {
        // A copy is useful only with the log after it, so shipping starts first.
        let position = task.backup.position().filter(|position| Some(position.term) == writing_term(&task.leadership));
        let Some(position) = position else { continue };
        if upkeep.term != position.term {
            (upkeep, next_check) =
                (Upkeep { term: position.term, shipped_from: position.index, ..Upkeep::default() }, Instant::now());
        }
        if upkeep.finish_copy(&task).await || (Instant::now() >= next_check && !upkeep.is_quiet(&task)) {
            let begun = Instant::now();
            let checked = upkeep.round(&task, &mut target, position, &backup).await;
            task.backup.report(Task::Check, checked.err().map(|error| error.to_string()));
            // An erasure takes several checks, so slow storage must not stretch the pauses beyond its deadline.
            next_check = Instant::now() + pause_after(begun.elapsed()).min(task.config.erasure.batch_time() / 3);
        }
    }
}

impl Upkeep {
    /// Whether a check can be skipped, to save requests.
    fn is_quiet(&self, task: &Copier) -> bool {
        self.quiet_until.is_some_and(|time| Instant::now() < time)
            && !task.backup.is_broken()
            && !self.is_due_by_size(task)
    }

    fn is_due_by_size(&self, task: &Copier) -> bool {
        self.copying.is_none()
            && self.copy_at_bytes.is_some_and(|bytes| task.backup.shipped_bytes() >= bytes)
            && self.last_copy.is_none_or(|copy| Instant::now() >= copy.rest_until)
    }

    fn is_rotating(&self, task: &Copier) -> bool {
        !task.storage_key.previous_keys().is_empty() && !task.rotation.is_backup_done(self.term)
    }

    /// Collects the result of a copy that has ended; returns whether there was one.
    async fn finish_copy(&mut self, task: &Copier) -> bool {
        let Some((copy, fault)) = self.copying.take_if(|(copy, _)| copy.is_finished()) else { return false };
        let written = copy.await.unwrap_or_else(|error| Err(io::Error::other(error).into()));
        self.last_copy = written.as_ref().ok().copied();
        if written.is_err() {
            self.fault = self.fault.take().or(fault);
        }
        if !matches!(written, Err(BackupError::NotLeader)) {
            task.backup.report(Task::Copy, written.err().map(|error| error.to_string()));
        }
        let backoff = Backoff::new(CHECK_PAUSE_MIN, COPY_BACKOFF_MAX);
        let pause = self.copies_in_a_row.checked_sub(1).map_or(Duration::ZERO, |earlier| backoff.after(earlier));
        self.not_before = Some(Instant::now() + pause);
        self.copies_in_a_row = self.copies_in_a_row.saturating_add(1);
        true
    }

    async fn round(
        &mut self,
        task: &Arc<Copier>,
        target: &mut Target,
        position: Position,
        config: &Backup,
    ) -> Result<(), BackupError> {
        self.quiet_until = None;
        let vault = target.open(&task.config, &task.backup, &task.storage_key, position.lineage).await?;
        // Read before the listing, so that a piece that is shipped during the check is counted.
        let shipped_bytes = task.backup.shipped_bytes();
        let mut report = self.checker.check(&vault, position.index).await?;
        let objection = objection(task, &vault, &report).await?;
        if writing_term(&task.leadership) != Some(self.term) {
            return Ok(());
        }
        if let Some(cause) = objection {
            self.checker = Checker::default();
            task.backup.refused(position.index, refusal(&vault, &cause));
            return Ok(());
        }
        self.fault = self.fault.take().or(report.new_fault.take());
        report.inventory.degraded = self.fault.is_some();
        let has = |condition| report.inventory.copies.iter().any(|copy| copy.condition == condition);
        let repairing = self.copying.as_ref().and_then(|(_, fault)| fault.clone());
        let fault = self.fault.clone().or(repairing);
        // A new directory has no copy until the first one is written. That is a defect only when it takes too long.
        let is_new = fault.is_none() && report.inventory.copies.is_empty();
        let awaits_first = is_new && self.first_check.get_or_insert_with(Instant::now).elapsed() < LATE_AFTER;
        let defect = report.defect.clone().filter(|_| !awaits_first).or(fault);
        let bytes_left = config.copy_log_bytes.saturating_sub(report.log_bytes);
        self.copy_at_bytes = (config.copy_log_bytes > 0).then(|| shipped_bytes.saturating_add(bytes_left));
        let pause = bucket_pause(report.parts.len() + report.inventory.pieces.len(), task.config.erasure.batch_time());
        let quiet_until = target.is_bucket().then(|| Instant::now() + pause);
        if self.copying.is_some() {
            self.quiet_until = quiet_until;
            task.backup.checked(position.index, has(Condition::Sound), defect);
            return Ok(());
        }
        let step = plan(&report.inventory, task.clock.now(), Duration::from_secs(u64::from(config.copy_hours) * 3600));
        let step = self.with_erasure(task, &vault, &report, step).await?;
        let step = self.with_rotation(task, &vault, &report, step).await?;
        // Deleting comes first: under heavy load another copy is always due.
        let is_idle = step.is_idle() && report.unused_parts(&[]).is_empty();
        let step = if is_idle && self.is_due_by_size(task) { Plan::Copy(Reason::Size) } else { step };
        // A damaged copy that is about to be deleted has been replaced.
        let defect = defect.filter(|_| !matches!(step, Plan::Delete { .. }));
        task.backup.checked(position.index, has(Condition::Sound), defect);
        if let Plan::Copy(reason) = step {
            if self.not_before.is_none_or(|time| Instant::now() >= time) {
                let copy = write_copy(task.clone(), vault, self.term, reason, has(Condition::Damaged), self.last_copy);
                self.copying = Some((tokio::spawn(copy), self.fault.take()));
            }
            return Ok(());
        }
        (self.not_before, self.copies_in_a_row) = (None, 0);
        task.backup.report(Task::Copy, None);
        if let Plan::Delete { copies, pieces } = step {
            self.delete(task, &vault, &report, &copies, &pieces).await?;
        }
        self.quiet_until = quiet_until.filter(|_| is_idle && !self.is_rotating(task));
        Ok(())
    }

    /// Amends the plan for the last erasure, and reports how far erased data has left the backup.
    async fn with_erasure(
        &mut self,
        task: &Copier,
        vault: &Vault,
        report: &Report,
        plan: Plan,
    ) -> Result<Plan, BackupError> {
        let store = task.store.clone();
        let last = tokio::task::spawn_blocking(move || store.last_erasure()).await.map_err(io::Error::other)??;
        let Some(erasure) = last else { return Ok(plan) };
        // Until this lineage has a copy, the earlier one is the only backup.
        let has_copy = report.inventory.copies.iter().any(|copy| copy.condition == Condition::Sound);
        let earlier = vault.earlier_lineage().await?;
        // The operator's deletion of it has left versions behind.
        self.is_purged &= earlier.is_some() || !self.has_earlier_lineage;
        self.has_earlier_lineage = earlier.is_some();
        task.erasure.set_earlier_backup(earlier.filter(|_| has_copy));
        let has_unused_parts = !report.unused_parts(&[]).is_empty();
        let batch = task.config.erasure.batch_time();
        let remains = Remains { inventory: &report.inventory, has_unused_parts, erasure, batch };
        if let Some(time) = remains.clean_to().filter(|time| Some(*time) > self.clean_to) {
            // No copy is being written, and the piece that is being shipped comes after the oldest copy.
            let copied = report.inventory.copies.first().map_or(0, |copy| copy.index);
            match remove_hidden(vault, copied).await {
                // A missing permission must not stop new copies. The next deletion retries, and reports the error.
                Err(BackupError::Bucket(..)) => self.is_purged = false,
                Err(error) => return Err(error),
                Ok(()) => {
                    self.clean_to = Some(time);
                    task.erasure.backup_is_clean_to(time);
                }
            }
        }
        let applied = task.store.progress().borrow().applied_index;
        Ok(remains.amend(plan, task.clock.now(), applied))
    }

    /// Amends the plan while the storage key has a predecessor, and reports when the backup no longer needs it.
    async fn with_rotation(
        &self,
        task: &Copier,
        vault: &Vault,
        report: &Report,
        plan: Plan,
    ) -> Result<Plan, BackupError> {
        if !self.is_rotating(task) {
            return Ok(plan);
        }
        let inherited = report.inventory.pieces.iter().filter(|piece| piece.first <= self.shipped_from);
        let old = OldFiles {
            copies: report.copies.iter().map(|copy| (copy.index(), copy.key)).collect(),
            pieces: inherited.map(|piece| self.checker.key_of(*piece)).collect(),
            has_unused_parts: !report.unused_parts(&[]).is_empty(),
        };
        if old.are_gone(&plan) {
            // No copy is being written, and this leader's own pieces come later.
            remove_hidden(vault, self.shipped_from).await?;
            task.rotation.set_backup_done(self.term);
        }
        let applied = task.store.progress().borrow().applied_index;
        Ok(old.amend(plan, applied))
    }

    /// A crash in between leaves more than is needed, which the next leader deletes.
    async fn delete(
        &mut self,
        task: &Copier,
        vault: &Vault,
        report: &Report,
        indexes: &[u64],
        pieces: &[Piece],
    ) -> Result<(), BackupError> {
        indexes.iter().for_each(|index| self.checker.forget(*index));
        let copies = indexes.iter().map(|index| copies::name(*index)).collect();
        let pieces = pieces.iter().map(|piece| piece.name()).collect();
        let parts = report.unused_parts(indexes).iter().map(copies::part_name).collect();
        // A batch is deleted in no order, and no index file may outlive its parts.
        let groups: [Vec<String>; 3] = [copies, pieces, parts];
        let (begun, term) = (Instant::now(), self.term);
        // A day's log takes long to delete, and the next check must not wait for it. The next leader may need what this one would delete.
        let continues = || begun.elapsed() <= CHECK_PAUSE_MIN && writing_term(&task.leadership) == Some(term);
        for names in groups {
            self.is_purged &= names.is_empty();
            vault.remove(&names, continues).await?;
        }
        if !self.is_purged && continues() {
            vault.purge_versions().await?;
            self.is_purged = true;
        }
        Ok(())
    }
}

/// The reason to leave the checked files alone. The storage may have been replaced since log shipping accepted it.
async fn objection(task: &Copier, vault: &Vault, report: &Report) -> Result<Option<String>, BackupError> {
    let indexes: Vec<u64> = report.inventory.copies.iter().map(|copy| copy.index).collect();
    // The list is read from its end, so the newest intact piece is tried first.
    let pieces = [report.inventory.damaged_pieces.as_slice(), report.inventory.pieces.as_slice()].concat();
    let history = History { store: &task.store, raft_log: &task.raft_log, leadership: &task.leadership };
    history.objection(vault, &indexes, &pieces).await
}

/// Removes what no listing of objects shows: unfinished parts, unfinished pieces that begin up to `index`, and old versions.
async fn remove_hidden(vault: &Vault, index: u64) -> Result<(), BackupError> {
    let is_old = move |name: &str| Piece::parse(name).is_none_or(|piece| piece.first <= index);
    for directory in [copies::PARTS, log::DIRECTORY] {
        vault.remove_unfinished(directory, is_old).await?;
    }
    vault.purge_versions().await
}

/// With `verify`, parts that the backup has already are read before they are reused. `previous` is this leader's last copy.
async fn write_copy(
    task: Arc<Copier>,
    vault: Vault,
    term: u64,
    reason: Reason,
    verify: bool,
    previous: Option<CopyRecord>,
) -> Result<CopyRecord, BackupError> {
    let (begun, now, store) = (Instant::now(), task.clock.now(), task.store.clone());
    let made = tokio::task::spawn_blocking(move || {
        // Erased data stays in a table until that is rewritten, and a copy consists of tables. Rewritten tables are uploaded again,
        // so a copy rewrites only what neither this node's purge nor, for the frequent copies by size, the previous copy has covered.
        let erasure = store.last_erasure()?;
        let is_covered =
            reason == Reason::Size && previous.is_some_and(|copy| copy.is_clean && copy.erasure == erasure);
        if !is_covered && store.needs_rewrite()? {
            store.rewrite_erased()?;
        }
        let snapshot = store.build_snapshot()?;
        if store.snapshots().is_stale(&snapshot) {
            return Err(io::Error::other("an older snapshot of the same entries is still being transferred").into());
        }
        Ok::<_, BackupError>((snapshot, erasure))
    });
    let (snapshot, erasure) = made.await.map_err(io::Error::other)??;
    let copy = copies::put(&vault, &snapshot, now, verify, || writing_term(&task.leadership) == Some(term)).await?;
    tracing::info!(
        index = copy.index(),
        size = copy.header.size,
        ?reason,
        "wrote a new copy of the store to the backup"
    );
    let batch = task.config.erasure.batch_time();
    let is_clean = erasure.is_none_or(|erasure| Duration::from_micros(now.0.saturating_sub(erasure.time.0)) >= batch);
    Ok(CopyRecord { erasure, is_clean, rest_until: Instant::now() + begun.elapsed() * COPY_REST_FACTOR })
}
