//! Limits of counting and recording payload reads.

use std::time::Duration;

/// The interval that one count covers, and the delay between its first read and its recording.
pub(super) const MINUTE_MICROS: u64 = 60_000_000;
/// With this many unrecorded counts, a reader's further minutes are added to its newest count.
pub(super) const SEPARATE_MAX: usize = 10_000;
/// With this many unrecorded counts, the reads of further readers are dropped.
pub(super) const COUNTS_MAX: usize = 100_000;
/// With this many unrecorded counts of one credential's refusals, its further methods are counted together.
pub(super) const METHODS_MAX: usize = 8;
/// With this many unrecorded counts of one tenant's refusals, those of further credentials are dropped.
pub(super) const TENANT_REFUSALS_MAX: usize = 1_000;
/// Counts that are proposed concurrently.
pub(super) const IN_FLIGHT_MAX: usize = 64;
/// How often a node looks for counts that are due, and retries.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long one attempt to record a count may take.
pub(super) const ATTEMPT_MAX: Duration = Duration::from_secs(2);
/// How long a stopping node tries to record its counts.
pub(super) const FLUSH_MAX: Duration = Duration::from_secs(3);
/// The pause between a stopping node's attempts.
pub(super) const FLUSH_PAUSE: Duration = Duration::from_millis(100);

const _: () = assert!(SEPARATE_MAX < COUNTS_MAX && ATTEMPT_MAX.as_millis() < FLUSH_MAX.as_millis());
