//! What loads but probably does not mean what it says.

use std::collections::{BTreeMap, BTreeSet};

use super::cel::{Cel, Rows};
use super::compiled::CompiledBundle;
use super::condition::Condition;
use super::contract::Test;
use super::error::{Diagnostics, LintKind, Position};
use super::obligation::Obligation;
use super::orchestration;
use super::remember::Remembered;
use super::rules::Rule;
use super::select::Selector;
use super::tool::Tool;
use crate::verdict::Verdict;

/// Adds the lints that need the whole bundle; those of single patterns were added while reading.
pub(super) fn lint(bundle: &CompiledBundle, d: &mut Diagnostics) {
    // A bundle without tools is a fragment of rules to be read, not to be activated: nothing to compare with.
    if bundle.tools.is_empty() {
        return;
    }
    let tools: Vec<&Tool> = bundle.tools.values().collect();
    capabilities(bundle, &tools, d);
    contracts(bundle, &tools, d);
    orchestration::lint(&bundle.orchestration, &tools, d);
    for rule in &bundle.rules {
        rule_arguments(rule, &tools, d);
        approvers(bundle, rule, d);
        redactions(&rule.id, &rule.obligations, rule.at, d);
    }
    unreachable(bundle, d);
    fact_members(bundle, d);
    limit_arguments(bundle, &tools, d);
    super::lint_limits::lint(bundle, d);
}

fn capabilities(bundle: &CompiledBundle, tools: &[&Tool], d: &mut Diagnostics) {
    for capability in bundle.principals.all() {
        let covered: Vec<_> = tools.iter().filter(|tool| capability.covers(tool)).collect();
        if covered.is_empty() {
            let message = format!("no declared tool is covered by this capability for class `{}`", capability.class());
            d.lint(capability.at(), LintKind::MatchesNoTool, message);
        }
        for argument in capability.constraints().arguments() {
            if let Some(tool) = covered.iter().find(|tool| tool.requires(argument).is_none()) {
                let message = undeclared(tool, argument, "this constraint never covers it");
                d.lint(capability.at(), LintKind::ConstraintWithoutArgument, message);
            }
        }
    }
}

fn contracts(bundle: &CompiledBundle, tools: &[&Tool], d: &mut Diagnostics) {
    for contract in &bundle.contracts {
        redactions(&contract.id, &contract.obligations, contract.at, d);
        let mut concerned = tools.iter().filter(|tool| contract.concerns(tool)).peekable();
        if concerned.peek().is_none() {
            let message = format!("the contract rule `{}` applies to no declared tool", contract.id);
            d.lint(contract.at, LintKind::MatchesNoTool, message);
        }
        for tool in concerned {
            for predicate in &contract.predicates {
                let Some(selector) = predicate.selector() else { continue };
                if tool.requires(selector.argument()).is_none() {
                    let message = undeclared(tool, selector.argument(), "this predicate always fails");
                    d.lint(predicate.at, LintKind::UndeclaredArgument, message);
                }
                if let Test::On(_, condition) = &predicate.test {
                    types(tool, selector, condition, predicate.at, d);
                }
            }
        }
    }
}

fn rule_arguments(rule: &Rule, tools: &[&Tool], d: &mut Diagnostics) {
    let concerned: Vec<_> = tools.iter().filter(|tool| rule.concerns(tool)).collect();
    if concerned.is_empty() {
        d.lint(rule.at, LintKind::MatchesNoTool, format!("the rule `{}` matches no declared tool", rule.id));
    }
    condition_arguments(rule, &concerned, d);
    for parameter in &rule.parameters {
        let argument = parameter.selector.argument();
        for condition in &parameter.conditions {
            if let Some(tool) = concerned.iter().find(|tool| !may_hold(tool, &parameter.selector, condition)) {
                types(tool, &parameter.selector, condition, parameter.at, d);
            }
        }
        let present = |tool: &&&Tool| tool.requires(argument) == Some(true) && parameter.selector.is_whole();
        if rule.verdict == Verdict::Deny {
            if let Some(tool) = concerned.iter().find(|tool| !present(tool)) {
                let selector = &parameter.selector;
                let fault = if tool.requires(argument).is_none() { "declares no" } else { "does not require" };
                let message =
                    format!("`{}` {fault} `{selector}`: `{}` also denies calls without it", tool.name, rule.id);
                d.lint(parameter.at, LintKind::DenyOnAbsentArgument, message);
            }
        } else if let Some(tool) = concerned.iter().find(|tool| tool.requires(argument).is_none()) {
            let message = undeclared(tool, argument, &format!("`{}` never matches it", rule.id));
            d.lint(parameter.at, LintKind::UndeclaredArgument, message);
        }
    }
}

/// Approvers have the role `approver` by their credential, and every other one from the bundle.
fn approvers(bundle: &CompiledBundle, rule: &Rule, d: &mut Diagnostics) {
    let held = |role: &str| {
        role == "approver" || assent_ledger::subject::reviewer_of(role).is_some() || bundle.principals.has_role(role)
    };
    if let Some(role) = rule.approval.roles.iter().find(|role| !held(role)) {
        let message = format!(
            "`{}` needs approval by a `{role}`, but no principal has that role; list it under principals in `roles`, or in `group_roles` if an issuer gives it, or require an approver",
            rule.id
        );
        d.lint(rule.at, LintKind::RoleWithoutHolder, message);
    }
}

/// Enforcement points fail closed on a `redact` that they cannot apply. Only a pattern's syntax is checked, which takes linear time.
fn redactions(id: &str, obligations: &[Obligation], at: Position, d: &mut Diagnostics) {
    for obligation in obligations.iter().filter(|obligation| &*obligation.kind == "redact") {
        let mut patterns = obligation.params.iter().filter(|(name, _)| &**name == "pattern").peekable();
        let fault = match patterns.peek() {
            None => Some("has no parameter `pattern`".to_owned()),
            Some(_) => patterns.find_map(|(_, pattern)| {
                let error = regex_syntax::ast::parse::Parser::new().parse(pattern).err()?;
                Some(format!("has an invalid pattern ({})", error.kind()))
            }),
        };
        if let Some(fault) = fault {
            let message =
                format!("`redact` of `{id}` {fault}, so `assent mcp` and the gateway redact the whole result");
            d.lint(at, LintKind::RedactsEverything, message);
        }
    }
}

/// Under an open schema a call may still have the argument, so `effect` is not certain. The name is probably misspelt all the same.
fn undeclared(tool: &Tool, argument: &str, effect: &str) -> String {
    let name = &tool.name;
    if tool.accepts_undeclared() {
        format!("the schema of `{name}` does not list `{argument}`; check the spelling, or add it to `properties`")
    } else {
        format!("`{name}` declares no `{argument}`, so {effect}")
    }
}

/// A condition that reads an argument which a tool does not have fails, and denies every call of it.
fn condition_arguments(rule: &Rule, concerned: &[&&Tool], d: &mut Diagnostics) {
    for argument in rule.condition.iter().flat_map(Cel::arguments) {
        if let Some(tool) = concerned.iter().find(|tool| tool.requires(argument).is_none()) {
            let effect =
                format!("the condition of `{}` fails and denies the call; test has(args.{argument}) first", rule.id);
            d.lint(rule.at, LintKind::UndeclaredArgument, undeclared(tool, argument, &effect));
        }
    }
}

/// The same for the expressions of budgets and of a tool's clauses.
fn limit_arguments(bundle: &CompiledBundle, tools: &[&Tool], d: &mut Diagnostics) {
    for budget in &bundle.budgets {
        for argument in budget.expressions().flat_map(Cel::arguments) {
            if let Some(tool) = tools.iter().find(|tool| budget.concerns(tool) && tool.requires(argument).is_none()) {
                let effect = format!("the budget `{}` denies its calls; check the spelling or add `match`", budget.id);
                d.lint(budget.at(), LintKind::UndeclaredArgument, undeclared(tool, argument, &effect));
            }
        }
    }
    for tool in tools {
        let arguments: BTreeSet<&str> = tool.facts.expressions().flat_map(Cel::arguments).collect();
        for argument in arguments.into_iter().filter(|argument| tool.requires(argument).is_none()) {
            let effect = "its `remember`, `forget` or `usage` fails";
            d.lint(tool.at, LintKind::UndeclaredArgument, undeclared(tool, argument, effect));
        }
    }
}

/// Checks what rules and budgets read of the facts whose rows have known members.
fn fact_members(bundle: &CompiledBundle, d: &mut Diagnostics) {
    let clauses = || bundle.tools().flat_map(|tool| &tool.facts.remember);
    let mut facts: BTreeMap<&str, Rows<'_>> = BTreeMap::new();
    for clause in clauses() {
        let rows = facts.entry(&clause.fact).or_default();
        rows.has_keys = clause.key.is_some();
        if let Remembered::Members(members) = &clause.value {
            rows.members.extend(members.iter().map(|(name, _)| name.as_str()));
        }
    }
    for clause in clauses().filter(|clause| matches!(clause.value, Remembered::Value(_))) {
        facts.remove(&*clause.fact);
    }
    let of_rules = bundle.rules.iter().filter_map(|rule| Some((rule.condition.as_ref()?, rule.at)));
    let of_budgets = bundle.budgets.iter().flat_map(|budget| budget.expressions().map(|cel| (cel, budget.at())));
    for (expression, at) in of_rules.chain(of_budgets) {
        expression.lint_rows(&facts, at, d);
    }
}

/// Whether the argument can have a value of a type that the condition compares with.
fn may_hold(tool: &Tool, selector: &Selector, condition: &Condition) -> bool {
    !selector.is_whole() || tool.may_be(selector.argument(), &condition.types())
}

fn types(tool: &Tool, selector: &Selector, condition: &Condition, at: Position, d: &mut Diagnostics) {
    if !may_hold(tool, selector, condition) {
        let wanted = condition.types().join(" or ");
        let quote = if wanted == "string" { "" } else { "; quote the value if it is a string" };
        let message =
            format!("`{selector}` of `{}` is compared with a {wanted}, but is never a {wanted}{quote}", tool.name);
        d.lint(at, LintKind::OtherType, message);
    }
}

/// A rule is unreachable when for every tool it concerns an earlier rule matches unconditionally.
fn unreachable(bundle: &CompiledBundle, d: &mut Diagnostics) {
    let mut reachable = vec![false; bundle.rules.len()];
    let mut listed = vec![false; bundle.rules.len()];
    for tool in bundle.tools.values() {
        let mut open = true;
        for position in tool.rules.iter() {
            let Ok(position) = usize::try_from(*position) else { continue };
            let Some(rule) = bundle.rules.get(position) else { continue };
            if let (Some(reach), Some(list)) = (reachable.get_mut(position), listed.get_mut(position)) {
                *reach |= open;
                *list = true;
            }
            open &= !rule.is_unconditional();
        }
    }
    // A bundle with only a baseline's sections grants no capability, so it is a baseline, which also sees tools that it does not declare.
    let mut sees_other_tools = bundle.idle_in_baseline.is_empty();
    for ((rule, reach), list) in bundle.rules.iter().zip(reachable).zip(listed) {
        let is_reached = reach || (sees_other_tools && rule.tools.is_none());
        sees_other_tools &= !rule.is_catch_all();
        if list && !is_reached {
            let message = format!("the rule `{}` is never evaluated, because an earlier rule always matches", rule.id);
            d.lint(rule.at, LintKind::Unreachable, message);
        }
    }
}
