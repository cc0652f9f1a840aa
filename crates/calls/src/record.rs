//! One call from its first request to its end, and the entries' effects on it.

use std::ops::Deref;

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use serde::{Deserialize, Serialize};

use crate::approval::{Approval, Vote};
use crate::body::{ApprovalRequest, Ballot, Continuation, Execution};
use crate::call::Call;
use crate::decision::Decision;
use crate::limits::{
    APPROVAL_MICROS_MAX, APPROVALS_PER_CALL_MAX, MESSAGES_PER_CALL_MAX, NAMES_PER_CALL_MAX, SUSPENSION_MICROS,
};
use crate::reference::{PayloadRef, Position};
use crate::state::{CallState, Expiry};
use crate::votes::{Validity, VoteMarks};

/// The number of the reason code `FAILURE_PRESUMED`.
const FAILURE_PRESUMED: u16 = 913;

/// A call and its state. It dereferences to the [`Call`] with its decision, votes and payloads.
///
/// The agent requested `decision.tool` with [`requested_arguments`](Self::requested_arguments). What ran, or would run, is
/// [`effective_tool`](Call::effective_tool) with [`arguments`](Call::arguments). A resumption keeps the `decision` that allowed the call.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallRecord {
    pub(crate) call: Call,
    /// Its state after the entries that were read.
    pub state: CallState,
    /// Why it is expired, if it is.
    pub expiry: Option<Expiry>,
    /// The deadline for starting it, while a granted approval is unused.
    pub start_by: Option<Time>,
    /// The runs in which it was requested or ran, oldest first.
    pub run_ids: Vec<String>,
    /// The rules of all its decisions.
    pub rule_ids: Vec<String>,
    /// The conversation that its approval is restricted to: `run`, `end-user` or empty.
    pub binding: String,
    /// The approvers' questions and the agent's answers, oldest first. Their roles are `question` and `answer`.
    #[serde(default)]
    pub messages: Vec<PayloadRef>,
    /// How often it was resumed.
    pub resumptions: u32,
    /// Whether its failure was only inferred from a service's response, so that its amount stays charged.
    #[serde(default)]
    pub is_failure_presumed: bool,
    /// The deadline of the latest idle state. A void call keeps it if a later entry can still name the call.
    pub(crate) until: Option<Time>,
    /// The payloads that its approval is about.
    pub(crate) basis: Vec<PayloadRef>,
    pub(crate) lease: Option<String>,
    pub(crate) mode: String,
    /// Whether its decision ends with its approval, as it does from kernel version 13 on.
    #[serde(default)]
    pub(crate) rests_on_grant: bool,
    /// The state and deadline to which it returns if its run's restriction is lifted.
    pub(crate) unrestricted: Option<(CallState, Option<Time>)>,
    #[serde(default)]
    pub(crate) marks: VoteMarks,
}

impl Deref for CallRecord {
    type Target = Call;

    fn deref(&self) -> &Call {
        &self.call
    }
}

impl CallRecord {
    /// The call's id on the ledger: the event id of its first decision.
    pub fn call_id(&self) -> &str {
        &self.first_decision_id
    }

    /// The time at which an idle call leaves its state, even without an entry.
    pub fn deadline(&self) -> Option<Time> {
        self.until.filter(|_| self.state.is_idle())
    }

    /// The call at a later time, if no further entry is about it.
    #[must_use]
    pub fn at(mut self, now: Time) -> CallRecord {
        while self.deadline().is_some_and(|deadline| deadline <= now) {
            self.lapse(now, if self.state == CallState::Waiting { Expiry::Unanswered } else { Expiry::Unused });
        }
        self
    }

    /// Whether it was redeemed. An expired call was if it had been suspended.
    pub fn has_started(&self) -> bool {
        self.started.is_some() || self.resumptions > 0 || self.outcome.has_started()
    }

    /// Whether it has started and an administrator can still record its outcome. A suspended call that is void can be settled until its deadline.
    pub fn can_be_settled(&self) -> bool {
        match self.state {
            CallState::Running | CallState::Suspended | CallState::Unknown => !self.is_closed,
            CallState::Expired => self.has_started() && !self.is_closed,
            _ => false,
        }
    }

    /// Whether it was left to the person at the keyboard, and the agent has reported no result. That person may have declined it.
    pub fn is_unconfirmed(&self) -> bool {
        self.decision.asks_keyboard() && matches!(self.state, CallState::Running | CallState::NotObserved)
    }

    /// Its outcome for people: the [state's word](CallState::outcome_name), or [`unconfirmed`](Self::is_unconfirmed).
    pub fn outcome_text(&self) -> &'static str {
        if self.is_unconfirmed() { "unconfirmed" } else { self.state.outcome_name() }
    }

    /// The arguments that the agent sent.
    pub fn requested_arguments(&self) -> Option<&PayloadRef> {
        self.payload("input")
    }

    /// The end user that the caller claimed, as plain text.
    pub fn end_user(&self) -> Option<&PayloadRef> {
        self.payload("end_user")
    }

    /// The approval that was granted for it, unless it was withdrawn or too few of its votes remained.
    pub fn granted_approval(&self) -> Option<&Approval> {
        let is_granted = |approval: &&Approval| match approval.votes.iter().rfind(|vote| vote.counted) {
            Some(vote) => vote.status == "used",
            None => self.decision.effects.approved_by.as_ref() == Some(&approval.id),
        };
        self.approval().filter(is_granted).filter(|approval| self.marks.void_grant.as_ref() != Some(&approval.id))
    }

    /// The people whose votes for that approval are [valid](Validity::Valid).
    pub fn approvers(&self) -> Vec<&str> {
        let votes = self.granted_approval().into_iter().flat_map(|approval| self.agreements(approval));
        votes.filter(|vote| self.validity(vote) == Validity::Valid).map(|vote| vote.approver.as_str()).collect()
    }

    /// Whether an automated reviewer granted that approval without any person.
    pub fn is_only_reviewed(&self) -> bool {
        let is_review = |vote: &Vote| vote.agrees() && self.is_automated(vote);
        self.granted_approval().is_some_and(|approval| approval.agreed == 0 && approval.votes.iter().any(is_review))
    }

    /// The kernel's count of people when it granted that approval. It can be too low if the call [is partial](Call::is_partial).
    pub fn approver_count(&self) -> u32 {
        self.granted_approval().map_or(0, |approval| approval.agreed)
    }

    /// A call before the first decision that was read. `earlier` is its id if that is not its first decision.
    pub(crate) fn new(entry: &EntryView<'_>, earlier: Option<&String>) -> CallRecord {
        CallRecord { call: Call::new(entry, earlier), ..CallRecord::default() }
    }

    pub(crate) fn enter(&mut self, state: CallState, until: Option<Time>) {
        (self.state, self.call.outcome, self.until) = (state, state.outcome(), until);
        (self.expiry, self.call.ended, self.unrestricted) = (None, None, None);
    }

    /// Ends the call permanently.
    pub(crate) fn end(&mut self, entry: &EntryView<'_>, state: CallState, expiry: Option<Expiry>) {
        self.enter(state, None);
        (self.expiry, self.call.ended, self.start_by) = (expiry, Some(Position::of(entry)), None);
    }

    /// Leaves an idle state. A call whose grant is still valid is approved again.
    pub(crate) fn lapse(&mut self, now: Time, expiry: Expiry) {
        if self.start_by.is_some_and(|start_by| start_by > now) {
            return self.enter(CallState::Approved, self.start_by);
        }
        self.enter(CallState::Expired, self.until);
        (self.expiry, self.start_by) = (Some(expiry), None);
    }

    /// The deadline for votes, or the latest possible one if the request was not read.
    fn voting_deadline(&self) -> Time {
        let longest = Time(self.requested_at.0.saturating_add(APPROVAL_MICROS_MAX));
        self.approval().and_then(|approval| approval.expires).unwrap_or(longest)
    }

    pub(crate) fn awaits(&self, approval: &str) -> bool {
        self.approval().is_some_and(|latest| latest.id == approval)
    }

    /// Applies a decision. `request` is the approval request in the entry before it.
    pub(crate) fn decided(
        &mut self,
        entry: &EntryView<'_>,
        (decision, more): (Decision, Continuation),
        request: Option<&(Position, ApprovalRequest)>,
    ) {
        let effects = &decision.effects;
        let token = effects.token_expires.as_ref().and_then(|micros| micros.parse().ok().map(Time));
        let joins = effects.approval.as_ref().is_some_and(|id| self.awaits(id));
        let modified = self.payload("modified").filter(|_| joins).cloned();
        let call = &mut self.call;
        (call.seq, call.decision_id, call.time) = (entry.seq.0, entry.event_id.to_string(), entry.time);
        // An attempt that a kill switch stops has no run, but the call still ends with its own.
        if let Some(run_id) = entry.run_id.as_deref() {
            run_id.clone_into(&mut call.run_id);
        }
        call.payloads = modified.into_iter().chain(PayloadRef::of(entry)).collect();
        remember(&mut self.run_ids, &self.call.run_id);
        decision.rules.shown.iter().for_each(|rule| remember(&mut self.rule_ids, rule));
        if more.resumes.is_some() {
            self.resumptions = self.resumptions.saturating_add(1);
            if self.id == self.seq {
                self.call.decision = decision;
            } else {
                self.call.decision.effects.token_expires = decision.effects.token_expires;
            }
            return self.enter(CallState::Suspended, token);
        }
        [&effects.approved_by, &effects.approval].into_iter().flatten().for_each(|id| self.add_approval(id, request));
        let is_unread = self.approval().is_some_and(|approval| approval.requested.is_none());
        let grant = self.start_by.or(is_unread.then(|| self.voting_deadline()));
        // Before kernel version 13, the token of a last-minute approval extends it.
        self.start_by = grant.max(token).filter(|_| effects.approved_by.is_some() && effects.approval.is_none());
        match decision.effective.as_str() {
            "allow" | "compute" => self.enter(CallState::Allowed, token),
            "escalate" => self.enter(CallState::Waiting, self.approval().map(|_| self.voting_deadline())),
            _ if self.start_by.is_some() && more.call.is_some() => self.enter(CallState::Approved, self.start_by),
            _ => self.enter(CallState::Denied, None),
        }
        self.rests_on_grant = self.start_by.is_some() && more.call.is_some();
        (self.call.decision, self.lease, self.mode) = (decision, more.lease, more.mode);
    }

    fn add_approval(&mut self, id: &str, request: Option<&(Position, ApprovalRequest)>) {
        if self.approvals.iter().any(|approval| approval.id == id) {
            return;
        }
        let mut approval = Approval { id: id.to_owned(), ..Approval::default() };
        if let Some((at, request)) = request.filter(|(_, request)| request.approval == id) {
            (approval.requested, approval.expires, approval.required) = (Some(*at), request.expires, request.required);
            approval.roles.clone_from(&request.roles);
            self.binding.clone_from(&request.binding);
            let is_basis = |role: &str| matches!(role, "input" | "context" | "end_user" | "modified");
            self.basis = self.payloads.iter().filter(|payload| is_basis(&payload.role)).cloned().collect();
        }
        let call = &mut self.call;
        call.is_partial |= approval.requested.is_none();
        call.approvals.push(approval);
        call.approvals.drain(..call.approvals.len().saturating_sub(APPROVALS_PER_CALL_MAX));
    }

    pub(crate) fn voted(&mut self, entry: &EntryView<'_>, ballot: Ballot) {
        let Ballot { counted, expires, .. } = ballot;
        let payloads = PayloadRef::of(entry);
        let payload = |role: &str| payloads.iter().find(|payload| counted && payload.role == role).cloned();
        if self.awaits(&ballot.approval) {
            match (counted, ballot.status.as_str()) {
                (true, "denied") => self.end(entry, CallState::Refused, None),
                (true, "used") => {
                    self.start_by = Some(expires.unwrap_or(self.voting_deadline().max(entry.time)));
                    self.enter(CallState::Approved, self.start_by);
                }
                (true, "pending") => self.enter(CallState::Waiting, Some(self.voting_deadline())),
                // A late vote is the only record of this expiry.
                (_, "expired") => self.end(entry, CallState::Expired, self.expiry.or(Some(Expiry::Unanswered))),
                _ => {}
            }
            self.add_message(payload("question"));
            if let Some(modified) = payload("modified") {
                for known in [&mut self.basis, &mut self.call.payloads] {
                    known.retain(|payload| payload.role != modified.role);
                    known.push(modified.clone());
                }
            }
        }
        self.mark_votes(entry.seq.0, &ballot);
        self.call.add_vote(entry, ballot);
    }

    pub(crate) fn add_message(&mut self, message: Option<PayloadRef>) {
        self.messages.extend(message);
        self.messages.drain(..self.messages.len().saturating_sub(MESSAGES_PER_CALL_MAX));
    }

    pub(crate) fn redeemed(&mut self, entry: &EntryView<'_>) {
        self.enter(CallState::Running, None);
        self.call.started.get_or_insert(Position::of(entry));
        self.start_by = None;
    }

    pub(crate) fn reported(&mut self, entry: &EntryView<'_>, outcome: &Execution) {
        // A settlement follows the executor's report, and knows no duration. The parts of a suspended call add up.
        if self.state != CallState::Unknown || self.duration_ms.is_none() {
            let parts = self.duration_ms.into_iter().chain(outcome.duration_ms);
            self.call.duration_ms = parts.reduce(u64::saturating_add);
        }
        self.call.payloads.extend(PayloadRef::of(entry));
        self.is_failure_presumed = outcome.codes.contains(&FAILURE_PRESUMED);
        let state = match outcome.status.as_str() {
            "success" => CallState::Success,
            "failure" => CallState::Failure,
            "not-observed" => CallState::NotObserved,
            "suspended" => {
                return self.enter(CallState::Suspended, Some(Time(entry.time.0.saturating_add(SUSPENSION_MICROS))));
            }
            _ => CallState::Unknown,
        };
        self.end(entry, state, None);
    }

    pub(crate) fn token_expired(&mut self, entry: &EntryView<'_>) {
        if self.expiry != Some(Expiry::Void) {
            self.lapse(entry.time, Expiry::Unused);
        }
        if self.state == CallState::Expired {
            (self.until, self.unrestricted) = (None, None);
            self.call.ended.get_or_insert(Position::of(entry));
        }
    }
}

fn remember(names: &mut Vec<String>, name: &str) {
    if !name.is_empty() && !names.iter().any(|known| known == name) {
        names.truncate(NAMES_PER_CALL_MAX - 1);
        names.push(name.to_owned());
    }
}
