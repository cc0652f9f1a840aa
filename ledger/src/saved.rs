//! Small files as people save them: with a byte order mark, in UTF-16, with the line ends of another system, without the last one.

/// The text of such a file, its lines ending as they were written by us; `None` when it is no text.
pub fn text(bytes: &[u8]) -> Option<String> {
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes)?,
        [0xef, 0xbb, 0xbf, rest @ ..] => core::str::from_utf8(rest).ok()?.to_owned(),
        _ => core::str::from_utf8(bytes).ok()?.to_owned(),
    };
    let mut text = text.replace("\r\n", "\n");
    if !text.is_empty() && !text.ends_with('\n') {
        text.push('\n');
    }
    Some(text)
}

fn wide(bytes: &[u8], unit: impl Fn([u8; 2]) -> u16) -> Option<String> {
    let (units, rest) = bytes.as_chunks::<2>();
    let units: Vec<u16> = units.iter().map(|pair| unit(*pair)).collect();
    String::from_utf16(&units).ok().filter(|_| rest.is_empty())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]
    use super::*;

    #[test]
    fn however_it_was_saved_the_text_is_the_same() {
        let clean = "first\nsecond\n";
        let utf16 = |order: fn(u16) -> [u8; 2]| "\u{feff}first\r\nsecond".encode_utf16().flat_map(order).collect();
        let files: [Vec<u8>; 5] = [
            clean.into(),
            "first\r\nsecond\r\n".into(),
            "\u{feff}first\nsecond".into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ];
        for bytes in files {
            assert_eq!(text(&bytes).unwrap(), clean);
        }
        assert_eq!(text(&[0xff, 0xfe, 0x61]), None);
        assert_eq!(text(&[0x80]), None);
    }
}
