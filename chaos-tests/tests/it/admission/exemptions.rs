//! Outcomes, kill switches, revocations and erasures pass every quota, but give no unbounded way around it.

use assent_proto::v1::execution_client::ExecutionClient;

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
    for engaged in [true, false] {
        assert_exceeds(control.set_kill_switch(as_admin(kill_switch("tool", "crm.read", engaged))).await, RATE);
    }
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
    assert_exceeds(control.erase_payload(as_admin(erasure(&real, running.seq).await)).await, RATE);
    assert_exceeds(control.erase_payload(as_admin(erasure(&real, erased.first_seq).await)).await, RATE);
    AdminClient::new(node.channel()).revoke_credential(as_admin(revocation("agents"))).await.unwrap();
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
