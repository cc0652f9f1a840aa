//! Invariant: through `assent mcp` a tool runs only when the ledger allows it, and its client sees a result only when it is on the record.

mod calls;
mod conversations;
mod first_policy;
mod pasted;
mod starter;

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use assent_testkit::binaries::Binaries;
use assent_testkit::process::{runs, signal};
use serde_json::{Value, json};

/// How many are started at once.
const AT_ONCE: usize = 6;

/// Denies nobody reading, keeps one text out, has writing approved, and turns one call into another.
const POLICY: &str = r#"
name: notes
version: "1"
tools:
  - {name: note_read, class: notes, action: read, category: read, inputs: {name: {type: string, required: true}}}
  - {name: note_write, class: notes, action: write, inputs: {name: {type: string}, text: {type: string, max_length: 9}}}
principals:
  - {subject: "*", capabilities: [{class: notes, actions: ["*"]}]}
rules:
  - id: not-the-diary
    match: {tool: note_read, parameters: {name: {in: [diary]}}}
    decision: compute
    compute: {set: {name: plan}}
  - {id: ask, match: {tool: note_write}, decision: escalate}
  - {id: read, match: {tool: note_read}, decision: allow, obligations: [{type: redact, params: {pattern: [re, "4[0-9]+"]}}]}
"#;

/// A user's home with a node of its own, which is ended with it.
struct Home(tempfile::TempDir);

impl Home {
    fn new() -> Home {
        Home(tempfile::tempdir().unwrap())
    }

    fn data(&self) -> PathBuf {
        self.0.path().join("assent")
    }

    fn log(&self) -> PathBuf {
        self.0.path().join("calls")
    }

    /// What has reached the server.
    fn calls(&self) -> Vec<Value> {
        let text = std::fs::read_to_string(self.log()).unwrap_or_default();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// As MCP clients start it: with hardly any environment.
    fn command(&self) -> Command {
        let mut command = Command::new(Binaries::find().unwrap().assent);
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).env("XDG_DATA_HOME", self.0.path());
        command.current_dir(self.0.path());
        command
    }

    fn assent(&self, args: &[&str]) -> String {
        let output = self.command().args(args).output().unwrap();
        assert!(output.status.success(), "{args:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    fn node(&self) -> u32 {
        std::fs::read_to_string(self.data().join("node.pid")).unwrap().trim().parse().unwrap()
    }

    fn stop_node(&self) {
        let pid = self.node();
        signal(pid, "TERM").unwrap();
        while runs(pid, &["--dev"]) {
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        if self.data().join("node.pid").exists() && runs(self.node(), &["--dev"]) {
            self.stop_node();
        }
    }
}

/// An MCP client.
struct Session {
    child: Child,
    to: Option<ChildStdin>,
    from: BufReader<ChildStdout>,
}

impl Session {
    fn start(home: &Home, flags: &[&str]) -> Session {
        Session::with(home, &[flags, &["mcp"]].concat())
    }

    /// `words` contain `mcp`.
    fn with(home: &Home, words: &[&str]) -> Session {
        let server = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/mcp/server.py");
        let mut command = home.command();
        command.args(words).args(["--name", "notes", "--", "python3"]).arg(server).arg(home.log());
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (to, from) = (child.stdin.take(), BufReader::new(child.stdout.take().unwrap()));
        let mut session = Session { child, to, from };
        let hello = json!({"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}});
        assert_eq!(session.ask("initialize", hello)["result"]["serverInfo"]["name"], "notes");
        session
    }

    fn line(&mut self, line: &str) -> Value {
        writeln!(self.to.as_mut().unwrap(), "{line}").unwrap();
        // After an activation this notification arrives at any moment.
        let mut messages = (&mut self.from).lines().map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
        messages.find(|message| message["method"] != "notifications/tools/list_changed").unwrap()
    }

    fn ask(&mut self, method: &str, params: Value) -> Value {
        static NEXT: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(1);
        let id = NEXT.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let answer = self.line(&json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params}).to_string());
        assert_eq!(answer["id"], id, "{answer}");
        answer
    }

    /// What a tool returns, and whether that is an error.
    fn call(&mut self, tool: &str, arguments: Value) -> (String, bool) {
        let answer = self.ask("tools/call", json!({"name": tool, "arguments": arguments}));
        let result = &answer["result"];
        (result["content"][0]["text"].as_str().unwrap().to_owned(), result["isError"] == true)
    }

    /// Closes standard input; gives the exit code.
    fn end(mut self) -> i32 {
        self.to.take();
        self.child.wait().unwrap().code().unwrap()
    }
}

#[test]
fn what_is_observed_runs_and_is_recorded() {
    let home = Home::new();
    let mut session = Session::start(&home, &[]);
    assert_eq!(session.ask("tools/list", json!({}))["result"]["tools"].as_array().unwrap().len(), 5);
    assert_eq!(session.call("note_write", json!({"name": "plan", "text": "é\n"})), ("é\n".to_owned(), false));
    assert_eq!(session.call("note_read", json!({"name": "plan"})), ("é\n".to_owned(), false));
    assert_eq!(session.call("note_fail", json!({})), ("it broke halfway".to_owned(), true));
    assert_eq!(session.call("note_huge", json!({})).0.len(), 2_000_000);
    assert_eq!(session.ask("x/echo", json!({"a": 1}))["result"]["a"], 1, "unknown methods pass");
    let question = session.line(r#"{"jsonrpc":"2.0","id":"q","method":"tools/call","params":{"name":"note_ask"}}"#);
    assert_eq!(question["method"], "sampling/createMessage", "{question}");
    let answer = session.line(r#"{"jsonrpc":"2.0","id":"question","result":{"role":"assistant"}}"#);
    assert!(answer["result"]["content"][0]["text"].as_str().unwrap().contains("assistant"), "{answer}");
    let batch = r#"[{"jsonrpc":"2.0","id":"a","method":"tools/call","params":{"name":"note_read","arguments":{"name":"plan"}}}]"#;
    assert_eq!(session.line(batch)[0]["result"]["content"][0]["text"], "é\n");
    assert!(session.line(r#"{"id":1,"id":2,"method":"tools/call"}"#)["error"]["message"].is_string());

    let entries = home.assent(&["--json", "entries", "--tenant", "local"]);
    let entries: Vec<Value> = entries.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let of = |kind: &str| entries.iter().filter(|entry| entry["leaf"]["type"] == kind).count();
    assert_eq!(of("dare.policy.decision"), 8, "{entries:#?}");
    assert_eq!(session.end(), 7, "the exit code is the server's");
    assert_eq!(home.calls().len(), 6);
}

#[test]
fn what_is_not_allowed_does_not_reach_the_server() {
    let home = Home::new();
    let mut session = Session::start(&home, &[]);
    session.ask("tools/list", json!({}));
    let policy = home.0.path().join("policy.yaml");
    std::fs::write(&policy, POLICY).unwrap();
    home.assent(&["policy", "activate", policy.to_str().unwrap(), "--tenant", "local", "--environment", "notes"]);

    let (text, is_error) = session.call("note_read", json!({"title": "plan"}));
    assert!(is_error && text.contains("`name`") && text.contains("ARGUMENTS_INVALID"), "{text}");
    let (text, is_error) = session.call("note_fail", json!({}));
    assert!(is_error && text.contains("UNKNOWN_TOOL"), "{text}");
    assert_eq!(session.ask("x/echo", json!({}))["error"]["code"], -32601);
    assert!(home.calls().is_empty());
    let tools = session.ask("tools/list", json!({}))["result"]["tools"].clone();
    let names: Vec<_> = tools.as_array().unwrap().iter().map(|tool| tool["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["note_read", "note_write"], "what may never be called is not listed");

    assert_eq!(session.call("note_read", json!({"name": "diary"})), (String::new(), false));
    assert_eq!(home.calls(), [json!(["note_read", {"name": "plan"}])]);

    let (text, is_error) = session.call("note_write", json!({"name": "plan", "text": "rest"}));
    let approval = text.split_once("waits for approval ").unwrap().1.split('.').next().unwrap();
    assert!(is_error && home.calls().len() == 1, "{text}");
    let person = home.data().join("approver.token");
    home.assent(&["--token-file", person.to_str().unwrap(), "approval", "resolve", approval, "approve"]);
    let again = r#"{"id":"again","method":"tools/call","params":{"name":"note_write","arguments":{"text": "rest", "name":"pl\u0061n"}}}"#;
    assert_eq!(session.line(again)["result"]["content"][0]["text"], "rest");
    assert!(session.call("note_write", json!({"name": "plan", "text": "rest"})).0.contains("waits for approval"));
    assert_eq!(home.calls().len(), 2);

    let task =
        r#"{"id":"task","method":"tools/call","params":{"name":"note_read","arguments":{"name":"plan"},"task":{}}}"#;
    let refused = session.line(task)["result"]["content"][0]["text"].as_str().unwrap().to_owned();
    assert!(refused.contains("is not supported for a task") && home.calls().len() == 2, "{refused}");

    // The user's own node is started again when it has ended; one that is configured is not.
    home.stop_node();
    assert_eq!(session.call("note_read", json!({"name": "plan"})), ("[redacted]st".to_owned(), false));
    let (config, token) = (home.data().join("client.toml"), home.data().join("agent.token"));
    let flags = ["--config", config.to_str().unwrap(), "--token-file", token.to_str().unwrap(), "--deadline", "5"];
    let mut other = Session::start(&home, &flags);
    assert_eq!(other.call("note_read", json!({"name": "plan"})), (String::new(), false), "notes of its own");
    home.stop_node();
    let (text, is_error) = other.call("note_read", json!({"name": "plan"}));
    assert!(is_error && text.contains("did not decide it"), "{text}");
    assert_eq!(home.calls().len(), 4);
}

#[test]
fn a_missing_token_costs_no_other_one() {
    let home = Home::new();
    home.assent(&["local"]);
    let approver = || std::fs::read(home.data().join("approver.token")).unwrap();
    let before = approver();
    std::fs::remove_file(home.data().join("agent.token")).unwrap();
    home.assent(&["local"]);
    assert_eq!(approver(), before);
}

#[test]
fn many_that_start_at_once_share_one_node() {
    let home = Home::new();
    std::thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                let mut session = Session::start(&home, &[]);
                assert_eq!(session.call("note_read", json!({})), (String::new(), false), "without a look at the list");
                assert_eq!(session.end(), 7);
            });
        }
    });
    let data = home.data().canonicalize().unwrap();
    let processes =
        std::fs::read_dir("/proc").unwrap().filter_map(|entry| entry.unwrap().file_name().to_str()?.parse().ok());
    let nodes: Vec<u32> = processes.filter(|pid| runs(*pid, &["assentd", data.to_str().unwrap()])).collect();
    assert_eq!(nodes, [home.node()]);
}
