//! The claims that name a person. An address that the issuer has not verified can restrict its bearer, and never grants anything.

use assent_kernel::command::{Issuer, Role};
use assent_kernel::terms::person::{alias, escaped, has_duties};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::claims::{text, values};
use super::errors::TokenError;
use super::jwt::Jwt;

/// The claims with names that an `owner` may be written as.
const NAMES: [&str; 4] = ["sub", "email", "preferred_username", "upn"];

fn is_email(claim: &str) -> bool {
    matches!(claim, "email" | "/email")
}

/// Whether a claim holds an e-mail address, whose letter case has no meaning.
pub fn is_address(issuer: &Issuer, claim: &str) -> bool {
    is_email(claim) || claim == issuer.trusted_email_claim
}

/// Whether a claim is an `email` that is not verified. Some providers send `email_verified` as a string.
pub fn is_unverified(jwt: &Jwt<'_>, issuer: &Issuer, claim: &str) -> bool {
    let stated = || values(jwt, "email_verified");
    is_email(claim) && !(stated() == ["true"] || (stated().is_empty() && is_email(&issuer.trusted_email_claim)))
}

/// Refuses a token whose subject, required claims or recorded claims would rest on an unverified address.
pub fn check_email(jwt: &Jwt<'_>, issuer: &Issuer) -> Result<(), TokenError> {
    let required = issuer.required_claims.iter().map(|(claim, _)| claim);
    let mut used = required.chain(issuer.recorded_claims.iter().map(|(_, claim)| claim)).chain([&issuer.subject_claim]);
    if used.any(|claim| is_unverified(jwt, issuer, claim) && !values(jwt, claim).is_empty()) {
        return Err(TokenError::UnverifiedEmail);
    }
    Ok(())
}

/// Refuses a token that was issued to another application, unless the terms name the accepted ones. A workload's `azp` is the workload itself.
pub fn check_party(jwt: &Jwt<'_>, issuer: &Issuer, role: Role) -> Result<(), TokenError> {
    let is_named = issuer.required_claims.iter().any(|(claim, _)| matches!(claim.as_str(), "azp" | "/azp"));
    if role != Role::Agent && !is_named && values(jwt, "azp").iter().any(|party| *party != issuer.audience) {
        return Err(TokenError::OtherClient);
    }
    Ok(())
}

/// The digests of the person's names, and whether one is of a verified address.
pub fn aliases(jwt: &Jwt<'_>, issuer: &Issuer, tenant: &TenantId, role: Role) -> (Vec<Hash>, bool) {
    if !has_duties(role) {
        return (Vec::new(), false);
    }
    let name = |claim: &str| text(jwt, claim).map(str::trim).filter(|name| !claim.is_empty() && !name.is_empty());
    let address = |claim: &str| name(claim).filter(|name| name.contains('@'));
    let trusted = issuer.trusted_email_claim.as_str();
    let more = [name(trusted), name(&issuer.subject_claim)];
    let names = NAMES.map(name).into_iter().chain(more).flatten();
    let mut aliases: Vec<Hash> = names.map(|name| alias(tenant, &escaped(name))).collect();
    aliases.sort();
    aliases.dedup();
    (aliases, ["email", trusted].iter().any(|claim| address(claim).is_some() && !is_unverified(jwt, issuer, claim)))
}
