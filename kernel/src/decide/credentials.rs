//! Credentials: the roles that a tenant can give, names unique within it, tokens unique on the ledger.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};

use super::context::{Context, ledger};
use super::people::{Person, is_disabled_person};
use super::principals;
use crate::command::{Caller, NewCredential, Role};
use crate::event::{CredentialExpirySet, CredentialRegistered, CredentialRevoked, Event, OperatorRecovered};
use crate::refusal::Refusal;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{CredentialRecord, CredentialTermsRecord, IssuerOptionsRecord, OperatorsRecord, Vote};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::{EXCHANGED_PREFIX, VerifiedIdentity, is_exchanged_by, issuer_entry_of};

/// Makes a credential known.
pub(super) fn register<S: StateRead>(ctx: &Context<'_, S>, new: &NewCredential) -> Result<Vec<Event>, Refusal> {
    let tenant = &new.tenant;
    require_role(tenant, new.role)?;
    require_tenant(ctx, tenant)?;
    if let Some(subject) = new.subject.as_deref().filter(|_| new.role == Role::Agent) {
        principals::require_enabled(ctx, tenant, subject)?;
    }
    if new.subject.as_deref().is_some_and(|subject| is_disabled_person(ctx.state, tenant, subject)) {
        return Err(Refusal::PrincipalDisabled);
    }
    if new.name.starts_with(EXCHANGED_PREFIX) && crate::rules::knows_people(ctx.state) {
        return Err(Refusal::Malformed { field: "name", expected: "a name that does not begin with exchanged/" });
    }
    let name = StateKey::CredentialName(tenant.clone(), new.name.clone());
    if ctx.state.get(&name).is_some() || ctx.state.get(&StateKey::Credential(new.token_hash)).is_some() {
        return Err(Refusal::CredentialExists);
    }
    let body = CredentialRegistered {
        name: new.name.clone(),
        role: new.role,
        subject: new.subject.clone(),
        token_hash: new.token_hash,
    };
    Ok(vec![ctx.event(tenant, body)])
}

/// The role must be one that the tenant can give.
pub(super) fn require_role(tenant: &TenantId, role: Role) -> Result<(), Refusal> {
    // Roles of the whole ledger live in the system tenant, all others in a tenant of their own; auditors and monitors are of both kinds.
    let fits = match role {
        Role::Operator => tenant.is_system(),
        Role::TenantAdmin | Role::Agent | Role::Approver | Role::Reporter | Role::Reviewer | Role::Recorder => {
            !tenant.is_system()
        }
        Role::Auditor | Role::Monitor => true,
        // Nodes prove themselves by certificate; a token never makes one.
        Role::Node => false,
    };
    if fits { Ok(()) } else { Err(Refusal::RoleNotOfTenant { role }) }
}

/// Registers a credential that expires.
pub(super) fn register_expiring<S: StateRead>(
    ctx: &Context<'_, S>,
    new: &NewCredential,
    expires: Time,
) -> Result<Vec<Event>, Refusal> {
    require_future(ctx, expires)?;
    let mut events = register(ctx, new)?;
    let body = CredentialExpirySet { expires, name: new.name.clone(), token_hash: new.token_hash };
    events.push(ctx.event(&new.tenant, body));
    Ok(events)
}

/// Ends a credential.
pub(super) fn revoke<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, name: &str) -> Result<Vec<Event>, Refusal> {
    let token_hash = endable(ctx, tenant, name)?;
    Ok(vec![ctx.event(tenant, CredentialRevoked { name: name.to_owned(), token_hash })])
}

/// Sets a credential's expiry. An expiry is never postponed: a leaked token must not become valid again.
pub(super) fn expire<S: StateRead>(
    ctx: &Context<'_, S>,
    tenant: &TenantId,
    name: &str,
    expires: Time,
) -> Result<Vec<Event>, Refusal> {
    let token_hash = endable(ctx, tenant, name)?;
    require_future(ctx, expires)?;
    match CredentialTermsRecord::of(ctx.state, token_hash) {
        Some(known) if known.expires == expires => Err(Refusal::Unchanged),
        Some(known) if known.expires < expires => {
            let expected = "before the credential's current expiry; issue a new credential instead";
            Err(Refusal::Malformed { field: "expires", expected })
        }
        _ => Ok(vec![ctx.event(tenant, CredentialExpirySet { expires, name: name.to_owned(), token_hash })]),
    }
}

fn require_future<S: StateRead>(ctx: &Context<'_, S>, expires: Time) -> Result<(), Refusal> {
    let expected = "in the future, and before the year 10000";
    if ctx.now < expires && expires <= Time::MAX {
        Ok(())
    } else {
        Err(Refusal::Malformed { field: "expires", expected })
    }
}

/// The token hash of a credential that may be revoked or made to expire.
fn endable<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, name: &str) -> Result<Hash, Refusal> {
    let is_operator = super::caller::is_operator(ctx.state, &ctx.command.caller);
    match require_tenant(ctx, tenant) {
        // Its credentials can still read, and enabling the tenant first would let a stolen one write.
        Err(Refusal::TenantDisabled)
            if is_operator && Rules::of(version_in_force(ctx.state)).disabled_tenants_revoke => {}
        other => other?,
    }
    let token = token_of(ctx.state, tenant, name).ok_or(Refusal::CredentialUnknown)?;
    match ctx.state.get(&StateKey::Credential(token)).as_deref() {
        Some(Record::Credential(credential)) if credential.revoked => Err(Refusal::CredentialRevoked),
        Some(Record::Credential(credential)) if is_last_operator(ctx, credential, token) => Err(Refusal::LastOperator),
        Some(Record::Credential(_)) => Ok(token),
        _ => Err(Refusal::CredentialUnknown),
    }
}

/// The token hash of a tenant's credential.
pub(super) fn token_of(state: &impl StateRead, tenant: &TenantId, name: &str) -> Option<Hash> {
    match state.named(StateKey::CredentialName, tenant, &[name]).as_deref() {
        Some(Record::CredentialName(found)) => Some(found.token_hash),
        _ => None,
    }
}

/// The terms of a tenant's credential, if it expires.
pub(super) fn terms(state: &impl StateRead, tenant: &TenantId, name: &str) -> Option<CredentialTermsRecord> {
    CredentialTermsRecord::of(state, token_of(state, tenant, name)?)
}

/// The verified identity of a caller that exchanged a token.
pub(super) fn identity(state: &impl StateRead, caller: &Caller) -> Option<VerifiedIdentity> {
    // The prefix spares all other callers the lookups.
    caller.credential.starts_with(EXCHANGED_PREFIX).then(|| terms(state, &caller.tenant, &caller.credential))??.identity
}

/// A tenant's credential by its name, revoked or not.
pub(super) fn named(state: &impl StateRead, tenant: &TenantId, name: &str) -> Option<CredentialRecord> {
    match &*state.get(&StateKey::Credential(token_of(state, tenant, name)?))? {
        Record::Credential(credential) => Some(credential.clone()),
        _ => None,
    }
}

/// The role of a vote's credential, if its votes count. They outlive its expiry, but neither its revocation nor its issuer's terms.
pub(super) fn voting_role(state: &impl StateRead, tenant: &TenantId, vote: &Vote) -> Option<Role> {
    let name = &vote.credential;
    let (role, entry) = match named(state, tenant, name) {
        Some(known) if known.revoked => return None,
        Some(known) => (known.role, terms(state, tenant, name).and_then(|it| it.issuer_entry)),
        // Only exchanged credentials that were not revoked leave the state.
        None => {
            let role = Role::ALL.into_iter().find(|role| is_exchanged_by(name, *role, Some(&vote.approver)));
            (role.unwrap_or(Role::Agent), Some(issuer_entry_of(name)?))
        }
    };
    let stands = |entry| {
        IssuerOptionsRecord::standing(state, tenant, entry)
            .is_some_and(|terms| terms.keeps(state, tenant, &vote.approver, role))
    };
    entry.is_none_or(stands).then_some(role)
}

/// An operator that does not expire must remain. Only operators act in the system tenant, and the caller's credential is valid, so the caller
/// remains unless it is the target or expires. A restore may revoke the last one, because its signer can register another.
fn is_last_operator<S: StateRead>(ctx: &Context<'_, S>, target: &CredentialRecord, token: Hash) -> bool {
    let expires = |token: Hash| CredentialTermsRecord::of(ctx.state, token).is_some();
    let caller = &ctx.command.caller.credential;
    target.role == Role::Operator
        && !expires(token)
        && (*caller == target.name || terms(ctx.state, &target.tenant, caller).is_some())
        && Rules::of(version_in_force(ctx.state)).an_operator_remains
        && !OperatorsRecord::of(ctx.state)
            .tokens
            .iter()
            .any(|other| *other != token && lasting_operator(ctx.state, *other).is_some())
}

/// An operator's credential, unless it is revoked, disabled or has an expiry.
fn lasting_operator(state: &impl StateRead, token: Hash) -> Option<CredentialRecord> {
    let Record::Credential(known) = &*state.get(&StateKey::Credential(token))? else { return None };
    let is_disabled = known.subject.as_deref().is_some_and(|subject| is_disabled_person(state, &known.tenant, subject));
    (!known.revoked && !is_disabled && CredentialTermsRecord::of(state, token).is_none()).then(|| known.clone())
}

/// Whether disabling these subjects of the system tenant leaves no lasting operator. If none is known, the caller must remain.
pub(super) fn stops_last_operator<S: StateRead>(ctx: &Context<'_, S>, subjects: &[String]) -> bool {
    let (caller, system) = (&ctx.command.caller, TenantId::system());
    let is_stopped = |own: &Option<String>| {
        let person = own.as_deref().map(|own| Person::of(ctx.state, &system, own));
        person.is_some_and(|person| subjects.iter().any(|subject| person.answers_to(&system, subject)))
    };
    // A restore has no credential, and its signer can register another operator. A replay may not know which one was used.
    let Some(own) = token_of(ctx.state, &system, &caller.credential) else { return false };
    let tokens = OperatorsRecord::of(ctx.state).tokens.into_iter().chain([own]);
    let lasting: Vec<_> = tokens.filter_map(|token| lasting_operator(ctx.state, token)).collect();
    lasting.iter().all(|operator| is_stopped(&operator.subject)) && (!lasting.is_empty() || is_stopped(&caller.subject))
}

/// Registers the operator of a statement by the root key. It is usable once, because a name and a token stay taken after their revocation.
pub(super) fn recover<S: StateRead>(ctx: &Context<'_, S>, statement: OperatorRecovered) -> Result<Vec<Event>, Refusal> {
    let ledger = ledger(ctx.state).ok_or(Refusal::NotCreated)?;
    let refused = |reason: &str| Err(Refusal::KeyRefused { reason: reason.to_owned() });
    if ledger.root_key.verify(statement.text(&ledger.origin).as_bytes(), &statement.signature).is_err() {
        return refused("the statement is not signed by this ledger's root key for this ledger's origin");
    }
    if statement.expires <= ctx.now {
        return refused("the statement has expired; sign a new one");
    }
    let (tenant, name, token_hash) = (TenantId::system(), statement.name.clone(), statement.token_hash);
    let mut events = vec![ctx.event(&tenant, statement)];
    events.extend(register(ctx, &NewCredential { tenant, name, token_hash, role: Role::Operator, subject: None })?);
    Ok(events)
}

/// The system tenant needs no record; whoever may act in it was found to be its operator.
pub(super) fn require_tenant<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId) -> Result<(), Refusal> {
    if tenant.is_system() { Ok(()) } else { ctx.enabled_tenant(tenant).map(|_| ()) }
}
