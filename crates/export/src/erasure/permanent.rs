//! Finds a text in the fields of entries, which cannot be erased.

use std::collections::BTreeMap;

use assent_calls::TextSearch;
use assent_ledger::entry::EntryView;
use serde_json::Value;

/// The names of an entry's fields that contain a text, each with whether it is a whole word or number there.
pub fn matching_fields(entry: &EntryView<'_>, texts: &TextSearch) -> BTreeMap<String, bool> {
    let mut fields = BTreeMap::new();
    for (field, text) in [("run_id", &entry.run_id), ("trace_id", &entry.trace_id), ("actor", &entry.actor)] {
        text.iter().for_each(|text| note(text, field, texts, &mut fields));
    }
    // Most bodies need no parsing.
    if find(entry.body, texts).is_some() {
        collect(&serde_json::from_str(entry.body).unwrap_or_default(), "body", texts, &mut fields);
    }
    fields
}

/// Whether the best occurrence is whole. The SDKs escape a name's other characters as `#XX`, and a run's id after `esc#`.
fn find(text: &str, texts: &TextSearch) -> Option<bool> {
    let unescaped = text.contains('#').then(|| text.replace("esc#", " ").replace('#', "%"));
    [Some(text), unescaped.as_deref()].into_iter().filter_map(|text| Some(texts.find(text?.as_bytes())?.is_whole)).max()
}

fn note(text: &str, path: &str, texts: &TextSearch, fields: &mut BTreeMap<String, bool>) {
    // Short texts occur by chance inside hashes, times and generated ids.
    let is_generated = || text.len() >= 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
    if let Some(is_whole) = find(text, texts).filter(|is_whole| *is_whole || !is_generated()) {
        *fields.entry(path.to_owned()).or_default() |= is_whole;
    }
}

fn collect(value: &Value, path: &str, texts: &TextSearch, fields: &mut BTreeMap<String, bool>) {
    match value {
        Value::String(text) => note(text, path, texts, fields),
        Value::Array(items) => items.iter().for_each(|item| collect(item, path, texts, fields)),
        Value::Object(members) => {
            members.iter().for_each(|(name, member)| collect(member, &format!("{path}.{name}"), texts, fields));
        }
        _ => {}
    }
}
