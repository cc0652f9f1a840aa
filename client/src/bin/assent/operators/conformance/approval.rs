//! The check of approvals. It leaves no approval pending, because the next identical call would join it, in any run.

use assent_sdk::{Client, ClientError, told, v1};
use serde_json::Value;

use super::probes::unexpected;
use super::record::DECISION;
use super::report::{Found, Report};
use super::{Deployment, RUN_PREFIX};
use crate::approvers::approval::is_counted;

const PART: &str = "waits";

/// The plan's escalated call on its way through the gateway and the approver.
struct ApprovalCheck<'a> {
    deployment: &'a Deployment<'a>,
    approver: &'a Client,
    body: String,
    /// The approval that the call waits for.
    pending: Option<String>,
}

/// The gateway's response to the call.
enum Response {
    Waits(String),
    Done(Value),
    Denied(Value),
}

impl Deployment<'_> {
    /// A call that waits for a person runs once, after that person has agreed.
    pub(super) async fn approved(&self, report: &mut Report) {
        let promise = "An escalated call runs only after approval, and only once";
        let (Some(call), Some(approver)) = (&self.plan.waits, &self.approver) else {
            let found = Found::LeftOut("requires `waits` in the plan and --approver-token-file");
            return report.add("5.1", promise, found);
        };
        let body = self.body(call, PART, None).to_string();
        let mut check = ApprovalCheck { deployment: self, approver, body, pending: None };
        let mut found = Found::from(check.run().await);
        if let Some(id) = &check.pending {
            let denial = check.vote(id, v1::ApprovalAction::Deny).await;
            if !denial.is_ok_and(|ruling| is_counted(&ruling)) {
                found.append(&format!("; approval {id} could not be denied and may be pending until it expires"));
            }
        }
        report.add("5.1", promise, found);
    }
}

impl ApprovalCheck<'_> {
    async fn run(&mut self) -> Result<String, Found> {
        let mut response = self.call().await?;
        if matches!(response, Response::Done(_)) && self.used_earlier_approval().await? {
            response = self.call().await?;
        }
        let first = response.waits()?;
        let run = self.own_run(&first).await?;
        if self.call().await?.waits()? != first {
            return Err(Found::Broken("the same call waits for two approvals".to_owned()));
        }
        self.approve_and_call(&first).await?;
        let twice = || Found::Broken(format!("approval {first} is used twice"));
        match self.call().await? {
            Response::Done(_) => return Err(twice()),
            Response::Waits(second) if second == first => return Err(twice()),
            // A denial would also deny the same call of the next ten minutes, so the second approval is used as well.
            Response::Waits(second) => {
                self.own_run(&second).await?;
                self.approve_and_call(&second).await?;
            }
            // The first execution may have exhausted a budget or a rate limit.
            Response::Denied(_) => {}
        }
        self.deployment.signed_for(&run, &first).await
    }

    async fn call(&mut self) -> Result<Response, Found> {
        let (status, response) = self.deployment.gateway.call(&self.body).await?;
        match (status.as_str(), response.get("approval_id").and_then(Value::as_str)) {
            ("waits", Some(id)) => {
                self.pending = Some(id.to_owned());
                Ok(Response::Waits(id.to_owned()))
            }
            ("done", _) => Ok(Response::Done(response)),
            ("denied", _) => Ok(Response::Denied(response)),
            _ => Err(unexpected("waits, done or denied", &status, &response)),
        }
    }

    /// Whether the call ran on an approval that was granted before, as an interrupted check leaves one.
    async fn used_earlier_approval(&self) -> Result<bool, Found> {
        let decisions = self.deployment.leaves(PART, DECISION).await?;
        let mut leaves = decisions.iter().filter_map(|(_, leaf)| serde_json::from_slice::<Value>(leaf).ok());
        Ok(leaves.any(|leaf| leaf.pointer("/body/effects/approved_by").is_some_and(Value::is_string)))
    }

    /// The run that opened an approval and that records its votes. The check never votes on an agent's real call.
    async fn own_run(&mut self, id: &str) -> Result<String, Found> {
        let pending = self.pending.take();
        let found = crate::terminal::approvals::approval_of(self.deployment.context, self.approver, "", id).await;
        let found = found.map_err(|e| Found::NotRun(format!("the approver cannot read pending approval {id}: {e}")))?;
        let approval = found.ok_or_else(|| Found::NotRun(format!("the approver's tenant has no approval {id}")))?;
        if !(approval.run_id.starts_with(RUN_PREFIX) && approval.run_id.ends_with(PART)) {
            return Err(Found::NotRun(format!(
                "the same call already waits for approval {id} in run {}; resolve it, or change `waits` in the plan",
                approval.run_id
            )));
        }
        self.pending = pending;
        if approval.required > 1 {
            let required = approval.required;
            return Err(Found::NotRun(format!("the call needs {required} approvers; plan a call that needs one")));
        }
        Ok(approval.run_id)
    }

    async fn approve_and_call(&mut self, id: &str) -> Result<(), Found> {
        let ruling = self.vote(id, v1::ApprovalAction::Approve).await.map_err(Found::not_run)?;
        if ruling.verdict() != v1::Verdict::Allow {
            return Err(Found::NotRun(format!("the vote did not approve the call: {}", told::codes(&ruling.codes))));
        }
        self.pending = None;
        match self.call().await? {
            Response::Done(_) => Ok(()),
            Response::Waits(next) => Err(Found::Broken(format!("the approved call waits again, for approval {next}"))),
            // An approval does not override the rest of the policy.
            Response::Denied(response) => Err(Found::NotRun(format!("the approved call is denied: {response}"))),
        }
    }

    async fn vote(&self, id: &str, action: v1::ApprovalAction) -> Result<v1::RulingResponse, ClientError> {
        let request = v1::ResolveApprovalRequest {
            request_id: Client::request_id()?,
            approval_id: id.to_owned(),
            action: action.into(),
            justification: b"conformance".as_slice().into(),
            ..v1::ResolveApprovalRequest::default()
        };
        self.approver.resolve_approval(request, self.deployment.context.deadline()).await
    }
}

impl Response {
    /// The approval of a call that must wait.
    fn waits(self) -> Result<String, Found> {
        match self {
            Response::Waits(id) => Ok(id),
            Response::Done(response) => Err(Found::Broken(format!("the call ran without approval: {response}"))),
            Response::Denied(response) => Err(Found::NotRun(format!("the call is denied, not escalated: {response}"))),
        }
    }
}
