//! Flushing by the time that applying took. A start reapplies what was not flushed, and RocksDB only knows how many bytes that is: expiring
//! tokens write few and take long.

use std::sync::PoisonError;
use std::thread::{Builder, JoinHandle};

use super::Store;

/// Seconds of processor time that applying may take between two flushes.
pub const UNFLUSHED_SECONDS_MAX: f64 = 0.6;

/// The last flush that applying caused.
#[derive(Default)]
pub(super) struct Flusher {
    /// The seconds of applying before it.
    begun_at: f64,
    /// Its thread. Even a flush that does not wait for its tables blocks until the previous flush is done.
    thread: Option<JoinHandle<()>>,
}

impl Drop for Flusher {
    /// The thread keeps the database open.
    fn drop(&mut self) {
        // The panic hook has reported a panic.
        drop(self.thread.take().map(JoinHandle::join));
    }
}

impl Store {
    /// Seconds of processor time that this process has spent on applying.
    pub fn applying_seconds(&self) -> f64 {
        [&self.reading, &self.deciding, &self.recording].iter().map(|spent| spent.0.get()).sum()
    }

    /// Begins a flush on another thread if one is due. A crash before it is done leaves the flush before it.
    pub(super) fn flush_in_time(&self) {
        let (mut flusher, now) = (self.flusher.lock().unwrap_or_else(PoisonError::into_inner), self.applying_seconds());
        // A flush that still waits will include this entry.
        let is_waiting = flusher.thread.as_ref().is_some_and(|thread| !thread.is_finished());
        if now - flusher.begun_at < UNFLUSHED_SECONDS_MAX || is_waiting {
            return;
        }
        // The next write meets whatever is wrong with the database, and handles it.
        let postponed = |error: &dyn std::error::Error| tracing::warn!(%error, "the database flush is postponed");
        let view = self.view();
        let flush = move || view.db.begin_flush().unwrap_or_else(|error| postponed(&error));
        flusher.thread = Builder::new().name("flusher".to_owned()).spawn(flush).map_err(|error| postponed(&error)).ok();
        flusher.begun_at = now;
    }
}
