//! `rego.input`: a template that rearranges the input document into the shape that a policy expects.

use std::collections::BTreeMap;

use regorus::Value as Rego;

use super::limits::MAPPING_VALUES_MAX;
use super::{convert, members};
use crate::bundle::error::{BundleErrorKind, Diagnostics, Position};
use crate::bundle::fields::{literal, wrong_type};
use crate::bundle::source::{Node, NodeKind};
use crate::value::Value;

/// One value of the template.
#[derive(Debug, Clone)]
pub(super) enum InputMapping {
    /// A member of Assent's input, by its path below `input`.
    Reference(Position, Vec<String>),
    Constant(Rego),
    Array(Vec<InputMapping>),
    Object(BTreeMap<String, InputMapping>),
}

impl InputMapping {
    pub(super) fn read(node: &Node, d: &mut Diagnostics) -> Option<InputMapping> {
        let mapping = InputMapping::read_value(node, d)?;
        if !matches!(mapping, InputMapping::Object(_) | InputMapping::Reference(..)) {
            wrong_type(node, "`input`", "a mapping or a reference such as input.args", d);
            return None;
        }
        if mapping.values().len() > MAPPING_VALUES_MAX {
            d.error(
                node.at,
                BundleErrorKind::TooLarge,
                format!("`input` may have at most {MAPPING_VALUES_MAX} values"),
            );
            return None;
        }
        Some(mapping)
    }

    fn read_value(node: &Node, d: &mut Diagnostics) -> Option<InputMapping> {
        let constant = |node: &Node, d: &mut Diagnostics| {
            let value = convert::to_rego(&literal(node, "a constant", d)?);
            if value.is_none() {
                d.error(node.at, BundleErrorKind::InvalidValue, "this number cannot be represented exactly");
            }
            value.map(InputMapping::Constant)
        };
        match (&node.kind, node.scalar_value()) {
            (NodeKind::Map(members), _) => match members.as_slice() {
                [(key, value)] if key.text == "const" => constant(value, d),
                _ => {
                    let read = members.iter().map(|(key, value)| Some((key.text.clone(), Self::read_value(value, d)?)));
                    read.collect::<Option<_>>().map(InputMapping::Object)
                }
            },
            (NodeKind::List(items), _) => {
                items.iter().map(|item| Self::read_value(item, d)).collect::<Option<_>>().map(InputMapping::Array)
            }
            (_, Some(Value::String(text))) => Self::read_reference(node.at, &text, d),
            _ => constant(node, d),
        }
    }

    fn read_reference(at: Position, text: &str, d: &mut Diagnostics) -> Option<InputMapping> {
        let path: Vec<String> = text.split('.').skip(1).map(str::to_owned).collect();
        if text.split('.').next() != Some("input") || path.iter().any(|step| step.is_empty() || step.contains('[')) {
            let hint = "write a dotted path such as input.tool.name, or {const: …} for a fixed string";
            d.error_hint(at, BundleErrorKind::InvalidValue, format!("`{text}` is not a reference to the input"), hint);
            return None;
        }
        if let Some(hint) = members::unknown(&path) {
            d.error_hint(at, BundleErrorKind::UnknownName, format!("`{text}` never exists"), &hint);
            return None;
        }
        if path.first().is_some_and(|member| member == "end_user" || member == "facts") {
            d.needs_version(13);
        }
        Some(InputMapping::Reference(at, path))
    }

    /// This value and all values within it.
    pub(super) fn values(&self) -> Vec<&InputMapping> {
        let mut all = vec![self];
        match self {
            InputMapping::Array(items) => all.extend(items.iter().flat_map(InputMapping::values)),
            InputMapping::Object(members) => all.extend(members.values().flat_map(InputMapping::values)),
            InputMapping::Reference(..) | InputMapping::Constant(_) => {}
        }
        all
    }

    /// The mapped document. An absent argument is left out of an object, and is `null` in an array so that positions stay fixed.
    pub(super) fn apply(&self, input: &Rego) -> Rego {
        match self {
            InputMapping::Reference(_, path) => path.iter().fold(input, |value, step| member(value, step)).clone(),
            InputMapping::Constant(value) => value.clone(),
            InputMapping::Array(items) => {
                let or_null = |value: Rego| if value == Rego::Undefined { Rego::Null } else { value };
                Rego::from(items.iter().map(|item| or_null(item.apply(input))).collect::<Vec<Rego>>())
            }
            InputMapping::Object(members) => {
                let all = members.iter().map(|(name, value)| (Rego::from(name.as_str()), value.apply(input)));
                Rego::from(all.filter(|(_, value)| *value != Rego::Undefined).collect::<BTreeMap<Rego, Rego>>())
            }
        }
    }
}

/// An object's member, or an array's element if the name is an index; otherwise undefined.
pub(super) fn member<'a>(value: &'a Rego, name: &str) -> &'a Rego {
    let found = match value {
        Rego::Object(members) => members.get(&Rego::from(name)),
        Rego::Array(items) => name.parse().ok().and_then(|index| items.iter().nth(index)),
        _ => None,
    };
    found.unwrap_or(&Rego::Undefined)
}
