//! How long the archive keeps tenants' entries, and whether its storage was seen to.

use std::collections::BTreeMap;

use assent_ledger::base::BaseMarked;
use assent_ledger::ids::{Seq, Time};

use crate::codec::{Map, Plain, Text, record};
use crate::limits::{RETENTION_DAYS_MAX, TEXT_BYTES_MAX};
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

    /// The retention classes in use, and what the next base will state.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct ClassesRecord {
        /// How many tenants have each class; the default counts as one.
        pub tenants: BTreeMap<u32, u32> as Map<Plain, Plain, { RETENTION_DAYS_MAX as usize }>,
        /// The retention of all sealed spans.
        pub sealed: BaseMarked,
        /// When the last base was marked, or the version began.
        pub last_base: Time,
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

impl ClassesRecord {
    /// Moves one tenant from a class to another; 0 is none.
    pub(crate) fn replace(&mut self, old: u32, new: u32) {
        self.tenants.entry(old).and_modify(|count| *count = count.saturating_sub(1));
        *self.tenants.entry(new).or_default() += 1;
        self.tenants.retain(|days, count| *days > 0 && *count > 0);
    }
}

impl RetentionRecord {
    /// The number in the key of the class that holds now.
    pub const OPEN: u64 = u64::MAX;
}
