//! What the state trie holds in place of the records that stay on disk, from kernel version 12 on.

use std::collections::BTreeMap;

use assent_ledger::set_hash::SetHash;

use crate::codec::{Map, Plain, record};

record! {
    /// The records of one owner.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct PartitionRecord {
        /// Their set hash.
        pub sum: SetHash,
    }

    /// How many records all partitions hold.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct CensusRecord {
        /// By the number of the kind; kinds without records are left out.
        pub counts: BTreeMap<u8, u64> as Map<Plain, Plain, 256>,
    }
}
