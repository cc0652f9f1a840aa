//! The checker: a pure function of the clients' history and the evidence. `doctored` shows that it finds each kind of violation.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::evidence::{Evidence, Fact, Record};
use super::history::{Call, History, Operation, Outcome};

/// The properties of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Property {
    /// Every acknowledged call is in the ledger, at the position and with the verdict that its client was told.
    AcknowledgedIsRecorded,
    /// No call is in the ledger twice, however often it was retried.
    AtMostOnce,
    /// A call that started after another was acknowledged comes later in the ledger.
    RealTimeOrder,
    /// A call that was reported as not recorded is absent, and so is any call that no client made.
    NotRecordedIsAbsent,
    /// Only an allowed decision is redeemed, and at most once.
    SingleRedemption,
    /// One vote settles an approval. An approving one leads to at most one allowed call, which is either redeemed or withdrawn.
    SingleApproval,
    /// No budget is overspent at any position of the ledger.
    BudgetKept,
    /// All nodes have the same root, state digest and entries, and none is fenced.
    ReplicasAgree,
    /// The archive verifies and confirms every receipt.
    ArchiveValid,
    /// After healing, every node runs and acknowledges new calls, and everything acknowledged is anchored.
    Progress,
    /// Every kind of fault took effect, every kind of race happened, and calls were acknowledged.
    NotVacuous,
}

/// A property that does not hold, and where.
#[derive(Debug)]
pub struct Violation(pub Property, pub String);

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.0, self.1)
    }
}

/// All violations of a run.
pub fn check(history: &History, evidence: &Evidence) -> Vec<Violation> {
    let records = &evidence.records;
    let found = [
        (Property::AcknowledgedIsRecorded, lost_calls(history, records)),
        (Property::AtMostOnce, duplicates(records)),
        (Property::RealTimeOrder, reorderings(history, records)),
        (Property::NotRecordedIsAbsent, phantoms(history, records)),
        (Property::SingleRedemption, wrong_redemptions(records)),
        (Property::SingleApproval, wrong_approvals(records)),
        (Property::BudgetKept, overspending(records)),
        (Property::ReplicasAgree, divergence(evidence)),
        (Property::ArchiveValid, archive_defects(history, evidence)),
        (Property::Progress, stalls(history, evidence)),
        (Property::NotVacuous, omissions(history)),
    ];
    let violations =
        |(property, details): (_, Vec<_>)| details.into_iter().map(move |detail| Violation(property, detail));
    found.into_iter().flat_map(violations).collect()
}

fn lost_calls(history: &History, records: &[Record]) -> Vec<String> {
    let by_seq: BTreeMap<_, _> = records.iter().map(|record| (record.seq, record)).collect();
    let mut found = Vec::new();
    for (call, answer) in history.acknowledged() {
        let record = by_seq.get(&answer.seq);
        let told = (&call.key, &answer.event_id, &answer.verdict);
        // A withdrawn call is answered with the entry of the withdrawal.
        let is_withdrawn = call.operation == Operation::Collect
            && answer.verdict == "deny"
            && record.is_some_and(|record| matches!(record.fact, Fact::Vote { approves: false, counted: true, .. }));
        if !is_withdrawn && record.map(|record| (&record.key, &record.event_id, &record.verdict)) != Some(told) {
            found.push(format!("{call}; the ledger has {record:?}"));
        }
    }
    found
}

fn duplicates(records: &[Record]) -> Vec<String> {
    let mut seen = BTreeMap::new();
    let repeated = caused_by_calls(records).filter_map(|record| Some((seen.insert(&record.key, record.seq)?, record)));
    repeated.map(|(first, record)| format!("{} is at entries {first} and {}", record.key, record.seq)).collect()
}

/// Calls with an unknown outcome count too: they may be recorded late, but never before they started.
fn reorderings(history: &History, records: &[Record]) -> Vec<String> {
    let writes = writes(history);
    let (mut found, mut latest_start) = (Vec::new(), None::<&Call>);
    for call in records.iter().filter_map(|record| writes.get(record.key.as_str()).copied()) {
        if let Some(earlier) = latest_start.filter(|earlier| call.answer().is_some() && call.end < earlier.start) {
            found.push(format!("({call}) ended before ({earlier}) started, but follows it in the ledger"));
        }
        if latest_start.is_none_or(|latest| latest.start < call.start) {
            latest_start = Some(call);
        }
    }
    found
}

fn phantoms(history: &History, records: &[Record]) -> Vec<String> {
    let writes = writes(history);
    let direct = caused_by_calls(records).filter(|record| !matches!(record.fact, Fact::Approved { .. }));
    let phantom = |record: &Record| match writes.get(record.key.as_str()) {
        None => Some(format!("no client asked for {record:?}")),
        Some(call) if matches!(call.outcome, Outcome::NotRecorded(_)) => {
            Some(format!("{call}; it is entry {}", record.seq))
        }
        Some(_) => None,
    };
    direct.filter_map(phantom).collect()
}

fn wrong_redemptions(records: &[Record]) -> Vec<String> {
    let (mut found, mut redeemable) = (Vec::new(), BTreeSet::new());
    for record in records {
        match &record.fact {
            Fact::Decision { .. } | Fact::Approved { .. } if allows(record) => {
                redeemable.insert(&record.event_id);
            }
            Fact::Expiry { decisions } => redeemable.retain(|decision| !decisions.contains(decision)),
            Fact::Redemption { decision } if allows(record) && !redeemable.remove(decision) => {
                found.push(format!(
                    "entry {} redeems {decision}, which was redeemed, expired or not allowed",
                    record.seq
                ));
            }
            _ => {}
        }
    }
    found
}

fn wrong_approvals(records: &[Record]) -> Vec<String> {
    let (mut found, mut settled, mut usable) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    // Approvals whose call has not been redeemed, and the approval of each allowed decision.
    let (mut unredeemed, mut approval_of) = (BTreeSet::new(), BTreeMap::new());
    for record in records {
        match &record.fact {
            Fact::Vote { approval, approves: false, counted: true } if unredeemed.remove(approval) => {
                usable.remove(approval);
            }
            Fact::Vote { approval, approves, counted: true } => {
                if !settled.insert(approval) {
                    found.push(format!("entry {} counts a second vote on {approval}", record.seq));
                } else if *approves {
                    usable.insert(approval);
                    unredeemed.insert(approval);
                }
            }
            Fact::Approved { approval } if allows(record) => {
                approval_of.insert(&record.event_id, approval);
                if !usable.remove(approval) {
                    found.push(format!("entry {} relies on {approval}, which was used or not given", record.seq));
                }
            }
            Fact::Redemption { decision } if allows(record) => {
                let withdrawn = approval_of.remove(decision).filter(|approval| !unredeemed.remove(approval));
                found.extend(withdrawn.map(|approval| format!("entry {} redeems withdrawn {approval}", record.seq)));
            }
            _ => {}
        }
    }
    found
}

fn overspending(records: &[Record]) -> Vec<String> {
    let (mut found, mut charged) = (Vec::new(), BTreeMap::<&String, Vec<&String>>::new());
    for record in records {
        match &record.fact {
            Fact::Decision { budget: Some((name, limit)) } if allows(record) => {
                let calls = charged.entry(name).or_default();
                calls.push(&record.event_id);
                if calls.len() > *limit {
                    found.push(format!("entry {} is call {} of {limit} on {name}", record.seq, calls.len()));
                }
            }
            Fact::Expiry { decisions } => {
                charged.values_mut().for_each(|calls| calls.retain(|call| !decisions.contains(call)));
            }
            _ => {}
        }
    }
    found
}

fn divergence(evidence: &Evidence) -> Vec<String> {
    let replicas: Vec<_> = evidence.replicas.iter().flatten().collect();
    let agree = replicas.iter().all(|replica| *replica == replicas[0] && !replica.fenced);
    if agree { Vec::new() } else { vec![format!("{:#?}", evidence.replicas)] }
}

fn archive_defects(history: &History, evidence: &Evidence) -> Vec<String> {
    let (archive, receipts) = (&evidence.archive, history.receipts().len());
    let sound = archive.valid && archive.receipts_confirmed == receipts;
    if sound {
        Vec::new()
    } else {
        vec![format!("{}; {} of {receipts} receipts confirmed", archive.headline, archive.receipts_confirmed)]
    }
}

fn stalls(history: &History, evidence: &Evidence) -> Vec<String> {
    let mut found = Vec::new();
    if history.recovery_failed {
        found.push("the cluster did not return to full membership and service".to_owned());
    }
    let healed = history.faults.iter().map(|fault| fault.end).max().unwrap_or_default();
    for (node, replica) in evidence.replicas.iter().enumerate() {
        if let Err(why) = replica {
            found.push(format!("node {node}: {why}"));
        }
        if !history.acknowledged().any(|(call, _)| call.start >= healed && call.nodes.last() == Some(&node)) {
            found.push(format!("node {node} acknowledged no call that started after healing at {healed:.3?}"));
        }
    }
    let (anchored, needed) = (evidence.archive.size, history.acknowledged_size());
    if anchored < needed {
        found.push(format!("the archive ends at size {anchored}, but size {needed} was acknowledged"));
    }
    found
}

fn omissions(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    if history.faults.is_empty() {
        found.push("no fault was injected".to_owned());
    }
    for kind in history.faults.iter().map(|fault| fault.kind).collect::<BTreeSet<_>>() {
        if !history.faults.iter().any(|fault| fault.kind == kind && fault.took_effect) {
            found.push(format!("no {kind} took effect"));
        }
    }
    let last_fault = history.faults.iter().map(|fault| fault.start).max().unwrap_or_default();
    if !history.acknowledged().any(|(call, _)| call.end < last_fault) {
        found.push("nothing was acknowledged that a fault could have destroyed".to_owned());
    }
    let missing = Operation::RACED.into_iter().filter(|raced| history.races(*raced) == 0);
    found.extend(missing.map(|raced| format!("no race of {raced:?} calls had a winner and a loser")));
    found
}

fn allows(record: &Record) -> bool {
    record.verdict == "allow"
}

fn caused_by_calls(records: &[Record]) -> impl Iterator<Item = &Record> {
    records.iter().filter(|record| !matches!(record.fact, Fact::Expiry { .. }))
}

/// The calls that can add an entry, by key.
fn writes(history: &History) -> BTreeMap<&str, &Call> {
    let writes = history.calls.iter().filter(|call| call.operation != Operation::Collect);
    writes.map(|call| (call.key.as_str(), call)).collect()
}
