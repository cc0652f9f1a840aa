//! Exact comparison of decimal numbers of any length.

use std::cmp::Ordering;

/// A longer exponent is clamped to this. It is far beyond a condition's numbers, so comparisons with those stay exact.
const EXPONENT_MAX: i64 = 1 << 60;

/// `±0.digits × 10^exponent`, without leading and trailing zeros, so that equal numbers are identical. Zero has no digits.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Decimal {
    is_negative: bool,
    exponent: i64,
    digits: String,
}

impl Decimal {
    /// Parses a number in JSON's syntax; leading zeros are accepted.
    pub fn parse(text: &str) -> Option<Decimal> {
        let unsigned = text.strip_prefix('-');
        let rest = unsigned.unwrap_or(text);
        let (mantissa, exponent) = rest.split_once(['e', 'E']).unwrap_or((rest, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
        let magnitude = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
        if [whole, fraction, magnitude].iter().any(|part| part.is_empty() || !part.bytes().all(|b| b.is_ascii_digit()))
        {
            return None;
        }
        let all = format!("{whole}{fraction}");
        let significant = all.trim_start_matches('0');
        if significant.is_empty() {
            return Some(Decimal::default());
        }
        let magnitude = magnitude.parse().unwrap_or(EXPONENT_MAX).min(EXPONENT_MAX);
        let point = i64::try_from(significant.len()).ok()? - i64::try_from(fraction.len()).ok()?;
        Some(Decimal {
            is_negative: unsigned.is_some(),
            exponent: if exponent.starts_with('-') { point - magnitude } else { point + magnitude },
            digits: significant.trim_end_matches('0').to_owned(),
        })
    }

    /// The order of the two values.
    pub fn compare(&self, other: &Decimal) -> Ordering {
        let by_magnitude = self.magnitude().cmp(&other.magnitude());
        match (self.is_negative, other.is_negative) {
            (false, false) => by_magnitude,
            (true, true) => by_magnitude.reverse(),
            (false, true) => Ordering::Greater,
            (true, false) => Ordering::Less,
        }
    }

    fn magnitude(&self) -> (bool, i64, &str) {
        (!self.digits.is_empty(), self.exponent, &self.digits)
    }
}
