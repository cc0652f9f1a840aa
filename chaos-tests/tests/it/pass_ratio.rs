//! Invariant: every response to a call carries the contract's pass ratio that its entry records.

use assent_chaos_tests::support::commands::SUBJECT;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_sdk::{Client, Deadline, told, v1};

use super::recovery::{assent, done};

const POLICY: &str = "
name: ratio
version: 1
tools: [{name: crm.read, class: crm, action: read, inputs: {n: {type: integer}}}]
principals: [{subject: 'agent-*', capabilities: [{class: crm, actions: [read]}]}]
contract: [{id: few, tools: [crm.read], require: [{argument: n, op: '<=', value: 100}, {argument: n, op: '>', value: 0}]}]
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_and_repeated_responses_carry_the_pass_ratio() {
    let real = RealCluster::create("ratio", |spec| spec.nodes = 1).await;
    std::fs::write(real.dir().join("policy.yaml"), POLICY).unwrap();
    done(assent(&real, "policy activate policy.yaml --tenant acme --environment prod").await);
    let (agent, deadline) = (real.agent(TENANT), || Deadline::after(CALL_MAX));
    for (inputs, ratio) in [(r#"{"n":5}"#, Some(1_000)), (r#"{"n":500}"#, Some(500)), ("{}", Some(0)), ("[", None)] {
        let request_id = Client::request_id().unwrap();
        let call = v1::EvaluateRequest { request_id, inputs: inputs.into(), ..allowed_call(1) };
        assert_eq!(agent.check(call.clone(), deadline()).await.unwrap().pass_ratio_milli, ratio);
        for replayed in [false, true] {
            let decision = agent.evaluate(call.clone(), deadline()).await.unwrap();
            assert_eq!((decision.response.pass_ratio_milli, decision.response.replayed), (ratio, replayed));
            assert_eq!(told::denied(&decision).contains("(contract pass ratio 0.500)"), ratio == Some(500));
        }
        let (_, decision) = agent.status(&call.request_id, SUBJECT, deadline()).await.unwrap();
        assert_eq!(decision.unwrap().response.pass_ratio_milli, ratio);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_runtime_rules_reason_accompanies_the_ratio() {
    let real = RealCluster::create("runtime", |spec| spec.nodes = 1).await;
    let rules = "rules: [{id: stop, match: {tool: crm.read}, decision: deny, reason: paused until noon}]";
    for (command, source) in [("policy activate", POLICY), ("bundle runtime", rules)] {
        std::fs::write(real.dir().join("source.yaml"), source).unwrap();
        done(assent(&real, &format!("{command} source.yaml --tenant acme --environment prod")).await);
    }
    let call = v1::EvaluateRequest { request_id: Client::request_id().unwrap(), ..allowed_call(1) };
    for _ in 0..2 {
        let response = real.agent(TENANT).evaluate(call.clone(), Deadline::after(CALL_MAX)).await.unwrap().response;
        assert_eq!((response.detail.as_str(), response.pass_ratio_milli), ("stop: paused until noon", Some(1_000)));
    }
}
