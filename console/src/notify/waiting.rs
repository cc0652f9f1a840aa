//! The requests that still wait, from which the later notices about them are made. Each is stored with its call, so that a restart need not
//! read the ledger again.

use std::collections::BTreeSet;

use assent_calls::{CallRecord, CallState, Expiry};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use rusqlite::{Connection, OptionalExtension, Params};
use serde::de::DeserializeOwned;

use super::limits::REMINDER_DIVISOR;
use crate::feed::database::{Result, signed};
use crate::feed::notice::{Notice, NoticeType};

/// Not part of the versioned schema, so that earlier releases can open the same file.
pub(super) const SCHEMA: &str = "
    CREATE TABLE IF NOT EXISTS waiting (
        tenant TEXT NOT NULL, approval TEXT NOT NULL, remind INTEGER, notice TEXT NOT NULL, call TEXT NOT NULL, UNIQUE (tenant, approval));
    CREATE INDEX IF NOT EXISTS waiting_by_reminder ON waiting (remind);";

/// The waiting requests during a transaction.
pub(super) struct Waiting<'a>(pub(super) &'a Connection);

impl Waiting<'_> {
    fn all<T: DeserializeOwned>(&self, sql: &str, parameters: impl Params) -> Result<Vec<T>> {
        let mut statement = self.0.prepare(sql)?;
        let texts = statement.query_map(parameters, |row| row.get::<_, String>(0))?;
        texts.map(|text| Ok(serde_json::from_str(&text?)?)).collect()
    }

    /// The calls of the waiting requests.
    pub(super) fn calls(&self) -> Result<Vec<CallRecord>> {
        self.all("SELECT call FROM waiting", [])
    }

    /// Replaces all requests. One that remains is not reminded of again.
    pub(super) fn replace(&self, requests: &[(Notice, CallRecord)]) -> Result<()> {
        let reminded: BTreeSet<String> = self
            .all::<Notice>("DELETE FROM waiting WHERE remind IS NULL RETURNING notice", [])?
            .into_iter()
            .map(|it| it.id)
            .collect();
        self.0.execute("DELETE FROM waiting", [])?;
        for (request, call) in requests {
            self.add(request, call)?;
            if reminded.contains(&request.id) {
                let sql = "UPDATE waiting SET remind = NULL WHERE tenant = ? AND approval = ?";
                self.0.execute(sql, (&request.tenant, &request.approval))?;
            }
        }
        Ok(())
    }

    /// Remembers a new request.
    pub(super) fn add(&self, request: &Notice, call: &CallRecord) -> Result<()> {
        let remind =
            request.expires.map(|Time(end)| signed(end - end.saturating_sub(request.time.0) / REMINDER_DIVISOR));
        let (notice, call) = (serde_json::to_string(request)?, serde_json::to_string(call)?);
        let sql = "INSERT OR IGNORE INTO waiting VALUES (?, ?, ?, ?, ?)";
        self.0.execute(sql, (&request.tenant, &request.approval, remind, notice, call))?;
        Ok(())
    }

    /// Notes an entry after which a call still waits. Returns a notice if it is a vote in favour.
    pub(super) fn update(&self, call: &CallRecord, entry: &EntryView<'_>) -> Result<Option<Notice>> {
        let Some(approval) = call.approval() else { return Ok(None) };
        let sql = "UPDATE waiting SET call = ? WHERE tenant = ? AND approval = ? RETURNING notice";
        let request = self.all::<Notice>(sql, (serde_json::to_string(call)?, &call.tenant, &approval.id))?.pop();
        let is_agreement = approval.votes.last().is_some_and(|vote| vote.seq == entry.seq.0 && vote.agrees());
        Ok(request.filter(|_| is_agreement).map(|request| Notice {
            id: format!("{}_vote_{}", request.id, entry.seq.0),
            votes: Some(approval.agreed),
            ..caused_by(entry, call, NoticeType::VoteNeeded, request)
        }))
    }

    /// Forgets a request that needs no more votes, and returns the notice about its end.
    pub(super) fn end(&self, call: &CallRecord, approval: &str, entry: &EntryView<'_>) -> Result<Option<Notice>> {
        let sql = "DELETE FROM waiting WHERE tenant = ? AND approval = ? RETURNING notice";
        let text: Option<String> = self.0.query_row(sql, (&call.tenant, approval), |row| row.get(0)).optional()?;
        // The tracker has lost sight of an evicted call, which may still wait.
        let Some(text) = text.filter(|_| !call.is_evicted) else { return Ok(None) };
        let request: Notice = serde_json::from_str(&text)?;
        let outcome = match call.state {
            _ if call.granted_approval().is_some_and(|granted| granted.id == approval) => "approved",
            CallState::Refused => "denied",
            _ if call.expiry == Some(Expiry::Unanswered) => "expired",
            _ => "void",
        };
        let (id, outcome) = (format!("{}_ended", request.id), Some(outcome.to_owned()));
        Ok(Some(Notice { id, outcome, expires: None, ..caused_by(entry, call, NoticeType::ApprovalEnded, request) }))
    }

    /// The reminders that are due. Each is returned once.
    pub(super) fn reminders(&self, now: Time) -> Result<Vec<Notice>> {
        let due: Vec<Notice> =
            self.all("UPDATE waiting SET remind = NULL WHERE remind <= ? RETURNING notice", [signed(now.0)])?;
        let reminder = |request: Notice| Notice {
            id: format!("{}_expiring", request.id),
            kind: NoticeType::ApprovalExpiring,
            time: now,
            ..request
        };
        Ok(due.into_iter().filter(|request| request.expires > Some(now)).map(reminder).collect())
    }
}

fn caused_by(entry: &EntryView<'_>, call: &CallRecord, kind: NoticeType, request: Notice) -> Notice {
    let vote = call.votes().find(|vote| vote.seq == entry.seq.0 && vote.counted && call.is_automated(vote));
    let automated_vote = vote.map(|vote| vote.approver.clone());
    Notice { kind, seq: Some(entry.seq.0), time: entry.time, automated_vote, ..request }
}
