//! `null` for an optional property that does not accept it counts as absent. Only subschemas that a value has to fit in any case are followed, so
//! that arguments which fit as they are never change.

use super::{Schema, Subschema};
use crate::value::{Object, Value};

/// Most subschemas that are followed from one subschema, and most alternatives that are looked at. Beyond them a `null` stays invalid.
pub(super) const FOLLOWED_MAX: usize = 8;

impl Schema {
    /// The arguments without such nulls; `None` when they have none.
    pub(in crate::bundle) fn without_nulls(&self, args: &Object) -> Option<Object> {
        let has_any = args.iter().any(|(_, value)| has_null(value));
        has_any.then(|| self.members_without_nulls(&self.root, args)).flatten()
    }

    /// A subschema, and those that its value has to fit as well. With the value's type, that includes the only alternative which admits the type.
    pub(super) fn binding<'a>(&'a self, schema: &'a Subschema, of_type: Option<&str>) -> Vec<&'a Subschema> {
        let (mut found, mut next) = (vec![schema], 0);
        while let Some(schema) = found.get(next).copied() {
            next += 1;
            let Some(more) = &schema.more else { continue };
            let referred = more.reference.and_then(|position| self.definitions.get(position));
            let chosen = [&more.any, &more.one].into_iter().filter_map(|forms| only_form(forms, of_type?));
            let room = (1 + FOLLOWED_MAX).saturating_sub(found.len());
            found.extend(referred.into_iter().chain(chosen).chain(&more.all).take(room));
        }
        found
    }

    fn members_without_nulls(&self, schema: &Subschema, members: &Object) -> Option<Object> {
        let binding = self.binding(schema, Some("object"));
        let mut is_changed = false;
        let mut kept = Vec::new();
        for (name, value) in members.iter() {
            let declared = property(&binding, name);
            let is_optional = || !binding.iter().any(|schema| schema.required.contains(name));
            if *value == Value::Null && declared.is_some_and(|schema| self.rejects_null(schema)) && is_optional() {
                is_changed = true;
                continue;
            }
            let changed = declared.or_else(|| others(&binding)).and_then(|of| self.value_without_nulls(of, value));
            is_changed |= changed.is_some();
            kept.push((name, value, changed));
        }
        let member = |(name, value, changed): (&str, &Value, Option<Value>)| {
            (name.to_owned(), changed.unwrap_or_else(|| value.clone()))
        };
        is_changed.then(|| Object::new(kept.into_iter().map(member).collect()).ok()).flatten()
    }

    fn value_without_nulls(&self, schema: &Subschema, value: &Value) -> Option<Value> {
        match value {
            Value::Object(members) => self.members_without_nulls(schema, members).map(Value::Object),
            Value::Array(elements) => {
                let binding = self.binding(schema, Some("array"));
                let changed = |(at, value)| self.value_without_nulls(element(&binding, at)?, value);
                let changed: Vec<_> = elements.iter().enumerate().map(changed).collect();
                let either = |(changed, value): (Option<Value>, &Value)| changed.unwrap_or_else(|| value.clone());
                let is_changed = changed.iter().any(Option::is_some);
                is_changed.then(|| Value::Array(changed.into_iter().zip(elements).map(either).collect()))
            }
            _ => None,
        }
    }

    fn rejects_null(&self, schema: &Subschema) -> bool {
        let by_itself = |schema: &Subschema| {
            !admits(schema, "null") || schema.allowed.as_ref().is_some_and(|allowed| !allowed.contains(&Value::Null))
        };
        let rejects = |form: &Subschema| {
            let referred = form.more.as_ref().and_then(|more| self.definitions.get(more.reference?));
            by_itself(form) || referred.is_some_and(by_itself)
        };
        let all_reject = |forms: &[Subschema]| (1..=FOLLOWED_MAX).contains(&forms.len()) && forms.iter().all(rejects);
        self.binding(schema, None).into_iter().any(|schema| {
            by_itself(schema) || schema.more.as_ref().is_some_and(|more| all_reject(&more.any) || all_reject(&more.one))
        })
    }
}

/// The subschema of a declared property.
pub(super) fn property<'a>(binding: &[&'a Subschema], name: &str) -> Option<&'a Subschema> {
    binding.iter().find_map(|schema| schema.properties.get(name))
}

/// The subschema of the element at a position.
pub(super) fn element<'a>(binding: &[&'a Subschema], at: usize) -> Option<&'a Subschema> {
    binding
        .iter()
        .find_map(|schema| schema.more.as_ref().and_then(|more| more.first.get(at)).or(schema.items.as_deref()))
}

/// The subschema of every member that is not declared.
pub(super) fn others<'a>(binding: &[&'a Subschema]) -> Option<&'a Subschema> {
    binding.iter().find_map(|schema| schema.more.as_ref().filter(|more| more.patterned.is_empty())?.others.as_ref())
}

fn only_form<'a>(forms: &'a [Subschema], of_type: &str) -> Option<&'a Subschema> {
    let mut admitting = forms.iter().take(FOLLOWED_MAX).filter(|form| admits(form, of_type));
    admitting.next().filter(|_| forms.len() <= FOLLOWED_MAX && admitting.next().is_none())
}

pub(super) fn admits(schema: &Subschema, of_type: &str) -> bool {
    schema.types.is_empty() || schema.types.contains(&of_type)
}

fn has_null(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.iter().any(|(_, value)| has_null(value)),
        Value::Array(elements) => elements.iter().any(has_null),
        other => *other == Value::Null,
    }
}
