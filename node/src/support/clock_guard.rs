//! Checks of a node's wall clock against elapsed time. Pure: all times are arguments, in microseconds.

/// One minute.
pub(crate) const MINUTE: u64 = 60_000_000;
/// The largest forward step that is followed immediately.
pub(crate) const STEP_MAX: u64 = MINUTE;
const DAY: u64 = 24 * 60 * MINUTE;
/// The longest step that is probably a virtual machine's pause, which uptime does not count.
const PAUSE_MAX: u64 = 60 * DAY;
/// The time for which such a step is ignored. It is short, because calls fail meanwhile if the step is right.
const PAUSE_HOLD: u64 = MINUTE / 3;
/// The time for which a longer step is ignored.
const STEP_HOLD: u64 = 10 * MINUTE;
/// The longest unconfirmed time that is probably ordinary downtime.
const DOWNTIME_MAX: u64 = 10 * DAY;
/// The speed at which such time is confirmed: a node keeps up if it runs for 15 minutes a day.
const DOWNTIME_SPEED: u64 = 100;
/// The speed for a longer time: a node catches up if it runs during office hours.
const SLOW_SPEED: u64 = 6;
/// Unobserved time that needs no confirmation, so that a restart delays nothing.
pub(crate) const GRACE: u64 = 60 * MINUTE;
/// Ledger time that is ahead loses one part in this many, so that the clocks catch up with it.
const SLEW: u64 = 100;

/// The wall clock and the uptime at one moment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Reading {
    pub wall: u64,
    pub uptime: u64,
}

/// A node's knowledge of the time at one moment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Guard {
    uptime: u64,
    /// The wall clock without a step that is being ignored.
    pub steady: u64,
    /// The newest entry's time plus the time since: the lower bound of ledger time.
    pub floor: u64,
    /// The latest time that has a second source.
    pub confirmed: u64,
    /// The uptime since which a step has lasted without contradiction.
    pub stepped: Option<u64>,
}

impl Guard {
    pub const fn new(reading: Reading) -> Self {
        Guard { uptime: reading.uptime, steady: reading.wall, floor: 0, confirmed: reading.wall, stepped: None }
    }

    /// The state at a later reading.
    pub fn at(self, Reading { wall, uptime }: Reading) -> Self {
        let elapsed = uptime.saturating_sub(self.uptime);
        let expected = self.steady.saturating_add(elapsed);
        let mut floor = self.floor.saturating_add(elapsed - elapsed / SLEW);
        if floor.saturating_sub(wall) <= STEP_MAX {
            // Wait for a clock that is slightly behind. Otherwise an uptime that runs fast would build up a lead.
            floor = floor.min(wall).max(self.floor);
        }
        // A step up to the floor, such as the correction of a clock that was behind, does not move ledger time.
        let step = wall.saturating_sub(expected.max(floor));
        let hold = if step <= PAUSE_MAX { PAUSE_HOLD } else { STEP_HOLD };
        let since = self.stepped.unwrap_or(uptime);
        let is_ignored = step > STEP_MAX && uptime.saturating_sub(since) < hold;
        let steady = if is_ignored { expected } else { wall };
        let speed = if steady.saturating_sub(self.confirmed) <= DOWNTIME_MAX { DOWNTIME_SPEED } else { SLOW_SPEED };
        // A time that neither the clock nor the ledger has reached was confirmed in error.
        let kept = self.confirmed.min(steady.max(floor));
        let confirmed = self.confirmed.saturating_add(elapsed.saturating_mul(speed)).min(steady).max(kept);
        Guard { uptime, steady, floor, confirmed, stepped: is_ignored.then_some(since) }
    }

    /// Accepts a time that another source agrees with.
    pub fn confirm(&mut self, time: u64) {
        self.steady = self.steady.max(time);
        self.confirmed = time;
    }

    /// Restarts the wait for a step, because another source disagrees with it.
    pub fn contradict(&mut self) {
        self.stepped = self.stepped.and(Some(self.uptime));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOON: u64 = 1_900_000_000_000_000;
    const WEEK: u64 = 7 * DAY;
    const YEAR: u64 = 365 * DAY;

    fn after(uptime: u64, ahead: u64) -> Reading {
        Reading { wall: NOON + uptime + ahead, uptime }
    }

    fn started() -> Guard {
        Guard { floor: NOON, ..Guard::new(after(0, 0)) }
    }

    #[test]
    fn a_brief_step_is_ignored_and_sleep_is_not() {
        let stepped = started().at(after(MINUTE, WEEK));
        assert_eq!((stepped.steady, stepped.confirmed), (NOON + MINUTE, NOON + MINUTE));
        let slept = stepped.at(after(WEEK, 0));
        assert_eq!((slept.steady, slept.confirmed, slept.stepped), (NOON + WEEK, NOON + WEEK, None));
    }

    #[test]
    fn a_step_of_a_year_is_followed_late_and_confirmed_slowly() {
        let stepped = started().at(after(0, YEAR));
        assert_eq!(stepped.at(after(MINUTE, YEAR)).steady, NOON + MINUTE);
        let followed = stepped.at(after(10 * MINUTE, YEAR));
        assert_eq!((followed.steady, followed.confirmed), (NOON + YEAR + 10 * MINUTE, NOON + 60 * MINUTE));
    }

    #[test]
    fn a_pause_of_a_day_is_followed_in_seconds_and_confirmed_in_minutes() {
        let followed = started().at(after(0, DAY)).at(after(MINUTE / 3, DAY));
        assert_eq!(followed.steady, NOON + DAY + MINUTE / 3);
        assert!(followed.confirmed < NOON + GRACE);
        assert_eq!(followed.at(after(15 * MINUTE, DAY)).confirmed, NOON + DAY + 15 * MINUTE);
    }

    #[test]
    fn a_wrong_first_start_is_forgotten_after_the_correction() {
        let wrong = Guard { floor: NOON, ..Guard::new(after(0, YEAR)) };
        assert_eq!(wrong.at(after(MINUTE, 0)).confirmed, NOON + MINUTE);
    }

    #[test]
    fn a_fast_uptime_builds_up_no_lead() {
        let reading = |minute: u64| Reading { wall: NOON + minute * MINUTE, uptime: minute * MINUTE / 10 * 11 };
        assert_eq!((1..=60).map(reading).fold(started(), Guard::at).floor, NOON + 60 * MINUTE);
    }

    #[test]
    fn a_second_source_decides_a_step() {
        let mut guard = started().at(after(0, YEAR)).at(after(MINUTE, YEAR));
        guard.contradict();
        assert_eq!(guard.at(after(STEP_HOLD, YEAR)).steady, NOON + STEP_HOLD);
        guard.confirm(NOON + YEAR + MINUTE);
        assert_eq!(guard.at(after(2 * MINUTE, YEAR)).confirmed, NOON + YEAR + 2 * MINUTE);
    }

    #[test]
    fn time_passes_while_the_clock_is_behind_and_the_correction_is_followed() {
        let behind = started().at(Reading { wall: 0, uptime: MINUTE });
        assert_eq!((behind.floor, behind.confirmed), (NOON + MINUTE / 100 * 99, NOON));
        assert_eq!(behind.at(after(2 * MINUTE, 0)).steady, NOON + 2 * MINUTE);
    }
}
