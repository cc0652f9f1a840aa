//! A key that a key management service has encrypted, as one line: `wrapped PURPOSE ID KMS CIPHERTEXT`.

use std::fmt;
use std::str::FromStr;

use assent_ledger::hash::sha256;

use crate::{Kms, KmsError, Secret};

/// The first word of the line.
pub(crate) const WRAPPED: &str = "wrapped";

/// The use of a key. The service authenticates it, so that one key cannot be passed off as the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The log key.
    Log,
    /// The storage key.
    Storage,
}

impl FromStr for Purpose {
    type Err = String;

    fn from_str(text: &str) -> Result<Purpose, String> {
        match text {
            "log" => Ok(Purpose::Log),
            "storage" => Ok(Purpose::Storage),
            _ => Err("expected log or storage".to_owned()),
        }
    }
}

impl fmt::Display for Purpose {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Purpose::Log => "log",
            Purpose::Storage => "storage",
        })
    }
}

impl Purpose {
    fn context(self) -> String {
        format!("assent/{self}-key/1")
    }
}

/// The public name of a key: 16 hexadecimal digits of a one-way hash. It is the same whether or not the key is wrapped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyId([u8; 8]);

impl KeyId {
    /// The id of a key.
    pub fn of(key: &[u8; 32]) -> KeyId {
        KeyId(sha256(&[b"assent key id/1\n", key]).0.first_chunk().copied().unwrap_or_default())
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

/// An encrypted key, with the name of the service's key that decrypts it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrappedKey {
    /// The key's use.
    pub purpose: Purpose,
    /// The id of the plain key.
    pub id: KeyId,
    /// The service's key.
    pub kms: Kms,
    ciphertext: String,
}

impl WrappedKey {
    /// Wraps a key, and reads the result back as a node would: it may become the only copy.
    pub fn wrap(kms: &Kms, purpose: Purpose, key: &Secret) -> Result<WrappedKey, KmsError> {
        let (kms, ciphertext) = kms.encrypt(key, &purpose.context())?;
        let line = WrappedKey { purpose, id: KeyId::of(key), kms, ciphertext }.to_string();
        let wrapped = WrappedKey::parse(&line.split_whitespace().collect::<Vec<_>>());
        let wrapped =
            wrapped.map_err(|_| KmsError::Failed("the service returned a malformed ciphertext".to_owned()))?;
        wrapped.open().map(|_| wrapped)
    }

    /// Has the service decrypt the key, and checks the result against the id.
    pub fn open(&self) -> Result<Secret, KmsError> {
        let key = self.kms.decrypt(&self.ciphertext, &self.purpose.context())?;
        if KeyId::of(&key) != self.id {
            return Err(KmsError::Failed(format!("{} returned another key than {}", self.kms, self.id)));
        }
        Ok(key)
    }

    pub(crate) fn parse(words: &[&str]) -> Result<WrappedKey, String> {
        let [WRAPPED, purpose, id, kms, ciphertext] = words else {
            return Err("expected `wrapped PURPOSE ID KMS CIPHERTEXT` on one line".to_owned());
        };
        let mut bytes = [0; 8];
        hex::decode_to_slice(id, &mut bytes).map_err(|_| "expected a key id of 16 hexadecimal digits")?;
        let ciphertext = (*ciphertext).to_owned();
        Ok(WrappedKey { purpose: purpose.parse()?, id: KeyId(bytes), kms: kms.parse()?, ciphertext })
    }
}

impl fmt::Display for WrappedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{WRAPPED} {} {} {} {}", self.purpose, self.id, self.kms, self.ciphertext)
    }
}
