//! Times and durations as people type and read them. Every program's flags use these parsers.
//!
//! Stored bytes and the API have one strict form, which [`Time::parse`] reads.

mod body;
mod duration;
mod timestamp;

use std::time::{SystemTime, UNIX_EPOCH};

use assent_ledger::ids::Time;

pub use body::with_readable_times;
pub use duration::{Unit, parse_duration, parse_in};

const MICROS_PER_SECOND: u64 = 1_000_000;

/// The reason why an argument is not a time or a duration. Each message gives examples.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ParseError {
    /// Neither a timestamp, a date nor an age.
    #[error(
        "expected a time such as 2026-01-02T03:04:05Z or 2026-01-02T04:04:05+01:00, a date such as 2026-01-02 (midnight UTC), \
         or an age such as 90m or 7d"
    )]
    Time,
    /// Not a duration.
    #[error("expected a duration such as 45s, 90m, 1h30m or 7d")]
    Duration,
    /// Neither a number nor a duration that is a multiple of the flag's unit.
    #[error("expected a whole number of {}, or a duration such as {}", .0.name(), .0.examples())]
    Count(Unit),
    /// A duration outside of the flag's range.
    #[error("expected {min} to {max} {}", .unit.name())]
    Range {
        /// The smallest value.
        min: u64,
        /// The largest value.
        max: u64,
        /// The unit of both.
        unit: Unit,
    },
}

/// The system clock's time.
#[cfg_attr(target_family = "wasm", expect(clippy::disallowed_methods, reason = "the page does not call it"))]
pub fn now() -> Time {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Time(u64::try_from(since.as_micros()).unwrap_or(u64::MAX))
}

/// Parses an RFC 3339 timestamp, a date, or an age that counts back from `now`.
///
/// Seconds and the offset are optional; the default offset is UTC. The result is clamped to the years 1970 to 9999.
pub fn parse_time(text: &str, now: Time) -> Result<Time, ParseError> {
    match parse_duration(text) {
        Ok(age) => Ok(Time(now.0.saturating_sub(u64::try_from(age.as_micros()).unwrap_or(u64::MAX)))),
        Err(_) => timestamp::parse(text.trim()).ok_or(ParseError::Time),
    }
}

/// Parses a non-empty run of ASCII digits; unlike `str::parse`, without a sign.
fn digits(text: &str) -> Option<u64> {
    text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok()).flatten()
}
