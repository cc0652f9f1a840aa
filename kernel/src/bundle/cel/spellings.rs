//! The member names that a condition reads, as far as its source spells them out.

use super::{Cel, Expr, Kind, Name, Quantifier};
use crate::bundle::spelling::{NodeIndex, ROOT, SpellingsBuilder};

impl Cel {
    /// Adds the names in `args.a`, `args["a"]`, `has(args.a)` and `"a" in args`, at any depth and through the variables of comprehensions.
    pub(in crate::bundle) fn add_spellings(&self, builder: &mut SpellingsBuilder) {
        visit(&self.root, &mut vec![None; self.reading.variables().len()], builder);
    }
}

/// Adds the names in an expression, and returns the place of its value if that is a part of the arguments. `bound` has the places of the variables.
fn visit(expr: &Expr, bound: &mut Vec<Option<NodeIndex>>, builder: &mut SpellingsBuilder) -> Option<NodeIndex> {
    match &expr.kind {
        Kind::Name(Name::Args) => Some(ROOT),
        Kind::Name(Name::Bound(depth)) => *bound.get(usize::try_from(*depth).ok()?)?,
        Kind::Member(on, name) | Kind::Has(on, name) => visit(on, bound, builder).map(|on| builder.member(on, name)),
        Kind::Index(on, index) => {
            visit(index, bound, builder);
            let on = visit(on, bound, builder)?;
            Some(match &index.kind {
                Kind::Text(name) => builder.member(on, name),
                Kind::Number(_) => builder.any_element(on),
                _ => {
                    let (element, member) = (builder.any_element(on), builder.any_member(on));
                    builder.alias(element, member);
                    builder.computed(on);
                    member
                }
            })
        }
        Kind::In(item, on) => {
            visit(item, bound, builder);
            if let (Some(on), Kind::Text(name)) = (visit(on, bound, builder), &item.kind) {
                builder.member(on, name);
            }
            None
        }
        Kind::Quantified(quantifier, list, body) => {
            let list = visit(list, bound, builder);
            bound.push(list.map(|list| builder.any_element(list)));
            visit(body, bound, builder);
            bound.pop();
            list.filter(|_| *quantifier == Quantifier::Filter)
        }
        _ => {
            for part in expr.parts() {
                visit(part, bound, builder);
            }
            None
        }
    }
}
