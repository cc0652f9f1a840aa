//! Tells secret keys from public ones. Both are 64 hexadecimal digits, so the evidence is the file's name and the other file of its pair.

use std::fs;
use std::path::{Path, PathBuf};

use assent_ledger::hash::hex32;
use assent_ledger::keys::{PublicKey, SecretKey};
use assent_sdk::settings;
use zeroize::Zeroizing;

use crate::terminal::output::{CliError, warn};

/// The secret key in a key file's bytes.
pub fn secret_of(bytes: &[u8]) -> Option<SecretKey> {
    let text = Zeroizing::new(assent_ledger::saved::text(bytes)?);
    let seed = Zeroizing::new(hex32(text.trim())?);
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
    public_key_beside(flag, given, &[])
}

/// Like [`public_key`], and also refuses the secret of a key file in the directory of any of `others`.
pub fn public_key_beside(flag: &str, given: &str, others: &[&Path]) -> Result<PublicKey, CliError> {
    let (path, parsed) = (Path::new(given), settings::public_key(given));
    let public_path = path.with_extension("pub");
    let secret = secret_in(path);
    let usage = |text: String| Err(CliError::Usage(format!("{flag} takes a public key, but {text}")));
    let partner = || settings::public_key(public_path.to_str()?).ok();
    if secret.as_ref().is_some_and(|secret| partner() == Some(secret.public())) {
        return usage(format!("{given} is a secret key; use {}", public_path.display()));
    }
    if let Some(file) = parsed.as_ref().ok().and_then(|key| revealing_file(key, path, others)) {
        return usage(format!("this is a secret key, as {} shows; use its .pub file", file.display()));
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

/// A file that shows `key`, read from `given`, to be a secret: the public key of its pair, or a `.key` file with the same bytes.
fn revealing_file(key: &PublicKey, given: &Path, others: &[&Path]) -> Option<PathBuf> {
    let as_secret = SecretKey::from_seed(key.as_bytes());
    let all = [others, &[given]].concat();
    public_file(&as_secret.public(), &all).or_else(|| {
        // A public key may have been copied to a `.key` file.
        let is_public = public_file(key, &all).is_some();
        if is_public { None } else { file_with(&as_secret, "key", others) }
    })
}

/// Refuses a signing key whose bytes are those of a `.pub` file in the directory of `path` or of any of `others`.
pub fn refuse_copy_of_public(key: &SecretKey, path: &Path, others: &[&Path]) -> Result<(), CliError> {
    let all = [others, &[path]].concat();
    match file_with(key, "pub", &all) {
        // If its own public key is there too, the `.pub` file is a misnamed secret.
        Some(file) if public_file(&key.public(), &all).is_none() => {
            Err(copy_of_public(path, &file.display().to_string()))
        }
        _ => Ok(()),
    }
}

/// The error for a secret key's file that contains the public key `original`.
pub fn copy_of_public(path: &Path, original: &str) -> CliError {
    CliError::Usage(format!("{} is a public key, the same as {original}; signing needs the secret key", path.display()))
}

/// The `.pub` file of `key` in the directory of any of `paths`.
pub fn public_file(key: &PublicKey, paths: &[&Path]) -> Option<PathBuf> {
    file_with(&SecretKey::from_seed(key.as_bytes()), "pub", paths)
}

/// A file with this extension and the bytes of `key`, in the directory of any of `paths`.
fn file_with(key: &SecretKey, extension: &str, paths: &[&Path]) -> Option<PathBuf> {
    const LINE_BYTES: u64 = 65;
    let directories = paths.iter().filter_map(|path| fs::read_dir(Path::new(".").join(path.parent()?)).ok());
    directories
        .flatten()
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|file| file.extension().is_some_and(|found| found == extension))
        .filter(|file| file.metadata().is_ok_and(|metadata| metadata.len() <= LINE_BYTES))
        .find(|file| secret_in(file).is_some_and(|found| found.public() == key.public()))
}
