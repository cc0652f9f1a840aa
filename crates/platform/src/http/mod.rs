//! The HTTP client of every outgoing request. docs/reference/configuration.md states its rules for users.

mod proxy;
mod warning;

use std::error::Error;
use std::path::Path;
use std::time::{Duration, SystemTime};

use reqwest::header::{HeaderMap, RETRY_AFTER};
use reqwest::{Certificate, Client, Identity, Response, redirect, retry};

pub use self::proxy::{Proxy, is_loopback, is_loopback_host, is_secure};
pub use self::warning::warn_once;

const USER_AGENT: &str = concat!("assent/", env!("CARGO_PKG_VERSION"));
/// Longest time for name resolution, connection and TLS handshake together.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

/// The reason why a client cannot be built. The caller adds the name of the setting or file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SetupError {
    /// A file cannot be read.
    #[error(transparent)]
    Read(#[from] std::io::Error),
    /// The certificate authorities are missing or malformed.
    #[error("no PEM certificate found")]
    NoCertificate,
    /// The client certificate or its key is missing or malformed.
    #[error("no PEM certificate with an unencrypted private key found")]
    NoIdentity,
    /// The TLS library refuses the certificates or the key.
    #[error("cannot set up TLS: {0}")]
    Tls(String),
}

/// The settings of a client. By default it takes proxies from the environment, trusts the system's certificate authorities and sends
/// `User-Agent: assent/VERSION`. It never follows a redirect or retries a request.
#[derive(Clone)]
#[must_use]
pub struct ClientBuilder {
    timeout: Option<Duration>,
    proxy: Proxy,
    authorities: Option<Vec<Certificate>>,
    keeps_system_authorities: bool,
    identity: Option<Identity>,
}

impl ClientBuilder {
    /// A client whose requests may take `timeout`, including the response's body.
    pub fn new(timeout: Duration) -> ClientBuilder {
        ClientBuilder { timeout: Some(timeout), ..ClientBuilder::without_timeout() }
    }

    /// A client for a caller that limits the time itself. Only connecting has a timeout.
    pub fn without_timeout() -> ClientBuilder {
        ClientBuilder {
            timeout: None,
            proxy: Proxy::from_environment(),
            authorities: None,
            keeps_system_authorities: false,
            identity: None,
        }
    }

    /// Replaces the environment's proxies.
    pub fn proxy(self, proxy: Proxy) -> ClientBuilder {
        ClientBuilder { proxy, ..self }
    }

    /// Trusts the certificate authorities in `pem`, and those of earlier calls, instead of the system's.
    ///
    /// # Errors
    /// `pem` has no certificate, or a malformed one.
    pub fn ca_pem(mut self, pem: &[u8]) -> Result<ClientBuilder, SetupError> {
        let found = Certificate::from_pem_bundle(without_bom(pem)).ok().filter(|found| !found.is_empty());
        self.authorities.get_or_insert_default().extend(found.ok_or(SetupError::NoCertificate)?);
        Ok(self)
    }

    /// Like [`ClientBuilder::ca_pem`], from a file.
    ///
    /// # Errors
    /// The file cannot be read, or has no certificate.
    pub fn ca_file(self, path: &Path) -> Result<ClientBuilder, SetupError> {
        self.ca_pem(&std::fs::read(path)?)
    }

    /// Trusts the system's certificate authorities in addition to those of [`ClientBuilder::ca_pem`].
    pub fn with_system_authorities(self) -> ClientBuilder {
        ClientBuilder { keeps_system_authorities: true, ..self }
    }

    /// Presents a client certificate. `pem` contains its chain and its private key.
    ///
    /// # Errors
    /// Either is missing.
    pub fn identity_pem(self, pem: &[u8]) -> Result<ClientBuilder, SetupError> {
        let identity = Identity::from_pem(without_bom(pem)).map_err(|_| SetupError::NoIdentity)?;
        Ok(ClientBuilder { identity: Some(identity), ..self })
    }

    /// Builds the client.
    ///
    /// # Errors
    /// A certificate or key is unusable.
    pub fn build(&self) -> Result<Client, SetupError> {
        self.build_with(|builder| builder)
    }

    /// Builds the client with further options of reqwest, such as a resolver or pool sizes.
    ///
    /// # Errors
    /// A certificate or key is unusable.
    pub fn build_with(
        &self,
        adjust: impl Fn(reqwest::ClientBuilder) -> reqwest::ClientBuilder,
    ) -> Result<Client, SetupError> {
        let build = |builder| adjust(builder).build();
        let own = || self.authorities.iter().flatten().cloned();
        let without_system = || build(self.reqwest().tls_certs_only(own()));
        let client = if self.authorities.is_some() && !self.keeps_system_authorities {
            without_system()
        } else {
            // Plain HTTP must work on a system without certificate authorities.
            build(self.reqwest().tls_certs_merge(own())).or_else(|_| without_system())
        };
        client.map_err(|error| SetupError::Tls(root_cause(&error)))
    }

    fn reqwest(&self) -> reqwest::ClientBuilder {
        let proxy = self.proxy.clone();
        let mut builder = Client::builder()
            .user_agent(USER_AGENT)
            // A redirect would take credentials and content to an address that nobody configured.
            .redirect(redirect::Policy::none())
            .retry(retry::never())
            .connect_timeout(CONNECT_TIMEOUT)
            .proxy(reqwest::Proxy::custom(move |url| proxy.for_url(url).map(str::to_owned)));
        if let Some(timeout) = self.timeout {
            builder = builder.timeout(timeout);
        }
        if let Some(identity) = &self.identity {
            builder = builder.identity(identity.clone());
        }
        builder
    }
}

fn without_bom(text: &[u8]) -> &[u8] {
    text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text)
}

/// The reason why a response's body was not read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BodyError {
    /// The body exceeds the limit.
    #[error("its response is longer than {0} bytes")]
    TooLong(usize),
    /// The connection failed or timed out.
    #[error("{}", root_cause(.0))]
    Interrupted(#[from] reqwest::Error),
}

/// Reads a body of at most `bytes_max` bytes.
///
/// # Errors
/// The body is longer, or the connection failed.
pub async fn read_body(response: &mut Response, bytes_max: usize) -> Result<Vec<u8>, BodyError> {
    let body = read_prefix(response, bytes_max.saturating_add(1)).await?;
    if body.len() > bytes_max { Err(BodyError::TooLong(bytes_max)) } else { Ok(body) }
}

/// Reads the first `bytes_max` bytes of a body, and ignores the rest.
///
/// # Errors
/// The connection failed.
pub async fn read_prefix(response: &mut Response, bytes_max: usize) -> reqwest::Result<Vec<u8>> {
    let mut body = Vec::new();
    while body.len() < bytes_max
        && let Some(chunk) = response.chunk().await?
    {
        body.extend_from_slice(&chunk);
    }
    body.truncate(bytes_max);
    Ok(body)
}

/// The innermost cause of an error, such as `Connection refused`. It omits the request's URL, which may contain a secret.
pub fn root_cause(error: &(dyn Error + 'static)) -> String {
    // hyper's type for this error is private.
    let is_proxy = error.to_string().starts_with("tunnel error: ");
    match error.source() {
        Some(source) if is_proxy => return format!("cannot reach the proxy: {}", root_cause(source)),
        None if is_proxy => return format!("the proxy did not connect to it ({error})"),
        Some(source) => return root_cause(source),
        None => {}
    }
    let url = error.downcast_ref().and_then(reqwest::Error::url);
    url.map_or_else(|| error.to_string(), |url| error.to_string().replace(&format!(" for url ({url})"), ""))
}

/// The pause that `Retry-After` requests, in seconds or as a date; `None` if it is missing, malformed or past. The caller limits it.
pub fn retry_after(headers: &HeaderMap, now: SystemTime) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    let until = || httpdate::parse_http_date(text).ok()?.duration_since(now).ok();
    text.parse().ok().map(Duration::from_secs).or_else(until)
}

#[cfg(test)]
mod tests;
