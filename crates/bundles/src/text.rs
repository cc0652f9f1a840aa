//! Text files as editors and shells save them: UTF-8 with or without a byte order mark, or UTF-16.

const MARK: char = '\u{feff}';

/// The encoding of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Encoding {
    units: Units,
    has_mark: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Units {
    Utf8,
    Utf16Le,
    Utf16Be,
}

/// Bytes that are not text in a supported encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is neither UTF-8 nor UTF-16; save the file as UTF-8")]
pub struct NotText {
    line: usize,
}

impl Units {
    /// Without a byte order mark the first character tells: in YAML and JSON it is ASCII.
    const fn of(bytes: &[u8]) -> Units {
        match bytes {
            [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => Units::Utf16Le,
            [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => Units::Utf16Be,
            _ => Units::Utf8,
        }
    }
}

impl Encoding {
    /// The bytes of a text in this encoding.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let text: String = self.has_mark.then_some(MARK).into_iter().chain(text.chars()).collect();
        match self.units {
            Units::Utf8 => text.into_bytes(),
            Units::Utf16Le => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Units::Utf16Be => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        }
    }
}

/// A file's text without its byte order mark, and its encoding.
///
/// # Errors
/// When the bytes are in another encoding.
pub fn decode(bytes: &[u8]) -> Result<(String, Encoding), NotText> {
    let units = Units::of(bytes);
    let (text, is_whole) = match units {
        Units::Utf8 => bytes
            .utf8_chunks()
            .next()
            .map_or((String::new(), true), |chunk| (chunk.valid().to_owned(), chunk.invalid().is_empty())),
        Units::Utf16Le => utf16(bytes, u16::from_le_bytes),
        Units::Utf16Be => utf16(bytes, u16::from_be_bytes),
    };
    // UTF-32 looks like UTF-16 with NUL characters.
    let valid = text.split('\0').next().unwrap_or_default();
    if !is_whole || valid.len() < text.len() {
        return Err(NotText { line: valid.matches('\n').count() + 1 });
    }
    let unmarked = text.strip_prefix(MARK);
    Ok((unmarked.unwrap_or(&text).to_owned(), Encoding { units, has_mark: unmarked.is_some() }))
}

/// The text up to the first error, and whether there is none.
fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> (String, bool) {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let text: String = char::decode_utf16(pairs.iter().copied().map(unit)).map_while(Result::ok).collect();
    let is_whole = rest.is_empty() && text.encode_utf16().count() == pairs.len();
    (text, is_whole)
}

/// A sentence to append to a syntax error, if the text has something that copying from a web page leaves; otherwise empty.
pub fn paste_hint(text: &str) -> String {
    let cause = |line: &str| match line.split('#').next().unwrap_or_default() {
        code if code.starts_with("```") => Some("is a Markdown code fence; remove it"),
        code if code.contains('\u{a0}') => Some("has a no-break space (U+00A0); replace it with a plain space"),
        _ => None,
    };
    let found = text.lines().zip(1usize..).find_map(|(line, number)| Some((number, cause(line)?)));
    found.map(|(number, cause)| format!("\nnote: line {number} {cause}")).unwrap_or_default()
}

/// UTF-16 text as UTF-8. All other bytes are unchanged, and so is their hash.
pub fn without_utf16(bytes: Vec<u8>) -> Vec<u8> {
    if Units::of(&bytes) == Units::Utf8 {
        return bytes;
    }
    decode(&bytes).map_or(bytes, |(text, _)| text.into_bytes())
}
