//! The path of one value in a call's arguments.

use std::cell::Cell;
use std::fmt;
use std::str::FromStr;

use super::arguments::{self, Found};
use super::parse::{ConditionError, parse_path};
use super::syntax::{Path, Step};
use super::text::Reading;
use super::truth::{Cause, Truth};

/// The path of one value in a call's arguments, written as in a condition: `customer.addresses[0]`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ArgumentPath(Path);

impl ArgumentPath {
    pub(crate) fn of_key(key: &str) -> ArgumentPath {
        ArgumentPath(Path(vec![Step::Key(key.to_owned())]))
    }

    /// The value's JSON text as it was recorded; `None` if it is missing or null.
    pub fn select<'a>(&self, arguments: &'a [u8]) -> Result<Option<&'a str>, Cause> {
        let (root, selected) = (arguments::parse(arguments).ok_or(Cause::NotJson)?, Cell::new(None));
        let select = |reading| {
            arguments::any(root, &self.0.0, reading, &|found| match found {
                Found::Value(value) => {
                    selected.set(Some(value.get()));
                    Truth::True
                }
                Found::Null | Found::Absent => Truth::False,
            })
        };
        let result =
            Some(select(Reading::Literal)).filter(|it| *it == Truth::True).unwrap_or_else(|| select(Reading::Policy));
        if let Truth::Unknown(cause) = result { Err(cause) } else { Ok(selected.get()) }
    }
}

impl FromStr for ArgumentPath {
    type Err = ConditionError;

    fn from_str(source: &str) -> Result<ArgumentPath, ConditionError> {
        parse_path(source).map(ArgumentPath)
    }
}

impl fmt::Display for ArgumentPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
