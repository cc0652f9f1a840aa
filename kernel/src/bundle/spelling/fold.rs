//! Case folding of names. The tables are those of Unicode 16 in the pinned `regex-syntax`; the standard library's change with the compiler.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, HirKind};

/// Each character outside ASCII that does not represent its class, ascending, with the character that does.
static FOLDED: LazyLock<Vec<(char, char)>> = LazyLock::new(|| {
    let Ok(HirKind::Class(Class::Unicode(cased))) = regex_syntax::parse(r"\p{Cased}").map(|hir| hir.into_kind()) else {
        return Vec::new();
    };
    let letters = cased.iter().flat_map(|range| range.start()..=range.end()).filter(|c| !c.is_ascii());
    letters.map(|c| (c, representative(c))).filter(|(c, folded)| c != folded).collect()
});

/// The lowest character that simple case folding equates with this one; the small letter if that is in ASCII.
fn representative(c: char) -> char {
    // Unicode keeps the Turkish letters apart, but Go and Java map both to `i` when they change the case twice.
    if matches!(c, '\u{130}' | '\u{131}') {
        return 'i';
    }
    let mut class = ClassUnicode::new([ClassUnicodeRange::new(c, c)]);
    class.case_fold_simple();
    class.ranges().first().map_or(c, |range| range.start().to_ascii_lowercase())
}

/// The form that all spellings of a name share.
pub(super) fn fold(name: &str) -> Cow<'_, str> {
    if name.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase()) {
        return Cow::Borrowed(name);
    }
    Cow::Owned(if name.is_ascii() { name.to_ascii_lowercase() } else { name.chars().map(fold_char).collect() })
}

/// What all names share from which some web framework fills one variable: `a_b` for `a.b`, `a b`, `a[b]` and `a[0][b][]`. `None` for a plain name.
pub(super) fn variable(name: &str) -> Option<String> {
    let is_index = |step: &str| step.trim_start_matches(|c: char| c.is_ascii_digit()) == "]";
    let steps = name.split('[').filter(|step| !is_index(step)).map(|step| step.trim_end_matches(']'));
    name.contains(['[', '.', ' ']).then(|| steps.collect::<Vec<_>>().join("_").replace(['.', ' '], "_"))
}

fn fold_char(c: char) -> char {
    if c.is_ascii() {
        return c.to_ascii_lowercase();
    }
    let found = FOLDED.binary_search_by_key(&c, |(letter, _)| *letter).ok();
    found.and_then(|at| FOLDED.get(at)).map_or(c, |(_, folded)| *folded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letters_that_servers_equate_fold_alike() {
        for (one, other) in [
            ("Amount", "aMOUNT"),
            ("\u{212a}ey", "key"),
            ("\u{17f}ql", "SQL"),
            ("\u{131}d", "ID"),
            ("\u{130}d", "id"),
            ("L\u{d6}HNE", "l\u{f6}hne"),
            ("\u{3a3}\u{3c3}\u{3c2}", "\u{3c2}\u{3a3}\u{3c3}"),
            ("\u{1e9e}", "\u{df}"),
            ("\u{10400}", "\u{10428}"),
        ] {
            assert_eq!(fold(one), fold(other), "{one}");
        }
        // The last pair is new in Unicode 17.
        for (one, other) in [("a_b", "ab"), ("\u{f6}", "o"), ("\u{df}", "ss"), ("\u{a7ce}", "\u{a7cf}")] {
            assert_ne!(fold(one), fold(other), "{one}");
        }
    }

    #[test]
    fn every_single_case_mapping_of_unicode_16_stays_in_its_class() {
        let known = regex::Regex::new(r"^\p{Age=16.0}{2}$").unwrap();
        for c in '\0'..='\u{1ffff}' {
            for other in [c.to_lowercase().to_string(), c.to_uppercase().to_string()] {
                if !other.starts_with(c) && known.is_match(&format!("{c}{other}")) {
                    assert_eq!(fold(&c.to_string()), fold(&other), "{c:?}");
                }
            }
        }
    }
}
