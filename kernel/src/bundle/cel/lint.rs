//! Expressions that compile but cannot mean what they say: literals that never match, and members that a fact does not have.

use std::collections::{BTreeMap, BTreeSet};

use super::functions::Function;
use super::{Cel, Compare, Expr, Kind, Name, Quantifier, Reading};
use crate::bundle::error::{Diagnostics, LintKind, Position, nearest_hint};
use crate::bundle::limits::{ERRORS_MAX, FACT_MEMBERS_MAX};
use crate::bundle::pattern::lint_boundaries;
use crate::bundle::source::Node;
use crate::facts::occurs;

/// The rows of a fact whose every `value` is a mapping or omitted.
#[derive(Default)]
pub(in crate::bundle) struct Rows<'b> {
    pub(in crate::bundle) has_keys: bool,
    pub(in crate::bundle) members: BTreeSet<&'b str>,
}

impl Cel {
    /// Adds the lints that need nothing but the expression, whose source is `node`.
    pub(super) fn lint_literals(&self, node: &Node, d: &mut Diagnostics) {
        let mut found = Vec::from_iter(self.quoted(&self.root));
        for expr in self.nodes() {
            match &expr.kind {
                Kind::Matches(_, pattern) => lint_boundaries(pattern.as_str(), node.at, d),
                Kind::Call(Function::Said, values) => {
                    found.extend(
                        values.iter().filter_map(|value| self.quoted(value).or_else(|| self.never_said(value))),
                    );
                }
                Kind::Index(on, key) | Kind::In(key, on) if matches!(on.kind, Kind::Fact(_)) => {
                    found.extend(self.quoted(key))
                }
                Kind::In(clock, list) if matches!(list.kind, Kind::List(_)) => {
                    found.extend(list.parts().into_iter().find_map(|item| self.off_clock(clock, item, 0)));
                }
                Kind::Compare(compare, a, b) => {
                    // An exclusive bound may lie just outside the range, as in `hours < 24`.
                    let slack = match compare {
                        Compare::Less => 1,
                        Compare::Greater => -1,
                        _ => 0,
                    };
                    found.extend(self.off_clock(a, b, slack).or_else(|| self.off_clock(b, a, -slack)));
                }
                _ => {}
            }
        }
        for (at, message) in found {
            d.lint(node.position_within(at), LintKind::OtherType, message);
        }
    }

    /// A string that was meant as an expression.
    fn quoted(&self, expr: &Expr) -> Option<(usize, String)> {
        let text = expr.literal()?;
        let is_name = match text.split_once(['.', '[']) {
            Some((first, _)) => matches!(first, "args" | "facts") || self.reading.variables().contains(&first),
            None => text == "end_user" && self.reading == Reading::Call,
        };
        is_name.then(|| {
            (expr.at, format!("{} is a string, not the value of `{text}`; remove the quotes", self.quote(expr)))
        })
    }

    fn never_said(&self, value: &Expr) -> Option<(usize, String)> {
        let can_occur = |text: &str| occurs(text, text, &text.to_ascii_lowercase());
        let can_match = match &value.kind {
            Kind::Text(text) => can_occur(text),
            Kind::Number(number) => can_occur(&number.text()),
            Kind::Null | Kind::Bool(_) | Kind::List(_) | Kind::Name(Name::Args) => false,
            _ => true,
        };
        let rule = "it needs a string or number with three or more letters or digits, and no space at either end";
        (!can_match).then(|| (value.at, format!("`said` is never true for {}; {rule}", self.quote(value))))
    }

    /// A literal that is compared with a part of a time and is none of its values, even if `slack` is subtracted.
    fn off_clock(&self, clock: &Expr, literal: &Expr, slack: i64) -> Option<(usize, String)> {
        let field = clock.clock_field()?;
        let (magnitude, sign) = if let Kind::Negative(inner) = &literal.kind { (&**inner, -1) } else { (literal, 1) };
        let number = match &magnitude.kind {
            Kind::Number(number) => number.whole().map(|whole| whole.saturating_mul(sign)),
            Kind::Text(_) | Kind::Bool(_) => None,
            _ => return None,
        };
        let fits = number
            .is_some_and(|number| field.range.contains(&number) || field.range.contains(&number.saturating_sub(slack)));
        (!fits).then(|| (literal.at, format!("{}, but is compared with {}", field.describe(), self.quote(literal))))
    }

    /// The facts in which a missing key helps the condition to have this value.
    pub(in crate::bundle) fn facts_missed_for(&self, value: bool) -> Vec<&str> {
        let (mut pending, mut facts) = (vec![(&self.root, value)], Vec::new());
        while let Some((expr, value)) = pending.pop() {
            match &expr.kind {
                Kind::Not(inner) => pending.push((inner, !value)),
                Kind::And(a, b) | Kind::Or(a, b) => pending.extend([(&**a, value), (&**b, value)]),
                Kind::Quantified(Quantifier::All | Quantifier::Exists, on, body) => {
                    pending.push((body, value));
                    let needs_row = value != matches!(expr.kind, Kind::Quantified(Quantifier::All, ..));
                    facts.extend(fact_of(on).filter(|_| !needs_row));
                }
                Kind::In(_, on) if !value => facts.extend(fact_of(on)),
                Kind::HasFact(fact) if !value => facts.push(fact),
                _ => {}
            }
        }
        facts
    }

    /// Adds the lints of what it reads from the rows of these facts.
    pub(in crate::bundle) fn lint_rows(&self, facts: &BTreeMap<&str, Rows<'_>>, at: Position, d: &mut Diagnostics) {
        let room = ERRORS_MAX.saturating_sub(d.lints.len());
        let found: BTreeSet<String> = self.nodes().filter_map(|expr| self.misread(expr, facts)).take(room).collect();
        for message in found {
            d.lint(at, LintKind::UnknownReference, message);
        }
    }

    fn misread(&self, expr: &Expr, facts: &BTreeMap<&str, Rows<'_>>) -> Option<String> {
        let (on, name) = match &expr.kind {
            Kind::Member(on, name) | Kind::Has(on, name) => (on, &**name),
            Kind::Index(on, name) | Kind::In(name, on) => (on, name.literal()?),
            Kind::Compare(_, a, b) => {
                return self.compared_whole(a, b, facts).or_else(|| self.compared_whole(b, a, facts));
            }
            _ => return None,
        };
        if let Kind::Fact(fact) = &on.kind
            && facts.get(&**fact).is_some_and(|rows| rows.has_keys && rows.members.contains(name))
        {
            return Some(format!(
                "`{name}` is used as a key of `{fact}`; write `facts.{fact}[key].{name}` to read the member of a row"
            ));
        }
        let rows = row_of(on, facts).filter(|rows| !rows.members.contains(name))?;
        let hint = nearest_hint(name, rows.shown()).unwrap_or_else(|| rows.describe());
        Some(format!("{} has no member `{name}` ({hint})", self.quote(on)))
    }

    fn compared_whole(&self, row: &Expr, other: &Expr, facts: &BTreeMap<&str, Rows<'_>>) -> Option<String> {
        let rows = row_of(row, facts)?;
        let is_scalar = match other.kind {
            Kind::Text(_) | Kind::Number(_) => true,
            Kind::Name(name) => !matches!(name, Name::Args | Name::Claims | Name::Bound(_)),
            _ => false,
        };
        is_scalar.then(|| {
            format!(
                "{} is a whole row, so comparing it with {} fails ({})",
                self.quote(row),
                self.quote(other),
                rows.describe()
            )
        })
    }
}

impl Rows<'_> {
    /// Many clauses together can have more members than a message should list.
    fn shown(&self) -> impl Iterator<Item = &str> {
        self.members.iter().copied().take(FACT_MEMBERS_MAX)
    }

    fn describe(&self) -> String {
        if self.members.is_empty() {
            return "it is remembered without `value`, so it is `true`".to_owned();
        }
        format!("its members are {}", self.shown().collect::<Vec<_>>().join(", "))
    }
}

fn fact_of(expr: &Expr) -> Option<&str> {
    if let Kind::Fact(name) = &expr.kind { Some(name) } else { None }
}

/// The rows of which an expression is one.
fn row_of<'f, 'b>(expr: &Expr, facts: &'f BTreeMap<&str, Rows<'b>>) -> Option<&'f Rows<'b>> {
    let (table, has_key, member) = match &expr.kind {
        Kind::Index(on, key) => (&**on, true, key.literal()),
        Kind::Member(on, key) => (&**on, true, Some(&**key)),
        _ => (expr, false, None),
    };
    let Kind::Fact(name) = &table.kind else { return None };
    // A member in the place of the key has a warning of its own.
    facts.get(&**name).filter(|rows| rows.has_keys == has_key && member.is_none_or(|key| !rows.members.contains(key)))
}
