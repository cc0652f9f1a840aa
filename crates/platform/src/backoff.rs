//! Exponential backoff between the attempts of an operation.

use std::time::Duration;

/// Pauses that double from a first to a longest one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    longest: Duration,
    failures: u32,
}

impl Backoff {
    /// A backoff that has counted no failure.
    pub const fn new(first: Duration, longest: Duration) -> Backoff {
        Backoff { first, longest, failures: 0 }
    }

    /// The pause that follows `failures` earlier failures in a row, for a caller that stores the count.
    pub fn after(&self, failures: u32) -> Duration {
        self.first.saturating_mul(2u32.saturating_pow(failures)).min(self.longest)
    }

    /// Counts a failure and returns the pause before the next attempt.
    pub fn pause(&mut self) -> Duration {
        let pause = self.after(self.failures);
        self.failures = self.failures.saturating_add(1);
        pause
    }

    /// Like [`Backoff::pause`], with [`jitter`], but at least what the server `requested`, up to the longest pause.
    pub fn jittered_pause(&mut self, requested: Duration) -> Duration {
        jitter(self.pause()).max(requested.min(self.longest))
    }

    /// Starts again from the first pause.
    pub fn reset(&mut self) {
        self.failures = 0;
    }
}

/// Shortens a pause by up to a half at random, so that clients that failed together do not retry together.
pub fn jitter(pause: Duration) -> Duration {
    // Without randomness the pauses are only less spread.
    let [byte, ..] = getrandom::u32().unwrap_or_default().to_le_bytes();
    shorten(pause, byte)
}

fn shorten(pause: Duration, byte: u8) -> Duration {
    pause - pause / 510 * u32::from(byte)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(milliseconds: u64) -> Duration {
        Duration::from_millis(milliseconds)
    }

    #[test]
    fn pauses_double_up_to_the_longest() {
        let mut backoff = Backoff::new(ms(20), ms(100));
        assert_eq!([(); 5].map(|()| backoff.pause()), [20, 40, 80, 100, 100].map(ms));
        backoff.reset();
        assert_eq!((backoff.pause(), backoff.after(u32::MAX)), (ms(20), ms(100)));
        assert_eq!(Backoff::new(ms(200), ms(100)).pause(), ms(100));
    }

    #[test]
    fn jitter_takes_at_most_half_and_the_server_may_ask_for_more() {
        assert_eq!([0, 255].map(|byte| shorten(ms(510), byte)), [510, 255].map(ms));
        assert!(shorten(Duration::MAX, 255) >= Duration::MAX / 2);
        let mut backoff = Backoff::new(ms(100), ms(400));
        assert!((ms(50)..=ms(100)).contains(&backoff.jittered_pause(Duration::ZERO)));
        assert_eq!(backoff.jittered_pause(ms(300)), ms(300));
        assert_eq!(backoff.jittered_pause(Duration::from_secs(3600)), ms(400), "bounded by the longest pause");
    }
}
