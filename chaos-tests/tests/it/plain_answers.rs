//! Invariant: an answer says what is so, to whoever needs to know it: what became of a decision however late somebody asks, what an approver is asked
//! about, and which approval took the place of one that a new policy has voided.

use std::time::Duration;

use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::{Value, json};

use super::every_command::play::{BUNDLE, Play, call, with_id};
use super::stored_ledgers::{door, play};

/// What redeems or completes a decision.
fn about(decision: &Value, mut more: Value) -> Value {
    for name in ["decision_id", "seq"] {
        more[name] = decision[name].clone();
    }
    more
}

async fn redeem(play: &mut Play<'_>, decision: &Value, inputs: Value) -> Vec<String> {
    let fields = json!({"call": call("crm.read", inputs), "request_salt": decision["request_salt"]});
    let answer = play.ok("Execution.Redeem", "agents", about(decision, fields)).await;
    answer["codes"].as_array().unwrap().iter().map(|code| code["name"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answers_say_what_is_so() {
    let folder = tempfile::tempdir().unwrap();
    let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(folder.path()) };
    let mut cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
    cluster.stop(0).await.unwrap();
    let hosted = HostedNode::start(&cluster.node(0).unwrap().config).await;
    let door = door(&cluster).await;
    let mut play = play(&cluster, &door);
    play.tenant().await;

    let used = play.ruled("Ledger.Evaluate", "agents", with_id(call("crm.read", json!({"n": 1}))), "allow").await;
    let unused = play.ruled("Ledger.Evaluate", "agents", with_id(call("crm.read", json!({"n": 2}))), "allow").await;
    assert_eq!(redeem(&mut play, &used, json!({"n": 1})).await, ["REDEEMED"]);
    let done = about(&used, json!({"status": "success", "duration_ms": 1, "output": {}}));
    play.ok("Execution.Complete", "agents", done).await;
    assert_eq!(redeem(&mut play, &used, json!({"n": 1})).await, ["ALREADY_REDEEMED"]);
    hosted.clock.set_ahead(120);
    // The tick that ends what nobody redeemed comes by itself; before it and after it the answer is the same.
    for _ in 0..5 {
        assert_eq!(redeem(&mut play, &unused, json!({"n": 2})).await, ["TOKEN_EXPIRED"]);
        tokio::time::sleep(Duration::from_millis(600)).await;
    }
    assert_eq!(
        redeem(
            &mut play,
            &json!({"decision_id": "x", "seq": unused["seq"], "request_salt": unused["request_salt"]}),
            json!({})
        )
        .await,
        ["DECISION_UNKNOWN"]
    );

    let inputs = json!({"to": "ann@example.com"});
    let waiting = play.ruled("Ledger.Evaluate", "agents", with_id(call("mail.send", inputs.clone())), "escalate").await;
    let id = waiting["terms"]["approval_id"].clone();
    for (who, seen) in [("approver", inputs), ("agents", Value::Null)] {
        let listed = play.ok("State.Approvals", who, json!({"status": "pending"})).await;
        assert_eq!(listed["approvals"][0]["inputs"], seen, "{who}: {listed}");
    }
    let (tenant, source) = (play.own(), BUNDLE.replace("required: 1", "required: 2"));
    let offered = play.ok("Admin.OfferBundle", "admin", json!({"tenant": tenant, "source": source})).await;
    let activate = json!({"tenant": tenant, "environment": "prod", "bundle_hash": offered["bundle_hash"]});
    play.ok("Admin.ActivateBundle", "admin", activate).await;
    let answer = play.ok("Approvals.Resolve", "approver", json!({"approval_id": id, "action": "approve"})).await;
    let listed = play.ok("State.Approvals", "approver", json!({"status": "pending"})).await;
    let successor = &listed["approvals"][0]["approval_id"];
    assert!(successor.is_string() && *successor != id, "{listed}");
    let named = json!({"name": "successor", "value": successor});
    assert!(answer["details"].as_array().unwrap().contains(&named), "{answer}");
    hosted.stop().await;
}
