//! The form in which a condition compares strings and keys.

use std::borrow::Cow;

use unicode_normalization::{UnicodeNormalization, is_nfc};

/// The rules by which a condition reads arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reading {
    /// As a policy does: text in NFC, and `args` for the arguments.
    Policy,
    /// As `report/1` did: text by code point, and `args` as a key.
    Literal,
}

impl Reading {
    /// A text as it is compared.
    pub fn text(self, text: &str) -> Cow<'_, str> {
        if self == Reading::Literal { Cow::Borrowed(text) } else { normalized(text) }
    }
}

/// A text as a policy compares it: in NFC.
pub fn normalized(text: &str) -> Cow<'_, str> {
    if text.is_ascii() || is_nfc(text) { Cow::Borrowed(text) } else { Cow::Owned(text.nfc().collect()) }
}
