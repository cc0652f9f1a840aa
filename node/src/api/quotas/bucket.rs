//! A token bucket that may go into debt, so that a request larger than the bucket can pass.

use std::collections::BTreeMap;
use std::time::Duration;

use assent_ledger::ids::Time;

use super::limits::PEAK_WINDOW_SECONDS;

const SECOND_MICROS: u64 = 1_000_000;

/// An amount per period. The amount is also the largest burst.
#[derive(Clone, Copy)]
pub(super) struct Rate {
    amount: u64,
    period_micros: u64,
}

impl Rate {
    pub const fn per_second(amount: u64) -> Rate {
        Rate { amount, period_micros: SECOND_MICROS }
    }

    pub const fn per_day(amount: u64) -> Rate {
        Rate { amount, period_micros: assent_kernel::limits::DAY_MICROS }
    }

    fn scaled(self, tokens: u64) -> u128 {
        u128::from(tokens) * u128::from(self.period_micros)
    }
}

/// It stores the tokens that were taken, so it starts full and a changed rate applies immediately.
#[derive(Default)]
pub(super) struct Bucket {
    /// Tokens times the rate's period, which makes refilling exact.
    taken: u128,
    refilled: Time,
    /// The rate's amount at that time.
    amount: u64,
    /// The tokens taken in each recent second.
    recent: BTreeMap<u64, u64>,
}

impl Bucket {
    /// The time until the bucket has a token; `None` if it has one.
    pub fn wait(&mut self, rate: Rate, now: Time) -> Option<Duration> {
        self.refill(rate, now);
        let missing = self.taken.saturating_add(rate.scaled(1)).saturating_sub(rate.scaled(rate.amount));
        match rate.amount {
            0 => Some(Duration::MAX),
            _ if missing == 0 => None,
            amount => Some(Duration::from_micros(u64::try_from(missing.div_ceil(amount.into())).unwrap_or(u64::MAX))),
        }
    }

    /// Takes tokens, whether or not the bucket has them.
    pub fn take(&mut self, rate: Rate, tokens: u64, now: Time) {
        self.refill(rate, now);
        self.taken = self.taken.saturating_add(rate.scaled(tokens));
        let second = now.0 / SECOND_MICROS;
        if !self.recent.contains_key(&second) {
            self.recent.retain(|other, _| other.abs_diff(second) < PEAK_WINDOW_SECONDS);
        }
        *self.recent.entry(second).or_default() += tokens;
    }

    /// The most tokens that were taken in one recent second.
    pub fn peak(&self, now: Time) -> u64 {
        let first = (now.0 / SECOND_MICROS).saturating_sub(PEAK_WINDOW_SECONDS - 1);
        self.recent.range(first..).map(|(_, tokens)| *tokens).max().unwrap_or(0)
    }

    fn refill(&mut self, rate: Rate, now: Time) {
        let elapsed = now.0.saturating_sub(self.refilled.0);
        // The time of a rate's change is unknown, and a lower rate must not charge earlier requests again.
        let amount = std::mem::replace(&mut self.amount, rate.amount).max(rate.amount);
        self.taken = self.taken.saturating_sub(u128::from(amount) * u128::from(elapsed));
        // Concurrent requests arrive slightly out of order. A larger step back is the clock's, and must not stop the refill.
        if self.refilled.0.saturating_sub(now.0) > SECOND_MICROS || now > self.refilled {
            self.refilled = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lower_rate_applies_only_to_later_requests() {
        let (mut bucket, low, later) = (Bucket::default(), Rate::per_second(1_000), Time(5 * SECOND_MICROS));
        bucket.take(Rate::per_second(1_000_000), 100_000, Time(0));
        assert_eq!(bucket.wait(low, later), None);
        bucket.take(low, 3_999, later);
        assert_eq!(bucket.wait(low, Time(6 * SECOND_MICROS)), Some(Duration::from_secs(2)));
    }
}
