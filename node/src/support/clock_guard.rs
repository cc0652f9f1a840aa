//! Checks of a node's wall clock against elapsed time. Pure: all times are arguments, in microseconds.

/// One minute.
pub(crate) const MINUTE: u64 = 60_000_000;
/// The largest forward step that is followed immediately.
pub(crate) const STEP_MAX: u64 = MINUTE;
/// A step that lasts this long is followed, because a paused virtual machine has no other evidence of its pause.
const STEP_HOLD: u64 = 10 * MINUTE;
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
    /// The latest time that has a second source. It never decreases.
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
        let floor = self.floor.saturating_add(elapsed - elapsed / SLEW);
        // A step up to the floor, such as the correction of a clock that was behind, does not move ledger time.
        let is_step = wall.saturating_sub(expected.max(floor)) > STEP_MAX;
        let since = self.stepped.unwrap_or(uptime);
        let is_ignored = is_step && uptime.saturating_sub(since) < STEP_HOLD;
        let steady = if is_ignored { expected } else { wall };
        // At double speed, a gap is confirmed once the clock has kept it for as long as the gap itself.
        let confirmed = self.confirmed.saturating_add(elapsed.saturating_mul(2)).min(steady).max(self.confirmed);
        Guard { uptime, steady, floor, confirmed, stepped: is_ignored.then_some(since) }
    }

    /// Accepts a time that another source agrees with.
    pub fn confirm(&mut self, time: u64) {
        self.steady = self.steady.max(time);
        self.confirmed = self.confirmed.max(time);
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
    const WEEK: u64 = 7 * 24 * 60 * MINUTE;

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
    fn a_lasting_step_is_followed_soon_and_confirmed_slowly() {
        let followed = started().at(after(0, WEEK)).at(after(STEP_HOLD, WEEK));
        assert_eq!((followed.steady, followed.confirmed), (NOON + WEEK + STEP_HOLD, NOON + 2 * STEP_HOLD));
        assert_eq!(followed.at(after(WEEK, WEEK)).confirmed, NOON + 2 * WEEK);
    }

    #[test]
    fn a_second_source_decides_a_step() {
        let mut guard = started().at(after(0, WEEK)).at(after(MINUTE, WEEK));
        guard.contradict();
        assert_eq!(guard.at(after(STEP_HOLD, WEEK)).steady, NOON + STEP_HOLD);
        guard.confirm(NOON + WEEK + MINUTE);
        assert_eq!(guard.at(after(2 * MINUTE, WEEK)).confirmed, NOON + WEEK + 2 * MINUTE);
    }

    #[test]
    fn time_passes_while_the_clock_is_behind_and_the_correction_is_followed() {
        let behind = started().at(Reading { wall: 0, uptime: MINUTE });
        assert_eq!((behind.floor, behind.confirmed), (NOON + MINUTE / 100 * 99, NOON));
        assert_eq!(behind.at(after(2 * MINUTE, 0)).steady, NOON + 2 * MINUTE);
    }
}
