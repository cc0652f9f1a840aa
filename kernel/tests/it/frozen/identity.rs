//! Examples of the commands, events and records of trusted issuers and expiring credentials.

use assent_kernel::command::{
    CommandBody, IdentityCommand, Issuer, NewCredential, Role, RoleMapping, VerifiedIdentity, VerifiedToken,
};
use assent_kernel::event::{CredentialExchanged, CredentialExpirySet, EventBody, IssuerRemoved, IssuerSet};
use assent_kernel::state::keys::{
    CredentialTermsRecord, HolderRecord, IssuersRecord, KnownPerson, PendingIdentityRecord, TrustedIssuer,
};
use assent_kernel::state::{Record, StateKey};
use assent_ledger::ids::{Seq, Time};

use super::parts::*;

pub fn issuer() -> Issuer {
    Issuer {
        name: "name".into(),
        url: "https://issuer.example".into(),
        audience: "audience".into(),
        subject_claim: "sub".into(),
        subjects: texts(["exact", "prefix*"]),
        subject_prefix: "before:".into(),
        required_claims: pairs([("required", "pattern")]),
        recorded_claims: pairs([("alias", "/pointer")]),
        roles: vec![
            RoleMapping { role: Role::Approver, claim: "groups".into(), value: "group".into() },
            RoleMapping { role: Role::Auditor, claim: String::new(), value: String::new() },
        ],
        lifetime_seconds: 12,
        outlive_token: true,
        credentials_max: 13,
        trusted_email_claim: "upn".into(),
    }
}

pub fn identity() -> VerifiedIdentity {
    VerifiedIdentity {
        credential: "exchanged/name".into(),
        issuer: "issuer".into(),
        issuer_url: "https://issuer.example".into(),
        claims: pairs([("alias", "verified")]),
    }
}

pub fn token() -> VerifiedToken {
    VerifiedToken {
        tenant: tenant(),
        issuer: "issuer".into(),
        issuer_entry: Seq(12),
        subject: "subject".into(),
        role: Role::Approver,
        claims: identity().claims,
        token_expires: Time(13),
        token_hash: hash(14),
        aliases: vec![hash(15)],
        email_verified: true,
    }
}

pub fn commands() -> Vec<CommandBody> {
    let (name, role) = (|| "name".to_owned(), Role::Auditor);
    let credential =
        NewCredential { tenant: tenant(), name: name(), token_hash: hash(12), role, subject: some("subject") };
    let commands = [
        IdentityCommand::SetIssuer { tenant: tenant(), issuer: Box::new(issuer()) },
        IdentityCommand::RemoveIssuer { tenant: tenant(), name: name() },
        IdentityCommand::ExchangeToken(token()),
        IdentityCommand::RegisterExpiring { credential, expires: Time(13) },
        IdentityCommand::ExpireCredential { tenant: tenant(), name: name(), expires: Time(12) },
    ];
    commands.into_iter().map(|command| CommandBody::Identity(Box::new(command))).collect()
}

pub fn exchanged() -> CredentialExchanged {
    CredentialExchanged {
        grants: Default::default(),
        linked: Vec::new(),
        aliases: vec![hash(16)],
        email_verified: true,
        expires: Time(12),
        identity: identity(),
        issuer_entry: Seq(13),
        role: Role::Agent,
        subject: "subject".into(),
        token_expires: Time(14),
        token_hash: hash(15),
    }
}

pub fn events() -> Vec<EventBody> {
    vec![
        IssuerSet { issuer: issuer(), options: Default::default() }.into(),
        IssuerRemoved { name: "name".into() }.into(),
        exchanged().into(),
        CredentialExpirySet { expires: Time(12), name: "name".into(), token_hash: hash(13) }.into(),
    ]
}

pub fn records() -> Vec<(StateKey, Record)> {
    let issuers = vec![TrustedIssuer { issuer: issuer(), entry: Seq(14) }];
    let terms = |identity, issuer_entry| {
        let record = CredentialTermsRecord { tenant: tenant(), expires: Time(13), identity, issuer_entry };
        (StateKey::CredentialTerms(hash(12)), Record::CredentialTerms(record))
    };
    let person = KnownPerson {
        issuer: "issuer".into(),
        issuer_url: "https://issuer.example".into(),
        aliases: vec![hash(13)],
        email_verified: true,
    };
    let pending = PendingIdentityRecord { identity: identity() };
    vec![
        (StateKey::Issuers(tenant()), Record::Issuers(IssuersRecord { issuers })),
        terms(Some(identity()), Some(Seq(14))),
        terms(None, None),
        (StateKey::Holder(tenant(), "subject".into()), Record::Holder(HolderRecord { live: 12, person: Some(person) })),
        (StateKey::PendingIdentity(tenant(), "approval".into()), Record::PendingIdentity(pending)),
    ]
}
