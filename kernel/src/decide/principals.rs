//! Subjects of a tenant: registered before they are allowed anything. A disabled one can be enabled again; its earlier leases,
//! waiting calls and decisions stay void. From kernel version 13 on, one switch covers all subjects of a person.

use assent_ledger::ids::TenantId;

use super::context::Context;
use super::credentials;
use super::people::{Person, is_disabled, is_disabled_person};
use crate::event::{
    Event, NAME_ROLE, OwnerSet, PayloadIntent, PersonLinked, PersonNamed, PersonUnlinked, PrincipalDisabled,
    PrincipalEnabled, PrincipalRegistered,
};
use crate::limits::PERSON_SUBJECTS_MAX;
use crate::refusal::Refusal;
use crate::rules::Version;
use crate::state::keys::PersonRecord;
use crate::state::{Record, StateKey, StateRead};

/// From kernel version 13 on the system tenant has principals too, so that an operator can be disabled.
fn require_tenant<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId) -> Result<(), Refusal> {
    if Version::in_force(ctx.state).knows_people() {
        credentials::require_tenant(ctx, tenant)
    } else {
        ctx.enabled_tenant(tenant).map(drop)
    }
}

/// Makes a subject known.
pub(super) fn register<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    subject: &str,
    owner: Option<&str>,
) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    if is_disabled(ctx.state, tenant, subject).is_some() {
        return Err(Refusal::PrincipalExists);
    }
    let body = PrincipalRegistered { subject: subject.to_owned(), owner: owner.map(str::to_owned) };
    Ok(vec![ctx.event(tenant, body)])
}

/// Disables a subject, and those that are linked to it. Each gets an entry, so that it stays disabled if a restore or an admin removes the link.
pub(super) fn disable<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    subject: &str,
) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    require_enabled(ctx, tenant, subject)?;
    let subjects = switched(ctx.state, tenant, subject, true);
    if tenant.is_system() && credentials::stops_last_operator(ctx, &subjects) {
        return Err(Refusal::LastOperator);
    }
    let mut events = Vec::new();
    for subject in subjects {
        if is_disabled(ctx.state, tenant, &subject).is_none() {
            events.push(ctx.event(tenant, PrincipalRegistered { subject: subject.clone(), owner: None }));
        }
        events.push(ctx.event(tenant, PrincipalDisabled { subject }));
    }
    Ok(events)
}

/// Enables a subject, and the principals that are linked to it.
pub(super) fn enable<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    subject: &str,
) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    if !is_disabled(ctx.state, tenant, subject).ok_or(Refusal::PrincipalUnknown)? {
        return Err(Refusal::Unchanged);
    }
    let subjects = switched(ctx.state, tenant, subject, false);
    Ok(subjects.into_iter().map(|subject| ctx.event(tenant, PrincipalEnabled { subject })).collect())
}

/// The subjects of a person that are not yet as they are to be.
fn switched(state: &impl StateRead, tenant: &TenantId, subject: &str, disabled: bool) -> Vec<String> {
    let all = core::iter::once(subject.to_owned()).chain(PersonRecord::of(state, tenant, subject).linked);
    all.filter(|subject| is_disabled(state, tenant, subject).unwrap_or(false) != disabled).collect()
}

/// The subject must be known and enabled.
pub(super) fn require_enabled<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    subject: &str,
) -> Result<(), Refusal> {
    match is_disabled(ctx.state, tenant, subject) {
        Some(true) => Err(Refusal::PrincipalDisabled),
        Some(false) => Ok(()),
        None => Err(Refusal::PrincipalUnknown),
    }
}

pub(super) fn set_owner<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    body: OwnerSet,
) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    match ctx.state.named(StateKey::Principal, tenant, &[&body.subject]).as_deref() {
        Some(Record::Principal(known)) if known.owner == body.owner => Err(Refusal::Unchanged),
        Some(Record::Principal(_)) => Ok(vec![ctx.event(tenant, body)]),
        _ => Err(Refusal::PrincipalUnknown),
    }
}

pub(super) fn link<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    body: PersonLinked,
) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    let [one, other] = [&body.subject, &body.other].map(|subject| Person::of(ctx.state, tenant, subject));
    if one.has_subject(&body.other) {
        return Err(Refusal::Unchanged);
    }
    // Otherwise a link would disable somebody without an entry that says so.
    if [&body.subject, &body.other].iter().any(|subject| is_disabled_person(ctx.state, tenant, subject)) {
        return Err(Refusal::PrincipalDisabled);
    }
    if one.subjects().chain(other.subjects()).count() > PERSON_SUBJECTS_MAX {
        return Err(Refusal::Malformed { field: "a person's subjects", expected: "at most 8; unlink one first" });
    }
    Ok(vec![ctx.event(tenant, body.clone())])
}

pub(super) fn unlink<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    subject: &str,
) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    let known = PersonRecord::of(ctx.state, tenant, subject);
    if known == PersonRecord::default() && is_disabled(ctx.state, tenant, subject).is_none() {
        return Err(Refusal::PrincipalUnknown);
    }
    if known.is_separate && known.linked.is_empty() {
        return Err(Refusal::Unchanged);
    }
    Ok(vec![ctx.event(tenant, PersonUnlinked { subject: subject.to_owned() })])
}

pub(super) fn name<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    subject: &str,
    name: &[u8],
) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    let payloads = vec![PayloadIntent::text(NAME_ROLE, name)];
    Ok(vec![Event { payloads, ..ctx.event(tenant, PersonNamed { subject: subject.to_owned() }) }])
}
