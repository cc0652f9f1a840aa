//! The member names that a condition reads, as far as its source spells them out.

use std::collections::BTreeSet;

use super::{Cel, Expr, Kind, Name, Quantifier};
use crate::bundle::spelling::{NodeIndex, ROOT, SpellingsBuilder};

/// Most places that get the literals of one condition, whose graph would otherwise be quadratic in its size.
const COMPUTED_MAX: usize = 4;

impl Cel {
    /// Adds the names in `args.a`, `args["a"]`, `has(args.a)` and `"a" in args`, at any depth and through the variables of comprehensions.
    /// Where it computes names, adds all its string literals.
    pub(in crate::bundle) fn add_spellings(&self, builder: &mut SpellingsBuilder) {
        let mut computed = BTreeSet::new();
        visit(&self.root, &mut vec![None; self.reading.variables().len()], &mut computed, builder);
        let mut open = vec![&self.root];
        while let Some(expr) = open.pop().filter(|_| !computed.is_empty()) {
            for (text, at) in expr
                .literal()
                .into_iter()
                .flat_map(|text| computed.iter().take(COMPUTED_MAX).map(move |at| (text, *at)))
            {
                builder.constant(at, text);
            }
            open.extend(expr.parts());
        }
    }
}

/// Adds the names in an expression, and returns the place of its value if that is a part of the arguments. `bound` has the places of the variables,
/// and `computed` gets those whose members' names are computed.
fn visit(
    expr: &Expr,
    bound: &mut Vec<Option<NodeIndex>>,
    computed: &mut BTreeSet<NodeIndex>,
    builder: &mut SpellingsBuilder,
) -> Option<NodeIndex> {
    match &expr.kind {
        Kind::Name(Name::Args) => Some(ROOT),
        Kind::Name(Name::Bound(depth)) => *bound.get(usize::try_from(*depth).ok()?)?,
        Kind::Member(on, name) | Kind::Has(on, name) => {
            visit(on, bound, computed, builder).map(|on| builder.member(on, name))
        }
        Kind::Index(on, index) => {
            visit(index, bound, computed, builder);
            let on = visit(on, bound, computed, builder)?;
            Some(match &index.kind {
                Kind::Text(name) => builder.member(on, name),
                Kind::Number(_) => builder.any_element(on),
                _ => {
                    let (element, member) = (builder.any_element(on), builder.any_member(on));
                    builder.alias(element, member);
                    builder.computed(on);
                    computed.insert(on);
                    member
                }
            })
        }
        Kind::In(item, on) => {
            visit(item, bound, computed, builder);
            let on = visit(on, bound, computed, builder)?;
            match item.literal() {
                Some(name) => drop(builder.member(on, name)),
                None => drop(computed.insert(on)),
            }
            None
        }
        Kind::Quantified(quantifier, list, body) => {
            let list = visit(list, bound, computed, builder);
            bound.push(list.map(|list| builder.any_element(list)));
            visit(body, bound, computed, builder);
            bound.pop();
            match list {
                Some(list) if lowers(body, bound.len()) => drop(computed.remove(&list)),
                _ => computed.extend(list),
            }
            list.filter(|_| *quantifier == Quantifier::Filter)
        }
        _ => {
            for part in expr.parts() {
                visit(part, bound, computed, builder);
            }
            None
        }
    }
}

/// Whether an expression lowers the case of a comprehension's variable, and so handles every spelling itself.
fn lowers(expr: &Expr, depth: usize) -> bool {
    let is_variable = |it: &Expr| matches!(it.kind, Kind::Name(Name::Bound(at)) if usize::try_from(at) == Ok(depth));
    matches!(&expr.kind, Kind::LowerAscii(text) if is_variable(text))
        || expr.parts().into_iter().any(|part| lowers(part, depth))
}
