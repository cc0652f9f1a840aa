//! The evidence routes, with a real witness, and reports. The browser tests cover the proofs.

use std::fs;
use std::io::Read;
use std::process::Command;

use assent_testkit::process::Process;
use flate2::read::GzDecoder;
use reqwest::Method;
use serde_json::json;

use crate::harness::{World, eventually};

#[tokio::test]
async fn the_newest_attestation_is_found_and_seals_are_paged() {
    let mut world = World::start().await;
    let (assent, dir) = (world.cluster.commands().binaries().assent.clone(), world.dir.path().to_owned());
    let cli = |words: &[&str]| {
        let mut command = Command::new(&assent);
        command.current_dir(&dir).args(["--config", "client.toml", "witness"]).args(words);
        command
    };
    let key = String::from_utf8(cli(&["log-key", "keys/log.pub"]).output().unwrap().stdout).unwrap();
    let run = cli(&["run", "witness", "--name", "witness.test", "--listen", "127.0.0.1:0", "--log", key.trim()]);
    let (out, log) = (dir.join("witness.out"), dir.join("witness.log"));
    let mut witness = Process::start_apart(run, "witness", &out, &log).unwrap();
    let settings = eventually(|| {
        assert!(witness.ended().is_none(), "{}", witness.log_tail());
        std::future::ready(fs::read_to_string(&out).ok().filter(|text| text.contains("key = ") && text.ends_with('\n')))
    })
    .await;
    world.cluster.stop(0).await.unwrap();
    world
        .cluster
        .edit_config(0, |text| text.replace("[anchor]\n", "[anchor]\nattest_seconds = 1\n") + &settings)
        .unwrap();
    world.cluster.start(0).unwrap();

    let seq = world.call("run", "read", "{}").await.seq;
    let auditor = world.sign_in("auditor").await;
    let attested = async |seq: u64| {
        let covers = async || {
            let reply = auditor.get("/api/evidence/attestations").await.json;
            (reply["size"].as_u64() > Some(seq)).then_some(reply)
        };
        eventually(covers).await
    };
    attested(seq).await;
    let newest = attested(world.call("run", "fetch", "{}").await.seq).await;
    assert_eq!(newest["attestations"][0]["name"], "witness.test", "{newest}");

    let seals = auditor.get("/api/evidence").await.json["seals"].clone();
    assert_eq!(seals[0]["start"], seals[1]["size"], "{seals}");
    let older = auditor.get(&format!("/api/evidence?before={}", seals[0]["start"])).await.json;
    assert_eq!(older["seals"][0]["root"], seals[1]["root"]);
}

#[tokio::test]
async fn a_report_covers_the_requested_period_and_has_no_payloads() {
    let world = World::start().await;
    let auditor = world.sign_in("auditor").await;
    world.call("run", "read", r#"{"path": "private"}"#).await;
    for body in [json!({"period": "Q4"}), json!({"period": "2999"}), json!({"assertions": "always ran"})] {
        assert_eq!(auditor.post("/api/reports", body).await.status, 400);
    }

    let year = assent_time::now().to_string()[..4].to_owned();
    let body = json!({"period": year, "assertions": "never allowed tool read where path == \"other\""});
    let download = auditor.request(Method::POST, "/api/reports").body(body.to_string()).send().await.unwrap();
    assert_eq!(
        download.headers()["content-disposition"],
        format!("attachment; filename=\"report-acme-{year}.tar.gz\"")
    );
    assert!(download.headers()["x-assent-warnings"].to_str().unwrap().starts_with("the report is interim: "));
    let mut tar = Vec::new();
    GzDecoder::new(&download.bytes().await.unwrap()[..]).read_to_end(&mut tar).unwrap();
    let tar = String::from_utf8_lossy(&tar);
    assert!(tar.contains(&format!("\nsince {year}-01-01T")) && tar.contains("Exported from the console by"));
    assert!(!tar.contains("\"private\""));
}
