//! The policy's part in a request: the tool's schema, and who may vote.

use assent_sdk::v1::{ApprovalInfo, ApprovalPolicyResponse};
use serde_json::{Map, Value, json};

use crate::session::{Person, Role};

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
    let holds = |role: &str| {
        policy.caller_roles.iter().any(|own| own == role) || (role == "approver" && voter.role == Role::Approver)
    };
    let wanted = if info.roles.is_empty() { &["approver".to_owned()] } else { info.roles.as_slice() };
    (!wanted.iter().any(|role| holds(role)))
        .then(|| format!("This request needs the role {}, which the policy does not give you.", wanted.join(" or ")))
}
