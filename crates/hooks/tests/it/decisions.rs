//! Each agent's call runs only if the ledger allows it, an approver agrees, or the person at the keyboard is asked.

use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt, symlink};

use assent_hooks::Agent::{self, ClaudeCode, Codex, Copilot, Cursor, Gemini};
use assent_hooks::Event::{AfterCall, BeforeCall, TurnEnd};
use serde_json::json;

use crate::support::Response::{Ask, Pass};
use crate::support::*;

fn waiting(machine: &Machine, agent: Agent, command: &str) -> std::process::Child {
    start(machine.hook(agent, &[]), machine.payload(agent, BeforeCall, command).to_string().as_bytes())
}

#[test]
fn every_agent_is_allowed_denied_approved_and_stopped() {
    let machine = Machine::new();
    for agent in Agent::ALL {
        assert_eq!(machine.event(agent, BeforeCall, "ls"), Pass);
        assert_eq!(machine.event(agent, AfterCall, "ls"), Pass);
        machine.event(agent, BeforeCall, "deny").refuses("not here");
        let hook = waiting(&machine, agent, "inbox");
        machine.vote(&machine.approval(), &["approve"]);
        assert_eq!(finish(agent, hook), Pass);
        assert_eq!(machine.event(agent, AfterCall, "inbox"), Pass);
        assert_eq!(machine.event(agent, TurnEnd, ""), Pass);
    }
    assert_eq!(machine.states(), ["success", "denied", "success"].repeat(5));
    for (calls, agent) in machine.calls().chunks(3).zip(Agent::ALL) {
        let call = &calls[2];
        let facts = json!([call["run_id"], call["agent_name"], call["tool"], call["approved_by"]]);
        assert_eq!(facts, json!([format!("{agent}-c1"), agent.name(), "shell", ["me"]]));
        assert!(machine.run(&["calls", "show", call["id"].as_str().unwrap()]).contains("the output"));
    }
    assert_eq!(machine.open_calls(), [""; 0]);

    let hook = waiting(&machine, Codex, "inbox");
    machine.approval();
    assert!(machine.run(&["local"]).contains("inbox"), "the list of waiting calls has the summary");
    machine.run(&["kill-switch", "engage", "--tenant", "local", "--because", "a test"]);
    finish(Codex, hook).refuses("KILL_SWITCH_TENANT");
    Agent::ALL.into_iter().for_each(|agent| machine.event(agent, BeforeCall, "ls").refuses("KILL_SWITCH_TENANT"));
}

#[test]
fn a_retry_joins_its_approval_and_a_refusal_ends_the_wait() {
    let machine = Machine::new();
    let payload = machine.payload(Codex, BeforeCall, "inbox");
    let is_waiting = |response: &Response| format!("{response:?}").contains("waits for approval");
    // A busy machine may miss the short deadline before the ledger responds.
    let late = until(|| Some(machine.send_with(Codex, &["--timeout", "2"], &payload)).filter(is_waiting));
    let approval = machine.approval();
    late.refuses(&approval);
    machine.vote(&approval, &["approve"]);
    assert_eq!(machine.send(Codex, &payload), Pass);

    let hook = waiting(&machine, Codex, "inbox 2");
    machine.vote(&machine.approval(), &["deny", "--tell-agent", "use the staging host"]);
    finish(Codex, hook).refuses("use the staging host");
    machine.event(Codex, BeforeCall, "swap").refuses(r#"`shell` {"command":"safe"}"#);
    machine.event(Codex, BeforeCall, "box").refuses("OBLIGATION_UNSUPPORTED");
    assert!(!machine.states()[1..].contains(&"running".to_owned()));
}

#[test]
fn the_keyboard_is_asked_only_where_a_person_is_prompted() {
    let machine = Machine::new();
    for command in ["push confirmed", "push declined"] {
        assert_eq!(machine.event(ClaudeCode, BeforeCall, command), Ask);
    }
    machine.event(ClaudeCode, AfterCall, "push confirmed");
    machine.event(ClaudeCode, TurnEnd, "");
    let table = machine.run(&["calls"]);
    for (command, outcome) in [("push confirmed", " success"), ("push declined", " unconfirmed")] {
        let line = table.lines().find(|line| line.contains(command)).unwrap();
        assert!(line.contains("ask (keyboard)") && line.contains(outcome), "{table}");
    }
    assert!(machine.calls().iter().all(|call| call["keyboard"] == true && call["approved_by"] == json!([])));
    machine.run(&["report", "--tenant", "local", "report"]);
    let page = fs::read_to_string(machine.home.join("report/index.html")).unwrap();
    assert!(page.contains("Calls left to the person at the keyboard") && page.contains("<dt>Keyboard</dt>"));

    let mut unattended = [Codex, Gemini, Copilot, Cursor]
        .map(|agent| (agent, machine.hook(agent, &[]), json!({})))
        .into_iter()
        .collect::<Vec<_>>();
    for mode in ["bypassPermissions", "dontAsk"] {
        unattended.push((ClaudeCode, machine.hook(ClaudeCode, &[]), json!({"permission_mode": mode})));
    }
    for (name, value) in [("CI", "true"), ("CLAUDE_CODE_ENTRYPOINT", "sdk-cli")] {
        let mut hook = machine.hook(ClaudeCode, &[]);
        hook.env(name, value);
        unattended.push((ClaudeCode, hook, json!({})));
    }
    unattended.push((ClaudeCode, machine.hook(ClaudeCode, &["--no-keyboard"]), json!({})));
    for (agent, mut hook, more) in unattended {
        // A developer's terminal must not count as Gemini's.
        hook.envs((agent == Gemini).then_some(("CI", "1")));
        let hook = start(hook, with(machine.payload(agent, BeforeCall, "push"), more).to_string().as_bytes());
        machine.vote(&machine.approval(), &["approve"]);
        assert_eq!(finish(agent, hook), Pass);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn gemini_asks_only_in_a_terminal() {
    let machine = Machine::new();
    let terminal = || File::options().read(true).write(true).open("/dev/ptmx").unwrap();
    for (number, (has_terminal, flag, asks)) in
        [(true, "-y", true), (true, "-p", false), (false, "-y", false)].into_iter().enumerate()
    {
        let payload = machine.payload(Gemini, BeforeCall, &format!("push {number}"));
        fs::write(machine.home.join("in"), payload.to_string()).unwrap();
        // `timeout` has the agent's place among the processes.
        let mut agent = machine.command("timeout");
        agent.args(["200", "sh", "-c", r#""$0" hook gemini --timeout 190 <in >out"#]).arg(&machine.assent).arg(flag);
        if has_terminal {
            agent.stdin(terminal()).stdout(terminal());
        }
        let mut agent = agent.spawn().unwrap();
        if !asks {
            machine.vote(&machine.approval(), &["approve"]);
        }
        assert!(agent.wait().unwrap().success());
        let ask = json!({"decision": "ask", "systemMessage": "Assent's policy asks you to confirm this call (push)."});
        let response: serde_json::Value = serde_json::from_slice(&fs::read(machine.home.join("out")).unwrap()).unwrap();
        assert_eq!(response, if asks { ask } else { json!({}) });
        if asks {
            machine.event(Gemini, AfterCall, "another call");
            assert_eq!(machine.states(), ["running"]);
        }
    }
}

#[test]
fn the_policy_sees_where_paths_lead() {
    let machine = Machine::new();
    let (home, project) = (&machine.home, &machine.project);
    fs::create_dir_all(home.join("outside/deep")).unwrap();
    symlink("../outside/deep", project.join("link")).unwrap();
    symlink(home.join("outside/new"), project.join("dangling")).unwrap();
    symlink("loop", project.join("loop")).unwrap();
    symlink(project, home.join("alias")).unwrap();
    let arguments = |agent, more| {
        assert_eq!(machine.send(agent, &with(machine.payload(agent, BeforeCall, ""), more)), Pass);
        machine.calls().pop().unwrap()["arguments"].clone()
    };
    for (path, expected) in [
        ("./a/../b", json!([project.join("b")])),
        ("~/x", json!([home.join("x")])),
        ("dangling", json!([project.join("dangling"), home.join("outside/new")])),
        ("link/../x", json!([project.join("x"), home.join("outside/x")])),
        ("loop", json!([project.join("loop")])),
    ] {
        let input = json!({"file_path": path, "content": "x".repeat(1 << 20)});
        assert_eq!(arguments(ClaudeCode, json!({"tool_name": "Write", "tool_input": input}))["paths"], expected);
    }
    let mcp = arguments(Codex, json!({"tool_name": "mcp__files__read", "tool_input": {"path": "dangling"}}));
    assert_eq!(mcp["paths"], json!([project.join("dangling"), home.join("outside/new")]));
    let input = json!({"file_path": home.join("alias/a")});
    let read = arguments(ClaudeCode, json!({"cwd": home.join("alias"), "tool_name": "Read", "tool_input": input}));
    assert_eq!(json!([read["paths"], read["workspace"]["project"]]), json!([[project.join("a")], project]));

    fs::create_dir(project.join("src")).unwrap();
    let shell = arguments(Codex, json!({"tool_input": {"command": "cd src; cd missing; cd ../.."}}));
    assert!(
        shell["workspace"]["directories"]
            .as_array()
            .unwrap()
            .iter()
            .all(|path| *path == json!(project.join("src")) || *path == json!(project))
    );
    let workspace = &arguments(Gemini, json!({"tool_input": {"command": "ls", "dir_path": "link"}}))["workspace"];
    assert_eq!(json!([workspace["cwd"], workspace["project"]]), json!([home.join("outside/deep"), project]));
    for path in
        [&machine.data, &machine.assent, &home.join(".codex/hooks.json"), &project.join(".claude/settings.json")]
    {
        assert!(workspace["protected"].as_array().unwrap().contains(&json!(path)), "{path:?}");
    }
}

#[test]
fn the_starter_policy_sees_the_scripts_that_a_conversation_has_changed() {
    let machine = Machine::under(include_str!("../../../../kernel/presets/coding-agent.yaml"));
    let write = |name: &str, text: &[u8]| fs::write(machine.project.join(name), text).unwrap();
    let run = |command: &str| machine.event(ClaudeCode, BeforeCall, command);
    write("old.py", b"print(1)");
    write("edited.py", b"print(1)");
    write("NOTES", b"unsaved work");
    assert_eq!((run("python old.py; python edited.py; git checkout main"), run("git checkout NOTES")), (Pass, Ask));

    write("edited.py", b"print(2)");
    write("check", b"cargo test");
    write("outer", b"./linked");
    write("inner", b"git push");
    write("admin", b"assent disconnect");
    write("program", b"\x7fELF\x02\x01\x01\0\xff");
    write("disguised", b"\x7fELF\ngit push\0");
    write("large", &b"ls\n".repeat(1 << 20));
    write("local.env", b"KEY=hunter2");
    write("keys.sh", b"KEY=hunter2");
    write("key", b"hunter2");
    fs::set_permissions(machine.project.join("key"), PermissionsExt::from_mode(0o755)).unwrap();
    symlink("local.env", machine.project.join("env")).unwrap();
    symlink("inner", machine.project.join("linked")).unwrap();
    assert!(machine.command("mkfifo").arg(machine.project.join("pipe")).status().unwrap().success());
    assert_eq!(run("python old.py && sh check && ./program"), Pass);
    for command in [
        "python edited.py",
        "./outer",
        "./disguised",
        "sh program",
        "./large",
        "sh pipe",
        "sh env",
        ". keys.sh",
        "retry keys.sh",
        "ssh-add ./key",
    ] {
        assert_eq!(run(command), Ask, "{command}");
    }
    run("sh admin").refuses("assent-administration");
    assert!(!json!(machine.calls()).to_string().contains("hunter2"));
    assert_eq!(machine.event(Codex, BeforeCall, "python edited.py"), Pass, "another conversation");

    // An approval is for one version of the script.
    write("edited.py", b"print(3)");
    let mut hook = waiting(&machine, Codex, "python edited.py");
    let first = machine.approval();
    hook.kill().and_then(|()| hook.wait()).unwrap();
    machine.vote(&first, &["approve"]);
    write("edited.py", b"print(4)");
    let hook = waiting(&machine, Codex, "python edited.py");
    machine.vote(&machine.approval(), &["deny", "--tell-agent", "not this one"]);
    finish(Codex, hook).refuses("not this one");
}

#[test]
fn a_fetch_of_several_pages_runs_only_if_all_are_allowed() {
    let machine = Machine::new();
    let fetch = |event, prompt: &str| {
        let call = json!({"tool_name": "web_fetch", "tool_input": {"prompt": prompt}});
        machine.send(Gemini, &with(machine.payload(Gemini, event, ""), call))
    };
    fetch(BeforeCall, "https://a.example https://forbidden.example").refuses("RULE_DENIED");
    for event in [BeforeCall, AfterCall] {
        assert_eq!(fetch(event, "Compare https://a.example and https://b.example"), Pass);
    }
    assert_eq!(machine.states(), ["denied", "success", "success"]);

    // The first page's approval outlasts a hook that ends while the second page waits.
    let pages = "https://a.example/review https://b.example/review";
    let call = json!({"tool_name": "web_fetch", "tool_input": {"prompt": pages}});
    let payload = with(machine.payload(Gemini, BeforeCall, ""), call).to_string();
    let mut hook = start(machine.hook(Gemini, &[]), payload.as_bytes());
    machine.vote(&machine.approval(), &["approve"]);
    let second = machine.approval();
    hook.kill().and_then(|()| hook.wait()).unwrap();
    machine.vote(&second, &["approve"]);
    for event in [BeforeCall, AfterCall] {
        assert_eq!(fetch(event, pages), Pass);
    }
    fetch(BeforeCall, "https://c.example");
    machine.event(Gemini, TurnEnd, "");
    assert_eq!(machine.states()[3..], ["success", "success", "not-observed"]);
}

#[test]
fn only_the_command_line_selects_the_ledger_and_the_credential() {
    let machine = Machine::new();
    machine.kill_node();
    let payload = machine.payload(Codex, BeforeCall, "ls");
    let mut hook = machine.hook(Codex, &[]);
    hook.envs([("ASSENT_CONFIG", "relative.toml"), ("ASSENT_BATCHING", "neither"), ("ASSENT_SYSTEM_ROOT", "/moved")]);
    assert_eq!(finish(Codex, start(hook, payload.to_string().as_bytes())), Pass);
    let (config, token) = (machine.data.join("own.toml"), machine.data.join("agent.token"));
    let other = machine.home.join("operator.token");
    let settings = fs::read_to_string(machine.data.join("client.toml")).unwrap();
    let kept = settings.lines().filter(|line| !line.starts_with("token_file"));
    let text = format!("token_file = {other:?}\n{}", kept.collect::<Vec<_>>().join("\n"));
    fs::write(&config, text).unwrap();
    let flags = ["--config", config.to_str().unwrap(), "--token-file", token.to_str().unwrap()];
    assert_eq!(machine.send_with(Codex, &flags, &payload), Pass);
    for (call, path) in machine.calls().iter().zip([json!("/etc/codex"), json!(other)]) {
        assert!(call["arguments"]["workspace"]["protected"].as_array().unwrap().contains(&path), "{path}");
    }
}

#[test]
fn the_starter_policy_understands_the_hooks_calls() {
    let machine = Machine::under(include_str!("../../../../kernel/presets/coding-agent.yaml"));
    symlink(machine.home.join(".ssh/id_rsa"), machine.project.join("notes")).unwrap();
    symlink(&machine.data, machine.project.join("data")).unwrap();
    let call = |name: &str, input| {
        let more = json!({"tool_name": name, "tool_input": input});
        machine.send(ClaudeCode, &with(machine.payload(ClaudeCode, BeforeCall, name), more))
    };
    let shell = |command: &str| call("Bash", json!({"command": command}));
    for allowed in [
        shell("git status && cargo test 2>&1 >/dev/stdout | tail -5 >/dev/null"),
        call("Write", json!({"file_path": "src/main.rs", "content": ""})),
        call("Grep", json!({"pattern": "x", "glob": "**/*.rs"})),
        call("Glob", json!({"pattern": "**/*"})),
        call("TodoWrite", json!({})),
    ] {
        assert_eq!(allowed, Pass);
    }
    for asked in [
        shell("git push"),
        shell("cat notes"),
        call("Read", json!({"file_path": "notes"})),
        call("PowerShell", json!({"command": "ls"})),
    ] {
        assert_eq!(asked, Ask);
    }
    shell("cat data/approver.token").refuses("assent-files");
    call("Write", json!({"file_path": ".claude/settings.json", "content": ""})).refuses("RULE_DENIED");
}
