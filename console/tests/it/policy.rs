//! The policy routes: sources, drafts, previews and activations.

use assent_ledger::entry::EntryView;
use assent_sdk::v1;
use serde_json::{Value, json};

use crate::harness::{World, deadline};

const SOURCE: &str = include_str!("bundle.yaml");
/// Text that only the bundle's source has.
const REASON: &str = "nothing is dropped";

/// Erases the payload of an entry that has one with this role.
async fn erase(world: &World, seq: u64, role: &str) {
    let admin = world.client("admin");
    let request = v1::EntriesRequest { from_seq: seq, limit: 1, ..Default::default() };
    let record = admin.entries(request, deadline()).await.unwrap().next().await.unwrap().unwrap();
    let payload = EntryView::parse(&record.leaf).unwrap().payloads().find(|payload| payload.role == role).unwrap();
    let commitment = payload.commitment.0.to_vec().into();
    let request = v1::ErasePayloadRequest {
        tenant: "acme".into(),
        seq,
        commitment,
        justification: "requested".into(),
        ..Default::default()
    };
    admin.erase_payload(request, deadline()).await.unwrap();
}

fn draft(source: &str, base: &Value) -> Value {
    json!({"environment": "prod", "source": source, "since": "1d", "base": base})
}

#[tokio::test]
async fn only_readers_of_payloads_get_a_source_even_from_a_warm_cache() {
    let world = World::start().await;
    let policy = world.sign_in("admin").await.get("/api/policy").await.json;
    assert_eq!(policy["active"]["bundle"]["text"], SOURCE);
    let change = format!("/api/policy/changes/{}?tenant=acme", policy["active"]["change"]["seq"]);
    for name in ["auditor", "ledger-auditor", "agent", "approver", "operator", "monitor", "other-admin"] {
        let browser = world.sign_in(name).await;
        let check = browser.post("/api/policy/check?tenant=acme", draft("name: x", &Value::Null)).await;
        for reply in [browser.get("/api/policy?tenant=acme").await, browser.get(&change).await, check] {
            assert_eq!(reply.text.contains(REASON), name.ends_with("auditor"), "{name}: {}", reply.text);
        }
    }
}

#[tokio::test]
async fn a_preview_reports_erased_calls_and_refuses_bad_requests() {
    let world = World::start().await;
    world.call("first", "read", "{}").await;
    erase(&world, world.call("second", "read", "{}").await.seq, "input").await;
    let stricter = draft(&SOURCE.replace("tool: [read, fetch]", "tool: fetch"), &Value::Null);
    for name in ["admin", "ledger-auditor"] {
        let preview = world.sign_in(name).await.post("/api/policy/preview?tenant=acme", stricter.clone()).await.json;
        assert_eq!(["calls", "newly_denied", "not_judged"].map(|key| &preview[key]), [2, 1, 1], "{preview}");
        assert_eq!(preview["caveats"][0]["code"], "erased");
    }
    let admin = world.sign_in("admin").await;
    for (field, value) in
        [("source", "name: ["), ("source", &"#".repeat(2 << 20)), ("since", "soon"), ("since", "2999-01-01")]
    {
        let mut request = stricter.clone();
        request[field] = value.into();
        assert_eq!(admin.post("/api/policy/preview", request).await.error(), (400, "bad_request"), "{field}");
    }
}

#[tokio::test]
async fn one_of_two_concurrent_activations_is_refused_and_an_earlier_bundle_can_return() {
    let world = World::start().await;
    let (admin, operator) = (world.sign_in("admin").await, world.sign_in("operator").await);
    let first = admin.get("/api/policy").await.json["active"]["change"].clone();
    let path = "/api/policy/activate?tenant=acme";
    let [one, two] = ["# one", "# two"].map(|comment| draft(&format!("{SOURCE}{comment}"), &first["seq"]));
    let mut replies: [_; 2] = tokio::join!(admin.post(path, one), operator.post(path, two)).into();
    replies.sort_by_key(|reply| reply.status);
    assert_eq!((replies[0].status, replies[1].error()), (200, (409, "policy_changed")));
    assert_eq!(admin.post(path, draft(SOURCE, &Value::Null)).await.error(), (409, "policy_changed"));

    let restored = admin.post(path, draft(SOURCE, &replies[0].json["seq"])).await;
    assert_eq!((restored.status, &restored.json["overwrote"]), (200, &Value::Null));
    let policy = admin.get("/api/policy").await.json;
    assert_eq!((&policy["changes"], &policy["history"][0]["actor"]), (&json!(3), &json!("alan")));
    assert_eq!(policy["history"][0]["after"], first["after"]);
}
