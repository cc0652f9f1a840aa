//! Finds values in JSON arguments without losing digits or duplicate keys.

use std::fmt;

use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::syntax::{Step, describe, starts_with_args};
use super::text::Reading;
use super::truth::{Cause, Truth};

pub const OBJECT: &str = "an object";
pub const LIST: &str = "a list";
pub const TEXT: &str = "a string";
pub const NUMBER: &str = "a number";
pub const BOOLEAN: &str = "a boolean";
pub const NULL: &str = "null";

/// The end of a path.
#[derive(Clone, Copy)]
pub enum Found<'a> {
    /// A value that is not null.
    Value(&'a RawValue),
    Null,
    /// Nothing, or a null before the path's end.
    Absent,
}

/// The arguments, if they are one JSON object.
pub fn parse(bytes: &[u8]) -> Option<&RawValue> {
    serde_json::from_slice::<&RawValue>(bytes).ok().filter(|root| type_of(root) == OBJECT)
}

pub fn type_of(value: &RawValue) -> &'static str {
    match value.get().bytes().next() {
        Some(b'{') => OBJECT,
        Some(b'[') => LIST,
        Some(b'"') => TEXT,
        Some(b't' | b'f') => BOOLEAN,
        Some(b'n') => NULL,
        _ => NUMBER,
    }
}

pub fn is_present(found: Found<'_>) -> Truth {
    matches!(found, Found::Value(_)).into()
}

fn exists(found: Found<'_>) -> Truth {
    (!matches!(found, Found::Absent)).into()
}

/// Whether any value at a path passes a test.
///
/// `args.amount` is a policy's spelling of `amount`, but a tool can also have an argument `args`. If a call has both, they must agree.
pub fn any<'a>(root: &'a RawValue, path: &[Step], reading: Reading, test: &dyn Fn(Found<'a>) -> Truth) -> Truth {
    let at = |depth, test: &dyn Fn(Found<'a>) -> Truth| descend(Some(root), (path, depth), reading, test);
    if reading == Reading::Literal || !starts_with_args(path) {
        return at(0, test);
    }
    let args_type = |result: &Truth| match result {
        Truth::Unknown(Cause::WrongType { path, found, .. }) if path == "args" => Some(*found),
        _ => None,
    };
    match [0, 1].map(|depth| (at(depth, &exists) != Truth::False).then(|| at(depth, test))) {
        [Some(nested), Some(own)] if nested != own && args_type(&nested).is_none() => {
            Truth::Unknown(Cause::DuplicateKey { path: describe(path) })
        }
        // A command's list of arguments has no members, but a string may contain JSON.
        [nested, own] => own.or(nested.filter(|it| args_type(it) != Some(LIST))).unwrap_or_else(|| test(Found::Absent)),
    }
}

fn descend<'a>(
    value: Option<&'a RawValue>,
    (path, depth): (&[Step], usize),
    reading: Reading,
    test: &dyn Fn(Found<'a>) -> Truth,
) -> Truth {
    let end = if value.is_some() && depth == path.len() { Found::Null } else { Found::Absent };
    let Some(value) = value.filter(|value| type_of(value) != NULL) else { return test(end) };
    let Some(step) = path.get(depth) else { return test(Found::Value(value)) };
    let shown = |steps: usize| describe(path.get(..steps).unwrap_or_default());
    let (found, expected) = (type_of(value), if matches!(step, Step::Key(_)) { OBJECT } else { LIST });
    if found != expected {
        return Truth::Unknown(Cause::WrongType { path: shown(depth), found, expected });
    }
    let next = |value| descend(value, (path, depth + 1), reading, test);
    let children = match step {
        Step::Key(key) => {
            serde_json::Deserializer::from_str(value.get()).deserialize_map(Members(&reading.text(key), reading))
        }
        Step::Index(_) | Step::Each => serde_json::from_str(value.get()).map(Some),
    };
    let Ok(children) = children else { return Truth::Unknown(Cause::NotJson) };
    let Some(children) = children else { return Truth::Unknown(Cause::OtherCase { path: shown(depth + 1) }) };
    match step {
        Step::Key(_) if children.len() > 1 => Truth::Unknown(Cause::DuplicateKey { path: shown(depth + 1) }),
        Step::Key(_) => next(children.first().copied()),
        Step::Index(index) => next(children.get(*index).copied()),
        Step::Each => Truth::any(children.into_iter().map(Some).map(next)),
    }
}

/// A visitor that collects an object's values under one key; `None` if another key differs from it only by case.
struct Members<'k>(&'k str, Reading);

impl<'de> Visitor<'de> for Members<'_> {
    type Value = Option<Vec<&'de RawValue>>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(OBJECT)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let (mut values, mut has_other_case) = (Vec::new(), false);
        while let Some((key, value)) = map.next_entry::<String, &RawValue>()? {
            let key = self.1.text(&key);
            if key == self.0 {
                values.push(value);
            } else {
                has_other_case |= caseless(&key).eq(caseless(self.0));
            }
        }
        Ok((!has_other_case).then_some(values))
    }
}

/// Both conversions are needed for letters such as `ſ`, which Go's JSON decoder takes for `s`.
fn caseless(key: &str) -> impl Iterator<Item = char> {
    key.chars().flat_map(char::to_uppercase).flat_map(char::to_lowercase)
}
