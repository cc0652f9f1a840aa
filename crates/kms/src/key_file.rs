//! The file of a log key or storage key: one key per line, plain or wrapped. During a rotation, a storage key's file has further lines that
//! begin with `next` or `previous`.

use assent_ledger::hash::hex32;
use assent_ledger::saved;
use zeroize::Zeroizing;

use crate::limits::KEYS_MAX;
use crate::wrapped::WRAPPED;
use crate::{KeyId, Kms, KmsError, Purpose, Secret, WrappedKey};

const NEXT: &str = "next";
const PREVIOUS: &str = "previous";

/// Why a file is not a key file. No message repeats the file's content.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// Nothing in it looks like a key.
    #[error("it must contain one line of 64 lower-case hexadecimal characters, or a wrapped key")]
    NoKey,
    /// A line is malformed, or contradicts another.
    #[error("{0}")]
    Invalid(String),
}

/// A key as a file stores it.
#[derive(Clone)]
pub enum StoredKey {
    /// In hexadecimal.
    Plain(Secret),
    /// Encrypted by a service.
    Wrapped(WrappedKey),
}

impl StoredKey {
    /// Wraps the key if a service is given.
    pub fn new(key: Secret, purpose: Purpose, kms: Option<&Kms>) -> Result<StoredKey, KmsError> {
        match kms {
            Some(kms) => WrappedKey::wrap(kms, purpose, &key).map(StoredKey::Wrapped),
            None => Ok(StoredKey::Plain(key)),
        }
    }

    /// The key's id.
    pub fn id(&self) -> KeyId {
        match self {
            StoredKey::Plain(key) => KeyId::of(key),
            StoredKey::Wrapped(wrapped) => wrapped.id,
        }
    }

    /// The wrapped form, if the key has one.
    pub const fn wrapped(&self) -> Option<&WrappedKey> {
        if let StoredKey::Wrapped(wrapped) = self { Some(wrapped) } else { None }
    }

    /// The plain key. Calls the service if the key is wrapped.
    pub fn open(&self) -> Result<Secret, KmsError> {
        match self {
            StoredKey::Plain(key) => Ok(key.clone()),
            StoredKey::Wrapped(wrapped) => wrapped.open(),
        }
    }

    fn parse(words: &[&str]) -> Result<StoredKey, String> {
        match words {
            [WRAPPED, ..] => WrappedKey::parse(words).map(StoredKey::Wrapped),
            [digits] => hex32(digits).map(Zeroizing::new).map(StoredKey::Plain).ok_or_else(no_key),
            _ => Err(no_key()),
        }
    }
}

fn no_key() -> String {
    "expected 64 lower-case hexadecimal characters, or a wrapped key".to_owned()
}

/// The keys in a file.
#[derive(Clone)]
pub struct KeyFile {
    /// The key in use.
    pub active: StoredKey,
    /// A storage key that other nodes may already use.
    pub next: Option<StoredKey>,
    /// Storage keys that older data may need.
    pub previous: Vec<StoredKey>,
}

impl From<StoredKey> for KeyFile {
    fn from(active: StoredKey) -> KeyFile {
        KeyFile { active, next: None, previous: Vec::new() }
    }
}

impl KeyFile {
    /// Parses a file as an editor may have saved it. Blank lines are ignored.
    pub fn parse(bytes: &[u8]) -> Result<KeyFile, FormatError> {
        let text = Zeroizing::new(saved::text(bytes).ok_or(FormatError::NoKey)?);
        let (mut active, mut next, mut previous) = (None, None, Vec::new());
        let lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty());
        for (count, (number, line)) in lines.enumerate() {
            let invalid = |what: String| FormatError::Invalid(format!("line {number}: {what}"));
            if count == KEYS_MAX {
                return Err(invalid(format!("a file has at most {KEYS_MAX} keys")));
            }
            let (slot, key) = match line.split_whitespace().collect::<Vec<_>>().as_slice() {
                [PREVIOUS, words @ ..] => {
                    previous.push(StoredKey::parse(words).map_err(invalid)?);
                    continue;
                }
                [NEXT, words @ ..] => (&mut next, StoredKey::parse(words).map_err(invalid)?),
                words if count > 0 || words.first() == Some(&WRAPPED) => {
                    (&mut active, StoredKey::parse(words).map_err(invalid)?)
                }
                words => (&mut active, StoredKey::parse(words).map_err(|_| FormatError::NoKey)?),
            };
            if slot.replace(key).is_some() {
                return Err(invalid(
                    "a file has one active key and at most one next key; begin other lines with `previous`".to_owned(),
                ));
            }
        }
        match active {
            Some(active) => Ok(KeyFile { active, next, previous }),
            None if next.is_none() && previous.is_empty() => Err(FormatError::NoKey),
            None => Err(FormatError::Invalid(
                "no key is active: one line must not begin with `next` or `previous`".to_owned(),
            )),
        }
    }

    /// Checks that the file can be used for `purpose`.
    pub fn check(&self, purpose: Purpose) -> Result<(), FormatError> {
        if let Some(other) = self.keys().filter_map(|(_, key)| key.wrapped()).find(|key| key.purpose != purpose) {
            return Err(FormatError::Invalid(format!(
                "it contains a {} key, but a {purpose} key is needed",
                other.purpose
            )));
        }
        if purpose == Purpose::Log && self.keys().count() > 1 {
            return Err(FormatError::Invalid(
                "a log key's file has one key; list earlier ones in keys.log_earlier".to_owned(),
            ));
        }
        Ok(())
    }

    /// Every key with its state: `active`, `next` or `previous`.
    pub fn keys(&self) -> impl Iterator<Item = (&'static str, &StoredKey)> {
        let others = self.next.iter().map(|key| (NEXT, key)).chain(self.previous.iter().map(|key| (PREVIOUS, key)));
        [("active", &self.active)].into_iter().chain(others)
    }

    /// The file's content. Earlier releases can read a single plain key.
    pub fn to_text(&self) -> Zeroizing<String> {
        let mut text = Zeroizing::new(String::with_capacity(KEYS_MAX * 80));
        for (position, (state, key)) in self.keys().enumerate() {
            if position > 0 {
                text.extend([state, " "]);
            }
            match key {
                StoredKey::Plain(key) => text.push_str(&Zeroizing::new(hex::encode(key.as_slice()))),
                StoredKey::Wrapped(wrapped) => text.push_str(&wrapped.to_string()),
            }
            text.push('\n');
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WRAPPED_LINE: &str = "wrapped storage 0123456789abcdef vault:transit/assent vault:v1:AAAA";

    #[test]
    fn a_file_reads_back_however_it_was_saved() {
        let text = format!("{}\nnext {WRAPPED_LINE}\nprevious {}\n", "0a".repeat(32), "0b".repeat(32));
        let edited = format!("\u{feff}\r\n{}", text.replace('\n', " \r\n\r\n"));
        let wide: Vec<u8> = edited.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes(), text.trim_end().as_bytes(), edited.as_bytes(), &wide] {
            let file = KeyFile::parse(bytes).unwrap();
            assert_eq!(*file.active.open().unwrap(), [10; 32]);
            assert_eq!(*file.to_text(), text);
            assert_eq!(file.check(Purpose::Storage), Ok(()));
        }
    }

    #[test]
    fn errors_name_the_cause_and_never_a_key() {
        let key = "0a".repeat(32);
        for (text, cause) in [
            (String::new(), "64 lower-case"),
            (key.to_uppercase(), "64 lower-case"),
            (format!("{key}\n{key}"), "line 2: a file has one active key"),
            (format!("{key}\n\nprevious {key}0"), "line 3: expected 64"),
            (format!("previous {key}"), "no key is active"),
            (format!("{key}\n{}", format!("previous {key}\n").repeat(8)), "at most 8 keys"),
            (WRAPPED_LINE.replace(" vault:v1", "\nvault:v1"), "on one line"),
            (WRAPPED_LINE.replace("0123", ""), "key id"),
            (WRAPPED_LINE.replace("storage", "log"), "contains a log key, but a storage key is needed"),
        ] {
            let error =
                KeyFile::parse(text.as_bytes()).and_then(|file| file.check(Purpose::Storage)).unwrap_err().to_string();
            assert!(error.contains(cause) && !error.to_lowercase().contains("0a0a"), "{cause}: {error}");
        }
        let two = KeyFile::parse(format!("{key}\nnext {key}").as_bytes()).unwrap();
        assert!(two.check(Purpose::Log).unwrap_err().to_string().contains("keys.log_earlier"));
    }
}
