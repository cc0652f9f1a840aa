//! Memory. What a record is about is in its key, as of `MemoryKey`; values are payloads and not here.
//!
//! The records of a salted key are stored under a random alias. The only trace of the key itself is its digest, which leads to the alias
//! until the key is erased or has no records left.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, Time};

use crate::codec::{Text, choice, record};
use crate::limits::{NAME_BYTES_MAX, SUBJECT_BYTES_MAX};
use crate::taint::{Labels, TaintLabel};
use crate::terms::memory::Sensitivity;

/// What a record of memory is about. No name holds a space, so that each text has one reading.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemoryKey<'a> {
    /// An entry: environment, namespace, name.
    Entry(&'a str, &'a str, &'a str),
    /// A query that was allowed and whose results were not released yet: the decision's event id.
    Query(&'a str),
    /// That an entry or an external item is quarantined: environment, namespace, name.
    Quarantine(&'a str, &'a str, &'a str),
    /// A tainted value that is kept aside until somebody lets it take the name's place: environment, namespace, name.
    Aside(&'a str, &'a str, &'a str),
    /// A salted key, by its alias.
    Salted(&'a str),
    /// The alias of a salted key, by [`SaltedKey::digest_of`].
    AliasByDigest(&'a Hash),
    /// The alias of a salted key, by [`SaltedKey::payload`].
    AliasByPayload(&'a Hash),
}

impl<'a> MemoryKey<'a> {
    /// The records that a name can have: its value, the value that is kept aside, and its quarantine.
    pub(crate) const fn all(environment: &'a str, namespace: &'a str, name: &'a str) -> [MemoryKey<'a>; 3] {
        [
            MemoryKey::Entry(environment, namespace, name),
            MemoryKey::Aside(environment, namespace, name),
            MemoryKey::Quarantine(environment, namespace, name),
        ]
    }

    /// The text in the state's key.
    pub fn text(&self) -> String {
        match self {
            MemoryKey::Entry(environment, namespace, key) => format!("entry {environment} {namespace} {key}"),
            MemoryKey::Query(id) => format!("query {id}"),
            MemoryKey::Quarantine(environment, namespace, key) => format!("quarantine {environment} {namespace} {key}"),
            MemoryKey::Aside(environment, namespace, key) => format!("aside {environment} {namespace} {key}"),
            MemoryKey::Salted(alias) => format!("salted {alias}"),
            MemoryKey::AliasByDigest(digest) => format!("digest {digest}"),
            MemoryKey::AliasByPayload(commitment) => format!("payload {commitment}"),
        }
    }
}

choice! {
    /// A record of memory, of the kind of its key.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum MemoryRecord {
        /// A value that is kept.
        1 => Entry(MemoryEntry),
        /// A query that waits for its release.
        2 => Query(MemoryQuery),
        /// Since when something is kept from being read.
        3 => Quarantine(Time),
        /// A salted key.
        4 => Salted(SaltedKey),
        /// The alias of a salted key.
        5 => Alias(String as Text<NAME_BYTES_MAX>),
    }
}

record! {
    /// A value that is kept.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct MemoryEntry {
        /// Who wrote it.
        pub subject: String as Text<SUBJECT_BYTES_MAX>,
        /// In which run.
        pub run_id: String as Text<NAME_BYTES_MAX>,
        /// The write's entry, which holds the value as a payload.
        pub seq: Seq,
        /// The write's event id.
        pub event_id: String as Text<NAME_BYTES_MAX>,
        /// The payload's commitment.
        pub value: Hash,
        /// Media type of the value.
        pub content_type: String as Text<NAME_BYTES_MAX>,
        /// Whether the payload is a reference to a value elsewhere.
        pub external: bool,
        /// From when on it is gone.
        pub expires: Time,
        /// How sensitive it is.
        pub classification: Sensitivity,
        /// How often the name was written, from 1.
        pub version: u32,
        /// What had touched the writing run.
        pub taint: Vec<TaintLabel> as Labels,
    }

    /// A salted key that has records.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct SaltedKey {
        /// The environment.
        pub environment: String as Text<NAME_BYTES_MAX>,
        /// The namespace.
        pub namespace: String as Text<NAME_BYTES_MAX>,
        /// The key's digest; `None` in a replay that lacks the payload.
        pub digest: Option<Hash>,
        /// Commitment of the payload `key` of the latest write, quarantine or restore. Erasing it removes the key and its records.
        pub payload: Hash,
    }

    /// A query that waits for its release.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct MemoryQuery {
        /// Who asked.
        pub subject: String as Text<SUBJECT_BYTES_MAX>,
        /// The environment.
        pub environment: String as Text<NAME_BYTES_MAX>,
        /// The namespace.
        pub namespace: String as Text<NAME_BYTES_MAX>,
        /// The highest classification that may be released.
        pub clearance: Sensitivity,
        /// From when on nothing is released any more.
        pub expires: Time,
    }
}

impl SaltedKey {
    /// The first character of every alias. No key can contain it.
    pub const ALIAS_PREFIX: char = '~';

    /// The digest by which a key's alias is found.
    pub fn digest_of(environment: &str, namespace: &str, key: &str) -> Hash {
        sha256(&[b"assent memory key/1\n", MemoryKey::Entry(environment, namespace, key).text().as_bytes()])
    }
}

impl MemoryRecord {
    /// From when on the record is worth nothing; a quarantine stays.
    pub const fn expires(&self) -> Option<Time> {
        match self {
            MemoryRecord::Entry(entry) => Some(entry.expires),
            MemoryRecord::Query(query) => Some(query.expires),
            MemoryRecord::Quarantine(_) | MemoryRecord::Salted(_) | MemoryRecord::Alias(_) => None,
        }
    }

    /// Whether the record is still worth something, swept or not.
    pub fn lives_at(&self, now: Time) -> bool {
        self.expires().is_none_or(|expires| expires > now)
    }
}
