//! The member names that a schema uses.

use super::{Schema, Subschema};
use crate::bundle::spelling::{NodeIndex, ROOT, SpellingsBuilder};

impl Schema {
    /// Adds every name at its place in the arguments, whichever branch of the schema uses it.
    pub(in crate::bundle) fn add_spellings(&self, builder: &mut SpellingsBuilder) {
        let definitions: Vec<NodeIndex> = self.definitions.iter().map(|_| builder.place()).collect();
        let mut open: Vec<(&Subschema, NodeIndex)> = self.definitions.iter().zip(definitions.iter().copied()).collect();
        open.push((&self.root, ROOT));
        while let Some((schema, at)) = open.pop() {
            open.extend(schema.properties.iter().map(|(name, schema)| (schema, builder.member(at, name))));
            open.extend(schema.items.as_deref().map(|schema| (schema, builder.any_element(at))));
            for name in &schema.required {
                builder.member(at, name);
            }
            let Some(more) = &schema.more else { continue };
            if let Some(definition) = more.reference.and_then(|position| definitions.get(position)) {
                builder.alias(at, *definition);
            }
            let branches = more.all.iter().chain(&more.any).chain(&more.one).chain(&more.not);
            let branches = branches.chain(more.condition.iter().flatten()).chain(more.with.values());
            open.extend(branches.map(|schema| (schema, at)));
            for name in more.with.keys().chain(more.dependent.keys()).chain(more.dependent.values().flatten()) {
                builder.member(at, name);
            }
            if !more.patterned.is_empty() {
                builder.computed(at);
            }
            let unnamed = more.patterned.iter().map(|(_, schema)| schema).chain(&more.others);
            open.extend(unnamed.map(|schema| (schema, builder.any_member(at))));
            let first = more.first.iter().enumerate();
            open.extend(first.map(|(index, schema)| (schema, builder.member(at, &index.to_string()))));
            open.extend(more.contains.as_ref().map(|(schema, _)| (schema, builder.any_element(at))));
        }
    }
}
