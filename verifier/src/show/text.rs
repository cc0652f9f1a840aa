//! An entry as people and programs read it. What agents wrote stays text: no character of it moves the cursor or ends a line.

use core::fmt::Write as _;
use std::collections::BTreeMap;

use assent_calls::is_hidden;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::json::{Value, parse};

use crate::terminal::counted;

/// Above the rows.
pub const HEAD: &str =
    "     SEQ  TIME                         TENANT            TYPE                          VERDICT   TOOL OR ACTOR\n";

/// One line for an entry.
pub fn row(view: &EntryView<'_>) -> String {
    let body = view.body_value().ok();
    let field = |name| body.as_ref().and_then(|body| body.get(name)?.as_str()).unwrap_or_default();
    let what = match field("tool") {
        "" => view.actor.as_deref().unwrap_or_default(),
        tool => tool,
    };
    let (seq, time, tenant, kind) = (view.seq.0, view.time.to_string(), shown(view.tenant), shown(view.kind));
    let line =
        format!("{seq:>8}  {time:<27}  {tenant:<16}  {kind:<28}  {:<8}  {}", shown(field("verdict")), shown(what));
    format!("{}\n", line.trim_end())
}

/// Everything that an entry says.
pub fn full(view: &EntryView<'_>, leaf: &[u8], opened: &BTreeMap<Hash, Vec<u8>>) -> String {
    let mut text = String::new();
    let mut line = |name: &str, value: &str| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{name:<10}{}", shown(value));
    };
    line("seq", &view.seq.to_string());
    line("time", &view.time.to_string());
    line("type", view.kind);
    line("tenant", view.tenant);
    line("event", &view.event_id);
    for (name, value) in [("run", &view.run_id), ("trace", &view.trace_id), ("actor", &view.actor)] {
        if let Some(value) = value {
            line(name, value);
        }
    }
    line("leaf hash", &leaf_hash(leaf).to_string());
    line("body", &assent_time::with_readable_times(view.body));
    for payload in view.payloads() {
        let said = format!(
            "{} {} ({}, {})",
            payload.role,
            payload.commitment,
            payload.content_type,
            counted(payload.length, "byte")
        );
        line("payload", &said);
        if let Some(bytes) = opened.get(&payload.commitment) {
            line("", &core::str::from_utf8(bytes).map_or_else(|_| hex(bytes), str::to_owned));
        }
    }
    text
}

/// The same as canonical JSON: the leaf as it is, and each payload that could be opened as `text`, or as `hex` where it is none.
pub fn json(view: &EntryView<'_>, leaf: &[u8], opened: &BTreeMap<Hash, Vec<u8>>) -> String {
    let payload = |(commitment, bytes): (&Hash, &Vec<u8>)| {
        let content = match core::str::from_utf8(bytes) {
            Ok(text) => ("text", Value::str(text)),
            Err(_) => ("hex", Value::str(hex(bytes))),
        };
        Value::map([("commitment", Value::from(*commitment)), content])
    };
    let value = Value::map([
        ("leaf", parse(leaf).unwrap_or_else(|_| Value::str(hex(leaf)))),
        ("leaf_hash", Value::from(leaf_hash(leaf))),
        ("payloads", Value::List(opened.iter().map(payload).collect())),
        ("seq", Value::decimal(view.seq.0)),
    ]);
    // A leaf was read a moment ago, and the keys around it are narrow: writing cannot fail.
    format!("{}\n", String::from_utf8(value.to_bytes().unwrap_or_default()).unwrap_or_default())
}

fn shown(text: &str) -> String {
    let escaped = |c: char| if is_hidden(c) { c.escape_default().collect() } else { c.to_string() };
    text.chars().map(escaped).collect()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}
