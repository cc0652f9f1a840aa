//! Notifications from a real node to a receiver on loopback. `browser-tests/test_webhooks.py` checks the signatures.

use std::collections::BTreeMap;
use std::fs;
use std::future::ready;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use assent_sdk::v1::{self, ApprovalAction};
use assent_testkit::commands::Program;
use axum::Router;
use axum::http::{HeaderMap, StatusCode, Uri};
use serde_json::{Value, json};

use crate::harness::{Browser, Reply, World, deadline, eventually};
use crate::index::until;

pub const NOTIFY: [&str; 2] = ["--notify", "notify.toml"];

#[derive(Debug, Clone)]
struct Request {
    endpoint: String,
    id: String,
    body: Value,
    status: u16,
    at: Instant,
}

/// Records requests to `/ENDPOINT/SECRET`. It accepts them unless the endpoint has another status; 0 never responds.
#[derive(Clone, Default)]
pub struct Receiver {
    requests: Arc<Mutex<Vec<Request>>>,
    statuses: Arc<Mutex<BTreeMap<String, u16>>>,
}

impl Receiver {
    /// Starts a receiver and lists endpoints on it, each given by its name, kind and further keys.
    pub async fn start(world: &World, endpoints: &[(&str, &str, &str)]) -> Receiver {
        let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, receiver) = (socket.local_addr().unwrap(), Receiver::default());
        let section = |(name, kind, keys): &(&str, &str, &str)| {
            let secret = if *kind == "webhook" { "secret_file = 'secret'" } else { "" };
            format!(
                "[[notify]]\nname = '{name}'\nkind = '{kind}'\nurl = 'http://{address}/{name}/SECRET'\n{secret}\n{keys}\n"
            )
        };
        fs::write(world.dir.path().join("notify.toml"), endpoints.iter().map(section).collect::<String>()).unwrap();
        fs::write(world.dir.path().join("secret"), format!("whsec_{}\n", "A".repeat(32))).unwrap();
        let shared = receiver.clone();
        let router = Router::new().fallback(move |uri: Uri, headers: HeaderMap, body: String| async move {
            let endpoint = uri.path().split('/').nth(1).unwrap().to_owned();
            let status = shared.statuses.lock().unwrap().get(&endpoint).copied().unwrap_or(204);
            let id = headers.get("webhook-id").map_or("", |id| id.to_str().unwrap()).to_owned();
            let body = serde_json::from_str(&body).unwrap_or_default();
            shared.requests.lock().unwrap().push(Request { endpoint, id, body, status, at: Instant::now() });
            let Ok(status) = StatusCode::from_u16(status) else { return std::future::pending().await };
            (status, [("retry-after", "3"), ("location", "/elsewhere/")])
        });
        tokio::spawn(async move { axum::serve(socket, router).await });
        receiver
    }

    fn respond(&self, endpoint: &str, status: u16) {
        self.statuses.lock().unwrap().insert(endpoint.to_owned(), status);
    }

    fn of(&self, endpoint: &str) -> Vec<Request> {
        self.requests.lock().unwrap().iter().filter(|request| request.endpoint == endpoint).cloned().collect()
    }

    async fn attempts(&self, endpoint: &str, count: usize) -> Vec<Request> {
        eventually(|| ready(Some(self.of(endpoint)).filter(|requests| requests.len() >= count))).await
    }

    async fn accepted(&self, endpoint: &str, count: usize) -> Vec<Request> {
        let accepted = || self.of(endpoint).into_iter().filter(|request| request.status == 204).collect::<Vec<_>>();
        eventually(|| ready(Some(accepted()).filter(|requests| requests.len() >= count))).await
    }
}

/// Waits until the first endpoint's status has this value.
async fn status_becomes(world: &World, field: &str, value: u64) -> Value {
    let operator = world.sign_in("operator").await;
    let status = async || operator.get("/api/notifications").await.json["endpoints"][0].clone();
    eventually(|| async { Some(status().await).filter(|status| status[field] == value) }).await
}

#[tokio::test]
async fn each_endpoint_gets_its_tenants_events_whatever_the_others_do() {
    let mut world = World::without_console().await;
    let (acme, all) = ("tenants = ['acme']\nper_minute = 6000", "tenants = ['*']");
    let endpoints = [
        ("dead", "webhook", all),
        ("moved", "webhook", all),
        ("hook", "webhook", acme),
        ("slack", "slack", acme),
        ("teams", "teams", "tenants = ['acme']\nevents = ['run.quarantined']"),
        ("theirs", "webhook", "tenants = ['other']"),
    ];
    let receiver = Receiver::start(&world, &endpoints).await;
    receiver.respond("dead", 0);
    receiver.respond("moved", 307);
    world.kill_tool("acme", "history").await;
    let metrics = format!("127.0.0.1:{}", assent_testkit::ports::free(1).unwrap()[0]);
    world.start_console(&["--notify", "notify.toml", "--metrics-listen", &metrics]).await;

    let approval = world.waiting("job", "pay", r#"{"to": "ARGUMENT"}"#).await;
    let first = &receiver.accepted("hook", 1).await[0].body;
    let (data, link) = (&first["data"], format!("{}/approvals/{approval}?tenant=acme", world.url));
    let told =
        json!([first["type"], data["tool"], data["agent"], data["rules"], data["url"], data["expires"].is_string()]);
    assert_eq!(told, json!(["approval.requested", "pay", "bot", ["payments-wait"], link, true]));
    assert!(receiver.accepted("slack", 1).await[0].body.to_string().contains(&link));
    world.quarantine_run("job").await;
    world.kill_tool("other", "theirs").await;
    assert_eq!(receiver.accepted("hook", 2).await[1].body["data"]["actor"], "alan");
    assert!(receiver.accepted("teams", 1).await[0].body.to_string().contains("/runs/job?tenant=acme"));
    assert_eq!(receiver.accepted("theirs", 1).await[0].body["data"]["tool"], "theirs");

    let (admin, operator) = (world.sign_in("admin").await, world.sign_in("operator").await);
    let is_failing = |reply: &Reply| reply.json["endpoints"][1]["failing"] == true;
    let status = eventually(|| async { Some(admin.get("/api/notifications").await).filter(is_failing) }).await;
    assert!(status.text.contains("redirects are not followed") && !status.text.contains("theirs"), "{}", status.text);
    let scrape = Reply::to(admin.http.get(format!("http://{metrics}/metrics"))).await.text;
    assert!(scrape.contains("assent_console_notifications_failing{endpoint=\"moved\"} 1\n"), "{scrape}");
    for series in ["delivered_total", "dropped_total", "pending"] {
        assert!(scrape.contains(&format!("\nassent_console_notifications_{series}{{endpoint=\"hook\"}} ")), "{scrape}");
    }
    assert!(scrape.contains("\nassent_console_notifier_live 1\n"), "{scrape}");
    let test =
        async |browser: &Browser, name| browser.post(&format!("/api/notifications/{name}/test"), json!({})).await;
    assert_eq!((test(&admin, "theirs").await.status, test(&admin, "moved").await.status), (404, 403));
    assert_eq!(test(&operator, "moved").await.json["delivered"], false);
    assert_eq!(test(&admin, "hook").await.json["delivered"], true);

    let types: Vec<_> = receiver.of("hook").iter().map(|request| request.body["type"].clone()).collect();
    assert_eq!(types, ["approval.requested", "run.quarantined", "test"]);
    assert_eq!(["teams", "theirs", "elsewhere"].map(|endpoint| receiver.of(endpoint).len()), [1, 1, 0]);
    assert!(!format!("{:?}", receiver.requests.lock().unwrap()).contains("ARGUMENT"));
    let log = fs::read_to_string(world.dir.path().join("console.log")).unwrap();
    assert!(log.contains("moved") && !(log + &status.text + &scrape).contains("SECRET"));
}

#[tokio::test]
async fn delivery_survives_restarts_and_rebuilds_and_stops_when_decided() {
    let mut world = World::without_console().await;
    let receiver = Receiver::start(&world, &[("hook", "webhook", "tenants = ['acme']")]).await;
    world.start_console(&NOTIFY).await;
    world.kill_tool("acme", "delivered-once").await;
    status_becomes(&world, "delivered", 1).await;

    receiver.respond("hook", 429);
    let retried = world.waiting("job", "pay", r#"{"amount": 1}"#).await;
    let attempts = receiver.attempts("hook", 3).await;
    assert!(attempts[2].at - attempts[1].at >= Duration::from_secs(3), "Retry-After was ignored");
    let decided = world.waiting("job", "pay", r#"{"amount": 2}"#).await;
    status_becomes(&world, "pending", 2).await;

    world.stop_console().await;
    fs::remove_file(world.dir.path().join("console/index.db")).unwrap();
    world.resolve(&decided, ApprovalAction::Deny).await;
    let missed = world.waiting("job", "pay", r#"{"amount": 3}"#).await;
    receiver.respond("hook", 204);
    world.start_console(&NOTIFY).await;
    receiver.accepted("hook", 3).await;
    status_becomes(&world, "pending", 0).await;
    let accepted = receiver.accepted("hook", 3).await;
    let id_of = |approval: &str| {
        accepted.iter().find(|request| request.body["data"]["approval"] == approval).map(|request| &request.id)
    };
    assert_eq!((accepted.len(), id_of(&retried), id_of(&missed).is_some()), (3, Some(&attempts[1].id), true));
}

const FOLLOW_UPS: &str = "tenants = ['acme']\nper_minute = 6000\n\
    events = ['approval.requested', 'approval.vote_needed', 'approval.expiring', 'approval.ended']";

#[tokio::test]
async fn a_request_is_followed_to_its_end_across_a_restart_and_by_role() {
    let mut world = World::without_console().await;
    let brief = "approval: {role: treasury, expires_seconds: 8}";
    world.activate(&include_str!("bundle.yaml").replace("approval: {fields: [amount]}", brief)).await;
    let [anyone, treasury] = ["approver", "treasury"].map(|role| format!("{FOLLOW_UPS}\nroles = ['{role}']"));
    let receiver = Receiver::start(&world, &[("anyone", "webhook", &anyone), ("treasury", "webhook", &treasury)]).await;
    world.start_console(&NOTIFY).await;
    let (denied, _voided) =
        (world.waiting("a", "wire", r#"{"n": 1}"#).await, world.waiting("b", "wire", r#"{"n": 2}"#).await);
    status_becomes(&world, "delivered", 2).await;
    world.stop_console().await;
    world.resolve(&denied, ApprovalAction::Approve).await;
    world.start_console(&NOTIFY).await;
    let expired = world.waiting("c", "pay", r#"{"to": "ARGUMENT"}"#).await;
    receiver.accepted("anyone", 3).await;
    world.resolve(&denied, ApprovalAction::Deny).await;
    receiver.accepted("treasury", 2).await;
    // An idle ledger records an expiry within a minute, and a late vote does so immediately.
    tokio::time::sleep(Duration::from_secs(3)).await;
    world.resolve(&expired, ApprovalAction::Deny).await;
    world.quarantine_run("b").await;

    let told = async |endpoint, count| -> Value {
        let fields =
            |body: &Value| json!([body["type"], body["data"]["run"], body["data"]["votes"], body["data"]["outcome"]]);
        receiver.accepted(endpoint, count).await.iter().map(|request| fields(&request.body)).collect()
    };
    let (requested, ended) = ("approval.requested", "approval.ended");
    let expected =
        json!([[requested, "c", null, null], ["approval.expiring", "c", null, null], [ended, "c", null, "expired"]]);
    assert_eq!(told("treasury", 3).await, expected);
    let expected = json!([
        [requested, "a", null, null],
        [requested, "b", null, null],
        ["approval.vote_needed", "a", 1, null],
        [ended, "a", null, "denied"],
        [ended, "b", null, "void"],
    ]);
    assert_eq!(told("anyone", 5).await, expected);
    assert!(!format!("{:?}", receiver.requests.lock().unwrap()).contains("ARGUMENT"));
}

#[tokio::test]
async fn two_replicas_send_each_message_once_and_either_suffices() {
    let mut world = World::without_console().await;
    let receiver = Receiver::start(&world, &[("hook", "webhook", FOLLOW_UPS)]).await;
    let flags = ["--notify", "notify.toml", "--shared-dir", "shared"];
    world.start_console(&flags).await;
    let (_replica, url) = world.start_replica(&flags).await;
    let mut last = String::new();
    for amount in 1..=8 {
        last = world.waiting("job", "pay", &format!(r#"{{"amount": {amount}}}"#)).await;
    }
    status_becomes(&world, "delivered", 8).await;
    world.stop_console().await;
    world.url = url;
    // The vote would cancel a message that this replica has not counted yet.
    status_becomes(&world, "delivered", 8).await;
    world.resolve(&last, ApprovalAction::Approve).await;
    status_becomes(&world, "delivered", 9).await;
    world.start_console(&flags).await;
    status_becomes(&world, "delivered", 9).await;
    let requests = receiver.of("hook");
    assert_eq!((requests.len(), &requests[8].body["data"]["outcome"]), (9, &json!("approved")));
}

#[tokio::test]
async fn a_flood_is_bounded_and_does_not_displace_a_quarantine() {
    let mut world = World::without_console().await;
    let receiver = Receiver::start(&world, &[("hook", "webhook", "tenants = ['acme']\nqueue = 2")]).await;
    receiver.respond("hook", 410);
    world.start_console(&NOTIFY).await;
    for amount in 1..=6 {
        world.waiting("job", "pay", &format!(r#"{{"amount": {amount}}}"#)).await;
    }
    receiver.attempts("hook", 1).await;
    assert_eq!(status_becomes(&world, "dropped", 4).await["pending"], 3);
    // The quarantine voids the agent's approvals without an entry for each.
    world.quarantine_run("job").await;
    status_becomes(&world, "pending", 2).await;

    receiver.respond("hook", 204);
    world.sign_in("admin").await.post("/api/notifications/hook/test", json!({})).await;
    let types: Vec<_> = receiver.accepted("hook", 3).await.iter().map(|request| request.body["type"].clone()).collect();
    assert_eq!(types, ["test", "run.quarantined", "notifications.dropped"]);
}

#[tokio::test]
async fn notifications_and_the_index_continue_on_a_ledger_that_lacks_their_position() {
    let (mut longer, mut shorter) = tokio::join!(World::without_console(), World::without_console());
    let receiver = Receiver::start(&longer, &[("hook", "webhook", "tenants = ['acme']")]).await;
    let (file, state) = (longer.dir.path().join("notify.toml"), longer.dir.path().join("console"));
    shorter.kill_tool("acme", "history").await;
    longer.start_console(&NOTIFY).await;
    let agent = longer.client("agent");
    let request = v1::EvaluateRequest { environment: "prod".into(), tool: "read".into(), ..Default::default() };
    agent.evaluate_many(vec![request; 300], deadline()).await.unwrap();
    longer.kill_tool("acme", "before").await;
    status_becomes(&longer, "delivered", 1).await;
    until(&longer.sign_in("admin").await, "/api/calls", |calls| calls["next"].is_u64()).await;
    longer.stop_console().await;

    shorter.start_console(&["--notify", file.to_str().unwrap(), "--data-dir", state.to_str().unwrap()]).await;
    shorter.kill_tool("acme", "after").await;
    assert_eq!(until(&shorter.sign_in("admin").await, "/api/calls", |_| true).await["calls"], json!([]));
    assert_eq!(receiver.accepted("hook", 2).await[1].body["data"]["tool"], "after");
}

/// The type, run and outcome of an endpoint's accepted messages, once there are `count`.
async fn told(receiver: &Receiver, endpoint: &str, count: usize) -> Value {
    let fields = |body: &Value| json!([body["type"], body["data"]["run"], body["data"]["outcome"]]);
    receiver.accepted(endpoint, count).await.iter().map(|request| fields(&request.body)).collect()
}

#[tokio::test]
async fn follow_ups_survive_an_upgrade_and_a_change_of_history() {
    let mut world = World::without_console().await;
    let receiver = Receiver::start(&world, &[("hook", "webhook", FOLLOW_UPS)]).await;
    world.start_console(&NOTIFY).await;
    let (first, second) =
        (world.waiting("a", "wire", r#"{"n": 1}"#).await, world.waiting("b", "wire", r#"{"n": 2}"#).await);
    status_becomes(&world, "delivered", 2).await;
    // The file as the previous release leaves it, and then with a last entry that the ledger does not have, as after a restore.
    let upgrade =
        "DROP TABLE waiting; UPDATE meta SET value = json_remove(value, '$.has_waiting') WHERE name = 'position'";
    let restore = "UPDATE meta SET value = json_set(value, '$.mark.hash', hex(zeroblob(32))) WHERE name = 'position'";
    for (sql, approval, action, delivered) in
        [(upgrade, &first, ApprovalAction::Approve, 3), (restore, &second, ApprovalAction::Deny, 4)]
    {
        world.stop_console().await;
        rusqlite::Connection::open(world.dir.path().join("console/notifications.db"))
            .unwrap()
            .execute_batch(sql)
            .unwrap();
        world.resolve(approval, action).await;
        world.start_console(&NOTIFY).await;
        status_becomes(&world, "delivered", delivered).await;
    }
    world.resolve(&first, ApprovalAction::Deny).await;
    let expected = json!([
        ["approval.requested", "a", null],
        ["approval.requested", "b", null],
        ["approval.vote_needed", "a", null],
        ["approval.ended", "b", "denied"],
        ["approval.ended", "a", "denied"],
    ]);
    assert_eq!(told(&receiver, "hook", 5).await, expected);
}

#[tokio::test]
async fn a_replica_that_catches_up_drops_nothing_that_was_delivered() {
    let mut world = World::without_console().await;
    let receiver =
        Receiver::start(&world, &[("hook", "webhook", "tenants = ['acme']\nper_minute = 6000\nqueue = 2")]).await;
    let flags = ["--notify", "notify.toml", "--shared-dir", "shared"];
    let other = [&flags[..], &["--data-dir", "replica"]].concat();
    world.start_console(&other).await;
    world.start_console(&flags).await;
    for amount in 1..=5 {
        world.waiting("job", "pay", &format!(r#"{{"amount": {amount}}}"#)).await;
        receiver.accepted("hook", amount).await;
    }
    status_becomes(&world, "delivered", 5).await;
    world.start_console(&other).await;
    let status = status_becomes(&world, "delivered", 5).await;
    assert_eq!((&status["dropped"], &status["pending"], receiver.of("hook").len()), (&json!(0), &json!(0), 5));
}

#[tokio::test]
async fn reviewers_are_not_routed_as_people_and_narrower_roles_purge_the_queue() {
    let mut world = World::without_console().await;
    let bundle = include_str!("bundle.yaml")
        .replace("approval: {fields: [amount]}", "approval: {reviewer: screen, required: 0}")
        .replace("approval: {required: 2}", "approval: {reviewer: screen, required: 1}");
    world.activate(&bundle).await;
    let [anyone, screen] = ["approver", "reviewer(screen)"].map(|role| format!("{FOLLOW_UPS}\nroles = ['{role}']"));
    let endpoints =
        [("narrowed", "webhook", FOLLOW_UPS), ("anyone", "webhook", &anyone), ("screen", "webhook", &screen)];
    let receiver = Receiver::start(&world, &endpoints).await;
    receiver.respond("narrowed", 410);
    world.start_console(&NOTIFY).await;
    let (alone, both) = (world.waiting("a", "pay", r#"{"amount": 1}"#).await, world.waiting("b", "wire", "{}").await);
    status_becomes(&world, "pending", 2).await;
    let request = &receiver.accepted("screen", 2).await[0].body["data"];
    assert_eq!(json!([request["roles"], request["reviewers"], request["required"]]), json!([null, ["screen"], 0]));
    receiver.accepted("anyone", 1).await;

    let file = world.dir.path().join("notify.toml");
    let narrowed = fs::read_to_string(&file).unwrap().replacen("tenants =", "roles = ['approver']\ntenants =", 1);
    fs::write(&file, narrowed).unwrap();
    world.start_console(&NOTIFY).await;
    status_becomes(&world, "pending", 1).await;

    let issue = "--config client.toml credential issue --tenant acme --name screen --role reviewer --subject screen --out screen.token";
    let commands = world.cluster.commands();
    commands.run(Program::Assent, &issue.split(' ').collect::<Vec<_>>()).await.unwrap();
    for approval in [&alone, &both] {
        let vote =
            ["--config", "client.toml", "--token-file", "screen.token", "approval", "resolve", approval, "approve"];
        commands.output(Program::Assent, &vote).await.unwrap();
    }
    let expected = json!([["approval.requested", "b", null], ["approval.vote_needed", "b", null]]);
    assert_eq!(told(&receiver, "anyone", 2).await, expected);
    let vote = &receiver.of("anyone")[1].body["data"];
    assert_eq!(json!([vote["votes"], vote["required"], vote["automated_vote"]]), json!([0, 1, "screen"]));
    let is_end = |request: &Request| request.body["data"]["outcome"] == "approved";
    let ended = eventually(|| ready(receiver.of("screen").into_iter().find(is_end))).await;
    assert_eq!(json!([ended.body["data"]["run"], ended.body["data"]["automated_vote"]]), json!(["a", "screen"]));
}

#[tokio::test]
async fn no_message_or_stored_file_has_an_argument_a_summary_or_a_display_name() {
    let mut world = World::without_console().await;
    let summary = "summary: 'SUMMARY {to}'\n    description: Sends money";
    let bundle = include_str!("bundle.yaml").replace("description: Sends money", summary);
    world.activate(&bundle.replace("{fields: [amount]}", "{required: 2}")).await;
    let formats = ["webhook", "slack", "teams"];
    let receiver = Receiver::start(&world, &formats.map(|format| (format, format, FOLLOW_UPS))).await;
    world.start_console(&NOTIFY).await;
    let [tenant, subject, display_name] = ["acme", "ada", "DISPLAY"].map(str::to_owned);
    let request = v1::NamePersonRequest { tenant, subject, display_name, ..Default::default() };
    world.client("admin").name_person(request, deadline()).await.unwrap();
    let approval = world.waiting("job", "pay", r#"{"to": "ARGUMENT"}"#).await;
    for (count, action) in [(1, Some(ApprovalAction::Approve)), (2, Some(ApprovalAction::Deny)), (3, None)] {
        for format in formats {
            receiver.accepted(format, count).await;
        }
        if let Some(action) = action {
            world.resolve(&approval, action).await;
        }
    }
    until(&world.sign_in("admin").await, "/api/calls", |json| json["calls"][0]["outcome"] == "refused").await;
    let files = fs::read_dir(world.dir.path().join("console")).unwrap().flat_map(|file| fs::read(file.unwrap().path()));
    let stored: String = files.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).collect();
    assert!(stored.contains(&approval));
    let all = format!("{stored}{:?}", receiver.requests.lock().unwrap());
    assert_eq!(["ARGUMENT", "SUMMARY", "DISPLAY"].map(|text| all.contains(text)), [false; 3]);
}
