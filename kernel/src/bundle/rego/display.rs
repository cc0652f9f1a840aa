//! Collections as OPA's `sprintf` prints them. A pattern that was written for that text may not match compact JSON.

use core::fmt::Write as _;

use regorus::Value as Rego;

/// The value in Rego's syntax. The meter has bounded its size and depth.
pub(super) fn as_opa(value: &Rego) -> String {
    let mut out = String::new();
    write(value, &mut out);
    out
}

fn write(value: &Rego, out: &mut String) {
    match value {
        Rego::String(text) => quote(text, out),
        Rego::Array(items) => list(['[', ']'], items.iter().map(|item| (None, item)), out),
        Rego::Set(items) if items.is_empty() => out.push_str("set()"),
        Rego::Set(items) => list(['{', '}'], items.iter_sorted().map(|item| (None, item)), out),
        Rego::Object(members) => list(['{', '}'], members.iter_sorted().map(|(key, item)| (Some(key), item)), out),
        scalar => out.push_str(&scalar.to_string()),
    }
}

fn list<'a>([open, close]: [char; 2], items: impl Iterator<Item = (Option<&'a Rego>, &'a Rego)>, out: &mut String) {
    out.push(open);
    for (position, (key, item)) in items.enumerate() {
        if position > 0 {
            out.push_str(", ");
        }
        if let Some(key) = key {
            write(key, out);
            out.push_str(": ");
        }
        write(item, out);
    }
    out.push(close);
}

/// Go's `strconv.Quote`.
fn quote(text: &str, out: &mut String) {
    out.push('"');
    let mut copied = 0;
    for (at, c) in text.char_indices().filter(|(_, c)| is_escaped(*c)) {
        out.push_str(text.get(copied..at).unwrap_or_default());
        copied = at + c.len_utf8();
        // Writing to a string cannot fail.
        let _ = match u32::from(c) {
            0x22 | 0x5c => write!(out, "\\{c}"),
            code @ 7..=13 => write!(out, "\\{}", "abtnvfr".chars().nth(code as usize - 7).unwrap_or(c)),
            code @ ..0x80 => write!(out, "\\x{code:02x}"),
            code @ ..0x1_0000 => write!(out, "\\u{code:04x}"),
            code => write!(out, "\\U{code:08x}"),
        };
    }
    out.extend([text.get(copied..).unwrap_or_default(), "\""]);
}

/// Quotes, backslashes, and the control, format, separator and private characters of Unicode 15. Go also escapes unassigned ones.
///
/// The standard library's tables are not used, because they change with the compiler.
#[rustfmt::skip]
pub(super) const fn is_escaped(c: char) -> bool {
    if c.is_ascii() {
        return matches!(c, '\0'..='\x1f' | '"' | '\\' | '\x7f');
    }
    matches!(
        c as u32,
        0x80..=0xa0 | 0xad | 0x600..=0x605 | 0x61c | 0x6dd | 0x70f | 0x890..=0x891 | 0x8e2 | 0x1680 | 0x180e
            | 0x2000..=0x200f | 0x2028..=0x202f | 0x205f..=0x206f | 0x3000 | 0xe000..=0xf8ff | 0xfeff | 0xfff0..=0xfffb
            | 0x1_10bd | 0x1_10cd | 0x1_3430..=0x1_343f | 0x1_bca0..=0x1_bca3 | 0x1_d173..=0x1_d17a
            | 0xe_0000..=0xe_00ff | 0xf_0000..
    )
}
