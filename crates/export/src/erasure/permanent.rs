//! Finds a text in the fields of entries, which cannot be erased.

use std::collections::BTreeMap;

use assent_calls::TextSearch;
use assent_ledger::entry::EntryView;
use serde_json::Value;

const ESCAPED: &str = "esc#";

/// The names of an entry's fields that contain a text, each with whether it is a whole word or number there.
pub fn matching_fields(entry: &EntryView<'_>, texts: &TextSearch, is_partial_match: bool) -> BTreeMap<String, bool> {
    let mut fields = BTreeMap::new();
    let mut note = |text: &str, path: &str| {
        if let Some(is_whole) = find(text, texts).filter(|is_whole| *is_whole || is_partial_match || !is_random(text)) {
            *fields.entry(path.to_owned()).or_default() |= is_whole;
        }
    };
    for (field, text) in [("run_id", &entry.run_id), ("trace_id", &entry.trace_id), ("actor", &entry.actor)] {
        text.iter().for_each(|text| note(text, field));
    }
    // Most bodies need no parsing.
    if entry.body.contains(ESCAPED) || texts.find(entry.body.as_bytes()).is_some() {
        collect(&serde_json::from_str(entry.body).unwrap_or_default(), "body", &mut note);
    }
    fields
}

/// Whether the best occurrence is whole. After `esc#`, the SDKs write the bytes that a run's id cannot have as `#XX`.
fn find(text: &str, texts: &TextSearch) -> Option<bool> {
    let unescaped = text.strip_prefix(ESCAPED).map(|id| id.replace('#', "%"));
    [Some(text), unescaped.as_deref()].into_iter().filter_map(|text| Some(texts.find(text?.as_bytes())?.is_whole)).max()
}

/// Whether a value is a hash, a trace id or a UUID, inside which a short text occurs by chance.
fn is_random(text: &str) -> bool {
    let digits = text.bytes().filter(u8::is_ascii_hexdigit).count();
    matches!((digits, text.matches('-').count(), text.len()), (64, 0, 64) | (32, 0, 32) | (32, 4, 36))
}

fn collect(value: &Value, path: &str, note: &mut impl FnMut(&str, &str)) {
    match value {
        Value::String(text) => note(text, path),
        Value::Array(items) => items.iter().for_each(|item| collect(item, path, note)),
        Value::Object(members) => {
            members.iter().for_each(|(name, member)| collect(member, &format!("{path}.{name}"), note));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_found_inside_ids_and_is_whole_only_there() {
        for (id, text, expected) in [
            ("refund-C-1001", "C-1001", Some(false)),
            ("customer#201001", "1001", Some(false)),
            ("DE02100100109307118603", "9307118603", Some(false)),
            ("esc#Jane#20M#C3#BCller", "jane müller", Some(true)),
        ] {
            assert_eq!(find(id, &TextSearch::new(&[text]).unwrap()), expected, "{id}");
            assert!(!is_random(id));
        }
        assert!(is_random("01912345-6789-7102-8304-05060708090a") && is_random(&"ab".repeat(32)));
    }
}
