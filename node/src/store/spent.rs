//! Processor time of applying. Its serial part is the ceiling of a ledger on any hardware.

use std::sync::atomic::AtomicU64;

use prometheus_client::metrics::counter::Counter;
use rustix::time::{ClockId, clock_gettime};

/// Seconds of processor time; clones count together.
#[derive(Clone, Default)]
pub struct Spent(pub Counter<f64, AtomicU64>);

impl Spent {
    /// Does the work on this thread and counts what it took.
    pub(super) fn on<T>(&self, work: impl FnOnce() -> T) -> T {
        let before = thread_seconds();
        let done = work();
        self.0.inc_by(thread_seconds() - before);
        done
    }
}

fn thread_seconds() -> f64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}
