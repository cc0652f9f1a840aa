//! A parsed ledger entry, with accessors for the fields of its body.

use assent_ledger::entry::{EntryError, EntryView, PayloadCommitment, PayloadView};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::json::Value;
use assent_ledger::subject::reviewer_of;

/// Entry types, with the names under which this crate was released.
pub mod kind {
    pub use assent_calls::kind::*;

    /// A payload was erased.
    pub const ERASED: &str = PAYLOAD_ERASED;
    /// A policy bundle was activated.
    pub const ACTIVATED: &str = BUNDLE_ACTIVATED;
    /// A policy bundle's source was recorded.
    pub const OFFERED: &str = BUNDLE_OFFERED;
    /// The vote before it was signed.
    pub const SIGNATURE: &str = APPROVAL_SIGNED;
    /// A tenant's signers changed.
    pub const SIGNERS: &str = SIGNERS_CHANGED;
    /// A credential read payloads.
    pub const READ: &str = PAYLOAD_READ;
    /// A tenant's retention period was set.
    pub const RETENTION: &str = RETENTION_SET;
    /// A span was uploaded to the archive.
    pub const ANCHORED: &str = SPAN_ANCHORED;
    /// The ledger was restored from a backup.
    pub const RESTORED: &str = LEDGER_RESTORED;
    /// The types in `keys.jsonl`.
    pub const KEYS: [&str; 3] = [LEDGER_CREATED, KEY_ENDORSED, KEY_RETIRED];
    /// A call was evaluated.
    pub const DECISION: &str = assent_calls::kind::DECISION;
    /// An approver voted.
    pub const VOTE: &str = assent_calls::kind::VOTE;
    /// An executor asked to redeem a decision.
    pub const REDEMPTION: &str = assent_calls::kind::REDEMPTION;
    /// An executor reported an outcome.
    pub const OUTCOME: &str = assent_calls::kind::OUTCOME;
}

/// A ledger entry and its exact bytes.
#[derive(Debug, Clone)]
pub struct Record {
    /// Position in the ledger.
    pub seq: u64,
    /// Position among the tenant's entries.
    pub tseq: u64,
    /// Ledger time.
    pub time: Time,
    /// The ledger's name.
    pub origin: String,
    /// The tenant's name.
    pub tenant: String,
    /// The event type.
    pub kind: String,
    /// The event's id.
    pub event_id: String,
    /// The run, if any.
    pub run: Option<String>,
    /// The acting subject or credential, if any.
    pub actor: Option<String>,
    /// The event's fields.
    pub body: Value,
    /// The payload commitments.
    pub payloads: Vec<PayloadCommitment>,
    /// The leaf's bytes.
    pub leaf: Vec<u8>,
}

impl Record {
    /// Parses a leaf.
    pub fn parse(leaf: &[u8]) -> Result<Record, EntryError> {
        Record::of(&EntryView::parse(leaf)?, leaf)
    }

    /// Like [`Record::parse`], for a leaf whose view exists.
    pub(crate) fn of(view: &EntryView<'_>, leaf: &[u8]) -> Result<Record, EntryError> {
        Ok(Record {
            seq: view.seq.0,
            tseq: view.tseq.0,
            time: view.time,
            origin: view.origin.to_owned(),
            tenant: view.tenant.to_owned(),
            kind: view.kind.to_owned(),
            event_id: view.event_id.to_string(),
            run: view.run_id.as_deref().map(str::to_owned),
            actor: view.actor.as_deref().map(str::to_owned),
            body: view.body_value()?,
            payloads: view.payloads().map(PayloadView::into_commitment).collect(),
            leaf: leaf.to_vec(),
        })
    }

    /// A string field of the body; empty if absent.
    pub fn text(&self, field: &str) -> &str {
        self.body.get(field).and_then(Value::as_str).unwrap_or_default()
    }

    /// A hash field of the body.
    pub fn hash(&self, field: &str) -> Option<Hash> {
        self.body.get(field)?.as_hash()
    }

    /// Whether the entry commits to a payload with this role.
    pub fn has_payload(&self, role: &str) -> bool {
        self.payloads.iter().any(|payload| payload.role == role)
    }

    /// A field of a decision's `effects`.
    pub(crate) fn effect(&self, field: &str) -> Option<&Value> {
        self.body.get("effects")?.get(field)
    }

    /// A string field of a decision's `effects`; empty if absent.
    pub(crate) fn effect_text(&self, field: &str) -> &str {
        self.effect(field).and_then(Value::as_str).unwrap_or_default()
    }

    /// Whether a boolean field of the body is true.
    pub(crate) fn flag(&self, field: &str) -> bool {
        self.body.get(field).and_then(Value::as_bool) == Some(true)
    }

    /// An integer field of the body; 0 if absent.
    pub(crate) fn number(&self, field: &str) -> u64 {
        self.body.get(field).and_then(Value::as_int).unwrap_or_default()
    }

    /// The automated reviewers that an approval request needs, or the one that cast a vote.
    pub(crate) fn reviewers(&self) -> impl Iterator<Item = &str> {
        items(self.body.get("roles")).iter().filter_map(|role| reviewer_of(role.as_str()?))
    }

    /// Whether it is an automated reviewer's vote.
    pub(crate) fn is_automated(&self) -> bool {
        self.kind == kind::VOTE && self.reviewers().next().is_some()
    }

    /// The position of the decision that a redemption or an outcome is about, unless the ledger rejected it.
    pub(crate) fn accepted_decision(&self) -> Option<u64> {
        self.body.get("decision")?.as_decimal().filter(|_| self.text("verdict") == "allow")
    }

    /// The ids of the decisions in an `assent.token.expired` entry.
    pub(crate) fn expired_decisions(&self) -> impl Iterator<Item = &str> {
        items(self.body.get("tokens")).iter().filter_map(|token| token.get("decision_id")?.as_str())
    }
}

/// The items of an optional list.
pub(crate) fn items(list: Option<&Value>) -> &[Value] {
    list.and_then(Value::as_list).unwrap_or_default()
}
