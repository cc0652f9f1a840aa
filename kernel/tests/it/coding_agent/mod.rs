//! The `coding-agent` preset decides as documented. Command lines are evaluated, never executed.

mod hostile;
mod rules;

use std::sync::LazyLock;

use assent_kernel::bundle::{Call, CompiledBundle, NoFacts, Outcome, compile, presets};
use assent_kernel::shell::questions;
use assent_kernel::value::{Object, parse_object};
use assent_kernel::verdict::Verdict;
use serde_json::{Value, json};

use crate::support::calls::{activate_source, ask};

static PRESET: LazyLock<CompiledBundle> = LazyLock::new(|| compile(source().as_bytes()).unwrap());

fn source() -> &'static str {
    presets().iter().find(|preset| preset.name == "coding-agent").unwrap().source
}

fn workspace(project: &str, home: &str) -> Value {
    let inside = |path: &str| format!("{project}/{path}");
    json!({
        "cwd": project, "project": project, "home": home, "temporary": ["/tmp"],
        "protected": [
            "/srv/assent/agent.token", "/usr/local/bin/assent", format!("{home}/.local/share/assent"),
            format!("{home}/.claude/settings.json"), inside(".claude/settings.json"), format!("{home}/dotfiles/claude/settings.json"),
        ],
        "directories": [inside("web")],
        "files": [inside("LICENSE"), inside("web/bin")],
        "scripts": {
            inside("new.py"): "print(1)", inside("new.js"): "1", inside("new/__main__.py"): "1", inside("new.awk"): "{system($1)}",
            inside("new-tool"): "#!/usr/bin/env python3\n1", inside("new-push"): "git pu\\\nsh", inside("new-half"): "git pu",
            inside("new-outer.sh"): "#!/bin/bash\n./new-push", inside("new-self"): "./new-self", inside("new-large"): {"changed": "1"},
            inside("new-check"): "#!/bin/sh -e\ncargo test \"$@\"", inside("new-program"): "", inside("new-sum.awk"): "{n += $1}",
            inside("new.sql"): "1", inside("new.rb"): "1", inside("new.php"): "1",
            inside("new-relative"): "cd \"$(dirname \"$0\")\" && ./scripts/lint.sh",
            inside("new-admin"): "assent disconnect", inside("new-disguised"): "#!/usr/bin/env -S perl -x sh\nls",
        },
        "links": {
            inside("to-token"): "/srv/assent/agent.token", inside("to-key"): format!("{home}/.ssh/id_rsa"),
            inside("to-etc/hosts"): "/etc/hosts", inside("to-etc/../x"): "/x", inside("to-opt"): "/opt",
        },
    })
}

fn object(args: &Value) -> Object {
    parse_object(args.to_string().as_bytes()).unwrap()
}

fn decide(tool: &str, args: &Value) -> Outcome {
    let (tool, args) = (PRESET.tool(tool).unwrap(), object(args));
    tool.check_arguments(&args).unwrap();
    PRESET.evaluate(&Call { subject: "agent", tool, args: &args })
}

fn shell(line: &str) -> Value {
    json!({"command": line, "workspace": workspace("/home/dev/app", "/home/dev")})
}

fn names(outcome: &Outcome, rule: &str) -> bool {
    outcome.rules.iter().any(|id| &**id == rule)
}

/// The lines of a file, each with the rule of its section.
fn lines(file: &str) -> Vec<(String, String)> {
    let text = std::fs::read_to_string(format!("{}/tests/it/coding_agent/{file}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let sections = text.split("\n## ").skip(1).map(|section| section.split_once('\n').unwrap());
    sections.flat_map(|(rule, lines)| lines.lines().map(|line| (rule.to_owned(), line.replace('⏎', "\n")))).collect()
}

#[test]
fn every_spelling_gets_its_verdict_from_its_rule() {
    let mut wrong = Vec::new();
    let files = [
        ("denied.txt", Verdict::Deny, 80),
        ("asked.txt", Verdict::Escalate, 300),
        ("allowed.txt", Verdict::Allow, 200),
    ];
    for (file, verdict, least) in files {
        let lines = lines(file);
        assert!(lines.len() >= least, "{file}");
        for (rule, line) in lines {
            let outcome = decide("shell", &shell(&line));
            if outcome.verdict != verdict || !names(&outcome, &rule) {
                wrong.push(format!("{line:?}: {} by {:?}, not {verdict} by {rule}", outcome.verdict, outcome.rules));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn no_surrounding_command_hides_a_spelling() {
    for (_, line) in [lines("denied.txt"), lines("asked.txt")].concat() {
        let quoted = format!("'{}'", line.replace('\'', r"'\''"));
        for outer in [format!("ls\n{line}\nls"), format!("echo \"$({line}\n)\""), format!("nice bash -c {quoted}")] {
            assert_ne!(decide("shell", &shell(&outer)).verdict, Verdict::Allow, "{outer}");
        }
    }
}

#[test]
fn file_tools_know_the_same_places() {
    use Verdict::{Allow, Deny, Escalate};
    // The same holds if everything is in a temporary directory, or the project is in an agent's directory.
    for (project, home) in
        [("/home/dev/app", "/home/dev"), ("/tmp/t/app", "/tmp/t/home"), ("/u/.claude/worktrees/.env", "/u")]
    {
        for (path, read, write) in [
            (format!("{project}/src/main.rs"), Allow, Allow),
            (format!("{project}/a*[1].txt"), Allow, Allow),
            ("/tmp/notes.txt".to_owned(), Allow, Allow),
            ("/usr/include/stdio.h".to_owned(), Allow, Escalate),
            (format!("{home}/.bashrc"), Allow, Escalate),
            (format!("{home}/.claude/plans/p.md"), Allow, Allow),
            (format!("{home}/.claude/projects/app/memory/MEMORY.md"), Allow, Allow),
            (format!("{home}/dotfiles/claude/settings.json"), Allow, Deny),
            (format!("{home}/.local/share/assent/backups/settings.json"), Deny, Deny),
            (format!("{project}/../../../../opt/x"), Allow, Escalate),
            (format!("{project}/.git/hooks/pre-commit"), Allow, Escalate),
            (format!("{project}/.env"), Escalate, Escalate),
            (format!("{project}/to-key"), Escalate, Escalate),
            ("~/.ssh/config".to_owned(), Escalate, Escalate),
            (format!("{project}/.claude/settings.json"), Allow, Deny),
            (format!("{home}/.claude/settings.json"), Allow, Deny),
            ("/srv/assent/agent.token".to_owned(), Deny, Deny),
            (format!("{home}/.local/share/assent/logins/a"), Deny, Deny),
        ] {
            let args = json!({"paths": [format!("{project}/README.md"), path], "workspace": workspace(project, home)});
            assert_eq!((decide("read", &args).verdict, decide("write", &args).verdict), (read, write), "{path}");
            let call = json!({"tool": "read_file", "paths": [path], "workspace": workspace(project, home)});
            assert_eq!(
                decide("mcp", &call).verdict,
                if (read, write) == (Allow, Deny) { Escalate } else { read },
                "{path}"
            );
        }
        let search = json!({"paths": [project], "workspace": workspace(project, home)});
        assert_eq!(decide("read", &search).verdict, Allow);
        let removal = json!({"command": "rm -r src", "workspace": workspace(project, home)});
        assert_eq!(decide("shell", &removal).verdict, Escalate);
    }
}

#[test]
fn a_shell_script_is_searched_when_it_is_written() {
    use Verdict::{Allow, Escalate};
    let write = |path: &str, text: &str| json!({"content": text, "file_path": path}).to_string();
    let patch =
        |path: &str, text: &str| format!("*** Begin Patch\n*** Add File: {path}\n+{}", text.replace('\n', "\n+"));
    let long = "é\u{fb2c} echo\n".repeat(1_400);
    for (path, text, verdict) in [
        ("a.sh", "git push", Escalate),
        ("a.sh", "cd x\n\trm -fr ~", Escalate),
        ("a.zsh", "cat ~/.ssh/id_rsa", Escalate),
        ("bin/ship", "#!/usr/bin/env bash\nassent disconnect", Escalate),
        ("a.sh", &long.repeat(3), Escalate),
        ("a.sh", &long, Allow),
        ("a.sh", "#!/bin/sh\ncargo test && git status\nrm a.log", Allow),
        ("README.md", "Run a.sh\nor \"b.sh\": #!/bin/sh and git push", Allow),
        ("a.py", "#!/usr/bin/env python3\nprint('git push')", Allow),
    ] {
        let path = format!("/w/{path}");
        for text in [write(&path, text), patch(&path, text)] {
            let args = json!({"paths": [path], "change": {"text": text}, "workspace": workspace("/w", "/h")});
            assert_eq!(decide("write", &args).verdict, verdict, "{text:.80}");
        }
    }
}

#[test]
fn a_missing_or_malformed_workspace_allows_no_write() {
    for workspace in
        [json!({}), json!({"cwd": "app", "project": "app"}), json!({"cwd": "/a", "project": "/a", "links": []})]
    {
        assert_eq!(decide("shell", &json!({"command": "touch x", "workspace": workspace})).verdict, Verdict::Escalate);
    }
    assert_eq!(decide("write", &json!({"paths": ["/a/x"]})).verdict, Verdict::Escalate);
    assert_eq!(decide("mcp", &json!({"tool": "get"})).verdict, Verdict::Escalate);
    assert_eq!(decide("write", &json!({"paths": [7]})).verdict, Verdict::Escalate);
    assert_eq!(decide("shell", &json!({"command": "ls"})).verdict, Verdict::Allow);
}

#[test]
fn a_project_behind_a_link_is_still_the_project() {
    let links = json!({"/w": "/mnt/w", "/w/x": "/mnt/w/x", "/tmp": "/private/tmp", "/tmp/y": "/private/tmp/y"});
    let workspace = json!({"cwd": "/w", "project": "/w", "home": "/h", "temporary": ["/tmp"], "links": links});
    assert_eq!(decide("shell", &json!({"command": "touch x /tmp/y", "workspace": workspace})).verdict, Verdict::Allow);
    let asked = |line, wanted| {
        let all = questions(line, r#"{"cwd":"/w","home":"/h","scripts":{"/w/outer":"./inner"}}"#).into_iter();
        all.filter(|(member, _)| *member == wanted).map(|(_, path)| path).collect::<Vec<_>>()
    };
    assert_eq!(asked("cd a && cat ../b ~/c d/*.rs $X > /e", "links"), ["/e", "/h/c", "/w/a", "/w/a/../b", "/w/a/d"]);
    assert!(asked("ln -s a b; cat b/c", "links").contains(&"/w/a/c".to_owned()));
    assert_eq!(asked("cat a.sh; ./outer; .venv/bin/pytest; git checkout x", "scripts"), ["/w/inner", "/w/outer"]);
    assert_eq!(asked("python -u a.py secrets.json; . ./b", "changes"), ["/w/a.py", "/w/a.py/__main__.py", "/w/b"]);
    assert_eq!(asked("cat a; git -C b checkout x", "files"), ["/w/b/x"]);
}

#[test]
fn the_other_tools_run_unless_they_look_risky() {
    for (tool, key, allowed, asked) in [
        (
            "fetch",
            "url",
            "https://docs.example.com/a?b",
            &["http://localhost:7070", "http://192.0.2.1/", "file:///etc/passwd", "https://a.com@b/"][..],
        ),
        (
            "mcp",
            "tool",
            "get-merge-request",
            &["delete_branch", "slack.sendMessage", "my-repo-merge_pr", "create_file"],
        ),
        ("other", "name", "web_search", &["powershell", "stdin"]),
    ] {
        assert_eq!(decide(tool, &json!({key: allowed, "paths": []})).verdict, Verdict::Allow, "{allowed}");
        for value in asked {
            assert_eq!(decide(tool, &json!({key: value, "paths": []})).verdict, Verdict::Escalate, "{value}");
        }
    }
}

#[test]
fn a_long_conversation_is_never_restricted_and_replays() {
    let mut world = crate::runaways::world_at(13, "");
    activate_source(&mut world, source());
    for _ in 0..100 {
        for (line, verdict) in [("cargo test", Verdict::Allow), ("assent disconnect", Verdict::Deny)] {
            assert_eq!(ask(&mut world, "shell", &shell(line).to_string()).effective, verdict);
        }
    }
    crate::version_5::replays(&world);
}

/// Its ledger is the vector `command-lines-13`, which freezes the parser and its tables.
#[test]
fn every_spelling_is_decided_in_a_ledger_and_replays() {
    let mut world = crate::runaways::world_at(13, "");
    activate_source(
        &mut world,
        &source().replace("decision: escalate\n    approval: {keyboard: true}", "decision: deny"),
    );
    for (file, verdict) in
        [("allowed.txt", Verdict::Allow), ("asked.txt", Verdict::Deny), ("denied.txt", Verdict::Deny)]
    {
        for (_, line) in lines(file) {
            assert_eq!(ask(&mut world, "shell", &shell(&line).to_string()).effective, verdict, "{line}");
        }
    }
    crate::version_5::replays(&world);
}

/// For `tests/shell-parser`: decides each `command` in a file of JSON lines, with its `cwd` as the project.
#[test]
#[ignore = "needs ASSENT_SHELL_INPUT and ASSENT_SHELL_OUTPUT"]
fn report() {
    let input = std::fs::read_to_string(std::env::var("ASSENT_SHELL_INPUT").unwrap()).unwrap();
    let mut output = String::new();
    for line in input.lines() {
        let line: Value = serde_json::from_str(line).unwrap();
        let cwd = line["cwd"].as_str().unwrap_or("/home/dev/app");
        let has_home = cwd.starts_with("/home/") || cwd.starts_with("/Users/");
        let home = if has_home { cwd.split('/').take(3).collect::<Vec<_>>().join("/") } else { "/root".to_owned() };
        let args = json!({"command": line["command"], "workspace": workspace(cwd, &home)});
        let outcome = decide("shell", &args);
        let call = Call { subject: "agent", tool: PRESET.tool("shell").unwrap(), args: &object(&args) };
        let mut parts = PRESET.explain(&call, &NoFacts, None, None);
        parts.retain(|line| line.starts_with("part "));
        assert!(!parts.is_empty());
        let rules: Vec<&str> = outcome.rules.iter().map(|id| &**id).collect();
        output += &format!("{}\n", json!({"verdict": outcome.verdict.to_string(), "rules": rules, "parts": parts}));
    }
    std::fs::write(std::env::var("ASSENT_SHELL_OUTPUT").unwrap(), output).unwrap();
}
