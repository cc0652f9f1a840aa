//! Keeping the credential of a person who signed in with a provider valid.

use std::sync::Arc;

use assent_calls::kind;
use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_login::{Login, LoginError, Registration};
use assent_sdk::{ClientError, Deadline, v1};
use futures::future::OptionFuture;
use serde::{Deserialize, Serialize};

use super::credential::Token;
use super::store::{Session, Sessions};
use super::vault::{LOGIN, Slot};
use crate::api::error::ApiError;
use crate::limits::{LEDGER_TIMEOUT, RENEWAL_POLL_INTERVAL};

/// A sign-in at the provider. Its refresh token is deleted and not revoked, because providers may then also end the person's other sign-ins.
#[derive(Serialize, Deserialize)]
pub struct Renewal {
    login: Login,
    issuer: String,
    client_id: String,
    tenant: String,
    /// When the current credential was issued, in ledger time.
    issued: Time,
    /// The number of attempts to renew, which orders the replicas' copies.
    attempts: u64,
    /// Whether the last failure was one that a retry cannot overcome.
    is_refused: bool,
    /// The hash and issue time of each credential that expired before it was replaced, and may have been ended meanwhile.
    unchecked: Vec<(String, Time)>,
}

impl Renewal {
    pub fn new(login: Login, registration: &Registration, tenant: String) -> Renewal {
        let (issuer, client_id) = (registration.issuer.clone(), registration.client_id.clone());
        let issued = login.ledger_time();
        Renewal { login, issuer, client_id, tenant, issued, attempts: 0, is_refused: false, unchecked: Vec::new() }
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
        if (self.login.is_expired() && (self.is_refused || !self.login.can_renew()))
            || self.registration(sessions).is_none()
        {
            return session.end().await;
        } else if self.login.is_expired() {
            return Err(ApiError::unavailable(
                "cannot renew your sign-in, because the provider or the ledger does not respond",
            ));
        }
        self.hand_over(session);
        self.check_gap(session).await
    }

    /// Renews in the background, so that no request waits for the provider. If that fails, the next request has to resume the session.
    pub async fn run(mut self, sessions: Arc<Sessions>, session: Arc<Session>) {
        while session.is_open() && !session.stopping.is_cancelled() {
            // Confirmed first, so that a renewal does not undo a revocation.
            if self.login.is_due()
                && self.adopt(&session).await.is_ok()
                && self.login.is_due()
                && !self.login.is_expired()
                && session.confirm().await.is_ok()
                && let Err(error) = self.renew(&sessions, &session).await
            {
                tracing::warn!(%error, "cannot renew a sign-in");
            }
            self.hand_over(&session);
            if self.login.is_expired() || !self.unchecked.is_empty() {
                session.ended.cancel();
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

    /// Continues with the stored sign-in if another replica has written a newer one.
    async fn adopt(&mut self, session: &Session) -> Result<(), ApiError> {
        let Some(slot) = &session.slot else { return Ok(()) };
        let stored: Renewal =
            slot.read(LOGIN).await.map_err(ApiError::session_storage)?.ok_or_else(ApiError::signed_out)?;
        if stored.attempts > self.attempts {
            *self = stored;
            self.hand_over(session);
        }
        Ok(())
    }

    /// Renews, unless another replica has done so.
    async fn renew(&mut self, sessions: &Sessions, session: &Session) -> Result<(), ApiError> {
        let _running = sessions.renewals.read().await;
        let lock = OptionFuture::from(session.slot.as_ref().map(Slot::lock)).await;
        let _lock = lock.transpose().map_err(ApiError::session_storage)?;
        self.adopt(session).await?;
        let Some(registration) = self.registration(sessions).filter(|_| self.login.is_due()) else { return Ok(()) };
        let previous = sha256(&[self.login.credential.token.expose().as_bytes()]).to_string();
        if self.login.is_expired() && self.unchecked.iter().all(|(hash, _)| *hash != previous) {
            self.unchecked.push((previous, self.issued));
        }
        match self.login.renew(registration, &sessions.ledger()).await {
            Ok(()) => (self.issued, self.is_refused) = (self.login.ledger_time(), false),
            Err(error) => {
                tracing::warn!(%error, "cannot renew a sign-in");
                let is_transient = match &error {
                    LoginError::Ledger(error) => !matches!(error, ClientError::Refused { .. }),
                    error => matches!(error, LoginError::Unavailable(_)),
                };
                self.is_refused = !is_transient;
            }
        }
        // Also after a failure, because the refresh token may have changed.
        self.attempts += 1;
        session.store(LOGIN, self).await?;
        // A sign-out takes no lock, and must leave no token behind.
        session.forget_if_ended().await
    }

    /// The ledger cannot confirm an expired credential, so its entries must show that nobody ended it before it was replaced.
    async fn check_gap(&mut self, session: &Session) -> Result<(), ApiError> {
        let (Some((_, issued)), Some(credential)) = (self.unchecked.first(), session.credentials.first()) else {
            return Ok(());
        };
        let (client, subject) = (session.client(credential)?, serde_json::json!(credential.subject).to_string());
        let hashes: Vec<&str> = self.unchecked.iter().map(|(hash, _)| hash.as_str()).collect();
        for (kind, texts) in [
            (kind::CREDENTIAL_REVOKED, hashes.clone()),
            (kind::CREDENTIAL_EXPIRY_SET, hashes),
            (kind::PRINCIPAL_DISABLED, vec![subject.as_str()]),
            (kind::ISSUER_SET, vec![""]),
            (kind::ISSUER_REMOVED, vec![""]),
        ] {
            let request =
                v1::EntriesRequest { r#type: kind.to_owned(), from_time: issued.to_string(), ..Default::default() };
            let mut entries = client.entries(request, Deadline::after(LEDGER_TIMEOUT)).await?;
            while let Some(record) = entries.next().await? {
                if texts.iter().any(|text| String::from_utf8_lossy(&record.leaf).contains(text)) {
                    return session.end().await;
                }
            }
        }
        self.unchecked.clear();
        Ok(())
    }
}
