//! The result of a search.

use std::collections::BTreeMap;

use assent_calls::{Occurrence, PayloadRef};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The reason why a payload is selected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Reason {
    /// It contains a text.
    Match,
    /// Another payload of its entry does.
    SameEntry,
    /// A payload of its call does.
    SameCall,
    /// A payload or the id of its run does.
    SameRun,
}

/// A readable payload.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Finding {
    /// The payload.
    pub payload: PayloadRef,
    /// Its entry's time.
    pub time: Time,
    /// The entry's type.
    pub kind: String,
    /// The entry's tool, if any.
    pub tool: String,
    /// The entry's run, if any.
    pub run_id: String,
    /// The best occurrence of a text in it.
    pub occurrence: Option<Occurrence>,
}

/// The selected payloads, and the places where a text may remain after their erasure.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Findings {
    /// By position and commitment.
    pub selected: BTreeMap<(u64, Hash), (Reason, Finding)>,
    /// The start of the searched period.
    pub since: Option<Time>,
    /// The position of the last entry that was searched.
    pub last_seq: u64,
    /// The number of payloads that were searched.
    pub searched: u64,
    /// Payloads that the node does not have.
    pub unopened: u64,
    /// Those of them whose erasure the ledger records.
    pub erased: u64,
    /// Payloads that are not selected and have a text only inside longer words.
    pub partial: u64,
    /// The first of those.
    pub partial_examples: Vec<Finding>,
    /// Memory writes that are not selected, and whose key an SDK has hashed.
    pub hashed_keys: u64,
    /// Payloads that are not selected, in the runs of those that are. Counted only for the scope of calls.
    pub in_same_runs: u64,
    /// The positions of the policies that contain a text.
    pub policies: Vec<u64>,
    /// For each field of entries that contains a text: the number of entries, and the first one's position.
    pub permanent: BTreeMap<String, (u64, u64)>,
}

impl Findings {
    /// The counts, for machines and for the receipt. They contain no text from the search or the payloads.
    pub fn summary(&self) -> Value {
        let policies: Vec<String> = self.policies.iter().map(u64::to_string).collect();
        let field = |(field, (count, seq)): (&String, &(u64, u64))| json!({"field": field, "entries": count, "first_seq": seq.to_string()});
        json!({
            "since": self.since.map(|since| since.to_string()), "last_seq": self.last_seq.to_string(),
            "searched": self.searched, "selected": self.selected.len(),
            "not_opened": {"erased": self.erased, "missing": self.unopened - self.erased},
            "not_selected": {
                "inside_words": self.partial, "hashed_keys": self.hashed_keys, "policies": policies, "in_same_runs": self.in_same_runs,
                "permanent_fields": self.permanent.iter().map(field).collect::<Value>(),
            },
        })
    }
    /// The selected payloads with their excerpts, and the summary.
    pub fn to_json(&self) -> Value {
        let payloads = self.selected.values().map(|(reason, finding)| {
            let Finding { payload, time, kind, tool, run_id, occurrence } = finding;
            json!({
                "seq": payload.seq.to_string(), "time": time.to_string(), "type": kind, "tool": tool, "run_id": run_id,
                "role": payload.role, "commitment": payload.commitment.to_string(), "reason": reason,
                "excerpt": occurrence.as_ref().map(|found| &found.excerpt),
            })
        });
        json!({"payloads": payloads.collect::<Vec<_>>(), "search": self.summary()})
    }
}
