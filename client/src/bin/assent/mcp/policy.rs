//! The first policy of a wrapped server: everything runs and is recorded. What it says of each tool is guessed from how the server lists it.

use std::collections::BTreeMap;

use assent_client::guard::is_name;
use assent_client::mcp::{Declared, Guess};

/// Most tools in a bundle.
const TOOLS_MAX: usize = 2_000;
/// Longest name that a bundle can hold.
const NAME_CHARS_MAX: usize = 128;

/// Action, category and risk as a bundle names them.
const fn terms(guess: Guess) -> (&'static str, Option<(&'static str, &'static str)>) {
    match guess {
        Guess::Read => ("read", Some(("read", "low"))),
        Guess::Write => ("write", Some(("reversible_write", "medium"))),
        Guess::Destroy => ("write", Some(("irreversible_write", "high"))),
        Guess::Send => ("send", Some(("external_effect", "high"))),
        Guess::Nothing => ("call", None),
    }
}

/// The bundle for a server's environment, with the tools by their [policy names](assent_client::guard::policy_name). `version` tells it from
/// earlier ones.
pub fn first_policy(tenant: &str, name: &str, version: &str, tools: &BTreeMap<String, Declared>) -> String {
    let mut text = format!(
        "# Made by `assent mcp` from what the server {name} says of its tools.\n\
         # Every call runs and is recorded. To have the policy enforced, correct the guesses, write rules, and set mode and unknown_tools to\n\
         # enforce and deny. Then: assent policy activate FILE --tenant {tenant} --environment {name}\n\
         name: \"{name}\"\nversion: \"{version}\"\nmode: observe\nunknown_tools: observe\n"
    );
    let held: Vec<_> = tools.iter().filter(|(tool, _)| is_name(tool)).collect();
    text.push_str(if held.is_empty() { "tools: []\n" } else { "tools:\n" });
    for (tool, declared) in held.iter().take(TOOLS_MAX) {
        let (action, guessed) = terms(declared.guess);
        text.push_str(&format!("  - name: \"{tool}\"\n    class: \"{name}\"\n    action: {action} # a guess\n"));
        if let Some((category, risk)) = guessed {
            text.push_str(&format!("    category: {category} # a guess\n    risk_tier: {risk} # a guess\n"));
        }
        text.push_str("    schema: {type: object} # any arguments\n");
        text.push_str(&format!(
            "    # pin: {} # denies the call once the server declares the tool otherwise\n",
            declared.digest
        ));
    }
    text.push_str(&format!(
        "principals:\n  - subject: \"*\"\n    capabilities: [{{class: \"{name}\", actions: [\"*\"]}}]\n\
         rules:\n  - {{id: everything, match: {{}}, decision: allow}}\n"
    ));
    text
}

/// A name for the server of a command: that of its package, image or script.
pub fn name_of(command: &[String]) -> String {
    const LAUNCHERS: &str =
        "npx npm node bunx bun deno pnpm yarn dlx uv uvx pipx python python3 docker podman run exec tool env sh bash";
    // What many scripts are called: the folder above tells more.
    const COMMON: &str = "index main server cli app dist build out src lib bin";
    let is_one_of = |list: &str, word: &str| list.split(' ').any(|known| known == word);
    let words = command.iter().filter(|word| !word.starts_with('-'));
    let names = words.filter_map(|word| {
        let mut names = word.rsplit('/').map(bare).filter(|name| name.chars().any(char::is_alphanumeric));
        let last = names.next()?;
        if is_one_of(COMMON, &last) { names.find(|name| !is_one_of(COMMON, name)).or(Some(last)) } else { Some(last) }
    });
    let mut names = names.peekable();
    let first = names.peek().cloned();
    names.find(|name| !is_one_of(LAUNCHERS, name)).or(first).unwrap_or_else(|| "mcp".to_owned())
}

/// A part of a path without version and ending, in characters that a name may have.
fn bare(word: &str) -> String {
    let word = word.split(['@', '=', '[', '>', '<']).next().unwrap_or_default();
    let ends = [".js", ".mjs", ".cjs", ".ts", ".py", ".sh"];
    let word = ends.iter().find_map(|end| word.strip_suffix(end)).unwrap_or(word);
    let plain = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '-' };
    word.chars().map(plain).take(NAME_CHARS_MAX / 2).collect()
}

#[cfg(test)]
mod tests {
    use assent_client::mcp::declared;

    use super::*;

    #[test]
    fn the_first_policy_compiles_and_holds_no_foreign_text() {
        let listed = r#"{"tools":[{"name":"delete-all"},{"name":"odd\" name: [x]\n"}]}"#;
        for tools in [declared(listed), BTreeMap::new()] {
            let policy = first_policy("local", "files", "1", &tools);
            assert!(!policy.contains("odd"), "{policy}");
            let compiled = assent_kernel::bundle::compile(policy.as_bytes());
            assert!(compiled.is_ok(), "{policy}");
        }
    }

    #[test]
    fn a_server_is_named_after_its_package() {
        for (command, name) in [
            ("npx -y @modelcontextprotocol/server-filesystem@2026.1 /data", "server-filesystem"),
            ("uvx mcp-server-git==1.0 --repository x", "mcp-server-git"),
            ("/usr/bin/python3 -m my_server", "my_server"),
            ("python /srv/Mail\u{e9}.py", "Mail-"),
            ("node build/index.js", "index"),
            ("node /srv/server-memory/dist/index.js", "server-memory"),
            ("npx", "npx"),
            ("--", "mcp"),
        ] {
            let command: Vec<String> = command.split(' ').map(str::to_owned).collect();
            assert_eq!(name_of(&command), name);
        }
    }
}
