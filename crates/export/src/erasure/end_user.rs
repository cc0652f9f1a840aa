//! Attributes entries to one end user, and keeps their readable parts.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use serde_json::Value;

use super::findings::Findings;

/// The fields that say what happened. The others are hashes, links and counters.
const FIELDS: [&str; 16] = [
    "tool",
    "subject",
    "effective",
    "approver",
    "action",
    "counted",
    "status",
    "kind",
    "op",
    "namespace",
    "key",
    "type",
    "actor",
    "target",
    "outcome",
    "time",
];
/// The characters that separate the parts of a memory key. Dots, dashes and spaces occur inside names.
const SEPARATORS: [char; 2] = ['/', ':'];

/// The optional parts of an end user's data. They can be about other people.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct EndUserOptions {
    /// The other entries of the runs that name no other end user.
    pub with_runs: bool,
    /// Memory whose key has the name as a part, and application events whose target is the name.
    pub with_key_matches: bool,
}

/// The link between an entry and the end user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Attribution {
    /// The entry has exactly this end user.
    Named,
    /// The entry has no end user, and its key or target matches. An order or a host can have the same id as a person.
    KeyMatch,
}

/// The content of a payload.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Content {
    /// Its role, such as `input`.
    pub role: String,
    /// Its bytes; `None` if it was erased or has expired.
    pub bytes: Option<Vec<u8>>,
}

/// An entry about an end user.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Item {
    /// Its position.
    pub seq: u64,
    /// Its time.
    pub time: Time,
    /// Its type.
    pub kind: String,
    /// The position of its call's first decision.
    pub call: Option<u64>,
    /// The fields that say what happened.
    pub fields: Vec<(&'static str, String)>,
    /// Its payloads, without those that only the kernel reads.
    pub contents: Vec<Content>,
}

/// Everything about one end user.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct EndUserData {
    /// The entries, by position.
    pub items: BTreeMap<u64, Item>,
    /// Other entries that mention the end user or are in the user's runs. They may be about other people.
    pub unattributed: BTreeSet<u64>,
    /// The user's runs that also name another end user, or one who was erased. Their other entries are not examined.
    pub shared_runs: BTreeSet<String>,
    /// Payloads of the tenant that were erased or have expired, so that they could not be searched.
    pub unopened: u64,
    /// Memory writes under other keys that an SDK has hashed.
    pub hashed_keys: u64,
}

pub struct Collector<'a> {
    end_user: &'a str,
    /// The form in which an SDK sends a memory key that is only the name.
    hashed: String,
    /// For each run that names an end user, whether it names only this one.
    runs: BTreeMap<String, bool>,
    data: EndUserData,
}

impl<'a> Collector<'a> {
    pub fn new(end_user: &'a str) -> Collector<'a> {
        let hashed = format!("sha256:{}", sha256(&[end_user.as_bytes()]));
        Collector { end_user, hashed, runs: BTreeMap::new(), data: EndUserData::default() }
    }

    /// Also records the end user of the entry's run.
    pub fn attribute(&mut self, entry: &EntryView<'_>, contents: &[Option<Vec<u8>>]) -> Option<Attribution> {
        let payload = |role: &str| {
            entry.payloads().zip(contents).find(|(it, _)| it.role == role).map(|(_, bytes)| bytes.as_deref())
        };
        // An erased end user may have been anybody.
        if let Some(is_named) = payload("end_user").map(|name| name == Some(self.end_user.as_bytes())) {
            if let Some(run) = &entry.run_id {
                *self.runs.entry(run.to_string()).or_insert(true) &= is_named;
                self.data.shared_runs.extend(is_named.then(|| run.to_string()));
            }
            return is_named.then_some(Attribution::Named);
        }
        if !matches!(entry.kind, kind::MEMORY_ACCESS | kind::APPLICATION_EVENT) {
            return None;
        }
        let body: Value = serde_json::from_str(entry.body).unwrap_or_default();
        let text = |field: &str| body.get(field).and_then(Value::as_str);
        if entry.kind == kind::APPLICATION_EVENT {
            return (text("target") == Some(self.end_user)).then_some(Attribution::KeyMatch);
        }
        let salted = payload("key").flatten().and_then(|key| str::from_utf8(key).ok());
        let key = salted.or(text("key"))?;
        (has_part(key, self.end_user) || has_part(key, &self.hashed)).then_some(Attribution::KeyMatch)
    }

    pub fn is_own_run(&self, run: &str) -> bool {
        self.runs.get(run) == Some(&true)
    }

    pub fn own_runs(&self) -> Vec<String> {
        self.runs.iter().filter(|(_, is_own)| **is_own).map(|(run, _)| run.clone()).collect()
    }

    pub fn include(&mut self, entry: &EntryView<'_>, contents: &[Option<Vec<u8>>], call: Option<u64>) {
        let body: Value = serde_json::from_str(entry.body).unwrap_or_default();
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let fields = FIELDS.into_iter().filter_map(|name| Some((name, text(body.get(name)?)))).collect();
        let readable = entry.payloads().zip(contents).filter(|(payload, _)| {
            !payload.content_type.starts_with("application/vnd.assent.")
                && !matches!(&*payload.role, "salt" | "vote_salt")
        });
        let contents =
            readable.map(|(payload, bytes)| Content { role: payload.role.into_owned(), bytes: bytes.clone() });
        let (seq, kind) = (entry.seq.0, entry.kind.to_owned());
        self.data.items.entry(seq).or_insert(Item {
            seq,
            time: entry.time,
            kind,
            call,
            fields,
            contents: contents.collect(),
        });
    }

    pub fn leave_out(&mut self, entry: &EntryView<'_>) {
        self.data.unattributed.insert(entry.seq.0);
    }

    pub fn finish(self, findings: &Findings) -> EndUserData {
        let mut data = EndUserData { unopened: findings.unopened, hashed_keys: findings.hashed_keys, ..self.data };
        data.shared_runs.retain(|run| self.runs.get(run) == Some(&false));
        data.unattributed.retain(|seq| !data.items.contains_key(seq));
        data
    }
}

fn has_part(key: &str, name: &str) -> bool {
    key.match_indices(name).any(|(at, _)| {
        let (before, after) = (key.get(..at).unwrap_or_default(), key.get(at + name.len()..).unwrap_or_default());
        (before.is_empty() || before.ends_with(SEPARATORS)) && (after.is_empty() || after.starts_with(SEPARATORS))
    })
}
