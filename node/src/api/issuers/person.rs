//! The claims that name a person. An address that the issuer has not verified can restrict its bearer, and never grants anything.

use assent_kernel::command::{Issuer, Role};
use assent_kernel::terms::issuer::IssuerOptions;
use assent_kernel::terms::person::{account_claim, alias, claim_link, escaped};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::claims::{text, values};
use super::errors::TokenError;
use super::jwt::Jwt;

/// The claims with names that an `owner` may be written as.
pub const NAMES: [&str; 4] = ["sub", "email", "preferred_username", "upn"];

fn is_email(claim: &str) -> bool {
    matches!(claim, "email" | "/email")
}

fn is_address(text: &str) -> bool {
    text.rsplit_once('@').is_some_and(|(user, domain)| !user.is_empty() && !domain.is_empty())
}

/// The value of the issuer's subject claim, in lower case if it is an address.
pub fn subject(jwt: &Jwt<'_>, issuer: &Issuer) -> Option<String> {
    let subject = text(jwt, &issuer.subject_claim).filter(|subject| !subject.is_empty())?;
    Some(if account_claim(issuer) == Some("email") { subject.to_ascii_lowercase() } else { subject.to_owned() })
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
/// This also applies if the audience is in another claim.
pub fn check_party(jwt: &Jwt<'_>, issuer: &Issuer, role: Role) -> Result<(), TokenError> {
    let is_named = issuer.required_claims.iter().any(|(claim, _)| matches!(claim.as_str(), "azp" | "/azp"));
    if role != Role::Agent && !is_named && values(jwt, "azp").iter().any(|party| *party != issuer.audience) {
        return Err(TokenError::OtherClient);
    }
    Ok(())
}

/// The addresses that the issuer vouches for.
fn verified_addresses<'a>(jwt: &'a Jwt<'_>, issuer: &'a Issuer) -> impl Iterator<Item = &'a str> {
    let claims = ["email", issuer.trusted_email_claim.as_str()].into_iter();
    let verified = claims.filter(move |claim| !claim.is_empty() && !is_unverified(jwt, issuer, claim));
    verified.filter_map(move |claim| text(jwt, claim)).filter(|address| is_address(address))
}

/// The digests of the bearer's names, and whether one is of a verified address.
pub fn aliases(jwt: &Jwt<'_>, issuer: &Issuer, tenant: &TenantId) -> (Vec<Hash>, bool) {
    let name = |claim: &str| text(jwt, claim).map(str::trim).filter(|name| !claim.is_empty() && !name.is_empty());
    let more = [name(&issuer.trusted_email_claim), name(&issuer.subject_claim)];
    let names = NAMES.map(name).into_iter().chain(more).flatten();
    let mut aliases: Vec<Hash> = names.map(|name| alias(tenant, &escaped(name))).collect();
    aliases.sort();
    aliases.dedup();
    (aliases, verified_addresses(jwt, issuer).next().is_some())
}

/// The digests of the claims that link subjects to one person. Unlike an alias, a link grants the person's roles.
pub fn links(jwt: &Jwt<'_>, issuer: &Issuer, options: &IssuerOptions, tenant: &TenantId) -> Vec<Hash> {
    // Not even a verified address links another kind of subject: the next holder of its name would inherit the link.
    let account = account_claim(issuer).zip(subject(jwt, issuer));
    let Some((claim, value)) = account.filter(|(claim, value)| *claim != "email" || is_address(value)) else {
        return Vec::new();
    };
    let mut links = vec![claim_link(tenant, &issuer.url, claim, &value)];
    // An alias ignores a `+tag` and `mailto:`, but a provider may give such an address to another person.
    if let Some(address) = verified_addresses(jwt, issuer).find(|address| !address.contains(['+', ':'])) {
        let address = address.to_ascii_lowercase();
        links.push(claim_link(tenant, &issuer.url, "email", &address));
        links.extend(options.link_by_email.then(|| alias(tenant, &escaped(&address))));
    }
    links
}
