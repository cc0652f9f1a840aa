//! The few labelled arguments by which a list tells calls apart. A gist is never enough to approve a call.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::value::RawValue;

use crate::limits::{GIST_ARGUMENTS, GIST_ARGUMENTS_COMPARED, GIST_CHARS};

/// An argument with a shortened name and value.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Excerpt {
    name: String,
    value: String,
}

/// The gist of each call, given as its tool and arguments. Arguments that differ among the calls of a tool come first.
pub fn of(calls: &[(&str, &[u8])]) -> Vec<Vec<Excerpt>> {
    let calls: Vec<_> = calls.iter().map(|(tool, arguments)| (*tool, members(arguments))).collect();
    let mut peers: BTreeMap<(&str, &str), BTreeSet<&str>> = BTreeMap::new();
    for (tool, members) in &calls {
        for (name, value) in members {
            peers.entry((tool, name)).or_default().insert(value);
        }
    }
    let gist = |(tool, members): &(&str, Vec<(String, String)>)| {
        let with_peers = members.iter().filter_map(|(name, value)| Some((name, value, peers.get(&(*tool, name))?)));
        let mut members: Vec<_> = with_peers.collect();
        members.sort_by_key(|(.., peers)| peers.len() == 1);
        let excerpts = members.into_iter().take(GIST_ARGUMENTS).map(|(name, value, peers)| Excerpt {
            name: shorten(name, 0),
            value: shorten(value, shared_prefix(value, peers)),
        });
        excerpts.collect()
    };
    calls.iter().map(gist).collect()
}

/// The members of a JSON object in their recorded order. Numbers keep all their digits.
fn members(arguments: &[u8]) -> Vec<(String, String)> {
    let members: BTreeMap<String, &RawValue> = serde_json::from_slice(arguments).unwrap_or_default();
    let mut members: Vec<_> = members.into_iter().collect();
    // Each raw value is a slice of the arguments.
    members.sort_by_key(|(_, value)| value.get().as_ptr());
    let text = |value: &RawValue| serde_json::from_str(value.get()).unwrap_or_else(|_| value.get().to_owned());
    members.into_iter().take(GIST_ARGUMENTS_COMPARED).map(|(name, value)| (name, text(value))).collect()
}

/// The most leading characters that a value shares with another one, which is one of its neighbours in sort order.
fn shared_prefix<'a>(value: &'a str, peers: &BTreeSet<&'a str>) -> usize {
    let neighbours = peers.range(..value).next_back().into_iter().chain(peers.range(value..).nth(1));
    neighbours.map(|peer| peer.chars().zip(value.chars()).take_while(|(a, b)| a == b).count()).max().unwrap_or(0)
}

/// A part of the text that includes the character at `position`, with an ellipsis at each cut.
fn shorten(text: &str, position: usize) -> String {
    let length = text.chars().count();
    let start = if position < GIST_CHARS { 0 } else { position - GIST_CHARS / 2 };
    let start = start.min(length.saturating_sub(GIST_CHARS));
    let dots = |is_cut: bool| is_cut.then_some('…');
    let part = text.chars().skip(start).take(GIST_CHARS);
    dots(start > 0).into_iter().chain(part).chain(dots(start + GIST_CHARS < length)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(calls: &[&str]) -> Vec<String> {
        let calls: Vec<_> = calls.iter().map(|arguments| ("tool", arguments.as_bytes())).collect();
        let line = |gist: Vec<Excerpt>| Vec::from_iter(gist.iter().map(|it| format!("{}={}", it.name, it.value)));
        of(&calls).into_iter().map(|gist| line(gist).join(" ")).collect()
    }

    #[test]
    fn long_values_are_cut_where_they_differ() {
        let call = |year| format!(r#"{{"mode":"x","path":"/srv/données/customers/exports/{year}/invoices/all.csv"}}"#);
        assert_eq!(
            lines(&[&call(2025), &call(2026)]),
            ["path=…/exports/2025/invoices/a… mode=x", "path=…/exports/2026/invoices/a… mode=x"]
        );
    }

    #[test]
    fn order_and_digits_are_kept() {
        assert_eq!(lines(&[r#"{"z":1.10,"a":[1e2]}"#, "[1]", ""]), ["z=1.10 a=[1e2]", "", ""]);
    }
}
