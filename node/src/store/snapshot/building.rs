//! Building a snapshot while apply continues.
//!
//! A checkpoint flushes the database and contains the state after some entry that was applied meanwhile. The recorder therefore notes a header
//! after each entry while a checkpoint is in progress, and the position in the finished copy selects one.

use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use super::{SnapshotError, SnapshotFolder, contradiction, describe};
use crate::store::Store;
use crate::store::columns::meta;
use crate::store::db::Db;
use crate::store::load::{self, LoadedState};
use crate::store::replication::wire::SnapshotHeader;

/// The headers of the positions that a checkpoint in progress may contain.
#[derive(Default)]
pub(in crate::store) struct Candidates(Mutex<Option<Vec<SnapshotHeader>>>);

impl Candidates {
    fn headers(&self) -> MutexGuard<'_, Option<Vec<SnapshotHeader>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the position after a written entry, if a checkpoint is in progress.
    pub(in crate::store) fn note(&self, loaded: &mut LoadedState) {
        if let Some(headers) = self.headers().as_mut() {
            headers.push(describe(loaded));
        }
    }
}

impl Store {
    /// Makes a snapshot that contains at least what is applied now.
    pub fn build_snapshot(&self) -> Result<SnapshotFolder, SnapshotError> {
        let begun = Instant::now();
        self.backlog.wait();
        let built = self.snapshots.build(|folder| self.checkpoint(folder))?;
        let (size, files, took_ms) = (built.header.size, built.header.files.len(), begun.elapsed().as_millis() as u64);
        tracing::info!(size, files, took_ms, "snapshot created");
        Ok(built)
    }

    /// Copies the database and returns the copy's header. Only one call runs at a time.
    fn checkpoint(&self, folder: &Path) -> Result<SnapshotHeader, SnapshotError> {
        let view = {
            let mut loaded = self.applier();
            *self.candidates.headers() = Some(vec![describe(&mut loaded)]);
            self.view()
        };
        let copied = view.db.checkpoint(folder);
        let headers = {
            // The recorder holds this lock from an entry's write until its header is noted.
            let _recorded = self.applier();
            self.candidates.headers().take().unwrap_or_default()
        };
        copied?;
        let stored = Db::meta_of_copy(folder, meta::LAST_APPLIED)?;
        let position = stored.as_deref().map(load::decode_position).transpose()?;
        let header = headers.into_iter().find(|header| header.meta.last_log_id == position);
        header.ok_or_else(|| contradiction("position", format!("{position:?}"), "a position that was applied"))
    }
}
