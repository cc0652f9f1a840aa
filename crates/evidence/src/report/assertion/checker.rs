//! Evaluates assertions over one chain file at a time: it queues the decisions to examine, gets their arguments, and then tallies them.
//!
//! Each assertion is tallied twice. The page shows the tally of the maker's stated findings, so that it can be rendered without payloads.
//! The reader's answer comes from the reader's own findings.

use std::collections::BTreeMap;

use assent_calls::{Call, Condition, PayloadRef};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::payload::commit;

use super::finding::{Answer, Finding};
use super::pattern;
use super::result::AssertionResult;
use super::syntax::{Assertion, Stage};
use super::tally::{AgentMatch, Candidate, Coverage, Tally};
use crate::error::EvidenceError;
use crate::report::limits::BATCH_BYTES;
use crate::statement::PageFormat;

/// A payload that an assertion reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WantedPayload {
    /// The position of the entry that commits to it.
    pub seq: u64,
    /// The commitment.
    pub commitment: Hash,
}

/// Payloads under the commitments that their bytes produce, so that a wrong payload is a missing one.
#[derive(Debug, Default)]
pub struct Arguments(BTreeMap<Hash, Vec<u8>>);

impl Arguments {
    /// Adds a payload.
    pub fn add(&mut self, salt: &[u8; 32], content: Vec<u8>) {
        self.0.insert(commit(salt, &content), content);
    }
}

enum Step {
    Decided { assertion: usize, candidate: Candidate, arguments: Option<Hash>, finding: Finding, as_issued: Finding },
    Redeemed { decision: u64, was_read: bool },
    RedeemedEarlier { decision: u64 },
}

/// The closest that a recorded name came to one of an assertion's names.
#[derive(Clone, Default, PartialEq, Eq)]
enum Sighting {
    #[default]
    None,
    Similar(String),
    Exact,
}

impl Sighting {
    fn note(&mut self, clause: &Option<String>, name: &str, matches: fn(&str, &str) -> bool) {
        let Some(pattern) = clause.as_ref().filter(|_| *self != Sighting::Exact) else { return };
        if matches(pattern, name) {
            *self = Sighting::Exact;
        } else if *self == Sighting::None && pattern::resembles(pattern, name) {
            *self = Sighting::Similar(name.to_owned());
        }
    }
}

/// An assertion and its state.
struct Evaluation {
    assertion: Assertion,
    paths: Vec<String>,
    /// The condition as an older page evaluated it.
    issued: Option<Condition>,
    /// Whether any decision has the assertion's tool, agent and environment.
    seen: [Sighting; 3],
    own: Tally,
    /// `None` for an assertion that the reader added.
    stated: Option<Tally>,
}

/// The results of all assertions.
pub struct Checked {
    pub stated: Vec<AssertionResult>,
    pub own: Vec<AssertionResult>,
    pub findings: u64,
    pub unconfirmed: u64,
}

pub struct Checker {
    evaluations: Vec<Evaluation>,
    steps: Vec<Step>,
    /// Commitment and length of the payloads to get, by entry and by their order in it.
    wanted: BTreeMap<(u64, usize), (Hash, u64)>,
    findings: u64,
    unconfirmed: u64,
}

impl Checker {
    pub fn new(format: PageFormat, stated: &[Assertion], added: &[Assertion]) -> Checker {
        let evaluation = |assertion: &Assertion, is_stated: bool| Evaluation {
            assertion: assertion.clone(),
            paths: assertion.condition.as_ref().map(|condition| condition.paths()).unwrap_or_default(),
            issued: assertion.condition.as_ref().filter(|_| format == PageFormat::ReportV1).map(Condition::literal),
            seen: Default::default(),
            own: Tally::default(),
            stated: is_stated.then(Tally::default),
        };
        let evaluations = stated.iter().map(|a| evaluation(a, true)).chain(added.iter().map(|a| evaluation(a, false)));
        Checker {
            evaluations: evaluations.collect(),
            steps: Vec::new(),
            wanted: BTreeMap::new(),
            findings: 0,
            unconfirmed: 0,
        }
    }

    /// Whether any result depends on who made a call.
    pub fn reads_agents(&self) -> bool {
        self.evaluations.iter().any(|evaluation| evaluation.assertion.reads_agent())
    }

    /// Examines a call's latest decision. Every decision is examined, because each one that allows a call is a permission to run it.
    pub fn decided(&mut self, call: &Call, since: Option<Time>, is_attested: bool) {
        let is_in_period = since.is_none_or(|since| call.time >= since);
        let expires = call.decision.effects.token_expires.as_ref().and_then(|micros| micros.parse().ok().map(Time));
        let is_expired = expires.zip(since).is_some_and(|(expires, since)| expires < since);
        let id = (!call.approvals.is_empty()).then_some(call.id);
        let approvers = approvers(call);
        for (index, evaluation) in self.evaluations.iter_mut().enumerate() {
            if !is_in_period && evaluation.assertion.stage != Stage::Ran {
                continue;
            }
            evaluation.note_names(call);
            let assertion = &evaluation.assertion;
            let agent = agent_match(assertion, &call.decision.subject, is_attested);
            let Some(agent) = agent.filter(|_| is_examined(assertion, call)) else { continue };
            let candidate = Candidate { seq: call.seq, call: id, is_in_period, is_expired, agent, approvers };
            let payload = arguments(assertion.stage, call).filter(|_| assertion.reads_arguments());
            if let Some(payload) = payload {
                let order = call.payloads.iter().position(|other| other == payload).unwrap_or_default();
                self.wanted.insert((call.seq, order), (payload.commitment, payload.length));
            }
            let finding = if assertion.reads_arguments() { Finding::UNAVAILABLE } else { Finding::UNCONDITIONAL };
            let arguments = payload.map(|payload| payload.commitment);
            self.steps.push(Step::Decided { assertion: index, candidate, arguments, finding, as_issued: finding });
        }
    }

    pub fn redeemed(&mut self, decision: u64, was_read: bool) {
        self.steps.push(Step::Redeemed { decision, was_read });
    }

    pub fn redeemed_earlier(&mut self, decision: u64) {
        self.steps.push(Step::RedeemedEarlier { decision });
    }

    pub fn wanted(&mut self) -> Vec<WantedPayload> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while bytes < BATCH_BYTES
            && let Some(((seq, _), (commitment, length))) = self.wanted.pop_first()
        {
            bytes = bytes.saturating_add(length);
            batch.push(WantedPayload { seq, commitment });
        }
        batch
    }

    pub fn supply(&mut self, supplied: &Arguments) {
        for step in &mut self.steps {
            if let Step::Decided { assertion, arguments: Some(commitment), finding, as_issued, .. } = step
                && let Some(content) = supplied.0.get(commitment)
                && let Some(Evaluation { assertion, paths, issued, .. }) = self.evaluations.get(*assertion)
                && let Some(condition) = &assertion.condition
            {
                *finding = Finding::of(condition, paths, content);
                *as_issued = issued.as_ref().map_or(*finding, |issued| Finding::of(issued, paths, content));
            }
        }
    }

    /// The content of the `findings` file for the queued decisions.
    pub fn findings(&self) -> String {
        let line = |step: &Step| match step {
            Step::Decided { assertion, candidate, as_issued, .. }
                if self.evaluations.get(*assertion)?.has_findings() =>
            {
                Some(format!("{} {} {as_issued}\n", candidate.seq, assertion + 1))
            }
            _ => None,
        };
        self.steps.iter().filter_map(line).collect()
    }

    /// Tallies the queued decisions, and compares the stated findings with the own ones.
    pub fn tally(&mut self, path: &str, stated: &[u8]) -> Result<(), EvidenceError> {
        let malformed = || EvidenceError::file(path, "the findings are not those of the examined decisions");
        let mut lines = str::from_utf8(stated).map_err(|_| malformed())?.split_inclusive('\n');
        self.wanted.clear();
        for step in std::mem::take(&mut self.steps) {
            let (index, candidate, own, as_issued) = match step {
                Step::Decided { assertion, candidate, finding, as_issued, .. } => {
                    (assertion, candidate, finding, as_issued)
                }
                Step::Redeemed { decision, was_read } => {
                    self.execution_tallies().for_each(|tally| tally.redeemed(decision, was_read));
                    continue;
                }
                Step::RedeemedEarlier { decision } => {
                    self.execution_tallies().for_each(|tally| tally.redeemed_earlier(decision));
                    continue;
                }
            };
            let Some(evaluation) = self.evaluations.get_mut(index) else { continue };
            let mut finding = own;
            if evaluation.has_findings() {
                let start = format!("{} {} ", candidate.seq, index + 1);
                let text = lines.next().and_then(|line| line.strip_prefix(&start)?.strip_suffix('\n'));
                finding = text.and_then(Finding::parse).ok_or_else(malformed)?;
                if finding != as_issued && ![finding.answer, own.answer].contains(&Answer::Unavailable) {
                    let reason = format!(
                        "the arguments of entry {} contradict the stated result of assertion {}",
                        candidate.seq,
                        index + 1
                    );
                    return Err(EvidenceError::file(path, reason));
                }
                self.findings += 1;
                self.unconfirmed += u64::from(finding != as_issued);
            }
            evaluation.own.decided(&evaluation.assertion, candidate, own);
            if let Some(tally) = &mut evaluation.stated {
                tally.decided(&evaluation.assertion, candidate, finding);
            }
        }
        lines.next().map_or(Ok(()), |_| Err(malformed()))
    }

    /// The tallies of the `never ran` assertions.
    fn execution_tallies(&mut self) -> impl Iterator<Item = &mut Tally> {
        let evaluations = self.evaluations.iter_mut().filter(|evaluation| evaluation.assertion.stage == Stage::Ran);
        evaluations.flat_map(|evaluation| evaluation.stated.iter_mut().chain([&mut evaluation.own]))
    }

    /// `has_lead_in` is whether the entries include every decision that can have been redeemed in the period.
    pub fn finish(self, has_lead_in: bool, is_complete: bool) -> Checked {
        let Checker { evaluations, findings, unconfirmed, .. } = self;
        let mut checked = Checked { stated: Vec::new(), own: Vec::new(), findings, unconfirmed };
        for Evaluation { assertion, seen, own, stated, .. } in evaluations {
            let names =
                [("tool", &assertion.tool), ("agent", &assertion.agent), ("environment", &assertion.environment)];
            let unseen = names.into_iter().zip(&seen).filter(|(_, sighting)| **sighting != Sighting::Exact);
            let unseen_names = unseen.filter_map(|((noun, name), _)| Some((noun, name.clone()?))).collect();
            let similar = seen.into_iter().filter_map(|sighting| match sighting {
                Sighting::Similar(name) => Some(name),
                Sighting::None | Sighting::Exact => None,
            });
            let starts_late = assertion.stage == Stage::Ran && !has_lead_in;
            let coverage = Coverage { unseen_names, similar_names: similar.collect(), starts_late, is_complete };
            checked.stated.extend(stated.map(|tally| tally.finish(&assertion, coverage.clone())));
            checked.own.push(own.finish(&assertion, coverage));
        }
        checked
    }
}

impl Evaluation {
    const fn has_findings(&self) -> bool {
        self.stated.is_some() && self.assertion.reads_arguments()
    }

    fn note_names(&mut self, call: &Call) {
        let (assertion, decision, [tool, agent, environment]) = (&self.assertion, &call.decision, &mut self.seen);
        tool.note(&assertion.tool, &decision.tool, pattern::matches_tool);
        tool.note(&assertion.tool, call.effective_tool(), pattern::matches_tool);
        agent.note(&assertion.agent, &decision.subject, pattern::matches);
        environment.note(&assertion.environment, &decision.environment, pattern::matches);
    }
}

fn admits(clause: &Option<String>, name: &str) -> bool {
    clause.as_ref().is_none_or(|pattern| pattern::matches(pattern, name))
}

/// `None` if the credential proves a subject that the assertion is not about.
fn agent_match(assertion: &Assertion, subject: &str, is_attested: bool) -> Option<AgentMatch> {
    let is_excepted = assertion.except_agent.as_ref().is_some_and(|except| pattern::matches(except, subject));
    let matches = admits(&assertion.agent, subject) && !is_excepted;
    if is_attested || !assertion.reads_agent() {
        return matches.then_some(AgentMatch::Certain);
    }
    Some(if matches { AgentMatch::Asserted } else { AgentMatch::Possible })
}

/// Whether a decision matches the assertion's stage, tool, environment and verdict.
fn is_examined(assertion: &Assertion, call: &Call) -> bool {
    let decision = &call.decision;
    let is_request = assertion.stage == Stage::Requested;
    let tool = if is_request { &decision.tool } else { call.effective_tool() };
    (is_request || !matches!(decision.effective.as_str(), "deny" | "escalate"))
        && assertion.tool.as_ref().is_none_or(|pattern| pattern::matches_tool(pattern, tool))
        && admits(&assertion.environment, &decision.environment)
        && admits(&assertion.verdict, &decision.verdict)
}

/// A request has the agent's arguments. An allowed call has those that an approver or the policy put in their place.
fn arguments(stage: Stage, call: &Call) -> Option<&PayloadRef> {
    if stage == Stage::Requested { call.payload("input") } else { call.arguments() }
}

/// The kernel's count in the vote that completed the approval. It excludes votes that did not count, that a modification discarded or
/// whose credential was revoked, and a second vote by the same subject.
fn approvers(call: &Call) -> Option<u32> {
    if call.decision.effects.approved_by.is_none() {
        return Some(0);
    }
    let approval = call.granted_approval()?;
    approval.votes.iter().any(|vote| vote.counted && vote.status == "used").then_some(approval.agreed)
}
