//! The open sessions, and the check that their credentials are still valid.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_kernel::terms::issuer::EXCHANGED_PREFIX;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_login::Registration;
use assent_sdk::{Client, ClientError, Deadline};
use futures::future::{OptionFuture, try_join_all};
use serde::{Deserialize, Serialize};
use tokio::sync::RwLock;
use tokio_util::sync::CancellationToken;

use super::credential::{Credential, Token};
use super::links::Links;
use super::renewal::Renewal;
use super::secret;
use super::throttle::Throttle;
use super::vault::{LOGIN, SESSION, Slot, Vault};
use crate::api::error::ApiError;
use crate::connection::Connection;
use crate::limits::{
    LEDGER_TIMEOUT, RECHECK_INTERVAL, RECHECK_TIMEOUT, SESSIONS_MAX, SESSIONS_PER_CREDENTIAL_MAX, UNCONFIRMED_MAX,
};

/// One browser's session.
pub struct Session {
    /// One person's credentials; the first is the one that reads.
    pub credentials: Vec<Credential>,
    /// Wall-clock time, because a monotonic clock stops while a laptop sleeps.
    pub expires: Time,
    /// Cancelled on sign-out and revocation.
    pub ended: CancellationToken,
    /// Cancelled on shutdown, which a stored session outlasts.
    pub stopping: CancellationToken,
    /// `None` if the console has no directory.
    pub(super) slot: Option<Slot>,
    key: Hash,
    ledger: Arc<Connection>,
    checks: tokio::sync::Mutex<Checks>,
}

/// The part of a stored session that never changes.
#[derive(Serialize, Deserialize)]
struct Record {
    credentials: Vec<Credential>,
    began: Time,
    expires: Time,
    /// Whether a [`Renewal`] has its current token.
    is_renewed: bool,
}

#[derive(Default)]
struct Checks {
    attempted: Option<Instant>,
    confirmed: Option<Instant>,
}

impl Session {
    /// A client with one of the session's credentials.
    pub fn client(&self, credential: &Credential) -> Result<Client, ClientError> {
        credential.client(&self.ledger.client())
    }

    /// Whether it has neither ended nor expired.
    pub fn is_open(&self) -> bool {
        !self.ended.is_cancelled() && assent_time::now() < self.expires
    }

    /// Ends the session on every replica. After a failure it is still stored, and the next request restores it.
    pub async fn end(&self) -> Result<(), ApiError> {
        let removed = OptionFuture::from(self.slot.as_ref().map(Slot::remove)).await;
        self.ended.cancel();
        removed.transpose().map(drop).map_err(ApiError::session_storage)
    }

    pub(super) async fn store(&self, extension: &str, value: &impl Serialize) -> Result<(), ApiError> {
        let Some(slot) = &self.slot else { return Ok(()) };
        slot.write(extension, self.expires, value).await.map_err(ApiError::session_storage)
    }

    /// Removes what was stored after a sign-out.
    pub(super) async fn forget_if_ended(&self) -> Result<(), ApiError> {
        match &self.slot {
            Some(slot) if !slot.exists().await.map_err(ApiError::session_storage)? => self.end().await,
            _ => Ok(()),
        }
    }

    /// Notices a sign-out on another replica.
    async fn check_stored(&self) -> Result<(), ApiError> {
        if let Some(slot) = &self.slot
            && !slot.exists().await.map_err(ApiError::session_storage)?
        {
            self.ended.cancel();
        }
        Ok(())
    }

    /// Fails unless the ledger has recently confirmed every credential. Concurrent requests share one check.
    pub async fn confirm(&self) -> Result<(), ApiError> {
        self.check_stored().await?;
        let mut checks = self.checks.lock().await;
        if checks.attempted.is_none_or(|time| time.elapsed() >= RECHECK_INTERVAL) {
            let ask = async |client: Client| client.whoami(Deadline::after(RECHECK_TIMEOUT)).await.map(drop);
            let is_valid = self.check(ask).await;
            checks.attempted = Some(Instant::now());
            checks.confirmed = if is_valid { checks.attempted } else { checks.confirmed };
        }
        match checks.confirmed {
            _ if !self.is_open() => Err(ApiError::signed_out()),
            Some(time) if time.elapsed() < UNCONFIRMED_MAX => Ok(()),
            _ => Err(ApiError::unavailable(
                "the ledger does not respond, or has no quorum; tell its operator if this lasts",
            )),
        }
    }

    /// Fails only if the session has ended or a node knows of a revocation. It does not need a quorum.
    pub async fn confirm_leniently(&self) -> Result<(), ApiError> {
        self.check_stored().await?;
        self.check(async |client: Client| client.whoami_stale(Deadline::after(RECHECK_TIMEOUT)).await.map(drop)).await;
        if self.is_open() { Ok(()) } else { Err(ApiError::signed_out()) }
    }

    /// Whether the ledger accepts every credential. Ends the session if it rejects one.
    async fn check<F: Future<Output = Result<(), ClientError>>>(&self, ask: impl Fn(Client) -> F) -> bool {
        let clients: Result<Vec<_>, _> = self.credentials.iter().map(|credential| self.client(credential)).collect();
        let Ok(requests) = clients.map(|clients| clients.into_iter().map(ask).collect::<Vec<_>>()) else {
            return false;
        };
        let result = try_join_all(requests).await;
        if matches!(&result, Err(ClientError::Refused { code, .. }) if code == "UNAUTHENTICATED") {
            let _ = self.end().await;
        }
        result.is_ok()
    }

    fn owner(&self) -> Option<(&Option<String>, &str)> {
        let Credential { tenant, name, subject, .. } = self.credentials.first()?;
        // Each sign-in with a provider has a new credential, so its limit applies to the person.
        Some((tenant, subject.as_ref().filter(|_| name.starts_with(EXCHANGED_PREFIX)).unwrap_or(name).as_str()))
    }
}

/// A new session with the secrets that its browser gets.
pub struct Grant {
    pub session: Arc<Session>,
    pub cookie: String,
    pub key: String,
}

/// All sessions, and the means to begin one.
pub struct Sessions {
    pub links: Links,
    pub throttle: Throttle,
    /// Renewals share it. Shutdown takes it, so that no rotated refresh token is lost.
    pub renewals: RwLock<()>,
    /// The identity provider, and the tenants that people can sign in to with it.
    pub(super) provider: Option<(Registration, Vec<String>)>,
    vault: Option<Vault>,
    by_cookie: Mutex<HashMap<Hash, Arc<Session>>>,
    /// A client without a token, whose connections all sessions share.
    ledger: Arc<Connection>,
    lifetime: Duration,
    stopping: CancellationToken,
}

impl Sessions {
    pub fn new(
        ledger: Connection,
        provider: Option<(Registration, Vec<String>)>,
        vault: Option<Vault>,
        lifetime: Duration,
        stopping: CancellationToken,
    ) -> Sessions {
        let (links, throttle, renewals, by_cookie) = Default::default();
        Sessions { links, throttle, renewals, provider, vault, by_cookie, ledger: Arc::new(ledger), lifetime, stopping }
    }

    fn all(&self) -> MutexGuard<'_, HashMap<Hash, Arc<Session>>> {
        self.by_cookie.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A client without a token.
    pub fn ledger(&self) -> Client {
        self.ledger.client()
    }

    /// The credentials of tokens, all of which the ledger must accept.
    pub async fn identify(&self, tokens: Vec<Token>) -> Result<Vec<Credential>, ClientError> {
        let (ledger, deadline) = (self.ledger.client(), Deadline::after(LEDGER_TIMEOUT));
        try_join_all(tokens.into_iter().map(|token| Credential::identify(&ledger, token, deadline))).await
    }

    fn expiry(&self, began: Time) -> Time {
        Time(began.0.saturating_add(u64::try_from(self.lifetime.as_micros()).unwrap_or(u64::MAX)))
    }

    fn session(&self, record: &Record, cookie: &str, key: &str) -> Arc<Session> {
        Arc::new(Session {
            credentials: record.credentials.clone(),
            // The configured lifetime may have become shorter.
            expires: record.expires.min(self.expiry(record.began)),
            ended: CancellationToken::new(),
            stopping: self.stopping.clone(),
            slot: self.vault.as_ref().map(|vault| vault.slot(cookie, key)),
            key: secret::digest(key),
            ledger: self.ledger.clone(),
            checks: Default::default(),
        })
    }

    /// Begins a session.
    pub async fn begin(
        self: &Arc<Self>,
        credentials: Vec<Credential>,
        renewal: Option<Renewal>,
    ) -> Result<Grant, ApiError> {
        let (cookie, key, began) = (secret::generate()?, secret::generate()?, assent_time::now());
        let record = Record { credentials, began, expires: self.expiry(began), is_renewed: renewal.is_some() };
        let session = self.session(&record, &cookie, &key);
        session.store(SESSION, &record).await?;
        if let Some(renewal) = &renewal {
            session.store(LOGIN, renewal).await?;
        }
        self.vault.iter().for_each(Vault::sweep);
        Ok(Grant { session: self.admit(&cookie, session, renewal).await, cookie, key })
    }

    /// Serves a session unless a concurrent request has restored it, and ends the oldest one if a limit is reached.
    async fn admit(self: &Arc<Self>, cookie: &str, session: Arc<Session>, renewal: Option<Renewal>) -> Arc<Session> {
        let displaced = {
            let mut all = self.all();
            all.retain(|_, other| other.is_open());
            if let Some(known) = all.get(&secret::digest(cookie)) {
                return known.clone();
            }
            let own = || all.iter().filter(|(_, other)| other.owner() == session.owner());
            let oldest = match own().count() >= SESSIONS_PER_CREDENTIAL_MAX {
                true => own().min_by_key(|(_, other)| other.expires),
                false => all.iter().min_by_key(|(_, other)| other.expires).filter(|_| all.len() >= SESSIONS_MAX),
            };
            let oldest = oldest.map(|(cookie, _)| *cookie);
            all.insert(secret::digest(cookie), session.clone());
            oldest.and_then(|cookie| all.remove(&cookie))
        };
        if let Some(renewal) = renewal {
            tokio::spawn(renewal.run(self.clone(), session.clone()));
        }
        if let Some(displaced) = displaced {
            let _ = displaced.end().await;
        }
        session
    }

    /// The open session that has both secrets, even if another process began it.
    pub async fn find(self: &Arc<Self>, cookie: &str, key: &str) -> Result<Option<Arc<Session>>, ApiError> {
        let known = self.all().get(&secret::digest(cookie)).filter(|session| session.is_open()).cloned();
        if let Some(session) = known {
            return Ok((session.key == secret::digest(key)).then_some(session));
        }
        // A task, so that a browser that goes away does not interrupt a renewal.
        let (sessions, cookie, key) = (self.clone(), cookie.to_owned(), key.to_owned());
        let restored = tokio::spawn(async move { sessions.restore(&cookie, &key).await });
        restored.await.map_err(|error| ApiError::internal(error.to_string()))?
    }

    async fn restore(self: &Arc<Self>, cookie: &str, key: &str) -> Result<Option<Arc<Session>>, ApiError> {
        let Some(slot) = self.vault.as_ref().map(|vault| vault.slot(cookie, key)) else { return Ok(None) };
        let Some(record) = slot.read::<Record>(SESSION).await.map_err(ApiError::session_storage)? else {
            return Ok(None);
        };
        let session = self.session(&record, cookie, key);
        let mut renewal: Option<Renewal> = slot.read(LOGIN).await.map_err(ApiError::session_storage)?;
        if !session.is_open() || record.is_renewed != renewal.is_some() {
            return session.end().await.map(|()| None);
        }
        if let Some(renewal) = &mut renewal {
            renewal.resume(self, &session).await?;
        }
        Ok(if session.is_open() { Some(self.admit(cookie, session, renewal).await) } else { None })
    }

    /// Ends a session and forgets its tokens.
    pub async fn end(&self, cookie: &str, key: &str) -> Result<(), ApiError> {
        let slot = self.vault.as_ref().map(|vault| vault.slot(cookie, key));
        let removed = OptionFuture::from(slot.as_ref().map(Slot::remove)).await;
        let mut all = self.all();
        if let Some(session) = all.get(&secret::digest(cookie)).filter(|session| session.key == secret::digest(key)) {
            session.ended.cancel();
        }
        all.retain(|_, other| other.is_open());
        removed.transpose().map(drop).map_err(ApiError::session_storage)
    }
}
