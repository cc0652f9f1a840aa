//! Seals, cosignatures and anchors: each exactly once and in that order; whatever comes late or twice changes nothing.

use assent_ledger::ids::{Seq, TenantId, TreeSize};
use assent_ledger::seal::{SealReason, SpanAnchored, SpanCosigned};

use super::context::{Context, progress};
use crate::event::Event;
use crate::refusal::Refusal;
use crate::state::keys::CosignedRecord;
use crate::state::{Record, StateKey, StateRead};

/// A seal that is to be made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SealIntent {
    /// Why.
    pub reason: SealReason,
    /// First entry of the span.
    pub span_start: Seq,
}

/// Seals the open span. A span without an entry is sealed too: silence must be attested.
pub(super) fn seal<S: StateRead>(
    ctx: &Context<'_, S>,
    reason: SealReason,
    expected_start: TreeSize,
) -> Result<SealIntent, Refusal> {
    let progress = progress(ctx.state);
    let span_start = progress.span_start;
    if expected_start.0 != span_start.0 {
        return Err(Refusal::StaleSeal { span_start });
    }
    // Only the last seal can be cosigned: a second one would leave a span that no archive could ever close.
    if progress.cosigned.as_ref().map_or(TreeSize(0), |last| last.size) < progress.sealed {
        return Err(Refusal::SealPending { sealed: progress.sealed });
    }
    Ok(SealIntent { reason, span_start })
}

/// Records the cosignatures of the last seal's checkpoint.
pub(super) fn cosigned<S: StateRead>(ctx: &Context<'_, S>, body: &SpanCosigned) -> Result<Vec<Event>, Refusal> {
    let progress = progress(ctx.state);
    let newer = progress.cosigned.as_ref().is_none_or(|last| body.size > last.size);
    if progress.sealed == TreeSize(0) || body.size != progress.sealed || !newer {
        return Err(Refusal::StaleCosigned { sealed: progress.sealed });
    }
    Ok(vec![ctx.event(&TenantId::system(), body.clone())])
}

/// Records that a cosigned span is in WORM storage.
pub(super) fn anchored<S: StateRead>(ctx: &Context<'_, S>, body: &SpanAnchored) -> Result<Vec<Event>, Refusal> {
    let span = awaiting_anchor(ctx.state, body.size);
    if span.is_none_or(|span| span.checkpoint != body.checkpoint || span.manifest != body.manifest) {
        return Err(Refusal::StaleAnchored);
    }
    Ok(vec![ctx.event(&TenantId::system(), body.clone())])
}

/// The cosigned span of a size, if its anchor can be recorded now.
pub fn awaiting_anchor(state: &impl StateRead, size: TreeSize) -> Option<CosignedRecord> {
    let progress = progress(state);
    if size <= progress.anchored {
        return None;
    }
    match state.get(&StateKey::Backlog(size.0)).as_deref() {
        Some(Record::Backlog(span)) => Some(span.clone()),
        _ => progress.cosigned.filter(|last| last.size == size),
    }
}

/// A tenant's retention class in the span that begins at `span_start`; 0 where nobody set one. It never changes once the span is sealed.
pub fn retention_days(state: &impl StateRead, tenant: &TenantId, span_start: Seq) -> u32 {
    crate::classes::days_at(state, |before| StateKey::Retention(tenant.clone(), before), span_start)
}
