//! Evaluates a syntax tree on arguments.

use std::cmp::Ordering;

use serde_json::value::RawValue;

use super::arguments::{self, BOOLEAN, Found, LIST, NULL, NUMBER, OBJECT, TEXT, type_of};
use super::decimal::Decimal;
use super::syntax::{Expression, Literal, Operator, Path, Step, Test, starts_with_args};
use super::text::Reading;
use super::truth::{Cause, Truth};

pub fn evaluate(expression: &Expression, root: &RawValue, reading: Reading) -> Truth {
    evaluate_under(expression, root, reading, false)
}

/// `is_negated` is whether an odd number of `not` applies to the expression.
fn evaluate_under(expression: &Expression, root: &RawValue, reading: Reading, is_negated: bool) -> Truth {
    let part = |part: &Expression| evaluate_under(part, root, reading, is_negated);
    match expression {
        Expression::Any(parts) => Truth::any(parts.iter().map(part)),
        Expression::All(parts) => Truth::all(parts.iter().map(part)),
        Expression::Not(inner) => !evaluate_under(inner, root, reading, !is_negated),
        Expression::Test(path, test) => arguments::any(root, &path.0, reading, &|found| match found {
            Found::Absent => Truth::False,
            Found::Null if reading == Reading::Literal || !starts_with_args(&path.0) => Truth::False,
            Found::Null if matches!(test, Test::Has | Test::Compare(Operator::NotEqual, _)) => undecided_null(path),
            Found::Null => Truth::False,
            Found::Value(value) => {
                Operand { path, reading }.passes(value, test, is_negated).unwrap_or_else(Truth::Unknown)
            }
        }),
    }
}

/// The place of a value, and the rules for its text.
#[derive(Clone, Copy)]
struct Operand<'a> {
    path: &'a Path,
    reading: Reading,
}

impl Operand<'_> {
    fn passes(self, value: &RawValue, test: &Test, is_negated: bool) -> Result<Truth, Cause> {
        let compare = |literal| self.compare(value, literal, "");
        match test {
            Test::Has => Ok(Truth::True),
            Test::Compare(operator, literal) => Ok(operator.accepts(compare(literal)?).into()),
            Test::In(literals) => Ok(any(literals.iter().map(|literal| compare(literal).map(Ordering::is_eq)))),
            Test::Includes(Literal::Text(key)) if type_of(value) == OBJECT => {
                Ok(arguments::any(value, &[Step::Key(key.clone())], self.reading, &|found| match found {
                    Found::Null => undecided_null(&Path([&self.path.0[..], &[Step::Key(key.clone())]].concat())),
                    other => arguments::is_present(other),
                }))
            }
            Test::Includes(literal) if type_of(value) == LIST => {
                Ok(arguments::any(value, &[Step::Each], self.reading, &|found| match found {
                    Found::Value(element) => {
                        any([self.compare(element, literal, "[*]").map(Ordering::is_eq)].into_iter())
                    }
                    Found::Null | Found::Absent => Truth::False,
                }))
            }
            Test::Includes(_) => {
                Err(Cause::WrongType { path: self.path.to_string(), found: type_of(value), expected: LIST })
            }
            Test::StartsWith(start) => Ok(self.text(value)?.starts_with(&*self.reading.text(start)).into()),
            Test::EndsWith(end) => Ok(self.text(value)?.ends_with(&*self.reading.text(end)).into()),
            Test::Contains(Literal::Text(part)) if is_negated && self.is_mixed(value, &self.reading.text(part)) => {
                Err(Cause::MixedList { path: self.path.to_string() })
            }
            Test::Contains(literal) => self.contains(value, literal),
        }
    }

    /// Whether only some strings of a list have a substring, and none is equal to it. `not to contains "@corp"` could then mean either
    /// "no recipient is internal" or "a recipient is external".
    fn is_mixed(self, value: &RawValue, part: &str) -> bool {
        let elements: Vec<&RawValue> = serde_json::from_str(value.get()).unwrap_or_default();
        let texts: Vec<String> = elements.into_iter().filter_map(|element| self.text(element).ok()).collect();
        let with_part = texts.iter().filter(|text| text.contains(part)).count();
        0 < with_part && with_part < texts.len() && texts.iter().all(|text| text != part)
    }

    /// Whether a string has a substring, or a list a string with that substring or an equal element.
    fn contains(self, value: &RawValue, literal: &Literal) -> Result<Truth, Cause> {
        let has_part = |value, part| self.text(value).map(|text| text.contains(&*self.reading.text(part)));
        match (type_of(value), literal) {
            (TEXT, Literal::Text(part)) => Ok(has_part(value, part)?.into()),
            (LIST, _) => {
                let elements: Vec<&RawValue> = serde_json::from_str(value.get()).map_err(|_| Cause::NotJson)?;
                let present = elements.into_iter().filter(|element| type_of(element) != NULL);
                Ok(any(present.map(|element| match literal {
                    Literal::Text(part) if type_of(element) == TEXT => has_part(element, part),
                    _ => self.compare(element, literal, "[*]").map(Ordering::is_eq),
                })))
            }
            (found, _) => {
                let expected = if matches!(literal, Literal::Text(_)) { "a string or a list" } else { LIST };
                Err(Cause::WrongType { path: self.path.to_string(), found, expected })
            }
        }
    }

    /// `step` leads from the path to the value.
    fn compare(self, value: &RawValue, literal: &Literal, step: &str) -> Result<Ordering, Cause> {
        let wrong =
            |expected| Err(Cause::WrongType { path: format!("{}{step}", self.path), found: type_of(value), expected });
        match (literal, type_of(value)) {
            (Literal::Number(number), NUMBER) => Ok(Decimal::parse(value.get()).ok_or(Cause::NotJson)?.compare(number)),
            (Literal::Text(other), TEXT) => Ok(self.text(value)?.as_str().cmp(&self.reading.text(other))),
            (Literal::Boolean(other), BOOLEAN) => Ok((value.get() == "true").cmp(other)),
            (Literal::Number(_), _) => wrong(NUMBER),
            (Literal::Text(_), _) => wrong(TEXT),
            (Literal::Boolean(_), _) => wrong(BOOLEAN),
        }
    }

    fn text(self, value: &RawValue) -> Result<String, Cause> {
        if type_of(value) != TEXT {
            return Err(Cause::WrongType { path: self.path.to_string(), found: type_of(value), expected: TEXT });
        }
        let text: String = serde_json::from_str(value.get()).map_err(|_| Cause::NotJson)?;
        Ok(self.reading.text(&text).into_owned())
    }
}

/// In a policy, the tool's declaration decides whether a null argument exists.
fn undecided_null(path: &Path) -> Truth {
    Truth::Unknown(Cause::WrongType { path: path.to_string(), found: NULL, expected: "a value" })
}

fn any(results: impl Iterator<Item = Result<bool, Cause>>) -> Truth {
    Truth::any(results.map(|result| result.map_or_else(Truth::Unknown, Truth::from)))
}
