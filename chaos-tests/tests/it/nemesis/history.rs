//! The history of a run: what clients asked and were told, and which faults were injected, on one monotonic clock.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::Totals;

/// The kinds of calls.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// An evaluation that policy allows.
    Evaluate,
    /// An evaluation that is charged to a budget.
    Spend,
    /// An evaluation that needs approval.
    Escalate,
    /// An approver's vote.
    Vote,
    /// A repetition of an approved request. It records nothing and returns the decision that the vote caused.
    Collect,
    /// A redemption.
    Redeem,
}

impl Operation {
    /// The operations in which clients compete.
    pub const RACED: [Operation; 3] = [Operation::Redeem, Operation::Vote, Operation::Spend];
}

/// The response to an acknowledged call.
#[derive(Debug, Clone, Default)]
pub struct Answer {
    pub seq: u64,
    pub event_id: String,
    /// As entries spell it.
    pub verdict: String,
    pub codes: Vec<String>,
    pub receipt: Bytes,
}

/// What the client knows after its last attempt.
#[derive(Debug, Clone)]
pub enum Outcome {
    Acknowledged(Answer),
    /// The node stated that nothing was recorded, with this error code.
    NotRecorded(String),
    /// An attempt may have been recorded; the last error code.
    Unknown(String),
}

/// One request, with all its attempts.
#[derive(Debug, Clone)]
pub struct Call {
    /// Identifies the call's entry in the ledger.
    pub key: String,
    pub operation: Operation,
    /// The decision, approval or run that it competes for.
    pub resource: String,
    /// The node of each attempt.
    pub nodes: Vec<usize>,
    pub start: Duration,
    pub end: Duration,
    pub outcome: Outcome,
}

impl Call {
    /// The response, if it was acknowledged.
    pub const fn answer(&self) -> Option<&Answer> {
        match &self.outcome {
            Outcome::Acknowledged(answer) => Some(answer),
            _ => None,
        }
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Call { key, operation, nodes, start, end, .. } = self;
        write!(f, "{start:.3?}..{end:.3?} {operation:?} {key} at {nodes:?}: ")?;
        match &self.outcome {
            Outcome::Acknowledged(answer) => write!(f, "entry {} {} {:?}", answer.seq, answer.verdict, answer.codes),
            Outcome::NotRecorded(code) => write!(f, "not recorded ({code})"),
            Outcome::Unknown(code) => write!(f, "unknown ({code})"),
        }
    }
}

/// An injected fault.
#[derive(Debug, Clone)]
pub struct Injection {
    pub kind: &'static str,
    /// The fault and the node that it was aimed at.
    pub detail: String,
    pub start: Duration,
    /// Equals `start` until the fault is healed.
    pub end: Duration,
    /// Whether its effect was observed, such as a sync that was held.
    pub took_effect: bool,
}

/// Everything that happened.
#[derive(Debug, Clone, Default)]
pub struct History {
    pub calls: Vec<Call>,
    pub faults: Vec<Injection>,
    /// Whether the run was cut short because the cluster did not return to full membership and service after healing.
    pub recovery_failed: bool,
}

impl History {
    /// The acknowledged calls with their responses.
    pub fn acknowledged(&self) -> impl Iterator<Item = (&Call, &Answer)> {
        self.calls.iter().filter_map(|call| Some((call, call.answer()?)))
    }

    /// The number of resources that one call won while a concurrent call lost.
    pub fn races(&self, operation: Operation) -> usize {
        const LOST: [&str; 3] = ["ALREADY_REDEEMED", "APPROVAL_CONSUMED", "BUDGET_EXCEEDED"];
        let mut rivals: BTreeMap<&str, Vec<_>> = BTreeMap::new();
        for (call, answer) in self.acknowledged().filter(|(call, _)| call.operation == operation) {
            rivals.entry(&call.resource).or_default().push((call, answer));
        }
        let raced = |calls: &&Vec<(&Call, &Answer)>| {
            let mut losers = calls.iter().filter(|(_, answer)| answer.codes.iter().any(|code| LOST.contains(&&**code)));
            losers.any(|(loser, _)| {
                let concurrent = |call: &Call| call.start < loser.end && loser.start < call.end;
                calls.iter().any(|(call, answer)| answer.verdict == "allow" && concurrent(call))
            })
        };
        rivals.values().filter(raced).count()
    }

    /// The receipts that clients got.
    pub fn receipts(&self) -> BTreeSet<&[u8]> {
        self.acknowledged().map(|(_, answer)| &*answer.receipt).filter(|receipt| !receipt.is_empty()).collect()
    }

    /// The size that the ledger must have at least.
    pub fn acknowledged_size(&self) -> u64 {
        self.acknowledged().map(|(_, answer)| answer.seq + 1).max().unwrap_or(0)
    }

    /// Counts by kind.
    pub fn totals(&self) -> Totals {
        let mut totals = Totals::new();
        let mut add = |name: String, count: usize| *totals.entry(name).or_default() += count as u64;
        for fault in &self.faults {
            add(format!("faults: {}, injected", fault.kind), 1);
            add(format!("faults: {}, took effect", fault.kind), fault.took_effect.into());
        }
        for call in &self.calls {
            let outcome = match call.outcome {
                Outcome::Acknowledged(_) => "acknowledged",
                Outcome::NotRecorded(_) => "not recorded",
                Outcome::Unknown(_) => "outcome unknown",
            };
            add(format!("calls: {:?}, {outcome}", call.operation), 1);
        }
        for (call, _) in self.acknowledged() {
            let during_fault = self.faults.iter().any(|fault| (fault.start..fault.end).contains(&call.end));
            add("calls: all, acknowledged during a fault".to_owned(), during_fault.into());
            add("calls: all, acknowledged after a retry".to_owned(), (call.nodes.len() > 1).into());
        }
        Operation::RACED.iter().for_each(|raced| add(format!("races: {raced:?}"), self.races(*raced)));
        totals
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults = self.faults.iter().map(|Injection { detail, start, end, took_effect, .. }| {
            (*start, format!("{start:.3?}..{end:.3?} FAULT {detail}, took effect: {took_effect}"))
        });
        let mut lines: Vec<_> = self.calls.iter().map(|call| (call.start, call.to_string())).chain(faults).collect();
        lines.sort();
        writeln!(f, "history:")?;
        lines.iter().try_for_each(|(_, line)| writeln!(f, "  {line}"))
    }
}

/// Collects the history from concurrent tasks.
pub struct Recorder {
    started: Instant,
    history: Mutex<History>,
}

impl Recorder {
    pub fn new() -> Self {
        Recorder { started: Instant::now(), history: Mutex::default() }
    }

    /// The time since the start of the run.
    pub fn now(&self) -> Duration {
        self.started.elapsed()
    }

    pub fn update<T>(&self, change: impl FnOnce(&mut History) -> T) -> T {
        change(&mut self.history.lock().unwrap())
    }

    /// A copy of the history so far.
    pub fn history(&self) -> History {
        self.update(|history| history.clone())
    }
}
