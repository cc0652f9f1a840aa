//! Warnings about the settings of a client, which are read again for each connection or call.

use std::collections::BTreeSet;
use std::io::Write;
use std::sync::{Mutex, PoisonError};

use tracing::subscriber::NoSubscriber;

/// Logs a warning, unless this process has logged the same text. A program without a log prints it to standard error.
pub fn warn_once(text: &str) {
    static SEEN: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if !SEEN.lock().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned()) {
        return;
    }
    if tracing::dispatcher::get_default(tracing::Dispatch::is::<NoSubscriber>) {
        let _ = writeln!(std::io::stderr(), "warning: {text}");
    } else {
        tracing::warn!("{text}");
    }
}
