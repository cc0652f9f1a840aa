//! Makes untrusted text safe to print.

use assent_evidence::is_hidden;

/// The text on one line, with control and invisible characters escaped.
pub fn printable(text: &str) -> String {
    text.chars().map(|c| if is_hidden(c) { c.escape_unicode().to_string() } else { c.to_string() }).collect()
}
