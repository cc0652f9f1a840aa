//! The obligation `redact`: takes out of a tool's output what policy does not want an agent to read.

use std::borrow::Cow;
use std::ops::Range;

use assent_ledger::hash::sha256;
use assent_proto::v1;
use regex::Regex;

use crate::escapes::{escaped_ranges, replace_ranges};
use crate::json::{self, TokenKind};

/// What the obligation is called.
pub const REDACT: &str = "redact";
/// Which of its parameters are regular expressions.
const PATTERN: &str = "pattern";
const IN_ITS_PLACE: &str = "[redacted]";
/// What is said of a call that runs as a task of an MCP server: its result would come past the redaction.
pub const NO_TASK: &str =
    "the policy redacts its result, which is not supported for a task; call the tool without a task";
/// The text that replaces content which cannot be decoded, and so cannot be redacted.
pub const WITHHELD: &str = "[withheld: binary content cannot be redacted]";
/// Values that a client needs to read an MCP message, by the name of their member.
const KEYWORDS: [(&str, &str); 4] = [
    ("type", "text image audio resource resource_link"),
    ("role", "user assistant"),
    ("level", "debug info notice warning error critical alert emergency"),
    ("resultType", "complete input_required task"),
];
/// Member names that a client needs to read a result.
const STRUCTURE: [&str; 16] = [
    "type", "text", "role", "content", "resource", "uri", "name", "mimeType", "method", "params", "status", "body",
    "output", "errors", "rows", "withheld",
];
/// Top-level numbers that describe a message rather than carry its data.
const COUNTERS: [&str; 9] =
    ["code", "status", "progress", "total", "maxTokens", "ttlMs", "changed", "withheld", "bytes"];
/// Top-level values that an MCP client sends back unchanged and does not show to the model.
const OPAQUE: [&str; 2] = ["progressToken", "requestState"];

/// What the agent may not read.
#[derive(Debug, Clone, Default)]
pub struct Redaction {
    patterns: Vec<Regex>,
    /// No text may be read: a pattern is missing or cannot be understood.
    all: bool,
}

pub use RedactedOutput as Shown;

/// A redacted output, with the proof that the obligation was fulfilled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RedactedOutput {
    /// The output after redaction.
    pub text: String,
    /// That this was done, for the record.
    pub fulfilled: v1::FulfilledObligation,
}

impl Redaction {
    /// What the terms of a decision ask for.
    pub fn of(terms: &v1::DecisionTerms) -> Redaction {
        let mut redaction = Redaction::default();
        for obligation in terms.obligations.iter().filter(|obligation| obligation.kind == REDACT) {
            let patterns = obligation.params.iter().filter(|param| param.name == PATTERN);
            let patterns: Vec<_> = patterns.map(|param| Regex::new(&param.value)).collect();
            redaction.all |= patterns.is_empty() || patterns.iter().any(Result::is_err);
            redaction.patterns.extend(patterns.into_iter().flatten());
        }
        redaction
    }

    /// Whether policy asks for none.
    pub const fn is_empty(&self) -> bool {
        self.patterns.is_empty() && !self.all
    }

    /// The output as the agent may read it; nothing when policy asks for no redaction.
    pub fn shown(&self, output: &str) -> Option<RedactedOutput> {
        if self.is_empty() {
            return None;
        }
        let text = if json::is_valid(output) { self.json(output) } else { self.text(output).into_owned() };
        let proof = sha256(&[text.as_bytes()]).as_bytes().to_vec().into();
        Some(RedactedOutput { text, fulfilled: v1::FulfilledObligation { kind: REDACT.to_owned(), proof } })
    }

    /// Adds what another redaction removes.
    pub fn extend(&mut self, other: &Redaction) {
        self.all |= other.all;
        self.patterns.extend(other.patterns.iter().cloned());
    }

    fn text<'a>(&self, text: &'a str) -> Cow<'a, str> {
        if self.all { IN_ITS_PLACE.into() } else { self.without_matches(text).map_or(text.into(), Cow::Owned) }
    }

    /// Every pattern reads the original text. Otherwise a tenant's pattern could break up what the operator's would match.
    fn without_matches(&self, text: &str) -> Option<String> {
        let mut ranges: Vec<_> = self.patterns.iter().flat_map(|pattern| matches(pattern, text)).collect();
        ranges.sort_unstable_by_key(|range| range.start);
        replace_ranges(text, IN_ITS_PLACE, ranges)
    }

    /// Redacts the strings, numbers and member names of a JSON text, except those that a client needs to read the rest.
    fn json(&self, text: &str) -> String {
        let (mut name, mut depth, mut renamed) = (String::new(), 0_usize, 0_u32);
        json::rewrite(&without_binary(text), |token| {
            let redacted = match token.kind {
                TokenKind::Open | TokenKind::Close | TokenKind::Literal => {
                    depth = (depth + usize::from(token.kind == TokenKind::Open))
                        .saturating_sub(usize::from(token.kind == TokenKind::Close));
                    name.clear();
                    None
                }
                TokenKind::Name => {
                    name = token.string();
                    let is_kept = depth == 1 || STRUCTURE.contains(&name.as_str());
                    // The counter keeps the names of an object distinct.
                    self.without_matches(&name).filter(|_| !is_kept).map(|redacted| {
                        renamed += 1;
                        format!("{redacted} {renamed}")
                    })
                }
                _ if depth == 1 && OPAQUE.contains(&name.as_str()) => None,
                TokenKind::Number if depth == 1 && COUNTERS.contains(&name.as_str()) => None,
                TokenKind::Number => self.changed(token.text),
                TokenKind::String => self.string(&name, &token.string()),
            };
            redacted.as_deref().map(json::quoted)
        })
    }

    fn string(&self, name: &str, value: &str) -> Option<String> {
        if KEYWORDS.iter().any(|(member, words)| *member == name && words.split(' ').any(|word| word == value)) {
            return None;
        }
        self.changed(value)
    }

    fn changed(&self, text: &str) -> Option<String> {
        let redacted = self.text(text);
        (redacted != text).then(|| redacted.into_owned())
    }
}

impl PartialEq for Redaction {
    fn eq(&self, other: &Redaction) -> bool {
        self.all == other.all && self.patterns.iter().map(Regex::as_str).eq(other.patterns.iter().map(Regex::as_str))
    }
}

/// Where a pattern matches, as written or behind escapes.
fn matches(pattern: &Regex, text: &str) -> Vec<Range<usize>> {
    let find = |plain: &str| -> Vec<_> {
        pattern.find_iter(plain).filter(|found| !found.is_empty()).map(|found| found.range()).collect()
    };
    // A match as written may overlap an escape, so that reading goes first, and the other sees only the text between its matches.
    let (mut ranges, mut start) = (find(text), 0);
    for written in ranges.clone().into_iter().chain(std::iter::once(text.len()..text.len())) {
        let escaped = escaped_ranges(text.get(start..written.start).unwrap_or_default(), find);
        ranges.extend(escaped.into_iter().map(|range| start + range.start..start + range.end));
        start = written.end;
    }
    ranges
}

/// JSON without the binary content that no pattern can read: the gateway's `base64`, and the images, audio and blobs of MCP.
fn without_binary(text: &str) -> Cow<'_, str> {
    let note = json::quoted(WITHHELD);
    // For each open array or object: its offset, whether its type is image or audio, and whether it has `data`.
    let (mut open, mut edits, mut name) = (Vec::new(), Vec::<(Range<usize>, String)>::new(), None);
    for token in json::tokens(text) {
        let member: Option<(String, usize)> = name.take();
        match (token.kind, member.as_ref().map(|(name, start)| (name.as_str(), *start)), open.last_mut()) {
            (TokenKind::Name, ..) => name = Some((token.string(), token.start)),
            (TokenKind::Open, ..) => open.push((token.start, false, false)),
            (TokenKind::Close, ..) => {
                if let Some((start, true, true)) = open.pop() {
                    edits.truncate(edits.partition_point(|(range, _)| range.start < start));
                    edits.push((start..token.end(), format!(r#"{{"type":"text","text":{note}}}"#)));
                }
            }
            (TokenKind::String, Some(("type", _)), Some((_, is_media, _))) => {
                *is_media |= ["image", "audio"].contains(&token.string().as_str());
            }
            (TokenKind::String, Some(("data", _)), Some((_, _, has_data))) => *has_data = true,
            (TokenKind::String, Some(("blob", start)), _) => {
                edits.push((start..token.end(), format!(r#""text":{note}"#)))
            }
            (TokenKind::String, Some(("base64", start)), _) => {
                edits.push((start..token.end(), format!(r#""withheld":{note}"#)))
            }
            _ => {}
        }
    }
    if edits.is_empty() {
        return text.into();
    }
    let (mut kept, mut copied) = (String::new(), 0);
    for (range, replacement) in edits {
        kept.push_str(text.get(copied..range.start).unwrap_or_default());
        kept.push_str(&replacement);
        copied = range.end;
    }
    (kept + text.get(copied..).unwrap_or_default()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(patterns: &[&str], output: &str) -> Option<String> {
        let params = patterns.iter().map(|text| v1::Detail { name: PATTERN.to_owned(), value: (*text).to_owned() });
        let obligation = v1::Obligation { kind: REDACT.to_owned(), required: true, params: params.collect() };
        let terms = v1::DecisionTerms { obligations: vec![obligation], ..v1::DecisionTerms::default() };
        Redaction::of(&terms).shown(output).map(|shown| shown.text)
    }

    #[test]
    fn only_what_matches_is_taken_out_of_texts() {
        let output = r#"{"type":"text", "4111":1.50,"t\u0065xt":"card 4111 of Zo\u00eb \"","n":4111,"a":["4111","b"]}"#;
        let expected = r#"{"type":"text", "4111":1.50,"t\u0065xt":"card [redacted] of Zoë \"","n":"[redacted]","a":["[redacted]","b"]}"#;
        assert_eq!(shown(&["4[0-9]{3}"], output).unwrap(), expected);
        assert_eq!(shown(&["4[0-9]{3}", "x+"], "it broke at 4111 xx").unwrap(), "it broke at [redacted] [redacted]");
        assert_eq!(Redaction::default().shown(output), None);
    }

    #[test]
    fn no_pattern_hides_a_match_from_another() {
        for patterns in [[r"\b4", r"\b4[0-9]{3}\b"], [r"\b4[0-9]{3}\b", "11"], ["x*", "4[0-9]{3}"]] {
            assert_eq!(shown(&patterns, r"a 4111, 4\u003112 b").unwrap(), "a [redacted], [redacted] b");
        }
        assert_eq!(shown(&["ab", "bc"], "abc").unwrap(), "[redacted]");
        assert_eq!(shown(&["(", "4[0-9]{3}"], r#"{"a":{"4111":null}}"#).unwrap(), r#"{"a":{"[redacted] 1":null}}"#);
    }

    #[test]
    fn names_numbers_and_escapes_hide_nothing() {
        let output = r#"{"code":4111,"data":{"4111":4111,"4112":{"code":4113}},"text":"{\"n\": \"Zo\\u00eb\"}"}"#;
        let expected = r#"{"code":4111,"data":{"[redacted] 1":"[redacted]","[redacted] 2":{"code":"[redacted]"}},"text":"{\"n\": \"[redacted]\"}"}"#;
        assert_eq!(shown(&["4[0-9]{3}", "Zoë"], output).unwrap(), expected);
        assert_eq!(shown(&["4[0-9]{3}"], "4\u{0}1\u{0}1\u{0}1\u{0}").unwrap(), "[redacted]\u{0}");
        let lines = "{\"c\":\"Card:\\n4111\"}\n{\"c\":\"4112\"}";
        assert_eq!(
            shown(&[r"\b4[0-9]{3}\b"], lines).unwrap(),
            "{\"c\":\"Card:\\n[redacted]\"}\n{\"c\":\"[redacted]\"}"
        );
        let state = r#"{"resultType":"input_required","requestState":"a4111b"}"#;
        assert_eq!(shown(&["4[0-9]{3}"], state).unwrap(), state);
        assert_eq!(shown(&["4[0-9]{3}"], "a\u{0}4111\u{0}").unwrap(), "a\u{0}[redacted]\u{0}");
    }

    #[test]
    fn binary_content_is_withheld() {
        let output = r#"{"body":{"base64":"NDEx"},"content":[{"data":"NDEx","x":{"blob":"NDEx"},"type":"image"},
            {"type":"resource","resource":{"uri":"a:b","blob":"NDEx"}},{"type":"text","data":"kept"}]}"#;
        let shown: serde_json::Value = serde_json::from_str(&shown(&["4[0-9]{3}"], output).unwrap()).unwrap();
        let content = serde_json::json!([
            {"type": "text", "text": WITHHELD},
            {"type": "resource", "resource": {"uri": "a:b", "text": WITHHELD}},
            {"type": "text", "data": "kept"},
        ]);
        assert_eq!(shown, serde_json::json!({"body": {"withheld": WITHHELD}, "content": content}));
    }

    #[test]
    fn what_cannot_be_understood_hides_everything() {
        for patterns in [&["("][..], &[], &["a", "["]] {
            let hidden = shown(patterns, r#"{"content":[{"type":"text","text":"b"}]}"#).unwrap();
            assert_eq!(hidden, r#"{"content":[{"type":"text","text":"[redacted]"}]}"#);
        }
    }
}
