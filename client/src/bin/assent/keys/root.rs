//! The secret root key.

use std::path::Path;

use assent_ledger::keys::SecretKey;

use crate::context::Context;
use crate::output::{CliError, warn};
use crate::{files, key_files};

/// Reads the secret root key for a command that writes `out`. A copy of the public key would sign too, so it is refused.
pub fn read_root(context: &Context, path: &Path, out: &Path) -> Result<SecretKey, CliError> {
    let key = files::read_signing_key(path)?;
    key_files::refuse_copy_of_public(&key, path, &[out])?;
    if context.configured_root_key().is_some_and(|root| SecretKey::from_seed(root.as_bytes()).public() == key.public())
    {
        return Err(key_files::copy_of_public(path, "the configured root key"));
    }
    Ok(key)
}

/// Warns wherever a root key is generated or used, because it determines which keys verifiers trust.
pub fn warn_root(path: &Path) {
    let path = path.display();
    warn(&format!(
        "WARNING: {path} is the ROOT KEY of a ledger. Its holder can endorse keys that every verifier trusts.\n\
         WARNING: keep it OFFLINE, in two places, and never on a node; distribute only its .pub file."
    ));
}
