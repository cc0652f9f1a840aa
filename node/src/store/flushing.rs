//! Flushing by the time that applying took. A start applies again what was not flushed, and RocksDB only knows how many bytes that is: expiring
//! tokens write few and take long.

use std::sync::PoisonError;

use super::Store;
use crate::support::runtime::run_blocking;

/// Seconds of processor time that applying may take between two flushes.
pub const UNFLUSHED_SECONDS_MAX: f64 = 0.6;

impl Store {
    /// Seconds of processor time that this process has spent on applying.
    pub fn applying_seconds(&self) -> f64 {
        [&self.reading, &self.deciding, &self.recording].iter().map(|spent| spent.0.get()).sum()
    }

    /// Begins a flush if one is due. A crash before it is done leaves the flush before it.
    pub(super) fn flush_in_time(&self) {
        let (mut flushed_at, now) =
            (self.flushed_at.lock().unwrap_or_else(PoisonError::into_inner), self.applying_seconds());
        if now - *flushed_at >= UNFLUSHED_SECONDS_MAX {
            *flushed_at = now;
            // The next write meets whatever is wrong with the database, and knows what to do about it.
            if let Err(error) = run_blocking(|| self.view().db.begin_flush()) {
                tracing::warn!(%error, "the database flush is postponed");
            }
        }
    }
}
