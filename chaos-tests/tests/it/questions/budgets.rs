//! `assent budget list`, and what approvers see of budgets and facts.

use assent_chaos_tests::support::health::metric;
use serde_json::{Value, json};

use super::{Desk, SUBJECT, text};

const POLICY: &str = r#"form: short
tools:
  - {name: look, remember: [{fact: order, key: result.id, value: result.status}]}
  - refund
budgets:
  - {id: customers, scope: tenant, match: {tool: refund}, key: args.customer, amount: args.amount, limit: 100, rolling: 24h, exceeded: escalate}
  - {id: calls, scope: run, limit: 50}
rules:
  - {tool: look, decision: allow}
  - {tool: refund, decision: allow, condition: '!has(args.order) || (args.order in facts.order && said(args.customer))'}
"#;

async fn start(name: &str) -> Desk {
    let desk = Desk::start(name).await;
    desk.write("refunds.yaml", POLICY);
    desk.ok("admin", "policy activate refunds.yaml --tenant acme --environment prod").await;
    desk
}

/// What is left of each budget.
async fn left(desk: &Desk, credential: &str, flags: &str) -> Value {
    let listed = desk.json(credential, &format!("budget list --environment prod {flags}")).await.remove(0);
    listed["budgets"].as_array().unwrap().iter().map(|budget| budget["left"].clone()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_customer_of_each_tenant_has_a_remainder_that_survives_a_restart() {
    let mut desk = start("question-budgets").await;
    desk.0.settle_tenant("other").await;
    desk.ok("operator", "policy activate refunds.yaml --tenant other --environment prod").await;
    for (tenant, name, role) in [
        ("other", "neighbour", "auditor"),
        ("-", "all", "auditor"),
        ("acme", "eye", "monitor"),
        ("other", "clerk", "agent"),
    ] {
        let issue = format!("credential issue --tenant {tenant} --name {name} --role {role} --out {name}.token");
        desk.ok("operator", &issue).await;
    }
    let refund = |customer: &str, amount: f64| json!({"customer": customer, "amount": amount}).to_string();
    for (customer, amount) in [("ann@example.com", 30.0), ("ann@example.com", 12.5), ("bob@example.com", 99.0)] {
        desk.complete(&desk.call("r", "refund", &refund(customer, amount)).await, "{}").await;
    }
    let inputs = refund("ann@example.com", 7.0);
    desk.ok("clerk", &format!("evaluate --redeem --subject {SUBJECT} --run r --tool refund --inputs '{inputs}'")).await;

    for is_restarted in [false, true] {
        for (credential, flags, expected) in [
            ("auditor", "--budget-key ann@example.com --run r", json!(["57.5", "47"])),
            ("admin", "--budget-key bob@example.com", json!(["1", null])),
            ("auditor", "--budget-key eve@example.com --run unknown", json!(["100", "50"])),
            ("neighbour", "--budget-key ann@example.com --run r", json!(["93", "49"])),
            ("all", "--tenant other --budget-key bob@example.com", json!(["100", null])),
        ] {
            assert_eq!(left(&desk, credential, flags).await, expected, "{credential} {flags}");
        }
        assert_eq!(metric(desk.0.cluster.nodes()[0].ports.http, "assent_apply_compilations_total"), 0);
        if !is_restarted {
            desk.0.cluster.stop_all().await.unwrap();
            desk.0.cluster.start_all().unwrap();
            desk.0.cluster.wait_ready().await.unwrap();
        }
    }
    let table = desk.ok("auditor", "budget list --environment prod --run r").await.out;
    assert!(table.contains("(needs --budget-key)") && table.contains("rolling 24h"), "{table}");
    for credential in ["neighbour", "operator", "eye", "ann", "agent"] {
        desk.refused(
            credential,
            "budget list --tenant acme --environment prod --budget-key ann@example.com",
            "FORBIDDEN",
        )
        .await;
    }
    desk.refused("auditor", "budget list --environment test", "no active policy").await;
    assert!(!desk.0.log_of(0).contains("ann@example.com"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_approver_sees_the_exceeded_budget_and_the_facts_that_the_decision_relied_on() {
    let desk = start("question-facts").await;
    let step = format!("run step r --subject {SUBJECT} --kind user-input --content 'I am lena-7, refund A1'");
    desk.ok("agent", &step).await;
    desk.complete(&desk.call("r", "look", "{}").await, r#"{"id": "A1", "status": "paid"}"#).await;
    let waiting = desk.call("r", "refund", r#"{"customer": "lena-7", "amount": 101, "order": "A1"}"#).await;
    let show = format!("approval show {}", text(&waiting["terms"]["approval_id"]));

    let outcome = desk.json("auditor", "entries --type dare.tool.response").await.remove(0);
    let shown = desk.ok("ann", &show).await.out;
    for part in ["the budget `customers` has 100 left of 100", "the user's words (entry ", r#"order["A1"] (entry "#] {
        assert!(shown.contains(part), "{shown}");
    }
    let facts = desk.json("ann", &show).await.remove(0)["facts"].take();
    assert_eq!(facts[1]["seq"].to_string(), outcome["seq"].to_string().trim_matches('"'), "{facts}");
    let withheld = desk.json("agent", &show).await.remove(0);
    assert_eq!([&withheld["facts"], &withheld["reasons"]], [&json!([]); 2]);
}
