//! Whether a value occurs in a user's message as whole words, so that a part of an address or a number does not count.

use core::ops::RangeInclusive;

/// Shorter values occur by chance.
const CHARACTERS_MIN: usize = 3;
/// Most punctuation marks between a value and the white space around it.
const MARKS_MAX: usize = 8;
const OPENING: &str = "([{<\"'`*#$€£“‘„«¿¡";
const CLOSING: &str = ")]}>\"'`*.:!?€%”“’»…";
const SEPARATORS: &str = ",;";
/// Short words that multiply the number before them.
const MAGNITUDES: &str = "bn mil mila mille mio mln mn mrd млн млрд";
/// The starts of longer ones.
const MAGNITUDE_PREFIXES: &str = "hundred thousand tausend lakh crore million millon millón milion milhã milhõ miljo milliard miliard billion trillion тыс миллион";
/// Chinese and Japanese numerals, which also stand between digits.
const NUMERALS: &str = "百千万萬億亿";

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
    let decimals = decimals(&value);
    // In many countries 1,500 is one and a half, but not with a decimal point, a second comma, or in dollars or pounds.
    let has_thousands = |grouped: String| {
        let is_clear = decimals > Some(0) || grouped.matches(',').count() > 1;
        let is_meant = |before: &str, after: &str| is_clear || before.ends_with(['$', '£']) || after.starts_with(".00");
        is_word(&grouped, text, decimals, is_meant)
    };
    is_word(&value, text, decimals, |_, _| true)
        || decimals.and_then(|_| with_commas(&value)).is_some_and(has_thousands)
}

/// Whether `value`, which is a number if it has `decimals`, stands alone at a place whose text before and after it `is_meant`.
fn is_word(value: &str, text: &str, decimals: Option<usize>, is_meant: impl Fn(&str, &str) -> bool) -> bool {
    let (Some(first), Some(last)) = (value.chars().next(), value.chars().next_back()) else { return false };
    text.match_indices(value).any(|(start, _)| {
        let (before, rest) =
            (text.get(..start).unwrap_or_default(), text.get(start + value.len()..).unwrap_or_default());
        let before = before.strip_suffix("mailto:").unwrap_or(before);
        // An amount of 500 or 99.5 is written with two decimals.
        let zeros = decimals.map_or("", |decimals| [".00", "0"].get(decimals).copied().unwrap_or_default());
        let after = rest.strip_prefix(zeros).unwrap_or(rest);
        let is_part_of_number = || {
            is_group(before.chars().rev(), value.chars(), (1..=3, 3..=3))
                || is_group(after.chars(), value.chars().rev(), (3..=3, 1..=3))
                || starts_with_magnitude(after, before.ends_with(['$', '£', '€']))
                || before.ends_with(|c| NUMERALS.contains(c))
        };
        is_boundary(first, before.chars().rev(), OPENING)
            && is_boundary(last, after.chars(), CLOSING)
            && is_meant(before, rest)
            && !(decimals.is_some() && is_part_of_number())
    })
}

/// A number with commas between its thousands; `None` if it has none, or a leading zero like an id.
fn with_commas(number: &str) -> Option<String> {
    let whole = number.find('.').unwrap_or(number.len());
    let has_comma = |at: usize| at > 0 && at < whole && (whole - at).is_multiple_of(3);
    let characters =
        number.char_indices().flat_map(|(at, digit)| has_comma(at).then_some(',').into_iter().chain([digit]));
    (whole > 3 && !number.starts_with('0')).then(|| characters.collect())
}

/// Whether the next word on the line multiplies the number before it, as in 500 million.
fn starts_with_magnitude(text: &str, is_money: bool) -> bool {
    let text = text.trim_start_matches(is_space);
    let word: String = text.chars().take_while(|c| c.is_alphabetic()).take(16).collect();
    MAGNITUDES.split(' ').any(|short| short == word)
        || (is_money && ["k", "m", "mm", "b"].contains(&word.as_str()))
        || MAGNITUDE_PREFIXES.split(' ').any(|prefix| word.starts_with(prefix))
        || word.starts_with(|c| NUMERALS.contains(c))
}

/// White space within a line, but not the tab that separates columns.
fn is_space(c: char) -> bool {
    c.is_whitespace() && !c.is_control()
}

/// The count of a number's decimals; `None` if the value is no number.
fn decimals(value: &str) -> Option<usize> {
    let (whole, fraction) = value.split_once('.').unwrap_or((value, ""));
    [whole, fraction].iter().all(|part| part.bytes().all(|byte| byte.is_ascii_digit())).then_some(fraction.len())
}

/// Whether spaces join the digits at one end of a number to a group of thousands, as in 1 500. Both sides have one of `lengths`.
fn is_group(
    mut away: impl Iterator<Item = char>,
    inward: impl Iterator<Item = char>,
    lengths: (RangeInclusive<usize>, RangeInclusive<usize>),
) -> bool {
    away.next().is_some_and(is_space)
        && lengths.0.contains(&away.skip_while(|c| is_space(*c)).take(4).take_while(char::is_ascii_digit).count())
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
