//! Limits of the leader's retention work.

use std::time::Duration;

/// The pause between two rounds.
pub(super) const PAUSE: Duration = Duration::from_secs(1);
/// Each tenant that has opted in lengthens the pause, so that looking for work takes a bounded share of a core.
pub(super) const PAUSE_PER_TENANT: Duration = Duration::from_millis(10);
/// The pause before a tenant's failed expiry is retried.
pub(super) const RETRY: Duration = Duration::from_secs(10);
/// Spans whose legal holds are read concurrently.
pub(super) const SPANS_AT_ONCE: usize = 16;
/// The time in which the storage must return their holds.
pub(super) const STORAGE_TIMEOUT: Duration = Duration::from_secs(60);
/// Most spans that one entry expires. This bounds the time between reading a hold and destroying keys.
pub(super) const SPANS_PER_EXPIRY_MAX: u64 = 16_384;
/// Most holds that one check records. Further held spans extend the last one, which then covers more than necessary.
pub(super) const HOLDS_PER_CHECK_MAX: usize = 16;
/// Nodes record no hold for a tenant that has this many, so that people can still place theirs.
pub(super) const IMPORTED_HOLDS_MAX: usize = assent_kernel::limits::HOLDS_MAX / 2;
/// Objects whose legal hold flags are checked concurrently.
pub(super) const FLAGS_AT_ONCE: usize = 8;
/// Such batches after which the leader reads the recorded holds again and turns to new spans.
pub(super) const FLAG_BATCHES_PER_TURN: usize = 32;
/// Failing objects that the leader skips and retries. With more, the bucket itself is failing, and the leader waits.
pub(super) const FLAG_FAILURES_MAX: usize = 32;
/// The time that a scheduled `assent hold sync` has to flag a new object: half of the shortest lock.
pub(super) const FLAGS_GRACE_MICROS: u64 = assent_kernel::limits::DAY_MICROS / 2;
/// The interval at which all flags are read again, because other tools can clear them.
pub(super) const FLAGS_REREAD: Duration = Duration::from_secs(86_400);
/// The pause after each step that removes an off-boarded tenant's state. It is several times as long as the step.
pub(super) const SWEEP_PAUSE: Duration = Duration::from_millis(50);
/// The outstanding decisions that one such step removes.
pub(super) const SWEEP_DECISIONS_MAX: usize = 64;
/// The steps after which the other off-boarded tenants have their turn.
pub(super) const SWEEP_STEPS_PER_TURN: usize = 100;
/// State records that are read at once.
pub(super) const PAGE_ROWS: usize = 256;
/// The longest ledger time between two searches for a tenant's idle runs.
pub(super) const IDLE_SEARCH_SECONDS_MAX: u32 = 3_600;
