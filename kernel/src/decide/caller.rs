//! Who may do what: the role that each command needs, and whether the credential still is what the node took it for.

use assent_ledger::ids::Time;

use crate::command::{Caller, Command, CommandBody, Role};
use crate::refusal::Refusal;
use crate::rules::Version;
use crate::state::keys::Lapse;
use crate::state::{Record, StateKey, StateRead};

/// Checks role, tenant and credential of a command's caller.
pub(super) fn check(state: &impl StateRead, command: &Command, now: Time) -> Result<(), Refusal> {
    let caller = &command.caller;
    let role = caller.role;
    let permitted = command.body.permitted();
    if !(permitted.contains(&role) || (permitted.contains(&Role::Operator) && is_operator(state, caller))) {
        return Err(Refusal::RoleNotPermitted { role, command: command.body.name() });
    }
    match role {
        Role::Operator | Role::Node if caller.tenant.is_system() => {}
        Role::Operator | Role::Node => return Err(Refusal::OtherTenant),
        // Whatever else a credential may do, it does in its own tenant.
        _ if command.body.target().is_some_and(|tenant| *tenant != caller.tenant) => return Err(Refusal::OtherTenant),
        _ => {}
    }
    // Nodes authenticate each other by certificate, and before the genesis there is no credential: neither has a record.
    if role == Role::Node || matches!(command.body, CommandBody::Genesis(_)) {
        return Ok(());
    }
    check_credential(state, caller, now)
}

/// Whether the caller has an operator's rights. A restore has no credential; the root key authorizes it by signing its lineage.
pub(super) fn is_operator(state: &impl StateRead, caller: &Caller) -> bool {
    let is_restore = caller.role == Role::Node && caller.credential == Caller::RESTORE;
    caller.role == Role::Operator || (is_restore && Version::in_force(state).lets_restores_operate())
}

/// A revocation holds from its entry on, also for commands that were accepted before it and are committed behind it.
fn check_credential(state: &impl StateRead, caller: &Caller, now: Time) -> Result<(), Refusal> {
    let name = state.named(StateKey::CredentialName, &caller.tenant, &[&caller.credential]);
    let Some(Record::CredentialName(name)) = name.as_deref() else { return Err(Refusal::CredentialNotValid) };
    match state.get(&StateKey::Credential(name.token_hash)).as_deref() {
        Some(Record::Credential(known))
            if !known.revoked && known.role == caller.role && known.subject == caller.subject =>
        {
            Lapse::of_credential(state, known, name.token_hash, || now)
                .map_or(Ok(()), |_| Err(Refusal::CredentialNotValid))
        }
        _ => Err(Refusal::CredentialNotValid),
    }
}
