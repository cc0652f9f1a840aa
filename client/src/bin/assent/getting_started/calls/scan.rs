//! Reads the calls whose first decision is in a range of positions, each once and complete.
//!
//! The scan reads earlier entries when it meets a call that began before the range, and later entries until the calls of the range have ended
//! or are running.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use assent_calls::{CallRecord, CallState, CallTracker, kind};
use assent_ledger::entry::EntryView;

use super::entries::CallEntries;
use super::filter::Selection;
use super::history::{History, parse, present};
use super::limits::{BATCH_BYTES_MAX, BATCH_CALLS_MAX, FIRST_WINDOW, GROWTH, LOOKAHEAD_ENTRIES, REORDERED_CALLS_MAX};
use super::names::Names;
use crate::terminal::output::CliError;

/// A scan in progress. Its maps are keyed by the position of a call's first decision.
pub struct Scan<'a> {
    history: &'a History<'a>,
    selection: &'a Selection,
    range: Range<u64>,
    /// `None` when the scan has read all that it needs.
    entries: Option<CallEntries<'a>>,
    tracker: CallTracker,
    /// The position at which the tracker started.
    start: u64,
    /// Entries read after the range.
    lookahead: u64,
    open: BTreeMap<u64, CallRecord>,
    /// The calls that any entry can still change, not only an outcome in their run.
    idle: BTreeSet<u64>,
    ready: BTreeMap<u64, CallRecord>,
    /// Whether an entry of the range has expired.
    pub has_expired: bool,
}

impl<'a> Scan<'a> {
    pub async fn new(history: &'a History<'a>, selection: &'a Selection, range: Range<u64>) -> Result<Self, CliError> {
        Ok(Scan {
            history,
            selection,
            entries: Some(CallEntries::open(history, range.start, false).await?),
            tracker: CallTracker::at(range.start),
            start: range.start,
            range,
            lookahead: 0,
            open: BTreeMap::new(),
            idle: BTreeSet::new(),
            ready: BTreeMap::new(),
            has_expired: false,
        })
    }

    /// The next selected calls, oldest first; empty at the end.
    pub async fn next_batch(&mut self, names: &mut Names<'_>) -> Result<Vec<CallRecord>, CliError> {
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
    pub fn into_tracker(self) -> CallTracker {
        self.tracker
    }

    fn pop_ready(&mut self) -> Option<CallRecord> {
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
        self.tracker.has_gaps |= entries.first_expired().is_some();
        let Some(record) = record else {
            self.finish();
            return Ok(true);
        };
        if record.seq >= self.range.end {
            self.lookahead += 1;
            if self.idle.is_empty() && (self.open.is_empty() || self.lookahead > LOOKAHEAD_ENTRIES) {
                self.look_up_outcomes().await?;
                if self.idle.is_empty() {
                    self.finish();
                    return Ok(true);
                }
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
        self.ready.extend(std::mem::take(&mut self.open).into_iter().map(|(id, call)| (id, present(call))));
    }

    /// A search by run skips the ranges without that run's decisions, so there a later decision in the range counts too.
    fn is_wanted(&self, call: &CallRecord) -> bool {
        let by_run =
            self.selection.run.is_some() && (self.range.contains(&call.seq) || self.open.contains_key(&call.id));
        (by_run || self.range.contains(&call.id)) && self.selection.admits(call)
    }

    /// Applies an entry. If it continues a call that began before the tracker's start, the tracker is rebuilt from further back.
    async fn apply(&mut self, entry: &EntryView<'_>) -> Result<Vec<CallRecord>, CliError> {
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

    fn update(&mut self, call: CallRecord) {
        let is_wanted = self.is_wanted(&call);
        self.open.remove(&call.id);
        self.idle.remove(&call.id);
        // An approved call can start in the selected run, or with the selected tool, after the range.
        let may_be_wanted =
            is_wanted || (self.range.contains(&call.id) && !call.is_partial && call.approval().is_some());
        let is_idle = !call.is_closed && !matches!(call.state, CallState::Running | CallState::Unknown);
        self.idle.extend((may_be_wanted && is_idle).then_some(call.id));
        if is_wanted {
            let calls = if call.is_closed { &mut self.ready } else { &mut self.open };
            calls.insert(call.id, call);
        }
    }

    /// Reads the outcomes of the running calls from their runs. One that is never reported would otherwise cost the rest of the ledger.
    /// A suspension makes its call idle, and the scan continues.
    async fn look_up_outcomes(&mut self) -> Result<(), CliError> {
        let mut runs: BTreeMap<(String, String), Vec<CallRecord>> = BTreeMap::new();
        for call in self.open.values() {
            runs.entry((call.tenant.clone(), call.run_id.clone())).or_default().push(call.clone());
        }
        let mut found = BTreeMap::new();
        for ((tenant, run_id), calls) in runs {
            let run = self.history.client.reader(&tenant, self.history.context.deadline()).in_run(&run_id);
            let mut entries = run.of_kind(kind::OUTCOME).starting_at(self.tracker.next).entries().await?;
            let mut tracker = CallTracker::resume(self.tracker.next, calls);
            while tracker.open().next().is_some()
                && let Some(record) = entries.next().await?
            {
                for call in tracker.apply(&parse(&record)?)? {
                    found.insert(call.id, call);
                }
            }
        }
        let is_resumable = |call: &&CallRecord| matches!(call.state, CallState::Suspended | CallState::Expired);
        self.idle.extend(found.values().filter(is_resumable).map(|call| call.id));
        if self.idle.is_empty() {
            found.into_values().for_each(|call| self.update(call));
        }
        Ok(())
    }
}
