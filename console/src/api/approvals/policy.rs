//! The policy's part in a request: the tool's schema, and who may vote.

use assent_calls::Decision;
use assent_kernel::reason::ReasonCode;
use assent_sdk::v1::{ApprovalInfo, ApprovalPolicyRequest, ApprovalPolicyResponse};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::request::{PENDING, people_needed};
use crate::api::error::ApiError;
use crate::app::deadline;
use crate::session::{Person, Role};

/// The role that a request needs if it names none. Every approver's credential has it.
const DEFAULT_ROLE: &str = "approver";
/// The roles that read the arguments of a waiting call.
pub const READERS: [Role; 3] = [Role::Approver, Role::TenantAdmin, Role::Auditor];

/// The part of the policy that the person may read for a request.
pub async fn read(person: &Person, tenant: &str, id: &str) -> Result<ApprovalPolicyResponse, ApiError> {
    if !READERS.contains(&person.role) {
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
    if !info.caller_roles.is_empty() {
        return None;
    }
    Some(match &voter.subject {
        None => "Your credential is shared, so it identifies no voter. Ask an admin for a personal one.".to_owned(),
        Some(subject) if is_involved(subject, info, policy) => {
            "This call is made for you or by an agent that you own, so another approver must answer.".to_owned()
        }
        Some(_) => {
            format!("This request needs the role {}, which the policy does not give you.", roles(info).join(" or "))
        }
    })
}

fn is_involved(subject: &String, info: &ApprovalInfo, policy: &ApprovalPolicyResponse) -> bool {
    *subject == info.subject || info.on_behalf_of.contains(subject) || policy.owners.contains(subject)
}

fn roles(info: &ApprovalInfo) -> Vec<&str> {
    if info.roles.is_empty() { vec![DEFAULT_ROLE] } else { info.roles.iter().map(String::as_str).collect() }
}

/// Before kernel version 13, a node may not report the voter's part, and gives every approver the payload text. This derives the part from the
/// policy, and withholds the text as later versions do.
pub fn derive_part(person: &Person, voter: &Person, info: &mut ApprovalInfo, policy: &ApprovalPolicyResponse) {
    let holds = |role: &&str| {
        policy.caller_roles.iter().any(|own| own == role) || (*role == DEFAULT_ROLE && voter.role == Role::Approver)
    };
    let held: Vec<_> = roles(info).into_iter().filter(holds).map(str::to_owned).collect();
    info.caller_agreed = voter.subject.as_ref().is_some_and(|subject| info.agreed.contains(subject));
    if person.role == Role::Approver && held.is_empty() && !info.caller_agreed {
        withhold(info);
    }
    let may_vote = voter.subject.as_ref().is_some_and(|subject| !is_involved(subject, info, policy));
    info.caller_roles = if may_vote { held } else { Vec::new() };
}

/// Takes over the part of a session's voting credential, if another credential has read the request.
pub fn copy_part(from: ApprovalInfo, to: &mut ApprovalInfo) {
    (to.caller_roles, to.caller_agreed) = (from.caller_roles, from.caller_agreed);
}

/// Removes a request's payload text.
pub fn withhold(info: &mut ApprovalInfo) {
    info.inputs.clear();
    info.facts.clear();
    for text in [&mut info.end_user, &mut info.question, &mut info.answer] {
        text.clear();
    }
    for texts in [&mut info.conditions, &mut info.reasons, &mut info.budgets] {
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
    pub fn of(info: &ApprovalInfo) -> Turn {
        if info.caller_agreed {
            Turn::Voted
        } else if info.status == PENDING && people_needed(info) > 0 && !info.caller_roles.is_empty() {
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
