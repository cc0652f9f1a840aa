//! The call of one approval request, as the entries since that request describe it.

use assent_calls::{Body, CallRecord, CallTracker, PayloadRef, Vote, kind};
use assent_ledger::entry::EntryView;
use assent_sdk::{Client, ClientError, TenantReader, v1};
use serde::Serialize;

use super::request::GRANTED;
use crate::app::deadline;
use crate::index::{Outcome, code_name};
use crate::limits::APPROVAL_ENTRIES_MAX;

/// The policy's latest decision on the call after the votes.
#[derive(Serialize)]
pub struct Redecision {
    /// The enforced verdict.
    pub verdict: String,
    /// The rules or reason codes behind it.
    pub cause: String,
    /// The new request, if the call waits again.
    pub approval: Option<String>,
}

/// A request's entries, folded. It is empty if the request is not among its run's newest ones.
#[derive(Default)]
pub struct History {
    /// The call when the request was opened.
    pub opened: Option<CallRecord>,
    /// Whether the operator's baseline took part in that decision.
    pub has_baseline: bool,
    /// The call after the latest entry about it.
    pub call: Option<CallRecord>,
    /// The votes on this request, counted or not.
    pub votes: Vec<Vote>,
    pub result: Option<Redecision>,
    /// `policy`, `votes`, `run`, `stopped` or `erased`.
    pub void_reason: Option<String>,
}

impl History {
    /// Reads the request's run, and the run in which the call started if that is another one. A tenant can have too many entries to read all.
    /// `has_voted` says that `info` was read before a vote.
    pub async fn read(
        client: &Client,
        tenant: &str,
        info: &v1::ApprovalInfo,
        has_voted: bool,
    ) -> Result<History, ClientError> {
        let (mut history, id) = (History::default(), &info.approval_id);
        let entries = client.reader(tenant, deadline());
        let run = entries.in_run(&info.run_id);
        let Some(mut from_seq) = requested_at(&run, id).await? else { return Ok(history) };
        // Only votes have changed a request that is still open, and its run may have written many other entries since.
        if info.status == "pending" || !info.start_by.is_empty() {
            history.follow(run.starting_at(from_seq), id, |_| true).await?;
            let after = |history: &History| history.call.as_ref().map_or(from_seq, |call| call.last_seq + 1);
            history.follow(run.of_kind(kind::VOTE).starting_at(after(&history)), id, is_closed).await?;
            if info.start_by.is_empty() && !has_voted {
                return Ok(history);
            }
            from_seq = after(&history);
        }
        history.follow(run.starting_at(from_seq), id, is_closed).await?;
        let is_spent = info.status == GRANTED && info.start_by.is_empty();
        let Some(call) = history.call.as_ref().filter(|call| is_spent && !call.has_started()) else {
            return Ok(history);
        };
        let decisions = entries.of_kind(kind::DECISION).with(|filter| filter.tool.clone_from(&info.tool));
        let decisions = decisions.starting_at(call.seq + 1).during(None, call.start_by);
        let (mut decisions, mut last_use) = (decisions.entries().await?, None);
        while let Some(record) = decisions.next().await? {
            if let Some((entry, Body::Decision(decision, _))) = parse(&record)
                && decision.effects.approved_by.as_ref() == Some(id)
            {
                last_use = entry.run_id.as_deref().map(|run| entries.in_run(run).starting_at(record.seq));
            }
        }
        if let Some(run) = last_use {
            history.follow(run, id, is_closed).await?;
        }
        Ok(history)
    }

    /// Continues the call of approval `id` with a listing, until `is_last` holds for it.
    async fn follow(
        &mut self,
        reader: TenantReader,
        id: &str,
        is_last: fn(&CallRecord) -> bool,
    ) -> Result<(), ClientError> {
        let mut tracker = CallTracker::resume(reader.filter.from_seq, self.call.clone());
        let mut entries = reader.entries().await?;
        while let Some(record) = entries.next().await? {
            let Ok(entry) = EntryView::parse(&record.leaf) else { continue };
            let mut calls = tracker.apply(&entry).unwrap_or_default().into_iter();
            let Some(call) = calls.find(|call| call.approvals.iter().any(|known| known.id == id)) else { continue };
            let is_last = is_last(&call);
            // A call that is closed only by the time of this entry may have continued in another run.
            if call.last_seq == record.seq {
                self.update(call, &entry, id);
            }
            if is_last {
                break;
            }
        }
        Ok(())
    }

    fn update(&mut self, call: CallRecord, entry: &EntryView<'_>, id: &str) {
        let was_latest = self.call.as_ref().and_then(|call| call.approval()).is_some_and(|latest| latest.id == id);
        let successor = &call.decision.effects.approval;
        match Body::of(entry) {
            Ok(Body::ApprovalVoid(void)) if void.approval == id => self.void_reason = Some(void.reason),
            Ok(Body::Decision(..)) if was_latest && successor.as_deref() != Some(id) => {
                let (verdict, cause) = (call.decision.effective.clone(), call.cause(|code| code_name(code).to_owned()));
                self.result = Some(Redecision { verdict, cause, approval: successor.clone() });
            }
            _ => {}
        }
        if let Some(approval) = call.approvals.iter().find(|known| known.id == id) {
            self.votes.clone_from(&approval.votes);
        }
        if self.opened.is_none() {
            self.has_baseline =
                entry.body_value().is_ok_and(|body| body.get("effects").is_some_and(|it| it.get("baseline").is_some()));
            self.opened = Some(call.clone());
        }
        self.call = Some(call);
    }

    /// The call's state. `None` if the ledger has ended the request through an entry outside the run, such as a kill switch.
    pub fn outcome(&self, info: &v1::ApprovalInfo) -> Option<Outcome> {
        let call = self.call.clone()?.at(assent_time::now());
        (info.status != "void" || !call.state.is_idle()).then(|| Outcome::of(&call))
    }
}

fn is_closed(call: &CallRecord) -> bool {
    call.is_closed
}

/// A vote's payload.
pub fn payload<'a>(vote: &'a Vote, role: &str) -> Option<&'a PayloadRef> {
    vote.payloads.iter().find(|payload| payload.role == role)
}

fn parse(record: &v1::EntryRecord) -> Option<(EntryView<'_>, Body)> {
    let entry = EntryView::parse(&record.leaf).ok()?;
    let body = Body::of(&entry).ok()?;
    Some((entry, body))
}

async fn requested_at(run: &TenantReader, id: &str) -> Result<Option<u64>, ClientError> {
    let mut entries = run.of_kind(kind::APPROVAL_REQUESTED).limit(APPROVAL_ENTRIES_MAX).newest_first(0).await?;
    while let Some(record) = entries.next().await? {
        if matches!(parse(&record), Some((_, Body::ApprovalRequested(body))) if body.approval == id) {
            return Ok(Some(record.seq));
        }
    }
    Ok(None)
}
