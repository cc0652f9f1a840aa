//! HTTP for both services: one request, no redirects, a bounded response, and TLS except on loopback.

use std::error::Error;
use std::net::IpAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::{Certificate, Client, RequestBuilder, StatusCode, Url, redirect};
use serde_json::Value;
use zeroize::Zeroizing;

use crate::KmsError;
use crate::limits::{CALL_MAX, DETAIL_CHARS_MAX, RESPONSE_BYTES_MAX};

/// A service's address, with a client for it.
pub struct Endpoint {
    /// Without a trailing slash.
    pub url: String,
    pub client: Client,
}

impl Endpoint {
    /// `setting` names the origin of `address` in errors. `ca` is a PEM file that replaces the system's certificate authorities.
    pub fn new(setting: &str, address: &str, ca: Option<&str>) -> Result<Endpoint, KmsError> {
        let url = parse(address).map_err(|what| KmsError::Failed(format!("{setting} {what}")))?;
        let mut builder = Client::builder().redirect(redirect::Policy::none());
        if url.scheme() == "http" {
            builder = builder.no_proxy().tls_certs_only([]);
        } else if let Some(path) = ca {
            let failed = |what: &dyn std::fmt::Display| KmsError::Failed(format!("CA certificate {path}: {what}"));
            let pem = std::fs::read(path).map_err(|error| failed(&error))?;
            let certificates = Certificate::from_pem_bundle(&pem).ok().filter(|found| !found.is_empty());
            builder = builder.tls_certs_only(certificates.ok_or_else(|| failed(&"no PEM certificate found"))?);
        }
        let client = builder.build().map_err(|e| KmsError::Failed(format!("cannot set up TLS: {}", cause(&e))))?;
        Ok(Endpoint { url: url.as_str().trim_end_matches('/').to_owned(), client })
    }

    /// Returns the response's status and JSON body, which is null if it is not JSON.
    pub async fn send(&self, service: &str, request: RequestBuilder) -> Result<(StatusCode, Value), KmsError> {
        let failed = |error: reqwest::Error| {
            let cause = cause(&error);
            let text = format!("cannot reach {service} at {}: {cause}", self.url);
            // Waiting does not fix an untrusted certificate.
            let is_permanent = error.is_builder() || cause.contains("invalid peer certificate");
            if is_permanent { KmsError::Failed(text) } else { KmsError::Unavailable(text) }
        };
        let mut response = request.send().await.map_err(failed)?;
        let mut body = Zeroizing::new(Vec::new());
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            body.extend_from_slice(&chunk);
            if body.len() > RESPONSE_BYTES_MAX {
                return Err(KmsError::Failed(format!("{service} returned more than {RESPONSE_BYTES_MAX} bytes")));
            }
        }
        Ok((response.status(), serde_json::from_slice(&body).unwrap_or_default()))
    }
}

/// The errors do not repeat the address, which may contain a password.
fn parse(address: &str) -> Result<Url, &'static str> {
    let is_plain = |url: &Url| {
        let has_more = !url.username().is_empty() || url.password().is_some();
        matches!(url.scheme(), "http" | "https") && !has_more && url.query().is_none() && url.fragment().is_none()
    };
    let url = Url::parse(address).ok().filter(is_plain).ok_or("must have the form https://HOST:PORT")?;
    let host = url.host_str().unwrap_or_default();
    let is_loopback =
        host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    if url.scheme() == "http" && !is_loopback {
        return Err("must use https, because keys and credentials are sent to it; http is allowed only on loopback");
    }
    Ok(url)
}

fn cause(error: &reqwest::Error) -> String {
    let chain = std::iter::successors(error.source(), |cause| (*cause).source());
    chain.last().map_or_else(|| error.to_string(), ToString::to_string)
}

/// The error for an unsuccessful status.
pub fn refusal(status: StatusCode, text: String) -> KmsError {
    // Vault returns 412 while a standby is catching up.
    let is_transient = status.is_server_error() || matches!(status.as_u16(), 408 | 412 | 429);
    if is_transient { KmsError::Unavailable(text) } else { KmsError::Failed(text) }
}

/// A service's own error text, shortened to one line.
pub fn detail(text: &str) -> String {
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    line.chars().filter(|c| !c.is_control()).take(DETAIL_CHARS_MAX).collect()
}

/// The string at a JSON pointer of a response.
pub fn field<'a>(response: &'a Value, pointer: &str) -> Result<&'a str, KmsError> {
    let found = response.pointer(pointer).and_then(Value::as_str);
    found.ok_or_else(|| KmsError::Failed(format!("the service's response lacks {pointer}; check its address")))
}

/// Decodes base64 of exactly `N` bytes; `what` names the value in the error.
pub fn decode<const N: usize>(text: &str, what: &str) -> Result<Zeroizing<[u8; N]>, KmsError> {
    let bytes = Zeroizing::new(STANDARD.decode(text).unwrap_or_default());
    let failed = |_| KmsError::Failed(format!("the service returned {what} that is not {N} bytes in base64"));
    bytes.as_slice().try_into().map(Zeroizing::new).map_err(failed)
}

/// Runs an operation on a separate thread and runtime, because the caller may be inside a runtime already.
pub fn run<T: Send>(service: &str, operation: impl Future<Output = Result<T, KmsError>> + Send) -> Result<T, KmsError> {
    let work = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| KmsError::Failed(format!("cannot call {service}: {error}")))?;
        let result = runtime.block_on(async { tokio::time::timeout(CALL_MAX, operation).await });
        // A name lookup that hangs cannot be cancelled.
        runtime.shutdown_background();
        let late = format!("{service} did not respond within {} s", CALL_MAX.as_secs());
        result.unwrap_or(Err(KmsError::Unavailable(late)))
    };
    std::thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_http_is_allowed_only_on_loopback() {
        for good in ["https://vault.example:8200", "http://127.0.0.1:8200/", "http://[::1]:1", "HTTP://LocalHost"] {
            assert!(parse(good).is_ok(), "{good}");
        }
        for (bad, cause) in [
            ("http://vault.example", "must use https"),
            ("http://127.0.0.1.example", "must use https"),
            ("vault.example:8200", "https://HOST"),
            ("https://user:password@vault.example", "https://HOST"),
        ] {
            assert!(parse(bad).unwrap_err().contains(cause), "{bad}");
        }
    }
}
