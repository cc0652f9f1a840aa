//! Accumulates one assertion's result from the decisions that it examines and their redemptions.

use std::collections::BTreeMap;

use super::finding::{Answer, Finding};
use super::result::{AssertionResult, Cause, END_USER, EntryList};
use super::syntax::{Assertion, Stage};
use crate::report::limits::UNREDEEMED_MAX;

/// A decision that matches an assertion's names and verdict.
#[derive(Debug, Clone, Copy)]
pub struct Candidate {
    pub seq: u64,
    /// The call's id, if it involves an approval and so can be decided again.
    pub call: Option<u64>,
    /// False for a decision just before the period, which matters only if it is redeemed in the period.
    pub is_in_period: bool,
    /// Whether its token expired before the period.
    pub is_expired: bool,
    pub agent: AgentMatch,
    /// The number of people whose approval it rests on; `None` if their votes precede the entries.
    pub approvers: Option<u32>,
    /// Whether the entry is itself the effect, which no redemption follows.
    pub is_immediate: bool,
}

impl Candidate {
    /// A memory access or an application event of the period.
    pub const fn immediate(seq: u64, agent: AgentMatch) -> Candidate {
        Candidate {
            seq,
            call: None,
            is_in_period: true,
            is_expired: false,
            agent,
            approvers: Some(0),
            is_immediate: true,
        }
    }
}

/// How a decision's subject relates to an assertion's agent clauses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AgentMatch {
    /// The credential proves a matching subject, or the assertion has no such clause.
    Certain,
    /// The caller asserted a matching subject.
    Asserted,
    /// The caller asserted a subject that does not match.
    Possible,
}

/// What the period shows about an assertion, apart from the examined calls.
#[derive(Debug, Clone)]
pub struct Coverage {
    pub unseen_names: Vec<(&'static str, String)>,
    pub similar_names: Vec<String>,
    pub starts_late: bool,
    pub is_complete: bool,
}

/// The meaning of a decision for an assertion. For `never ran`, it applies only if the decision is redeemed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Conclusion {
    Consistent,
    Violation,
    Doubt(Cause),
}

impl Conclusion {
    fn of(assertion: &Assertion, candidate: Candidate, answer: Answer) -> Conclusion {
        let approvers = candidate.approvers;
        let has_too_few = assertion.approvers_min.map_or(Some(true), |min| approvers.map(|count| count < min));
        match (answer, has_too_few) {
            (Answer::False | Answer::OtherUser | Answer::SimilarUser, _) | (_, Some(false)) => Conclusion::Consistent,
            (Answer::Unavailable, _) => Conclusion::Doubt(Cause::Unavailable),
            (Answer::Incomparable, _) => Conclusion::Doubt(Cause::Incomparable),
            (Answer::True, None) => Conclusion::Doubt(Cause::EarlierEntries),
            (Answer::True, _) if candidate.agent == AgentMatch::Possible => Conclusion::Doubt(Cause::AssertedAgent),
            (Answer::True, Some(true)) => Conclusion::Violation,
        }
    }

    /// An agent that enforces in its own process can run an allowed call without redeeming it, even after the token has expired.
    const fn unredeemed(self) -> Conclusion {
        if matches!(self, Conclusion::Violation) { Conclusion::Doubt(Cause::NotRedeemed) } else { self }
    }
}

/// The last examined decision of a call, and the totals in which the call is already counted.
#[derive(Debug, Clone, Copy)]
struct Examined {
    seq: u64,
    conclusion: Conclusion,
    is_satisfying: bool,
    is_lacking: bool,
}

#[derive(Debug, Default)]
pub struct Tally {
    examined: u64,
    satisfying: u64,
    lacking: u64,
    asserted: u64,
    /// The arguments that every readable call lacks.
    always_absent: Option<u16>,
    /// Whether a counted entry is known to have the assertion's end user.
    has_user: bool,
    /// The entries whose end user only resembles the assertion's.
    similar_users: EntryList,
    violations: EntryList,
    undecided: BTreeMap<Cause, EntryList>,
    /// Allowed decisions that matter if they are redeemed.
    unredeemed: BTreeMap<u64, Conclusion>,
    /// Unredeemed decisions from before the period. They are counted once they ran in it, or may have.
    lead_in: BTreeMap<u64, (Candidate, Finding, Conclusion)>,
    /// The calls that can be decided again, by id.
    repeatable: BTreeMap<u64, Examined>,
}

impl Tally {
    pub fn decided(&mut self, assertion: &Assertion, candidate: Candidate, finding: Finding) {
        match finding.answer {
            Answer::OtherUser => return,
            Answer::SimilarUser => return self.similar_users.add(candidate.seq),
            Answer::True | Answer::False | Answer::Incomparable | Answer::Unavailable => {}
        }
        let (seq, conclusion) = (candidate.seq, Conclusion::of(assertion, candidate, finding.answer));
        if !candidate.is_in_period {
            return self.decided_earlier(candidate, finding, conclusion);
        }
        let earlier = self.count(candidate, finding, conclusion);
        let repeated = earlier.filter(|earlier| earlier.conclusion == conclusion);
        if assertion.stage != Stage::Ran || candidate.is_immediate {
            if repeated.is_none() {
                self.record(seq, conclusion);
            }
            return;
        }
        if let Some(superseded) = repeated {
            self.unredeemed.remove(&superseded.seq);
        }
        if conclusion != Conclusion::Consistent {
            self.unredeemed.insert(seq, conclusion);
        }
        if self.unredeemed.len() > UNREDEEMED_MAX
            && let Some((seq, oldest)) = self.unredeemed.pop_first()
        {
            self.record(seq, oldest.unredeemed());
        }
    }

    fn decided_earlier(&mut self, candidate: Candidate, finding: Finding, conclusion: Conclusion) {
        if candidate.call.is_some() {
            self.lead_in.retain(|_, (other, _, known)| other.call != candidate.call || *known != conclusion);
        }
        self.lead_in.insert(candidate.seq, (candidate, finding, conclusion));
        if self.lead_in.len() > UNREDEEMED_MAX
            && let Some((seq, (_, _, oldest))) = self.lead_in.pop_first()
        {
            self.record(seq, oldest.unredeemed());
        }
    }

    /// Counts a call once, however often it is decided. Returns its earlier decision.
    fn count(&mut self, candidate: Candidate, finding: Finding, conclusion: Conclusion) -> Option<Examined> {
        let earlier = candidate.call.and_then(|call| self.repeatable.remove(&call));
        let (was_satisfying, was_lacking) = earlier.map_or((false, false), |e| (e.is_satisfying, e.is_lacking));
        let is_satisfying = was_satisfying || finding.answer == Answer::True;
        let is_lacking = was_lacking || finding.absent != 0;
        self.has_user |= finding.answer != Answer::Unavailable;
        self.examined += u64::from(earlier.is_none());
        self.asserted += u64::from(earlier.is_none() && candidate.agent != AgentMatch::Certain);
        self.satisfying += u64::from(is_satisfying && !was_satisfying);
        self.lacking += u64::from(is_lacking && !was_lacking);
        if matches!(finding.answer, Answer::True | Answer::False) {
            *self.always_absent.get_or_insert(u16::MAX) &= finding.absent;
        }
        let examined = Examined { seq: candidate.seq, conclusion, is_satisfying, is_lacking };
        self.repeatable.extend(candidate.call.map(|call| (call, examined)));
        if self.repeatable.len() > UNREDEEMED_MAX {
            self.repeatable.pop_first();
        }
        earlier
    }

    /// A decision was redeemed before the period.
    pub fn redeemed_earlier(&mut self, decision: u64) {
        self.lead_in.remove(&decision);
    }

    /// A decision was redeemed in the period. `was_read` is false if it precedes the examined entries.
    pub fn redeemed(&mut self, decision: u64, was_read: bool) {
        if let Some((candidate, finding, conclusion)) = self.lead_in.remove(&decision) {
            self.count(candidate, finding, conclusion);
            return self.record(decision, conclusion);
        }
        match self.unredeemed.remove(&decision) {
            Some(conclusion) => self.record(decision, conclusion),
            None if was_read => {}
            None => self.record(decision, Conclusion::Doubt(Cause::EarlierEntries)),
        }
    }

    fn record(&mut self, seq: u64, conclusion: Conclusion) {
        match conclusion {
            Conclusion::Consistent => {}
            Conclusion::Violation => self.violations.add(seq),
            Conclusion::Doubt(cause) => self.undecided.entry(cause).or_default().add(seq),
        }
    }

    pub fn finish(mut self, assertion: &Assertion, coverage: Coverage) -> AssertionResult {
        for (seq, (candidate, finding, conclusion)) in std::mem::take(&mut self.lead_in) {
            if !candidate.is_expired
                && self.count(candidate, finding, conclusion).is_none_or(|later| later.conclusion != conclusion)
            {
                self.record(seq, conclusion.unredeemed());
            }
        }
        for (seq, conclusion) in std::mem::take(&mut self.unredeemed) {
            self.record(seq, conclusion.unredeemed());
        }
        if !self.has_user && self.similar_users.count > 0 {
            let (EntryList { count, first }, all) =
                (self.similar_users, self.undecided.entry(Cause::Incomparable).or_default());
            all.count += count - first.len() as u64;
            first.into_iter().for_each(|seq| all.add(seq));
        }
        let Coverage { mut unseen_names, similar_names, starts_late, is_complete } = coverage;
        unseen_names.extend(assertion.end_user.clone().filter(|_| self.examined == 0).map(|name| (END_USER, name)));
        let condition = assertion.condition.as_ref();
        let (paths, optional) = condition.map(|c| (c.paths(), c.optional_paths())).unwrap_or_default();
        let absent = self.always_absent.unwrap_or_default();
        let unseen = paths.into_iter().zip(0..u16::BITS).filter(|(_, bit)| absent >> bit & 1 == 1);
        let (unseen_optional, unseen_arguments) =
            unseen.map(|(path, _)| path).partition(|path| optional.contains(path));
        AssertionResult {
            assertion: assertion.clone(),
            examined: self.examined,
            satisfying: self.satisfying,
            lacking: self.lacking,
            asserted: self.asserted,
            violations: self.violations,
            undecided: self.undecided.into_iter().collect(),
            unseen_names,
            unseen_arguments,
            unseen_optional,
            similar_names,
            starts_late,
            is_complete,
        }
    }
}
