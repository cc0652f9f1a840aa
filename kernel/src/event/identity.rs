//! Entries about trusted issuers and credentials that expire.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::parts::Named;
use super::plain::Plain;
use crate::codec::json::{self, Clock, Flat, List, Nested, One, Rare, body, object, pairs};
use crate::command::{CommandBody, IdentityCommand, TokenGrants, VerifiedToken};
use crate::evolve::{issuers, people};
use crate::expiry;
use crate::rules::Version;
use crate::state::keys::{
    CredentialNameRecord, CredentialRecord, CredentialTermsRecord, HolderRecord, IssuersRecord, TrustedIssuer,
};
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::issuer::{Issuer, IssuerOptions, PolicyRoleMapping, RoleMapping, VerifiedIdentity};
use crate::terms::person::has_duties;
use crate::terms::role::Role;

body! {
    /// An issuer is trusted on these terms. Credentials from its earlier terms end, from kernel version 13 on only if these terms take something away.
    "assent.issuer.set" => struct IssuerSet {
        /// The terms.
        issuer: Issuer as Flat,
        /// Those that need kernel version 13.
        options: IssuerOptions as Flat,
    }

    /// An issuer is no longer trusted, and its credentials are no longer valid.
    "assent.issuer.removed" => struct IssuerRemoved {
        /// Its name.
        name: String,
    }

    /// A node verified an issuer's token and exchanged it for a credential.
    "assent.credential.exchanged" => struct CredentialExchanged {
        /// Digests of the person's addresses and user names.
        aliases: Vec<Hash> as List<json::Plain>,
        /// Whether one of them is of a verified address.
        email_verified: bool as Rare,
        /// The time from which the credential is refused.
        expires: Time as Clock,
        /// What the token gives besides the credential.
        grants: TokenGrants as Flat,
        /// The credential's name, the issuer and the claims.
        identity: VerifiedIdentity as Flat,
        /// The entry that set the issuer's terms.
        issuer_entry: Seq,
        /// The subjects that this sign-in links to its own.
        linked: Vec<String> as List<json::Plain>,
        /// The credential's role.
        role: Role,
        /// The credential's subject.
        subject: String,
        /// The `exp` of the issuer's token.
        token_expires: Time as Clock,
        /// SHA-256 of the credential's bearer token.
        token_hash: Hash,
    }

    /// A credential got an expiry, or an earlier one.
    "assent.credential.expiry-set" => struct CredentialExpirySet {
        /// The time from which it is refused.
        expires: Time as Clock,
        /// Its name.
        name: String,
        /// SHA-256 of its token.
        token_hash: Hash,
    }
}

pairs! {
    /// A claim and a pattern for it.
    RequiredClaim("claim": String, "value": String);
    /// A name and the claim that is recorded under it.
    RecordedClaim("name": String, "claim": String);
}

object! {
    "an issuer" Issuer {
        audience: String,
        credentials_max: u32,
        lifetime_seconds: u32,
        name: String,
        outlive_token: bool as Rare,
        recorded_claims: Vec<(String, String)> as List<RecordedClaim>,
        required_claims: Vec<(String, String)> as List<RequiredClaim>,
        roles: Vec<RoleMapping> as List<Nested>,
        subject_claim: String,
        subject_prefix: String as Rare,
        subjects: Vec<String> as List<json::Plain>,
        trusted_email_claim: String as Rare,
        url: String,
    }
    "a role mapping" RoleMapping { claim: String as Rare, role: Role, value: String as Rare }
    "an issuer's options" IssuerOptions {
        audience_claim: String as Rare,
        link_by_email: bool as Rare,
        policy_roles: Vec<PolicyRoleMapping> as List<Nested>,
        previous_urls: Vec<String> as List<json::Plain>,
        userinfo: bool as Rare,
    }
    "a policy role mapping" PolicyRoleMapping { claim: String as Rare, role: String, value: String as Rare }
    "a token's grants" TokenGrants {
        links: Vec<Hash> as List<json::Plain>,
        policy_roles: Vec<String> as List<json::Plain>,
        token_issued: Option<Time> as One<Clock>,
    }
    "a verified identity" VerifiedIdentity {
        claims: Vec<(String, String)> as List<Named>,
        credential: String,
        issuer: String,
        issuer_url: String,
    }
}

impl Plain for IssuerSet {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let (entry, mut record) = (people::this_entry(state), IssuersRecord::of(state, tenant));
        if Version::in_force(state).knows_people() {
            issuers::set(state, tenant, self, record.named(&self.issuer.name), entry);
        }
        record.issuers.retain(|known| known.issuer.name != self.issuer.name);
        record.issuers.push(TrustedIssuer { issuer: self.issuer.clone(), entry });
        record.issuers.sort_by(|a, b| a.issuer.name.cmp(&b.issuer.name));
        state.put(StateKey::Issuers(tenant.clone()), Record::Issuers(record));
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let (issuer, options) = (Box::new(self.issuer.clone()), self.options.clone());
        if options == IssuerOptions::default() {
            IdentityCommand::SetIssuer { tenant, issuer }.into()
        } else {
            IdentityCommand::SetIssuerWithOptions { tenant, issuer, options }.into()
        }
    }
}

impl Plain for IssuerRemoved {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let mut record = IssuersRecord::of(state, tenant);
        record.issuers.retain(|known| known.issuer.name != self.name);
        if state.named(StateKey::IssuerOptions, tenant, &[&self.name]).is_some() {
            state.delete(StateKey::IssuerOptions(tenant.clone(), self.name.clone()));
        }
        state.put(StateKey::Issuers(tenant.clone()), Record::Issuers(record));
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        IdentityCommand::RemoveIssuer { tenant, name: self.name.clone() }.into()
    }
}

impl Plain for CredentialExchanged {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, at: Time) {
        let CredentialExchanged { expires, identity, issuer_entry, role, subject, token_hash, .. } = self.clone();
        let mut holder = HolderRecord::of(state, tenant, &subject).unwrap_or_default();
        holder.live = holder.live.saturating_add(1);
        let knows_people = Version::in_force(state).knows_people();
        if has_duties(role) || knows_people {
            let person = holder.person.get_or_insert_default();
            if has_duties(role) {
                person.issuer.clone_from(&identity.issuer);
                person.email_verified |= self.email_verified;
            }
            if role != Role::Agent {
                person.issuer_url.clone_from(&identity.issuer_url);
            }
            person.learn(&self.aliases);
        }
        if knows_people {
            people::signed_in(state, tenant, self, at);
        }
        state.put(StateKey::Holder(tenant.clone(), subject.clone()), Record::Holder(holder));
        let name = identity.credential.clone();
        let key = StateKey::CredentialName(tenant.clone(), name.clone());
        state.put(key, Record::CredentialName(CredentialNameRecord { token_hash }));
        let record = CredentialRecord { tenant: tenant.clone(), name, role, subject: Some(subject), revoked: false };
        state.put(StateKey::Credential(token_hash), Record::Credential(record));
        let terms = CredentialTermsRecord {
            tenant: tenant.clone(),
            expires,
            identity: Some(identity),
            issuer_entry: Some(issuer_entry),
        };
        state.put(StateKey::CredentialTerms(token_hash), Record::CredentialTerms(terms));
        expiry::schedule(state, expires, StateKey::CredentialTerms(token_hash));
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let CredentialExchanged { identity, issuer_entry, role, subject, token_expires, token_hash, .. } = self.clone();
        let VerifiedIdentity { issuer, claims, .. } = identity;
        let (aliases, email_verified) = (self.aliases.clone(), self.email_verified);
        let token = VerifiedToken {
            tenant,
            issuer,
            issuer_entry,
            subject,
            role,
            claims,
            token_expires,
            token_hash,
            aliases,
            email_verified,
        };
        if self.grants == TokenGrants::default() {
            IdentityCommand::ExchangeToken(token).into()
        } else {
            IdentityCommand::SignIn { token, grants: self.grants.clone() }.into()
        }
    }
}

impl Plain for CredentialExpirySet {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let expires = self.expires;
        let terms = match CredentialTermsRecord::of(state, self.token_hash) {
            Some(known) => CredentialTermsRecord { expires, ..known },
            None => CredentialTermsRecord { tenant: tenant.clone(), expires, identity: None, issuer_entry: None },
        };
        state.put(StateKey::CredentialTerms(self.token_hash), Record::CredentialTerms(terms));
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        IdentityCommand::ExpireCredential { tenant, name: self.name.clone(), expires: self.expires }.into()
    }
}
