//! The index and its routes, on the entries of a real node.

use std::fs;

use assent_sdk::v1::{self, ApprovalAction};
use reqwest::{Method, Response};
use serde_json::{Value, json};

use crate::harness::{Browser, World, deadline, eventually};

const PAYMENT: &str = r#"{"to": "ARGUMENT", "amount": 5}"#;

/// Waits until a route's response meets a condition.
pub async fn until(browser: &Browser, path: &str, condition: impl Fn(&Value) -> bool) -> Value {
    eventually(|| async {
        Some(browser.get(path).await).filter(|reply| reply.status == 200).map(|reply| reply.json).filter(&condition)
    })
    .await
}

fn column(rows: &Value, field: &str) -> Value {
    rows.as_array().unwrap().iter().map(|row| row[field].clone()).collect()
}

/// A run with a call of each kind, which ends in quarantine. Returns once `browser` sees all of it.
async fn eventful_run(world: &World, browser: &Browser) {
    world.executed("job/1", "fetch", "{}").await;
    world.call("job/1", "drop", "{}").await;
    let approval = world.waiting("job/1", "pay", PAYMENT).await;
    world.waiting("job/1", "pay", PAYMENT).await;
    world.resolve(&approval, ApprovalAction::Approve).await;
    world.executed("job/1", "pay", PAYMENT).await;
    world.resolve(&world.waiting("job/1", "pay", r#"{"amount": 6}"#).await, ApprovalAction::Deny).await;
    world.waiting("job/1", "wire", "{}").await;
    world.quarantine_run("job/1").await;
    until(browser, "/api/runs?mode=quarantined", |runs| runs["runs"] != json!([])).await;
}

#[tokio::test]
async fn calls_counts_and_timelines_describe_a_run_only_to_its_tenant() {
    let mut world = World::without_console().await;
    let budget = "budgets:\n  - {id: all-calls, limit: 9}\n";
    world.activate(&include_str!("bundle.yaml").replace("budgets:\n", budget)).await;
    world.start_console(&[]).await;
    let approver = world.sign_in("approver").await;
    eventful_run(&world, &approver).await;

    let calls = approver.get("/api/calls").await.json["calls"].clone();
    assert_eq!(column(&calls, "outcome"), json!(["void", "refused", "success", "denied", "success"]));
    assert_eq!((&calls[2]["rules"], &calls[2]["waited"]), (&json!(["payments-wait"]), &json!(true)));
    assert_eq!(calls[3]["reasons"], json!([{"code": 310, "name": "RULE_DENIED"}]));
    let totals = json!({"calls": 5, "denied": 2, "would_deny": 0, "waited": 3});
    assert_eq!(approver.get("/api/activity/series").await.json["totals"], totals);
    let rules = approver.get("/api/rules?environment=prod").await.json;
    assert_eq!(column(&rules["rules"], "name"), json!(["payments-wait", "never-drop", "reading", "wires-need-two"]));
    // An approver, not `payments-wait`, refused the second payment.
    assert_eq!((column(&rules["rules"], "denied"), &calls[3]["cause"]), (json!([0, 1, 0, 0]), &json!("never-drop")));
    let one = format!("/api/calls/{}", calls[2]["updated_seq"]);
    let detail = approver.get(&one).await.json;
    assert_eq!((&detail["call"], detail["entries"].as_array().unwrap().len()), (&calls[2], 6));

    let timeline = approver.get("/api/runs/job%2F1/timeline").await.json;
    let budget = timeline["budgets"].as_array().unwrap().iter().find(|budget| budget["id"] == "all-calls").unwrap();
    let kinds = ["opened", "call", "taint", "call", "call", "vote", "call", "vote", "call", "mode"];
    assert_eq!(column(&timeline["items"], "kind"), json!(kinds));
    assert_eq!(
        (&timeline["items"][2]["via"], &timeline["items"][3]["tainted_by"][0]["source"]),
        (&json!("fetch"), &json!("web"))
    );
    assert_eq!((&timeline["quarantine"]["actor"], &budget["reserved"]), (&json!("alan"), &json!("2")));
    for query in ["verdict=maybe", "limit=201", "from=never", "before=-1", "from=1h&until=2h"] {
        assert_eq!(approver.get(&format!("/api/calls?{query}")).await.error(), (400, "bad_request"), "{query}");
    }

    let (stranger, operator) = (world.sign_in("other-admin").await, world.sign_in("operator").await);
    let by_position = format!("calls?q={}", calls[0]["seq"]);
    for path in ["calls?", &by_position, "calls?q=job/1", "activity/top?", "rules?", "runs?"] {
        let shows_run = |text: String| ["job/1", "wire"].iter().any(|name| text.contains(name));
        assert!(shows_run(operator.get(&format!("/api/{path}")).await.text), "{path}");
        assert!(!shows_run(operator.get(&format!("/api/{path}&tenant=other")).await.text), "{path}");
        assert!(!shows_run(stranger.get(&format!("/api/{path}")).await.text), "{path}");
        assert_eq!(stranger.get(&format!("/api/{path}&tenant=acme")).await.status, 403, "{path}");
    }
    assert_eq!(stranger.get("/api/activity/series?run=job/1").await.json["totals"]["calls"], 0);
    assert_eq!((stranger.get(&one).await.status, stranger.get("/api/runs/job%2F1/timeline").await.status), (404, 404));
    for file in fs::read_dir(world.dir.path().join("console"))
        .unwrap()
        .map(|file| file.unwrap().path())
        .filter(|path| path.is_file())
    {
        assert!(!String::from_utf8_lossy(&fs::read(&file).unwrap()).contains("ARGUMENT"), "{}", file.display());
    }
}

/// The responses of the routes that read the index, once it is live.
async fn answers(world: &World) -> Value {
    let browser = world.sign_in("auditor").await;
    until(&browser, "/api/index", |index| index["state"] == "live").await;
    let mut answers = Vec::new();
    for (path, field) in [("calls", "calls"), ("runs", "runs"), ("rules", "rules"), ("runs/job%2F1/timeline", "items")]
    {
        answers.push(browser.get(&format!("/api/{path}")).await.json[field].clone());
    }
    answers.into()
}

#[tokio::test]
async fn deleting_or_damaging_the_index_loses_nothing() {
    let mut world = World::start().await;
    eventful_run(&world, &world.sign_in("auditor").await).await;
    let (expected, file) = (answers(&world).await, world.dir.path().join("console/index.db"));
    assert_eq!(expected[0].as_array().unwrap().len(), 5);

    world.start_console(&[]).await;
    assert_eq!(answers(&world).await, expected);
    assert!(!world.console.as_ref().unwrap().log_tail().contains("rebuilding"));

    fs::remove_file(&file).unwrap();
    eventually(|| std::future::ready(file.exists().then_some(()))).await;
    assert_eq!(answers(&world).await, expected);

    world.stop_console().await;
    fs::write(&file, vec![7; 8192]).unwrap();
    world.start_console(&[]).await;
    assert_eq!(answers(&world).await, expected);

    // The same directory, another ledger with the same tenants and as many entries.
    world.stop_console().await;
    let mut second = World::without_console().await;
    for number in 0..60 {
        second.call(&format!("job/{}", number % 2), "read", "{}").await;
    }
    second.start_console(&["--data-dir", file.parent().unwrap().to_str().unwrap()]).await;
    assert_eq!(column(&answers(&second).await[2], "name"), json!(["reading"]));
}

#[tokio::test]
async fn the_index_continues_after_the_node_restarts() {
    let mut world = World::start().await;
    let browser = world.sign_in("admin").await;
    let approval = world.waiting("job", "pay", PAYMENT).await;
    until(&browser, "/api/calls?outcome=waiting", |calls| calls["calls"] != json!([])).await;
    world.cluster.kill(0).unwrap();
    world.cluster.start(0).unwrap();
    world.cluster.wait_ready().await.unwrap();
    world.resolve(&approval, ApprovalAction::Approve).await;
    let calls = until(&browser, "/api/calls", |calls| calls["calls"][0]["outcome"] == "approved").await;
    assert_eq!(calls["calls"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn a_call_keeps_one_row_through_its_states() {
    let world = World::start().await;
    let browser = world.sign_in("auditor").await;
    let only = async |outcome: &str| {
        until(&browser, &format!("/api/calls?outcome={outcome}"), |calls| calls["calls"] != json!([])).await;
        assert_eq!(column(&browser.get("/api/calls").await.json["calls"], "outcome"), json!([outcome]));
    };
    world.resolve(&world.waiting("first", "pay", PAYMENT).await, ApprovalAction::Approve).await;
    only("approved").await;
    world.reported("second", "pay", PAYMENT, v1::Completion::Suspended).await;
    only("suspended").await;
    world.reported("second", "pay", PAYMENT, v1::Completion::NotObserved).await;
    only("not-observed").await;
    let timeline = browser.get("/api/runs/second/timeline").await.json;
    assert_eq!(column(&timeline["items"], "kind"), json!(["opened", "call"]));
}

#[tokio::test]
async fn observed_denials_are_counted_separately_and_a_missing_index_is_explained() {
    let mut world = World::start().await;
    let observe = v1::ConfigureTenantRequest { tenant: "acme".into(), observe: true, ..Default::default() };
    world.client("admin").configure_tenant(observe, deadline()).await.unwrap();
    world.call("job", "drop", "{}").await;
    let browser = world.sign_in("admin").await;
    let series = until(&browser, "/api/activity/series?verdict=deny", |series| series["totals"]["calls"] == 1).await;
    assert_eq!(series["totals"], json!({"calls": 1, "denied": 0, "would_deny": 1, "waited": 0}));

    let revoke = v1::RevokeCredentialRequest { tenant: "-".into(), name: "monitor".into(), ..Default::default() };
    world.client("operator").revoke_credential(revoke, deadline()).await.unwrap();
    until(&browser, "/api/index", |index| index["state"] == "disconnected" && index["problem"].is_string()).await;
    world.start_console(&[]).await;
    let reply = world.sign_in("admin").await.get("/api/calls").await;
    assert!(reply.status == 503 && reply.text.contains("--monitor-token-file"), "{}", reply.text);
}

/// An event stream and the text that it has sent.
struct Stream(Response, String);

impl Stream {
    async fn open(browser: &Browser) -> Stream {
        Stream(browser.request(Method::GET, "/api/events").send().await.unwrap(), String::new())
    }

    async fn wait_for(&mut self, text: &str) {
        while !self.1.contains(text) {
            let chunk = self.0.chunk().await.unwrap().unwrap_or_else(|| panic!("no {text} in {}", self.1));
            self.1 += &String::from_utf8_lossy(&chunk);
        }
    }
}

#[tokio::test]
async fn event_streams_are_scoped_limited_and_end_with_the_credential() {
    let world = World::start().await;
    let (approver, stranger) = (world.sign_in("approver").await, world.sign_in("other-admin").await);
    until(&approver, "/api/index", |index| index["state"] == "live").await;
    let (mut own, mut foreign) = (Stream::open(&approver).await, Stream::open(&stranger).await);
    let approval = world.waiting("secret-run", "pay", PAYMENT).await;
    own.wait_for(&format!(r#""path":"/approvals/{approval}?tenant=acme""#)).await;
    assert!(
        own.1.contains(&format!(r#""ids":["{approval}"]"#)) && own.1.contains(r#""runs":["secret-run"]"#),
        "{}",
        own.1
    );

    let seq = approver.get("/api/calls").await.json["calls"][0]["seq"].as_u64().unwrap();
    let detail = approver.get(&format!("/api/calls/{seq}")).await.json;
    let commitment = detail["entries"][0]["payloads"][0]["commitment"].as_str().unwrap();
    let bytes = hex::decode(commitment).unwrap().into();
    let erase = v1::ErasePayloadRequest { tenant: "acme".into(), seq, commitment: bytes, ..Default::default() };
    world.client("admin").erase_payload(erase, deadline()).await.unwrap();
    own.wait_for(commitment).await;

    world.kill_tool("other", "theirs").await;
    foreign.wait_for("theirs").await;
    assert!(
        !["secret-run", &approval, commitment, "event: calls"].iter().any(|text| foreign.1.contains(text)),
        "{}",
        foreign.1
    );

    let mut more = Vec::new();
    for _ in 0..32 {
        more.push(Stream::open(&stranger).await);
    }
    assert_eq!([more[30].0.status(), more[31].0.status()], [200, 429]);
    more.clear();
    eventually(|| async { (Stream::open(&stranger).await.0.status() == 200).then_some(()) }).await;

    let revoke = v1::RevokeCredentialRequest { tenant: "acme".into(), name: "approver".into(), ..Default::default() };
    world.client("admin").revoke_credential(revoke, deadline()).await.unwrap();
    own.wait_for("event: signed_out").await;
    while own.0.chunk().await.unwrap().is_some() {}
    assert!(!own.1.contains("theirs") && !own.1.contains("ARGUMENT"), "{}", own.1);
}
