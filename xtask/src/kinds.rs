//! Refuses entry types that readers spell as strings: they are the constants of `assent_calls::kind`.

use crate::files::{Files, ending};

const TABLE: &str = "crates/calls/src/kind.rs";

/// The sources that may spell a type.
const EXEMPT: &[&str] = &[
    // The writers.
    "kernel/",
    "ledger/",
    "node/",
    // The table, and frozen reading rules.
    TABLE,
    "crates/calls/src/frozen.rs",
    "crates/evidence/src/v1/",
    // DARE's `event_type`, which is no entry type.
    "crates/requests/src/envelope.rs",
    "gateway/src/dare.rs",
    // Receipt checks in the SDK, which depends only on the ledger's formats.
    "sdk/rust/src/trust/check.rs",
    // Forged entries.
    "benches/",
    "crates/testkit/",
];

pub fn check(files: &Files) -> Vec<String> {
    let table = files.get(TABLE).map_or("", String::as_str);
    let kinds: Vec<&str> = table.lines().filter_map(|line| line.split_once(" = ")?.1.strip_suffix(',')).collect();
    let is_reader = |path: &str| !path.contains("tests") && !EXEMPT.iter().any(|start| path.starts_with(start));
    let mut findings = Vec::new();
    for (path, text) in ending(files, &[".rs"]).filter(|(path, _)| is_reader(path)) {
        for (line, number) in text.lines().take_while(|line| *line != "mod tests {").zip(1..) {
            let spelled = kinds.iter().filter(|kind| line.contains(**kind));
            findings.extend(spelled.map(|kind| format!("{path}:{number}: use assent_calls::kind for {kind}")));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_readers_source_is_refused() {
        let (table, source) = ("    VOTE = \"a.vote\",\n", "f(\"a.vote\");\nmod tests {\nf(\"a.vote\");\n");
        let sources = ["client/src/a.rs", "client/tests/it/a.rs", "kernel/src/a.rs"].map(|path| (path, source));
        let files = crate::files::of(&[&[(TABLE, table)], &sources[..]].concat());
        assert_eq!(check(&files), ["client/src/a.rs:1: use assent_calls::kind for \"a.vote\""]);
    }
}
