//! Credentials that the client gets by exchanging a trusted issuer's token, and renews before they expire.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_ledger::hash::{Hash, sha256};
use assent_proto::v1;
use assent_proto::v1::control_client::ControlClient;
use tonic::Request;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use zeroize::Zeroizing;

use crate::call::attempt_with;
use crate::deadline::Deadline;
use crate::endpoints::{Endpoints, bearer};
use crate::error::{ClientError, Effect, Failure};
use crate::request_id::RequestId;

/// The pause after a renewal has begun, before another may begin.
const RENEWAL_PAUSE: Duration = Duration::from_secs(2);

/// A file with a token from an issuer that a tenant trusts, such as a projected Kubernetes service-account token.
#[derive(Debug, Clone)]
pub struct IdentityToken {
    /// The file. It is read for each exchange, because its issuer replaces it.
    pub file: PathBuf,
    /// The tenant.
    pub tenant: String,
    /// The role to request; `None` is the first that the issuer gives the token.
    pub role: Option<String>,
}

impl IdentityToken {
    /// A request to exchange the file's current token, and the bearer token that it would register.
    pub fn request(&self) -> Result<(v1::ExchangeTokenRequest, Zeroizing<String>), ClientError> {
        let unusable = |cause: String| {
            ClientError::Config(format!("cannot use the identity token {}: {cause}", self.file.display()))
        };
        let text = Zeroizing::new(std::fs::read_to_string(&self.file).map_err(|error| unusable(error.to_string()))?);
        let token = text.trim_start_matches('\u{feff}').trim();
        if token.is_empty() {
            return Err(unusable("the file is empty".to_owned()));
        }
        let mut random = Zeroizing::new([0; 32]);
        getrandom::fill(&mut *random).map_err(|error| ClientError::Randomness(error.to_string()))?;
        let secret = Zeroizing::new(Hash(*random).to_string());
        let request = v1::ExchangeTokenRequest {
            request_id: RequestId::now()?.to_string(),
            tenant: self.tenant.clone(),
            identity_token: token.to_owned(),
            token_hash: sha256(&[secret.as_bytes()]).0.to_vec().into(),
            role: self.role.clone().unwrap_or_default(),
        };
        Ok((request, secret))
    }
}

/// The current credential of an identity token.
pub(crate) struct Exchanger {
    identity: IdentityToken,
    current: Mutex<Option<Credential>>,
    /// Held during an exchange, so that concurrent calls share one.
    exchanging: tokio::sync::Mutex<()>,
}

struct Credential {
    header: AsciiMetadataValue,
    renew_at: Instant,
    expires: Instant,
}

impl Exchanger {
    pub(crate) fn new(identity: IdentityToken) -> Arc<Exchanger> {
        Arc::new(Exchanger { identity, current: Mutex::default(), exchanging: tokio::sync::Mutex::default() })
    }

    fn current(&self) -> MutexGuard<'_, Option<Credential>> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The valid credential, and whether this caller is to start its renewal.
    fn valid(&self) -> Option<(AsciiMetadataValue, bool)> {
        let (now, mut current) = (Instant::now(), self.current());
        let credential = current.as_mut().filter(|credential| now < credential.expires)?;
        let is_due = credential.renew_at <= now;
        if is_due {
            credential.renew_at = now + RENEWAL_PAUSE;
        }
        Some((credential.header.clone(), is_due))
    }

    /// The `authorization` value for a call. A renewal runs in the background, so that an unreachable issuer delays no call.
    pub(crate) async fn header(
        self: &Arc<Self>,
        endpoints: &Endpoints,
        deadline: Deadline,
    ) -> Result<AsciiMetadataValue, Failure> {
        if let Some((header, is_due)) = self.valid() {
            if is_due {
                tokio::spawn(self.clone().renew(endpoints.clone()));
            }
            return Ok(header);
        }
        let turn = tokio::time::timeout(deadline.remaining(), self.exchanging.lock()).await;
        let _turn = turn.map_err(|_| unsent(Failure::timeout()))?;
        match self.valid() {
            Some((header, _)) => Ok(header),
            None => self.exchange(endpoints, deadline).await,
        }
    }

    /// A failure is not reported here: the call that finds the credential expired gets the cause.
    async fn renew(self: Arc<Self>, endpoints: Endpoints) {
        if let Ok(_turn) = self.exchanging.try_lock() {
            let deadline = Deadline::after(endpoints.policy().connect_max + endpoints.policy().attempt_max);
            let _ = self.exchange(&endpoints, deadline).await;
        }
    }

    async fn exchange(&self, endpoints: &Endpoints, deadline: Deadline) -> Result<AsciiMetadataValue, Failure> {
        let (request, secret) = self.identity.request().map_err(unusable)?;
        let (header, sent) = (bearer(&secret).map_err(unusable)?, Instant::now());
        let send = |channel: Channel, message: Request<v1::ExchangeTokenRequest>| async move {
            ControlClient::new(channel).exchange_token(message).await
        };
        let response = attempt_with(endpoints, None, deadline, request, &send).await.map_err(unsent)?;
        let lifetime = Duration::from_millis(response.expires_in_ms.into());
        *self.current() =
            Some(Credential { header: header.clone(), renew_at: sent + lifetime / 2, expires: sent + lifetime });
        Ok(header)
    }

    /// Drops a credential that the ledger has refused, unless it was replaced since.
    pub(crate) fn discard(&self, header: &AsciiMetadataValue) {
        self.current().take_if(|credential| credential.header == *header);
    }
}

/// A failed exchange as the failure of the call that needed it, which was not sent.
fn unsent(failure: Failure) -> Failure {
    let effect = if failure.effect == Effect::Refused { Effect::Refused } else { Effect::NotAccepted };
    Failure { effect, message: format!("the token exchange failed: {}", failure.message), ..failure }
}

fn unusable(error: ClientError) -> Failure {
    let message = match error {
        ClientError::Config(message) => message,
        other => other.to_string(),
    };
    Failure { effect: Effect::Refused, code: "IDENTITY_TOKEN".to_owned(), ..Failure::unreachable(message) }
}
