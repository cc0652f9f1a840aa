//! The index: a disposable SQLite file that follows the ledger's entries and answers searches and counts.
//!
//! Architecture Invariant: the index contains no payload and nothing that cannot be read from the ledger again. Every query runs in a
//! [`Scope`], which has the entries that the ledger would give to the same person.

mod call;
pub(crate) mod changes;
mod follower;
mod items;
pub(crate) mod limits;
mod pending;
pub(crate) mod query;
mod rollup;
mod run;
mod shape;
mod store;
#[cfg(test)]
mod tests;
mod writer;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use assent_ledger::ids::Time;
use serde::Serialize;
use tempfile::TempDir;
use tokio::sync::{Semaphore, broadcast, watch};

pub(crate) use self::call::{CallRow, code_name};
use self::changes::Update;
use self::limits::{DAY, QUERY_TIMEOUT, READERS, UPDATES_AHEAD};
use self::query::{Scope, Snapshot};
pub(crate) use self::shape::{Outcome, Verdict};
use self::store::Store;
use crate::feed::database::{self, DatabaseError, blocking};
use crate::feed::{Mark, SECOND, now};

const FILE_NAME: &str = "index.db";

/// The state of the index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Phase {
    /// The console has no credential of its own.
    #[default]
    Off,
    /// It is reading existing entries.
    Building,
    /// It follows new entries.
    Live,
    /// It cannot read the ledger or write the file.
    Disconnected,
}

#[derive(Debug)]
struct Progress {
    phase: Phase,
    /// The start of the current disconnection.
    since: Instant,
    mark: Option<Mark>,
    lag_seconds: u64,
    problem: Option<String>,
    /// The only tenant that the console's credential can read.
    tenant: Option<String>,
}

/// The state of the index in the JSON API.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Status {
    pub(crate) state: Phase,
    /// The position after the last indexed entry.
    pub(crate) position: u64,
    pub(crate) lag_seconds: u64,
    /// The start of the retained period.
    oldest_time: Option<String>,
    /// The time up to which the index is complete.
    newest_time: Option<String>,
    retain_days: u32,
    pub(crate) problem: Option<String>,
}

/// A failed query.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QueryError {
    #[error("the index is not available yet; try again in a few seconds")]
    Unavailable,
    #[error("the index is not available: {0}")]
    Disconnected(String),
    #[error("the index is being rebuilt because it is damaged; try again in a few seconds")]
    Damaged,
    #[error("the query failed ({0}); try again with a shorter period")]
    Failed(DatabaseError),
}

/// The index of one console.
pub(crate) struct Index {
    path: PathBuf,
    days: u32,
    /// `None` until the file has been checked against the ledger.
    store: watch::Sender<Option<Arc<Store>>>,
    readers: Arc<Semaphore>,
    progress: watch::Sender<Progress>,
    updates: broadcast::Sender<Arc<Update>>,
    _temporary: Option<TempDir>,
}

impl Index {
    /// An index in `directory`, which the console has locked, or else in a temporary directory.
    pub(crate) fn new(directory: Option<&Path>, days: u32) -> io::Result<Index> {
        let temporary = directory.is_none().then(|| TempDir::with_prefix("assent-console-")).transpose()?;
        let directory = temporary.as_ref().map(TempDir::path).or(directory).unwrap_or(Path::new("."));
        let since = Instant::now();
        let progress =
            Progress { phase: Phase::Building, since, mark: None, lag_seconds: 0, problem: None, tenant: None };
        Ok(Index {
            path: directory.join(FILE_NAME),
            days,
            store: watch::Sender::new(None),
            readers: Arc::new(Semaphore::new(READERS)),
            progress: watch::Sender::new(progress),
            updates: broadcast::Sender::new(UPDATES_AHEAD),
            _temporary: temporary,
        })
    }

    /// The start of the retained period. It is the start of a day, so that no rollup outlives some of its calls.
    fn oldest(&self) -> Time {
        Time((now().0 / DAY).saturating_sub(self.days.into()) * DAY)
    }

    /// The state of the index as it concerns a scope.
    pub(crate) fn status(&self, scope: &Scope) -> Status {
        let progress = self.progress.borrow();
        let outage = if progress.phase == Phase::Disconnected { progress.since.elapsed().as_secs() } else { 0 };
        let lag_seconds = progress.lag_seconds + outage;
        let is_covered = progress.tenant.as_ref().is_none_or(|tenant| *scope == Scope::Tenant(tenant.clone()));
        let uncovered = "the console's credential reads only one tenant; give it a monitor credential of tenant -";
        Status {
            state: progress.phase,
            position: progress.mark.as_ref().map_or(0, |mark| mark.seq + 1),
            lag_seconds,
            oldest_time: Some(self.oldest().to_string()),
            newest_time: progress.mark.as_ref().map(|_| Time(now().0.saturating_sub(lag_seconds * SECOND)).to_string()),
            retain_days: self.days,
            problem: progress.problem.clone().or_else(|| (!is_covered).then(|| uncovered.to_owned())),
        }
    }

    /// The updates from now on.
    pub(crate) fn subscribe(&self) -> broadcast::Receiver<Arc<Update>> {
        self.updates.subscribe()
    }

    /// Waits for the store, unless the follower reports why there is none.
    async fn current_store(&self) -> Result<Arc<Store>, QueryError> {
        // The follower updates its progress after it has published a store.
        let mut progress = self.progress.subscribe();
        loop {
            let problem = progress.borrow_and_update().problem.clone();
            let store = self.store.borrow().clone();
            if let Some(result) = store.map(Ok).or(problem.map(|problem| Err(QueryError::Disconnected(problem)))) {
                return result;
            }
            progress.changed().await.map_err(|_| QueryError::Unavailable)?;
        }
    }

    /// Runs a query on a blocking thread, against one snapshot of a scope.
    pub(crate) async fn query<T: Send + 'static>(
        &self,
        scope: Scope,
        query: impl FnOnce(&Snapshot<'_>) -> database::Result<T> + Send + 'static,
    ) -> Result<T, QueryError> {
        let ready = async {
            let store = self.current_store().await?;
            Ok((store, self.readers.clone().acquire_owned().await.map_err(|_| QueryError::Unavailable)?))
        };
        let (store, permit) =
            tokio::time::timeout(QUERY_TIMEOUT, ready).await.unwrap_or(Err(QueryError::Unavailable))?;
        let oldest = self.oldest();
        let result = blocking(move || {
            // The thread holds the permit, because it keeps running when the request is cancelled.
            let _permit = permit;
            store.read(|connection| query(&Snapshot::new(connection, &store, scope, oldest)?))
        });
        result.await.map_err(|error| if error.is_damage() { QueryError::Damaged } else { QueryError::Failed(error) })
    }
}
