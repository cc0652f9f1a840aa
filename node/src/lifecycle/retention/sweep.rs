//! Proposing the steps that remove an off-boarded tenant's state.

use std::sync::Arc;

use assent_kernel::command::RetentionCommand;
use assent_kernel::evolve::keys_to_sweep;
use assent_kernel::limits::SWEEP_RECORDS_MAX;
use assent_ledger::ids::{Seq, TenantId};

use super::Retention;
use super::limits::{PAGE_ROWS, SWEEP_PAUSE, SWEEP_STEPS_PER_TURN};
use super::proposal::{RetentionError, propose, read};
use crate::store::{Store, StoreError};

/// Proposes one turn's steps with pauses, so that most of other tenants' commands wait for none.
pub(super) async fn advance(task: &Arc<Retention>, tenant: &TenantId) -> Result<(), RetentionError> {
    let end = Seq(task.store.view().progress().unwrap_or_default().size.0);
    let mut from = Seq(0);
    for _ in 0..SWEEP_STEPS_PER_TURN {
        let find = move |task: &Retention, tenant: &TenantId| {
            let decisions = decisions(&task.store, tenant, from, end)?;
            Ok((decisions.is_empty() && keys_to_sweep(task.store.view().as_ref(), tenant).is_empty(), decisions))
        };
        let (last, decisions) = read(task, tenant, find).await?;
        from = decisions.last().map_or(end, |seq| Seq(seq.0 + 1));
        propose(task, RetentionCommand::Sweep { tenant: tenant.clone(), decisions, last }).await?;
        if last {
            break;
        }
        tokio::time::sleep(SWEEP_PAUSE).await;
    }
    Ok(())
}

/// The tenant's next outstanding decisions. It has none from `end` on.
fn decisions(store: &Store, tenant: &TenantId, mut from: Seq, end: Seq) -> Result<Vec<Seq>, StoreError> {
    let mut found = Vec::new();
    while from < end && found.len() < SWEEP_RECORDS_MAX {
        let page = store.outstanding(from, PAGE_ROWS)?;
        from = page.last().map_or(end, |(seq, _)| Seq(seq.0 + 1));
        found.extend(page.into_iter().filter(|(_, decision)| decision.tenant == *tenant).map(|(seq, _)| seq));
    }
    found.truncate(SWEEP_RECORDS_MAX);
    Ok(found)
}
