//! Intervals and budgets of the backup. docs/operating/backups.md states them.

use std::time::Duration;

/// Interval of log shipping, and so the most that a working backup loses with all nodes.
pub const SHIP_EVERY: Duration = Duration::from_secs(1);
/// Shortest pause between two checks of the directory.
pub const CHECK_PAUSE_MIN: Duration = Duration::from_secs(5);
/// Longest pause between two checks.
const CHECK_PAUSE_MAX: Duration = Duration::from_secs(30);
/// Bytes after which a check stops reading new and changed files; the rotation through all files has the same budget.
pub const SCRUB_BYTES: u64 = 8 << 20;
/// The same budget in files.
pub const SCRUB_FILES: usize = 128;
/// Longest pause between attempts at a copy that keep failing.
pub const COPY_BACKOFF_MAX: Duration = Duration::from_secs(300);
/// Time without progress after which a storage operation counts as hanging.
pub const HANGS_AFTER: Duration = Duration::from_secs(10);
/// Lag that is reported even when no cause is known.
pub const LATE_AFTER: Duration = Duration::from_secs(30);
/// Longest time that a seal waits for the backup.
pub const SEAL_WAIT: Duration = Duration::from_secs(10);
/// Interval at which a lasting problem is logged again.
pub const LOG_AGAIN_AFTER: Duration = Duration::from_secs(60);
/// Most timestamps kept for unshipped entries.
pub const SAMPLES_MAX: usize = 4096;
/// Copies that are kept: the newest, and one to fall back to.
pub const COPIES_KEPT: usize = 2;

/// The pause after a check of this duration: checks take a fifth of the time, unless that would delay them too long.
pub fn pause_after(check: Duration) -> Duration {
    check.saturating_mul(4).clamp(CHECK_PAUSE_MIN, CHECK_PAUSE_MAX)
}
