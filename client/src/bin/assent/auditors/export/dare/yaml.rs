//! JSON as block YAML that YAML 1.1 and 1.2 parsers read alike. It works on tokens, so that numbers keep every digit.

use assent_sdk::json::{self, TokenKind};

/// Names that YAML 1.1 reads as booleans or null.
const RESERVED: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];
/// YAML limits an implicit key to 1,024 characters.
const IMPLICIT_KEY_BYTES_MAX: usize = 1_000;

/// One document from a valid JSON object.
pub fn document(title: &str, object: &str) -> String {
    let mut out = format!("--- # {title}");
    // For each open container, whether it is a list.
    let mut open: Vec<bool> = Vec::new();
    let mut tokens = json::tokens(object).peekable();
    while let Some(token) = tokens.next() {
        let line = format!("\n{}", "  ".repeat(open.len().saturating_sub(1)));
        if open.last() == Some(&true) && token.kind != TokenKind::Close {
            out += &format!("{line}-");
        }
        match token.kind {
            TokenKind::Open => match tokens.next_if(|next| next.kind == TokenKind::Close) {
                Some(close) => out += &format!(" {}{}", token.text, close.text),
                None => open.push(token.text == "["),
            },
            TokenKind::Close => drop(open.pop()),
            TokenKind::Name => match key(&token.string()) {
                key if key.len() > IMPLICIT_KEY_BYTES_MAX => out += &format!("{line}? {key}{line}:"),
                key => out += &format!("{line}{key}:"),
            },
            TokenKind::String => out += &format!(" {}", quoted(&token.string())),
            TokenKind::Number => out += &format!(" {}", number(token.text)),
            TokenKind::Literal => out += &format!(" {}", token.text),
        }
    }
    out + "\n"
}

fn key(name: &str) -> String {
    let is_word =
        name.starts_with(|c: char| c.is_ascii_lowercase()) && name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    if is_word && !RESERVED.contains(&name) { name.to_owned() } else { quoted(name) }
}

/// Every string is quoted, so that `no`, `1:30` and `2026-01-01` stay text.
fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    for c in json::quoted(text).chars().skip(1) {
        match c {
            '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => {
                out += &format!("\\u{:04x}", u32::from(c));
            }
            c => out.push(c),
        }
    }
    out
}

/// YAML 1.1 reads an exponent only after a decimal point, and only with a sign.
fn number(text: &str) -> String {
    let Some((digits, exponent)) = text.split_once(['e', 'E']) else { return text.to_owned() };
    let point = if digits.contains('.') { "" } else { ".0" };
    let sign = if exponent.starts_with(['+', '-']) { "" } else { "+" };
    format!("{digits}{point}e{sign}{exponent}")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn text_stays_text_and_structure_is_kept() {
        let value = json!({
            "no": ["no", "1:30", "~", "a\n--- b", "\u{85}\u{2028}\u{7f}😀\"\\", ""], "<<": {"": [[], {}, [[1], {"a": null}]]},
            "k".repeat(2_000): {"b": true},
        });
        assert_eq!(serde_saphyr::from_str::<Value>(&document("T", &value.to_string())).unwrap(), value);
        let numbers = document("T", r#"{"a": 1e5, "b": 12345678901234567890123}"#);
        assert_eq!(numbers, "--- # T\na: 1.0e+5\nb: 12345678901234567890123\n");
    }
}
