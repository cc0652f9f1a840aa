//! What ends when: the rows of each minute, and how far they were walked. A minute is gone when all of its rows were walked.

use assent_ledger::ids::Seq;

use crate::codec::{CodecError, Form, Reader, Writer, record};
use crate::limits::TEXT_BYTES_MAX;
use crate::state::StateKey;

record! {
    /// A row of a minute.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ExpiryRecord {
        /// Which record ends. It says itself when: it may have been renewed since.
        pub item: StateKey as KeyBytes,
    }

    /// The rows of one minute.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ExpiryBucketRecord {
        /// How many there are; they are numbered from 0.
        pub rows: u32,
    }

    /// Where the walks over minutes and over outstanding decisions stand.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct ExpiryCursorRecord {
        /// No row lies in an earlier minute.
        pub minute: u64,
        /// The first row of that minute that was not walked.
        pub row: u32,
        /// The last minute that has rows.
        pub newest: u64,
        /// How many rows there are that were not walked.
        pub pending: u64,
        /// No decision before this position waits to be redeemed.
        pub tokens: Seq,
    }
}

/// The bytes of a key after their length.
pub(super) struct KeyBytes;

impl Form<StateKey> for KeyBytes {
    fn write(value: &StateKey, w: &mut Writer) {
        w.bytes(&value.encode());
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<StateKey, CodecError> {
        StateKey::decode(r.bytes(what, 3 * TEXT_BYTES_MAX)?)
    }
}
