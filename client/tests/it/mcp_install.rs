//! `assent mcp install` and `uninstall` on the configuration files of clients.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};

use assent_bundles::text::decode;
use serde_json::{Value, json};

use crate::home::{Home, saved_forms};

const ASSENT: &str = env!("CARGO_BIN_EXE_assent");
const INSTALL: [&str; 4] = ["mcp", "install", "mcp.json", "--yes"];
const UNINSTALL: [&str; 4] = ["mcp", "uninstall", "mcp.json", "--yes"];
const PLAIN: &str = r#"{"mcpServers": {"files": {"command": "npx", "args": ["-y", "@a/files"]}}}"#;
const COMMENTED: &str = r#"// Löhne
{
	"servers": {
		"my files": {
			"command": "npx", // the launcher
			"args": [
				// no prompt, please
				"-y",
				"@a/files", /* pinned, later */
			],
			"env": {"TOKEN": "made-up-token"},
		},
		"bare": {
			"command": "/opt/My Tools/server"
		},
		"empty": {"args": [], "command": "serve"},
		"spaced": { "command": "uvx", "args": [ "git" ] },
		"remote": {"type": "http", "url": "https://tickets.example/mcp"},
		"line": {"command": "npx -y other"},
	},
}
"#;

fn servers(home: &Home, file: &str) -> Value {
    serde_json::from_str::<Value>(&home.read(file)).unwrap()["mcpServers"].take()
}

#[test]
fn only_the_commands_change_and_uninstall_restores_every_byte() {
    let program = fs::canonicalize(ASSENT).unwrap();
    let expected = COMMENTED
        .replace(r#""npx", //"#, &format!("{program:?}, //"))
        .replace("[\n", "[\n\t\t\t\t\"mcp\", \"--name\", \"my-files\", \"--runs\", \"named\", \"--\", \"npx\",\n")
        .replace(
            r#""/opt/My Tools/server""#,
            &format!(
                r#"{program:?}, "args": ["mcp", "--name", "bare", "--runs", "named", "--", "/opt/My Tools/server"]"#
            ),
        )
        .replace(
            r#"[], "command": "serve""#,
            &format!(r#"["mcp", "--name", "empty", "--runs", "named", "--", "serve"], "command": {program:?}"#),
        )
        .replace(
            r#""uvx", "args": ["#,
            &format!(r#"{program:?}, "args": [ "mcp", "--name", "spaced", "--runs", "named", "--", "uvx","#),
        );
    for ((form, before), (_, after)) in saved_forms(COMMENTED).into_iter().zip(saved_forms(&expected)) {
        let home = Home::new();
        let content = || fs::read(home.path("mcp.json")).unwrap();
        home.write("mcp.json", &before);
        let output = home.succeeds(&INSTALL);
        assert_eq!(decode(&content()), decode(&after), "{form}");
        assert!(output.contains("remote: not wrapped") && output.contains("line: not wrapped"), "{output}");
        assert!(!output.contains("made-up-token"), "{output}");
        let copy = output.split_once("the previous version is in ").unwrap().1.lines().next().unwrap();
        assert_eq!(fs::read(copy).unwrap(), before, "{form}");
        assert!(home.succeeds(&INSTALL).contains("nothing was changed") && content() == after, "{form}");
        home.succeeds(&UNINSTALL);
        assert_eq!(decode(&content()), decode(&before), "{form}");
        assert!(home.succeeds(&UNINSTALL).contains("nothing was changed"), "{form}");
    }
}

#[test]
fn the_diff_comes_first_and_nothing_is_written_unasked() {
    let home = Home::new();
    home.write("mcp.json", PLAIN);
    let (unconfirmed, dry) = (home.fails(&INSTALL[..3]), home.succeeds(&["mcp", "install", "mcp.json", "--dry-run"]));
    assert!(unconfirmed.contains("--yes"), "{unconfirmed}");
    assert!([unconfirmed, dry].iter().all(|output| output.contains(&format!("\n-{PLAIN}")) && output.contains("\n+{")));
    assert!(
        home.fails(&["mcp", "install", "mcp.json", "--yes", "--server", "flies"]).contains("no server with the key")
    );
    assert_eq!(home.read("mcp.json"), PLAIN);
}

#[test]
fn clients_are_found_and_different_servers_get_different_names() {
    let home = Home::new();
    assert!(home.fails(&["mcp", "install"]).contains(".cursor/mcp.json"));
    let applications = if cfg!(target_os = "macos") { "Library/Application Support" } else { ".config" };
    let [claude, code] =
        ["Claude/claude_desktop_config.json", "Code/User/mcp.json"].map(|file| format!("{applications}/{file}"));
    home.write(&claude, PLAIN);
    home.write(".cursor/mcp.json", PLAIN.replace("@a/", "@b/"));
    home.write(&code, PLAIN);
    home.succeeds(&["mcp", "install", "claude-desktop", "--yes"]);
    assert_eq!(home.read(&code), PLAIN);
    home.succeeds(&["mcp", "install", "--yes"]);
    let names =
        [claude.as_str(), ".cursor/mcp.json", &code].map(|file| servers(&home, file)["files"]["args"][2].take());
    assert_eq!(names, ["files", "files-2", "files"]);
}

#[test]
fn a_server_that_was_wrapped_by_hand_keeps_its_comments_and_its_name() {
    let home = Home::new();
    let args = "[\"mcp\", \"--name\", \"mine\", // a, b\n\"--\", \"npx\" /* c, d */, \"files\"]";
    home.write("mcp.json", format!(r#"{{"mcpServers": {{"files": {{"command": "assent", "args": {args}}}}}}}"#));
    home.succeeds(&UNINSTALL);
    let text = home.read("mcp.json");
    assert!(text.contains("\"npx\", \"args\": [ // a, b\n /* c, d */ \"files\"]"), "{text}");
    home.write("mcp.json", text.replace("// a, b", "").replace("/* c, d */", ""));
    home.succeeds(&INSTALL);
    assert_eq!(servers(&home, "mcp.json")["files"]["args"], json!(["mcp", "--name", "mine", "--", "npx", "files"]));
}

#[test]
fn a_link_and_the_permissions_stay() {
    let home = Home::new();
    home.write("dotfiles/mcp.json", PLAIN);
    symlink("dotfiles/mcp.json", home.path("mcp.json")).unwrap();
    fs::set_permissions(home.path("mcp.json"), Permissions::from_mode(0o440)).unwrap();
    assert!(home.fails(&INSTALL).contains("read-only"));
    fs::set_permissions(home.path("mcp.json"), Permissions::from_mode(0o640)).unwrap();
    home.succeeds(&INSTALL);
    assert!(home.path("mcp.json").is_symlink() && home.read("dotfiles/mcp.json").contains("--name"));
    assert_eq!(fs::metadata(home.path("mcp.json")).unwrap().permissions().mode() & 0o777, 0o640);
}

#[test]
fn a_file_that_cannot_be_read_is_left_alone_and_the_cause_is_named() {
    let home = Home::new();
    for (content, cause) in [
        (PLAIN.replace("\"npx\",", "\"npx\"").into_bytes(), "comma on line 1"),
        (PLAIN.replace("\"args\"", "\n\"command\": \"x\", \"args\"").into_bytes(), "\"command\" is repeated on line 2"),
        ([b"\n// L\xf6hne\n", PLAIN.as_bytes()].concat(), "line 2 is neither UTF-8 nor UTF-16"),
        (b"".to_vec(), "it is empty"),
        (vec![b'['; 100_000], "nesting depth"),
    ] {
        home.write("mcp.json", &content);
        let output = home.fails(&INSTALL);
        assert!(output.contains("mcp.json") && output.contains(cause), "{output}");
        assert_eq!(fs::read(home.path("mcp.json")).unwrap(), content);
    }
}

const CLAUDE: &str = if cfg!(target_os = "macos") {
    "Library/Application Support/Claude/claude_desktop_config.json"
} else {
    ".config/Claude/claude_desktop_config.json"
};
const CURSOR: &str = ".cursor/mcp.json";

/// A file with one server, whose entry also has these members.
fn database(more: &str) -> String {
    format!(r#"{{"mcpServers": {{"db": {{"command": "npx", "args": ["db"], {more}}}}}}}"#)
}

fn database_name(home: &Home, file: &str) -> Value {
    servers(home, file)["db"]["args"][2].take()
}

#[test]
fn servers_that_differ_in_any_setting_get_different_names() {
    for setting in [r#""env": {"URL": "STAGE"}"#, r#""cwd": "/STAGE""#, r#""envFile": "STAGE.env""#] {
        for runs in [
            &[vec!["mcp", "install", "-y"]][..],
            &["claude-desktop", "cursor"].map(|client| vec!["mcp", "install", client, "-y"]),
        ] {
            let home = Home::new();
            home.write(CLAUDE, database(&setting.replace("STAGE", "staging")));
            home.write(CURSOR, database(&setting.replace("STAGE", "production")));
            let output: String = runs.iter().map(|run| home.succeeds(run)).collect();
            assert_eq!([CLAUDE, CURSOR].map(|file| database_name(&home, file)), ["db", "db-2"], "{setting}");
            assert!(output.contains("The policy of db does not apply"), "{output}");
            assert!(!home.read(".local/share/assent/mcp/installed.json").contains("production"));
        }
    }
}

#[test]
fn a_new_token_keeps_the_name_unless_the_servers_now_differ() {
    let (home, install) = (Home::new(), ["mcp", "install", "-y"]);
    let write = |file: &str, token: &str| home.write(file, database(&format!(r#""env": {{"TOKEN": "{token}"}}"#)));
    let names = || [CLAUDE, CURSOR].map(|file| database_name(&home, file));
    for (token, words) in [("first", "wrap as db"), ("second", "its policy still applies")] {
        write(CLAUDE, token);
        write(CURSOR, token);
        assert!(home.succeeds(&install).contains(words));
        assert_eq!(names(), ["db", "db"]);
    }
    home.write(CURSOR, home.read(CURSOR).replace("second", "third"));
    assert!(home.succeeds(&install).contains("they share a policy and approvals"));
    assert_eq!(names(), ["db", "db"]);
    write(CURSOR, "fourth");
    assert!(home.succeeds(&install).contains("The policy of db does not apply"));
    assert_eq!(names(), ["db", "db-2"]);
}

#[test]
fn the_same_entry_in_two_projects_is_two_servers() {
    let home = Home::new();
    let names = ["a/mcp.json", "b/mcp.json"].map(|file| {
        home.write(file, database(r#""type": "stdio""#));
        home.succeeds(&["mcp", "install", file, "-y"]);
        database_name(&home, file)
    });
    assert_eq!(names, ["db", "db-2"]);
}

#[test]
fn another_data_directory_is_pinned_and_a_lost_wrapper_is_repaired() {
    let home = Home::new();
    let data = home.path("data/assent");
    let run = |args: &[&str]| {
        assert!(home.command().env("XDG_DATA_HOME", home.path("data")).args(args).output().unwrap().status.success())
    };
    let lost =
        PLAIN.replace(r#""npx", "args": ["#, r#""/gone/assent", "args": ["mcp", "--name", "files", "--", "npx", "#);
    // A repair does not let a client name runs.
    for (before, runs) in [(PLAIN, &["--runs", "named"][..]), (&lost, &[])] {
        let args =
            [&["mcp", "--data-dir", data.to_str().unwrap(), "--name", "files"], runs, &["--", "npx", "-y", "@a/files"]]
                .concat();
        let expected = json!({"files": {"command": fs::canonicalize(ASSENT).unwrap(), "args": args}});
        home.write("mcp.json", before);
        run(&INSTALL);
        assert_eq!(servers(&home, "mcp.json"), expected);
        run(&UNINSTALL);
        assert_eq!(home.read("mcp.json"), PLAIN);
    }
    // As a client starts it, without the variable. The configuration is missing, so that no node starts.
    home.run(&["--config", "none.toml", "mcp", "--data-dir", data.to_str().unwrap(), "--name", "pinned", "--", "true"]);
    assert!(data.join("mcp/elsewhere/pinned.owners.json").exists() && !home.path(".local").exists());
}

#[test]
fn the_diff_shows_no_secret() {
    let home = Home::new();
    let args = r#"["-y", "pg", "postgresql://u:SECRET@h/db", "--api-key", "/SECRET", "--key=SECRET", "SECRET", "--config", "{SECRET}"]"#;
    let entry = format!(r#"{{"command": "npx", "args": {args}, "env": {{"TOKEN": "/SECRET"}}}}"#);
    home.write("mcp.json", format!("{{\"mcpServers\": {{\r\n\"pg\": {entry} // SECRET\r\n}}}}"));
    for command in [INSTALL, UNINSTALL] {
        let output = home.succeeds(&command);
        assert!(!output.contains("SECRET") && !output.contains("\\r") && !output.contains('\r'), "{output}");
        assert!(output.contains(r#""mcp", "--name", "pg", "--runs", "named", "--", "npx", "-y""#), "{output}");
    }
}
