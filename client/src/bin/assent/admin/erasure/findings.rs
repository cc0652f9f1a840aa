//! The result of a search.

use std::collections::BTreeMap;

use assent_calls::{Occurrence, PayloadRef};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::permanent::PermanentFields;
use crate::terminal::output::{counted, plain, table};

/// The reason why a payload is selected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// It contains a text.
    Match,
    SameEntry,
    SameCall,
    SameRun,
}

/// A readable payload.
#[derive(Debug, Clone)]
pub struct Finding {
    pub payload: PayloadRef,
    pub time: Time,
    /// The entry's type.
    pub kind: String,
    pub tool: String,
    pub run_id: String,
    pub occurrence: Option<Occurrence>,
}

/// The selected payloads, and the places where a text may remain after their erasure.
#[derive(Debug, Default)]
pub struct Findings {
    /// By position and commitment.
    pub selected: BTreeMap<(u64, Hash), (Reason, Finding)>,
    pub since: Option<Time>,
    /// The position of the last entry that was searched.
    pub last_seq: u64,
    pub searched: u64,
    /// Payloads that the node does not have.
    pub unopened: u64,
    /// Those of them whose erasure the ledger records.
    pub erased: u64,
    /// Payloads that are not selected and have a text only inside longer words.
    pub partial: u64,
    pub partial_examples: Vec<Finding>,
    /// The positions of the policies that contain a text.
    pub policies: Vec<u64>,
    pub permanent: PermanentFields,
}

impl Findings {
    /// The counts, for machines and for the receipt. They contain no text from the search or the payloads.
    pub fn summary(&self) -> Value {
        let policies: Vec<String> = self.policies.iter().map(u64::to_string).collect();
        json!({
            "since": self.since.map(|since| since.to_string()), "last_seq": self.last_seq.to_string(),
            "searched": self.searched, "selected": self.selected.len(),
            "not_opened": {"erased": self.erased, "missing": self.unopened - self.erased},
            "not_selected": {
                "inside_words": self.partial, "policies": policies, "permanent_fields": self.permanent.to_json(),
            },
        })
    }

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

    pub fn to_text(&self) -> String {
        let row = |(reason, finding): &(Reason, Finding)| {
            let found = match (reason, &finding.occurrence) {
                (Reason::Match, Some(found)) => &found.excerpt,
                (Reason::SameEntry, _) => "(same entry)",
                (Reason::SameRun, _) => "(same run)",
                _ => "(same call)",
            };
            let time = format!("{}Z", finding.time.to_string().split('.').next().unwrap_or_default());
            let what = if finding.tool.is_empty() { &finding.kind } else { &finding.tool };
            vec![finding.payload.seq.to_string(), time, what.clone(), finding.payload.role.clone(), found.to_owned()]
        };
        let rows: Vec<Vec<String>> = self.selected.values().map(row).collect();
        if rows.is_empty() {
            return self.report();
        }
        format!("{}\n{}", table(&["SEQ", "TIME", "TOOL OR TYPE", "PAYLOAD", "FOUND"], &rows), self.report())
    }

    /// The totals, and what an erasure of the selected payloads leaves.
    pub fn report(&self) -> String {
        let matches = self.selected.values().filter(|(reason, _)| *reason == Reason::Match).count();
        let (selected, since) = (self.selected.len(), self.since.map(|since| format!(" since {since}")));
        let mut lines = vec![format!(
            "{} selected: {matches} with the text, {} related. Searched {}{}; {} could not be opened{}.",
            counted(selected as u64, "payload"),
            selected - matches,
            self.searched,
            since.unwrap_or_default(),
            self.unopened,
            match (self.erased, self.unopened - self.erased) {
                (0, 0) => String::new(),
                (_, 0) => " (already erased)".to_owned(),
                (erased, missing) =>
                    format!(" ({erased} already erased, {missing} expired, off-boarded or MISSING on the node)"),
            }
        )];
        let mut remains: Vec<String> = self.permanent.lines().collect();
        remains.extend(
            self.policies.iter().map(|seq| format!("the policy in entry {seq} has the text; nodes keep policies")),
        );
        if self.partial > 0 {
            let payloads = counted(self.partial, "payload");
            remains
                .push(format!("{payloads} with the text only inside a longer word or number; --partial selects them"));
            remains.extend(self.partial_examples.iter().filter_map(|finding| {
                Some(format!("  entry {}: {}", finding.payload.seq, plain(&finding.occurrence.as_ref()?.excerpt)))
            }));
        }
        lines.extend((!remains.is_empty()).then(|| "An erasure leaves:".to_owned()));
        lines.extend(remains.iter().map(|line| format!("  {line}")));
        lines.join("\n")
    }
}
