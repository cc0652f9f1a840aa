//! Closing the idle named runs of tenants that have opted in.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{TenantId, Time};

use super::context::Context;
use super::runs;
use crate::event::{Event, RunCloseReason, RunClosed};
use crate::refusal::Refusal;
use crate::state::keys::{ApprovalStatus, RetentionPolicyRecord};
use crate::state::{Record, StateKey, StateRead};

/// The digest of a run's record, which every allowed call changes. It derives from payloads, so it never gets into a leaf.
pub fn run_digest(run: &Record) -> Hash {
    sha256(&[&run.encode()])
}

/// Tokens need no check, because the shortest idle time is longer than any token's life.
pub(super) fn close<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    run_id: &str,
    idle_since: Time,
    expected: Option<Hash>,
) -> Result<Event, Refusal> {
    // The runs of a disabled tenant are suspended, not abandoned.
    ctx.enabled_tenant(tenant)?;
    let stored = runs::stored(ctx, tenant, run_id);
    let Some(record @ Record::Run(run)) = stored.as_deref() else { return Err(Refusal::RunUnknown) };
    if run.is_closed() {
        return Err(Refusal::RunClosed);
    }
    let limit = RetentionPolicyRecord::of(ctx.state, tenant).unwrap_or_default().close_idle_seconds;
    let idle_seconds = ctx.now.0.saturating_sub(idle_since.max(run.opened).0) / 1_000_000;
    let reason = if limit == 0 {
        "the tenant has not opted in"
    } else if run.implicit {
        "the run is implicit"
    } else if run.quarantined {
        "the run is quarantined"
    } else if idle_seconds < u64::from(limit) || expected.is_some_and(|digest| digest != run_digest(record)) {
        "the run is in use"
    } else if run.open_intents > 0 {
        "the run has an open intent"
    } else if has_open_approval(ctx.state, tenant, &run.subject, run_id) {
        "the run has an open approval"
    } else {
        let body = RunClosed { subject: run.subject.clone(), reason: RunCloseReason::Abandoned };
        return Ok(Event { run_id: Some(run_id.to_owned()), ..ctx.event(tenant, body) });
    };
    Err(Refusal::StillRetained { reason })
}

/// The subject's index lists approvals that are pending, or given and unused. A full index drops the latter, so the leader also checks.
fn has_open_approval(state: &impl StateRead, tenant: &TenantId, subject: &str, run_id: &str) -> bool {
    let index = state.named(StateKey::LeaseIndex, tenant, &[subject]);
    let Some(Record::LeaseIndex(index)) = index.as_deref() else { return false };
    index.approvals.iter().any(|id| {
        let approval = state.named(StateKey::Approval, tenant, &[id]);
        let Some(Record::Approval(known)) = approval.as_deref() else { return false };
        let is_open =
            known.status == ApprovalStatus::Pending || state.named(StateKey::PendingCall, tenant, &[id]).is_some();
        is_open && known.run_id.as_deref() == Some(run_id)
    })
}
