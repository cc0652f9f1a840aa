//! Admits requests from the web pages of allowed origins, with the CORS headers that browsers need. All others keep their `Origin` and are refused.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use url::{Position, Url};

use crate::address::is_loopback;
use crate::gateway::Gateway;

/// The response headers that a page may read.
const EXPOSED: &str = "mcp-session-id, mcp-protocol-version, retry-after, www-authenticate";

/// Whether the origin is listed, or is the gateway's own. Under DNS rebinding a foreign page also matches `Host`, so the name must be known.
fn is_allowed(gateway: &Gateway, request: &Request, origin: &HeaderValue) -> bool {
    let Some(origin) = origin.to_str().ok().and_then(|origin| Url::parse(origin).ok()) else { return false };
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    let host = host.or(request.uri().authority().map(|authority| authority.as_str())).unwrap_or_default();
    let is_own = origin[Position::BeforeHost..Position::AfterPort].eq_ignore_ascii_case(host)
        && gateway.config.is_own_host(host)
        && (origin.scheme() == "https" || (origin.scheme() == "http" && is_loopback(host)));
    is_own || gateway.origins.contains(&origin)
}

/// Serves a request of an allowed origin like one without an origin, and responds to its preflight.
pub async fn admit(State(gateway): State<Arc<Gateway>>, mut request: Request, next: Next) -> Response {
    let origins: Vec<_> = request.headers().get_all(header::ORIGIN).iter().cloned().collect();
    let origin = match origins.as_slice() {
        [origin] if is_allowed(&gateway, &request, origin) => origin.clone(),
        _ => return next.run(request).await,
    };
    request.headers_mut().remove(header::ORIGIN);
    let mut response = if request.method() == Method::OPTIONS {
        let requested = request.headers_mut().remove(header::ACCESS_CONTROL_REQUEST_HEADERS);
        let allowed =
            [(header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, DELETE"), (header::ACCESS_CONTROL_MAX_AGE, "600")];
        let requested = requested.map(|names| [(header::ACCESS_CONTROL_ALLOW_HEADERS, names)]);
        (StatusCode::NO_CONTENT, allowed, requested, ()).into_response()
    } else {
        next.run(request).await
    };
    response.headers_mut().extend([
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, origin),
        (header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(EXPOSED)),
        (header::VARY, HeaderValue::from_static("origin")),
    ]);
    response
}
