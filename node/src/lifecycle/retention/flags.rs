//! Keeping S3's legal hold flags on the objects that recorded holds cover. The leader sets or reports missing flags, and never clears one.
//!
//! No progress is stored: a new leader checks the objects of all lineages, which also covers a restore.

use std::sync::Arc;
use std::time::Instant;

use assent_kernel::state::keys::Hold;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{TenantId, Time};
use assent_storage::{HoldSet, Storage, StorageError, StoredObject};
use futures::TryStreamExt;
use futures::future::join_all;

use super::Retention;
use super::limits::{
    FLAGS_AT_ONCE, FLAGS_OVERLAP_MICROS, FLAGS_PAUSE_FACTOR, FLAGS_PAUSE_MAX, FLAGS_REREAD, PAUSE, RETRY,
};
use super::proposal::{RetentionError, read};

/// The operator's opt-in. Access to the bucket does not imply it, because a tenant's admin can record a hold.
const OPT_IN: &str = "ASSENT_SET_LEGAL_HOLDS";

/// The name prefix of holds that were imported from the bucket.
pub(super) const IMPORTED: &str = "bucket/";

/// An imported hold explains no flag: the flag's author may have meant any tenant in the pack.
pub(super) fn is_explanation(hold: &Hold) -> bool {
    !hold.name.starts_with(IMPORTED)
}

/// The recorded holds of all tenants that pass a filter.
pub(super) async fn recorded(task: &Arc<Retention>, filter: fn(&Hold) -> bool) -> Result<HoldSet, RetentionError> {
    let list = move |task: &Retention, system: &TenantId| {
        let view = task.store.view();
        let mut holds = HoldSet::new(view.opaque_id(system).unwrap_or_default());
        view.scan(&[StateKey::Holds(system.clone()).number()], &mut |key, record| {
            if let Record::Holds(own) = &**record
                && let Some(id) = key.tenant().and_then(|tenant| view.opaque_id(tenant))
            {
                for hold in own.holds.iter().filter(|hold| filter(hold)) {
                    holds.insert(id, hold.from.0, hold.through.map(|last| last.0));
                }
            }
            true
        });
        Ok(holds)
    };
    read(task, &TenantId::system(), list).await
}

/// The holds whose flags this node checks; `None` unless it leads and the bucket has locks.
async fn watched(task: &Arc<Retention>) -> Option<HoldSet> {
    // Only S3 can have a lock mode.
    if !task.leadership.may_write() || task.anchor.locks().is_none_or(|locks| locks.mode.0.is_none()) {
        return None;
    }
    recorded(task, |_| true).await.ok().filter(|holds| !holds.is_empty())
}

/// The result of the last check, for `assent doctor`; `None` if this node has nothing to check.
pub(crate) async fn status(task: &Arc<Retention>) -> Option<Result<(), String>> {
    let holds = watched(task).await?;
    Some(match task.archive.hold_check() {
        Some((checked, result)) if checked == holds => result,
        _ => Err("the objects of the recorded holds are still being checked; run assent doctor again".to_owned()),
    })
}

/// Runs until the node stops.
pub(super) async fn maintain(task: &Arc<Retention>) {
    let may_set = std::env::var(OPT_IN).is_ok_and(|value| value == "1");
    loop {
        match watched(task).await {
            Some(holds) => follow(task, &holds, may_set).await,
            None => task.archive.set_hold_check(None),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Checks all objects and then the new ones, until the holds or the leader change or all flags are due to be read again.
async fn follow(task: &Arc<Retention>, holds: &HoldSet, may_set: bool) {
    let begun = Instant::now();
    let (mut since, mut due, mut was_good) = (Time(0), begun, true);
    while begun.elapsed() < FLAGS_REREAD && watched(task).await.as_ref() == Some(holds) {
        let started = Instant::now();
        if started >= due {
            let result = check(task, holds, since, may_set).await.map_err(|error| error.to_string()).and_then(|pass| {
                since = pass.next_since;
                pass.result()
            });
            if was_good && let Err(reason) = &result {
                tracing::warn!(%reason, "the bucket may not protect the objects of recorded holds");
            }
            was_good = result.is_ok();
            task.archive.set_hold_check(Some((holds.clone(), result)));
            due = Instant::now() + (started.elapsed() * FLAGS_PAUSE_FACTOR).clamp(RETRY, FLAGS_PAUSE_MAX);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The findings of one pass over the bucket.
struct Pass {
    /// Covered objects that were written before this time have their flags.
    next_since: Time,
    missing: u64,
    /// The first object without a flag, and the cause.
    example: Option<String>,
}

impl Pass {
    fn note_missing(&mut self, object: &StoredObject, cause: &str) {
        self.missing += 1;
        self.next_since = self.next_since.min(object.written);
        self.example.get_or_insert_with(|| format!("{} ({cause})", object.path));
    }

    fn result(&self) -> Result<(), String> {
        let Some(example) = &self.example else { return Ok(()) };
        let count = self.missing;
        Err(format!("no S3 legal hold was found on {count} of the held objects, first {example}: run assent hold sync"))
    }
}

/// Checks the objects that were written at or after `since`.
async fn check(task: &Arc<Retention>, holds: &HoldSet, since: Time, may_set: bool) -> Result<Pass, RetentionError> {
    let next_since = Time(assent_storage::now().0.saturating_sub(FLAGS_OVERLAP_MICROS));
    let mut pass = Pass { next_since, missing: 0, example: None };
    let storage = task.anchor.storage().await.map_err(unreadable)?;
    let mut objects = storage.list(task.anchor.ledger_prefix(), "");
    let mut is_listed = false;
    while !is_listed {
        let mut batch = Vec::new();
        while !is_listed && batch.len() < FLAGS_AT_ONCE {
            match objects.try_next().await.map_err(unreadable)? {
                Some(object) if object.written >= since => batch.push(object),
                Some(_) => {}
                None => is_listed = true,
            }
        }
        if !task.leadership.may_write() {
            return Err(unreadable("the leader changed during the check"));
        }
        let checks: Vec<_> = batch.iter().map(|object| protect(task, storage, holds, object, may_set)).collect();
        let results = join_all(checks).await;
        for (object, result) in batch.iter().zip(results) {
            match result {
                // A lifecycle rule may have deleted the object since the listing.
                Ok(true) | Err(StorageError::Refused { status: 404, .. }) => {}
                Ok(false) if may_set => pass.note_missing(object, "nodes set none for bucket/ holds"),
                Ok(false) => pass.note_missing(object, &format!("nodes set it only with {OPT_IN}=1")),
                Err(error @ StorageError::Refused { .. }) => pass.note_missing(object, &error.to_string()),
                Err(error) => return Err(unreadable(error)),
            }
        }
    }
    Ok(pass)
}

/// Sets an object's missing flag if permitted. Returns false if the flag is still missing.
async fn protect(
    task: &Arc<Retention>,
    storage: &Storage,
    holds: &HoldSet,
    object: &StoredObject,
    may_set: bool,
) -> Result<bool, StorageError> {
    if !holds.needs_flag(storage, &object.path).await? || storage.has_legal_hold(object).await? {
        return Ok(true);
    }
    let Some(s3) = storage.s3().filter(|_| may_set) else { return Ok(false) };
    // A long pass must not undo a release, and a flag for an imported hold would bind the neighbours.
    let Ok(current) = recorded(task, is_explanation).await else { return Ok(false) };
    if current != *holds && !current.needs_flag(storage, &object.path).await? {
        return Ok(false);
    }
    s3.hold(object, true).await?;
    Ok(true)
}

fn unreadable(error: impl std::fmt::Display) -> RetentionError {
    RetentionError::Bucket(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::{Pass, StoredObject, Time};

    #[test]
    fn the_next_pass_includes_every_object_without_a_flag() {
        let mut pass = Pass { next_since: Time(50), missing: 0, example: None };
        assert_eq!(pass.result(), Ok(()));
        for (path, written) in [("a", 30), ("b", 10), ("c", 70)] {
            let object = StoredObject { path: path.to_owned(), written: Time(written), ..Default::default() };
            pass.note_missing(&object, "denied");
        }
        assert_eq!(pass.next_since.0, 10);
        assert!(pass.result().unwrap_err().contains("3 of the held objects, first a (denied)"));
    }
}
