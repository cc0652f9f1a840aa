//! How long a call may take in all, how long one attempt may, and how long to pause in between.

use std::time::{Duration, Instant};

use assent_platform::backoff::Backoff;

use crate::config::RetryPolicy;

/// Deadlines further away than this are cut: an `Instant` cannot hold any duration.
const DEADLINE_SECONDS_MAX: u64 = 366 * 86_400;

/// The moment after which a call gives up. The caller gives it once; every attempt and every pause stays within it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Deadline(Instant);

impl Deadline {
    /// A deadline that far from now; at most a year.
    pub fn after(duration: Duration) -> Self {
        Self::after_instant(Instant::now(), duration)
    }

    fn after_instant(now: Instant, duration: Duration) -> Self {
        let capped = duration.min(Duration::from_secs(DEADLINE_SECONDS_MAX));
        Deadline(now.checked_add(capped).unwrap_or(now))
    }

    /// What is left; zero once it has passed.
    pub fn remaining(&self) -> Duration {
        self.remaining_at(Instant::now())
    }

    fn remaining_at(&self, now: Instant) -> Duration {
        self.0.saturating_duration_since(now)
    }

    /// Whether it has passed.
    pub fn has_passed(&self) -> bool {
        self.remaining().is_zero()
    }

    /// The time for one attempt: what is left, but no more than `attempt_max`.
    pub(crate) fn attempt(&self, attempt_max: Duration) -> Duration {
        self.remaining().min(attempt_max)
    }
}

/// The timeout of a call's attempts. It grows, or a slow request could never finish and its retries would overload the nodes.
pub(crate) struct AttemptTimeout {
    pub(crate) next: Duration,
    longest: Duration,
}

impl AttemptTimeout {
    pub(crate) fn new(policy: &RetryPolicy) -> Self {
        AttemptTimeout { next: policy.attempt_max, longest: policy.attempt_max.saturating_mul(8) }
    }

    /// Goes by the elapsed time, because a node reports a timeout shortly before the client's own ends.
    pub(crate) fn failed_after(&mut self, elapsed: Duration) {
        self.next = elapsed.saturating_mul(2).clamp(self.next, self.longest);
    }
}

/// The pauses between attempts that a policy specifies.
pub(crate) fn backoff(policy: &RetryPolicy) -> Backoff {
    Backoff::new(policy.pause_first, policy.pause_longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attempts_stay_within_the_deadline() {
        let now = Instant::now();
        let deadline = Deadline::after_instant(now, Duration::from_secs(5));
        assert_eq!(deadline.remaining_at(now), Duration::from_secs(5));
        assert_eq!(deadline.remaining_at(now + Duration::from_secs(9)), Duration::ZERO);
        let passed = Deadline::after(Duration::ZERO);
        assert!(passed.has_passed());
        assert_eq!(passed.attempt(Duration::from_secs(2)), Duration::ZERO);
        assert_eq!(Deadline::after(Duration::from_secs(60)).attempt(Duration::from_secs(2)), Duration::from_secs(2));
    }

    #[test]
    fn any_duration_makes_a_deadline() {
        assert!(!Deadline::after(Duration::MAX).has_passed());
    }
}
