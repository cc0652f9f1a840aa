//! Entry bodies for people. Some of their fields store a time as decimal microseconds.

use assent_ledger::ids::Time;

use crate::digits;

/// What precedes such a time in canonical JSON. Inside a JSON string the quotes would be escaped, so users' text never matches.
const FIELDS: [&str; 2] = ["\"expires\":\"", "\"token_expires\":\""];

/// A canonical entry body with its decimal times replaced by RFC 3339 timestamps.
pub fn with_readable_times(body: &str) -> String {
    FIELDS.iter().fold(body.to_owned(), |body, field| {
        let mut parts = body.split(field);
        let start = parts.next().unwrap_or_default().to_owned();
        parts.fold(start, |text, part| text + field + readable(part).as_deref().unwrap_or(part))
    })
}

/// The text with the decimal time at its start replaced.
fn readable(text: &str) -> Option<String> {
    let (micros, rest) = text.split_once('"')?;
    let time = digits(micros).map(Time).filter(|time| *time <= Time::MAX)?;
    Some(format!("{time}\"{rest}"))
}
