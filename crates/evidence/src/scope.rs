//! Checks the proven entries against the stated tenant, run, decision and period, and derives how complete they are.

use std::collections::BTreeSet;

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;

use crate::error::EvidenceError;
use crate::links::DecisionLinks;
use crate::names::VoterNames;
use crate::record::{Record, kind};
use crate::statement::{PageFormat, Statement};

/// The part of a tenant's entries that a directory covers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// Every entry in the period.
    Period,
    /// The entries of the run with this id.
    Run(String),
    /// The entries of the call whose decision has this event id.
    Decision(String),
}

/// The entries that a directory claims to be about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selector {
    /// The tenant's name.
    pub tenant: String,
    /// The run or decision, if any.
    pub subject: Subject,
    /// Start of the period, inclusive.
    pub since: Option<Time>,
    /// End of the period, exclusive.
    pub until: Option<Time>,
}

/// How far the entries are proven to be all that match the selector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Completeness {
    /// Entries may have been left out. A run or a decision has no numbering of its own that would show it.
    Unproven,
    /// Nothing is missing from the start of the period through this entry. Later entries may have been left out.
    Through {
        /// Position of the entry.
        seq: u64,
        /// Time of the entry.
        time: Time,
    },
    /// Nothing in the period is missing.
    Complete,
}

/// The entries of a directory by purpose, each in ledger order.
pub(crate) struct Scope<'a> {
    /// The selected entries, and the erasures of their payloads.
    pub timeline: Vec<&'a Record>,
    /// Activations and sources of the bundles that made the selected decisions.
    pub policies: Vec<&'a Record>,
    /// In `evidence/4`: the display names of the selected votes' voters.
    pub names: VoterNames<'a>,
    /// The tenant's last entry before the period.
    pub before: Option<&'a Record>,
    /// The tenant's first entry after the period.
    pub after: Option<&'a Record>,
    pub completeness: Completeness,
}

impl Selector {
    const fn noun(&self) -> &'static str {
        match self.subject {
            Subject::Period => "period",
            Subject::Run(_) => "run",
            Subject::Decision(_) => "decision",
        }
    }

    fn is_early(&self, record: &Record) -> bool {
        self.since.is_some_and(|since| record.time < since)
    }

    pub(crate) fn is_late(&self, record: &Record) -> bool {
        self.until.is_some_and(|until| record.time >= until)
    }

    fn select<'a>(&self, records: &'a [Record], format: PageFormat) -> Vec<&'a Record> {
        let in_period = || records.iter().filter(|record| !self.is_early(record) && !self.is_late(record));
        let in_run = |record: &&Record| matches!(&self.subject, Subject::Run(run) if record.run.as_ref() == Some(run));
        let mut links = match &self.subject {
            Subject::Period => return in_period().collect(),
            Subject::Run(_) if format == PageFormat::EvidenceV4 => {
                DecisionLinks::of_approvals(in_period().filter(in_run))
            }
            Subject::Run(_) => return in_period().filter(in_run).collect(),
            Subject::Decision(id) if in_period().any(|r| r.kind == kind::DECISION && r.event_id == *id) => {
                DecisionLinks::new(id)
            }
            Subject::Decision(_) => return Vec::new(),
        };
        loop {
            let known = links.clone();
            let linked = in_period().filter(|record| links.follow(record) || in_run(record)).collect();
            if links == known {
                return linked;
            }
        }
    }
}

impl<'a> Scope<'a> {
    /// Classifies entries that are in ledger order. An entry without a purpose is an error.
    pub fn new(statement: &Statement, records: &'a [Record], shows_keys: bool) -> Result<Self, EvidenceError> {
        let selector = &statement.selector;
        if let Some(record) = records.iter().find(|record| record.tenant != selector.tenant) {
            return Err(EvidenceError::OutOfScope { seq: record.seq, scope: "tenant" });
        }
        let selected = selector.select(records, statement.format);
        let is_period = selector.subject == Subject::Period;
        let before = records.iter().rfind(|record| is_period && selector.is_early(record));
        let after = records.iter().find(|record| is_period && selector.is_late(record));
        if selected.is_empty() && after.is_none() {
            return Err(EvidenceError::Empty(selector.noun()));
        }
        let completeness = if is_period { completeness(before, &selected, after)? } else { Completeness::Unproven };

        let positions: BTreeSet<u64> = selected.iter().map(|record| record.seq).collect();
        let payloads: BTreeSet<Hash> = selected.iter().flat_map(|r| &r.payloads).map(|p| p.commitment).collect();
        let decisions = selected.iter().filter(|record| record.kind == kind::DECISION);
        let bundles: BTreeSet<Hash> = decisions.filter_map(|record| record.hash("bundle")).collect();
        let names =
            VoterNames::new(records, selected.iter().copied().filter(|_| statement.format == PageFormat::EvidenceV4));
        let mut scope = Scope { timeline: Vec::new(), policies: Vec::new(), names, before, after, completeness };
        for record in records {
            let refers = |field: &str, known: &BTreeSet<Hash>| record.hash(field).is_some_and(|h| known.contains(&h));
            let is_policy = [kind::ACTIVATED, kind::OFFERED].contains(&&*record.kind) && refers("bundle", &bundles);
            let is_about_voters = (shows_keys && record.kind == kind::SIGNERS) || scope.names.needs(record);
            if is_policy {
                scope.policies.push(record);
            }
            if positions.contains(&record.seq) || (record.kind == kind::ERASED && refers("commitment", &payloads)) {
                scope.timeline.push(record);
            } else if !is_policy
                && !is_about_voters
                && !before.iter().chain(&after).any(|bound| bound.seq == record.seq)
            {
                return Err(EvidenceError::OutOfScope { seq: record.seq, scope: selector.noun() });
            }
        }
        Ok(scope)
    }
}

/// A tenant's entries are numbered without gaps and their times never decrease, so consecutive numbers from before the period to after it
/// leave no room for another entry.
fn completeness(
    before: Option<&Record>,
    selected: &[&Record],
    after: Option<&Record>,
) -> Result<Completeness, EvidenceError> {
    let first = before.map_or(0, |record| record.tseq.saturating_add(1));
    let mut numbered = selected.iter().copied().chain(after).zip(first..=u64::MAX);
    if let Some((record, _)) = numbered.find(|(record, expected)| record.tseq != *expected) {
        return Err(EvidenceError::Gap { seq: record.seq });
    }
    Ok(match (after, selected.last()) {
        (Some(_), _) => Completeness::Complete,
        (None, Some(last)) => Completeness::Through { seq: last.seq, time: last.time },
        (None, None) => Completeness::Unproven,
    })
}
