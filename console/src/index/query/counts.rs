//! Counts of calls: over time, and by agent, tool and rule. They are exact unless the result says `partial`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use assent_ledger::ids::Time;
use serde::Serialize;
use serde_json::{Value, json};

use super::Snapshot;
use super::filter::{Filter, Match};
use super::selection::Selection;
use crate::feed::SECOND;
use crate::feed::database::{Result, signed, unsigned};
use crate::index::limits::{DAY, HOUR, MINUTE, POINTS_MAX};
use crate::index::rollup::{cover, pack, unpack};
use crate::index::shape::{Counts, OTHERS, Shape};

pub(super) const BUCKETS: &str =
    "SELECT start, counts FROM rollups WHERE tenant = ? AND width = ? AND start >= ? AND start < ?";
pub(super) const CALLS_BETWEEN: &str = "SELECT time, shape FROM calls WHERE seq >= ? AND seq < ?";
/// The distances between the points of a series. Each is a multiple of the widest rollup that is not wider.
const STEPS: [u64; 7] = [MINUTE, 5 * MINUTE, 15 * MINUTE, HOUR, 3 * HOUR, 6 * HOUR, DAY];

/// An attribute by which calls are counted.
#[derive(Debug, Clone, Copy)]
enum NameKind {
    Agent,
    Tool,
    Rule,
}

impl NameKind {
    fn of(self, shape: &Shape) -> impl Iterator<Item = &str> {
        let names = match self {
            NameKind::Agent => std::slice::from_ref(&shape.agent),
            NameKind::Tool => std::slice::from_ref(&shape.tool),
            NameKind::Rule => shape.rules.as_slice(),
        };
        names.iter().map(String::as_str).filter(|name| !name.is_empty())
    }
}

#[derive(Serialize)]
struct Point {
    time: String,
    #[serde(flatten)]
    counts: Counts,
}

#[derive(Serialize)]
struct NamedCounts<'a> {
    name: &'a str,
    #[serde(flatten)]
    counts: Counts,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_time: Option<String>,
}

/// The selected shapes that have calls, with their ids and counts.
type ShapeCounts<'a> = Vec<(u32, &'a Shape, Counts)>;

impl Snapshot<'_> {
    /// Counts per step, with a point for every step of the period.
    pub(crate) fn series(&self, filter: &Filter) -> Result<Value> {
        let selection = self.select(filter)?;
        let from = selection.period.start.min(self.now.0);
        let until = selection.period.end.min(self.now.0 + 1).max(from + 1);
        let fitting = STEPS.into_iter().find(|step| until.div_ceil(*step) - from / step <= POINTS_MAX);
        let step = fitting.unwrap_or_else(|| (until - from).div_ceil(DAY * (POINTS_MAX - 1)) * DAY);
        let steps = from / step..until.div_ceil(step);
        let mut points = vec![Counts::default(); steps.clone().count()];
        let mut is_uncertain = false;
        let is_cut = self.scan(&selection, step, |time, bucket| {
            let index = (time / step).checked_sub(steps.start);
            let Some(point) = index.and_then(|index| points.get_mut(usize::try_from(index).ok()?)) else { return };
            for (id, calls) in unpack(bucket) {
                match selection.get(id) {
                    Some((shape, Match::Yes)) => *point += shape.counts(calls.into()),
                    Some(_) => is_uncertain = true,
                    None => {}
                }
            }
        })?;
        let mut totals = Counts::default();
        points.iter().for_each(|counts| totals += *counts);
        let point = |(number, counts)| Point { time: Time(number * step).to_string(), counts };
        Ok(json!({
            "from": Time(steps.start * step).to_string(),
            "until": Time(steps.end * step).to_string(),
            "step_seconds": step / SECOND,
            "points": steps.zip(points).map(point).collect::<Vec<_>>(),
            "totals": totals,
            "partial": is_cut || is_uncertain,
        }))
    }

    /// The agents, tools and rules with the most calls.
    pub(crate) fn top(&self, filter: &Filter, limit: usize) -> Result<Value> {
        let selection = self.select(filter)?;
        let (shapes, partial) = self.by_shape(&selection)?;
        let top = |kind| by_name(&shapes, kind).into_iter().take(limit).collect::<Vec<_>>();
        let (agents, tools, rules) = (top(NameKind::Agent), top(NameKind::Tool), top(NameKind::Rule));
        Ok(json!({"agents": agents, "tools": tools, "rules": rules, "partial": partial}))
    }

    /// The calls of every rule that fired, with the time of the last one.
    pub(crate) fn rules(&self, filter: &Filter) -> Result<Value> {
        let selection = self.select(filter)?;
        let (shapes, partial) = self.by_shape(&selection)?;
        let ids: Vec<u32> = shapes.iter().map(|(id, ..)| *id).collect();
        let mut newest: BTreeMap<&str, u64> = BTreeMap::new();
        for (id, seq) in self.newest_of_shapes(&ids, &self.positions(&selection)?)? {
            for rule in selection.get(id).iter().flat_map(|(shape, _)| &shape.rules) {
                newest.entry(rule).and_modify(|last| *last = seq.max(*last)).or_insert(seq);
            }
        }
        let mut rules = by_name(&shapes, NameKind::Rule);
        rules.retain(|rule| rule.name != OTHERS);
        let mut time_of = self.connection.prepare("SELECT time FROM calls WHERE seq = ?")?;
        for rule in &mut rules {
            let time = newest.get(rule.name).map(|seq| time_of.query_row([signed(*seq)], |row| unsigned(row, 0)));
            rule.last_time = time.transpose()?.map(|time| Time(time).to_string());
        }
        Ok(json!({
            "from": Time(selection.period.start).to_string(),
            "until": Time(selection.period.end.min(self.now.0)).to_string(),
            "rules": rules,
            "lower_bound": partial || shapes.iter().any(|(_, shape, _)| shape.has_more_rules),
        }))
    }

    /// Also returns whether some calls could not be counted.
    fn by_shape<'a>(&self, selection: &'a Selection) -> Result<(ShapeCounts<'a>, bool)> {
        let mut totals = vec![0_u64; selection.shapes.len()];
        let mut is_partial = self.scan(selection, DAY, |_, bucket| {
            for (id, calls) in unpack(bucket) {
                if let Some(total) = totals.get_mut(id as usize) {
                    *total += u64::from(calls);
                }
            }
        })?;
        let mut shapes = Vec::new();
        for (id, calls) in (0..).zip(totals).filter(|(_, calls)| *calls > 0) {
            match selection.get(id) {
                Some((shape, Match::Yes)) => shapes.push((id, &**shape, shape.counts(calls))),
                Some(_) => is_partial = true,
                None => {}
            }
        }
        Ok((shapes, is_partial))
    }

    /// Visits the period's calls as buckets of at most `width_max`, which may include shapes that are not selected.
    /// Returns whether a run was too long to read.
    fn scan(&self, selection: &Selection, width_max: u64, mut visit: impl FnMut(u64, &[u8])) -> Result<bool> {
        if let Some(runs) = &selection.runs {
            let (calls, complete_from) = self.run_calls(selection, runs, &self.positions(selection)?, usize::MAX)?;
            calls.iter().for_each(|call| visit(call.time, &pack(call.shape, 1)));
            return Ok(complete_from.is_some());
        }
        if selection.call.is_some() {
            return self.scan_calls(self.positions(selection)?, &mut visit).map(|()| false);
        }
        let mut buckets = self.connection.prepare(BUCKETS)?;
        for (width, period) in cover(selection.period.clone(), width_max) {
            let Some(width) = width else {
                self.scan_calls(self.position_at(period.start)?..self.position_at(period.end)?, &mut visit)?;
                continue;
            };
            for tenant in &selection.tenants {
                let mut rows = buckets.query((tenant, signed(width), signed(period.start), signed(period.end)))?;
                while let Some(row) = rows.next()? {
                    visit(unsigned(row, 0)?, row.get_ref(1)?.as_blob().map_err(rusqlite::Error::from)?);
                }
            }
        }
        Ok(false)
    }

    fn scan_calls(&self, positions: Range<u64>, visit: &mut impl FnMut(u64, &[u8])) -> Result<()> {
        let mut statement = self.connection.prepare(CALLS_BETWEEN)?;
        let mut rows = statement.query([positions.start, positions.end].map(signed))?;
        while let Some(row) = rows.next()? {
            visit(unsigned(row, 0)?, &pack(row.get(1)?, 1));
        }
        Ok(())
    }
}

/// The counts per name, most calls first.
fn by_name<'a>(shapes: &ShapeCounts<'a>, kind: NameKind) -> Vec<NamedCounts<'a>> {
    let mut totals: HashMap<&str, Counts> = HashMap::new();
    for (_, shape, counts) in shapes {
        for name in kind.of(shape) {
            let is_cause = !matches!(kind, NameKind::Rule) || shape.denied_by.iter().any(|rule| rule == name);
            let own = if is_cause { *counts } else { Counts { denied: 0, would_deny: 0, ..*counts } };
            *totals.entry(name).or_default() += own;
        }
    }
    let mut rows: Vec<_> =
        totals.into_iter().map(|(name, counts)| NamedCounts { name, counts, last_time: None }).collect();
    rows.sort_unstable_by_key(|row| (Reverse(row.counts.calls), row.name));
    rows
}
