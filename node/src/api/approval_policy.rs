//! The part of the policy that an approver needs for one request. Approvers cannot read bundles, which are payloads.

use assent_kernel::bundle::opa;
use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::caller_roles;
use assent_kernel::decide::people::may_be_same;
use assent_kernel::state::keys::ApprovalRecord;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::TenantId;
use assent_proto::v1::{ApprovalPolicyResponse, Detail};
use serde_json::Value;

use crate::consensus::outcome::ApiError;

/// The first bytes of a bundle that is an archive.
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Reads it from the policy that is active in the request's environment.
pub(super) fn read(
    state: &impl StateRead,
    caller: &Caller,
    tenant: &TenantId,
    id: &str,
) -> Result<ApprovalPolicyResponse, ApiError> {
    if !matches!(caller.role, Role::Approver | Role::TenantAdmin | Role::Auditor | Role::Reviewer) {
        return Err(ApiError::forbidden(
            "only approvers, reviewers, tenant admins and auditors may read an approval's policy",
        ));
    }
    let record = state.get(&StateKey::Approval(tenant.clone(), id.to_owned()));
    let Some(Record::Approval(approval)) = record.as_deref() else {
        return Err(ApiError::not_found(format!("tenant {tenant} has no such approval; check its id")));
    };
    let active = state.get(&StateKey::ActiveBundle(tenant.clone(), approval.environment.clone()));
    let Some(Record::ActiveBundle(active)) = active.as_deref() else { return Ok(ApprovalPolicyResponse::default()) };
    let keys = [StateKey::Bundle(active.bundle), StateKey::RuntimeRules(tenant.clone(), approval.environment.clone())];
    let documents: Vec<Value> = keys.iter().filter_map(|key| document(&*state.get(key)?)).collect();
    let lists = |section| documents.iter().filter_map(move |document| document.get(section)?.as_array());
    let tool = lists("tools").flatten().find(|tool| text(tool, "name") == Some(approval.tool.as_str()));
    let bundle = state.bundle(&active.bundle);
    let declared = subjects(approval).filter_map(|subject| Some(bundle.as_deref()?.owner(subject)?.to_owned()));
    let registered = subjects(approval).filter_map(|subject| registered_owner(state, tenant, subject));
    let mut owners: Vec<String> = declared.chain(registered).collect();
    let is_involved = |own: &String| {
        subjects(approval).chain(owners.iter().map(String::as_str)).any(|other| may_be_same(state, tenant, own, other))
    };
    let own = caller.subject.clone().filter(is_involved);
    owners.extend(own);
    owners.sort();
    owners.dedup();
    Ok(ApprovalPolicyResponse {
        tool: tool.map(declaration).unwrap_or_default(),
        reasons: lists("rules").flat_map(|rules| rules.iter().zip(1..)).filter_map(reason).collect(),
        caller_roles: caller_roles(state, caller, &approval.environment),
        owners,
    })
}

fn subjects(approval: &ApprovalRecord) -> impl Iterator<Item = &str> {
    std::iter::once(&approval.subject).chain(&approval.chain).map(String::as_str)
}

fn registered_owner(state: &impl StateRead, tenant: &TenantId, subject: &str) -> Option<String> {
    match state.get(&StateKey::Principal(tenant.clone(), subject.to_owned())).as_deref() {
        Some(Record::Principal(principal)) => principal.owner.clone(),
        _ => None,
    }
}

fn document(record: &Record) -> Option<Value> {
    let source = match record {
        Record::Bundle(bundle) => &bundle.source,
        Record::RuntimeRules(rules) => &rules.source,
        _ => return None,
    };
    let unpacked = source.starts_with(&GZIP_MAGIC).then(|| opa::unpack(source, None).ok()).flatten();
    let yaml = unpacked.as_ref().map_or(source, |unpacked| &unpacked.yaml);
    // As in the kernel, `no` and `on` are strings.
    let options = serde_saphyr::options! { strict_booleans: true };
    serde_saphyr::from_str_with_options(std::str::from_utf8(yaml).ok()?, options).ok()
}

fn text<'a>(item: &'a Value, key: &str) -> Option<&'a str> {
    item.get(key)?.as_str()
}

/// A tool's declaration as JSON, without the keys that name resources or costs.
fn declaration(tool: &Value) -> String {
    let keys = ["description", "summary", "category", "risk_tier", "inputs", "schema"];
    Value::Object(keys.into_iter().filter_map(|key| Some((key.to_owned(), tool.get(key)?.clone()))).collect())
        .to_string()
}

/// In the short form, a rule without an id is named after its position.
fn reason((rule, number): (&Value, usize)) -> Option<Detail> {
    let value = ["reason", "description", "name"].into_iter().find_map(|key| text(rule, key))?.to_owned();
    let name = text(rule, "id").map_or_else(|| format!("rule-{number}"), str::to_owned);
    (text(rule, "decision") == Some("escalate")).then_some(Detail { name, value })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::reason;

    #[test]
    fn a_rule_without_an_id_is_named_after_its_position() {
        let name = |rule| reason((&rule, 3)).map(|detail| detail.name);
        assert_eq!(name(json!({"decision": "escalate", "reason": "large"})).as_deref(), Some("rule-3"));
        assert_eq!(name(json!({"id": "big", "decision": "escalate", "reason": "large"})).as_deref(), Some("big"));
        assert_eq!(name(json!({"decision": "deny", "reason": "large"})), None);
    }
}
