//! A run's state, its release, kill switches, and its evidence.

use std::collections::BTreeMap;
use std::io::Read;

use assent_sdk::v1;
use flate2::read::GzDecoder;
use reqwest::Method;
use serde_json::json;

use crate::harness::{World, deadline};

#[tokio::test]
async fn a_run_is_released_stopped_and_exported() {
    let world = World::start().await;
    for run in ["r/", "r/1", "r/10", ".."] {
        world.call(run, "read", &json!({"path": format!("file of {run}")}).to_string()).await;
    }
    let (admin, path) = (world.sign_in("admin").await, "/api/runs/r%2F1");
    let mode = v1::RunMode::Quarantined.into();
    let quarantine = v1::SetRunModeRequest { tenant: "acme".into(), run_id: "r/1".into(), mode, ..Default::default() };
    world.client("admin").set_run_mode(quarantine, deadline()).await.unwrap();
    let run = admin.get(path).await.json;
    assert_eq!([&run["run_id"], &run["mode"], &run["subject"]], ["r/1", "quarantined", "bot"]);
    assert_eq!(run["budgets"], json!([{"name": "calls-a-run", "limit": 100000}]));
    assert_eq!(admin.get("/api/runs/~..").await.json["run_id"], "..");
    for absent in ["r".to_owned(), "%00".to_owned(), "é".repeat(3000)] {
        assert_eq!(admin.get(&format!("/api/runs/{absent}")).await.status, 404);
    }
    let released = world.sign_in("approver").await.post(&format!("{path}/release"), json!({"reason": "fine"})).await;
    assert_eq!(released.status, 200, "{}", released.text);
    assert_ne!(admin.get(path).await.json["mode"], "quarantined");

    for (engaged, verdict) in [(true, v1::Verdict::Deny), (false, v1::Verdict::Allow)] {
        let change = json!({"target": "agent", "name": "bot", "engaged": engaged, "reason": "drill"});
        assert_eq!(admin.post("/api/kill-switches", change).await.status, 200);
        assert_eq!(admin.get(path).await.json["kill_switches"][0]["engaged"], engaged);
        assert_eq!(world.call("next", "read", "{}").await.verdict(), verdict);
    }

    let download = admin.request(Method::GET, &format!("{path}/evidence")).send().await.unwrap();
    assert_eq!(download.headers()["content-disposition"], "attachment; filename=\"evidence-r-1.tar.gz\"");
    let (archive, mut files) = (download.bytes().await.unwrap(), BTreeMap::new());
    for entry in tar::Archive::new(GzDecoder::new(&archive[..])).entries().unwrap() {
        let (mut entry, mut content) = (entry.unwrap(), Vec::new());
        entry.read_to_end(&mut content).unwrap();
        files.insert(entry.path().unwrap().display().to_string(), String::from_utf8_lossy(&content).into_owned());
    }
    assert!(files.contains_key("evidence-r-1/index.html") && files.keys().any(|name| name.ends_with(".tlog-proof")));
    assert!(files.values().any(|content| content == r#"{"path":"file of r/1"}"#));
    assert!(!files.values().any(|content| content.contains("file of r/10")));
}
