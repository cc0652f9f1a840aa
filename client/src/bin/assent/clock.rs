//! The system clock.

use std::time::{SystemTime, UNIX_EPOCH};

use assent_ledger::ids::Time;

/// The current time.
pub fn now() -> Time {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time(u64::try_from(since.as_micros()).unwrap_or(u64::MAX))
}
