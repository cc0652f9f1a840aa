//! Passing over a usual value quickly: one that is canonical and has no escapes and no long numbers. For any other the scanner reads it
//! again, and says what is wrong.

use super::{KEY, PLAIN};
use crate::limits::JSON_DEPTH_MAX;

/// Numbers of so many digits lie below 2^53.
const DIGITS_MAX: usize = 15;

/// What follows the value at the start of `bytes`, which stands below `depth` containers.
#[inline(always)]
pub(super) fn usual(bytes: &[u8], depth: usize) -> Option<&[u8]> {
    match bytes {
        [b'"', rest @ ..] => rest.get(PLAIN.prefix(rest)..)?.strip_prefix(b"\""),
        [b'{', rest @ ..] if depth < JSON_DEPTH_MAX => rest.strip_prefix(b"}").or_else(|| fields(rest, depth + 1)),
        [b'[', rest @ ..] if depth < JSON_DEPTH_MAX => rest.strip_prefix(b"]").or_else(|| items(rest, depth + 1)),
        _ => bytes.strip_prefix(b"true").or_else(|| bytes.strip_prefix(b"false")).or_else(|| number(bytes)),
    }
}

fn fields(mut rest: &[u8], depth: usize) -> Option<&[u8]> {
    let mut last: &[u8] = &[];
    loop {
        rest = rest.strip_prefix(b"\"")?;
        let (key, behind) = rest.split_at_checked(KEY.prefix(rest))?;
        // Most keys differ in their first byte.
        if last.first() >= key.first() && last.iter().ge(key) {
            return None;
        }
        last = key;
        match usual(behind.strip_prefix(b"\":")?, depth)? {
            [b',', more @ ..] => rest = more,
            end => return end.strip_prefix(b"}"),
        }
    }
}

fn items(mut rest: &[u8], depth: usize) -> Option<&[u8]> {
    loop {
        match usual(rest, depth)? {
            [b',', more @ ..] => rest = more,
            end => return end.strip_prefix(b"]"),
        }
    }
}

#[inline(always)]
fn number(bytes: &[u8]) -> Option<&[u8]> {
    match bytes.split_at_checked(bytes.iter().position(|byte| !byte.is_ascii_digit())?)? {
        ([] | [b'0', _, ..], _) => None,
        (digits, rest @ [b',' | b']' | b'}', ..]) if digits.len() <= DIGITS_MAX => Some(rest),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::Scanner;

    /// Whether it passes over a text; if so, the scanner reads the same bytes as a value.
    fn passes(text: &[u8]) -> bool {
        let Some(rest) = usual(text, 0) else { return false };
        let mut scanner = Scanner::new(text).unwrap();
        assert!(scanner.value().is_ok() && scanner.at() == text.len() - rest.len(), "{}", text.escape_ascii());
        true
    }

    #[test]
    fn it_passes_over_nothing_that_the_scanner_refuses() {
        let text = br#"{"a":[0,10,999999999999999,[],{}],"ab":{"b":true,"c":false},"b_key_of_some_length":"a text of some length"}"#;
        assert!(passes(text));
        for at in 0..text.len() {
            assert!(!passes(&text[..at]));
            passes(&[&text[..at], &text[at + 1..]].concat());
            for (byte, replaced) in (0..128).flat_map(|byte| [(byte, 0), (byte, 1)]) {
                passes(&[&text[..at], &[byte], &text[at + replaced..]].concat());
            }
        }
        for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
            let nested = |depth| passes((open.repeat(depth) + "1" + &close.repeat(depth)).as_bytes());
            assert!(nested(JSON_DEPTH_MAX) && !nested(JSON_DEPTH_MAX + 1));
        }
    }
}
