//! Invariant: `assent calls` shows each call once and as it happened, and an agent's text cannot control the terminal.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::sync::mpsc;
use std::time::Duration;

use assent_chaos_tests::support::health::metric;
use serde_json::{Value, json};

use super::pasted::{NO_TERMINAL, command_in, paste, pasted, session_under};
use super::{Home, POLICY, Session};

fn listed(home: &Home, flags: &[&str]) -> Vec<Value> {
    let lines = home.assent(&[&["--json", "calls"], flags].concat());
    lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn column<'a>(calls: &'a [Value], name: &str) -> Vec<&'a str> {
    calls.iter().map(|call| call[name].as_str().unwrap()).collect()
}

/// Records `count` decisions about the tool `filler`.
fn fill(home: &Home, count: usize) {
    let line = |n| format!("{}\n", json!({"tool": "filler", "run_id": format!("r{}", n / 50), "inputs": {"n": n}}));
    std::fs::write(home.0.path().join("many"), (0..count).map(line).collect::<String>()).unwrap();
    pasted(home, NO_TERMINAL, "assent --token-file assent/agent.token evaluate --environment other --many many");
}

#[test]
fn each_call_has_one_line_with_its_verdict_approver_and_outcome() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    let write = json!({"name": "plan", "text": "pin 4711"});
    session.call("note_write", write.clone());
    let (told, _) = session.call("note_write", write.clone());
    pasted(&home, "y", command_in(&told));
    session.call("note_write", write.clone());
    session.call("note_read", json!({"name": "plan"}));
    session.call("note_read", json!({"name": "diary"}));
    session.call("note_fail", json!({}));
    let (told, _) = session.call("note_write", json!({"name": "a", "text": "b"}));
    pasted(&home, NO_TERMINAL, &command_in(&told).replace(" approve", " deny"));
    session.call("note_write", json!({"name": "c", "text": "d"}));

    let calls = listed(&home, &[]);
    assert_eq!(column(&calls, "outcome"), ["success", "success", "success", "denied", "refused", "waiting"]);
    assert_eq!((&calls[0]["arguments"], &calls[2]["replacement"]), (&write, &json!({"name": "plan"})));
    assert_eq!(
        (&calls[2]["arguments"]["name"], &calls[2]["requested_arguments"]["name"]),
        (&json!("plan"), &json!("diary"))
    );
    let table = home.assent(&["calls"]);
    let cells = |line: usize| table.lines().nth(line).unwrap().split("  ").map(str::trim).filter(|c| !c.is_empty());
    let approved =
        ["agent (test)", "notes", "note_write", r#"name="plan" text="pin 4711""#, "allow", "ask", "me", "success"];
    assert_eq!(cells(1).skip(2).take(8).collect::<Vec<_>>(), approved, "{table}");
    assert!(cells(1).last().unwrap().ends_with('s') && cells(4).any(|cell| cell == "UNKNOWN_TOOL"), "{table}");
    for (flags, count) in [
        (["--tool", "note_read"], 2),
        (["--verdict", "deny"], 1),
        (["--outcome", "waiting,refused"], 2),
        (["--server", "other"], 0),
        (["--agent", "test"], 6),
        (["--run", "other"], 0),
        (["--since", "1d"], 6),
        (["--since", "9999-01-01"], 0),
    ] {
        assert_eq!(listed(&home, &flags).len(), count, "{flags:?}");
    }
    assert_eq!(listed(&home, &["-n", "2"]), calls[4..]);

    let show = |call: usize, id: &str| home.assent(&["calls", "show", calls[call][id].as_str().unwrap()]);
    let shown = show(0, "id");
    assert!(shown.contains("me: approve") && shown.contains(r#""text": "pin 4711""#), "{shown}");
    assert_eq!(["seq", "decision_id", "approval_id"].map(|id| show(0, id)), [0; 3].map(|_| shown.clone()));
    let redacted = show(1, "id");
    assert!(redacted.contains("pin [redacted]") && !redacted.contains("pin 4711"), "{redacted}");
    let line = format!("assent --token-file assent/operator.token calls show {}", calls[0]["id"]);
    let unreadable = pasted(&home, NO_TERMINAL, &line);
    assert!(unreadable.contains("not readable") && !unreadable.contains("pin 4711"), "{unreadable}");
    assert!(paste(&home, NO_TERMINAL, "assent calls show 1").1.contains("there is no call 1"));
    assert!(home.assent(&["export", "--payloads", "out"]).contains(", 0 erased or not readable"));
}

#[test]
fn an_error_is_a_failure_only_if_the_policy_agrees_that_the_tool_reads() {
    let undeclared = "name: notes\nversion: \"1\"\nmode: observe\nunknown_tools: observe\ntools: []\n";
    for (policy, outcome) in [
        (POLICY.to_owned(), "failure"),
        (undeclared.to_owned(), "failure"),
        (POLICY.replace("category: read", "category: reversible_write"), "unknown"),
        (POLICY.replace("category: read, ", ""), "unknown"),
    ] {
        let home = Home::new();
        let mut session = session_under(&home, &policy);
        assert!(session.call("note_read", json!({"name": "broken"})).1);
        assert_eq!(column(&listed(&home, &[]), "outcome"), [outcome], "{policy}");
    }
}

#[test]
fn an_observed_call_reads_as_run_and_its_text_is_escaped() {
    let home = Home::new();
    let mut session =
        session_under(&home, "name: notes\nversion: \"1\"\nmode: observe\nunknown_tools: observe\ntools: []\n");
    let hostile = "\u{1b}[2J\u{9b}2J\u{202e}\n";
    let call = json!({"id": "raw", "method": "tools/call", "params": {"name": "note_write", "arguments": {"name": "a", "text": hostile}}});
    assert_eq!(session.line(&call.to_string())["result"]["content"][0]["text"], hostile);

    let calls = listed(&home, &[]);
    assert_eq!(calls[0]["arguments"]["text"], hostile);
    let id = calls[0]["id"].as_str().unwrap();
    let show = command_in(&home.assent(&["show", id])).to_owned();
    for line in ["assent calls", &show, "assent entries --type dare.policy.decision"] {
        let shown = pasted(&home, NO_TERMINAL, line);
        assert!(shown.contains("ran (would deny)") && !shown.contains(['\u{1b}', '\u{9b}', '\u{202e}']), "{shown}");
    }
    let at_terminal = pasted(&home, "", "assent --json calls");
    assert!(at_terminal.is_ascii(), "{at_terminal}");
    assert_eq!(serde_json::from_str::<Value>(&at_terminal).unwrap(), calls[0]);
}

#[test]
fn following_lists_new_calls_and_those_that_take_long() {
    let home = Home::new();
    let mut session = Session::start(&home, &[]);
    session.call("note_read", json!({"name": "old"}));
    let mut follower = home.command().args(["--json", "calls", "--follow"]).stdout(Stdio::piped()).spawn().unwrap();
    let (sender, lines) = mpsc::channel();
    let output = BufReader::new(follower.stdout.take().unwrap());
    std::thread::spawn(move || output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
    let arrives = |tool: &str, outcome: &str| {
        let mut calls = std::iter::from_fn(|| lines.recv_timeout(Duration::from_secs(60)).ok());
        calls.any(|line| {
            line.contains(&format!(r#""tool":"{tool}""#)) && line.contains(&format!(r#""outcome":"{outcome}""#))
        })
    };
    let mut arrived = vec![arrives("note_read", "success")];
    session.call("note_write", json!({"name": "a", "text": "b"}));
    arrived.push(arrives("note_write", "success"));
    session.line(r#"{"jsonrpc":"2.0","id":"q","method":"tools/call","params":{"name":"note_ask"}}"#);
    arrived.push(arrives("note_ask", "running"));
    session.line(r#"{"jsonrpc":"2.0","id":"question","result":{"role":"assistant"}}"#);
    arrived.push(arrives("note_ask", "success"));
    follower.kill().unwrap();
    follower.wait().unwrap();
    assert_eq!(arrived, [true; 4]);
}

/// The slices of reading that the local node has run: one for each page of entries and each payload.
fn slices(home: &Home) -> u64 {
    let log = std::fs::read_to_string(home.data().join("node.log")).unwrap();
    let port = log.split_once("/health/ready").unwrap().0.rsplit(':').next().unwrap();
    metric(port.parse().unwrap(), "assent_scan_slices_total")
}

#[test]
fn the_default_listing_reads_no_more_of_a_longer_ledger() {
    let home = Home::new();
    let mut session = session_under(&home, POLICY);
    home.assent(&["local", "--environment", "other"]);
    let write = json!({"name": "plan", "text": "rest"});
    let (told, _) = session.call("note_write", write.clone());
    let id = listed(&home, &[])[0]["id"].clone();
    pasted(&home, "y", command_in(&told));
    let read = [200, 1_000].map(|more| {
        fill(&home, more);
        let (before, calls) = (slices(&home), listed(&home, &[]));
        assert_eq!((calls.len(), &calls[19]["arguments"]), (20, &json!({"n": more - 1})));
        slices(&home) - before
    });
    assert!(read[0] > 20 && read[1] <= read[0], "{read:?}");

    // The approval is far before the entries that are read first.
    session.call("note_write", write);
    assert_eq!(listed(&home, &["-n", "1"])[0]["tool"], "filler", "a call keeps the place of its request");
    let newest = &listed(&home, &["-n", "1", "--tool", "note_write"])[0];
    assert_eq!((&newest["id"], &newest["votes"][0]["approver"]), (&id, &json!("me")), "{newest}");
}
