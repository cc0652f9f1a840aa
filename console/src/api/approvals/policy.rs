//! The policy's part in a request: the tool's schema, and who may vote.

use assent_calls::Decision;
use assent_kernel::reason::ReasonCode;
use assent_sdk::v1::{ApprovalInfo, ApprovalPolicyRequest, ApprovalPolicyResponse};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::request::PENDING;
use crate::api::error::ApiError;
use crate::app::deadline;
use crate::session::{Person, Role};

/// The roles that read the arguments of a waiting call.
pub const REVIEWERS: [Role; 3] = [Role::Approver, Role::TenantAdmin, Role::Auditor];

/// The part of the policy that the person may read for a request.
pub async fn read(person: &Person, tenant: &str, id: &str) -> Result<ApprovalPolicyResponse, ApiError> {
    if !REVIEWERS.contains(&person.role) {
        return Ok(ApprovalPolicyResponse::default());
    }
    let request = ApprovalPolicyRequest { tenant: tenant.to_owned(), approval_id: id.to_owned() };
    Ok(person.client.approval_policy(request, deadline()).await?)
}

/// The JSON Schema of a tool's arguments, from a declaration with either `schema` or `inputs`.
pub fn schema(declaration: &Value) -> Option<Value> {
    if let Some(schema) = declaration.get("schema") {
        return Some(schema.clone());
    }
    let inputs = declaration.get("inputs")?.as_object()?;
    let is_required = |input: &Value| input.get("required") == Some(&Value::Bool(true));
    let required: Vec<_> = inputs.iter().filter(|(_, input)| is_required(input)).map(|(name, _)| name).collect();
    let properties: Map<_, _> = inputs.iter().map(|(name, input)| (name.clone(), property(input))).collect();
    Some(json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false}))
}

fn property(input: &Value) -> Value {
    let is_array = input.get("type").is_some_and(|kind| kind == "array");
    let keyword = |(key, value): (&String, &Value)| {
        let name = match key.as_str() {
            "required" => return None,
            "items" => return Some((key.clone(), property(value))),
            "min" => "minimum",
            "max" => "maximum",
            "max_length" if is_array => "maxItems",
            "max_length" => "maxLength",
            other => other,
        };
        Some((name.to_owned(), value.clone()))
    };
    Value::Object(input.as_object().into_iter().flatten().filter_map(keyword).collect())
}

/// Why the ledger would not count this person's vote. It only spares a futile vote: the kernel decides.
pub fn obstacle(voter: &Person, info: &ApprovalInfo, policy: &ApprovalPolicyResponse) -> Option<String> {
    let Some(subject) = &voter.subject else {
        return Some(
            "Your credential is shared, so it identifies no voter. Ask an admin for a personal one.".to_owned(),
        );
    };
    if *subject == info.subject || info.on_behalf_of.contains(subject) || policy.owners.contains(subject) {
        return Some(
            "This call is made for you or by an agent that you own, so another approver must answer.".to_owned(),
        );
    }
    let roles = wanted_roles(info).join(" or ");
    (!has_role(voter, info, policy))
        .then(|| format!("This request needs the role {roles}, which the policy does not give you."))
}

fn wanted_roles(info: &ApprovalInfo) -> Vec<&str> {
    if info.roles.is_empty() { vec!["approver"] } else { info.roles.iter().map(String::as_str).collect() }
}

fn has_role(voter: &Person, info: &ApprovalInfo, policy: &ApprovalPolicyResponse) -> bool {
    let holds = |role: &str| {
        policy.caller_roles.iter().any(|own| own == role) || (role == "approver" && voter.role == Role::Approver)
    };
    wanted_roles(info).into_iter().any(holds)
}

/// Whether the person is an approver whom the request does not concern. The ledger gives every approver the arguments; the pages do not.
pub fn is_outsider(person: &Person, info: &ApprovalInfo, policy: &ApprovalPolicyResponse) -> bool {
    person.role == Role::Approver && !has_role(person, info, policy)
}

/// Removes a request's payload text.
pub fn withhold(info: &mut ApprovalInfo) {
    info.inputs.clear();
    info.facts.clear();
    for text in [&mut info.end_user, &mut info.question, &mut info.answer] {
        text.clear();
    }
    for texts in [&mut info.conditions, &mut info.reasons] {
        texts.clear();
    }
}

/// A person's part in a request.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Turn {
    /// The request awaits the person's vote.
    Mine,
    /// The person has approved it.
    Voted,
    Others,
}

impl Turn {
    pub fn of(voter: &Person, info: &ApprovalInfo, policy: &ApprovalPolicyResponse) -> Turn {
        if voter.subject.as_ref().is_some_and(|subject| info.agreed.contains(subject)) {
            Turn::Voted
        } else if info.status == PENDING && obstacle(voter, info, policy).is_none() {
            Turn::Mine
        } else {
            Turn::Others
        }
    }
}

/// The rules that made a call wait. A decision lists the baseline's matching rule, then the tenant's, then the contracts that the call met.
pub fn waiting_rules<'a>(decision: &'a Decision, has_baseline: bool, policy: &ApprovalPolicyResponse) -> &'a [String] {
    let shown = &decision.rules.shown;
    let has = |code: ReasonCode| decision.codes.contains(&code.number());
    let count = match shown.iter().rposition(|id| policy.reasons.iter().any(|reason| reason.name == *id)) {
        Some(position) => position + 1,
        None if has(ReasonCode::ApprovalRequired) => 1 + usize::from(has_baseline),
        None => usize::from(has(ReasonCode::ApprovalRequiredByBaseline)),
    };
    shown.get(..count).unwrap_or(shown)
}
