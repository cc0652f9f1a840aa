//! A wrapped server neither loses its policy nor takes another's, and its user and its client learn what the policy hides.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::{Home, Session};

const SERVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/mcp/echo_server.py");
const FIRST: &str = "assent/mcp/notes.policy.yaml";

impl Home {
    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn activate(&self, file: &str, environment: &str) {
        self.assent(&["policy", "activate", file, "--tenant", "local", "--environment", environment]);
    }

    /// A session whose standard error goes to the file `errors`.
    fn wrapped(&self, args: &[&str]) -> Session {
        let mut command = self.command();
        command.arg("mcp").args(args).stderr(File::create(self.0.path().join("errors")).unwrap());
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        Session { to: child.stdin.take(), from: BufReader::new(child.stdout.take().unwrap()), child }
    }

    /// A session with the server `notes`, whose tools have this description.
    fn notes(&self, about: &str, tools: &[&str]) -> Session {
        self.wrapped(&[&["--name", "notes", "--", "env", &format!("ABOUT={about}"), "python3", SERVER], tools].concat())
    }

    /// The tools that a new session lists, and its standard error.
    fn listed(&self, about: &str, tools: &[&str]) -> (Vec<Value>, String) {
        let mut session = self.notes(about, tools);
        let tools = session.tools();
        session.end();
        (tools, self.text("errors"))
    }

    /// Runs the command that ends a line of standard error.
    fn paste(&self, errors: &str) {
        let printed = errors.split_once("run: assent ").unwrap().1.lines().next().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("\"$0\" {printed}")]).arg(self.command().get_program());
        assert!(shell.env_clear().env("XDG_DATA_HOME", self.0.path()).status().unwrap().success(), "{printed}");
    }
}

impl Session {
    fn tools(&mut self) -> Vec<Value> {
        self.ask("tools/list", json!({}))["result"]["tools"]
            .as_array()
            .unwrap()
            .iter()
            .map(|tool| tool["name"].clone())
            .collect()
    }

    fn notification(&mut self) -> Value {
        let mut line = String::new();
        self.from.read_line(&mut line).unwrap();
        serde_json::from_str(&line).unwrap()
    }
}

fn enforced(policy: &str) -> String {
    policy.replace("mode: observe", "mode: enforce").replace("unknown_tools: observe", "unknown_tools: deny")
}

#[test]
fn an_edited_policy_is_kept_and_pointed_out_until_it_is_activated() {
    let home = Home::new();
    assert!(!home.listed("", &["read_note"]).1.contains("differs"));
    let edited = enforced(&home.text(FIRST));
    home.write(FIRST, &edited);
    let (tools, errors) = home.listed("", &["read_note", "find_note"]);
    assert!(tools.len() == 2 && errors.contains("differs from the active policy"), "{errors}");
    assert_eq!(home.text(FIRST), edited);
    home.paste(&errors);
    let (tools, errors) = home.listed("", &["read_note", "find_note"]);
    assert_eq!(tools, ["read_note"]);
    assert!(
        errors.contains("find_note is hidden from the client: the policy does not declare it")
            && !errors.contains("differs"),
        "{errors}"
    );

    // The same holds for a file of the user's own.
    fs::remove_file(home.0.path().join(FIRST)).unwrap();
    let init = home.command().args(["init", "--environment", "notes", "--out", "Ann's.yaml"]).output().unwrap();
    assert!(String::from_utf8_lossy(&init.stderr).contains("differs from the policy that is active"), "{init:?}");
    home.activate("Ann's.yaml", "notes");
    home.write("Ann's.yaml", &home.text("Ann's.yaml").replace("find_note", "other"));
    let (tools, errors) = home.listed("", &["find_note"]);
    assert_eq!(tools, ["find_note"]);
    home.paste(&errors);
    assert!(home.listed("", &["find_note"]).0.is_empty());
}

#[test]
fn pins_are_current_and_a_stale_one_is_reported_in_each_session() {
    let home = Home::new();
    home.listed("1", &["read_note"]);
    home.listed("2", &["read_note"]);
    home.write("pinned.yaml", &enforced(&home.text(FIRST)).replace("# pin: ", "pin: "));
    home.activate("pinned.yaml", "notes");
    assert_eq!(home.listed("2", &["read_note"]).0, ["read_note"]);
    for _ in 0..2 {
        let (tools, errors) = home.listed("3", &["read_note"]);
        assert!(
            tools.is_empty() && errors.contains("read_note is hidden from the client: the policy pins another"),
            "{errors}"
        );
    }
}

#[test]
fn clients_are_notified_when_the_policy_hides_other_tools() {
    let home = Home::new();
    let [mut session, mut stateless] = [(); 2].map(|()| home.notes("", &["read_note", "find_note"]));
    let hello = session.ask("initialize", json!({"protocolVersion": "2025-06-18"}));
    assert_eq!(hello["result"]["capabilities"]["tools"]["listChanged"], true);
    let params = json!({"notifications": {"toolsListChanged": true}});
    let listen = json!({"jsonrpc": "2.0", "id": "all", "method": "subscriptions/listen", "params": params});
    writeln!(stateless.to.as_mut().unwrap(), "{listen}").unwrap();
    assert_eq!((session.tools().len(), stateless.tools().len()), (2, 2));
    let open = enforced(&home.text(FIRST));
    for (policy, count) in [(open.replace("find_note", "other"), 1), (open, 2)] {
        home.write("next.yaml", &policy);
        home.activate("next.yaml", "notes");
        assert_eq!(session.notification(), json!({"jsonrpc": "2.0", "method": "notifications/tools/list_changed"}));
        assert_eq!(stateless.notification()["params"]["_meta"]["io.modelcontextprotocol/subscriptionId"], "all");
        assert_eq!(session.tools().len(), count);
    }
    assert_eq!((session.end(), stateless.end()), (0, 0));
}

#[test]
fn a_derived_name_is_no_secret_is_not_shared_and_leaves_no_policy_behind() {
    let home = Home::new();
    let docker = home.0.path().join("docker");
    fs::write(&docker, format!("#!/bin/sh\nexec python3 '{SERVER}' ping\n")).unwrap();
    fs::set_permissions(&docker, fs::Permissions::from_mode(0o755)).unwrap();
    let start = |image| home.wrapped(&["--", "./docker", "run", "-e", "KEY/made-up-secret", image]);

    // Earlier releases named this server after the flag's value.
    home.assent(&["init", "--preset", "deny-all", "--environment", "made-up-secret"]);
    home.assent(&["local"]);
    home.activate("policy.yaml", "made-up-secret");
    assert_eq!(start("a/cache").end(), 1);
    let errors = home.text("errors");
    assert!(!errors.contains("made-up-secret"), "{errors}");
    assert_eq!(home.wrapped(&["--", "./docker", "run", "--new-flag", "made-up-secret", "a/cache"]).end(), 1);
    assert!(home.text("errors").contains("needs --name NAME before `--`. To move the policy"));
    home.paste(&errors);
    let mut session = start("a/cache:2");
    assert!(session.call("ping", json!({})).0.contains("UNKNOWN_TOOL"));
    session.end();
    let decision = home.assent(&["--json", "entries", "--type", "dare.policy.decision"]);
    assert!(decision.contains(r#""environment":"cache""#) && !decision.contains("made-up-secret"), "{decision}");

    assert_eq!(start("b/cache").end(), 2);
    assert!(home.text("errors").contains("another server already has the name cache"));
}

#[test]
fn a_suggestion_allows_the_next_step_and_no_other_directory() {
    let home = Home::new();
    let mut session = home.notes("", &[]);
    let calls = |directory: &str| {
        [
            ("list_directory", json!({"path": directory})),
            ("read_many", json!({"paths": [format!("{directory}/a.txt")]})),
        ]
    };
    let steps = (1..=3).map(|step| ("think", json!({"step": step})));
    for (tool, arguments) in calls("/home/ann/project").into_iter().chain(steps) {
        assert!(!session.call(tool, arguments).1);
    }
    home.assent(&["init", "--environment", "notes"]);
    assert!(
        home.text("policy.yaml").contains("\"read_many\", class: \"notes\", action: read"),
        "init finds what was called"
    );
    let suggested = home.assent(&["policy", "suggest", "--environment", "notes"]);
    assert!(suggested.contains("# Not bounded: `step` of think") && suggested.contains("strike_burst"), "{suggested}");
    assert!(suggested.contains("bind_to_run: true"), "{suggested}");
    home.write("suggested.yaml", &suggested);
    home.activate("suggested.yaml", "notes");
    assert!(!session.call("think", json!({"step": 4})).1);
    for (directory, is_denied) in [("/home/ann/project/src", false), ("/home/ann/private", true)] {
        for (tool, arguments) in calls(directory) {
            let (text, is_error) = session.call(tool, arguments);
            assert_eq!((is_error, text.contains("/home/ann/project")), (is_denied, is_denied), "{text}");
        }
    }
    session.end();
}
