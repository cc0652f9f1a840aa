//! Invariant: payload text goes only to callers that may read it, and each node's reads are recorded once.

mod approvers;

use std::collections::BTreeMap;

use assent_chaos_tests::support::commands::SUBJECT;
use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::raw_client::{RawClient, with_token};
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_chaos_tests::support::test_node::TestNode;
use assent_kernel::command::{Caller, Command, CommandBody, ControlCommand, PayloadReadCount, RequestId, Role};
use assent_ledger::entry::Entry;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{TenantId, Time};
use assent_node::payload_reads::commit_for_peer;
use assent_proto::v1::ledger_client::LedgerClient;
use assent_sdk::{Client, ClientError, Deadline, v1};
use serde_json::Value;

use super::recovery::{assent, done, refused};

const POLICY: &str = "
name: readers
version: 1
tools:
  - {name: crm.read, class: crm, action: read, inputs: {n: {type: integer}}}
  - {name: crm.pay, class: crm, action: read, inputs: {n: {type: integer}}}
principals: [{subject: 'agent-*', capabilities: [{class: crm, actions: [read]}]}]
rules:
  - {id: pay, match: {tool: crm.pay}, decision: escalate, approval: {required: 2, expires_seconds: 600}}
  - {id: read, match: {tool: crm.read}, decision: allow}
";

pub fn deadline() -> Deadline {
    Deadline::after(CALL_MAX)
}

pub fn token(name: &str) -> String {
    sha256(&[name.as_bytes()]).to_string()
}

pub async fn issue(real: &RealCluster, tenant: &str, (name, role, subject): (&str, &str, &str)) -> Client {
    let request = v1::RegisterCredentialRequest {
        tenant: tenant.into(),
        name: name.into(),
        token_hash: sha256(&[token(name).as_bytes()]).0.to_vec().into(),
        role: role.into(),
        subject: subject.into(),
        ..Default::default()
    };
    let operator = real.cluster.client().unwrap();
    operator.register_credential(request, deadline()).await.unwrap();
    operator.with_token(&token(name), Some(tenant.into())).unwrap()
}

pub async fn entries(client: &Client, kind: &str) -> Vec<Entry> {
    let request = v1::EntriesRequest { tenant: TENANT.into(), r#type: kind.into(), ..Default::default() };
    let (mut entries, mut all) = (client.entries(request, deadline()).await.unwrap(), Vec::new());
    while let Some(record) = entries.next().await.unwrap() {
        all.push(Entry::parse(&record.leaf).unwrap());
    }
    all
}

/// An allowed call's request id and entry.
async fn call(client: &Client, number: u64) -> (String, Entry) {
    let response = client.evaluate(allowed_call(number), deadline()).await.unwrap().response;
    (response.request_id, entries(client, "dare.policy.decision").await.pop().unwrap())
}

fn first_payload(entry: &Entry, subject: &str) -> v1::PayloadRequest {
    let commitment = entry.payloads[0].commitment.0.to_vec().into();
    v1::PayloadRequest { commitment, seq: entry.seq.0, subject: subject.into(), ..Default::default() }
}

/// Whether a call succeeded; it may fail only for lack of permission.
fn is_permitted<T>(result: Result<T, ClientError>) -> bool {
    match result {
        Ok(_) => true,
        Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" => false,
        Err(error) => panic!("{error}"),
    }
}

/// Whether a client gets a call's arguments by asserting its subject. `Status` must agree.
async fn reads(client: &Client, (id, entry): &(String, Entry)) -> bool {
    let payload = is_permitted(client.payload(first_payload(entry, SUBJECT), deadline()).await);
    let unplaced = v1::PayloadRequest { seq: 0, ..first_payload(entry, SUBJECT) };
    assert_eq!(is_permitted(client.payload(unplaced, deadline()).await), payload);
    let status = client.status(id, SUBJECT, deadline()).await;
    assert_eq!(status.is_ok_and(|(_, decision)| decision.is_some()), payload);
    payload
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn asserting_a_subject_opens_only_what_was_written_by_asserting_it() {
    let real = RealCluster::create("authors", |spec| spec.nodes = 1).await;
    let (wide, bound) = (real.agent(TENANT), issue(&real, TENANT, ("bound", "agent", SUBJECT)).await);
    let (asserted, attested) = (call(&wide, 1).await, call(&bound, 2).await);
    assert_eq!([reads(&wide, &asserted).await, reads(&wide, &attested).await], [true, false]);
    assert!(reads(&bound, &attested).await);
    for (name, role, subject, expected) in [
        ("admin", "tenant-admin", "", true),
        ("auditor", "auditor", "", true),
        ("approver", "approver", "", false),
        ("reporter", "reporter", "", false),
        ("monitor", "monitor", "", false),
        ("namesake", "monitor", SUBJECT, false),
    ] {
        let client = issue(&real, TENANT, (name, role, subject)).await;
        assert_eq!([reads(&client, &asserted).await, reads(&client, &attested).await], [expected; 2], "{name}");
        let batch = client.payloads(TENANT, &[attested.1.payloads[0].commitment], false, deadline()).await;
        assert_eq!(is_permitted(batch), expected, "{name}");
    }
    // An administrator's entries name a credential as their actor, which is no subject.
    let bundle = entries(&wide, "assent.bundle.offered").await.remove(0);
    let as_operator = first_payload(&bundle, bundle.actor.as_deref().unwrap());
    assert!(!is_permitted(wide.payload(as_operator, deadline()).await));

    let (run_id, content) = (asserted.1.run_id.clone().unwrap(), "a page".into());
    let step = v1::RecordStepRequest {
        run_id,
        subject: SUBJECT.into(),
        kind: v1::StepKind::Retrieval.into(),
        content,
        ..Default::default()
    };
    wide.record_step(step, deadline()).await.unwrap();
    let own = first_payload(&entries(&wide, "assent.run.step").await[0], SUBJECT);
    assert!(!is_permitted(issue(&real, TENANT, ("second", "agent", "")).await.payload(own.clone(), deadline()).await));
    done(assent(&real, "tenant configure acme --require-attested").await);
    assert_eq!([reads(&wide, &asserted).await, reads(&wide, &attested).await], [false; 2]);
    assert!(is_permitted(wide.payload(own, deadline()).await) && reads(&bound, &attested).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_monitor_follows_the_record_without_any_payload_text() {
    let real = RealCluster::create("monitor", |spec| spec.nodes = 1).await;
    std::fs::write(real.dir().join("policy.yaml"), POLICY).unwrap();
    done(assent(&real, "policy activate policy.yaml --tenant acme --environment prod").await);
    let pay = v1::EvaluateRequest { tool: "crm.pay".into(), ..allowed_call(7) };
    let approval_id = real.agent(TENANT).evaluate(pay, deadline()).await.unwrap().response.terms.unwrap().approval_id;
    let approver = issue(&real, TENANT, ("alice", "approver", "alice")).await;
    let (action, conditions) = (v1::ApprovalAction::Approve.into(), vec!["must_use_n:7".into()]);
    let vote = v1::ResolveApprovalRequest { approval_id, action, conditions, ..Default::default() };
    approver.resolve_approval(vote, deadline()).await.unwrap();
    let list = || v1::ListRequest { tenant: TENANT.into(), ..Default::default() };
    let seen = approver.approvals(list(), deadline()).await.unwrap().approvals.remove(0);
    assert!(!seen.inputs.is_empty() && !seen.conditions.is_empty());
    for (tenant, name) in [(TENANT, "own"), ("-", "all")] {
        let monitor = issue(&real, tenant, (name, "monitor", "")).await;
        let me = monitor.whoami(deadline()).await.unwrap();
        assert_eq!([me.tenant, me.name, me.role, me.subject], [tenant, name, "monitor", ""]);
        let blank = v1::ApprovalInfo { inputs: Default::default(), conditions: Vec::new(), ..seen.clone() };
        let blank = v1::ApprovalInfo { caller_roles: Vec::new(), caller_agreed: false, ..blank };
        assert_eq!(monitor.approvals(list(), deadline()).await.unwrap().approvals, [blank]);
        let decision = entries(&monitor, "dare.policy.decision").await.remove(0);
        let payload = v1::PayloadRequest { tenant: TENANT.into(), ..first_payload(&decision, SUBJECT) };
        assert!(!is_permitted(monitor.payload(payload, deadline()).await));
        assert!(!is_permitted(monitor.credentials(list(), deadline()).await));
        let links = v1::LinksRequest { tenant: TENANT.into(), after_size: 0 };
        assert!(!is_permitted(monitor.archive_links(links, deadline()).await));
        let error = monitor.check(allowed_call(1), deadline()).await.unwrap_err();
        assert!(error.to_string().contains("ROLE_NOT_PERMITTED"), "{error}");
        done(assent(&real, &format!("credential revoke --tenant {tenant} --name {name}")).await);
        assert!(monitor.whoami(deadline()).await.unwrap_err().to_string().contains("UNAUTHENTICATED"));
    }
    done(assent(&real, "credential issue --tenant - --name siem --role monitor --out siem.token").await);
    assert!(done(assent(&real, "--token-file siem.token feed --all-tenants --once").await).contains("crm.pay"));
    refused(&assent(&real, "--token-file siem.token feed --all-tenants --once --payloads").await, "FORBIDDEN");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn followers_and_the_leader_record_their_reads_when_they_stop() {
    let mut real = RealCluster::create("read-counts", |_| {}).await;
    let (_, entry) = call(&real.agent(TENANT), 1).await;
    let auditor = issue(&real, "-", ("audit", "auditor", "")).await;
    real.cluster.wait_converged(entry.seq.0 + 2).await.unwrap();
    let mut expected = BTreeMap::new();
    let leader = real.cluster.leader().await.unwrap();
    for (node, times) in [((leader + 1) % 3, 2), (leader, 3)] {
        let handle = real.cluster.node(node).unwrap();
        let mut ledger =
            LedgerClient::new(RawClient::connect(&real.keys_dir(), handle.ports.client).await.unwrap().channel());
        expected.insert(format!("credential:node/{}", handle.id), [times, 1]);
        for time in 0..times {
            let request =
                v1::PayloadRequest { tenant: TENANT.into(), with_key: time == 0, ..first_payload(&entry, "") };
            ledger.payload(with_token(&token("audit"), request)).await.unwrap();
        }
        real.cluster.stop(node).await.unwrap();
        real.cluster.start(node).unwrap();
        real.cluster.wait_ready().await.unwrap();
    }
    // A payload that does not exist discloses nothing.
    assert_eq!(auditor.payloads(TENANT, &[Hash([1; 32])], true, deadline()).await.unwrap(), [None]);
    real.cluster.stop_all().await.unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let listed = done(assent(&real, "--json entries --tenant acme --type assent.payload.read --newest-first").await);
    let mut counts = BTreeMap::<String, [u64; 2]>::new();
    for record in listed.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
        let body = &record["leaf"]["body"];
        assert_eq!([&body["reader"], &body["reader_tenant"], &body["role"]], ["audit", "-", "auditor"]);
        let sums = counts.entry(record["leaf"]["actor"].as_str().unwrap().to_owned()).or_default();
        *sums = [sums[0] + body["payloads"].as_u64().unwrap(), sums[1] + body["keys"].as_u64().unwrap()];
    }
    assert_eq!(counts, expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_records_a_peers_repeated_count_once_and_nothing_else() {
    let hosted = TestNode::start().await;
    let (node, system) = (hosted.node(), TenantId::system);
    let count = PayloadReadCount {
        tenant: system(),
        reader_tenant: system(),
        reader: "operator".into(),
        role: Role::Operator,
        subject: None,
        since: Time(0),
        until: Time(1),
        payloads: 1,
        keys: 0,
        waiting_calls: 0,
    };
    let caller =
        Caller { tenant: system(), subject: None, attested: true, role: Role::Node, credential: "node/2".into() };
    let request_id = RequestId::new(node.now().0 / 1000, [1; 10]);
    let encoded = |body| Command { request_id, stamp: node.stamp(), caller: caller.clone(), body }.encode();
    for _ in 0..2 {
        let body = CommandBody::Control(Box::new(ControlCommand::RecordPayloadReads(count.clone())));
        commit_for_peer(node, &encoded(body)).await.unwrap();
    }
    for other in [encoded(CommandBody::Tick), b"garbage".to_vec()] {
        assert_eq!(commit_for_peer(node, &other).await.unwrap_err().code, "MALFORMED");
    }
    let counts = v1::NewestEntriesRequest { r#type: "assent.payload.read".into(), ..Default::default() };
    assert_eq!(hosted.operator().newest_entries_page(counts, deadline()).await.unwrap().entries.len(), 1);
    hosted.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenants_export_fetches_foreign_hashes_and_payloads_in_batches() {
    const FOREIGN: u64 = 600;
    let mut real = RealCluster::create("batched-export", |spec| spec.nodes = 1).await;
    real.settle_tenant("other").await;
    done(assent(&real, "credential issue --tenant acme --name own --role auditor --out own.token").await);
    let (own, other) = (real.agent(TENANT), real.agent("other"));
    for round in 0..30 {
        let numbers = round * FOREIGN / 30..(round + 1) * FOREIGN / 30;
        other.evaluate_many(numbers.map(allowed_call).collect(), deadline()).await.unwrap();
        own.evaluate(allowed_call(round), deadline()).await.unwrap();
    }
    done(assent(&real, "seal").await);
    real.cluster.wait_anchored(FOREIGN).await.unwrap();
    let slices = || metric(real.cluster.nodes()[0].ports.http, "assent_scan_slices_total");
    let before = slices();
    let exported = done(assent(&real, "--json --token-file own.token export copy --payloads --payload-keys").await);
    let exported: Value = serde_json::from_str(&exported).unwrap();
    let number = |field: &str| exported[field].as_str().unwrap().parse::<u64>().unwrap();
    assert!(number("hashes_only") > FOREIGN && number("payloads") > 30, "{exported}");
    assert!(slices() - before < 25, "{} slices", slices() - before);
}
