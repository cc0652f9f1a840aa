//! Verification of tokens from trusted issuers. The kernel cannot fetch keys, so the leader verifies a token and commits the result.

mod authorities;
mod claims;
mod errors;
mod jwt;
mod keys;
mod limits;
mod person;
mod source;
mod svid;

use std::fmt::Display;
use std::sync::Arc;

use assent_kernel::command::{Role, VerifiedToken};
use assent_kernel::limits::CLAIM_BYTES_MAX;
use assent_kernel::refusal::{Refusal, beginning};
use assent_kernel::state::keys::IssuersRecord;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};

use crate::config::IssuerSource;
use crate::consensus::outcome::ApiError;
pub use claims::roles_of;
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
    /// The requested role, if the caller named one.
    pub role: Option<Role>,
    /// The hash of the new bearer token.
    pub token_hash: Hash,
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

    /// Verifies a token against a tenant's issuers. Of several issuers with the token's URL, the first by name that accepts it applies.
    pub async fn verify(
        &self,
        trusted: &IssuersRecord,
        exchange: Exchange<'_>,
        now: Time,
    ) -> Result<VerifiedToken, ApiError> {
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
        let mut causes = Vec::new();
        for known in trusted.issuers.iter().filter(|known| known.issuer.url == url) {
            match claims::accept(&jwt, &known.issuer, exchange.role) {
                Ok(claims::Accepted { subject, role, claims }) => {
                    let (issuer, issuer_entry) = (known.issuer.name.clone(), known.entry);
                    let Exchange { tenant, token_hash, .. } = exchange;
                    let (aliases, email_verified) = person::aliases(&jwt, &known.issuer, &tenant, role);
                    return Ok(VerifiedToken {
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
                    });
                }
                Err(cause) => causes.push(format!("issuer {}: {cause}", known.issuer.name)),
            }
        }
        Err(refused(causes.join("; ")))
    }
}
