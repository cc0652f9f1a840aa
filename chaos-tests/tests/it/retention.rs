//! A node whose clock jumps destroys exactly the payloads whose class has ended, and closes exactly the idle runs.

use std::time::{Duration, Instant};

use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster};
use assent_kernel::decide::expired_ranges;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::entry::Entry;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};
use assent_node::node::Node;
use assent_node::support::random;
use assent_sdk::{Deadline, RequestId};
use serde_json::{Value, json};

use super::every_command::play::{BUNDLE, Play, call, with_id};
use super::stored_ledgers::{door, play};

const HOUR: u64 = 3_600;

pub(super) async fn hosted(name: &str, settings: &str) -> (RealCluster, HostedNode) {
    let mut real = RealCluster::create(name, |spec| (spec.nodes, spec.seal_seconds) = (1, 1)).await;
    real.cluster.stop_all().await.unwrap();
    real.cluster.edit_config(0, |text| text + settings).unwrap();
    let hosted = HostedNode::start(&real.dir().join("n1/assentd.toml")).await;
    until("the node to lead", || hosted.node.may_write()).await;
    (real, hosted)
}

pub(super) async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(90);
    while !condition() {
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

pub(super) async fn anchored(node: &Node, seq: u64) {
    until("the anchor", || node.store().progress().borrow().anchored.0 > seq).await;
}

/// A request whose id is current by the node's clock.
fn dated(node: &Node, mut request: Value) -> Value {
    request["request_id"] = json!(RequestId::from_parts(node.now().0 / 1_000, random::bytes()).to_string());
    request
}

fn payload_at(node: &Node, seq: &Value) -> (u64, Hash) {
    let seq = seq.as_u64().unwrap();
    (seq, Entry::parse(&node.store().entry(Seq(seq)).unwrap().unwrap()).unwrap().payloads[0].commitment)
}

fn in_run(run: &str, tool: &str, inputs: Value) -> Value {
    let mut request = with_id(call(tool, inputs));
    request["run_id"] = json!(run);
    request
}

/// Records a call in a run, and waits until its span is anchored.
async fn span_with_call(play: &mut Play<'_>, node: &Node, run: &str) -> (u64, Hash) {
    let decision =
        play.ruled("Ledger.Evaluate", "agents", dated(node, in_run(run, "crm.read", json!({"n": 1}))), "allow").await;
    let payload = payload_at(node, &decision["seq"]);
    anchored(node, payload.0).await;
    payload
}

fn notes() -> Value {
    json!({"environment": "prod", "namespace": "notes", "subject": "agent-1"})
}

/// Creates a tenant with a class of one day. Returns the payloads of its bundle, a memory value, a user's message and a waiting call, and that
/// call's approval.
async fn live_data(play: &mut Play<'_>, node: &Node) -> ([(u64, Hash); 4], Value) {
    play.people().await;
    play.ok("Control.SetRetention", "operator", json!({"tenant": play.own(), "days": 1})).await;
    let source = BUNDLE.replace("7200", "500000").replace("expires_seconds: 600", "expires_seconds: 500000");
    let offered = play.ok("Admin.OfferBundle", "admin", json!({"tenant": play.own(), "source": source})).await;
    let tenant = TenantId::new(play.own()).unwrap();
    let bundle = json!(node.store().newest_tenant_entries(&tenant, 1).unwrap()[0].0);
    let active = json!({"tenant": play.own(), "environment": "prod", "bundle_hash": offered["bundle_hash"]});
    play.ok("Admin.ActivateBundle", "admin", active).await;
    let write = json!({"act": notes(), "key": "k", "value": {"a": "remembered"}, "ttl_seconds": 500_000});
    let value = play.ruled("Memory.Write", "agents", write, "allow").await;
    let message = json!({"run_id": "waits", "subject": "agent-1", "kind": "user-input", "content": "mail ann"});
    play.ok("Runs.RecordStep", "agents", message).await;
    let message = json!(node.store().newest_tenant_entries(&tenant, 1).unwrap()[0].0);
    let waiting =
        play.ruled("Ledger.Evaluate", "agents", in_run("waits", "mail.send", json!({"to": "ann"})), "escalate").await;
    (
        [&bundle, &value["seq"], &message, &waiting["seq"]].map(|seq| payload_at(node, seq)),
        waiting["terms"]["approval_id"].clone(),
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expiry_spares_what_is_live_held_or_of_another_class() {
    let (real, hosted) = hosted("retention", "").await;
    let (door, node) = (door(&real.cluster).await, &hosted.node);
    // Expiry works in rounds that start at midnight UTC, so no midnight may fall between 24 and 25 hours from now.
    let start = if node.now().0 / 1_000_000 / HOUR % 24 >= 22 { 2 * HOUR } else { 0 };
    hosted.clock.set_ahead(start);
    let mut play = play(&real.cluster, &door);
    let (live, approval) = live_data(&mut play, node).await;
    let (name, tenant) = (play.own(), TenantId::new(play.own()).unwrap());
    let early = span_with_call(&mut play, node, "abandoned").await;
    let held = span_with_call(&mut play, node, "abandoned").await;
    let late = span_with_call(&mut play, node, "busy").await;
    play.ok("Control.SetRetention", "operator", json!({"tenant": name, "days": 30})).await;
    play.ok(
        "Control.PlaceHold",
        "admin",
        json!({"tenant": name, "name": "case", "from_seq": held.0, "through_seq": held.0}),
    )
    .await;
    let long = span_with_call(&mut play, node, "busy").await;

    let has_key = |(_, commitment): (u64, Hash)| node.store().payload(&tenant, &commitment).unwrap().is_some();
    let is_expired = |(seq, _): (u64, Hash)| {
        expired_ranges(node.store().view().as_ref(), &tenant).iter().any(|range| range.contains(&seq))
    };
    let is_closed = |run: &str| {
        let record = node.store().view().get(&StateKey::Run(tenant.clone(), run.to_owned()));
        matches!(record.as_deref(), Some(Record::Run(run)) if run.is_closed())
    };
    hosted.clock.set_ahead(start + 25 * HOUR);
    span_with_call(&mut play, node, "busy").await;
    assert!(!is_expired(early) && !is_closed("abandoned"), "nothing ends without the opt-in");
    let opt_in = json!({"tenant": name, "destroy_expired": true, "close_idle_seconds": HOUR});
    play.ok("Control.ConfigureRetention", "admin", dated(node, opt_in)).await;
    until("the expiry to be recorded", || is_expired(early) && is_expired(late) && is_closed("abandoned")).await;
    assert!(!is_closed("busy") && !is_closed("waits"));
    assert!(live.into_iter().all(is_expired) && !is_expired(held) && !is_expired(long));
    until("the keys to be destroyed", || !has_key(early) && !has_key(late)).await;
    assert_eq!((live.map(has_key), has_key(held), has_key(long)), ([true; 4], true, true));
    let is_listed =
        |(seq, _): (u64, Hash)| node.store().lister(None).unwrap().leaves(&[Seq(seq)], None).unwrap()[0].1.is_some();
    assert_eq!((live.map(is_listed), is_listed(held), is_listed(early)), ([true; 4], true, false));
    let hash = node.store().leaf_hash_at(Seq(early.0)).unwrap().unwrap().to_string();
    let operator = real.cluster.client().unwrap();
    let has_expired = async |hash: &str| operator.has_expired(early.0, hash, Deadline::after(CALL_MAX)).await.unwrap();
    assert!(has_expired(&hash).await && !has_expired("another history").await);

    play.ok("Control.ReleaseHold", "operator", dated(node, json!({"tenant": name, "name": "case"}))).await;
    span_with_call(&mut play, node, "busy").await;
    assert!(!is_expired(held), "the span waits for the next round");
    hosted.clock.set_ahead(start + 50 * HOUR);
    until("the released span to expire", || !has_key(held) && is_closed("busy")).await;
    assert!(has_key(long));
    let read = play.ruled("Memory.Read", "agents", dated(node, json!({"act": notes(), "key": "k"})), "allow").await;
    assert!(read.to_string().contains("remembered"), "{read}");
    play.ruled(
        "Approvals.Resolve",
        "approver",
        dated(node, json!({"approval_id": approval, "action": "approve"})),
        "allow",
    )
    .await;
    hosted.stop().await;
}
