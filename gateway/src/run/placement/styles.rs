//! Writes lists and objects as text. A value that the server would split differently is an error.

use super::names::Variables;
use crate::arguments::{Argument, Arguments};
use crate::config::placement::Style;
use crate::url_syntax::encode;

/// Most bytes of a query or form. Repeated names can make it far longer than the arguments.
const PAIRS_BYTES_MAX: usize = 4 << 20;
/// Most parameters of a request. Node.js and PHP silently drop the rest, which may be those that the policy required.
const PAIRS_MAX: usize = 1_000;

/// The members that are sent. Models send null for an optional argument that they do not use.
pub fn present(members: &Arguments) -> impl Iterator<Item = (&String, &Argument)> {
    members.0.iter().filter(|(_, value)| **value != Argument::Null)
}

fn scalar(name: &str, value: &Argument) -> Result<String, String> {
    value.scalar().ok_or_else(|| {
        let hint = if matches!(value, Argument::Object(_)) { "; an object needs a `style` that fits it" } else { "" };
        format!("the argument {name} must be a string, a number, true, false, or a list of one or more of them{hint}")
    })
}

/// The items of a list, or any other value alone.
fn items<'a>(name: &str, value: &'a Argument) -> Result<&'a [Argument], String> {
    match value {
        // Leaving out an empty list would turn a filter that matches nothing into no filter.
        Argument::List(items) if items.is_empty() => Err(format!(
            "the argument {name} is an empty list, which cannot be sent: give it one or more items, or omit it"
        )),
        Argument::List(items) => Ok(items),
        _ => Ok(std::slice::from_ref(value)),
    }
}

/// A value as one text.
pub fn joined(name: &str, value: &Argument, style: Style) -> Result<String, String> {
    let delimiter = match style {
        Style::Json => return Ok(value.to_json()),
        Style::Space => " ",
        Style::Pipe => "|",
        _ => ",",
    };
    // Most servers decode before they split, so escaping the delimiter would not help.
    let part = |text: String| match text.is_empty() || text.contains(delimiter) {
        true => Err(format!("an item of the argument {name} is empty or contains its delimiter {delimiter:?}")),
        false => Ok(text),
    };
    let parts: Result<Vec<String>, String> = match value {
        Argument::List(_) => items(name, value)?.iter().map(|item| part(scalar(name, item)?)).collect(),
        Argument::Object(members) => present(members)
            .map(|(key, value)| {
                if style == Style::Pairs && key.contains('=') {
                    return Err(format!("a member's name in the argument {name} contains ="));
                }
                let between = if style == Style::Pairs { "=" } else { delimiter };
                Ok(format!("{}{between}{}", part(key.clone())?, part(scalar(name, value)?)?))
            })
            .collect(),
        _ => return scalar(name, value),
    };
    Ok(parts?.join(delimiter))
}

/// A query or form that is being written.
#[derive(Default)]
pub struct Pairs {
    /// The encoded pairs.
    pub text: String,
    /// The number of the request's parameters so far.
    pub count: usize,
    /// The variables that the request sets so far.
    pub variables: Variables,
    /// The tool's own parameters, which no member of an object may set.
    pub listed: Variables,
    /// Whether a space is `+`. Only forms define that, but tools without `arguments` also write their queries this way.
    pub is_form: bool,
}

impl Pairs {
    fn push(&mut self, name: &str, value: &str, kept: &[u8]) -> Result<(), String> {
        let write = |text: &str, kept| match self.is_form {
            true => url::form_urlencoded::byte_serialize(text.as_bytes()).collect(),
            false => encode(text, kept),
        };
        let pair =
            format!("{}{}={}", if self.text.is_empty() { "" } else { "&" }, write(name, b""), write(value, kept));
        self.text.push_str(&pair);
        if self.text.len() > PAIRS_BYTES_MAX {
            return Err(format!("the query or form would exceed {PAIRS_BYTES_MAX} bytes"));
        }
        self.count += 1;
        if self.count > PAIRS_MAX {
            return Err(format!(
                "servers ignore the parameters after the first {PAIRS_MAX}; send fewer, or give a list the style `comma`"
            ));
        }
        Ok(())
    }

    /// Adds a scalar, or repeats the name for each item of a list.
    pub fn repeat(&mut self, name: &str, value: &Argument) -> Result<(), String> {
        self.variables.claim(name)?;
        items(name, value)?.iter().try_for_each(|item| self.push(name, &scalar(name, item)?, b""))
    }

    /// Adds a field of a form. Without a style, an object is JSON text, as in OpenAPI.
    pub fn field(&mut self, name: &str, value: &Argument, style: Option<Style>) -> Result<(), String> {
        if let Some(style) = style {
            return self.add(name, value, style);
        }
        self.variables.claim(name)?;
        let text = |item: &Argument| item.scalar().unwrap_or_else(|| item.to_json());
        items(name, value)?.iter().try_for_each(|item| self.push(name, &text(item), b""))
    }

    /// Adds a value in a style.
    pub fn add(&mut self, name: &str, value: &Argument, style: Style) -> Result<(), String> {
        match (style, value) {
            (Style::Repeat, Argument::Object(members)) => present(members).try_for_each(|(key, value)| {
                check_member(name, key).and_then(|()| self.listed.check(key))?;
                self.listed.check_parents(key)?;
                self.repeat(key, value)
            }),
            (Style::Deep, Argument::Object(members)) => present(members).try_for_each(|(key, value)| {
                let member = format!("{name}[{key}]");
                check_member(name, key)?;
                self.add(&member, value, style)
            }),
            (Style::Deep, Argument::List(list)) if list.iter().any(|item| item.scalar().is_none()) => {
                (0..).zip(list).try_for_each(|(index, item)| self.add(&format!("{name}[{index}]"), item, style))
            }
            (Style::Deep, Argument::List(_)) if !name.ends_with("[]") => self.repeat(&format!("{name}[]"), value),
            (Style::Repeat | Style::Deep, _) => self.repeat(name, value),
            _ => {
                self.variables.claim(name)?;
                let has_delimiters = style == Style::Comma && value.scalar().is_none();
                self.push(name, &joined(name, value, style)?, if has_delimiters { b"," } else { b"" })
            }
        }
    }
}

/// Checks a name that the caller chose. With brackets, the server would see another structure than the policy.
pub fn check_member(argument: &str, key: &str) -> Result<(), String> {
    if key.is_empty() || key.contains(['[', ']']) {
        return Err(format!("the member {key:?} of the argument {argument} is empty or has a bracket"));
    }
    Ok(())
}
