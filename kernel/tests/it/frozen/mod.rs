//! What kernel version 1 means, as `testdata/vectors/kernel/README.md` promises it: the bytes of every kind of command, event, state key
//! and record, and small worlds with all that came of them.
//!
//! `ASSENT_BLESS=1` adds what is missing and never writes over what is there: a difference needs a new kernel version.

mod audit;
mod commands;
mod events;
mod events_of_agents;
mod events_of_calls;
mod facts;
mod heads;
mod identity;
mod lifecycle;
mod numbers;
mod parts;
mod people;
mod policies;
mod quotas;
mod records;
mod records_of_calls;
mod records_of_runs;
mod retention;
mod signing;
mod state;
mod worlds;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::path::PathBuf;

use assent_ledger::json::{Value, parse};

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../testdata/vectors/kernel")
}

fn blessing() -> bool {
    std::env::var_os("ASSENT_BLESS").is_some_and(|value| value == "1")
}

/// Compares what is made with the vectors of a file: a line of canonical JSON for each name. Gives what is stored.
fn compare(file: &str, made: &BTreeMap<String, Value>) -> BTreeMap<String, Value> {
    let path = folder().join(file);
    let text = std::fs::read_to_string(&path).unwrap_or_default();
    let mut stored: BTreeMap<String, Value> = text.lines().map(vector).collect();
    for (name, made) in made {
        if blessing() {
            stored.entry(name.clone()).or_insert_with(|| made.clone());
        }
        let known = stored.get(name).unwrap_or_else(|| panic!("{name} has no vector; ASSENT_BLESS=1 adds it"));
        assert_eq!(shown(known), shown(made), "{name}: version 1 never changes; this needs a new kernel version");
    }
    assert_eq!(stored.len(), made.len(), "{file} has vectors that nothing makes any more");
    if blessing() {
        let line =
            |(name, value): (&String, &Value)| Value::map([("name", Value::str(&**name)), ("value", value.clone())]);
        let lines = stored.iter().map(|vector| shown(&line(vector)) + "\n");
        std::fs::write(path, lines.collect::<String>()).unwrap();
    }
    stored
}

/// Values of which every kind has its bytes.
struct Family<T> {
    file: &'static str,
    /// Every kind there is; each needs an example.
    kinds: BTreeSet<&'static str>,
    kind: fn(&T) -> &'static str,
    write: fn(&T) -> Value,
    /// Reads what was stored for an example.
    read: fn(&T, &Value) -> T,
}

impl<T: PartialEq + Debug> Family<T> {
    /// Each example is written to the stored bytes, and read back from them.
    fn check(&self, examples: &[T]) {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        let name = |example| {
            let count = counts.entry((self.kind)(example)).or_default();
            *count += 1;
            format!("{}-{count}", (self.kind)(example))
        };
        let names: Vec<String> = examples.iter().map(name).collect();
        assert_eq!(counts.into_keys().collect::<BTreeSet<_>>(), self.kinds, "every kind has an example");
        let made = names.iter().cloned().zip(examples.iter().map(self.write)).collect();
        let stored = compare(self.file, &made);
        for (name, example) in names.iter().zip(examples) {
            assert_eq!((self.read)(example, &stored[name]), *example, "{name}");
        }
    }
}

fn vector(line: &str) -> (String, Value) {
    let line = parse(line.as_bytes()).unwrap();
    (line.get("name").unwrap().as_str().unwrap().to_owned(), line.get("value").unwrap().clone())
}

fn shown(value: &Value) -> String {
    String::from_utf8(value.to_bytes().unwrap()).unwrap()
}

fn unhex(value: &Value) -> Vec<u8> {
    let text = value.as_str().unwrap();
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}
