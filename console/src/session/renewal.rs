//! Keeping the credential of a person who signed in with a provider valid.

use std::sync::Arc;

use assent_calls::kind;
use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_login::{Login, Registration};
use assent_sdk::{Client, ClientError, Deadline, v1};
use serde::{Deserialize, Serialize};

use super::credential::Token;
use super::store::{Session, Sessions};
use super::vault::LOGIN;
use crate::api::error::ApiError;
use crate::limits::{CLOCK_SKEW_MICROS, LEDGER_TIMEOUT, RENEWAL_POLL_INTERVAL};

/// A sign-in at the provider. Its refresh token is deleted and not revoked, because providers may then also end the person's other sign-ins.
#[derive(Serialize, Deserialize)]
pub struct Renewal {
    login: Login,
    issuer: String,
    client_id: String,
    tenant: String,
    /// When the current credential was issued.
    issued: Time,
}

impl Renewal {
    pub fn new(login: Login, registration: &Registration, tenant: String) -> Renewal {
        let (issuer, client_id) = (registration.issuer.clone(), registration.client_id.clone());
        Renewal { login, issuer, client_id, tenant, issued: assent_time::now() }
    }

    /// The console's registration, if it still offers this sign-in. A refresh token must not reach another provider.
    fn registration<'a>(&self, sessions: &'a Sessions) -> Option<&'a Registration> {
        let (registration, _) = sessions.provider.as_ref().filter(|(_, tenants)| tenants.contains(&self.tenant))?;
        (registration.issuer == self.issuer && registration.client_id == self.client_id).then_some(registration)
    }

    /// Gives a restored session its current credential, and renews that if it expired while no replica had the session.
    pub async fn resume(&mut self, sessions: &Sessions, session: &Session) -> Result<(), ApiError> {
        if self.login.is_expired() {
            self.renew(sessions, session).await?;
        }
        if self.login.is_expired() || self.registration(sessions).is_none() {
            session.end().await?;
        }
        self.hand_over(session);
        Ok(())
    }

    /// Renews in the background, so that no request waits for the provider. The session ends with a credential that could not be renewed.
    pub async fn run(mut self, sessions: Arc<Sessions>, session: Arc<Session>) {
        while session.is_open() && !session.stopping.is_cancelled() {
            // Confirmed first, so that a renewal does not undo a revocation.
            if self.login.is_due()
                && session.confirm().await.is_ok()
                && let Err(error) = self.renew(&sessions, &session).await
            {
                tracing::warn!(%error, "cannot renew a sign-in");
            }
            self.hand_over(&session);
            if self.login.is_expired() {
                let _ = session.end().await;
            }
            tokio::time::sleep(RENEWAL_POLL_INTERVAL).await;
        }
    }

    fn hand_over(&self, session: &Session) {
        if let Some((credential, token)) =
            session.credentials.first().zip(Token::parse(self.login.credential.token.expose()))
        {
            credential.renew(token);
        }
    }

    /// Renews, unless another replica has done so.
    async fn renew(&mut self, sessions: &Sessions, session: &Session) -> Result<(), ApiError> {
        let _running = sessions.renewals.read().await;
        let mut _lock = None;
        if let Some(slot) = &session.slot {
            _lock = Some(slot.lock().await.map_err(ApiError::session_storage)?);
            *self = slot.read(LOGIN).await.map_err(ApiError::session_storage)?.ok_or_else(ApiError::signed_out)?;
        }
        let (Some(registration), Some(credential)) = (self.registration(sessions), session.credentials.first()) else {
            return Ok(());
        };
        if !self.login.is_due() {
            return Ok(());
        }
        let (previous, was_expired) = (self.login.credential.token.clone(), self.login.is_expired());
        match self.login.renew(registration, &sessions.ledger()).await {
            Ok(()) => {
                let issued = std::mem::replace(&mut self.issued, assent_time::now());
                self.hand_over(session);
                // The ledger cannot confirm an expired credential, so its entries must show that nobody revoked it.
                if was_expired
                    && was_revoked(&session.client(credential)?, previous.expose(), issued).await.unwrap_or(true)
                {
                    return session.end().await;
                }
            }
            Err(error) => tracing::warn!(credential = ?credential.name, %error, "cannot renew a sign-in"),
        }
        // Also after a failure, because the refresh token may have changed.
        session.store(LOGIN, self).await
    }
}

/// Whether an admin has revoked a token or shortened its lifetime.
async fn was_revoked(client: &Client, token: &str, issued: Time) -> Result<bool, ClientError> {
    let (hash, since) = (sha256(&[token.as_bytes()]).to_string(), Time(issued.0.saturating_sub(CLOCK_SKEW_MICROS)));
    for kind in [kind::CREDENTIAL_REVOKED, kind::CREDENTIAL_EXPIRY_SET] {
        let request =
            v1::EntriesRequest { r#type: kind.to_owned(), from_time: since.to_string(), ..Default::default() };
        let mut entries = client.entries(request, Deadline::after(LEDGER_TIMEOUT)).await?;
        while let Some(record) = entries.next().await? {
            if String::from_utf8_lossy(&record.leaf).contains(&hash) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
