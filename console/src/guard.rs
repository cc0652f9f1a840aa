//! The checks before every route, and the security headers of every response.

use axum::extract::{Request, State};
use axum::http::header::{CACHE_CONTROL, HOST, ORIGIN, STRICT_TRANSPORT_SECURITY};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::api::error::ApiError;
use crate::app::App;
use crate::session::KEY_HEADER;
use crate::site::WebOrigin;

const HEADERS: [(&str, &str); 7] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("permissions-policy", "camera=(), microphone=(), geolocation=()"),
];

/// Refuses foreign hosts and cross-site requests, and gives the others their [`WebOrigin`].
pub async fn guard(State(app): State<App>, mut request: Request, next: Next) -> Response {
    let origin = admit(&app, &request);
    let is_secure = origin.as_ref().is_ok_and(WebOrigin::is_secure) && app.config().public_url.is_some();
    let mut response = match origin {
        Ok(origin) => {
            request.extensions_mut().insert(origin);
            next.run(request).await
        }
        Err(error) => error.into_response(),
    };
    let headers = response.headers_mut();
    for (name, value) in HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    // No cache may keep a payload that is erased later.
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if is_secure {
        headers.insert(STRICT_TRANSPORT_SECURITY, HeaderValue::from_static("max-age=31536000"));
    }
    response
}

fn admit(app: &App, request: &Request) -> Result<WebOrigin, ApiError> {
    let header = |name: &str| request.headers().get(name).map(|value| value.to_str().unwrap_or_default());
    let host = header(HOST.as_str());
    let Some(origin) = host.and_then(|host| app.site().origin_of(host)) else {
        let message =
            "the console does not answer under this host name; use its address, or start it with this --public-url";
        return Err(ApiError::new(StatusCode::MISDIRECTED_REQUEST, "wrong_host", message));
    };
    // Pages are static and may be linked from anywhere.
    if request.method().is_safe() && !request.uri().path().starts_with("/api/") {
        return Ok(origin);
    }
    let is_foreign = header(ORIGIN.as_str()).is_some_and(|sender| sender != origin.as_str())
        || header("sec-fetch-site").is_some_and(|site| !matches!(site, "same-origin" | "none"));
    // A form cannot set a header, and a script of another site would need a CORS preflight, which is never granted.
    if is_foreign || (!request.method().is_safe() && header(KEY_HEADER).is_none()) {
        let message = "the request did not come from the console's own page; nothing was changed";
        return Err(ApiError::new(StatusCode::FORBIDDEN, "cross_site", message));
    }
    Ok(origin)
}
