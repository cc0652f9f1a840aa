//! The values of a condition while it is evaluated, and the steps that copying and comparing them takes.

use std::borrow::Cow;

use crate::value::{Number, Object, Value};

/// Bytes of a text that count as one step.
pub(super) const BYTES_PER_STEP: usize = 256;

/// A value while a condition is evaluated.
#[derive(Debug, Clone)]
pub(super) enum Val<'a> {
    Null,
    Bool(bool),
    Number(Cow<'a, Number>),
    Text(Cow<'a, str>),
    /// A list that the condition wrote, or one of texts.
    List(Vec<Val<'a>>),
    /// A list within the arguments.
    Array(&'a [Value]),
    Map(&'a Object),
    /// A fact with keys, by its name.
    Table(&'a str),
}

pub(super) fn of_value(value: &Value) -> Val<'_> {
    match value {
        Value::Null => Val::Null,
        Value::Bool(boolean) => Val::Bool(*boolean),
        Value::Number(number) => Val::Number(Cow::Borrowed(number)),
        Value::String(text) => Val::Text(Cow::Borrowed(text)),
        Value::Array(elements) => Val::Array(elements),
        Value::Object(object) => Val::Map(object),
    }
}

/// The elements of a list, where they are.
pub(super) enum Items<'l, 'a> {
    Written(&'l [Val<'a>]),
    Given(&'a [Value]),
}

impl<'l, 'a> Items<'l, 'a> {
    /// The elements of a value, if it is a list.
    pub(super) fn of(value: &'l Val<'a>) -> Option<Items<'l, 'a>> {
        match value {
            Val::List(items) => Some(Items::Written(items)),
            Val::Array(elements) => Some(Items::Given(elements)),
            _ => None,
        }
    }

    pub(super) const fn len(&self) -> usize {
        match self {
            Items::Written(items) => items.len(),
            Items::Given(elements) => elements.len(),
        }
    }

    /// The elements in their order; none of those that the arguments hold is copied.
    pub(super) fn iter(&self) -> impl Iterator<Item = Cow<'l, Val<'a>>> {
        let (written, given) = match self {
            Items::Written(items) => (*items, &[][..]),
            Items::Given(elements) => (&[][..], *elements),
        };
        written.iter().map(Cow::Borrowed).chain(given.iter().map(|element| Cow::Owned(of_value(element))))
    }
}

/// How many steps copying a value takes: what the arguments hold is not copied.
pub(super) fn copy_weight(value: &Val<'_>) -> usize {
    match value {
        Val::Text(Cow::Owned(text)) => text.len() / BYTES_PER_STEP,
        Val::List(items) => items.iter().map(|item| 1 + copy_weight(item)).sum(),
        _ => 0,
    }
}

/// How many steps comparing a value takes at most.
pub(super) fn weight(value: &Value) -> usize {
    match value {
        Value::Null | Value::Bool(_) | Value::Number(_) => 1,
        Value::String(text) => 1 + text.len() / BYTES_PER_STEP,
        Value::Array(elements) => 1 + elements.iter().map(weight).sum::<usize>(),
        Value::Object(object) => 1 + object.iter().map(|(_, value)| weight(value)).sum::<usize>(),
    }
}

/// How many steps an owned copy of a value takes. Unlike [`weight`], whose results are frozen, it counts the names of members.
pub(super) fn clone_weight(value: &Value) -> usize {
    match value {
        Value::Array(elements) => 1 + elements.iter().map(clone_weight).sum::<usize>(),
        Value::Object(object) => 1 + members_weight(object),
        scalar => weight(scalar),
    }
}

pub(super) fn members_weight(object: &Object) -> usize {
    object.iter().map(|(name, value)| name.len() / BYTES_PER_STEP + clone_weight(value)).sum()
}
