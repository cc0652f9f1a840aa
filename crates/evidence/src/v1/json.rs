//! Indents JSON without interpreting it: numbers, escapes, key order and duplicate keys stay as recorded.

use super::html::escape;

/// Deeper documents are shown unindented, which keeps the output linear in the input.
const DEPTH_MAX: usize = 16;
const WHITESPACE: [char; 4] = [' ', '\t', '\n', '\r'];
const PUNCTUATION: [char; 6] = ['{', '}', '[', ']', ',', ':'];

/// A JSON object or array as indented HTML. Returns `None` for any other text, in which white space may be significant.
pub fn indented(text: &str) -> Option<String> {
    let tokens = tokens(text)?;
    let (mut out, mut open, mut previous) = (String::new(), Vec::new(), "");
    if !matches!(tokens.first(), Some(&("{" | "["))) {
        return None;
    }
    for token in tokens {
        let (is_close, follows_open) = (matches!(token, "}" | "]"), matches!(previous, "{" | "["));
        let follows_value = !follows_open && !matches!(previous, "" | "," | ":");
        let needs_value = is_close || matches!(token, "," | ":");
        let is_misplaced = needs_value != follows_value && !(is_close && follows_open);
        if is_misplaced || (open.is_empty() && !previous.is_empty()) || (is_close && open.pop() != Some(token)) {
            return None;
        }
        if previous == "," || follows_open != is_close {
            out.push('\n');
            out.push_str(&"  ".repeat(open.len()));
        }
        match token {
            ":" => out.push_str(": "),
            // Isolation keeps right-to-left letters from reordering the key and its value.
            _ if !token.is_ascii() => out.push_str(&format!("<bdi>{}</bdi>", escape(token))),
            _ => out.push_str(&escape(token)),
        }
        match token {
            "{" | "[" if open.len() == DEPTH_MAX => return None,
            "{" => open.push("}"),
            "[" => open.push("]"),
            _ => {}
        }
        previous = token;
    }
    open.is_empty().then_some(out)
}

fn tokens(text: &str) -> Option<Vec<&str>> {
    let (mut tokens, mut rest) = (Vec::new(), text.trim_start_matches(WHITESPACE));
    while !rest.is_empty() {
        let length = if rest.starts_with(PUNCTUATION) {
            1
        } else if rest.starts_with('"') {
            string_length(rest)?
        } else {
            rest.find(|c: char| !c.is_ascii_alphanumeric() && !"+-.".contains(c)).filter(|length| *length > 0)?
        };
        let (token, after) = rest.split_at_checked(length)?;
        tokens.push(token);
        rest = after.trim_start_matches(WHITESPACE);
    }
    Some(tokens)
}

/// Length of the string at the start of the text, including both quotes.
fn string_length(text: &str) -> Option<usize> {
    let mut bytes = text.bytes().enumerate().skip(1);
    loop {
        match bytes.next()? {
            (at, b'"') => return Some(at + 1),
            (_, b'\\') => drop(bytes.next()),
            _ => {}
        }
    }
}

/// The same JSON with `\u` escapes of non-ASCII characters decoded. ASCII stays escaped, so the structure cannot change.
pub fn unescaped(text: &str) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some((plain, escaped)) = rest.find('\\').and_then(|at| rest.split_at_checked(at)) {
        out.push_str(plain);
        let units = [0, 6].map(|at| code_unit(escaped.get(at..)?));
        let decoded = char::decode_utf16(units.into_iter().map_while(|unit| unit)).next().and_then(Result::ok);
        let (text, length) = match decoded.filter(|c| !c.is_ascii()) {
            Some(c) => (c.to_string(), 6 * c.len_utf16()),
            None if escaped.starts_with("\\\\") => ("\\\\".to_owned(), 2),
            None => ("\\".to_owned(), 1),
        };
        out.push_str(&text);
        rest = escaped.get(length..).unwrap_or_default();
    }
    out + rest
}

fn code_unit(text: &str) -> Option<u16> {
    let digits = text.strip_prefix("\\u")?.get(..4).filter(|digits| digits.bytes().all(|b| b.is_ascii_hexdigit()))?;
    u16::from_str_radix(digits, 16).ok()
}
