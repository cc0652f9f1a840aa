//! A count refuses only the commands that would add to it, and what frees it passes.

use assent_chaos_tests::support::commands::{ENVIRONMENT, SUBJECT};
use assent_kernel::bundle::bundle_hash;
use assent_proto::v1::memory_client::MemoryClient;
use futures::future::join_all;

use super::*;

const POLICY: &str = "
name: counts
version: 1
tools:
  - {name: crm.read, class: crm, action: read, inputs: {n: {type: integer}}}
  - {name: crm.pay, class: crm, action: read, inputs: {n: {type: integer}}}
principals: [{subject: 'agent-*', capabilities: [{class: crm, actions: [read]}]}]
memory: [{namespace: notes, readers: agent-1, writers: agent-1}]
rules:
  - {id: pay, match: {tool: crm.pay}, decision: escalate}
  - {id: read, match: {tool: crm.read}, decision: allow}
";

async fn start(name: &str) -> (RealCluster, RawClient) {
    let real = RealCluster::create(name, |spec| spec.nodes = 1).await;
    let operator = real.cluster.client().unwrap();
    let offer = v1::OfferBundleRequest { tenant: TENANT.into(), source: POLICY.into(), ..Default::default() };
    operator.offer_bundle(offer, deadline()).await.unwrap();
    let (environment, bundle_hash) = (ENVIRONMENT.into(), bundle_hash(POLICY.as_bytes()).0.to_vec().into());
    let activation =
        v1::ActivateBundleRequest { tenant: TENANT.into(), environment, bundle_hash, ..Default::default() };
    operator.activate_bundle(activation, deadline()).await.unwrap();
    let node = connect(&real, 0).await;
    (real, node)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_burst_opens_no_more_runs_than_the_quota_and_open_runs_keep_working() {
    let (real, node) = start("admission-runs").await;
    let token = token_of(TENANT);
    let in_run = |run: &str| node.evaluate(&token, v1::EvaluateRequest { run_id: run.into(), ..call(0) });
    set_quota(&real, "open_runs", 5).await;
    assert!(join_all((0..20).map(|_| in_run("shared"))).await.iter().all(Result::is_ok));
    let burst = join_all((0..40).map(|run| in_run(&format!("run-{run}")))).await;
    let opened = burst.iter().filter(|result| result.is_ok()).count();
    assert!((1..=4).contains(&opened), "{burst:?}");
    // A run that is recorded but not yet answered counts twice for a moment.
    for run in opened..4 {
        in_run(&format!("late-{run}")).await.unwrap();
    }
    assert_exceeds(in_run("another").await, "open_runs (limit 5); close finished runs");
    assert_exceeds(node.evaluate(&token, call(0)).await, "open_runs");
    in_run("shared").await.unwrap();
    let close = v1::CloseRunRequest { request_id: id(), run_id: "shared".into(), subject: SUBJECT.into() };
    real.agent(TENANT).close_run(close, deadline()).await.unwrap();
    in_run("another").await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_approval_frees_a_waiting_call_and_an_outcome_a_running_one() {
    let (real, node) = start("admission-calls").await;
    let (token, operator) = (token_of(TENANT), real.cluster.client().unwrap());
    operator.register_credential(credential("ada", "approver"), deadline()).await.unwrap();
    set_quota(&real, "waiting_calls", 1).await;
    set_quota(&real, "running_calls", 1).await;
    let pay = |number| v1::EvaluateRequest { tool: "crm.pay".into(), ..call(number) };

    let first = started(pay(1));
    let waiting = node.evaluate(&token, first.clone()).await.unwrap();
    assert_exceeds(node.evaluate(&token, pay(2)).await, "waiting_calls");
    assert_eq!(node.evaluate(&token, pay(1)).await.unwrap().verdict(), v1::Verdict::Escalate, "the same call");
    let running = node.evaluate(&token, started(call(3))).await.unwrap();
    assert_exceeds(node.evaluate(&token, started(call(4))).await, "running_calls");
    let unredeemed = call(5);
    node.evaluate(&token, unredeemed.clone()).await.unwrap();
    assert_exceeds(node.evaluate(&token, started(unredeemed)).await, "running_calls");

    let (approval_id, action) = (waiting.terms.unwrap().approval_id, v1::ApprovalAction::Approve.into());
    let approver = operator.with_token(&token_of("ada"), Some(TENANT.into())).unwrap();
    approver
        .resolve_approval(v1::ResolveApprovalRequest { approval_id, action, ..Default::default() }, deadline())
        .await
        .unwrap();
    assert_eq!(node.evaluate(&token, started(pay(2))).await.unwrap().verdict(), v1::Verdict::Escalate);
    assert_exceeds(node.evaluate(&token, first.clone()).await, "running_calls");
    real.agent(TENANT).complete(outcome_of(&running), deadline()).await.unwrap();
    assert_eq!(node.evaluate(&token, first).await.unwrap().redemption.unwrap().verdict(), v1::Verdict::Allow);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn beyond_a_quota_an_approval_is_withdrawn_a_run_quarantined_and_a_hold_placed() {
    let (real, node) = start("admission-withdraw").await;
    let (token, operator) = (token_of(TENANT), real.cluster.client().unwrap());
    operator.register_credential(credential("ada", "approver"), deadline()).await.unwrap();
    add_admin(&real).await;
    let pay = started(v1::EvaluateRequest { tool: "crm.pay".into(), ..call(1) });
    let approval_id = node.evaluate(&token, pay.clone()).await.unwrap().terms.unwrap().approval_id;
    node.evaluate(&token, v1::EvaluateRequest { run_id: "suspect".into(), ..call(2) }).await.unwrap();
    let vote = async |action: v1::ApprovalAction| {
        let (approval_id, action) = (approval_id.clone(), action.into());
        let vote = v1::ResolveApprovalRequest { request_id: id(), approval_id, action, ..Default::default() };
        v1::approvals_client::ApprovalsClient::new(node.channel()).resolve(with_token(&token_of("ada"), vote)).await
    };
    vote(v1::ApprovalAction::Approve).await.unwrap();
    set_quota(&real, "requests_per_second", 0).await;

    vote(v1::ApprovalAction::Deny).await.unwrap();
    assert!(vote(v1::ApprovalAction::Deny).await.is_err(), "a vote that does not count is not exempt");
    let mode = |mode: v1::RunMode| {
        let (tenant, run_id, justification) = (TENANT.into(), "suspect".into(), "incident".into());
        as_admin(v1::SetRunModeRequest { request_id: id(), tenant, run_id, mode: mode.into(), justification })
    };
    let mut runs = v1::runs_client::RunsClient::new(node.channel());
    assert_exceeds(runs.set_mode(mode(v1::RunMode::Normal)).await, "requests_per_second");
    runs.set_mode(mode(v1::RunMode::Quarantined)).await.unwrap();
    let hold =
        v1::PlaceHoldRequest { request_id: id(), tenant: TENANT.into(), name: "case".into(), ..Default::default() };
    ControlClient::new(node.channel()).place_hold(as_admin(hold)).await.unwrap();

    set_quota(&real, "requests_per_second", 1_000).await;
    assert_eq!(node.evaluate(&token, pay).await.unwrap().verdict(), v1::Verdict::Deny);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suspended_call_keeps_its_place_and_an_unknown_outcome_frees_it() {
    let (real, node) = start("admission-resume").await;
    let (token, agent) = (token_of(TENANT), real.agent(TENANT));
    let in_run = |number| v1::EvaluateRequest { run_id: "run".into(), ..call(number) };
    set_quota(&real, "running_calls", 1).await;
    let first = node.evaluate(&token, started(in_run(0))).await.unwrap();
    agent.complete(outcome_with(&first, v1::Completion::Suspended), deadline()).await.unwrap();
    let resumption = in_run(0);
    node.evaluate(&token, resumption.clone()).await.unwrap();
    assert_exceeds(node.evaluate(&token, started(in_run(1))).await, "running_calls");
    let resumed = node.evaluate(&token, started(resumption)).await.unwrap();
    assert_eq!(resumed.redemption.as_ref().unwrap().verdict(), v1::Verdict::Allow);

    agent.complete(outcome_with(&resumed, v1::Completion::Unknown), deadline()).await.unwrap();
    node.evaluate(&token, started(in_run(2))).await.unwrap();
    agent.complete(outcome_of(&resumed), deadline()).await.unwrap();
    assert_exceeds(node.evaluate(&token, started(in_run(3))).await, "running_calls");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn values_and_credentials_can_be_replaced_at_their_limits() {
    let (real, node) = start("admission-values").await;
    let (mut memory, mut admin) = (MemoryClient::new(node.channel()), AdminClient::new(node.channel()));
    let (environment, namespace, subject) = (ENVIRONMENT.into(), "notes".into(), SUBJECT.into());
    let act = Some(v1::MemoryAct { environment, namespace, subject, ..Default::default() });
    let write = |key: &str| {
        let (act, key, value) = (act.clone(), key.into(), "{}".into());
        as_agent(v1::MemoryWriteRequest { request_id: id(), act, key, value, ..Default::default() })
    };
    set_quota(&real, "memory_values", 1).await;
    for _ in 0..2 {
        assert_eq!(memory.write(write("a")).await.unwrap().into_inner().verdict(), v1::Verdict::Allow);
    }
    assert_exceeds(memory.write(write("b")).await, "memory_values");
    memory
        .forget(as_agent(v1::MemoryForgetRequest { request_id: id(), act: act.clone(), key: "a".into() }))
        .await
        .unwrap();
    memory.write(write("b")).await.unwrap();

    add_admin(&real).await;
    set_quota(&real, "credentials", 2).await;
    assert_exceeds(admin.register_credential(as_admin(credential("ada", "approver"))).await, "credentials");
    admin.revoke_credential(as_admin(revocation("agents"))).await.unwrap();
    admin.register_credential(as_admin(credential("ada", "approver"))).await.unwrap();
}
