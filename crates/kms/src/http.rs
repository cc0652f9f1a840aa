//! HTTP for both services: TLS except on loopback, a bounded response, and errors that say whether a retry may succeed.

use std::path::Path;
use std::time::Duration;

use assent_platform::http::{BodyError, ClientBuilder, SetupError, is_secure, read_body, root_cause};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::LOCATION;
use reqwest::{RequestBuilder, StatusCode, Url};
use serde_json::Value;
use zeroize::Zeroizing;

use crate::KmsError;
use crate::limits::{DETAIL_CHARS_MAX, RESPONSE_BYTES_MAX};

/// The start of the TLS library's message about a server's certificate.
pub const UNTRUSTED: &str = "invalid peer certificate";

/// A service's response.
pub struct Reply {
    pub status: StatusCode,
    pub location: Option<String>,
    /// Null if it is not JSON.
    pub body: Value,
}

impl From<SetupError> for KmsError {
    fn from(error: SetupError) -> KmsError {
        KmsError::Failed(error.to_string())
    }
}

/// Trusts a PEM file instead of the system's certificate authorities.
pub fn with_ca(client: ClientBuilder, file: &Path) -> Result<ClientBuilder, KmsError> {
    client.ca_file(file).map_err(|error| KmsError::Failed(format!("CA certificate {}: {error}", file.display())))
}

/// Sends a request; errors name the server of `url`.
pub async fn send(service: &str, url: &Url, request: RequestBuilder) -> Result<Reply, KmsError> {
    let failed = |error: reqwest::Error| {
        let text = format!("cannot reach {service} at {}: {}", origin(url), root_cause(&error));
        // Waiting does not fix an untrusted certificate.
        let is_permanent = error.is_builder() || text.contains(UNTRUSTED);
        if is_permanent { KmsError::Failed(text) } else { KmsError::Unavailable(text) }
    };
    let mut response = request.send().await.map_err(failed)?;
    let body = Zeroizing::new(read_body(&mut response, RESPONSE_BYTES_MAX).await.map_err(|error| match error {
        BodyError::Interrupted(error) => failed(error),
        _ => KmsError::Failed(format!("{service} returned more than {RESPONSE_BYTES_MAX} bytes")),
    })?);
    let location = response.headers().get(LOCATION).and_then(|value| value.to_str().ok()).map(str::to_owned);
    Ok(Reply { status: response.status(), location, body: serde_json::from_slice(&body).unwrap_or_default() })
}

/// Scheme, host and port.
pub fn origin(url: &Url) -> String {
    url.origin().ascii_serialization()
}

/// Parses a service's address. Errors name the `setting` and do not repeat the address, which may contain a password.
pub fn parse(setting: &str, address: &str) -> Result<Url, KmsError> {
    let failed = |rule| KmsError::Failed(format!("{setting} must {rule}"));
    let is_plain = |url: &Url| {
        let has_more = !url.username().is_empty() || url.password().is_some();
        matches!(url.scheme(), "http" | "https") && !has_more && url.query().is_none() && url.fragment().is_none()
    };
    let url = Url::parse(address).ok().filter(is_plain).ok_or_else(|| failed("have the form https://HOST:PORT"))?;
    if !is_secure(&url) {
        return Err(failed("use https, because keys and credentials are sent to it; http is allowed only on loopback"));
    }
    Ok(url)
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
pub fn run<T: Send>(
    service: &str,
    timeout: Duration,
    operation: impl Future<Output = Result<T, KmsError>> + Send,
) -> Result<T, KmsError> {
    let work = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| KmsError::Failed(format!("cannot call {service}: {error}")))?;
        let result = runtime.block_on(async { tokio::time::timeout(timeout, operation).await });
        // A name lookup that hangs cannot be cancelled.
        runtime.shutdown_background();
        let late = format!("{service} did not respond within {} s", timeout.as_secs_f64());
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
            assert!(parse("ADDR", good).is_ok(), "{good}");
        }
        for (bad, cause) in [
            ("http://vault.example", "must use https"),
            ("http://127.0.0.1.example", "must use https"),
            ("vault.example:8200", "https://HOST"),
            ("https://user:password@vault.example", "https://HOST"),
        ] {
            assert!(parse("ADDR", bad).unwrap_err().to_string().contains(cause), "{bad}");
        }
    }
}
