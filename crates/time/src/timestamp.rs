//! RFC 3339 timestamps and dates.

use assent_ledger::ids::Time;

use crate::{MICROS_PER_SECOND, digits};

const SECONDS_PER_DAY: u64 = 86_400;
/// The Gregorian calendar repeats after 400 years, which have this many days.
const DAYS_PER_CYCLE: i64 = 146_097;

/// Parses `DATE[(T|t| )HH:MM[:SS[.FRACTION]]][Z|z|±HH[[:]MM]]`.
pub fn parse(text: &str) -> Option<Time> {
    let (date, rest) = text.split_at_checked("YYYY-MM-DD".len())?;
    let (clock, offset) = rest.split_at(rest.find(['Z', 'z', '+', '-']).unwrap_or(rest.len()));
    let micros = if clock.is_empty() { 0 } else { micros_of_day(clock.strip_prefix(['T', 't', ' '])?)? };
    let seconds = days_since_1970(date)? * SECONDS_PER_DAY.cast_signed() - offset_seconds(offset)?;
    let micros = seconds * MICROS_PER_SECOND.cast_signed() + micros.cast_signed();
    Some(Time(u64::try_from(micros).unwrap_or(0)).min(Time::MAX))
}

fn days_since_1970(date: &str) -> Option<i64> {
    let (year, month_and_day) = date.split_at_checked(4)?;
    let year = digits(year)?;
    // `Time` validates the date, but begins in 1970: it gets the same date of the cycle that begins in 2000.
    let shifted = Time::parse(format!("{}{month_and_day}T00:00:00.000000Z", 2000 + year % 400).as_bytes())?;
    let cycles = (year / 400).cast_signed() - 2000 / 400;
    Some((shifted.unix_seconds() / SECONDS_PER_DAY).cast_signed() + cycles * DAYS_PER_CYCLE)
}

fn micros_of_day(clock: &str) -> Option<u64> {
    let (hour, rest) = clock.split_once(':')?;
    let (minute, second) = rest.split_once(':').unwrap_or((rest, "00"));
    let (second, fraction) = second.split_once('.').unwrap_or((second, "0"));
    // A leap second counts as the first second of the next minute, as in Unix time.
    let seconds = two_digits(hour, 23)? * 3_600 + two_digits(minute, 59)? * 60 + two_digits(second, 60)?;
    Some(seconds * MICROS_PER_SECOND + micros_of_fraction(fraction)?)
}

/// Rounds up, which keeps `since <= time` and `time < until` exact for times in whole microseconds.
fn micros_of_fraction(fraction: &str) -> Option<u64> {
    if fraction.is_empty() || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let (micros, finer) = fraction.split_at(fraction.len().min(6));
    Some(digits(&format!("{micros:0<6}"))? + u64::from(finer.bytes().any(|byte| byte != b'0')))
}

fn offset_seconds(offset: &str) -> Option<i64> {
    let (sign, rest) = match offset.split_at_checked(1) {
        None | Some(("Z" | "z", "")) => return Some(0),
        Some(("+", rest)) => (1, rest),
        Some(("-", rest)) => (-1, rest),
        Some(_) => return None,
    };
    let (hours, minutes) = rest.split_at_checked(2)?;
    let minutes = if minutes.is_empty() { "00" } else { minutes.strip_prefix(':').unwrap_or(minutes) };
    Some(sign * (two_digits(hours, 23)? * 3_600 + two_digits(minutes, 59)? * 60).cast_signed())
}

fn two_digits(text: &str, max: u64) -> Option<u64> {
    digits(text).filter(|number| text.len() == 2 && *number <= max)
}
