//! The durable queue of notifications, with the ledger position up to which they were queued. It is independent of the disposable index.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use assent_calls::{CallRecord, CallState, CallTracker};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::v1::EntryRecord;
use rusqlite::{Connection, OptionalExtension};
use serde::{Deserialize, Serialize};

use super::claims::Claims;
use super::config::Endpoint;
use super::limits::{DROPPED_INTERVAL_MICROS, MESSAGE_BACKOFF_SECONDS_MAX, RETRY_MICROS};
use super::waiting::{self, Waiting};
use crate::feed::database::{self, Result, blocking, meta, set_meta, signed, unsigned};
use crate::feed::notice::{Notice, NoticeReader, NoticeType};
use crate::feed::{Mark, SECOND};

const VERSION: u32 = 1;
const SCHEMA: &str = "
    CREATE TABLE messages (
        endpoint TEXT NOT NULL, id TEXT NOT NULL, tenant TEXT NOT NULL, priority INTEGER NOT NULL, approval TEXT, agent TEXT,
        expires INTEGER NOT NULL, attempts INTEGER NOT NULL, due INTEGER NOT NULL, notice TEXT NOT NULL, UNIQUE (endpoint, id));
    CREATE INDEX messages_in_order ON messages (endpoint, priority, tenant);
    CREATE INDEX messages_by_expiry ON messages (endpoint, expires);
    CREATE INDEX messages_by_approval ON messages (tenant, approval);
    CREATE INDEX messages_by_agent ON messages (tenant, agent);
    CREATE TABLE totals (
        endpoint TEXT NOT NULL, tenant TEXT NOT NULL, delivered INTEGER NOT NULL DEFAULT 0, dropped INTEGER NOT NULL DEFAULT 0,
        last_success INTEGER, warned INTEGER NOT NULL DEFAULT 0, PRIMARY KEY (endpoint, tenant)) WITHOUT ROWID;";
const POSITION: &str = "position";
const ENDPOINTS: &str = "endpoints";

/// The place in the ledger where queueing continues.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) mark: Option<Mark>,
    /// Earlier entries are history, and are not announced.
    pub(super) since: Time,
    /// Whether the waiting requests are stored. An earlier release does not store them, and drops this field when it advances.
    #[serde(default)]
    pub(super) has_waiting: bool,
}

/// The state of an endpoint.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Health {
    /// Failed attempts since the last success.
    pub(super) failures: u32,
    pub(super) paused_until: Time,
    pub(super) last_failure: Option<(Time, String)>,
}

/// The messages of an endpoint, counted.
#[derive(Debug, Serialize)]
pub(crate) struct Totals {
    pub(crate) pending: u64,
    pub(crate) delivered: u64,
    pub(crate) dropped: u64,
    last_success: Option<String>,
}

/// A shared handle to the queue.
#[derive(Clone)]
pub(super) struct Outbox(Arc<Mutex<Connection>>, Claims);

impl Outbox {
    /// Opens the queue, and discards the messages that are not to be sent any more.
    pub(super) fn open(path: &Path, endpoints: &[&Endpoint], claims: Claims, now: Time) -> Result<Outbox> {
        let mut connection = database::open(path, SCHEMA, VERSION)?;
        let transaction = connection.transaction()?;
        transaction.execute_batch(waiting::SCHEMA)?;
        if meta::<Position>(&transaction, POSITION)?.is_none() {
            set_meta(&transaction, POSITION, &Position { mark: None, since: now, has_waiting: true })?;
        }
        Queue(&transaction, &claims).purge(endpoints, now)?;
        // An endpoint starts when it is first configured, even if the console then catches up on older entries.
        let known: Vec<(String, Time)> = meta(&transaction, ENDPOINTS)?.unwrap_or_default();
        let added = |name: &str| known.iter().find(|(known, _)| known == name).map_or(now, |(_, time)| *time);
        let current: Vec<_> = endpoints.iter().map(|endpoint| (&endpoint.name, added(&endpoint.name))).collect();
        set_meta(&transaction, ENDPOINTS, &current)?;
        transaction.commit()?;
        Ok(Outbox(Arc::new(Mutex::new(connection)), claims))
    }

    /// Runs `work` in one transaction, off the async threads.
    pub(super) async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Queue<'_>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let Outbox(shared, claims) = self.clone();
        blocking(move || {
            let mut connection = shared.lock().unwrap_or_else(PoisonError::into_inner);
            let transaction = connection.transaction()?;
            let result = work(&Queue(&transaction, &claims))?;
            transaction.commit()?;
            Ok(result)
        })
        .await
    }
}

/// The queue during a transaction.
pub(super) struct Queue<'a>(&'a Connection, &'a Claims);

impl Queue<'_> {
    /// The place where queueing continues.
    pub(super) fn position(&self) -> Result<Position> {
        meta(self.0, POSITION)?.ok_or(database::DatabaseError::Unusable("the position is missing"))
    }

    /// Continues by time, because positions mean nothing in a different history.
    pub(super) fn forget_mark(&self) -> Result<()> {
        let position = self.position()?;
        let since = position.mark.map_or(position.since, |mark| Time(mark.time.0 + 1));
        // The calls are known by their positions too.
        set_meta(self.0, POSITION, &Position { mark: None, since, has_waiting: false })
    }

    /// The calls of the waiting requests.
    pub(super) fn waiting_calls(&self) -> Result<Vec<CallRecord>> {
        Waiting(self.0).calls()
    }

    /// Stores the requests that waited at the position, and discards the messages about others.
    pub(super) fn recover(&self, requests: &[(Notice, CallRecord)]) -> Result<()> {
        Waiting(self.0).replace(requests)?;
        let ended = "DELETE FROM messages WHERE approval IS NOT NULL AND (tenant, approval) NOT IN (SELECT tenant, approval FROM waiting)";
        self.0.execute(ended, [])?;
        set_meta(self.0, POSITION, &Position { has_waiting: true, ..self.position()? })
    }

    /// Discards the messages that the configuration no longer permits, and those that another replica has delivered.
    fn purge(&self, endpoints: &[&Endpoint], now: Time) -> Result<()> {
        let mut select = self.0.prepare("SELECT endpoint, notice FROM messages")?;
        let messages: Vec<(String, String)> =
            select.query_map([], |row| row.try_into())?.collect::<rusqlite::Result<_>>()?;
        for (name, text) in messages {
            let notice: Notice = serde_json::from_str(&text)?;
            let permits = |endpoint: &&Endpoint| match notice.kind {
                NoticeType::Dropped => endpoint.serves(&notice.tenant),
                _ => endpoint.wants(&notice),
            };
            if !endpoints.iter().any(|endpoint| endpoint.name == name && permits(endpoint)) {
                self.0.execute("DELETE FROM messages WHERE endpoint = ? AND id = ?", (&name, &notice.id))?;
            } else if self.1.is_delivered(&name, &notice.id) {
                self.delivered(&name, &notice, now)?;
            }
        }
        Ok(())
    }

    /// Queues and cancels the messages for a batch of entries, and advances the position.
    pub(super) fn apply(
        &self,
        records: &[EntryRecord],
        (reader, tracker): &mut (NoticeReader, CallTracker),
        endpoints: &[&Endpoint],
    ) -> Result<()> {
        let mut position = self.position()?;
        for record in records {
            let Ok(entry) = EntryView::parse(&record.leaf) else { continue };
            let notice = reader.read(&entry, &record.leaf_hash);
            notice.iter().try_for_each(|notice| self.announce(notice, endpoints))?;
            for call in tracker.apply(&entry).unwrap_or_default() {
                let Some(approval) = call.approval() else { continue };
                if let Some(request) = notice.as_ref().filter(|notice| notice.approval.as_ref() == Some(&approval.id)) {
                    Waiting(self.0).add(request, &call)?;
                }
                self.follow_up(&call, &entry, endpoints)?;
            }
            // After a crash, a half-read notice must be read again from its first entry.
            if !reader.is_inside_notice() {
                position.mark = Some(Mark::of(record, &entry));
            }
        }
        set_meta(self.0, POSITION, &position)
    }

    /// Queues and cancels the messages about a call that an entry has changed.
    fn follow_up(&self, call: &CallRecord, entry: &EntryView<'_>, endpoints: &[&Endpoint]) -> Result<()> {
        let (waiting, is_waiting) = (Waiting(self.0), call.state == CallState::Waiting && !call.is_closed);
        let mut notices = Vec::from_iter(if is_waiting { waiting.update(call, entry)? } else { None });
        // Only the latest approval of a waiting call needs votes.
        for ended in call.approvals.iter().rev().skip(usize::from(is_waiting)) {
            self.0.execute("DELETE FROM messages WHERE tenant = ? AND approval = ?", (&call.tenant, &ended.id))?;
            notices.extend(waiting.end(call, &ended.id, entry)?);
        }
        notices.iter().try_for_each(|notice| self.announce(notice, endpoints))
    }

    /// Queues the reminders that are due.
    pub(super) fn remind(&self, endpoints: &[&Endpoint], now: Time) -> Result<()> {
        Waiting(self.0).reminders(now)?.iter().try_for_each(|notice| self.announce(notice, endpoints))
    }

    /// Queues a notice for every endpoint that wants it.
    fn announce(&self, notice: &Notice, endpoints: &[&Endpoint]) -> Result<()> {
        let added: Vec<(String, Time)> = meta(self.0, ENDPOINTS)?.unwrap_or_default();
        let mut receivers = endpoints
            .iter()
            .zip(added)
            .filter(|(endpoint, (_, added))| endpoint.wants(notice) && notice.time >= *added);
        receivers.try_for_each(|(endpoint, _)| self.enqueue(endpoint, notice))
    }

    /// Queues a message, or drops it if the queue for its tenant and type is full.
    fn enqueue(&self, endpoint: &Endpoint, notice: &Notice) -> Result<()> {
        let (name, tenant) = (&endpoint.name, &notice.tenant);
        // A replica that catches up must not fill its queue with messages that another has delivered.
        if self.1.is_delivered(name, &notice.id) {
            return self.delivered(name, notice, notice.time);
        }
        let count = "SELECT count(*) FROM messages WHERE endpoint = ? AND priority = ? AND tenant = ?";
        if self.0.query_row(count, (name, notice.kind as u8, tenant), |row| row.get::<_, u32>(0))? < endpoint.queue {
            return self.insert(name, notice);
        }
        self.count_dropped(name, tenant)?;
        let warn = "UPDATE totals SET warned = ?3 WHERE endpoint = ?1 AND tenant = ?2 AND warned + ?4 <= ?3";
        if self.0.execute(warn, (name, tenant, signed(notice.time.0), signed(DROPPED_INTERVAL_MICROS)))? == 0 {
            return Ok(());
        }
        tracing::warn!(endpoint = %name, %tenant, "the notification queue is full; dropping messages");
        let (kind, id) = (NoticeType::Dropped, format!("{}_dropped", notice.id));
        let replace = "DELETE FROM messages WHERE endpoint = ? AND priority = ? AND tenant = ?";
        self.0.execute(replace, (name, kind as u8, tenant))?;
        self.insert(name, &Notice { id, kind, tenant: tenant.clone(), time: notice.time, ..Notice::default() })
    }

    fn insert(&self, endpoint: &str, notice: &Notice) -> Result<()> {
        let expires = notice.expires.map_or(notice.time.0.saturating_add(RETRY_MICROS), |time| time.0);
        // The end of a request cancels the messages that name it in this column.
        let approval = notice.approval.as_ref().filter(|_| notice.kind != NoticeType::ApprovalEnded);
        // Only earlier releases read this column, and they can open the same file.
        let agent = notice.agent.as_ref().filter(|_| approval.is_some());
        let (kind, text) = (notice.kind as u8, serde_json::to_string(notice)?);
        self.0.execute(
            "INSERT OR IGNORE INTO messages VALUES (?, ?, ?, ?, ?, ?, ?, 0, 0, ?)",
            (endpoint, &notice.id, &notice.tenant, kind, approval, agent, signed(expires), text),
        )?;
        Ok(())
    }

    fn count_dropped(&self, endpoint: &str, tenant: &str) -> Result<()> {
        let sql = "INSERT INTO totals (endpoint, tenant, dropped) VALUES (?, ?, 1) ON CONFLICT DO UPDATE SET dropped = dropped + 1";
        self.0.execute(sql, (endpoint, tenant))?;
        Ok(())
    }

    /// Drops the messages that expired before they could be delivered.
    pub(super) fn expire(&self, endpoint: &str, now: Time) -> Result<()> {
        let mut delete = self.0.prepare("DELETE FROM messages WHERE endpoint = ? AND expires <= ? RETURNING tenant")?;
        let tenants: Vec<String> =
            delete.query_map((endpoint, signed(now.0)), |row| row.get(0))?.collect::<rusqlite::Result<_>>()?;
        tenants.iter().try_for_each(|tenant| self.count_dropped(endpoint, tenant))
    }

    /// The next due message: the most urgent type first, and tenants in rotation after `last_tenant`. Approval requests
    /// are held back unless `is_live`, because an entry that has not been read yet may have decided them.
    pub(super) fn next(&self, endpoint: &str, last_tenant: &str, is_live: bool, now: Time) -> Result<Option<Notice>> {
        let sql = "SELECT notice FROM messages WHERE endpoint = ? AND due <= ? AND (? OR approval IS NULL)
                   ORDER BY priority, tenant <= ?, tenant, rowid LIMIT 1";
        let parameters = (endpoint, signed(now.0), is_live, last_tenant);
        let text: Option<String> = self.0.query_row(sql, parameters, |row| row.get(0)).optional()?;
        Ok(text.as_deref().map(serde_json::from_str).transpose()?)
    }

    /// Records a successful attempt.
    pub(super) fn delivered(&self, endpoint: &str, notice: &Notice, now: Time) -> Result<()> {
        self.0.execute("DELETE FROM messages WHERE endpoint = ? AND id = ?", (endpoint, &notice.id))?;
        self.0.execute(
            "INSERT INTO totals (endpoint, tenant, delivered, last_success) VALUES (?1, ?2, 1, ?3)
             ON CONFLICT DO UPDATE SET delivered = delivered + 1, last_success = max(coalesce(last_success, 0), ?3)",
            (endpoint, &notice.tenant, signed(now.0)),
        )?;
        self.resume(endpoint)
    }

    /// Ends an endpoint's pause, after it has accepted a message.
    fn resume(&self, endpoint: &str) -> Result<()> {
        let health = Health { failures: 0, paused_until: Time(0), ..self.health(endpoint)? };
        set_meta(self.0, &health_key(endpoint), &health)
    }

    /// Makes all of an endpoint's messages due.
    pub(super) fn retry_now(&self, endpoint: &str) -> Result<()> {
        self.0.execute("UPDATE messages SET due = 0 WHERE endpoint = ?", [endpoint])?;
        self.resume(endpoint)
    }

    /// Delays a message that failed by longer than its endpoint pauses, so that one rejected message does not block the others.
    pub(super) fn postpone(&self, endpoint: &str, notice: &Notice, now: Time) -> Result<()> {
        self.0.execute(
            "UPDATE messages SET attempts = attempts + 1, due = ? + ? * min(2 << min(attempts, 16), ?) WHERE endpoint = ? AND id = ?",
            (signed(now.0), signed(SECOND), signed(MESSAGE_BACKOFF_SECONDS_MAX), endpoint, &notice.id),
        )?;
        Ok(())
    }

    /// Pauses an endpoint after a failure, so that a long queue does not hammer it.
    pub(super) fn pause(&self, endpoint: &str, error: String, pause: Duration, now: Time) -> Result<()> {
        let health = Health {
            failures: self.health(endpoint)?.failures.saturating_add(1),
            paused_until: Time(now.0 + pause.as_secs() * SECOND),
            last_failure: Some((now, error)),
        };
        set_meta(self.0, &health_key(endpoint), &health)
    }

    /// The state of an endpoint.
    pub(super) fn health(&self, endpoint: &str) -> Result<Health> {
        Ok(meta(self.0, &health_key(endpoint))?.unwrap_or_default())
    }

    /// Counts an endpoint's messages for one tenant, or for all.
    pub(super) fn totals(&self, endpoint: &str, tenant: Option<&str>) -> Result<Totals> {
        let sql = "SELECT (SELECT count(*) FROM messages WHERE endpoint = ?1 AND coalesce(tenant = ?2, 1)),
                   coalesce(sum(delivered), 0), coalesce(sum(dropped), 0), max(last_success)
                   FROM totals WHERE endpoint = ?1 AND coalesce(tenant = ?2, 1)";
        Ok(self.0.query_row(sql, (endpoint, tenant), |row| {
            let last_success = row.get::<_, Option<i64>>(3)?.map(|time| Time(time.unsigned_abs()).to_string());
            Ok(Totals {
                pending: unsigned(row, 0)?,
                delivered: unsigned(row, 1)?,
                dropped: unsigned(row, 2)?,
                last_success,
            })
        })?)
    }
}

fn health_key(endpoint: &str) -> String {
    format!("health/{endpoint}")
}
