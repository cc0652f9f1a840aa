//! The argument names that a policy reads, as far as its source shows them.

use std::collections::{BTreeMap, BTreeSet};

use regorus::unstable::Expr;

use super::mapping::InputMapping;
use super::survey::{Definition, string};
use crate::bundle::spelling::{NodeIndex, ROOT, Spellings, SpellingsBuilder};
use crate::value::{Object, Value};

/// The imports and references of one package. regorus shares imports among its modules.
#[derive(Default)]
struct Package {
    imports: BTreeMap<String, BTreeSet<Vec<String>>>,
    /// Each reference up to its first computed step, starting with the variable.
    references: BTreeSet<Vec<String>>,
}

impl Package {
    /// The references as written, because a variable may hide an import, and with their imports resolved.
    fn paths(&self) -> impl Iterator<Item = Vec<String>> {
        let resolved = self.references.iter().filter_map(|reference| {
            let (variable, steps) = reference.split_first()?;
            let start = self.imports.get(variable).filter(|starts| starts.len() == 1)?.first()?;
            Some([start, steps].concat())
        });
        // Resolving a name with several meanings would multiply the paths, so each counts as a whole.
        let ambiguous = self.imports.values().filter(|starts| starts.len() > 1).flatten();
        self.references.iter().chain(ambiguous).cloned().chain(resolved)
    }
}

/// What a policy reads.
#[derive(Default)]
pub(super) struct ArgumentNames {
    packages: BTreeMap<Vec<String>, Package>,
    /// The references of the module that is being added.
    references: BTreeSet<Vec<String>>,
    /// The members that are read after a computed step.
    members: BTreeSet<String>,
    /// The literal keys of `object.get`, by the span of the object, until that is added.
    keys: BTreeMap<(u32, u32), Vec<String>>,
    /// The start of each reference whose keys the policy computes or iterates over, and the variable that gets them, if it is known.
    pub(super) keyed: BTreeSet<(Vec<String>, Option<String>)>,
    /// The variables whose case the policy changes. If they are keys, it handles every spelling itself.
    pub(super) folded: BTreeSet<String>,
    /// The rules whose value is a literal collection.
    pub(super) tables: BTreeSet<Vec<String>>,
    /// All string literals.
    pub(super) strings: BTreeSet<String>,
}

fn span(expr: &Expr) -> (u32, u32) {
    (expr.span().start, expr.span().end)
}

impl ArgumentNames {
    /// Adds `object.get(object, key, …)`, before the reference `object` is added.
    pub(super) fn add_lookup(&mut self, object: &Expr, key: &Expr) {
        let items: Vec<_> = match key {
            Expr::Array { items, .. } => items.iter().map(|item| string(item)).collect(),
            _ => vec![string(key)],
        };
        let keys: Vec<String> = items.iter().cloned().map_while(|item| item).collect();
        self.members.extend(items.into_iter().skip(keys.len()).flatten());
        if matches!(object, Expr::Var { .. } | Expr::RefDot { .. } | Expr::RefBrack { .. }) {
            self.keys.insert(span(object), keys);
        } else {
            self.members.extend(keys);
        }
    }

    pub(super) fn add_reference(&mut self, mut expr: &Expr) {
        // From the last step to the first.
        let mut steps = self.keys.remove(&span(expr)).unwrap_or_default();
        steps.reverse();
        loop {
            let (step, parent) = match expr {
                Expr::RefDot { refr, field, .. } => (Some(field.0.text().to_owned()), refr),
                Expr::RefBrack { refr, index, .. } => (string(index), refr),
                Expr::Var { span, .. } => {
                    self.references
                        .insert([span.text().to_owned()].into_iter().chain(steps.into_iter().rev()).collect());
                    return;
                }
                _ => return self.members.extend(steps),
            };
            match step {
                Some(step) => steps.push(step),
                None => self.members.extend(steps.drain(..)),
            }
            expr = parent;
        }
    }

    /// Adds a function's parameter or the pattern of `some`. An expression in it counts as a use of the whole input.
    pub(super) fn add_pattern(&mut self, pattern: &Expr) {
        let mut open = vec![pattern];
        while let Some(expr) = open.pop() {
            match expr {
                Expr::Array { items, .. } => open.extend(items.iter().map(|item| &**item)),
                Expr::Object { fields, .. } => {
                    self.members.extend(fields.iter().filter_map(|(_, key, _)| string(key)));
                    open.extend(fields.iter().flat_map(|(_, key, value)| [&**key, &**value]));
                }
                Expr::Var { .. } | Expr::Number { .. } | Expr::Bool { .. } | Expr::Null { .. } => {}
                _ if let Some(text) = string(expr) => drop(self.strings.insert(text)),
                _ => drop(self.references.insert(vec!["input".to_owned()])),
            }
        }
    }

    /// Ends a module, which has these imports.
    pub(super) fn end_module(&mut self, package: Vec<String>, imports: BTreeMap<String, Vec<String>>) {
        let package = self.packages.entry(package).or_default();
        package.references.append(&mut self.references);
        for (name, path) in imports {
            package.imports.entry(name).or_default().insert(path);
        }
    }

    /// Whether it may compute the names of arguments.
    fn computes_names(&self, is_mapped: bool) -> bool {
        let is_folded =
            |key: &Option<String>| key.as_ref().map_or(!self.folded.is_empty(), |it| self.folded.contains(it));
        self.keyed.iter().filter(|(_, key)| !is_folded(key)).any(|(path, _)| match path.as_slice() {
            [root, member, ..] if root == "input" => is_mapped || member == "args",
            [root, ..] => root != "data" && !self.tables.contains(core::slice::from_ref(root)),
            [] => true,
        })
    }

    /// The graph of these names. A variable, function or built-in may read anything inside a value that it gets, so all members that are
    /// read from variables and rules count at every depth of every such value.
    pub(super) fn spellings(
        &self,
        rules: &[Definition],
        mapping: Option<&InputMapping>,
        data: Option<&Object>,
    ) -> Spellings {
        let rules: BTreeSet<&[String]> = rules.iter().map(|rule| rule.path.as_slice()).collect();
        let (mut paths, mut members) = (BTreeSet::new(), self.members.clone());
        for path in self.packages.values().flat_map(Package::paths) {
            let is_rule = |end: &usize| path.get(..*end).is_some_and(|start| rules.contains(start));
            match path.split_first() {
                Some((root, below)) if root == "input" => drop(paths.insert(below.to_vec())),
                Some((root, _)) if root == "data" => {
                    let end = (1..path.len()).find(is_rule).unwrap_or(path.len());
                    members.extend(path.into_iter().skip(end));
                }
                _ => members.extend(path.into_iter().skip(1)),
            }
        }
        let mut builder = SpellingsBuilder::new();
        let inside = builder.place();
        builder.computed(inside);
        for below in [builder.any_member(inside), builder.any_element(inside)] {
            builder.alias(below, inside);
        }
        for member in &members {
            builder.member(inside, member);
        }
        if self.computes_names(mapping.is_some()) {
            self.strings.iter().for_each(|text| builder.constant(inside, text));
            data.into_iter().for_each(|data| add_strings(data, inside, &mut builder));
        }
        let paths: Vec<&[String]> = paths.iter().map(Vec::as_slice).collect();
        let mut graph = Graph { builder, inside };
        match mapping {
            Some(mapping) => graph.add_mapped(mapping, &paths),
            None => graph.add(&[], &paths),
        }
        graph.builder.finish()
    }
}

/// Adds the keys and strings of the policy's data as constants.
fn add_strings(data: &Object, at: NodeIndex, builder: &mut SpellingsBuilder) {
    let mut open: Vec<(&str, &Value)> = data.iter().collect();
    while let Some((key, value)) = open.pop() {
        builder.constant(at, key);
        match value {
            Value::String(text) => builder.constant(at, text),
            Value::Array(items) => open.extend(items.iter().map(|item| ("", item))),
            Value::Object(members) => open.extend(members.iter()),
            _ => {}
        }
    }
}

struct Graph {
    builder: SpellingsBuilder,
    /// The place of everything in a value that is used as a whole.
    inside: NodeIndex,
}

impl Graph {
    /// Adds paths below one value of `rego.input`.
    fn add_mapped(&mut self, mapping: &InputMapping, paths: &[&[String]]) {
        match mapping {
            _ if paths.is_empty() => {}
            InputMapping::Reference(_, source) => self.add(source, paths),
            InputMapping::Constant(_) => {}
            InputMapping::Array(items) => items.iter().for_each(|item| self.add_mapped(item, &[&[]])),
            InputMapping::Object(members) => {
                for (name, member) in members {
                    self.add_mapped(member, &paths.iter().filter_map(|path| below(path, name)).collect::<Vec<_>>());
                }
            }
        }
    }

    /// Adds paths below the value at `source` in Assent's input.
    fn add(&mut self, source: &[String], paths: &[&[String]]) {
        let Some(start) = below(source, "args").map(|steps| self.place(ROOT, steps)) else { return };
        for path in paths.iter().filter_map(|path| if source.is_empty() { below(path, "args") } else { Some(*path) }) {
            let end = self.place(start, path);
            self.builder.alias(end, self.inside);
        }
    }

    fn place(&mut self, from: NodeIndex, steps: &[String]) -> NodeIndex {
        steps.iter().fold(from, |from, name| self.builder.member(from, name))
    }
}

/// What a path selects below the member `name`, if anything. An empty path selects everything.
fn below<'a>(path: &'a [String], name: &str) -> Option<&'a [String]> {
    path.split_first().map_or(Some(path), |(first, rest)| (first == name).then_some(rest))
}
