//! JSON as text. Parsing into a tree would round numbers, drop duplicate members and multiply the memory of a large message, so enforcement
//! points inspect and rewrite the text itself.

use std::collections::BTreeSet;
use std::fmt;

use serde::de::{Deserializer as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;

/// Deepest nesting that [`check_unambiguous`] accepts.
pub const DEPTH_MAX: usize = 128;
/// Most members that [`members`] lists.
pub const MEMBERS_MAX: usize = 100_000;
/// Most digits of a number that [`as_integer`] writes out; the kernel compares no more.
const INTEGER_DIGITS_MAX: usize = 38;
/// Longest excerpt of user text in an error message, in characters.
const EXCERPT_CHARS: usize = 64;

/// The kind of a [`Token`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenKind {
    /// `{` or `[`.
    Open,
    /// `}` or `]`.
    Close,
    /// A member's name, with its quotation marks.
    Name,
    /// A string value, with its quotation marks.
    String,
    /// A number.
    Number,
    /// `true`, `false` or `null`.
    Literal,
}

/// A piece of a JSON text.
#[derive(Debug, Clone, Copy)]
pub struct Token<'a> {
    /// Its kind.
    pub kind: TokenKind,
    /// Its exact text.
    pub text: &'a str,
    /// Its byte offset.
    pub start: usize,
}

impl Token<'_> {
    /// The value of a name or string. Unpaired surrogates become U+FFFD.
    pub fn string(&self) -> String {
        serde_json::from_str(self.text).unwrap_or_else(|_| {
            let bytes = serde_json::Deserializer::from_str(self.text).deserialize_bytes(LossyString);
            bytes.unwrap_or_default()
        })
    }

    /// The byte offset after it.
    pub const fn end(&self) -> usize {
        self.start + self.text.len()
    }
}

struct LossyString;

impl Visitor<'_> for LossyString {
    type Value = String;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a string")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<String, E> {
        Ok(String::from_utf8_lossy(bytes).into_owned())
    }
}

/// Whether the text is one JSON value. It does not recurse, so any depth is safe.
pub fn is_valid(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// The tokens of a text for which [`is_valid`] holds, without commas, colons and white space.
pub fn tokens(json: &str) -> impl Iterator<Item = Token<'_>> {
    let is_separator = |c: char| c.is_ascii_whitespace() || c == ',' || c == ':';
    let mut offset = 0;
    std::iter::from_fn(move || {
        let rest = json.get(offset..)?.trim_start_matches(is_separator);
        let word = || rest.find(|c: char| is_separator(c) || c == '}' || c == ']').unwrap_or(rest.len());
        let (kind, length) = match rest.bytes().next()? {
            b'{' | b'[' => (TokenKind::Open, 1),
            b'}' | b']' => (TokenKind::Close, 1),
            b'"' => {
                let length = string_length(rest);
                let is_name = rest.get(length..)?.trim_ascii_start().starts_with(':');
                (if is_name { TokenKind::Name } else { TokenKind::String }, length)
            }
            b't' | b'f' | b'n' => (TokenKind::Literal, word()),
            _ => (TokenKind::Number, word()),
        };
        let token = Token { kind, text: rest.get(..length)?, start: json.len() - rest.len() };
        offset = token.end();
        Some(token)
    })
}

fn string_length(text: &str) -> usize {
    let mut is_escaped = false;
    for (at, byte) in text.bytes().enumerate().skip(1) {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

/// A valid JSON text with the tokens for which `replace` returns a text replaced. Every other byte stays.
pub fn rewrite(json: &str, mut replace: impl FnMut(Token<'_>) -> Option<String>) -> String {
    let (mut rewritten, mut copied) = (String::with_capacity(json.len()), 0);
    for token in tokens(json) {
        if let Some(text) = replace(token) {
            rewritten.push_str(json.get(copied..token.start).unwrap_or_default());
            rewritten.push_str(&text);
            copied = token.end();
        }
    }
    rewritten + json.get(copied..).unwrap_or_default()
}

/// A string as a JSON literal.
pub fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// The members of an object in their order, duplicates included.
///
/// # Errors
/// When the text is not a JSON object, or has more than [`MEMBERS_MAX`] members.
pub fn members(object: &str) -> Result<Vec<(String, &RawValue)>, serde_json::Error> {
    struct Members;
    impl<'a> Visitor<'a> for Members {
        type Value = Vec<(String, &'a RawValue)>;

        fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
            formatter.write_str("a JSON object")
        }

        fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            let members = std::iter::from_fn(|| map.next_entry().transpose()).take(MEMBERS_MAX + 1);
            let members: Self::Value = members.collect::<Result<_, _>>()?;
            if members.len() > MEMBERS_MAX {
                return Err(serde::de::Error::custom(format!("an object has more than {MEMBERS_MAX} members")));
            }
            Ok(members)
        }
    }
    let mut parser = serde_json::Deserializer::from_str(object);
    let members = parser.deserialize_map(Members)?;
    parser.end().map(|()| members)
}

/// A name in the form in which case-insensitive parsers compare it. It covers Go's folding (the Kelvin sign, the long s) and that of Java and .NET
/// (the dotless and the dotted i). A parser in C stops at a zero byte.
pub fn fold(name: &str) -> String {
    let name = name.split('\0').next().unwrap_or(name);
    if name.is_ascii() {
        return name.to_ascii_lowercase();
    }
    let lower = name.chars().map(|c| if c == '\u{130}' { 'i' } else { c }).flat_map(char::to_lowercase);
    lower.flat_map(char::to_uppercase).flat_map(char::to_lowercase).collect()
}

/// The reason why two JSON parsers could read a text differently.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Ambiguity {
    /// The text is not JSON, or not the expected kind of value.
    #[error("it is not valid JSON: {0}")]
    Syntax(String),
    /// An object has a member twice.
    #[error("the member {0:?} appears twice")]
    Duplicate(String),
    /// Two names are equal under case folding.
    #[error("the member {0:?} differs from {1:?} only by letter case, and some parsers treat them as one")]
    Case(String, String),
    /// A double cannot hold the number.
    #[error("the number {0} has more precision than a 64-bit float, so some parsers round it; send it as a string")]
    Precision(String),
    /// Arrays and objects nest too deeply.
    #[error("it nests more than {DEPTH_MAX} levels deep")]
    Depth,
}

fn excerpt(text: &str) -> String {
    text.chars().take(EXCERPT_CHARS).collect()
}

/// Checks that no two members of an object are equal under case folding, and that none differs from a `known` name only by case.
///
/// # Errors
/// The first such member, or that the text is not an object.
pub fn check_names(object: &str, known: &[&str]) -> Result<(), Ambiguity> {
    let members = members(object).map_err(|error| Ambiguity::Syntax(error.to_string()))?;
    let mut seen = std::collections::BTreeMap::new();
    for (name, _) in &members {
        let folded = fold(name);
        let variant = known.iter().copied().find(|known| known != name && known.eq_ignore_ascii_case(&folded));
        match variant.or(seen.insert(folded, name.as_str())) {
            Some(other) if other == name => return Err(Ambiguity::Duplicate(excerpt(name))),
            Some(other) => return Err(Ambiguity::Case(excerpt(name), excerpt(other))),
            None => {}
        }
    }
    Ok(())
}

/// Checks that a text is JSON in which no object has a member twice.
///
/// # Errors
/// The first fault.
pub fn check_duplicates(json: &str) -> Result<(), Ambiguity> {
    serde_json::from_str::<IgnoredAny>(json).map_err(|error| Ambiguity::Syntax(error.to_string()))?;
    let mut open: Vec<BTreeSet<String>> = Vec::new();
    for token in tokens(json) {
        match token.kind {
            TokenKind::Open if open.len() == DEPTH_MAX => return Err(Ambiguity::Depth),
            TokenKind::Open => open.push(BTreeSet::new()),
            TokenKind::Close => drop(open.pop()),
            TokenKind::Name if open.last_mut().is_some_and(|names| !names.insert(token.string())) => {
                return Err(Ambiguity::Duplicate(excerpt(&token.string())));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks that a parser which reads numbers as 64-bit floats gets the value that is written, for every number of a valid JSON text.
///
/// # Errors
/// The first number that it would round.
pub fn check_precision(json: &str) -> Result<(), Ambiguity> {
    let survives = |text: &str| {
        let float = text.parse::<f64>().ok().filter(|float| float.is_finite());
        // Shortest representations can tie, and languages break the tie differently; one of the same length is as good.
        let written = Decimal::parse(text);
        float.zip(written).is_some_and(|(float, written)| {
            Decimal::parse(&format!("{float:e}")).is_some_and(|shortest| written.is_equivalent(&shortest))
        })
    };
    let rounded = tokens(json).find(|token| token.kind == TokenKind::Number && !survives(token.text));
    rounded.map_or(Ok(()), |token| Err(Ambiguity::Precision(excerpt(token.text))))
}

/// Checks that every JSON parser reads the same value from a text: no duplicate members, no top-level members that are equal under case folding,
/// and no number that a 64-bit float would round.
///
/// # Errors
/// The first ambiguity.
pub fn check_unambiguous(json: &str) -> Result<(), Ambiguity> {
    check_duplicates(json)?;
    if json.trim_ascii_start().starts_with('{') {
        check_names(json, &[])?;
    }
    check_precision(json)
}

/// A number without a fractional part, written without point or exponent: `10.0` and `1e1` are `10`.
pub fn as_integer(number: &str) -> Option<String> {
    let Decimal { is_negative, digits, exponent } = Decimal::parse(number)?;
    if digits.is_empty() {
        return Some("0".to_owned());
    }
    let zeros = usize::try_from(exponent).ok().filter(|zeros| digits.len() + zeros <= INTEGER_DIGITS_MAX)?;
    Some(format!("{}{digits}{}", if is_negative { "-" } else { "" }, "0".repeat(zeros)))
}

/// `digits` × 10^`exponent`, without leading or trailing zeros. Zero has no digits.
#[derive(PartialEq, Eq)]
struct Decimal {
    is_negative: bool,
    digits: String,
    exponent: i64,
}

impl Decimal {
    fn parse(number: &str) -> Option<Decimal> {
        let (is_negative, unsigned) = number.strip_prefix('-').map_or((false, number), |rest| (true, rest));
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all = format!("{whole}{fraction}");
        let trailing = all.len() - all.trim_end_matches('0').len();
        let exponent = i64::from(exponent.parse::<i32>().ok()?) + i64::try_from(trailing).ok()?;
        let (digits, exponent) = (all.trim_matches('0').to_owned(), exponent - i64::try_from(fraction.len()).ok()?);
        let is_zero = digits.is_empty();
        Some(Decimal { is_negative: is_negative && !is_zero, digits, exponent: if is_zero { 0 } else { exponent } })
    }

    /// Whether this is `shortest`, or a fraction of the same length that parses to the same float.
    fn is_equivalent(&self, shortest: &Decimal) -> bool {
        let is_tie =
            self.exponent < 0 && self.exponent == shortest.exponent && self.digits.len() == shortest.digits.len();
        self == shortest || is_tie
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rewriting_keeps_every_other_byte() {
        let json = " {\"a\\\"\" : [1.50, \"x:\\\\\", true], \"b\":{} , \"c\":\"\\ud83d!\"}\n";
        assert_eq!(rewrite(json, |_| None), json);
        let strings: Vec<String> = tokens(json).filter(|t| t.kind == TokenKind::String).map(|t| t.string()).collect();
        assert!(strings[0] == "x:\\" && strings[1].ends_with("\u{fffd}!"), "{strings:?}");
        let names = rewrite(json, |token| (token.kind == TokenKind::Name).then(|| quoted("n")));
        assert_eq!(names, " {\"n\" : [1.50, \"x:\\\\\", true], \"n\":{} , \"n\":\"\\ud83d!\"}\n");
    }

    #[test]
    fn names_that_a_parser_could_merge_are_ambiguous() {
        for pair in [
            ["name", "Name"],
            ["task", "tas\u{212a}"],
            ["params", "param\u{17f}"],
            ["id", "\u{131}d"],
            ["id", "\u{130}D"],
        ] {
            let object = format!(r#"{{"{}":1,"{}":2}}"#, pair[0], pair[1]);
            assert!(matches!(check_names(&object, &[]), Err(Ambiguity::Case(..))), "{object}");
            assert!(check_names(&format!(r#"{{"{}":2}}"#, pair[1]), &[pair[0]]).is_err(), "{object}");
        }
        assert_eq!(check_names(r#"{"requestId":1,"other":{"a":1,"A":2}}"#, &["requestId"]), Ok(()));
        assert!(matches!(check_duplicates(r#"[{"a":{"b":1,"\u0062":2}}]"#), Err(Ambiguity::Duplicate(_))));
        assert_eq!(check_duplicates(r#"{"a":{"a":1},"b":[{"a":1},{"a":2}]}"#), Ok(()));
        assert_eq!(check_duplicates(&format!("{}{}", "[".repeat(100_000), "]".repeat(100_000))), Err(Ambiguity::Depth));
    }

    #[test]
    fn numbers_that_a_float_would_round_are_ambiguous() {
        for exact in [
            "0",
            "-0.0",
            "0.1",
            "1.50",
            "1e21",
            "9007199254740992",
            "0.30000000000000004",
            "5e-324",
            "-1.7976931348623157e308",
        ] {
            assert_eq!(check_precision(exact), Ok(()), "{exact}");
        }
        for rounded in
            ["999.99999999999999999", "9007199254740993", "1e400", "1e-400", "0.10000000000000001", "1e99999999999"]
        {
            assert!(check_precision(rounded).is_err(), "{rounded}");
        }
    }

    #[test]
    fn integers_are_written_as_integers() {
        for (number, integer) in [
            ("10.0", "10"),
            ("1e3", "1000"),
            ("-1.50e1", "-15"),
            ("-0.0", "0"),
            ("123456789012345678901", "123456789012345678901"),
        ] {
            assert_eq!(as_integer(number).as_deref(), Some(integer));
        }
        assert!(["1.5", "1e-1", "1e999"].iter().all(|number| as_integer(number).is_none()));
    }
}
