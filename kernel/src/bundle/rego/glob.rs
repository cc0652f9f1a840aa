//! `glob.match` with OPA's syntax. Each token advances the set of reachable text positions, so nothing backtracks and the cost is known first.

use core::iter::Peekable;
use core::str::Chars;

use regorus::Value as Rego;

use super::fuel::{Exhausted, Fuel};
use super::matching::Match;

/// The built-in's name.
pub(super) const NAME: &str = "glob.match";
/// The only rule that a pattern can break.
pub(super) const SYNTAX: &str = "a class is one range or a list of characters";

#[derive(PartialEq, Eq)]
enum Token {
    Literal(char),
    /// `?`.
    One,
    /// `*`.
    Star,
    /// `**`.
    Super,
    Class {
        negated: bool,
        ranges: Vec<(char, char)>,
    },
    Open,
    Comma,
    Close,
}

/// Evaluates a call, given its arguments as an array. Arguments of other types are undefined, as in OPA.
pub(super) fn matches(args: &Rego, fuel: &mut Fuel) -> Result<Match, Exhausted> {
    let Rego::Array(args) = args else { return Ok(Ok(Rego::Undefined)) };
    let args: Vec<&Rego> = args.iter().collect();
    let [Rego::String(pattern), delimiters, Rego::String(text)] = args.as_slice() else {
        return Ok(Ok(Rego::Undefined));
    };
    let Some(delimiters) = read_delimiters(delimiters) else { return Ok(Ok(Rego::Undefined)) };
    let steps = pattern.len().saturating_add(delimiters.len()).saturating_add(1);
    fuel.match_pattern(steps.saturating_mul(text.len().saturating_add(16)))?;
    let tokens = tokens(pattern).ok_or_else(|| SYNTAX.to_owned());
    Ok(tokens.map(|tokens| Rego::Bool(is_match(&tokens, &delimiters, text))))
}

/// Whether the pattern is well formed.
pub(super) fn is_valid(pattern: &str) -> bool {
    tokens(pattern).is_some()
}

fn read_delimiters(value: &Rego) -> Option<Vec<char>> {
    let single = |item: &Rego| if let Rego::String(text) = item { text.parse().ok() } else { None };
    match value {
        Rego::Null => Some(Vec::new()),
        Rego::Array(items) if items.is_empty() => Some(vec!['.']),
        Rego::Array(items) => items.iter().map(single).collect(),
        _ => None,
    }
}

fn tokens(pattern: &str) -> Option<Vec<Token>> {
    let (mut chars, mut tokens, mut depth) = (pattern.chars().peekable(), Vec::new(), 0usize);
    while let Some(c) = chars.next() {
        tokens.push(match c {
            '\\' => match chars.next() {
                Some(escaped) => Token::Literal(escaped),
                None => break,
            },
            '?' => Token::One,
            '*' if chars.next_if_eq(&'*').is_some() => Token::Super,
            '*' => Token::Star,
            '[' => class(&mut chars)?,
            '{' => {
                depth += 1;
                Token::Open
            }
            ',' if depth > 0 => Token::Comma,
            '}' if depth > 0 => {
                depth -= 1;
                Token::Close
            }
            other => Token::Literal(other),
        });
    }
    // OPA closes open braces at the end of the pattern.
    tokens.extend((0..depth).map(|_| Token::Close));
    Some(tokens)
}

/// A class is either one range or a list of characters.
fn class(chars: &mut Peekable<Chars<'_>>) -> Option<Token> {
    let negated = chars.next_if_eq(&'!').is_some();
    let mut next = chars.next()?;
    if chars.next_if_eq(&'-').is_some() {
        let last = chars.next()?;
        return (chars.next()? == ']' && next <= last).then(|| Token::Class { negated, ranges: vec![(next, last)] });
    }
    let mut ranges = Vec::new();
    while next != ']' {
        let member = if next == '\\' { chars.next()? } else { next };
        ranges.push((member, member));
        next = chars.next()?;
    }
    (!ranges.is_empty()).then_some(Token::Class { negated, ranges })
}

/// The two forms that OPA matches more widely than their syntax suggests. A deny rule must fire for them here too.
fn special_case(tokens: &[Token], text: &str) -> Option<bool> {
    if text.is_empty() && matches!(tokens, [Token::One | Token::Class { negated: true, .. }]) {
        return Some(true);
    }
    let literal = |tokens: &[Token]| -> Option<String> {
        tokens.iter().map(|token| if let Token::Literal(c) = token { Some(*c) } else { None }).collect()
    };
    let mut parts = tokens.splitn(2, |token| *token == Token::Super);
    let (prefix, suffix) = (literal(parts.next()?)?, literal(parts.next()?)?);
    Some(text.starts_with(&prefix) && text.ends_with(&suffix))
}

fn is_match(tokens: &[Token], delimiters: &[char], text: &str) -> bool {
    if let Some(found) = special_case(tokens, text) {
        return found;
    }
    let text: Vec<(char, bool)> = text.chars().map(|c| (c, !delimiters.contains(&c))).collect();
    let mut reached: Vec<bool> = (0..=text.len()).map(|position| position == 0).collect();
    // For each open brace: the positions before it, and those after its finished alternatives.
    let mut groups: Vec<(Vec<bool>, Vec<bool>)> = Vec::new();
    let unite = |into: &mut [bool], from: &[bool]| into.iter_mut().zip(from).for_each(|(a, b)| *a |= *b);
    for token in tokens {
        match token {
            Token::Open => groups.push((reached.clone(), vec![false; reached.len()])),
            Token::Comma => {
                if let Some((before, after)) = groups.last_mut() {
                    unite(after, &reached);
                    reached.clone_from(before);
                }
            }
            Token::Close => unite(&mut reached, &groups.pop().unwrap_or_default().1),
            _ => advance(token, &text, &mut reached),
        }
    }
    reached.last() == Some(&true)
}

/// `text` pairs each character with whether `*` and `?` match it.
fn advance(token: &Token, text: &[(char, bool)], reached: &mut [bool]) {
    let repeats = matches!(token, Token::Star | Token::Super);
    let mut carried = false;
    for (position, slot) in reached.iter_mut().enumerate() {
        let before = *slot;
        *slot = carried || (repeats && before);
        let from = if repeats { *slot } else { before };
        carried = from
            && text.get(position).is_some_and(|(c, ordinary)| match token {
                Token::Literal(literal) => literal == c,
                Token::One | Token::Star => *ordinary,
                Token::Class { negated, ranges } => ranges.iter().any(|(lo, hi)| (lo..=hi).contains(&c)) != *negated,
                _ => true,
            });
    }
}
