//! The root key, in a file or behind a reference, and the statements that it signs.

use std::path::{Path, PathBuf};

use assent_ledger::endorse::{self, GenesisParameters, Grant};
use assent_ledger::ids::{Origin, TreeSize};
use assent_ledger::keys::{PublicKey, Role, SIGNATURE_BYTES, SecretKey};
use assent_ledger::seal::{KeyEndorsed, KeyRetired, LedgerCreated};
use assent_sdk::settings;
use clap::Args;

use super::pair;
use super::remote::RemoteKey;
use crate::connection::context::Context;
use crate::files;
use crate::files::key_files;
use crate::terminal::output::{CliError, warn};

/// A new root key, or a reference to one.
#[derive(Debug, Args)]
pub struct RootArgs {
    /// Output file for the secret key or the reference; the public key gets the same name with the extension .pub
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
    /// Refer to an existing Ed25519 key instead: vault:MOUNT/NAME, or pkcs11:token=LABEL;object=LABEL?module-path=/PATH
    #[arg(long, value_name = "KEY")]
    kms: Option<String>,
    /// Version of the Vault key to pin [default: the newest]
    #[arg(long, value_name = "N", requires = "kms", value_parser = clap::value_parser!(u32).range(1..))]
    key_version: Option<u32>,
}

pub fn create(context: &Context, args: &RootArgs) -> Result<(), CliError> {
    let Some(name) = &args.kms else {
        return pair::generate(context, &args.out, None).map(|()| warn_root(&args.out));
    };
    pair::create(context, &args.out, || {
        let key = RemoteKey::find(name, args.key_version)?;
        Ok((key.to_line().into(), key.public))
    })
}

/// A key that signs as the root of a ledger.
pub enum RootKey {
    /// The secret is in a file.
    Local(SecretKey),
    /// The secret is in Vault or a token.
    Remote(RemoteKey),
}

impl RootKey {
    /// Reads a secret key or a reference. A reference needs a secret's permissions too, because it can name a library to load.
    pub fn open(path: &Path) -> Result<RootKey, CliError> {
        key_files::refuse_public(path)?;
        // Read once: the file may be a pipe.
        let bytes = settings::read_secret(path)?;
        match RemoteKey::parse(&bytes) {
            Some(key) => {
                key.map(RootKey::Remote).map_err(|what| CliError::Usage(format!("{}: {what}", path.display())))
            }
            None => files::signing_key(path, &bytes).map(RootKey::Local),
        }
    }

    pub fn public(&self) -> PublicKey {
        match self {
            RootKey::Local(key) => key.public(),
            RootKey::Remote(key) => key.public,
        }
    }

    pub fn sign(&self, text: &str) -> Result<[u8; SIGNATURE_BYTES], CliError> {
        match self {
            RootKey::Local(key) => Ok(key.sign(text.as_bytes())),
            RootKey::Remote(key) => key.sign(text.as_bytes()),
        }
    }

    pub fn genesis(&self, parameters: GenesisParameters) -> Result<LedgerCreated, CliError> {
        let body = LedgerCreated { root_key: self.public(), ..endorse::sign_genesis(&drafting_key(), parameters) };
        Ok(LedgerCreated { signature: self.sign(&endorse::genesis_text(&body))?, ..body })
    }

    pub fn endorse(&self, origin: &Origin, key: PublicKey, grant: Grant) -> Result<KeyEndorsed, CliError> {
        let body = endorse::endorse(origin, &drafting_key(), key, grant).map_err(|e| CliError::Usage(e.to_string()))?;
        Ok(KeyEndorsed { signature: self.sign(&endorse::endorsement_text(origin, &body))?, ..body })
    }

    pub fn retire(
        &self,
        origin: &Origin,
        role: Role,
        name: &str,
        key: PublicKey,
        to: TreeSize,
    ) -> Result<KeyRetired, CliError> {
        let body = endorse::retire(origin, &drafting_key(), role, name, key, to);
        Ok(KeyRetired { signature: self.sign(&endorse::retirement_text(origin, &body))?, ..body })
    }

    /// Warns if the file at `path` contains the secret.
    pub fn warn(&self, path: &Path) {
        if matches!(self, RootKey::Local(_)) {
            warn_root(path);
        }
    }
}

/// The ledger crate validates and builds a statement only while signing it. This key's signature is always replaced.
fn drafting_key() -> SecretKey {
    SecretKey::from_seed(&[0; 32])
}

/// Reads the root key for a command that writes `out`. A copy of the public key would sign too, so it is refused.
pub fn read_root(context: &Context, path: &Path, out: &Path) -> Result<RootKey, CliError> {
    let root = RootKey::open(path)?;
    let RootKey::Local(key) = &root else { return Ok(root) };
    key_files::refuse_copy_of_public(key, path, &[out])?;
    if context.configured_root_key().is_some_and(|root| SecretKey::from_seed(root.as_bytes()).public() == key.public())
    {
        return Err(key_files::copy_of_public(path, "the configured root key"));
    }
    Ok(root)
}

/// Warns wherever a root key is generated or used, because it determines which keys verifiers trust.
pub fn warn_root(path: &Path) {
    let path = path.display();
    warn(&format!(
        "WARNING: {path} is the ROOT KEY of a ledger. Its holder can endorse keys that every verifier trusts.\n\
         WARNING: keep it OFFLINE, in two places, and never on a node; distribute only its .pub file."
    ));
}
