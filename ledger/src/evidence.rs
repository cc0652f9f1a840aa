//! A folder of evidence: some entries with all that proves them, for somebody who has nothing else. Whoever made it signs what is in it.

use core::fmt;

use crate::hash::{Hash, sha256};
use crate::ids::{Origin, parse_decimal};
use crate::keys::{Algorithm, PublicKey, SecretKey};
use crate::note::{Note, NoteError, NoteKey};

const VERSION: &str = "assent/evidence/1";
/// Under which name a folder is signed.
const SIGNER: &str = "assent/evidence";

/// The signed list of a folder's files.
pub const CONTENTS: &str = "contents";
/// The ledger's entries about its keys, a line each.
pub const KEYS: &str = "keys.jsonl";
/// The payloads' salts: lines of `<commitment> <salt>`, in hexadecimal.
pub const SALTS: &str = "salts";
/// Proofs, each with its entry, named `<position>.tlog-proof`.
pub const ENTRIES: &str = "entries";
/// Payloads, each named by its commitment.
pub const PAYLOADS: &str = "payloads";

/// A file of the folder.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Listed {
    /// Its path below the folder.
    pub path: String,
    /// SHA-256 of its bytes.
    pub digest: Hash,
    /// Its length, in bytes.
    pub length: u64,
}

impl Listed {
    /// A file with these bytes.
    pub fn new(path: String, bytes: &[u8]) -> Self {
        Listed { path, digest: sha256(&[bytes]), length: bytes.len() as u64 }
    }
}

/// What is in a folder, and how it came about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Contents {
    /// The ledger.
    pub origin: Origin,
    /// The key of whoever made it, which signs this list.
    pub signer: PublicKey,
    /// Who made it, when, with what, and of what: a word, and a line of text.
    pub about: Vec<(String, String)>,
    /// All files, in the order of their paths.
    pub files: Vec<Listed>,
}

/// Why a folder's list is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ContentsError {
    /// No such list, or it was written in another way.
    #[error("the list of contents is malformed")]
    Malformed,
    /// The signature.
    #[error("the signature of the list of contents is invalid: {0}")]
    Signature(#[from] NoteError),
}

impl fmt::Display for Contents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{VERSION}\n{}\n{}\nabout {}", self.origin, self.signer, self.about.len())?;
        self.about.iter().try_for_each(|(word, text)| writeln!(f, "{word} {text}"))?;
        writeln!(f, "files {}", self.files.len())?;
        self.files.iter().try_for_each(|Listed { path, digest, length }| writeln!(f, "{path} {digest} {length}"))
    }
}

impl Contents {
    /// The list, signed by the key that it names.
    pub fn sign(&self, key: &SecretKey) -> Result<Vec<u8>, NoteError> {
        let mut note = Note::new(self.to_string())?;
        note.sign(SIGNER, key)?;
        Ok(note.to_bytes())
    }

    /// Reads a list that the key in it has signed; only what this crate would write is one.
    pub fn verify(bytes: &[u8]) -> Result<Self, ContentsError> {
        let note = Note::parse(bytes)?;
        let contents = parse(note.text()).filter(|contents| contents.to_string() == note.text());
        let contents = contents.ok_or(ContentsError::Malformed)?;
        let key = NoteKey::new(SIGNER, Algorithm::Ed25519, contents.signer).map_err(|_| ContentsError::Malformed)?;
        note.verify(&[key])?;
        Ok(contents)
    }
}

fn parse(text: &str) -> Option<Contents> {
    let mut lines = text.lines();
    let mut next = || lines.next();
    if next()? != VERSION {
        return None;
    }
    let (origin, signer) = (next()?.parse().ok()?, next()?.parse().ok()?);
    let count = |line: &str, word: &str| parse_decimal(line.strip_prefix(word)?.as_bytes());
    let about = (0..count(next()?, "about ")?).map(|_| {
        let (word, text) = next()?.split_once(' ')?;
        Some((word.to_owned(), text.to_owned()))
    });
    let about = about.collect::<Option<_>>()?;
    let files = (0..count(next()?, "files ")?).map(|_| {
        let mut words = next()?.split(' ');
        let path = words.next()?.to_owned();
        Some(Listed { path, digest: words.next()?.parse().ok()?, length: parse_decimal(words.next()?.as_bytes())? })
    });
    let files = files.collect::<Option<_>>()?;
    Some(Contents { origin, signer, about, files })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_reads_back_and_says_nothing_that_was_not_signed() {
        let (key, other) = (SecretKey::from_seed(&[1; 32]), SecretKey::from_seed(&[2; 32]));
        let signer = key.public();
        let about = vec![("run".to_owned(), "r 1".to_owned())];
        let files = vec![Listed::new("index.html".to_owned(), b"page")];
        let contents = Contents { origin: "assent.test/one".parse().unwrap(), signer, about, files };
        let signed = contents.sign(&key).unwrap();
        assert_eq!(Contents::verify(&signed).unwrap(), contents);
        assert!(Contents::verify(&contents.sign(&other).unwrap()).is_err());
        let altered = String::from_utf8(signed).unwrap().replace("r 1", "r 2");
        assert!(Contents::verify(altered.as_bytes()).is_err());
        let endless = Note::new(contents.to_string().replace("files 1", "files 99999999999")).unwrap();
        assert!(parse(endless.text()).is_none());
    }
}
