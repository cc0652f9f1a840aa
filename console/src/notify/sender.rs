//! One attempt to reach an endpoint: a mail, or an HTTP request that is signed as Standard Webhooks specifies. Errors never contain the address.

use assent_platform::delivery::{self, Outage, RETRY_AFTER_MAX};
use assent_platform::http::{ClientBuilder, Proxy, root_cause};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use lettre::transport::smtp::client::TlsParameters;
use reqwest::{Client, StatusCode};
use sha2::Sha256;

use super::config::{Endpoint, Format};
use super::limits::ATTEMPT_TIMEOUT;
use super::{message, smtp};
use crate::feed::notice::Notice;
use crate::feed::now;

/// An endpoint with its client.
pub(super) struct Sender {
    pub(super) endpoint: Endpoint,
    transport: Transport,
}

enum Transport {
    Http(Client),
    Smtp(TlsParameters),
}

impl Sender {
    /// The client connects only to the endpoint, or to its configured proxy: it ignores redirects and proxy variables.
    pub(super) fn new(endpoint: Endpoint) -> Result<Sender, String> {
        let name = endpoint.name.clone();
        if endpoint.mail.is_some() {
            let tls = smtp::tls(&endpoint.url, endpoint.ca.as_ref().map(|pem| pem.as_str()));
            let transport = Transport::Smtp(tls.map_err(|error| format!("endpoint {name}: ca: {error}"))?);
            return Ok(Sender { endpoint, transport });
        }
        let failed = |error| format!("endpoint {name}: ca: {error}");
        let proxy = endpoint.proxy.as_ref().map_or_else(Proxy::none, Proxy::fixed);
        let mut builder = ClientBuilder::new(ATTEMPT_TIMEOUT).proxy(proxy);
        if let Some(pem) = &endpoint.ca {
            builder = builder.ca_pem(pem.as_bytes()).map_err(failed)?;
        }
        let client = builder.build().map_err(failed)?;
        Ok(Sender { endpoint, transport: Transport::Http(client) })
    }

    /// Makes one attempt. `console` is the console's public address.
    pub(super) async fn send(&self, notice: &Notice, console: &str) -> Result<(), Outage> {
        match &self.transport {
            Transport::Http(client) => self.post(client, notice, console).await,
            Transport::Smtp(tls) => self.mail(tls, notice, console).await.map_err(Outage::transient),
        }
    }

    async fn mail(&self, tls: &TlsParameters, notice: &Notice, console: &str) -> Result<(), String> {
        let Endpoint { name, url, mail, .. } = &self.endpoint;
        let mail = mail.as_ref().ok_or("the endpoint has no recipients")?;
        let text = message::mail(mail, name, notice, console);
        let refused = tokio::time::timeout(ATTEMPT_TIMEOUT, smtp::submit(url, tls, mail, &text)).await;
        for recipient in refused.map_err(|_| timed_out())?? {
            tracing::warn!(endpoint = %name, recipient, "the mail server refused the recipient at this position of `to`");
        }
        Ok(())
    }

    async fn post(&self, client: &Client, notice: &Notice, console: &str) -> Result<(), Outage> {
        let body = message::body(self.endpoint.format, notice, console).to_string();
        let mut request = client.post(self.endpoint.url.clone());
        if self.endpoint.format == Format::Webhook {
            let timestamp = now().unix_seconds();
            let signed = format!("{}.{timestamp}.{body}", notice.id);
            let signatures: Vec<_> = self.endpoint.secrets.iter().filter_map(|key| signature(key, &signed)).collect();
            request = request
                .header("webhook-id", &notice.id)
                .header("webhook-timestamp", timestamp)
                .header("webhook-signature", signatures.join(" "));
        }
        // The response's body is not read, because it may echo the address.
        let (status, retry_after, _) = delivery::send(request, body, 0).await.map_err(|error| no_response(&error))?;
        let (advice, retry_after) = match status {
            _ if status.is_success() => return Ok(()),
            StatusCode::GONE => ("; replace or remove the endpoint", RETRY_AFTER_MAX),
            _ if status.is_redirection() => {
                ("; redirects are not followed, so configure the final address", retry_after)
            }
            _ => ("", retry_after),
        };
        Err(Outage::of(status.as_u16(), retry_after, format!("the endpoint returned {status}{advice}")))
    }
}

fn signature(secret: &[u8], signed: &str) -> Option<String> {
    let mac = Hmac::<Sha256>::new_from_slice(secret).ok()?.chain_update(signed);
    Some(format!("v1,{}", STANDARD.encode(mac.finalize().into_bytes())))
}

fn timed_out() -> String {
    format!("no response within {} seconds", ATTEMPT_TIMEOUT.as_secs())
}

fn no_response(error: &reqwest::Error) -> Outage {
    Outage::transient(match error.is_timeout() {
        true => timed_out(),
        false => format!("error sending request: {}", root_cause(error)),
    })
}
