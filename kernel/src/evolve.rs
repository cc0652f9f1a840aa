//! `evolve`: what an event changes. It reads what the leaf says, and the state; nothing else, so that the state follows from the
//! leaves. Some events change the state by what a payload holds (a bundle's source, the arguments of a call): what derives from a payload must
//! not be in a leaf. Each payload is bound by the commitment in the leaf; where one was erased, the state says that it does not know.

mod approvals;
mod budgets;
mod conditions;
mod control;
mod counters;
mod counts;
mod credentials;
mod decided;
mod derived;
mod entry;
mod execution;
mod expiry;
mod fact_tables;
mod facts;
mod grants;
pub(crate) mod issuers;
mod ledger;
mod memory;
mod message;
pub(crate) mod offboarding;
mod open_calls;
mod orchestration;
mod pending_calls;
pub(crate) mod people;
mod run;
mod salted_keys;
mod scoped;
pub(crate) mod signing;
mod standing;
mod sums;
mod suspension;
mod tally;
mod tenant;

pub use decided::digest_of_call;
pub(crate) use decided::digest_of_inputs;
pub use entry::EntryFacts;
pub(crate) use execution::end_unredeemed;
pub use offboarding::keys_to_sweep;
pub(crate) use standing::of_approval as standing_of;

use assent_ledger::ids::TenantId;

use crate::command::KillTarget;
use crate::decide::event_key;
use crate::event::{ApplicationEvent, Event, EventBody, PayloadErased, PolicyDecision, plain_events};
use crate::state::keys::CallDigest;
use crate::state::{Record, StateKey, StateWrite};

/// Makes an event so.
pub fn evolve(state: &mut impl StateWrite, at: &EntryFacts, event: &Event) {
    evolve_read(state, at, event, None);
}

/// The same with the digest of a decision's call, where it is made already.
pub(crate) fn evolve_read(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, call: Option<CallDigest>) {
    advance(state, at, event);
    let tenant = &event.tenant;
    if let EventBody::PayloadErased(body) = &event.body {
        approvals::payload_erased(state, at, tenant, body.commitment);
    }
    match &event.body {
        plain_events!() => event.body.evolve_plain(state, tenant, at.time),
        EventBody::LedgerCreated(body) => ledger::created(state, at, body),
        EventBody::KeyEndorsed(body) => ledger::endorsed(state, body),
        EventBody::KeyRetired(body) => ledger::retired(state, body),
        EventBody::TenantCreated(body) => tenant::created(state, at, body),
        EventBody::PrincipalDisabled(body) => {
            tenant::principal_disabled(state, tenant, body);
            grants::stopped(state, at, tenant, &body.subject);
        }
        EventBody::BundleOffered(body) => tenant::bundle_offered(state, at, event, body),
        EventBody::BundleActivated(body) => tenant::bundle_activated(state, at, tenant, body),
        EventBody::RunOpened(body) => tenant::run_opened(state, at, event, body),
        EventBody::RunClosed(body) => {
            tenant::run_closed(state, at, event, body);
            orchestration::closed(state, event);
        }
        EventBody::KillSwitchSet(body) => {
            control::kill_switch_set(state, at, tenant, body);
            if let (KillTarget::Agent(subject), true) = (&body.target, body.engaged) {
                grants::stopped(state, at, tenant, subject);
            }
        }
        EventBody::RuntimeRulesSet(body) => control::runtime_set(state, event, body),
        EventBody::MemoryAccess(body) => memory::accessed(state, at, event, body),
        EventBody::AgentMessage(body) => message::checked(state, at, event, body),
        EventBody::Decision(body) => decision(state, at, event, body, call),
        EventBody::ToolRequest(_) | EventBody::ToolResponse(_) | EventBody::TokenExpired(_) => {
            executed(state, at, event)
        }
        EventBody::CapabilityGranted(body) => grants::granted(state, at, event, body),
        EventBody::CapabilityDelegated(body) => grants::delegated(state, at, event, body),
        EventBody::CapabilityRevoked(body) => grants::revoked(state, tenant, body),
        EventBody::CapabilityExpired(body) => grants::expired(state, tenant, body),
        EventBody::ApprovalRequested(body) => approvals::requested(state, event, body),
        EventBody::HitlDecision(body) => approvals::answered(state, at, event, body),
        EventBody::QuestionAnswered(body) => approvals::question_answered(state, at, tenant, body),
        EventBody::VoteSigned(body) => signing::vote_signed(state, at, tenant, body),
        EventBody::SignatureDemandSet(body) => signing::demand_set(state, tenant, body),
        EventBody::ApprovalExpired(body) => approvals::expired(state, at, tenant, body),
        EventBody::ApprovalVoid(body) => approvals::voided(state, at, tenant, body),
        EventBody::RunModeChanged(body) => run::mode_changed(state, at, event, body),
        EventBody::TaintAttached(body) => run::taint_attached(state, at, event, body),
        EventBody::RunStep(body) => run::step(state, at, event, body),
        EventBody::OrchestrationAdjusted(body) => orchestration::adjusted(state, at, event, body),
        EventBody::ExpirySwept(body) => expiry::swept(state, at, body),
        EventBody::ApplicationEvent(body) => application_event(state, at, event, body),
        // `advance` has done what these change.
        EventBody::BaseMarked(_)
        | EventBody::SpanSealed(_)
        | EventBody::SpanCosigned(_)
        | EventBody::SpanAnchored(_) => {}
    }
    signing::consume_authorization(state, tenant, &event.body);
    if matches!(event.body, EventBody::LedgerCreated(_) | EventBody::KernelActivated(_)) {
        ledger::version_began(state, at);
    }
    if matches!(&event.body, EventBody::KernelActivated(body) if body.previous < 13 && body.version >= 13) {
        people::index_all(state);
    }
}

/// Remembers an application event's id, if it has one.
fn application_event(state: &mut impl StateWrite, at: &EntryFacts, event: &Event, body: &ApplicationEvent) {
    if let (Some(recorder), Some(id)) = (&event.actor, &body.id) {
        execution::remember_effect(state, at, event_key(&event.tenant, recorder, body.source.as_deref(), id));
    }
}

/// Applies a decision about a call.
fn decision(
    state: &mut impl StateWrite,
    at: &EntryFacts,
    event: &Event,
    body: &PolicyDecision,
    call: Option<CallDigest>,
) {
    let tenant = &event.tenant;
    let call = call.or_else(|| decided::call_of(event, body));
    decided::decided(state, at, event, body, call);
    orchestration::decided(state, event, body);
    standing::decided(state, at, tenant, body);
    match body.effects.resumes {
        Some(before) => suspension::resumed(state, at, event, body, before),
        None => execution::decided(state, at, event, body, call),
    }
    grants::decided(state, tenant, body);
    approvals::decided(state, at, event, body);
}

/// Removes what the state holds of an erased payload.
pub(crate) fn payload_erased(state: &mut impl StateWrite, tenant: &TenantId, body: &PayloadErased) {
    pending_calls::payload_erased(state, tenant, body.commitment);
    suspension::payload_erased(state, body.entry);
    conditions::erased(state, tenant, (body.entry, body.commitment));
    derived::payload_erased(state, tenant, body.entry);
    salted_keys::erased(state, tenant, &body.commitment);
}

/// An execution begins, ends, or can no longer begin.
fn executed(state: &mut impl StateWrite, at: &EntryFacts, event: &Event) {
    let tenant = &event.tenant;
    match &event.body {
        EventBody::ToolRequest(body) => {
            orchestration::started(state, at, tenant, body);
            execution::requested(state, at, tenant, body);
        }
        EventBody::ToolResponse(body) => {
            orchestration::ended(state, tenant, body);
            execution::responded(state, at, event, body);
        }
        EventBody::TokenExpired(body) => execution::expired(state, tenant, body),
        _ => {}
    }
}

/// Every entry moves the time; tenants' entries count towards the next seal.
fn advance(state: &mut impl StateWrite, at: &EntryFacts, event: &Event) {
    let mut progress = crate::decide::progress(state);
    progress.time = at.time;
    progress.size = at.seq.size_after();
    if !event.tenant.is_system() {
        if progress.span_entries == 0 {
            progress.span_since = at.time;
        }
        progress.span_entries += 1;
    }
    ledger::advance_span(state, &mut progress, at, &event.body);
    state.put(StateKey::Progress, Record::Progress(progress));
}
