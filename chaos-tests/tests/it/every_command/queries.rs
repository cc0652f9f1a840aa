//! The part of the play for the service `Query`, the role `monitor` and trusted issuers.

use assent_ledger::hash::sha256;
use assent_ledger::keys::SecretKey;
use serde_json::{Value, json};

use super::play::{Play, token};

pub async fn queries(play: &mut Play<'_>) {
    let tenant = play.own();
    let token_hash = sha256(&[token(&tenant, "monitor").as_bytes()]).to_string();
    let monitor = json!({"tenant": tenant, "name": "monitor", "token_hash": token_hash, "role": "monitor"});
    play.ok("Admin.RegisterCredential", "admin", monitor).await;
    assert_eq!(play.ok("Query.Whoami", "monitor", json!({})).await["role"], "monitor");
    assert_eq!(play.ok("Query.Whoami", "approver", json!({"allow_stale": true})).await["subject"], "alice@example.com");
    play.refused("Query.Whoami", "gone", json!({}), "UNAUTHENTICATED").await;

    let page = play.ok("Query.NewestEntries", "monitor", json!({"type": "dare.policy.decision", "limit": 1})).await;
    let record = &page["entries"][0];
    assert_eq!(page["next_before_seq"], record["seq"]);
    let hashes = play.ok("Query.LeafHashes", "monitor", json!({"from_seq": record["seq"], "count": 1})).await;
    assert_eq!(hashes["leaf_hashes"], json!([record["leaf_hash"]]));
    play.refused("Query.LeafHashes", "monitor", json!({"count": 4097}), "MALFORMED").await;

    let leaf: Value = serde_json::from_str(record["leaf"].as_str().unwrap()).unwrap();
    let wanted = json!({"commitments": ["00".repeat(32), leaf["payloads"][0]["commitment"]]});
    let results = play.ok("Query.Payloads", "auditor", wanted.clone()).await["results"].take();
    assert!(results[0]["payload"].is_null() && results[1]["payload"]["salt"].is_string(), "{results}");
    play.refused("Query.Payloads", "monitor", wanted, "FORBIDDEN").await;
    play.refused("Query.Payloads", "auditor", json!({"commitments": vec!["00".repeat(32); 257]}), "MALFORMED").await;

    let approval =
        json!({"approval_id": play.ok("State.Approvals", "monitor", json!({})).await["approvals"][0]["approval_id"]});
    assert!(play.ok("Query.ApprovalPolicy", "approver", approval.clone()).await["tool"].is_string());
    play.refused("Query.ApprovalPolicy", "monitor", approval, "FORBIDDEN").await;
    let budgets = json!({"environment": "prod", "key": "ann"});
    assert_eq!(play.ok("Query.Budgets", "auditor", budgets.clone()).await["budgets"], json!([]));
    play.refused("Query.Budgets", "monitor", budgets, "FORBIDDEN").await;
    play.refused("Query.Budgets", "auditor", json!({}), "MALFORMED").await;
    messages(play).await;
    for list in ["Runs", "ActiveBundles", "Leases", "Intents", "Principals", "KillSwitches", "Signals", "Tenants"] {
        play.ok(&format!("State.{list}"), "monitor", json!({})).await;
    }
    play.refused("State.Credentials", "monitor", json!({}), "FORBIDDEN").await;
    let principal = json!({"tenant": tenant, "subject": "agent-3"});
    play.refused("Admin.RegisterPrincipal", "monitor", principal, "ROLE_NOT_PERMITTED").await;
}

/// Only its recipient reads a message, and only an accepted one.
async fn messages(play: &mut Play<'_>) {
    let mut message = play.message(&SecretKey::from_seed(&[8; 32]), json!({"task": 7}));
    message["key_id"] = json!("k2");
    let seq = play.ruled("Messages.Record", "agents", message.clone(), "allow").await["seq"].take();
    let by = |subject: &str| json!({"seq": seq, "subject": subject});
    let read = play.ok("Query.ReadMessage", "agents", by("agent-2")).await;
    for field in ["payload", "signature", "sender", "nonce"] {
        assert_eq!(read["message"][field], message[field], "{field}");
    }
    play.refused("Query.ReadMessage", "agents", by("agent-1"), "FORBIDDEN").await;
    play.refused("Query.ReadMessage", "monitor", by("agent-2"), "FORBIDDEN").await;
    play.refused("Query.ReadMessage", "agents", json!({"seq": 1, "subject": "agent-2"}), "NOT_FOUND").await;
    let replayed = play.ruled("Messages.Record", "agents", message, "deny").await["seq"].take();
    play.refused("Query.ReadMessage", "agents", json!({"seq": replayed, "subject": "agent-2"}), "CONFLICT").await;
}

/// Enrols a first key. `scenarios_live` and the console's tests cast valid signed votes.
pub async fn signers(play: &mut Play<'_>) {
    let public = assent_ledger::keys::SecretKey::from_seed(&[5; 32]).public().to_string();
    let (key, zeros) =
        (json!({"algorithm": "ed25519", "public_key": public, "subject": "alice@example.com"}), "0".repeat(64));
    play.refused("Control.RequestApproverKey", "approver", json!({"key": "{}"}), "MALFORMED").await;
    play.ok("Control.RequestApproverKey", "approver", json!({"key": key.to_string()})).await;
    let first =
        json!({"tenant": play.own(), "change": json!({"action": "enrol", "key": key, "previous": zeros}).to_string()});
    play.ok("Control.ChangeSigners", "admin", first.clone()).await;
    play.refused("Control.ChangeSigners", "admin", first, "SIGNATURE_REFUSED").await;
    assert_eq!(play.ok("Query.Signers", "auditor", json!({})).await["keys"][0]["enrolled"], true);
    play.refused("Query.Signers", "agents", json!({}), "FORBIDDEN").await;
    let id =
        play.ok("State.Approvals", "monitor", json!({"status": "denied"})).await["approvals"][0]["approval_id"].clone();
    play.ok("Query.VoteTerms", "approver", json!({"approval_id": id})).await;
    play.refused("Query.VoteTerms", "monitor", json!({"approval_id": id}), "FORBIDDEN").await;
    let signature = json!({"bytes": "00", "key": zeros}).to_string();
    let late = json!({"approval_id": id, "action": "approve", "salt": zeros, "signature": signature});
    play.ruled("Approvals.ResolveSigned", "approver", late, "deny").await;
}

/// The nodes list no issuer, so that only the refusals are compared here. `trusted_issuers` has the rest.
pub async fn identities(play: &mut Play<'_>) {
    let tenant = play.own();
    let issuer = json!({"name": "k8s", "url": "https://issuer.example", "audience": "assent", "subjects": ["agent-*"],
        "recorded_claims": [{"name": "pod", "claim": "/kubernetes.io/pod/name"}], "roles": [{"role": "agent"}]});
    play.refused("Control.SetIssuer", "admin", json!({"tenant": tenant, "issuer": issuer}), "CONFLICT").await;
    play.refused("Control.SetIssuer", "agents", json!({"tenant": tenant, "issuer": issuer}), "ROLE_NOT_PERMITTED")
        .await;
    play.refused("Control.RemoveIssuer", "admin", json!({"tenant": tenant, "name": "k8s"}), "ISSUER_UNKNOWN").await;
    play.ok("State.Issuers", "auditor", json!({})).await;
    play.refused("State.Issuers", "agents", json!({}), "FORBIDDEN").await;
    let token_hash = sha256(&[token(&tenant, "brief").as_bytes()]).to_string();
    let exchange = json!({"tenant": tenant, "identity_token": "a.b.c", "token_hash": token_hash});
    play.refused("Control.ExchangeToken", "unregistered", exchange, "TOKEN_REFUSED").await;
    let expires = |year: u32| format!("{year}-01-01T00:00:00Z");
    let brief = json!({"tenant": tenant, "name": "brief", "token_hash": token_hash, "role": "auditor", "expires": expires(2200)});
    play.ok("Control.RegisterExpiringCredential", "admin", brief).await;
    play.ok("Control.ExpireCredential", "admin", json!({"tenant": tenant, "name": "brief", "expires": expires(2100)}))
        .await;
}

/// Links, names and owners.
pub async fn people(play: &mut Play<'_>) {
    let (tenant, subject) = (play.own(), "o'neil+x@example.com");
    let link = json!({"tenant": tenant, "subject": subject, "other": "staff:auth0|1"});
    play.refused("Control.LinkSubjects", "approver", link.clone(), "ROLE_NOT_PERMITTED").await;
    play.ok("Control.LinkSubjects", "admin", link.clone()).await;
    play.refused("Control.LinkSubjects", "admin", link, "UNCHANGED").await;
    play.ok("Control.NamePerson", "admin", json!({"tenant": tenant, "subject": subject, "display_name": "Ó Néill"}))
        .await;
    play.ok("Control.SetOwner", "admin", json!({"tenant": tenant, "subject": "agent-2", "owner": subject})).await;
    let person = play.ok("State.People", "auditor", json!({"subject": "staff:auth0|1"})).await["people"][0].take();
    assert!(person["display_name"] == "Ó Néill" && person["linked"] == json!(["o#27neil#2Bx@example.com"]), "{person}");
    play.refused("State.People", "agents", json!({}), "FORBIDDEN").await;
    play.ok("Control.UnlinkSubject", "admin", json!({"tenant": tenant, "subject": subject})).await;
}

/// Holds, opt-ins and off-boarding, for a separate tenant.
pub async fn retention(play: &mut Play<'_>) {
    let tenant = format!("{}-leaver", play.own());
    let (named, hold) = (json!({"tenant": tenant}), json!({"tenant": tenant, "name": "case"}));
    let confirmed =
        json!({"tenant": tenant, "confirm": tenant, "request_id": assent_sdk::Client::request_id().unwrap()});
    play.ok("Admin.CreateTenant", "operator", named.clone()).await;
    play.ok("Control.ConfigureRetention", "operator", json!({"tenant": tenant, "close_idle_seconds": 600})).await;
    let size = play.ok("Control.PlaceHold", "operator", hold.clone()).await["first_seq"].as_u64().unwrap() + 1;
    let status = play.ok("Archive.Retention", "operator", json!({"tenant": tenant, "size_min": size})).await;
    assert!(status["holds"][0]["name"] == "case" && status["close_idle_seconds"] == 600, "{status}");
    play.refused("Archive.Retention", "admin", named.clone(), "FORBIDDEN").await;
    play.refused("Archive.Retention", "agents", json!({}), "FORBIDDEN").await;
    play.refused("Control.OffboardTenant", "operator", confirmed.clone(), "LEGAL_HOLD").await;
    play.ok("Control.ReleaseHold", "operator", hold).await;
    play.refused("Control.OffboardTenant", "admin", named.clone(), "ROLE_NOT_PERMITTED").await;
    play.refused("Control.OffboardTenant", "operator", json!({"tenant": tenant, "confirm": "yes"}), "MALFORMED").await;
    let plan = play.ok("Control.OffboardTenant", "operator", named.clone()).await;
    assert!(plan["entries"] == 4 && plan["recorded"].is_null(), "{plan}");
    for is_retry in [false, true] {
        assert_eq!(
            play.ok("Control.OffboardTenant", "operator", confirmed.clone()).await["recorded"]["replayed"],
            is_retry
        );
    }
    play.refused("Control.OffboardTenant", "operator", named, "TENANT_OFFBOARDED").await;
}

/// Limits and usage, for a separate tenant.
pub async fn quotas(play: &mut Play<'_>) {
    let tenant = format!("{}-limited", play.own());
    let named = json!({"tenant": tenant});
    play.ok("Admin.CreateTenant", "operator", named.clone()).await;
    let set = json!([{"quota": "streams", "unlimited": true}, {"quota": "requests_per_second", "limit": 0}]);
    let change = json!({"tenant": tenant, "set": set, "clear": ["open_runs"]});
    play.refused("Control.SetQuotas", "admin", change.clone(), "ROLE_NOT_PERMITTED").await;
    let size = play.ok("Control.SetQuotas", "operator", change.clone()).await["first_seq"].as_u64().unwrap() + 1;
    play.refused("Control.SetQuotas", "operator", change, "UNCHANGED").await;
    let without_limit = json!({"tenant": tenant, "set": [{"quota": "streams"}]});
    play.refused("Control.SetQuotas", "operator", without_limit, "MALFORMED").await;
    let shown = play.ok("State.Quotas", "operator", json!({"tenant": tenant, "size_min": size})).await;
    let (rate, streams) = (&shown["quotas"][0], &shown["quotas"][9]);
    assert!(rate["limit"] == 0 && streams["limit"].is_null() && streams["source"] == "tenant", "{shown}");
    play.ok("State.Quotas", "agents", json!({"tenant": "-"})).await;
    play.refused("State.Quotas", "admin", named.clone(), "FORBIDDEN").await;
    let usage = play.ok("State.Usage", "operator", named.clone()).await;
    assert_eq!(usage["tenants"][0]["tenant"], tenant, "{usage}");
    play.refused("State.Usage", "admin", named, "FORBIDDEN").await;
}

pub async fn events(play: &mut Play<'_>) {
    let events = json!({"events": [{"type": "deploy", "id": "1", "data": {"n": 1.5}}, {"type": "deploy"}]});
    play.refused("Events.Record", "agents", events.clone(), "ROLE_NOT_PERMITTED").await;
    let first = play.ok("Events.Record", "admin", events.clone()).await["results"].take();
    let second = play.ok("Events.Record", "admin", events).await["results"].take();
    assert_eq!([&first[0]["replayed"], &second[0]["replayed"], &second[1]["replayed"]], [false, true, false]);
    assert_eq!(first[0]["seq"], second[0]["seq"]);
    let delivery =
        |trace: u8| json!({"specversion": "1.0", "type": "t", "source": "s", "id": "2", "traceparent": trace});
    let results =
        play.ok("Events.Record", "admin", json!({"events": [delivery(1), delivery(2)]})).await["results"].take();
    assert_eq!(results[0]["seq"], results[1]["seq"]);
    play.refused("Events.Record", "admin", json!({"events": [{"type": "deploy", "id": "1"}]}), "REQUEST_ID_REUSED")
        .await;
    play.refused("Events.Record", "admin", json!({"events": [{"type": "assent.run.opened"}]}), "MALFORMED").await;
}
