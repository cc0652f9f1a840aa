//! Invariant: `assent feed` delivers every entry at least once, or reports the entries that it could not deliver.

mod receiver;

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use assent_chaos_tests::support::health;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_sdk::{Deadline, v1};
use assent_testkit::cluster::ClusterSpec;
use assent_testkit::commands::{Output, Program};
use assent_testkit::process::Process;
use assent_testkit::{forge, ports};
use serde_json::{Value, json};

use super::recovery::{assent, done, refused, restore};

const PATIENCE: Duration = Duration::from_secs(90);
/// A feed of the tenant, with the credential of the tenant's auditor.
const FEED: &str = "--token-file auditor.token feed --tenant acme";

async fn cluster(name: &str, nodes: usize) -> RealCluster {
    with_auditor(RealCluster::create(name, |spec| spec.nodes = nodes).await).await
}

async fn with_auditor(real: RealCluster) -> RealCluster {
    done(assent(&real, "credential issue --tenant acme --name auditor --role auditor --out auditor.token").await);
    real
}

fn start(real: &RealCluster, flags: &str) -> Process {
    let mut command = real.cluster.commands().program(Program::Assent);
    command.args(format!("--config client.toml {FEED} {flags}").split(' '));
    Process::start(command, "feed", &real.dir().join("feed.log"), false).unwrap()
}

async fn once(real: &RealCluster, flags: &str) -> Output {
    assent(real, &format!("{FEED} --once {flags}")).await
}

async fn until(feed: &mut Process, what: &str, holds: impl Fn() -> bool) {
    let end = Instant::now() + PATIENCE;
    while !holds() {
        assert!(feed.ended().is_none() && Instant::now() < end, "waiting until {what}{}", feed.log_tail());
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

async fn decide(real: &RealCluster, request: v1::EvaluateRequest) -> u64 {
    real.agent(TENANT).evaluate(request, Deadline::after(CALL_MAX)).await.unwrap().response.seq
}

fn read(real: &RealCluster, file: &str) -> String {
    fs::read_to_string(real.dir().join(file)).unwrap_or_default()
}

/// The JSON lines of a text, without those that a kill has torn.
fn parse(text: &str) -> Vec<Value> {
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

fn hashes(events: &[Value]) -> BTreeSet<String> {
    events.iter().map(|event| event["metadata"]["uid"].as_str().unwrap().to_owned()).collect()
}

/// The leaf hashes of the tenant's entries.
async fn recorded(real: &RealCluster) -> BTreeSet<String> {
    let entries = parse(&done(assent(real, "--json entries --tenant acme").await));
    entries.iter().map(|entry| entry["leaf_hash"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_lost_when_nodes_and_the_feed_are_killed_and_the_file_and_credential_are_rotated() {
    let mut real = cluster("feed-kills", 3).await;
    let (flags, load, dir) = ("--state state --file events", real.load(2), real.dir().to_owned());
    let length = || fs::metadata(dir.join("events")).map_or(0, |file| file.len());
    let mut feed = start(&real, flags);
    until(&mut feed, "the first delivery", || length() > 0).await;
    refused(&once(&real, flags).await, "another feed is using state");

    // First the running feed fails over. Then it dies together with a node.
    for (offset, kills_feed) in [(0, false), (0, true), (1, true)] {
        let node = (real.cluster.leader().await.unwrap() + offset) % 3;
        real.cluster.kill(node).unwrap();
        if kills_feed {
            feed.kill();
            feed = start(&real, flags);
        }
        load.more(10).await;
        let before = length();
        until(&mut feed, "a delivery after the kill", || length() > before).await;
        real.cluster.start(node).unwrap();
        real.cluster.wait_ready().await.unwrap();
    }
    fs::rename(dir.join("events"), dir.join("events.1")).unwrap();
    done(assent(&real, "credential issue --tenant acme --name next --role auditor --out next.token").await);
    done(assent(&real, "credential revoke --tenant acme --name auditor").await);
    until(&mut feed, "the refusal", || read(&real, "feed.log").contains("UNAUTHENTICATED")).await;
    fs::rename(dir.join("next.token"), dir.join("auditor.token")).unwrap();
    load.stop().await;

    let last = format!("\"sequence\":{},", decide(&real, allowed_call(0)).await);
    let expected = recorded(&real).await;
    until(&mut feed, "the last decision", || read(&real, "events").contains(&last)).await;
    assert!(feed.terminate(PATIENCE).await.unwrap().success());
    let events = parse(&(read(&real, "events.1") + "\n" + &read(&real, "events")));
    assert_eq!(hashes(&events), expected);
    let number = |event: &Value, pointer: &str| event.pointer(pointer).and_then(Value::as_u64);
    let tseqs: BTreeSet<u64> = events.iter().filter_map(|event| number(event, "/unmapped/tseq")).collect();
    assert!(tseqs.into_iter().eq(0..expected.len() as u64));
    let links =
        events.iter().map(|event| (number(event, "/metadata/sequence"), number(event, "/unmapped/previous_seq")));
    let links: BTreeSet<_> = links.collect();
    assert!(links.iter().zip(links.iter().skip(1)).all(|(before, after)| after.1 == before.0));
    assert!(load.acknowledged().values().all(|(seq, _)| links.iter().any(|link| link.0 == Some(seq.0))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payloads_are_a_choice_and_another_scope_or_history_is_refused() {
    let mut real = cluster("feed-history", 1).await;
    let noted = |note: &str| v1::EvaluateRequest {
        inputs: json!({"n": 1, "note": note}).to_string().into(),
        ..allowed_call(0)
    };
    let erased = decide(&real, noted("forget-me")).await;
    decide(&real, noted("keep-me")).await;
    decide(&real, noted(&"large".repeat(2000))).await;
    let decisions = "--type dare.policy.decision --max-event-bytes 8192";
    let plain = done(once(&real, decisions).await);
    assert!(plain.contains("\"withheld\"") && !plain.contains("keep-me"));
    let commitment = hex::decode(parse(&plain)[0]["unmapped"]["payloads"][0]["commitment"].as_str().unwrap()).unwrap();
    let (tenant, justification) = (TENANT.to_owned(), "requested".into());
    let request = v1::ErasePayloadRequest {
        tenant,
        seq: erased,
        commitment: commitment.into(),
        justification,
        ..Default::default()
    };
    real.cluster.client().unwrap().erase_payload(request, Deadline::after(CALL_MAX)).await.unwrap();
    let text = done(once(&real, &format!("{decisions} --payloads")).await);
    let statuses: Vec<Value> =
        parse(&text).iter().map(|event| event["unmapped"]["payloads"][0]["status"].clone()).collect();
    assert_eq!(statuses, ["erased", "included", "too_large"]);
    assert!(text.contains("keep-me") && !text.contains("forget-me"));
    // The operator may not read a tenant's payloads, which must not look like an erasure.
    refused(&assent(&real, "feed --tenant acme --once --payloads").await, "FORBIDDEN");
    refused(&assent(&real, "feed --tenant acne --once").await, "no tenant acne");
    real.settle_tenant("other").await;
    decide(&real, allowed_call(1)).await;
    refused(&assent(&real, "--token-file auditor.token feed --all-tenants --once").await, "needs --tenant");

    real.cluster.stop_all().await.unwrap();
    let data = real.dir().join("n1/data");
    forge::copy(&data, &real.dir().join("older")).unwrap();
    real.cluster.start_all().unwrap();
    real.cluster.wait_ready().await.unwrap();
    for number in 0..20 {
        decide(&real, allowed_call(number)).await;
    }
    assert_eq!(hashes(&parse(&done(once(&real, "--state state").await))), recorded(&real).await);
    assert_eq!(done(once(&real, "--state state").await), "");
    refused(&once(&real, "--state state --type dare.*").await, "belongs to a feed with --tenant acme;");

    real.cluster.stop_all().await.unwrap();
    fs::remove_dir_all(&data).unwrap();
    fs::rename(real.dir().join("older"), &data).unwrap();
    restore(&mut real, "lost").await;
    done(assent(&real, super::recovery::ENDORSE).await);
    let restored = parse(&done(assent(&real, "--json entries --tenant - --type assent.ledger.restored").await));
    let advice = format!("a new --state directory and --from {}", restored[0]["seq"].as_str().unwrap());
    // While the new history is shorter than the old one, and when it is longer.
    refused(&once(&real, "--state state").await, &advice);
    for number in 0..60 {
        decide(&real, allowed_call(number)).await;
    }
    refused(&once(&real, "--state state").await, &advice);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_feed_of_all_tenants_has_not_caught_up_when_a_tenants_token_lists_nothing() {
    // Every tenant can list seals and anchors, so none may follow the other tenant's entries. Only the first seal does not wait for the interval.
    let rare_seals =
        |spec: &mut ClusterSpec| (spec.nodes, spec.seal_seconds, spec.interval_max_seconds) = (1, 600, 1200);
    let mut real = with_auditor(RealCluster::create("feed-narrow-token", rare_seals).await).await;
    real.cluster.wait_anchored(1).await.unwrap();
    real.settle_tenant("other").await;
    let feed = "feed --all-tenants --once --state state";
    done(assent(&real, feed).await);
    let mistaken = format!("--token-file auditor.token --deadline 3 {feed}");
    refused(&assent(&real, &mistaken).await, "does not have entry");
    decide(&real, allowed_call(1)).await;
    refused(&assent(&real, &mistaken).await, "needs --tenant");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_receiver_that_is_busy_rotates_its_token_or_refuses_an_event_loses_nothing_silently() {
    let real = cluster("feed-receiver", 1).await;
    let poison = decide(&real, allowed_call(1)).await;
    decide(&real, allowed_call(2)).await;
    let expected = recorded(&real).await;
    let token = real.dir().join("hec.token");
    fs::write(&token, "old-secret").unwrap();
    fs::set_permissions(&token, fs::Permissions::from_mode(0o600)).unwrap();

    // Only acknowledged events count as indexed. The first delivery is lost before that.
    let (indexed, times) = (Arc::new(Mutex::new(Vec::new())), Arc::new(Mutex::new(Vec::new())));
    let (store, arrivals, mut pending) = (indexed.clone(), times.clone(), Vec::new());
    let url = receiver::start(move |request| {
        assert!(request.head.contains("x-splunk-request-channel: "));
        let mut arrivals = arrivals.lock().unwrap();
        arrivals.push(Instant::now());
        let is_ack = request.head.starts_with("post /services/collector/ack ");
        let (status, body) = match arrivals.len() {
            1 | 3 => ("503 Busy\r\nretry-after: 1", json!({"code": 9})),
            2 => ("200 OK", json!({"code": 0, "ackId": 7})),
            _ if is_ack => ("200 OK", json!({"acks": {"7": true}})),
            _ if !store.lock().unwrap().is_empty() && !request.head.contains("splunk new-secret") => {
                ("403 Forbidden", json!({"code": 4, "text": "Invalid token old-secret"}))
            }
            _ if request.body.contains(&format!("\"sequence\":{poison},")) => ("400 Bad Request", json!({"code": 6})),
            _ => {
                pending = parse(&request.body).iter().map(|envelope| envelope["event"].clone()).collect();
                ("200 OK", json!({"code": 0, "ackId": 7}))
            }
        };
        if is_ack {
            store.lock().unwrap().append(&mut pending);
        }
        (status, body.to_string())
    });
    let (flags, port) =
        (format!("--state state --hec {url} --receiver-token-file hec.token"), ports::free(1).unwrap()[0]);
    let mut feed = start(&real, &format!("{flags} --metrics 127.0.0.1:{port}"));
    until(&mut feed, "the token is refused", || read(&real, "feed.log").contains("Invalid token ***")).await;
    assert!(times.lock().map(|times| times[1] - times[0]).unwrap() >= Duration::from_secs(1), "Retry-After");
    assert!(health::metric(port, "assent_feed_receiver_failures_total") >= 3);
    let metrics = health::get(port, "/metrics");
    let lag = metrics.lines().find_map(|line| line.strip_prefix("assent_feed_lag_seconds ")).unwrap();
    assert!(lag.parse::<f64>().unwrap() >= 1.0, "{metrics}");
    fs::write(&token, "new-secret").unwrap();
    assert_eq!(feed.wait(PATIENCE).await.unwrap().code(), Some(1));
    let log = read(&real, "feed.log");
    assert!(log.contains(&format!("refuses entry {poison} ")) && !log.contains("-secret"), "{log}");

    refused(&once(&real, &format!("{flags} --skip-rejected")).await, "rejected 1 of the events");
    assert_eq!(parse(&read(&real, "state/rejected.jsonl"))[0]["first_seq"], poison);
    let indexed = indexed.lock().unwrap().clone();
    assert!(hashes(&indexed).is_subset(&expected));
    assert_eq!([indexed.len(), hashes(&indexed).len()], [expected.len() - 1; 2]);

    // OTLP forbids sending a partly rejected request again.
    let partial = json!({"partialSuccess": {"rejectedLogRecords": "2", "errorMessage": "too old"}});
    let flags = format!("--state otlp --otlp {}", receiver::start(move |_| ("200 OK", partial.to_string())));
    refused(&once(&real, &flags).await, "too old");
    done(once(&real, &flags).await);
    assert_eq!(parse(&read(&real, "otlp/rejected.jsonl"))[0]["rejected"], 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_loopback_receiver_is_reached_directly_although_a_proxy_is_set() {
    let real = cluster("feed-proxy", 1).await;
    let [(receiver, received), (proxy, proxied)] = [(); 2].map(|()| {
        let (sender, heads) = std::sync::mpsc::channel();
        let url = receiver::start(move |request| {
            sender.send(request.head.clone()).unwrap();
            ("200 OK", json!({"code": 0}).to_string())
        });
        (url, heads)
    });
    let flags = format!("--once --state state --hec {receiver} --receiver-token-file auditor.token");
    let mut command = real.cluster.commands().program(Program::Assent);
    command.args(format!("--config client.toml {FEED} {flags}").split(' '));
    command.envs([("HTTP_PROXY", &proxy), ("http_proxy", &proxy)]).env_remove("NO_PROXY").env_remove("no_proxy");
    let mut feed = Process::start(command, "feed", &real.dir().join("feed.log"), false).unwrap();
    assert!(feed.wait(PATIENCE).await.unwrap().success(), "{}", feed.log_tail());
    assert_eq!(proxied.try_iter().count(), 0);
    assert!(received.try_recv().unwrap().contains("authorization: splunk "));
}
