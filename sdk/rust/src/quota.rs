//! The names of the quotas, and their limits as people write them.

/// Every quota, in the order in which nodes list them.
pub const NAMES: [&str; 10] = [
    "requests_per_second",
    "bytes_per_second",
    "stored_bytes_per_day",
    "open_runs",
    "waiting_calls",
    "running_calls",
    "memory_values",
    "policy_bytes",
    "credentials",
    "streams",
];

const UNLIMITED: &str = "unlimited";

/// Units of size, largest first.
const UNITS: [(&str, u64); 8] = [
    ("TiB", 1 << 40),
    ("TB", 1_000_000_000_000),
    ("GiB", 1 << 30),
    ("GB", 1_000_000_000),
    ("MiB", 1 << 20),
    ("MB", 1_000_000),
    ("KiB", 1 << 10),
    ("kB", 1_000),
];

/// A text that is not a limit of the quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LimitError {
    /// The quota counts things.
    #[error("expected a whole number such as 100, or `unlimited`")]
    NotCount,
    /// The quota is in bytes.
    #[error("expected a size such as 500000, 10MiB or 1.5GB, or `unlimited`")]
    NotSize,
    /// The amount does not fit in 64 bits.
    #[error("the limit is too large; use `unlimited` for no limit")]
    TooLarge,
}

/// Whether a quota is measured in bytes.
pub fn is_size(quota: &str) -> bool {
    quota.contains("bytes")
}

/// Reads a limit; `None` is unlimited. Letter case is ignored. A size may have a decimal (`MB`, `M`) or binary (`MiB`, `Mi`) unit, and is
/// rounded down to whole bytes.
pub fn parse_limit(quota: &str, text: &str) -> Result<Option<u64>, LimitError> {
    let text = text.trim().to_ascii_lowercase();
    if text == UNLIMITED {
        return Ok(None);
    }
    let invalid = if is_size(quota) { LimitError::NotSize } else { LimitError::NotCount };
    let (number, unit) = text.split_at(text.find(|c: char| !matches!(c, '0'..='9' | '.' | '_')).unwrap_or(text.len()));
    let factor = match unit.trim_start() {
        "" => 1,
        unit if is_size(quota) => factor_of(unit).ok_or(invalid)?,
        _ => return Err(invalid),
    };
    let number = number.replace('_', "");
    let (whole, fraction) = match number.split_once('.') {
        Some((_, fraction)) if factor == 1 || fraction.is_empty() || fraction.contains('.') => return Err(invalid),
        parts => parts.unwrap_or((&number, "")),
    };
    if whole.is_empty() {
        return Err(invalid);
    }
    let part = fraction.bytes().rev().fold(0, |part, digit| (part + u64::from(digit - b'0') * factor) / 10);
    let amount = whole.parse::<u64>().ok().and_then(|whole| whole.checked_mul(factor)?.checked_add(part));
    amount.map(Some).ok_or(LimitError::TooLarge)
}

fn factor_of(unit: &str) -> Option<u64> {
    let prefix = unit.strip_suffix('b').unwrap_or(unit);
    let mut units = UNITS.into_iter().chain([("B", 1)]);
    units.find(|(name, _)| name.trim_end_matches('B').eq_ignore_ascii_case(prefix)).map(|(_, factor)| factor)
}

/// An amount, exactly: a size has the largest unit that divides it.
pub fn format_amount(quota: &str, amount: u64) -> String {
    match UNITS.into_iter().find(|(_, factor)| is_size(quota) && amount > 0 && amount.is_multiple_of(*factor)) {
        Some((unit, factor)) => format!("{}{unit}", amount / factor),
        None => amount.to_string(),
    }
}

/// A limit as [`parse_limit`] reads it.
pub fn format_limit(quota: &str, limit: Option<u64>) -> String {
    limit.map_or_else(|| UNLIMITED.to_owned(), |amount| format_amount(quota, amount))
}

#[cfg(test)]
mod tests {
    use assent_kernel::terms::quota::Quota;

    use super::*;

    #[test]
    fn the_quota_names_are_those_of_the_kernel() {
        assert_eq!(NAMES, Quota::ALL.map(Quota::name));
        let sizes: Vec<_> = NAMES.into_iter().filter(|name| is_size(name)).collect();
        assert_eq!(sizes, ["bytes_per_second", "stored_bytes_per_day", "policy_bytes"]);
    }

    #[test]
    fn a_quota_size_is_read_in_any_usual_spelling_and_written_exactly() {
        for (text, limit, written) in [
            ("10MiB", Some(10 << 20), "10MiB"),
            (" 10 mb ", Some(10_000_000), "10MB"),
            ("10Mi", Some(10 << 20), "10MiB"),
            ("2G", Some(2_000_000_000), "2GB"),
            ("1.5GiB", Some(3 << 29), "1536MiB"),
            ("0.1 KiB", Some(102), "102"),
            ("1_025 B", Some(1_025), "1025"),
            ("0", Some(0), "0"),
            ("18446744073709551615", Some(u64::MAX), "18446744073709551615"),
            ("Unlimited", None, "unlimited"),
        ] {
            assert_eq!(parse_limit("policy_bytes", text), Ok(limit), "{text}");
            assert_eq!(format_limit("policy_bytes", limit), written);
            assert_eq!(parse_limit("policy_bytes", written), Ok(limit), "{written}");
        }
        assert_eq!(format_limit("streams", Some(1_024)), "1024");
    }

    #[test]
    fn an_unclear_quota_limit_is_an_error() {
        for text in ["", "-1", "1.5", "1,000", "MiB", "10 MiB/s", "1.MB", ".5MB", "1.2.3MB", "1e6", "none", "１"] {
            assert_eq!(parse_limit("policy_bytes", text), Err(LimitError::NotSize), "{text}");
            assert_eq!(parse_limit("streams", text), Err(LimitError::NotCount), "{text}");
        }
        assert_eq!(parse_limit("streams", "10MiB"), Err(LimitError::NotCount));
        for text in ["18446744073709551616", "16777216TiB"] {
            assert_eq!(parse_limit("policy_bytes", text), Err(LimitError::TooLarge), "{text}");
        }
    }
}
