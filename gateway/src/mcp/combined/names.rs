//! The names and URIs that the combined endpoint offers. Each follows from the configuration and the original name, never from what else a server lists.
//!
//! Model APIs accept 64 letters, digits, `_` and `-`. A server's tool is `SERVER__TOOL`; neither `SERVER` nor the gateway's own tools contain `__`.

use std::collections::BTreeMap;

use assent_ledger::hash::sha256;

use crate::config::Config;

const NAME_BYTES_MAX: usize = 64;
const PREFIX_BYTES_MAX: usize = 24;
const SEPARATOR: &str = "__";
/// Precedes the digest in a shortened name. No escape looks like it, because UTF-8 lacks that byte.
const SHORTENED: &str = "-FF";
const DIGEST_DIGITS: usize = 10;
/// A server's resource is `assent:SERVER:URI`. URL parsers do not normalize such an opaque path.
const SCHEME: &str = "assent:";

/// The names of one configuration.
pub struct Names {
    /// The gateway's own tools, by their offered name.
    own: BTreeMap<String, String>,
    /// The servers, by their prefix.
    servers: BTreeMap<String, String>,
    unprefixed: Option<String>,
}

/// A server's tool or prompt.
#[derive(Debug, PartialEq, Eq)]
pub struct Target<'a> {
    /// The server.
    pub server: &'a str,
    /// The server's name for it; absent if it was shortened, so that only the server's list has it.
    pub name: Option<String>,
}

fn hex_byte(digits: &[u8]) -> Option<u8> {
    let digits = digits.get(..2).filter(|pair| pair.iter().all(|digit| matches!(digit, b'0'..=b'9' | b'A'..=b'F')))?;
    u8::from_str_radix(core::str::from_utf8(digits).ok()?, 16).ok()
}

/// A name in the accepted alphabet and length: `.` becomes `--`, and other bytes `-XX`. A name that `is_first` can precede the separator.
fn escaped(name: &str, is_first: bool, most: usize) -> String {
    let (mut text, mut rest) = (String::new(), name.as_bytes());
    while let Some((byte, after)) = rest.split_first().filter(|_| text.len() <= most) {
        let is_plain = match byte {
            b'-' => after.first().is_some_and(u8::is_ascii_alphanumeric) && hex_byte(after).is_none(),
            b'_' => !is_first || after.first().is_some_and(|next| *next != b'_'),
            _ => byte.is_ascii_alphanumeric(),
        };
        match byte {
            _ if is_plain => text.push(char::from(*byte)),
            b'.' => text += "--",
            _ => text.extend(["-", &hex::encode_upper([*byte])]),
        }
        rest = after;
    }
    if (1..=most).contains(&text.len()) {
        return text;
    }
    text.truncate(most - SHORTENED.len() - DIGEST_DIGITS);
    format!("{}{SHORTENED}{:.DIGEST_DIGITS$}", text.trim_end_matches('-'), sha256(&[name.as_bytes()]).to_string())
}

/// The inverse of [`escaped`], unless the name was shortened.
fn unescaped(text: &str) -> Option<String> {
    let (mut name, mut rest) = (Vec::new(), text.as_bytes());
    while let Some((byte, after)) = rest.split_first() {
        let (byte, skipped) = match (byte, after.first(), hex_byte(after)) {
            (b'-', Some(b'-'), _) => (b'.', 1),
            (b'-', _, Some(byte)) => (byte, 2),
            _ => (*byte, 0),
        };
        name.push(byte);
        rest = after.get(skipped..)?;
    }
    String::from_utf8(name).ok()
}

fn prefix(server: &str) -> String {
    escaped(server, true, PREFIX_BYTES_MAX)
}

impl Names {
    /// The names of a configuration's tools and servers.
    pub fn new(config: &Config) -> Names {
        Names::of(config.tools.keys(), config.mcp.keys(), config.unprefixed_server.clone())
    }

    fn of<'a>(
        tools: impl Iterator<Item = &'a String>,
        servers: impl Iterator<Item = &'a String>,
        unprefixed: Option<String>,
    ) -> Names {
        Names {
            own: tools.map(|tool| (escaped(tool, true, NAME_BYTES_MAX), tool.clone())).collect(),
            servers: servers.map(|server| (prefix(server), server.clone())).collect(),
            unprefixed,
        }
    }

    /// The gateway's own tools: the configured name by the offered one.
    pub const fn own(&self) -> &BTreeMap<String, String> {
        &self.own
    }

    /// The offered name of a server's tool or prompt.
    pub fn offered(&self, server: &str, name: &str) -> String {
        let is_free = |bare: &String| !bare.contains(SEPARATOR) && !self.own.contains_key(bare);
        let bare = (self.unprefixed.as_deref() == Some(server)).then(|| escaped(name, false, NAME_BYTES_MAX));
        bare.filter(is_free).unwrap_or_else(|| {
            let head = prefix(server) + SEPARATOR;
            format!("{head}{}", escaped(name, false, NAME_BYTES_MAX - head.len()))
        })
    }

    /// The server's tool or prompt that is offered under a name.
    pub fn target(&self, offered: &str) -> Option<Target<'_>> {
        if offered.len() > NAME_BYTES_MAX || self.own.contains_key(offered) {
            return None;
        }
        let (server, rest) = match offered.split_once(SEPARATOR) {
            Some((prefix, rest)) => (self.servers.get(prefix)?, rest),
            None => (self.unprefixed.as_ref()?, offered),
        };
        match unescaped(rest) {
            Some(name) => (self.offered(server, &name) == offered).then_some(Target { server, name: Some(name) }),
            None => rest.contains(SHORTENED).then_some(Target { server, name: None }),
        }
    }

    /// The offered URI, or URI template, of a server's resource.
    pub fn offered_uri(&self, server: &str, uri: &str) -> String {
        // A client's URL parser may trim a URI, and changes the case of its scheme.
        let looks_prefixed = || uri.parse::<url::Url>().is_ok_and(|url| url.as_str().starts_with(SCHEME));
        match self.unprefixed.as_deref() == Some(server) && !uri.starts_with(SCHEME) && !looks_prefixed() {
            true => uri.to_owned(),
            false => format!("{SCHEME}{}:{uri}", prefix(server)),
        }
    }

    /// The server of an offered URI, and that server's URI.
    pub fn resource<'a>(&self, offered: &'a str) -> Option<(&str, &'a str)> {
        let Some(rest) = offered.strip_prefix(SCHEME) else { return Some((self.unprefixed.as_deref()?, offered)) };
        let (prefix, uri) = rest.split_once(':')?;
        Some((self.servers.get(prefix)?, uri))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Every text of up to `length` of these parts.
    fn texts(length: usize) -> Vec<String> {
        let parts = ["a", "_", "-", ".", "2D", "FF", "é"];
        let longer = |texts: &Vec<String>| {
            Some(texts.iter().flat_map(|text| parts.map(|part| format!("{text}{part}"))).collect::<Vec<_>>())
        };
        std::iter::successors(Some(vec![String::new()]), longer).take(length + 1).flatten().collect()
    }

    #[test]
    fn names_are_accepted_distinct_and_lead_back() {
        let long = ["x".repeat(64), "x".repeat(65), format!("{}.{}", "x".repeat(50), "y".repeat(50))];
        let (servers, tools) = ([texts(2), long.to_vec()].concat(), [texts(4), long.to_vec()].concat());
        let own: Vec<String> = tools.iter().step_by(2).cloned().collect();
        let names = Names::of(own.iter(), servers.iter(), Some("a".to_owned()));
        let mut all: BTreeSet<String> = names.own().keys().cloned().collect();
        assert_eq!(all.len(), own.len());
        for (server, tool) in servers.iter().flat_map(|server| tools.iter().map(move |tool| (server, tool))) {
            let offered = names.offered(server, tool);
            let target = names.target(&offered).unwrap();
            let is_right = target.name.as_ref().map_or(tool.is_empty() || tool.len() > 50, |name| name == tool);
            assert!(target.server == server && is_right, "{server} {tool} {offered} {target:?}");
            assert!(all.insert(offered), "{server} {tool}");
        }
        let is_accepted = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
        assert!(all.iter().all(|name| (1..=64).contains(&name.len()) && name.chars().all(is_accepted)));
    }

    #[test]
    fn usual_names_stay_readable() {
        let (own, servers) = (["orders.get".to_owned()], ["wiki".to_owned(), "my_files".to_owned()]);
        let names = Names::of(own.iter(), servers.iter(), Some("wiki".to_owned()));
        assert!(names.own().contains_key("orders--get"));
        assert_eq!(names.offered("my_files", "get-sum"), "my_files__get-sum");
        assert_eq!([names.offered("wiki", "find"), names.offered("wiki", "orders.get")], ["find", "wiki__orders--get"]);
        assert_eq!(names.target("my_files__-61"), None, "a tool has one name");
        for (server, uri) in [("my_files", "file:///a"), ("wiki", "file:///a"), ("wiki", "assent:my_files:file:///a")] {
            assert_eq!(names.resource(&names.offered_uri(server, uri)), Some((server, uri)));
        }
    }
}
