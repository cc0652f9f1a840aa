//! The section `[history]`.

use std::time::Duration;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// A request can be retried for a day, and its response is built from its entry.
const KEEP_MIN: Duration = Duration::from_secs(2 * 86_400);
/// An environment variable, because [`History`] is a released type and cannot get a field.
const SCRUB_PERIOD: &str = "ASSENT_SCRUB_PERIOD";
/// Each pass downloads all pruned history, so `3m` for three months would be expensive.
const SCRUB_PERIOD_MIN: Duration = Duration::from_secs(86_400);

/// How often a node rereads its pruned history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ScrubPeriod {
    Unset,
    Off,
    Every(Duration),
}

/// How much history this node keeps on its own disk.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct History {
    /// The age from which archived entries are pruned. Default: never.
    #[serde(deserialize_with = "duration")]
    pub keep: Option<Duration>,
    /// Whether to prune although the archive is not proven to be write-once. Default: no.
    pub allow_unproven: bool,
    /// Whether `keep` may be less than two days. Default: no.
    pub allow_short: bool,
    /// Whether an operator may resume with an archive that lacks what this node has pruned. Default: no.
    pub allow_lost: bool,
    /// Memory for what was read from the archive. Default 64 MiB.
    pub cache_bytes: usize,
}

impl Default for History {
    fn default() -> Self {
        History { keep: None, allow_unproven: false, allow_short: false, allow_lost: false, cache_bytes: 64 << 20 }
    }
}

fn duration<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Duration>, D::Error> {
    // A bare number could mean seconds or days.
    let text = String::deserialize(from).ok().filter(|text| text.contains(char::is_alphabetic));
    let text = text.ok_or_else(|| D::Error::custom(r#"expected a duration with its unit, such as "7d""#))?;
    assent_time::parse_duration(&text).map(Some).map_err(D::Error::custom)
}

impl History {
    pub(crate) fn scrub_period(&self) -> Result<ScrubPeriod, &'static str> {
        self.parse_scrub_period(std::env::var_os(SCRUB_PERIOD).unwrap_or_default().to_string_lossy().trim())
    }

    fn parse_scrub_period(&self, text: &str) -> Result<ScrubPeriod, &'static str> {
        let min = if self.allow_short { Duration::from_secs(1) } else { SCRUB_PERIOD_MIN };
        match (text, assent_time::parse_duration(text)) {
            ("", _) => Ok(ScrubPeriod::Unset),
            ("off", _) => Ok(ScrubPeriod::Off),
            (_, Ok(period)) if period >= min && text.contains(char::is_alphabetic) => Ok(ScrubPeriod::Every(period)),
            _ => Err("must be off, or a duration of at least 1d, such as 90d"),
        }
    }

    /// The key that is wrong, and why.
    pub(super) fn check(&self) -> Result<(), (&'static str, String)> {
        self.scrub_period().map_err(|why| (SCRUB_PERIOD, why.to_owned()))?;
        let why = match self.keep {
            Some(Duration::ZERO) => "must not be zero; remove it to keep all history",
            Some(keep) if keep < KEEP_MIN && !self.allow_short => {
                "must be at least 2d, or a retried request could depend on the archive; history.allow_short = true accepts that"
            }
            _ => return Ok(()),
        };
        Err(("history.keep", why.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scrub_period_is_off_or_at_least_a_day() {
        let parse = |text: &str| History::default().parse_scrub_period(text).ok();
        let accepted = [ScrubPeriod::Unset, ScrubPeriod::Off, ScrubPeriod::Every(SCRUB_PERIOD_MIN)];
        assert_eq!(["", "off", "1d"].map(parse), accepted.map(Some));
        assert_eq!(["3m", "0d", "100000", "never"].map(parse), [None; 4]);
    }

    #[test]
    fn a_short_or_ambiguous_window_is_refused() {
        let accepts = |text: &&str| toml::from_str::<History>(text).is_ok_and(|history| history.check().is_ok());
        assert!(["", "keep = '7d'", "keep = '48h'", "keep = '6h'\nallow_short = true"].iter().all(accepts));
        let refused = ["keep = 7", "keep = '7'\nallow_short = true", "keep = '3m'", "keep = '0d'\nallow_short = true"];
        assert!(!refused.iter().any(accepts));
    }
}
