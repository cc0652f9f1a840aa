//! Intervals and budgets of the backup.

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
/// Longest time that a restore waits for the archive to list its lineages.
pub const ARCHIVE_PROBE_WAIT: Duration = Duration::from_secs(10);
/// Most bytes of one tenant's entries that a restore reads from a lost span.
pub const LOST_BUNDLE_BYTES_MAX: usize = 1 << 30;
/// Tenants whose entries it reads concurrently.
pub const LOST_BUNDLES_AT_ONCE: usize = 8;
/// Attempts after which a rehearsal reports a failure.
pub const REHEARSAL_ATTEMPTS: usize = 3;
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
/// A copy that is due by size waits this many times as long as the last copy took.
pub const COPY_REST_FACTOR: u32 = 4;
/// Most log pieces, and most parts, that are read to prove whose backup it is.
pub const OWNERSHIP_FILES_MAX: usize = 8;
/// Files that a restore or a check fetches concurrently.
pub const READ_AHEAD: usize = 8;
/// Most bytes that are read of an object. No node writes a longer one, so it counts as damaged.
pub const OBJECT_BYTES_MAX: usize = 256 << 20;
/// Objects that are deleted from a bucket between two checks of the leader's term.
pub const BUCKET_DELETE_BATCH: usize = 250;
/// Interval at which a bucket's settings are read again.
pub const BUCKET_POLICY_EVERY: Duration = Duration::from_secs(60);
/// Interval at which a follower reads the leader's position from a bucket.
pub const BUCKET_FOLLOW_EVERY: Duration = Duration::from_secs(20);

/// The pause between checks of a healthy bucket. Each page of 1,000 objects is billed, but erasure needs several checks per batch time.
pub fn bucket_pause(objects: usize, erasure_batch: Duration) -> Duration {
    Duration::from_secs((objects as u64 / 1000 * 5).clamp(60, 300)).min(erasure_batch / 3)
}

/// The pause after a check of this duration: checks take a fifth of the time, unless that would delay them too long.
pub fn pause_after(check: Duration) -> Duration {
    check.saturating_mul(4).clamp(CHECK_PAUSE_MIN, CHECK_PAUSE_MAX)
}
