//! Decodes escapes wherever they occur. The text need not be valid JSON, HTML or a URL: results are often truncated or embedded.

use unicode_normalization::char::compose;

/// The longest HTML character reference that is decoded, in bytes.
const REFERENCE_BYTES_MAX: usize = 10;
const NAMED_REFERENCES: [(&str, char); 13] = [
    ("amp", '&'),
    ("lt", '<'),
    ("gt", '>'),
    ("quot", '"'),
    ("apos", '\''),
    ("rsquo", '’'),
    ("nbsp", ' '),
    ("shy", '\u{ad}'),
    ("szlig", 'ß'),
    ("oslash", 'ø'),
    ("Oslash", 'Ø'),
    ("aelig", 'æ'),
    ("AElig", 'Æ'),
];
const ALPHABET: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
/// The names after a letter in references such as `&uuml;`.
const ACCENTS: [(&str, char); 8] = [
    ("grave", '\u{300}'),
    ("acute", '\u{301}'),
    ("circ", '\u{302}'),
    ("tilde", '\u{303}'),
    ("uml", '\u{308}'),
    ("ring", '\u{30a}'),
    ("caron", '\u{30c}'),
    ("cedil", '\u{327}'),
];

/// The meaning of an escape.
enum Unit {
    Char(char),
    /// A byte of UTF-8 or of Latin-1.
    Byte(u8),
}

/// Bytes as text; those that are not UTF-8 are read as Latin-1.
pub fn text(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().copied().map(char::from));
    }
    text
}

/// A text with one level of escapes decoded; `None` if it has none.
pub fn once(encoded: &str) -> Option<String> {
    let (mut rest, mut bytes, mut is_changed) = (encoded.as_bytes(), Vec::new(), false);
    while let Some(at) = rest.iter().position(|byte| matches!(byte, b'\\' | b'%' | b'&')) {
        let (plain, from_escape) = rest.split_at(at);
        bytes.extend_from_slice(plain);
        let found = escape(from_escape);
        is_changed |= found.is_some();
        let (unit, length) = found.or_else(|| Some((Unit::Byte(*from_escape.first()?), 1)))?;
        match unit {
            Unit::Char(c) => bytes.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
            Unit::Byte(byte) => bytes.push(byte),
        }
        rest = from_escape.get(length..)?;
    }
    is_changed.then(|| text(&[&bytes, rest].concat()))
}

/// A text with the values of `"base64"` keys decoded; `None` if it has none. The SDKs record bytes that are not UTF-8 in that form.
pub fn base64(encoded: &str) -> Option<String> {
    const KEY: &str = "\"base64\"";
    let mut parts = encoded.split(KEY);
    let (mut decoded, mut is_changed) = (parts.next()?.to_owned(), false);
    for part in parts {
        let value = part.trim_start().strip_prefix(':').and_then(|rest| rest.trim_start().strip_prefix('"'));
        let Some(value) = value else {
            decoded.extend([KEY, part]);
            continue;
        };
        let (mut bytes, mut bits, mut length) = (Vec::new(), 0_u32, 0_usize);
        for sextet in value.bytes().map_while(|byte| ALPHABET.iter().zip(0..).find(|(known, _)| **known == byte)) {
            (bits, length) = (bits << 6 | sextet.1, length + 1);
            // Each character after the first of a group of four completes a byte.
            bytes.extend((length % 4 != 1).then(|| (bits >> (length * 6 % 8)).to_le_bytes()).map(|[low, ..]| low));
        }
        decoded.extend(["\"", &text(&bytes), value.get(length..)?]);
        is_changed = true;
    }
    is_changed.then_some(decoded)
}

/// The first character of a text, as far as one escape tells. Further levels of escapes repeat the backslash.
pub fn first_char(text: &str) -> Option<char> {
    let backslashes = text.bytes().take_while(|byte| *byte == b'\\').count();
    match escape(text.as_bytes().get(backslashes.saturating_sub(1)..)?) {
        Some((Unit::Char(c), _)) => Some(c),
        Some((Unit::Byte(byte), _)) => Some(char::from(byte)),
        None => text.chars().next(),
    }
}

/// The escape at the start of some bytes, and its length.
fn escape(bytes: &[u8]) -> Option<(Unit, usize)> {
    let byte = |digits: &[u8]| u8::try_from(hexadecimal(digits, 2)?).ok().map(Unit::Byte);
    Some(match bytes {
        [b'%', digits @ ..] => (byte(digits)?, 3),
        [b'\\', b'x', digits @ ..] => (byte(digits)?, 4),
        [b'\\', b'u', digits @ ..] => match (hexadecimal(digits, 4)?, digits.get(4..)?) {
            (high @ 0xd800..0xdc00, [b'\\', b'u', digits @ ..]) => {
                let low = hexadecimal(digits, 4).filter(|low| (0xdc00..0xe000).contains(low))?;
                (Unit::Char(char::from_u32(0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00))?), 12)
            }
            (unit, _) => (Unit::Char(char::from_u32(unit)?), 6),
        },
        [b'\\', b'n' | b'r' | b't' | b'f' | b'b', ..] => (Unit::Char(' '), 2),
        [b'\\', quoted @ (b'"' | b'\'' | b'\\' | b'/'), ..] => (Unit::Byte(*quoted), 2),
        [b'&', rest @ ..] => {
            let length = rest.iter().take(REFERENCE_BYTES_MAX).position(|byte| *byte == b';')?;
            (Unit::Char(reference(str::from_utf8(rest.get(..length)?).ok()?)?), length + 2)
        }
        _ => return None,
    })
}

fn hexadecimal(digits: &[u8], count: usize) -> Option<u32> {
    digits.get(..count)?.iter().try_fold(0, |value, digit| Some(value * 16 + char::from(*digit).to_digit(16)?))
}

fn reference(name: &str) -> Option<char> {
    if let Some(number) = name.strip_prefix('#') {
        let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |digits| (digits, 16));
        return char::from_u32(u32::from_str_radix(digits, radix).ok()?);
    }
    let among = |table: &[(&str, char)], name: &str| table.iter().find(|row| row.0 == name).map(|row| row.1);
    among(&NAMED_REFERENCES, name).or_else(|| compose(name.chars().next()?, among(&ACCENTS, name.get(1..)?)?))
}
