//! Finds a text in the fields of entries, which cannot be erased.

use std::collections::BTreeSet;

use assent_calls::TextSearch;
use assent_ledger::entry::EntryView;
use serde_json::Value;

/// The names of an entry's fields that contain a text.
pub fn matching_fields(entry: &EntryView<'_>, texts: &TextSearch, is_partial_match: bool) -> BTreeSet<String> {
    let matches = |text: &str| texts.find(text.as_bytes()).is_some_and(|found| found.is_whole || is_partial_match);
    let envelope = [("run_id", &entry.run_id), ("trace_id", &entry.trace_id), ("actor", &entry.actor)];
    let named = envelope.into_iter().filter(|(_, text)| text.as_deref().is_some_and(matches));
    let mut fields: BTreeSet<String> = named.map(|(field, _)| field.to_owned()).collect();
    // Most bodies need no parsing.
    if texts.find(entry.body.as_bytes()).is_some() {
        collect(&serde_json::from_str(entry.body).unwrap_or_default(), "body", &matches, &mut fields);
    }
    fields
}

fn collect(value: &Value, path: &str, matches: &dyn Fn(&str) -> bool, fields: &mut BTreeSet<String>) {
    match value {
        Value::String(text) if matches(text) => {
            fields.insert(path.to_owned());
        }
        Value::Array(items) => items.iter().for_each(|item| collect(item, path, matches, fields)),
        Value::Object(members) => {
            members.iter().for_each(|(name, member)| collect(member, &format!("{path}.{name}"), matches, fields));
        }
        _ => {}
    }
}
