//! The random secrets of sessions and links. Only their hashes are kept, so that comparing them reveals nothing by its timing.

use assent_ledger::hash::{Hash, sha256};

use crate::api::error::ApiError;

/// A new secret of 256 bits, in hexadecimal.
pub fn generate() -> Result<String, ApiError> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|e| ApiError::internal(format!("the random number generator failed: {e}")))?;
    Ok(hex::encode(bytes))
}

/// The hash under which a secret is kept.
pub fn digest(secret: &str) -> Hash {
    sha256(&[secret.as_bytes()])
}
