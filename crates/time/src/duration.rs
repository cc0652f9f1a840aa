//! Durations such as `7d` and `1h30m`.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::{ParseError, digits};

/// Unit suffixes with their length in milliseconds, longest first.
const SUFFIXES: [(&str, u64); 6] =
    [("w", 604_800_000), ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

/// The unit in which a flag reads a bare number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// Milliseconds.
    Milliseconds,
    /// Seconds.
    Seconds,
    /// Hours.
    Hours,
    /// Days of 24 hours.
    Days,
}

impl Unit {
    const fn millis(self) -> u128 {
        match self {
            Unit::Milliseconds => 1,
            Unit::Seconds => 1_000,
            Unit::Hours => 3_600_000,
            Unit::Days => 86_400_000,
        }
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Unit::Milliseconds => "milliseconds",
            Unit::Seconds => "seconds",
            Unit::Hours => "hours",
            Unit::Days => "days",
        }
    }

    pub(crate) const fn examples(self) -> &'static str {
        match self {
            Unit::Milliseconds => "250ms or 1m30s",
            Unit::Seconds => "45s, 90m, 1h30m or 7d",
            Unit::Hours => "12h or 7d",
            Unit::Days => "30d or 52w",
        }
    }
}

/// Parses whole numbers with the units `w`, `d`, `h`, `m`, `s` and `ms`, longest unit first. Case and spaces are ignored, but `M` alone is ambiguous.
pub fn parse_duration(text: &str) -> Result<Duration, ParseError> {
    let millis = millis(text).ok_or(ParseError::Duration)?;
    Ok(u64::try_from(millis).map_or(Duration::MAX, Duration::from_millis))
}

/// Parses a bare number of `unit`, or a duration that is a multiple of it. Nothing is rounded.
pub fn parse_in(text: &str, unit: Unit, range: RangeInclusive<u64>) -> Result<u64, ParseError> {
    let of_duration = || millis(text).filter(|millis| millis % unit.millis() == 0).map(|millis| millis / unit.millis());
    let count = text.trim().parse::<u128>().ok().or_else(of_duration).ok_or(ParseError::Count(unit))?;
    let count = u64::try_from(count).ok().filter(|count| range.contains(count));
    count.ok_or(ParseError::Range { min: *range.start(), max: *range.end(), unit })
}

fn millis(text: &str) -> Option<u128> {
    // Many tools read `1M` as a month.
    if split_while(text.trim(), char::is_ascii_digit).1 == "M" {
        return None;
    }
    // Shared by all parts, so that each unit occurs at most once and in order.
    let mut suffixes = SUFFIXES.iter();
    let (mut rest, mut total) = (text.trim(), 0);
    loop {
        let (number, after) = split_while(rest, char::is_ascii_digit);
        let (suffix, after) = split_while(after, char::is_ascii_alphabetic);
        let (_, length) = suffixes.find(|(known, _)| known.eq_ignore_ascii_case(suffix))?;
        total += u128::from(digits(number)?) * u128::from(*length);
        if after.is_empty() {
            return Some(total);
        }
        rest = after;
    }
}

/// The leading characters that match, and the rest without leading spaces.
fn split_while(text: &str, matches: fn(&char) -> bool) -> (&str, &str) {
    let (start, rest) = text.split_at(text.find(|c| !matches(&c)).unwrap_or(text.len()));
    (start, rest.trim_start())
}
