//! The session cookie.

use std::time::Duration;

use axum::http::HeaderMap;
use axum::http::header::COOKIE;

use crate::site::WebOrigin;

/// The name contains the port, so that two consoles on one host do not overwrite each other's cookie. `__Host-` keeps sibling domains from
/// setting it.
fn name(origin: &WebOrigin) -> String {
    let prefix = if origin.is_secure() { "__Host-" } else { "" };
    let port = origin.port().map(|port| format!("-{port}")).unwrap_or_default();
    format!("{prefix}assent-console{port}")
}

/// The value of `Set-Cookie`. A lifetime of zero deletes the cookie.
pub fn set(origin: &WebOrigin, value: &str, lifetime: Duration) -> String {
    // `__Host-` requires the root path. Otherwise the narrower path keeps the cookie from most requests to other local servers.
    let scope = if origin.is_secure() { "Path=/; Secure" } else { "Path=/api" };
    format!("{}={value}; Max-Age={}; {scope}; HttpOnly; SameSite=Strict", name(origin), lifetime.as_secs())
}

/// The values of the cookie in a request. Another port of the host can add one of the same name.
pub fn values<'a>(origin: &WebOrigin, headers: &'a HeaderMap) -> impl Iterator<Item = &'a str> + use<'a> {
    let name = name(origin);
    // Split as bytes, because another application's cookie need not be ASCII.
    let pairs = headers.get_all(COOKIE).into_iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(move |pair| std::str::from_utf8(pair).ok()?.trim().strip_prefix(name.as_str())?.strip_prefix('='))
}
