//! Folds a report's chain files into its figures, assertion results and page.

use assent_calls::{Body, CallTracker, MalformedEntry, PayloadRef};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_ledger::json::Value;

use super::assertion::{Arguments, Assertion, AssertionResult, Checker, WantedPayload};
use super::calls::{Calls, Counted};
use super::chain::{Chain, Phase};
use super::figures::Figures;
use super::limits::LEAD_IN_MICROS;
use super::page::{self, Content};
use super::ranking::Totals;
use super::statement::ReportStatement;
use super::supporting::Supporting;
use crate::error::EvidenceError;
use crate::loss::Loss;
use crate::proven::Proven;
use crate::record::{Record, kind};
use crate::scope::{Completeness, Selector};
use crate::statement::PageFormat;

/// A rendered report and the answers to its assertions.
#[derive(Debug, Clone)]
pub struct Report {
    /// The page. Its assertion results rest on the stated findings.
    pub html: String,
    /// Number of the tenant's entries in the period.
    pub entries: u64,
    /// Number of calls in the period.
    pub calls: u64,
    /// How much of the period is proven.
    pub completeness: Completeness,
    /// Whether the period ended before the tenant was created.
    pub predates_tenant: bool,
    /// The assertion results that the page states.
    pub stated: Vec<AssertionResult>,
    /// The results from the supplied arguments alone: the page's assertions, then the added ones.
    pub results: Vec<AssertionResult>,
    /// Number of stated findings.
    pub findings: u64,
    /// Those that could not be compared, because only the maker or only the reader had the arguments.
    pub unconfirmed: u64,
}

impl Report {
    /// Withdraws the claims that a loss in the period defeats. The page and its stated results do not change.
    pub fn apply_losses(&mut self, losses: &[Loss]) {
        if losses.is_empty() {
            return;
        }
        self.completeness = Completeness::Unproven;
        self.predates_tenant = false;
        for result in &mut self.results {
            result.is_complete = false;
        }
    }
}

/// The state between a report's chain files. Its size does not depend on the number of entries.
///
/// For each file, call [`read`](Self::read), then [`wanted`](Self::wanted) and [`supply`](Self::supply) until nothing is wanted, then
/// [`tally`](Self::tally). Nothing is proven until [`finish`](Self::finish) succeeds.
pub struct Reporter {
    selector: Selector,
    format: PageFormat,
    chain: Chain,
    /// Only the calls that involve an approval, because only they are decided more than once.
    approvals: Calls,
    /// In `report/2`: all calls, to find the suspended ones that become void.
    states: CallTracker,
    figures: Figures,
    checker: Checker,
    /// The position from which decisions were given to the checker.
    checked_from: Option<u64>,
}

impl Reporter {
    /// `added` are the reader's own assertions, which are not on the page.
    pub fn new(statement: &ReportStatement, added: &[Assertion]) -> Reporter {
        let format = statement.common.format;
        Reporter {
            selector: statement.common.selector.clone(),
            chain: Chain::default(),
            approvals: Calls::new(format),
            states: CallTracker::default(),
            figures: Figures { is_v2: format != PageFormat::ReportV1, ..Figures::default() },
            format,
            checker: Checker::new(format, &statement.assertions, added),
            checked_from: None,
        }
    }

    /// Reads the next chain file.
    pub fn read(&mut self, path: &str, lines: &[u8]) -> Result<(), EvidenceError> {
        let lines =
            lines.strip_suffix(b"\n").ok_or_else(|| EvidenceError::file(path, "the last line is incomplete"))?;
        for leaf in lines.split(|byte| *byte == b'\n') {
            match self.chain.append(&self.selector, path, leaf)? {
                (_, Phase::After) => {}
                (entry, phase) => self.add(path, &entry, leaf, phase == Phase::Within)?,
            }
        }
        Ok(())
    }

    fn add(&mut self, path: &str, entry: &EntryView<'_>, leaf: &[u8], is_within: bool) -> Result<(), EvidenceError> {
        let malformed = |error: MalformedEntry| EvidenceError::file(path, error);
        if self.selector.since.is_none_or(|since| Time(entry.time.0.saturating_add(LEAD_IN_MICROS)) >= since) {
            self.checked_from.get_or_insert(entry.seq.0);
        }
        if is_within {
            self.figures.kinds.add(&[entry.kind], &[1]);
        }
        if self.figures.is_v2 {
            self.states.apply(entry).map_err(malformed)?.iter().for_each(|call| self.figures.executions.follow(call));
        }
        if entry.kind == kind::DECISION {
            return self.add_decision(entry).map_err(malformed);
        }
        let calls = self.approvals.apply(entry).map_err(malformed)?;
        calls.iter().filter(|counted| counted.call.is_closed).for_each(|call| self.count(call));
        let record = Record::of(entry, leaf).map_err(|error| EvidenceError::file(path, error))?;
        let redeemed = record.accepted_decision().filter(|_| record.kind == kind::REDEMPTION);
        self.figures.discards.add(&record, is_within, self.figures.is_v2);
        if is_within {
            self.figures.add_entry(&record, &calls);
            if matches!(entry.kind, kind::MEMORY_ACCESS | kind::APPLICATION_EVENT) {
                self.checker.recorded(&record, &PayloadRef::of(entry));
            }
            if let Some(decision) = redeemed {
                self.checker.redeemed(decision, self.checked_from.is_some_and(|from| decision >= from));
            }
        } else if let Some(decision) = redeemed {
            self.checker.redeemed_earlier(decision);
        } else if record.kind == kind::RETENTION {
            self.figures.earlier_retention = Some(record);
        }
        Ok(())
    }

    fn add_decision(&mut self, entry: &EntryView<'_>) -> Result<(), MalformedEntry> {
        // A resumption is neither another call nor another permission.
        if self.figures.is_v2
            && entry.body.contains("\"resumes\":")
            && let Body::Decision(_, more) = Body::of(entry)?
            && let Some(earlier) = more.resumes
        {
            self.figures.executions.resumed(earlier, entry.seq.0);
            return Ok(());
        }
        let mut calls = Calls::new(self.format).apply(entry)?;
        let is_tracked = calls.iter().any(|Counted { call, .. }| call.is_partial || !call.approvals.is_empty());
        if is_tracked {
            calls = self.approvals.apply(entry)?;
        }
        for counted @ Counted { call, .. } in &calls {
            if call.seq == entry.seq.0 && self.checked_from.is_some() {
                let is_attested = self.checker.reads_agents()
                    && entry.body_value().is_ok_and(|body| body.get("attested").and_then(Value::as_bool) == Some(true));
                self.checker.decided(call, self.selector.since, is_attested);
            }
            if call.is_closed || !is_tracked {
                self.count(counted);
            }
        }
        Ok(())
    }

    fn count(&mut self, call: &Counted) {
        if call.time.is_some_and(|time| Phase::of(&self.selector, time) == Phase::Within) {
            self.figures.add_call(call);
        }
    }

    /// The next payloads that the assertions read, in ledger order; `None` when there are no more.
    pub fn wanted(&mut self) -> Option<Vec<WantedPayload>> {
        Some(self.checker.wanted()).filter(|wanted| !wanted.is_empty())
    }

    /// Evaluates the conditions on those wanted payloads that are available.
    pub fn supply(&mut self, arguments: &Arguments) {
        self.checker.supply(arguments);
    }

    /// The findings that a maker states for the current chain file.
    pub fn findings(&self) -> String {
        self.checker.findings()
    }

    /// Completes the current chain file with its stated findings. One that a supplied payload contradicts is an error.
    pub fn tally(&mut self, path: &str, findings: &[u8]) -> Result<(), EvidenceError> {
        self.checker.tally(path, findings)
    }

    /// Checks the chain against its proof and renders the page.
    pub fn finish(self, proven: &Proven, statement: &ReportStatement) -> Result<Report, EvidenceError> {
        self.finish_across(proven, statement, &[])
    }

    /// Like [`Self::finish`], with the losses that the directory declares.
    pub fn finish_across(
        mut self,
        proven: &Proven,
        statement: &ReportStatement,
        losses: &[Loss],
    ) -> Result<Report, EvidenceError> {
        proven.check_attestations(&statement.common)?;
        let supporting = Supporting::new(&self.selector.tenant, &self.chain, &proven.records)?;
        self.approvals.take_open().iter().for_each(|call| self.count(call));
        let Reporter { chain, figures, checker, checked_from, .. } = self;
        let has_lead_in = chain.first.is_some_and(|first| first.tseq == 0 || checked_from != Some(first.seq));
        let completeness = if losses.is_empty() { chain.completeness() } else { Completeness::Unproven };
        let checked = checker.finish(has_lead_in, completeness == Completeness::Complete);
        let html = page::render(&Content {
            statement: &statement.common,
            checkpoint: &proven.checkpoint,
            chain: &chain,
            figures: &figures,
            supporting: &supporting,
            losses,
            results: &checked.stated,
        });
        Ok(Report {
            html,
            entries: chain.entries(),
            calls: figures.by_agent.total.weight(),
            completeness,
            predates_tenant: chain.predates_tenant() && losses.is_empty(),
            stated: checked.stated,
            results: checked.own,
            findings: checked.findings,
            unconfirmed: checked.unconfirmed,
        })
    }
}
