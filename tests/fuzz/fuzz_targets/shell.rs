//! Any text as a command line under the coding-agent preset: it gets the same outcome twice, and never hides a push on the line before it.
#![no_main]

use std::sync::LazyLock;

use assent_kernel::bundle::{Call, CompiledBundle, compile, presets};
use assent_kernel::shell::questions;
use assent_kernel::value::{Value, parse_object};
use assent_kernel::verdict::Verdict;
use libfuzzer_sys::fuzz_target;

const ARGS: &[u8] = br##"{"workspace":{"cwd":"/h/p","project":"/h/p","home":"/h","temporary":["/tmp"],"protected":["/h/t"],"links":{"/h/p/l":"/etc"},
    "files":["/h/p/f"],"scripts":{"/h/p/s":"./s $1","/h/p/p":"#!/bin/python","/h/p/u":null}}}"##;

static PRESET: LazyLock<CompiledBundle> = LazyLock::new(|| {
    compile(presets().iter().find(|preset| preset.name == "coding-agent").unwrap().source.as_bytes()).unwrap()
});

fuzz_target!(|line: &str| {
    let decide = |line: String| {
        let mut args = parse_object(ARGS).unwrap();
        args.set("command", Value::String(line));
        PRESET.evaluate(&Call { subject: "agent", tool: PRESET.tool("shell").unwrap(), args: &args })
    };
    assert_eq!(decide(line.to_owned()), decide(line.to_owned()));
    assert_ne!(decide(format!("git push\n{line}")).verdict, Verdict::Allow);
    assert!(questions(line, r#"{"cwd":"/h/p","home":"/h"}"#).iter().all(|(_, path)| path.starts_with('/')));
});
