//! Folds batches of entries into the index. Each batch commits with its position, so a crash never counts an entry twice.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use assent_bundles::history;
use assent_calls::{CallRecord, CallTracker, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::v1::EntryRecord;
use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::call::CallRow;
use super::changes::Changes;
use super::items;
use super::limits::{DAY, NOTICE_AGE_MICROS, PRUNE_ROWS};
use super::pending::{Pending, PendingCall};
use super::run::RunRow;
use super::store::Store;
use crate::feed::body::Body;
use crate::feed::database::{DatabaseError, Result, meta, set_meta, signed};
use crate::feed::notice::NoticeReader;
use crate::feed::{Mark, now};

/// The name of the last indexed entry in `meta`.
pub(super) const MARK: &str = "mark";
/// The name of the position in `meta` from which no entry was skipped.
pub(super) const GAPLESS_FROM: &str = "gapless_from";
pub(super) const COVERAGE: &str = "coverage";
const REQUEST: &str = "request";

/// The part of the ledger that an index was built from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Coverage {
    /// The tenant of the console's credential; `None` for all.
    pub(super) tenant: Option<String>,
    pub(super) days: u32,
}

/// The writer of an index. After an error its memory is ahead of the file, so it must be opened again.
pub(super) struct Writer {
    pub(super) store: Arc<Store>,
    pub(super) mark: Option<Mark>,
    connection: Connection,
    fold: Fold,
    /// Older rows have been deleted.
    pruned: Time,
    days: u32,
}

/// The state that is carried from one entry to the next.
struct Fold {
    tracker: CallTracker,
    /// The behaviour rule that changed a run's mode, until the decision of the same command.
    behaviour: Option<String>,
    notices: NoticeReader,
    /// The leaf of an approval request whose decision has not been read. A resumed tracker needs it again.
    request: Option<String>,
}

impl Writer {
    /// Opens or creates an index. One that lacks entries which `coverage` includes is unusable.
    pub(super) fn open(path: &Path, coverage: &Coverage) -> Result<Writer> {
        let (store, connection) = Store::open(path)?;
        let stored: Option<Coverage> = meta(&connection, COVERAGE)?;
        if stored.is_some_and(|stored| stored.tenant != coverage.tenant || stored.days < coverage.days) {
            return Err(DatabaseError::Unusable("it was built for another tenant or for fewer days"));
        }
        set_meta(&connection, COVERAGE, coverage)?;
        let mark: Option<Mark> = meta(&connection, MARK)?;
        let open: Vec<CallRecord> = connection
            .prepare("SELECT data FROM open_calls")?
            .query_and_then([], |row| Ok(serde_json::from_str(&row.get::<_, String>(0)?)?))?
            .collect::<Result<_>>()?;
        let mut tracker = CallTracker::resume(mark.as_ref().map_or(0, |mark| mark.seq + 1), open);
        let request: Option<String> = meta(&connection, REQUEST)?.flatten();
        if let Some(entry) = request.as_ref().and_then(|leaf| EntryView::parse(leaf.as_bytes()).ok()) {
            // The calls that this entry's time closes were closed when it was first applied.
            let _ = tracker.apply(&entry);
        }
        let fold = Fold { tracker, behaviour: None, notices: NoticeReader::default(), request };
        Ok(Writer { store: Arc::new(store), mark, connection, fold, pruned: Time(0), days: coverage.days })
    }

    /// Notes that the ledger's retention has removed some of the entries that follow.
    pub(super) fn expect_gaps(&mut self) {
        self.fold.tracker.has_gaps = true;
    }

    /// Indexes a batch in one transaction, and returns its changes by tenant.
    pub(super) fn apply(&mut self, records: &[EntryRecord]) -> Result<BTreeMap<String, Changes>> {
        let mut changes: BTreeMap<String, Changes> = BTreeMap::new();
        let Some(first) = records.first() else { return Ok(changes) };
        let transaction = self.connection.transaction()?;
        // The feed skips entries from before the retained period.
        if self.mark.as_ref().is_none_or(|mark| mark.time.0 + u64::from(self.days) * DAY < now().0) {
            set_meta(&transaction, GAPLESS_FROM, &first.seq)?;
        }
        let mut pending = Pending::new(&transaction)?;
        let mut last = None;
        for record in records {
            match EntryView::parse(&record.leaf) {
                Ok(entry) => {
                    if history::KINDS.contains(&entry.kind) {
                        let row = (entry.tenant, signed(record.seq));
                        transaction.execute("INSERT OR IGNORE INTO policy_entries VALUES (?, ?)", row)?;
                    }
                    self.fold.apply(
                        record,
                        &entry,
                        &mut pending,
                        changes.entry(entry.tenant.to_owned()).or_default(),
                    )?;
                    last = Some((record, entry));
                }
                Err(error) => tracing::warn!(seq = record.seq, %error, "the index skips an entry that it cannot parse"),
            }
        }
        let Some((record, entry)) = last else { return Ok(changes) };
        // A call can expire because of the time of another tenant's entry.
        for call in pending.tracked.values() {
            let changes = changes.entry(call.tenant.clone()).or_default();
            changes.position = Some(record.seq + 1);
            call.approvals.iter().for_each(|approval| changes.approvals.insert(approval.id.clone()));
        }
        for (tenant, id) in pending.runs.keys() {
            let changes = changes.entry(tenant.clone()).or_default();
            changes.position = Some(record.seq + 1);
            changes.runs.insert(id.clone());
        }
        pending.write(&self.store)?;
        for tenant in changes.keys() {
            transaction.execute("INSERT OR IGNORE INTO tenants VALUES (?)", [tenant])?;
        }
        let mark = Mark::of(record, &entry);
        set_meta(&transaction, MARK, &mark)?;
        set_meta(&transaction, REQUEST, &self.fold.request)?;
        transaction.commit()?;
        self.mark = Some(mark);
        Ok(changes)
    }

    /// Deletes a bounded number of the rows from before `oldest`, which is the start of a day. Returns whether none remain.
    pub(super) fn prune(&mut self, oldest: Time) -> Result<bool> {
        if self.pruned >= oldest {
            return Ok(true);
        }
        let transaction = self.connection.transaction()?;
        let (limits, mut deleted) = ((signed(oldest.0), PRUNE_ROWS), 0);
        for table in ["calls", "parts", "open_calls", "items"] {
            // Time never decreases with the position, so the expired rows come first.
            let first = format!("SELECT seq FROM {table} ORDER BY seq LIMIT ?2");
            deleted +=
                transaction.execute(&format!("DELETE FROM {table} WHERE time < ?1 AND seq IN ({first})"), limits)?;
        }
        for (table, time) in [("runs", "last_time"), ("rollups", "start")] {
            let expired = format!("SELECT rowid FROM {table} WHERE {time} < ?1 LIMIT ?2");
            deleted += transaction.execute(&format!("DELETE FROM {table} WHERE rowid IN ({expired})"), limits)?;
        }
        if deleted > 0 {
            transaction.commit()?;
            return Ok(false);
        }
        let unused: BTreeSet<u32> = transaction
            .prepare("DELETE FROM shapes WHERE NOT EXISTS (SELECT 1 FROM calls WHERE shape = shapes.id) RETURNING id")?
            .query_map([], |row| row.get(0))?
            .collect::<rusqlite::Result<_>>()?;
        transaction.commit()?;
        self.store.catalog_mut().tenants.values_mut().for_each(|shapes| shapes.retain(|_, id| !unused.contains(id)));
        self.pruned = oldest;
        Ok(true)
    }
}

impl Fold {
    fn apply(
        &mut self,
        record: &EntryRecord,
        entry: &EntryView<'_>,
        pending: &mut Pending<'_>,
        changes: &mut Changes,
    ) -> Result<()> {
        let value = entry.body_value().ok();
        let (body, seq) = (Body(value.as_ref()), entry.seq.0);
        let run_id = entry.run_id.as_deref();
        if let Some(id) = run_id {
            pending.run(entry.tenant, id, || Some(RunRow::new(id, entry)))?;
        }
        let calls = self.tracker.apply(entry).unwrap_or_else(|error| {
            tracing::warn!(%error, "the index skips an entry that it cannot parse");
            Vec::new()
        });
        let own_call = calls.iter().find(|call| call.last_seq == seq).map(|call| call.id);
        if entry.kind == kind::RUN_MODE {
            self.behaviour = body.owned("rule").filter(|_| !body.flag("shadow"));
        }
        // The decision directly follows the change. Any other entry ends its relevance.
        let behaviour = if entry.kind == kind::RUN_MODE { None } else { self.behaviour.take() };
        for call in calls {
            change_call(pending, &call, (entry, body), behaviour.as_deref())?;
            pending.tracked.insert(call.id, call);
        }
        pending.parts.extend(own_call.filter(|id| *id != seq).map(|id| (seq, entry.time, id)));
        if let Some(run) = run_id.and_then(|id| pending.runs.get_mut(&(entry.tenant.to_owned(), id.to_owned()))) {
            let call = own_call.and_then(|id| pending.calls.get(&id)).map(|call| &call.row);
            let items = items::apply(run, entry, body, call);
            pending.items.extend((!items.is_empty()).then_some((seq, entry.time, run.key, items)));
        }
        match entry.kind {
            kind::APPROVAL_REQUESTED => self.request = String::from_utf8(record.leaf.to_vec()).ok(),
            kind::DECISION => self.request = None,
            _ => {}
        }
        changes.note(entry, body);
        let notice = self.notices.read(entry, &record.leaf_hash);
        if let Some(notice) = notice.filter(|notice| now().0.saturating_sub(notice.time.0) < NOTICE_AGE_MICROS) {
            changes.announce(notice);
        }
        Ok(())
    }
}

/// Stores a call's state, and keeps its run's counts in step. `behaviour` is the rule that has just changed the run's mode.
fn change_call(
    pending: &mut Pending<'_>,
    record: &CallRecord,
    (entry, body): (&EntryView<'_>, Body<'_>),
    behaviour: Option<&str>,
) -> Result<()> {
    let is_counted = record.id != entry.seq.0 || pending.calls.contains_key(&record.id);
    let new = || Some(PendingCall { row: CallRow::new(entry), stored_shape: None });
    let Some(mut call) = (if is_counted { pending.take_call(record.id)? } else { new() }) else { return Ok(()) };
    let mut run = match &call.row.run {
        Some(id) => pending.run(&call.row.tenant, id, || None)?,
        None => None,
    };
    if let Some(run) = run.as_mut().filter(|_| is_counted) {
        run.count(&call.row, false);
    }
    call.row.update(record, entry, body);
    if let Some(rule) = behaviour.filter(|_| record.seq == entry.seq.0) {
        call.row.blame(rule);
    }
    if let Some(run) = run {
        run.count(&call.row, true);
    }
    pending.calls.insert(record.id, call);
    Ok(())
}
