//! Records for recovery: the operators that remain, and the last restore.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use crate::codec::{List, Plain, record};
use crate::limits::OPERATORS_LISTED_MAX;
use crate::state::{Record, StateKey, StateRead};

record! {
    /// The newest operators that were registered under kernel version 12 or later. State is read by key only, so earlier ones are not listed.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct OperatorsRecord {
        /// The hashes of their tokens, oldest first; some may be revoked.
        pub tokens: Vec<Hash> as List<Plain, OPERATORS_LISTED_MAX>,
    }

    /// The last restore. The entries that it lost may have used up anything that was granted before it.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RestoredRecord {
        /// Position of its entry, which is the size of the restored ledger.
        pub seq: Seq,
        /// Time of its entry.
        pub time: Time,
        /// Root of the restored ledger.
        pub root: Hash,
    }
}

impl OperatorsRecord {
    pub(crate) fn of(state: &impl StateRead) -> OperatorsRecord {
        match state.get(&StateKey::Operators).as_deref() {
            Some(Record::Operators(known)) => known.clone(),
            _ => OperatorsRecord::default(),
        }
    }
}

impl RestoredRecord {
    /// The ledger's last restore, if it has recorded one.
    pub fn of(state: &impl StateRead) -> Option<RestoredRecord> {
        match state.get(&StateKey::Restored).as_deref() {
            Some(Record::Restored(known)) => Some(known.clone()),
            _ => None,
        }
    }

    /// Whether a restore has voided the decision, vote or lease of this entry.
    pub fn voids(state: &impl StateRead, entry: Seq) -> bool {
        RestoredRecord::of(state).is_some_and(|restored| entry < restored.seq)
    }
}
