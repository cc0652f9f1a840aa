//! Rego policies: compiled to regorus' register machine when they are offered, evaluated under a counted budget.
//!
//! No clock, no network, no randomness, no file: the built-ins that would need them are refused at load, with file and
//! line. The same policy, data, input and budget give the same vote and the same count on every machine.

mod builtins;
mod casing;
mod conflicts;
mod convert;
mod depth;
mod error;
mod fuel;
mod glob;
mod guards;
mod heads;
mod input;
mod lenient;
pub mod limits;
mod lint;
mod mapping;
mod matching;
mod members;
mod meter;
mod re2;
mod run;
mod scan;
pub(super) mod section;
mod shape;
mod survey;
mod vote;

use core::fmt;
use std::sync::Arc;

use regorus::languages::rego::compiler::Compiler;
use regorus::rvm::Program;
use regorus::rvm::instructions::Instruction;
use regorus::{Engine, Rc, Value as Rego};

use crate::bundle::facts::{Facts, NoFacts};
use crate::bundle::meaning::Meaning;
use crate::bundle::pattern::{Patterns, SharedPatterns};
use crate::value::Object;

use error::Collected;
use limits::{BUDGET_MAX, ENTRYPOINT_BYTES_MAX, MODULES_MAX, SOURCES_BYTES_MAX};
use mapping::InputMapping;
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
    program: Arc<Program>,
    stops: Arc<meter::Stops>,
    patterns: Arc<matching::Written>,
    entry: Arc<str>,
    data: Rego,
    data_nodes: u64,
    /// The own kinds of obligations that the policy may make; other own kinds could carry arguments into a leaf.
    kinds: Arc<[Arc<str>]>,
    shape: Option<Arc<ResultShape>>,
    mapping: Option<Arc<InputMapping>>,
    calls_glob: bool,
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
        modules.iter().try_for_each(|(file, source)| depth::check(file, source)).map_err(|error| vec![error])?;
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
        let mut calls_glob = false;
        for (file, source) in modules {
            calls_glob |= scan::scan(file, source, &mut errors);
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
        match program((entry, shape.as_ref()), modules, &data, meaning, shared, calls_glob) {
            Ok((program, stops, patterns, survey)) => {
                let data_nodes = fuel::size(&data, u64::MAX).unwrap_or(u64::MAX);
                let policy = RegoPolicy {
                    program: Arc::new(program),
                    stops: Arc::new(stops),
                    patterns: Arc::new(patterns),
                    entry: entry.into(),
                    data,
                    data_nodes,
                    kinds: Arc::new([]),
                    shape: shape.map(Arc::new),
                    mapping: None,
                    calls_glob,
                };
                Ok((policy, survey))
            }
            Err(error) => Err(vec![error]),
        }
    }

    /// Whether the policy uses a declared result, an input mapping or `glob.match`.
    pub(super) const fn is_extended(&self) -> bool {
        self.shape.is_some() || self.mapping.is_some() || self.calls_glob
    }

    /// How many bytes the patterns take that the policy writes out.
    pub(super) fn pattern_bytes(&self) -> usize {
        self.patterns.bytes()
    }

    /// Votes on a call. `budget` is in units of work, at most [`BUDGET_MAX`] of which are used: one for each instruction
    /// of the machine, more for instructions over large values.
    pub fn eval(&self, input: &RegoInput<'_>, budget: u64) -> RegoVote {
        self.eval_counted(input, budget).0
    }

    /// [`RegoPolicy::eval`], and how many units it took. These may be somewhat more than the budget: a loop counts with all of its rounds.
    pub fn eval_counted(&self, input: &RegoInput<'_>, budget: u64) -> (RegoVote, u64) {
        self.eval_as(input, &NoFacts, budget)
    }

    /// [`RegoPolicy::eval_counted`] with `input.identity` and `input.end_user`.
    fn eval_as(&self, input: &RegoInput<'_>, facts: &impl Facts, budget: u64) -> (RegoVote, u64) {
        let (end, spent) = self.evaluate(input, facts, budget);
        (self.vote(&end), spent)
    }

    fn vote(&self, end: &run::End) -> RegoVote {
        match (end, &self.shape) {
            (run::End::Value(value), Some(shape)) => shape.vote(value),
            (run::End::Value(value), None) => vote::read(value),
            (run::End::Failed(_), _) => RegoVote::Error,
            (run::End::Exhausted, _) => RegoVote::BudgetExhausted,
        }
    }

    /// What the policy returns for a call and, if that is not a decision, why not.
    fn explain(&self, input: &RegoInput<'_>, facts: &impl Facts, budget: u64) -> Vec<String> {
        let (end, entry) = (self.evaluate(input, facts, budget).0, &self.entry);
        let line = match (&end, &self.shape) {
            (run::End::Value(value), Some(shape)) => return shape.explain(value),
            (run::End::Value(Rego::Undefined), None) => {
                format!("{entry} is undefined, which denies; no definition applies (add a `default`), or two conflict")
            }
            (run::End::Value(value), None) if self.vote(&end) == RegoVote::Error => {
                format!("{entry} returned {}, which is not a decision: {}", vote::shown(value), vote::fault(value))
            }
            (run::End::Value(value), None) => format!("{entry} returned {}", vote::shown(value)),
            (run::End::Failed(cause), _) => format!("evaluation failed: {cause}"),
            (run::End::Exhausted, _) => format!("evaluation exceeded its budget of {budget} units or a size limit"),
        };
        vec![format!("rego: {line}")]
    }

    fn evaluate(&self, input: &RegoInput<'_>, facts: &impl Facts, budget: u64) -> (run::End, u64) {
        let situation = &facts.situation();
        let told = input::nodes(input, situation);
        let mut fuel = fuel::Fuel::new(budget.min(BUDGET_MAX), told.saturating_add(self.data_nodes));
        if fuel.told(told).is_err() {
            return (run::End::Exhausted, 0);
        }
        let Some(mut document) = input::document(input, situation) else {
            let cause = "a number in the arguments cannot be represented exactly".to_owned();
            return (run::End::Failed(cause), fuel.spent());
        };
        if let Some(mapping) = &self.mapping {
            document = mapping.apply(&document);
            if fuel.build(&document).is_err() {
                return (run::End::Exhausted, fuel.spent());
            }
        }
        (run::run(self, document, facts.rejects_unsupported_arguments(), &mut fuel), fuel.spent())
    }
}

/// How regorus says that the entry point names no rule.
const NO_RULE: &str = "not a valid rule path";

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

/// Adds the module that collects a declared result. Each path must lead to a rule or into a rule's value.
fn add_result(engine: &mut Engine, shape: &ResultShape, survey: &Survey) -> Result<(), RegoError> {
    let rules: Vec<String> = survey.rules.iter().map(|rule| rule.path.join(".")).collect();
    for path in shape.paths() {
        let leads_to =
            |rule: &String| path.strip_prefix(rule).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        if !rules.iter().any(leads_to) {
            let hint = super::error::nearest_hint(path, rules.iter().map(String::as_str));
            return Err(RegoError {
                hint,
                ..RegoError::new(shape::FILE, 1, 1, format!("no module has a rule at `{path}`"))
            });
        }
    }
    let added = engine.add_policy(shape::FILE.to_owned(), shape.module());
    added.map(drop).map_err(|error| RegoError::from_text(&format!("{error:#}"), shape::FILE))
}

fn parse<'a>(
    modules: impl Iterator<Item = (&'a str, String)>,
    data: &Rego,
    place: &dyn Fn(String) -> RegoError,
) -> Result<Engine, RegoError> {
    let mut engine = Engine::new();
    engine.add_data(data.clone()).map_err(|error| place(format!("{error:#}")))?;
    for (file, source) in modules {
        engine
            .add_policy(file.to_owned(), source)
            .map_err(|error| RegoError::from_text(&format!("{error:#}"), file))?;
    }
    Ok(engine)
}

fn program(
    (entry, shape): (&str, Option<&ResultShape>),
    modules: &[(&str, &str)],
    data: &Rego,
    meaning: Meaning,
    shared: Option<&SharedPatterns>,
    calls_glob: bool,
) -> Result<(Program, meter::Stops, matching::Written, Survey), RegoError> {
    let place = |text: String| RegoError::from_text(&text, modules.first().map_or("rego", |(file, _)| file));
    let mut engine = parse(modules.iter().map(|(file, source)| (*file, (*source).to_owned())), data, &place)?;
    let mut survey = Survey::default();
    let guards: Vec<guards::Guards> = engine.get_modules().iter().map(|module| survey.add(module)).collect();
    if let Some(shape) = shape {
        let guarded = modules.iter().zip(guards).map(|((file, source), guards)| (*file, guards.apply(source)));
        engine = parse(guarded, data, &place)?;
        add_result(&mut engine, shape, &survey)?;
    }
    let policy = engine.compile_with_entrypoint(&Rc::from(entry)).map_err(|error| {
        let text = format!("{error:#}");
        if text.contains(NO_RULE) { error::no_rule(entry, modules) } else { place(text) }
    })?;
    let hosted: &[(&str, usize)] = if calls_glob { &[(glob::NAME, 3)] } else { &[] };
    let program = Compiler::compile_from_policy_with_host_await(&policy, &[entry], hosted)
        .map_err(|error| place(error.to_string()))?;
    let mut program = Arc::unwrap_or_clone(program);
    let refused = builtins::bind(&mut program, meaning, shape.is_some());
    if let Some((name, at)) = refused.first().map(|name| (name, place_of_builtin(&program, name))) {
        let (file, line, column) = at.unwrap_or_else(|| ("rego".to_owned(), 1, 1));
        return Err(RegoError::new(&file, line, column, format!("the built-in `{name}` is not available to policies")));
    }
    refuse_dynamic_lookups(&program)?;
    if let Some(rule) = meter::recursive_rule(&program) {
        return Err(place(format!("the rule `{rule}` calls itself, directly or indirectly")));
    }
    program.check_rule_data_conflicts(data).map_err(|error| place(error.to_string()))?;
    survey.reached = program.rule_infos.iter().map(|rule| rule.name.clone()).collect();
    let mut sources: Vec<String> = meter::written_patterns(&program).into_iter().collect();
    if shape.is_some() {
        heads::faults(&survey).next().map_or(Ok(()), Err)?;
        sources.extend(matching::constant_patterns(&survey));
    }
    let patterns = matching::Written::compile(sources, Patterns::of_policy(meaning, shared), shape.is_some());
    let producers = if shape.is_some() { conflicts::producers(&program) } else { std::collections::BTreeMap::new() };
    let (program, stops) = meter::instrument(program, &producers)
        .ok_or_else(|| place("the policy is too long; split or shorten it".to_owned()))?;
    Ok((program, stops, patterns, survey))
}

/// A reference whose rule is known only when it is evaluated would leave the counted loop of the machine.
fn refuse_dynamic_lookups(program: &Program) -> Result<(), RegoError> {
    for (pc, instruction) in program.instructions.iter().enumerate() {
        let what = match instruction {
            Instruction::VirtualDataDocumentLookup { .. } => "a dynamic reference to rules",
            Instruction::HostAwait { .. } if !meter::is_glob_call(program, pc) => "a call to the host",
            _ => continue,
        };
        let (file, line, column) = place_of(program, pc).unwrap_or_else(|| ("rego".to_owned(), 1, 1));
        let hint = Some("name each rule in full, such as data.assent.helper".to_owned());
        let error = RegoError::new(&file, line, column, format!("{what} is not available"));
        return Err(RegoError { hint, ..error });
    }
    Ok(())
}

fn place_of_builtin(program: &Program, name: &str) -> Option<(String, u32, u32)> {
    let calls = |instruction: &Instruction| {
        let Instruction::BuiltinCall { params_index } = instruction else { return false };
        let params = program.instruction_data.builtin_call_params.get(usize::from(*params_index));
        let info = params.and_then(|params| program.builtin_info_table.get(usize::from(params.builtin_index)));
        info.is_some_and(|info| info.name == name)
    };
    place_of(program, program.instructions.iter().position(calls)?)
}

fn place_of(program: &Program, pc: usize) -> Option<(String, u32, u32)> {
    let span = program.instruction_spans.get(pc)?.as_ref()?;
    let file = span.get_source_name(&program.sources)?.to_owned();
    Some((file, u32::try_from(span.line).ok()?, u32::try_from(span.column).ok()?))
}

const _: () = {
    const fn shared<T: Send + Sync + Clone>() {}
    shared::<RegoPolicy>();
};
