//! The entries of one approval request: the decision that asked for it, and the votes.

use assent_calls::Decision;
use assent_kernel::reason::ReasonCode;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_sdk::{Client, ClientError, v1};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::app::deadline;
use crate::limits::APPROVAL_ENTRIES_MAX;

/// The decision that a request belongs to.
pub struct Escalation {
    pub seq: u64,
    pub time: String,
    pub decision: Decision,
    /// The commitment of the arguments that the agent sent.
    pub input: Option<Hash>,
    /// The commitment of the arguments as the approver of an earlier request changed them.
    pub modified: Option<Hash>,
}

/// One vote, counted or not.
#[derive(Serialize)]
pub struct Vote {
    pub seq: u64,
    time: String,
    by: String,
    action: String,
    pub counted: bool,
    /// The request's status after the vote.
    pub status: String,
    codes: Vec<&'static str>,
    justification: Option<Value>,
    pub modified: Option<Value>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Body {
    approval: String,
    approver: String,
    action: String,
    counted: bool,
    status: String,
    codes: Vec<u16>,
}

/// The names of reason codes.
pub fn code_names(codes: &[u16]) -> Vec<&'static str> {
    codes.iter().filter_map(|code| ReasonCode::from_number(*code)).map(ReasonCode::name).collect()
}

/// Where a page can read a payload.
pub fn reference(seq: u64, commitment: Hash) -> Value {
    json!({"seq": seq, "commitment": commitment.to_string()})
}

/// A request for the entries of one type in an approval's run.
pub fn of_kind(tenant: &str, info: &v1::ApprovalInfo, kind: &str, from_seq: u64, limit: u64) -> v1::EntriesRequest {
    let (tenant, run_id, r#type) = (tenant.to_owned(), info.run_id.clone(), kind.to_owned());
    v1::EntriesRequest { from_seq, limit, tenant, run_id, r#type, ..Default::default() }
}

/// An entry with its body.
pub fn parse<T: DeserializeOwned>(record: &v1::EntryRecord) -> Option<(EntryView<'_>, T)> {
    let entry = EntryView::parse(&record.leaf).ok()?;
    let body = serde_json::from_str(entry.body).ok()?;
    Some((entry, body))
}

fn commitment(entry: &EntryView<'_>, role: &str) -> Option<Hash> {
    entry.payloads().find(|payload| payload.role == role).map(|payload| payload.commitment)
}

/// Reads them from the request's run. Both are absent if the request is not among the run's newest ones.
pub async fn read(
    client: &Client,
    tenant: &str,
    info: &v1::ApprovalInfo,
) -> Result<(Option<Escalation>, Vec<Vote>), ClientError> {
    let Some(from_seq) = requested_at(client, tenant, info).await? else { return Ok((None, Vec::new())) };
    let list = |kind: &str, limit| client.entries(of_kind(tenant, info, kind, from_seq, limit), deadline());
    // The decision directly follows its request.
    let record = list("dare.policy.decision", 1).await?.next().await?;
    let escalation = record.as_ref().and_then(parse).map(|(entry, decision)| Escalation {
        seq: entry.seq.0,
        time: entry.time.to_string(),
        decision,
        input: commitment(&entry, "input"),
        modified: commitment(&entry, "modified"),
    });
    let (mut entries, mut votes) = (list("dare.hitl.decision", APPROVAL_ENTRIES_MAX).await?, Vec::new());
    while let Some(record) = entries.next().await? {
        votes.extend(parse::<Body>(&record).filter(|(_, body)| body.approval == info.approval_id).map(vote));
    }
    Ok((escalation, votes))
}

async fn requested_at(client: &Client, tenant: &str, info: &v1::ApprovalInfo) -> Result<Option<u64>, ClientError> {
    let request = v1::NewestEntriesRequest {
        tenant: tenant.to_owned(),
        run_id: info.run_id.clone(),
        r#type: "assent.approval.requested".to_owned(),
        limit: APPROVAL_ENTRIES_MAX,
        ..Default::default()
    };
    let mut entries = client.newest_entries(request, deadline()).await?;
    while let Some(record) = entries.next().await? {
        if parse::<Body>(&record).is_some_and(|(_, body)| body.approval == info.approval_id) {
            return Ok(Some(record.seq));
        }
    }
    Ok(None)
}

fn vote((entry, body): (EntryView<'_>, Body)) -> Vote {
    let seq = entry.seq.0;
    let payload = |role| commitment(&entry, role).map(|hash| reference(seq, hash));
    Vote {
        seq,
        time: entry.time.to_string(),
        by: body.approver,
        action: body.action,
        counted: body.counted,
        status: body.status,
        codes: code_names(&body.codes),
        justification: payload("justification"),
        modified: payload("modified"),
    }
}
