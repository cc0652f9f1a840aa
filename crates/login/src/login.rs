//! A person's ledger credential, and its renewal with the provider's refresh token.

use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_sdk::{Client, Deadline, v1};
use serde::{Deserialize, Serialize};

use crate::error::{LoginError, require};
use crate::limits::{EXCHANGE_MAX, RENEWAL_PAUSE_MICROS};
use crate::provider::{Provider, Registration, Tokens};
use crate::secret::Secret;

/// The credential that an ID token was exchanged for.
#[derive(Serialize, Deserialize)]
pub struct Credential {
    /// The bearer token.
    pub token: Secret,
    /// The person's subject in the ledger.
    pub subject: String,
    /// The credential's role.
    pub role: String,
    /// All roles that the person can choose.
    pub roles: Vec<String>,
    /// Whether separation of duties may refuse the person's votes for lack of a verified address.
    pub lacks_verified_email: bool,
    /// The expiry by the ledger's clock, in RFC 3339.
    pub expires: String,
    /// By the local wall clock, because a monotonic clock stops while a laptop sleeps.
    expires_micros: u64,
    renew_micros: u64,
}

/// A completed sign-in.
#[derive(Serialize, Deserialize)]
pub struct Login {
    /// The current credential.
    pub credential: Credential,
    tenant: String,
    refresh_token: Option<Secret>,
}

impl Login {
    /// Exchanges the ID token. An empty role requests the first that the issuer gives the person.
    pub async fn begin(ledger: &Client, tokens: Tokens, tenant: &str, role: &str) -> Result<Login, LoginError> {
        let credential = exchange(ledger, &tokens, tenant, role).await?;
        Ok(Login { credential, tenant: tenant.to_owned(), refresh_token: tokens.refresh })
    }

    /// Whether the provider has given a refresh token, and has not refused it since.
    pub const fn can_renew(&self) -> bool {
        self.refresh_token.is_some()
    }

    /// Whether the credential has expired.
    pub fn is_expired(&self) -> bool {
        self.credential.expires_micros <= assent_time::now().0
    }

    /// Whether a renewal should be tried now: from half of the credential's lifetime on.
    pub fn is_due(&self) -> bool {
        self.can_renew() && (self.is_expired() || self.credential.renew_micros <= assent_time::now().0)
    }

    /// The present on the ledger's clock, which the credential's expiry reveals while it is valid.
    pub fn ledger_time(&self) -> Time {
        let now = assent_time::now();
        let left = self.credential.expires_micros.saturating_sub(now.0);
        Time::parse(self.credential.expires.as_bytes()).map_or(now, |expires| Time(expires.0.saturating_sub(left)))
    }

    /// Replaces the credential. After a failure the old one stays, but the refresh token may have changed.
    pub async fn renew(&mut self, registration: &Registration, ledger: &Client) -> Result<(), LoginError> {
        let result = self.refresh(registration, ledger).await;
        if let Err(error) = &result {
            self.credential.renew_micros = assent_time::now().0.saturating_add(RENEWAL_PAUSE_MICROS);
            self.refresh_token.take_if(|_| matches!(error, LoginError::Refused(_) | LoginError::Invalid(_)));
        }
        result
    }

    async fn refresh(&mut self, registration: &Registration, ledger: &Client) -> Result<(), LoginError> {
        let Some(token) = &self.refresh_token else { return require(false, "the provider gave no refresh token") };
        let mut tokens = Provider::discover(registration).await?.refresh(token).await?;
        self.refresh_token = tokens.refresh.take().or(self.refresh_token.take());
        let renewed = exchange(ledger, &tokens, &self.tenant, &self.credential.role).await?;
        require(renewed.subject == self.credential.subject, "the renewed token has another subject")?;
        self.credential = renewed;
        Ok(())
    }

    /// Revokes the refresh token at the provider. The credential is left to expire, because revoking it would void the person's votes.
    pub async fn end(&mut self, registration: &Registration) -> Result<(), LoginError> {
        let Some(token) = self.refresh_token.take() else { return Ok(()) };
        Provider::discover(registration).await?.revoke(&token).await
    }
}

async fn exchange(ledger: &Client, tokens: &Tokens, tenant: &str, role: &str) -> Result<Credential, LoginError> {
    let (token, sent) = (Secret::random()?, assent_time::now().0);
    let request = v1::ExchangeTokenRequest {
        tenant: tenant.to_owned(),
        identity_token: tokens.id.expose().to_owned(),
        access_token: tokens.access.as_ref().map_or("", Secret::expose).to_owned(),
        token_hash: sha256(&[token.expose().as_bytes()]).0.to_vec().into(),
        role: role.to_owned(),
        ..Default::default()
    };
    // The exchange ignores the bearer token; with one, the client does not start an exchange of its own.
    let response =
        ledger.with_token(token.expose(), None)?.exchange_token(request, Deadline::after(EXCHANGE_MAX)).await?;
    let v1::ExchangeTokenResponse { subject, role, roles, lacks_verified_email, expires, expires_in_ms, .. } = response;
    let lifetime = u64::from(expires_in_ms) * 1_000;
    let (expires_micros, renew_micros) = (sent + lifetime, sent + lifetime / 2);
    Ok(Credential { token, subject, role, roles, lacks_verified_email, expires, expires_micros, renew_micros })
}
