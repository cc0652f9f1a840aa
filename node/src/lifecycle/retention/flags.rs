//! Keeping S3's legal hold flags on the objects that recorded holds cover. The leader sets or reports missing flags, and never clears one.
//!
//! No progress is stored: a new leader checks the objects of all lineages, which also covers a restore.

use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{TenantId, Time};
use assent_storage::{HoldSet, Storage, StorageError, StoredObject, span_of};
use futures::TryStreamExt;
use futures::future::join_all;

use super::Retention;
use super::limits::{
    FLAG_BATCHES_PER_TURN, FLAG_FAILURES_MAX, FLAGS_AT_ONCE, FLAGS_GRACE_MICROS, FLAGS_REREAD, PAUSE, RETRY,
};
use super::proposal::{RetentionError, read};
use crate::store::anchor::{AnchorError, archive_of};

/// The operator's opt-in. Access to the bucket does not imply it, because a tenant's admin can record a hold.
const OPT_IN: &str = "ASSENT_SET_LEGAL_HOLDS";

/// The name prefix of holds that were imported from the bucket.
pub(super) const IMPORTED: &str = "bucket/";

const FAILED: &str = "cannot read or set S3 legal holds";
const PENDING: &str = "the held objects are still being checked";

/// The holds of all tenants, except imported ones: the author of such a flag may have meant any tenant in the pack.
pub(super) async fn recorded(task: &Arc<Retention>) -> Result<HoldSet, RetentionError> {
    let list = move |task: &Retention, system: &TenantId| {
        let view = task.store.view();
        let mut holds = HoldSet::new(view.opaque_id(system).unwrap_or_default());
        view.scan(&[StateKey::Holds(system.clone()).number()], &mut |key, record| {
            if let Record::Holds(own) = &**record
                && let Some(id) = key.tenant().and_then(|tenant| view.opaque_id(tenant))
            {
                for hold in own.holds.iter().filter(|hold| !hold.name.starts_with(IMPORTED)) {
                    holds.insert(id, hold.from.0, hold.through.map(|last| last.0));
                }
            }
            true
        });
        Ok(holds)
    };
    read(task, &TenantId::system(), list).await
}

/// Whether this node leads and its archive has a lock mode, which only S3 can have.
fn is_responsible(task: &Retention) -> bool {
    task.leadership.is_leader() && task.anchor.locks().is_some_and(|locks| locks.mode.0.is_some())
}

/// A new report for `assent doctor`, or the last one after `wait`; `None` if this node has nothing to check.
pub(crate) async fn report(task: &Retention, wait: Duration) -> Option<Result<String, String>> {
    if !is_responsible(task) {
        return None;
    }
    let mut reports = task.archive.hold_report.subscribe();
    task.archive.hold_report_wanted.notify_one();
    let _ = tokio::time::timeout(wait, reports.changed()).await;
    task.archive.hold_report.borrow().clone()
}

/// Runs until the node stops.
pub(super) async fn maintain(task: &Arc<Retention>) {
    let may_set = std::env::var(OPT_IN).is_ok_and(|value| value == "1");
    let (mut check, mut has_failed) = (None, false);
    loop {
        // A fenced leader does not learn of releases.
        let is_active = is_responsible(task) && (!may_set || task.leadership.may_write());
        let holds = if is_active { recorded(task).await.ok() } else { None };
        let mut pause = if is_active { RETRY } else { PAUSE };
        if let Some(holds) = holds.filter(|holds| !holds.is_empty()) {
            let result = take_turn(task, &mut check, holds, may_set).await;
            let is_repeated = std::mem::replace(&mut has_failed, result.is_err());
            match result {
                Ok(true) => pause = PAUSE,
                Err(error) if is_repeated => publish(task, Err(format!("{FAILED}: {error}"))),
                _ => {}
            }
        } else {
            (check, has_failed) = (None, false);
            task.archive.hold_report.send_replace(None);
        }
        let _ = tokio::time::timeout(pause, task.archive.hold_report_wanted.notified()).await;
    }
}

fn publish(task: &Retention, report: Result<String, String>) {
    let previous = task.archive.hold_report.send_replace(Some(report.clone()));
    if let (None | Some(Ok(_)), Err(reason)) = (previous, report) {
        tracing::warn!(%reason, "the bucket may not protect the objects of recorded holds");
    }
}

/// Two walks over the bucket. Each waits at the first missing flag, so the cost of a turn does not depend on the archive's size.
struct Check {
    holds: HoldSet,
    begun: Instant,
    /// A restore may have copied the spans before this position.
    restored: u64,
    /// Over all objects of the ledger; `None` when it is complete.
    all: Option<Walk>,
    /// Whether a hold was placed during that walk, so that another must follow.
    is_stale: bool,
    /// Over the spans that were anchored since the check began.
    recent: Walk,
    /// Objects whose flag could not be set. Each turn retries them, so that the walks can protect the others.
    failed: Vec<StoredObject>,
}

/// A resumable listing.
struct Walk {
    prefix: String,
    after: String,
}

enum Stop {
    End,
    Paused,
    Missing(StoredObject),
    Failed(String),
}

/// Continues the check and publishes its report; returns whether more objects are waiting.
async fn take_turn(
    task: &Retention,
    state: &mut Option<Check>,
    holds: HoldSet,
    may_set: bool,
) -> Result<bool, AnchorError> {
    let anchored = task.store.view().progress().unwrap_or_default().anchored.0;
    let check = match state.take() {
        // A release starts no new walk, which would set the flags that the operator's next release is lifting.
        Some(check) if holds.is_subset(&check.holds) => Check { holds, ..check },
        // If each new hold restarted the walk, one tenant could keep it from reaching the objects of others.
        Some(check) if may_set && check.all.is_some() => Check { holds, is_stale: true, ..check },
        _ => {
            let notes = task.lineages.signed().await?;
            let restored = notes.first().map_or(0, |note| note.lineage.size.0);
            let prefix = archive_of(&task.anchor, &notes).spans_prefix();
            let recent = Walk { prefix, after: format!("{anchored:020}") };
            Check {
                holds,
                begun: Instant::now(),
                restored,
                all: Some(whole_ledger(task)),
                is_stale: false,
                recent,
                failed: Vec::new(),
            }
        }
    };
    let check = state.insert(check);
    if check.all.is_none() && check.begun.elapsed() >= FLAGS_REREAD {
        (check.all, check.begun) = (Some(whole_ledger(task)), Instant::now());
    }
    let storage = task.anchor.storage().await?;
    let turn = Turn { storage, holds: &check.holds, current: check.recent.prefix.clone(), anchored, may_set };
    let retried = turn.retry(&mut check.failed).await;
    let recent = turn.advance(&mut check.recent, &mut check.failed).await;
    let mut all = match &mut check.all {
        Some(walk) => turn.advance(walk, &mut check.failed).await?,
        None => Stop::End,
    };
    if matches!(all, Stop::End) {
        check.all = None;
        if std::mem::take(&mut check.is_stale) {
            (check.all, all) = (Some(whole_ledger(task)), Stop::Paused);
        }
    }
    let retried = retried.unwrap_or(if check.failed.is_empty() { Stop::End } else { Stop::Paused });
    let stops = [retried, all, recent?];
    publish(task, describe(&stops, check.restored, assent_storage::now()));
    Ok(stops.iter().any(|stop| matches!(stop, Stop::Paused)))
}

fn whole_ledger(task: &Retention) -> Walk {
    Walk { prefix: task.anchor.ledger_prefix().to_owned(), after: String::new() }
}

/// A missing flag is no failure while the object is new, and therefore locked. The lock of a restore's copy may already have ended.
fn describe(stops: &[Stop], restored: u64, now: Time) -> Result<String, String> {
    let mut notice = None;
    for stop in stops {
        let text = match stop {
            Stop::End => continue,
            Stop::Paused => PENDING.to_owned(),
            Stop::Failed(cause) => return Err(format!("{FAILED}: {cause}")),
            Stop::Missing(StoredObject { path, written, .. }) => {
                let text =
                    format!("S3 legal holds are missing, first on {path}: run assent hold sync, or set {OPT_IN}=1");
                let is_copy = span_of(path).is_some_and(|(span, _)| span.end.0 <= restored);
                if is_copy || now.0.saturating_sub(written.0) >= FLAGS_GRACE_MICROS {
                    return Err(text);
                }
                text
            }
        };
        notice = notice.or(Some(text));
    }
    Ok(notice.unwrap_or_else(|| "all held objects had an S3 legal hold at their last check".to_owned()))
}

struct Turn<'a> {
    storage: &'a Storage,
    holds: &'a HoldSet,
    /// The prefix that receives new spans.
    current: String,
    anchored: u64,
    may_set: bool,
}

impl Turn<'_> {
    /// Keeps the objects that fail again, and reports the first.
    async fn retry(&self, failed: &mut Vec<StoredObject>) -> Option<Stop> {
        let checks: Vec<_> = failed.iter().map(|object| self.protect(object)).collect();
        let (results, mut first) = (join_all(checks).await, None);
        for (object, result) in std::mem::take(failed).into_iter().zip(results) {
            if let Err(error) = result {
                first.get_or_insert_with(|| Stop::Failed(format!("{}: {error}", object.path)));
                failed.push(object);
            }
        }
        first
    }

    async fn advance(&self, walk: &mut Walk, failed: &mut Vec<StoredObject>) -> Result<Stop, StorageError> {
        let mut objects = self.storage.list(&walk.prefix, &walk.after);
        let mut is_listed = false;
        for _ in 0..FLAG_BATCHES_PER_TURN {
            let mut batch = Vec::new();
            while !is_listed && batch.len() < FLAGS_AT_ONCE {
                match objects.try_next().await? {
                    Some(object) if self.is_settled(&object.path) => batch.push(object),
                    Some(_) => {}
                    None => is_listed = true,
                }
            }
            let checks: Vec<_> = batch.iter().map(|object| self.protect(object)).collect();
            let results = join_all(checks).await;
            for (object, result) in batch.into_iter().zip(results) {
                match result {
                    Ok(true) => {}
                    Ok(false) => return Ok(Stop::Missing(object)),
                    Err(_) if failed.iter().any(|known| known.path == object.path) => {}
                    Err(_) if self.may_set && failed.len() < FLAG_FAILURES_MAX => failed.push(object.clone()),
                    Err(error) => return Err(error),
                }
                walk.after = object.path.get(walk.prefix.len() + 1..).unwrap_or_default().to_owned();
            }
            if is_listed {
                return Ok(Stop::End);
            }
        }
        Ok(Stop::Paused)
    }

    /// A span that is being uploaded lacks objects, and without its map every pack would get a flag.
    fn is_settled(&self, path: &str) -> bool {
        !path.starts_with(&self.current) || span_of(path).is_some_and(|(span, _)| span.end.0 <= self.anchored)
    }

    /// Sets an object's missing flag if permitted. Returns false if the flag is still missing.
    async fn protect(&self, object: &StoredObject) -> Result<bool, StorageError> {
        match self.protect_existing(object).await {
            // A lifecycle rule may have deleted the object since the listing.
            Err(StorageError::Refused { status: 404, .. }) => Ok(true),
            result => result,
        }
    }

    async fn protect_existing(&self, object: &StoredObject) -> Result<bool, StorageError> {
        // Attestations and bases keep arriving after a hold's last entry, so only spans are reported.
        if (!self.may_set && span_of(&object.path).is_none())
            || !self.holds.needs_flag(self.storage, &object.path).await?
            || self.storage.has_legal_hold(object).await?
        {
            return Ok(true);
        }
        let Some(s3) = self.storage.s3().filter(|_| self.may_set) else { return Ok(false) };
        s3.hold(object, true).await?;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::{FLAGS_GRACE_MICROS, PENDING, Stop, StoredObject, Time, describe};

    #[test]
    fn only_an_old_or_copied_object_without_a_flag_is_a_failure() {
        assert_eq!(describe(&[Stop::Paused, Stop::End], 0, Time(0)).unwrap(), PENDING);
        let path = format!("ledger/spans.2/{:020}-{:020}/pack-1", 10, 20);
        let stops = [Stop::Missing(StoredObject { path: path.clone(), ..Default::default() }), Stop::Paused];
        assert!(describe(&stops, 10, Time(1)).unwrap().contains(&path));
        assert!(describe(&stops, 20, Time(1)).unwrap_err().contains(&path));
        assert!(describe(&stops, 10, Time(FLAGS_GRACE_MICROS)).is_err());
    }
}
