//! Follows which subjects are linked as one person.

use std::collections::{BTreeMap, BTreeSet};

use crate::record::{Record, items, kind};

/// The subjects that an entry links, or the one that it unlinks. Other entries have none.
pub(crate) fn subjects_in(record: &Record) -> Vec<&str> {
    let mut subjects = match record.kind.as_str() {
        kind::PERSON_UNLINKED => return vec![record.text("subject")],
        kind::PERSON_LINKED => vec![record.text("other")],
        kind::CREDENTIAL_EXCHANGED => items(record.body.get("linked")).iter().filter_map(|it| it.as_str()).collect(),
        _ => Vec::new(),
    };
    subjects.extend((!subjects.is_empty()).then(|| record.text("subject")));
    subjects
}

/// All subjects of each person who has several, by each of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Persons {
    linked: BTreeMap<String, BTreeSet<String>>,
}

crate::stored! { Persons { linked } }

impl Persons {
    /// Applies an entry of any type.
    pub fn add(&mut self, record: &Record) {
        if record.kind != kind::PERSON_UNLINKED {
            return self.link(&subjects_in(record));
        }
        let subject = record.text("subject");
        for other in self.linked.remove(subject).unwrap_or_default() {
            self.linked.entry(other).and_modify(|subjects| _ = subjects.remove(subject));
        }
    }

    pub fn link(&mut self, subjects: &[&str]) {
        let all: BTreeSet<String> = subjects.iter().flat_map(|subject| self.of(subject)).map(str::to_owned).collect();
        self.linked.extend(all.iter().map(|subject| (subject.clone(), all.clone())));
    }

    /// A subject and those that are linked to it.
    pub fn of<'a>(&'a self, subject: &'a str) -> BTreeSet<&'a str> {
        self.linked.get(subject).into_iter().flatten().map(String::as_str).chain([subject]).collect()
    }
}
