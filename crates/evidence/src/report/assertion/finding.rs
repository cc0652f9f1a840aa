//! The result of one assertion's condition on one call's arguments: a line of a `findings` file.

use std::fmt;

use assent_calls::{Condition, Truth};

/// Whether arguments satisfy a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    True,
    False,
    Incomparable,
    /// The arguments were erased or withheld.
    Unavailable,
    /// The assertion is not about this end user.
    OtherUser,
    /// The end user differs from the assertion's only by case or punctuation.
    SimilarUser,
}

const WORDS: [(Answer, &str); 6] = [
    (Answer::True, "true"),
    (Answer::False, "false"),
    (Answer::Incomparable, "incomparable"),
    (Answer::Unavailable, "unavailable"),
    (Answer::OtherUser, "other-user"),
    (Answer::SimilarUser, "similar-user"),
];

/// Everything that a report learns from one call's arguments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Finding {
    pub answer: Answer,
    /// One bit for each argument that the condition reads and the call lacks, in the condition's order.
    pub absent: u16,
}

impl Finding {
    /// The finding of an assertion without a condition.
    pub const UNCONDITIONAL: Finding = Finding { answer: Answer::True, absent: 0 };
    pub const UNAVAILABLE: Finding = Finding { answer: Answer::Unavailable, absent: 0 };

    /// `paths` are the condition's.
    pub fn of(condition: &Condition, paths: &[String], arguments: &[u8]) -> Finding {
        let answer = match condition.evaluate(arguments) {
            Truth::True => Answer::True,
            Truth::False => Answer::False,
            Truth::Unknown(_) => Answer::Incomparable,
        };
        let absent = condition.absent(arguments);
        let bits = paths.iter().zip(0..u16::BITS).filter(|(path, _)| absent.contains(path));
        Finding { answer, absent: bits.map(|(_, bit)| 1 << bit).sum() }
    }

    pub fn parse(text: &str) -> Option<Finding> {
        let (word, absent) = text.split_once(' ')?;
        let (answer, _) = WORDS.into_iter().find(|(_, known)| *known == word)?;
        let finding = Finding { answer, absent: absent.parse().ok()? };
        let has_arguments = !matches!(answer, Answer::Unavailable | Answer::OtherUser | Answer::SimilarUser);
        (finding.to_string() == text && (has_arguments || finding.absent == 0)).then_some(finding)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = WORDS.into_iter().find(|(answer, _)| *answer == self.answer).map_or("", |(_, word)| word);
        write!(f, "{word} {}", self.absent)
    }
}
