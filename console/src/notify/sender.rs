//! One HTTP request to an endpoint, signed as Standard Webhooks specifies. Errors never contain the address.

use assent_platform::delivery::{self, Outage, RETRY_AFTER_MAX};
use assent_platform::http::{ClientBuilder, Proxy, root_cause};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use reqwest::{Client, StatusCode};
use sha2::Sha256;

use super::config::{Endpoint, Format};
use super::limits::ATTEMPT_TIMEOUT;
use super::message;
use crate::feed::notice::Notice;
use crate::feed::now;

/// An endpoint with its HTTP client.
pub(super) struct Sender {
    pub(super) endpoint: Endpoint,
    client: Client,
}

impl Sender {
    /// The client connects only to the endpoint, or to its configured proxy: it ignores redirects and proxy variables.
    pub(super) fn new(endpoint: Endpoint) -> Result<Sender, String> {
        let failed = |error| format!("endpoint {}: ca: {error}", endpoint.name);
        let proxy = endpoint.proxy.as_ref().map_or_else(Proxy::none, Proxy::fixed);
        let mut builder = ClientBuilder::new(ATTEMPT_TIMEOUT).proxy(proxy);
        if let Some(pem) = &endpoint.ca {
            builder = builder.ca_pem(pem.as_bytes()).map_err(failed)?;
        }
        let client = builder.build().map_err(failed)?;
        Ok(Sender { endpoint, client })
    }

    /// Makes one attempt. `console` is the console's public address.
    pub(super) async fn send(&self, notice: &Notice, console: &str) -> Result<(), Outage> {
        let body = message::body(self.endpoint.format, notice, console).to_string();
        let mut request = self.client.post(self.endpoint.url.clone());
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

fn no_response(error: &reqwest::Error) -> Outage {
    Outage::transient(match error.is_timeout() {
        true => format!("no response within {} seconds", ATTEMPT_TIMEOUT.as_secs()),
        false => format!("error sending request: {}", root_cause(error)),
    })
}
