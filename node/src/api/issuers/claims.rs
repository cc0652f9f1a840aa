//! The checks of a token's claims against an issuer's terms.

use std::borrow::Cow;
use std::collections::BTreeSet;

use assent_kernel::command::{Issuer, Role};
use assent_kernel::limits::CLAIM_BYTES_MAX;
use assent_kernel::refusal::beginning;
use assent_kernel::terms::issuer::{IssuerOptions, matches_pattern};
use assent_kernel::terms::person::escaped;
use assent_ledger::ids::Time;
use serde_json::Value;

use super::errors::TokenError;
use super::jwt::Jwt;
use super::limits::SKEW_SECONDS;
use super::person;

/// The scheme of SPIFFE IDs.
pub const SPIFFE: &str = "spiffe://";

/// The bearer of an accepted token, as entries record it.
pub struct Identity {
    pub subject: String,
    pub claims: Vec<(String, String)>,
}

/// The member of the token that a claim's name or JSON pointer begins with, and the pointer into that member.
pub fn member_of(claim: &str) -> (Cow<'_, str>, &str) {
    let Some(pointer) = claim.strip_prefix('/') else { return (claim.into(), "") };
    let (first, rest) = pointer.split_at(pointer.find('/').unwrap_or(pointer.len()));
    (first.replace("~1", "/").replace("~0", "~").into(), rest)
}

/// A claim by its name, or by a JSON pointer.
fn find<'a>(jwt: &'a Jwt<'_>, claim: &str) -> Option<&'a Value> {
    let (member, pointer) = member_of(claim);
    jwt.claims.get(&*member)?.pointer(pointer)
}

/// A claim that is a string.
pub fn text<'a>(jwt: &'a Jwt<'_>, claim: &str) -> Option<&'a str> {
    find(jwt, claim)?.as_str()
}

/// The string, number or boolean of a claim as text, or those of a list.
pub fn values(jwt: &Jwt<'_>, claim: &str) -> Vec<String> {
    let scalar = |value: &Value| match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    };
    match find(jwt, claim) {
        Some(Value::Array(items)) => items.iter().filter_map(scalar).collect(),
        other => other.and_then(scalar).into_iter().collect(),
    }
}

/// `spiffe://` and the trust domain, if the subject is a SPIFFE ID.
pub fn trust_domain<'a>(jwt: &'a Jwt<'_>) -> Option<&'a str> {
    let subject = text(jwt, "sub")?;
    subject.get(..SPIFFE.len() + subject.strip_prefix(SPIFFE)?.find('/')?)
}

fn time(seconds: f64) -> Time {
    Time((seconds * 1e6) as u64).min(Time::MAX)
}

/// The token's `iat`.
pub fn issued(jwt: &Jwt<'_>) -> Option<Time> {
    jwt.claims.get("iat")?.as_f64().map(time)
}

/// The token's expiry, if the token is valid now.
pub fn expiry(jwt: &Jwt<'_>, now: Time) -> Result<Time, TokenError> {
    let seconds = |claim: &'static str| {
        let number = |value: &Value| value.as_f64().ok_or(TokenError::NotANumber(claim));
        jwt.claims.get(claim).map(number).transpose()
    };
    let expires = time(seconds("exp")?.ok_or(TokenError::NoExpiry)?);
    if expires <= now {
        return Err(TokenError::Expired(expires));
    }
    for claim in ["nbf", "iat"] {
        if let Some(start) = seconds(claim)?.filter(|start| time(start - SKEW_SECONDS) > now) {
            return Err(TokenError::NotYetValid(time(start), claim));
        }
    }
    Ok(expires)
}

fn has(jwt: &Jwt<'_>, claim: &str, pattern: &str) -> bool {
    values(jwt, claim).iter().any(|value| matches_pattern(pattern, value))
}

/// Whether a mapping applies. One without a claim applies to every token.
fn maps(jwt: &Jwt<'_>, issuer: &Issuer, claim: &str, pattern: &str) -> bool {
    claim.is_empty() || (!person::is_unverified(jwt, issuer, claim) && has(jwt, claim, pattern))
}

/// Checks audience and subject. An error does not reveal the patterns.
pub fn identify(jwt: &Jwt<'_>, issuer: &Issuer, options: &IssuerOptions) -> Result<Identity, TokenError> {
    let claim = Some(options.audience_claim.as_str()).filter(|claim| !claim.is_empty()).unwrap_or("aud");
    if !values(jwt, claim).contains(&issuer.audience) {
        return Err(TokenError::Audience { audience: issuer.audience.clone(), claim: claim.to_owned() });
    }
    let subject = person::subject(jwt, issuer).ok_or_else(|| TokenError::NoSubject(issuer.subject_claim.clone()))?;
    person::check_email(jwt, issuer)?;
    if !issuer.subjects.iter().any(|pattern| matches_pattern(pattern, &subject)) {
        return Err(TokenError::Subject(beginning(&subject, CLAIM_BYTES_MAX).into_owned()));
    }
    // Nothing is cut to fit: the kernel refuses too many values, because a dropped one could evade a deny rule.
    let recorded = issuer.recorded_claims.iter();
    let claims =
        recorded.flat_map(|(name, claim)| values(jwt, claim).into_iter().map(move |value| (name.clone(), value)));
    Ok(Identity { subject: format!("{}{}", issuer.subject_prefix, escaped(&subject)), claims: claims.collect() })
}

/// The required claims that match none of their patterns.
pub fn unmet<'a>(jwt: &Jwt<'_>, issuer: &'a Issuer) -> BTreeSet<&'a str> {
    let required = || issuer.required_claims.iter();
    let is_met = |claim: &str| required().any(|(other, pattern)| other == claim && has(jwt, claim, pattern));
    required().map(|(claim, _)| claim.as_str()).filter(|claim| !is_met(claim)).collect()
}

/// The requested role, or else the first that the issuer gives the token.
pub fn role(jwt: &Jwt<'_>, issuer: &Issuer, requested: Option<Role>) -> Result<Role, TokenError> {
    let mut mappings = issuer.roles.iter().filter(|mapping| requested.is_none_or(|role| role == mapping.role));
    let mapping = mappings.find(|mapping| maps(jwt, issuer, &mapping.claim, &mapping.value));
    let role = mapping.map(|mapping| mapping.role).ok_or_else(|| match requested {
        Some(role) => TokenError::Role { role, claims: mapped_claims(jwt, issuer) },
        None if find(jwt, "/_claim_names/groups").is_some() => TokenError::GroupsOmitted,
        None => TokenError::NoRole { claims: mapped_claims(jwt, issuer) },
    })?;
    person::check_party(jwt, issuer, role).map(|()| role)
}

/// What the token has in the claims that roles depend on. Its bearer knows the values already.
fn mapped_claims(jwt: &Jwt<'_>, issuer: &Issuer) -> String {
    let claims: BTreeSet<_> = issuer.roles.iter().map(|it| it.claim.as_str()).filter(|it| !it.is_empty()).collect();
    let describe = |claim| match values(jwt, claim).join(", ").as_str() {
        "" if find(jwt, claim).is_none_or(Value::is_null) => format!("; it has no claim {claim}"),
        "" => format!("; its claim {claim} is empty or holds objects, and must be a string or a list of strings"),
        all => format!("; its claim {claim} is {:?}", beginning(all, CLAIM_BYTES_MAX)),
    };
    claims.into_iter().take(3).map(describe).collect()
}

/// All roles that an issuer gives a token, in order of preference.
pub fn roles(jwt: &Jwt<'_>, issuer: &Issuer) -> Vec<Role> {
    let mut roles = Vec::new();
    for mapping in &issuer.roles {
        if !roles.contains(&mapping.role) && role(jwt, issuer, Some(mapping.role)).is_ok() {
            roles.push(mapping.role);
        }
    }
    roles
}

/// Whether a claim is about its subject, like `groups` or `/realm_access/roles`. Others, like `amr` or `workflow`, differ from token to token.
fn is_membership(claim: &str) -> bool {
    ["group", "role", "team", "member"].iter().any(|word| claim.to_ascii_lowercase().contains(word))
}

/// The roles of people that a token with these `unmet` claims does not get for lack of a membership.
pub fn missing_roles(jwt: &Jwt<'_>, issuer: &Issuer, options: &IssuerOptions, unmet: &BTreeSet<&str>) -> Vec<Role> {
    // How the bearer authenticated does not change their groups, but another client or scope may get none.
    let is_foreign = person::check_party(jwt, issuer, Role::Approver).is_err()
        || unmet.iter().any(|claim| !is_membership(claim) && !["amr", "acr"].contains(claim));
    if is_foreign || find(jwt, "/_claim_names/groups").is_some() {
        return Vec::new();
    }
    let (given, has_left) = (roles(jwt, issuer), unmet.iter().any(|claim| is_membership(claim)));
    // UserInfo is not requested for a token that fails a requirement.
    let is_complete = unmet.is_empty() || !options.userinfo;
    let is_missing = |role: &Role| {
        let mut mappings = issuer.roles.iter().filter(|mapping| mapping.role == *role && *role != Role::Agent);
        mappings.any(|mapping| has_left || (is_complete && is_membership(&mapping.claim) && !given.contains(role)))
    };
    Role::ALL.into_iter().filter(is_missing).collect()
}

/// Whether an issuer is only for agents, or a claim marks the token as an agent's. A mapping without a claim also takes a leaver's token.
pub fn marks_agent(jwt: &Jwt<'_>, issuer: &Issuer) -> bool {
    let mut of_agents = issuer.roles.iter().filter(|mapping| mapping.role == Role::Agent);
    of_agents.clone().count() == issuer.roles.len()
        || of_agents.any(|mapping| !mapping.claim.is_empty() && maps(jwt, issuer, &mapping.claim, &mapping.value))
}

/// The roles in policies that an issuer gives a token.
pub fn policy_roles(jwt: &Jwt<'_>, issuer: &Issuer, options: &IssuerOptions) -> Vec<String> {
    let mappings = options.policy_roles.iter().filter(|mapping| maps(jwt, issuer, &mapping.claim, &mapping.value));
    mappings.map(|mapping| mapping.role.clone()).collect()
}
