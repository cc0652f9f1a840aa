//! Invariant: through `assent mcp` a call is approved, charged and ended once, and only for the end user and the run that made it.

use serde_json::{Value, json};

use super::pasted::session_under;
use super::{Home, Session};

const POLICY: &str = r#"
name: notes
version: "1"
limits: {strikes: 1}
tools:
  - {name: note_read, class: notes, action: read, category: read, schema: {type: object}}
  - {name: note_write, class: notes, action: write, schema: {type: object}}
  - {name: note_confirm, class: notes, action: write, schema: {type: object}}
principals:
  - {subject: "*", capabilities: [{class: notes, actions: ["*"]}]}
contract:
  - {id: daily, tools: [note_confirm], require: [{sum: amount, per: day, op: "<=", value: 100}]}
rules:
  - {id: secret, match: {tool: note_read}, decision: deny}
  - {id: ask, match: {}, decision: escalate}
"#;

impl Session {
    /// All texts of the response to a call with these parameters.
    fn texts(&mut self, params: Value) -> String {
        let response = self.ask("tools/call", params);
        let blocks = response["result"]["content"].as_array().unwrap_or_else(|| panic!("{response}"));
        blocks.iter().map(|block| block["text"].as_str().unwrap()).collect::<Vec<_>>().join("\n")
    }
}

fn write(meta: Value) -> Value {
    json!({"name": "note_write", "arguments": {"name": "plan", "text": "rest"}, "_meta": meta})
}

fn approval_in(told: &str) -> &str {
    told.split_once("waits for approval ").unwrap_or_else(|| panic!("{told}")).1.split('.').next().unwrap()
}

fn vote(home: &Home, told: &str, how: &[&str]) {
    let token = home.data().join("approver.token");
    home.assent(&[&["--token-file", token.to_str().unwrap(), "approval", "resolve", approval_in(told)], how].concat());
}

#[test]
fn the_rounds_of_a_call_need_one_approval_and_one_charge_across_processes() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    let first = json!({"name": "note_confirm", "arguments": {"amount": 60}});
    vote(&home, &session.texts(first.clone()), &["approve"]);
    assert_eq!(session.ask("tools/call", first.clone())["result"]["resultType"], "input_required");
    session.end();

    let mut last = first.clone();
    last["requestState"] = json!("asked");
    let mut session = Session::start(&home, &[]);
    assert_eq!((session.texts(last.clone()), home.calls().len()), (String::new(), 2));
    assert_eq!(home.assent(&["--json", "intents", "list", "--tenant", "local"]).trim(), "");
    assert!(session.texts(last).contains("denied"), "the call has ended, and a second one exceeds the sum");
    assert_eq!(home.calls().len(), 2);
}

#[test]
fn a_call_that_starts_again_does_not_resume_the_suspended_one() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    let call = json!({"name": "note_confirm", "arguments": {"amount": 30}});
    vote(&home, &session.texts(call.clone()), &["approve"]);
    assert_eq!(session.ask("tools/call", call.clone())["result"]["resultType"], "input_required");
    assert!(session.texts(call).contains("waits for approval"));
    assert_eq!(home.calls().len(), 1);
    assert_eq!(home.assent(&["--json", "calls", "--outcome", "unknown"]).lines().count(), 1);
}

#[test]
fn a_servers_request_is_refused_while_it_may_belong_to_either_end_user() {
    let home = Home::new();
    let mut session = Session::start(&home, &[]);
    let batch = ["ann", "bob"].map(|user| {
        let params = json!({"name": "note_ask", "_meta": {"assent/end-user": user}});
        json!({"jsonrpc": "2.0", "id": user, "method": "tools/call", "params": params})
    });
    let response = session.line(&json!(batch).to_string()).to_string();
    assert_eq!(response.matches("several end users").count(), 2, "{response}");
}

#[test]
fn an_approval_serves_only_its_end_user() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    vote(&home, &session.texts(write(json!({"assent/end-user": "ann"}))), &["approve"]);
    for other in [json!({"assent/end-user": "bob"}), json!({})] {
        assert!(session.texts(write(other)).contains("waits for approval"));
    }
    let mut of_ann = Session::with(&home, &["mcp", "--user", "ann"]);
    for invalid in [json!("bob"), json!(""), json!(7)] {
        assert_eq!(of_ann.ask("tools/call", write(json!({"assent/end-user": invalid})))["error"]["code"], -32602);
    }
    assert!(home.calls().is_empty());
    assert_eq!(of_ann.texts(write(json!({}))), "rest");
}

#[test]
fn the_model_answers_a_question_and_is_told_of_a_change() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    let waiting = session.texts(write(json!({})));
    vote(&home, &waiting, &["request-more-info", "--because", "why today?"]);
    let told = session.texts(write(json!({})));
    assert!(told.contains("why today?") && told.contains("`assent_answer`"), "{told}");
    let mut answering = write(json!({}));
    answering["arguments"]["assent_answer"] = json!("it is Sunday");
    let told = session.texts(answering.clone());
    assert!(
        told.starts_with("The approvers have your answer") && approval_in(&told) == approval_in(&waiting),
        "{told}"
    );
    assert!(!session.texts(write(json!({}))).contains("why today?"));

    vote(&home, &waiting, &["modify", "--inputs", r#"{"name":"plan","text":"work"}"#]);
    let told = session.texts(answering);
    assert!(
        told.starts_with("work\n") && told.contains("changed this call") && told.contains(r#""text":"work""#),
        "{told}"
    );
    assert_eq!(home.calls(), [json!(["note_write", {"name": "plan", "text": "work"}])]);
}

#[test]
fn a_denial_restricts_only_its_own_run_and_process() {
    let home = Home::new();
    let mut shared = session_under(&home, POLICY);
    let is_restricted = |session: &mut Session, meta| session.texts(write(meta)).contains("RUN_RESTRICTED");
    shared.call("note_read", json!({}));
    assert!(is_restricted(&mut shared, json!({})));
    let refused = shared.ask("tools/call", write(json!({"assent/run": "fresh"})));
    assert_eq!(refused["error"]["code"], -32602, "without the setting a client cannot leave its run");

    let mut own = Session::with(&home, &["mcp", "--runs", "session"]);
    assert!(!is_restricted(&mut own, json!({})) && is_restricted(&mut shared, json!({})));
    own.call("note_read", json!({}));
    assert!(is_restricted(&mut own, json!({})) && !is_restricted(&mut own, json!({"assent/run": "fresh"})));
    assert!(!is_restricted(&mut Session::start(&home, &[]), json!({})), "a new process starts without strikes");
}

#[test]
fn under_a_starter_policy_an_approval_outlasts_a_restart_and_stays_in_a_named_run() {
    let home = Home::new();
    let starter = assent_bundles::starter::policy("notes", &[assent_bundles::starter::Tool::new("note_write", false)]);
    session_under(&home, &starter.replace("decision: allow}", "decision: escalate}")).end();
    // Each call has its own process, with the flag that `assent mcp install` writes.
    let call = |meta| Session::with(&home, &["mcp", "--runs", "named"]).texts(write(meta));
    vote(&home, &call(json!({})), &["approve"]);
    assert_eq!(call(json!({})), "rest");
    vote(&home, &call(json!({"assent/run": "one"})), &["approve"]);
    assert!(call(json!({"assent/run": "two"})).contains("waits for approval"));
    assert_eq!(call(json!({"assent/run": "one"})), "rest");
}
