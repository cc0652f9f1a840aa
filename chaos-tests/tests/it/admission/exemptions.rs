//! Outcomes, kill switches, revocations and erasures pass every quota, but give no unbounded way around it.

use std::sync::Arc;

use assent_chaos_tests::support::commands::{ENVIRONMENT, SUBJECT};
use assent_proto::v1::execution_client::ExecutionClient;
use assent_sdk::guard::{Guard, Scope};

use super::*;

const RATE: &str = "requests_per_second";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn protective_commands_and_outcomes_pass_once() {
    let real = RealCluster::create("admission-exempt", |spec| spec.nodes = 1).await;
    add_admin(&real).await;
    let node = connect(&real, 0).await;
    let (mut control, mut execution) = (ControlClient::new(node.channel()), ExecutionClient::new(node.channel()));
    let running = node.evaluate(&token_of(TENANT), started(call(0))).await.unwrap();
    set_quota(&real, RATE, 0).await;

    let outcome = outcome_of(&running);
    for is_retry in [false, true] {
        let ruling = execution.complete(as_agent(outcome.clone())).await.unwrap().into_inner();
        assert_eq!((ruling.verdict(), ruling.replayed), (v1::Verdict::Allow, is_retry));
    }
    assert_exceeds(execution.complete(as_agent(outcome_of(&running))).await, RATE);

    control.set_kill_switch(as_admin(kill_switch("tool", "crm.read", true))).await.unwrap();
    assert_code(control.set_kill_switch(as_admin(kill_switch("tool", "crm.read", true))).await, "UNCHANGED");
    assert_exceeds(control.set_kill_switch(as_admin(kill_switch("tool", "crm.read", false))).await, RATE);
    let justification = vec![b'x'; 250_000];
    let mut passed = 0;
    for number in 0..20 {
        let switch = kill_switch("agent", &format!("made-up-{number}"), true);
        let switch = v1::SetKillSwitchRequest { justification: justification.clone().into(), ..switch };
        passed += usize::from(control.set_kill_switch(as_admin(switch)).await.is_ok());
    }
    assert_eq!(passed, 17, "the allowance is 4 MiB");

    control.set_kill_switch(as_admin(kill_switch("tenant", "", true))).await.unwrap();
    let erased = control.erase_payload(as_admin(erasure(&real, running.seq).await)).await.unwrap().into_inner();
    assert_code(control.erase_payload(as_admin(erasure(&real, running.seq).await)).await, "UNCHANGED");
    assert_exceeds(control.erase_payload(as_admin(erasure(&real, erased.first_seq).await)).await, RATE);
    AdminClient::new(node.channel()).revoke_credential(as_admin(revocation("agents"))).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unknown_outcomes_and_suspensions_cannot_be_repeated_for_free() {
    use v1::Completion::{Success, Suspended, Unknown};
    let real = RealCluster::create("admission-unknown", |spec| spec.nodes = 1).await;
    let node = connect(&real, 0).await;
    let running = node.evaluate(&token_of(TENANT), started(call(0))).await.unwrap();
    set_quota(&real, RATE, 0).await;
    let mut passed = Vec::new();
    for status in [Suspended, Suspended, Unknown, Unknown, Suspended, Unknown, Suspended, Success] {
        let result = ExecutionClient::new(node.channel()).complete(as_agent(outcome_with(&running, status))).await;
        passed.push(result.is_ok());
    }
    assert_eq!(passed, [true, false, true, false, true, false, false, true]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_whose_only_step_is_refused_is_closed() {
    let real = RealCluster::create("admission-close", |spec| spec.nodes = 1).await;
    set_quota(&real, "open_runs", 1).await;
    // Opening the run uses up this rate for more than a minute.
    set_quota(&real, "bytes_per_second", 1).await;
    let guard = Guard::new(Arc::new(real.agent(TENANT)), String::new());
    let scope = Scope { environment: ENVIRONMENT.into(), subject: SUBJECT.into(), run: String::new(), agent: None };
    let error = guard.record_in_new_run(&scope, "list", "test", "content").await.unwrap_err();
    assert!(error.to_string().contains("bytes_per_second"), "{error}");
    for kind in ["assent.run.opened", "assent.run.closed"] {
        let request = v1::EntriesRequest { tenant: TENANT.into(), r#type: kind.into(), ..Default::default() };
        let entries = real.cluster.client().unwrap().entries(request, deadline()).await.unwrap();
        assert_eq!(entries.collect().await.unwrap().len(), 1, "{kind}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disabled_tenant_adds_little_without_a_quota_and_before_version_13() {
    let real =
        RealCluster::create("admission-disabled", |spec| (spec.nodes, spec.kernel_version) = (1, Some(12))).await;
    let (node, token, operator) = (connect(&real, 0).await, token_of(TENANT), real.cluster.client().unwrap());
    let running = node.evaluate(&token, started(call(0))).await.unwrap();
    let disable = async |disabled| {
        let request = v1::SetTenantDisabledRequest { request_id: id(), tenant: TENANT.into(), disabled };
        operator.set_tenant_disabled(request, deadline()).await.unwrap();
    };
    let large = || v1::EvaluateRequest { inputs: format!(r#"{{"n":1{}}}"#, " ".repeat(250_000)).into(), ..call(0) };
    disable(true).await;
    for _ in 0..5 {
        assert_eq!(node.evaluate(&token, large()).await.unwrap().verdict(), v1::Verdict::Deny);
    }
    assert_exceeds(node.evaluate(&token, call(1)).await, "is disabled");
    ExecutionClient::new(node.channel()).complete(as_agent(outcome_of(&running))).await.unwrap();
    disable(false).await;
    for _ in 0..6 {
        node.evaluate(&token, large()).await.unwrap();
    }
}
