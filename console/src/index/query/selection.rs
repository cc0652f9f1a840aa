//! Resolves a filter to the shapes, runs and period that a query reads.

use std::ops::Range;
use std::sync::Arc;

use rusqlite::OptionalExtension;

use super::Snapshot;
use super::filter::{Filter, Match};
use crate::feed::database::{Result, signed, unsigned};
use crate::index::limits::{DAY, RUN_CALLS_MAX};
use crate::index::shape::Shape;

pub(super) const RUN_KEY: &str = "SELECT key FROM runs WHERE tenant = ? AND id = ?";
pub(super) const RUN_CALLS: &str =
    "SELECT seq, shape, time FROM calls WHERE run = ? AND seq >= ? AND seq < ? ORDER BY seq DESC LIMIT ?";

/// The calls that a filter selects in a scope.
pub(super) struct Selection {
    /// The selected shapes, at the index of their id.
    pub(super) shapes: Vec<Option<(Arc<Shape>, Match)>>,
    /// The tenants that have a selected shape.
    pub(super) tenants: Vec<String>,
    /// The keys of the selected runs, if the filter names a run. Tenants can use the same id.
    pub(super) runs: Option<Vec<u64>>,
    /// The lower-case text to find in names.
    pub(super) text: Option<String>,
    /// The only call, if the filter's text is a position.
    pub(super) call: Option<u64>,
    pub(super) period: Range<u64>,
}

impl Selection {
    pub(super) fn get(&self, shape: u32) -> Option<&(Arc<Shape>, Match)> {
        self.shapes.get(shape as usize)?.as_ref()
    }

    pub(super) fn ids(&self) -> Vec<u32> {
        (0..).zip(&self.shapes).filter_map(|(id, shape)| shape.as_ref().map(|_| id)).collect()
    }
}

/// A call, as far as the index by run describes it.
pub(super) struct CallKey {
    pub(super) seq: u64,
    pub(super) shape: u32,
    pub(super) time: u64,
}

impl Snapshot<'_> {
    pub(super) fn select(&self, filter: &Filter) -> Result<Selection> {
        let mut runs = filter.run.as_deref().map(|id| self.run_keys(id)).transpose()?;
        let (mut text, mut call) = (filter.text.as_deref(), None);
        if let Some(wanted) = text {
            let named = self.run_keys(wanted)?;
            if !named.is_empty() {
                let is_both = |key: &u64| runs.as_ref().is_none_or(|runs| runs.contains(key));
                (runs, text) = (Some(named.into_iter().filter(is_both).collect()), None);
            } else if let Ok(seq) = wanted.trim_start_matches('#').parse()
                && !self.has_name(wanted)
                && let Some(found) = self.call(seq)?
            {
                (call, text) = (Some(found.seq), None);
            }
        }
        let text = text.map(str::to_ascii_lowercase);
        let catalog = self.store.catalog();
        let (mut shapes, mut tenants) = (vec![None; catalog.next_id as usize], Vec::new());
        for (tenant, known) in catalog.tenants.iter().filter(|(tenant, _)| self.scope.includes(tenant)) {
            let mut is_selected = false;
            for (shape, id) in known {
                let result = filter.test(shape, text.as_deref());
                if let Some(place) = shapes.get_mut(*id as usize).filter(|_| result != Match::No) {
                    (*place, is_selected) = (Some((shape.clone(), result)), true);
                }
            }
            tenants.extend(is_selected.then(|| tenant.clone()));
        }
        // An open period ends on a bucket boundary, so that its last part is read from the widest rollup.
        let end = (self.now.0 + 1).next_multiple_of(DAY);
        let from = filter.from.map_or(self.oldest, |from| from.max(self.oldest)).0;
        let period = from..filter.until.map_or(end, |until| until.0.min(end)).max(from);
        Ok(Selection { shapes, tenants, runs, text, call, period })
    }

    /// Whether the name of an agent, tool or rule contains these digits.
    fn has_name(&self, digits: &str) -> bool {
        let catalog = self.store.catalog();
        let tenants = catalog.tenants.iter().filter(|(tenant, _)| self.scope.includes(tenant));
        let everything = Filter::default();
        tenants.flat_map(|(_, shapes)| shapes.keys()).any(|shape| everything.test(shape, Some(digits)) == Match::Yes)
    }

    pub(super) fn run_keys(&self, id: &str) -> Result<Vec<u64>> {
        let mut statement = self.connection.prepare(RUN_KEY)?;
        let mut keys = Vec::new();
        for tenant in self.tenants()? {
            keys.extend(statement.query_row((tenant, id), |row| unsigned(row, 0)).optional()?);
        }
        Ok(keys)
    }

    /// The positions of the selected calls lie in this range.
    pub(super) fn positions(&self, selection: &Selection) -> Result<Range<u64>> {
        let (start, end) = (self.position_at(selection.period.start)?, self.position_at(selection.period.end)?);
        Ok(selection.call.map_or(start..end, |seq| start.max(seq)..end.min(seq + 1)))
    }

    /// Up to `wanted` selected calls of each run, newest first. If a run was too long to read, also returns the position
    /// from which on the result is complete.
    pub(super) fn run_calls(
        &self,
        selection: &Selection,
        runs: &[u64],
        positions: &Range<u64>,
        wanted: usize,
    ) -> Result<(Vec<CallKey>, Option<u64>)> {
        let mut statement = self.connection.prepare(RUN_CALLS)?;
        let (mut calls, mut complete_from) = (Vec::new(), None);
        for run in runs {
            let mut rows = statement.query([*run, positions.start, positions.end, RUN_CALLS_MAX as u64].map(signed))?;
            let (mut read, mut found) = (0, 0);
            while found < wanted
                && let Some(row) = rows.next()?
            {
                let shape = row.get(1)?;
                if selection.get(shape).is_some() {
                    calls.push(CallKey { seq: unsigned(row, 0)?, shape, time: unsigned(row, 2)? });
                    found += 1;
                }
                read += 1;
                if read == RUN_CALLS_MAX {
                    complete_from = complete_from.max(Some(unsigned(row, 0)?));
                }
            }
        }
        calls.retain(|call| Some(call.seq) >= complete_from);
        calls.sort_unstable_by_key(|call| std::cmp::Reverse(call.seq));
        Ok((calls, complete_from))
    }
}
