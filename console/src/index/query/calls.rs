//! Lists of calls, newest first, and single calls.

use std::cmp::Reverse;
use std::ops::Range;

use rusqlite::OptionalExtension;
use serde_json::{Value, json};

use super::Snapshot;
use super::filter::{Filter, Match};
use super::selection::Selection;
use crate::feed::database::{Result, signed, unsigned};
use crate::index::call::CallRow;
use crate::index::limits::RECENT_CALLS;

pub(super) const CALL: &str = "SELECT shape, data FROM calls WHERE seq = ?";
pub(super) const CALL_OF_ENTRY: &str =
    "SELECT data FROM calls WHERE seq = coalesce((SELECT call FROM parts WHERE seq = ?1), ?1)";
pub(super) const RECENT: &str = "SELECT seq, shape FROM calls WHERE seq >= ? AND seq < ? ORDER BY seq DESC LIMIT ?";
pub(super) const NEWEST_OF_SHAPES: &str =
    "SELECT value, (SELECT max(seq) FROM calls WHERE shape = value AND seq >= ? AND seq < ?) FROM json_each(?)";
pub(super) const OF_SHAPE: &str =
    "SELECT seq FROM calls WHERE shape = ? AND seq >= ? AND seq < ? ORDER BY seq DESC LIMIT ?";

impl Snapshot<'_> {
    /// The call that the entry at `seq` belongs to.
    pub(crate) fn call(&self, seq: u64) -> Result<Option<CallRow>> {
        let data: Option<String> =
            self.connection.query_row(CALL_OF_ENTRY, [signed(seq)], |row| row.get(0)).optional()?;
        let call: Option<CallRow> = data.as_deref().map(serde_json::from_str).transpose()?;
        Ok(call.filter(|call| self.scope.includes(&call.tenant) && call.time >= self.oldest))
    }

    /// A page of [`Self::call_rows`] in the JSON API.
    pub(crate) fn calls(&self, filter: &Filter, before: Option<u64>, limit: usize) -> Result<Value> {
        let (calls, next) = self.call_rows(filter, before, limit)?;
        let calls: Vec<_> = calls.iter().map(CallRow::to_json).collect();
        Ok(json!({"calls": calls, "next": next, "position": self.position}))
    }

    /// The newest calls before a position, and the position before which the next page continues.
    pub(crate) fn call_rows(
        &self,
        filter: &Filter,
        before: Option<u64>,
        limit: usize,
    ) -> Result<(Vec<CallRow>, Option<u64>)> {
        let selection = self.select(filter)?;
        let mut positions = self.positions(&selection)?;
        positions.end = positions.end.min(before.unwrap_or(u64::MAX));
        // One more than the limit shows whether there is another page.
        let (mut seqs, mut next) = match &selection.runs {
            Some(runs) => {
                let (calls, complete_from) = self.run_calls(&selection, runs, &positions, limit + 1)?;
                (calls.iter().map(|call| call.seq).collect(), complete_from)
            }
            None => (self.newest(&selection, positions, limit + 1)?, None),
        };
        if seqs.len() > limit {
            seqs.truncate(limit);
            next = seqs.last().copied();
        }
        let mut statement = self.connection.prepare(CALL)?;
        let mut calls = Vec::with_capacity(seqs.len());
        for seq in seqs {
            let (shape, data): (u32, String) = statement.query_row([signed(seq)], |row| row.try_into())?;
            let call: CallRow = serde_json::from_str(&data)?;
            let is_certain = selection.get(shape).is_some_and(|(_, result)| *result == Match::Yes);
            if is_certain || filter.test(&call.shape, selection.text.as_deref()) == Match::Yes {
                calls.push(call);
            }
        }
        Ok((calls, next))
    }

    /// The positions of the newest `wanted` selected calls, in descending order.
    fn newest(&self, selection: &Selection, mut positions: Range<u64>, wanted: usize) -> Result<Vec<u64>> {
        // A common filter is satisfied by the most recent calls.
        let mut seqs = Vec::new();
        let mut recent = self.connection.prepare(RECENT)?;
        let mut rows = recent.query([positions.start, positions.end, RECENT_CALLS as u64].map(signed))?;
        while seqs.len() < wanted
            && let Some(row) = rows.next()?
        {
            positions.end = unsigned(row, 0)?;
            seqs.extend(selection.get(row.get(1)?).map(|_| positions.end));
        }
        let missing = wanted - seqs.len();
        if missing == 0 {
            return Ok(seqs);
        }
        // The newest n calls belong to the n shapes whose newest calls are the newest.
        let mut heads = self.newest_of_shapes(&selection.ids(), &positions)?;
        heads.sort_unstable_by_key(|(_, seq)| Reverse(*seq));
        let mut of_shape = self.connection.prepare(OF_SHAPE)?;
        let mut older: Vec<u64> = Vec::new();
        for (shape, _) in heads.into_iter().take(missing) {
            let start = older.get(missing - 1).copied().unwrap_or(positions.start);
            let parameters = [shape.into(), start, positions.end, missing as u64].map(signed);
            for seq in of_shape.query_map(parameters, |row| unsigned(row, 0))? {
                older.push(seq?);
            }
            older.sort_by_key(|seq| Reverse(*seq));
            older.truncate(missing);
        }
        seqs.extend(older);
        Ok(seqs)
    }

    /// The position of each shape's newest call in a range, if it has one.
    pub(super) fn newest_of_shapes(&self, shapes: &[u32], positions: &Range<u64>) -> Result<Vec<(u32, u64)>> {
        let mut statement = self.connection.prepare(NEWEST_OF_SHAPES)?;
        let mut rows =
            statement.query((signed(positions.start), signed(positions.end), serde_json::to_string(shapes)?))?;
        let mut heads = Vec::new();
        while let Some(row) = rows.next()? {
            if let (shape, Some(seq)) = <(u32, Option<i64>)>::try_from(row)? {
                heads.push((shape, seq.unsigned_abs()));
            }
        }
        Ok(heads)
    }
}
