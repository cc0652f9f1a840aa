//! The values that servers may read in place of an argument: a query has no types, and many JSON validators convert them.

use regorus::Value as Rego;

use super::lenient;
use super::operands::Type;

/// The longest string that is read as a number.
const NUMBER_BYTES_MAX: usize = 128;
const TRUE: [&str; 6] = ["true", "1", "yes", "on", "y", "t"];
const FALSE: [&str; 6] = ["false", "0", "no", "off", "n", "f"];

/// The values of another type that a server may read for a list, string, number or boolean.
pub(super) fn coerced(value: &Rego, to: Type) -> Vec<Rego> {
    match (value, to) {
        (Rego::Array(items), _) => items.iter().filter_map(|item| scalar(item, to)).collect(),
        (_, Type::Array) => vec![Rego::from(vec![value.clone()])],
        _ => scalar(value, to).into_iter().collect(),
    }
}

fn scalar(value: &Rego, to: Type) -> Option<Rego> {
    let text = match value {
        Rego::String(_) | Rego::Number(_) | Rego::Bool(_) if Type::of(value) == Some(to) => return Some(value.clone()),
        Rego::String(text) => text.clone(),
        Rego::Bool(is_true) if to == Type::Number => return Some(Rego::from(u64::from(*is_true))),
        Rego::Number(_) | Rego::Bool(_) => value.to_string().into(),
        _ => return None,
    };
    let is_among = |words: [&str; 6]| words.iter().any(|word| word.eq_ignore_ascii_case(text.trim()));
    match to {
        Type::String => Some(Rego::String(text)),
        _ if text.len() > NUMBER_BYTES_MAX => None,
        Type::Number => lenient::number(&text.trim().replace('_', "")),
        Type::Boolean => (is_among(TRUE) || is_among(FALSE)).then(|| Rego::Bool(is_among(TRUE))),
        Type::Array => None,
    }
}
