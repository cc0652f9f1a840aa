//! Casting a vote with the person's own credential.

use std::hash::{DefaultHasher, Hash, Hasher};

use assent_ledger::hash::hex32;
use assent_sdk::signing::{SignerList, VoteDraft};
use assent_sdk::v1;
use axum::Extension;
use axum::http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{Mutex, MutexGuard};

use super::detail::VOTERS;
use super::history::{History, Redecision, payload};
use super::request::{GRANTED, PENDING, binding};
use crate::api::error::ApiError;
use crate::api::extract::{ApiResult, Json, Path, Query, TenantQuery};
use crate::api::lookup;
use crate::api::passkeys::{self, Assertion};
use crate::app::deadline;
use crate::session::Person;
use crate::site::WebOrigin;

/// Serializes the votes on one request, so that no `modify` from this console comes between another vote's check and its commit.
static LOCKS: [Mutex<()>; 64] = [const { Mutex::const_new(()) }; 64];
const APPROVED: &str = "Approved. The call runs when the agent repeats it, or immediately if the agent is waiting.";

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
    assertion: Option<Assertion>,
    /// Refuses a denial that would withdraw a granted approval.
    #[serde(default)]
    if_waiting: bool,
}

pub async fn cast(
    person: Person,
    Extension(origin): Extension<WebOrigin>,
    Path(id): Path<String>,
    Query(query): Query<TenantQuery>,
    Json(mut ballot): Json<Ballot>,
) -> ApiResult<Value> {
    let voter = person.acting_as(&VOTERS)?;
    let tenant = voter.tenant_for(ballot.tenant.as_deref().or(query.tenant.as_deref()))?;
    let (action, shown, assertion) = (ballot.action, ballot.binding.clone(), ballot.assertion.take());
    let (if_waiting, request) = (ballot.if_waiting, to_request(&id, ballot)?);
    let _lock = lock(&id).await;
    let info = lookup::approval(&voter.client, &tenant, &id).await?;
    if info.status != PENDING && (if_waiting || matches!(action, Action::Approve | Action::Modify)) {
        return Err(ApiError::new(StatusCode::CONFLICT, "ended", "this request has ended; your vote was not recorded"));
    }
    let mut terms = None;
    if matches!(action, Action::Approve | Action::Modify) {
        check_shown(&info, shown.as_deref())?;
        terms = demanded_terms(&voter, &tenant, &info).await?;
    }
    let ruling = match terms {
        None => voter.client.resolve_approval(request, deadline()).await?,
        Some(terms) => {
            let (salt, subject) = (salt(assertion.as_ref())?, voter.subject.as_deref().unwrap_or_default());
            let draft = VoteDraft::new(voter.client.trust(), &terms, subject, request, salt)?;
            let Some(assertion) = assertion else {
                let signers = SignerList::read(&voter.client, &tenant, deadline()).await?;
                return passkeys::challenge(&voter, &origin, &signers, draft.statement(), &hex::encode(salt)).map(Json);
            };
            voter.client.resolve_signed(draft.into_request(&assertion.signature()?), deadline()).await?
        }
    };
    // A late vote changes nothing, so the call's history does not describe its effect.
    let is_late = detail(&ruling, "counted") != Some("true") && detail(&ruling, "status") != Some("void");
    // The vote is recorded, so a failed read must not be reported as its failure.
    let history = if is_late { None } else { History::read(&voter.client, &tenant, &info, true).await.ok() };
    Ok(Json(describe(action, &ruling, &history.unwrap_or_default())))
}

/// The terms to sign, if the approval demands signed votes.
async fn demanded_terms(
    voter: &Person,
    tenant: &str,
    info: &v1::ApprovalInfo,
) -> Result<Option<v1::VoteTermsResponse>, ApiError> {
    let request = v1::VoteTermsRequest { tenant: tenant.to_owned(), approval_id: info.approval_id.clone() };
    match voter.client.vote_terms(request, deadline()).await {
        // The signature covers the arguments that the page showed, even if they have changed just now.
        Ok(terms) if terms.demanded && terms.signable => {
            Ok(Some(v1::VoteTermsResponse { inputs: info.inputs.clone(), ..terms }))
        }
        Ok(_) => Ok(None),
        Err(assent_sdk::ClientError::Refused { code, .. }) if code == "UNIMPLEMENTED" => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// The salt of the challenge that an assertion answers, or a new one.
fn salt(assertion: Option<&Assertion>) -> Result<[u8; 32], ApiError> {
    if let Some(assertion) = assertion {
        return hex32(&assertion.state).ok_or_else(|| ApiError::bad_request("`state` is not the challenge's"));
    }
    let mut salt = [0; 32];
    getrandom::fill(&mut salt).map_err(|e| ApiError::internal(format!("cannot generate a salt: {e}")))?;
    Ok(salt)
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
    if info.inputs.is_empty() {
        return refuse("unreadable", "the arguments were erased or need another role, so you cannot approve this call");
    }
    if std::str::from_utf8(&info.inputs).is_err() {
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

fn detail<'a>(ruling: &'a v1::RulingResponse, name: &str) -> Option<&'a str> {
    ruling.details.iter().find(|detail| detail.name == name).map(|detail| detail.value.as_str())
}

fn describe(action: Action, ruling: &v1::RulingResponse, history: &History) -> Value {
    let codes: Vec<&str> = ruling.codes.iter().map(|code| code.name.as_str()).collect();
    let (counted, status) = (detail(ruling, "counted") == Some("true"), detail(ruling, "status"));
    let result = history.result.as_ref().filter(|_| matches!(action, Action::Approve | Action::Modify));
    let successor = detail(ruling, "successor").or_else(|| result?.approval.as_deref());
    let own_verdict = || ruling.verdict().as_str_name().trim_start_matches("VERDICT_").to_ascii_lowercase();
    let verdict = result.map_or_else(own_verdict, |result| result.verdict.clone());
    let message = match result {
        Some(result) => decided(counted, result, history.call.as_ref().is_some_and(|call| call.start_by.is_some())),
        None if counted => recorded(action, status, history).to_owned(),
        None => why_void(history).unwrap_or_else(|| why_not_counted(action, &codes)).to_owned(),
    };
    json!({
        "counted": counted, "status": status, "verdict": verdict, "codes": codes, "successor": successor,
        "seq": ruling.seq, "message": message,
    })
}

/// The message for a vote after which the policy decided the call again.
fn decided(counted: bool, result: &Redecision, is_granted: bool) -> String {
    let cause = if result.cause.is_empty() { String::new() } else { format!(" ({})", result.cause) };
    let effect = match result.verdict.as_str() {
        "deny" if is_granted => format!("denied the call{cause}. The approval is still valid, so it may run later."),
        "deny" => format!("denied the call{cause}. It will not run."),
        "escalate" => format!("opened a new request{cause}. The call keeps waiting."),
        _ if counted => return APPROVED.to_owned(),
        _ => format!("allowed the call{cause}."),
    };
    if counted {
        format!("Your approval is recorded, but the policy then {effect}")
    } else {
        format!("Not counted: another policy was activated after this request. It {effect}")
    }
}

fn recorded(action: Action, status: Option<&str>, history: &History) -> &'static str {
    let mut votes = history.votes.iter().filter(|vote| vote.counted);
    match (action, status) {
        (Action::Deny, _) if votes.any(|vote| vote.status == GRANTED) => "Withdrawn. The call will not run.",
        // Before kernel version 13, a question is a private justification.
        (Action::Ask, _) if votes.any(|vote| payload(vote, "question").is_some()) => {
            "The agent and other approvers can read your question. The call keeps waiting."
        }
        (Action::Deny, _) => "Denied. The call will not run.",
        (Action::Ask, _) => "Your question is recorded. The call keeps waiting; also contact the agent's owner.",
        (_, Some(PENDING)) => "Your approval is recorded. The call waits for more votes.",
        (_, Some("denied")) => "The call does not meet the conditions, so it is denied, and refused for ten minutes.",
        _ => APPROVED,
    }
}

fn why_void(history: &History) -> Option<&'static str> {
    match history.void_reason.as_deref()? {
        "stopped" => Some(
            "The request is void: a kill switch is engaged, the agent is disabled, or the vote that changed the arguments was revoked.",
        ),
        "run" => Some("The request is void: the run or the agent is quarantined, or the run is closed."),
        "erased" => Some("The request is void: the arguments or an approver's conditions were erased."),
        _ => None,
    }
}

fn why_not_counted(action: Action, codes: &[&str]) -> &'static str {
    match codes.first().copied().unwrap_or_default() {
        "APPROVAL_EXPIRED" => "The request has expired. The agent must repeat the call.",
        "APPROVAL_VOID" => {
            "The request no longer counts, because of a kill switch, an erasure or a change to the policy, the run or the agent."
        }
        "APPROVAL_CONSUMED" if action == Action::Deny => {
            "Not withdrawn: the call has started, or its approval cannot be withdrawn any more."
        }
        "APPROVAL_CONSUMED" | "APPROVAL_DENIED" => "Other approvers have already decided.",
        "SEPARATION_OF_DUTIES" => "Not counted: the call is made for you or by an agent that you own.",
        "APPROVER_NOT_PERMITTED" => "Not counted: you lack the required role, or have already approved.",
        "ARGUMENT_LOCKED" => "Not counted: you changed an argument that approvers may not change.",
        "ARGUMENTS_INVALID" | "INPUTS_NOT_JSON" => "Not counted: the arguments do not fit the tool's schema.",
        "SIGNATURE_MISSING" => "Not counted: the policy demands a signed vote.",
        "CONDITION_UNKNOWN" => "Not counted: a condition is unknown, or the policy does not permit it.",
        _ => "Your vote is recorded but not counted.",
    }
}
