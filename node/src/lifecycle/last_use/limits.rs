//! Limits of tracking the last use of credentials.

use std::time::Duration;

/// How often a credential's use is noted again, and the table is shared and saved.
pub const INTERVAL: Duration = Duration::from_secs(30);
/// How long a listing waits for the other nodes.
pub const LISTING_WAIT_MAX: Duration = Duration::from_millis(500);
/// How long the periodic exchange waits for them.
pub const ROUND_WAIT_MAX: Duration = Duration::from_secs(5);
/// Most uses in one response between nodes.
pub const PAGE: usize = 10_000;
/// Slots of the filter for repeated uses. Two busy credentials that share a slot only take the lock more often.
pub const SLOTS: usize = 1 << 14;
