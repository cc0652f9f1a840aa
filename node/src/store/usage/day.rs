//! Calendar days in UTC.

use std::fmt;

use assent_kernel::limits::DAY_MICROS;
use assent_ledger::ids::Time;

/// A UTC day, as the number of days since 1970. It is shown as `YYYY-MM-DD`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Day(pub(super) u32);

impl Day {
    /// The day of a time.
    pub fn of(time: Time) -> Day {
        Day(u32::try_from(time.0 / DAY_MICROS).unwrap_or(u32::MAX))
    }

    /// Parses `YYYY-MM-DD`.
    pub fn parse(text: &str) -> Option<Day> {
        Time::parse(format!("{text}T00:00:00.000000Z").as_bytes()).map(Day::of)
    }

    /// The midnight at which the next day starts.
    pub fn end(self) -> Time {
        Time((u64::from(self.0) + 1).saturating_mul(DAY_MICROS))
    }

    /// The day that is `days` earlier.
    #[must_use]
    pub const fn minus(self, days: u32) -> Day {
        Day(self.0.saturating_sub(days))
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = Time(u64::from(self.0).saturating_mul(DAY_MICROS)).to_string();
        f.write_str(start.split('T').next().unwrap_or_default())
    }
}
