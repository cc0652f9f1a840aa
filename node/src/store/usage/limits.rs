//! The limits of the usage table.

/// Days of usage that are kept for each tenant, including today: any three calendar months. The keys of past days depend on it.
pub const HISTORY_DAYS: u32 = 92;
/// Entries that are read to count what an older release applied. The node does not serve meanwhile, so this bounds the delay to seconds.
pub(super) const CATCH_UP_ENTRIES_MAX: u64 = 500_000;
