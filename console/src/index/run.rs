//! A run as the index stores it: its mode, counts, taint and budgets.

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::call::CallRow;
use super::limits::{RUN_BUDGETS_MAX, RUN_LABELS_MAX};
use crate::feed::body::Body;

/// The sources that can carry prompt injections.
const UNTRUSTED: [&str; 4] = ["web", "rag", "email", "retrieved-doc"];

/// A taint label.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Label {
    pub(super) source: String,
    pub(super) origin: String,
}

impl Label {
    pub(super) fn of(body: Body<'_>) -> Label {
        Label { source: body.owned("source").unwrap_or_default(), origin: body.owned("origin").unwrap_or_default() }
    }
}

/// A label, with the entry that added it to the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Taint {
    pub(super) label: Label,
    pub(super) seq: u64,
    time: Time,
    /// The tool, step or memory namespace.
    via: Option<String>,
}

impl Taint {
    pub(super) fn is_untrusted(&self) -> bool {
        UNTRUSTED.contains(&self.label.source.as_str())
    }

    pub(super) fn to_json(&self) -> Value {
        let Taint { label, seq, time, via } = self;
        json!({"source": label.source, "origin": label.origin, "seq": seq, "time": time.to_string(), "via": via})
    }
}

/// An amount charged to a budget.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reservation {
    id: String,
    holder: String,
    period: String,
    pub(super) unit: String,
    pub(super) amount: u64,
}

impl Reservation {
    /// Parses `{budget: "environment|id|holder|period|unit|number", amount}`. The holder may contain `|`.
    pub(super) fn of(body: Body<'_>) -> Option<Reservation> {
        let (id, rest) = body.text("budget")?.split_once('|')?.1.split_once('|')?;
        let mut parts = rest.rsplitn(4, '|').skip(1).map(str::to_owned);
        let (unit, period, holder) = (parts.next()?, parts.next()?, parts.next()?);
        Some(Reservation { id: id.to_owned(), holder, period, unit, amount: body.number("amount")? })
    }

    fn is_same_budget(&self, other: &Reservation) -> bool {
        (&self.id, &self.holder, &self.unit) == (&other.id, &other.holder, &other.unit)
    }

    /// The reservation in the JSON API, with the amount as a decimal string named `field`.
    pub(super) fn to_json(&self, field: &str) -> Value {
        let Reservation { id, holder, period, unit, amount } = self;
        json!({"id": id, "holder": holder, "period": period, "unit": unit, field: amount.to_string()})
    }
}

/// A row of `runs`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RunRow {
    /// The position of its first indexed entry.
    pub(super) key: u64,
    pub(super) tenant: String,
    pub(super) id: String,
    pub(super) agent: Option<String>,
    /// `restricted` or `quarantined`; `None` is normal.
    pub(super) restriction: Option<String>,
    pub(super) is_closed: bool,
    /// Whether the entry that opened it was indexed.
    pub(super) has_start: bool,
    pub(super) parent: Option<String>,
    pub(super) started: Time,
    pub(super) last_seq: u64,
    pub(super) last_time: Time,
    calls: u64,
    denied: u64,
    waited: u64,
    pub(super) taint: Vec<Taint>,
    pub(super) budgets: Vec<Reservation>,
    /// The timeline item of the quarantine in force.
    pub(super) quarantine: Option<Value>,
}

impl RunRow {
    pub(super) fn new(id: &str, entry: &EntryView<'_>) -> RunRow {
        let (tenant, id) = (entry.tenant.to_owned(), id.to_owned());
        RunRow { key: entry.seq.0, tenant, id, started: entry.time, ..RunRow::default() }
    }

    /// Closing a run does not end its quarantine.
    pub(super) fn mode(&self) -> &str {
        match self.restriction.as_deref() {
            Some("quarantined") => "quarantined",
            _ if self.is_closed => "closed",
            restriction => restriction.unwrap_or("normal"),
        }
    }

    /// Adds a call to the counts and budgets, or takes it out before it changes.
    pub(super) fn count(&mut self, call: &CallRow, is_added: bool) {
        let apply = if is_added { u64::saturating_add } else { u64::saturating_sub };
        let counts = call.shape.counts(1);
        self.calls = apply(self.calls, counts.calls);
        self.denied = apply(self.denied, counts.denied);
        self.waited = apply(self.waited, counts.waited);
        for charge in call.charges() {
            if let Some(budget) = self.budgets.iter_mut().find(|budget| budget.is_same_budget(charge)) {
                budget.amount = apply(budget.amount, charge.amount);
            } else if is_added && self.budgets.len() < RUN_BUDGETS_MAX {
                self.budgets.push(charge.clone());
            }
        }
    }

    /// Adds labels, and returns those that are new to the run.
    pub(super) fn add_taint(&mut self, labels: Vec<Label>, entry: &EntryView<'_>, via: Option<&str>) -> Vec<Label> {
        let mut added = Vec::new();
        for mut label in labels {
            let has = |label: &Label| self.taint.iter().any(|taint| taint.label == *label);
            if !has(&label) && self.taint.len() >= RUN_LABELS_MAX {
                label.origin = "*".to_owned();
            }
            if !has(&label) {
                let via = via.map(str::to_owned);
                self.taint.push(Taint { label: label.clone(), seq: entry.seq.0, time: entry.time, via });
                added.push(label);
            }
        }
        added
    }

    /// The run in the JSON API. `oldest` is the start of the retained period.
    pub(super) fn to_json(&self, oldest: Time) -> Value {
        let mut sources: Vec<_> = self.taint.iter().map(|taint| &taint.label.source).collect();
        sources.sort_unstable();
        sources.dedup();
        json!({
            "id": self.id,
            "tenant": self.tenant,
            "agent": self.agent,
            "mode": self.mode(),
            "closed": self.is_closed,
            "started": self.started.to_string(),
            "last_time": self.last_time.to_string(),
            "calls": self.calls,
            "denied": self.denied,
            "waited": self.waited,
            "taint": sources,
            "parent": self.parent,
            "complete": self.has_start && self.started >= oldest,
        })
    }
}
