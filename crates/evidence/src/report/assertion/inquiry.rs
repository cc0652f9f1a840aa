//! The payloads that one assertion needs of one entry, and the finding once they are supplied.

use assent_calls::{Condition, PayloadRef, normalized};
use assent_ledger::hash::Hash;

use super::finding::{Answer, Finding};
use super::pattern;
use super::syntax::Assertion;

/// An assertion with the conditions that its findings need.
pub struct Question {
    pub assertion: Assertion,
    pub paths: Vec<String>,
    /// The condition as an older page evaluated it.
    pub issued: Option<Condition>,
}

/// The state of one finding.
pub struct Inquiry {
    arguments: Option<Hash>,
    end_user: Option<Hash>,
    /// The answer that the end user determines alone; `None` if the end user matches.
    user_answer: Option<Answer>,
    /// The condition's result today, and as the page's format evaluates it.
    results: [Finding; 2],
}

impl Inquiry {
    pub fn new(assertion: &Assertion, arguments: Option<&PayloadRef>, end_user: Option<&PayloadRef>) -> Inquiry {
        let result = if assertion.condition.is_some() { Finding::UNAVAILABLE } else { Finding::UNCONDITIONAL };
        let end_user = end_user.filter(|_| assertion.reads_end_user()).map(|payload| payload.commitment);
        Inquiry {
            arguments: arguments.filter(|_| assertion.condition.is_some()).map(|payload| payload.commitment),
            end_user,
            user_answer: end_user.map(|_| Answer::Unavailable),
            results: [result; 2],
        }
    }

    pub fn needs(&self, commitment: Hash) -> bool {
        [self.arguments, self.end_user].contains(&Some(commitment))
    }

    pub fn supply<'a>(&mut self, question: &Question, content: impl Fn(Hash) -> Option<&'a Vec<u8>>) {
        if let Some(name) = self.end_user.and_then(&content) {
            let (Assertion { end_user, except_end_user, .. }, name) =
                (&question.assertion, String::from_utf8_lossy(name));
            let matches = |pattern: &String| pattern::matches_text(pattern, &name);
            self.user_answer = match end_user.as_ref().filter(|pattern| !matches(pattern)) {
                _ if except_end_user.as_ref().is_some_and(matches) => Some(Answer::OtherUser),
                Some(other) if pattern::resembles(&normalized(other), &normalized(&name)) => Some(Answer::SimilarUser),
                Some(_) => Some(Answer::OtherUser),
                None => None,
            };
        }
        if let Some(arguments) = self.arguments.and_then(&content) {
            self.evaluate(question, arguments);
        }
    }

    pub fn evaluate(&mut self, Question { assertion, paths, issued }: &Question, arguments: &[u8]) {
        let Some(condition) = &assertion.condition else { return };
        let today = Finding::of(condition, paths, arguments);
        self.results = [today, issued.as_ref().map_or(today, |issued| Finding::of(issued, paths, arguments))];
    }

    /// The finding today, and as the page's format has it. The end user comes first, so that all readers who get an answer get the same one.
    pub const fn findings(&self) -> [Finding; 2] {
        match self.user_answer {
            Some(answer) => [Finding { answer, absent: 0 }; 2],
            None => self.results,
        }
    }
}
