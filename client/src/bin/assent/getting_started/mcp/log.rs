//! Messages for people. Standard output belongs to the protocol.

use crate::terminal::output::{plain, warn};

/// Writes one line to standard error. The text may be untrusted.
pub fn say(text: &str) {
    warn(&format!("assent mcp: {}", plain(text)));
}
