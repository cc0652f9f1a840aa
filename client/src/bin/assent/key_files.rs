//! Tells secret keys from public ones. Both are 64 hexadecimal digits, so the evidence is the file's name and the other file of its pair.

use std::fs;
use std::path::Path;

use assent_ledger::hash::hex32;
use assent_ledger::keys::{PublicKey, SecretKey};
use assent_sdk::settings;
use zeroize::Zeroizing;

use crate::output::{CliError, warn};

/// The secret key in a key file's bytes.
pub fn secret_of(bytes: &[u8]) -> Option<SecretKey> {
    let seed = Zeroizing::new(hex32(str::from_utf8(bytes).ok()?.trim_end_matches('\n'))?);
    Some(SecretKey::from_seed(&seed))
}

/// Refuses a public key, or a key's digits, where the file of a secret key is expected. Any 32 bytes would sign, as a key that nothing trusts.
pub fn refuse_public(path: &Path) -> Result<(), CliError> {
    if path.extension().is_some_and(|extension| extension == "pub") {
        let (public, secret) = (path.display(), path.with_extension("key"));
        let text = format!("{public} is a public key; signing needs the secret key, such as {}", secret.display());
        return Err(CliError::Usage(text));
    }
    // The digits may be secret, so the error does not repeat them.
    if path.to_str().and_then(hex32).is_some() && !path.exists() {
        return Err(CliError::Usage("give the file of the secret key, not a key's digits".to_owned()));
    }
    Ok(())
}

/// The public key that `flag` gives as digits or as a file.
pub fn public_key(flag: &str, given: &str) -> Result<PublicKey, CliError> {
    let (path, parsed) = (Path::new(given), settings::public_key(given));
    let public_path = path.with_extension("pub");
    let secret = secret_in(path);
    let usage = |text: String| Err(CliError::Usage(format!("{flag} takes a public key, but {text}")));
    let partner = || settings::public_key(public_path.to_str()?).ok();
    if secret.as_ref().is_some_and(|secret| partner() == Some(secret.public())) {
        return usage(format!("{given} is a secret key; use {}", public_path.display()));
    }
    match parsed {
        Err(_) if hex32(given).is_some() => usage("these digits are not one; they may be a secret key".to_owned()),
        Err(_) if secret.is_some() => usage(format!("{given} is not one; if it is the secret key, use its .pub file")),
        // About half of all secret keys are also valid public keys.
        Ok(key) if path.extension().is_some_and(|extension| extension == "key") => {
            warn(&format!("warning: {flag} takes a public key, but {given} is named like a secret key"));
            Ok(key)
        }
        parsed => Ok(parsed?),
    }
}

/// A regular file's content as a secret key. A pipe could be read only once.
fn secret_in(path: &Path) -> Option<SecretKey> {
    path.is_file().then(|| secret_of(&Zeroizing::new(fs::read(path).ok()?))).flatten()
}
