//! Casting a vote with the person's own credential.

use std::hash::{DefaultHasher, Hash, Hasher};

use assent_sdk::v1;
use axum::http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{Mutex, MutexGuard};

use super::detail::VOTERS;
use super::request::{PENDING, binding};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::api::lookup;
use crate::app::deadline;
use crate::session::Person;

/// Serializes the votes on one request, so that no `modify` from this console comes between another vote's check and its commit.
static LOCKS: [Mutex<()>; 64] = [const { Mutex::const_new(()) }; 64];

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Action {
    Approve,
    Deny,
    Modify,
    Ask,
}

/// Unknown fields are refused, because a misspelled condition must not yield an unconditional approval.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ballot {
    tenant: Option<String>,
    action: Action,
    binding: Option<String>,
    reason: Option<String>,
    tell_agent: Option<String>,
    /// JSON text, which reaches the ledger byte for byte.
    arguments: Option<String>,
    conditions: Option<Vec<String>>,
}

pub async fn cast(
    person: Person,
    Path(id): Path<String>,
    Query(query): Query<TenantQuery>,
    Json(ballot): Json<Ballot>,
) -> ApiResult<Value> {
    let voter = person.acting_as(&VOTERS)?;
    let tenant = voter.tenant_for(ballot.tenant.as_deref().or(query.tenant.as_deref()))?;
    let (action, shown) = (ballot.action, ballot.binding.clone());
    let request = to_request(&id, ballot)?;
    let _lock = lock(&id).await;
    if matches!(action, Action::Approve | Action::Modify) {
        check_shown(&lookup::approval(&voter.client, &tenant, &id).await?, shown.as_deref())?;
    }
    Ok(Json(describe(action, &voter.client.resolve_approval(request, deadline()).await?)))
}

async fn lock(id: &str) -> Option<MutexGuard<'static, ()>> {
    let mut hasher = DefaultHasher::new();
    id.hash(&mut hasher);
    Some(LOCKS.get(hasher.finish() as usize % LOCKS.len())?.lock().await)
}

fn to_request(id: &str, ballot: Ballot) -> Result<v1::ResolveApprovalRequest, ApiError> {
    let reason = ballot.reason.unwrap_or_default();
    if ballot.arguments.is_some() != (ballot.action == Action::Modify) {
        return Err(ApiError::bad_request("send `arguments` with the action modify, and only with it"));
    }
    let action = match ballot.action {
        Action::Approve => v1::ApprovalAction::Approve,
        Action::Deny => v1::ApprovalAction::Deny,
        Action::Modify => v1::ApprovalAction::Modify,
        Action::Ask if reason.trim().is_empty() => return Err(ApiError::bad_request("write what you need to know")),
        Action::Ask => v1::ApprovalAction::RequestMoreInfo,
    };
    Ok(v1::ResolveApprovalRequest {
        request_id: String::new(),
        approval_id: id.to_owned(),
        action: action.into(),
        inputs: ballot.arguments.unwrap_or_default().into_bytes().into(),
        conditions: ballot.conditions.unwrap_or_default(),
        justification: reason.into_bytes().into(),
        tell_agent: ballot.tell_agent.unwrap_or_default(),
    })
}

/// Fails unless the voter can read the whole call, and it is the one that the page showed.
fn check_shown(info: &v1::ApprovalInfo, shown: Option<&str>) -> Result<(), ApiError> {
    let refuse = |code, message: &str| Err(ApiError::new(StatusCode::CONFLICT, code, message));
    if info.status != PENDING {
        return refuse("ended", "this request has ended; your vote was not recorded");
    }
    if info.inputs.is_empty() || std::str::from_utf8(&info.inputs).is_err() {
        return refuse("unreadable", "the arguments cannot be shown in full, so this call cannot be approved");
    }
    if shown != Some(binding(info).as_str()) {
        return refuse(
            "changed",
            "the call has changed since it was shown; review it again; your vote was not recorded",
        );
    }
    Ok(())
}

fn describe(action: Action, ruling: &v1::RulingResponse) -> Value {
    let detail = |name| ruling.details.iter().find(|detail| detail.name == name).map(|detail| detail.value.as_str());
    let codes: Vec<&str> = ruling.codes.iter().map(|code| code.name.as_str()).collect();
    let (counted, status, successor) = (detail("counted") == Some("true"), detail("status"), detail("successor"));
    let verdict = ruling.verdict().as_str_name().trim_start_matches("VERDICT_").to_ascii_lowercase();
    let message = match (action, status) {
        _ if successor.is_some() => "The call now waits for a new approval, because its requirements have changed.",
        _ if !counted => why_not_counted(&codes),
        (Action::Deny, _) => "Denied. The call will not run.",
        (Action::Ask, _) => "Your question is recorded. The call keeps waiting; also contact the agent's owner.",
        (_, Some(PENDING)) => "Your approval is recorded. The call waits for more approvers.",
        (_, Some("denied")) => "The call does not meet the conditions, so it is denied.",
        _ if verdict == "deny" => "Your approval is recorded, but the policy now denies this call.",
        _ => "Approved. The call runs when the agent repeats it, or immediately if the agent is waiting.",
    };
    json!({
        "counted": counted, "status": status, "verdict": verdict, "codes": codes, "successor": successor,
        "seq": ruling.seq, "message": message,
    })
}

fn why_not_counted(codes: &[&str]) -> &'static str {
    match codes.first().copied().unwrap_or_default() {
        "APPROVAL_EXPIRED" => "The request has expired. The agent must repeat the call.",
        "APPROVAL_VOID" => {
            "The request no longer counts, because the policy, the run or the agent's status has changed."
        }
        "APPROVAL_CONSUMED" | "APPROVAL_DENIED" => "Other approvers have already decided.",
        "SEPARATION_OF_DUTIES" => "Not counted: the call is made for you or by an agent that you own.",
        "APPROVER_NOT_PERMITTED" => "Not counted: you lack the required role, or have already approved.",
        "ARGUMENT_LOCKED" => "Not counted: you changed an argument that approvers may not change.",
        "ARGUMENTS_INVALID" | "INPUTS_NOT_JSON" => "Not counted: the arguments do not fit the tool's schema.",
        "CONDITION_UNKNOWN" => "Not counted: a condition is unknown, or the policy does not permit it.",
        _ => "Your vote is recorded but not counted.",
    }
}
