//! Detection of a stuck apply: committed entries wait, and the applied position does not move.
//!
//! Time is counted in ticks of the runtime, so a paused or starved process is not stuck.

/// Ticks (20 s) without progress after which apply is stuck. A stalled disk is reported earlier, as the more precise cause.
const STUCK_TICKS: u32 = 80;

/// The history of the applied position.
#[derive(Default)]
pub(super) struct ApplyWatch {
    applied: u64,
    ticks: u32,
}

impl ApplyWatch {
    /// Returns whether apply is stuck. `is_excused` is true while it pauses for a known reason.
    pub fn tick(&mut self, committed: u64, applied: u64, is_excused: bool) -> bool {
        let waits = committed > applied && applied == self.applied && !is_excused;
        (self.applied, self.ticks) = (applied, if waits { self.ticks.saturating_add(1) } else { 0 });
        self.ticks >= STUCK_TICKS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gets_stuck(at: impl Fn(u64) -> (u64, u64, bool)) -> bool {
        let mut watch = ApplyWatch::default();
        (0..1_000).map(at).any(|(committed, applied, is_excused)| watch.tick(committed, applied, is_excused))
    }

    #[test]
    fn only_waiting_entries_without_progress_are_stuck() {
        assert!(gets_stuck(|_| (8, 7, false)));
        assert!(!gets_stuck(|_| (7, 7, false)), "an idle node");
        assert!(!gets_stuck(|tick| (1_000_000, 1 + tick / u64::from(STUCK_TICKS), false)), "a slow catch-up");
        assert!(!gets_stuck(|tick| (1_000_000, 7, tick < 990)), "a snapshot installation");
    }
}
