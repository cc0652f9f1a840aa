//! Credentials: the roles that a tenant can give, names unique within it, tokens unique on the ledger.

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::context::{Context, ledger};
use super::principals;
use crate::command::{NewCredential, Role};
use crate::event::{CredentialRegistered, CredentialRevoked, Event, OperatorRecovered};
use crate::refusal::Refusal;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{CredentialRecord, OperatorsRecord};
use crate::state::{Record, StateKey, StateRead};

/// Makes a credential known.
pub(super) fn register<S: StateRead>(ctx: &Context<'_, S>, new: &NewCredential) -> Result<Vec<Event>, Refusal> {
    let tenant = &new.tenant;
    // Roles of the whole ledger live in the system tenant, all others in a tenant of their own; auditors and monitors are of both kinds.
    let fits = match new.role {
        Role::Operator => tenant.is_system(),
        Role::TenantAdmin | Role::Agent | Role::Approver | Role::Reporter => !tenant.is_system(),
        Role::Auditor | Role::Monitor => true,
        // Nodes prove themselves by certificate; a token never makes one.
        Role::Node => false,
    };
    if !fits {
        return Err(Refusal::RoleNotOfTenant { role: new.role });
    }
    require_tenant(ctx, tenant)?;
    if let Some(subject) = new.subject.as_deref().filter(|_| new.role == Role::Agent) {
        principals::require_enabled(ctx, tenant, subject)?;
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

/// Ends a credential.
pub(super) fn revoke<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, name: &str) -> Result<Vec<Event>, Refusal> {
    require_tenant(ctx, tenant)?;
    let found = ctx.state.get(&StateKey::CredentialName(tenant.clone(), name.to_owned()));
    let Some(Record::CredentialName(found)) = found.as_deref() else { return Err(Refusal::CredentialUnknown) };
    match ctx.state.get(&StateKey::Credential(found.token_hash)).as_deref() {
        Some(Record::Credential(credential)) if credential.revoked => Err(Refusal::CredentialRevoked),
        Some(Record::Credential(_)) if is_last_operator(ctx, tenant, name, found.token_hash) => {
            Err(Refusal::LastOperator)
        }
        Some(Record::Credential(_)) => {
            let body = CredentialRevoked { name: name.to_owned(), token_hash: found.token_hash };
            Ok(vec![ctx.event(tenant, body)])
        }
        _ => Err(Refusal::CredentialUnknown),
    }
}

/// A tenant's credential by its name, revoked or not.
pub(super) fn named(state: &impl StateRead, tenant: &TenantId, name: &str) -> Option<CredentialRecord> {
    let found = state.named(StateKey::CredentialName, tenant, &[name])?;
    let Record::CredentialName(found) = &*found else { return None };
    match &*state.get(&StateKey::Credential(found.token_hash))? {
        Record::Credential(credential) => Some(credential.clone()),
        _ => None,
    }
}

/// Only operators revoke in the system tenant, and the caller's credential is valid: an operator remains unless it revokes itself.
fn is_last_operator<S: StateRead>(ctx: &Context<'_, S>, tenant: &TenantId, name: &str, token: Hash) -> bool {
    let is_valid = |other: &Hash| matches!(ctx.state.get(&StateKey::Credential(*other)).as_deref(), Some(Record::Credential(known)) if !known.revoked);
    tenant.is_system()
        && ctx.command.caller.credential == name
        && Rules::of(version_in_force(ctx.state)).an_operator_remains
        && !OperatorsRecord::of(ctx.state).tokens.iter().any(|other| *other != token && is_valid(other))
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
