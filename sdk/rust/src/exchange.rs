//! Credentials that the client gets by exchanging a trusted issuer's token, and renews before they expire.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_ledger::hash::{Hash, sha256};
use assent_proto::v1;
use assent_proto::v1::control_client::ControlClient;
use tonic::Request;
use tonic::metadata::AsciiMetadataValue;
use zeroize::Zeroizing;

use crate::call::{attempt_with, outcome};
use crate::deadline::{AttemptTimeout, Deadline};
use crate::endpoints::{Connection, Endpoints, bearer};
use crate::error::{ClientError, Effect, Failure};
use crate::request_id::RequestId;
use crate::svid::X509Svid;

/// The pause after a renewal has begun, before another may begin.
const RENEWAL_PAUSE: Duration = Duration::from_secs(2);
/// How long a named executor waits for a renewal before it starts a call with the old credential.
const RENEWAL_WAIT: Duration = Duration::from_secs(1);
/// How many replaced credentials are kept. Several are valid at once when the issuer's token is about to expire, because each lasts only
/// as long as that token and is renewed after half of that time.
const REPLACED_MAX: usize = 32;
const EMPTY: &str = "the file is empty";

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
        self.request_unless_empty()?.ok_or_else(|| self.error(EMPTY))
    }

    fn error(&self, cause: impl std::fmt::Display) -> ClientError {
        ClientError::Config(format!("cannot use the identity token {}: {cause}", self.file.display()))
    }

    fn request_unless_empty(&self) -> Result<Option<PreparedRequest>, ClientError> {
        let text = Zeroizing::new(std::fs::read_to_string(&self.file).map_err(|error| self.error(error))?);
        let token = text.trim_start_matches('\u{feff}').trim();
        if token.is_empty() {
            return Ok(None);
        }
        let (request, secret) = blank_request(&self.tenant, self.role.as_deref())?;
        Ok(Some((v1::ExchangeTokenRequest { identity_token: token.to_owned(), ..request }, secret)))
    }
}

/// A request for an exchange, and the bearer token that it would register.
type PreparedRequest = (v1::ExchangeTokenRequest, Zeroizing<String>);

/// A request for a new bearer token, still without its `identity_token`.
fn blank_request(tenant: &str, role: Option<&str>) -> Result<PreparedRequest, ClientError> {
    let mut random = Zeroizing::new([0; 32]);
    getrandom::fill(&mut *random).map_err(|error| ClientError::Randomness(error.to_string()))?;
    let secret = Zeroizing::new(Hash(*random).to_string());
    let request = v1::ExchangeTokenRequest {
        request_id: RequestId::now()?.to_string(),
        tenant: tenant.to_owned(),
        token_hash: sha256(&[secret.as_bytes()]).0.to_vec().into(),
        role: role.unwrap_or_default().to_owned(),
        ..Default::default()
    };
    Ok((request, secret))
}

/// An issuer's token that an agent has presented to a proxy. All clients that use it share one credential, with the role `agent`.
#[derive(Clone)]
pub struct ForwardedToken(pub(crate) Arc<Exchanger>);

impl ForwardedToken {
    /// Nothing is verified until a client makes a call with it.
    pub fn new(token: &str, tenant: &str) -> ForwardedToken {
        let (token, tenant) = (Zeroizing::new(token.to_owned()), tenant.to_owned());
        ForwardedToken(Exchanger::new(IdentitySource::Forwarded { token, tenant }))
    }
}

/// The evidence that a client presents in an exchange.
pub(crate) enum IdentitySource {
    File(IdentityToken),
    Svid(X509Svid),
    Forwarded { token: Zeroizing<String>, tenant: String },
}

impl IdentitySource {
    fn request(&self) -> Result<PreparedRequest, Failure> {
        match self {
            IdentitySource::File(token) => {
                // Retried, because some issuers rewrite the file in place.
                let empty = || Failure { effect: Effect::NotAccepted, ..unusable(token.error(EMPTY)) };
                token.request_unless_empty().map_err(unusable)?.ok_or_else(empty)
            }
            IdentitySource::Svid(svid) => {
                let (request, secret) = blank_request(&svid.tenant, svid.role.as_deref()).map_err(unusable)?;
                // Retried, because the two files are not replaced in one step.
                let identity_token = svid.proof(sha256(&[secret.as_bytes()])).map_err(|cause| {
                    let message = format!("cannot use the SVID {}: {cause}", svid.cert.display());
                    Failure { effect: Effect::NotAccepted, ..unusable(ClientError::Config(message)) }
                })?;
                Ok((v1::ExchangeTokenRequest { identity_token, ..request }, secret))
            }
            IdentitySource::Forwarded { token, tenant } => {
                let (request, secret) = blank_request(tenant, Some("agent")).map_err(unusable)?;
                Ok((v1::ExchangeTokenRequest { identity_token: token.as_str().to_owned(), ..request }, secret))
            }
        }
    }
}

/// The current credential of an identity.
pub(crate) struct Exchanger {
    identity: IdentitySource,
    current: Mutex<Option<Credential>>,
    /// The credentials that renewals have replaced, oldest first, for the calls that they have redeemed.
    replaced: Mutex<VecDeque<Credential>>,
    /// Held during an exchange, so that concurrent calls share one.
    exchanging: tokio::sync::Mutex<()>,
}

struct Credential {
    name: String,
    header: AsciiMetadataValue,
    half_life: Instant,
    renew_at: Instant,
    expires: Instant,
}

impl Exchanger {
    pub(crate) fn new(identity: IdentitySource) -> Arc<Exchanger> {
        let (current, replaced, exchanging) = Default::default();
        Arc::new(Exchanger { identity, current, replaced, exchanging })
    }

    pub(crate) fn tenant(&self) -> &str {
        match &self.identity {
            IdentitySource::File(IdentityToken { tenant, .. })
            | IdentitySource::Svid(X509Svid { tenant, .. })
            | IdentitySource::Forwarded { tenant, .. } => tenant,
        }
    }

    fn current(&self) -> MutexGuard<'_, Option<Credential>> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn replaced(&self) -> MutexGuard<'_, VecDeque<Credential>> {
        self.replaced.lock().unwrap_or_else(PoisonError::into_inner)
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
        limit: &mut AttemptTimeout,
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
            None => self.exchange(endpoints, deadline, limit).await,
        }
    }

    /// Renews a credential that is past half of its lifetime, so that it outlasts the call that it is about to redeem.
    pub(crate) async fn renew_first(&self, endpoints: &Endpoints, deadline: Deadline) {
        if self.current().as_ref().is_none_or(|credential| Instant::now() < credential.half_life) {
            return;
        }
        let renewal = async {
            let _turn = self.exchanging.lock().await;
            if matches!(self.valid(), Some((_, true))) {
                let _ = self.exchange(endpoints, deadline, &mut AttemptTimeout::new(endpoints.policy())).await;
            }
        };
        let _ = tokio::time::timeout(RENEWAL_WAIT, Box::pin(renewal)).await;
    }

    /// A failure is not reported here: the call that finds the credential expired gets the cause.
    async fn renew(self: Arc<Self>, endpoints: Endpoints) {
        if let Ok(_turn) = self.exchanging.try_lock() {
            let deadline = Deadline::after(endpoints.policy().connect_max + endpoints.policy().attempt_max);
            let _ = self.exchange(&endpoints, deadline, &mut AttemptTimeout::new(endpoints.policy())).await;
        }
    }

    async fn exchange(
        &self,
        endpoints: &Endpoints,
        deadline: Deadline,
        limit: &mut AttemptTimeout,
    ) -> Result<AsciiMetadataValue, Failure> {
        let (request, secret) = self.identity.request()?;
        let (header, sent) = (bearer(&secret).map_err(unusable)?, Instant::now());
        let send = |connection: Connection, message: Request<v1::ExchangeTokenRequest>, _| async move {
            outcome(ControlClient::new(connection.channel).exchange_token(message).await)
        };
        let response = attempt_with(endpoints, None, deadline, limit, request, &send).await.map_err(unsent)?;
        let lifetime = Duration::from_millis(response.expires_in_ms.into());
        let (renew_at, expires) = (sent + lifetime / 2, sent + lifetime);
        let name = response.name;
        self.install(Credential { name, header: header.clone(), half_life: renew_at, renew_at, expires });
        Ok(header)
    }

    /// Makes a credential the current one, and keeps the one that it replaces until that expires.
    fn install(&self, credential: Credential) {
        let (now, mut replaced) = (Instant::now(), self.replaced());
        replaced.extend(self.current().replace(credential));
        replaced.retain(|credential| now < credential.expires);
        if replaced.len() > REPLACED_MAX {
            replaced.pop_front();
        }
    }

    /// The `authorization` value of the replaced credential that an entry names, if that credential is still valid.
    pub(crate) fn replaced_in(&self, leaf: &str) -> Option<AsciiMetadataValue> {
        let (now, replaced) = (Instant::now(), self.replaced());
        let named = replaced.iter().find(|credential| now < credential.expires && leaf.contains(&credential.name));
        named.map(|credential| credential.header.clone())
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

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Duration = Duration::from_secs(24 * 3600);

    fn name(number: usize) -> String {
        format!("credential-{number:03}")
    }

    /// An exchanger that has received one credential for each lifetime.
    fn after_exchanges(lifetimes: &[Duration]) -> Arc<Exchanger> {
        let exchanger = ForwardedToken::new("token", "acme").0;
        for (number, lifetime) in lifetimes.iter().enumerate() {
            let (name, expires) = (name(number), Instant::now() + *lifetime);
            let header = bearer(&name).unwrap();
            exchanger.install(Credential { name, header, half_life: expires, renew_at: expires, expires });
        }
        exchanger
    }

    fn is_kept(exchanger: &Exchanger, number: usize) -> bool {
        let leaf = format!(r#"{{"credential":"{}"}}"#, name(number));
        exchanger.replaced_in(&leaf) == Some(bearer(&name(number)).unwrap())
    }

    #[test]
    fn a_replaced_credential_is_kept_through_several_renewals_until_it_expires() {
        let exchanger = after_exchanges(&[DAY, Duration::ZERO, DAY, DAY]);
        assert_eq!([0, 1, 2, 3].map(|number| is_kept(&exchanger, number)), [true, false, true, false]);
        assert_eq!(exchanger.replaced().len(), 2);
    }

    #[test]
    fn the_oldest_replaced_credential_is_dropped_at_the_limit() {
        let exchanger = after_exchanges(&[DAY; REPLACED_MAX + 2]);
        assert_eq!([0, 1, REPLACED_MAX].map(|number| is_kept(&exchanger, number)), [false, true, true]);
    }
}
