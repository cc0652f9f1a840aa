//! An approval request as the ledger's state describes it.

use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_sdk::v1::ApprovalInfo;
use serde::Serialize;
use serde_json::json;

use crate::limits::PREVIEW_CHARS;

/// The status of a request that waits for votes.
pub const PENDING: &str = "pending";
/// The status of a request that enough approvers have agreed to.
pub const GRANTED: &str = "used";

/// A request for a page, without its arguments.
#[derive(Serialize)]
pub struct Overview {
    id: String,
    tenant: String,
    status: String,
    decision_id: String,
    subject: String,
    on_behalf_of: Vec<String>,
    issuer: String,
    claims: Vec<String>,
    run_id: String,
    environment: String,
    tool: String,
    roles: Vec<String>,
    /// The number of people that must agree, and those who have.
    required: u32,
    agreed: Vec<String>,
    /// The automated reviewers that must agree, and those that have.
    reviewers: Vec<String>,
    reviewed_by: Vec<String>,
    signatures_required: bool,
    conditions: Vec<String>,
    fields: Vec<String>,
    expires: String,
    /// The deadline of an approved call that has not started.
    start_by: Option<String>,
    /// `end-user` or `run`, if no other can use the approval.
    bound_to: Option<String>,
    successor: Option<String>,
    preview: Option<String>,
}

impl Overview {
    pub fn new(tenant: &str, info: ApprovalInfo) -> Overview {
        let text = std::str::from_utf8(&info.inputs).ok().filter(|text| !text.is_empty());
        Overview {
            status: status(&info).to_owned(),
            required: people_needed(&info),
            preview: text.map(|text| text.chars().take(PREVIEW_CHARS).collect()),
            id: info.approval_id,
            tenant: tenant.to_owned(),
            decision_id: info.decision_id,
            subject: info.subject,
            on_behalf_of: info.on_behalf_of,
            issuer: info.issuer,
            claims: info.claims.iter().map(|claim| format!("{} = {}", claim.name, claim.value)).collect(),
            run_id: info.run_id,
            environment: info.environment,
            tool: info.tool,
            roles: info.roles,
            agreed: info.agreed,
            reviewers: info.reviewers,
            reviewed_by: info.reviewed_by,
            signatures_required: info.signatures_required,
            conditions: info.conditions,
            fields: info.fields,
            expires: info.expires,
            start_by: present(info.start_by),
            bound_to: present(info.binding),
            successor: present(info.successor),
        }
    }
}

/// A text field of the protocol, in which empty means absent.
pub fn present(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// The request's status. The ledger records an expiry only with its next tick.
pub fn status(info: &ApprovalInfo) -> &str {
    let has_expired = Time::parse(info.expires.as_bytes()).is_some_and(|expires| expires <= assent_time::now());
    if info.status == PENDING && has_expired { "expired" } else { &info.status }
}

/// How many people must agree. A request for reviewers alone still waits after their votes if a later signal demands a person.
pub fn people_needed(info: &ApprovalInfo) -> u32 {
    let is_reviewed = info.reviewers.iter().all(|reviewer| info.reviewed_by.contains(reviewer));
    info.required.max((info.status == PENDING && is_reviewed).into())
}

/// A digest of the call as it was shown. Another approver's `modify` changes the arguments and keeps the request's id.
pub fn binding(info: &ApprovalInfo) -> String {
    let terms = json!([info.approval_id, info.tool, info.subject, info.on_behalf_of]).to_string();
    sha256(&[terms.as_bytes(), &info.inputs]).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_that_waits_after_all_reviews_needs_a_person() {
        let reviewers = vec!["check".to_owned()];
        let asked = ApprovalInfo { status: PENDING.to_owned(), reviewers: reviewers.clone(), ..Default::default() };
        let reviewed = ApprovalInfo { reviewed_by: reviewers, ..asked.clone() };
        let granted = ApprovalInfo { status: GRANTED.to_owned(), ..reviewed.clone() };
        assert_eq!([&asked, &reviewed, &granted].map(people_needed), [0, 1, 0]);
    }
}
