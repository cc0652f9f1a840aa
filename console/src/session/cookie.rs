//! The session cookie.

use std::time::Duration;

use axum::http::HeaderMap;
use axum::http::header::COOKIE;

use crate::site::WebOrigin;

/// The name contains the port, so that two consoles on one host do not overwrite each other's cookie. `__Host-` keeps sibling domains from
/// setting it, but requires the root path, and so would send it to the applications that share a host with a console under a `base` path.
fn name(origin: &WebOrigin, base: &str) -> String {
    let prefix = match (origin.is_secure(), base) {
        (false, _) => "",
        (true, "") => "__Host-",
        (true, _) => "__Secure-",
    };
    let port = origin.port().map(|port| format!("-{port}")).unwrap_or_default();
    format!("{prefix}assent-console{port}")
}

/// The value of `Set-Cookie`. A lifetime of zero deletes the cookie.
pub fn set(origin: &WebOrigin, base: &str, value: &str, lifetime: Duration) -> String {
    // The narrower path keeps the cookie from most requests to other servers on the host.
    let path = if origin.is_secure() && base.is_empty() { "/" } else { "/api" };
    let secure = if origin.is_secure() { "; Secure" } else { "" };
    format!(
        "{}={value}; Max-Age={}; Path={base}{path}{secure}; HttpOnly; SameSite=Strict",
        name(origin, base),
        lifetime.as_secs()
    )
}

/// The values of the cookie in a request. Another port of the host can add one of the same name.
pub fn values<'a>(origin: &WebOrigin, base: &str, headers: &'a HeaderMap) -> impl Iterator<Item = &'a str> + use<'a> {
    let name = name(origin, base);
    // Split as bytes, because another application's cookie need not be ASCII.
    let pairs = headers.get_all(COOKIE).into_iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(move |pair| std::str::from_utf8(pair).ok()?.trim().strip_prefix(name.as_str())?.strip_prefix('='))
}
