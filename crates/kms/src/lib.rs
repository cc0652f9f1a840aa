//! Key files, and the key management services (KMS) that wrap the keys in them: Vault or OpenBao transit, and AWS KMS.
//!
//! Every call to a service blocks until it has a response or times out, and works inside and outside of an async runtime. Addresses and
//! credentials come from the environment, never from a key file.

mod aws;
mod http;
mod key_file;
mod limits;
mod service;
mod vault;
mod wrapped;

pub use key_file::{FormatError, KeyFile, StoredKey};
pub use service::Kms;
pub use vault::TransitKey;
pub use wrapped::{KeyId, Purpose, WrappedKey};

/// The 32 bytes of a storage key or of a signing key's seed.
pub type Secret = zeroize::Zeroizing<[u8; 32]>;

/// Why a call to a key management service failed. No message contains a key or a credential.
#[derive(Debug, thiserror::Error)]
pub enum KmsError {
    /// The service is unreachable, sealed or overloaded. A retry may succeed.
    #[error("{0}")]
    Unavailable(String),
    /// The settings are wrong, or the service refused the request or returned an unusable response.
    #[error("{0}")]
    Failed(String),
}

/// An environment variable, unless it is blank. A Kubernetes secret often ends in a line break.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}
