//! Typed bodies of the entries that affect calls. Unknown fields are ignored and absent texts are empty, so that every kernel version can be read.
//!
//! The frozen rules read these types too: add fields, but never change or remove one.

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_ledger::subject::reviewer_of;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};

use crate::decision::Decision;
use crate::frozen::MalformedEntry;
use crate::kind;

/// The body of an entry.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Body {
    /// A call was decided.
    Decision(Box<Decision>, Continuation),
    /// A call waits for approval. Its decision follows.
    ApprovalRequested(ApprovalRequest),
    /// An approver voted.
    Vote(Ballot),
    /// The vote in the entry before was signed.
    VoteSigned(ApprovalRef),
    /// The agent answered an approver's question.
    Answered(ApprovalRef),
    /// The approvers did not vote in time.
    ApprovalExpired(ApprovalRef),
    /// An approval became void.
    ApprovalVoid(ApprovalRef),
    /// An executor asked to redeem a decision.
    Redemption(Execution),
    /// An executor or an administrator reported an outcome.
    Outcome(Execution),
    /// Decisions were not redeemed or resumed in time.
    TokensExpired(Vec<Execution>),
    /// A kill switch, a principal, a run, a lease, a payload, a tenant or the ledger changed in a way that can void calls.
    Control(Control),
    /// Any other type.
    Other,
}

/// The effects of a decision that continue a call or let it become void.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Continuation {
    /// The call's id, from kernel version 13 on, unless this is its first decision.
    pub call: Option<String>,
    /// The lease that permits the call.
    pub lease: Option<String>,
    /// The run's mode; empty for `normal`.
    pub mode: String,
    /// The position of the decision of the suspended call that this one resumes.
    #[serde(deserialize_with = "decimal")]
    pub resumes: Option<u64>,
}

/// The body of an approval request.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ApprovalRequest {
    /// The approval's id.
    pub approval: String,
    /// The conversation that it is restricted to: `run`, `end-user` or empty.
    pub binding: String,
    /// The call's id; before kernel version 13 it can be empty.
    pub decision: String,
    /// The deadline for votes.
    #[serde(deserialize_with = "time")]
    pub expires: Option<Time>,
    /// The number of people that must agree.
    pub required: u32,
    /// The roles that they must have, and `reviewer(SUBJECT)` for each automated reviewer that must agree too.
    pub roles: Vec<String>,
    /// The subject that made the call.
    pub subject: String,
    /// The tool.
    pub tool: String,
}

/// The body of a vote.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Ballot {
    /// `approve`, `modify`, `deny` or `request_more_info`.
    pub action: String,
    /// The approval's id.
    pub approval: String,
    /// The voter's subject.
    pub approver: String,
    /// The reason codes.
    pub codes: Vec<u16>,
    /// Whether it counted.
    pub counted: bool,
    /// The call's id.
    pub decision: String,
    /// In the vote that grants the approval, from kernel version 13 on: the deadline for starting the call.
    #[serde(deserialize_with = "time")]
    pub expires: Option<Time>,
    /// The number of people that must agree.
    pub required: u32,
    /// The roles in which it was cast.
    pub roles: Vec<String>,
    /// The approval's status after it.
    pub status: String,
    /// The number of people that agree.
    pub votes: u32,
}

impl Ballot {
    /// Whether an automated reviewer cast it.
    pub fn is_automated(&self) -> bool {
        self.roles.iter().any(|role| reviewer_of(role).is_some())
    }
}

/// The body of another entry about an approval.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ApprovalRef {
    /// The approval's id.
    pub approval: String,
    /// The call's id; empty in a signature.
    pub decision: String,
    /// Why the approval is void.
    pub reason: String,
}

/// The body of a redemption or an outcome, or an expired token.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Execution {
    /// The call's id, if it is not `decision_id`.
    pub call: Option<String>,
    /// The numbers of its reason codes.
    pub codes: Vec<u16>,
    /// The decision's position.
    #[serde(deserialize_with = "decimal")]
    pub decision: Option<u64>,
    /// The decision's event id.
    pub decision_id: String,
    /// The reported duration.
    #[serde(deserialize_with = "decimal")]
    pub duration_ms: Option<u64>,
    /// The reported outcome.
    pub status: String,
    /// `allow` if the ledger accepted the redemption or the outcome.
    pub verdict: String,
}

/// The fields of the entries that can void calls.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Control {
    /// Whether the kill switch is engaged.
    pub engaged: bool,
    /// The kill switch's scope: `tenant`, `agent` or `tool`.
    pub target: String,
    /// Its agent or tool.
    pub name: String,
    /// The disabled principal, or the run's.
    pub subject: String,
    /// The run's new mode.
    pub to: String,
    /// Whether that mode is only observed.
    pub shadow: bool,
    /// The cause of that mode, such as `person` or `behaviour`.
    pub trigger: String,
    /// The behaviour rule that caused it.
    pub rule: String,
    /// The revoked lease.
    pub lease: String,
    /// The position of the erased payload's entry.
    #[serde(deserialize_with = "decimal")]
    pub entry: Option<u64>,
    /// The erased payload's hexadecimal commitment.
    pub commitment: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Nested {
    effects: Continuation,
    pub(crate) tokens: Vec<Execution>,
}

impl Body {
    /// Parses an entry's body.
    pub fn of(entry: &EntryView<'_>) -> Result<Body, MalformedEntry> {
        Ok(match entry.kind {
            kind::DECISION => Body::Decision(parse(entry)?, parse::<Nested>(entry)?.effects),
            kind::APPROVAL_REQUESTED => Body::ApprovalRequested(parse(entry)?),
            kind::VOTE => Body::Vote(parse(entry)?),
            kind::APPROVAL_SIGNED => Body::VoteSigned(parse(entry)?),
            kind::APPROVAL_ANSWERED => Body::Answered(parse(entry)?),
            kind::APPROVAL_EXPIRED => Body::ApprovalExpired(parse(entry)?),
            kind::APPROVAL_VOID => Body::ApprovalVoid(parse(entry)?),
            kind::REDEMPTION => Body::Redemption(parse(entry)?),
            kind::OUTCOME => Body::Outcome(parse(entry)?),
            kind::TOKEN_EXPIRED => Body::TokensExpired(parse::<Nested>(entry)?.tokens),
            kind::KILL_SWITCH_SET
            | kind::PRINCIPAL_DISABLED
            | kind::RUN_MODE
            | kind::RUN_CLOSED
            | kind::CAPABILITY_REVOKED
            | kind::PAYLOAD_ERASED
            | kind::TENANT_OFFBOARDED
            | kind::LEDGER_RESTORED => Body::Control(parse(entry)?),
            _ => Body::Other,
        })
    }

    /// The id of the one call that an entry with this body names. Before kernel version 13, repetitions and executions of a call that waited name
    /// only their own decision; a [`CallTracker`](crate::CallTracker) joins those too.
    pub fn call_id<'a>(&'a self, entry: &'a EntryView<'_>) -> Option<&'a str> {
        let id = match self {
            Body::Decision(decision, more) => {
                more.call.as_deref().or(decision.effects.replaces.as_deref()).unwrap_or(&entry.event_id)
            }
            Body::ApprovalRequested(ApprovalRequest { decision, .. }) | Body::Vote(Ballot { decision, .. }) => decision,
            Body::Answered(named) | Body::ApprovalExpired(named) | Body::ApprovalVoid(named) => &named.decision,
            Body::Redemption(named) | Body::Outcome(named) => named.call.as_ref().unwrap_or(&named.decision_id),
            _ => "",
        };
        Some(id).filter(|id| !id.is_empty())
    }
}

pub(crate) fn parse<T: DeserializeOwned>(entry: &EntryView<'_>) -> Result<T, MalformedEntry> {
    serde_json::from_str(entry.body).map_err(|error| MalformedEntry { seq: entry.seq.0, problem: error.to_string() })
}

fn decimal<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    Ok(String::deserialize(deserializer)?.parse().ok())
}

fn time<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Time>, D::Error> {
    Ok(decimal(deserializer)?.map(Time))
}
