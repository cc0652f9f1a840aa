//! Texts are compared in one normal form (NFC): a Mac spells `ö` with two characters where others need one, and both name the same folder.

use std::borrow::Cow;

use unicode_normalization::{UnicodeNormalization, is_nfc};

use super::meaning::Meaning;
use crate::value::{Object, Value};

impl Meaning {
    /// A text as it is compared.
    pub(super) fn text(self, text: &str) -> Cow<'_, str> {
        if self.is_normal(text) { Cow::Borrowed(text) } else { Cow::Owned(text.nfc().collect()) }
    }

    /// A file's text without the byte order mark that Windows writes before it.
    pub(super) fn unmarked(self, text: &str) -> &str {
        if self == Meaning::First { text } else { text.strip_prefix('\u{feff}').unwrap_or(text) }
    }

    /// The same of bytes that need not be a text.
    pub(super) fn unmarked_bytes(self, bytes: &[u8]) -> &[u8] {
        if self == Meaning::First { bytes } else { bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes) }
    }

    /// Arguments as they are compared.
    pub(super) fn arguments(self, args: &Object) -> Cow<'_, Object> {
        let is_normal = |(name, value): (&str, &Value)| self.is_normal(name) && self.is_normal_value(value);
        let is_borrowed = self == Meaning::First || args.iter().all(is_normal);
        if is_borrowed { Cow::Borrowed(args) } else { Cow::Owned(self.object(args)) }
    }

    fn is_normal(self, text: &str) -> bool {
        self == Meaning::First || text.is_ascii() || is_nfc(text)
    }

    fn is_normal_value(self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.is_normal(text),
            Value::Array(elements) => elements.iter().all(|element| self.is_normal_value(element)),
            Value::Object(members) => {
                members.iter().all(|(name, value)| self.is_normal(name) && self.is_normal_value(value))
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => true,
        }
    }

    /// Any value as it is compared.
    pub(super) fn value(self, value: &Value) -> Value {
        match value {
            _ if self == Meaning::First => value.clone(),
            Value::String(text) => Value::String(self.text(text).into_owned()),
            Value::Array(elements) => Value::Array(elements.iter().map(|element| self.value(element)).collect()),
            Value::Object(members) => Value::Object(self.object(members)),
            other => other.clone(),
        }
    }

    fn object(self, members: &Object) -> Object {
        let named = |name: fn(Meaning, &str) -> String| {
            Object::new(members.iter().map(|(text, value)| (name(self, text), self.value(value))).collect())
        };
        // Two names that are one in normal form stay two: which of them a tool would read is not known.
        named(|meaning, text| meaning.text(text).into_owned())
            .or_else(|_| named(|_, text| text.to_owned()))
            .unwrap_or_default()
    }
}

/// A text in the normal form in which new bundles compare it.
pub(crate) fn compared_text(text: &str) -> Cow<'_, str> {
    Meaning::Second.text(text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::parse_object;

    fn object(text: &str) -> Object {
        parse_object(text.as_bytes()).unwrap()
    }

    #[test]
    fn both_spellings_of_a_text_are_one() {
        let args = object("{\"path\": \"/srv/Lo\u{308}hne\", \"o\u{308}\": [{\"to\": \"e\u{301}\"}, 1.50, null]}");
        let normal = object("{\"path\": \"/srv/L\u{f6}hne\", \"\u{f6}\": [{\"to\": \"\u{e9}\"}, 1.50, null]}");
        assert_eq!(*Meaning::Second.arguments(&args), normal);
        assert!(matches!(Meaning::Second.arguments(&normal), Cow::Borrowed(_)));
        assert!(matches!(Meaning::First.arguments(&args), Cow::Borrowed(_)));
        assert_eq!(Meaning::Second.text("\u{1100}\u{1161}"), "\u{ac00}");
    }

    #[test]
    fn names_that_would_become_one_stay_two() {
        let args = object("{\"o\u{308}\": 1, \"\u{f6}\": \"o\u{308}\"}");
        assert_eq!(*Meaning::Second.arguments(&args), object("{\"o\u{308}\": 1, \"\u{f6}\": \"\u{f6}\"}"));
    }
}
