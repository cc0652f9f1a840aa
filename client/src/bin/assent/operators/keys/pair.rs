//! Generates a key pair as two files.

use std::path::Path;

use assent_kms::{KeyFile, Kms, Purpose, StoredKey};
use assent_ledger::keys::{PublicKey, SecretKey};
use serde_json::json;
use zeroize::Zeroizing;

use crate::connection::context::Context;
use crate::files;
use crate::terminal::output::CliError;

/// Generates and prints one key pair. With `kms`, the secret is wrapped as a log key.
pub fn generate(context: &Context, out: &Path, kms: Option<&Kms>) -> Result<(), CliError> {
    create(context, out, || {
        let seed = files::random()?;
        let public = SecretKey::from_seed(&seed).public();
        Ok((KeyFile::from(StoredKey::new(seed, Purpose::Log, kms)?).to_text(), public))
    })
}

/// Writes the key file and the public key that `make` returns, and prints the latter. Nothing is written if either file exists.
pub fn create(
    context: &Context,
    out: &Path,
    make: impl FnOnce() -> Result<(Zeroizing<String>, PublicKey), CliError>,
) -> Result<(), CliError> {
    let public_path = out.with_extension("pub");
    if public_path == out {
        return Err(CliError::Usage("the secret key's file must not have the extension .pub".to_owned()));
    }
    files::refuse_existing([out, &public_path])?;
    let (text, public) = make()?;
    files::write_secret(out, text.as_bytes())?;
    files::write_public(&public_path, format!("{public}\n").as_bytes())?;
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
