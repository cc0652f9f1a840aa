//! The recent peak of concurrent commands on a connection. Under high load, each request in flight carries about half of it, so that the
//! client works on one batch while the ledger commits the other.

use std::time::{Duration, Instant};

use super::limits::{COMMANDS_MAX, IN_FLIGHT_MAX};

/// Concurrent commands from which the load is high.
const HIGH: usize = 32;
/// A peak is forgotten when the load has stayed at or below half of it for this long.
const PEAK_KEPT_FOR: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(super) struct Load {
    pending: usize,
    peak: usize,
    confirmed_at: Option<Instant>,
}

impl Load {
    pub(super) fn enter(&mut self, now: Instant) {
        self.pending += 1;
        if self.pending > self.peak / 2 {
            (self.peak, self.confirmed_at) = (self.peak.max(self.pending), Some(now));
        } else if self.confirmed_at.is_some_and(|at| now > at + PEAK_KEPT_FOR) {
            (self.peak, self.confirmed_at) = (self.pending, Some(now));
        }
    }

    pub(super) const fn leave(&mut self) {
        self.pending -= 1;
    }

    pub(super) const fn is_high(&self) -> bool {
        self.peak >= HIGH
    }

    /// The size from which a batch is sent while another request is in flight.
    pub(super) fn batch_min(&self) -> usize {
        if self.is_high() { (self.peak / IN_FLIGHT_MAX).min(COMMANDS_MAX) } else { 1 }
    }

    pub(super) fn batch_max(&self) -> usize {
        self.peak.div_ceil(IN_FLIGHT_MAX).clamp(HIGH, COMMANDS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_take_half_of_a_burst_until_it_is_forgotten() {
        for (burst, sizes) in [(31, (1, 32)), (64, (32, 32)), (101, (50, 51)), (5_000, (256, 256))] {
            let (mut load, start) = (Load::default(), Instant::now());
            (0..burst).for_each(|_| load.enter(start));
            (0..burst).for_each(|_| load.leave());
            load.enter(start + PEAK_KEPT_FOR);
            assert_eq!((load.batch_min(), load.batch_max()), sizes);
            load.enter(start + 2 * PEAK_KEPT_FOR);
            assert_eq!((load.is_high(), load.batch_min()), (false, 1));
        }
    }
}
