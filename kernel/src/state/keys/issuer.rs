//! Trusted issuers, and the terms of credentials that expire.

use std::collections::BTreeMap;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::credential::CredentialRecord;
use super::person::PersonRecord;
use crate::codec::{List, Map, Plain, Text, record};
use crate::decide::people::{is_disabled, is_disabled_person};
use crate::limits::{EARLIER_TERMS_MAX, ISSUERS_MAX, PERSON_ALIASES_MAX, TEXT_BYTES_MAX, WITHDRAWN_ROLES_MAX};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::{Issuer, IssuerOptions, VerifiedIdentity};
use crate::terms::role::Role;

record! {
    /// A tenant's issuers.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct IssuersRecord {
        /// Sorted by name.
        pub issuers: Vec<TrustedIssuer> as List<Plain, ISSUERS_MAX>,
    }

    /// An issuer's current terms.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct TrustedIssuer {
        /// The terms.
        pub issuer: Issuer,
        /// The entry that set them.
        pub entry: Seq,
    }

    /// What kernel version 13 adds to an issuer's terms.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct IssuerOptionsRecord {
        /// The options.
        pub options: IssuerOptions,
        /// The entries that set earlier terms whose credentials are still valid, oldest first.
        pub(crate) earlier: Vec<Seq> as List<Plain, EARLIER_TERMS_MAX>,
        /// Roles, each with the last entry that narrowed its mappings.
        pub(crate) withdrawn: BTreeMap<String, Seq> as Map<Text<TEXT_BYTES_MAX>, Plain, WITHDRAWN_ROLES_MAX>,
    }

    /// The terms of a credential that expires.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct CredentialTermsRecord {
        /// The credential's tenant.
        pub tenant: TenantId,
        /// The time from which it is refused.
        pub expires: Time,
        /// The identity that it was exchanged for; `None` for a static credential.
        pub identity: Option<VerifiedIdentity>,
        /// The entry that set its issuer's terms; `None` for a static credential.
        pub issuer_entry: Option<Seq>,
    }

    /// A subject that has exchanged a token. The record outlives the credentials, as the evidence that the subject could be proven.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct HolderRecord {
        /// The number of its exchanged credentials that have not been swept.
        pub live: u32,
        /// Before kernel version 13, set only once the subject has had a role to which separation of duties applies.
        pub person: Option<KnownPerson>,
    }

    /// The facts that a subject's tokens have shown about the person.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct KnownPerson {
        /// The issuer of the latest token with a role to which separation of duties applies; empty if there was none.
        pub issuer: String as Text<TEXT_BYTES_MAX>,
        /// The URL of the issuer that the subject belongs to; empty if it has only been an agent.
        pub issuer_url: String as Text<TEXT_BYTES_MAX>,
        /// Digests of the person's addresses and user names, oldest first.
        pub aliases: Vec<Hash> as List<Plain, PERSON_ALIASES_MAX>,
        /// Whether a token had a verified address.
        pub email_verified: bool,
    }

    /// The verified identity with which a waiting call was requested.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct PendingIdentityRecord {
        /// The identity.
        pub identity: VerifiedIdentity,
    }
}

/// The reason why a credential that was not revoked is no longer valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lapse {
    /// It expired at this time.
    Expired(Time),
    /// Its issuer was replaced or removed, or no longer gives the subject its role.
    IssuerChanged,
    /// Its person is disabled. Before kernel version 13 this ends only exchanged credentials.
    Disabled,
}

impl IssuersRecord {
    /// A tenant's issuers.
    pub fn of(state: &impl StateRead, tenant: &TenantId) -> IssuersRecord {
        match state.get(&StateKey::Issuers(tenant.clone())).as_deref() {
            Some(Record::Issuers(known)) => known.clone(),
            _ => IssuersRecord::default(),
        }
    }

    /// The issuer of a name.
    pub fn named(&self, name: &str) -> Option<&TrustedIssuer> {
        self.issuers.iter().find(|known| known.issuer.name == name)
    }
}

impl CredentialTermsRecord {
    /// A credential's terms, if it expires.
    pub fn of(state: &impl StateRead, token: Hash) -> Option<CredentialTermsRecord> {
        match state.get(&StateKey::CredentialTerms(token)).as_deref() {
            Some(Record::CredentialTerms(known)) => Some(known.clone()),
            _ => None,
        }
    }
}

impl HolderRecord {
    /// The record of a subject, if it has ever exchanged a token.
    pub fn of(state: &impl StateRead, tenant: &TenantId, subject: &str) -> Option<HolderRecord> {
        match state.named(StateKey::Holder, tenant, &[subject]).as_deref() {
            Some(Record::Holder(known)) => Some(known.clone()),
            _ => None,
        }
    }
}

impl KnownPerson {
    /// Adds a token's aliases. The oldest always stay, so that a person cannot shed a name by changing it often.
    pub fn learn(&mut self, aliases: &[Hash]) {
        if aliases.iter().any(|alias| !self.aliases.contains(alias)) {
            self.aliases.truncate(PERSON_ALIASES_MAX.saturating_sub(aliases.len()));
        }
        for alias in aliases {
            if !self.aliases.contains(alias) {
                self.aliases.push(*alias);
            }
        }
    }
}

/// The terms that an exchanged credential was issued under, as far as they still hold.
pub(crate) struct StandingTerms {
    /// The issuer's name.
    pub(crate) issuer: String,
    /// The roles that were withdrawn since.
    withdrawn: Vec<String>,
}

/// The key of a policy role among withdrawn roles, which no credential role has.
pub(crate) fn withdrawn_policy_role(role: &str) -> String {
    format!("policy:{role}")
}

impl StandingTerms {
    /// Whether neither a change of the terms nor a later token has taken a subject's role away.
    pub(crate) fn keeps(&self, state: &impl StateRead, tenant: &TenantId, subject: &str, role: Role) -> bool {
        !self.withdrawn.iter().any(|name| name == role.name())
            && (role == Role::Agent || !PersonRecord::of(state, tenant, subject).has_lost(&self.issuer, role))
    }

    pub(crate) fn keeps_policy_role(&self, role: &str) -> bool {
        !self.withdrawn.contains(&withdrawn_policy_role(role))
    }
}

impl IssuerOptionsRecord {
    /// The record of an issuer; the default if it has none.
    pub fn of(state: &impl StateRead, tenant: &TenantId, issuer: &str) -> IssuerOptionsRecord {
        match state.named(StateKey::IssuerOptions, tenant, &[issuer]).as_deref() {
            Some(Record::IssuerOptions(known)) => known.clone(),
            _ => IssuerOptionsRecord::default(),
        }
    }

    /// What remains of the terms that an entry set; `None` if their issuer was removed, or is no longer trusted as much.
    pub(crate) fn standing(state: &impl StateRead, tenant: &TenantId, entry: Seq) -> Option<StandingTerms> {
        let record = state.get(&StateKey::Issuers(tenant.clone()))?;
        let Record::Issuers(trusted) = &*record else { return None };
        if let Some(known) = trusted.issuers.iter().find(|known| known.entry == entry) {
            return Some(StandingTerms { issuer: known.issuer.name.clone(), withdrawn: Vec::new() });
        }
        trusted.issuers.iter().filter(|known| known.entry > entry).find_map(|known| {
            let record = state.named(StateKey::IssuerOptions, tenant, &[&known.issuer.name])?;
            let Record::IssuerOptions(record) = &*record else { return None };
            record.earlier.binary_search(&entry).ok()?;
            let withdrawn = record.withdrawn.iter().filter(|(_, by)| **by > entry).map(|(role, _)| role.clone());
            Some(StandingTerms { issuer: known.issuer.name.clone(), withdrawn: withdrawn.collect() })
        })
    }
}

impl Lapse {
    /// Whether a tenant's credential has lapsed. `now` is called only for a credential that expires.
    pub fn of(state: &impl StateRead, _: &TenantId, token: Hash, now: impl FnOnce() -> Time) -> Option<Lapse> {
        let record = state.get(&StateKey::Credential(token))?;
        let Record::Credential(known) = &*record else { return None };
        Lapse::of_credential(state, known, token, now)
    }

    /// The same for a credential that was already read.
    pub fn of_credential(
        state: &impl StateRead,
        known: &CredentialRecord,
        token: Hash,
        now: impl FnOnce() -> Time,
    ) -> Option<Lapse> {
        let issuer_entry = match state.get(&StateKey::CredentialTerms(token)).as_deref() {
            Some(Record::CredentialTerms(terms)) if terms.expires <= now() => {
                return Some(Lapse::Expired(terms.expires));
            }
            Some(Record::CredentialTerms(terms)) => terms.issuer_entry,
            _ => None,
        };
        let (tenant, subject) = (&known.tenant, known.subject.as_deref().unwrap_or_default());
        let keeps = |terms: StandingTerms| terms.keeps(state, tenant, subject, known.role);
        let stands = |entry| IssuerOptionsRecord::standing(state, tenant, entry).is_some_and(keeps);
        if !issuer_entry.is_none_or(stands) {
            return Some(Lapse::IssuerChanged);
        }
        is_disabled_holder(state, known, issuer_entry.is_some()).then_some(Lapse::Disabled)
    }
}

/// A disabled admin must not enable themselves. A disabled agent keeps its credential, so that its denials and outcomes are recorded.
fn is_disabled_holder(state: &impl StateRead, known: &CredentialRecord, is_exchanged: bool) -> bool {
    let Some(subject) = known.subject.as_deref().filter(|_| is_exchanged || known.role != Role::Agent) else {
        return false;
    };
    let is_own = is_disabled(state, &known.tenant, subject) == Some(true);
    match known.role {
        Role::Agent => !is_own && is_disabled_person(state, &known.tenant, subject),
        _ => (is_own && is_exchanged) || is_disabled_person(state, &known.tenant, subject),
    }
}
