//! Invariant: a quota refuses only its tenant's new work, on every path and under every leader, and each refusal is counted once.

mod counts;
mod disk_reserve;
mod exemptions;

use std::collections::BTreeMap;

use assent_chaos_tests::support::commands::POLICY;
use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::raw_client::{RawClient, with_token};
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call, token_of};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::sha256;
use assent_proto::v1::admin_client::AdminClient;
use assent_proto::v1::batch_client::BatchClient;
use assent_proto::v1::control_client::ControlClient;
use assent_proto::v1::evaluate_result::Result as Outcome;
use assent_proto::v1::ledger_client::LedgerClient;
use assent_sdk::{Client, Deadline, v1};
use futures::StreamExt;
use tonic::{Code, Request, Status};

fn deadline() -> Deadline {
    Deadline::after(CALL_MAX)
}

fn id() -> String {
    Client::request_id().unwrap()
}

fn call(number: u64) -> v1::EvaluateRequest {
    v1::EvaluateRequest { request_id: id(), ..allowed_call(number) }
}

/// A call that is redeemed with its decision.
fn started(call: v1::EvaluateRequest) -> v1::EvaluateRequest {
    v1::EvaluateRequest { redeem: Some(v1::Redemption { request_id: id(), ..Default::default() }), ..call }
}

fn outcome_of(decision: &v1::EvaluateResponse) -> v1::CompleteRequest {
    let (decision_id, status) = (decision.decision_id.clone(), v1::Completion::Success.into());
    v1::CompleteRequest { request_id: id(), decision_id, seq: decision.seq, status, ..Default::default() }
}

fn outcome_with(decision: &v1::EvaluateResponse, status: v1::Completion) -> v1::CompleteRequest {
    v1::CompleteRequest { status: status.into(), ..outcome_of(decision) }
}

fn kill_switch(target: &str, name: &str, engaged: bool) -> v1::SetKillSwitchRequest {
    let (tenant, target, name) = (TENANT.into(), target.into(), name.into());
    v1::SetKillSwitchRequest { request_id: id(), tenant, target, name, engaged, justification: "incident".into() }
}

fn revocation(name: &str) -> v1::RevokeCredentialRequest {
    v1::RevokeCredentialRequest { request_id: id(), tenant: TENANT.into(), name: name.into() }
}

/// The erasure of an entry's first payload.
async fn erasure(real: &RealCluster, seq: u64) -> v1::ErasePayloadRequest {
    let request = v1::EntriesRequest { from_seq: seq, limit: 1, ..Default::default() };
    let records = real.cluster.client().unwrap().entries(request, deadline()).await.unwrap().collect().await.unwrap();
    let entry = EntryView::parse(&records[0].leaf).unwrap();
    let commitment = entry.payloads().next().unwrap().commitment.0.to_vec().into();
    v1::ErasePayloadRequest { request_id: id(), tenant: TENANT.into(), seq, commitment, justification: "asked".into() }
}

/// The registration of a credential whose token is `token_of(name)`.
fn credential(name: &str, role: &str) -> v1::RegisterCredentialRequest {
    v1::RegisterCredentialRequest {
        request_id: id(),
        tenant: TENANT.into(),
        name: name.into(),
        token_hash: sha256(&[token_of(name).as_bytes()]).0.to_vec().into(),
        role: role.into(),
        subject: name.into(),
    }
}

async fn add_admin(real: &RealCluster) {
    real.cluster.client().unwrap().register_credential(credential("admin", "tenant-admin"), deadline()).await.unwrap();
}

fn as_agent<T>(message: T) -> Request<T> {
    with_token(&token_of(TENANT), message)
}

fn as_admin<T>(message: T) -> Request<T> {
    with_token(&token_of("admin"), message)
}

/// A cluster in which a short stall of the machine starts no election, for tests whose calls are not retried.
async fn with_stable_leader(name: &str) -> RealCluster {
    let mut real = RealCluster::create(name, |_| ()).await;
    real.cluster.stop_all().await.unwrap();
    for node in 0..3 {
        real.cluster
            .edit_config(node, |text| text + "\n[raft]\nelection_ms_min = 2000\nelection_ms_max = 4000\n")
            .unwrap();
    }
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    real
}

/// A connection that neither retries nor changes nodes.
async fn connect(real: &RealCluster, node: usize) -> RawClient {
    RawClient::connect(&real.keys_dir(), real.cluster.nodes()[node].ports.client).await.unwrap()
}

pub(crate) async fn set_quota(real: &RealCluster, quota: &str, limit: u64) {
    let set = vec![v1::QuotaLimit { quota: quota.into(), limit: Some(limit), unlimited: false }];
    let request = v1::SetQuotasRequest { tenant: TENANT.into(), set, ..Default::default() };
    real.cluster.client().unwrap().set_quotas(request, deadline()).await.unwrap();
}

fn metadata<'a>(status: &'a Status, key: &str) -> &'a str {
    status.metadata().get(key).map_or("", |value| value.to_str().unwrap())
}

/// Asserts a refusal that names this quota and advises a retry unless the limit is 0, and returns the delay in milliseconds.
#[track_caller]
fn assert_exceeds<T: std::fmt::Debug>(result: Result<T, Status>, quota: &str) -> u32 {
    let status = result.unwrap_err();
    let found = (status.code(), metadata(&status, "assent-code"), metadata(&status, "assent-write"));
    let is_final = status.message().contains("(limit 0)");
    let (write, advice) = if is_final { ("refused", "retrying cannot help") } else { ("not-accepted", "retry in") };
    assert_eq!(found, (Code::ResourceExhausted, "QUOTA_EXCEEDED", write), "{status}");
    assert!(status.message().contains(quota) && status.message().contains(advice), "{status}");
    let delay = metadata(&status, "assent-retry-after-ms");
    assert_eq!(delay.is_empty(), is_final, "{status}");
    delay.parse().unwrap_or(0)
}

#[track_caller]
fn assert_code<T: std::fmt::Debug>(result: Result<T, Status>, code: &str) {
    let status = result.unwrap_err();
    assert_eq!(metadata(&status, "assent-code"), code, "{status}");
}

/// A tenant's recorded refusals by quota, and the number of their entries.
async fn recorded_refusals(real: &RealCluster, tenant: &str) -> (BTreeMap<String, u64>, usize) {
    let request =
        v1::EntriesRequest { tenant: tenant.into(), r#type: "assent.quota.exceeded".into(), ..Default::default() };
    let records = real.cluster.client().unwrap().entries(request, deadline()).await.unwrap().collect().await.unwrap();
    let mut sums = BTreeMap::new();
    for record in &records {
        let entry: serde_json::Value = serde_json::from_slice(&record.leaf).unwrap();
        for count in entry["body"]["counts"].as_array().unwrap() {
            let text = |field: &str| count[field].as_str().unwrap().to_owned();
            *sums.entry(text("quota")).or_default() += text("count").parse::<u64>().unwrap();
        }
    }
    (sums, records.len())
}

/// Sends one new call in each kind of list, with a second tenant's call in the batch. Returns the number of refusals.
async fn assert_lists_are_refused(node: &RawClient) -> u64 {
    let mut ledger = LedgerClient::new(node.channel());
    let many = ledger.evaluate_many(as_agent(v1::EvaluateManyRequest { requests: vec![call(2)] })).await.unwrap();
    let mut stream = ledger.evaluate_stream(as_agent(futures::stream::iter([call(3)]))).await.unwrap().into_inner();
    let results = [many.into_inner().results.remove(0), stream.message().await.unwrap().unwrap()];
    let command = |tenant: &str| v1::BatchCommand {
        evaluate: Some(call(4)),
        authorization: Some(format!("Bearer {}", token_of(tenant))),
        ..Default::default()
    };
    let batch = v1::BatchRequest { commands: vec![command(TENANT), command("quiet")] };
    let mut batch = BatchClient::new(node.channel()).submit(batch).await.unwrap().into_inner().results;
    assert!(batch[1].decision.is_some(), "{batch:?}");
    for result in results.map(|it| it.result).into_iter().chain([batch.remove(0).failure.map(Outcome::Failure)]) {
        let Some(Outcome::Failure(failure)) = result else { panic!("{result:?}") };
        assert_eq!((failure.code.as_str(), failure.write()), ("QUOTA_EXCEEDED", v1::Write::Refused));
        assert_eq!(failure.retry_after_ms, 0);
    }
    3
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_quota_holds_on_every_path_across_a_leader_change_and_a_restart() {
    let mut real = with_stable_leader("admission").await;
    real.settle_tenant("quiet").await;
    real.make_leader(0).await;
    let (token, quota) = (token_of(TENANT), "stored_bytes_per_day");
    let denied = v1::EvaluateRequest { tool: "crm.delete".into(), ..call(1) };
    let (recorded, mut refusals) = ([call(0), started(call(0)), started(denied)], 0);
    for call in &recorded {
        connect(&real, 0).await.evaluate(&token, call.clone()).await.unwrap();
    }
    // Unlike a positive limit, this one is still exceeded if midnight passes during the test.
    set_quota(&real, quota, 0).await;
    for (leader, follower) in [(0, 1), (1, 2), (2, 0)] {
        real.make_leader(leader).await;
        real.agent("quiet").evaluate(allowed_call(5), deadline()).await.unwrap();
        real.cluster.wait_ready().await.unwrap();
        for node in [connect(&real, leader).await, connect(&real, follower).await] {
            for new in [call(6), started(call(7))] {
                assert_exceeds(node.evaluate(&token, new).await, "stored_bytes_per_day (limit 0)");
            }
            assert_exceeds(node.evaluate(&token, started(recorded[1].clone())).await, "(ALREADY_REDEEMED)");
            refusals += 3 + assert_lists_are_refused(&node).await;
            for call in &recorded {
                let response = node.evaluate(&token, call.clone()).await.unwrap();
                assert!(response.replayed && !response.receipt.is_empty());
                assert_eq!(response.redemption.is_some(), *call == recorded[1]);
            }
            let other = v1::EvaluateRequest { request_id: recorded[0].request_id.clone(), ..call(8) };
            assert_eq!(node.evaluate(&token, other).await.unwrap_err().code(), Code::AlreadyExists);
        }
        // The first leader records its counts as a follower, and the others before they hand over.
        if leader == 0 {
            real.make_leader(follower).await;
        }
        real.cluster.stop(leader).await.unwrap();
        real.cluster.start(leader).unwrap();
        real.cluster.wait_ready().await.unwrap();
    }
    let size = real.agent("quiet").evaluate(allowed_call(9), deadline()).await.unwrap().response.seq;
    real.cluster.wait_converged(size).await.unwrap();
    let (sums, entries) = recorded_refusals(&real, TENANT).await;
    assert_eq!(sums, BTreeMap::from([(quota.to_owned(), refusals)]));
    assert!(entries <= 9, "{entries} entries for {refusals} refusals");
    assert_eq!(recorded_refusals(&real, "quiet").await.1, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bytes_policies_and_streams_are_limited_for_the_tenant_but_not_for_the_operator() {
    let real = RealCluster::create("admission-sizes", |spec| spec.nodes = 1).await;
    add_admin(&real).await;
    let (node, token) = (connect(&real, 0).await, token_of(TENANT));

    set_quota(&real, "policy_bytes", 10).await;
    let source = POLICY.replace("chaos", "other");
    let offer = v1::OfferBundleRequest { request_id: id(), tenant: TENANT.into(), source: source.into() };
    let (tenant, environment, source) = (TENANT.into(), "prod".into(), "does not compile".into());
    let rules = v1::SetRuntimeRulesRequest { request_id: id(), tenant, environment, source };
    let offered = AdminClient::new(node.channel()).offer_bundle(as_admin(offer.clone())).await.map(drop);
    let set = ControlClient::new(node.channel()).set_runtime_rules(as_admin(rules)).await.map(drop);
    for status in [offered.unwrap_err(), set.unwrap_err()] {
        assert!(status.message().contains("policy_bytes (limit 10); retrying cannot help"), "{status}");
        assert_eq!([metadata(&status, "assent-write"), metadata(&status, "assent-retry-after-ms")], ["refused", ""]);
    }
    real.cluster.client().unwrap().offer_bundle(offer, deadline()).await.unwrap();

    set_quota(&real, "streams", 1).await;
    let mut ledger = LedgerClient::new(node.channel());
    let entries = |follow| as_admin(v1::EntriesRequest { follow, ..Default::default() });
    let calls = || as_agent(futures::stream::pending::<v1::EvaluateRequest>());
    let (open, closed) = tokio::sync::oneshot::channel::<()>();
    let _results = ledger.evaluate_stream(calls().map(|calls| calls.take_until(closed))).await.unwrap();
    assert_exceeds(ledger.entries(entries(true)).await, "streams");
    ledger.entries(entries(false)).await.unwrap();
    drop(open);
    let until = deadline();
    let _following = loop {
        match ledger.entries(entries(true)).await {
            Ok(stream) => break stream,
            Err(status) => assert!(!until.has_passed(), "{status}"),
        }
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    };
    assert_exceeds(ledger.evaluate_stream(calls()).await, "streams");

    let slices = || metric(real.cluster.nodes()[0].ports.http, "assent_scan_slices_total");
    let before = slices();
    for number in 0..20 {
        ledger.check(as_agent(call(number))).await.unwrap();
    }
    assert!(slices() >= before + 20, "each check takes one of its tenant's slots");

    set_quota(&real, "bytes_per_second", 10).await;
    let large = v1::EvaluateRequest { inputs: format!(r#"{{"n":1{}}}"#, " ".repeat(100_000)).into(), ..call(0) };
    let decision = node.evaluate(&token, large.clone()).await.unwrap();
    let redemption = || {
        as_agent(v1::RedeemRequest {
            request_id: id(),
            decision_id: decision.decision_id.clone(),
            seq: decision.seq,
            call: Some(large.clone()),
            request_salt: decision.request_salt.clone(),
            ..Default::default()
        })
    };
    let mut execution = v1::execution_client::ExecutionClient::new(node.channel());
    assert_eq!(execution.redeem(redemption()).await.unwrap().into_inner().verdict(), v1::Verdict::Allow);
    assert_exceeds(execution.redeem(redemption()).await, "bytes_per_second");
    assert!(assert_exceeds(node.evaluate(&token, call(1)).await, "bytes_per_second") > 9_000_000);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_reports_the_use_of_rates_and_of_the_policy_size() {
    let mut real = with_stable_leader("admission-shares").await;
    add_admin(&real).await;
    let quotas = ["requests_per_second", "bytes_per_second", "policy_bytes"];
    for quota in quotas {
        set_quota(&real, quota, 1_000_000).await;
    }
    let size = real.agent(TENANT).evaluate(call(0), deadline()).await.unwrap().response.seq;
    real.cluster.wait_converged(size).await.unwrap();
    for node in 0..3 {
        let mut state = v1::state_client::StateClient::new(connect(&real, node).await.channel());
        let usage = state.usage(as_admin(v1::UsageRequest::default())).await.unwrap().into_inner().tenants.remove(0);
        let [requests, bytes, policy] =
            quotas.map(|quota| usage.quotas.iter().find(|info| info.quota == quota).unwrap().used);
        assert!(requests == Some(1) && bytes > Some(1) && policy == Some(POLICY.len() as u64), "{usage:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_quota_bounds_the_memory_of_active_policies() {
    let real = RealCluster::create("admission-compiled", |spec| spec.nodes = 1).await;
    add_admin(&real).await;
    set_quota(&real, "policy_bytes", 10_000).await;
    let operator = real.cluster.client().unwrap();
    let admin = operator.with_token(&token_of("admin"), Some(TENANT.into())).unwrap();
    // Each pattern counts for some hundred kilobytes in each bundle.
    let activate = async |client: &Client, environment: usize, patterns: usize| {
        let rule =
            |n| format!("{{id: r{n}, match: {{parameters: {{a: {{pattern: '^\\w\\wx{n}'}}}}}}, decision: deny}},");
        let rules: String = (0..patterns).map(rule).collect();
        let tools = "[{name: t, class: c, action: a, inputs: {a: {type: string}}}]";
        let source = format!("{{name: n, version: 'v{}', tools: {tools}, rules: [{rules}]}}", id()).into();
        let offer = v1::OfferBundleRequest { request_id: id(), tenant: TENANT.into(), source };
        let bundle_hash = client.offer_bundle(offer, deadline()).await.unwrap().bundle_hash;
        let (tenant, environment) = (TENANT.into(), format!("e{environment}"));
        let request = v1::ActivateBundleRequest { tenant, environment, bundle_hash, ..Default::default() };
        client.activate_bundle(request, deadline()).await
    };
    let mut active = 0;
    let error = loop {
        match activate(&admin, active, 16).await {
            Ok(_) => active += 1,
            Err(error) => break error,
        }
    };
    assert!(active > 8 && error.is_quota_exceeded() && error.to_string().contains("128 MiB"), "{active}: {error}");
    activate(&operator, active, 16).await.unwrap();
    // Above the bound, the tenant can still replace a policy with one that is no larger.
    activate(&admin, 0, 16).await.unwrap();
    assert!(activate(&admin, 0, 17).await.unwrap_err().is_quota_exceeded());
}
