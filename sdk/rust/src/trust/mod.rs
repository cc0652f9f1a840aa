//! What a client believes, and why: a pinned root key, the keys that it endorsed on the ledger, and strict
//! verification.
//!
//! The root key and the ledger's origin come from outside. Everything else, the log key, the receipt keys and the
//! quorum, comes from a node and is believed because the root key signed it. A node cannot invent or alter a key, nor
//! undo a retirement that the client has seen. It can withhold a retirement that the client has not seen.

mod check;
pub(crate) mod error;
mod keys;
mod signatures;

pub use error::TrustError;
pub use keys::Trust;

pub(crate) use check::{check_decision, check_event};

use assent_ledger::checkpoint::VerifiedCheckpoint;
use assent_ledger::cosignature::Cosigned;
use assent_ledger::hash::Hash;

/// A checkpoint whose log signature and quorum of cosignatures have been verified.
#[derive(Debug, Clone)]
pub struct CheckedCheckpoint {
    /// The checkpoint.
    pub verified: VerifiedCheckpoint,
    /// Who cosigned, by endorsed keys that are valid at its size.
    pub cosigned: Cosigned,
}

/// Reads the hashes of an answer.
pub(crate) fn hashes<'a, B: AsRef<[u8]> + 'a>(items: impl IntoIterator<Item = &'a B>) -> Result<Vec<Hash>, TrustError> {
    let mut out = Vec::new();
    for item in items {
        if out.len() >= assent_ledger::limits::PROOF_HASHES_MAX {
            return Err(TrustError::Hashes);
        }
        out.push(hash(item.as_ref())?);
    }
    Ok(out)
}

/// Reads one hash of an answer.
pub(crate) fn hash(bytes: &[u8]) -> Result<Hash, TrustError> {
    bytes.try_into().map(Hash).map_err(|_| TrustError::Hashes)
}
