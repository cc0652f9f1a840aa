//! Reasons why a search, an erasure or the check of a receipt fails.

use std::path::PathBuf;

use assent_calls::{MalformedEntry, SearchError};
use assent_ledger::hash::Hash;
use assent_sdk::ClientError;

use super::limits::FINDINGS_MAX;

/// Why an operation did not complete. The receipt lists the erasures that were confirmed before.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ErasureError {
    /// A request failed, or a legal hold prevents an erasure.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// An entry cannot be parsed.
    #[error(transparent)]
    Malformed(#[from] MalformedEntry),
    /// The end user's name cannot be searched for.
    #[error(transparent)]
    Text(#[from] SearchError),
    /// The credential may not read this tenant's payloads.
    #[error("this credential may not search the payloads of {0}; use that of a tenant admin or an auditor")]
    Forbidden(String),
    /// The search selects too many payloads.
    #[error(
        "the search selects more than {FINDINGS_MAX} payloads; use a more specific text, or erase the newest first with --since"
    )]
    TooMany,
    /// The receipt at this path cannot be read or written.
    #[error("cannot use the receipt {}: {}", .0.display(), .1)]
    Receipt(PathBuf, std::io::Error),
    /// The node lags behind earlier erasures.
    #[error("some payloads are already erased, but the node has not listed their erasures yet")]
    NotListed,
    /// The receipt has no plan.
    #[error("INCOMPLETE: the receipt has no plan")]
    NoPlan,
    /// The receipt is about the ledger with this origin.
    #[error("NOT VALID: the receipt is about another ledger, {0}")]
    OtherLedger(String),
    /// The numbers of payloads without an erasure, and of all planned ones.
    #[error("INCOMPLETE: {0} of {1} planned payloads have no erasure")]
    Pending(usize, usize),
    /// No checkpoint covers the entry at this position.
    #[error(
        "INCOMPLETE: entry {0} is not sealed yet; wait for the next seal, or run `assent seal`; after a restore, repeat the erasure"
    )]
    NotSealed(u64),
    /// The credential may not read the entry at this position.
    #[error("this credential may not read entry {0}")]
    Unreadable(u64),
    /// The position of an entry, and the position and commitment of the payload whose erasure it does not record.
    #[error("NOT VALID: entry {0} is not the erasure of payload {2} of entry {1}; after a restore, repeat the erasure")]
    NotErased(u64, u64, Hash),
}
