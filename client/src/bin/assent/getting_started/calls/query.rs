//! Lists the calls that pass a filter. The cost depends on the period and on how far back the listed calls are, not on the ledger's size.

use std::collections::BTreeMap;
use std::ops::Range;

use assent_calls::{CallRecord, CallTracker, kind};
use assent_ledger::ids::Time;
use assent_sdk::ClientError;

use super::filter::Filter;
use super::history::History;
use super::judge::Judge;
use super::limits::{FIRST_WINDOW, GROWTH};
use super::listing::Listing;
use super::names::Names;
use super::scan::Scan;
use crate::terminal::output::CliError;

/// One execution of `assent calls`.
pub struct Query<'a> {
    history: &'a History<'a>,
    filter: &'a Filter,
    pub judge: Judge<'a>,
    pub names: Names<'a>,
    /// The state from which to follow the ledger.
    pub tracker: CallTracker,
    /// Whether entries of the searched period have expired.
    pub has_expired: bool,
}

impl<'a> Query<'a> {
    pub fn new(history: &'a History<'a>, filter: &'a Filter) -> Self {
        Query {
            history,
            filter,
            judge: Judge::new(filter),
            names: Names::new(filter),
            tracker: CallTracker::default(),
            has_expired: false,
        }
    }

    /// Prints the newest `limit` calls, or all, oldest first, and returns their number.
    pub async fn print(&mut self, limit: Option<usize>, listing: &mut Listing) -> Result<usize, CliError> {
        let size = self.history.size().await?;
        let start =
            self.position(self.filter.since).await?.unwrap_or(if self.filter.since.is_some() { size } else { 0 });
        let period = start..self.position(self.filter.until).await?.unwrap_or(u64::MAX);
        if let Some(limit) = limit {
            let calls = self.newest(period, size, limit).await?;
            return listing.print(self.history, &calls).await.map(|()| calls.len());
        }
        let (mut scan, mut count) = (Scan::new(self.history, &self.filter.selection, period).await?, 0);
        while let Some(calls) = self.next_batch(&mut scan).await? {
            count += calls.len();
            listing.print(self.history, &calls).await?;
        }
        self.tracker = scan.into_tracker();
        Ok(count)
    }

    async fn next_batch(&mut self, scan: &mut Scan<'_>) -> Result<Option<Vec<CallRecord>>, CliError> {
        let batch = scan.next_batch(&mut self.names).await?;
        self.has_expired |= scan.has_expired;
        if batch.is_empty() { Ok(None) } else { self.judge.select(self.history, batch).await.map(Some) }
    }

    /// The position of the first entry at or after a time. The node finds it by bisection.
    async fn position(&mut self, time: Option<Time>) -> Result<Option<u64>, CliError> {
        let Some(time) = time else { return Ok(None) };
        let mut entries = self.history.entries().during(Some(time), None).limit(1).entries().await?;
        let listed = entries.next().await?.map(|record| record.seq);
        self.has_expired |= Some(time) == self.filter.since && entries.first_expired().is_some();
        Ok(listed)
    }

    /// Scans ever wider windows, from the period's end backwards, until it has enough calls.
    async fn newest(&mut self, period: Range<u64>, size: u64, limit: usize) -> Result<Vec<CallRecord>, CliError> {
        let (mut found, mut end, mut width) = (BTreeMap::new(), period.end, FIRST_WINDOW.max(limit as u64));
        let mut newest_tracker = None;
        loop {
            let start = end.min(size).saturating_sub(width).max(period.start);
            let mut scan = Scan::new(self.history, &self.filter.selection, start..end).await?;
            while let Some(calls) = self.next_batch(&mut scan).await? {
                found.extend(calls.into_iter().map(|call| (call.id, call)));
                while found.len() > limit {
                    found.pop_first();
                }
            }
            newest_tracker.get_or_insert(scan.into_tracker());
            let has_newest = found.len() == limit && found.keys().next().is_some_and(|oldest| *oldest >= start);
            if has_newest || start == period.start {
                break;
            }
            (end, width) = (self.skip_back(period.start..start).await?, width.saturating_mul(GROWTH));
            if end == period.start {
                break;
            }
        }
        // Listed calls of older windows can still change, too.
        let tracker = newest_tracker.unwrap_or_default();
        let (next, mut open) =
            (tracker.next, tracker.into_open().map(|call| (call.id, call)).collect::<BTreeMap<_, _>>());
        open.extend(found.values().filter(|call| !call.is_closed).map(|call| (call.id, call.clone())));
        self.tracker = CallTracker::resume(next, open.into_values());
        Ok(found.into_values().collect())
    }

    /// The end of the part of a range that has decisions of the selected run. The node searches newest first.
    async fn skip_back(&mut self, range: Range<u64>) -> Result<u64, CliError> {
        let Some(run_id) = self.filter.selection.run.as_ref().filter(|_| !self.history.tenant.is_empty()) else {
            return Ok(range.end);
        };
        let run = self.history.entries().in_run(run_id).starting_at(range.start);
        let newest = match run.of_kind(kind::DECISION).newest(range.end).await {
            // A node of an earlier release.
            Err(ClientError::Refused { code, .. }) if code == "UNIMPLEMENTED" => return Ok(range.end),
            newest => newest?,
        };
        self.names.clear();
        if newest.is_none() {
            let mut oldest = run.limit(1).entries().await?;
            oldest.next().await?;
            self.has_expired |= oldest.first_expired().is_some();
        }
        Ok(newest.map_or(range.start, |record| record.seq + 1))
    }
}
