//! Makes undefined values stop a rule body where they do in OPA, for declared results and the cross-check.
//!
//! regorus continues after `x := <undefined>`, and `not f(<undefined>)` succeeds; in OPA both fail. Either difference can turn a deny into an
//! allow. The unification `_ = value` fails exactly if the value is undefined, so it is inserted into the source at those places.
//!
//! regorus also takes the variables of `every` for unbound, so that `team[r]` in its body iterates over `team`. They are renamed, and assigned
//! to their old names at the start of the body.

use std::collections::BTreeSet;

use regorus::unstable::{AssignOp, BoolOp, Expr, Literal, Query, Span};

use super::builtins::{Standing, standing};

/// The insertions into one module, by byte offset.
#[derive(Default)]
pub(super) struct Guards {
    edits: Vec<(usize, String)>,
    /// Whether the text is for the cross-check. That of a declared result cannot change, because earlier kernel versions evaluate it.
    pub(super) is_cross_check: bool,
    /// Insertions before and after expressions, which only the cross-check has.
    prefixes: Vec<(usize, String)>,
    suffixes: Vec<(usize, String)>,
    /// Whether the cross-check corrects something that a declared result does not.
    pub(super) has_corrections: bool,
    /// The variables of `every` that are used as an index.
    pub(super) indexing_loops: Vec<Span>,
    /// The `not` statements that iterate with `_`.
    pub(super) negated_loops: Vec<Span>,
}

impl Guards {
    /// Guards a query's statements, and `results`, the values that it yields. A rule's body may lack braces.
    pub(super) fn add(&mut self, query: &Query, results: &[&Expr], is_body: bool) {
        let (Some(first), Some(last)) = (query.stmts.first(), query.stmts.last()) else { return };
        let (start, end) = (|at| start(&first.span, at), |at| end(&first.span, at));
        // regorus schedules `_ = x` as a definition of `x`, possibly before the real one, and joins it with a parenthesis on the next line.
        let test = if self.is_cross_check { " == null" } else { "" };
        let mut edits: Vec<(usize, String)> = Vec::new();
        let declared = declared(query);
        for statement in &query.stmts {
            let mut before = Vec::new();
            match &statement.literal {
                Literal::NotExpr { expr, span } => {
                    before = operands(expr, true);
                    let (indexes, has_pattern) = loops(expr);
                    let has_wildcard = indexes.contains(&"_");
                    self.negated_loops.extend(has_wildcard.then(|| span.clone()));
                    if self.is_cross_check
                        && (has_wildcard || has_pattern || indexes.iter().any(|name| !declared.contains(name)))
                    {
                        edits.extend(negation(&statement.span, &before));
                        self.has_corrections = true;
                        continue;
                    }
                }
                Literal::Every { key, value, query, .. } => {
                    let body = query.stmts.first().map_or(0, |first| start(first.span.start));
                    for variable in key.iter().chain([value]).filter(|variable| variable.text() != "_") {
                        let name = variable.text();
                        self.edits.push((offset(variable.start), "__every_".to_owned()));
                        self.edits.push((body, format!("{name} := __every_{name}; ")));
                        if query.span.text().contains(&format!("[{name}]")) {
                            self.indexing_loops.push(variable.clone());
                        }
                    }
                    self.add(query, &[], false);
                }
                Literal::Expr { expr, .. } => match &**expr {
                    Expr::AssignExpr { op: AssignOp::ColEq, lhs, .. } if self.is_cross_check && is_wildcard(lhs) => {
                        let name = format!("__ignored{}", lhs.span().start);
                        self.wrap(lhs.span(), &name, "");
                        edits.push((end(statement.span.end), format!("; _ = {name}_{test}")));
                    }
                    Expr::AssignExpr { op: AssignOp::ColEq, lhs, .. } => {
                        for variable in self.pattern(lhs) {
                            edits.push((end(statement.span.end), format!("; _ = {variable}{test}")));
                        }
                    }
                    Expr::AssignExpr { lhs, rhs, .. } => {
                        self.pattern(lhs);
                        self.pattern(rhs);
                    }
                    Expr::Call { fcn, .. } if matches!(standing(fcn.span().text()), Standing::Other) => {
                        before = operands(expr, false);
                    }
                    _ => {}
                },
                Literal::SomeIn { value, .. } => drop(self.pattern(value)),
                Literal::SomeVars { .. } => {}
            }
            edits.extend(before.into_iter().map(|text| (start(statement.span.start), format!("_ = {text}{test}; "))));
        }
        self.has_corrections |= has_unguarded_result(query, results);
        let yielded = references(results.to_vec(), false);
        edits.extend(yielded.into_iter().map(|text| (end(last.span.end), format!("; _ = {text}{test}"))));
        if is_body && !edits.is_empty() && query.span.start == first.span.start {
            edits.insert(0, (start(first.span.start), "{ ".to_owned()));
            edits.push((end(last.span.end), " }".to_owned()));
        }
        self.edits.append(&mut edits);
    }

    /// Returns the variables of a pattern. Its empty objects become computed values, because regorus matches them with anything.
    pub(super) fn pattern<'a>(&mut self, pattern: &'a Expr) -> Vec<&'a str> {
        let (mut open, mut variables) = (vec![pattern], Vec::new());
        while let Some(expr) = open.pop() {
            match expr {
                Expr::Var { span, .. } if span.text() != "_" => variables.push(span.text()),
                _ if !self.is_cross_check => {}
                Expr::Object { span, fields, .. } if fields.is_empty() => {
                    self.wrap(span, "object.union({}, ", ")");
                }
                Expr::Object { fields, .. } => open.extend(fields.iter().map(|(_, _, value)| &**value)),
                Expr::Array { items, .. } => open.extend(items.iter().map(|item| &**item)),
                // As a parameter, `_` accepts an undefined argument.
                Expr::Var { .. } => self.has_corrections = true,
                _ => {}
            }
        }
        variables
    }

    /// Rewrites `key, value in collection` as a search for the pair, because regorus ignores the key.
    pub(super) fn keyed_membership(&mut self, whole: &Span, value: &Expr) {
        // The operands' spans exclude their parentheses.
        let after = end(whole, value.span().end);
        let keyword = whole.source.contents().get(after..).and_then(super::depth::membership_offset);
        let Some(keyword) = keyword.filter(|_| self.is_cross_check).map(|at| after.saturating_add(at)) else { return };
        self.wrap(whole, "[", "]");
        let pair = format!("__key{keyword}, __value{keyword}");
        self.edits.push((keyword, format!("] in [[{pair}] | some {pair} ")));
    }

    fn wrap(&mut self, span: &Span, prefix: &str, suffix: &str) {
        self.prefixes.push((start(span, span.start), prefix.to_owned()));
        self.suffixes.push((end(span, span.end), suffix.to_owned()));
        self.has_corrections = true;
    }

    /// The module's source with the guards.
    pub(super) fn apply(mut self, source: &str) -> String {
        self.edits = [self.suffixes, self.edits, self.prefixes].concat();
        self.edits.sort_by_key(|(at, _)| *at);
        let (mut out, mut copied) = (String::new(), 0);
        for (at, text) in &self.edits {
            out.extend([source.get(copied..*at).unwrap_or_default(), text.as_str()]);
            copied = *at;
        }
        out.push_str(source.get(copied..).unwrap_or_default());
        out
    }
}

fn is_wildcard(expr: &Expr) -> bool {
    matches!(expr, Expr::Var { span, .. } if span.text() == "_")
}

/// Rewrites `not E` as "E has no solution"; the keyword becomes part of a variable's name.
///
/// Under `not`, regorus ignores that a pattern does not match. It also iterates over an unbound index, which OPA rejects, so that one failing
/// element is enough. The guards have their own scope, where they cannot bind such an index.
fn negation(statement: &Span, operands: &[&str]) -> Vec<(usize, String)> {
    let at = offset(statement.start);
    let mut edits = vec![
        (at.saturating_add("not".len()), format!("__{at} := [true | ")),
        (end(statement, statement.end), format!("]; not__{at} == []")),
    ];
    if !operands.is_empty() {
        let guards = operands.join(" == null; _ = ");
        edits.push((at, format!("__defined{at} := [true | _ = {guards} == null; true]; __defined{at} != []; ")));
    }
    edits
}

/// The variables that an expression uses as indexes outside comprehensions, and whether it can match a pattern: in a unification, an index or
/// a comprehension.
fn loops(expr: &Expr) -> (Vec<&str>, bool) {
    let (mut open, mut indexes, mut has_pattern) = (vec![expr], Vec::new(), false);
    while let Some(expr) = open.pop() {
        match expr {
            Expr::RefBrack { refr, index, .. } => {
                indexes.extend(matches!(**index, Expr::Var { .. }).then(|| index.span().text()));
                has_pattern |= matches!(**index, Expr::Array { .. } | Expr::Object { .. });
                open.extend([&**refr, &**index]);
            }
            Expr::AssignExpr { lhs, rhs, .. } => {
                has_pattern = true;
                open.extend([&**lhs, &**rhs]);
            }
            Expr::RefDot { refr: inner, .. } | Expr::UnaryExpr { expr: inner, .. } => open.push(inner),
            Expr::Call { params, .. } => open.extend(params.iter().map(|param| &**param)),
            Expr::ArrayCompr { .. } | Expr::SetCompr { .. } | Expr::ObjectCompr { .. } => has_pattern = true,
            other => push_parts(other, &mut open),
        }
    }
    (indexes, has_pattern)
}

/// Some terms get no guard in the source. A bare name is defined if the query binds it.
fn has_unguarded_result(query: &Query, results: &[&Expr]) -> bool {
    let bound: BTreeSet<&str> = query.stmts.iter().flat_map(|statement| bindings(&statement.literal)).collect();
    results.iter().any(|term| match term {
        Expr::Var { span, .. } => !bound.contains(span.text()),
        Expr::RefDot { span, .. } | Expr::RefBrack { span, .. } | Expr::Call { span, .. } => {
            span.text().contains("[_]")
        }
        _ => true,
    })
}

/// The variables that a query binds before their use. A unification may be scheduled after it.
fn declared(query: &Query) -> BTreeSet<&str> {
    let declarations = query.stmts.iter().filter(|statement| {
        !matches!(&statement.literal, Literal::Expr { expr, .. } if matches!(**expr, Expr::AssignExpr { op: AssignOp::Eq, .. }))
    });
    declarations.flat_map(|statement| bindings(&statement.literal)).collect()
}

fn bindings(literal: &Literal) -> Vec<&str> {
    match literal {
        Literal::SomeIn { key, value, .. } => key.iter().chain([value]).map(|bound| bound.span().text()).collect(),
        Literal::Expr { expr, .. } => match &**expr {
            Expr::AssignExpr { lhs, .. } => vec![lhs.span().text()],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

fn offset(at: u32) -> usize {
    usize::try_from(at).unwrap_or(usize::MAX)
}

/// The span of a string excludes its quotes.
fn quote_bytes(span: &Span, at: usize) -> usize {
    usize::from(matches!(span.source.contents().as_bytes().get(at), Some(b'"' | b'`')))
}

fn start(span: &Span, at: u32) -> usize {
    offset(at).saturating_sub(quote_bytes(span, offset(at).wrapping_sub(1)))
}

fn end(span: &Span, at: u32) -> usize {
    offset(at).saturating_add(quote_bytes(span, offset(at)))
}

/// The parts of an expression that OPA evaluates first, outside any `not`. A reference that is tested or compared for equality stays inside.
fn operands(expr: &Expr, with_variables: bool) -> Vec<&str> {
    let mut open: Vec<&Expr> = Vec::new();
    let sides: Vec<&Expr> = match expr {
        Expr::BoolExpr { op: BoolOp::Eq, lhs, rhs, .. } | Expr::AssignExpr { lhs, rhs, .. } => vec![&**lhs, &**rhs],
        Expr::Call { params, .. } => {
            open.extend(params.iter().map(|param| &**param));
            Vec::new()
        }
        other => vec![other],
    };
    for side in sides {
        let root = descend(side, &mut open);
        if !matches!(root, Expr::Var { .. }) {
            open.push(root);
        }
    }
    references(open, with_variables)
}

/// The root of a reference. Its indexes are added to `indexes`.
fn descend<'a>(mut expr: &'a Expr, indexes: &mut Vec<&'a Expr>) -> &'a Expr {
    loop {
        match expr {
            Expr::RefDot { refr, .. } => expr = refr,
            Expr::RefBrack { refr, index, .. } => {
                indexes.push(index);
                expr = refr;
            }
            root => return root,
        }
    }
}

/// The source text of the outermost references and calls in the expressions. Those that iterate with `_` are left out.
fn references(mut open: Vec<&Expr>, with_variables: bool) -> Vec<&str> {
    let mut found = Vec::new();
    while let Some(expr) = open.pop() {
        match expr {
            Expr::Var { span, .. } if with_variables => found.push(span.text()),
            Expr::Call { span, .. } => found.push(span.text()),
            Expr::RefDot { span, .. } | Expr::RefBrack { span, .. }
                if !matches!(descend(expr, &mut Vec::new()), Expr::String { .. } | Expr::RawString { .. }) =>
            {
                found.push(span.text());
            }
            other => push_parts(other, &mut open),
        }
    }
    found.retain(|text| *text != "_" && !text.contains("[_]"));
    found
}

/// Adds the items of a collection or the operands of a binary operator.
fn push_parts<'a>(expr: &'a Expr, open: &mut Vec<&'a Expr>) {
    match expr {
        Expr::Array { items, .. } | Expr::Set { items, .. } => open.extend(items.iter().map(|item| &**item)),
        Expr::Object { fields, .. } => open.extend(fields.iter().flat_map(|(_, key, value)| [&**key, &**value])),
        Expr::BinExpr { lhs, rhs, .. } | Expr::BoolExpr { lhs, rhs, .. } | Expr::ArithExpr { lhs, rhs, .. } => {
            open.extend([&**lhs, &**rhs]);
        }
        Expr::Membership { key, value, collection, .. } => {
            open.extend(key.as_deref().into_iter().chain([&**value, &**collection]));
        }
        _ => {}
    }
}
