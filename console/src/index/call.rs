//! A call as the index stores it.

use assent_calls::{CallRecord, CallState, PayloadRef, Validity, Vote, kind};
use assent_kernel::reason::ReasonCode;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::limits::{CALL_ENTRIES_MAX, CALL_RULES_MAX};
use super::run::{Label, Reservation};
use super::shape::{Outcome, Shape, Verdict};
use crate::feed::body::Body;
use crate::feed::now;

/// The name of a reason code.
pub(crate) fn code_name(code: u16) -> &'static str {
    ReasonCode::from_number(code).map_or("UNKNOWN", ReasonCode::name)
}

/// A row of `calls`. A call that needed approval has one row for all its decisions, at the position and time of the first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct CallRow {
    pub(crate) seq: u64,
    pub(super) time: Time,
    pub(crate) tenant: String,
    pub(super) run: Option<String>,
    pub(super) shape: Shape,
    /// Whether the bundle declares the tool.
    pub(super) is_declared: bool,
    observe: bool,
    rules_total: u32,
    codes: Vec<u16>,
    /// The rules or reason codes behind the latest verdict.
    cause: String,
    shadow_rule: Option<String>,
    pub(crate) approval: Option<String>,
    /// The votes that counted when they were cast, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) votes: Vec<VoteRow>,
    /// If it waited: the salted commitments to the agent's arguments and to an approver's latest version. Entries contain them too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) arguments: Vec<PayloadRef>,
    duration_ms: Option<u64>,
    decision_seq: u64,
    /// The end of its unused approval, which no entry marks.
    start_by: Option<Time>,
    pub(super) resumptions: u32,
    /// Whether `reserved` counts. A call that does not start is refunded.
    is_charged: bool,
    /// The positions of its first and its latest entries.
    pub(crate) entries: Vec<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    reserved: Vec<Reservation>,
    /// The labels that its run acquires when it is redeemed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) output_labels: Vec<Label>,
}

/// A vote on a call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VoteRow {
    pub(crate) by: String,
    action: String,
    seq: u64,
    automated: bool,
    validity: Validity,
}

impl CallRow {
    pub(crate) fn tool(&self) -> &str {
        &self.shape.tool
    }

    /// The position of a vote by one of these subjects.
    pub(crate) fn vote_of(&self, subjects: &[String]) -> Option<u64> {
        self.votes.iter().find(|vote| subjects.contains(&vote.by)).map(|vote| vote.seq)
    }

    /// The row for a call's first decision, before [`Self::update`].
    pub(super) fn new(entry: &EntryView<'_>) -> CallRow {
        let run = entry.run_id.as_deref().map(str::to_owned);
        CallRow { seq: entry.seq.0, time: entry.time, tenant: entry.tenant.to_owned(), run, ..CallRow::default() }
    }

    /// Takes over the state that the tracker returned for an entry. That entry may merely be the first one after the call's deadline.
    pub(super) fn update(&mut self, call: &CallRecord, entry: &EntryView<'_>, body: Body<'_>) {
        let is_about_call = call.last_seq == entry.seq.0;
        // A resumption repeats the terms of the decision that allowed the call.
        if call.seq == entry.seq.0 && (call.resumptions == 0 || call.id == call.seq) {
            self.decide(call, body);
        }
        if is_about_call && self.entries.last() != Some(&entry.seq.0) {
            if self.entries.len() >= CALL_ENTRIES_MAX {
                self.entries.remove(CALL_ENTRIES_MAX / 2);
            }
            self.entries.push(entry.seq.0);
        }
        if is_about_call && entry.kind == kind::OUTCOME {
            for reservation in &mut self.reserved {
                reservation.amount = body.get("usage").number(&reservation.unit).unwrap_or(reservation.amount);
            }
        }
        (self.duration_ms, self.start_by, self.resumptions) = (call.duration_ms, call.start_by, call.resumptions);
        self.is_charged = call.state == CallState::Allowed || call.has_started();
        self.shape.outcome = Outcome::of(call);
        if !call.approvals.is_empty() {
            let counted = || call.votes().filter(|vote| vote.counted);
            let row = |vote: &Vote| VoteRow {
                by: vote.approver.clone(),
                action: vote.action.clone(),
                seq: vote.seq,
                automated: call.is_automated(vote),
                validity: call.validity(vote),
            };
            self.votes = counted().map(row).collect();
            let changes = counted().flat_map(|vote| &vote.payloads).filter(|payload| payload.role == "modified");
            // An agent that repeats its call sends another copy. The approvers saw the first.
            let original = self.arguments.first().or(call.requested_arguments());
            self.arguments = original.into_iter().chain(changes.last()).cloned().collect();
        }
    }

    fn decide(&mut self, call: &CallRecord, body: Body<'_>) {
        let (decision, effects, shape) = (&call.decision, body.get("effects"), &mut self.shape);
        shape.environment.clone_from(&decision.environment);
        shape.agent.clone_from(&decision.subject);
        shape.tool.clone_from(&decision.tool);
        (shape.verdict, shape.effective) = (Verdict::named(&decision.verdict), Verdict::named(&decision.effective));
        shape.waited = !call.approvals.is_empty();
        shape.has_more_rules |= decision.rules.total as usize > decision.rules.shown.len();
        self.shadow_rule = effects.get("shadow").owned("rule").or(self.shadow_rule.take());
        for rule in decision.rules.shown.iter().chain(&self.shadow_rule) {
            if shape.rules.len() < CALL_RULES_MAX && !shape.rules.contains(rule) {
                shape.rules.push(rule.clone());
            }
        }
        let is_denied_by_rule = decision.codes.contains(&ReasonCode::RuleDenied.number());
        shape.denied_by = if is_denied_by_rule { decision.rules.shown.clone() } else { Vec::new() };
        self.cause = call.cause(|code| code_name(code).to_owned());
        self.is_declared = body.text("tool_schema").is_some();
        self.observe = decision.observe;
        self.rules_total = self.rules_total.max(decision.rules.total);
        self.codes.clone_from(&decision.codes);
        self.approval = call.approval().map(|approval| approval.id.clone());
        self.decision_seq = call.seq;
        self.reserved = effects.list("reserved").filter_map(Reservation::of).collect();
        self.output_labels = effects.list("output_labels").map(Label::of).collect();
    }

    /// Adds the behaviour rule that denied the call. Only the run's change of mode names it.
    pub(super) fn blame(&mut self, rule: &str) {
        if !self.codes.contains(&ReasonCode::BehaviourSequence.number()) {
            return;
        }
        self.cause = format!("{rule}, {}", self.cause);
        self.shape.denied_by.push(rule.to_owned());
        if !self.shape.rules.iter().any(|known| known == rule) {
            self.shape.rules.push(rule.to_owned());
        }
    }

    /// The amounts that the call holds or has used.
    pub(super) fn charges(&self) -> &[Reservation] {
        if self.is_charged { &self.reserved } else { &[] }
    }

    /// The call in the JSON API.
    pub(crate) fn to_json(&self) -> Value {
        let shape = &self.shape;
        let reason = |code: &u16| json!({"code": code, "name": code_name(*code)});
        let rules: Vec<_> = shape.rules.iter().filter(|rule| Some(*rule) != self.shadow_rule.as_ref()).collect();
        // On an idle ledger, no later entry closes the call.
        let has_lapsed =
            shape.outcome == Outcome::State(CallState::Approved) && self.start_by.is_some_and(|time| time <= now());
        json!({
            "seq": self.seq,
            "tenant": self.tenant,
            "time": self.time.to_string(),
            "agent": Some(&shape.agent).filter(|agent| !agent.is_empty()),
            "tool": shape.tool,
            "run": self.run,
            "environment": shape.environment,
            "verdict": shape.verdict,
            "effective": shape.effective,
            "observe": self.observe,
            "waited": shape.waited,
            "rules_total": rules.len().max(self.rules_total as usize),
            "rules": rules,
            "cause": self.cause,
            "shadow_rule": self.shadow_rule,
            "reasons": self.codes.iter().map(reason).collect::<Vec<_>>(),
            "approval": self.approval,
            "outcome": if has_lapsed { Outcome::Unused } else { shape.outcome },
            "duration_ms": self.duration_ms,
            "decision_seq": self.decision_seq,
            "updated_seq": self.entries.last(),
        })
    }
}
