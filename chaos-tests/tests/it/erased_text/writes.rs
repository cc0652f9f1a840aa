//! Writes a marker through every kind of command that carries a payload.

use std::collections::BTreeSet;

use assent_kernel::event::{ENVELOPE_ROLE, PAYLOAD_ROLES, SALT_ROLE};
use assent_ledger::entry::Entry;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::keys::SecretKey;
use assent_ledger::signing::VOTE_SALT_ROLE;
use assent_node::store::Store;
use serde_json::{Value, json};

use crate::every_command::play::{BUNDLE, Play, call, with_id};

/// Text that an erasure must remove.
pub const MARKER: &str = "marker-7f3a9c51";
/// Text of policies and terms in force: encrypted, but not erasable.
pub const IN_FORCE: &str = "in-force-2b8e6d04";

const REGO: &str = r#"rego:
  obligations: [x-notify]
  modules:
    - file: marks.rego
      source: |
        package assent
        default decision := true
        decision := {"decision": "allow", "reasons": [input.args.note], "obligations": [notify]} if input.args.note
        notify := {"type": "x-notify", "required": false, "params": {"to": input.args.to}}
"#;

const FACTS: &str = "form: short
tools:
  - {name: find, remember: [{fact: order, key: args.id, value: {customer: result.customer}}]}
  - {name: refund, forget: [{fact: order, key: args.id}]}
budgets: [{id: refunds, key: 'facts.order[args.id].customer', limit: 9, per: month, match: {tool: refund}}]
rules: [{tool: find, decision: allow}, {tool: refund, condition: 'said(args.id) && args.id in facts.order', decision: allow}]
";

/// Creates the tenant, with a bundle and runtime rules that hold [`IN_FORCE`].
pub async fn policy(play: &mut Play<'_>) {
    play.people().await;
    let tool = "tools:\n  - {name: crm.note, class: crm, action: read, inputs: {note: {type: string}, to: {type: string}}}\n  \
        - {name: crm.draft, class: crm, action: read, inputs: {text: {type: string}, preview: {type: boolean}}}\n";
    let rule = "rules:\n  - {id: preview, priority: 9, match: {tool: crm.draft}, condition: '!has(args.preview)', decision: compute, \
        compute: {set: {preview: true}}}\n";
    let source = format!("# {IN_FORCE}\n{}{REGO}", BUNDLE.replace("tools:\n", tool).replace("rules:\n", rule));
    activate(play, "prod", &source).await;
    let source = format!(
        "# {IN_FORCE}\nrules: [{{id: stop, match: {{tool: crm.read, parameters: {{n: {{in: [99]}}}}}}, decision: deny}}]\n"
    );
    play.ok("Control.SetRuntimeRules", "admin", json!({"tenant": play.own(), "environment": "prod", "source": source}))
        .await;
}

async fn activate(play: &mut Play<'_>, environment: &str, source: &str) {
    let offered = play.ok("Admin.OfferBundle", "admin", json!({"tenant": play.own(), "source": source})).await;
    let active = json!({"tenant": play.own(), "environment": environment, "bundle_hash": offered["bundle_hash"]});
    play.ok("Admin.ActivateBundle", "admin", active).await;
}

/// Leaves a call waiting; returns its approval.
pub async fn waiting_call(play: &mut Play<'_>, name: &str) -> Value {
    let mut asked = with_id(call("mail.send", json!({"to": format!("{name} {MARKER}")})));
    asked["context"] = json!({"claims": [{"name": MARKER, "digest": "00".repeat(32)}]});
    play.ruled("Ledger.Evaluate", "agents", asked, "escalate").await["terms"]["approval_id"].clone()
}

/// Writes all the other kinds.
pub async fn everything(play: &mut Play<'_>) {
    calls(play).await;
    let act = |namespace: &str| json!({"environment": "prod", "namespace": namespace, "subject": "agent-1"});
    let write = json!({"act": act("notes"), "key": "k", "value": {"a": MARKER}, "ttl_seconds": 3600});
    play.ruled("Memory.Write", "agents", write, "allow").await;
    let query =
        play.ruled("Memory.Read", "agents", json!({"act": act("kb"), "query": {"text": MARKER}}), "allow").await;
    let items = json!([{"id": MARKER, "classification": "internal"}]);
    play.ok("Memory.Release", "agents", json!({"act": act("kb"), "query_decision": query["event_id"], "items": items}))
        .await;
    play.ok("Admin.OpenRun", "agents", json!({"run_id": "run-1", "subject": "agent-1"})).await;
    let step = json!({"run_id": "run-1", "subject": "agent-1", "kind": "final-output", "content": {"text": MARKER}});
    play.ok("Runs.RecordStep", "agents", step).await;
    let terms = json!({"environment": "prod", "class": "pay", "actions": ["send"], "calls": 3, "seconds": 600, "justification": MARKER,
        "constraints": {"arguments": [{"argument": "amount", "op": "!=", "value": IN_FORCE}]}});
    play.ruled("Capabilities.Request", "agents", json!({"subject": "agent-1", "terms": terms}), "allow").await;
    let key = SecretKey::from_seed(&[7; 32]);
    let public_key = hex::encode(key.public().as_bytes());
    let register = json!({"tenant": play.own(), "subject": "agent-1", "key_id": "k1", "public_key": public_key});
    play.ok("Messages.RegisterKey", "admin", register).await;
    play.ruled("Messages.Record", "agents", play.message(&key, json!({"text": MARKER})), "allow").await;
    let switch =
        json!({"tenant": play.own(), "target": "tool", "name": "other", "engaged": true, "justification": MARKER});
    play.ok("Control.SetKillSwitch", "admin", switch).await;
}

/// Writes the kinds that need version 12. They are separate from the commands that an older release accepts too.
pub async fn since_version_12(play: &mut Play<'_>) {
    refusal(play).await;
    conditions(play).await;
    let source = BUNDLE.replace("{namespace: notes,", "{namespace: notes, salted_keys: true,");
    activate(play, "salted", &source).await;
    let act = json!({"environment": "salted", "namespace": "notes", "subject": "agent-1"});
    play.ruled("Memory.Write", "agents", json!({"act": act, "key": MARKER, "value": {"a": 1}}), "allow").await;
    play.ruled("Memory.Read", "agents", json!({"act": act, "key": MARKER}), "allow").await;
}

/// Leaves an end user in each record that keeps one: a call that waits, one that is approved, one that was refused and one that is suspended.
pub async fn since_version_13(play: &mut Play<'_>) {
    let for_user = |tool: &str, inputs: Value| {
        let mut asked = with_id(call(tool, inputs));
        asked["context"] = json!({"end_user": MARKER});
        asked
    };
    for action in ["request-more-info", "approve", "deny"] {
        let waiting =
            play.ruled("Ledger.Evaluate", "agents", for_user("mail.send", json!({"to": action})), "escalate").await;
        let approval = &waiting["terms"]["approval_id"];
        play.ok(
            "Approvals.Resolve",
            "approver",
            json!({"approval_id": approval, "action": action, "justification": MARKER}),
        )
        .await;
        if action == "request-more-info" {
            play.ok(
                "Approvals.Answer",
                "agents",
                json!({"approval_id": approval, "answer": MARKER, "subject": "agent-1"}),
            )
            .await;
        }
    }
    let mut asked = for_user("crm.draft", json!({"text": MARKER}));
    asked["redeem"] = with_id(json!({}));
    let started = play.ruled("Ledger.Evaluate", "agents", asked, "compute").await;
    let suspend = json!({"decision_id": started["decision_id"], "seq": started["seq"], "status": "suspended"});
    play.ruled("Execution.Complete", "agents", suspend, "allow").await;
    let event = json!({"specversion": "1.0", "type": "t", "source": "s", "id": "1", "enduser": MARKER, "note": MARKER, "data": MARKER});
    play.ok("Events.Record", "admin", json!({"events": [event]})).await;
    facts(play).await;
    play.ok("Control.NamePerson", "admin", json!({"tenant": play.own(), "subject": "ada", "display_name": MARKER}))
        .await;
}

/// Leaves a user's message, a fact, a budget's key, and a running call that keeps its arguments and the facts that it relied on.
async fn facts(play: &mut Play<'_>) {
    activate(play, "facts", FACTS).await;
    let step = json!({"run_id": "run-facts", "subject": "agent-1", "kind": "user-input", "content": format!("Refund {MARKER}")});
    play.ok("Runs.RecordStep", "agents", step.clone()).await;
    let mut of_user = step;
    of_user["end_user"] = json!(MARKER);
    play.ok("Runs.RecordStep", "agents", of_user).await;
    let started = |tool: &str| {
        let mut asked = with_id(call(tool, json!({"id": MARKER})));
        (asked["environment"], asked["run_id"], asked["redeem"]) =
            (json!("facts"), json!("run-facts"), with_id(json!({})));
        asked
    };
    let found = play.ruled("Ledger.Evaluate", "agents", started("find"), "allow").await;
    let complete = json!({"decision_id": found["decision_id"], "seq": found["seq"], "status": "success", "output": {"customer": MARKER}});
    play.ruled("Execution.Complete", "agents", complete, "allow").await;
    play.ruled("Ledger.Evaluate", "agents", started("refund"), "allow").await;
}

/// An approval with a condition, which a retry, a repeated call and its status all return.
async fn conditions(play: &mut Play<'_>) {
    let asked = || with_id(call("mail.send", json!({"to": MARKER})));
    let (first, repeated) = (asked(), asked());
    let approval =
        play.ruled("Ledger.Evaluate", "agents", first.clone(), "escalate").await["terms"]["approval_id"].clone();
    let vote = json!({"approval_id": approval, "action": "approve", "conditions": [format!("must_use_to:{MARKER}")]});
    play.ok("Approvals.Resolve", "approver", vote).await;
    for asked in [first, repeated.clone()] {
        let allowed = play.ruled("Ledger.Evaluate", "agents", asked, "allow").await;
        assert!(allowed["terms"].to_string().contains(MARKER), "{allowed}");
    }
    let status = json!({"request_id": repeated["request_id"], "subject": repeated["subject"]});
    let status = play.ok("Ledger.Status", "agents", status).await;
    assert!(status["decision"]["terms"].to_string().contains(MARKER), "{status}");
    for (role, may_read) in [("approver", true), ("operator", false)] {
        let listed = play.ok("State.Approvals", role, json!({"tenant": play.own()})).await;
        assert_eq!(listed.to_string().contains("must_use_to"), may_read, "{listed}");
    }
}

async fn refusal(play: &mut Play<'_>) {
    let approval = waiting_call(play, "refused").await;
    play.ok("Approvals.Resolve", "approver", json!({"approval_id": approval, "action": "deny", "tell_agent": MARKER}))
        .await;
    let again = with_id(call("mail.send", json!({"to": format!("refused {MARKER}")})));
    let refused = play.ruled("Ledger.Evaluate", "agents", again, "deny").await;
    assert!(refused["detail"].as_str().unwrap().contains(MARKER), "{refused}");
}

async fn calls(play: &mut Play<'_>) {
    waiting_call(play, "waits").await;
    let approval = waiting_call(play, "modified").await;
    let modify =
        json!({"approval_id": approval, "action": "modify", "inputs": {"to": MARKER}, "justification": MARKER});
    play.ok("Approvals.Resolve", "approver", modify).await;
    play.ruled("Ledger.Evaluate", "agents", with_id(call("crm.draft", json!({"text": MARKER}))), "compute").await;
    let mut asked = with_id(call("crm.note", json!({"note": MARKER, "to": IN_FORCE})));
    asked["redeem"] = with_id(json!({}));
    let decision = play.ruled("Ledger.Evaluate", "agents", asked, "allow").await;
    assert!(decision["terms"].to_string().contains(IN_FORCE), "{decision}");
    let complete = json!({"decision_id": decision["decision_id"], "seq": decision["seq"], "status": "success",
        "output": {"text": MARKER}, "redacted": {"short": MARKER}});
    play.ok("Execution.Complete", "agents", complete).await;
}

/// The payloads that hold [`MARKER`], with their entries. Fails if a kind of payload was left out.
pub fn marked_payloads(store: &Store, tenant: &TenantId) -> Vec<(Seq, Hash)> {
    // These hold no free text: names that the entry has too, and random bytes.
    let mut roles = BTreeSet::from([ENVELOPE_ROLE, SALT_ROLE, VOTE_SALT_ROLE].map(str::to_owned));
    let mut marked = Vec::new();
    let leaves = (0..).map_while(|seq| store.entry(Seq(seq)).unwrap());
    for entry in leaves.map(|leaf| Entry::parse(&leaf).unwrap()).filter(|entry| entry.tenant == *tenant) {
        for payload in entry.payloads {
            let (opened, _) = store.payload_and_key(tenant, &payload.commitment).unwrap().unwrap();
            let text = String::from_utf8_lossy(&opened.bytes);
            roles.extend([MARKER, IN_FORCE].iter().any(|marker| text.contains(marker)).then_some(payload.role));
            marked.extend(text.contains(MARKER).then_some((entry.seq, payload.commitment)));
        }
    }
    assert_eq!(roles, PAYLOAD_ROLES.iter().map(|role| (*role).to_owned()).collect());
    marked
}
