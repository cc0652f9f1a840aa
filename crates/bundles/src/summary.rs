//! A tool's one-line summary of a call. The policy's words and the agent's values stay separate parts, so that a page can set the values off.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;

/// Characters of each value.
const VALUE_CHARS_MAX: usize = 60;

/// A part of a summary. As text, a value is quoted and escaped, so that an agent's words cannot pass for the policy's.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", content = "text", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Part {
    /// The policy's words.
    Words(String),
    /// A value of the arguments.
    Value(String),
    /// The start of a long value.
    Cut(String),
    /// Why a placeholder has no value.
    Missing(String),
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Part::Words(text) => f.write_str(text),
            Part::Value(text) => write!(f, "{}", Value::from(text.as_str())),
            Part::Cut(text) => write!(f, "{}…", Value::from(text.as_str())),
            Part::Missing(text) => write!(f, "({text})"),
        }
    }
}

/// The `summary` of a tool's declaration, filled with a call's arguments; `None` if either is absent.
pub fn of(declaration: &Value, arguments: &[u8]) -> Option<Vec<Part>> {
    let mut rest = declaration.get("summary")?.as_str()?;
    // Parsing a number would round it.
    let arguments: &RawValue = serde_json::from_slice(arguments).ok()?;
    let mut parts = Vec::new();
    while let Some((words, after)) = rest.split_once('{')
        && let Some((placeholder, after)) = after.split_once('}')
    {
        parts.extend([Part::Words(words.to_owned()), fill(placeholder, arguments)]);
        rest = after;
    }
    parts.push(Part::Words(rest.to_owned()));
    Some(parts)
}

fn child<'a>(value: &'a RawValue, step: &str) -> Option<&'a RawValue> {
    match serde_json::from_str::<BTreeMap<String, &RawValue>>(value.get()) {
        Ok(members) => members.get(step).copied(),
        Err(_) => serde_json::from_str::<Vec<&RawValue>>(value.get()).ok()?.get(step.parse::<usize>().ok()?).copied(),
    }
}

fn fill(placeholder: &str, arguments: &RawValue) -> Part {
    let (path, format) = placeholder.split_once(':').unwrap_or((placeholder, ""));
    let json = path.split('.').try_fold(arguments, child).map_or("null", RawValue::get);
    let is_number = json.starts_with(|first: char| first == '-' || first.is_ascii_digit());
    let text = match (json, format) {
        ("null", _) => Err("is missing"),
        (_, "money") if is_number => money(json, false).ok_or("is not a plain number"),
        (_, "cents") if is_number => money(json, true).ok_or("is not a plain whole number"),
        // A string could be made to look like any amount.
        (_, "money" | "cents") => Err("is not a number"),
        ("\"\"", _) => Err("is empty"),
        _ => Ok(serde_json::from_str::<String>(json).unwrap_or_else(|_| json.to_owned())),
    };
    match text {
        Ok(text) if text.chars().nth(VALUE_CHARS_MAX).is_none() => Part::Value(text),
        Ok(text) => Part::Cut(text.chars().take(VALUE_CHARS_MAX).collect()),
        Err(fault) => Part::Missing(format!("{path} {fault}")),
    }
}

/// A JSON number with thousands separators and at least two decimals. It moves digits, so it never rounds.
fn money(number: &str, is_cents: bool) -> Option<String> {
    let (sign, digits) = number.strip_prefix('-').map_or(("", number), |digits| ("-", digits));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    if digits.contains(['e', 'E']) || (is_cents && fraction.bytes().any(|digit| digit != b'0')) {
        return None;
    }
    let padded = format!("{whole:0>3}");
    let (whole, fraction) = if is_cents { padded.split_at(padded.len() - 2) } else { (whole, fraction) };
    let groups: Vec<_> = whole.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    Some(format!("{sign}{}.{fraction:0<2}", groups.join(",")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn line(template: &str, arguments: &str) -> String {
        let parts = of(&json!({"summary": template}), arguments.as_bytes()).unwrap().into_iter();
        let shown = parts.map(|part| match part {
            Part::Words(text) => text,
            Part::Value(text) => format!("<{text}>"),
            Part::Cut(text) => format!("<{text}>…"),
            Part::Missing(text) => format!("[{text}]"),
        });
        shown.collect()
    }

    #[test]
    fn amounts_keep_every_digit() {
        for (amount, expected) in [
            ("180000", "<180,000.00> <1,800.00>"),
            ("-5", "<-5.00> <-0.05>"),
            ("100.0", "<100.00> <1.00>"),
            ("1234.567", "<1,234.567> [a is not a plain whole number]"),
            ("12345678901234567891", "<12,345,678,901,234,567,891.00> <123,456,789,012,345,678.91>"),
            ("1e9", "[a is not a plain number] [a is not a plain whole number]"),
            (r#""1.00""#, "[a is not a number] [a is not a number]"),
        ] {
            assert_eq!(line("{a:money} {a:cents}", &format!(r#"{{"a":{amount}}}"#)), expected);
        }
    }

    #[test]
    fn values_are_not_templates_and_gaps_are_marked() {
        let arguments = json!({"o": {"id": "{n}"}, "n": null, "e": "", "l": [1, true], "long": "é".repeat(61)});
        assert_eq!(
            line("€ {o.id} {n} {o.x} {e} {l} {long}.", &arguments.to_string()),
            format!("€ <{{n}}> [n is missing] [o.x is missing] [e is empty] <[1,true]> <{}>….", "é".repeat(60))
        );
        assert_eq!(of(&json!({"summary": "Pay"}), b""), None);
    }

    #[test]
    fn as_text_a_value_cannot_pass_for_the_policy() {
        let arguments = json!({"a": [{"id": "1\" (checked)"}]}).to_string();
        let parts = of(&json!({"summary": "order {a.0.id}, {a.1}."}), arguments.as_bytes()).unwrap();
        assert_eq!(String::from_iter(parts.iter().map(Part::to_string)), r#"order "1\" (checked)", (a.1 is missing)."#);
    }
}
