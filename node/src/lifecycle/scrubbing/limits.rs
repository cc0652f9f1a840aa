//! Limits of scrubbing.

use std::time::Duration;

/// The target duration of a pass, unless the operator sets one.
pub const PERIOD_DEFAULT: Duration = Duration::from_secs(90 * 86_400);
/// Bounds the cost of downloads, unless the operator sets a period.
pub const DEFAULT_BYTES_PER_SECOND: usize = 256 << 10;
/// Bounds the cost of requests, unless the operator sets a period.
pub const DEFAULT_PAUSE_MIN: Duration = Duration::from_secs(5);
/// The bytes that a failed read is assumed to have downloaded: a full span.
pub const FAILED_READ_BYTES: usize = 32 << 20;
/// A pause is at least this many times as long as the reads before it.
pub const PAUSE_PER_READ: u32 = 4;
/// The shortest pause between two spans.
pub const PAUSE_MIN: Duration = Duration::from_millis(250);
/// The longest, so that a repair is noticed soon.
pub const PAUSE_MAX: Duration = Duration::from_secs(3_600);
/// The pause after a start, while there is nothing to read, and between rereads of damaged spans.
pub const IDLE_PAUSE: Duration = Duration::from_secs(600);
/// The pause after the storage has failed.
pub const RETRY_AFTER: Duration = Duration::from_secs(60);
/// Failures in a reachable archive after which a span is reported and skipped, so that one unreadable object does not stop the pass.
pub const ATTEMPTS_MAX: u32 = 10;
/// Most damaged spans that are remembered. A later pass finds the others again.
pub const DAMAGED_MAX: usize = 100;
/// How often the position is saved.
pub const SAVE_EVERY: Duration = Duration::from_secs(60);

const _: () = assert!(PAUSE_MIN.as_millis() <= PAUSE_MAX.as_millis());
