//! Requests to a provider: over TLS except on loopback, without redirects, and bounded in time and size.

use std::path::Path;

use assent_platform::http::{ClientBuilder, is_secure, read_body, root_cause};
use reqwest::{Client, RequestBuilder, StatusCode};
use serde_json::Value;
use url::Url;

use crate::error::LoginError;
use crate::limits::{REQUEST_MAX, RESPONSE_BYTES_MAX};

/// An address to which secrets may be sent.
pub fn secure_url(text: &str) -> Option<Url> {
    Url::parse(text).ok().filter(is_secure)
}

/// A client that trusts only the given CA, or else the system's.
pub fn client(ca: Option<&Path>) -> Result<Client, LoginError> {
    let mut builder = ClientBuilder::new(REQUEST_MAX);
    if let Some(file) = ca {
        let unusable = |cause| LoginError::Settings(format!("cannot use the CA {}: {cause}", file.display()));
        builder = builder.ca_file(file).map_err(unusable)?;
    }
    builder.build().map_err(|error| LoginError::Settings(error.to_string()))
}

/// The JSON of a successful response; `null` if it has none.
pub async fn send(request: RequestBuilder) -> Result<Value, LoginError> {
    let mut response = request.header("accept", "application/json").send().await.map_err(|error| {
        let address = error.url().map(|url| format!("{url}: ")).unwrap_or_default();
        LoginError::Unavailable(address + &root_cause(&error))
    })?;
    let status = response.status();
    let body = read_body(&mut response, RESPONSE_BYTES_MAX).await;
    let body = body.map_err(|error| LoginError::Unavailable(error.to_string()))?;
    let document: Value = serde_json::from_slice(&body).unwrap_or_default();
    let is_refusal = matches!(status, StatusCode::BAD_REQUEST | StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN);
    match text(&document, "error") {
        Some(code) if is_refusal => Err(LoginError::refused(code, text(&document, "error_description"))),
        _ if status.is_success() => Ok(document),
        _ => Err(LoginError::Unavailable(format!("{} returned {status}", response.url()))),
    }
}

/// A member that is a string.
pub fn text<'a>(document: &'a Value, name: &str) -> Option<&'a str> {
    document.get(name)?.as_str()
}
