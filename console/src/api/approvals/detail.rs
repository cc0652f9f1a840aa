//! One request, with everything that an approver needs to answer it.

use assent_sdk::v1;
use serde::Serialize;
use serde_json::{Value, json};

use super::ending::{self, Ending};
use super::history::{self, Escalation, Vote};
use super::policy;
use super::request::{PENDING, Summary, binding, status};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::api::lookup;
use crate::api::payloads::{self, Availability, Payload};
use crate::api::runs::Run;
use crate::app::deadline;
use crate::session::{Person, Role};

/// The roles that read the arguments of a waiting call.
const REVIEWERS: [Role; 3] = [Role::Approver, Role::TenantAdmin, Role::Auditor];
/// The roles that vote, in the order in which a session's credentials are chosen.
pub const VOTERS: [Role; 2] = [Role::Approver, Role::TenantAdmin];

#[derive(Serialize)]
pub struct Detail {
    #[serde(flatten)]
    summary: Summary,
    now: String,
    arguments: Payload,
    /// Whether `arguments` are an approver's version.
    arguments_modified: bool,
    /// Where to read the agent's arguments, and the latest change to them.
    original: Option<Value>,
    modified: Option<Value>,
    #[serde(flatten)]
    ending: Ending,
    binding: String,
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
    votes: Vec<Vote>,
    may_vote: bool,
    may_approve: bool,
    /// Why one of the two is false.
    why_not: Option<String>,
}

pub async fn show(person: Person, Path(id): Path<String>, Query(query): Query<TenantQuery>) -> ApiResult<Detail> {
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let voter = person.acting_as(&VOTERS).ok();
    let info = lookup::approval(&person.client, &tenant, &id).await?;
    let (run, (escalation, votes), policy) = tokio::try_join!(
        lookup::run(&person.client, &tenant, &info.run_id),
        async { history::read(&person.client, &tenant, &info).await.map_err(ApiError::from) },
        read_policy(voter.as_ref().unwrap_or(&person), &tenant, &id),
    )?;
    let arguments = arguments(&person, &tenant, &info, escalation.as_ref()).await?;
    let ending = match votes.iter().find(|vote| vote.status != PENDING) {
        Some(vote) => ending::read(&person.client, &tenant, &info, (vote.seq, vote.status.as_str())).await?,
        None => Ending::default(),
    };
    let original = escalation.as_ref().and_then(|found| Some(history::reference(found.seq, found.input?)));
    let inherited = escalation.as_ref().and_then(|found| Some(history::reference(found.seq, found.modified?)));
    let modified = votes.iter().rev().filter(|vote| vote.counted).find_map(|vote| vote.modified.clone()).or(inherited);
    let no_vote = match &voter {
        _ if status(&info) != PENDING => Some("This request has ended.".to_owned()),
        None => Some(format!("You are signed in as {}; only approvers can answer.", person.role.noun())),
        Some(voter) => policy::obstacle(voter, &info, &policy),
    };
    let has_agreed = voter.and_then(|voter| voter.subject).is_some_and(|subject| info.agreed.contains(&subject));
    let no_approval = match arguments.state {
        Availability::Present => has_agreed.then_some("You have approved this call; it waits for other approvers."),
        Availability::Erased => Some("The arguments were erased, so this call cannot be approved."),
        _ => Some("The arguments cannot be shown in full, so this call cannot be approved."),
    };
    let reason = |id: &String| policy.reasons.iter().find(|reason| reason.name == *id).map(|reason| &reason.value);
    let rules = escalation.iter().flat_map(|escalation| &escalation.decision.rules.shown);
    let tool: Value = serde_json::from_str(&policy.tool).unwrap_or_default();
    Ok(Json(Detail {
        now: assent_time::now().to_string(),
        arguments,
        arguments_modified: modified.is_some() && !info.inputs.is_empty(),
        original,
        modified,
        ending,
        binding: binding(&info),
        rules: rules.map(|id| json!({"id": id, "description": reason(id)})).collect(),
        codes: escalation.as_ref().map(|found| history::code_names(&found.decision.codes)).unwrap_or_default(),
        seq: escalation.as_ref().map(|escalation| escalation.seq),
        requested: escalation.map(|escalation| escalation.time),
        schema: policy::schema(&tool).map(|schema| schema.to_string()),
        tool_description: tool.get("description").cloned(),
        tool_category: tool.get("category").cloned(),
        tool_risk_tier: tool.get("risk_tier").cloned(),
        run: run.map(|run| Run::new(tenant.clone(), run)),
        votes,
        may_vote: no_vote.is_none(),
        may_approve: no_vote.is_none() && no_approval.is_none(),
        why_not: no_vote.or(no_approval.map(str::to_owned)),
        summary: Summary::new(&tenant, info),
    }))
}

async fn read_policy(person: &Person, tenant: &str, id: &str) -> Result<v1::ApprovalPolicyResponse, ApiError> {
    if !REVIEWERS.contains(&person.role) {
        return Ok(v1::ApprovalPolicyResponse::default());
    }
    let request = v1::ApprovalPolicyRequest { tenant: tenant.to_owned(), approval_id: id.to_owned() };
    Ok(person.client.approval_policy(request, deadline()).await?)
}

/// The arguments that would run. Once the ledger no longer lists them, those that the agent sent, for a person who reads payloads.
async fn arguments(
    person: &Person,
    tenant: &str,
    info: &v1::ApprovalInfo,
    escalation: Option<&Escalation>,
) -> Result<Payload, ApiError> {
    let input = escalation.and_then(|escalation| Some((escalation.seq, escalation.input?)));
    match input {
        _ if !info.inputs.is_empty() => Ok(Payload::of(&info.inputs)),
        _ if !REVIEWERS.contains(&person.role) => Ok(Payload::absent(Availability::Forbidden)),
        _ if info.status == PENDING => Ok(Payload::absent(Availability::Erased)),
        Some((seq, commitment)) if person.role != Role::Approver => {
            payloads::read(person, tenant.to_owned(), seq, commitment).await
        }
        _ => Ok(Payload::absent(Availability::Closed)),
    }
}
