//! Whether a value occurs in a user's message as whole words, so that a part of an address or a number does not count.

use core::ops::RangeInclusive;

/// Shorter values occur by chance.
const CHARACTERS_MIN: usize = 3;
/// Most punctuation marks between a value and the white space around it.
const MARKS_MAX: usize = 8;
const OPENING: &str = "([{<\"'`*#$€£“‘„«¿¡";
const CLOSING: &str = ")]}>\"'`*.:!?€%”“’»…";
const SEPARATORS: &str = ",;";
const GROUPING_SPACES: &str = " \u{a0}\u{2009}\u{202f}";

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
    let decimals = decimals(&value);
    text.match_indices(&value).any(|(start, _)| {
        let (before, after) =
            (text.get(..start).unwrap_or_default(), text.get(start + value.len()..).unwrap_or_default());
        let before = before.strip_suffix("mailto:").unwrap_or(before);
        // An amount of 500 or 99.5 is written with two decimals.
        let zeros = decimals.map_or("", |decimals| [".00", "0"].get(decimals).copied().unwrap_or_default());
        let after = after.strip_prefix(zeros).unwrap_or(after);
        let is_grouped = decimals.is_some()
            && (is_group(before.chars().rev(), value.chars(), (1..=3, 3..=3))
                || is_group(after.chars(), value.chars().rev(), (3..=3, 1..=3)));
        !is_grouped && is_boundary(first, before.chars().rev(), OPENING) && is_boundary(last, after.chars(), CLOSING)
    })
}

/// The count of a number's decimals; `None` if the value is no number.
fn decimals(value: &str) -> Option<usize> {
    let (whole, fraction) = value.split_once('.').unwrap_or((value, ""));
    [whole, fraction].iter().all(|part| part.bytes().all(|byte| byte.is_ascii_digit())).then_some(fraction.len())
}

/// Whether a space joins the digits at one end of a number to a group of thousands, as in 1 500. Both sides have one of `lengths`.
fn is_group(
    mut away: impl Iterator<Item = char>,
    inward: impl Iterator<Item = char>,
    lengths: (RangeInclusive<usize>, RangeInclusive<usize>),
) -> bool {
    away.next().is_some_and(|space| GROUPING_SPACES.contains(space))
        && lengths.0.contains(&away.take(4).take_while(char::is_ascii_digit).count())
        && lengths.1.contains(&inward.take(4).take_while(char::is_ascii_digit).count())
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
