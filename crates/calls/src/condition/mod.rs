//! Conditions on a call's arguments, such as `amount > 500 and to contains "@example.com"`.

mod arguments;
mod decimal;
mod evaluate;
mod parse;
mod path;
mod syntax;
mod text;
mod truth;

use std::fmt;
use std::str::FromStr;

pub use parse::ConditionError;
pub use path::ArgumentPath;
use syntax::{Expression, Path};
use text::Reading;
pub use text::normalized;
pub use truth::{Cause, Truth};

/// A condition on a call's arguments. It displays as it was written.
///
/// A comparison with a missing or null argument is false. One that cannot be made, for example because the argument has another type, is
/// [unknown](Truth::Unknown). Strings and keys are compared in NFC, as a policy compares them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    source: String,
    expression: Expression,
    reading: Reading,
}

impl Condition {
    /// Parses a condition.
    pub fn parse(source: &str) -> Result<Condition, ConditionError> {
        // No policy has a string such as 'C:\dir', so it keeps its meaning.
        let expression = parse::parse(source, Reading::Policy).or_else(|_| parse::parse(source, Reading::Literal))?;
        Ok(Condition { expression, source: source.trim().to_owned(), reading: Reading::Policy })
    }

    /// The same condition as reports of format `report/1` evaluated it: text is compared by code point, and `args` is a key like any other.
    #[must_use]
    pub fn literal(&self) -> Condition {
        let expression = parse::parse(&self.source, Reading::Literal).unwrap_or_else(|_| self.expression.clone());
        Condition { source: self.source.clone(), expression, reading: Reading::Literal }
    }

    /// Evaluates the condition on the bytes of a JSON object.
    pub fn evaluate(&self, arguments: &[u8]) -> Truth {
        match arguments::parse(arguments) {
            Some(root) => evaluate::evaluate(&self.expression, root, self.reading),
            None => Truth::Unknown(Cause::NotJson),
        }
    }

    /// The paths of the arguments that the condition reads, each once.
    pub fn paths(&self) -> Vec<String> {
        self.distinct_paths().into_iter().map(Path::to_string).collect()
    }

    /// Those paths that the condition tests with `has`, and so expects to be absent at times.
    pub fn optional_paths(&self) -> Vec<String> {
        let optional = self.distinct_paths().into_iter().filter(|path| self.expression.tests_presence(path));
        optional.map(Path::to_string).collect()
    }

    /// Those paths that are definitely not in these arguments. A path that no call has is probably mistyped.
    pub fn absent(&self, arguments: &[u8]) -> Vec<String> {
        let Some(root) = arguments::parse(arguments) else { return Vec::new() };
        let is_absent =
            |path: &&Path| arguments::any(root, &path.0, self.reading, &arguments::is_present) == Truth::False;
        self.distinct_paths().into_iter().filter(is_absent).map(Path::to_string).collect()
    }

    fn distinct_paths(&self) -> Vec<&Path> {
        let mut paths = Vec::new();
        self.expression.collect_paths(&mut paths);
        paths
    }
}

impl FromStr for Condition {
    type Err = ConditionError;

    fn from_str(source: &str) -> Result<Condition, ConditionError> {
        Condition::parse(source)
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.source)
    }
}
