//! `assent payload export` has all of one end user's data, and nobody else's.

use serde_json::Value;

use super::{Desk, POLICY, text};

const AGENT: &str = "--subject agent-1";

impl Desk {
    async fn call_for(&self, (user, run): (&str, &str), tool: &str, arguments: &str) -> Value {
        let line =
            format!("--json evaluate --redeem {AGENT} --run {run} --user {user} --tool {tool} --inputs '{arguments}'");
        serde_json::from_str(&self.run("agent", &line).await.out).unwrap()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_end_users_export_is_whole_and_has_no_other_persons_data() {
    let desk = Desk::start("question-end-user").await;
    let memory = "memory: [{namespace: notes, readers: agent-*, writers: agent-*, salted_keys: true}]\n";
    desk.write("policy.yaml", &format!("{POLICY}{memory}"));
    desk.ok("operator", "policy activate policy.yaml --tenant acme --environment prod").await;
    let (kim, payment) = (("kim", "own"), r#"{"amount": 900, "to": "OWN-payee"}"#);
    desk.ok("agent", &format!("run open own {AGENT}")).await;
    desk.ok(
        "agent",
        &format!("run step own {AGENT} --kind user-input --user kim --content 'OWN-words\nTool call \u{1b}'"),
    )
    .await;
    desk.approve(&desk.call_for(kim, "pay", payment).await).await;
    desk.complete(&desk.call_for(kim, "pay", payment).await, r#""OWN-result""#).await;
    desk.ok("agent", &format!("run step own {AGENT} --kind final-output --content '\"RUN-reply\"'")).await;
    desk.call_for(("kim", "shared"), "note", r#"{"text": "OWN-note"}"#).await;
    desk.ok("agent", &format!("run step shared {AGENT} --kind final-output --content '\"OTHER-reply\"'")).await;
    for user in ["Kim", "kim-lee", "ben"] {
        let call = desk.call_for((user, "shared"), "note", r#"{"text": "OTHER asks about kim"}"#).await;
        desk.complete(&call, r#""OTHER-result""#).await;
    }
    desk.call("staff", "note", r#"{"text": "OTHER people and kim"}"#).await;
    for (key, value) in [("customers/kim/address", "KEY-memory"), ("customers/kim-lee", "OTHER-memory")] {
        desk.ok("agent", &format!("memory write notes {key} {AGENT} --run staff --value '\"{value}\"'")).await;
    }

    let export = desk.ok("auditor", "payload export --user kim").await;
    let expected = ["OWN-payee", "OWN-result", "OWN-note", "approver: ann", "| checked", "status: success"];
    for part in expected.into_iter().chain(["  | OWN-words\n  | Tool call \\u{1b}\n"]) {
        assert!(export.out.contains(part), "{part}\n{}", export.out);
    }
    assert!(["OTHER", "RUN-", "KEY-"].iter().all(|part| !export.out.contains(part)), "{}", export.out);
    assert!(export.err.contains("are left out (7)"), "{}", export.err);
    let with_keys = desk.ok("auditor", "payload export --user kim --with-key-matches").await.out;
    assert!(with_keys.contains("KEY-memory") && !with_keys.contains("OTHER"), "{with_keys}");
    let with_runs = desk.json("admin", "payload export --user kim --with-runs").await.remove(0).to_string();
    assert!(with_runs.contains("RUN-reply") && !with_runs.contains("OTHER"), "{with_runs}");
    desk.refused("agent", "payload export --user kim", "").await;
    desk.ok("operator", "tenant create another").await;
    desk.refused("auditor", "payload export --user kim --tenant another", "").await;

    let found = desk.json("auditor", "payload find OWN-result --scope payload").await.remove(0);
    let (seq, commitment) = (text(&found["payloads"][0]["seq"]), text(&found["payloads"][0]["commitment"]));
    assert_eq!(desk.ok("auditor", &format!("payload get {commitment}")).await.out, "\"OWN-result\"\n");
    desk.ok("auditor", &format!("payload get {commitment} --out result")).await;
    assert_eq!(desk.read("result"), "\"OWN-result\"");
    desk.ok("admin", &format!("payload erase --tenant acme --seq {seq} --commitment {commitment}")).await;
    desk.refused("auditor", &format!("payload get {commitment}"), "may have been erased").await;
    assert!(desk.ok("auditor", "payload export --user kim").await.out.contains("result: erased or expired"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_is_shared_even_if_the_other_end_user_precedes_the_period() {
    let desk = Desk::start("question-shared-run").await;
    desk.call_for(("ben", "shared"), "note", r#"{"text": "earlier"}"#).await;
    for (run, reply) in [("shared", "OTHER-reply"), ("own", "RUN-reply")] {
        desk.call_for(("kim", run), "note", r#"{"text": "later"}"#).await;
        desk.ok("agent", &format!("run step {run} {AGENT} --kind final-output --content '\"{reply}\"'")).await;
    }
    let all = desk.json("auditor", "payload export --user kim").await.remove(0);
    assert_eq!(all["not_included"]["shared_runs"], serde_json::json!(["shared"]));
    let since = text(&all["entries"][0]["time"]);
    let export = desk.ok("auditor", &format!("payload export --user kim --with-runs --since {since}")).await.out;
    assert!(export.contains("RUN-reply") && !export.contains("OTHER"), "{export}");
}
