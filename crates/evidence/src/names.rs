//! Finds the entries that give voters their display names. The maker of a directory and its renderer apply the same rule.

use std::collections::{BTreeMap, BTreeSet};

use crate::persons::{Persons, subjects_in};
use crate::record::{Record, kind};

/// The name that was current at each vote: as in the kernel, the last one of any of the voter's linked subjects.
#[derive(Debug, Default)]
pub struct VoterNames<'a> {
    by_vote: BTreeMap<u64, &'a Record>,
    /// The entries that these names rest on, by position.
    entries: BTreeMap<u64, &'a Record>,
}

impl<'a> VoterNames<'a> {
    /// Whether an entry links or unlinks subjects.
    pub fn is_link(record: &Record) -> bool {
        !subjects_in(record).is_empty()
    }

    /// Finds the names among `records`. Other types of entries are ignored in both arguments.
    pub fn new(records: &'a [Record], votes: impl IntoIterator<Item = &'a Record>) -> Self {
        let votes = votes.into_iter().filter(|record| record.kind == kind::VOTE);
        let mut ordered: BTreeMap<u64, &Record> = votes.map(|record| (record.seq, record)).collect();
        let last = ordered.keys().next_back().copied().unwrap_or_default();
        let changes = records.iter().filter(|record| record.kind == kind::PERSON_NAMED || Self::is_link(record));
        ordered.extend(changes.filter(|record| record.seq < last).map(|record| (record.seq, record)));

        let (mut found, mut names) = (VoterNames::default(), BTreeMap::<&str, &Record>::new());
        let (mut persons, mut ever_linked, mut borrowers) = (Persons::default(), Persons::default(), BTreeSet::new());
        for &record in ordered.values() {
            persons.add(record);
            ever_linked.link(&subjects_in(record));
            if record.kind == kind::PERSON_NAMED {
                names.insert(record.text("subject"), record);
            } else if record.kind == kind::VOTE {
                let voter = record.text("approver");
                let known = persons.of(voter).into_iter().filter_map(|subject| names.get(subject).copied());
                let Some(named) = known.max_by_key(|named| named.seq) else { continue };
                borrowers.extend((named.text("subject") != voter).then_some(voter));
                found.by_vote.insert(record.seq, named);
                found.entries.insert(named.seq, named);
            }
        }
        // Only the whole history of a voter's links shows which of them held at each vote.
        let related: BTreeSet<&str> = borrowers.into_iter().flat_map(|voter| ever_linked.of(voter)).collect();
        ordered.retain(|_, record| subjects_in(record).iter().any(|subject| related.contains(subject)));
        found.entries.extend(ordered);
        found
    }

    /// The entries that a directory needs to show these names, in ledger order.
    pub fn entries(&self) -> impl Iterator<Item = &'a Record> {
        self.entries.values().copied()
    }

    pub(crate) fn needs(&self, record: &Record) -> bool {
        self.entries.contains_key(&record.seq)
    }

    /// The entry with the name of a vote's voter.
    pub(crate) fn of(&self, vote: &Record) -> Option<&'a Record> {
        self.by_vote.get(&vote.seq).copied()
    }
}
