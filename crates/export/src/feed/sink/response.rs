//! A receiver's HTTP response, and its meaning for the events that were sent. Pure.

use std::time::Duration;

use assent_platform::delivery::{Outage, is_temporary};
use serde_json::Value;

use crate::feed::limits::DETAIL_CHARS_MAX;

/// The fields in which OTLP and HEC receivers explain a response.
const DETAIL_POINTERS: [&str; 4] = ["/partialSuccess/errorMessage", "/message", "/text", "/error"];

/// A receiver's final decision about a batch of events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    Accepted,
    /// The receiver dropped some events without naming them. The batch must not be sent again.
    Partial {
        rejected: u64,
        reason: String,
    },
    /// The batch is too large, or has an event that the receiver does not accept.
    Refused(String),
}

/// An HTTP response.
pub struct Response {
    pub status: u16,
    pub retry_after: Duration,
    /// The body as JSON: an empty object if there is no body, null if it is not JSON.
    pub json: Value,
    /// The status and the receiver's explanation, safe to print.
    pub reason: String,
}

impl Response {
    /// Parses a response. Receivers may quote the request's headers, so `secrets` are removed from the reason.
    pub fn new(status: u16, body: &[u8], secrets: &[&str]) -> Response {
        let text = String::from_utf8_lossy(body);
        let json: Value = serde_json::from_str(if text.trim().is_empty() { "{}" } else { &text }).unwrap_or_default();
        let detail: &str = match &json {
            Value::Null => &text,
            Value::String(text) => text,
            _ => DETAIL_POINTERS.iter().find_map(|pointer| json.pointer(pointer)?.as_str()).unwrap_or_default(),
        };
        // Longest first: one secret may be part of another.
        let mut secrets = secrets.to_vec();
        secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        let detail = secrets.iter().fold(detail.trim().to_owned(), |text, secret| text.replace(secret, "***"));
        let shown = |c: char| if assent_calls::is_hidden(c) { c.escape_default().to_string() } else { c.to_string() };
        let detail: String = detail.chars().take(DETAIL_CHARS_MAX).map(shown).collect();
        let separator = if detail.is_empty() { "" } else { ": " };
        let reason = format!("HTTP {status}{separator}{detail}");
        Response { status, retry_after: Duration::ZERO, json, reason }
    }

    /// The outage of a response that any events would get. It is classified like `status`.
    pub fn outage(&self, status: u16) -> Outage {
        let advice = if matches!(status, 401 | 403) { "credentials" } else { "URL and configuration" };
        let message = match is_temporary(status) {
            true => format!("the receiver is unavailable ({})", self.reason),
            false => format!("the receiver did not confirm the delivery ({}); check its {advice}", self.reason),
        };
        Outage::of(status, self.retry_after, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_one_short_line_without_secrets() {
        let reason = |body: &str| Response::new(401, body.as_bytes(), &["s3", "s3/cret"]).reason;
        assert_eq!(reason(r#"{"message": "bad token s3\/cret\n\u001b[2J"}"#), r"HTTP 401: bad token ***\n\u{1b}[2J");
        assert_eq!(reason("<p>Bearer s3/cret</p>"), "HTTP 401: <p>Bearer ***</p>");
        assert_eq!(reason(r#"{"headers": ["s3/cret"]}"#), "HTTP 401");
        assert_eq!(reason(&"x".repeat(9999)).len(), "HTTP 401: ".len() + DETAIL_CHARS_MAX);
    }
}
