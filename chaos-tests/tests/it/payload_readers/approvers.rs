//! Invariant: an approver or a reviewer reads the payload text of the calls that concern it, and of no others.

use assent_chaos_tests::support::real_cluster::{RealCluster, TENANT, allowed_call};
use assent_ledger::entry::Entry;
use assent_ledger::keys::SecretKey;
use assent_sdk::{Client, ClientError, v1};
use serde_json::{Value, json};

use super::{assent, deadline, done, entries, is_permitted, issue};

const POLICY: &str = "
name: approvers
version: 1
tools:
  - {name: crm.pay, class: crm, action: read, inputs: {n: {type: integer}}}
  - {name: crm.read, class: crm, action: read, inputs: {n: {type: integer}}}
principals:
  - {subject: 'agent-*', capabilities: [{class: crm, actions: [read]}]}
  - {subject: 'lead-*', roles: [lead]}
budgets: [{id: sums, amount: args.n, key: args.n, limit: 100, per: day, match: {tool: crm.pay}}]
rules:
  - {id: pay, match: {tool: crm.pay}, decision: escalate, approval: {role: lead, required: 2, reviewer: check}}
  - {id: read, match: {tool: crm.read}, decision: escalate, approval: {role: lead}}
";

async fn ledger(name: &str) -> RealCluster {
    let real = RealCluster::create(name, |spec| spec.nodes = 1).await;
    std::fs::write(real.dir().join("policy.yaml"), POLICY).unwrap();
    done(assent(&real, "policy activate policy.yaml --tenant acme --environment prod").await);
    real
}

/// A waiting call's approval and decision.
async fn waiting(real: &RealCluster, tool: &str, number: u64) -> (String, Entry) {
    let (agent, call) = (real.agent(TENANT), v1::EvaluateRequest { tool: tool.into(), ..allowed_call(number) });
    let id = agent.evaluate(call, deadline()).await.unwrap().response.terms.unwrap().approval_id;
    (id, entries(&agent, "dare.policy.decision").await.pop().unwrap())
}

async fn vote(client: &Client, id: &str, action: v1::ApprovalAction) -> Entry {
    let (approval_id, action, justification) = (id.to_owned(), action.into(), "a note".into());
    let request = v1::ResolveApprovalRequest { approval_id, action, justification, ..Default::default() };
    client.resolve_approval(request, deadline()).await.unwrap();
    entries(client, "dare.hitl.decision").await.pop().unwrap()
}

async fn listed(client: &Client, id: &str) -> v1::ApprovalInfo {
    let page = client.approvals(v1::ListRequest::default(), deadline()).await.unwrap();
    page.approvals.into_iter().find(|approval| approval.approval_id == id).unwrap()
}

fn request(entry: &Entry, role: &str, approval_id: &str, vote: Option<&Entry>) -> v1::PayloadRequest {
    let commitment = entry.payloads.iter().find(|payload| payload.role == role).unwrap().commitment.0.to_vec().into();
    let (approval_id, vote_seq) = (approval_id.to_owned(), vote.map_or(0, |vote| vote.seq.0));
    v1::PayloadRequest { commitment, seq: entry.seq.0, approval_id, vote_seq, ..Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_list_has_text_only_for_those_whom_an_approval_asks() {
    let real = ledger("approval-text").await;
    let (pay, read) = (waiting(&real, "crm.pay", 7).await.0, waiting(&real, "crm.read", 8).await.0);
    let lead = issue(&real, TENANT, ("a", "approver", "lead-a")).await;
    let outsider = issue(&real, TENANT, ("outsider", "approver", "outsider")).await;
    let reviewer = issue(&real, TENANT, ("check", "reviewer", "check")).await;
    for (client, expected) in [(&lead, [true, true]), (&outsider, [false, false]), (&reviewer, [true, false])] {
        let seen = [listed(client, &pay).await, listed(client, &read).await];
        assert_eq!(seen.each_ref().map(|info| !info.inputs.is_empty()), expected);
        assert_eq!(seen.each_ref().map(|info| !info.caller_roles.is_empty()), expected);
        assert_eq!(seen[0].budgets.is_empty(), !expected[0]);
    }
    for client in [&reviewer, &lead] {
        vote(client, &pay, v1::ApprovalAction::Approve).await;
    }
    let info = listed(&lead, &pay).await;
    assert_eq!(
        [info.roles, info.agreed, info.reviewers, info.reviewed_by],
        [["lead"], ["lead-a"], ["check"], ["check"]]
    );
    assert_eq!(info.budgets, ["sums: 100 of 100 left (day (UTC)); this call needs 7"]);
    assert!(info.caller_agreed && !listed(&outsider, &pay).await.caller_agreed);

    std::fs::write(real.dir().join("policy.yaml"), POLICY.replace("lead-*", "nobody")).unwrap();
    done(assent(&real, "policy activate policy.yaml --tenant acme --environment prod").await);
    assert!(!listed(&lead, &pay).await.inputs.is_empty() && listed(&lead, &read).await.inputs.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_or_a_counted_vote_opens_one_call_until_it_is_erased() {
    let real = ledger("approver-payloads").await;
    real.settle_tenant("other").await;
    let ((id, call), (_, other)) = (waiting(&real, "crm.pay", 7).await, waiting(&real, "crm.pay", 8).await);
    let ada = issue(&real, TENANT, ("a", "approver", "lead-a")).await;
    let ben = issue(&real, TENANT, ("b", "approver", "lead-b")).await;
    let outsider = issue(&real, TENANT, ("outsider", "approver", "outsider")).await;
    let namesake = issue(&real, "other", ("namesake", "approver", "lead-a")).await;
    let reads = async |client: &Client, request| is_permitted(client.payload(request, deadline()).await);
    let futile = vote(&outsider, &id, v1::ApprovalAction::Approve).await;
    let approval = vote(&ada, &id, v1::ApprovalAction::Approve).await;

    assert!(reads(&ben, request(&call, "input", &id, None)).await);
    assert!(reads(&ben, request(&approval, "justification", &id, None)).await);
    for (client, refused) in [
        (&ben, request(&call, "input", "", None)),
        (&ben, request(&other, "input", &id, None)),
        (&ben, v1::PayloadRequest { seq: call.seq.0, ..request(&other, "input", &id, None) }),
        (&ben, v1::PayloadRequest { with_key: true, ..request(&call, "input", &id, None) }),
        (&ben, request(&call, "input", "", Some(&approval))),
        (&ada, request(&other, "input", "", Some(&approval))),
        (&ada, request(&call, "input", "", Some(&call))),
        (&outsider, request(&call, "input", &id, None)),
        (&outsider, request(&call, "input", "", Some(&futile))),
        (&namesake, request(&call, "input", "", Some(&approval))),
    ] {
        assert!(!reads(client, refused.clone()).await, "{refused:?}");
    }

    let denial = vote(&ada, &id, v1::ApprovalAction::Deny).await;
    assert!(!reads(&ben, request(&call, "input", &id, None)).await);
    let own = request(&call, "input", "", Some(&denial));
    assert_eq!(ada.payload(own.clone(), deadline()).await.unwrap().content, r#"{"n":7}"#);
    let operator = real.cluster.client().unwrap();
    let (tenant, subject, other) = (TENANT.to_owned(), "lead-a".to_owned(), "outsider".to_owned());
    let link = v1::LinkSubjectsRequest { tenant: tenant.clone(), subject, other, ..Default::default() };
    operator.link_subjects(link, deadline()).await.unwrap();
    assert!(reads(&outsider, own.clone()).await);
    let erase =
        v1::ErasePayloadRequest { tenant, seq: own.seq, commitment: own.commitment.clone(), ..Default::default() };
    issue(&real, TENANT, ("admin", "tenant-admin", "")).await.erase_payload(erase, deadline()).await.unwrap();
    let erased = ada.payload(own, deadline()).await;
    assert!(matches!(erased, Err(ClientError::Refused { code, .. }) if code == "NOT_FOUND"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_shows_approvers_the_arguments_that_they_voted_on() {
    let real = ledger("approver-calls").await;
    for name in ["lead-a", "lead-b"] {
        let line = format!("credential issue --tenant acme --name {name} --role approver --subject {name}");
        done(assent(&real, &format!("{line} --out {name}.token")).await);
    }
    let ada = issue(&real, TENANT, ("a", "approver", "lead-a")).await;
    let reviewer = issue(&real, TENANT, ("check", "reviewer", "check")).await;
    let (pay, call) = waiting(&real, "crm.pay", 7).await;
    for client in [&reviewer, &ada] {
        vote(client, &pay, v1::ApprovalAction::Approve).await;
    }
    vote(&ada, &waiting(&real, "crm.read", 8).await.0, v1::ApprovalAction::Approve).await;
    let (approval_id, action) = (waiting(&real, "crm.read", 9).await.0, v1::ApprovalAction::Modify.into());
    let modify = v1::ResolveApprovalRequest { approval_id, action, inputs: r#"{"n":1}"#.into(), ..Default::default() };
    ada.resolve_approval(modify, deadline()).await.unwrap();
    // The agent repeats the two granted calls, which records further copies of their arguments.
    for number in [8, 9] {
        real.agent(TENANT).evaluate(allowed_call(number), deadline()).await.unwrap();
    }

    let arguments = async |name: &str, command: &str| {
        let output = assent(&real, &format!("--json --token-file {name}.token {command}")).await;
        assert_eq!(output.code, Some(0), "{}", output.err);
        let calls = output.out.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        calls.map(|call| call["arguments"]["n"].as_u64()).collect::<Vec<_>>()
    };
    assert_eq!(arguments("lead-a", "calls").await, [Some(7), Some(8), Some(1)]);
    assert_eq!(arguments("lead-b", "calls").await, [None; 3]);
    let show = format!("calls show {pay}");
    assert_eq!(arguments("lead-a", &show).await, [Some(7)]);

    let v1::PayloadRequest { seq, commitment, .. } = request(&call, "input", "", None);
    let erase = v1::ErasePayloadRequest { tenant: TENANT.into(), seq, commitment, ..Default::default() };
    issue(&real, TENANT, ("admin", "tenant-admin", "")).await.erase_payload(erase, deadline()).await.unwrap();
    assert_eq!(arguments("lead-a", &show).await, [None]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_terms_of_a_signed_vote_have_the_arguments_only_for_those_who_may_read_them() {
    let real = ledger("approver-terms").await;
    real.settle_tenant("other").await;
    let admin = issue(&real, TENANT, ("admin", "tenant-admin", "")).await;
    let lead = issue(&real, TENANT, ("a", "approver", "lead-a")).await;
    let outsider = issue(&real, TENANT, ("outsider", "approver", "outsider")).await;
    let namesake = issue(&real, "other", ("namesake", "approver", "lead-a")).await;
    let public_key = SecretKey::from_seed(&[5; 32]).public().to_string();
    let key = json!({"algorithm": "ed25519", "public_key": public_key, "subject": "lead-a"});
    let asked = v1::RequestApproverKeyRequest { key: key.to_string(), ..Default::default() };
    lead.request_approver_key(asked, deadline()).await.unwrap();
    let change = json!({"action": "enrol", "key": key, "previous": "0".repeat(64)}).to_string();
    let first = v1::ChangeSignersRequest { tenant: TENANT.into(), change, ..Default::default() };
    admin.change_signers(first, deadline()).await.unwrap();

    let (id, call) = waiting(&real, "crm.pay", 7).await;
    let terms = async |client: &Client| {
        client.vote_terms(v1::VoteTermsRequest { tenant: TENANT.into(), approval_id: id.clone() }, deadline()).await
    };
    for client in [&lead, &admin] {
        assert_eq!(terms(client).await.unwrap().inputs, r#"{"n":7}"#);
    }
    for client in [&outsider, &namesake] {
        assert!(!is_permitted(terms(client).await));
    }

    let v1::PayloadRequest { seq, commitment, .. } = request(&call, "input", &id, None);
    let erase = v1::ErasePayloadRequest { tenant: TENANT.into(), seq, commitment, ..Default::default() };
    admin.erase_payload(erase, deadline()).await.unwrap();
    for client in [&lead, &admin, &outsider] {
        let info = listed(client, &id).await;
        assert!(terms(client).await.unwrap().inputs.is_empty() && info.inputs.is_empty() && info.budgets.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_approver_sees_how_far_a_budget_is_already_exceeded() {
    let real = ledger("approval-overrun").await;
    let policy = POLICY.replace("key: args.n", "scope: tenant, exceeded: escalate");
    std::fs::write(real.dir().join("policy.yaml"), policy.replace(", required: 2, reviewer: check", "")).unwrap();
    done(assent(&real, "policy activate policy.yaml --tenant acme --environment prod").await);
    let lead = issue(&real, TENANT, ("a", "approver", "lead-a")).await;
    vote(&lead, &waiting(&real, "crm.pay", 150).await.0, v1::ApprovalAction::Approve).await;
    waiting(&real, "crm.pay", 150).await;
    let budgets = listed(&lead, &waiting(&real, "crm.pay", 7).await.0).await.budgets;
    assert_eq!(budgets, ["sums: 0 of 100 left (day (UTC)), already 50 over; this call needs 7"]);
}
