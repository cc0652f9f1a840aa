//! One request, with everything that an approver needs to answer it.

use assent_bundles::summary::{self, Part};
use assent_calls::{PayloadRef, Vote};
use assent_sdk::v1;
use serde::Serialize;
use serde_json::{Value, json};

use super::history::{History, Redecision, payload};
use super::policy::{self, READERS};
use super::request::{Overview, PENDING, binding, present, status};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::api::lookup;
use crate::api::payloads::{self, Access, Availability, Payload};
use crate::api::runs::Run;
use crate::index::{Outcome, code_name};
use crate::session::{Person, Role};

/// The roles that vote, in the order in which a session's credentials are chosen.
pub const VOTERS: [Role; 2] = [Role::Approver, Role::TenantAdmin];

#[derive(Serialize)]
#[allow(clippy::struct_excessive_bools, reason = "the fields of a JSON response")]
pub struct Detail {
    #[serde(flatten)]
    overview: Overview,
    now: String,
    arguments: Payload,
    /// Whether `arguments` are an approver's version.
    arguments_modified: bool,
    /// The tool's summary of `arguments`, unless another version of them counts.
    summary: Option<Vec<Part>>,
    /// How an approver reads the payloads that the other fields refer to.
    access: Option<Access>,
    /// Where to read the agent's arguments, and the latest change to them.
    original: Option<Value>,
    modified: Option<Value>,
    result: Option<Redecision>,
    void_reason: Option<String>,
    outcome: Option<Outcome>,
    /// As the agent claims.
    end_user: Option<String>,
    question: Option<String>,
    answer: Option<String>,
    binding: String,
    /// What the decision relied on, and the reasons of budgets and Rego.
    facts: Vec<Value>,
    reasons: Vec<String>,
    budgets: Vec<String>,
    seq: Option<u64>,
    requested: Option<String>,
    rules: Vec<Value>,
    codes: Vec<&'static str>,
    /// JSON text.
    schema: Option<String>,
    tool_description: Option<Value>,
    tool_category: Option<Value>,
    tool_risk_tier: Option<Value>,
    run: Option<Run>,
    votes: Vec<Value>,
    may_vote: bool,
    may_approve: bool,
    may_withdraw: bool,
    /// Why the person may not vote or approve.
    why_not: Option<String>,
}

pub async fn show(person: Person, Path(id): Path<String>, Query(query): Query<TenantQuery>) -> ApiResult<Detail> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let voter = person.acting_as(&VOTERS).ok();
    let mut info = lookup::approval(&person.client, &tenant, &id).await?;
    let (run, history, policy) = tokio::try_join!(
        lookup::run(&person.client, &tenant, &info.run_id),
        async { History::read(&person.client, &tenant, &info, false).await.map_err(ApiError::from) },
        policy::read(voter.as_ref().unwrap_or(&person), &tenant, &id),
    )?;
    let (outcome, opened) = (history.outcome(&info), history.opened.as_ref());
    let original = opened.and_then(|call| call.requested_arguments());
    let knows_people = lookup::knows_people(&person.client).await?;
    match &voter {
        Some(voter) if !knows_people => policy::derive_part(&person, voter, &mut info, &policy),
        Some(voter) if voter.role != person.role => {
            policy::copy_part(lookup::approval(&voter.client, &tenant, &id).await?, &mut info);
        }
        _ => {}
    }
    let access = if knows_people { access(&person, &tenant, &info, &history.votes).await? } else { None };
    let arguments = arguments(&person, &tenant, &info, original, access.clone()).await?;
    let changed = history.votes.iter().rev().filter(|vote| vote.counted).find_map(|vote| payload(vote, "modified"));
    let modified = changed.or_else(|| opened?.payload("modified"));
    let obstacle = match &voter {
        None => Some(format!("You are signed in as {}; only approvers can answer.", person.role.noun())),
        Some(voter) => policy::obstacle(voter, &info, &policy),
    };
    let may_withdraw = obstacle.is_none() && !info.start_by.is_empty();
    let no_vote = if status(&info) == PENDING { obstacle } else { Some("This request has ended.".to_owned()) };
    let no_approval = why_no_approval(&arguments, outcome, info.caller_agreed);
    let reason = |id: &String| policy.reasons.iter().find(|reason| reason.name == *id).map(|reason| &reason.value);
    let rules = opened.iter().flat_map(|call| policy::waiting_rules(&call.decision, history.has_baseline, &policy));
    let votes = history.votes.iter().map(|it| vote(it, &history)).collect();
    let tool: Value = serde_json::from_str(&policy.tool).unwrap_or_default();
    let current = arguments.text.as_ref().filter(|_| modified.is_none() || !info.inputs.is_empty());
    Ok(Json(Detail {
        now: assent_time::now().to_string(),
        summary: current.and_then(|text| summary::of(&tool, text.as_bytes())),
        arguments,
        access,
        arguments_modified: modified.is_some() && !info.inputs.is_empty(),
        original: original.map(reference),
        modified: modified.map(reference),
        result: history.result,
        void_reason: history.void_reason,
        outcome,
        end_user: present(info.end_user.clone()),
        question: present(info.question.clone()),
        answer: present(info.answer.clone()),
        binding: binding(&info),
        facts: info.facts.iter().map(fact).collect(),
        reasons: info.reasons.clone(),
        budgets: info.budgets.clone(),
        rules: rules.map(|id| json!({"id": id, "description": reason(id)})).collect(),
        codes: opened.map(|call| code_names(&call.decision.codes)).unwrap_or_default(),
        seq: opened.map(|call| call.seq),
        requested: opened.map(|call| call.time.to_string()),
        schema: policy::schema(&tool).map(|schema| schema.to_string()),
        tool_description: tool.get("description").cloned(),
        tool_category: tool.get("category").cloned(),
        tool_risk_tier: tool.get("risk_tier").cloned(),
        run: run.map(|run| Run::new(tenant.clone(), run)),
        votes,
        may_vote: no_vote.is_none(),
        may_approve: no_vote.is_none() && no_approval.is_none(),
        may_withdraw,
        why_not: no_vote.or(no_approval.map(str::to_owned)),
        overview: Overview::new(&tenant, info),
    }))
}

/// Why a person who may vote cannot approve.
fn why_no_approval(arguments: &Payload, outcome: Option<Outcome>, has_agreed: bool) -> Option<&'static str> {
    match arguments.state {
        Availability::Present if outcome == Some(Outcome::Void) => {
            Some("The call's run has ended, so it cannot start.")
        }
        Availability::Present => has_agreed.then_some("You have approved this call; it waits for other approvers."),
        Availability::Erased => Some("The arguments were erased, so this call cannot be approved."),
        _ => Some("The arguments cannot be shown in full, so this call cannot be approved."),
    }
}

fn code_names(codes: &[u16]) -> Vec<&'static str> {
    codes.iter().copied().map(code_name).collect()
}

/// Where a page can read a payload.
fn reference(payload: &PayloadRef) -> Value {
    json!({"seq": payload.seq, "commitment": payload.commitment.to_string()})
}

fn fact(read: &v1::FactReference) -> Value {
    json!({"fact": read.fact, "key": read.key, "seq": read.seq, "value": present(read.value.clone())})
}

fn vote(vote: &Vote, history: &History) -> Value {
    json!({
        "seq": vote.seq, "time": vote.time.to_string(), "by": vote.approver, "action": vote.action, "counted": vote.counted,
        "status": vote.status, "codes": code_names(&vote.codes), "modified": payload(vote, "modified").map(reference),
        "automated": history.call.as_ref().is_some_and(|call| call.is_automated(vote)),
        "justification": payload(vote, "justification").or_else(|| payload(vote, "question")).map(reference),
    })
}

/// An approver's right to the call's payloads: a vote of their own, or else the request while the ledger lists its arguments.
async fn access(
    person: &Person,
    tenant: &str,
    info: &v1::ApprovalInfo,
    votes: &[Vote],
) -> Result<Option<Access>, ApiError> {
    if person.role != Role::Approver {
        return Ok(None);
    }
    let own = if votes.is_empty() { Vec::new() } else { lookup::own_subjects(person, tenant).await? };
    let vote = votes.iter().find(|vote| vote.counted && own.contains(&vote.approver));
    let waiting = || (!info.inputs.is_empty()).then(|| Access { approval: Some(info.approval_id.clone()), vote: None });
    Ok(vote.map(|vote| Access::of_vote(vote.seq)).or_else(waiting))
}

/// The arguments that would run. Once the ledger no longer lists them, those that the agent sent, for a person who may read them.
async fn arguments(
    person: &Person,
    tenant: &str,
    info: &v1::ApprovalInfo,
    input: Option<&PayloadRef>,
    access: Option<Access>,
) -> Result<Payload, ApiError> {
    let may_read = person.role != Role::Approver || access.is_some();
    match input {
        _ if !info.inputs.is_empty() => Ok(Payload::of(&info.inputs)),
        _ if !READERS.contains(&person.role) => Ok(Payload::absent(Availability::Forbidden)),
        // The ledger withholds the arguments from an approver who lacks the request's role.
        _ if info.status == PENDING && person.role == Role::Approver && info.caller_roles.is_empty() => {
            Ok(Payload::absent(Availability::Forbidden))
        }
        _ if info.status == PENDING => Ok(Payload::absent(Availability::Erased)),
        Some(input) if may_read => {
            payloads::read(person, tenant.to_owned(), (input.seq, input.commitment), access.unwrap_or_default()).await
        }
        _ => Ok(Payload::absent(Availability::Closed)),
    }
}
