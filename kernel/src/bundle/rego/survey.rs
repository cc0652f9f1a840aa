//! The rules, references and literal arguments in a policy's syntax trees.

use std::collections::{BTreeMap, BTreeSet};

use regorus::Value as Rego;
use regorus::unstable::{Expr, Literal, Module, Query, Rule, RuleHead, Span};

use super::argument_names::ArgumentNames;
use super::guards::Guards;
use super::heads::Head;
use super::mapping::InputMapping;

/// A rule's definition.
pub(super) struct Definition {
    pub(super) at: String,
    /// `data`, the package and the name.
    pub(super) path: Vec<String>,
    /// Whether it is written `name[key] if …`, which builds an object.
    pub(super) is_keyed: bool,
}

/// A call of a built-in that the linter checks.
pub(super) struct BuiltinUse {
    pub(super) at: String,
    pub(super) name: String,
    /// The first argument, if it is a literal or names a constant.
    pub(super) first: Option<String>,
    /// Whether the second argument is known not to be an array.
    pub(super) lacks_array: bool,
}

/// The facts about a policy's source. Locations are `file:line:column`.
#[derive(Default)]
pub(super) struct Survey {
    pub(super) rules: Vec<Definition>,
    pub(super) heads: Vec<Head>,
    /// The `every` statements whose body indexes by the loop variable.
    pub(super) indexing_loops: Vec<String>,
    /// The `not` statements that iterate with `_`.
    pub(super) negated_loops: Vec<String>,
    /// The static prefix of each reference to `input` or `data`, with its first location.
    pub(super) references: BTreeMap<Vec<String>, String>,
    pub(super) arguments: ArgumentNames,
    pub(super) calls: Vec<BuiltinUse>,
    /// The strings in rules without a body.
    pub(super) constants: BTreeSet<String>,
    /// The rules that the entry point reaches.
    pub(super) reached: BTreeSet<String>,
    /// The guards of the module that is being added.
    guards: Guards,
}

/// A module's imports and string constants, by name.
#[derive(Default)]
struct Names {
    imports: BTreeMap<String, Vec<String>>,
    strings: BTreeMap<String, String>,
}

impl Survey {
    /// Adds a module, and returns the guards that it needs to treat undefined values as OPA does.
    pub(super) fn add(&mut self, module: &Module, is_cross_check: bool) -> Guards {
        self.guards.is_cross_check = is_cross_check;
        let mut names = Names::default();
        for import in &module.imports {
            let path = static_path(&import.refr, &mut Vec::new());
            let alias = import.r#as.as_ref().map(|span| span.text().to_owned()).or_else(|| path.last().cloned());
            names.imports.extend(alias.map(|alias| (alias, path)));
        }
        let package = [vec!["data".to_owned()], static_path(&module.package.refr, &mut Vec::new())].concat();
        let (mut code, mut constants): (Vec<&Expr>, Vec<&Expr>) = (Vec::new(), Vec::new());
        for rule in &module.policy {
            let (name, value, bodies, is_keyed): (&Expr, Option<&Expr>, &[_], bool) = match &**rule {
                Rule::Default { refr, value, .. } => (&**refr, Some(&**value), &[], false),
                Rule::Spec { head: RuleHead::Set { refr, key, .. }, bodies, .. } => {
                    (&**refr, key.as_deref(), bodies.as_slice(), false)
                }
                Rule::Spec {
                    head: RuleHead::Compr { refr, assign, .. } | RuleHead::Func { refr, assign, .. },
                    bodies,
                    ..
                } => {
                    let is_keyed = assign.is_none() && matches!(&**refr, Expr::RefBrack { .. });
                    (&**refr, assign.as_ref().map(|assign| &*assign.value), bodies.as_slice(), is_keyed)
                }
            };
            if let Rule::Spec { head: RuleHead::Func { args, .. }, .. } = &**rule {
                args.iter().for_each(|parameter| drop(self.guards.pattern(parameter)));
                args.iter().for_each(|parameter| self.arguments.add_pattern(parameter));
            }
            let own = static_path(name, &mut code);
            if bodies.is_empty() {
                names.strings.extend(value.and_then(string).map(|text| (own.join("."), text)));
                constants.extend(value);
                if matches!(value, Some(Expr::Array { .. } | Expr::Set { .. } | Expr::Object { .. })) {
                    self.arguments.tables.insert(own.clone());
                }
            } else {
                code.extend(value);
            }
            for (position, body) in bodies.iter().enumerate() {
                // An undefined value must fall through to the next `else`.
                let result = body.assign.as_ref().map(|assign| &*assign.value).or(value.filter(|_| position == 0));
                self.guards.add(&body.query, result.filter(|_| bodies.len() > 1).as_slice(), true);
                code.extend(body.assign.as_ref().map(|assign| &*assign.value));
                push_query(&body.query, &mut code, &mut self.arguments);
            }
            self.heads.push(Head::of(rule, &package));
            self.rules.push(Definition { at: place(rule.span()), path: [package.clone(), own].concat(), is_keyed });
        }
        // A work list, because operators can be chained deeper than the stack allows.
        while let Some(expr) = constants.pop() {
            self.constants.extend(string(expr));
            self.visit(expr, &names, &mut constants);
        }
        while let Some(expr) = code.pop() {
            self.visit(expr, &names, &mut code);
        }
        self.arguments.end_module(package, names.imports);
        self.indexing_loops.extend(self.guards.indexing_loops.iter().map(place));
        self.negated_loops.extend(self.guards.negated_loops.iter().map(place));
        core::mem::take(&mut self.guards)
    }

    /// Whether the policy's input can reveal more of the tool than its name.
    pub(super) fn reads_declaration(&self, mapping: Option<&InputMapping>) -> bool {
        let reads =
            |path: &[String]| path.first().is_none_or(|it| it == "tool") && path.get(1).is_none_or(|it| it != "name");
        if let Some(mapping) = mapping {
            return mapping
                .values()
                .into_iter()
                .any(|value| matches!(value, InputMapping::Reference(_, path) if reads(path)));
        }
        self.references.keys().filter_map(|path| path.split_first()).any(|(root, path)| root == "input" && reads(path))
    }

    fn refer(&mut self, mut path: Vec<String>, span: &Span, names: &Names) {
        if let Some(imported) = path.first().and_then(|root| names.imports.get(root)) {
            path = imported.iter().cloned().chain(path.into_iter().skip(1)).collect();
        }
        if path.first().is_some_and(|root| root == "input" || root == "data") {
            self.references.insert(path, place(span));
        }
    }

    fn visit<'a>(&mut self, expr: &'a Expr, names: &Names, open: &mut Vec<&'a Expr>) {
        match expr {
            Expr::Var { .. } | Expr::RefDot { .. } | Expr::RefBrack { .. } => {
                let mut root = expr;
                while let Expr::RefDot { refr, .. } | Expr::RefBrack { refr, .. } = root {
                    if let Expr::RefBrack { index, .. } = root
                        && is_computed(index)
                    {
                        self.arguments.keyed.insert((start(refr), Some(variable(index))));
                    }
                    root = refr;
                }
                self.refer(static_path(expr, open), root.span(), names);
                self.arguments.add_reference(expr);
            }
            Expr::Array { items, .. } | Expr::Set { items, .. } => open.extend(items.iter().map(|item| &**item)),
            Expr::Object { fields, .. } => open.extend(fields.iter().flat_map(|(_, key, value)| [&**key, &**value])),
            Expr::ArrayCompr { term, query, .. } | Expr::SetCompr { term, query, .. } => {
                self.guards.add(query, &[&**term], false);
                open.push(term);
                push_query(query, open, &mut self.arguments);
            }
            Expr::ObjectCompr { key, value, query, .. } => {
                self.guards.add(query, &[&**key, &**value], false);
                open.extend([&**key, &**value]);
                push_query(query, open, &mut self.arguments);
            }
            Expr::Call { fcn, params, .. } => {
                let params: Vec<&Expr> = params.iter().map(|param| &**param).collect();
                self.call(fcn, &params, names);
                open.extend(params);
            }
            Expr::UnaryExpr { expr, .. } => open.push(expr),
            Expr::BinExpr { lhs, rhs, .. }
            | Expr::BoolExpr { lhs, rhs, .. }
            | Expr::ArithExpr { lhs, rhs, .. }
            | Expr::AssignExpr { lhs, rhs, .. } => open.extend([&**lhs, &**rhs]),
            Expr::Membership { span, key, value, collection, .. } => {
                if let Some(key) = key {
                    self.guards.keyed_membership(span, value);
                    self.arguments.keyed.insert((start(collection), Some(variable(key))));
                }
                open.extend(key.as_deref().into_iter().chain([&**value, &**collection]));
            }
            _ => self.arguments.strings.extend(string(expr)),
        }
    }

    fn call(&mut self, function: &Expr, params: &[&Expr], names: &Names) {
        let path = |expr: &Expr| static_path(expr, &mut Vec::new());
        let name = path(function).join(".");
        match (name.as_str(), params) {
            ("object.get", [_, key, ..]) if string(key).is_some() => {}
            ("object.filter" | "object.get" | "object.remove", [object, key, ..]) => {
                self.arguments.keyed.insert((start(object), Some(variable(key))));
            }
            ("object.keys", [object, ..]) => drop(self.arguments.keyed.insert((start(object), None))),
            ("lower" | "upper", [Expr::Var { span, .. }, ..]) => {
                self.arguments.folded.insert(span.text().to_owned());
            }
            _ => {}
        }
        let [first, second, ..] = params else { return };
        if name == "object.get" {
            self.arguments.add_lookup(first, second);
        }
        if let ("object.get", Expr::Var { .. }, Some(key)) = (name.as_str(), first, string(second)) {
            self.refer([path(first), vec![key]].concat(), first.span(), names);
        }
        if ["sprintf", "regex.match", "glob.match"].contains(&name.as_str()) {
            let first = string(first).or_else(|| names.strings.get(&path(first).join(".")).cloned());
            let is_text = ["input.tool.name", "input.tool.class", "input.subject", "input.environment"]
                .contains(&path(second).join(".").as_str());
            let is_other =
                matches!(second, Expr::Number { .. } | Expr::Bool { .. } | Expr::Set { .. } | Expr::Object { .. });
            let lacks_array = is_text || is_other || string(second).is_some();
            self.calls.push(BuiltinUse { at: place(function.span()), name, first, lacks_array });
        }
    }
}

fn place(span: &Span) -> String {
    format!("{}:{}:{}", span.source.file(), span.line, span.col)
}

pub(super) fn string(expr: &Expr) -> Option<String> {
    match expr {
        Expr::String { value: Rego::String(text), .. } | Expr::RawString { value: Rego::String(text), .. } => {
            Some(text.as_ref().to_owned())
        }
        _ => None,
    }
}

/// Whether an index may be a name that the source does not show there.
fn is_computed(index: &Expr) -> bool {
    string(index).is_none() && !matches!(index, Expr::Number { .. }) && index.span().text() != "_"
}

/// The name of a variable; empty for any other expression.
fn variable(expr: &Expr) -> String {
    if let Expr::Var { span, .. } = expr { span.text().to_owned() } else { String::new() }
}

/// The variable of a reference and its first member; empty if it has no variable.
fn start(mut expr: &Expr) -> Vec<String> {
    let mut member = None;
    loop {
        (member, expr) = match expr {
            Expr::RefDot { refr, field, .. } => (Some(field.0.text().to_owned()), &**refr),
            Expr::RefBrack { refr, index, .. } => (string(index), &**refr),
            Expr::Var { span, .. } => return [span.text().to_owned()].into_iter().chain(member).collect(),
            _ => return Vec::new(),
        };
    }
}

/// A reference up to its first computed step; empty unless it starts with a variable. Computed parts are added to `open`.
fn static_path<'a>(mut expr: &'a Expr, open: &mut Vec<&'a Expr>) -> Vec<String> {
    let mut steps = Vec::new();
    loop {
        match expr {
            Expr::RefDot { refr, field, .. } => {
                steps.push(field.0.text().to_owned());
                expr = refr;
            }
            Expr::RefBrack { refr, index, .. } => {
                if let Some(name) = string(index) {
                    steps.push(name);
                } else {
                    steps.clear();
                    open.push(index);
                }
                expr = refr;
            }
            Expr::Var { span, .. } => {
                steps.push(span.text().to_owned());
                steps.reverse();
                return steps;
            }
            other => {
                open.push(other);
                return Vec::new();
            }
        }
    }
}

fn push_query<'a>(query: &'a Query, open: &mut Vec<&'a Expr>, arguments: &mut ArgumentNames) {
    for statement in &query.stmts {
        match &statement.literal {
            Literal::SomeVars { .. } => {}
            Literal::SomeIn { key, value, collection, .. } => {
                key.iter().chain([value]).for_each(|pattern| arguments.add_pattern(pattern));
                arguments.keyed.extend(key.as_ref().map(|key| (start(collection), Some(variable(key)))));
                open.push(collection);
            }
            Literal::Expr { expr, .. } | Literal::NotExpr { expr, .. } => open.push(expr),
            Literal::Every { key, domain, query, .. } => {
                arguments.keyed.extend(key.as_ref().map(|key| (start(domain), Some(key.text().to_owned()))));
                open.push(domain);
                push_query(query, open, arguments);
            }
        }
    }
}
