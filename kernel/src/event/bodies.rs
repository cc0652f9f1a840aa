//! Bodies of the events of tenants: who belongs to them, what policy holds, which runs are open.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::seal::BodyError;

use super::parts::Positive;
use super::plain::Plain;
use crate::codec::json::{Fielded, Fields, Flat, Object, body, object};
use crate::command::{CommandBody, NewCredential};
use crate::evolve::people;
use crate::limits::OPERATORS_LISTED_MAX;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{CredentialNameRecord, CredentialRecord, OperatorsRecord, PrincipalRecord};
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::role::Role;
use crate::terms::run::RunCloseReason;

body! {
    /// A tenant was created. The system's chain learns the opaque id only; name and blind are in the tenant's own entry.
    "assent.tenant.created" => struct TenantCreated {
        /// The name under which others see it.
        opaque: Hash,
        /// What only the tenant's own chain says.
        named: Option<NamedTenant> as Flat,
    }

    /// A subject became known.
    "assent.principal.registered" => struct PrincipalRegistered {
        /// The subject.
        subject: String,
        /// Who answers for it.
        owner: Option<String>,
    }

    /// A subject was disabled.
    "assent.principal.disabled" => struct PrincipalDisabled {
        /// The subject.
        subject: String,
    }

    /// A credential became known.
    "assent.credential.registered" => struct CredentialRegistered {
        /// Its name.
        name: String,
        /// What it may do.
        role: Role,
        /// The subject that it stands for.
        subject: Option<String>,
        /// SHA-256 of the token, which is 256 random bits: the digest gives nothing away.
        token_hash: Hash,
    }

    /// A credential was revoked.
    "assent.credential.revoked" => struct CredentialRevoked {
        /// Its name.
        name: String,
        /// SHA-256 of its token.
        token_hash: Hash,
    }

    /// A bundle was offered and compiled; its source is the event's payload.
    "assent.bundle.offered" => struct BundleOffered {
        /// Its hash.
        bundle: Hash,
    }

    /// A bundle decides from now on.
    "assent.bundle.activated" => struct BundleActivated {
        /// The environment.
        environment: String,
        /// Its hash.
        bundle: Hash,
        /// The bundle that it takes over from.
        previous: Option<Hash>,
    }

    /// A run was opened; its id is the entry's.
    "assent.run.opened" => struct RunOpened {
        /// Whose run it is.
        subject: String,
        /// Whether it was opened because a call named none.
        implicit: bool,
        /// The run that caused it, and how many runs lie between a person and this one.
        parent: Option<ParentRun> as Flat,
    }

    /// A run was closed; its id is the entry's.
    "assent.run.closed" => struct RunClosed {
        /// Whose run it was.
        subject: String,
        /// Why.
        reason: RunCloseReason,
    }
}

/// What a tenant's own chain says about its creation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedTenant {
    /// The name.
    pub tenant: TenantId,
    /// What hides it.
    pub blind: [u8; 32],
}

/// The run that caused another one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParentRun {
    /// Its id.
    pub run_id: String,
    /// One more than the parent's.
    pub generation: u32,
}

object! {
    "the named tenant" NamedTenant { tenant: TenantId, blind: [u8; 32] }
    "the parent" ParentRun { run_id: String = "parent", generation: u32 as Positive }
}

/// A part whose fields are there together or not at all; the first one tells.
macro_rules! all_or_none {
    ($($part:ident by $first:literal;)*) => {
        $(impl Fielded for Option<$part> {
            const WHAT: &'static str = $part::WHAT;

            fn put<'a>(&'a self, object: &mut Object<'a>) {
                if let Some(part) = self {
                    part.put(object);
                }
            }

            fn take(fields: &mut Fields<'_>) -> Result<Self, BodyError> {
                if fields.has($first) { $part::take(fields).map(Some) } else { Ok(None) }
            }
        })*
    };
}

all_or_none! {
    NamedTenant by "blind";
    ParentRun by "parent";
}

impl Plain for PrincipalRegistered {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let record = PrincipalRecord { owner: self.owner.clone(), disabled: false };
        state.put(StateKey::Principal(tenant.clone(), self.subject.clone()), Record::Principal(record));
        people::index(state, tenant, &self.subject);
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let (subject, owner) = (self.subject.clone(), self.owner.clone());
        CommandBody::RegisterPrincipal { tenant, subject, owner }
    }
}

impl Plain for CredentialRegistered {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let token_hash = self.token_hash;
        let record = CredentialRecord {
            tenant: tenant.clone(),
            name: self.name.clone(),
            role: self.role,
            subject: self.subject.clone(),
            revoked: false,
        };
        state.put(StateKey::Credential(token_hash), Record::Credential(record));
        let name = StateKey::CredentialName(tenant.clone(), self.name.clone());
        state.put(name, Record::CredentialName(CredentialNameRecord { token_hash }));
        self.subject.iter().for_each(|subject| people::index_credential(state, tenant, subject, self.role));
        if self.role == Role::Operator && Rules::of(version_in_force(state)).an_operator_remains {
            let mut operators = OperatorsRecord::of(state);
            if operators.tokens.len() >= OPERATORS_LISTED_MAX {
                operators.tokens.remove(0);
            }
            operators.tokens.push(token_hash);
            state.put(StateKey::Operators, Record::Operators(operators));
        }
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let CredentialRegistered { name, role, subject, token_hash } = self.clone();
        CommandBody::RegisterCredential(Box::new(NewCredential { tenant, name, token_hash, role, subject }))
    }
}

impl Plain for CredentialRevoked {
    fn evolve(&self, state: &mut impl StateWrite, _: &TenantId, _: Time) {
        let key = StateKey::Credential(self.token_hash);
        if let Some(Record::Credential(known)) = state.get(&key).as_deref() {
            let record = CredentialRecord { revoked: true, ..known.clone() };
            state.put(key, Record::Credential(record));
        }
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        CommandBody::RevokeCredential { tenant, name: self.name.clone() }
    }
}
