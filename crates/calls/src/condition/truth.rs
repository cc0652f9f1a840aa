//! The result of a condition, in three-valued logic.

use std::ops::Not;

/// The result of a condition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Truth {
    /// The arguments satisfy it.
    True,
    /// They do not.
    False,
    /// They cannot be judged.
    Unknown(Cause),
}

/// The reason why arguments cannot be judged. It contains no text from the arguments, which may have to be erased.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Cause {
    /// The arguments are not one JSON object in UTF-8.
    #[error("the arguments are not a valid JSON object")]
    NotJson,
    /// An object has the key twice, and the tool may have read either value.
    #[error("`{path}` occurs more than once")]
    DuplicateKey {
        /// The path as the condition has it.
        path: String,
    },
    /// An object has the key in another case, and the tool may ignore case.
    #[error("`{path}` occurs with different capitalization")]
    OtherCase {
        /// The path as the condition has it.
        path: String,
    },
    /// A negated `contains` is true of some elements of a list and false of others.
    #[error("only some elements of `{path}` contain the text")]
    MixedList {
        /// The path as the condition has it.
        path: String,
    },
    /// A value does not have the type that the condition needs.
    #[error("`{path}` is {found}, not {expected}")]
    WrongType {
        /// The path as the condition has it.
        path: String,
        /// The value's type, with its article.
        found: &'static str,
        /// The type that the condition needs.
        expected: &'static str,
    },
}

impl Truth {
    /// True if any is true, otherwise the first unknown, otherwise false.
    pub fn any(all: impl IntoIterator<Item = Truth>) -> Truth {
        let mut result = Truth::False;
        for truth in all {
            match truth {
                Truth::True => return truth,
                Truth::Unknown(_) if result == Truth::False => result = truth,
                _ => {}
            }
        }
        result
    }

    /// False if any is false, otherwise the first unknown, otherwise true.
    pub fn all(all: impl IntoIterator<Item = Truth>) -> Truth {
        !Truth::any(all.into_iter().map(Truth::not))
    }
}

impl From<bool> for Truth {
    fn from(value: bool) -> Truth {
        if value { Truth::True } else { Truth::False }
    }
}

impl Not for Truth {
    type Output = Truth;

    fn not(self) -> Truth {
        match self {
            Truth::True => Truth::False,
            Truth::False => Truth::True,
            unknown @ Truth::Unknown(_) => unknown,
        }
    }
}
