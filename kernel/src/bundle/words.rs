//! A policy's conditions in words, for the detail of a denial. Each phrase completes "the argument is …".

use super::condition::{Condition, NumberTest, Order, Values};
use super::limits::PATTERN_INPUT_BYTES_MAX;
use super::pattern::Pattern;
use crate::value::Value;

/// Most items of a list that are named.
const ITEMS_MAX: usize = 8;

/// What a value is for which the condition holds.
pub(super) fn condition(condition: &Condition) -> String {
    let listed = |values: &Values| list(values.iter().map(|value| json(&value)));
    match condition {
        Condition::Matches(pattern) => matching(pattern),
        Condition::In(values) => format!("one of {}", listed(values)),
        Condition::NotIn(values) => format!("none of {}", listed(values)),
        Condition::Compare(test) => comparison(test),
        Condition::HostIn(hosts) => format!("a URL on {}", list(hosts.iter().map(ToString::to_string))),
        Condition::Within(directories) => {
            format!("a path within {}", list(directories.iter().map(ToString::to_string)))
        }
    }
}

/// What a value must be for the condition to hold or fail.
pub(super) fn comparable(condition: &Condition) -> String {
    match condition {
        Condition::HostIn(_) => "a URL with an unambiguous host".to_owned(),
        Condition::Within(_) => "an absolute path without backslashes or encoded characters".to_owned(),
        Condition::Matches(_) => format!("a string of at most {} KiB", PATTERN_INPUT_BYTES_MAX / 1024),
        _ => format!("a {}", condition.types().join(" or ")),
    }
}

/// What a number is for which the test holds.
pub(super) fn comparison(test: &NumberTest) -> String {
    let order = match test.order {
        Order::Equal => "equal to",
        Order::NotEqual => "other than",
        Order::Less => "less than",
        Order::LessOrEqual => "at most",
        Order::Greater => "greater than",
        Order::GreaterOrEqual => "at least",
    };
    format!("{order} {}", test.bound.text())
}

/// A string that matches the pattern.
pub(super) fn matching(pattern: &Pattern) -> String {
    format!("a string that matches {}", pattern.as_str())
}

/// One of these values.
pub(super) fn one_of(values: &[Value]) -> String {
    format!("one of {}", list(values.iter().map(json)))
}

/// The first items, separated by commas.
pub(super) fn list(mut items: impl Iterator<Item = String>) -> String {
    let mut first: Vec<String> = items.by_ref().take(ITEMS_MAX).collect();
    first.extend(items.next().map(|_| "…".to_owned()));
    first.join(", ")
}

fn json(value: &Value) -> String {
    String::from_utf8_lossy(&value.to_json()).into_owned()
}
