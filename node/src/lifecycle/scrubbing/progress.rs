//! The scrubber's position and findings. A span is identified by its first entry.

use std::collections::BTreeMap;
use std::time::Instant;

use assent_ledger::archive::SpanName;
use serde::{Deserialize, Serialize};

use super::limits::{ATTEMPTS_MAX, DAMAGED_MAX};
use crate::store::StoreError;
use crate::store::cold::ColdError;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Progress {
    next: u64,
    /// The floor when this pass began. A pass that followed the floor might never return to the oldest spans.
    end: u64,
    /// The fault of each damaged span.
    damaged: BTreeMap<u64, String>,
    #[serde(skip)]
    next_recheck: u64,
    /// When a damaged span was last reread in vain.
    #[serde(skip)]
    pub rechecked: Option<Instant>,
    /// Consecutive storage failures at `next`.
    #[serde(skip)]
    failures: u32,
}

impl Progress {
    /// The next span of this pass, or the first of a new one.
    pub fn next_span(&mut self, floor: u64) -> u64 {
        if self.next >= self.end.min(floor) {
            (self.next, self.end) = (0, floor);
        }
        self.next
    }

    /// Each damaged span in turn.
    pub fn next_damaged(&mut self, floor: u64) -> Option<u64> {
        // A snapshot can lower the floor.
        self.damaged.retain(|start, _| *start < floor);
        let start = *self.damaged.range(self.next_recheck..).next().or(self.damaged.first_key_value())?.0;
        self.next_recheck = start.saturating_add(1);
        Some(start)
    }

    pub fn is_retrying(&self) -> bool {
        self.failures > 0
    }

    pub fn clear(&mut self, start: u64) {
        self.damaged.remove(&start);
    }

    /// Records the result of reading the pass's next span. Returns false if the read is to be retried.
    pub fn record(&mut self, span: SpanName, result: Result<(), StoreError>) -> bool {
        match result {
            Ok(()) => self.clear(span.start.0),
            Err(StoreError::Cold(error @ ColdError::Damaged { .. })) => self.report(span, error.to_string()),
            Err(error) => {
                self.failures += 1;
                if self.failures < ATTEMPTS_MAX {
                    return false;
                }
                self.report(span, format!("span {span} could not be checked: {error}"));
            }
        }
        (self.next, self.failures) = (span.end.0, 0);
        true
    }

    fn report(&mut self, span: SpanName, fault: String) {
        if self.damaged.len() < DAMAGED_MAX && self.damaged.insert(span.start.0, fault.clone()).is_none() {
            tracing::error!(fault, "pruned history cannot be read");
        }
    }

    /// The warning for health checks.
    pub fn warning(&self) -> Option<String> {
        let first = self.damaged.values().next()?;
        Some(match self.damaged.len() {
            1 => first.clone(),
            count => format!("{first} (at least {count} pruned spans are affected)"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::ids::{Seq, TreeSize};

    fn span(start: u64) -> SpanName {
        SpanName { start: Seq(start), end: TreeSize(start + 10) }
    }

    #[test]
    fn a_pass_ends_although_the_floor_rises_and_continues_after_a_restart() {
        let mut progress = Progress::default();
        for (floor, start) in [(20, 0), (40, 10), (60, 0), (60, 10), (60, 20), (30, 0)] {
            assert_eq!(progress.next_span(floor), start);
            assert!(progress.record(span(start), Ok(())));
            progress = serde_json::from_slice(&serde_json::to_vec(&progress).unwrap()).unwrap();
        }
    }

    #[test]
    fn damage_is_reported_immediately_and_a_storage_failure_only_if_it_lasts() {
        let mut progress = Progress::default();
        assert_eq!(progress.next_span(30), 0);
        for attempt in 1..=ATTEMPTS_MAX {
            assert_eq!(progress.warning(), None);
            let outage = ColdError::Unavailable("timeout".to_owned());
            assert_eq!(progress.record(span(0), Err(outage.into())), attempt == ATTEMPTS_MAX);
        }
        assert_eq!(progress.next_span(30), 10);
        let damage = ColdError::Damaged { span: span(10), object: "map".to_owned(), fault: "is malformed" };
        assert!(progress.record(span(10), Err(damage.into())));
        assert!(progress.warning().unwrap().ends_with("timeout (at least 2 pruned spans are affected)"));
        for start in [0, 10, 0] {
            assert_eq!(progress.next_damaged(30), Some(start));
        }
        progress.clear(0);
        assert!(progress.warning().unwrap().contains("is malformed"));
    }
}
