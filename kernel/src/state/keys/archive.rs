//! How long the archive keeps tenants' entries, and whether its storage was seen to.

use assent_ledger::ids::{Seq, Time};

use crate::codec::{Text, record};
use crate::limits::TEXT_BYTES_MAX;
use crate::terms::ByName;
use crate::terms::archive::WriteOnce;

record! {
    /// A tenant's retention class for a stretch of spans. Old ones stay, since a span's manifest depends on them.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RetentionRecord {
        /// The class.
        pub days: u32,
        /// Where the first of these spans begins. The record before has this number in its key.
        pub since: Seq,
    }

    /// The last trial of the storage.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct StorageCheckRecord {
        /// The storage.
        pub storage: String as Text<TEXT_BYTES_MAX>,
        /// The result.
        pub write_once: WriteOnce as ByName,
        /// Why, in a word.
        pub reason: String as Text<TEXT_BYTES_MAX>,
        /// When it was recorded.
        pub checked: Time,
    }
}

impl RetentionRecord {
    /// The number in the key of the class that holds now.
    pub const OPEN: u64 = u64::MAX;
}
