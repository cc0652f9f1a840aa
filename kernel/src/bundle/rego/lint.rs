//! Warnings about Rego that compiles but has a rule that can never fire, or that OPA evaluates differently.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use regorus::Value as Rego;

use super::mapping::{InputMapping, member};
use super::survey::{BuiltinUse, Survey};
use super::{RegoPolicy, glob, members, re2};
use crate::bundle::error::{Diagnostics, LintKind, Position, nearest_hint};
use crate::bundle::limits::ERRORS_MAX;
use crate::bundle::pattern::lint_boundaries;
use crate::bundle::tool::Tool;

type Tools = BTreeMap<Arc<str>, Tool>;

const DENY_NAMES: [&str; 5] = ["deny", "denies", "denials", "violation", "violations"];

/// Adds the warnings at `at`, the position of the `rego` section.
pub(super) fn lint(policy: &RegoPolicy, survey: &Survey, tools: &Tools, at: Position, d: &mut Diagnostics) {
    for value in policy.mapping.iter().flat_map(|mapping| mapping.values()) {
        if let InputMapping::Reference(at, path) = value
            && let Some(hint) = unknown_input(path, tools)
        {
            d.lint(*at, LintKind::UnknownReference, format!("`input.{}` never exists ({hint})", path.join(".")));
        }
    }
    let rules: BTreeSet<&[String]> = survey.rules.iter().map(|rule| rule.path.as_slice()).collect();
    let unknown = survey.references.iter().filter_map(|(path, place)| {
        let hint = match (path.split_first()?, policy.mapping.as_deref()) {
            ((root, _), _) if root == "data" => unknown_data(path, &policy.data, &rules),
            ((_, below), Some(mapping)) => unknown_mapped(mapping, below, tools),
            ((_, below), None) => unknown_input(below, tools),
        }?;
        Some(format!(
            "{place}: `{}` never exists, so an expression that reads it is undefined ({hint})",
            path.join(".")
        ))
    });
    unknown.take(ERRORS_MAX).for_each(|message| d.lint(at, LintKind::UnknownReference, message));
    let mut seen = BTreeSet::new();
    for rule in survey.rules.iter().filter(|rule| rule.path.last().is_some_and(|name| DENY_NAMES.contains(&&**name))) {
        let (place, path) = (&rule.at, rule.path.join("."));
        if !survey.reached.contains(&path) && seen.insert((LintKind::Unreachable, path.clone())) {
            let message =
                format!("{place}: `{path}` is never evaluated, so it denies nothing (list it in `rego.result.deny`)");
            d.lint(at, LintKind::Unreachable, message);
        }
        if rule.is_keyed && seen.insert((LintKind::RegoDifference, path.clone())) {
            let message =
                format!("{place}: `{path}[…] if` builds an object in Rego v1, not a set (write `contains … if`)");
            d.lint(at, LintKind::RegoDifference, message);
        }
    }
    if let Some(error) = policy.unsupported() {
        d.lint(at, LintKind::RegoDifference, format!("{error} (from kernel version 13 this policy denies every call)"));
    }
    for place in survey.indexing_loops.iter().filter(|_| policy.shape.is_none()).take(ERRORS_MAX) {
        let message = format!(
            "{place}: `every` can hold wrongly when its variable is an index (declare `rego.result`, or use `in`)"
        );
        d.lint(at, LintKind::RegoDifference, message);
    }
    for place in survey.negated_loops.iter().take(ERRORS_MAX) {
        let message = format!(
            "{place}: `not` with `[_]` can mean that any one element fails the test or that all do (use `some` or `every`)"
        );
        d.lint(at, LintKind::RegoDifference, message);
    }
    policy.programs.patterns.sources().for_each(|pattern| lint_boundaries(pattern, at, d));
    lint_calls(policy, survey, at, d);
}

fn lint_calls(policy: &RegoPolicy, survey: &Survey, at: Position, d: &mut Diagnostics) {
    // Only a pattern that failed to compile is compiled again, and only once.
    let mut failed = BTreeSet::new();
    for call in &survey.calls {
        let invalid = call.first.as_deref().and_then(|pattern| match call.name.as_str() {
            glob::NAME => (!glob::is_valid(pattern)).then(|| glob::SYNTAX.to_owned()),
            "regex.match" if !policy.programs.patterns.contains(pattern) && failed.len() < ERRORS_MAX => {
                failed.insert(pattern).then(|| policy.programs.patterns.error(pattern)).flatten()
            }
            _ => None,
        });
        let invalid =
            invalid.map(|cause| format!("has an invalid pattern, so every call that reaches it is denied: {cause}"));
        if let Some(fault) = invalid.as_deref().or_else(|| call_fault(call, policy.shape.is_some())) {
            d.lint(at, LintKind::RegoDifference, format!("{}: `{}` {fault}", call.at, call.name));
        }
    }
}

fn unknown_input(path: &[String], tools: &Tools) -> Option<String> {
    match path {
        [args, name, ..] if args == "args" => {
            let is_unknown = !tools.is_empty() && tools.values().all(|tool| tool.requires(name).is_none());
            is_unknown.then(|| format!("no tool declares the argument `{name}`"))
        }
        [facts, name, ..] if facts == "facts" => {
            let is_listed = tools.values().flat_map(|tool| &tool.facts.for_rego).any(|fact| **fact == **name);
            (!is_listed).then(|| format!("no tool lists `{name}` in `rego_facts`"))
        }
        _ => members::unknown(path),
    }
}

fn unknown_mapped(mapping: &InputMapping, path: &[String], tools: &Tools) -> Option<String> {
    let (step, rest) = path.split_first()?;
    match mapping {
        InputMapping::Reference(_, source) => unknown_input(&[source.as_slice(), path].concat(), tools),
        InputMapping::Object(members) => match members.get(step) {
            Some(inner) => unknown_mapped(inner, rest, tools),
            None => nearest_hint(step, members.keys().map(String::as_str))
                .or_else(|| Some(format!("`rego.input` does not define `{step}`"))),
        },
        InputMapping::Constant(value) if *member(value, step) != Rego::Undefined => None,
        InputMapping::Constant(_) | InputMapping::Array(_) => Some(format!("`rego.input` does not define `{step}`")),
    }
}

fn unknown_data(path: &[String], data: &Rego, rules: &BTreeSet<&[String]>) -> Option<String> {
    let in_rule = (1..=path.len()).filter_map(|end| path.get(..end)).any(|prefix| rules.contains(&prefix));
    if in_rule || rules.range::<&[String], _>(path..).next().is_some_and(|rule| rule.starts_with(path)) {
        return None;
    }
    let mut value = data;
    for step in path.iter().skip(1) {
        if *member(value, step) == Rego::Undefined {
            let Rego::Object(members) = value else { return Some(format!("the data has no `{step}`")) };
            let names = members.iter_sorted().take(256).filter_map(|(key, _)| key.as_string().ok().map(|key| &**key));
            return nearest_hint(step, names).or_else(|| Some("no data file or rule defines it".to_owned()));
        }
        value = member(value, step);
    }
    None
}

fn call_fault(call: &BuiltinUse, is_declared: bool) -> Option<&'static str> {
    match (call.name.as_str(), call.first.as_deref()) {
        ("sprintf", _) if call.lacks_array => {
            Some("needs an array of values; otherwise it is undefined and its rule never fires")
        }
        ("sprintf", Some(format)) if !has_plain_verbs(format) => Some(if is_declared {
            "supports only %s, %v, %d, %x and %%; this format is returned unformatted, followed by the values"
        } else {
            "supports only %s, %v, %d, %x and %%; with this format it is undefined, so its rule cannot allow a call"
        }),
        ("regex.match", Some(pattern)) if !is_declared && re2::has_perl_class(pattern) => Some(
            r"reads \w, \d and \s as Unicode classes, but OPA as ASCII (declare `rego.result`, or write the class out)",
        ),
        _ => None,
    }
}

fn has_plain_verbs(format: &str) -> bool {
    let mut chars = format.chars();
    while chars.any(|c| c == '%') {
        if !chars.next().is_some_and(|verb| "svdx%".contains(verb)) {
            return false;
        }
    }
    true
}
