//! The files of the keys that nodes share: generating them, wrapping them with a key management service (KMS), and showing them.

use std::path::{Path, PathBuf};

use assent_kms::{KeyFile, Kms, Purpose, StoredKey};
use assent_ledger::keys::SecretKey;
use assent_sdk::settings;
use clap::Args;
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::files;
use crate::files::key_files;
use crate::terminal::output::{CliError, table, warn};

/// A new log key.
#[derive(Debug, Args)]
pub struct LogArgs {
    /// Output file for the secret key; the public key gets the same name with the extension .pub
    #[arg(short, long, value_name = "FILE")]
    pub out: PathBuf,
    /// Wrap the key with this key of a KMS: vault:MOUNT/NAME, or an AWS KMS ARN
    #[arg(long, value_name = "KEY")]
    pub kms: Option<Kms>,
}

/// A new storage key.
#[derive(Debug, Args)]
pub struct StorageArgs {
    /// Output file
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
    /// Wrap the key with this key of a KMS: vault:MOUNT/NAME, or an AWS KMS ARN
    #[arg(long, value_name = "KEY")]
    kms: Option<Kms>,
}

/// An existing key to wrap.
#[derive(Debug, Args)]
pub struct WrapArgs {
    /// Kind of key: log or storage
    #[arg(value_name = "KIND")]
    purpose: Purpose,
    /// Key file, plain or already wrapped; it is not changed
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Key of the KMS: vault:MOUNT/NAME, or an AWS KMS ARN
    #[arg(long, value_name = "KEY")]
    kms: Kms,
    /// Output file
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
}

pub fn storage(context: &Context, args: &StorageArgs) -> Result<(), CliError> {
    files::refuse_existing([args.out.as_path()])?;
    let file = KeyFile::from(StoredKey::new(files::random()?, Purpose::Storage, args.kms.as_ref())?);
    files::write_secret(&args.out, file.to_text().as_bytes())?;
    print(context, &file)
}

pub fn wrap(context: &Context, args: &WrapArgs) -> Result<(), CliError> {
    files::refuse_existing([args.out.as_path()])?;
    let mut file = read(&args.file, args.purpose)?;
    let has_plain_key = file.keys().any(|(_, key)| key.wrapped().is_none());
    for key in [&mut file.active].into_iter().chain(&mut file.next).chain(&mut file.previous) {
        *key = StoredKey::new(key.open()?, args.purpose, Some(&args.kms))?;
    }
    files::write_secret(&args.out, file.to_text().as_bytes())?;
    if has_plain_key {
        warn(&format!("{} still contains the plain key; remove it and its copies from the nodes", args.file.display()));
    }
    print(context, &file)
}

/// Reads a key file without unwrapping its keys.
pub fn read(path: &Path, purpose: Purpose) -> Result<KeyFile, CliError> {
    key_files::refuse_public(path)?;
    let file = KeyFile::parse(&settings::read_secret(path)?).and_then(|file| file.check(purpose).map(|()| file));
    let file = file.map_err(|error| CliError::Usage(format!("{}: {error}", path.display())))?;
    // Plain keys all look alike, but only a signing key has a public half.
    if let (Purpose::Storage, StoredKey::Plain(key)) = (purpose, &file.active)
        && let Some(public) = key_files::public_file(&SecretKey::from_seed(key).public(), &[path])
    {
        let text = format!("{} is the secret key of {}, not a storage key", path.display(), public.display());
        return Err(CliError::Usage(text));
    }
    Ok(file)
}

/// The keys in `bytes`, unless they are a single plain key, which may as well be a signing key.
pub fn wrapped_or_rotating(bytes: &[u8]) -> Option<KeyFile> {
    KeyFile::parse(bytes).ok().filter(|file| file.active.wrapped().is_some() || file.keys().count() > 1)
}

/// Lists the keys by their ids.
pub fn print(context: &Context, file: &KeyFile) -> Result<(), CliError> {
    let kms = |key: &StoredKey| key.wrapped().map(|wrapped| wrapped.kms.to_string());
    let item = |(state, key): (&str, &StoredKey)| json!({"state": state, "id": key.id().to_string(), "kms": kms(key)});
    let row = |(state, key): (&str, &StoredKey)| {
        vec![state.to_owned(), key.id().to_string(), kms(key).unwrap_or_else(|| "-".to_owned())]
    };
    let rows: Vec<_> = file.keys().map(row).collect();
    let keys: Vec<Value> = file.keys().map(item).collect();
    context.out().emit(&json!({"keys": keys}), || table(&["STATE", "KEY ID", "WRAPPED BY"], &rows))
}
