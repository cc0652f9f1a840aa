//! `assent init`, and its files after people have saved them.

use assent_kernel::bundle::{compile, presets};
use assent_mcp::{Guess, ToolDeclaration};

use crate::home::{Home, saved_forms};

const SERVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/mcp/echo_server.py");
const TEST: [&str; 3] = ["policy", "test", "policy.yaml"];

#[test]
fn every_starter_policy_passes_its_own_tests() {
    let mut sources: Vec<Vec<&str>> = presets().iter().map(|preset| vec!["--preset", preset.name]).collect();
    sources.extend([vec![], vec!["--example", "python"]]);
    for source in sources {
        let home = Home::new();
        home.succeeds(&[&["init"], source.as_slice()].concat());
        home.succeeds(&TEST);
        let policy = compile(home.read("policy.yaml").as_bytes()).unwrap();
        assert_eq!((policy.name(), policy.observes(), policy.limits().strike_burst), ("local", false, Some(16)));
        assert!(home.read("policy.schema.json").contains("strike_burst"), "{source:?}");
    }
}

#[test]
fn a_server_is_asked_for_all_of_its_tools() {
    let home = Home::new();
    home.succeeds(&[
        "init",
        "--",
        "env",
        "PAGE=2",
        "python3",
        SERVER,
        "read_file",
        "delete_file",
        "odd\": [x]\n",
        "null",
    ]);
    assert!(home.succeeds(&TEST).contains("3 cases, 0 failed"));
    home.succeeds(&["policy", "lint", "policy.yaml"]);
    let policy = compile(home.read("policy.yaml").as_bytes()).unwrap();
    assert_eq!((policy.name(), policy.tools().count()), ("echo_server", 4));
    assert_eq!(policy.tool("read_file").unwrap().category(), Some("read"));

    let output = home.fails(&["init", "--out", "other.yaml", "--", "true"]);
    assert!(output.contains("it exited before it responded") && !home.path("other.yaml").exists(), "{output}");
}

#[test]
fn an_edited_file_is_never_overwritten() {
    let (home, init) = (Home::new(), ["init", "--example", "python"]);
    home.succeeds(&init);
    home.write("agent.py", "mine");
    let output = home.succeeds(&init);
    assert!(output.contains("unchanged policy.yaml") && output.contains("kept agent.py"), "{output}");
    let edited = home.read("policy.yaml").replace("read_invoice", "find_invoice");
    home.write("policy.yaml", &edited);
    let output = home.fails(&init);
    assert!(
        output.contains("not overwritten") && output.contains("does not declare these tools: read_invoice"),
        "{output}"
    );
    assert_eq!((home.read("policy.yaml"), home.read("agent.py")), (edited, "mine".to_owned()));
}

#[test]
fn policies_and_tests_are_read_as_people_save_them() {
    let home = Home::new();
    home.succeeds(&["init", "--example", "python"]);
    let clean = home.succeeds(&TEST);
    for file in ["policy.yaml", "policy.test.yaml"] {
        let text = home.read(file);
        let mut forms = saved_forms(&format!("# Löhne\n{text}"));
        forms.push(("trailing commas", text.replace("}\n", ",}\n").into()));
        forms.push(("tabs between words", text.replace(", ", ",\t").into()));
        for (form, bytes) in forms {
            home.write(file, bytes);
            assert_eq!(home.succeeds(&TEST), clean, "{file}: {form}");
        }
        for (bytes, cause) in [
            (text.replace("\n  ", "\n\t").into_bytes(), "tab"),
            (text.replace(": ", ":\u{a0}").replace("name:\u{a0}", "name: ").into_bytes(), "no-break space"),
            (format!("```yaml\n{text}```\n").into_bytes(), "line 1 is a Markdown code fence"),
            ([b"# L\xf6hne\n", text.as_bytes()].concat(), "UTF-8"),
        ] {
            home.write(file, bytes);
            let output = home.fails(&TEST);
            assert!(output.contains(file) && output.contains(cause), "{output}");
        }
        home.write(file, text);
    }
}

#[test]
fn a_name_reads_only_if_no_word_of_it_acts() {
    for (guess, names) in [
        (Guess::Send, "charge_card wire_money refund purchase check_out_cart find_and_book place_order SEND_MAIL"),
        (Guess::Destroy, "cancel_order rm DBTruncate list_and_prune"),
        (Guess::Write, "search_and_replace mark_as_read get_or_create_user checkIn"),
        (Guess::Nothing, "find_and_frobnicate weather"),
        (Guess::Read, "get_order list_posts search_and_count note_read"),
    ] {
        for name in names.split(' ') {
            assert_eq!(ToolDeclaration::by_name(name).guess, guess, "{name}");
        }
    }
}

/// A home with the starter policy of a server, and a function that gives that policy a first rule.
fn with_rule() -> (Home, impl Fn(&Home, &str)) {
    let home = Home::new();
    let output = home.succeeds(&["init", "--", "python3", SERVER, "write_file(path,mode?)", "frobnicate"]);
    assert!(output.contains("allows them without approval: frobnicate\n"), "{output}");
    let policy = home.read("policy.yaml");
    (home, move |home: &Home, rule: &str| {
        home.write("policy.yaml", policy.replace("\nrules:\n", &format!("\nrules:\n  - {rule}\n")))
    })
}

fn file_rule(argument: &str, pattern: &str, decision: &str) -> String {
    format!(
        "{{id: own, match: {{tool: write_file, parameters: {{{argument}: {{pattern: '{pattern}'}}}}}}, decision: {decision}}}"
    )
}

#[test]
fn a_mistyped_argument_is_reported_before_an_activation() {
    let (home, set_rule) = with_rule();
    set_rule(&home, &file_rule("pth", "secret", "deny"));
    // Nothing is activated: the configuration is missing.
    let output = home.fails(&["--config", "none.toml", "policy", "activate", "policy.yaml"]);
    assert!(output.contains("warning: `write_file` declares no `pth`"), "{output}");
    let explain = ["policy", "explain", "policy.yaml", "--subject", "a", "--tool", "write_file", "--inputs"];
    home.succeeds(&[&explain[..], &[r#"{"path": 7, "other": null}"#]].concat());
}

#[test]
fn a_pattern_that_another_spelling_of_a_path_escapes_is_reported() {
    let ((home, set_rule), lint) = (with_rule(), ["policy", "lint", "policy.yaml"]);
    for pattern in [r"\.env$", r"(?i)\.(env|pem)\z", r"secret|\.env$", r"(\.a$|\.b$)", "^/etc/"] {
        for decision in ["deny", "escalate"] {
            set_rule(&home, &file_rule("path", pattern, decision));
            assert!(home.fails(&lint).contains("escapes this pattern"), "{pattern}");
        }
    }
    for (pattern, decision) in
        [(r"(?i)\.env\b", "deny"), (r"(^|/)\.env(/|$)", "deny"), (r"a\$", "deny"), (r"\.txt$", "allow")]
    {
        set_rule(&home, &file_rule("path", pattern, decision));
        home.succeeds(&lint);
    }
}
