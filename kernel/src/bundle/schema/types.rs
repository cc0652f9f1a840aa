//! The types that a schema allows at a place in the arguments.

use std::sync::Arc;

use super::nulls::{FOLLOWED_MAX, admits, others, property};
use super::{Schema, Subschema};

impl Schema {
    /// See [`Tool::admits`](crate::bundle::tool::Tool::admits). Where the schema is too complex to follow, it allows every type.
    pub(in crate::bundle) fn admits(&self, place: &[Option<Arc<str>>], of_type: &str) -> bool {
        let declared = place.iter().try_fold(&self.root, |schema, step| match step {
            Some(name) => {
                let binding = self.binding(schema, Some("object"));
                property(&binding, name).or_else(|| others(&binding))
            }
            None => self.binding(schema, Some("array")).into_iter().find_map(|schema| {
                schema.items.as_deref().filter(|_| schema.more.as_ref().is_none_or(|more| more.first.is_empty()))
            }),
        });
        let allows = |schema: &Subschema| self.binding(schema, None).into_iter().all(|schema| admits(schema, of_type));
        let some_allows = |forms: &[Subschema]| !(1..=FOLLOWED_MAX).contains(&forms.len()) || forms.iter().any(allows);
        declared.into_iter().flat_map(|schema| self.binding(schema, None)).all(|schema| {
            admits(schema, of_type)
                && schema.more.as_ref().is_none_or(|more| some_allows(&more.any) && some_allows(&more.one))
        })
    }
}
