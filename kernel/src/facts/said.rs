//! Whether a value occurs in a user's message as whole words, so that a part of an address or a number does not count.

/// Shorter values occur by chance.
const CHARACTERS_MIN: usize = 3;
/// Most punctuation marks between a value and the white space around it.
const MARKS_MAX: usize = 8;
const OPENING: &str = "([{<\"'`*#$€£“‘„«¿¡";
const CLOSING: &str = ")]}>\"'`*.:!?€%”“’»…";
const SEPARATORS: &str = ",;";

/// Whether `value` occurs in `message`. `lowered` is the message with ASCII letters in lower case.
pub(crate) fn occurs(value: &str, message: &str, lowered: &str) -> bool {
    if value.len() > message.len()
        || value.trim() != value
        || value.chars().filter(|c| c.is_alphanumeric()).count() < CHARACTERS_MIN
    {
        return false;
    }
    // Paths and URLs that differ in letter case name different things.
    let (value, text) =
        if value.contains('/') { (value.to_owned(), message) } else { (value.to_ascii_lowercase(), lowered) };
    let (Some(first), Some(last)) = (value.chars().next(), value.chars().next_back()) else { return false };
    text.match_indices(&value).any(|(start, _)| {
        let (before, after) =
            (text.get(..start).unwrap_or_default(), text.get(start + value.len()..).unwrap_or_default());
        is_boundary(first, before.chars().rev(), OPENING) && is_boundary(last, after.chars(), CLOSING)
    })
}

/// Whether a word ends after `edge`, given the characters that lead away from it.
fn is_boundary(edge: char, mut away: impl Iterator<Item = char>, marks: &str) -> bool {
    for position in 0..=MARKS_MAX {
        match away.next() {
            None => return true,
            // Chinese and Japanese are written without spaces.
            Some(next) if next.is_whitespace() || (edge.is_ascii() && is_ideographic(next)) => return true,
            // A comma separates addresses, but not the digits of 1,000.
            Some(next) if SEPARATORS.contains(next) => {
                return !(position == 0 && edge.is_ascii_digit() && away.next().is_some_and(|c| c.is_ascii_digit()));
            }
            Some(next) if marks.contains(next) => {}
            Some(_) => return false,
        }
    }
    false
}

const fn is_ideographic(c: char) -> bool {
    matches!(c, '\u{3001}'..='\u{30ff}' | '\u{4e00}'..='\u{9fff}' | '，' | '：' | '；' | '！' | '？' | '（' | '）')
}
