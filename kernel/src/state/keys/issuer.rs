//! Trusted issuers, and the terms of credentials that expire.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use crate::codec::{List, Plain, Text, record};
use crate::limits::{ISSUERS_MAX, PERSON_ALIASES_MAX, TEXT_BYTES_MAX};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::issuer::{Issuer, VerifiedIdentity};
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
        /// Set once the subject has had a role to which separation of duties applies.
        pub person: Option<KnownPerson>,
    }

    /// The facts that a subject's tokens have shown about the person.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct KnownPerson {
        /// The name of the latest token's issuer.
        pub issuer: String as Text<TEXT_BYTES_MAX>,
        /// The URL of the issuer that the subject belongs to.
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
    /// Its issuer was replaced or removed.
    IssuerChanged,
    /// It was exchanged for another role than agent, and its principal is disabled.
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

impl Lapse {
    /// Whether a tenant's credential has lapsed. `now` is called only for a credential that expires.
    pub fn of(state: &impl StateRead, tenant: &TenantId, token: Hash, now: impl FnOnce() -> Time) -> Option<Lapse> {
        let record = state.get(&StateKey::CredentialTerms(token))?;
        let Record::CredentialTerms(terms) = &*record else { return None };
        if terms.expires <= now() {
            return Some(Lapse::Expired(terms.expires));
        }
        let entry = terms.issuer_entry?;
        match state.get(&StateKey::Issuers(tenant.clone())).as_deref() {
            Some(Record::Issuers(known)) if known.issuers.iter().any(|issuer| issuer.entry == entry) => {
                is_disabled_person(state, token).then_some(Lapse::Disabled)
            }
            _ => Some(Lapse::IssuerChanged),
        }
    }
}

/// A disabled admin must not enable themselves. An agent keeps its credential, so that its denials and outcomes are recorded.
fn is_disabled_person(state: &impl StateRead, token: Hash) -> bool {
    let record = state.get(&StateKey::Credential(token));
    let Some(Record::Credential(known)) = record.as_deref() else { return false };
    let subject = known.subject.as_deref().filter(|_| known.role != Role::Agent);
    let principal = subject.and_then(|subject| state.named(StateKey::Principal, &known.tenant, &[subject]));
    matches!(principal.as_deref(), Some(Record::Principal(principal)) if principal.disabled)
}
