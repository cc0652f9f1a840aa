//! The layers around a bundle: runtime rules that are asked before its own, and the operator's baseline that it cannot override.

use std::sync::Arc;

use assent_ledger::hash::{Hash, sha256};

use super::call::{Call, Seen, at};
use super::capability::Principals;
use super::combine::Votes;
use super::compiled::CompiledBundle;
use super::condition::Scratch;
use super::contract::Contract;
use super::error::{BundleError, BundleErrorKind, Diagnostics, Lint};
use super::facts::{Accumulated, Facts, Situation};
use super::fields::{Fields, text};
use super::limits::RUNTIME_RULES_MAX;
use super::meaning::Meaning;
use super::names::{check_ids, check_tool_names};
use super::outcome::{Outcome, Per};
use super::parts::Undecided;
use super::pattern::{Patterns, SharedPatterns};
use super::rules::{Layer, Rule};
use super::signatures;
use super::spelling::Spellings;
use super::tool::Tool;
use super::work::Work;
use super::{counted, source};
use crate::limits::BASELINE_COUNTED_BYTES_MAX;
use crate::reason::ReasonCode;
use crate::value::{Number, Object};
use crate::verdict::Verdict;

/// The runtime layer of an environment: rules that are asked before those of the bundle. Immutable.
#[derive(Debug)]
pub struct RuntimeRules {
    hash: Hash,
    /// That of the bundle for which they were accepted.
    pub(super) meaning: Meaning,
    /// In the order they are asked: by priority, then by position in the source.
    pub(super) rules: Vec<Rule>,
    /// The argument names that the rules use.
    pub(super) spellings: Spellings,
    /// The kernel version that its newest key needs, if that is 13 or later.
    pub(crate) since: u32,
    /// Whether a rule reads facts or the user's words.
    pub(crate) uses_facts: bool,
    lints: Vec<Lint>,
    pattern_bytes: usize,
}

impl RuntimeRules {
    /// The hash of the source: `SHA-256("assent runtime rules/1\n" ‖ source)`.
    pub const fn hash(&self) -> Hash {
        self.hash
    }

    /// How many bytes its patterns take at most, which may be many more than the source has.
    pub const fn pattern_bytes(&self) -> usize {
        self.pattern_bytes
    }

    /// How many rules there are.
    pub fn len(&self) -> usize {
        self.rules.len()
    }

    /// Whether there are no rules, which is how a runtime layer is taken away.
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    /// What loads but probably does not mean what it says, in order of lines.
    pub fn lints(&self) -> &[Lint] {
        &self.lints
    }
}

/// The hash that names a runtime layer: `SHA-256("assent runtime rules/1\n" ‖ source)`.
pub fn runtime_hash(source: &[u8]) -> Hash {
    sha256(&[b"assent runtime rules/1\n", source])
}

/// Compiles the YAML source of a runtime layer (`rules` alone) for a bundle, whose tools it may name and whose ids it may not
/// repeat. The result may be asked with a later bundle too: what it says about tools that are gone then concerns nothing.
///
/// # Errors
/// Everything that is wrong with the source, in order of lines.
pub fn compile_runtime(source: &[u8], bundle: &CompiledBundle) -> Result<RuntimeRules, Vec<BundleError>> {
    compile_layer(source, bundle, None)
}

/// [`compile_runtime`], with the same result, but without compiling or storing a pattern that another policy in `shared` has.
///
/// # Errors
/// Everything that is wrong with the source, in order of lines.
pub fn compile_runtime_sharing(
    source: &[u8],
    bundle: &CompiledBundle,
    shared: &SharedPatterns,
) -> Result<RuntimeRules, Vec<BundleError>> {
    compile_layer(source, bundle, Some(shared))
}

/// Refuses a new runtime layer that would take too long to compile.
pub(crate) fn check_new_layer(source: &[u8], meaning: Meaning) -> Result<(), Vec<BundleError>> {
    SharedPatterns::trial(|shared| {
        read_rules(source, &mut Patterns::of_policy(meaning, Some(shared)), &mut Diagnostics::of(meaning))
    })
}

fn read_rules(source: &[u8], patterns: &mut Patterns, d: &mut Diagnostics) -> Option<Vec<Rule>> {
    let root = source::parse(source, d)?;
    let fields = Fields::open(&root, "a runtime layer", &["name", "description", "rules"], &[], d)?;
    for key in ["name", "description"] {
        if let Some(node) = fields.get(key) {
            text(node, key, d);
        }
    }
    fields.required("rules", d)?;
    let items = fields.items("rules", RUNTIME_RULES_MAX, d);
    Some(items.iter().filter_map(|item| Rule::read(item, patterns, d)).collect())
}

fn compile_layer(
    source: &[u8],
    bundle: &CompiledBundle,
    shared: Option<&SharedPatterns>,
) -> Result<RuntimeRules, Vec<BundleError>> {
    let mut d = Diagnostics::of(bundle.meaning);
    let mut patterns = Patterns::of_policy(bundle.meaning, shared);
    let mut rules = read_rules(source, &mut patterns, &mut d).unwrap_or_default();
    for rule in &mut rules {
        if rule.layer == Layer::BuiltIn {
            let message = "a rule in the runtime layer cannot belong to the built-in layer";
            d.error_hint(rule.at, BundleErrorKind::InvalidValue, message, "remove `layer`");
        }
        rule.layer = Layer::Runtime;
        if bundle
            .rules
            .iter()
            .map(|known| &known.id)
            .chain(bundle.contracts.iter().map(|known| &known.id))
            .any(|id| *id == rule.id)
        {
            let message = format!("the id `{}` is already used by a rule of the bundle", rule.id);
            d.error(rule.at, BundleErrorKind::Duplicate, message);
        }
    }
    check_ids(&[], &rules, &mut d);
    signatures::refuse_in_layer(&rules, &mut d);
    check_tool_names(&bundle.tools, &[], &rules, &mut d);
    let conditions = rules.iter().filter_map(|rule| Some((rule.condition.as_ref()?, rule.at)));
    let uses_facts = conditions.filter(|(condition, at)| bundle.facts.check_reads(condition, *at, &mut d)).count() > 0;
    d.errors.sort_by_key(|error| (error.line, error.column));
    if !d.errors.is_empty() {
        return Err(d.errors);
    }
    rules.sort_by_key(|rule| rule.priority);
    d.lints.sort_by_key(|lint| (lint.line, lint.column, lint.kind));
    let spellings = Spellings::of_policy(&rules, &[], &Principals::default(), &[]);
    Ok(RuntimeRules {
        hash: runtime_hash(source),
        meaning: bundle.meaning,
        rules,
        spellings,
        since: d.since,
        uses_facts,
        lints: d.lints,
        pattern_bytes: patterns.bytes(),
    })
}

/// Facts as the baseline sees them: what it adds up is kept apart from what the tenant's bundle adds up.
struct BaselineFacts<'f, F>(&'f F);

impl<F: Facts> Facts for BaselineFacts<'_, F> {
    fn situation(&self) -> Situation<'_> {
        self.0.situation()
    }

    fn accumulated(&self, key: &str, per: Per, value: Option<&Hash>) -> Accumulated {
        self.0.accumulated(&baseline_key(key), per, value)
    }

    fn pending(&self, key: &str, per: Per) -> Number {
        self.0.pending(&baseline_key(key), per)
    }

    fn written(&self) -> Option<&Object> {
        self.0.written()
    }

    fn ignores_negative_amounts(&self) -> bool {
        self.0.ignores_negative_amounts()
    }

    fn has_strict_rego(&self) -> bool {
        self.0.has_strict_rego()
    }
}

/// The key of a baseline's sums. No id contains the mark, so that no tenant's key is the same.
fn baseline_key(key: &str) -> Arc<str> {
    [BASELINE_PREFIX, key].concat().into()
}

/// Whether what is added up under this key is the operator's baseline's.
pub fn is_of_baseline(key: &str) -> bool {
    key.starts_with(BASELINE_PREFIX)
}

/// What the keys of a baseline's sums begin with.
const BASELINE_PREFIX: &str = "baseline!";

impl CompiledBundle {
    /// Whether the bundle can be an operator's baseline: nothing in it would be ignored there.
    ///
    /// # Errors
    /// Every section that a baseline cannot have, in the order of their names here; that more is counted in each run than a baseline may.
    pub fn check_baseline(&self) -> Result<(), Vec<BundleError>> {
        let mut d = Diagnostics::default();
        for (at, section) in &self.idle_in_baseline {
            let message = format!("`{section}` has no effect in an operator's baseline");
            let hint = "a baseline supports tools, contract, rules and rego; other sections belong in tenants' bundles";
            d.error_hint(*at, BundleErrorKind::InvalidValue, message, hint);
        }
        if let Some(at) = self.facts.first_use {
            let message =
                "an operator's baseline cannot use facts, `usage` or `said`, because tenants control what they say";
            d.error(at, BundleErrorKind::InvalidValue, message);
        }
        signatures::refuse_in_layer(&self.rules, &mut d);
        counted::check(self, BASELINE_COUNTED_BYTES_MAX, BASELINE_PREFIX.len(), &mut d);
        if d.errors.is_empty() { Ok(()) } else { Err(d.errors) }
    }

    /// The ids of this baseline's rules and contract rules that read a tool's declaration, which a tenant can choose, and `rego` if its
    /// Rego policy does. Empty if the baseline denies every tool that it does not declare.
    pub fn rules_relying_on_tenants(&self) -> Vec<&str> {
        let general = self.rules.iter().filter(|rule| rule.tools.is_none() && !rule.shadow);
        if general.take_while(|rule| rule.verdict == Verdict::Deny).any(Rule::is_catch_all) {
            return Vec::new();
        }
        self.undeclared.readers.iter().map(|reader| &*reader.id).collect()
    }

    /// Whether this baseline cannot evaluate a tool without the tenant's declaration of it.
    pub(crate) fn needs_declaration(&self, tool: &str) -> bool {
        self.undeclared.readers.iter().any(|reader| reader.restricts) && !self.tools.contains_key(tool)
    }

    /// What this bundle says as the operator's baseline about a call of a tool that the tenant's bundle does not declare. A tool that the
    /// baseline declares neither is known by its name alone: rules that name a class or an action do not concern it.
    pub fn evaluate_undeclared(
        &self,
        name: &str,
        (subject, args): (&str, &Object),
        facts: &impl Facts,
        work: &Work,
    ) -> Outcome {
        let undeclared = Tool::undeclared(name, self.meaning);
        let tool = self.tools.get(name).unwrap_or(&undeclared);
        let seen = Seen::by(self.meaning, &Call { subject, tool, args }, facts.written());
        let memo = Scratch::new(work);
        let situation = facts.situation();
        let mut votes = Votes::new(&situation, facts);
        votes.baseline(self.baseline_votes(&seen, facts, &situation, &memo), facts);
        if work.is_exhausted() {
            votes.deny(ReasonCode::PolicyBudget);
        }
        // Only what the baseline has against the call is asked for.
        votes.agree(ReasonCode::AllowedRulesPassed);
        votes.outcome()
    }

    /// What this bundle says about a call as the operator's baseline: its contract and its rules are asked; capabilities are the
    /// tenant's affair. A tool that the baseline declares counts as declared there, any other as the tenant declares it.
    pub(super) fn baseline_votes<'a, 'c>(
        &'a self,
        seen: &'c Seen<'c>,
        facts: &impl Facts,
        situation: &Situation<'a>,
        memo: &Scratch<'c>,
    ) -> Votes<'a> {
        let call = &seen.compared();
        let mut votes = Votes::new(situation, facts);
        let facts = BaselineFacts(facts);
        match self.tools.get(call.tool.name()) {
            Some(tool) => {
                let contracts = tool.contracts.iter().filter_map(|position| at(&self.contracts, *position));
                contract_votes(contracts, call, &facts, memo, &mut votes);
                let rules = self.candidates(tool, call, situation);
                rule_vote(rules, (seen, &mut Undecided::of(tool)), situation, memo, &mut votes);
            }
            None => {
                let class = call.tool.class();
                let contracts =
                    self.undeclared.contracts.of(class).filter_map(|position| at(&self.contracts, position));
                contract_votes(contracts, call, &facts, memo, &mut votes);
                let rules = self.undeclared.rules.of(class).filter_map(|position| at(&self.rules, position));
                let rules = rules.filter(|rule| rule.concerns(call.tool));
                rule_vote(rules, (seen, &mut Undecided::of(call.tool)), situation, memo, &mut votes);
            }
        }
        self.rego_votes(seen, &facts, memo.work, &mut votes);
        votes.rename_keys(baseline_key);
        votes
    }
}

/// Asks every contract rule; none is skipped, so that the pass ratio counts them all.
pub(super) fn contract_votes<'a, 'c>(
    contracts: impl Iterator<Item = &'a Contract>,
    call: &Call<'c>,
    facts: &impl Facts,
    memo: &Scratch<'c>,
    votes: &mut Votes<'a>,
) {
    for contract in contracts {
        let mut passed = 0;
        for predicate in &contract.predicates {
            passed += usize::from(predicate.holds(call.args, facts, memo, votes.accumulate()));
        }
        votes.contract(contract, passed, contract.predicates.len());
    }
}

/// Takes the vote of the first enforced rule that matches the call, or each of its parts; shadow rules before it leave theirs. Returns whether
/// nothing is left undecided. For what is a replacement itself, compute rules neither agree nor end the search: the first that matches is asked
/// whether it would leave it as it is.
pub(super) fn rule_vote<'a, 'c>(
    rules: impl Iterator<Item = &'a Rule>,
    (seen, undecided): (&'c Seen<'c>, &mut Undecided<'_>),
    situation: &Situation<'_>,
    memo: &Scratch<'c>,
    votes: &mut Votes<'a>,
) -> bool {
    let call = &seen.compared();
    for rule in rules {
        let computes = situation.replacing && rule.verdict == Verdict::Compute;
        if computes && votes.computed {
            continue;
        }
        let mut matches = || undecided.matches(rule, (call, seen), situation, memo);
        let is_specific = rule.verdict == Verdict::Deny && !rule.shadow && !rule.is_unconditional();
        match if is_specific { memo.work.knowledge.superseding(matches) } else { matches() } {
            Ok(false) => {}
            matched if rule.shadow => votes.shadow_rule(rule, matched.is_err()),
            Ok(true) => {
                votes.rule(rule, &seen.written());
                if undecided.has_parts() {
                    votes.rank_rules();
                }
                if !computes && undecided.settle() {
                    return true;
                }
                votes.computed |= computes;
            }
            Err(code) => {
                votes.failed(rule, code);
                return true;
            }
        }
    }
    false
}
