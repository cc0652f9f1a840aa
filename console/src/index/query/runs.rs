//! Lists of runs, and the timeline of one run.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

use rusqlite::OptionalExtension;
use serde_json::{Value, json};

use super::Snapshot;
use crate::feed::database::{Result, signed, unsigned};
use crate::index::call::CallRow;
use crate::index::limits::RARE_PREFIX_RUNS;
use crate::index::run::{RunRow, Taint};
use crate::index::shape::Verdict;

pub(super) const COUNT_PREFIX: &str =
    "SELECT count(*) FROM (SELECT 1 FROM runs WHERE tenant = ? AND id >= ? AND id < ? LIMIT ?)";

/// Conditions that a run must all meet.
#[derive(Debug, Clone, Default)]
pub(crate) struct RunFilter {
    pub(crate) agent: Option<String>,
    pub(crate) mode: Option<String>,
    /// The start of its id.
    pub(crate) prefix: String,
}

impl RunFilter {
    /// The query for one tenant. It names its index, because SQLite has no statistics to choose by.
    pub(super) fn sql(&self, is_prefix_rare: bool) -> String {
        let (index, key) = match (&self.agent, &self.mode) {
            _ if is_prefix_rare => ("runs_by_id", "coalesce(agent = ?2, ?2 IS NULL) AND coalesce(mode = ?3, 1)"),
            (Some(_), _) => ("runs_by_agent", "agent = ?2 AND coalesce(mode = ?3, 1)"),
            (None, Some(_)) => ("runs_by_mode", "mode = ?3"),
            (None, None) => ("runs_by_recency", "1"),
        };
        format!(
            "SELECT last_seq, key FROM runs INDEXED BY {index} WHERE tenant = ?1 AND {key} AND id >= ?4 AND id < ?5
             AND last_seq < ?6 ORDER BY last_seq DESC LIMIT ?7"
        )
    }
}

/// The part of a timeline to return.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TimelinePage {
    /// The oldest entries from this position on.
    From(u64),
    /// The newest entries before this position.
    Before(u64),
}

pub(super) fn timeline_sql(table: &str, is_newest_first: bool) -> String {
    let order = if is_newest_first { "DESC" } else { "ASC" };
    format!("SELECT seq FROM {table} WHERE run = ? AND seq >= ? AND seq < ? ORDER BY seq {order} LIMIT ?")
}

impl Snapshot<'_> {
    /// The runs with the most recent activity before a position.
    pub(crate) fn runs(&self, filter: &RunFilter, before: Option<u64>, limit: usize) -> Result<Value> {
        // Ids are printable ASCII.
        let (first, end) = (&filter.prefix, format!("{}\u{7f}", filter.prefix));
        let (before, wanted, rare) =
            (signed(before.unwrap_or(u64::MAX)), signed(limit as u64 + 1), signed(RARE_PREFIX_RUNS as u64));
        let mut count = self.connection.prepare(COUNT_PREFIX)?;
        let (mut common, mut by_id) =
            (self.connection.prepare(&filter.sql(false))?, self.connection.prepare(&filter.sql(true))?);
        let mut found = Vec::new();
        for tenant in self.tenants()? {
            let is_rare =
                !first.is_empty() && count.query_row((&tenant, first, &end, rare), |row| row.get::<_, i64>(0))? < rare;
            let statement = if is_rare { &mut by_id } else { &mut common };
            let parameters = (&tenant, &filter.agent, &filter.mode, first, &end, before, wanted);
            for run in statement.query_map(parameters, |row| Ok((unsigned(row, 0)?, unsigned(row, 1)?)))? {
                found.push(run?);
            }
        }
        found.sort_unstable_by_key(|run| Reverse(*run));
        let mut runs = Vec::new();
        for (_, key) in found.into_iter().take(limit + 1) {
            runs.extend(self.run(key)?);
        }
        let has_more = runs.len() > limit;
        runs.truncate(limit);
        let next = runs.last().filter(|_| has_more).map(|run| run.last_seq);
        Ok(json!({"runs": runs.iter().map(|run| run.to_json(self.oldest)).collect::<Vec<_>>(), "next": next}))
    }

    fn run(&self, key: u64) -> Result<Option<RunRow>> {
        let data: String =
            self.connection.query_row("SELECT data FROM runs WHERE key = ?", [signed(key)], |row| row.get(0))?;
        Ok(Some(serde_json::from_str::<RunRow>(&data)?).filter(|run| run.last_time >= self.oldest))
    }

    /// The items of up to `limit` entries of a run, oldest first, with the run's summary. The scope must be one tenant.
    pub(crate) fn timeline(&self, id: &str, page: TimelinePage, limit: usize) -> Result<Option<Value>> {
        let Some(run) = self.run_keys(id)?.first().map(|key| self.run(*key)).transpose()?.flatten() else {
            return Ok(None);
        };
        let seqs = match page {
            TimelinePage::From(start) => self.entries_of(&run, start..u64::MAX, false, limit)?,
            TimelinePage::Before(end) => self.entries_of(&run, 0..end, true, limit)?,
        };
        let mut read_items = self.connection.prepare("SELECT data FROM items WHERE seq = ? AND time >= ?")?;
        let mut read_call = self.connection.prepare("SELECT data FROM calls WHERE seq = ? AND time >= ?")?;
        let mut read_call = |seq: u64| -> Result<Option<CallRow>> {
            let data: Option<String> =
                read_call.query_row([seq, self.oldest.0].map(signed), |row| row.get(0)).optional()?;
            Ok(data.as_deref().map(serde_json::from_str).transpose()?)
        };
        let mut items = Vec::new();
        for &seq in &seqs {
            let data: Option<String> =
                read_items.query_row([seq, self.oldest.0].map(signed), |row| row.get(0)).optional()?;
            for item in data.as_deref().map(serde_json::from_str::<Vec<Value>>).transpose()?.unwrap_or_default() {
                match item.get("call").and_then(Value::as_u64) {
                    Some(call) => {
                        items.extend(read_call(call)?.map(|call| call_item(&run, &call, seq, item.get("time"))))
                    }
                    None => items.push(item),
                }
            }
            items.extend(read_call(seq)?.map(|call| call_item(&run, &call, seq, None)));
        }
        let has_entries = |range| self.entries_of(&run, range, false, 1).map(|seqs| !seqs.is_empty());
        let (mut earlier, mut later) = (None, None);
        if let (Some(&first), Some(&last)) = (seqs.first(), seqs.last()) {
            earlier = has_entries(0..first)?.then_some(first);
            later = has_entries(last + 1..u64::MAX)?.then_some(last);
        }
        Ok(Some(json!({
            "run": run.to_json(self.oldest),
            "taint": run.taint.iter().map(Taint::to_json).collect::<Vec<_>>(),
            "budgets": run.budgets.iter().map(|budget| budget.to_json("reserved")).collect::<Vec<_>>(),
            "quarantine": run.quarantine,
            "items": items,
            "earlier": earlier,
            "later": later,
        })))
    }

    /// The first or last positions in a range at which a run has a call or an item, in ascending order.
    fn entries_of(&self, run: &RunRow, range: Range<u64>, takes_last: bool, limit: usize) -> Result<Vec<u64>> {
        let mut seqs = BTreeSet::new();
        for table in ["calls", "items"] {
            let mut statement = self.connection.prepare(&timeline_sql(table, takes_last))?;
            for seq in statement
                .query_map([run.key, range.start, range.end, limit as u64].map(signed), |row| unsigned(row, 0))?
            {
                seqs.insert(seq?);
            }
        }
        let skipped = if takes_last { seqs.len().saturating_sub(limit) } else { 0 };
        Ok(seqs.into_iter().skip(skipped).take(limit).collect())
    }
}

/// A decision does not record which condition matched, so `tainted_by` lists the untrusted labels that the run had at the time.
fn call_item(run: &RunRow, call: &CallRow, seq: u64, time: Option<&Value>) -> Value {
    let was_stopped = call.shape.waited || matches!(call.shape.verdict, Verdict::Deny | Verdict::Escalate);
    let labels = run.taint.iter().filter(|taint| was_stopped && taint.seq <= call.seq && taint.is_untrusted());
    json!({
        "kind": "call",
        "seq": seq,
        "time": time.cloned().unwrap_or_else(|| call.time.to_string().into()),
        "call": call.to_json(),
        "tainted_by": labels.map(Taint::to_json).collect::<Vec<_>>(),
        "reserved": call.charges().iter().map(|charge| charge.to_json("amount")).collect::<Vec<_>>(),
    })
}
