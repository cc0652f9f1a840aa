//! Detection of a disk that hangs: one write stays pending while the rest of the process runs.
//!
//! Time is counted in ticks of the runtime, not read from a clock, so a paused or starved process does not blame its disk.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::config::Config;
use crate::support::diagnosis::Sickness;

/// Ticks (5 s) for which a write is pending before the disk is suspect.
const SUSPECT_TICKS: u32 = 20;
/// Ticks (10 s) for which a write is pending before the disk is stalled.
const STALLED_TICKS: u32 = 40;
/// Ticks (7 s) without a suspect write before a stalled disk has recovered: long enough for the next write to become suspect.
const RECOVERY_TICKS: u32 = 28;
/// Pause between two probes.
const PROBE_EVERY: Duration = Duration::from_secs(1);
/// The targets of the watched writes, in the order of [`DiskWatch::tick`]'s argument.
const TARGETS: [&str; 3] = ["the Raft log", "the cosigner's promise file", "the database directory"];

/// The result of one tick.
pub(super) struct DiskState {
    pub suspect: bool,
    /// The target of the write that hangs.
    pub stalled: Option<&'static str>,
}

/// The history of the watched writes.
#[derive(Default)]
pub(super) struct DiskWatch {
    /// For each target, its oldest pending write and that write's age in ticks.
    pending: [(Option<u64>, u32); 3],
    stalled: Option<&'static str>,
    calm_ticks: u32,
}

impl DiskWatch {
    /// Takes each target's oldest pending write.
    pub fn tick(&mut self, oldest: [Option<u64>; 3]) -> DiskState {
        let mut suspect = false;
        for (((known, age), oldest), target) in self.pending.iter_mut().zip(oldest).zip(TARGETS) {
            *age = if oldest.is_some() && oldest == *known { age.saturating_add(1) } else { 0 };
            *known = oldest;
            suspect |= *age >= SUSPECT_TICKS;
            self.stalled = self.stalled.or((*age >= STALLED_TICKS).then_some(target));
        }
        self.calm_ticks = if suspect { 0 } else { self.calm_ticks.saturating_add(1) };
        self.stalled = self.stalled.filter(|_| self.calm_ticks < RECOVERY_TICKS);
        DiskState { suspect, stalled: self.stalled }
    }
}

/// Keeps syncing a small file next to the database: RocksDB's own syncs cannot be observed, and an idle node makes none.
pub(crate) async fn probe(config: Arc<Config>, sickness: Sickness) {
    let path = config.data_dir.join("db").join("probe");
    loop {
        tokio::time::sleep(PROBE_EVERY).await;
        let (path, _pending) = (path.clone(), sickness.probe.begin());
        // A write that fails does not hang. The Raft log and the database handle their own errors.
        let _ = tokio::task::spawn_blocking(move || write(&path)).await;
    }
}

fn write(path: &Path) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create(true).truncate(false).open(path)?;
    file.write_all(b"\n")?;
    file.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the disk is stalled at each tick, when the Raft log is always busy and each write takes `ticks`.
    fn stalled_with(ticks: u64) -> Vec<bool> {
        let mut watch = DiskWatch::default();
        (0..1000).map(|tick| watch.tick([Some(tick / ticks), None, None]).stalled.is_some()).collect()
    }

    #[test]
    fn a_slow_disk_is_not_stalled_and_a_very_slow_one_does_not_flap() {
        assert!(!stalled_with(u64::from(STALLED_TICKS)).contains(&true));
        let stalled = stalled_with(u64::from(STALLED_TICKS) + 2);
        assert_eq!(stalled.windows(2).filter(|pair| pair[0] != pair[1]).count(), 1);
    }
}
