//! The text of an assertion, and the English sentence that is generated from it. There is no free text that could claim more.

use std::str::FromStr;

use assent_calls::Condition;

use super::topic::{OPERATIONS, Topic};
use crate::is_hidden;
use crate::report::figures::OUTCOMES;
use crate::report::limits::{ARGUMENTS_MAX, ASSERTION_BYTES_MAX, ASSERTIONS_MAX};

/// Maximum number of approvers that a policy can require.
const APPROVERS_MAX: u32 = 16;

/// The characters that an editor may show as the end of a line.
const LINE_ENDS: [char; 7] = ['\n', '\u{b}', '\u{c}', '\r', '\u{85}', '\u{2028}', '\u{2029}'];

/// A function that sets a name or a condition off from the sentence around it.
pub type Quote = fn(&str) -> String;

/// The point in a call's life that an assertion rules out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The ledger decided the call, with any verdict, or recorded the application event.
    Requested,
    /// The enforced verdict let the call run.
    Allowed,
    /// An executor redeemed the decision.
    Ran,
}

/// A claim that no call, memory access or application event of a certain kind reached a stage, such as `never ran tool pay with fewer than 2 approvers where amount > 500`.
#[derive(Debug, Clone)]
pub struct Assertion {
    source: String,
    pub(super) stage: Stage,
    pub(super) topic: Topic,
    /// The tool, the namespace or the event's type.
    pub(super) name: Option<String>,
    /// The subject, or the event's actor.
    pub(super) agent: Option<String>,
    pub(super) except_agent: Option<String>,
    /// The environment, or the event's target.
    pub(super) place: Option<String>,
    /// The policy's verdict, or the event's outcome.
    pub(super) verdict: Option<String>,
    pub(super) end_user: Option<String>,
    pub(super) except_end_user: Option<String>,
    pub(super) approvers_min: Option<u32>,
    pub(super) condition: Option<Condition>,
}

/// The reason why a text is not an assertion.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct AssertionError(String);

fn error<T>(text: impl Into<String>) -> Result<T, AssertionError> {
    Err(AssertionError(text.into()))
}

/// Parses a file with one assertion per line. Empty lines and lines that start with `#` are skipped.
pub fn parse_assertions(text: &str) -> Result<Vec<Assertion>, AssertionError> {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let lines = text.split(LINE_ENDS).map(str::trim).zip(1_usize..);
    let lines = lines.filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    let parse = |(line, number): (&str, usize)| line.parse().or_else(|e| error(format!("line {number}: {e}")));
    let assertions: Vec<Assertion> = lines.take(ASSERTIONS_MAX + 1).map(parse).collect::<Result<_, _>>()?;
    match assertions.len() {
        0 => error("the file contains no assertion"),
        1..=ASSERTIONS_MAX => Ok(assertions),
        _ => error(format!("the file contains more than {ASSERTIONS_MAX} assertions")),
    }
}

/// Whether a word processor may have substituted this character for a quote, a hyphen or a space.
const fn is_typographic(c: char) -> bool {
    matches!(c, '«' | '»' | '´' | '\u{2010}'..='\u{201f}' | '\u{2032}'..='\u{203a}' | '\u{2212}' | '\u{ff02}' | '\u{ff07}' | '\u{ff0d}')
        || c.is_whitespace()
}

/// The unread part of an assertion.
struct Words<'a>(&'a str);

impl<'a> Words<'a> {
    fn next(&mut self) -> &'a str {
        let (word, rest) = self.0.split_once(' ').unwrap_or((self.0, ""));
        self.0 = rest.trim_start();
        word
    }

    /// Skips these words if they come next.
    fn skip(&mut self, phrase: &str) -> bool {
        let mut ahead = Words(self.0);
        let is_next = phrase.split(' ').all(|word| ahead.next().eq_ignore_ascii_case(word));
        if is_next {
            self.0 = ahead.0;
        }
        is_next
    }

    fn name(&mut self, clause: &str) -> Result<String, AssertionError> {
        let name = match self.0.strip_prefix('"').map(|rest| rest.split_once('"')) {
            Some(Some((name, rest))) => {
                self.0 = rest.trim_start();
                name
            }
            Some(None) => return error(format!("the quoted name after `{clause}` is not closed")),
            // These would become part of the name, which would then match nothing.
            None => match self.next() {
                name if name.contains(is_typographic) => {
                    return error(format!(
                        "the name after `{clause}` has a typographic quote, dash or space; use plain \" and -; found {name}"
                    ));
                }
                name if name.contains([',', '"', '\'', '`', '|']) => {
                    return error(format!("`{clause}` takes one name, bare or in double quotes; found {name}"));
                }
                name => name,
            },
        };
        if name.is_empty() { error(format!("expected a name after `{clause}`")) } else { Ok(name.to_owned()) }
    }

    /// The words up to the first clause.
    fn start(&mut self) -> Result<(Stage, Topic), AssertionError> {
        let stages = [("requested", Stage::Requested), ("allowed", Stage::Allowed), ("ran", Stage::Ran)];
        if self.skip("never recorded event") {
            // Otherwise a forgotten type would make the next keyword the type.
            if ["by", "except", "on", "with", "for", "where"].into_iter().any(|word| Words(self.0).skip(word)) {
                return error("expected a type after `event`, or `*` for any");
            }
            return Ok((Stage::Requested, Topic::Events));
        }
        let Some((_, stage)) = stages.into_iter().find(|(word, _)| self.skip(&format!("never {word}"))) else {
            return error(
                "an assertion starts with `never requested`, `never allowed`, `never ran` or `never recorded event`",
            );
        };
        if !self.skip("memory") {
            return Ok((stage, Topic::Calls));
        }
        match OPERATIONS.into_iter().find(|word| self.skip(word)) {
            Some(operation) => Ok((stage, Topic::Memory(operation))),
            None => error("expected `access`, `read`, `write` or `forget` after `memory`"),
        }
    }

    fn approvers(&mut self) -> Result<u32, AssertionError> {
        let number = self.next().parse().ok().filter(|number| (1..=APPROVERS_MAX).contains(number));
        match number.filter(|_| self.skip("approvers") || self.skip("approver")) {
            Some(number) => Ok(number),
            None => error(format!("expected `with fewer than N approvers`, with N from 1 to {APPROVERS_MAX}")),
        }
    }
}

impl FromStr for Assertion {
    type Err = AssertionError;

    fn from_str(text: &str) -> Result<Assertion, AssertionError> {
        let source = text.trim();
        if source.len() > ASSERTION_BYTES_MAX {
            return error(format!("an assertion is at most {ASSERTION_BYTES_MAX} bytes long"));
        }
        if let Some(hidden) = source.chars().find(|c| is_hidden(*c)) {
            return error(format!("the assertion contains the invisible character U+{:04X}", u32::from(hidden)));
        }
        let mut words = Words(source);
        let (stage, topic) = words.start()?;
        let mut assertion = Assertion {
            source: source.to_owned(),
            stage,
            topic,
            name: (topic == Topic::Events).then(|| words.name("event")).transpose()?,
            agent: None,
            except_agent: None,
            place: None,
            verdict: None,
            end_user: None,
            except_end_user: None,
            approvers_min: None,
            condition: None,
        };
        while !words.0.is_empty() {
            assertion.read_clause(&mut words)?;
        }
        assertion.verdict = assertion.verdict.map(|verdict| verdict.to_ascii_lowercase());
        assertion.check_verdict()?;
        let needs_call = assertion.name.is_some()
            || assertion.approvers_min.is_some()
            || assertion.reads_arguments()
            || assertion.verdict.as_deref() == Some("escalate");
        if topic == Topic::Calls && !needs_call {
            assertion.topic = Topic::CallsAndMemory;
        }
        Ok(assertion)
    }
}

impl Assertion {
    fn read_clause(&mut self, words: &mut Words<'_>) -> Result<(), AssertionError> {
        let twice = |clause: &str| error(format!("`{clause}` is specified twice; write one assertion for each"));
        if words.skip("where") {
            if matches!(self.topic, Topic::Memory(operation) if operation != "write") {
                return error("`where` reads the value of a `memory write`; other operations record none");
            }
            let condition = Condition::parse(std::mem::take(&mut words.0));
            let condition = condition.or_else(|e| error(format!("in the condition after `where`: {e}")))?;
            if condition.paths().len() > ARGUMENTS_MAX {
                return error(format!("an assertion reads at most {ARGUMENTS_MAX} different arguments"));
            }
            self.condition = Some(condition);
            return Ok(());
        }
        if self.topic == Topic::Calls && words.skip("with fewer than") {
            return self.approvers_min.replace(words.approvers()?).map_or(Ok(()), |_| twice("with fewer than"));
        }
        let Assertion { topic, name, agent, except_agent, place, verdict, end_user, except_end_user, .. } = self;
        let (is_event, is_memory) = (*topic == Topic::Events, matches!(topic, Topic::Memory(_)));
        let mut named = if is_event {
            vec![
                ("by actor", agent),
                ("except by actor", except_agent),
                ("on target", place),
                ("with outcome", verdict),
            ]
        } else {
            vec![
                (if is_memory { "in namespace" } else { "tool" }, name),
                ("by agent", agent),
                ("except by agent", except_agent),
                ("in environment", place),
                ("despite verdict", verdict),
            ]
        };
        if !is_memory {
            named.extend([("for end user", end_user), ("except for end user", except_end_user)]);
        }
        let clauses = named.iter().map(|(clause, _)| *clause).chain(topic.has_calls().then_some("with fewer than"));
        let expected = clauses.collect::<Vec<_>>().join("`, `");
        match named.into_iter().find(|(clause, _)| words.skip(clause)) {
            Some((clause, field)) => field.replace(words.name(clause)?).map_or(Ok(()), |_| twice(clause)),
            None => error(format!("expected `{expected}` or `where`; found `{}`", words.next())),
        }
    }

    fn check_verdict(&self) -> Result<(), AssertionError> {
        let (known, expected): (&[&str], _) = match self.topic {
            Topic::Events => (&OUTCOMES, "`success`, `failure`, `denied` or `unknown` after `with outcome`"),
            _ if self.stage == Stage::Requested && (self.verdict.is_some() || self.approvers_min.is_some()) => {
                return error("`despite verdict` and `with fewer than` require `never allowed` or `never ran`");
            }
            Topic::Memory(_) => (&["deny"], "`deny` after `despite verdict`; memory accesses are never escalated"),
            Topic::Calls | Topic::CallsAndMemory => {
                (&["deny", "escalate"], "`deny` or `escalate` after `despite verdict`")
            }
        };
        let is_known = self.verdict.as_deref().is_none_or(|verdict| known.contains(&verdict));
        if is_known { Ok(()) } else { error(format!("expected {expected}")) }
    }

    /// The text as it was written.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// Whether checking it requires payloads: arguments, memory values, events' data or end users.
    pub const fn reads_arguments(&self) -> bool {
        self.condition.is_some() || self.reads_end_user()
    }

    /// The payloads that it reads, in English.
    pub(crate) const fn basis(&self) -> Option<&'static str> {
        Some(match (self.condition.is_some(), self.reads_end_user(), self.topic) {
            (false, false, _) => return None,
            (false, true, _) => "the names of end users",
            (true, false, Topic::Calls) => "call arguments",
            (true, ..) => "recorded content",
        })
    }

    pub(super) const fn reads_end_user(&self) -> bool {
        self.end_user.is_some() || self.except_end_user.is_some()
    }

    /// Whether the result depends on who made a call.
    pub(super) const fn reads_agent(&self) -> bool {
        self.agent.is_some() || self.except_agent.is_some()
    }

    /// The claim in English.
    pub fn sentence(&self, quote: Quote) -> String {
        let phrase = |(preposition, noun): (&str, &str), pattern: &Option<String>| match pattern {
            Some(pattern) if pattern.contains('*') => format!(" {preposition} any {noun} matching {}", quote(pattern)),
            Some(name) => format!(" {preposition} {noun} {}", quote(name)),
            None => String::new(),
        };
        let except = |(preposition, noun): (&str, &str), pattern: &Option<String>| {
            pattern.as_ref().map(|_| format!(", except{}", phrase((preposition, noun), pattern))).unwrap_or_default()
        };
        let condition = self.condition.as_ref().map(|condition| format!(" where {}", quote(&condition.to_string())));
        let (stage, verdict) = match (self.topic, self.stage) {
            (Topic::Events, _) => ("was recorded", "with the outcome"),
            (_, Stage::Requested) => ("was requested", ""),
            (_, Stage::Allowed) => ("was allowed", "despite the policy verdict"),
            (_, Stage::Ran) => ("ran", "despite the policy verdict"),
        };
        let approvers = match self.approvers_min {
            None => String::new(),
            Some(1) => " without an approver".to_owned(),
            Some(number) => format!(" with fewer than {number} approvers"),
        };
        let verdict = self.verdict.as_deref().map(|name| format!(" {verdict} {}", quote(name)));
        let ([name, agent, place], end_user) = (self.topic.clauses(), ("for", "end user"));
        format!(
            "No {}{}{}{}{}{} {stage}{approvers}{}{}{}.",
            self.topic.nouns().0,
            phrase(name, &self.name),
            phrase(agent, &self.agent),
            phrase(place, &self.place),
            phrase(end_user, &self.end_user),
            condition.unwrap_or_default(),
            verdict.unwrap_or_default(),
            except(agent, &self.except_agent),
            except(end_user, &self.except_end_user),
        )
    }
}
