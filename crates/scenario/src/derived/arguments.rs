//! Candidate arguments for a tool, made from its declaration and from the values that the bundle compares them with.

use std::collections::BTreeMap;

use assent_kernel::bundle::Tool;
use regex_syntax::hir::{Class, Hir, HirKind};
use serde_json::{Map, Value, json};

/// Most combinations of values that are tried for one tool.
const CANDIDATES_MAX: usize = 256;
/// Deepest nesting of a generated value.
const DEPTH_MAX: usize = 6;
/// Longest text that is generated from a pattern, in bytes.
const TEXT_BYTES_MAX: usize = 1_024;
/// A capability's constraints, each with its argument and comparison.
const CONSTRAINTS: [([&str; 2], &str, &str); 4] = [
    (["hosts", "allowedHosts"], "url", "host"),
    (["paths", "allowedPaths"], "path", "within"),
    (["commands", "allowedCommands"], "command", "in"),
    (["databases", "allowedDatabases"], "database", "in"),
];

/// What an argument's name suggests that it holds.
pub(super) enum ArgumentKind {
    Path,
    Url,
    Command,
    Other,
}

impl ArgumentKind {
    pub(super) fn of(name: &str) -> ArgumentKind {
        let name = name.to_lowercase();
        let is = |endings: &[&str]| endings.iter().any(|ending| name.trim_end_matches('s').ends_with(ending));
        match () {
            () if is(&["path", "filename", "directory", "folder", "_file", "_dir"]) || name == "file" => Self::Path,
            () if is(&["url", "uri"]) => Self::Url,
            () if is(&["command", "cmd"]) => Self::Command,
            () => Self::Other,
        }
    }
}

/// One argument: a value of its declared type, and the values that the bundle mentions.
struct Argument {
    is_required: bool,
    placeholder: Value,
    mentioned: Vec<Value>,
}

/// A tool's arguments by name.
pub(super) struct Arguments(BTreeMap<String, Argument>);

/// The items of a list; a single value counts as a list of one.
pub(super) fn items<'a>(parent: &'a Value, key: &str) -> std::slice::Iter<'a, Value> {
    parent.get(key).map(as_list).unwrap_or_default().iter()
}

fn as_list(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn members(value: Option<&Value>) -> impl Iterator<Item = (&String, &Value)> {
    value.and_then(Value::as_object).into_iter().flatten()
}

impl Arguments {
    pub(super) fn of(bundle: &Value, tool: &Tool) -> Arguments {
        let declared = items(bundle, "tools").find(|item| items(item, "name").any(|name| name == tool.name()));
        let declared = declared.unwrap_or(&Value::Null);
        let schema = declared.get("schema").unwrap_or(&Value::Null);
        let mut all = Arguments(BTreeMap::new());
        for (name, input) in members(declared.get("inputs").or_else(|| schema.get("properties"))) {
            let is_required =
                input.get("required") == Some(&json!(true)) || items(schema, "required").any(|one| one == name);
            let placeholder = placeholder(name, input, schema, DEPTH_MAX);
            all.0.insert(name.clone(), Argument { is_required, placeholder, mentioned: Vec::new() });
        }
        let concerns = |selector: &&Value| {
            let names = |key, own: &str| selector.get(key).is_none() || items(selector, key).any(|name| name == own);
            ["tool", "tools"].into_iter().all(|key| names(key, tool.name()))
                && ["class", "toolClass", "tool_class"].into_iter().all(|key| names(key, tool.class()))
        };
        let capabilities = items(bundle, "principals").flat_map(|principal| items(principal, "capabilities"));
        for constraints in capabilities.filter(concerns).filter_map(|capability| capability.get("constraints")) {
            for (keys, argument, op) in CONSTRAINTS {
                keys.iter().filter_map(|key| constraints.get(key)).for_each(|value| all.mention(argument, op, value));
            }
            items(constraints, "arguments").for_each(|predicate| all.mention_predicate(predicate));
        }
        let predicates = items(bundle, "contract").filter(concerns).flat_map(|rule| items(rule, "require"));
        predicates.chain(items(declared, "resources")).for_each(|predicate| all.mention_predicate(predicate));
        for selector in items(bundle, "rules").filter_map(|rule| rule.get("match")).filter(concerns) {
            for (argument, comparisons) in members(selector.get("parameters")) {
                members(Some(comparisons)).for_each(|(op, value)| all.mention(argument, op, value));
            }
        }
        all
    }

    fn mention_predicate(&mut self, predicate: &Value) {
        let text = |key: &str| predicate.get(key).and_then(Value::as_str);
        let Some(argument) = text("argument").or_else(|| text("sum")) else { return };
        for (key, value) in members(Some(predicate)) {
            self.mention(argument, if key == "value" { text("op").unwrap_or_default() } else { key }, value);
        }
    }

    /// Adds values near a comparison's operand. `selector` is a name or a JSON pointer.
    fn mention(&mut self, selector: &str, op: &str, operand: &Value) {
        let path = selector.strip_prefix('/').unwrap_or(selector);
        let (name, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
        for value in as_list(operand).iter().flat_map(|operand| near(op, operand)) {
            let undeclared = || Argument { is_required: false, placeholder: value.clone(), mentioned: Vec::new() };
            let argument = self.0.entry(name.to_owned()).or_insert_with(undeclared);
            let mut whole = argument.placeholder.clone();
            if let Some(part) = whole.pointer_mut(rest) {
                *part = value;
            }
            if argument.mentioned.len() < CANDIDATES_MAX && !argument.mentioned.contains(&whole) {
                argument.mentioned.push(whole);
            }
        }
    }

    /// Combinations of the arguments' values.
    pub(super) fn candidates(&self) -> Vec<Value> {
        let mut calls = vec![Map::new()];
        for (name, argument) in &self.0 {
            let last = argument.is_required.then_some(&argument.placeholder);
            let choices = argument.mentioned.iter().map(Some).chain([last]);
            let extended = choices.flat_map(|choice| {
                let member = move || choice.map(|value| (name.clone(), value.clone()));
                calls.iter().map(move |call| call.clone().into_iter().chain(member()).collect::<Map<_, _>>())
            });
            calls = extended.take(CANDIDATES_MAX).collect();
        }
        calls.into_iter().map(Value::Object).collect()
    }

    /// A call's arguments, and placeholders for those that it omits.
    pub(super) fn values(&self, args: &Value) -> BTreeMap<String, Value> {
        let declared = self.0.iter().map(|(name, argument)| (name, &argument.placeholder));
        declared.chain(members(Some(args))).map(|(name, value)| (name.clone(), value.clone())).collect()
    }
}

/// Values that satisfy a comparison, or lie next to its bound.
fn near(op: &str, operand: &Value) -> Vec<Value> {
    let text = operand.as_str().unwrap_or_default();
    match op {
        "==" | "in" | "notIn" | "not_in" | "!=" => vec![operand.clone()],
        "<" | "<=" | ">" | ">=" | "min" | "max" => {
            let neighbours = operand.as_i64().into_iter().flat_map(|n| [n.saturating_sub(1), n.saturating_add(1)]);
            neighbours.map(Value::from).chain([operand.clone()]).collect()
        }
        "host" | "host_in" => vec![json!(format!("https://{}/", text.replace('*', "www")))],
        "within" => ["notes.txt", ".env"].map(|file| json!(format!("{}/{file}", text.trim_end_matches('/')))).into(),
        "matches" | "pattern" => matching(text).into_iter().collect(),
        _ => Vec::new(),
    }
}

/// A value that fits an input's declaration or a JSON Schema; `root` resolves local references.
fn placeholder(name: &str, schema: &Value, root: &Value, depth: usize) -> Value {
    let Some(depth) = depth.checked_sub(1) else { return Value::Null };
    let first = |keys: &[&str]| keys.iter().find_map(|key| items(schema, key).next());
    let referenced = schema.get("$ref").and_then(|path| root.pointer(path.as_str()?.strip_prefix('#')?));
    if let Some(inner) = referenced.or_else(|| first(&["anyOf", "oneOf", "allOf"])) {
        return placeholder(name, inner, root, depth);
    }
    if let Some(value) = first(&["const", "enum"]).cloned().or_else(|| matching(schema.get("pattern")?.as_str()?)) {
        return value;
    }
    match first(&["type"]).and_then(Value::as_str) {
        Some("integer" | "number") => first(&["min", "minimum"]).cloned().unwrap_or(json!(1)),
        Some("boolean") => json!(false),
        Some("array") => json!([placeholder(name, schema.get("items").unwrap_or(&Value::Null), root, depth)]),
        Some("object") => {
            let required =
                members(schema.get("properties")).filter(|(name, _)| items(schema, "required").any(|one| one == *name));
            required.map(|(name, inner)| (name.clone(), placeholder(name, inner, root, depth))).collect()
        }
        _ => json!(match ArgumentKind::of(name) {
            ArgumentKind::Path => "/tmp/notes.txt",
            ArgumentKind::Url => "https://example.com/",
            ArgumentKind::Command => "ls",
            ArgumentKind::Other => "a",
        }),
    }
}

/// A short text that a regular expression probably matches.
fn matching(pattern: &str) -> Option<Value> {
    let mut text = String::new();
    write_match(&regex_syntax::parse(pattern).ok()?, &mut text);
    Some(json!(text))
}

fn write_match(hir: &Hir, text: &mut String) {
    match hir.kind() {
        HirKind::Literal(literal) => text.push_str(&String::from_utf8_lossy(&literal.0)),
        HirKind::Class(Class::Unicode(class)) => {
            let has = |c: &char| class.iter().any(|range| (range.start()..=range.end()).contains(c));
            text.extend("a1A ".chars().find(has).or_else(|| class.iter().next().map(|range| range.start())));
        }
        HirKind::Repetition(repetition) => {
            let mut once = String::new();
            write_match(&repetition.sub, &mut once);
            text.push_str(&once.repeat((repetition.min as usize).min(TEXT_BYTES_MAX / once.len().max(1))));
        }
        HirKind::Capture(capture) => write_match(&capture.sub, text),
        HirKind::Concat(parts) => parts.iter().for_each(|part| write_match(part, text)),
        HirKind::Alternation(parts) => parts.iter().take(1).for_each(|part| write_match(part, text)),
        _ => {}
    }
}
