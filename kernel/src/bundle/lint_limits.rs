//! Lints of budgets that limit nothing, and of keys and facts that a caller can choose.

use super::budgets::Budget;
use super::call::at;
use super::cel::Cel;
use super::compiled::CompiledBundle;
use super::error::{Diagnostics, LintKind};
use super::tool::Tool;
use crate::charge::{Scope, Unit};
use crate::verdict::Verdict;

pub(super) fn lint(bundle: &CompiledBundle, d: &mut Diagnostics) {
    for budget in &bundle.budgets {
        uncharged(bundle, budget, d);
        uncapped(bundle, budget, d);
    }
    writable_facts(bundle, d);
}

fn uncharged(bundle: &CompiledBundle, budget: &Budget, d: &mut Diagnostics) {
    let is_charged = |tool: &Tool| {
        let [tokens, cost] = &tool.facts.usage;
        let from_result = if budget.unit == Unit::Tokens { tokens } else { cost };
        budget.unit.of(tool.cost()) > 0 || tool.facts.reports_usage || from_result.is_some()
    };
    let mut concerned = bundle.tools().filter(|tool| budget.concerns(tool)).peekable();
    let id = &budget.id;
    if concerned.peek().is_none() && !bundle.observe_unknown {
        d.lint(budget.at(), LintKind::MatchesNoTool, format!("the budget `{id}` matches no declared tool"));
    } else if budget.unit != Unit::Calls && !concerned.any(is_charged) {
        let message = format!(
            "no tool declares {} for the budget `{id}`, so nothing may charge it; give a tool `cost` or `usage`, or `usage: reported` if its guard reports it",
            budget.unit.name()
        );
        d.lint(budget.at(), LintKind::MatchesNoTool, message);
    }
}

/// A caller that chooses the key gets a new budget with each new key.
fn uncapped(bundle: &CompiledBundle, budget: &Budget, d: &mut Diagnostics) {
    let Some(key) = budget.counter_terms().and_then(|terms| terms.key.as_ref()).filter(|key| key.is_callers_choice())
    else {
        return;
    };
    let measure = |budget: &Budget| {
        (budget.unit, budget.counter_terms().and_then(|terms| terms.amount.as_ref()).map(Cel::tokens))
    };
    let caps = |other: &Budget| {
        other.scope != Scope::Run
            && other.counter_terms().is_none_or(|terms| terms.key.is_none())
            && measure(other) == measure(budget)
    };
    let caps: Vec<&Budget> = bundle.budgets.iter().filter(|other| caps(other)).collect();
    if bundle.tools().any(|tool| budget.concerns(tool) && !caps.iter().any(|cap| cap.concerns(tool))) {
        let message = format!(
            "the caller chooses the key `{}` of `{}`, and each new key has the full limit; add the same budget without a key as an overall cap",
            key.source(),
            budget.id
        );
        d.lint(budget.at(), LintKind::CallerControlled, message);
    }
}

/// An injected instruction can add a contact and read it back, or search for a value that the result echoes.
fn writable_facts(bundle: &CompiledBundle, d: &mut Diagnostics) {
    let is_open = |tool: &Tool| {
        let first = tool.rules.iter().filter_map(|position| at(&bundle.rules, *position)).find(|rule| !rule.shadow);
        first.is_some_and(|rule| rule.verdict == Verdict::Allow && rule.is_unconditional())
    };
    let writers: Vec<&Tool> = bundle
        .tools()
        .filter(|tool| tool.category().is_some_and(|category| category.ends_with("_write")) && is_open(tool))
        .collect();
    let allowing =
        bundle.rules.iter().filter(|rule| rule.verdict == Verdict::Allow).filter_map(|rule| rule.condition.as_ref());
    let trusted: std::collections::BTreeSet<&str> = allowing.flat_map(Cel::facts).collect();
    for tool in bundle.tools() {
        for clause in tool.facts.remember.iter().filter(|clause| trusted.contains(&*clause.fact)) {
            let (name, fact) = (&tool.name, &clause.fact);
            let echoes = clause.expressions().any(Cel::reads_arguments) && !clause.expressions().any(Cel::reads_result);
            let message = match writers.iter().find(|writer| writer.class == tool.class && writer.name != tool.name) {
                _ if echoes && tool.category() == Some("read") && is_open(tool) => {
                    format!(
                        "`{name}` remembers `{fact}` from its own arguments, so an agent can add any row; take it from `result`"
                    )
                }
                Some(writer) => format!(
                    "`{}` is always allowed and may write what `{name}` remembers as `{fact}`; restrict it in tainted runs, or give it another class",
                    writer.name
                ),
                None => continue,
            };
            d.lint(clause.at, LintKind::CallerControlled, message);
        }
    }
}
