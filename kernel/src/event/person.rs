//! Entries about people and owners, from kernel version 13 on.

use assent_ledger::ids::{TenantId, Time};

use super::plain::Plain;
use crate::codec::json::{self, Clock, List, body};
use crate::command::{CommandBody, IdentityCommand};
use crate::evolve::people;
use crate::state::StateWrite;
use crate::terms::role::Role;

body! {
    /// Two subjects, and those that are linked to either, are one person.
    #[non_exhaustive]
    "assent.person.linked" => struct PersonLinked {
        /// The second subject.
        other: String,
        /// The first subject.
        subject: String,
    }

    /// A subject is a person of its own again, and no claim links it any more.
    #[non_exhaustive]
    "assent.person.unlinked" => struct PersonUnlinked {
        /// The subject.
        subject: String,
    }

    /// A person has the display name in the payload `name`.
    #[non_exhaustive]
    "assent.person.named" => struct PersonNamed {
        /// One of the person's subjects.
        subject: String,
    }

    /// A token has shown that an issuer no longer gives a subject these credential roles.
    #[non_exhaustive]
    "assent.person.roles-ended" => struct RolesEnded {
        /// The issuer's name.
        issuer: String,
        /// The roles, sorted.
        roles: Vec<Role> as List<json::Plain>,
        /// The subject.
        subject: String,
        /// The token's `iat`, or its `exp` if it has none.
        token_issued: Time as Clock,
    }

    /// A principal has another owner, or none.
    #[non_exhaustive]
    "assent.principal.owner-set" => struct OwnerSet {
        /// The new owner.
        owner: Option<String>,
        /// The principal.
        subject: String,
    }
}

impl Plain for PersonLinked {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        people::link(state, tenant, &self.subject, &self.other);
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        IdentityCommand::Link { tenant, subject: self.subject.clone(), other: self.other.clone() }.into()
    }
}

impl Plain for PersonUnlinked {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        people::unlink(state, tenant, &self.subject);
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        IdentityCommand::Unlink { tenant, subject: self.subject.clone() }.into()
    }
}

impl Plain for PersonNamed {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let entry = people::this_entry(state);
        people::change(state, tenant, &self.subject, |person| person.name_entry = Some(entry));
    }

    fn command(&self, tenant: TenantId, _: Time, name: Vec<u8>) -> CommandBody {
        IdentityCommand::NamePerson { tenant, subject: self.subject.clone(), name }.into()
    }
}

impl Plain for RolesEnded {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        people::end_roles(state, tenant, self);
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let RolesEnded { issuer, roles, subject, token_issued } = self.clone();
        IdentityCommand::EndRoles { tenant, issuer, subject, roles, token_issued }.into()
    }
}

impl Plain for OwnerSet {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        people::set_owner(state, tenant, &self.subject, self.owner.clone());
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        IdentityCommand::SetOwner { tenant, subject: self.subject.clone(), owner: self.owner.clone() }.into()
    }
}
