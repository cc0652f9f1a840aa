//! Limits of scrubbing.

use std::time::Duration;

/// The target duration of a pass, in hot windows.
pub const WINDOWS_PER_PASS: u32 = 4;
/// The window of a node that took over a floor and has no `history.keep`.
pub const WINDOW_DEFAULT: Duration = Duration::from_secs(7 * 86_400);
/// A pause is at least this many times as long as the reads before it.
pub const PAUSE_PER_READ: u32 = 4;
/// The shortest pause between two spans.
pub const PAUSE_MIN: Duration = Duration::from_millis(250);
/// The longest, so that a repair is noticed soon.
pub const PAUSE_MAX: Duration = Duration::from_secs(600);
/// The pause while there is nothing to read.
pub const IDLE_PAUSE: Duration = Duration::from_secs(2);
/// The pause after the storage has failed.
pub const RETRY_AFTER: Duration = Duration::from_secs(60);
/// Failures after which a span is reported and skipped, so that one unreadable object does not stop the pass.
pub const ATTEMPTS_MAX: u32 = 30;
/// Most damaged spans that are remembered. A later pass finds the others again.
pub const DAMAGED_MAX: usize = 100;
/// How often the position is saved.
pub const SAVE_EVERY: Duration = Duration::from_secs(60);

const _: () = assert!(PAUSE_MIN.as_millis() <= PAUSE_MAX.as_millis());
