//! Shows the payloads of an entry, or why they are absent.

use std::collections::BTreeMap;

use assent_ledger::entry::PayloadCommitment;
use assent_ledger::evidence::PAYLOADS;
use assent_ledger::hash::Hash;

use super::html::{block, entry_link, escape_lines, value};
use super::{json, lifecycle};
use crate::proven::Proven;
use crate::record::{Record, kind};

/// Longer payloads are truncated on the page.
const SHOWN_BYTES_MAX: usize = 10_000;
/// Roles of binary payloads that only programs read.
const TECHNICAL: [&str; 6] = ["context", "salt", "vote_salt", "accumulate", "envelope", "items"];

/// The included payloads and the proven erasures.
pub struct Payloads<'a> {
    included: &'a BTreeMap<Hash, Vec<u8>>,
    /// Position of the erasure entry by commitment.
    erasures: BTreeMap<Hash, u64>,
    is_v4: bool,
    is_packed: bool,
}

/// Whether the directory contains a payload.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Presence<'a> {
    Included(&'a [u8]),
    /// Erased by the entry at this position.
    Erased(u64),
    Withheld,
}

impl<'a> Payloads<'a> {
    pub fn new(proven: &'a Proven, timeline: &[&Record], is_v4: bool) -> Self {
        let erasures = timeline.iter().filter(|record| record.kind == kind::ERASED);
        let erasures = erasures.filter_map(|r| Some((r.hash("commitment")?, r.seq))).collect();
        Payloads { included: &proven.payloads, erasures, is_v4, is_packed: is_v4 && proven.is_packed() }
    }

    pub fn presence(&self, commitment: &Hash) -> Presence<'a> {
        match (self.included.get(commitment), self.erasures.get(commitment)) {
            (Some(bytes), _) => Presence::Included(bytes),
            (None, Some(seq)) => Presence::Erased(*seq),
            (None, None) => Presence::Withheld,
        }
    }

    /// All payloads of an entry. Technical ones are mentioned only when absent.
    pub fn html(&self, record: &Record) -> String {
        let mut out = String::new();
        for payload in &record.payloads {
            let absent = |text: &str| {
                let PayloadCommitment { length, commitment, .. } = payload;
                format!("<p class=\"absent\">{text} <small>{length} bytes, fingerprint {commitment}</small></p>\n")
            };
            let content = match self.presence(&payload.commitment) {
                Presence::Included(_) if TECHNICAL.contains(&&*payload.role) => continue,
                Presence::Included(bytes) => content(bytes, &payload.commitment, self.is_packed),
                Presence::Erased(seq) => absent(&format!("<strong>Erased later</strong>; see {}.", entry_link(seq))),
                Presence::Withheld => absent("<strong>Withheld.</strong> The preparer did not include this content."),
            };
            let newer = lifecycle::label(&payload.role).filter(|_| self.is_v4);
            let label = newer.map_or_else(|| label(record, &payload.role), str::to_owned);
            out.push_str(&format!("<h4>{label}</h4>\n{content}"));
        }
        out
    }
}

fn label(record: &Record, role: &str) -> String {
    let label = match role {
        "vote_salt" => "The value that links the signature to the arguments",
        "input" => "What the agent asked for",
        "modified" if record.kind == kind::DECISION => "The request as changed by an approver",
        "modified" => "The approver&#39;s proposed change to the request",
        "replacement" => "The request that replaces the agent&#39;s",
        "output" if record.has_payload("output_redacted") => "What came back from the tool, before redaction",
        "output" => "What came back from the tool (no redacted version was recorded)",
        "output_redacted" => "What the agent was shown, after redaction",
        "justification" => "Reason given",
        "refusal" => "The approver&#39;s message to the agent",
        "conditions" if record.kind == kind::DECISION || record.flag("counted") => "Conditions",
        "conditions" => "Conditions (no effect)",
        "key" => "Memory key",
        "policy_detail" => "Explanation by the policy",
        "constraints" => "Limits on the permission",
        "message" => "Message",
        "value" => "Stored value",
        "query" => "Query",
        "step" => "Result of the step",
        "bundle" => "Text of the policy",
        _ if TECHNICAL.contains(&role) => return format!("Technical data: {}", value(role)),
        _ => return format!("Other content: {}", value(role)),
    };
    label.to_owned()
}

fn content(bytes: &[u8], commitment: &Hash, is_packed: bool) -> String {
    let note = |text: &str| {
        let place = if is_packed { "the directory packs, under ".to_owned() } else { format!("the file {PAYLOADS}/") };
        let file = format!("All {} bytes are in {place}{commitment}", bytes.len());
        format!("<p class=\"absent\"><strong>{text}</strong> <small>{file}</small></p>\n")
    };
    let Ok(text) = str::from_utf8(bytes) else { return note("This content is not text and cannot be shown here.") };
    if text.is_empty() {
        return "<p class=\"absent\">The content is empty.</p>\n".to_owned();
    }
    if text.len() > SHOWN_BYTES_MAX {
        let start = (0..=SHOWN_BYTES_MAX).rev().find_map(|end| text.get(..end)).unwrap_or_default();
        return note("Only the beginning of this content is shown.") + &block(&escape_lines(start));
    }
    let Some(indented) = json::indented(text) else { return block(&escape_lines(text)) };
    match json::indented(&json::unescaped(text)).filter(|decoded| *decoded != indented) {
        Some(decoded) => {
            format!("{}<h5>The same, with character codes decoded</h5>\n{}", block(&indented), block(&decoded))
        }
        None => block(&indented),
    }
}
