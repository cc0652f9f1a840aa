//! Who a subject is. Linked subjects are one person; an alias only restricts, and gives no role or capability.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};

use super::control::is_engaged;
use super::subjects::of_subject;
use crate::command::KillTarget;
use crate::rules::{Rules, Version, version_in_force};
use crate::state::keys::person::FormerTie;
use crate::state::keys::{FormerTiesRecord, HolderRecord, NameRecord, PersonRecord};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::matches_pattern;
use crate::terms::person::{address_digests, alias, digests};

/// A subject, with its links and what its tokens have shown.
pub struct Person<'a> {
    subject: &'a str,
    linked: Vec<String>,
    aliases: Vec<Hash>,
    /// See [`PersonRecord::accounts`].
    accounts: Vec<Hash>,
    issuer: Option<String>,
    has_address: bool,
    name_entry: Option<Seq>,
    /// What the person's former subjects add to [`Person::void_before`].
    former_void: Seq,
}

impl<'a> Person<'a> {
    /// The person behind a subject or an `owner`.
    pub fn of(state: &impl StateRead, tenant: &TenantId, subject: &'a str) -> Person<'a> {
        let mut person = Person::bare(subject);
        if !Rules::of(version_in_force(state)).people_have_aliases {
            person.has_address = subject.contains('@');
            return person;
        }
        let knows_people = Version::in_force(state).knows_people();
        let PersonRecord { linked, accounts, is_separate, .. } = PersonRecord::of(state, tenant, subject);
        person.accounts = if is_separate { Vec::new() } else { accounts };
        for name in linked.iter().map(String::as_str).chain([subject]) {
            person.aliases.extend(if knows_people { digests(tenant, name) } else { vec![alias(tenant, name)] });
            let known = HolderRecord::of(state, tenant, name).and_then(|holder| holder.person).unwrap_or_default();
            person.aliases.extend(known.aliases);
            person.has_address |= if known.issuer.is_empty() { name.contains('@') } else { known.email_verified };
            person.issuer = Some(known.issuer).filter(|issuer| !issuer.is_empty()).or(person.issuer);
            person.name_entry = person.name_entry.max(PersonRecord::of(state, tenant, name).name_entry);
        }
        Person { linked, ..person }.with_aliases(&[])
    }

    /// The same for a call that began at an entry: subjects that were unlinked since are still this person.
    pub(super) fn since(state: &impl StateRead, tenant: &TenantId, subject: &'a str, entry: Seq) -> Person<'a> {
        let mut person = Person::of(state, tenant, subject);
        FormerTiesRecord::with(state, tenant, |record| {
            let own: Vec<Hash> = person.subjects().map(|subject| alias(tenant, subject)).collect();
            for tie in record.after(entry).filter(|tie| tie.owned.is_none()) {
                if !tie.subjects.iter().any(|subject| own.contains(subject)) {
                    continue;
                }
                person.aliases.extend(&tie.aliases);
                person.aliases.sort_unstable();
                person.aliases.dedup();
                person.former_void = person.former_void.max(tie.void_before);
                if person.issuer.is_none() {
                    person.issuer.clone_from(&tie.issuer);
                    person.has_address |= tie.has_address;
                }
            }
        });
        person
    }

    fn bare(subject: &'a str) -> Person<'a> {
        let (linked, aliases, accounts) = (Vec::new(), Vec::new(), Vec::new());
        Person {
            subject,
            linked,
            aliases,
            accounts,
            issuer: None,
            has_address: false,
            name_entry: None,
            former_void: Seq(0),
        }
    }

    pub(super) fn with_aliases(mut self, more: &[Hash]) -> Person<'a> {
        self.aliases.extend(more);
        self.aliases.sort_unstable();
        self.aliases.dedup();
        self
    }

    fn has_any(&self, aliases: &[Hash]) -> bool {
        aliases.iter().any(|alias| self.aliases.binary_search(alias).is_ok())
    }

    /// The subject, and then those that are linked to it.
    pub fn subjects(&self) -> impl Iterator<Item = &str> {
        core::iter::once(self.subject).chain(self.linked.iter().map(String::as_str))
    }

    /// Whether a subject is this person's own or linked to it.
    pub fn has_subject(&self, subject: &str) -> bool {
        self.subjects().any(|own| own == subject)
    }

    /// The entry whose payload is the person's display name.
    pub const fn name_entry(&self) -> Option<Seq> {
        self.name_entry
    }

    /// Whether both have a name in common.
    pub fn is(&self, other: &Person<'_>) -> bool {
        self.subject == other.subject || self.has_any(&other.aliases)
    }

    /// Whether nothing shows that they are two people. Otherwise an owner could sign in without the `email` scope, and approve.
    pub fn may_be(&self, other: &Person<'_>) -> bool {
        self.is(other) || self.could_hide(other) || other.could_hide(self)
    }

    /// Without a verified address, a person who signed in differs only from the other subjects of the same issuer.
    fn could_hide(&self, other: &Person<'_>) -> bool {
        let is_person = other.has_address || other.issuer.is_some();
        self.issuer.is_some() && !self.has_address && is_person && self.issuer != other.issuer
    }

    /// The subjects whose switches stop the person: their own, and any address that their tokens have shown. The reverse does not hold, or
    /// claiming a colleague's address and then being disabled would lock the colleague out.
    fn switches(&self, state: &impl StateRead, tenant: &TenantId) -> impl Iterator<Item = String> {
        let spelt = self.aliases.iter().flat_map(|alias| NameRecord::of(state, tenant, *alias).spelt);
        self.subjects().map(str::to_owned).chain(spelt)
    }

    /// The disabled principal that stops the person, if there is one. Their own subject comes first. An agent also stops with the people whose
    /// account it uses.
    pub fn disabled_by(&self, state: &impl StateRead, tenant: &TenantId) -> Option<String> {
        let switch_of = |person: &Person<'_>| {
            person.switches(state, tenant).find(|subject| is_disabled(state, tenant, subject) == Some(true))
        };
        let users = self.accounts.iter().flat_map(|digest| NameRecord::of(state, tenant, *digest).proven);
        let mut users = users.filter(|user| !PersonRecord::of(state, tenant, user).is_separate);
        switch_of(self).or_else(|| users.find_map(|user| switch_of(&Person::of(state, tenant, &user))))
    }

    /// Whether disabling a subject would stop the person.
    pub(super) fn answers_to(&self, tenant: &TenantId, subject: &str) -> bool {
        self.has_subject(subject) || self.has_any(&address_digests(tenant, subject))
    }

    /// Whether the person is disabled, or their own kill switch is engaged.
    pub(super) fn is_stopped(&self, state: &impl StateRead, tenant: &TenantId) -> bool {
        self.former_void == Seq(u64::MAX)
            || self.switches(state, tenant).any(|subject| {
                is_disabled(state, tenant, &subject) == Some(true)
                    || is_engaged(state, tenant, &KillTarget::Agent(subject.as_str()))
            })
    }

    /// The entry that last stopped the person. Their earlier votes are void.
    pub(super) fn void_before(&self, state: &impl StateRead, tenant: &TenantId) -> Seq {
        let stops = self.switches(state, tenant).map(|subject| of_subject(state, tenant, &subject).void_before);
        stops.fold(self.former_void, Seq::max)
    }

    /// Whether the person may have owned a subject at some time after an entry, without owning it now.
    pub(super) fn has_owned(&self, state: &impl StateRead, tenant: &TenantId, subject: &str, entry: Seq) -> bool {
        let was_owner = |tie: &FormerTie| {
            let FormerTie { aliases, issuer, has_address, .. } = tie.clone();
            self.may_be(&Person { aliases, issuer, has_address, ..Person::bare("") })
        };
        let is_about_it = |tie: &&FormerTie| tie.owned.as_ref().is_some_and(|owned| matches_pattern(owned, subject));
        FormerTiesRecord::with(state, tenant, |record| {
            record.dropped > entry || record.after(entry).filter(is_about_it).any(was_owner)
        })
    }

    /// The person as they are now, for the record of a tie that ends.
    pub(crate) fn into_tie(
        self,
        state: &impl StateRead,
        tenant: &TenantId,
        owned: Option<String>,
        ended: Seq,
    ) -> FormerTie {
        let void_before = if self.is_stopped(state, tenant) { Seq(u64::MAX) } else { self.void_before(state, tenant) };
        let subjects = self.subjects().map(|subject| alias(tenant, subject)).collect();
        FormerTie {
            ended,
            owned,
            subjects,
            aliases: self.aliases,
            issuer: self.issuer,
            has_address: self.has_address,
            void_before,
        }
    }
}

/// Whether a principal is disabled; `None` if the subject is not registered.
pub(crate) fn is_disabled(state: &impl StateRead, tenant: &TenantId, subject: &str) -> Option<bool> {
    match state.named(StateKey::Principal, tenant, &[subject]).as_deref() {
        Some(Record::Principal(known)) => Some(known.disabled),
        _ => None,
    }
}

/// Whether a subject's person is disabled, from kernel version 13 on.
pub(crate) fn is_disabled_person(state: &impl StateRead, tenant: &TenantId, subject: &str) -> bool {
    Version::in_force(state).knows_people() && Person::of(state, tenant, subject).disabled_by(state, tenant).is_some()
}

/// Whether two subjects [may be](Person::may_be) one person.
pub fn may_be_same(state: &impl StateRead, tenant: &TenantId, one: &str, other: &str) -> bool {
    Person::of(state, tenant, one).may_be(&Person::of(state, tenant, other))
}

/// Whether a name is that of a principal, a credential's subject or a sign-in.
pub fn is_known_name(state: &impl StateRead, tenant: &TenantId, name: &str) -> bool {
    let keys = [StateKey::Principal, StateKey::Holder, StateKey::Person];
    keys.into_iter().any(|key| state.named(key, tenant, &[name]).is_some())
        || digests(tenant, name).into_iter().any(|digest| state.get(&StateKey::Name(tenant.clone(), digest)).is_some())
}
