//! Log shipping: every second the leader writes the newly committed entries. Followers track its position, to know the lag when they take over.

use std::sync::Arc;
use std::time::Duration;

use assent_kernel::rules::version_in_force;
use openraft::storage::RaftLogReader;
use tokio::time::Instant;

use super::BackupStatus;
use super::limits::{BUCKET_FOLLOW_EVERY, SHIP_EVERY, pause_after};
use super::log::{CHAINED_SINCE_KERNEL, Head, Piece};
use super::ownership::{History, last_index, refusal};
use super::status::{Position, Task};
use super::target::Target;
use super::{BackupError, copies, log};
use crate::config::Config;
use crate::config::storage_key::StorageKey;
use crate::consensus::leadership::Leadership;
use crate::consensus::log_store::RaftLogStore;
use crate::seal::lineage::{Lineages, taken_over};
use crate::store::Store;
use crate::support::clock::LedgerClock;
use crate::support::shutdown::Shutdown;

/// The handles of log shipping.
pub(crate) struct LogShipping {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub raft_log: RaftLogStore,
    pub leadership: Arc<Leadership>,
    pub clock: LedgerClock,
    pub storage_key: StorageKey,
    pub lineages: Lineages,
    pub backup: Arc<BackupStatus>,
    pub shutdown: Shutdown,
}

/// Ships the log while this node leads; runs until the node stops.
pub(crate) async fn keep_log(task: LogShipping) {
    let Some(backup) = &task.config.backup else { return };
    let mut shipper = Shipper { target: Target::new(backup.location()), tail: None, refused: None };
    let (mut position, mut next_look) = (None, Instant::now());
    loop {
        if let Some(term) = writing_term(&task.leadership) {
            if task.backup.take_refusal() {
                position = None;
            }
            let shipped = shipper.ship(&task, term, &mut position).await;
            position = position.filter(|_| shipped.is_ok());
            task.backup.report(Task::Ship, shipped.err().map(|error| error.to_string()));
        } else if Instant::now() >= next_look {
            let begun = Instant::now();
            task.backup.report(Task::Follow, shipper.follow(&task).await.err().map(|error| error.to_string()));
            next_look = shipper.next_look(begun);
        }
        if !task.shutdown.sleep(SHIP_EVERY).await {
            return;
        }
    }
}

/// Measures the lag and logs problems; runs until the node stops. It never touches the directory, so it continues while that hangs.
pub(crate) async fn watch(
    status: Arc<BackupStatus>,
    store: Arc<Store>,
    leadership: Arc<Leadership>,
    shutdown: Shutdown,
) {
    while status.is_configured() && shutdown.sleep(SHIP_EVERY / 4).await {
        sample(&status, &store, &leadership);
    }
}

/// Brings the status up to date, so that a lag of zero covers every applied entry.
pub(crate) fn sample(status: &BackupStatus, store: &Store, leadership: &Leadership) {
    if status.is_configured() {
        status.tick(applied_index(store), leadership.is_leader(), writing_term(leadership).is_some());
    }
}

/// State of the shipping task.
struct Shipper {
    target: Target,
    /// The last piece that this node has seen. Listings start there, so that finding the end of a long log takes one request.
    tail: Option<Piece>,
    /// The last refusal of a foreign backup, and when to examine it again.
    refused: Option<(String, Instant)>,
}

impl Shipper {
    /// When to repeat a listing that started at `begun` and has just ended.
    fn next_look(&self, begun: Instant) -> Instant {
        Instant::now() + if self.target.is_bucket() { BUCKET_FOLLOW_EVERY } else { pause_after(begun.elapsed()) }
    }

    /// Ships what was committed since the last call.
    ///
    /// A crash in between leaves the pieces so far. The next leader continues after the last one.
    async fn ship(
        &mut self,
        task: &LogShipping,
        term: u64,
        position: &mut Option<Position>,
    ) -> Result<(), BackupError> {
        let head = Head::of(&task.store);
        let committed = head.index;
        let is_chained = version_in_force(task.store.view().as_ref()) >= CHAINED_SINCE_KERNEL;
        let is_resuming = position.is_none_or(|position| position.term != term);
        let position = match position {
            Some(position) if position.term == term => position,
            _ => position.insert(self.find_position(task, term, committed).await?),
        };
        task.backup.tick(committed, true, true);
        task.backup.shipped(*position);
        let mut raft_log = task.raft_log.clone();
        while position.index < committed && writing_term(&task.leadership) == Some(term) {
            let next = position.index + 1;
            let entries = raft_log.limited_get_log_entries(next, committed + 1).await?;
            let is_purged = entries.first().is_none_or(|first| first.log_id.index != next);
            // The entries may be older than this process. While shipping keeps up, the samples suffice and nothing is decoded.
            if let Some(time) =
                entries.iter().filter(|_| is_resuming).find_map(|entry| log::times(entry).first().copied())
            {
                task.backup.backdate(Duration::from_micros(task.clock.now().0.saturating_sub(time.0)));
            }
            let vault = self.target.open(&task.config, &task.backup, &task.storage_key, position.lineage).await?;
            if !is_purged && let Some((piece, bytes)) = log::put(&vault, &entries, is_chained.then_some(head)).await? {
                (position.index, self.tail) = (piece.last, Some(piece));
                task.backup.add_shipped_bytes(bytes);
            } else if let Some(copied) =
                copies::indexes(&vault).await?.into_iter().rfind(|at| (next..=committed).contains(at))
            {
                position.index = copied;
            } else {
                tracing::warn!(
                    next,
                    "the backup lacks entries that are already purged; writing a new copy of the store"
                );
                task.backup.lacks_entries(committed);
                position.index = committed;
            }
            task.backup.shipped(*position);
        }
        Ok(())
    }

    async fn find_position(&mut self, task: &LogShipping, term: u64, committed: u64) -> Result<Position, BackupError> {
        let begun = Instant::now();
        if let Some((why, _)) = self.refused.as_ref().filter(|(_, until)| begun < *until) {
            return Err(std::io::Error::other(why.clone()).into());
        }
        let reading = task.backup.pending().begin("reading the ledger's lineage from the archive".to_owned());
        let lineage = task.lineages.number().await.map_err(std::io::Error::other)?;
        // The fence follows within seconds, but a file written meanwhile would make the restored ledger refuse its own backup.
        if lineage > 0
            && let Some(why) = taken_over(&task.lineages, &task.leadership).await.map_err(std::io::Error::other)?
        {
            return Err(std::io::Error::other(why).into());
        }
        drop(reading);
        let end = self.end_of_log(task, lineage).await?;
        if let Some(why) = self.refusal(task, lineage).await? {
            self.refused = Some((why.clone(), self.next_look(begun)));
            return Err(std::io::Error::other(why).into());
        }
        if end.is_none() {
            task.backup.lacks_entries(committed);
        }
        Ok(Position { term, lineage, index: end.unwrap_or(committed) })
    }

    /// The reason why this ledger must not extend the backup, whose tail has just been found.
    async fn refusal(&mut self, task: &LogShipping, lineage: u32) -> Result<Option<String>, BackupError> {
        let vault = self.target.open(&task.config, &task.backup, &task.storage_key, lineage).await?;
        if let Some(later) = vault.later_lineage().await? {
            let cause = format!("it has lineage {later}, but this ledger's archive ends with lineage {lineage}");
            return Ok(Some(refusal(&vault, &cause)));
        }
        let first = self.tail.map_or(0, |tail| tail.first);
        let pieces = log::pieces_from(&vault, first).await?;
        let indexes = copies::indexes(&vault).await?;
        let history = History { store: &task.store, raft_log: &task.raft_log, leadership: &task.leadership };
        let cause = history.objection(&vault, &indexes, &pieces).await?;
        Ok(cause.map(|cause| refusal(&vault, &cause)))
    }

    /// Notes how far the leader has shipped. Once the directory hangs, a new leader cannot find that out any more.
    async fn follow(&mut self, task: &LogShipping) -> Result<(), BackupError> {
        // Trouble with the archive has its own warning.
        let Ok(lineage) = task.lineages.number().await else { return Ok(()) };
        if let Some(end) = self.end_of_log(task, lineage).await? {
            task.backup.reached(end);
        }
        Ok(())
    }

    /// The last Raft entry in the backup. Only names are read.
    async fn end_of_log(&mut self, task: &LogShipping, lineage: u32) -> Result<Option<u64>, BackupError> {
        let vault = self.target.open(&task.config, &task.backup, &task.storage_key, lineage).await?;
        let newest = |pieces: Vec<Piece>| {
            let own_end = last_index(&task.leadership, &task.store);
            pieces.into_iter().filter(|piece| piece.last <= own_end).max_by_key(|piece| piece.last)
        };
        if let Some(tail) = self.tail {
            self.tail = newest(log::pieces_from(&vault, tail.first).await?);
        }
        if self.tail.is_none() {
            self.tail = newest(log::pieces(&vault).await?);
        }
        // The log comes first: an older copy needs it even where a newer copy covers it.
        match self.tail {
            Some(tail) => Ok(Some(tail.last)),
            None => Ok(copies::indexes(&vault)
                .await?
                .into_iter()
                .rfind(|index| *index <= last_index(&task.leadership, &task.store))),
        }
    }
}

/// The current term, if this node may write the backup in it.
pub(super) fn writing_term(leadership: &Leadership) -> Option<u64> {
    leadership.may_write().then(|| leadership.raft_metrics().current_term)
}

fn applied_index(store: &Store) -> u64 {
    store.progress().borrow().applied_index
}
