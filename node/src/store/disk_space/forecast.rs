//! How long the disk lasts at the present rate. The samples are kept in a file, so a restart does not reset the forecast.
//!
//! They measure used space, which enlarging the volume does not change, and carry no time, so downtime and clock changes are only a step.

use std::fmt;
use std::path::Path;
use std::sync::PoisonError;
use std::time::Duration;

use super::Room;
use super::trend::{BLOCKS, SAMPLE_EVERY, SAMPLES_MAX, Trend, trend};
use crate::support::files;

/// The samples in the data directory: used bytes, one number a line, oldest first.
const FILE: &str = "disk-usage";
const DAY_SECONDS: u64 = 86_400;
/// The longest forecast, which is also that of a disk whose usage does not grow.
const HORIZON: Duration = Duration::from_secs(3650 * DAY_SECONDS);
/// A shorter forecast is a problem. The alert AssentDiskFilling has the same threshold.
const WARN_BELOW: Duration = Duration::from_secs(4 * DAY_SECONDS);

/// The forecast for a node's disk.
#[derive(Debug, Clone, Copy)]
pub struct Forecast {
    trend: Option<Trend>,
    used_bytes: u64,
    /// The usage at which the node rejects new entries.
    limit_bytes: u64,
}

impl Forecast {
    /// Net growth of the disk's usage; `None` with too few samples.
    pub fn bytes_per_second(&self) -> Option<f64> {
        self.trend.map(|trend| trend.bytes_per_second)
    }

    /// The time until only the reserve is free, at most ten years; `None` with too few samples.
    pub fn time_left(&self) -> Option<Duration> {
        let trend = self.trend?;
        let room = self.limit_bytes.saturating_sub(trend.peak_bytes.max(self.used_bytes));
        let seconds = if room == 0 { 0.0 } else { room as f64 / trend.bytes_per_second };
        Some(Duration::try_from_secs_f64(seconds).map_or(HORIZON, |left| left.min(HORIZON)))
    }

    /// Whether an operator has to act.
    pub fn is_short(&self) -> bool {
        self.time_left().is_some_and(|left| left < WARN_BELOW)
    }
}

impl fmt::Display for Forecast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((trend, left)) = self.trend.zip(self.time_left()) else {
            return write!(f, "unknown until the node has run for {}", rounded(SAMPLE_EVERY * BLOCKS as u32));
        };
        let window = rounded(trend.window);
        let daily = trend.bytes_per_second * DAY_SECONDS as f64 / f64::from(1 << 20);
        let daily = if daily < 1024.0 { format!("{daily:.1} MiB") } else { format!("{:.1} GiB", daily / 1024.0) };
        match left {
            Duration::ZERO => write!(f, "peak usage reaches limits.disk_reserve_bytes"),
            _ if trend.bytes_per_second <= 0.0 => write!(f, "usage has not grown over the last {window}"),
            HORIZON => write!(f, "lasts over 10 years at {daily} a day, the rate of the last {window}"),
            _ => write!(f, "lasts about {} at {daily} a day, the rate of the last {window}", rounded(left)),
        }
    }
}

fn rounded(time: Duration) -> String {
    let units = [(365 * DAY_SECONDS, "years"), (DAY_SECONDS, "days"), (3600, "hours"), (60, "minutes")];
    let (unit, name) = units.into_iter().find(|(unit, _)| time.as_secs() >= 2 * unit).unwrap_or((1, "seconds"));
    format!("{} {name}", (time.as_secs() + unit / 2) / unit)
}

impl Room {
    /// How long the disk lasts. It does not access the disk.
    pub fn forecast(&self) -> Forecast {
        let trend = trend(&self.samples.lock().unwrap_or_else(PoisonError::into_inner));
        Forecast {
            trend,
            used_bytes: self.used_bytes(),
            limit_bytes: self.total_bytes().saturating_sub(self.reserve_bytes),
        }
    }

    fn used_bytes(&self) -> u64 {
        self.total_bytes().saturating_sub(self.free_bytes())
    }

    /// Adds a sample of the usage, and saves all of them. It blocks.
    pub(crate) fn sample(&self) {
        let mut samples = self.samples.lock().unwrap_or_else(PoisonError::into_inner);
        samples.push(self.used_bytes());
        let excess = samples.len().saturating_sub(SAMPLES_MAX);
        samples.drain(..excess);
        let text: String = samples.iter().map(|used| used.to_string() + "\n").collect();
        drop(samples);
        if let Err(error) = files::write_durably(&self.data_dir.join(FILE), text.as_bytes(), 0o600) {
            tracing::debug!(%error, "cannot save the disk usage samples");
        }
    }
}

/// The saved samples; none if the file is missing or damaged.
pub(super) fn load(data_dir: &Path) -> Vec<u64> {
    let text = std::fs::read_to_string(data_dir.join(FILE)).unwrap_or_default();
    text.lines().map(str::parse).collect::<Result<_, _>>().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_survive_a_restart_and_a_damaged_file_means_unknown() {
        let directory = tempfile::tempdir().unwrap();
        let open = || Room::open(directory.path(), 0).unwrap();
        for _ in 0..BLOCKS {
            assert_eq!(open().forecast().to_string(), "unknown until the node has run for 30 minutes");
            open().sample();
        }
        assert!(open().forecast().time_left().is_some());
        std::fs::write(directory.path().join(FILE), "1\n".repeat(SAMPLES_MAX)).unwrap();
        open().sample();
        assert_eq!(load(directory.path()).len(), SAMPLES_MAX);
        std::fs::write(directory.path().join(FILE), "1\n2\n3\n4\n5\n6\nx").unwrap();
        assert!(open().forecast().time_left().is_none() && !open().forecast().is_short());
    }

    #[test]
    fn the_disk_lasts_until_a_peak_reaches_the_reserve() {
        for (daily_gib, peak_gib, is_short, text) in [
            (2.0, 40u64, false, "lasts about 30 days at 2.0 GiB a day, the rate of the last 6 hours"),
            (2.0, 99, true, "lasts about 12 hours"),
            (0.001, 40, false, "lasts over 10 years at 1.0 MiB"),
            (0.0, 40, false, "usage has not grown"),
            (-1.0, 40, false, "usage has not grown"),
            (0.0, 101, true, "peak usage reaches"),
        ] {
            let bytes_per_second = daily_gib * f64::from(1 << 30) / 86_400.0;
            let trend = Some(Trend { bytes_per_second, peak_bytes: peak_gib << 30, window: SAMPLE_EVERY * 72 });
            let forecast = Forecast { trend, used_bytes: 30 << 30, limit_bytes: 100 << 30 };
            assert!(forecast.to_string().starts_with(text) && forecast.is_short() == is_short, "{forecast}");
        }
    }
}
