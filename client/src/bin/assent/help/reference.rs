//! Test: `docs/reference/cli.md` is what the command definitions generate. `ASSENT_BLESS=1` rewrites it.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs;
use std::path::Path;

use clap::{Arg, Command};

use crate::help;

const INTRODUCTION: &str = "# Command line reference

The commands of `assent`, generated from their help. For `assentd`, `assent-verify`, `assent-gateway` and `assent-console`, see [Other programs](programs.md).
";

/// Help text as Markdown. Code spans stay as they are.
fn markdown(text: &str) -> String {
    let escaped = |part: &str| part.replace('*', "\\*").replace('<', "\\<").replace('$', "\\$");
    let parts = text.split('`').enumerate().map(|(at, part)| if at % 2 == 0 { escaped(part) } else { part.to_owned() });
    parts.collect::<Vec<_>>().join("`")
}

/// Lines of free text; indented ones become a list of code.
fn notes(text: &str) -> String {
    let line = |line: &str| line.strip_prefix("  ").map_or_else(|| markdown(line), |code| format!("- `{code}`"));
    text.lines().map(|text| line(text) + "\n").collect()
}

fn spelling(argument: &Arg) -> String {
    let name = argument.get_value_names().and_then(<[_]>::first).filter(|_| argument.get_action().takes_values());
    let short = argument.get_short().map(|short| format!("-{short}, "));
    let flag = argument.get_long().map(|long| format!("{}--{long}", short.unwrap_or_default()));
    let separator = argument.is_last_set().then(|| "--".to_owned());
    flag.into_iter().chain(separator).chain(name.map(ToString::to_string)).collect::<Vec<_>>().join(" ")
}

fn item(argument: &Arg) -> String {
    let mut text = markdown(&argument.get_help().unwrap().to_string());
    if argument.get_action().takes_values() {
        let value = |value: &clap::builder::PossibleValue| match value.get_help() {
            Some(help) => format!("`{}` ({})", value.get_name(), markdown(&help.to_string())),
            None => format!("`{}`", value.get_name()),
        };
        let values: Vec<String> = argument.get_possible_values().iter().map(value).collect();
        text.extend((!values.is_empty()).then(|| format!(". Values: {}", values.join(", "))));
        let defaults: Vec<_> = argument.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
        let has_default = !defaults.is_empty() && !argument.is_hide_default_value_set();
        text.extend(has_default.then(|| format!(" [default: `{}`]", defaults.join(" "))));
    }
    format!("- `{}`{}: {text}\n", spelling(argument), if argument.is_required_set() { " (required)" } else { "" })
}

fn items<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let is_listed =
        |argument: &&Arg| !argument.is_hide_set() && !["help", "version"].contains(&argument.get_id().as_str());
    arguments.filter(is_listed).map(item).collect()
}

/// The section of a command, and those of its subcommands.
fn sections(parent: &str, command: &Command) -> String {
    let path = format!("{parent} {}", command.get_name());
    let arguments = items(command.get_arguments().filter(|argument| !argument.is_global_set()));
    let parts = [
        format!("{} {path}\n", "#".repeat(path.split(' ').count() + 1)),
        format!("{}.\n", markdown(&command.get_about().unwrap().to_string())),
        arguments,
        command.get_after_help().map(|text| notes(&text.to_string())).unwrap_or_default(),
    ];
    let own = parts.into_iter().filter(|part| !part.is_empty()).map(|part| format!("\n{part}"));
    let subcommands = command.get_subcommands().filter(|sub| !sub.is_hide_set() && sub.get_name() != "help");
    own.chain(subcommands.map(|subcommand| sections(&path, subcommand))).collect()
}

fn page() -> String {
    let mut cli = crate::cli_definition();
    cli.build();
    let (mut contents, mut body) = (String::new(), String::new());
    for (heading, commands) in help::groups(&cli) {
        let link = |command: &&Command| format!("[{0}](#assent-{0})", command.get_name());
        contents.push_str(&format!("| {heading} | {} |\n", commands.iter().map(link).collect::<Vec<_>>().join(", ")));
        body.push_str(&format!("\n## {heading}\n"));
        body.extend(commands.iter().map(|command| sections("assent", command)));
    }
    let (globals, notes) = (items(cli.get_arguments()), notes(help::NOTES));
    format!("{INTRODUCTION}\n| For | Commands |\n|---|---|\n{contents}\n## Global options\n\n{globals}\n{notes}{body}")
}

#[test]
fn the_reference_page_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/cli.md");
    if std::env::var_os("ASSENT_BLESS").is_some() {
        fs::write(&path, page()).unwrap();
    }
    let is_current = fs::read_to_string(&path).unwrap() == page();
    assert!(is_current, "docs/reference/cli.md is stale: ASSENT_BLESS=1 cargo test --workspace --bin assent reference");
}
