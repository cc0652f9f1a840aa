//! Names of other systems in the ledger's alphabet: up to 128 ASCII letters, digits and `. _ : / @ # -`.

use std::borrow::Cow;

use assent_ledger::hash::sha256;
use assent_proto::v1;

/// Longest name in the ledger, in bytes.
const NAME_BYTES_MAX: usize = 128;
/// Hexadecimal digits of the digest that ends a shortened name.
const DIGEST_DIGITS: usize = 32;

fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"._:/@#-".contains(&byte)
}

/// Whether the ledger accepts a name as it is.
pub fn is_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_plain)
}

/// The byte that `#XX` at the start of a text stands for.
fn escape_at(text: &[u8]) -> Option<u8> {
    let digit = |byte: u8| char::from(byte).to_digit(16).filter(|_| !byte.is_ascii_lowercase());
    let [b'#', high, low, ..] = text else { return None };
    let byte = u8::try_from(digit(*high)? * 16 + digit(*low)?).ok()?;
    (byte == b'#' || !is_plain(byte)).then_some(byte)
}

/// The name under which policies and the record know a tool. Each byte outside the alphabet becomes `#XX`, so `Scan file` is `Scan#20file`; a name
/// that is still too long ends in `#00` and a digest. No two tools get the same name.
pub fn policy_name(tool: &str) -> Cow<'_, str> {
    let bytes = tool.as_bytes();
    let needs_escape = |at: usize, byte: u8| !is_plain(byte) || bytes.get(at..).and_then(escape_at).is_some();
    if tool.len() <= NAME_BYTES_MAX && !tool.bytes().enumerate().any(|(at, byte)| needs_escape(at, byte)) {
        return tool.into();
    }
    let mut name = String::new();
    for (at, byte) in tool.bytes().enumerate().take(NAME_BYTES_MAX + 1) {
        if needs_escape(at, byte) { name.push_str(&format!("#{byte:02X}")) } else { name.push(char::from(byte)) }
    }
    if name.len() > NAME_BYTES_MAX || tool.contains('\0') {
        name.truncate(NAME_BYTES_MAX - DIGEST_DIGITS - "#00".len());
        name.push_str("#00");
        name.extend(sha256(&[bytes]).to_string().chars().take(DIGEST_DIGITS));
    }
    name.into()
}

/// The tool that a policy means by a name: the inverse of [`policy_name`] for names that were not shortened.
pub fn tool_name(name: &str) -> String {
    let (mut bytes, mut rest) = (Vec::new(), name.as_bytes());
    while let Some(first) = rest.first() {
        let escaped = escape_at(rest);
        bytes.push(escaped.unwrap_or(*first));
        rest = rest.get(if escaped.is_some() { 3 } else { 1 }..).unwrap_or_default();
    }
    String::from_utf8(bytes).unwrap_or_else(|_| name.to_owned())
}

/// A text that only describes something, such as a host or a client, with `-` for each character outside the alphabet.
pub fn descriptive_name(text: &str) -> String {
    let plain = |c: char| if u8::try_from(c).is_ok_and(is_plain) { c } else { '-' };
    text.chars().map(plain).take(NAME_BYTES_MAX).collect()
}

/// A taint label: a source such as `web`, and its origin such as a host.
pub fn label(source: &str, origin: &str) -> v1::TaintLabel {
    let origin = if origin.is_empty() { "-".to_owned() } else { descriptive_name(origin) };
    v1::TaintLabel { source: source.to_owned(), origin, ..v1::TaintLabel::default() }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_tool_gets_a_distinct_name_that_the_ledger_accepts() {
        for (tool, name) in [
            ("get_weather", "get_weather"),
            ("C#build#41", "C#build#41"),
            ("Scan file", "Scan#20file"),
            ("Scan#20file", "Scan#2320file"),
            ("größe", "gr#C3#B6#C3#9Fe"),
        ] {
            assert_eq!((policy_name(tool).as_ref(), tool_name(name).as_str()), (name, tool));
        }
        let long = ["x".repeat(129), "x".repeat(130), "天".repeat(40), "天".repeat(41), "a\0b".to_owned()];
        let names: BTreeSet<String> = long.iter().map(|tool| policy_name(tool).into_owned()).collect();
        assert_eq!(names.len(), long.len());
        assert!(names.iter().all(|name| is_name(name) && policy_name(name) != *name), "{names:?}");
    }
}
