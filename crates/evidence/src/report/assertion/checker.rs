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
use super::inquiry::{Inquiry, Question};
use super::pattern;
use super::result::AssertionResult;
use super::syntax::{Assertion, Stage};
use super::tally::{AgentMatch, Candidate, Coverage, Tally};
use super::topic::Topic;
use crate::error::EvidenceError;
use crate::record::{Record, kind};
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
    Decided { assertion: usize, candidate: Candidate, inquiry: Inquiry },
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
    question: Question,
    /// Whether any entry has the assertion's name, agent and place.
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
        let is_v1 = format == PageFormat::ReportV1;
        let evaluation = |assertion: &Assertion, is_stated: bool| {
            let (mut assertion, condition) = (assertion.clone(), assertion.condition.as_ref());
            // The sentences on a page of `report/1` are only about calls.
            if is_v1 && is_stated && assertion.topic == Topic::CallsAndMemory {
                assertion.topic = Topic::Calls;
            }
            let paths = condition.map(Condition::paths).unwrap_or_default();
            let question = Question { assertion, paths, issued: condition.filter(|_| is_v1).map(Condition::literal) };
            Evaluation {
                question,
                seen: Default::default(),
                own: Tally::default(),
                stated: is_stated.then(Tally::default),
            }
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
        self.evaluations.iter().any(|evaluation| evaluation.question.assertion.reads_agent())
    }

    /// Examines a call's latest decision. Every decision is examined, because each one that allows a call is a permission to run it.
    pub fn decided(&mut self, call: &Call, since: Option<Time>, is_attested: bool) {
        let is_in_period = since.is_none_or(|since| call.time >= since);
        let expires = call.decision.effects.token_expires.as_ref().and_then(|micros| micros.parse().ok().map(Time));
        let is_expired = expires.zip(since).is_some_and(|(expires, since)| expires < since);
        let id = (!call.approvals.is_empty()).then_some(call.id);
        let (approvers, end_user) = (approvers(call), call.payload("end_user"));
        let mut examined = Vec::new();
        for (index, Evaluation { question: Question { assertion, .. }, seen, .. }) in
            self.evaluations.iter_mut().enumerate()
        {
            if !assertion.topic.has_calls() || (!is_in_period && assertion.stage != Stage::Ran) {
                continue;
            }
            let (decision, [tool, agent, environment]) = (&call.decision, seen);
            tool.note(&assertion.name, &decision.tool, pattern::matches_tool);
            tool.note(&assertion.name, call.effective_tool(), pattern::matches_tool);
            agent.note(&assertion.agent, &decision.subject, pattern::matches);
            environment.note(&assertion.place, &decision.environment, pattern::matches);
            let is_examined = is_examined(assertion, call) && (assertion.end_user.is_none() || end_user.is_some());
            let Some(agent) = agent_match(assertion, &decision.subject, is_attested).filter(|_| is_examined) else {
                continue;
            };
            let candidate =
                Candidate { seq: call.seq, call: id, is_in_period, is_expired, agent, approvers, is_immediate: false };
            examined.push((index, candidate, Inquiry::new(assertion, arguments(assertion.stage, call), end_user)));
        }
        self.queue(examined, &call.payloads);
    }

    /// Examines a memory access or an application event of the period.
    pub fn recorded(&mut self, record: &Record, payloads: &[PayloadRef]) {
        let (is_event, is_external) = (record.kind == kind::APPLICATION_EVENT, record.flag("external"));
        let fields = if is_event {
            ["type", "actor", "target", "outcome"]
        } else {
            ["namespace", "subject", "environment", "verdict"]
        };
        let [name, subject, place, verdict] = fields.map(|field| record.text(field));
        let payload = |role: &str| payloads.iter().find(|payload| payload.role == role);
        let (content, end_user) = (payload(if is_event { "data" } else { "value" }), payload("end_user"));
        let mut examined = Vec::new();
        for (index, Evaluation { question, seen, .. }) in self.evaluations.iter_mut().enumerate() {
            let assertion = &question.assertion;
            if !assertion.topic.has(record) {
                continue;
            }
            let clauses = [(&assertion.name, name), (&assertion.agent, subject), (&assertion.place, place)];
            for (sighting, (clause, text)) in seen.iter_mut().zip(clauses) {
                sighting.note(clause, text, pattern::matches_text);
            }
            let admits =
                |clause: &Option<String>, text| clause.as_ref().is_none_or(|it| pattern::matches_text(it, text));
            let is_examined = (assertion.stage == Stage::Requested || record.text("effective") != "deny")
                && admits(&assertion.name, name)
                && admits(&assertion.place, place)
                && admits(&assertion.verdict, verdict)
                && (assertion.end_user.is_none() || end_user.is_some());
            // An assertion about events is about what the application stated, so no credential has to prove the actor.
            let agent = if is_event {
                let is_excepted =
                    assertion.except_agent.is_some() && !subject.is_empty() && admits(&assertion.except_agent, subject);
                (admits(&assertion.agent, subject) && !is_excepted).then_some(AgentMatch::Certain)
            } else {
                agent_match(assertion, subject, record.flag("attested"))
            };
            let Some(agent) = agent.filter(|_| is_examined) else { continue };
            let mut inquiry = Inquiry::new(assertion, content.filter(|_| !is_external), end_user);
            if is_external {
                // The payload only describes the value. Empty content is not JSON, so no condition can judge it.
                inquiry.evaluate(question, b"");
            }
            if is_event && content.is_none() {
                inquiry.evaluate(question, b"{}");
            }
            examined.push((index, Candidate::immediate(record.seq, agent), inquiry));
        }
        self.queue(examined, payloads);
    }

    fn queue(&mut self, examined: Vec<(usize, Candidate, Inquiry)>, payloads: &[PayloadRef]) {
        for (assertion, candidate, inquiry) in examined {
            for (order, payload) in payloads.iter().enumerate().filter(|(_, payload)| inquiry.needs(payload.commitment))
            {
                self.wanted.insert((candidate.seq, order), (payload.commitment, payload.length));
            }
            self.steps.push(Step::Decided { assertion, candidate, inquiry });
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
            if let Step::Decided { assertion, inquiry, .. } = step
                && let Some(evaluation) = self.evaluations.get(*assertion)
            {
                inquiry.supply(&evaluation.question, |commitment| supplied.0.get(&commitment));
            }
        }
    }

    /// The content of the `findings` file for the queued decisions.
    pub fn findings(&self) -> String {
        let line = |step: &Step| match step {
            Step::Decided { assertion, candidate, inquiry } if self.evaluations.get(*assertion)?.has_findings() => {
                let [_, as_issued] = inquiry.findings();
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
            let (index, candidate, [own, as_issued]) = match step {
                Step::Decided { assertion, candidate, inquiry } => (assertion, candidate, inquiry.findings()),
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
            evaluation.own.decided(&evaluation.question.assertion, candidate, own);
            if let Some(tally) = &mut evaluation.stated {
                tally.decided(&evaluation.question.assertion, candidate, finding);
            }
        }
        lines.next().map_or(Ok(()), |_| Err(malformed()))
    }

    /// The tallies of the `never ran` assertions.
    fn execution_tallies(&mut self) -> impl Iterator<Item = &mut Tally> {
        let evaluations =
            self.evaluations.iter_mut().filter(|evaluation| follows_executions(&evaluation.question.assertion));
        evaluations.flat_map(|evaluation| evaluation.stated.iter_mut().chain([&mut evaluation.own]))
    }

    /// `has_lead_in` is whether the entries include every decision that can have been redeemed in the period.
    pub fn finish(self, has_lead_in: bool, is_complete: bool) -> Checked {
        let Checker { evaluations, findings, unconfirmed, .. } = self;
        let mut checked = Checked { stated: Vec::new(), own: Vec::new(), findings, unconfirmed };
        for Evaluation { question: Question { assertion, .. }, seen, own, stated } in evaluations {
            let names =
                assertion.topic.clauses().into_iter().zip([&assertion.name, &assertion.agent, &assertion.place]);
            let unseen = names.zip(&seen).filter(|(_, sighting)| **sighting != Sighting::Exact);
            let unseen_names = unseen.filter_map(|(((_, noun), name), _)| Some((noun, name.clone()?))).collect();
            let similar = seen.into_iter().filter_map(|sighting| match sighting {
                Sighting::Similar(name) => Some(name),
                Sighting::None | Sighting::Exact => None,
            });
            let starts_late = follows_executions(&assertion) && !has_lead_in;
            let coverage = Coverage { unseen_names, similar_names: similar.collect(), starts_late, is_complete };
            checked.stated.extend(stated.map(|tally| tally.finish(&assertion, coverage.clone())));
            checked.own.push(own.finish(&assertion, coverage));
        }
        checked
    }
}

impl Evaluation {
    const fn has_findings(&self) -> bool {
        self.stated.is_some() && self.question.assertion.reads_arguments()
    }
}

fn follows_executions(assertion: &Assertion) -> bool {
    assertion.stage == Stage::Ran && assertion.topic.has_calls()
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
        && assertion.name.as_ref().is_none_or(|pattern| pattern::matches_tool(pattern, tool))
        && admits(&assertion.place, &decision.environment)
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
