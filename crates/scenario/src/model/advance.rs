//! The length of an `advance` step. A time of day lets one case run on ledgers whose clocks differ.

use assent_ledger::ids::Time;
use assent_time::parse_time;

use super::Advance;

const DAY_SECONDS: u64 = 86_400;
/// The first is that of 1970-01-05.
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
/// Steps take time. A time that passed less than this long ago is the present, and not the next day or week.
const PRESENT_SECONDS: u64 = 60;

/// The reason why the clock cannot move to `to`.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AdvanceError {
    #[error("give either `seconds` or `to`")]
    TwoLengths,
    #[error("`to: {0}` is not a time; write 09:30, Sat 09:30+01:00 or 2030-07-01T09:30+02:00")]
    Syntax(String),
    #[error(
        "`to: {0}` is in the past: the clock shows {1}; write a later time, or a weekday and time such as Sat 09:30"
    )]
    Past(String, Time),
}

/// The public `Driver` trait reports errors as strings.
impl From<AdvanceError> for String {
    fn from(error: AdvanceError) -> String {
        error.to_string()
    }
}

impl Advance {
    /// The seconds by which it moves a clock that shows `now`.
    pub(crate) fn seconds_from(&self, now: Time) -> Result<u64, AdvanceError> {
        let Some(to) = &self.to else { return Ok(self.seconds) };
        if self.seconds > 0 {
            return Err(AdvanceError::TwoLengths);
        }
        let seconds = |time: Time| time.0 / 1_000_000;
        let parse = |text: &str| parse_time(text, now).ok().filter(|_| text.contains('-')).map(seconds);
        let earliest = seconds(now).saturating_sub(PRESENT_SECONDS);
        let weekday = WEEKDAYS.iter().zip(5..).find_map(|(name, day)| Some((day, to.strip_prefix(name)?.trim(), 7)));
        let (day, clock, days) = weekday.unwrap_or((5, to.as_str(), 1));
        let period = days * DAY_SECONDS;
        let recurring = parse(&format!("1970-01-{day:02}T{clock}"));
        let next = recurring.map(|first| first + earliest.saturating_sub(first).next_multiple_of(period));
        match next.or_else(|| parse(to)) {
            Some(target) if target >= earliest => Ok(target.saturating_sub(seconds(now))),
            Some(_) => Err(AdvanceError::Past(to.clone(), now)),
            None => Err(AdvanceError::Syntax(to.clone())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_moves_to_the_next_occurrence() {
        let tuesday = parse_time("2030-01-01T10:00:05.5Z", Time(0)).unwrap();
        let advance = |to: &str| Advance { to: Some(to.to_owned()), ..Advance::default() }.seconds_from(tuesday);
        for (to, hours) in [("11:00", 1), ("09:00", 23), ("12:00+01:00", 1), ("Tue 09:00", 167), ("2030-01-02", 14)] {
            assert_eq!(advance(to).unwrap(), hours * 3_600 - 5, "{to}");
        }
        assert_eq!(advance("Tue 10:00").unwrap(), 0);
        assert!(matches!(advance("2029-12-31"), Err(AdvanceError::Past(..))));
        for to in ["5m", "Monday 09:00", "25:00", ""] {
            assert!(matches!(advance(to), Err(AdvanceError::Syntax(_))), "{to}");
        }
    }
}
