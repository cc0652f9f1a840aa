//! A root key that stays in Vault or a PKCS#11 token. Its file is one line that pins the public key, and in Vault the key's version:
//! `remote PUBLIC vault:MOUNT/NAME VERSION` or `remote PUBLIC pkcs11:…`.

use std::fmt;

use assent_kms::TransitKey;
use assent_ledger::keys::{KeyError, PublicKey, SIGNATURE_BYTES};
use assent_ledger::saved;
use zeroize::Zeroizing;

use super::pkcs11::{TokenKey, UriError};
use crate::terminal::output::CliError;

const REMOTE: &str = "remote";
/// Signed once to prove that the key works. No statement of a ledger begins like this.
const PROBE: &[u8] = b"assent/root-key-probe/1\n";

/// A reference to a root key.
pub struct RemoteKey {
    pub public: PublicKey,
    signer: Signer,
}

enum Signer {
    Vault { key: TransitKey, version: u32 },
    Token(Box<TokenKey>),
}

/// Why a key file is not a valid reference.
#[derive(Debug, thiserror::Error)]
pub enum ReferenceError {
    #[error("the reference is incomplete; create it again with `assent keys root --kms KEY`")]
    Incomplete,
    #[error("expected a key version from 1")]
    Version,
    #[error("{0}")]
    Vault(String),
    #[error(transparent)]
    Token(#[from] UriError),
    #[error(transparent)]
    PublicKey(#[from] KeyError),
}

impl RemoteKey {
    /// Looks up an existing key, and checks that it signs.
    pub fn find(name: &str, version: Option<u32>) -> Result<RemoteKey, CliError> {
        let usage = |what: String| CliError::Usage(format!("--kms: {what}"));
        let found = match (name.split_once(':'), version) {
            (Some(("vault", _)), _) => {
                let key: TransitKey = name.parse().map_err(usage)?;
                let (version, public) = key.public_key(version)?;
                RemoteKey { public, signer: Signer::Vault { key, version } }
            }
            (Some(("pkcs11", _)), None) => {
                let key = name.parse::<TokenKey>().map_err(|error| usage(error.to_string()))?;
                RemoteKey { public: key.public_key()?, signer: Signer::Token(Box::new(key)) }
            }
            (Some(("pkcs11", _)), Some(_)) => return Err(usage("a key in a token has no --key-version".to_owned())),
            _ => return Err(usage("a root key signs in Vault (vault:MOUNT/NAME) or in a token (pkcs11:…)".to_owned())),
        };
        found.sign(PROBE).map(|_| found)
    }

    /// Parses a key file; `None` if it is not a reference.
    pub fn parse(bytes: &[u8]) -> Option<Result<RemoteKey, ReferenceError>> {
        let text = Zeroizing::new(saved::text(bytes)?);
        let words: Vec<&str> = text.split_whitespace().collect();
        words.strip_prefix(&[REMOTE]).map(RemoteKey::from_words)
    }

    fn from_words(words: &[&str]) -> Result<RemoteKey, ReferenceError> {
        let (public, signer) = match words {
            [public, key, version] => {
                // Vault reads version 0 as the newest.
                let version = version.parse().ok().filter(|version| *version > 0).ok_or(ReferenceError::Version)?;
                (public, Signer::Vault { key: key.parse().map_err(ReferenceError::Vault)?, version })
            }
            [public, uri] if uri.starts_with("pkcs11:") => (public, Signer::Token(Box::new(uri.parse()?))),
            _ => return Err(ReferenceError::Incomplete),
        };
        Ok(RemoteKey { public: public.parse()?, signer })
    }

    /// The file's content.
    pub fn to_line(&self) -> String {
        match &self.signer {
            Signer::Vault { key, version } => format!("{REMOTE} {} {key} {version}\n", self.public),
            Signer::Token(key) => format!("{REMOTE} {} {key}\n", self.public),
        }
    }

    /// Returns a signature only if it verifies under the pinned public key.
    pub fn sign(&self, message: &[u8]) -> Result<[u8; SIGNATURE_BYTES], CliError> {
        let signature = match &self.signer {
            Signer::Vault { key, version } => key.sign(*version, message)?,
            Signer::Token(key) => key.sign(message)?,
        };
        self.public.verify(message, &signature).map(|()| signature).map_err(|_| {
            CliError::Failed(format!(
                "the signature from {self} does not verify under the pinned key {}, and was discarded; check whether the key was replaced",
                self.public
            ))
        })
    }
}

impl fmt::Display for RemoteKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.signer {
            Signer::Vault { key, version } => write!(f, "{key} version {version}"),
            Signer::Token(key) => key.fmt(f),
        }
    }
}
