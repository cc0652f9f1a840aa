//! The answer to an assertion, and its explanation.

use assent_ledger::json::Value;

use super::syntax::{Assertion, Quote, Stage};
use super::topic::Topic;
use crate::loss::Loss;
use crate::report::limits::NAMED_MAX;
use crate::report::wording::{counted, number};

/// Entries that an explanation names.
const EXPLAINED_MAX: usize = 20;
/// The noun of an unseen end user. An end user is a payload, which is read only if the entry matches the other clauses.
pub(super) const END_USER: &str = "end user";

/// The answer to an assertion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// No call in the period contradicts it, and the period is complete.
    Holds,
    /// A call contradicts it.
    Violated,
    /// Neither is proven.
    Undecidable,
}

impl Status {
    /// The stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Status::Holds => "holds",
            Status::Violated => "violated",
            Status::Undecidable => "undecidable",
        }
    }
}

/// The reason why a call may or may not contradict an assertion.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// Its arguments were erased or withheld.
    Unavailable,
    /// Its arguments have another type, a key twice or in another case, are not JSON or are in an external store; or its end user only
    /// resembles the assertion's.
    Incomparable,
    /// Its decision or the votes on it precede the report's entries.
    EarlierEntries,
    /// It was allowed, and no execution was recorded.
    NotRedeemed,
    /// Only its agent's name excludes it, and the caller's credential does not prove that name.
    AssertedAgent,
}

impl Cause {
    /// The stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Cause::Unavailable => "arguments_unavailable",
            Cause::Incomparable => "arguments_incomparable",
            Cause::EarlierEntries => "earlier_entries",
            Cause::NotRedeemed => "not_redeemed",
            Cause::AssertedAgent => "agent_asserted",
        }
    }

    const fn text(self, assertion: &Assertion) -> &'static str {
        match self {
            Cause::Unavailable if assertion.reads_end_user() || !assertion.topic.has_calls() => {
                "The payloads were not supplied, or were erased or withheld"
            }
            Cause::AssertedAgent if !matches!(assertion.topic, Topic::Calls) => {
                "Only the name of the agent excludes the entry, and no credential proves that name"
            }
            Cause::Unavailable => "The arguments were not supplied, or were erased or withheld",
            Cause::Incomparable if assertion.end_user.is_some() && assertion.condition.is_none() => {
                "The end user differs from this name only by case or punctuation"
            }
            Cause::Incomparable if assertion.end_user.is_some() => {
                "The end user differs from this name only by case or punctuation, or the arguments cannot be compared"
            }
            Cause::Incomparable if matches!(assertion.topic, Topic::Memory(_)) => {
                "The value cannot be compared (in an external store, another type, a key twice or in another case, or not JSON)"
            }
            Cause::Incomparable => {
                "The arguments cannot be compared (another type, a key twice or in another case, or not JSON)"
            }
            Cause::EarlierEntries => "The decision or its votes precede the entries of this report",
            Cause::NotRedeemed => "The call was allowed and may have run, but the period records no execution",
            Cause::AssertedAgent => "Only the name of the agent excludes the call, and no credential proves that name",
        }
    }
}

/// A number of decisions, and the positions of the first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EntryList {
    /// The number of all.
    pub count: u64,
    /// The positions of the first thousand that were found, ascending.
    pub first: Vec<u64>,
}

impl EntryList {
    pub(super) fn add(&mut self, seq: u64) {
        self.count += 1;
        if self.first.len() < NAMED_MAX {
            self.first.insert(self.first.partition_point(|earlier| *earlier < seq), seq);
        }
    }

    fn to_json(&self) -> Value {
        Value::map([
            ("count", Value::decimal(self.count)),
            ("entries", Value::list(self.first.iter().copied().map(Value::decimal))),
        ])
    }

    fn text(&self) -> String {
        let named: Vec<String> = self.first.iter().take(EXPLAINED_MAX).map(u64::to_string).collect();
        match self.count - named.len() as u64 {
            _ if self.count == 1 => format!("entry {}", named.concat()),
            0 => format!("entries {}", named.join(", ")),
            more => format!("entries {} and {} more", named.join(", "), number(more)),
        }
    }
}

/// The evaluation of an assertion over a period.
#[derive(Debug, Clone)]
pub struct AssertionResult {
    /// The assertion.
    pub assertion: Assertion,
    /// Calls that can match every clause except the condition and the approvers.
    pub examined: u64,
    /// Those whose arguments satisfy the condition.
    pub satisfying: u64,
    /// Those that lack an argument of the condition.
    pub lacking: u64,
    /// Those whose agent was only asserted by the caller, if the assertion depends on the agent.
    pub asserted: u64,
    /// Decisions that contradict the assertion.
    pub violations: EntryList,
    /// Decisions that may contradict it.
    pub undecided: Vec<(Cause, EntryList)>,
    /// Nouns and names of the assertion that no decision in the period has.
    pub unseen_names: Vec<(&'static str, String)>,
    /// Arguments that the condition compares and no examined call has.
    pub unseen_arguments: Vec<String>,
    /// Arguments that the condition tests with `has` and no examined call has.
    pub unseen_optional: Vec<String>,
    /// Recorded names that resemble one of the unseen names.
    pub similar_names: Vec<String>,
    /// Whether the report omits earlier decisions that can have run in the period.
    pub starts_late: bool,
    /// Whether the period's end is proven, and no restore lost entries in the period.
    pub is_complete: bool,
}

impl AssertionResult {
    /// The answer.
    pub fn status(&self) -> Status {
        let may_be_mistyped = !self.unseen_arguments.is_empty() || !self.similar_names.is_empty();
        if self.violations.count > 0 {
            Status::Violated
        } else if self.is_complete && !self.starts_late && self.undecided.is_empty() && !may_be_mistyped {
            Status::Holds
        } else {
            Status::Undecidable
        }
    }

    /// Whether it holds only because no call was examined.
    pub fn is_vacuous(&self) -> bool {
        self.status() == Status::Holds && self.examined == 0
    }

    /// Whether it is undecided for any call because the arguments were not available.
    pub fn lacks_arguments(&self) -> bool {
        self.undecided.iter().any(|(cause, _)| *cause == Cause::Unavailable)
    }

    /// The answer and its explanation for a terminal.
    pub fn to_text(&self, number: usize) -> String {
        self.to_text_across(number, &[])
    }

    /// Like [`Self::to_text`], for a period with these losses.
    pub fn to_text_across(&self, number: usize, losses: &[Loss]) -> String {
        let quote: Quote = |name| format!("`{name}`");
        let lines: String = self.explanation_across(quote, losses).iter().map(|line| format!("  {line}\n")).collect();
        format!("assertion {number} {}: {}\n{lines}", self.label().to_uppercase(), self.assertion.sentence(quote))
    }

    /// The answer for programs.
    pub fn to_json(&self) -> Value {
        let undecided = self.undecided.iter().map(|(cause, entries)| entries.to_json().with("cause", cause.name()));
        Value::map([
            ("assertion", Value::str(self.assertion.source())),
            ("sentence", Value::str(self.assertion.sentence(|name| format!("`{name}`")))),
            ("result", Value::str(self.status().name())),
            ("vacuous", Value::Bool(self.is_vacuous())),
            ("examined", Value::decimal(self.examined)),
            ("satisfying", Value::decimal(self.satisfying)),
            ("lacking", Value::decimal(self.lacking)),
            ("asserted", Value::decimal(self.asserted)),
            ("violations", self.violations.to_json()),
            ("undecided", Value::list(undecided)),
            ("unseen_names", Value::list(self.unseen_names.iter().map(|(_, name)| name.as_str()))),
            ("similar_names", Value::list(self.similar_names.iter().map(String::as_str))),
            ("unseen_optional", Value::list(self.unseen_optional.iter().map(String::as_str))),
            ("unseen_arguments", Value::list(self.unseen_arguments.iter().map(String::as_str))),
        ])
    }

    /// The answer for people.
    pub fn label(&self) -> &'static str {
        match self.status() {
            Status::Holds if self.is_vacuous() && self.assertion.topic.has_calls() => "Holds, no call matched",
            Status::Holds if self.is_vacuous() => "Holds, nothing matched",
            Status::Holds => "Holds",
            Status::Violated => "Violated",
            Status::Undecidable => "Undecidable",
        }
    }

    /// The reasons for the answer, one sentence each.
    pub fn explanation(&self, quote: Quote) -> Vec<String> {
        self.explanation_across(quote, &[])
    }

    pub(crate) fn explanation_across(&self, quote: Quote, losses: &[Loss]) -> Vec<String> {
        let (mut lines, (one, many)) = (Vec::new(), self.assertion.topic.nouns());
        if self.violations.count > 0 {
            lines.push(format!("Violated at {}.", self.violations.text()));
        }
        lines.extend(
            self.undecided
                .iter()
                .map(|(cause, entries)| format!("{}: {}.", cause.text(&self.assertion), entries.text())),
        );
        if !self.is_complete && self.violations.count == 0 {
            let cause =
                if losses.is_empty() { "the end of the period is not sealed" } else { "a restore lost entries" };
            lines.push(format!("No violation was found, but {cause}."));
        }
        if self.starts_late {
            lines.push(
                "The report omits the minutes before the period, in which a call may have been allowed.".to_owned(),
            );
        }
        let names = self.unseen_names.iter();
        lines.extend(names.map(|(noun, name)| {
            let matching = if *noun == END_USER { "matching " } else { "" };
            format!(
                "No {matching}{one} in the period has the {noun} {}. If the name is mistyped, this result means nothing.",
                quote(name)
            )
        }));
        let article = if self.assertion.topic == Topic::Events { "An" } else { "A" };
        lines.extend(
            self.similar_names.iter().map(|name| format!("{article} {one} has the similar name {}.", quote(name))),
        );
        let arguments = self.unseen_arguments.iter().chain(&self.unseen_optional);
        lines.extend(
            arguments.map(|path| format!("No examined {one} has the argument {}, so it may be mistyped.", quote(path))),
        );
        if self.asserted > 0 {
            let calls = counted(self.asserted, &format!("examined {one}"), &format!("examined {many}"));
            lines.push(format!("In {calls}, the agent was stated by the caller and not proven by its credential."));
        }
        lines.push(self.coverage());
        lines
    }

    fn coverage(&self) -> String {
        let (one, many) = self.assertion.topic.nouns();
        let (one, many) = match self.assertion.stage {
            Stage::Requested => (format!("matching {one}"), format!("matching {many}")),
            _ => (format!("matching {one} that was allowed"), format!("matching {many} that were allowed")),
        };
        let mut text = format!("Examined {}", counted(self.examined, &one, &many));
        if self.assertion.condition.is_some() && self.examined > 0 {
            let content = if self.assertion.topic.has_calls() { "arguments" } else { "content" };
            text.push_str(&format!("; the {content} met the condition in {}", number(self.satisfying)));
        }
        if self.lacking > 0 {
            text.push_str(&format!(", and lacked an argument that it names in {}", number(self.lacking)));
        }
        text + "."
    }
}
