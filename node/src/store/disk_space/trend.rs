//! The growth of disk usage, as a pure function of evenly spaced samples.
//!
//! Compaction and pruning make usage a sawtooth, and a snapshot or a cleanup makes a step. So a window is cut into blocks, and its rate is
//! the median slope between the blocks' lowest samples: the lowest samples ignore teeth, and the median ignores a step.

use std::time::Duration;

/// Interval between two samples.
pub(crate) const SAMPLE_EVERY: Duration = Duration::from_secs(300);
const HOUR: usize = 3600 / SAMPLE_EVERY.as_secs() as usize;
const DAY: usize = 24 * HOUR;
/// Samples that are kept: enough for blocks that are longer than a daily cycle.
pub const SAMPLES_MAX: usize = 7 * DAY;
/// Blocks in a window, and so the fewest samples that give a trend.
pub const BLOCKS: usize = 6;

/// The trend of disk usage.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Trend {
    /// Net growth; negative if usage shrinks.
    pub bytes_per_second: f64,
    /// The usage at the top of a tooth now. A disk fills up at such a peak.
    pub peak_bytes: u64,
    /// The period that the rate was measured over.
    pub window: Duration,
}

/// The trend over the shortest window whose growth cannot be the rising edge of a tooth; `None` with too few samples.
pub fn trend(samples: &[u64]) -> Option<Trend> {
    let tooth = tooth_bytes(samples);
    let is_conclusive = |trend: &Trend| {
        let growth = trend.bytes_per_second * trend.window.as_secs_f64();
        // Teeth that are longer than a block can add up to their depth to each slope.
        growth > BLOCKS as f64 * tooth as f64 || (growth <= 0.0 && trend.window >= SAMPLE_EVERY * DAY as u32)
    };
    let mut recent = [HOUR, 6 * HOUR, DAY].into_iter().filter_map(|length| over(samples, length, tooth));
    recent.find(is_conclusive).or_else(|| over(samples, SAMPLES_MAX, tooth))
}

/// The trend of the last `length` samples.
fn over(samples: &[u64], length: usize, tooth: u64) -> Option<Trend> {
    let block = Some(length.min(samples.len()) / BLOCKS).filter(|block| *block > 0)?;
    let window: Vec<(u64, usize)> = samples.iter().copied().skip(samples.len() - block * BLOCKS).zip(1..).collect();
    let lows: Vec<(u64, usize)> = window.chunks(block).filter_map(|block| block.iter().copied().min()).collect();
    let pairs = lows.iter().zip(lows.iter().skip(1));
    let mut slopes: Vec<f64> = pairs.map(|(a, b)| (b.0 as f64 - a.0 as f64) / (b.1 - a.1) as f64).collect();
    slopes.sort_by(f64::total_cmp);
    let (slope, (low, at)) = (*slopes.get(slopes.len() / 2)?, *lows.last()?);
    Some(Trend {
        bytes_per_second: slope / SAMPLE_EVERY.as_secs_f64(),
        peak_bytes: (low as f64 + slope * (window.len() - at) as f64 + tooth as f64) as u64,
        window: SAMPLE_EVERY * window.len() as u32,
    })
}

/// The second deepest fall. The deepest may have been a cleanup that does not recur.
fn tooth_bytes(samples: &[u64]) -> u64 {
    let falls = samples.chunk_by(|a, b| a > b).filter_map(|fall| Some(fall.first()? - fall.last()?));
    let mut falls: Vec<u64> = falls.collect();
    falls.sort_unstable();
    falls.into_iter().nth_back(1).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Growth per sample.
    fn rate(count: u64, usage: impl Fn(u64) -> u64) -> f64 {
        (trend(&Vec::from_iter((0..count).map(usage))).unwrap().bytes_per_second * 300.0).round()
    }

    #[test]
    fn half_an_hour_is_needed() {
        assert_eq!((trend(&[]), trend(&[1, 2, 3, 4, 5])), (None, None));
        assert_eq!(rate(6, |at| 100 * at), 100.0);
    }

    #[test]
    fn teeth_do_not_count_as_growth_in_any_phase() {
        for (period, growth) in [(3, 0), (3, 100), (40, 0), (40, 100), (288, 0), (288, 100)] {
            for phase in (0..period).step_by(period as usize / 20 + 1) {
                let usage = |at: u64| growth * at + (at + phase) % period * 1000;
                assert_eq!(rate(2016, usage), growth as f64, "{period} {phase}");
            }
        }
        let teeth = Vec::from_iter((0..401).map(|at| 500 + at % 40 * 1000));
        assert_eq!(trend(&teeth).unwrap().peak_bytes, 39_500, "although the last sample is a low");
    }

    #[test]
    fn a_snapshot_or_a_cleanup_does_not_change_the_rate() {
        for step in 1..100 {
            assert_eq!(rate(100, |at| 100 * at + u64::from(at >= step) * 1_000_000), 100.0, "{step}");
            assert_eq!(rate(100, |at| 100 * at + u64::from(at < step) * 1_000_000), 100.0, "{step}");
        }
    }

    #[test]
    fn a_surge_shows_within_an_hour_and_a_plateau_within_a_day() {
        assert_eq!(rate(2016, |at| at % 2 * 500 + at.saturating_sub(2004) * 9000), 9000.0);
        assert_eq!(rate(2016, |at| at % 2 * 500 + at.min(1728) * 100), 0.0);
    }
}
