//! Claims from a provider's UserInfo endpoint (OpenID Connect Core, section 5.3). They fill gaps in a verified token, and replace nothing.

use assent_kernel::command::Issuer;
use assent_kernel::terms::issuer::IssuerOptions;
use aws_lc_rs::digest;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use serde_json::Value;

use super::claims::{member_of, text};
use super::errors::UserInfoError;
use super::jwt::Jwt;
use super::limits::{TOKEN_BYTES_MAX, WAIT_MAX};
use super::person::NAMES;
use super::source::KeySource;

/// Requests the claims about the bearer of a token, whose signature, audience and subject must have been accepted.
pub async fn fetch(source: &KeySource, jwt: &Jwt<'_>, access_token: &str) -> Result<Value, UserInfoError> {
    if access_token.is_empty() {
        return Err(UserInfoError::NoAccessToken);
    }
    if access_token.len() > TOKEN_BYTES_MAX || !access_token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(UserInfoError::MalformedAccessToken);
    }
    // UserInfo gives each client its own claims, so another client's access token could show other groups.
    if text(jwt, "at_hash").is_some_and(|hash| hash.trim_end_matches('=') != at_hash(jwt.algorithm, access_token)) {
        return Err(UserInfoError::OtherAccessToken);
    }
    let info =
        tokio::time::timeout(WAIT_MAX, source.userinfo(access_token)).await.map_err(|_| UserInfoError::Late)??;
    // The caller chooses the access token, and could present that of another person.
    match text(jwt, "sub") {
        Some(subject) if info.get("sub").is_some_and(|other| other == subject) => Ok(info),
        _ => Err(UserInfoError::OtherSubject),
    }
}

/// The left half of an access token's digest (OpenID Connect Core, section 3.1.3.6).
fn at_hash(algorithm: &str, access_token: &str) -> String {
    let function = match algorithm {
        "RS256" | "PS256" | "ES256" => &digest::SHA256,
        "RS384" | "PS384" | "ES384" => &digest::SHA384,
        _ => &digest::SHA512,
    };
    let hash = digest::digest(function, access_token.as_bytes());
    BASE64.encode(hash.as_ref().split_at(function.output_len() / 2).0)
}

/// Adds the names, the address and the claims of the issuer's mappings, where the token lacks them.
pub fn complete(jwt: &mut Jwt<'_>, info: &Value, issuer: &Issuer, options: &IssuerOptions) {
    const VERIFIED: &str = "email_verified";
    let lacks = |jwt: &Jwt<'_>, member: &str| jwt.claims.get(member).is_none_or(Value::is_null);
    // `email_verified` is about the address in the same document.
    if lacks(jwt, "email") || (lacks(jwt, VERIFIED) && jwt.claims.get("email") == info.get("email")) {
        for member in ["email", VERIFIED] {
            jwt.claims.insert(member.to_owned(), info.get(member).cloned().unwrap_or_default());
        }
    }
    let roles = issuer.roles.iter().map(|mapping| mapping.claim.as_str());
    let policy_roles = options.policy_roles.iter().map(|mapping| mapping.claim.as_str());
    let names = NAMES.into_iter().chain(["name", issuer.trusted_email_claim.as_str()]);
    for (member, _) in roles.chain(policy_roles).chain(names).map(member_of) {
        if let Some(value) = info.get(&*member).filter(|_| member != VERIFIED && lacks(jwt, &member)) {
            jwt.claims.insert(member.into_owned(), value.clone());
        }
    }
}
