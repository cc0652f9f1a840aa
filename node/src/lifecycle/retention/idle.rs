//! Finding idle named runs by their last entry in the run index, a page at a time.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_kernel::command::RetentionCommand;
use assent_kernel::decide::{decide, run_digest};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId, Time, TreeSize};
use futures::future::join_all;

use super::Retention;
use super::limits::PAGE_ROWS;
use super::proposal::{RetentionError, propose, read, span_of};
use crate::store::{Store, StoreError};

/// Closes the tenant's runs that have no entry after `cutoff` and nothing open.
pub(super) async fn close_all(task: &Arc<Retention>, tenant: &TenantId, cutoff: Time) -> Result<(), RetentionError> {
    let mut cursor = Some(String::new());
    while let Some(after) = cursor.filter(|_| task.leadership.may_write()) {
        let (commands, next) = read(task, tenant, move |task, tenant| page(task, tenant, &after, cutoff)).await?;
        let proposals: Vec<_> = commands.into_iter().map(|command| propose(task, command)).collect();
        // A refusal concerns one run, which has usually resumed.
        let results = join_all(proposals).await.into_iter();
        results.filter(|result| !matches!(result, Err(RetentionError::Refused(_)))).collect::<Result<(), _>>()?;
        cursor = next;
    }
    Ok(())
}

/// The commands for the runs after `after`, and the last run that was read.
fn page(
    task: &Retention,
    tenant: &TenantId,
    after: &str,
    cutoff: Time,
) -> Result<(Vec<RetentionCommand>, Option<String>), StoreError> {
    let (store, view) = (&task.store, task.store.view());
    // The records are read before the index, so that a call that the index lacks changes the digest.
    let runs = store.records(|id| StateKey::Run(tenant.clone(), id), after, PAGE_ROWS)?;
    let mut commands = BTreeMap::new();
    for (id, record) in &runs {
        let is_candidate = matches!(record, Record::Run(run) if !run.is_closed() && run.opened <= cutoff);
        if is_candidate && is_idle(store, tenant, id, cutoff)? {
            let (tenant, run_id, expected) = (tenant.clone(), id.clone(), Some(run_digest(record)));
            let command = RetentionCommand::CloseIdleRun { tenant, run_id, idle_since: cutoff, expected };
            if decide(view.as_ref(), &task.proposer.command(command.clone().into())).is_ok() {
                commands.insert(id, command);
            }
        }
    }
    // The kernel finds approvals through a bounded index, which may have dropped some that are given and unused.
    view.scan(&StateKey::PendingCall(tenant.clone(), String::new()).encode(), &mut |_, record| {
        if let Record::PendingCall(call) = &**record
            && let Some(run_id) = &call.evaluate.run_id
        {
            commands.remove(run_id);
        }
        !commands.is_empty()
    });
    Ok((commands.into_values().collect(), runs.last().map(|(id, _)| id.clone())))
}

fn is_idle(store: &Store, tenant: &TenantId, run_id: &str, cutoff: Time) -> Result<bool, StoreError> {
    let Some(last) = store.run_entries_before(tenant, run_id, Seq(u64::MAX), 1)?.pop() else { return Ok(false) };
    // The seals around the entry usually decide, so that pruned entries need not be fetched.
    if let Some(span) = span_of(store, last)? {
        if span.time <= cutoff {
            return Ok(true);
        }
        if store.seal(TreeSize(span.start.0))?.is_some_and(|previous| previous.time > cutoff) {
            return Ok(false);
        }
    }
    let leaf = store.entry(last)?.unwrap_or_default();
    Ok(EntryView::parse(&leaf).is_ok_and(|entry| entry.time <= cutoff))
}
