//! Test: every `assent …` command that the programs and the SDKs quote exists, with the flags that are quoted.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs;
use std::path::{Path, PathBuf};

use clap::CommandFactory;

const SOURCES: [&str; 12] = [
    "client/src",
    "crates/bundles/src",
    "crates/mcp/src",
    "crates/scenario/src",
    "sdk/rust/src",
    "gateway/src",
    "kernel/src",
    "node/src",
    "crates/requests/src",
    "verifier/src",
    "sdk/python/src",
    "sdk/typescript/src",
];

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// The first word of a command line that is neither a subcommand nor a flag where it should be one.
fn unknown_word<'a>(cli: &clap::Command, line: &'a str) -> Option<&'a str> {
    let mut command = cli;
    let mut after_flag = false;
    for word in line.split_whitespace().take_while(|word| *word != "--") {
        if let Some(flag) = word.strip_prefix("--") {
            let flag = flag.split('=').next().unwrap_or_default();
            if !command.get_arguments().any(|argument| argument.get_long() == Some(flag)) {
                return Some(word);
            }
            after_flag = true;
        } else if let Some(subcommand) = command.find_subcommand(word) {
            command = subcommand;
        } else if !after_flag && command.has_subcommands() && word.chars().all(|c| c.is_ascii_lowercase() || c == '-') {
            return Some(word);
        }
    }
    None
}

#[test]
fn every_quoted_command_exists() {
    let mut cli = crate::Cli::command();
    cli.build();
    assert_eq!(unknown_word(&cli, "approval answer ID"), Some("answer"));
    assert_eq!(unknown_word(&cli, "calls show {id} --full"), Some("--full"));
    let (root, mut checked) = (Path::new(env!("CARGO_MANIFEST_DIR")).join(".."), 0);
    for file in SOURCES.iter().flat_map(|source| files(&root.join(source))) {
        let text = fs::read_to_string(&file).unwrap_or_default();
        for rest in text.split("`assent ").skip(1) {
            let line = rest.split(['`', '\\', '"', '\n']).next().unwrap_or_default();
            assert_eq!(unknown_word(&cli, line), None, "{}: assent {line}", file.display());
            checked += 1;
        }
    }
    assert!(checked > 50, "only {checked} commands were found");
}
