//! The secret root key.

use std::path::Path;

use crate::output::warn;

/// Warns wherever a root key is generated or used, because it determines which keys verifiers trust.
pub fn warn_root(path: &Path) {
    let path = path.display();
    warn(&format!(
        "WARNING: {path} is the ROOT KEY of a ledger. Its holder can endorse keys that every verifier trusts.\n\
         WARNING: keep it OFFLINE, in two places, and never on a node; distribute only its .pub file."
    ));
}
