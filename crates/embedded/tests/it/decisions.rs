//! The remote client's guard and requests work on an embedded ledger.

use assent_embedded::sdk::guard::{CallRequest, Outcome, Rejection, Scope};
use assent_embedded::sdk::{ClientError, v1};
use assent_embedded::{Role, TENANT};
use futures::FutureExt;
use futures::future::join_all;

use crate::{POLICY, deadline, decide, open, refund, verified_size};

fn call(cents: u64) -> CallRequest {
    CallRequest { tool: "refund".into(), arguments: format!("{{\"cents\":{cents}}}"), ..CallRequest::default() }
}

#[tokio::test]
async fn the_guard_allows_denies_and_waits_for_an_approval_across_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let scope = Scope { environment: "prod".into(), ..Scope::default() };
    let ledger = open(directory.path()).await;
    let guard = ledger.guard("bot").await.unwrap();
    let permit = guard.permit(&scope, &call(5)).await.unwrap();
    let outcome = Outcome { status: v1::Completion::Success, output: "done".into(), labels: Vec::new() };
    assert_eq!(guard.complete(&permit, outcome).await.unwrap(), "done");
    assert!(matches!(guard.permit(&scope, &call(900_000)).await, Err(Rejection::Denied(_))));
    let Err(Rejection::Waits { approval_id, .. }) = guard.permit(&scope, &call(500_000)).await else { panic!() };
    ledger.close().await.unwrap();

    let ledger = open(directory.path()).await;
    let vote =
        v1::ResolveApprovalRequest { approval_id, action: v1::ApprovalAction::Approve.into(), ..Default::default() };
    let agent = ledger.client(Role::Agent, "bot").await.unwrap();
    let refused = agent.resolve_approval(vote.clone(), deadline()).await.unwrap();
    assert_eq!(refused.verdict(), v1::Verdict::Deny, "an agent cannot vote");
    let approver = ledger.client(Role::Approver, "lead@example.com").await.unwrap();
    assert_eq!(approver.resolve_approval(vote, deadline()).await.unwrap().verdict(), v1::Verdict::Allow);
    let permit = ledger.guard("bot").await.unwrap().permit(&scope, &call(500_000)).await.unwrap();
    assert_eq!(permit.arguments, call(500_000).arguments);
    ledger.close().await.unwrap();
    assert!(verified_size(directory.path()) > 10);
}

#[tokio::test]
async fn a_suspended_call_is_resumed_once_and_only_for_its_end_user() {
    let directory = tempfile::tempdir().unwrap();
    let (scope, call) = (Scope { environment: "prod".into(), ..Scope::default() }, call(5));
    let ledger = open(directory.path()).await;
    let guard = ledger.guard("bot").await.unwrap();
    let (ann, bob) = (guard.with_end_user("ann"), guard.with_end_user("bob"));
    let permit = ann.permit(&scope, &call).await.unwrap();
    assert!(!permit.may_have_amount() && permit.notice().is_none());
    ann.suspend(&permit, Outcome { status: v1::Completion::Unknown, ..Outcome::default() }).await.unwrap();
    assert!(!bob.permit(&scope, &call).await.unwrap().is_resumed());
    ann.abandon(&ann.permit(&scope, &call).await.unwrap(), "the tool is busy").await;
    assert!(ann.permit(&scope, &call).await.unwrap().is_resumed(), "a round that did not start ends nothing");
    assert!(!ann.permit(&scope, &call).await.unwrap().is_resumed());
}

#[tokio::test]
async fn a_tool_with_hidden_parameters_shares_no_approval_between_runs() {
    let directory = tempfile::tempdir().unwrap();
    let ledger = open(directory.path()).await;
    let guard = ledger.guard("bot").await.unwrap().with_hidden_parameters();
    let approval = async |run: &str| {
        let scope = Scope { environment: "prod".into(), run: run.into(), ..Scope::default() };
        let Err(Rejection::Waits { approval_id, .. }) = guard.permit(&scope, &call(500_000)).await else { panic!() };
        approval_id
    };
    assert_eq!(approval("one").await, approval("one").await);
    assert_ne!(approval("one").await, approval("two").await);
}

#[tokio::test]
async fn an_earlier_policy_can_be_activated_again_and_an_invalid_one_changes_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let ledger = open(directory.path()).await;
    let agent = ledger.client(Role::Agent, "bot").await.unwrap();
    ledger.activate("prod", POLICY.replace("decision: allow", "decision: deny")).await.unwrap();
    let error = ledger.activate("prod", POLICY.replace("decision: allow", "decision: maybe")).await.unwrap_err();
    assert!(error.to_string().contains("maybe"), "{error}");
    assert!(!agent.evaluate(refund(1), deadline()).await.unwrap().is_allowed());
    ledger.activate("prod", POLICY).await.unwrap();
    decide(&ledger, 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_and_cancelled_calls_do_not_disturb_each_other() {
    let directory = tempfile::tempdir().unwrap();
    let ledger = open(directory.path()).await;
    let agent = ledger.client(Role::Agent, "bot").await.unwrap();
    for cents in 0..500 {
        agent.evaluate(refund(cents), deadline()).now_or_never();
    }
    let decisions = join_all((1000..1200).map(|cents| agent.evaluate(refund(cents), deadline()))).await;
    let positions: std::collections::BTreeSet<u64> = decisions.into_iter().map(|d| d.unwrap().response.seq).collect();
    assert_eq!(positions.len(), 200);
    drop(ledger);
    // A node that is still stopping would abort the process at its exit.
    std::fs::File::open(directory.path().join("lock")).unwrap().try_lock().unwrap();
}

#[tokio::test]
async fn a_closed_ledger_and_a_revoked_credential_refuse() {
    let directory = tempfile::tempdir().unwrap();
    let ledger = open(directory.path()).await;
    let agent = ledger.client(Role::Agent, "bot").await.unwrap();
    let name = agent.whoami(deadline()).await.unwrap().name;
    let request = v1::RevokeCredentialRequest { tenant: TENANT.into(), name, ..Default::default() };
    ledger.operator().revoke_credential(request, deadline()).await.unwrap();
    assert!(ledger.guard("bot").await.err().unwrap().to_string().contains("revoked"));
    drop(ledger);
    let refused = agent.evaluate(refund(1), deadline()).await;
    assert!(matches!(&refused, Err(ClientError::Refused { code, .. }) if code == "CLOSED"), "{refused:?}");
}

#[test]
fn the_guide_shows_the_example() {
    let guide = include_str!("../../../../docs/guides/embedded.md");
    let shown = guide.split_once("```rust\n").unwrap().1.split_once("```").unwrap().0;
    let example: Vec<&str> = include_str!("../../examples/refunds.rs").lines().map(str::trim).collect();
    let shown: Vec<&str> = shown.lines().map(str::trim).collect();
    assert!(example.windows(shown.len()).any(|lines| lines == shown));
}

#[tokio::test]
async fn the_guard_records_the_users_words_and_settles_usage() {
    let directory = tempfile::tempdir().unwrap();
    let ledger = open(directory.path()).await;
    let policy = "form: short\ntools: [refund]\nbudgets: [{id: tokens, unit: tokens, limit: 100}]
rules: [{condition: said(args.cents), decision: allow}]";
    ledger.activate("words", policy).await.unwrap();
    let scope = Scope { environment: "words".into(), run: "chat".into(), ..Scope::default() };
    let tokens = |tokens| v1::Usage { tokens, ..Default::default() };
    let guard = ledger.guard("bot").await.unwrap().with_estimate(tokens(60));
    let (ann, bob) = (guard.with_end_user("ann"), guard.with_end_user("bob"));
    ann.record_user_input(&scope, "Refund 500 and 700.").await.unwrap();
    assert!(matches!(bob.permit(&scope, &call(500)).await, Err(Rejection::Denied(_))));
    let permit = ann.permit(&scope, &call(500)).await.unwrap();
    assert!(matches!(ann.permit(&scope, &call(700)).await, Err(Rejection::Denied(_))), "60 of 100 are reserved");
    let outcome = Outcome { status: v1::Completion::Success, ..Outcome::default() };
    ann.complete_with_usage(&permit, outcome, tokens(40)).await.unwrap();
    ann.permit(&scope, &call(700)).await.unwrap();
}
