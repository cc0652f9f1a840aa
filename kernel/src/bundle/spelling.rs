//! Case variants: arguments whose names differ only by letter case from a name that the policy uses.
//!
//! Many servers match member names case-insensitively, so they read `Amount` where the policy has checked `amount`. Each tool, bundle and runtime
//! layer keeps its names in a graph that mirrors the nesting of the arguments. A bundle's graph is shared by all its tools: an edge lists the scopes
//! of the rules that use it, and these are only evaluated when two spellings conflict.
//!
//! Web frameworks also read `ids` as `ids[]` and `user_id` or `user[id]` as `user.id`. Only a policy for query parameters has such names.
//!
//! Where a policy computes names, it may use any name, so of two that differ only by case one may be a variant. Its string constants count
//! as names there.

mod fold;
mod search;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::budgets::Budget;
use super::capability::Principals;
use super::compiled::CompiledBundle;
use super::condition::Scratch;
use super::constraint::Constraints;
use super::contract::Contract;
use super::layers::RuntimeRules;
use super::rules::Rule;
use super::tool::Tool;
use super::work::Work;
use crate::rules::Version;
use crate::value::{INPUT_DEPTH_MAX, Object};

use fold::{fold, variable};
use search::Search;
pub(crate) use search::SpellingError;

/// The index of a graph node, which represents a location in the arguments.
pub(super) type NodeIndex = usize;

/// The node of the arguments object itself.
pub(super) const ROOT: NodeIndex = 0;

/// The longest string constant that counts as a name.
const CONSTANT_BYTES_MAX: usize = 128;

/// The names that a part of a policy uses.
#[derive(Debug, Clone, Default)]
pub(super) struct Spellings {
    /// The edges from each place, sorted by step.
    places: Vec<Box<[Edge]>>,
    scopes: Vec<Scope>,
    /// Whether some step is a [`Step::Parameter`].
    has_parameters: bool,
}

#[derive(Debug, Clone)]
struct Edge {
    step: Step,
    to: NodeIndex,
    /// Positions in [`Spellings::scopes`].
    scopes: Box<[usize]>,
}

/// A step from a value to another place.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// The same value is at this place too (`$ref`).
    Alias(NodeIndex),
    /// A string that the policy may use as a computed name. It leads nowhere, and exempts its spelling only from other constants.
    Constant {
        folded: Box<str>,
        name: Box<str>,
    },
    /// A second edge for a member or constant whose name has a [`variable`]. It leads nowhere.
    Parameter {
        variable: Box<str>,
        name: Box<str>,
    },
    AnyElement,
    AnyMember,
    /// The policy computes the names of members here. It leads nowhere, and is added only beside [`Step::AnyMember`].
    Computed,
    /// A member, or the element whose index is `name`.
    Member {
        folded: Box<str>,
        name: Box<str>,
    },
}

/// The tools for which a name is used. `None` does not restrict.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Scope {
    pub(super) tools: Option<BTreeSet<Arc<str>>>,
    pub(super) classes: Option<BTreeSet<Arc<str>>>,
    pub(super) actions: Option<BTreeSet<Arc<str>>>,
}

impl Scope {
    fn includes(&self, tool: &Tool) -> bool {
        self.tools.as_ref().is_none_or(|tools| tools.contains(&tool.name))
            && self.classes.as_ref().is_none_or(|classes| classes.contains(&tool.class))
            && self.actions.as_ref().is_none_or(|actions| tool.actions.iter().any(|action| actions.contains(action)))
    }
}

/// A graph under construction. Names are for every tool until a scope is set.
pub(super) struct SpellingsBuilder {
    places: usize,
    edges: BTreeMap<(NodeIndex, Step), (NodeIndex, Vec<usize>)>,
    scopes: BTreeMap<Scope, usize>,
    scope: usize,
}

impl SpellingsBuilder {
    pub(super) fn new() -> SpellingsBuilder {
        SpellingsBuilder { places: 1, edges: BTreeMap::new(), scopes: [(Scope::default(), 0)].into(), scope: 0 }
    }

    /// A new place that no edge leads to yet.
    pub(super) const fn place(&mut self) -> NodeIndex {
        self.places += 1;
        self.places - 1
    }

    /// Adds a name, and returns the place of its value.
    pub(super) fn member(&mut self, from: NodeIndex, name: &str) -> NodeIndex {
        let folded = self.parameter(from, name);
        self.step(from, Step::Member { folded, name: name.into() })
    }

    /// Adds a string constant at a place where the policy computes names, unless it looks like a value: a sentence, an address, or a code
    /// in capitals.
    pub(super) fn constant(&mut self, at: NodeIndex, text: &str) {
        let is_plain = |c: char| !c.is_ascii() || c.is_ascii_alphanumeric() || "_-.[]$".contains(c);
        let has_small_letter = text.chars().any(|c| !c.is_ascii() || c.is_ascii_lowercase());
        if text.len() <= CONSTANT_BYTES_MAX && has_small_letter && text.chars().all(is_plain) {
            let folded = self.parameter(at, text);
            self.step(at, Step::Constant { folded, name: text.into() });
        }
    }

    /// Adds the variable of a name, if it has one. Returns the folded name.
    fn parameter(&mut self, at: NodeIndex, name: &str) -> Box<str> {
        let folded = fold(name);
        if let Some(variable) = variable(&folded) {
            self.step(at, Step::Parameter { variable: variable.into(), name: name.into() });
        }
        folded.into()
    }

    /// The place of all members' values.
    pub(super) fn any_member(&mut self, from: NodeIndex) -> NodeIndex {
        self.step(from, Step::AnyMember)
    }

    /// Says that the policy selects members here by names that are not known. The place must also get [`SpellingsBuilder::any_member`].
    pub(super) fn computed(&mut self, at: NodeIndex) {
        self.step(at, Step::Computed);
    }

    /// The place of all elements.
    pub(super) fn any_element(&mut self, from: NodeIndex) -> NodeIndex {
        self.step(from, Step::AnyElement)
    }

    /// Makes the names at `to` apply at `from` as well.
    pub(super) fn alias(&mut self, from: NodeIndex, to: NodeIndex) {
        self.edges.insert((from, Step::Alias(to)), (to, Vec::new()));
    }

    /// Adds the names on the path from the root to a value, as deep as arguments can be.
    pub(super) fn path(&mut self, steps: &[impl AsRef<str>]) {
        steps.iter().take(INPUT_DEPTH_MAX + 1).fold(ROOT, |from, name| self.member(from, name.as_ref()));
    }

    fn step(&mut self, from: NodeIndex, step: Step) -> NodeIndex {
        let (to, scopes) = self.edges.entry((from, step)).or_insert_with(|| {
            self.places += 1;
            (self.places - 1, Vec::new())
        });
        scopes.push(self.scope);
        *to
    }

    pub(super) fn set_scope(&mut self, scope: Scope) {
        let next = self.scopes.len();
        self.scope = *self.scopes.entry(scope).or_insert(next);
    }

    pub(super) fn finish(self) -> Spellings {
        let mut places = vec![Vec::new(); self.places];
        let has_parameters = self.edges.keys().any(|(_, step)| matches!(step, Step::Parameter { .. }));
        for ((from, step), (to, mut scopes)) in self.edges {
            scopes.sort_unstable();
            scopes.dedup();
            if let Some(edges) = places.get_mut(from) {
                edges.push(Edge { step, to, scopes: scopes.into() });
            }
        }
        let by_position: BTreeMap<usize, Scope> = self.scopes.into_iter().map(|(scope, at)| (at, scope)).collect();
        let (places, scopes) = (places.into_iter().map(Into::into).collect(), by_position.into_values().collect());
        Spellings { places, scopes, has_parameters }
    }
}

impl Spellings {
    /// The members and constants at all places.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.places.iter().flatten().filter_map(|edge| match &edge.step {
            Step::Member { name, .. } | Step::Constant { name, .. } => Some(&**name),
            _ => None,
        })
    }

    /// The names that rules, contract rules, capabilities and budgets use. Shadow rules are never enforced, so their names do not count.
    pub(super) fn of_policy(
        rules: &[Rule],
        contracts: &[Contract],
        principals: &Principals,
        budgets: &[Budget],
    ) -> Spellings {
        let set = |names: &Vec<Arc<str>>| names.iter().cloned().collect();
        let tool_set = |tools: &Vec<(_, Arc<str>)>| tools.iter().map(|(_, name)| name.clone()).collect();
        let mut builder = SpellingsBuilder::new();
        for rule in rules.iter().filter(|rule| !rule.shadow) {
            let (classes, actions) = (rule.classes.as_ref().map(set), rule.actions.as_ref().map(set));
            builder.set_scope(Scope { tools: rule.tools.as_ref().map(tool_set), classes, actions });
            let selectors = rule.parameters.iter().map(|parameter| &parameter.selector).chain(rule.compute.selectors());
            selectors.for_each(|selector| builder.path(selector.steps()));
            rule.condition.iter().for_each(|condition| condition.add_spellings(&mut builder));
        }
        for contract in contracts.iter().filter(|contract| !contract.shadow) {
            builder.set_scope(if contract.tools.is_empty() {
                Scope { classes: Some(set(&contract.classes)), ..Scope::default() }
            } else {
                Scope { tools: Some(tool_set(&contract.tools)), ..Scope::default() }
            });
            let selectors = contract.predicates.iter().filter_map(|predicate| predicate.selector());
            selectors.for_each(|selector| builder.path(selector.steps()));
        }
        for capability in principals.all().filter(|capability| capability.constraints().arguments().next().is_some()) {
            let actions = capability.actions().map(|actions| actions.map(Into::into).collect());
            builder.set_scope(Scope { tools: None, classes: Some([capability.class().into()].into()), actions });
            capability.constraints().add_spellings(&mut builder);
        }
        budgets.iter().for_each(|budget| budget.add_spellings(&mut builder));
        builder.finish()
    }
}

impl CompiledBundle {
    /// Searches a call for a case variant of a name that the tool, this bundle or the runtime layer uses. `args` are [`CompiledBundle::compared`].
    pub(crate) fn check_spelling(
        &self,
        (tool, args): (&Tool, &Object),
        runtime: Option<&RuntimeRules>,
        (version, work): (Version, &Work),
    ) -> Result<(), SpellingError> {
        let none = Spellings::default();
        let runtime = runtime.map_or(&none, |runtime| &runtime.spellings);
        self.search(&[&tool.spellings, &self.spellings, runtime], (tool, args), (version, work))
    }

    /// Searches these graphs, and then those with the names that Rego reads, which must not exempt a spelling from the others.
    fn search(
        &self,
        graphs: &[&Spellings],
        (tool, args): (&Tool, &Object),
        (version, work): (Version, &Work),
    ) -> Result<(), SpellingError> {
        Search::of_policy(graphs, tool, (version, work)).run(args)?;
        let Some(rego) = self.rego.as_ref().filter(|_| version.denies_variants_of_all_names()) else { return Ok(()) };
        Search::of_rego(&[&[&*rego.spellings], graphs].concat(), tool, (version, work)).run(args)
    }

    /// The same for the names of this bundle as the operator's baseline. A tenant cannot hide an argument from the baseline by declaring another
    /// spelling: only the baseline's own spellings are exempt.
    pub(crate) fn check_baseline_spelling(
        &self,
        (tool, written): (&Tool, &Object),
        (version, work): (Version, &Work),
    ) -> Result<(), SpellingError> {
        let none = Spellings::default();
        let (tool, declared) = self.tool(tool.name()).map_or((tool, &none), |own| (own, &own.spellings));
        self.search(&[declared, &self.spellings], (tool, &self.compared(written)), (version, work))
    }

    /// [`CompiledBundle::meets`] for a call that also has no case variant of a name in the lease's constraints.
    /// `args` are [`CompiledBundle::compared`].
    pub(crate) fn meets_as_spelled<'a>(
        &self,
        constraints: &[u8],
        (tool, args): (&Tool, &'a Object),
        (version, memo): (Version, &Scratch<'a>),
    ) -> bool {
        let work = memo.work;
        let Ok(constraints) = Constraints::read_json_as(constraints, self.meaning, work) else { return false };
        let mut builder = SpellingsBuilder::new();
        constraints.add_spellings(&mut builder);
        constraints.hold_within(args, memo)
            && Search::of_lease(&[&builder.finish(), &tool.spellings, &self.spellings], tool, (version, work))
                .run(args)
                .is_ok()
    }
}
