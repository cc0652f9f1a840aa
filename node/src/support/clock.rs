//! Where a node takes the time from: its own clock, and what the other nodes' clocks say.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use assent_ledger::ids::Time;
use rustix::time::{ClockId, clock_gettime};

use super::clock_guard::{GRACE, Guard, MINUTE, Reading, STEP_MAX};

/// The clock that counts sleep and cannot be set.
#[cfg(target_os = "linux")]
const UPTIME: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const UPTIME: ClockId = ClockId::Monotonic;

/// An answer that took longer says too little about the other clock.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(1);

/// A source of time. `assentd` has one, the system's, and no flag or configuration that could make it another; tests that run a node in
/// their own process hand one in that they move. The kernel reads no clock: what it goes by is the time that a command was stamped with.
pub trait Clock: Send + Sync {
    /// The present moment.
    fn now(&self) -> Time;

    /// Time elapsed since a fixed moment, which reveals the steps of [`Clock::now`]. A clock without it is trusted however it moves.
    fn uptime(&self) -> Option<Duration> {
        None
    }
}

/// The operating system's clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Time {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Time(micros(since))
    }

    fn uptime(&self) -> Option<Duration> {
        let time = clock_gettime(UPTIME);
        Some(Duration::new(u64::try_from(time.tv_sec).ok()?, u32::try_from(time.tv_nsec).ok()?))
    }
}

/// A node's own clock without the steps that its [`Guard`] ignores.
struct SteadyClock {
    raw: Arc<dyn Clock>,
    guard: Option<RwLock<Guard>>,
}

impl SteadyClock {
    fn guard(&self) -> Option<Guard> {
        let last = *self.guard.as_ref()?.read().unwrap_or_else(PoisonError::into_inner);
        Some(last.at(read(self.raw.as_ref())?))
    }

    fn time(&self, guard: Option<Guard>) -> Time {
        guard.map_or_else(|| self.raw.now(), |guard| Time(guard.steady))
    }
}

impl Clock for SteadyClock {
    fn now(&self) -> Time {
        self.time(self.guard())
    }
}

fn read(clock: &dyn Clock) -> Option<Reading> {
    clock.uptime().map(|uptime| Reading { wall: clock.now().0, uptime: micros(uptime) })
}

/// The times that a node goes by, at one moment. They are equal while the clocks are right.
#[derive(Clone, Copy)]
pub(crate) struct Times {
    /// The median of the voters' clocks.
    pub wall: Time,
    /// The time of stamps, which keeps advancing while the ledger is ahead of the clocks.
    pub ledger: Time,
    /// The time for irreversible work.
    pub confirmed: Time,
    /// The time for tokens that other systems issue or check. Setting the clocks back does not revive an expired one.
    pub external: Time,
}

impl Times {
    /// Whether ledger time may be far ahead of real time.
    pub fn is_unconfirmed(self) -> bool {
        self.ledger.0.saturating_sub(self.confirmed.0) > STEP_MAX
    }

    /// The lead of ledger time over external time. It is rounded down to minutes, so that a retry almost always gets the same one.
    pub fn lead_micros(self) -> u64 {
        self.ledger.0.saturating_sub(self.external.0) / MINUTE * MINUTE
    }
}

/// The ledger's time: the median of the voters' clocks, so that no single clock moves it.
///
/// Ledger time never goes back, so one command that is stamped a day ahead would misdate all later entries. What the others' clocks say
/// comes with their answers, votes included: a new leader has heard from a majority. Between two answers it is advanced by this
/// machine's monotonic clock, which no operator and no time server sets.
#[derive(Clone)]
pub struct LedgerClock {
    own: Arc<SteadyClock>,
    started: Instant,
    heard: Arc<RwLock<Heard>>,
}

/// What other clocks said, as microseconds since 1970 at the moment `started`.
#[derive(Default)]
struct Heard {
    voters: BTreeSet<u64>,
    clocks: BTreeMap<u64, i64>,
    /// The voters' median according to the present leader.
    leader: Option<i64>,
}

impl LedgerClock {
    /// Over this node's own clock; nothing is known of others yet.
    pub fn new(own: Arc<dyn Clock>) -> Self {
        let guard = read(own.as_ref()).map(Guard::new).map(RwLock::new);
        LedgerClock { own: Arc::new(SteadyClock { raw: own, guard }), started: Instant::now(), heard: Arc::default() }
    }

    /// This node's own clock.
    pub fn own(&self) -> Arc<dyn Clock> {
        self.own.raw.clone()
    }

    /// This node's own clock without unconfirmed steps.
    pub(crate) fn steady(&self) -> Arc<dyn Clock> {
        self.own.clone()
    }

    /// The guard's present state, if the clock has an uptime.
    pub(crate) fn guard(&self) -> Option<Guard> {
        self.own.guard()
    }

    /// Advances the guard to the present, and changes it.
    pub(crate) fn update(&self, change: impl FnOnce(&mut Guard)) {
        let Some(guard) = &self.own.guard else { return };
        let mut guard = guard.write().unwrap_or_else(PoisonError::into_inner);
        if let Some(reading) = read(self.own.raw.as_ref()) {
            *guard = guard.at(reading);
            change(&mut guard);
        }
    }

    /// Records the time of the newest entry.
    pub(crate) fn observe(&self, recorded: Time) {
        self.update(|guard| guard.floor = guard.floor.max(recorded.0));
    }

    /// Why this node does not simply follow its clock. Unconfirmed downtime is reported only if `is_always_on`.
    pub(crate) fn trouble(&self, is_always_on: bool) -> Option<String> {
        let (guard, times) = (self.guard()?, self.times());
        let lead = times.ledger.0.saturating_sub(times.wall.0);
        let unconfirmed = guard.steady.saturating_sub(guard.confirmed);
        let cause = if guard.stepped.is_some() {
            "this node's clock stepped forward, and the step is ignored for now; correct it before any restart"
                .to_owned()
        } else if lead > STEP_MAX {
            format!("ledger time is {} s ahead of the clocks: they were ahead, or are behind now", lead / 1_000_000)
        } else if is_always_on && unconfirmed > 24 * GRACE {
            let seconds = unconfirmed / 1_000_000;
            format!("this node's clock is {seconds} s ahead of the confirmed time, which delays expiry and pruning")
        } else {
            return None;
        };
        Some(format!("{cause}; see docs/operating/clocks.md"))
    }

    /// Names the nodes whose clocks count. What was heard of others is kept: they may become voters.
    pub fn set_voters(&self, voters: BTreeSet<u64>) {
        self.heard.write().unwrap_or_else(PoisonError::into_inner).voters = voters;
    }

    /// Takes in what a node's clock said in an answer: it was read about half-way between question and answer.
    pub fn heard(&self, node: u64, clock: Time, asked: Instant, answered: Instant) {
        let took = answered.saturating_duration_since(asked);
        if clock.0 == 0 || took > ROUND_TRIP_MAX {
            return;
        }
        let at = self.anchored(clock, asked + took / 2);
        self.heard.write().unwrap_or_else(PoisonError::into_inner).clocks.insert(node, at);
    }

    /// Records the voters' median according to the leader.
    pub fn heard_leader(&self, time: Time) {
        if time.0 != 0 {
            let at = self.anchored(time, Instant::now());
            self.heard.write().unwrap_or_else(PoisonError::into_inner).leader = Some(at);
        }
    }

    /// The ledger's time: what the leader stamps with.
    pub fn now(&self) -> Time {
        self.times().ledger
    }

    /// Ledger time and its relatives, from one reading of the clock.
    pub(crate) fn times(&self) -> Times {
        let guard = self.guard();
        let wall = self.median_with(signed(self.own.time(guard)));
        let Some(guard) = guard else { return Times { wall, ledger: wall, confirmed: wall, external: wall } };
        let ledger = wall.max(Time(guard.floor));
        let confirmed = wall.min(Time(guard.confirmed.saturating_add(GRACE)));
        Times { wall, ledger, confirmed, external: Time(guard.confirmed).clamp(wall, ledger) }
    }

    fn median_with(&self, own: i64) -> Time {
        let elapsed = self.elapsed(Instant::now());
        let heard = self.heard.read().unwrap_or_else(PoisonError::into_inner);
        let others = heard.clocks.iter().filter(|(node, _)| heard.voters.contains(node));
        let clocks: Vec<i64> = others.map(|(_, at)| at.saturating_add(elapsed)).chain([own]).collect();
        Time(u64::try_from(median(clocks).unwrap_or(own)).unwrap_or_default())
    }

    /// How far this node's own clock is ahead of the ledger's time, in microseconds; negative when it is behind.
    ///
    /// A leader compares itself with the median of the voters, any other node with what its leader says.
    pub fn ahead_micros(&self, leads: bool) -> i64 {
        let led = self.heard.read().unwrap_or_else(PoisonError::into_inner).leader.filter(|_| !leads);
        let own = signed(self.own.raw.now());
        let ledger = match led {
            Some(at) => at.saturating_add(self.elapsed(Instant::now())),
            None => signed(self.times().wall),
        };
        own.saturating_sub(ledger)
    }

    fn anchored(&self, clock: Time, at: Instant) -> i64 {
        signed(clock).saturating_sub(self.elapsed(at))
    }

    fn elapsed(&self, at: Instant) -> i64 {
        signed(Time(micros(at.saturating_duration_since(self.started))))
    }
}

/// The clock in the middle; of an even number the earlier of the two: time that was held back catches up, time that ran ahead cannot go back.
fn median(mut clocks: Vec<i64>) -> Option<i64> {
    clocks.sort_unstable();
    clocks.get(clocks.len().checked_sub(1)? / 2).copied()
}

fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}

fn signed(time: Time) -> i64 {
    i64::try_from(time.0).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    const DAY: u64 = 86_400_000_000;
    const NOON: u64 = 1_900_000_000_000_000;
    /// More than a test takes, less than any of the offsets in it.
    const MINUTE: u64 = 60_000_000;

    struct Hand(AtomicU64);

    impl Clock for Hand {
        fn now(&self) -> Time {
            Time(self.0.load(Ordering::SeqCst))
        }
    }

    fn clock(others: &[(u64, u64)]) -> (Arc<Hand>, LedgerClock) {
        let own = Arc::new(Hand(AtomicU64::new(NOON)));
        let clock = LedgerClock::new(own.clone());
        clock.set_voters([1, 2, 3, 4, 5].into());
        for (node, time) in others {
            let now = Instant::now();
            clock.heard(*node, Time(*time), now, now);
        }
        (own, clock)
    }

    fn is_about(time: Time, expected: u64) -> bool {
        time.0.abs_diff(expected) < MINUTE
    }

    #[test]
    fn one_wrong_clock_of_three_moves_nothing_whosever_it_is() {
        let (own, clock) = clock(&[(2, NOON), (3, NOON)]);
        for jumped in [NOON + DAY, NOON - DAY] {
            own.0.store(jumped, Ordering::SeqCst);
            assert!(is_about(clock.now(), NOON), "{:?}", clock.now());
            assert!(clock.ahead_micros(true).unsigned_abs().abs_diff(DAY) < MINUTE);
        }
        let (_, clock) = self::clock(&[(2, NOON + DAY), (3, NOON)]);
        assert!(is_about(clock.now(), NOON));
        let now = Instant::now();
        clock.heard(3, Time(NOON + DAY), now, now);
        assert!(is_about(clock.now(), NOON + DAY), "a majority says so");
    }

    #[test]
    fn of_two_clocks_the_earlier_counts_and_a_lone_one_is_believed() {
        assert!(is_about(clock(&[(2, NOON - DAY)]).1.now(), NOON - DAY));
        assert!(is_about(clock(&[(2, NOON + DAY)]).1.now(), NOON));
        assert!(is_about(clock(&[]).1.now(), NOON));
    }

    #[test]
    fn learners_slow_answers_and_nodes_that_do_not_say_do_not_count() {
        let (_, clock) = clock(&[(7, NOON - DAY), (2, 0)]);
        let asked = Instant::now();
        clock.heard(3, Time(NOON - DAY), asked, asked + ROUND_TRIP_MAX * 2);
        assert!(is_about(clock.now(), NOON));
        clock.set_voters([1, 7].into());
        assert!(is_about(clock.now(), NOON - DAY), "it has become a voter");
    }

    #[test]
    fn half_of_the_round_trip_is_allowed_for() {
        let (own, clock) = clock(&[]);
        let asked = Instant::now();
        clock.heard(2, Time(NOON), asked, asked + Duration::from_millis(800));
        own.0.store(NOON + DAY, Ordering::SeqCst);
        // The other clock was read 400 ms after the question: that much of the time since then has passed already.
        let (before, now, after) = (micros(asked.elapsed()), clock.now().0, micros(asked.elapsed()));
        assert!((NOON + before - 1..=NOON + after + 1).contains(&(now + 400_000)), "{now}");
    }

    #[test]
    fn irreversible_work_follows_neither_a_ledger_that_is_ahead_nor_an_unconfirmed_clock() {
        struct Frozen;
        impl Clock for Frozen {
            fn now(&self) -> Time {
                Time(NOON)
            }
            fn uptime(&self) -> Option<Duration> {
                Some(Duration::ZERO)
            }
        }
        let clock = LedgerClock::new(Arc::new(Frozen));
        assert!(!clock.times().is_unconfirmed() && clock.trouble(true).is_none());
        clock.observe(Time(NOON + DAY));
        let times = clock.times();
        assert_eq!((times.ledger.0, times.confirmed.0, times.lead_micros()), (NOON + DAY, NOON, DAY));
        clock.update(|guard| guard.confirmed = NOON - DAY);
        assert_eq!(clock.times().confirmed.0, NOON - DAY + GRACE);
    }

    #[test]
    fn a_follower_compares_itself_with_its_leader() {
        let (_, clock) = clock(&[]);
        assert_eq!(clock.ahead_micros(false), 0);
        clock.heard_leader(Time(NOON - DAY));
        assert!(u64::try_from(clock.ahead_micros(false)).unwrap().abs_diff(DAY) < MINUTE);
        assert_eq!(clock.ahead_micros(true), 0, "it leads now");
    }
}
