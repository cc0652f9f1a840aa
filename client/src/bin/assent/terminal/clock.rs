//! The system clock, and the value parsers of flags that take a time or a duration.

use assent_ledger::ids::Time;
pub use assent_time::now;
use assent_time::{ParseError, Unit, parse_in, parse_time};

/// A timestamp, a date or an age.
pub fn time(text: &str) -> Result<Time, ParseError> {
    parse_time(text, now())
}

/// Like [`time`], in the one form that the API accepts.
pub fn timestamp(text: &str) -> Result<String, ParseError> {
    time(text).map(|time| time.to_string())
}

/// A duration in milliseconds.
pub fn milliseconds(text: &str) -> Result<u64, ParseError> {
    parse_in(text, Unit::Milliseconds, 0..=u64::MAX)
}

/// A duration in seconds.
pub fn seconds(text: &str) -> Result<u64, ParseError> {
    parse_in(text, Unit::Seconds, 0..=u64::MAX)
}

/// A duration of at least `MIN` seconds, for a 32-bit field.
pub fn seconds_u32<const MIN: u64>(text: &str) -> Result<u32, ParseError> {
    count_u32(text, Unit::Seconds, MIN)
}

/// A duration in days.
pub fn days(text: &str) -> Result<u32, ParseError> {
    count_u32(text, Unit::Days, 0)
}

fn count_u32(text: &str, unit: Unit, min: u64) -> Result<u32, ParseError> {
    parse_in(text, unit, min..=u32::MAX.into()).map(|count| u32::try_from(count).unwrap_or(u32::MAX))
}
