//! Errors of receipt, checkpoint and proof verification.

use assent_ledger::checkpoint::CheckpointError;
use assent_ledger::endorse::KeyringError;
use assent_ledger::entry::EntryError;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TreeSize};
use assent_ledger::json::JsonError;
use assent_ledger::note::NoteError;
use assent_ledger::proof::ProofError;
use assent_ledger::receipt::ReceiptError;

/// An error in verifying a response.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    /// The answer has no receipt.
    #[error("the response has no receipt")]
    NoReceipt,
    /// The receipt is malformed, not signed by an endorsed receipt key, or does not cover its leaf.
    #[error("the receipt is not accepted: {0}")]
    Receipt(#[from] ReceiptError),
    /// The leaf says something else than the answer or the request.
    #[error("{field} is {recorded:?} in the recorded entry, but {stated:?} in the response or request")]
    Disagrees {
        /// Which field.
        field: &'static str,
        /// What the leaf says.
        recorded: String,
        /// What the answer or the request says.
        stated: String,
    },
    /// A system entry does not fold into the keyring.
    #[error("system entry {seq} is not accepted: {source}")]
    Keyring {
        /// The entry.
        seq: Seq,
        /// Why.
        source: KeyringError,
    },
    /// An endorsement or a retirement in a node's keyring is not accepted.
    #[error("the node's keyring is not accepted: {0}")]
    KeyChange(KeyringError),
    /// A system entry is malformed.
    #[error("a system entry is malformed: {0}")]
    Entry(#[from] EntryError),
    /// A body is not canonical JSON.
    #[error("the body of an entry is malformed: {0}")]
    Json(#[from] JsonError),
    /// The chain of system entries is broken.
    #[error("the chain of system entries is broken at entry {seq}: {what}; the node omitted or changed an entry")]
    Chain {
        /// The entry that does not fit.
        seq: Seq,
        /// What does not fit.
        what: &'static str,
    },
    /// The checkpoint is malformed or not signed by the endorsed log key.
    #[error("the checkpoint is not accepted: {0}")]
    Checkpoint(#[from] CheckpointError),
    /// A cosignature is bad.
    #[error("the checkpoint's cosignatures are not accepted: {0}")]
    Cosignature(#[from] NoteError),
    /// Too few nodes cosigned.
    #[error("{got} endorsed nodes cosigned the checkpoint of size {size}, the ledger requires {required}")]
    Quorum {
        /// The checkpoint's size.
        size: TreeSize,
        /// Distinct endorsed nodes.
        got: usize,
        /// The ledger's own parameter.
        required: u32,
    },
    /// The path does not lead to the signed root.
    #[error("the proof is not accepted: {0}")]
    Proof(#[from] ProofError),
    /// A hash in an answer does not have 32 bytes, or there are too many.
    #[error("the proof's hashes are malformed")]
    Hashes,
    /// Two checkpoints of one size have different roots, each signed: the ledger was forked.
    #[error(
        "DIVERGED: size {size} was signed with root {first} and with root {second}; keep both checkpoints as evidence"
    )]
    Diverged {
        /// The size.
        size: TreeSize,
        /// One root.
        first: Hash,
        /// The other.
        second: Hash,
    },
}
