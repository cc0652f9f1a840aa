//! Proposing the steps that remove an off-boarded tenant's state.

use std::sync::Arc;

use assent_kernel::command::RetentionCommand;
use assent_ledger::ids::{Seq, TenantId};

use super::Retention;
use super::limits::{SWEEP_DECISIONS_MAX, SWEEP_PAUSE, SWEEP_STEPS_PER_TURN};
use super::proposal::{RetentionError, propose, read};
use crate::store::scan_starts::ScanStarts;
use crate::store::{Store, StoreError};

/// The positions at which a tenant's next step resumes its scans. Losing them costs one scan from the start.
#[derive(Default)]
pub(super) struct Cursor {
    next_decision: u64,
    starts: ScanStarts,
}

/// Proposes one turn's steps with pauses, so that most of other tenants' commands wait for none.
pub(super) async fn advance(
    task: &Arc<Retention>,
    tenant: &TenantId,
    mut cursor: Cursor,
) -> Result<Cursor, RetentionError> {
    let end = Seq(task.store.view().progress().unwrap_or_default().size.0);
    for _ in 0..SWEEP_STEPS_PER_TURN {
        let Cursor { next_decision, mut starts } = cursor;
        let find = move |task: &Retention, tenant: &TenantId| {
            let decisions = decisions(&task.store, tenant, Seq(next_decision), end)?;
            let last = decisions.is_empty() && starts.remaining_keys(&task.store.view(), tenant).is_empty();
            Ok((last, decisions, starts))
        };
        let (last, decisions, starts) = read(task, tenant, find).await?;
        cursor = Cursor { next_decision: decisions.last().map_or(end.0, |seq| seq.0 + 1), starts };
        propose(task, RetentionCommand::Sweep { tenant: tenant.clone(), decisions, last }).await?;
        tokio::time::sleep(SWEEP_PAUSE).await;
        if last {
            break;
        }
    }
    Ok(cursor)
}

/// The tenant's next outstanding decisions. It has none from `end` on.
fn decisions(store: &Store, tenant: &TenantId, mut from: Seq, end: Seq) -> Result<Vec<Seq>, StoreError> {
    let mut found = Vec::new();
    while from < end && found.len() < SWEEP_DECISIONS_MAX {
        let page = store.outstanding(from, SWEEP_DECISIONS_MAX)?;
        from = page.last().map_or(end, |(seq, _)| Seq(seq.0 + 1));
        found.extend(page.into_iter().filter(|(_, decision)| decision.tenant == *tenant).map(|(seq, _)| seq));
    }
    found.truncate(SWEEP_DECISIONS_MAX);
    Ok(found)
}
