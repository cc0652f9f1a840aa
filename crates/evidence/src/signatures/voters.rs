//! Counts people as the kernel does: linked subjects once, and no vote that disabling has voided.

use std::collections::{BTreeMap, BTreeSet};

use crate::persons::Persons;
use crate::record::{Record, kind};

/// What the entries so far say about a tenant's voters. Entries that were not read can only raise a count.
#[derive(Debug, Clone, Default)]
pub(super) struct Voters {
    persons: Persons,
    /// The position before which a subject's votes are void.
    void_before: BTreeMap<String, u64>,
}

crate::stored! { Voters { persons, void_before } }

impl Voters {
    /// Applies an entry of any type.
    pub fn add(&mut self, record: &Record) {
        let void_before = match record.kind.as_str() {
            kind::PRINCIPAL_DISABLED => u64::MAX,
            kind::PRINCIPAL_ENABLED => record.seq,
            _ => return self.persons.add(record),
        };
        self.void_before.insert(record.text("subject").to_owned(), void_before);
    }

    /// The number of people behind votes, each given by its position and subject.
    pub fn count<'a>(&'a self, votes: impl Iterator<Item = (u64, &'a str)>) -> u64 {
        let valid = votes.filter(|(seq, subject)| self.void_before.get(*subject).is_none_or(|before| seq >= before));
        valid.map(|(_, subject)| self.persons.of(subject)).collect::<BTreeSet<_>>().len() as u64
    }
}
