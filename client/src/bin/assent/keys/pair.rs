//! Generates a key pair as two files.

use std::path::Path;

use assent_ledger::keys::{PublicKey, SecretKey};
use serde_json::json;

use crate::context::Context;
use crate::files;
use crate::output::CliError;

/// Generates and prints one key pair. Nothing is written if either file exists.
pub fn generate(context: &Context, out: &Path) -> Result<(), CliError> {
    let public_path = out.with_extension("pub");
    if public_path == out {
        return Err(CliError::Usage("the secret key's file must not have the extension .pub".to_owned()));
    }
    files::refuse_existing([out, &public_path])?;
    let public = write_pair(out, &public_path)?;
    let value = json!({"key": out, "public": public.to_string(), "public_file": public_path});
    context.out().emit(&value, || format!("{public}  {}", public_path.display()))
}

/// Writes a new key pair and returns the public key.
pub fn write_pair(secret: &Path, public: &Path) -> Result<PublicKey, CliError> {
    let seed = files::random()?;
    let key = SecretKey::from_seed(&seed).public();
    files::write_secret(secret, &files::hex_line(&seed))?;
    files::write_public(public, format!("{key}\n").as_bytes())?;
    Ok(key)
}
