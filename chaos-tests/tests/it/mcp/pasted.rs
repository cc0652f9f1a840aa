//! Invariant: on the local node a printed command works as pasted, and widens what an agent may do only if a person agrees at a terminal.

use std::path::Path;
use std::process::Command;

use assent_testkit::binaries::Binaries;
use serde_json::{Value, json};

use super::{Home, POLICY, Session};

/// The answer for a command that has no terminal, and "y" on standard input.
pub const NO_TERMINAL: &str = "-";

/// Runs a command line in a shell and gives `answer` to its question. Returns whether it succeeded, and what it showed.
pub fn paste(home: &Home, answer: &str, line: &str) -> (bool, String) {
    let programs = Binaries::find().unwrap().assent.parent().unwrap().to_owned();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let mut command = Command::new("python3");
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/terminal.py")).args([answer, line]);
    command.env_clear().env("PATH", path).env("XDG_DATA_HOME", home.0.path()).current_dir(home.0.path());
    let output = command.output().unwrap();
    (output.status.success(), String::from_utf8(output.stdout).unwrap())
}

/// What a command line that must succeed shows.
pub fn pasted(home: &Home, answer: &str, line: &str) -> String {
    let (is_done, shown) = paste(home, answer, line);
    assert!(is_done, "{line}: {shown}");
    shown
}

/// Checks that a command records nothing without a terminal or after a no, and then confirms it. Returns what the person saw before answering.
fn confirmed(home: &Home, line: &str) -> String {
    // The node records a count of earlier payload reads at a time of its own.
    let is_action = |line: &&str| !line.contains("assent.payload.read");
    let entries = || home.assent(&["entries", "--tenant", "local"]).lines().filter(is_action).collect::<String>();
    let before = entries();
    for (answer, words) in [(NO_TERMINAL, "there is no terminal"), ("", "not confirmed")] {
        let (is_done, shown) = paste(home, answer, line);
        assert!(!is_done && shown.contains(words), "{line}: {shown}");
    }
    assert_eq!(entries(), before, "{line}");
    pasted(home, "y", line).split_once("[y/N]").unwrap().0.to_owned()
}

/// The command in backticks in a message.
pub fn command_in(message: &str) -> &str {
    message.split('`').find(|part| part.starts_with("assent ")).unwrap_or_else(|| panic!("no command in {message}"))
}

/// A session of the notes server under `policy`.
pub fn session_under(home: &Home, policy: &str) -> Session {
    let mut session = Session::start(home, &[]);
    session.ask("tools/list", json!({}));
    std::fs::write(home.0.path().join("policy.yaml"), policy).unwrap();
    home.assent(&["policy", "activate", "policy.yaml", "--tenant", "local", "--environment", "notes"]);
    session
}

fn report(home: &Home) -> Value {
    serde_json::from_str::<Value>(&home.assent(&["--json", "local", "--report"])).unwrap()["report"].take()
}

#[test]
fn a_call_is_approved_at_a_terminal_and_refused_anywhere() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    let arguments = json!({"name": "plan\u{202e}", "text": "rest"});
    let (told, _) = session.call("note_write", arguments.clone());
    let approve = command_in(&told);
    assert!(home.assent(&["approval", "list", "--status", "pending"]).contains("note_write"));
    assert_eq!(report(&home)["waiting"][0]["command"], approve);

    let seen = confirmed(&home, approve);
    assert!(seen.contains("note_write in notes") && seen.contains(r#"name = "plan\u{202e}""#), "{seen}");
    assert_eq!(session.call("note_write", arguments), ("rest".to_owned(), false));

    let (told, _) = session.call("note_write", json!({"name": "plan", "text": "other"}));
    let modify = command_in(&told).replace(" approve", r#" modify --inputs '{"name": "x", "text": "y"}'"#);
    assert!(!paste(&home, NO_TERMINAL, &modify).0);
    pasted(&home, NO_TERMINAL, &command_in(&told).replace(" approve", " deny"));
    assert_eq!((report(&home)["waiting"].clone(), home.calls().len()), (json!([]), 1));
}

#[test]
fn the_status_of_a_request_is_found_whichever_credential_was_picked() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    let (told, _) = session.call("note_write", json!({"name": "plan", "text": "rest"}));
    let answer = pasted(&home, NO_TERMINAL, &command_in(&told).replace(" approve", " deny --json"));
    let answer: Value = serde_json::from_str(&answer).unwrap();
    let status = home.assent(&["--json", "status", answer["request_id"].as_str().unwrap()]);
    assert!(status.contains(r#""state":"committed""#), "{status}");
}

#[test]
fn a_policy_is_activated_at_a_terminal_and_the_report_shows_its_effect() {
    let home = Home::new();
    Session::start(&home, &[]).ask("tools/list", json!({}));
    let notes =
        |mode: &str, hidden: &[&str]| json!([{"name": "notes", "mode": mode, "hidden_tools": hidden, "unsettled": 0}]);
    assert_eq!(report(&home)["environments"], notes("observe", &[]));

    std::fs::write(home.0.path().join("policy.yaml"), POLICY).unwrap();
    let seen = confirmed(&home, "assent policy activate policy.yaml");
    assert!(seen.contains("notes, version 1") && seen.contains("enforce"), "{seen}");
    assert_eq!(report(&home)["environments"], notes("enforce", &["note_ask", "note_fail", "note_huge"]));
    let text = home.assent(&["local"]);
    assert!(text.contains("enforce") && text.contains("note_ask, note_fail, note_huge"), "{text}");
    let plain: Value = serde_json::from_str(&home.assent(&["--json", "local"])).unwrap();
    assert_eq!(plain.as_object().unwrap().len(), 3, "the SDKs' start is unchanged: {plain}");
}

#[test]
fn every_restriction_is_lifted_by_the_command_that_is_printed() {
    let home = Home::new();
    let denying =
        "limits: {strikes: 1}\nrules:\n  - {id: secret, match: {parameters: {name: {in: [secret]}}}, decision: deny}";
    let mut session = session_under(&home, &POLICY.replace("rules:", denying));
    let write = json!({"name": "plan", "text": "rest"});
    session.call("note_read", json!({"name": "secret"}));
    let (told, _) = session.call("note_write", write.clone());
    assert!(told.contains("RUN_RESTRICTED") && confirmed(&home, command_in(&told)).contains("restricted"), "{told}");
    assert!(session.call("note_write", write).0.contains("waits for approval"));

    pasted(&home, NO_TERMINAL, "assent --token-file assent/agent.token run open -- '-#odd'");
    for restrict in [
        "run set-mode -- '-#odd' restricted",
        "run set-mode -- '-#odd' quarantined",
        "kill-switch engage --tool note_read",
        "kill-switch engage --agent agent",
        "kill-switch engage",
    ] {
        pasted(&home, NO_TERMINAL, &format!("assent {restrict}"));
        let found = report(&home)["restrictions"].take();
        assert_eq!(found.as_array().unwrap().len(), 1, "{restrict}: {found}");
        confirmed(&home, found[0]["command"].as_str().unwrap());
    }
    assert_eq!(report(&home)["restrictions"], json!([]));
}

#[test]
fn unknown_outcomes_are_settled_in_bulk_and_running_calls_are_not() {
    let home = Home::new();
    let mut session = Session::start(&home, &[]);
    session.ask("tools/list", json!({}));
    for n in 0..3 {
        session.call("note_fail", json!({"n": n}));
    }
    let running = session.line(r#"{"jsonrpc":"2.0","id":"q","method":"tools/call","params":{"name":"note_ask"}}"#);
    assert_eq!(running["method"], "sampling/createMessage");
    let unsettled = || report(&home)["environments"][0]["unsettled"].as_u64().unwrap();
    let before = unsettled();

    let first = home.assent(&["calls", "--outcome", "unknown"]);
    let id = first.lines().nth(1).unwrap().split(' ').next().unwrap();
    assert!(confirmed(&home, command_in(&home.assent(&["calls", "show", id]))).contains("n=0"));
    assert!(home.assent(&["intents", "settle", "--all", "--tool", "other", "--status", "failure"]).contains("nothing"));

    let text = home.assent(&["local"]);
    let settle = text.split('`').find(|part| part.starts_with("assent intents")).unwrap();
    assert!(pasted(&home, NO_TERMINAL, command_in(&text)).contains("note_ask"));
    let seen = confirmed(&home, &format!("{settle} --because checked"));
    assert!(seen.contains("n=1") && seen.contains("n=2") && !seen.contains("note_ask"), "{seen}");
    assert!(seen.contains("returned: it broke halfway") && text.contains("--status failure"), "{seen}{text}");
    assert_eq!(unsettled(), before - 3);
    let settled = home.assent(&["calls", "--outcome", "success", "--tool", "note_fail"]);
    let shown = home.assent(&["calls", "show", settled.lines().nth(3).unwrap().split(' ').next().unwrap()]);
    assert!(shown.contains("it broke halfway") && shown.contains("checked"), "{shown}");

    let explicit =
        "assent --token-file assent/tenant-admin.token intents settle --all --unreported-for 0s --status failure";
    pasted(&home, NO_TERMINAL, explicit);
    assert_eq!(unsettled(), 0);
    session.line(r#"{"jsonrpc":"2.0","id":"question","result":{"role":"assistant"}}"#);
    assert_eq!(session.end(), 7);
}

#[test]
fn an_approval_from_before_a_policy_change_leads_to_its_successor() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    let (told, _) = session.call("note_write", json!({"name": "plan", "text": "rest"}));
    assert!(!home.assent(&["local"]).contains("policy changed"));
    let stricter = POLICY.replace("decision: escalate", "decision: escalate, approval: {fields: [text]}");
    std::fs::write(home.0.path().join("policy.yaml"), stricter).unwrap();
    pasted(&home, "y", "assent policy activate policy.yaml");
    assert!(home.assent(&["local"]).contains("note_write (policy changed)"));
    let (_, shown) = paste(&home, "y", command_in(&told));
    assert!(shown.contains("no longer counts"), "{shown}");
    assert!(!home.assent(&["local"]).contains("policy changed"));
    let shown = pasted(&home, "y", command_in(&shown));
    assert!(shown.contains("has not run yet") && !shown.contains(" used"), "{shown}");
}

#[test]
fn an_approver_hears_of_a_restriction_and_sees_the_same_call_when_settling() {
    let home = Home::new();
    let mut session = session_under(&home, &POLICY.replace("note_write", "note_fail"));
    let (told, _) = session.call("note_fail", json!({}));
    let runs: Vec<Value> =
        home.assent(&["--json", "calls"]).lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let (id, run) = (runs[0]["id"].as_str().unwrap(), runs[0]["run_id"].as_str().unwrap());
    pasted(&home, NO_TERMINAL, &format!("assent run set-mode {run} restricted"));
    let (_, shown) = paste(&home, "n", command_in(&told));
    assert!(shown.contains("restricted to reading"), "{shown}");
    pasted(&home, "y", command_in(&shown));
    pasted(&home, "y", command_in(&told));
    session.call("note_fail", json!({}));
    let seen = confirmed(&home, command_in(&home.assent(&["calls", "show", id])));
    assert!(seen.contains(&format!("\n{id} returned")) && seen.contains(" me "), "{seen}");
}

#[test]
fn evaluate_uses_the_local_agents_credential() {
    let home = Home::new();
    let _session = session_under(&home, POLICY);
    let (is_allowed, shown) = paste(&home, NO_TERMINAL, "assent evaluate --environment notes --tool undeclared");
    assert!(!is_allowed && shown.contains("UNKNOWN_TOOL"), "{shown}");
}

#[test]
fn a_bulk_erasure_is_confirmed_at_a_terminal() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    session.call("note_read", json!({"name": "Jürgen"}));
    let erase = "assent payload erase --tenant local --matching jürgen --receipt receipt";
    for (answer, words) in [(NO_TERMINAL, "there is no terminal"), ("", "not confirmed")] {
        let (is_done, shown) = paste(&home, answer, erase);
        assert!(!is_done && shown.contains(words) && !home.0.path().join("receipt").exists(), "{shown}");
    }
    assert!(pasted(&home, "y", erase).split_once("[y/N]").unwrap().0.contains("note_read"));
    assert!(home.assent(&["payload", "find", "jürgen"]).starts_with("0 payloads selected"));
}
