//! Control commands: switches, settings, erasure, versions.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Seq, TenantId, Time};
use assent_ledger::signing::PolicyChange;

use super::context::{Context, ledger, progress};
use super::spans::retention_days;
use super::{credentials, holds, policy, signers};
use crate::command::{ControlCommand, KillTarget, PayloadReadCount, RefusalCount, Role, TenantSettings};
use crate::event::{
    EntriesLost, Event, EventBody, JUSTIFICATION_ROLE, KernelActivated, KillSwitchSet, LedgerRestored,
    OperatorRecovered, PayloadErased, PayloadIntent, PayloadsRead, RequestsRefused, RetentionSet, StorageChecked,
    TenantConfigured, TenantDisabled,
};
use crate::limits::{KERNEL_VERSION, KERNEL_VERSIONS};
use crate::reason::ReasonCode;
use crate::refusal::Refusal;
use crate::state::keys::{KillSwitchRecord, RestoredRecord, TenantRecord};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::is_exchanged_by;

/// Decides a control command.
pub(super) fn control<S: StateRead>(ctx: &Context<'_, S>, asked: &ControlCommand) -> Result<Vec<Event>, Refusal> {
    match asked {
        ControlCommand::ErasePayload { tenant, seq, commitment, justification } => {
            erase(ctx, tenant, *seq, *commitment, justification)
        }
        ControlCommand::ConfigureTenant { tenant, settings: new } => configure(ctx, tenant, *new),
        ControlCommand::SetTenantDisabled { tenant, disabled } => {
            if known_tenant(ctx, tenant)?.disabled == *disabled {
                return Err(Refusal::Unchanged);
            }
            Ok(vec![ctx.event(tenant, TenantDisabled { disabled: *disabled })])
        }
        ControlCommand::KillSwitch { tenant, target, engaged, justification } => {
            // A switch works on a disabled tenant too: it may be engaged before the tenant is enabled again.
            known_tenant(ctx, tenant)?;
            if is_engaged(ctx.state, tenant, target) == *engaged {
                return Err(Refusal::Unchanged);
            }
            let body = KillSwitchSet { engaged: *engaged, target: target.clone() };
            Ok(vec![justified(ctx, tenant, body, justification)])
        }
        ControlCommand::ActivateKernelVersion { version, supports } => activate(ctx, *version, supports),
        ControlCommand::EnablePrincipal { tenant, subject } => super::principals::enable(ctx, tenant, subject),
        ControlCommand::SetRuntimeRules { tenant, environment, source } => {
            policy::set_runtime(ctx, tenant, environment, source)
        }
        ControlCommand::SetRetention { tenant, days } => {
            // Every tenant needs the system's entries, which therefore have no class of their own.
            if tenant.is_system() {
                return Err(Refusal::TenantUnknown);
            }
            known_tenant(ctx, tenant)?;
            retain(ctx, tenant, *days)
        }
        ControlCommand::SetDefaultRetention { days } => retain(ctx, &TenantId::system(), *days),
        ControlCommand::RecordStorageCheck { storage, write_once, reason } => {
            if let Some(Record::StorageCheck(last)) = ctx.state.get(&StateKey::StorageCheck).as_deref()
                && (&last.storage, last.write_once, &last.reason, last.checked)
                    == (storage, *write_once, reason, ctx.now)
            {
                return Err(Refusal::Unchanged);
            }
            let body = StorageChecked { reason: reason.clone(), storage: storage.clone(), write_once: *write_once };
            Ok(vec![ctx.event(&TenantId::system(), body)])
        }
        &ControlCommand::RecoverOperator { ref name, token_hash, expires, signature } => {
            credentials::recover(ctx, OperatorRecovered { expires, name: name.clone(), signature, token_hash })
        }
        &ControlCommand::RecordRestore { lineage, root } => {
            if RestoredRecord::of(ctx.state).is_some_and(|last| last.root == root) {
                return Err(Refusal::Unchanged);
            }
            Ok(vec![ctx.event(&TenantId::system(), LedgerRestored { lineage, root })])
        }
        ControlCommand::RecordPayloadReads(count) => record_reads(ctx, count),
        ControlCommand::RecordLoss { tenant, lineage, since } => record_loss(ctx, tenant, *lineage, *since),
    }
}

fn record_loss<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    lineage: u32,
    since: Time,
) -> Result<Vec<Event>, Refusal> {
    if !tenant.is_system() {
        known_tenant(ctx, tenant)?;
    }
    let restore = RestoredRecord::of(ctx.state).filter(|restore| since <= restore.time);
    let from = restore.ok_or(Refusal::Malformed { field: "since", expected: "a time before a recorded restore" })?.seq;
    Ok(vec![ctx.event(tenant, EntriesLost { from, lineage, since })])
}

fn retain<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, days: u32) -> Result<Vec<Event>, Refusal> {
    if retention_days(ctx.state, tenant, progress(ctx.state).span_start) == days {
        return Err(Refusal::Unchanged);
    }
    Ok(vec![ctx.event(tenant, RetentionSet { days })])
}

fn configure<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    new: TenantSettings,
) -> Result<Vec<Event>, Refusal> {
    ctx.enabled_tenant(tenant)?;
    if settings(ctx.state, tenant) == new {
        return Err(Refusal::Unchanged);
    }
    if new.observe {
        signers::require_authorization(ctx, tenant, &PolicyChange::Observe)?;
    }
    Ok(vec![ctx.event(tenant, TenantConfigured { settings: new })])
}

/// The reads have happened, so they are recorded for a disabled tenant and a revoked or expired reader too.
fn record_reads<S: StateRead>(ctx: &Context<'_, S>, count: &PayloadReadCount) -> Result<Vec<Event>, Refusal> {
    if !count.tenant.is_system() {
        known_tenant(ctx, &count.tenant)?;
    }
    known_credential(ctx.state, &count.reader_tenant, &count.reader, count.role, count.subject.as_deref())?;
    Ok(vec![ctx.event(&count.tenant, PayloadsRead::from(count))])
}

/// Records a count of refused requests, also for a revoked credential or a disabled tenant.
pub(super) fn record_refusals<S: StateRead>(ctx: &Context<'_, S>, count: &RefusalCount) -> Result<Vec<Event>, Refusal> {
    if !count.tenant.is_system() {
        known_tenant(ctx, &count.tenant)?;
    }
    known_credential(ctx.state, &count.tenant, &count.credential, count.role, count.subject.as_deref())?;
    Ok(vec![ctx.event(&count.tenant, RequestsRefused::from(count))])
}

/// Fails unless a count names a registered credential, or an exchanged one that may have been removed since.
fn known_credential(
    state: &impl StateRead,
    tenant: &TenantId,
    name: &str,
    role: Role,
    subject: Option<&str>,
) -> Result<(), Refusal> {
    let is_known = match credentials::named(state, tenant, name) {
        Some(known) => known.role == role && known.subject.as_deref() == subject,
        None => is_exchanged_by(name, role, subject),
    };
    if is_known { Ok(()) } else { Err(Refusal::CredentialUnknown) }
}

/// A tenant's settings; those that nobody set are the default.
pub fn settings(state: &impl StateRead, tenant: &TenantId) -> TenantSettings {
    match state.get(&StateKey::TenantSettings(tenant.clone())).as_deref() {
        Some(Record::TenantSettings(record)) => record.settings,
        _ => TenantSettings::default(),
    }
}

/// The kill switch that stops a call: the tenant's, one of the subjects' (the caller first, then those on whose behalf it acts), or
/// the tool's.
pub fn killed<'a>(
    state: &impl StateRead,
    tenant: &TenantId,
    subjects: impl IntoIterator<Item = &'a str>,
    tool: Option<&str>,
) -> Option<ReasonCode> {
    if is_engaged(state, tenant, &KillTarget::<&str>::Tenant) {
        return Some(ReasonCode::KillSwitchTenant);
    }
    if subjects.into_iter().any(|subject| is_engaged(state, tenant, &KillTarget::Agent(subject))) {
        return Some(ReasonCode::KillSwitchAgent);
    }
    let killed = tool.is_some_and(|tool| is_engaged(state, tenant, &KillTarget::Tool(tool)));
    killed.then_some(ReasonCode::KillSwitchTool)
}

/// Whether one of the switches that concern a call was engaged at `since` or later, even if it was released again: what was
/// allowed before must not run after it.
pub fn killed_since<'a>(
    state: &impl StateRead,
    tenant: &TenantId,
    subjects: impl IntoIterator<Item = &'a str>,
    tool: &'a str,
    since: Seq,
) -> bool {
    let agents = subjects.into_iter().map(KillTarget::Agent);
    let all = [KillTarget::Tenant, KillTarget::Tool(tool)].into_iter().chain(agents);
    all.into_iter().any(|target| switch(state, tenant, &target).is_some_and(|known| known.engaged_at >= since))
}

pub(super) fn is_engaged(state: &impl StateRead, tenant: &TenantId, target: &KillTarget<impl AsRef<str>>) -> bool {
    switch(state, tenant, target).is_some_and(|known| known.engaged)
}

fn switch(state: &impl StateRead, tenant: &TenantId, target: &KillTarget<impl AsRef<str>>) -> Option<KillSwitchRecord> {
    match state.named(StateKey::KillSwitch, tenant, &target.key_parts()).as_deref() {
        Some(Record::KillSwitch(known)) => Some(known.clone()),
        _ => None,
    }
}

pub(super) fn known_tenant<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId) -> Result<TenantRecord, Refusal> {
    match ctx.state.get(&StateKey::Tenant(tenant.clone())).as_deref() {
        Some(Record::Tenant(record)) => Ok(record.clone()),
        _ => Err(Refusal::TenantUnknown),
    }
}

/// An event with the reason in words as its payload, if one was given.
pub(super) fn justified<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    body: impl Into<EventBody>,
    justification: &[u8],
) -> Event {
    let mut event = ctx.event(tenant, body);
    if !justification.is_empty() {
        let content_type = "text/plain; charset=utf-8".to_owned();
        event.payloads.push(PayloadIntent { role: JUSTIFICATION_ROLE, content_type, bytes: justification.to_vec() });
    }
    event
}

/// Whether the entry commits to such a payload only the store knows; naming another one destroys nothing.
fn erase<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    entry: Seq,
    commitment: Hash,
    justification: &[u8],
) -> Result<Vec<Event>, Refusal> {
    known_tenant(ctx, tenant)?;
    if is_erased(ctx.state, tenant, &commitment) {
        return Err(Refusal::Unchanged);
    }
    holds::require_none(ctx.state, tenant, &(entry.0..entry.0.saturating_add(1)))?;
    Ok(vec![justified(ctx, tenant, PayloadErased { commitment, entry }, justification)])
}

/// Whether a payload was erased.
pub fn is_erased(state: &impl StateRead, tenant: &TenantId, commitment: &Hash) -> bool {
    state.get(&StateKey::ErasedPayload(tenant.clone(), *commitment)).is_some()
}

/// A version that this build does not know would stop its replicas, so that it is refused. That every member supports the version
/// is checked by the machine, which knows the members.
fn activate<S: StateRead>(ctx: &Context<'_, S>, version: u32, supports: &[NodeId]) -> Result<Vec<Event>, Refusal> {
    let previous = ledger(ctx.state).ok_or(Refusal::NotCreated)?.kernel_version;
    if version == previous {
        return Err(Refusal::Unchanged);
    }
    if version < previous || !KERNEL_VERSIONS.contains(&version) {
        return Err(Refusal::OtherKernel { version: KERNEL_VERSION });
    }
    let mut supports = supports.to_vec();
    supports.sort_unstable();
    supports.dedup();
    Ok(vec![ctx.event(&TenantId::system(), KernelActivated { previous, supports, version })])
}
