//! Every route for every role. The table is the one in the guide, and a route without a row fails the test.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use assent_ledger::entry::EntryView;
use assent_sdk::v1;
use reqwest::Method;
use serde_json::{Value, json};

use crate::harness::{Browser, Reply, World, deadline, eventually};
use crate::index::until;
use crate::notifications::{NOTIFY, Receiver};

const GUIDE: &str = include_str!("../../../docs/guides/console.md");
/// The credential of each column; the last column has none.
const COLUMNS: [&str; 8] = ["agent", "approver", "admin", "auditor", "operator", "monitor", "other-admin", "visitor"];
/// Text in the tenant's arguments.
const SECRET: &str = "secret-account";
/// Text in the tenant's entries.
const RUN: &str = "private-run";

/// A method, a path, and a cell for each column.
fn rows() -> Vec<(&'static str, &'static str, Vec<&'static str>)> {
    let row = |line: &'static str| {
        let (route, cells) = line.strip_prefix("| `")?.split_once("` | ")?;
        let (method, path) = route.split_once(' ').filter(|(_, path)| path.starts_with('/'))?;
        Some((method, path, cells.trim_end_matches(" |").split(" | ").collect()))
    };
    GUIDE.lines().filter_map(row).collect()
}

/// The paths of all `.route("…", …)` calls below a directory. A router cannot list its routes.
fn declared_paths(directory: &Path, paths: &mut BTreeSet<String>) {
    for entry in fs::read_dir(directory).unwrap() {
        let file = entry.unwrap().path();
        if file.is_dir() {
            declared_paths(&file, paths);
        } else if file.extension().is_some_and(|extension| extension == "rs") {
            let source = fs::read_to_string(&file).unwrap();
            for call in source.split("#[cfg(test)]\nmod tests {").next().unwrap().split(".route(").skip(1) {
                let literal =
                    call.trim_start().strip_prefix('"').unwrap_or_else(|| panic!("{file:?}: use a literal path"));
                paths.insert(literal.split('"').next().unwrap().to_owned());
            }
        }
    }
}

/// The objects that the routes are asked about.
struct Objects {
    approval: String,
    seq: u64,
    commitment: String,
    token: String,
    /// The position of a change of the policy.
    change: String,
}

impl Objects {
    async fn create(world: &World) -> Objects {
        let response = world.call(RUN, "pay", &json!({"to": SECRET, "amount": 5}).to_string()).await;
        let request = v1::EntriesRequest { from_seq: response.seq, limit: 1, ..Default::default() };
        let record = world.client("admin").entries(request, deadline()).await.unwrap().next().await.unwrap().unwrap();
        let input = EntryView::parse(&record.leaf).unwrap().payloads().find(|payload| payload.role == "input").unwrap();
        let (approval, commitment) = (response.terms.unwrap().approval_id, input.commitment.to_string());
        let admin = world.sign_in("admin").await;
        let change = admin.get("/api/policy").await.json["history"][0]["seq"].to_string();
        let proof = format!("/api/evidence/proof/{}", response.seq);
        eventually(async || (admin.get(&proof).await.status == 200).then_some(())).await;
        Objects { approval, seq: response.seq, commitment, token: world.token("approver2"), change }
    }

    fn path(&self, route: &str) -> String {
        let id = if route.starts_with("/api/approvals") { &self.approval } else { RUN };
        let route = route.replace("{change}", &self.change).replace("{name}", "hook");
        route.replace("{id}", id).replace("{seq}", &self.seq.to_string()).replace("{commitment}", &self.commitment)
    }

    /// A valid body that leaves the objects as they are for the next role.
    fn body(&self, route: &str) -> Value {
        match route {
            "/api/session" => json!({"token": self.token}),
            "/api/approvals/{id}/vote" => json!({"action": "ask", "reason": "why?"}),
            "/api/people" => json!({"subject": "leaver", "disabled": true}),
            "/api/signers" => json!({"action": "confirm", "hash": "0".repeat(64)}),
            "/api/signers/request" => json!({"credential": "00", "public_key": "00"}),
            "/api/kill-switches" => json!({"target": "tool", "name": "unused", "engaged": true}),
            // Without a `base`, an activation is refused as outdated.
            _ if route.starts_with("/api/policy/") => {
                json!({"environment": "prod", "source": include_str!("bundle.yaml").replace("bot", "somebody"),
                "since": "1h", "subject": "somebody", "tool": "read", "inputs": "{}"})
            }
            _ => json!({}),
        }
    }
}

/// The status and the text of a response; of an event stream, only the status.
async fn send(browser: &Browser, method: &str, path: &str, body: &Value) -> (u16, String) {
    let request = browser.request(method.parse().unwrap(), path);
    let response = if method == "POST" { request.body(body.to_string()) } else { request }.send().await.unwrap();
    let is_stream = response.headers().get("content-type").is_some_and(|kind| kind == "text/event-stream");
    (response.status().as_u16(), if is_stream { String::new() } else { response.text().await.unwrap() })
}

#[tokio::test]
async fn every_route_has_a_row() {
    let (mut paths, world) = (BTreeSet::new(), World::start().await);
    declared_paths(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut paths);
    let (visitor, operator, mut served) = (world.visitor(), world.sign_in("operator").await, BTreeSet::new());
    for route in &paths {
        let path = route.replace(['{', '}'], "");
        // No route has this method, so the response lists those that it has.
        let reply = Reply::to(visitor.request(Method::PATCH, &path)).await;
        let methods = reply.header("allow").split(',').filter(|method| !matches!(*method, "" | "HEAD"));
        served.extend(methods.map(|method| format!("{method} {route}")));
        if route.starts_with("/api/demo") {
            assert_eq!((operator.get(&path).await.status, operator.post(&path, json!({})).await.status), (404, 404));
        }
    }
    let listed: BTreeSet<String> = rows().iter().map(|(method, route, _)| format!("{method} {route}")).collect();
    let differing: Vec<_> = served.symmetric_difference(&listed).collect();
    assert!(differing.is_empty(), "the routes and the table in docs/guides/console.md differ in {differing:?}");
    assert_eq!(operator.get("/assets/pages/demo.js").await.status, 404);
}

#[tokio::test]
async fn each_role_gets_what_the_table_says() {
    let mut world = World::without_console().await;
    Receiver::start(&world, &[("hook", "webhook", "tenants = ['acme']")]).await;
    world.start_console(&NOTIFY).await;
    let (objects, mut wrong) = (Objects::create(&world).await, Vec::new());
    until(&world.sign_in("admin").await, &objects.path("/api/calls/{seq}"), |_| true).await;
    for (column, name) in COLUMNS.into_iter().enumerate() {
        let enter = async || if name == "visitor" { world.visitor() } else { world.sign_in(name).await };
        let mut browser = enter().await;
        for (method, route, cells) in rows() {
            let (path, body, cell) = (objects.path(route), objects.body(route), cells[column]);
            let (status, text) = send(&browser, method, &format!("{path}?tenant=acme"), &body).await;
            // The ledger refuses a permitted action that would change nothing.
            let is_permitted = status == 200 || (method == "POST" && status == 409);
            let is_right = match cell {
                "yes" => is_permitted && (text.contains(SECRET) || !cells.contains(&"partly")),
                "partly" => is_permitted && !text.contains(SECRET),
                _ => cell == "no" && status == if name == "visitor" { 401 } else { 403 },
            };
            let leaks = matches!(name, "operator" | "monitor" | "other-admin" | "visitor") && text.contains(SECRET);
            if !is_right || leaks {
                wrong.push(format!("{name}: {method} {route} should be {cell:?}, but gave {status} {text:.200}"));
            }
            if name == "other-admin" {
                let (_, text) = send(&browser, method, &path, &body).await;
                let leaks = text.contains(SECRET) || text.contains("\"bot\"");
                wrong.extend(leaks.then(|| format!("{name}: {method} {route} without a tenant gave {text:.200}")));
            }
            if route == "/api/session" && method != "GET" {
                browser = enter().await;
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
