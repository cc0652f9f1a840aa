//! Finds a text in the fields of entries, which cannot be erased.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::TextSearch;
use assent_ledger::entry::EntryView;
use serde_json::{Value, json};

use crate::terminal::output::counted;

/// For each field that contains the text: the number of entries, and the first one's position.
#[derive(Debug, Default)]
pub struct PermanentFields(BTreeMap<String, (u64, u64)>);

impl PermanentFields {
    /// Counts an entry's matching fields, and returns their names.
    pub fn examine(&mut self, entry: &EntryView<'_>, texts: &TextSearch, is_partial_match: bool) -> BTreeSet<String> {
        let matches = |text: &str| texts.find(text.as_bytes()).is_some_and(|found| found.is_whole || is_partial_match);
        let envelope = [("run_id", &entry.run_id), ("trace_id", &entry.trace_id), ("actor", &entry.actor)];
        let named = envelope.into_iter().filter(|(_, text)| text.as_deref().is_some_and(matches));
        let mut fields: BTreeSet<String> = named.map(|(field, _)| field.to_owned()).collect();
        // Most bodies need no parsing.
        if texts.find(entry.body.as_bytes()).is_some() {
            collect(&serde_json::from_str(entry.body).unwrap_or_default(), "body", &matches, &mut fields);
        }
        for field in &fields {
            self.0.entry(field.clone()).or_insert((0, entry.seq.0)).0 += 1;
        }
        fields
    }

    pub fn to_json(&self) -> Value {
        let field = |(field, (count, seq)): (&String, &(u64, u64))| json!({"field": field, "entries": count, "first_seq": seq.to_string()});
        self.0.iter().map(field).collect()
    }

    /// One line for each field.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(field, (count, seq))| {
            format!("the permanent field {field} has the text, {}, first in entry {seq}", counted(*count, "time"))
        })
    }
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
