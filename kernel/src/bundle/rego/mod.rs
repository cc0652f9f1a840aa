//! Rego policies: compiled to regorus' register machine when they are offered, evaluated under a counted budget.
//!
//! No clock, no network, no randomness, no file: the built-ins that would need them are refused at load, with file and
//! line. The same policy, data, input and budget give the same vote and the same count on every machine.

mod argument_names;
mod builtins;
mod casing;
mod coercion;
mod conflicts;
mod convert;
mod corrections;
mod depth;
mod display;
mod error;
mod executable;
mod fuel;
mod glob;
mod guards;
mod heads;
mod imports;
mod input;
mod lenient;
pub mod limits;
mod lint;
mod mapping;
mod matching;
mod members;
mod meter;
mod operands;
mod re2;
mod readings;
mod run;
mod scan;
pub(super) mod section;
mod shape;
mod survey;
mod vote;

use core::fmt;
use std::collections::BTreeSet;
use std::sync::Arc;

use regorus::Value as Rego;

use crate::bundle::facts::{Facts, NoFacts};
use crate::bundle::meaning::Meaning;
use crate::bundle::pattern::{Patterns, SharedPatterns};
use crate::bundle::spelling::Spellings;
use crate::value::Object;

use error::Collected;
use executable::{Executable, Programs, Sources};
use limits::{BUDGET_MAX, CROSS_CHECK_BUDGETS, ENTRYPOINT_BYTES_MAX, MODULES_MAX, SOURCES_BYTES_MAX};
use mapping::InputMapping;
use operands::Operands;
use scan::Features;
use shape::ResultShape;
use survey::Survey;

pub use error::RegoError;
pub use input::{RegoInput, RegoRun, RegoTool};
pub use vote::{RegoCompute, RegoDecision, RegoObligation, RegoVote};

/// The entry point of a policy that names none.
pub const ENTRYPOINT: &str = "data.assent.decision";

/// A compiled policy. Immutable; shared between threads freely, and cheap to clone.
#[derive(Clone)]
pub struct RegoPolicy {
    programs: Arc<Programs>,
    entry: Arc<str>,
    data: Rego,
    data_nodes: u64,
    /// The own kinds of obligations that the policy may make; other own kinds could carry arguments into a leaf.
    kinds: Arc<[Arc<str>]>,
    shape: Option<Arc<ResultShape>>,
    mapping: Option<Arc<InputMapping>>,
    features: Features,
    /// Whether it may read more of `input.tool` than the name.
    pub(super) reads_declaration: bool,
    /// The argument names that it reads.
    pub(super) spellings: Arc<Spellings>,
    /// The same names, wherever they are.
    names: Arc<BTreeSet<Box<str>>>,
}

impl fmt::Debug for RegoPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RegoPolicy").field("entry", &self.entry).finish_non_exhaustive()
    }
}

impl RegoPolicy {
    /// Compiles modules given as (file, source) with the bundle's data, entry point [`ENTRYPOINT`].
    ///
    /// Deterministic and without side effects; everything wrong is said at once, in order of files and lines.
    pub fn compile(modules: &[(&str, &str)], data: Option<&Object>) -> Result<RegoPolicy, Vec<RegoError>> {
        RegoPolicy::compile_at(ENTRYPOINT, modules, data)
    }

    /// Compiles with another entry point: the path of a rule, such as `data.team.allow`.
    pub fn compile_at(
        entry: &str,
        modules: &[(&str, &str)],
        data: Option<&Object>,
    ) -> Result<RegoPolicy, Vec<RegoError>> {
        depth::check(modules)?;
        RegoPolicy::compile_as(entry, None, modules, data, Meaning::default(), None).map(|(policy, _)| policy)
    }

    /// The same with a certain meaning. A declared result replaces the entry point.
    fn compile_as(
        entry: &str,
        shape: Option<ResultShape>,
        modules: &[(&str, &str)],
        data: Option<&Object>,
        meaning: Meaning,
        shared: Option<&SharedPatterns>,
    ) -> Result<(RegoPolicy, Survey), Vec<RegoError>> {
        let entry = if shape.is_some() { shape::ENTRY } else { entry };
        let mut errors = Collected::default();
        check_shape(entry, modules, &mut errors);
        let mut features = Features::default();
        for (file, source) in modules {
            scan::scan(file, source, &mut features, &mut errors);
        }
        let data = match data.map(convert::object_to_rego) {
            None => Rego::new_object(),
            Some(Some(data)) => data,
            Some(None) => {
                let message = "a number in the data cannot be represented exactly; write it as an integer or a string";
                errors.push(RegoError::new("data", 1, 1, message.to_owned()));
                Rego::new_object()
            }
        };
        if !errors.is_empty() {
            return Err(errors.into_sorted());
        }
        let hoisted: Vec<_> = modules.iter().map(|(_, source)| imports::hoist(source)).collect();
        features.has_late_import = hoisted.iter().any(Option::is_some);
        let modules: Vec<_> = modules
            .iter()
            .zip(&hoisted)
            .map(|((file, source), text)| (*file, text.as_deref().unwrap_or(source)))
            .collect();
        let sources = Sources { entry, shape: shape.as_ref(), modules: &modules, data: &data, meaning, features };
        let (programs, survey) = sources.compile(Patterns::of_policy(meaning, shared)).map_err(|error| vec![error])?;
        let policy = RegoPolicy {
            programs: Arc::new(programs),
            entry: entry.into(),
            data_nodes: fuel::size(&data, u64::MAX).unwrap_or(u64::MAX),
            data,
            kinds: Arc::new([]),
            shape: shape.map(Arc::new),
            mapping: None,
            features,
            reads_declaration: true,
            spellings: Arc::default(),
            names: Arc::default(),
        };
        Ok((policy, survey))
    }

    /// Why the policy denies every call from kernel version 13 on, if it does.
    fn unsupported(&self) -> Option<&RegoError> {
        self.programs.cross_check.as_ref()?.as_ref().err().filter(|_| self.programs.is_always_checked)
    }

    /// Whether the policy uses a declared result, an input mapping or `glob.match`.
    pub(super) const fn is_extended(&self) -> bool {
        self.shape.is_some() || self.mapping.is_some() || self.features.calls_glob
    }

    /// How many bytes the patterns take that the policy writes out.
    pub(super) fn pattern_bytes(&self) -> usize {
        self.programs.patterns.bytes()
    }

    /// Votes on a call. `budget` is in units of work, at most [`BUDGET_MAX`] of which are used: one for each instruction
    /// of the machine, more for instructions over large values.
    pub fn eval(&self, input: &RegoInput<'_>, budget: u64) -> RegoVote {
        self.eval_counted(input, budget).0
    }

    /// [`RegoPolicy::eval`], and how many units of `budget` it took. These may be somewhat more than the budget: a loop counts with all of its rounds.
    pub fn eval_counted(&self, input: &RegoInput<'_>, budget: u64) -> (RegoVote, u64) {
        let budgets = (budget, budget.saturating_mul(CROSS_CHECK_BUDGETS));
        let (vote, spent, _) = self.eval_as(input, &NoFacts, budgets, &mut Operands::default());
        (vote, spent)
    }

    /// [`RegoPolicy::eval_counted`] with `input.identity` and `input.end_user`. Also returns the units of the cross-check.
    fn eval_as(
        &self,
        input: &RegoInput<'_>,
        facts: &impl Facts,
        (budget, check_budget): (u64, u64),
        operands: &mut Operands,
    ) -> (RegoVote, u64, u64) {
        let (end, fuel) = self.evaluate(&self.programs.primary, input, facts, budget, operands);
        let (vote, spent) = (self.vote(&end, facts), fuel.spent());
        match self.cross_check((&vote, &fuel), input, facts, check_budget, operands) {
            Some((end, checked)) => (vote::stricter(vote, self.vote(&end, facts)), spent, checked),
            None => (vote, spent, 0),
        }
    }

    /// Evaluates the policy with OPA's semantics, unless that cannot change `vote`.
    fn cross_check(
        &self,
        (vote, fuel): (&RegoVote, &fuel::Fuel),
        input: &RegoInput<'_>,
        facts: &impl Facts,
        budget: u64,
        operands: &mut Operands,
    ) -> Option<(run::End, u64)> {
        let can_differ = vote::permits(vote) && (self.programs.is_always_checked || fuel.needs_cross_check);
        let compiled = self.programs.cross_check.as_ref().filter(|_| can_differ && facts.has_strict_rego())?;
        Some(match compiled {
            Ok(executable) => {
                let (end, fuel) = self.evaluate(executable, input, facts, budget, operands);
                (end, fuel.spent())
            }
            Err(error) => (run::End::Failed(error.to_string()), 0),
        })
    }

    fn vote(&self, end: &run::End, facts: &impl Facts) -> RegoVote {
        match (end, &self.shape) {
            (run::End::Value(value), Some(shape)) => shape.vote(value),
            (run::End::Value(value), None) => vote::read(value, facts.has_strict_rego()),
            (run::End::Failed(_), _) => RegoVote::Error,
            (run::End::Exhausted, _) => RegoVote::BudgetExhausted,
        }
    }

    /// What the policy returns for a call and, if that is not a decision, why not.
    fn explain(&self, input: &RegoInput<'_>, facts: &impl Facts, budget: u64) -> Vec<String> {
        let operands = &mut Operands::default();
        let (end, fuel) = self.evaluate(&self.programs.primary, input, facts, budget, operands);
        let (vote, mut lines) = (self.vote(&end, facts), self.describe(&end, facts, budget));
        let budget = budget.saturating_mul(CROSS_CHECK_BUDGETS);
        let checked = self.cross_check((&vote, &fuel), input, facts, budget, operands);
        if let Some((end, _)) = checked.filter(|(end, _)| self.vote(end, facts) != vote) {
            lines.push(
                "rego: the cross-check with OPA's semantics differs, and the stricter result applies:".to_owned(),
            );
            lines.extend(self.describe(&end, facts, budget));
        }
        lines
    }

    fn describe(&self, end: &run::End, facts: &impl Facts, budget: u64) -> Vec<String> {
        let entry = &self.entry;
        let line = match (end, &self.shape) {
            (run::End::Value(value), Some(shape)) => return shape.explain(value),
            (run::End::Value(Rego::Undefined), None) => {
                format!("{entry} is undefined, which denies; no definition applies (add a `default`), or two conflict")
            }
            (run::End::Value(value), None) if self.vote(end, facts) == RegoVote::Error => {
                format!("{entry} returned {}, which is not a decision: {}", vote::shown(value), vote::fault(value))
            }
            (run::End::Value(value), None) => format!("{entry} returned {}", vote::shown(value)),
            (run::End::Failed(cause), _) => format!("evaluation failed: {cause}"),
            (run::End::Exhausted, _) => format!("evaluation exceeded its budget of {budget} units or a size limit"),
        };
        vec![format!("rego: {line}")]
    }

    fn evaluate(
        &self,
        executable: &Executable,
        input: &RegoInput<'_>,
        facts: &impl Facts,
        budget: u64,
        operands: &mut Operands,
    ) -> (run::End, fuel::Fuel) {
        let situation = &facts.situation();
        let told = input::nodes(input, situation, facts.tables());
        let mut fuel =
            fuel::Fuel::new(budget.min(BUDGET_MAX), told.saturating_add(self.data_nodes), facts.has_strict_rego());
        if fuel.told(told).is_err() {
            return (run::End::Exhausted, fuel::Fuel::new(0, 0, false));
        }
        operands.args = operands.args.take().or_else(|| convert::object_to_rego(input.args));
        let document = operands.args.clone().and_then(|args| input::document((input, args), situation, facts.tables()));
        let Some(mut document) = document else {
            let cause = "a number in the arguments cannot be represented exactly".to_owned();
            return (run::End::Failed(cause), fuel);
        };
        if let Some(mapping) = &self.mapping {
            document = mapping.apply(&document);
            if fuel.build(&document).is_err() {
                return (run::End::Exhausted, fuel);
            }
        }
        (run::run((self, executable, facts.has_strict_rego()), document, &mut fuel, operands), fuel)
    }
}

fn is_rule_path(entry: &str) -> bool {
    let plain = |step: &str| {
        step.chars().next().is_some_and(|c| c.is_ascii_alphabetic() || c == '_')
            && step.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    let path = entry.strip_prefix("data.").unwrap_or_default();
    entry.len() <= ENTRYPOINT_BYTES_MAX && path.split('.').all(plain)
}

fn check_shape(entry: &str, modules: &[(&str, &str)], errors: &mut Collected) {
    if !is_rule_path(entry) {
        let message = format!("the entry point `{entry}` is not a rule path; write it as {ENTRYPOINT}");
        errors.push(RegoError::new("rego", 1, 1, message));
    }
    if modules.is_empty() || modules.len() > MODULES_MAX {
        let message = format!("a policy must have 1 to {MODULES_MAX} modules, but this one has {}", modules.len());
        errors.push(RegoError::new("rego", 1, 1, message));
    }
    if modules.iter().map(|(_, source)| source.len()).sum::<usize>() > SOURCES_BYTES_MAX {
        let message = format!("the modules may have at most {SOURCES_BYTES_MAX} bytes in total");
        errors.push(RegoError::new("rego", 1, 1, message));
    }
    for (position, (file, _)) in modules.iter().enumerate() {
        if modules.iter().take(position).any(|(earlier, _)| earlier == file) {
            errors.push(RegoError::new(file, 1, 1, "two modules have this name".to_owned()));
        }
    }
}

const _: () = {
    const fn shared<T: Send + Sync + Clone>() {}
    shared::<RegoPolicy>();
};
