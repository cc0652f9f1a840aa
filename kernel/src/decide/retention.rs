//! Retention commands: legal holds, opt-ins, the end of a class, and off-boarding.

use std::collections::BTreeSet;
use std::ops::Range;

use assent_ledger::ids::{Seq, TenantId, Time};

use super::context::{Context, progress};
use super::control::{justified, known_tenant};
use super::signed_days;
use super::{caller, holds, idle_runs};
use crate::command::{Command, CommandBody, ControlCommand, RetentionCommand};
use crate::event::{
    Event, HoldPlaced, HoldReleased, RetentionConfigured, RetentionEnded, TenantOffboarded, TenantSwept,
};
use crate::limits::{DAY_MICROS, EXPIRED_RANGES_MAX, HOLDS_MAX};
use crate::refusal::Refusal;
use crate::state::keys::{ExpiredRecord, Hold, HoldsRecord, OffboardedRecord, RetentionPolicyRecord, RetentionRecord};
use crate::state::{Record, StateKey, StateRead};

pub(super) fn decide<S: StateRead>(ctx: &Context<'_, S>, command: &RetentionCommand) -> Result<Event, Refusal> {
    match command {
        RetentionCommand::PlaceHold { tenant, name, from, through, justification } => {
            let holds = own_holds(ctx, tenant)?;
            if let Some(known) = holds.iter().find(|hold| hold.name == *name) {
                let is_same = (known.from, known.through) == (*from, *through);
                return Err(if is_same { Refusal::Unchanged } else { Refusal::HoldExists });
            }
            if holds.len() >= HOLDS_MAX {
                return Err(Refusal::TooManyHolds { max: HOLDS_MAX });
            }
            Ok(justified(ctx, tenant, HoldPlaced { from: *from, name: name.clone(), through: *through }, justification))
        }
        RetentionCommand::ReleaseHold { tenant, name, justification } => {
            if own_holds(ctx, tenant)?.iter().all(|hold| hold.name != *name) {
                return Err(Refusal::HoldUnknown);
            }
            Ok(justified(ctx, tenant, HoldReleased { name: name.clone() }, justification))
        }
        RetentionCommand::Configure { tenant, destroy_expired, close_idle_seconds } => {
            known_tenant(ctx, tenant)?;
            let before = RetentionPolicyRecord::of(ctx.state, tenant).unwrap_or_default();
            let destroy_expired = destroy_expired.unwrap_or(before.destroy_expired);
            let close_idle_seconds = close_idle_seconds.unwrap_or(before.close_idle_seconds);
            if before == (RetentionPolicyRecord { destroy_expired, close_idle_seconds }) {
                return Err(Refusal::Unchanged);
            }
            Ok(ctx.event(tenant, RetentionConfigured { close_idle_seconds, destroy_expired }))
        }
        RetentionCommand::End { tenant, from, through, sealed } => end(ctx, tenant, *from, *through, *sealed),
        RetentionCommand::CloseIdleRun { tenant, run_id, idle_since, expected } => {
            idle_runs::close(ctx, tenant, run_id, *idle_since, *expected)
        }
        RetentionCommand::Offboard { tenant, justification } => {
            let created = known_tenant(ctx, tenant)?.created;
            holds::require_none(ctx.state, tenant, &(0..u64::MAX))?;
            Ok(justified(ctx, tenant, TenantOffboarded { created }, justification))
        }
        RetentionCommand::Sweep { tenant, decisions, last } => match OffboardedRecord::of(ctx.state, tenant) {
            None => Err(Refusal::StillRetained { reason: "the tenant is not off-boarded" }),
            Some(known) if known.swept => Err(Refusal::Unchanged),
            Some(_) => Ok(ctx.event(tenant, TenantSwept { decisions: decisions.clone(), last: *last })),
        },
    }
}

fn own_holds<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId) -> Result<Vec<Hold>, Refusal> {
    if !tenant.is_system() {
        known_tenant(ctx, tenant)?;
    }
    Ok(HoldsRecord::of(ctx.state, tenant).unwrap_or_default().holds)
}

/// The state has no past seals, so the leader supplies the last one's time. The entry repeats it for auditors.
fn end<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    from: Seq,
    through: Seq,
    sealed: Time,
) -> Result<Event, Refusal> {
    let created = known_tenant(ctx, tenant)?.created;
    let require = |condition: bool, reason| if condition { Ok(()) } else { Err(Refusal::StillRetained { reason }) };
    let policy = RetentionPolicyRecord::of(ctx.state, tenant).unwrap_or_default();
    require(policy.destroy_expired, "the tenant has not opted in")?;
    require(through.0 < progress(ctx.state).anchored.0, "the spans are not anchored")?;
    let range = from.0..through.0 + 1;
    holds::require_none(ctx.state, tenant, &range)?;
    let classes = class_ranges(ctx.state, tenant);
    let class = classes.iter().find(|(all, _)| all.contains(&from.0) && all.contains(&through.0));
    let days = class.ok_or(Refusal::StillRetained { reason: "the spans have different classes" })?.1;
    require(days > 0, "the spans have no class")?;
    let age_days = ctx.now.0.saturating_sub(sealed.max(created).0) / DAY_MICROS;
    require(age_days >= u64::from(days), "the class has not ended")?;
    let mut expired = ExpiredRecord::of(ctx.state, tenant).unwrap_or_default();
    if expired.ranges.iter().any(|(start, end)| holds::overlap(&(*start..*end), &range)) {
        return Err(Refusal::Unchanged);
    }
    expired.add(range);
    require(expired.ranges.len() <= EXPIRED_RANGES_MAX, "the tenant has too many separate expired ranges")?;
    Ok(ctx.event(tenant, RetentionEnded { days, from, sealed, through }))
}

/// A tenant's signed class in days for all positions, as ascending ranges of whole spans. Class 0 never ends.
pub fn class_ranges(state: &impl StateRead, tenant: &TenantId) -> Vec<(Range<u64>, u32)> {
    let mut starts = BTreeSet::from([0]);
    for owner in [tenant, &TenantId::system()] {
        let mut before = RetentionRecord::OPEN;
        while let Some(Record::Retention(class)) = state.get(&StateKey::Retention(owner.clone(), before)).as_deref() {
            before = class.since.0;
            starts.insert(before);
        }
    }
    let mut classes: Vec<_> = starts.into_iter().map(|start| (start, signed_days(state, tenant, Seq(start)))).collect();
    classes.dedup_by_key(|(_, days)| *days);
    let ends = classes.iter().skip(1).map(|(start, _)| *start).chain([u64::MAX]);
    classes.iter().zip(ends).map(|((start, days), end)| (*start..end, *days)).collect()
}

/// The positions at which a tenant's retention was recorded as ended, in ascending order.
pub fn expired_ranges(state: &impl StateRead, tenant: &TenantId) -> Vec<Range<u64>> {
    ExpiredRecord::of(state, tenant).unwrap_or_default().ranges.into_iter().map(|(start, end)| start..end).collect()
}

/// Whether a tenant was off-boarded.
pub fn is_offboarded(state: &impl StateRead, tenant: &TenantId) -> bool {
    state.get(&StateKey::Offboarded(tenant.clone())).is_some()
}

/// Refuses commands by or about an off-boarded tenant. Even a denied call would store its arguments.
pub(super) fn refuse_offboarded(state: &impl StateRead, command: &Command) -> Result<(), Refusal> {
    // Its entries stay, so access to them and holds on them can still be managed.
    let is_exempt = match &command.body {
        CommandBody::RevokeCredential { .. } | CommandBody::RecordRefusedRequests(_) => true,
        CommandBody::Retention(body) if caller::is_operator(state, &command.caller) => {
            matches!(**body, RetentionCommand::PlaceHold { .. } | RetentionCommand::ReleaseHold { .. })
        }
        CommandBody::Retention(body) => matches!(**body, RetentionCommand::Sweep { .. }),
        CommandBody::Control(body) => {
            matches!(**body, ControlCommand::RecordPayloadReads(_) | ControlCommand::RecordLoss { .. })
        }
        _ => false,
    };
    let tenant = command.body.target().unwrap_or(&command.caller.tenant);
    if !is_exempt && is_offboarded(state, tenant) { Err(Refusal::TenantOffboarded) } else { Ok(()) }
}
