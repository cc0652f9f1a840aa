//! One HTTP request to an endpoint, signed as Standard Webhooks specifies. Errors never contain the address.

use std::error::Error;
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::{Certificate, Client, Proxy, Response, StatusCode, redirect, retry};
use sha2::Sha256;

use super::config::{Endpoint, Format};
use super::limits::{ATTEMPT_TIMEOUT, RETRY_AFTER_MAX};
use super::message;
use crate::feed::notice::Notice;
use crate::feed::now;

/// A failed attempt.
#[derive(Debug, Clone)]
pub(super) struct Failure {
    pub(super) error: String,
    /// The pause that the endpoint requested.
    pub(super) retry_after: Option<Duration>,
}

/// An endpoint with its HTTP client.
pub(super) struct Sender {
    pub(super) endpoint: Endpoint,
    client: Client,
}

impl Sender {
    /// The client connects only to the endpoint, or to its configured proxy: it ignores redirects and proxy variables.
    pub(super) fn new(endpoint: Endpoint) -> Result<Sender, String> {
        let failed = |error| format!("endpoint {}: {}", endpoint.name, cause(error));
        let mut builder = Client::builder()
            .user_agent(concat!("assent-console/", env!("CARGO_PKG_VERSION")))
            .redirect(redirect::Policy::none())
            .retry(retry::never())
            .no_proxy()
            .timeout(ATTEMPT_TIMEOUT);
        if let Some(proxy) = &endpoint.proxy {
            builder = builder.proxy(Proxy::all(proxy.clone()).map_err(failed)?);
        }
        if let Some(pem) = &endpoint.ca {
            let certificates = Certificate::from_pem_bundle(pem.as_bytes()).map_err(failed)?;
            if certificates.is_empty() {
                return Err(format!("endpoint {}: ca contains no PEM certificate", endpoint.name));
            }
            builder = builder.tls_certs_only(certificates);
        } else if endpoint.url.scheme() == "http" && endpoint.proxy.is_none() {
            // Plain HTTP must work on a system without certificate authorities.
            builder = builder.tls_certs_only([]);
        }
        let client = builder.build().map_err(failed)?;
        Ok(Sender { endpoint, client })
    }

    /// Makes one attempt. `console` is the console's public address.
    pub(super) async fn send(&self, notice: &Notice, console: &str) -> Result<(), Failure> {
        let body = message::body(self.endpoint.format, notice, console).to_string();
        let mut request = self.client.post(self.endpoint.url.clone()).header(CONTENT_TYPE, "application/json");
        if self.endpoint.format == Format::Webhook {
            let timestamp = now().unix_seconds();
            let signed = format!("{}.{timestamp}.{body}", notice.id);
            let signatures: Vec<_> = self.endpoint.secrets.iter().filter_map(|key| signature(key, &signed)).collect();
            request = request
                .header("webhook-id", &notice.id)
                .header("webhook-timestamp", timestamp)
                .header("webhook-signature", signatures.join(" "));
        }
        match request.body(body).send().await {
            Ok(response) if response.status().is_success() => Ok(()),
            Ok(response) => Err(rejection(&response)),
            Err(error) => Err(Failure { error: cause(error), retry_after: None }),
        }
    }
}

fn signature(secret: &[u8], signed: &str) -> Option<String> {
    let mac = Hmac::<Sha256>::new_from_slice(secret).ok()?.chain_update(signed);
    Some(format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes())))
}

/// The response's body is not read, because it may echo the address.
fn rejection(response: &Response) -> Failure {
    let status = response.status();
    let header = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok());
    let (advice, retry_after) = match status {
        StatusCode::GONE => ("; replace or remove the endpoint", Some(RETRY_AFTER_MAX)),
        _ if status.is_redirection() => ("; redirects are not followed, so configure the final address", None),
        _ => ("", header.and_then(|text| retry_after(text, SystemTime::now()))),
    };
    Failure { error: format!("the endpoint returned {status}{advice}"), retry_after }
}

fn retry_after(text: &str, now: SystemTime) -> Option<Duration> {
    let pause = match text.trim().parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => httpdate::parse_http_date(text).ok()?.duration_since(now).ok()?,
    };
    Some(pause.min(RETRY_AFTER_MAX))
}

fn cause(error: reqwest::Error) -> String {
    if error.is_timeout() {
        return format!("no response within {} seconds", ATTEMPT_TIMEOUT.as_secs());
    }
    let error = error.without_url();
    let innermost = std::iter::successors(error.source(), |cause| (*cause).source()).last();
    innermost.map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date_and_is_capped() {
        let now = httpdate::parse_http_date("Sun, 27 Dec 2026 10:00:00 GMT").unwrap();
        let seconds = |text| retry_after(text, now).map(|pause| pause.as_secs());
        assert_eq!(seconds("7"), Some(7));
        assert_eq!(seconds("Sun, 27 Dec 2026 10:01:30 GMT"), Some(90));
        assert_eq!(seconds("99999999999"), Some(3600));
        assert_eq!((seconds("soon"), seconds("Sun, 27 Dec 2026 09:00:00 GMT")), (None, None));
    }
}
