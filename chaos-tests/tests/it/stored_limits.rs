//! Invariant: a ledger in which kernel version 12 stored a record beyond its limits serves, also after a restart, and version 13 stores none.
//! No version's nodes compile an offer that would overflow their stack or take too long.

use assent_chaos_tests::support::real_cluster::RealCluster;
use serde_json::{Value, json};

use super::every_command::play::{call, with_id};
use super::stored_ledgers::{door, play};

/// In observe mode, a compute rule with 9 obligations whose replacement meets a deny rule with 8.
fn policy() -> String {
    let obligations = |team: &str, count: u32| (0..count).map(|n| format!("x-{team}-{n}")).collect::<Vec<_>>();
    let text_is = |text: &str| json!({"parameters": {"text": {"in": [text]}}});
    let (rewrite, block) = (obligations("a", 9), obligations("b", 8));
    let policy = json!({
        "name": "poison", "version": "1", "mode": "observe",
        "tools": [{"name": "work", "class": "job", "action": "do", "inputs": {"text": {"type": "string"}}}],
        "principals": [{"subject": "agent-*", "capabilities": [{"class": "job", "actions": ["do"]}]}],
        "rules": [
            {"id": "rewrite", "match": text_is("raw"), "decision": "compute", "compute": {"set": {"text": "clean"}}, "obligations": rewrite},
            {"id": "block", "match": text_is("clean"), "decision": "deny", "obligations": block},
        ],
    });
    policy.to_string()
}

fn obligations(decision: &Value) -> usize {
    decision["terms"]["obligations"].as_array().map_or(0, Vec::len)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_record_beyond_its_limits_stops_no_node() {
    let mut real = RealCluster::create("stored-limits", |spec| spec.kernel_version = Some(12)).await;
    real.make_leader(0).await;
    let raw = || with_id(call("work", json!({"text": "raw"})));
    let (poison, before) = (raw(), door(&real.cluster).await);
    let mut first = play(&real.cluster, &before);
    first.people().await;
    let offered = first.ok("Admin.OfferBundle", "admin", json!({"tenant": first.own(), "source": policy()})).await;
    let active = json!({"tenant": first.own(), "environment": "prod", "bundle_hash": offered["bundle_hash"]});
    first.ok("Admin.ActivateBundle", "admin", active).await;
    let decided = first.ok("Ledger.Evaluate", "agents", poison.clone()).await;
    assert_eq!(obligations(&decided), 17, "{decided}");

    real.kill_at_once(&[0, 1, 2]);
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    let after = door(&real.cluster).await;
    let mut second = play(&real.cluster, &after);
    // The repeat reads the stored record.
    assert_eq!(second.ok("Ledger.Evaluate", "agents", poison).await["terms"], decided["terms"]);
    second.ok("Control.ActivateKernelVersion", "operator", json!({"version": 13})).await;
    assert_eq!(obligations(&second.ok("Ledger.Evaluate", "agents", raw()).await), 9);

    let load = real.load(1);
    load.more(3).await;
    let size = load.stop().await;
    real.cluster.wait_converged(size).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_that_is_too_deep_to_compile_stops_no_node() {
    let real = RealCluster::create("deep-policy", |spec| spec.kernel_version = Some(12)).await;
    real.make_leader(0).await;
    let entrance = door(&real.cluster).await;
    let mut client = play(&real.cluster, &entrance);
    client.people().await;
    let offer = |terms: usize| {
        let module = format!("package assent\ndecision := {}1 > 0", "1 +\n".repeat(terms));
        json!({"name": "deep", "version": "1", "rego": {"modules": [{"file": "m.rego", "source": module}]}}).to_string()
    };
    for version in [12, 13] {
        if version == 13 {
            client.ok("Control.ActivateKernelVersion", "operator", json!({"version": version})).await;
        }
        let deep = json!({"tenant": client.own(), "source": offer(15_000)});
        let message = client.refused("Admin.OfferBundle", "admin", deep, "BUNDLE_INVALID").await;
        assert!(message.contains("more than 64 levels"), "{message}");
        let pattern = format!("(?i){}", r"\pC".repeat(250));
        let rules =
            json!([{"id": "slow", "match": {"parameters": {"text": {"pattern": pattern}}}, "decision": "deny"}]);
        let mut slow = json!({"tenant": client.own(), "source": json!({"name": "slow", "rules": rules}).to_string()});
        for method in ["Admin.OfferBundle", "Control.SetRuntimeRules"] {
            let message = client.refused(method, "admin", slow.clone(), "BUNDLE_INVALID").await;
            assert!(message.contains("too long to compile"), "{message}");
            slow["environment"] = json!("prod");
        }
        client.ok("Admin.OfferBundle", "admin", json!({"tenant": client.own(), "source": offer(48 + version)})).await;
    }
}
