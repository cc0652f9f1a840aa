//! The reading rules of the page formats up to `evidence/3` and `report/1`. Frozen: any change invalidates issued evidence and reports.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;

use crate::approval::Approval;
use crate::body::{ApprovalRef, ApprovalRequest, Ballot, Control, Execution, Nested, parse};
use crate::call::Call;
use crate::decision::Decision;
use crate::limits::{APPROVAL_MICROS_MAX, APPROVALS_PER_CALL_MAX, EXPIRY_GRACE_MICROS, OPEN_CALLS_MAX};
use crate::outcome::Outcome;
use crate::reference::{PayloadRef, Position};

/// The deadline of a call that no entry can change.
const ELAPSED: Time = Time(0);

/// An entry whose body does not have the form of its type.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("entry {seq} is malformed: {problem}")]
pub struct MalformedEntry {
    /// Its position.
    pub seq: u64,
    /// The parser's message.
    pub problem: String,
}

/// The predecessor of [`CallTracker`](crate::CallTracker), with the rules of issued evidence and reports. It misreads kernel version 13.
///
/// It holds the calls that later entries can still change. Memory depends on their number, which is limited, and not on the number of entries.
///
/// Give it every entry of a ledger or of a tenant. To count each call once, take the calls that [`apply`](Self::apply) returns as
/// [closed](Call::is_closed), and finally [`into_open`](Self::into_open).
#[derive(Debug, Clone, Default)]
pub struct Tracker {
    /// The position of the next entry to read.
    pub next: u64,
    /// By the position of the latest decision.
    open: BTreeMap<u64, Call>,
    /// The keys in `open` of the calls that can be decided again, by [`links`].
    links: BTreeMap<String, u64>,
    /// The keys in `open`, by [`deadline`].
    deadlines: BTreeSet<(Time, u64)>,
    /// An approval request whose decision follows.
    request: Option<Approval>,
}

impl Tracker {
    /// A tracker for the entries from `next` on.
    pub fn at(next: u64) -> Tracker {
        Tracker { next, ..Tracker::default() }
    }

    /// A tracker that continues from another one's [`resume_at`](Self::resume_at) and [`open`](Self::open).
    pub fn resume(next: u64, open: impl IntoIterator<Item = Call>) -> Tracker {
        let mut tracker = Tracker::at(next);
        open.into_iter().for_each(|call| tracker.insert(call));
        tracker
    }

    /// The position from which a resumed tracker must read: `next`, or that of an approval request whose decision is unread.
    pub fn resume_at(&self) -> u64 {
        self.request.as_ref().and_then(|request| request.requested).map_or(self.next, |position| position.seq)
    }

    /// The calls that are not closed, by the position of their latest decision.
    pub fn open(&self) -> impl Iterator<Item = &Call> {
        self.open.values()
    }

    /// Like [`open`](Self::open), at the end of the entries.
    pub fn into_open(self) -> impl Iterator<Item = Call> {
        self.open.into_values()
    }

    /// Applies an entry and returns the calls that it changes, and those that its time closes.
    pub fn apply(&mut self, entry: &EntryView<'_>) -> Result<Vec<Call>, MalformedEntry> {
        let mut changed = self.continued(entry)?;
        self.next = entry.seq.0.saturating_add(1);
        for call in &mut changed {
            call.last_seq = entry.seq.0;
            call.is_closed |= deadline(call) == Some(ELAPSED);
            if !call.is_closed {
                self.insert(call.clone());
            }
        }
        while let Some((_, seq)) = self.deadlines.first().copied().filter(|(deadline, _)| *deadline < entry.time) {
            let Some(call) = self.take(seq) else { break };
            let outcome = if call.outcome.is_final() { call.outcome } else { Outcome::Expired };
            changed.push(Call { outcome, is_closed: true, ..call });
        }
        if self.open.len() > OPEN_CALLS_MAX {
            let oldest = self.open.keys().next().copied().and_then(|seq| self.take(seq));
            changed.extend(oldest.map(|call| Call { is_closed: true, is_evicted: true, ..call }));
        }
        Ok(changed)
    }

    /// Removes the calls that an entry is about, and returns their new state.
    fn continued(&mut self, entry: &EntryView<'_>) -> Result<Vec<Call>, MalformedEntry> {
        let at = Some(Position::of(entry));
        let call = match entry.kind {
            "dare.policy.decision" => Some(self.decided(entry, parse(entry)?)),
            "assent.approval.requested" => {
                let ApprovalRequest { approval: id, expires, required, roles, .. } = parse(entry)?;
                self.request = Some(Approval { id, requested: at, expires, required, roles, ..Approval::default() });
                None
            }
            "dare.hitl.decision" => self.voted(entry, parse(entry)?),
            "assent.approval.signed" => self.take_linked(&parse::<ApprovalRef>(entry)?.approval).map(|mut call| {
                call.add_signature(entry);
                call
            }),
            "assent.approval.expired" | "assent.approval.void" => {
                // Under another policy the call is decided again, and that decision follows.
                let event = Some(parse::<ApprovalRef>(entry)?).filter(|event| event.reason != "policy");
                let call = event.and_then(|event| self.take_linked(&event.approval));
                call.map(|call| Call { outcome: Outcome::Expired, ended: at, is_closed: true, ..call })
            }
            "assent.token.expired" => {
                let calls = parse::<Nested>(entry)?.tokens.into_iter().filter_map(|token| self.take_named(&token));
                return Ok(calls.map(|call| Call { outcome: Outcome::Expired, ended: at, ..call }).collect());
            }
            "assent.principal.disabled" | "assent.kill-switch.set" | "assent.run.mode" => {
                let calls = self.take_waiting(entry, &parse(entry)?).into_iter();
                return Ok(calls
                    .map(|call| Call { outcome: Outcome::Expired, ended: at, is_closed: true, ..call })
                    .collect());
            }
            "dare.tool.request" => {
                let call = accepted(entry)?.and_then(|event| self.take_named(&event));
                call.map(|call| Call { outcome: Outcome::Running, started: at, ..call })
            }
            "dare.tool.response" => accepted(entry)?.and_then(|event| self.ended(entry, &event)),
            _ => None,
        };
        Ok(call.into_iter().collect())
    }

    fn insert(&mut self, call: Call) {
        self.links.extend(links(&call).map(|link| (link.clone(), call.seq)));
        self.deadlines.extend(deadline(&call).map(|deadline| (deadline, call.seq)));
        self.open.insert(call.seq, call);
    }

    fn take(&mut self, seq: u64) -> Option<Call> {
        let call = self.open.remove(&seq)?;
        for link in links(&call) {
            self.links.remove(link);
        }
        if let Some(deadline) = deadline(&call) {
            self.deadlines.remove(&(deadline, seq));
        }
        Some(call)
    }

    fn take_named(&mut self, event: &Execution) -> Option<Call> {
        self.take(event.decision?)
    }

    fn take_linked(&mut self, link: &str) -> Option<Call> {
        self.take(*self.links.get(link)?)
    }

    /// Removes the waiting calls of the subject that an entry stops. Their approvals become void without an entry.
    fn take_waiting(&mut self, entry: &EntryView<'_>, stop: &Control) -> Vec<Call> {
        let subject = match entry.kind {
            "assent.kill-switch.set" => (stop.engaged && stop.target == "agent").then_some(&stop.name),
            "assent.run.mode" => (stop.to == "quarantined" && !stop.shadow).then_some(&stop.subject),
            _ => Some(&stop.subject),
        };
        let Some(subject) = subject else { return Vec::new() };
        let linked = self.links.values().filter_map(|seq| self.open.get(seq));
        let own = linked.filter(|call| call.tenant == entry.tenant && call.decision.subject == *subject);
        let waiting: BTreeSet<u64> = own.filter(|call| call.outcome == Outcome::Waiting).map(|call| call.seq).collect();
        waiting.into_iter().filter_map(|seq| self.take(seq)).collect()
    }

    fn decided(&mut self, entry: &EntryView<'_>, decision: Decision) -> Call {
        let (effects, request) = (&decision.effects, self.request.take());
        let named = [&effects.approved_by, &effects.approval];
        let earlier = named.into_iter().chain([&effects.replaces]).flatten().find_map(|link| self.take_linked(link));
        let mut call = Call::new(entry, effects.replaces.as_ref());
        if let Some(Call { id, first_decision_id, requested_at, is_partial, approvals, .. }) = earlier {
            call = Call { id, first_decision_id, requested_at, is_partial, approvals, ..call };
        }
        let Call { approvals, is_partial, .. } = &mut call;
        for id in named.into_iter().flatten() {
            if !approvals.iter().any(|approval| approval.id == *id) {
                let requested = request.clone().filter(|request| request.id == *id);
                *is_partial |= requested.is_none();
                approvals.push(requested.unwrap_or_else(|| Approval { id: id.clone(), ..Approval::default() }));
            }
        }
        approvals.drain(..approvals.len().saturating_sub(APPROVALS_PER_CALL_MAX));
        let outcome = match decision.effective.as_str() {
            "allow" | "compute" => Outcome::NotStarted,
            "escalate" => Outcome::Waiting,
            _ => Outcome::Denied,
        };
        Call { decision, outcome, payloads: PayloadRef::of(entry), ..call }
    }

    fn voted(&mut self, entry: &EntryView<'_>, ballot: Ballot) -> Option<Call> {
        let Ballot { approval, status, .. } = &ballot;
        let mut call = self.take_linked(approval)?;
        let is_awaited = call.outcome == Outcome::Waiting && call.decision.effects.approval.as_ref() == Some(approval);
        let end = match status.as_str() {
            "denied" => Some(Outcome::Refused),
            // A late vote is the only record of this expiry.
            "expired" => Some(Outcome::Expired),
            _ => None,
        };
        if let Some(outcome) = end.filter(|_| is_awaited) {
            (call.outcome, call.ended, call.is_closed) = (outcome, Some(Position::of(entry)), true);
        }
        call.add_vote(entry, ballot);
        Some(call)
    }

    fn ended(&mut self, entry: &EntryView<'_>, event: &Execution) -> Option<Call> {
        let mut call = self.take_named(event)?;
        call.outcome = match event.status.as_str() {
            "success" => Outcome::Success,
            "failure" => Outcome::Failure,
            _ => Outcome::Unknown,
        };
        call.ended = Some(Position::of(entry));
        // A settlement follows the executor's report, and knows no duration.
        call.duration_ms = call.duration_ms.or(event.duration_ms);
        call.payloads.extend(PayloadRef::of(entry));
        Some(call)
    }
}

/// The ids by which votes and later decisions name a call. A call that has started has none: another use of its approval is another call.
fn links(call: &Call) -> impl Iterator<Item = &String> {
    let can_continue = !call.approvals.is_empty() && !call.outcome.has_started();
    let all = call.approvals.iter().map(|approval| &approval.id).chain([&call.first_decision_id]);
    all.filter(move |_| can_continue)
}

/// The time after which no entry changes a call; `None` while its outcome is outstanding.
fn deadline(call: &Call) -> Option<Time> {
    let effects = &call.decision.effects;
    let token = effects.token_expires.as_ref().and_then(|micros| micros.parse().ok().map(Time));
    let longest = Time(call.requested_at.0.saturating_add(APPROVAL_MICROS_MAX));
    let approval = call.approval().map(|approval| approval.expires.unwrap_or(longest));
    let expiry = match call.outcome {
        Outcome::Running | Outcome::Unknown => return None,
        Outcome::Waiting => approval?,
        Outcome::NotStarted if token.is_some() => token.max(approval)?,
        // Until its approval expires, the agent can repeat an approved call that did not start.
        Outcome::Denied | Outcome::Expired if effects.approved_by.is_some() => token.max(approval)?,
        _ => return Some(ELAPSED),
    };
    Some(Time(expiry.max(call.time).0.saturating_add(EXPIRY_GRACE_MICROS)))
}

/// A redemption or an outcome, unless the ledger rejected it.
fn accepted(entry: &EntryView<'_>) -> Result<Option<Execution>, MalformedEntry> {
    Ok(Some(parse::<Execution>(entry)?).filter(|event| event.verdict == "allow"))
}
