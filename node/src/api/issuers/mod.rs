//! Verification of tokens from trusted issuers. The kernel cannot fetch keys, so the leader verifies a token and commits the result.

mod account;
mod authorities;
mod claims;
mod errors;
mod jwt;
mod keys;
mod limits;
mod person;
mod source;
mod svid;
mod userinfo;

use std::fmt::Display;
use std::sync::Arc;

use assent_kernel::command::{Role, TokenGrants, VerifiedToken};
use assent_kernel::limits::CLAIM_BYTES_MAX;
use assent_kernel::refusal::{Refusal, beginning};
use assent_kernel::state::keys::{IssuersRecord, TrustedIssuer};
use assent_kernel::terms::issuer::IssuerOptions;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};

use crate::config::IssuerSource;
use crate::consensus::outcome::{ApiError, with_message};
use account::Account;
use errors::TokenError;
use jwt::Jwt;
use source::KeySource;
use svid::Svid;

/// The issuers that the operator has listed, with their cached keys.
pub struct Issuers(Vec<Arc<KeySource>>);

/// A request for a credential.
pub struct Exchange<'a> {
    /// The ledger's name.
    pub origin: &'a str,
    /// The tenant.
    pub tenant: TenantId,
    /// The issuer's token.
    pub token: &'a str,
    /// The access token for the UserInfo endpoint; it may be empty.
    pub access_token: &'a str,
    /// The requested role, if the caller named one.
    pub role: Option<Role>,
    /// The hash of the new bearer token.
    pub token_hash: Hash,
}

/// The result of verifying a token.
pub struct Verified {
    /// The credential's terms, with aliases whatever the role.
    pub token: VerifiedToken,
    /// The links and the roles in policies.
    pub grants: TokenGrants,
    /// All roles that the bearer can request.
    pub roles: Vec<Role>,
    /// Whether the role is `agent`, and not merely for lack of another.
    pub is_agent: bool,
    /// The claim `name` of a person.
    pub name: Option<String>,
    /// The bearer's subjects at the provider's other issuers, which must be checked against the state.
    pub account: Account,
}

/// Roles that an issuer does not give a valid token. Its bearer may have had them.
pub struct MissingRoles {
    /// The issuer's name.
    pub issuer: String,
    /// The subject at that issuer.
    pub subject: String,
    /// The roles.
    pub roles: Vec<Role>,
    /// The token's `iat`, or its `exp` if it has none.
    pub token_issued: Time,
}

fn refused(reason: impl Display) -> ApiError {
    ApiError::from(&Refusal::TokenRefused { reason: reason.to_string() })
}

impl Issuers {
    /// Fetches nothing until a token needs it.
    pub fn new(listed: &[IssuerSource]) -> Issuers {
        Issuers(listed.iter().cloned().map(KeySource::new).collect())
    }

    fn source(&self, tenant: &TenantId, url: &str) -> Result<&Arc<KeySource>, TokenError> {
        let listed = self.0.iter().find(|source| source.config().url == url && source.config().serves(tenant.as_str()));
        listed.ok_or_else(|| TokenError::NotListed(url.to_owned()))
    }

    /// Fails unless the operator lets a tenant trust an issuer.
    pub fn check_listed(&self, tenant: &TenantId, url: &str) -> Result<(), ApiError> {
        self.source(tenant, url).map(drop).map_err(|error| ApiError::conflict(error.to_string()))
    }

    /// Verifies a token against a tenant's issuers, whose `options` are in the same order.
    /// Of several issuers with the token's URL, the first by name that accepts it applies. `missing` is filled even if none does.
    pub async fn verify(
        &self,
        trusted: &IssuersRecord,
        options: &[IssuerOptions],
        exchange: Exchange<'_>,
        now: Time,
        missing: &mut Vec<MissingRoles>,
    ) -> Result<Verified, ApiError> {
        let mut jwt = Jwt::parse(exchange.token).map_err(refused)?;
        let svid = Svid::proven_by(&jwt, &exchange, now).map_err(refused)?;
        if let Some(svid) = &svid {
            // The workload signed the proof itself, so only its certificate may supply claims.
            jwt.claims = svid.claims(trusted);
        }
        // The `iss` takes precedence over the trust domain of the subject, so that exactly one key set applies.
        let is_trusted = |url: &&str| trusted.issuers.iter().any(|known| known.issuer.url == *url);
        let iss = claims::text(&jwt, "iss");
        let by_iss = iss.filter(|iss| !iss.starts_with(claims::SPIFFE)).filter(is_trusted);
        let Some(url) = by_iss.or_else(|| claims::trust_domain(&jwt).filter(is_trusted)) else {
            // The same message for a tenant that does not exist: the caller is not authenticated yet.
            let domain = claims::trust_domain(&jwt).map(|domain| format!("{:?}", beginning(domain, CLAIM_BYTES_MAX)));
            let iss = iss.map_or_else(
                || domain.unwrap_or_else(|| "no iss".to_owned()),
                |iss| format!("iss {:?}", beginning(iss, CLAIM_BYTES_MAX)),
            );
            return Err(refused(format!("tenant {} does not trust the token's issuer ({iss})", exchange.tenant)));
        };
        let source = self.source(&exchange.tenant, url).map_err(refused)?;
        let suffice = |keys: &keys::KeySet| match &svid {
            Some(svid) => keys.authorities.verify(&svid.chain, now).is_ok(),
            None => keys.knows(&jwt),
        };
        let keys = source.keys(suffice).await.map_err(|cause| ApiError::issuer_unavailable(&cause.to_string()))?;
        svid.as_ref()
            .map_or_else(|| keys.verify(&jwt), |svid| keys.authorities.verify(&svid.chain, now))
            .map_err(refused)?;
        let token_expires = claims::expiry(&jwt, now).map_err(refused)?;
        let (mut accepted, mut causes) = (None::<Verified>, Vec::new());
        for (known, options) in trusted.issuers.iter().zip(options).filter(|(known, _)| known.issuer.url == url) {
            // The remaining issuers are asked only for missing roles, which is not worth a request.
            if accepted.is_some() && options.userinfo {
                continue;
            }
            match accept(source, jwt.clone(), trusted, (known, options), &exchange, token_expires, missing).await {
                Ok(verified) => accepted = accepted.or(Some(verified)),
                // An outage must not pass the token on to an issuer with other terms.
                Err(TokenError::UserInfo(cause)) if cause.is_outage() => {
                    missing.clear();
                    return Err(with_message(ApiError::issuer_unavailable(""), cause.to_string()));
                }
                Err(cause) => causes.push(format!("issuer {}: {cause}", known.issuer.name)),
            }
        }
        accepted.ok_or_else(|| refused(causes.join("; ")))
    }
}

/// Applies one issuer's terms to a token whose signature and lifetime are valid.
async fn accept(
    source: &KeySource,
    mut jwt: Jwt<'_>,
    trusted: &IssuersRecord,
    (known, options): (&TrustedIssuer, &IssuerOptions),
    exchange: &Exchange<'_>,
    token_expires: Time,
    missing: &mut Vec<MissingRoles>,
) -> Result<Verified, TokenError> {
    let (issuer, tenant) = (&known.issuer, &exchange.tenant);
    let claims::Identity { subject, claims } = claims::identify(&jwt, issuer, options)?;
    let unmet = claims::unmet(&jwt, issuer);
    if options.userinfo && unmet.is_empty() {
        let info = userinfo::fetch(source, &jwt, exchange.access_token).await?;
        userinfo::complete(&mut jwt, &info, issuer, options);
    }
    let (roles, token_issued) =
        (claims::missing_roles(&jwt, issuer, options, &unmet), claims::issued(&jwt).unwrap_or(token_expires));
    if !roles.is_empty() {
        missing.push(MissingRoles { issuer: issuer.name.clone(), subject: subject.clone(), roles, token_issued });
    }
    if let Some(claim) = unmet.first() {
        return Err(TokenError::RequiredClaim((*claim).to_owned()));
    }
    let role = claims::role(&jwt, issuer, exchange.role)?;
    let (aliases, email_verified) = person::aliases(&jwt, issuer, tenant);
    let account = Account::of(&jwt, issuer, trusted);
    let has_links = role != Role::Agent || account.may_be_personal();
    let links = if has_links { person::links(&jwt, issuer, options, tenant) } else { Vec::new() };
    let mut grants = TokenGrants::new(links, claims::policy_roles(&jwt, issuer, options));
    grants.token_issued = (role != Role::Agent).then_some(token_issued);
    let name = claims::text(&jwt, "name").filter(|_| role != Role::Agent);
    Ok(Verified {
        token: VerifiedToken {
            tenant: tenant.clone(),
            issuer: issuer.name.clone(),
            issuer_entry: known.entry,
            subject,
            role,
            claims,
            token_expires,
            token_hash: exchange.token_hash,
            aliases,
            email_verified,
        },
        grants,
        roles: claims::roles(&jwt, issuer),
        is_agent: role == Role::Agent && claims::marks_agent(&jwt, issuer),
        name: name.map(|name| name.trim().to_owned()),
        account,
    })
}
