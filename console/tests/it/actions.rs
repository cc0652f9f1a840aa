//! Commands with which the tests of the index and of notifications create entries.

use assent_sdk::v1;

use crate::harness::{World, deadline};

impl World {
    /// A call that is allowed, redeemed and completed. Returns the position of its decision.
    pub async fn executed(&self, run: &str, tool: &str, arguments: &str) -> u64 {
        self.reported(run, tool, arguments, v1::Completion::Success).await
    }

    /// The same with any outcome.
    pub async fn reported(&self, run: &str, tool: &str, arguments: &str, status: v1::Completion) -> u64 {
        let (agent, decision) = (self.client("agent"), self.call(run, tool, arguments).await);
        let (seq, decision_id, request_salt) = (decision.seq, decision.decision_id, decision.request_salt);
        let (environment, inputs) = ("prod".to_owned(), arguments.to_owned().into());
        let call = Some(v1::EvaluateRequest { environment, tool: tool.into(), inputs, ..Default::default() });
        let redeem =
            v1::RedeemRequest { seq, decision_id: decision_id.clone(), request_salt, call, ..Default::default() };
        agent.redeem(redeem, deadline()).await.unwrap();
        let status = status.into();
        let complete = v1::CompleteRequest { seq, decision_id, status, duration_ms: 7, ..Default::default() };
        agent.complete(complete, deadline()).await.unwrap();
        seq
    }

    pub async fn resolve(&self, approval: &str, action: v1::ApprovalAction) {
        let request =
            v1::ResolveApprovalRequest { approval_id: approval.into(), action: action.into(), ..Default::default() };
        self.client("approver").resolve_approval(request, deadline()).await.unwrap();
    }

    pub async fn quarantine_run(&self, run: &str) {
        let mode = v1::RunMode::Quarantined.into();
        let request = v1::SetRunModeRequest { tenant: "acme".into(), run_id: run.into(), mode, ..Default::default() };
        self.client("admin").set_run_mode(request, deadline()).await.unwrap();
    }

    /// Engages the kill switch of a tool.
    pub async fn kill_tool(&self, tenant: &str, tool: &str) {
        let [tenant, target, name] = [tenant, "tool", tool].map(str::to_owned);
        let request = v1::SetKillSwitchRequest { tenant, target, name, engaged: true, ..Default::default() };
        self.client("operator").set_kill_switch(request, deadline()).await.unwrap();
    }
}
