//! Reads the calls whose latest decision is in a range of positions, each once and complete.
//!
//! A call's entries can be on both sides of the range. The scan reads earlier entries when it meets a call whose approval began before the
//! range, and later entries until the calls of the range can no longer be decided again.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use assent_calls::{Call, Tracker};
use assent_ledger::entry::EntryView;
use assent_sdk::{Entries, v1};

use super::filter::Selection;
use super::history::{History, parse};
use super::limits::{BATCH_BYTES_MAX, BATCH_CALLS_MAX, FIRST_WINDOW, GROWTH, LOOKAHEAD_ENTRIES, REORDERED_CALLS_MAX};
use super::names::Names;
use crate::output::CliError;

/// A scan in progress. Its maps are keyed by the position of a call's latest decision.
pub struct Scan<'a> {
    history: &'a History<'a>,
    selection: &'a Selection,
    range: Range<u64>,
    /// `None` when the scan has read all that it needs.
    entries: Option<Entries>,
    tracker: Tracker,
    /// The position at which the tracker started.
    start: u64,
    /// Entries read after the range.
    lookahead: u64,
    open: BTreeMap<u64, Call>,
    /// The keys in `open`, by the calls' ids.
    keys: BTreeMap<u64, u64>,
    /// The keys in `open` of the calls that have not started.
    unstarted: BTreeSet<u64>,
    ready: BTreeMap<u64, Call>,
    /// Whether an entry of the range has expired.
    pub has_expired: bool,
}

impl<'a> Scan<'a> {
    pub async fn new(history: &'a History<'a>, selection: &'a Selection, range: Range<u64>) -> Result<Self, CliError> {
        Ok(Scan {
            history,
            selection,
            entries: Some(history.entries(range.start, false).await?),
            tracker: Tracker::at(range.start),
            start: range.start,
            range,
            lookahead: 0,
            open: BTreeMap::new(),
            keys: BTreeMap::new(),
            unstarted: BTreeSet::new(),
            ready: BTreeMap::new(),
            has_expired: false,
        })
    }

    /// The next selected calls, oldest first; empty at the end.
    pub async fn next_batch(&mut self, names: &mut Names<'_>) -> Result<Vec<Call>, CliError> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while batch.len() < BATCH_CALLS_MAX && bytes < BATCH_BYTES_MAX {
            if let Some(call) = self.pop_ready() {
                bytes += call.arguments().map_or(0, |arguments| arguments.length);
                batch.push(call);
            } else if !self.read_entry(names).await? {
                break;
            }
        }
        Ok(batch)
    }

    /// The tracker after the last entry that was read.
    pub fn into_tracker(self) -> Tracker {
        self.tracker
    }

    fn pop_ready(&mut self) -> Option<Call> {
        let is_overfull = self.ready.len() > REORDERED_CALLS_MAX;
        let first = self.ready.first_entry()?;
        let is_oldest = self.open.keys().next().is_none_or(|open| open > first.key());
        (is_oldest || is_overfull).then(|| first.remove())
    }

    /// Returns whether there was anything left to do.
    async fn read_entry(&mut self, names: &mut Names<'_>) -> Result<bool, CliError> {
        let Some(entries) = &mut self.entries else { return Ok(false) };
        let record = entries.next().await?;
        self.has_expired = entries.first_expired().is_some_and(|seq| seq < self.range.end);
        let Some(record) = record else {
            self.finish();
            return Ok(true);
        };
        if record.seq >= self.range.end {
            self.lookahead += 1;
            if self.unstarted.is_empty() && (self.open.is_empty() || self.lookahead > LOOKAHEAD_ENTRIES) {
                self.look_up_outcomes().await?;
                self.finish();
                return Ok(true);
            }
        }
        for call in self.apply(&parse(&record)?).await? {
            if self.range.contains(&call.seq) {
                names.observe(&call);
            }
            self.update(call);
        }
        Ok(true)
    }

    fn finish(&mut self) {
        self.entries = None;
        self.ready.append(&mut self.open);
    }

    fn is_wanted(&self, call: &Call) -> bool {
        self.range.contains(&call.seq) && self.selection.admits(call)
    }

    /// Applies an entry. If it continues a call that began before the tracker's start, the tracker is rebuilt from further back.
    async fn apply(&mut self, entry: &EntryView<'_>) -> Result<Vec<Call>, CliError> {
        loop {
            let changed = self.tracker.apply(entry)?;
            if self.start == 0 || !changed.iter().any(|call| call.is_partial && self.is_wanted(call)) {
                return Ok(changed);
            }
            // At least twice the entries that were read, so that all rebuilds together cost about as much as the last.
            let further = (self.range.start - self.start).saturating_mul(GROWTH).max(entry.seq.0 - self.start);
            self.start = self.start.saturating_sub(further.max(FIRST_WINDOW));
            self.tracker = self.history.fold(self.start..entry.seq.0).await?;
        }
    }

    fn update(&mut self, call: Call) {
        if let Some(seq) = self.keys.remove(&call.id) {
            self.open.remove(&seq);
            self.unstarted.remove(&seq);
        }
        if !self.is_wanted(&call) {
            return;
        }
        if call.is_closed {
            self.ready.insert(call.seq, call);
            return;
        }
        self.unstarted.extend((!call.outcome.has_started()).then_some(call.seq));
        self.keys.insert(call.id, call.seq);
        self.open.insert(call.seq, call);
    }

    /// Reads the outcomes of the running calls from their runs. One that is never reported would otherwise cost the rest of the ledger.
    async fn look_up_outcomes(&mut self) -> Result<(), CliError> {
        let mut runs: BTreeMap<(String, String), Vec<Call>> = BTreeMap::new();
        for call in self.open.values() {
            runs.entry((call.tenant.clone(), call.run_id.clone())).or_default().push(call.clone());
        }
        for ((tenant, run_id), calls) in runs {
            let (from_seq, kind) = (self.tracker.next, "dare.tool.response".to_owned());
            let request = v1::EntriesRequest { from_seq, tenant, run_id, r#type: kind, ..Default::default() };
            let mut entries = self.history.client.entries(request, self.history.context.deadline()).await?;
            let mut tracker = Tracker::resume(from_seq, calls);
            while tracker.open().next().is_some()
                && let Some(record) = entries.next().await?
            {
                tracker.apply(&parse(&record)?)?.into_iter().for_each(|call| self.update(call));
            }
        }
        Ok(())
    }
}
