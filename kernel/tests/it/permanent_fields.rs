//! `docs/reference/permanent-fields.md` lists every entry type and every text field of the golden vectors.

use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::event::EventBody;
use assent_ledger::ids::Time;
use assent_ledger::json::{Value, parse};

const PAGE: &str = include_str!("../../../docs/reference/permanent-fields.md");
const EVENTS: &str = include_str!("../../../testdata/vectors/kernel/events.jsonl");

/// Adds the paths of the strings below `value`, except for numbers, hashes, signatures and times.
fn text_fields(path: &str, value: &Value, found: &mut BTreeSet<String>) {
    match value {
        // A taint label is listed as a whole.
        Value::Map(fields) if fields.contains_key("confidence_milli") => drop(found.insert(path.to_owned())),
        Value::Map(fields) => {
            for (name, value) in fields {
                text_fields(format!("{path}.{name}").trim_start_matches('.'), value, found);
            }
        }
        Value::List(items) => items.iter().for_each(|item| text_fields(path, item, found)),
        Value::Str(text) => {
            let is_hex = text.len() >= 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            if !is_hex && value.as_decimal().is_none() && text.parse::<Time>().is_err() {
                found.insert(path.to_owned());
            }
        }
        _ => {}
    }
}

/// The entry types and fields that a page omits.
fn missing(page: &str) -> Vec<String> {
    let mut fields: BTreeMap<&str, BTreeSet<String>> =
        EventBody::KINDS.iter().map(|kind| (*kind, BTreeSet::new())).collect();
    for vector in EVENTS.lines().map(|line| parse(line.as_bytes()).unwrap()) {
        let (kind, _) = vector.get("name").unwrap().as_str().unwrap().rsplit_once('-').unwrap();
        text_fields("", vector.get("value").unwrap(), fields.get_mut(kind).unwrap());
    }
    let mut missing = Vec::new();
    for (kind, fields) in fields {
        let mut cells = page.lines().filter_map(|line| line.strip_prefix("| `")?.split_once(" |"));
        let Some((_, row)) = cells.find(|(kinds, _)| kinds.split('`').any(|listed| listed == kind)) else {
            missing.push(kind.to_owned());
            continue;
        };
        let unlisted = fields.iter().filter(|field| !row.contains(&format!("`{field}`")));
        missing.extend(unlisted.map(|field| format!("{kind}: {field}")));
    }
    missing
}

#[test]
fn the_page_lists_every_entry_type_and_text_field() {
    assert_eq!(missing(PAGE), [""; 0], "add these to docs/reference/permanent-fields.md");
}

#[test]
fn an_omission_is_found() {
    assert_eq!(missing(&PAGE.replace("`assent.run.step`", "`other`")), ["assent.run.step"]);
    assert_eq!(missing(&PAGE.replace("`effects.span_id`", "")), ["dare.policy.decision: effects.span_id"]);
}
