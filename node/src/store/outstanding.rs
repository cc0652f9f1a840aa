//! Outstanding decisions as the decider sees them. Each allowed call makes one, which would push runs and budgets out of a common cache.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use assent_kernel::state::{Changes, Record, StateKey};

use super::generation::Generation;

/// A tick walks over the positions in their order. After so many neighbours the database is asked for a stretch at once.
const WALK_FROM: u64 = 8;
const STRETCH: u64 = 64;
/// Batches whose changes stay in memory even when they are written: most outcomes follow their decision closely.
const RECENT_BATCHES: usize = 6;

/// `None` where there is no decision.
type Decision = Option<Arc<Record>>;

#[derive(Default)]
pub(super) struct Outstanding {
    /// What the latest batches have changed, the newest first; each by ascending position.
    recent: VecDeque<Vec<(u64, Decision)>>,
    /// What this batch has read from the database. It may be stale where `recent` knows better.
    read: BTreeMap<u64, Decision>,
}

impl Outstanding {
    /// Forgets all but the changes of the newest batches: the database has the others.
    pub(super) fn keep(&mut self, batches: usize) {
        self.recent.truncate(batches.max(RECENT_BATCHES));
        self.read.clear();
    }

    pub(super) fn take_in(&mut self, changes: &Changes) {
        let decisions = changes.iter().filter_map(|(key, record)| match key {
            StateKey::Outstanding(seq) => Some((*seq, record.clone())),
            _ => None,
        });
        self.recent.push_front(decisions.collect());
    }

    pub(super) fn get(&mut self, generation: &Generation, seq: u64) -> Option<Arc<Record>> {
        let mut changed =
            self.recent.iter().filter_map(|batch| batch.get(batch.binary_search_by_key(&seq, |(at, _)| *at).ok()?));
        if let Some(known) = changed.next().map(|(_, known)| known).or_else(|| self.read.get(&seq)) {
            return known.clone();
        }
        if self.read.range(seq.saturating_sub(WALK_FROM)..seq).count() as u64 == WALK_FROM {
            let stretch = seq..seq.saturating_add(STRETCH);
            self.read.extend(stretch.clone().map(|seq| (seq, None)));
            self.read.extend(generation.read_outstanding(stretch).map(|(seq, record)| (seq, Some(record))));
        }
        self.read.entry(seq).or_insert_with(|| generation.read(&StateKey::Outstanding(seq))).clone()
    }
}
