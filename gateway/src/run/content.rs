//! Turns the bytes that a tool returns into JSON that redaction can read.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use encoding_rs::{Encoding, UTF_8};
use serde_json::json;
use serde_json::value::RawValue;

use super::invocation::raw;

/// Bytes as a JSON string if they are text, and as `{"base64": …}` otherwise. Under `redact` the latter is withheld.
pub fn text_or_base64(bytes: &[u8]) -> Box<RawValue> {
    decode(bytes, None).map_or_else(|| base64(bytes), |text| raw(&text))
}

/// Bytes that cannot be decoded.
pub fn base64(bytes: &[u8]) -> Box<RawValue> {
    raw(&json!({"base64": BASE64.encode(bytes)}))
}

/// An HTTP body: JSON with its digits unchanged, text in the charset of its `content-type`, or base64.
pub fn body(bytes: &[u8], content_type: &str) -> Box<RawValue> {
    let decoded =
        decode(bytes, charset(content_type)).or_else(|| decode(bytes, Some(&declared_charset(bytes, content_type)?)));
    let Some(text) = decoded else { return base64(bytes) };
    let is_json = content_type.to_ascii_lowercase().contains("json");
    is_json
        .then(|| serde_json::from_str(text.trim_start_matches('\u{feff}')).ok())
        .flatten()
        .unwrap_or_else(|| raw(&text))
}

/// The charset that an HTML or XML document declares in its first kibibyte.
fn declared_charset(bytes: &[u8], content_type: &str) -> Option<String> {
    let is_markup = ["html", "xml"].iter().any(|kind| content_type.to_ascii_lowercase().contains(kind));
    let head = String::from_utf8_lossy(bytes.get(..1_024).unwrap_or(bytes)).to_ascii_lowercase();
    let (_, value) = head.split_once("charset=").or(head.split_once("encoding=")).filter(|_| is_markup)?;
    let label = value
        .trim_start_matches(['"', '\''])
        .split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c))
        .next()?;
    // A declaration that is readable as ASCII cannot be right about UTF-16.
    Encoding::for_label(label.as_bytes()).is_some_and(Encoding::is_ascii_compatible).then_some(label.to_owned())
}

/// The `charset` parameter of a content type.
pub fn charset(content_type: &str) -> Option<&str> {
    let mut parameters = content_type.split(';').skip(1).filter_map(|parameter| parameter.split_once('='));
    let (_, value) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
    Some(value.trim().trim_matches('"'))
}

/// Bytes as text, by their byte order mark, else by `charset`, else as UTF-8. A UTF-8 file keeps its byte order mark, so that it can be written
/// back unchanged.
pub fn decode<'a>(bytes: &'a [u8], charset: Option<&str>) -> Option<Cow<'a, str>> {
    let (encoding, skipped) = match (Encoding::for_bom(bytes), charset) {
        (Some((encoding, _)), None) if encoding == UTF_8 => (UTF_8, 0),
        (Some(marked), _) => marked,
        (None, Some(label)) => match Encoding::for_label(label.as_bytes()) {
            Some(encoding) => (encoding, 0),
            // In UTF-7 and its like, plain ASCII can spell other text.
            None if label.to_ascii_lowercase().contains("utf-7") => return None,
            None => (UTF_8, 0),
        },
        (None, None) => (UTF_8, 0),
    };
    encoding.decode_without_bom_handling_and_without_replacement(bytes.get(skipped..)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_is_decoded_by_its_charset_and_keeps_its_digits() {
        let digits = r#"{"wei":123456789012345678901,"ether":1.234567890123456789}"#;
        for (bytes, content_type, expected) in [
            (&b"M\xfcller"[..], "text/csv; Charset=\"ISO-8859-1\"", r#""Müller""#),
            (b"\xff\xfeM\0\xfc\0", "text/plain", r#""Mü""#),
            (b"M\xfcller", "text/csv", r#"{"base64":"TfxsbGVy"}"#),
            (b"+ADQ-", "text/plain; charset=utf-7", r#"{"base64":"K0FEUS0="}"#),
            (b"\xef\xbb\xbf[1]\r\n", "application/json", "[1]"),
            (b"<meta charset='latin1'>\xfc", "text/html", r#""<meta charset='latin1'>ü""#),
            (b"{", "application/json", r#""{""#),
            (digits.as_bytes(), "application/problem+JSON", digits),
        ] {
            assert_eq!(body(bytes, content_type).get(), expected);
        }
    }
}
