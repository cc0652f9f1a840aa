//! Evaluates a syntax tree on arguments.

use std::cmp::Ordering;

use serde_json::value::RawValue;

use super::arguments::{self, BOOLEAN, Found, LIST, NULL, NUMBER, TEXT, type_of};
use super::decimal::Decimal;
use super::syntax::{Expression, Literal, Path, Test};
use super::truth::{Cause, Truth};

pub fn evaluate(expression: &Expression, root: &RawValue) -> Truth {
    evaluate_under(expression, root, false)
}

/// `is_negated` is whether an odd number of `not` applies to the expression.
fn evaluate_under(expression: &Expression, root: &RawValue, is_negated: bool) -> Truth {
    let part = |part: &Expression| evaluate_under(part, root, is_negated);
    match expression {
        Expression::Any(parts) => Truth::any(parts.iter().map(part)),
        Expression::All(parts) => Truth::all(parts.iter().map(part)),
        Expression::Not(inner) => !evaluate_under(inner, root, !is_negated),
        Expression::Test(path, test) => arguments::any(root, &path.0, &|found| match found {
            Found::Absent => Truth::False,
            Found::Value(value) => passes(value, test, path, is_negated).unwrap_or_else(Truth::Unknown),
        }),
    }
}

fn passes(value: &RawValue, test: &Test, path: &Path, is_negated: bool) -> Result<Truth, Cause> {
    match test {
        Test::Has => Ok(Truth::True),
        Test::Compare(operator, literal) => Ok(operator.accepts(compare(value, literal, || path.to_string())?).into()),
        Test::Contains(Literal::Text(part)) if is_negated && is_mixed(value, part) => {
            Err(Cause::MixedList { path: path.to_string() })
        }
        Test::Contains(literal) => contains(value, literal, path),
    }
}

/// Whether only some strings of a list have a substring, and none is equal to it. `not to contains "@corp"` could then mean either
/// "no recipient is internal" or "a recipient is external".
fn is_mixed(value: &RawValue, part: &str) -> bool {
    let elements: Vec<&RawValue> = serde_json::from_str(value.get()).unwrap_or_default();
    let texts: Vec<String> = elements.into_iter().filter_map(|element| text(element).ok()).collect();
    let with_part = texts.iter().filter(|text| text.contains(part)).count();
    0 < with_part && with_part < texts.len() && texts.iter().all(|text| text != part)
}

/// Whether a string has a substring, or a list a string with that substring or an equal element.
fn contains(value: &RawValue, literal: &Literal, path: &Path) -> Result<Truth, Cause> {
    match (type_of(value), literal) {
        (TEXT, Literal::Text(part)) => Ok(text(value)?.contains(part).into()),
        (LIST, _) => {
            let elements: Vec<&RawValue> = serde_json::from_str(value.get()).map_err(|_| Cause::NotJson)?;
            let present = elements.into_iter().filter(|element| type_of(element) != NULL);
            let matches = present.map(|element| match literal {
                Literal::Text(part) if type_of(element) == TEXT => text(element).map(|text| text.contains(part)),
                _ => compare(element, literal, || format!("{path}[*]")).map(Ordering::is_eq),
            });
            Ok(Truth::any(matches.map(|matches| matches.map_or_else(Truth::Unknown, Truth::from))))
        }
        (found, _) => {
            let expected = if matches!(literal, Literal::Text(_)) { "a string or a list" } else { LIST };
            Err(Cause::WrongType { path: path.to_string(), found, expected })
        }
    }
}

fn compare(value: &RawValue, literal: &Literal, path: impl Fn() -> String) -> Result<Ordering, Cause> {
    let wrong = |expected| Err(Cause::WrongType { path: path(), found: type_of(value), expected });
    match (literal, type_of(value)) {
        (Literal::Number(number), NUMBER) => Ok(Decimal::parse(value.get()).ok_or(Cause::NotJson)?.compare(number)),
        (Literal::Text(other), TEXT) => Ok(text(value)?.cmp(other)),
        (Literal::Boolean(other), BOOLEAN) => Ok((value.get() == "true").cmp(other)),
        (Literal::Number(_), _) => wrong(NUMBER),
        (Literal::Text(_), _) => wrong(TEXT),
        (Literal::Boolean(_), _) => wrong(BOOLEAN),
    }
}

fn text(value: &RawValue) -> Result<String, Cause> {
    serde_json::from_str(value.get()).map_err(|_| Cause::NotJson)
}
