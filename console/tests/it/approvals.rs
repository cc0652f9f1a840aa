//! The inbox, a request in full, and votes.

use assent_sdk::v1;
use serde_json::{Value, json};

use crate::harness::{Browser, Reply, World, deadline};
use crate::index::until;

async fn show(browser: &Browser, id: &str) -> Value {
    let reply = browser.get(&format!("/api/approvals/{id}?tenant=acme")).await;
    assert_eq!(reply.status, 200, "{}", reply.text);
    reply.json
}

/// Votes on the request as this browser is shown it now.
async fn vote(browser: &Browser, id: &str, mut ballot: Value) -> Reply {
    if ballot.get("binding").is_none() {
        ballot["binding"] = show(browser, id).await["binding"].clone();
    }
    browser.post(&format!("/api/approvals/{id}/vote"), ballot).await
}

#[tokio::test]
async fn an_approver_sees_the_exact_call_its_rule_and_its_schema_and_answers() {
    let world = World::start().await;
    let arguments =
        format!("{{\"to\": \"<b>\u{202e}🙂{}\",  \"amount\": 1234567890123456789012.345}}", "x".repeat(200_000));
    let id = world.waiting("r/1", "pay", &arguments).await;
    let ada = world.sign_in("approver").await;
    let listed = ada.get("/api/approvals").await.json["approvals"][0].clone();
    assert_eq!((listed["id"].as_str(), listed["preview"].as_str().unwrap().chars().count()), (Some(&*id), 200));
    assert_eq!(ada.get("/api/approvals?preview=false").await.json["approvals"][0]["preview"], Value::Null);

    let shown = show(&ada, &id).await;
    assert_eq!(shown["arguments"]["text"], arguments);
    assert_eq!(shown["rules"], json!([{"id": "payments-wait", "description": "a person checks every payment"}]));
    assert_eq!(
        [&shown["tool_description"], &shown["run"]["run_id"], &shown["fields"][0]],
        ["Sends money", "r/1", "amount"]
    );
    let schema: Value = serde_json::from_str(shown["schema"].as_str().unwrap()).unwrap();
    assert_eq!(schema["properties"]["amount"], json!({"type": "number", "minimum": 1}));
    assert_eq!(shown["may_approve"], true);
    for (name, obstacle) in
        [("owner", "that you own"), ("admin", "needs the role approver"), ("auditor", "only approvers")]
    {
        let shown = show(&world.sign_in(name).await, &id).await;
        assert!(shown["may_vote"] == false && shown["why_not"].as_str().unwrap().contains(obstacle), "{name}");
    }
    let hidden = show(&world.sign_in("operator").await, &id).await;
    assert_eq!((&hidden["arguments"]["state"], &hidden["schema"]), (&json!("forbidden"), &Value::Null));

    assert_eq!(vote(&ada, &id, json!({"action": "ask", "reason": "which invoice?"})).await.json["status"], "pending");
    assert_eq!(vote(&ada, &id, json!({"action": "approve", "condition": ["max_amount:5"]})).await.status, 400);
    assert_eq!(vote(&ada, &id, json!({"action": "approve", "arguments": "{}"})).await.status, 400);
    let locked = vote(&ada, &id, json!({"action": "modify", "arguments": r#"{"to":"me","amount":5}"#})).await.json;
    assert_eq!((&locked["counted"], &locked["codes"][0]), (&json!(false), &json!("ARGUMENT_LOCKED")));
    let approved = vote(&ada, &id, json!({"action": "approve"})).await.json;
    assert!(approved["message"].as_str().unwrap().starts_with("Approved."), "{approved}");
    assert_eq!(world.call("r/1", "pay", &arguments).await.verdict(), v1::Verdict::Allow);

    let ended = show(&ada, &id).await;
    let votes: Vec<_> = ended["votes"].as_array().unwrap().iter().map(|vote| (&vote["by"], &vote["action"])).collect();
    assert_eq!(json!(votes), json!([["ada", "request_more_info"], ["ada", "modify"], ["ada", "approve"]]));
    assert_eq!(ended["may_vote"], false);
    assert_eq!(ada.get("/api/approvals").await.json["approvals"], json!([]));
    assert_eq!(ada.get("/api/approvals?status=all").await.json["approvals"][0]["id"], id);
    assert_eq!(ada.get(&format!("/api/approvals/{}", &id[..8])).await.status, 404);
}

#[tokio::test]
async fn a_vote_counts_only_for_the_call_that_was_shown_in_full() {
    let world = World::start().await;
    let (ada, bea) = (world.sign_in("approver").await, world.sign_in("approver2").await);
    let id = world.waiting("r", "wire", r#"{"amount":5}"#).await;
    let stale = show(&ada, &id).await["binding"].clone();
    let modified = vote(&bea, &id, json!({"action": "modify", "arguments": r#"{"amount":5000}"#})).await.json;
    assert_eq!(modified["status"], "pending");
    for binding in [stale, Value::Null] {
        assert_eq!(vote(&ada, &id, json!({"action": "approve", "binding": binding})).await.error(), (409, "changed"));
    }
    let shown = show(&bea, &id).await;
    assert_eq!((&shown["agreed"], &shown["may_approve"]), (&json!(["bea"]), &json!(false)));
    assert_eq!(shown["arguments"]["text"], r#"{"amount":5000}"#);

    let (admin, modified) = (world.sign_in("admin").await, &shown["votes"][0]["modified"]);
    let (seq, commitment) = (modified["seq"].as_u64().unwrap(), modified["commitment"].as_str().unwrap());
    let path = format!("/api/payloads/{seq}/{commitment}");
    assert_eq!(admin.get(&path).await.json["text"], r#"{"amount":5000}"#);
    let commitment = hex::decode(commitment).unwrap().into();
    let erase = v1::ErasePayloadRequest { tenant: "acme".into(), seq, commitment, ..Default::default() };
    world.client("admin").erase_payload(erase, deadline()).await.unwrap();
    assert_eq!(admin.get(&path).await.json, json!({"state": "erased", "text": null, "bytes": null}));
    assert_eq!(show(&ada, &id).await["arguments"]["text"], Value::Null);
    assert_eq!(vote(&ada, &id, json!({"action": "approve"})).await.status, 409);

    let id = world.waiting("r", "pay", r#"{"amount":7}"#).await;
    let denied = vote(&ada, &id, json!({"action": "deny", "reason": "private", "tell_agent": "ask finance"})).await;
    assert_eq!(denied.json["status"], "denied");
    assert_eq!(show(&bea, &id).await["arguments"]["state"], "closed");
    for reader in [&ada, &admin] {
        assert_eq!(show(reader, &id).await["arguments"]["text"], r#"{"amount":7}"#);
    }
    assert!(world.call("r", "pay", r#"{"amount":7}"#).await.detail.contains("ask finance"));
}

#[tokio::test]
async fn a_vote_reports_what_the_policy_then_decided() {
    let mut world = World::without_console().await;
    let rules = "rules:
  - {id: limit, match: {tool: pay, parameters: {amount: {min: 10000}}}, decision: deny}
  - {id: two, match: {tool: pay, parameters: {amount: {min: 5000}}}, decision: escalate, approval: {required: 2}}
";
    world.activate(&include_str!("bundle.yaml").replace("rules:\n", rules)).await;
    world.start_console(&[]).await;
    let (ada, admin) = (world.sign_in("approver").await, world.sign_in("admin").await);
    for (asked, changed, verdict, rule) in [(1500, 15000, "deny", "limit"), (1600, 6000, "escalate", "two")] {
        let [asked, changed] = [asked, changed].map(|amount| json!({"amount": amount}).to_string());
        let id = world.waiting("r", "pay", &asked).await;
        let reply = vote(&ada, &id, json!({"action": "modify", "arguments": changed})).await.json;
        assert!(reply["verdict"] == verdict && reply["message"].as_str().unwrap().contains(rule), "{reply}");
        assert_eq!(reply["successor"].is_string(), verdict == "escalate");

        let shown = show(&admin, &id).await;
        assert_eq!(shown["result"]["verdict"], verdict);
        assert_eq!(shown["arguments_modified"], shown["arguments"]["text"] == changed);
        for (version, text) in [("original", &asked), ("modified", &changed)] {
            let (seq, commitment) = (&shown[version]["seq"], shown[version]["commitment"].as_str().unwrap());
            assert_eq!(admin.get(&format!("/api/payloads/{seq}/{commitment}")).await.json["text"], *text);
        }
    }
}

#[tokio::test]
async fn an_approved_call_is_listed_and_can_be_withdrawn_until_it_starts() {
    let world = World::start().await;
    let (ada, bea) = (world.sign_in("approver").await, world.sign_in("approver2").await);
    let listed = async || ada.get("/api/approvals?status=approved").await.json["approvals"].clone();
    let id = world.waiting("r", "pay", r#"{"amount":1}"#).await;
    assert_eq!(listed().await, json!([]));
    vote(&ada, &id, json!({"action": "approve"})).await;
    assert!(listed().await[0]["id"] == id && listed().await[0]["start_by"].is_string());
    let shown = show(&bea, &id).await;
    assert_eq!(json!([shown["outcome"], shown["may_withdraw"], shown["may_vote"]]), json!(["approved", true, false]));
    for name in ["owner", "auditor"] {
        assert_eq!(show(&world.sign_in(name).await, &id).await["may_withdraw"], false, "{name}");
    }
    assert_eq!(vote(&bea, &id, json!({"action": "deny", "reason": "in bulk", "if_waiting": true})).await.status, 409);
    let withdrawn = vote(&bea, &id, json!({"action": "deny", "reason": "wrong account"})).await.json;
    assert!(withdrawn["message"].as_str().unwrap().starts_with("Withdrawn."), "{withdrawn}");
    assert_eq!(world.call("r", "pay", r#"{"amount":1}"#).await.verdict(), v1::Verdict::Deny);
    assert_eq!((&show(&ada, &id).await["outcome"], listed().await), (&json!("refused"), json!([])));

    let id = world.waiting("r", "pay", r#"{"amount":2}"#).await;
    vote(&ada, &id, json!({"action": "approve"})).await;
    world.executed("another", "pay", r#"{"amount":2}"#).await;
    let shown = show(&bea, &id).await;
    assert_eq!(json!([shown["outcome"], shown["may_withdraw"], listed().await]), json!(["success", false, []]));
    let late = vote(&bea, &id, json!({"action": "deny", "reason": "too late"})).await.json;
    assert!(late["counted"] == false && late["message"].as_str().unwrap().starts_with("Not withdrawn"), "{late}");
}

#[tokio::test]
async fn a_denied_attempt_does_not_end_an_approval() {
    let world = World::start().await;
    world.activate(&include_str!("bundle.yaml").replace("limit: 100000", "limit: 1")).await;
    let (ada, arguments) = (world.sign_in("approver").await, r#"{"amount":1}"#);
    let id = world.waiting("r", "pay", arguments).await;
    vote(&ada, &id, json!({"action": "approve"})).await;
    world.executed("r", "read", "{}").await;
    assert_eq!(world.call("r", "pay", arguments).await.verdict(), v1::Verdict::Deny);
    let shown = show(&ada, &id).await;
    assert_eq!(json!([shown["outcome"], shown["result"]["verdict"]]), json!(["approved", "deny"]));
    // Another run has its own budget.
    world.executed("next", "pay", arguments).await;
    let shown = show(&ada, &id).await;
    assert_eq!(json!([shown["outcome"], shown["result"]["verdict"]]), json!(["success", "allow"]));
}

#[tokio::test]
async fn approvers_read_the_end_user_a_question_and_its_answer() {
    let world = World::start().await;
    let (ada, agent) = (world.sign_in("approver").await, world.client("agent"));
    let request = v1::EvaluateRequest {
        environment: "prod".into(),
        tool: "pay".into(),
        inputs: "{}".into(),
        context: Some(v1::CallContext { end_user: "lena".into(), ..Default::default() }),
        ..Default::default()
    };
    let id = agent.evaluate(request, deadline()).await.unwrap().response.terms.unwrap().approval_id;
    let asked = vote(&ada, &id, json!({"action": "ask", "reason": "which invoice?"})).await.json;
    assert!(asked["message"].as_str().unwrap().contains("The agent and other approvers"), "{asked}");
    let answer = v1::AnswerQuestionRequest { approval_id: id.clone(), answer: "no. 7".into(), ..Default::default() };
    agent.answer(answer, deadline()).await.unwrap();
    let told = |shown: Value| json!([shown["bound_to"], shown["end_user"], shown["question"], shown["answer"]]);
    let (colleague, operator) = (world.sign_in("approver2").await, world.sign_in("operator").await);
    assert_eq!(told(show(&colleague, &id).await), json!(["end-user", "lena", "which invoice?", "no. 7"]));
    assert_eq!(told(show(&operator, &id).await), json!(["end-user", null, null, null]));
}

/// A field of each row of a listing, in alphabetical order.
fn column(rows: &Value, pointer: &str) -> Vec<String> {
    let text = |row: &Value| row.pointer(pointer).and_then(Value::as_str).unwrap_or("-").to_owned();
    let mut values: Vec<_> = rows.as_array().unwrap().iter().map(text).collect();
    values.sort();
    values
}

#[tokio::test]
async fn the_inbox_marks_whose_turn_it_is_and_withholds_arguments_from_approvers_without_the_role() {
    let world = World::start().await;
    let rules = "contract: [{id: met, tools: [pay, wire], require: [{argument: amount, op: '>', value: 0}]}]\nrules:\n  \
        - {id: drops, match: {tool: drop}, decision: escalate, approval: {role: dba}}";
    let source = include_str!("bundle.yaml").replace("rules:", rules);
    world.activate(&source.replace("principals:", "principals:\n  - {subject: dora, roles: [dba]}")).await;
    let long = json!({"amount": 5, "to": format!("{} Zoë", "x".repeat(5000))}).to_string();
    let (pay, wire) = (world.waiting("r", "pay", &long).await, world.waiting("r", "wire", r#"{"amount":7}"#).await);
    let drop = world.waiting("r", "drop", r#"{"table":"salaries"}"#).await;
    let ada = world.sign_in("approver").await;
    assert_eq!(column(&show(&ada, &pay).await["rules"], "/id"), ["payments-wait"]);
    assert_eq!(column(&show(&ada, &wire).await["rules"], "/id"), ["wires-need-two"]);
    vote(&ada, &wire, json!({"action": "approve"})).await;

    let inbox = ada.get("/api/approvals").await;
    assert_eq!(column(&inbox.json["approvals"], "/turn"), ["mine", "others", "voted"]);
    assert_eq!(inbox.json["approvals"][0]["id"], pay);
    assert!(!inbox.text.contains("salaries") && !show(&ada, &drop).await.to_string().contains("salaries"));
    let owner = world.sign_in("owner").await.get("/api/approvals").await.json;
    assert_eq!(column(&owner["approvals"], "/turn"), ["others"; 3]);
    for (text, tools) in [("ZOË", vec!["pay"]), ("wir", vec!["wire"]), ("salaries", vec![])] {
        let found = ada.post("/api/approvals", json!({"text": text})).await.json;
        assert_eq!(column(&found["approvals"], "/tool"), tools, "{text}");
    }
    assert_eq!(ada.post("/api/approvals", json!({"text": "x".repeat(100_000)})).await.status, 400);
}

#[tokio::test]
async fn the_history_is_searched_by_approver_and_by_either_version_of_the_arguments() {
    let world = World::start().await;
    let (ada, bea) = (world.sign_in("approver").await, world.sign_in("approver2").await);
    for (voter, amount, ballot) in [
        (&ada, 1111, json!({"action": "modify", "arguments": r#"{"amount":4444}"#})),
        (&bea, 2222, json!({"action": "deny"})),
        (&ada, 3333, json!({"action": "approve"})),
    ] {
        vote(voter, &world.waiting("r", "pay", &json!({"amount": amount}).to_string()).await, ballot).await;
    }
    until(&ada, "/api/calls?outcome=approved", |page| page["calls"].as_array().unwrap().len() == 2).await;
    let (auditor, path) = (world.sign_in("auditor").await, "/api/approvals/history?tenant=acme");
    for (wanted, amounts) in [
        (json!({}), vec!["2222", "3333", "4444"]),
        (json!({"approver": "AD"}), vec!["3333", "4444"]),
        (json!({"text": "1111"}), vec!["4444"]),
        (json!({"text": "4444"}), vec!["4444"]),
        (json!({"text": "2222", "approver": "ada"}), vec![]),
    ] {
        assert_eq!(
            column(&auditor.post(path, wanted.clone()).await.json["calls"], "/gist/0/value"),
            amounts,
            "{wanted}"
        );
    }
    let (admin, [tenant, subject, display_name, other]) =
        (world.client("admin"), ["acme", "bea", "Beatriz Núñez", "olga"].map(str::to_owned));
    let link = v1::LinkSubjectsRequest { tenant: tenant.clone(), subject, other: other.clone(), ..Default::default() };
    admin.link_subjects(link, deadline()).await.unwrap();
    let name = v1::NamePersonRequest { tenant, subject: other, display_name, ..Default::default() };
    admin.name_person(name, deadline()).await.unwrap();
    for approver in ["NÚÑEZ", "olga"] {
        assert_eq!(column(&ada.post(path, json!({"approver": approver})).await.json["calls"], "/votes/0/by"), ["bea"]);
    }
    let first = ada.post(&format!("{path}&limit=1"), json!({"mine": true})).await.json;
    let second = ada.post(&format!("{path}&limit=1&before={}", first["next"]), json!({"mine": true})).await.json;
    assert_eq!([&first, &second].map(|page| column(&page["calls"], "/votes/0/action")), [["approve"], ["modify"]]);
    // An approver reads and finds only the calls that they voted on.
    for (text, amounts) in [("", vec!["-", "3333", "4444"]), ("1111", vec!["4444"]), ("2222", vec![])] {
        assert_eq!(column(&ada.post(path, json!({"text": text})).await.json["calls"], "/gist/0/value"), amounts);
    }
    assert_eq!(world.sign_in("operator").await.post(path, json!({"text": "3333"})).await.status, 403);
}

#[tokio::test]
async fn a_ledger_at_kernel_version_12_still_has_an_inbox_and_a_people_page() {
    let mut world = World::at_kernel_version(Some(12)).await;
    world.start_console(&[]).await;
    let (ada, id) = (world.sign_in("approver").await, world.waiting("r", "wire", r#"{"amount":7}"#).await);
    let turn = async || ada.get("/api/approvals").await.json["approvals"][0]["turn"].clone();
    assert_eq!(turn().await, "mine");
    assert_eq!(show(&world.sign_in("owner").await, &id).await["may_vote"], false);
    assert_eq!(vote(&ada, &id, json!({"action": "approve"})).await.json["counted"], true);
    assert_eq!(json!([turn().await, show(&ada, &id).await["may_approve"]]), json!(["voted", false]));

    let rule = "rules:\n  - {id: drops, match: {tool: drop}, decision: escalate, approval: {role: dba}}";
    let source = include_str!("bundle.yaml").replace("rules:", rule);
    world.activate(&source.replace("principals:", "principals:\n  - {subject: dora, roles: [dba]}")).await;
    let drop = world.waiting("r", "drop", r#"{"table":"salaries"}"#).await;
    let (inbox, shown) = (ada.get("/api/approvals").await, show(&ada, &drop).await);
    assert_eq!(column(&inbox.json["approvals"], "/turn"), ["others", "voted"]);
    assert_eq!(shown["arguments"]["state"], "forbidden");
    assert!(!inbox.text.contains("salaries") && !shown.to_string().contains("salaries"));

    let admin = world.sign_in("admin").await;
    assert_eq!(admin.post("/api/people", json!({"subject": "bea", "disabled": true})).await.status, 200);
    let listing = admin.get("/api/people").await.json;
    assert_eq!(listing["knows_people"], false);
    assert_eq!(column(&listing["people"], "/disabled_by"), ["", "", "", "", "", "bea"]);
}

#[tokio::test]
async fn the_inbox_is_searched_by_the_text_of_a_summary() {
    let world = World::start().await;
    let summary = "summary: 'Refund €{amount:cents} today'";
    world.activate(&include_str!("bundle.yaml").replace("description: Sends money", summary)).await;
    let id = world.waiting("r", "pay", r#"{"amount":180000}"#).await;
    world.waiting("r", "pay", r#"{"amount":5}"#).await;
    let ada = world.sign_in("approver").await;
    let found = ada.post("/api/approvals", json!({"text": "refund €1,800.00 today"})).await.json;
    assert_eq!(column(&found["approvals"], "/id"), [id]);
}
