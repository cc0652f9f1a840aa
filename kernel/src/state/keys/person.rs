//! People, from kernel version 13 on: their linked subjects, the names that lead to them, and who they were.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use crate::codec::{List, Pair, Plain, Text, record};
use crate::limits::{
    FORMER_ALIASES_MAX, FORMER_TIES_MAX, ISSUER_ITEMS_MAX, ISSUERS_MAX, NAME_BYTES_MAX, NAME_SUBJECTS_MAX,
    PERSON_SUBJECTS_MAX, SUBJECT_BYTES_MAX, TOKEN_LINKS_MAX,
};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::role::Role;

record! {
    /// The person behind a subject. Each of a person's subjects lists all the others, so that one read finds them.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct PersonRecord {
        /// The person's other subjects, sorted.
        pub linked: Vec<String> as List<Text<SUBJECT_BYTES_MAX>, PERSON_SUBJECTS_MAX>,
        /// Whether an admin has unlinked the subject. No claim links it again.
        pub is_separate: bool,
        /// The entry whose payload is the display name.
        pub name_entry: Option<Seq>,
        /// The issuer and the time of the subject's latest sign-in.
        pub sign_in: Option<(String, Time)> as Pair<Text<NAME_BYTES_MAX>, Plain>,
        /// The roles with which it has signed in, sorted.
        pub credential_roles: Vec<Role> as List<Plain, { Role::ALL.len() }>,
        /// Issuers, and the policy roles that each gave at the subject's latest sign-in there.
        pub policy_roles: Vec<(String, String)> as List<Pair<Text<NAME_BYTES_MAX>, Text<NAME_BYTES_MAX>>, { ISSUERS_MAX * ISSUER_ITEMS_MAX }>,
        /// Issuers, and the credential roles that they have stopped giving.
        pub(crate) lost_roles: Vec<(String, Role)> as List<Pair<Text<NAME_BYTES_MAX>, Plain>, { ISSUERS_MAX * Role::ALL.len() }>,
        /// Issuers, each with the time from which its tokens can add a role.
        pub(crate) current_from: Vec<(String, Time)> as List<Pair<Text<NAME_BYTES_MAX>, Plain>, ISSUERS_MAX>,
        /// Digests of the verified claims of its latest sign-in as an agent. They lead to the people whose account it uses.
        pub(crate) accounts: Vec<Hash> as List<Plain, TOKEN_LINKS_MAX>,
    }

    /// The subjects that go by a name or a claim.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct NameRecord {
        /// Principals and credentials' subjects that are spellings of this address.
        pub(crate) spelt: Vec<String> as List<Text<SUBJECT_BYTES_MAX>, NAME_SUBJECTS_MAX>,
        /// Subjects whose tokens have proven it.
        pub(crate) proven: Vec<String> as List<Text<SUBJECT_BYTES_MAX>, NAME_SUBJECTS_MAX>,
        /// Whether any sign-in has shown it, proven or not.
        pub(crate) is_shown: bool,
    }

    /// A tenant's latest ended ownerships and links. They still restrict votes on the calls that began before.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct FormerTiesRecord {
        /// The oldest first.
        pub(crate) ties: Vec<FormerTie> as List<Plain, FORMER_TIES_MAX>,
        /// The end of the newest tie that was dropped for space.
        pub(crate) dropped: Seq,
    }

    /// A person as they were when a tie ended. It holds digests, because a bundle's owners are payload text.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub(crate) struct FormerTie {
        pub(crate) ended: Seq,
        /// The pattern of the subjects that the person owned; `None` if the person's own subjects were unlinked.
        pub(crate) owned: Option<String> as Text<SUBJECT_BYTES_MAX>,
        /// The person's subjects.
        pub(crate) subjects: Vec<Hash> as List<Plain, PERSON_SUBJECTS_MAX>,
        pub(crate) aliases: Vec<Hash> as List<Plain, FORMER_ALIASES_MAX>,
        pub(crate) issuer: Option<String> as Text<NAME_BYTES_MAX>,
        pub(crate) has_address: bool,
        /// The person's votes before this entry are void; the largest position if the person was stopped.
        pub(crate) void_before: Seq,
    }
}

impl PersonRecord {
    /// The record of a subject; the default if it has none.
    pub fn of(state: &impl StateRead, tenant: &TenantId, subject: &str) -> PersonRecord {
        match state.named(StateKey::Person, tenant, &[subject]).as_deref() {
            Some(Record::Person(known)) => known.clone(),
            _ => PersonRecord::default(),
        }
    }

    /// Whether a token was issued before the subject's latest one, or together with one that took a role away.
    pub(crate) fn is_outdated(&self, issuer: &str, issued: Time) -> bool {
        self.current_from.iter().any(|(known, from)| known == issuer && issued < *from)
    }

    /// Whether the subject has shown a token that was issued later.
    pub(crate) fn has_newer(&self, issuer: &str, issued: Time) -> bool {
        self.is_outdated(issuer, Time(issued.0.saturating_add(1)))
    }

    pub(crate) fn has_lost(&self, issuer: &str, role: Role) -> bool {
        self.lost_roles.iter().any(|(known, lost)| known == issuer && *lost == role)
    }

    /// The roles with which it has signed in, without those that its latest issuer has stopped giving.
    pub fn current_roles(&self) -> impl Iterator<Item = Role> {
        let is_lost = move |role: Role| self.sign_in.as_ref().is_some_and(|(issuer, _)| self.has_lost(issuer, role));
        self.credential_roles.iter().copied().filter(move |role| !is_lost(*role))
    }
}

impl NameRecord {
    pub(crate) fn of(state: &impl StateRead, tenant: &TenantId, digest: Hash) -> NameRecord {
        match state.get(&StateKey::Name(tenant.clone(), digest)).as_deref() {
            Some(Record::Name(known)) => known.clone(),
            _ => NameRecord::default(),
        }
    }
}

impl FormerTiesRecord {
    /// Reads a tenant's record without copying it.
    pub(crate) fn with<T>(state: &impl StateRead, tenant: &TenantId, read: impl FnOnce(&FormerTiesRecord) -> T) -> T {
        match state.get(&StateKey::FormerTies(tenant.clone())).as_deref() {
            Some(Record::FormerTies(known)) => read(known),
            _ => read(&FormerTiesRecord::default()),
        }
    }

    /// The ties that ended after an entry.
    pub(crate) fn after(&self, entry: Seq) -> impl Iterator<Item = &FormerTie> {
        self.ties.iter().rev().take_while(move |tie| tie.ended > entry)
    }
}
