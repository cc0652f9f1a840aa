//! References to entries and to their payloads.

use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use serde::{Deserialize, Serialize};

/// The position and time of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The position in the ledger.
    pub seq: u64,
    /// The entry's time.
    pub time: Time,
}

impl Position {
    pub(crate) fn of(entry: &EntryView<'_>) -> Position {
        Position { seq: entry.seq.0, time: entry.time }
    }
}

/// A payload's commitment, and the entry that contains it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayloadRef {
    /// The entry's position.
    pub seq: u64,
    /// The payload's role, such as `input`.
    pub role: String,
    /// `SHA-256(salt ‖ content)`.
    #[serde(with = "crate::as_text")]
    pub commitment: Hash,
    /// The content's length in bytes.
    pub length: u64,
}

impl PayloadRef {
    /// The payloads of an entry.
    pub fn of(entry: &EntryView<'_>) -> Vec<PayloadRef> {
        let seq = entry.seq.0;
        let all = entry.payloads();
        all.map(|p| PayloadRef { seq, role: p.role.into_owned(), commitment: p.commitment, length: p.length }).collect()
    }
}
