//! Finds text behind the escapes that any reader sees through: those of JSON, URLs and HTML, terminal colours, and the zero bytes of UTF-16.

use std::ops::Range;

/// The characters at which an escape can start.
const STARTS: [char; 5] = ['\\', '%', '&', '\u{1b}', '\0'];
/// Layers of escapes that are undone, as in a URL within a URL within JSON.
const LAYERS_MAX: usize = 3;
/// Longest HTML reference or terminal sequence, in bytes.
const SEQUENCE_BYTES_MAX: usize = 32;
/// Longest run of backslashes in one escape: JSON nested four times.
const BACKSLASHES_MAX: usize = 8;
const ENTITIES: [(&str, char); 6] =
    [("amp", '&'), ("lt", '<'), ("gt", '>'), ("quot", '"'), ("apos", '\''), ("nbsp", ' ')];

/// The length of a piece of text, and the character that it stands for, if any.
type Unit = (usize, Option<char>);

fn number(digits: &str, radix: u32) -> Option<u32> {
    u32::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))
}

/// The byte after a run of backslashes, and the offset behind it.
fn after_backslashes(text: &str) -> Option<(u8, usize)> {
    let count = text.bytes().take(BACKSLASHES_MAX).take_while(|byte| *byte == b'\\').count();
    Some((*text.as_bytes().get(count).filter(|_| count > 0)?, count + 1))
}

fn json_escape(text: &str) -> Option<Unit> {
    let code_unit = |text: &str| {
        let (_, start) = after_backslashes(text).filter(|(letter, _)| *letter == b'u')?;
        Some((u16::try_from(number(text.get(start..start + 4)?, 16)?).ok()?, start + 4))
    };
    let (letter, length) = after_backslashes(text)?;
    let simple = match letter {
        b'n' => '\n',
        b'r' => '\r',
        b't' => '\t',
        b'"' | b'/' => char::from(letter),
        _ => {
            let (first, length) = code_unit(text)?;
            if let Some(single) = char::from_u32(first.into()) {
                return Some((length, Some(single).filter(|single| *single != '\0')));
            }
            let (second, more) = code_unit(text.get(length..)?)?;
            return Some((length + more, Some(char::decode_utf16([first, second]).next()?.ok()?)));
        }
    };
    Some((length, Some(simple)))
}

fn percent_escape(text: &str) -> Option<Unit> {
    let mut bytes = Vec::new();
    for start in [0, 3, 6, 9] {
        bytes.push(u8::try_from(number(text.get(start..start + 3)?.strip_prefix('%')?, 16)?).ok()?);
        if let Ok(decoded) = core::str::from_utf8(&bytes) {
            return Some((start + 3, decoded.chars().next()));
        }
    }
    None
}

fn html_reference(text: &str) -> Option<Unit> {
    let end = text.bytes().take(SEQUENCE_BYTES_MAX).position(|byte| byte == b';')?;
    let name = text.get(1..end)?;
    let character = match (name.strip_prefix("#x").or(name.strip_prefix("#X")), name.strip_prefix('#')) {
        (Some(digits), _) => char::from_u32(number(digits, 16)?)?,
        (None, Some(digits)) => char::from_u32(number(digits, 10)?)?,
        (None, None) => ENTITIES.iter().find(|(known, _)| *known == name)?.1,
    };
    Some((end + 1, Some(character)))
}

fn terminal_sequence(text: &str) -> Option<Unit> {
    let end =
        text.strip_prefix("\u{1b}[")?.bytes().take(SEQUENCE_BYTES_MAX).position(|byte| byte.is_ascii_alphabetic())?;
    Some((end + 3, None))
}

/// The pieces of a text, each with its offset.
fn units(text: &str) -> impl Iterator<Item = (usize, Unit)> {
    let mut offset = 0;
    std::iter::from_fn(move || {
        let rest = text.get(offset..)?;
        let first = rest.chars().next()?;
        let escape = match first {
            '\\' => json_escape(rest),
            '%' => percent_escape(rest),
            '&' => html_reference(rest),
            '\u{1b}' => terminal_sequence(rest),
            '\0' => Some((1, None)),
            _ => None,
        };
        let (start, unit) = (offset, escape.unwrap_or((first.len_utf8(), Some(first))));
        offset += unit.0;
        Some((start, unit))
    })
}

/// The text as a reader sees it, if it has any escapes.
pub fn unescaped(text: &str) -> Option<String> {
    let plain: String =
        units(Some(text).filter(|text| text.contains(STARTS))?).filter_map(|(_, (_, character))| character).collect();
    Some(plain).filter(|plain| plain != text)
}

/// The ascending, disjoint ranges of a text in which `find` finds something behind one to `layers` layers of escapes.
fn find_escaped(text: &str, layers: usize, find: &impl Fn(&str) -> Vec<Range<usize>>) -> Vec<Range<usize>> {
    let Some(plain) = (layers > 0).then_some(text).and_then(unescaped) else { return Vec::new() };
    let mut found = [find(&plain), find_escaped(&plain, layers - 1, find)].concat();
    found.retain(|range| !range.is_empty());
    found.sort_unstable_by_key(|range| range.start);
    // `position` is the offset in the unescaped text, and `end` that of the end of the match in which it is.
    let (mut found, mut ranges, mut position, mut end) =
        (found.into_iter().peekable(), Vec::<Range<usize>>::new(), 0, 0);
    for (start, (length, character)) in units(text).filter(|(_, (_, character))| character.is_some()) {
        if position >= end {
            let Some(next) = found.peek() else { break };
            ranges.extend((next.start <= position).then_some(start..start));
        }
        while let Some(next) = found.next_if(|next| next.start <= position) {
            end = end.max(next.end);
        }
        if let Some(range) = ranges.last_mut().filter(|_| position < end) {
            range.end = start + length;
        }
        position += character.map_or(0, char::len_utf8);
    }
    ranges
}

/// Replaces what `find` finds in the [`unescaped`] text, through up to three layers; the rest keeps its escapes. `None` if it finds nothing.
pub fn replace_escaped(text: &str, replacement: &str, find: impl Fn(&str) -> Vec<Range<usize>>) -> Option<String> {
    replace_ranges(text, replacement, escaped_ranges(text, find))
}

/// The ranges that [`replace_escaped`] replaces.
pub(crate) fn escaped_ranges(text: &str, find: impl Fn(&str) -> Vec<Range<usize>>) -> Vec<Range<usize>> {
    find_escaped(text, LAYERS_MAX, &find)
}

/// Replaces ranges that are sorted by their starts; overlapping ones share a replacement. `None` if there are none.
pub(crate) fn replace_ranges(text: &str, replacement: &str, ranges: Vec<Range<usize>>) -> Option<String> {
    let (mut replaced, mut copied) = (String::new(), 0);
    for range in Some(ranges).filter(|ranges| !ranges.is_empty())? {
        if let Some(kept) = text.get(copied..range.start) {
            replaced.extend([kept, replacement]);
        }
        copied = copied.max(range.end);
    }
    Some(replaced + text.get(copied..).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_match_is_replaced_behind_any_escape_and_the_rest_is_kept() {
        let find = |plain: &str| plain.match_indices("ü&😀").map(|(start, found)| start..start + found.len()).collect();
        for escaped in [
            r"\u00fc\u0026\ud83d\ude00",
            r"\\u00FC&\\ud83d\\ude00",
            "%C3%bc%26%F0%9F%98%80",
            "%25C3%25BC%2526%5Cud83d%5Cude00",
            r"\u0026#252;&amp;amp;😀",
            "&#252;&amp;&#x1F600;",
            "ü\u{1b}[01;31m&\u{1b}[K😀",
            "ü\0&\0😀",
        ] {
            let replaced = replace_escaped(&format!(r"a\n%20{escaped}{escaped}&lt;\q%zz"), "#", find);
            assert_eq!(replaced.as_deref(), Some(r"a\n%20##&lt;\q%zz"), "{escaped}");
        }
        assert_eq!(replace_escaped(r"100% &x; \ud83d C:\dir %ff", "#", find), None);
    }
}
