//! The arguments of a call, with every digit that the policy saw.

use std::collections::BTreeMap;

use assent_sdk::json;
use serde_json::value::RawValue;

/// One argument.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Argument {
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A number as it was written, except that an integer has no point or exponent: `10.0` is `10`.
    Number(String),
    /// A string.
    Text(String),
    /// An array.
    List(Vec<Argument>),
    /// An object.
    Object(Arguments),
}

/// The members of an object, by name.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Arguments(pub BTreeMap<String, Argument>);

/// The reason why a call's arguments cannot be parsed.
#[derive(Debug, thiserror::Error)]
pub enum ArgumentsError {
    /// The text is not JSON, or has a duplicate member.
    #[error("the arguments cannot be read: {0}")]
    Ambiguous(#[from] json::Ambiguity),
    /// The text is not an object of supported values.
    #[error("the arguments cannot be read: {0}")]
    Unsupported(#[from] serde_json::Error),
}

impl Argument {
    fn parse(value: &RawValue) -> Result<Argument, serde_json::Error> {
        let text = value.get();
        Ok(match text.bytes().next() {
            Some(b'n') => Argument::Null,
            Some(b't' | b'f') => Argument::Bool(text == "true"),
            Some(b'"') => Argument::Text(serde_json::from_str(text)?),
            Some(b'{') => Argument::Object(Arguments::of_object(text)?),
            Some(b'[') => {
                let items: Vec<&RawValue> = serde_json::from_str(text)?;
                Argument::List(items.into_iter().map(Argument::parse).collect::<Result<_, _>>()?)
            }
            _ => Argument::Number(json::as_integer(text).unwrap_or_else(|| text.to_owned())),
        })
    }

    /// A string, number or boolean as plain text.
    pub fn scalar(&self) -> Option<String> {
        match self {
            Argument::Text(text) | Argument::Number(text) => Some(text.clone()),
            Argument::Bool(value) => Some(value.to_string()),
            Argument::Null | Argument::List(_) | Argument::Object(_) => None,
        }
    }

    /// The value as compact JSON.
    pub fn to_json(&self) -> String {
        match self {
            Argument::Null => "null".to_owned(),
            Argument::Bool(value) => value.to_string(),
            Argument::Number(number) => number.clone(),
            Argument::Text(text) => json::quoted(text),
            Argument::List(items) => format!("[{}]", items.iter().map(Argument::to_json).collect::<Vec<_>>().join(",")),
            Argument::Object(members) => members.to_json(),
        }
    }
}

impl Arguments {
    /// Parses a JSON object without duplicate members.
    pub fn parse(text: &str) -> Result<Arguments, ArgumentsError> {
        // This also bounds the depth of the recursion below.
        json::check_duplicates(text)?;
        Ok(Arguments::of_object(text)?)
    }

    fn of_object(text: &str) -> Result<Arguments, serde_json::Error> {
        let members = json::members(text)?.into_iter().map(|(name, value)| Ok((name, Argument::parse(value)?)));
        members.collect::<Result<_, _>>().map(Arguments)
    }

    /// An argument, if the call has it.
    pub fn get(&self, name: &str) -> Option<&Argument> {
        self.0.get(name)
    }

    /// An argument that the tool needs.
    pub fn required(&self, name: &str) -> Result<&Argument, String> {
        self.get(name).ok_or_else(|| format!("the argument {name} is missing"))
    }

    /// A required string, number or boolean as plain text.
    pub fn scalar(&self, name: &str) -> Result<String, String> {
        let scalar = self.required(name)?.scalar();
        scalar.ok_or_else(|| format!("the argument {name} must be a string, a number, true or false"))
    }

    /// The object as compact JSON.
    pub fn to_json(&self) -> String {
        let members = self.0.iter().map(|(name, value)| format!("{}:{}", json::quoted(name), value.to_json()));
        format!("{{{}}}", members.collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_are_kept_and_integers_are_written_as_integers() {
        let arguments =
            r#"{"b": [1.234567890123456789, 10.0, {"c": 1.50}], "a": 999.99999999999999999, "t": "\u00e4"}"#;
        let expected = r#"{"a":999.99999999999999999,"b":[1.234567890123456789,10,{"c":1.50}],"t":"ä"}"#;
        assert_eq!(Arguments::parse(arguments).unwrap().to_json(), expected);
        for unreadable in ["[]", "7", r#"{"a":1,"a":2}"#, "{"] {
            assert!(Arguments::parse(unreadable).is_err(), "{unreadable}");
        }
    }
}
