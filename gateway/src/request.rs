//! Reads the parts of a request that all HTTP entry points need: the caller and the body.

use std::time::Duration;

use assent_sdk::guard::Rejection;
use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use http_body_util::BodyExt;
use tokio::time::{Instant, timeout_at};

use crate::answer::{CallResult, refused};
use crate::callers::Caller;
use crate::gateway::Gateway;
use crate::large::Ticket;
use crate::mcp::headers::decoded;

/// The header that names the end user, on every API.
pub const END_USER: &str = "assent-end-user";
/// Longest request of `/v1/call` and of OPA's API: the longest arguments that the ledger takes, with a margin.
pub const CALL_BYTES_MAX: usize = 512 << 10;
/// How long a client may take to send a body.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// The same for a client that is not authenticated.
const DISCARD_TIMEOUT: Duration = Duration::from_millis(500);

/// A request that is refused before anything is decided.
#[derive(Debug)]
pub struct BadRequest(pub StatusCode, pub String);

impl BadRequest {
    /// A malformed request.
    pub fn new(message: impl Into<String>) -> BadRequest {
        BadRequest(StatusCode::BAD_REQUEST, message.into())
    }
}

impl IntoResponse for BadRequest {
    fn into_response(self) -> Response {
        if self.0 == StatusCode::SERVICE_UNAVAILABLE {
            return CallResult::Rejected(Rejection::Undecided(self.1)).into_response();
        }
        let mut response = refused(self.0, &self.1);
        if self.0 == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

/// The text of a header that may appear once.
pub fn single_header(headers: &HeaderMap, name: &str) -> Result<Option<String>, BadRequest> {
    if headers.get_all(name).iter().count() > 1 {
        return Err(BadRequest::new(format!("the header {name} appears twice")));
    }
    let unreadable = || BadRequest::new(format!("the header {name} must be UTF-8, or =?base64?…?="));
    headers.get(name).map(|value| decoded(value).ok_or_else(unreadable)).transpose()
}

/// The caller that sends a request, with the end user of its header. A web page in a browser on this machine is never one.
pub async fn caller(gateway: &Gateway, headers: &HeaderMap, body: &mut Body) -> Result<Caller, BadRequest> {
    if headers.contains_key(header::ORIGIN) {
        return Err(BadRequest(
            StatusCode::FORBIDDEN,
            "requests from this web page are not accepted; list its origin in `origins`".to_owned(),
        ));
    }
    let caller = gateway.callers.of(&gateway.ledger, authorization(headers)).await;
    if caller.is_err() {
        discard(body).await;
    }
    let caller = caller.map_err(|error| BadRequest(error.status(), error.to_string()))?;
    caller.for_end_user(single_header(headers, END_USER)?).map_err(BadRequest::new)
}

/// The `authorization` header.
pub fn authorization(headers: &HeaderMap) -> Option<&str> {
    headers.get(header::AUTHORIZATION)?.to_str().ok()
}

/// Reads the body of a refused request. An unread body resets an HTTP/2 stream, and some clients then report that instead of the response.
pub async fn discard(body: &mut Body) {
    let read = async { while let Some(Ok(_)) = body.frame().await {} };
    let _ = timeout_at(Instant::now() + DISCARD_TIMEOUT, read).await;
}

/// The caller and the JSON text of a request to `/v1/call` or to OPA's API.
pub async fn json(gateway: &Gateway, headers: &HeaderMap, mut body: Body) -> Result<(Caller, String), BadRequest> {
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if headers.contains_key(header::ORIGIN) || !content_type.to_ascii_lowercase().starts_with("application/json") {
        return Err(BadRequest::new("send `content-type: application/json`, and not from a web page"));
    }
    let caller = caller(gateway, headers, &mut body).await?;
    let text = String::from_utf8(bytes(body, CALL_BYTES_MAX, None).await?);
    let text = text.map_err(|_| BadRequest::new("the request is not UTF-8"))?;
    // PowerShell and Notepad write a byte order mark.
    Ok((caller, text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text)))
}

/// A body of at most `most` bytes. The rest of a longer one is read and discarded, because a client that cannot finish sending never sees the response.
pub async fn bytes(mut body: Body, most: usize, mut ticket: Option<&mut Ticket>) -> Result<Vec<u8>, BadRequest> {
    let (mut bytes, deadline) = (Some(Vec::new()), Instant::now() + BODY_TIMEOUT);
    let ended = loop {
        let next = async {
            if let Some(ticket) = &mut ticket {
                ticket.resize(bytes.as_ref().map_or(0, Vec::len)).await;
            }
            body.frame().await
        };
        match timeout_at(deadline, next).await {
            Ok(Some(Ok(frame))) => {
                let data = frame.into_data().unwrap_or_default();
                bytes = bytes.filter(|bytes| bytes.len() + data.len() <= most);
                bytes.iter_mut().for_each(|bytes| bytes.extend_from_slice(&data));
            }
            Ok(Some(Err(_))) => break Err(BadRequest::new("the request's body is incomplete")),
            Ok(None) => break Ok(()),
            Err(_) => {
                break Err(BadRequest(
                    StatusCode::REQUEST_TIMEOUT,
                    format!("the body did not arrive within {} s", BODY_TIMEOUT.as_secs()),
                ));
            }
        }
    };
    let too_long =
        || BadRequest(StatusCode::PAYLOAD_TOO_LARGE, format!("the request is longer than the limit of {most} bytes"));
    bytes.ok_or_else(too_long).and_then(|bytes| ended.map(|()| bytes))
}
