//! Finds texts in payloads, however they are encoded.

mod decode;
mod fold;

use std::collections::BTreeSet;

use assent_ledger::hash::sha256;
use unicode_normalization::UnicodeNormalization;

use crate::limits::{DECODINGS_MAX, EXCERPT_CHARS, SEARCH_TEXT_BYTES_MAX, SEARCH_TEXTS_MAX};
use fold::fold;

const HASHED_KEY: &str = "sha256:";
const CONNECTORS: [char; 3] = ['.', '-', '_'];

/// Texts to look for. The search ignores case, Unicode forms, invisible characters and the amount of white space, but not accents.
#[derive(Debug, Clone)]
pub struct TextSearch {
    texts: Vec<String>,
    /// The forms in which the SDKs send the texts as memory keys.
    hashed: BTreeSet<String>,
}

/// Texts that cannot be searched for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SearchError {
    /// A text would match everything.
    #[error("a search text is empty, or has only white space and invisible characters")]
    Empty,
    /// Too many texts, or one that is too long.
    #[error("give at most {SEARCH_TEXTS_MAX} search texts of at most {SEARCH_TEXT_BYTES_MAX} bytes each")]
    TooLarge,
}

/// An occurrence of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Occurrence {
    /// False if the text occurs only inside longer words or numbers, as `ann` does in `planning`.
    pub is_whole: bool,
    /// The text with its surroundings, decoded and in lower case.
    pub excerpt: String,
}

impl TextSearch {
    /// A search for any of these texts.
    pub fn new(texts: &[impl AsRef<str>]) -> Result<TextSearch, SearchError> {
        if texts.len() > SEARCH_TEXTS_MAX || texts.iter().any(|text| text.as_ref().len() > SEARCH_TEXT_BYTES_MAX) {
            return Err(SearchError::TooLarge);
        }
        let hashed = texts.iter().flat_map(|text| hashed_keys(text.as_ref())).collect();
        let texts: Vec<String> = texts.iter().map(|text| fold(text.as_ref()).trim().to_owned()).collect();
        if texts.is_empty() || texts.iter().any(String::is_empty) {
            return Err(SearchError::Empty);
        }
        Ok(TextSearch { texts, hashed })
    }

    /// The best occurrence in a payload: as it is, and after each round of decoding backslash escapes, percent-encoding, HTML character
    /// references and the SDKs' base64. Bytes that are not UTF-8 are read as Latin-1.
    pub fn find(&self, payload: &[u8]) -> Option<Occurrence> {
        // In a binary payload, the byte next to a text may be a length that looks like a letter.
        let is_binary = payload.contains(&0);
        let (mut layer, mut best) = (decode::text(payload), None::<Occurrence>);
        for _ in 0..=DECODINGS_MAX {
            let found = self.find_folded(&fold(&layer), is_binary);
            // A later layer has the more readable excerpt.
            if found.as_ref().map(|found| found.is_whole) >= best.as_ref().map(|best| best.is_whole) {
                best = found;
            }
            let Some(decoded) = decode::base64(&layer).or_else(|| decode::once(&layer)) else { break };
            layer = decoded;
        }
        best
    }

    /// Whether a memory key is the hash that an SDK sent for it, inside which no text can be found.
    pub fn is_hashed_key(key: &[u8]) -> bool {
        key.starts_with(HASHED_KEY.as_bytes())
    }

    fn find_folded(&self, folded: &str, is_binary: bool) -> Option<Occurrence> {
        let mut partial = None;
        let hashed = folded.contains(HASHED_KEY).then_some(&self.hashed).into_iter().flatten();
        for text in self.texts.iter().chain(hashed) {
            for (at, _) in folded.match_indices(text.as_str()) {
                let (before, after) = (folded.get(..at)?, folded.get(at + text.len()..)?);
                let is_joined = joins(before.chars().next_back(), text.chars().next())
                    || joins(text.chars().next_back(), decode::first_char(after))
                    || (is_identifier(text) && (continues(before.chars().rev()) || continues(after.chars())));
                if is_binary || !is_joined {
                    return Some(Occurrence { is_whole: true, excerpt: excerpt(before, text, after) });
                }
                partial.get_or_insert_with(|| Occurrence { is_whole: false, excerpt: excerpt(before, text, after) });
            }
        }
        partial
    }
}

/// The SDKs hash a memory key that is not a valid name. A hash cannot be folded, so these are the usual spellings of the whole key.
fn hashed_keys(text: &str) -> impl Iterator<Item = String> {
    let capitalize =
        |word: &str| word.chars().take(1).flat_map(char::to_uppercase).chain(word.chars().skip(1)).collect::<String>();
    let lower = text.trim().to_lowercase();
    let title = lower.split_inclusive([' ', '-']).map(capitalize).collect();
    let cases = [text.to_owned(), text.trim().to_owned(), text.trim().to_uppercase(), title, lower];
    let forms = cases.into_iter().flat_map(|case| [case.nfc().collect(), case.nfd().collect(), case]);
    forms.map(|form: String| format!("{HASHED_KEY}{}", sha256(&[form.as_bytes()])))
}

/// Whether two adjacent characters belong to one word or number. Scripts from Thai on, such as Chinese, often have no spaces between words.
fn joins(left: Option<char>, right: Option<char>) -> bool {
    let is_letter = |c: char| c.is_alphabetic() && matches!(c, ..'\u{e00}' | '\u{1e00}'..'\u{2000}');
    left.zip(right).is_some_and(|(a, b)| (is_letter(a) && is_letter(b)) || (a.is_numeric() && b.is_numeric()))
}

/// Whether a text is an address or a number such as `C-1001`, in which punctuation does not separate words.
fn is_identifier(text: &str) -> bool {
    !text.contains(' ') && (text.contains('@') || (text.contains(CONNECTORS) && text.contains(char::is_numeric)))
}

/// Whether the characters next to an identifier make it a longer one, such as `C-1001-2`.
fn continues(mut next: impl Iterator<Item = char>) -> bool {
    next.next().is_some_and(|c| CONNECTORS.contains(&c)) && next.next().is_some_and(char::is_alphanumeric)
}

fn excerpt(before: &str, text: &str, after: &str) -> String {
    let start = before.char_indices().nth_back(EXCERPT_CHARS).map(|(at, c)| at + c.len_utf8());
    let end = after.char_indices().nth(EXCERPT_CHARS).map(|(at, _)| at);
    let dots = |cut: Option<usize>| if cut.is_some() { "…" } else { "" };
    let before = start.and_then(|start| before.get(start..)).unwrap_or(before);
    let after = end.and_then(|end| after.get(..end)).unwrap_or(after);
    format!("{}{before}{text}{after}{}", dots(start), dots(end))
}
