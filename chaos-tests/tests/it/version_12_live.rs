//! Invariant: a node proposes path roots only once kernel version 12 is active and never with a token, and its response names a case variant
//! or a person's refusal.

use assent_chaos_tests::support::real_cluster::RealCluster;
use serde_json::{Value, json};

use super::every_command::play::{call, with_id};
use super::recovery::{assent, done};
use super::stored_ledgers::{door, play};

const RULES: &str =
    "rules: [{id: private, match: {tool: mail.send, parameters: {to: {within: /private}}}, decision: deny}]";
const BASELINE: &str =
    "{name: base, version: 1, rules: [{id: b, match: {}, condition: 'has(args.TO)', decision: deny}]}";

fn rooted(to: &str) -> Value {
    let mut asked = with_id(call("mail.send", json!({"to": to})));
    asked["context"] = json!({"path_roots": ["/"]});
    asked
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn path_roots_and_case_variants_reach_the_caller() {
    let real = RealCluster::create("version-12", |spec| (spec.nodes, spec.kernel_version) = (1, Some(11))).await;
    let door = door(&real.cluster).await;
    let mut play = play(&real.cluster, &door);
    play.people().await;
    play.policy().await;
    let rules = json!({"tenant": play.own(), "environment": "prod", "source": RULES});
    play.ok("Control.SetRuntimeRules", "admin", rules).await;
    let mut at_once = rooted("public/a");
    at_once["redeem"] = with_id(json!({}));
    for (method, asked) in
        [("Ledger.Evaluate", rooted("a")), ("Ledger.Evaluate", at_once), ("Ledger.Check", rooted("a"))]
    {
        play.refused(method, "agents", asked, "NEEDS_KERNEL").await;
    }

    play.ok("Control.ActivateKernelVersion", "operator", json!({"version": 12})).await;
    play.ruled("Ledger.Evaluate", "agents", rooted("public/a"), "escalate").await;
    play.ruled("Ledger.Evaluate", "agents", rooted("private/a"), "deny").await;
    let mut for_token = rooted("public/a");
    for_token["token_audience"] = json!("gateway-1");
    play.refused("Ledger.Evaluate", "agents", for_token, "MALFORMED").await;

    let offered = play.ok("Admin.OfferBundle", "operator", json!({"tenant": "-", "source": BASELINE})).await;
    let active = json!({"tenant": "-", "environment": "*", "bundle_hash": offered["bundle_hash"]});
    play.ok("Admin.ActivateBundle", "operator", active).await;
    // The second evaluation is a repeat, whose detail comes from the store.
    let variant = with_id(call("mail.send", json!({"to": "a"})));
    for method in ["Ledger.Evaluate", "Ledger.Evaluate", "Ledger.Check"] {
        let denied = play.ruled(method, "agents", variant.clone(), "deny").await;
        assert_eq!(denied["detail"], "rename or remove `to`: it differs only by letter case from `TO`", "{method}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_agent_reads_the_message_of_a_refusal_but_not_its_justification() {
    let real = RealCluster::create("refusal", |spec| spec.nodes = 1).await;
    let door = door(&real.cluster).await;
    let mut play = play(&real.cluster, &door);
    play.people().await;
    play.policy().await;
    let mail = || with_id(call("mail.send", json!({"to": "ada"})));
    let waiting = mail();
    let escalated = play.ruled("Ledger.Evaluate", "agents", waiting.clone(), "escalate").await;
    let approval = &escalated["terms"]["approval_id"];
    let answer = |action| json!({"approval_id": approval, "action": action, "tell_agent": "sent already", "justification": "private"});
    play.refused("Approvals.Resolve", "approver", answer("approve"), "MALFORMED").await;
    play.ok("Approvals.Resolve", "approver", answer("deny")).await;
    for (method, asked, stands) in
        [("Ledger.Evaluate", waiting, false), ("Ledger.Evaluate", mail(), true), ("Ledger.Check", mail(), true)]
    {
        let denied = play.ruled(method, "agents", asked, "deny").await;
        let detail = denied["detail"].as_str().unwrap_or_default();
        assert!(detail.starts_with(r#"a person refused this call and wrote: "sent already""#), "{method}: {denied}");
        assert_eq!(
            (detail.contains("applies for 10 minutes"), detail.contains("private")),
            (stands, false),
            "{detail}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_starter_policy_on_an_older_ledger_names_the_command_that_it_needs() {
    let real = RealCluster::create("starter", |spec| (spec.nodes, spec.kernel_version) = (1, Some(11))).await;
    let directory = tempfile::tempdir().unwrap();
    let policy = directory.path().join("policy.yaml");
    std::fs::write(&policy, assent_bundles::starter::policy("own", &[])).unwrap();
    done(assent(&real, "tenant create own").await);
    let activate = format!("policy activate {} --tenant own --environment own", policy.display());
    let refusal = assent(&real, &activate).await.err;
    let command =
        refusal.split('`').find_map(|part| part.strip_prefix("assent ")).unwrap_or_else(|| panic!("{refusal}"));
    done(assent(&real, command).await);
    done(assent(&real, &activate).await);
}
