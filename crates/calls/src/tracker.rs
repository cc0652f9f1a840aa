//! Folds entries, oldest first, into calls.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;

use crate::body::{ApprovalRequest, Body, Continuation, Control, Execution};
use crate::decision::Decision;
use crate::frozen::MalformedEntry;
use crate::kind;
use crate::limits::{EXPIRY_GRACE_MICROS, OPEN_CALLS_MAX};
use crate::record::CallRecord;
use crate::reference::{PayloadRef, Position};
use crate::state::{CallState, Expiry};

/// A way to find an open call.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    /// The time after which no entry changes it. These keys sort first.
    Closes(Time),
    /// The position of its latest decision.
    Decision(u64),
    /// The position of a payload that its approval is about.
    Basis(u64),
    /// Its id, or that of an approval.
    Id(String),
    Run(String),
}

/// The calls that later entries can still change, in a ledger of any kernel version. Memory depends on their number, which is limited, and not
/// on the number of entries.
///
/// Give it every entry of a ledger or of a tenant. To count each call once, take the calls that [`apply`](Self::apply) returns as
/// [closed](crate::Call::is_closed), and finally [`into_open`](Self::into_open).
#[derive(Debug, Clone, Default)]
pub struct CallTracker {
    /// The position of the next entry to read.
    pub next: u64,
    /// Set it once the listing has skipped expired entries. An allowed call of which no later entry remains is then `unknown`, not `expired`.
    pub has_gaps: bool,
    /// By the position of the first decision.
    open: BTreeMap<u64, CallRecord>,
    index: BTreeSet<(Key, u64)>,
    /// An approval request whose decision follows.
    request: Option<(Position, ApprovalRequest)>,
}

impl CallTracker {
    /// A tracker for the entries from `next` on.
    pub fn at(next: u64) -> CallTracker {
        CallTracker { next, ..CallTracker::default() }
    }

    /// A tracker that continues from another one's [`resume_at`](Self::resume_at) and [`open`](Self::open).
    pub fn resume(next: u64, open: impl IntoIterator<Item = CallRecord>) -> CallTracker {
        let mut tracker = CallTracker::at(next);
        open.into_iter().for_each(|call| tracker.insert(call));
        tracker
    }

    /// The position from which a resumed tracker must read: `next`, or that of an approval request whose decision is unread.
    pub fn resume_at(&self) -> u64 {
        self.request.as_ref().map_or(self.next, |(position, _)| position.seq)
    }

    /// The calls that are not closed, by the position of their first decision.
    pub fn open(&self) -> impl Iterator<Item = &CallRecord> {
        self.open.values()
    }

    /// Like [`open`](Self::open), at the end of the entries.
    pub fn into_open(self) -> impl Iterator<Item = CallRecord> {
        self.open.into_values()
    }

    /// Applies an entry and returns the calls that it changes, and those that its time closes.
    pub fn apply(&mut self, entry: &EntryView<'_>) -> Result<Vec<CallRecord>, MalformedEntry> {
        let mut changed = self.continued(entry, Body::of(entry)?);
        self.next = entry.seq.0.saturating_add(1);
        for record in &mut changed {
            record.call.last_seq = entry.seq.0;
            record.call.is_closed |= !is_outstanding(record) && closes(record).is_none();
            if !record.is_closed {
                self.insert(record.clone());
            }
        }
        while let Some(&(Key::Closes(time), id)) = self.index.first()
            && time < entry.time
            && let Some(mut record) = self.take(id)
        {
            if self.has_gaps && record.state == CallState::Allowed {
                record.start_by = None;
                record.enter(CallState::Unknown, None);
                self.insert(record.clone());
            } else {
                record = record.at(entry.time);
                record.call.is_closed = true;
            }
            changed.push(record);
        }
        if self.open.len() > OPEN_CALLS_MAX
            && let Some(mut oldest) = self.open.keys().next().copied().and_then(|id| self.take(id))
        {
            (oldest.call.is_closed, oldest.call.is_evicted) = (true, true);
            changed.push(oldest);
        }
        Ok(changed)
    }

    /// Removes the calls that an entry is about, and returns their new state.
    fn continued(&mut self, entry: &EntryView<'_>, body: Body) -> Vec<CallRecord> {
        let accepted = |execution: &Execution| execution.decision.filter(|_| execution.verdict == "allow");
        let changed = match body {
            Body::Decision(decision, more) => Some(self.decided(entry, *decision, more)),
            Body::ApprovalRequested(request) => {
                self.request = Some((Position::of(entry), request));
                None
            }
            Body::Vote(ballot) => self.change(Key::Id(ballot.approval.clone()), |call| call.voted(entry, ballot)),
            Body::VoteSigned(named) => self.change(Key::Id(named.approval), |call| call.call.add_signature(entry)),
            Body::Answered(named) => {
                self.change(Key::Id(named.approval), |call| call.add_message(PayloadRef::of(entry).pop()))
            }
            // For these reasons the call is decided again, and that decision follows.
            Body::ApprovalVoid(named) if matches!(named.reason.as_str(), "policy" | "votes") => {
                self.change(Key::Id(named.approval.clone()), |call| {
                    call.start_by = None;
                    if named.reason == "votes" && call.awaits(&named.approval) {
                        call.void_votes(|_| true);
                        call.marks.void_grant = Some(named.approval);
                    }
                })
            }
            Body::ApprovalVoid(named) => self.approval_ended(entry, &named.approval, Expiry::Void),
            Body::ApprovalExpired(named) => self.approval_ended(entry, &named.approval, Expiry::Unanswered),
            Body::Redemption(named) => {
                accepted(&named).and_then(|seq| self.change(Key::Decision(seq), |call| call.redeemed(entry)))
            }
            Body::Outcome(named) => {
                accepted(&named).and_then(|seq| self.change(Key::Decision(seq), |call| call.reported(entry, &named)))
            }
            Body::TokensExpired(tokens) => {
                let keys = tokens.iter().filter_map(|token| token.decision.map(Key::Decision));
                return keys.filter_map(|key| self.change(key, |call| call.token_expired(entry))).collect();
            }
            Body::Control(control) => return self.voided(entry, &control),
            Body::Other => None,
        };
        changed.into_iter().collect()
    }

    fn decided(&mut self, entry: &EntryView<'_>, decision: Decision, more: Continuation) -> CallRecord {
        let effects = &decision.effects;
        let ids = [&effects.approved_by, &effects.approval, &effects.replaces].into_iter().flatten();
        let is_paused = |seq: &u64| {
            self.find(Key::Decision(*seq)).filter_map(|id| self.open.get(&id)).any(|call| !is_outstanding(call))
        };
        let resumed = more.resumes.filter(is_paused).map(Key::Decision);
        let earlier = resumed.into_iter().chain(ids.cloned().map(Key::Id)).find_map(|key| self.change(key, |_| ()));
        let mut call =
            earlier.unwrap_or_else(|| CallRecord::new(entry, more.call.as_ref().or(effects.replaces.as_ref())));
        call.decided(entry, (decision, more), self.request.take().as_ref());
        call
    }

    fn approval_ended(&mut self, entry: &EntryView<'_>, approval: &str, expiry: Expiry) -> Option<CallRecord> {
        self.change(Key::Id(approval.to_owned()), |call| {
            if call.awaits(approval) {
                call.end(entry, CallState::Expired, call.expiry.or(Some(expiry)));
            }
        })
    }

    fn voided(&mut self, entry: &EntryView<'_>, control: &Control) -> Vec<CallRecord> {
        // The frequent entries must not cost a pass over all open calls.
        let ids: BTreeSet<u64> = match (entry.kind, control.entry) {
            (kind::RUN_CLOSED, _) => {
                self.find(Key::Run(entry.run_id.as_deref().unwrap_or_default().to_owned())).collect()
            }
            (_, Some(seq)) => self.find(Key::Basis(seq)).chain(self.find(Key::Decision(seq))).collect(),
            _ => self.open.keys().copied().collect(),
        };
        let changed: Vec<_> = ids.iter().filter_map(|id| self.open.get(id)?.after(entry, control)).collect();
        for call in &changed {
            self.take(call.id);
        }
        changed
    }

    fn find(&self, key: Key) -> impl Iterator<Item = u64> {
        self.index.range((key.clone(), 0)..=(key, u64::MAX)).map(|(_, id)| *id)
    }

    /// Removes the call with a key, and changes it.
    fn change(&mut self, key: Key, change: impl FnOnce(&mut CallRecord)) -> Option<CallRecord> {
        let id = self.find(key).next()?;
        let mut call = self.take(id)?;
        change(&mut call);
        Some(call)
    }

    fn insert(&mut self, call: CallRecord) {
        self.index.extend(keys(&call).map(|key| (key, call.id)));
        self.open.insert(call.id, call);
    }

    fn take(&mut self, id: u64) -> Option<CallRecord> {
        let call = self.open.remove(&id)?;
        for key in keys(&call) {
            self.index.remove(&(key, id));
        }
        Some(call)
    }
}

/// A call that has started is not found by its approval: another use of that is another call.
fn keys(call: &CallRecord) -> impl Iterator<Item = Key> {
    let ids = call.approvals.iter().map(|approval| &approval.id).chain([&call.first_decision_id]);
    let approval = ids.map(|id| Key::Id(id.clone())).chain(call.basis.iter().map(|payload| Key::Basis(payload.seq)));
    let approval = (!call.approvals.is_empty() && !call.has_started()).then_some(approval).into_iter().flatten();
    let run = (!is_outstanding(call)).then(|| Key::Run(call.run_id.clone()));
    [Key::Decision(call.seq)].into_iter().chain(closes(call).map(Key::Closes)).chain(run).chain(approval)
}

fn is_outstanding(call: &CallRecord) -> bool {
    matches!(call.state, CallState::Running | CallState::Unknown)
}

fn closes(call: &CallRecord) -> Option<Time> {
    let last = call.until.max(call.start_by)?.max(call.time);
    Some(Time(last.0.saturating_add(EXPIRY_GRACE_MICROS)))
}
