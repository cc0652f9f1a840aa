//! Lints of budgets that limit nothing, and of keys and facts that a caller can choose.

use std::collections::{BTreeMap, BTreeSet};

use super::budgets::Budget;
use super::call::at;
use super::cel::Cel;
use super::compiled::CompiledBundle;
use super::error::{Diagnostics, LintKind};
use super::tool::Tool;
use crate::charge::{Scope, Unit};
use crate::verdict::Verdict;

/// Verbs in the name of a tool that stores what its caller gives it.
const WRITE_VERBS: [&str; 18] = [
    "add", "append", "change", "create", "edit", "import", "insert", "invite", "modify", "put", "register", "rename",
    "save", "set", "store", "update", "upsert", "write",
];
/// Verbs after which one of those is a noun, as in `get_store`.
const READ_VERBS: [&str; 8] = ["check", "fetch", "find", "get", "list", "read", "search", "show"];
/// Words in a tool's name that do not say what it is about.
const FILLERS: [&str; 6] = ["all", "and", "for", "from", "new", "with"];

pub(super) fn lint(bundle: &CompiledBundle, d: &mut Diagnostics) {
    for budget in &bundle.budgets {
        uncharged(bundle, budget, d);
        uncapped(bundle, budget, d);
    }
    writable_facts(bundle, d);
    optional_deny_lists(bundle, d);
    assumed_lookups(bundle, d);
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

/// A fact that is no list is empty until it is looked up, so an agent that skips the look-up is on no deny list.
fn optional_deny_lists(bundle: &CompiledBundle, d: &mut Diagnostics) {
    let conditions =
        bundle.rules.iter().filter_map(|rule| Some((rule.condition.as_ref()?, rule.verdict >= Verdict::Compute)));
    let missed: BTreeSet<&str> =
        conditions.flat_map(|(condition, passes)| condition.facts_missed_for(passes)).collect();
    for tool in bundle.tools() {
        for clause in tool.facts.remember.iter().filter(|clause| missed.contains(&*clause.fact)) {
            let (name, fact) = (&tool.name, &clause.fact);
            let selects =
                clause.each.iter().chain(clause.when.iter().filter(|_| clause.is_lookup(tool))).any(Cel::reads_result);
            if selects && !bundle.facts.tables.get(fact).is_some_and(|known| known.is_list) {
                let message = format!(
                    "a rule lets a call pass if `{fact}` has no row for it, which is so if the agent never calls `{name}`; for a deny list, give `{name}` `category: read` and `forget: [{{fact: {fact}}}]`, or remember a flag as `value` and test that"
                );
                d.lint(clause.at, LintKind::CallerControlled, message);
            }
        }
    }
}

/// A write that passes as a look-up holds no row, so an agent can act on the old value while the write runs.
fn assumed_lookups(bundle: &CompiledBundle, d: &mut Diagnostics) {
    let is_named_as_read = |tool: &Tool| words(&tool.name).iter().any(|word| READ_VERBS.contains(&&**word));
    for tool in bundle.tools().filter(|tool| tool.category().is_none() && !is_named_as_read(tool)) {
        for clause in tool.facts.remember.iter().filter(|clause| clause.is_lookup(tool) && !clause.keeps_first) {
            let (name, fact) = (&tool.name, &clause.fact);
            if bundle.facts.tables.get(fact).is_some_and(|known| known.has_values && known.sources.len() > 1) {
                let message = format!(
                    "`{name}` has no `category`, so it counts as a look-up of `{fact}`, and the old value stays in use while it runs; give it `category: read`, or the category of a write"
                );
                d.lint(clause.at, LintKind::CallerControlled, message);
            }
        }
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
    // The short form rarely has categories or classes, which leaves the names: `add_contact` writes what `list_contacts` returns.
    let by_noun: BTreeMap<(&str, String), &Tool> = bundle
        .tools()
        .filter(|tool| tool.category() != Some("read") && is_open(tool))
        .flat_map(|tool| written_nouns(&tool.name).into_iter().map(move |noun| ((tool.class(), noun), tool)))
        .collect();
    let read_by = |is_wanted: fn(Verdict) -> bool| -> BTreeSet<&str> {
        let rules = bundle.rules.iter().filter(|rule| is_wanted(rule.verdict));
        rules.filter_map(|rule| rule.condition.as_ref()).flat_map(Cel::facts).collect()
    };
    let (trusted, read) = (read_by(|verdict| verdict == Verdict::Allow), read_by(|_| true));
    for tool in bundle.tools() {
        for clause in tool.facts.remember.iter().filter(|clause| read.contains(&*clause.fact)) {
            let (name, fact, is_trusted) = (&tool.name, &clause.fact, trusted.contains(&*clause.fact));
            let reads_result = clause.expressions().any(Cel::reads_result);
            let echoes = is_trusted && !reads_result && clause.expressions().any(Cel::reads_arguments);
            let of_class = writers.iter().filter(|writer| is_trusted && writer.class == tool.class);
            let nouns = [name, fact].into_iter().filter(|_| reads_result).flat_map(|name| words(name));
            let of_noun = nouns.filter_map(|word| by_noun.get(&(tool.class(), stem(&word))));
            let message = match of_noun.chain(of_class).find(|writer| writer.name != tool.name) {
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

/// The stems of the nouns that follow a writing verb, as in `crm.add_contact`, or of the one before it, as in `contacts.add`.
fn written_nouns(name: &str) -> Vec<String> {
    let words = words(name);
    let is_verb = |word: &str| WRITE_VERBS.contains(&word) || READ_VERBS.contains(&word);
    let verb = words.iter().enumerate().find(|(_, word)| is_verb(word));
    let Some((verb, _)) = verb.filter(|(_, word)| WRITE_VERBS.contains(&word.as_str())) else { return Vec::new() };
    let first = if verb + 1 == words.len() { verb.saturating_sub(1) } else { verb };
    words.iter().skip(first).filter(|word| !is_verb(word)).map(|word| stem(word)).collect()
}

/// The significant words of a name in snake or camel case, in lower case.
fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for (before, letter) in " ".chars().chain(name.chars()).zip(name.chars()) {
        spaced.extend((before.is_ascii_lowercase() && letter.is_ascii_uppercase()).then_some(' '));
        spaced.push(letter.to_ascii_lowercase());
    }
    let words = spaced.split(|letter: char| !letter.is_ascii_alphabetic());
    words.filter(|word| word.len() > 2 && !FILLERS.contains(word)).map(str::to_owned).collect()
}

/// What the singular and the plural of a regular English noun have in common.
fn stem(word: &str) -> String {
    word.trim_end_matches(['s', 'e']).replace('y', "i")
}
