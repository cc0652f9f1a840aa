//! Concurrent clients that race for redemptions, approvals and budgets at different nodes, and record what they are told.
//!
//! They use plain gRPC: the client library retries what was not accepted, which would hide a false "nothing was recorded".

use std::sync::Arc;
use std::time::Duration;

use assent_chaos_tests::support::dice::Dice;
use assent_chaos_tests::support::raw_client::with_token;
use assent_chaos_tests::support::real_cluster::token_of;
use assent_sdk::{Client, v1};
use futures::future::{OptionFuture, join_all};
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, JoinSet};
use tonic::transport::Channel;
use tonic::{Response, Status};
use v1::approvals_client::ApprovalsClient;
use v1::execution_client::ExecutionClient;
use v1::ledger_client::LedgerClient;

use super::history::{Answer, Call, Operation, Outcome, Recorder};
use super::schedule::below;

/// The tenant's policy.
pub const POLICY: &str = r#"
name: nemesis
version: "1"
tools:
  - {name: read, class: bank, action: use, inputs: {id: {type: string}}}
  - {name: pay, class: bank, action: use, inputs: {id: {type: string}}}
  - {name: grant, class: bank, action: use, inputs: {id: {type: string}}}
  - {name: wire, class: bank, action: use, inputs: {id: {type: string}}}
principals:
  - {subject: agent, capabilities: [{class: bank, actions: [use]}]}
budgets:
  - {id: payments, scope: run, limit: 2, match: {tool: pay}}
  - {id: grants, scope: tenant, limit: 8, match: {tool: grant}}
rules:
  - {id: wires-need-approval, match: {tool: wire}, decision: escalate}
  - {id: the-rest, match: {tool: [read, pay, grant]}, decision: allow}
"#;
/// The limit of each run's budget for `pay`.
pub const PAYMENTS_MAX: usize = 2;
/// The limit of the tenant's budget for `grant`.
pub const GRANTS_MAX: usize = 8;
/// Credentials of the agents. An entry names its redeemer but not the request id, so each of them redeems a decision at most once.
pub const EXECUTORS: [&str; 3] = ["executor-0", "executor-1", "executor-2"];
/// Credentials and subjects of the approvers. Each votes at most once on an approval, for the same reason.
pub const APPROVERS: [&str; 3] = ["approver-0", "approver-1", "approver-2"];

/// Timeouts of successive attempts. They grow so that calls also succeed on a slow machine.
const ATTEMPT_SECONDS: [u64; 4] = [1, 2, 4, 15];
/// Other clients wait for the node's own response, to learn what it claims about a call that a fault interrupted.
const PATIENT_ATTEMPT_SECONDS: [u64; 4] = [15; 4];
const RETRY_PAUSE: Duration = Duration::from_millis(400);
/// During a fault, races start at this interval without waiting for earlier ones, so one hanging node does not stop the load on the others.
const RACE_INTERVAL: Duration = Duration::from_millis(200);
const RACES_MAX: usize = 16;

/// The key of a redemption or a vote.
pub fn key_of(resource: &str, credential: &str) -> String {
    format!("{resource} by {credential}")
}

/// The key of the decision that follows an approval.
pub fn approved_key(request_id: &str) -> String {
    format!("{request_id} approved")
}

/// A connection to each node, bypassing the proxies: clients reach both sides of a partition.
#[derive(Clone)]
pub struct Clients {
    channels: Vec<Channel>,
    recorder: Arc<Recorder>,
    attempt_seconds: [u64; 4],
}

impl Clients {
    pub const fn new(channels: Vec<Channel>, recorder: Arc<Recorder>) -> Self {
        Clients { channels, recorder, attempt_seconds: ATTEMPT_SECONDS }
    }

    /// Whether this node acknowledges a new call.
    pub async fn probe(&self, node: usize) -> bool {
        let request = new_call("read", &new_id());
        self.evaluate(Operation::Evaluate, &request, Route { first: node, stride: 0 }).await.is_some()
    }

    async fn race_for_redemption(self, node: usize) {
        let request = new_call("read", &new_id());
        if let Some(decision) = self.evaluate(Operation::Evaluate, &request, Route::from(node)).await {
            self.redeem_concurrently(&request, &decision, node).await;
        }
    }

    /// Two approvers approve. A third withdraws the approval while the agent repeats the call or executors race for it.
    async fn race_for_approval(self, node: usize) {
        let request = new_call("wire", &new_id());
        let Some(waiting) = self.evaluate(Operation::Escalate, &request, Route::from(node)).await else { return };
        let approval = waiting.terms.unwrap_or_default().approval_id;
        if approval.is_empty() {
            return;
        }
        let vote = |n: usize, action| self.vote(&approval, APPROVERS[n], action, node + n);
        let approvals = join_all([0, 1].map(|n| vote(n, v1::ApprovalAction::Approve))).await;
        if !approvals.iter().flatten().any(|ruling| ruling.codes.iter().any(|code| code.name == "APPROVED")) {
            return;
        }
        let withdraw = || vote(2, v1::ApprovalAction::Deny);
        // The withdrawal races with the decision at one node, and with the redemptions at the others.
        let is_early = node == 0;
        let start = self.evaluate(Operation::Collect, &request, Route::from(node + 1));
        let (started, _) = tokio::join!(start, OptionFuture::from(is_early.then(withdraw)));
        if let Some(decision) = started.filter(|decision| decision.verdict() == v1::Verdict::Allow) {
            let redeem = self.redeem_concurrently(&request, &decision, node);
            tokio::join!(redeem, OptionFuture::from((!is_early).then(withdraw)));
        }
    }

    /// One more payment than the run's budget allows, and a call on the budget that the whole tenant shares.
    async fn race_for_budget(self, node: usize) {
        let run = new_id();
        let mut requests: Vec<_> = (0..=PAYMENTS_MAX).map(|_| new_call("pay", &run)).collect();
        requests.push(new_call("grant", &new_id()));
        let calls = requests.iter().enumerate();
        join_all(calls.map(|(n, request)| self.evaluate(Operation::Spend, request, Route::from(node + n)))).await;
    }

    async fn redeem_concurrently(&self, call: &v1::EvaluateRequest, decision: &v1::EvaluateResponse, node: usize) {
        join_all((0..EXECUTORS.len()).map(|n| self.redeem(call, decision, EXECUTORS[n], node + n))).await;
    }

    async fn evaluate(
        &self,
        operation: Operation,
        request: &v1::EvaluateRequest,
        route: Route,
    ) -> Option<v1::EvaluateResponse> {
        let id = &request.request_id;
        let key = if operation == Operation::Collect { approved_key(id) } else { id.clone() };
        let send = |channel| {
            let request = with_token(&token_of(EXECUTORS[0]), request.clone());
            async move { LedgerClient::new(channel).evaluate(request).await }
        };
        self.call(operation, key, &request.run_id, route, send).await
    }

    async fn redeem(&self, call: &v1::EvaluateRequest, decision: &v1::EvaluateResponse, executor: &str, node: usize) {
        let request = v1::RedeemRequest {
            request_id: new_id(),
            decision_id: decision.decision_id.clone(),
            seq: decision.seq,
            call: Some(call.clone()),
            request_salt: decision.request_salt.clone(),
            ..Default::default()
        };
        let send = |channel| {
            let request = with_token(&token_of(executor), request.clone());
            async move { ExecutionClient::new(channel).redeem(request).await }
        };
        let id = &decision.decision_id;
        self.call(Operation::Redeem, key_of(id, executor), id, Route::from(node), send).await;
    }

    async fn vote(
        &self,
        approval: &str,
        approver: &str,
        action: v1::ApprovalAction,
        node: usize,
    ) -> Option<v1::RulingResponse> {
        let request = v1::ResolveApprovalRequest {
            request_id: new_id(),
            approval_id: approval.to_owned(),
            action: action.into(),
            justification: b"reviewed".to_vec().into(),
            ..Default::default()
        };
        let send = |channel| {
            let request = with_token(&token_of(approver), request.clone());
            async move { ApprovalsClient::new(channel).resolve(request).await }
        };
        self.call(Operation::Vote, key_of(approval, approver), approval, Route::from(node), send).await
    }

    /// Sends a request and records the outcome. It is retried only once an outcome was unknown, so "not recorded" stays checkable.
    async fn call<R, F>(
        &self,
        operation: Operation,
        key: String,
        resource: &str,
        route: Route,
        send: impl Fn(Channel) -> F,
    ) -> Option<R>
    where
        F: Future<Output = Result<Response<R>, Status>>,
        R: Clone + Into<Answer>,
    {
        let (start, mut nodes, mut response) = (self.recorder.now(), Vec::new(), None);
        let mut outcome = Outcome::Unknown(String::new());
        for (attempt, seconds) in self.attempt_seconds.into_iter().enumerate() {
            let node = (route.first + attempt * route.stride) % self.channels.len();
            nodes.push(node);
            let sent = tokio::time::timeout(Duration::from_secs(seconds), send(self.channels[node].clone())).await;
            outcome = match sent.unwrap_or_else(|_| Err(Status::deadline_exceeded(""))) {
                Ok(answer) => Outcome::Acknowledged(response.insert(answer.into_inner()).clone().into()),
                Err(status) => failure(&status, attempt),
            };
            if !matches!(outcome, Outcome::Unknown(_)) {
                break;
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        let call =
            Call { key, operation, resource: resource.to_owned(), nodes, start, end: self.recorder.now(), outcome };
        self.recorder.update(|history| history.calls.push(call));
        response
    }
}

/// The node of the first attempt, and how many nodes further each retry goes.
#[derive(Clone, Copy)]
struct Route {
    first: usize,
    stride: usize,
}

impl From<usize> for Route {
    fn from(first: usize) -> Self {
        Route { first, stride: 1 }
    }
}

/// A refusal of a retry says nothing about the earlier attempts.
fn failure(status: &Status, attempt: usize) -> Outcome {
    let metadata = |key: &str| status.metadata().get(key).and_then(|value| value.to_str().ok());
    let code = metadata("assent-code").map_or_else(|| format!("{:?}", status.code()), str::to_owned);
    match metadata("assent-write") {
        Some("refused" | "not-accepted") if attempt == 0 => Outcome::NotRecorded(code),
        _ => Outcome::Unknown(code),
    }
}

impl From<v1::EvaluateResponse> for Answer {
    fn from(decision: v1::EvaluateResponse) -> Self {
        let v1::EvaluateResponse { seq, decision_id: event_id, verdict, codes, receipt, .. } = decision;
        v1::RulingResponse { seq, event_id, verdict, codes, receipt, ..Default::default() }.into()
    }
}

impl From<v1::RulingResponse> for Answer {
    fn from(ruling: v1::RulingResponse) -> Self {
        let verdict = format!("{:?}", ruling.verdict()).to_lowercase();
        let codes = ruling.codes.into_iter().map(|code| code.name).collect();
        Answer { seq: ruling.seq, event_id: ruling.event_id, verdict, codes, receipt: ruling.receipt }
    }
}

pub fn new_id() -> String {
    Client::request_id().unwrap()
}

pub fn new_call(tool: &str, run: &str) -> v1::EvaluateRequest {
    let request_id = new_id();
    v1::EvaluateRequest {
        inputs: format!(r#"{{"id":"{request_id}"}}"#).into_bytes().into(),
        request_id,
        environment: "prod".to_owned(),
        subject: "agent".to_owned(),
        run_id: run.to_owned(),
        tool: tool.to_owned(),
        ..Default::default()
    }
}

/// A task that keeps starting races.
pub struct Workload {
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Workload {
    pub fn start(clients: Clients, seed: u64) -> Self {
        let (stop, mut stopped) = oneshot::channel();
        let task = tokio::spawn(async move {
            let (mut dice, mut races) = (Dice::new(!seed), JoinSet::new());
            while tokio::time::timeout(RACE_INTERVAL, &mut stopped).await.is_err() {
                while let Some(ended) = races.try_join_next() {
                    ended.unwrap();
                }
                // Without a fault, races pile up only on a slow machine, where more load would keep the cluster from recovering.
                let faulty = clients.recorder.update(|history| history.faults.iter().any(|f| f.end == f.start));
                let limit = if faulty { RACES_MAX } else { 1 };
                if races.len() < limit {
                    let node = below(&mut dice, clients.channels.len());
                    let attempt_seconds = [ATTEMPT_SECONDS, PATIENT_ATTEMPT_SECONDS][below(&mut dice, 2)];
                    let clients = Clients { attempt_seconds, ..clients.clone() };
                    match dice.below(3) {
                        0 => races.spawn(clients.race_for_redemption(node)),
                        1 => races.spawn(clients.race_for_approval(node)),
                        _ => races.spawn(clients.race_for_budget(node)),
                    };
                }
            }
            races.join_all().await;
        });
        Workload { stop, task }
    }

    /// Waits for the races in flight, so that the history is complete.
    pub async fn stop(self) {
        let _ = self.stop.send(());
        self.task.await.unwrap();
    }
}
