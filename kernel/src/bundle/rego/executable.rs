//! Compiles a policy's modules to metered programs.

use core::num::{NonZeroU32, NonZeroUsize};
use std::sync::Arc;

use regorus::languages::rego::compiler::Compiler;
use regorus::rvm::Program;
use regorus::rvm::instructions::Instruction;
use regorus::{Engine, PolicyLengthConfig, Rc, Value as Rego};

use super::corrections::Corrections;
use super::guards::Guards;
use super::limits::GUARDED_COST_MAX;
use super::scan::Features;
use super::shape::{self, ResultShape};
use super::survey::Survey;
use super::{RegoError, builtins, conflicts, depth, error, glob, heads, matching, meter};
use crate::bundle::meaning::Meaning;
use crate::bundle::pattern::Patterns;

/// How regorus says that the entry point names no rule.
const NO_RULE: &str = "not a valid rule path";
const TOO_LONG: &str = "the policy is too long; split or shorten it";

/// A program with its stops.
pub(super) struct Executable {
    pub(super) program: Arc<Program>,
    pub(super) stops: meter::Stops,
}

/// The programs of a policy, and the patterns that they share.
pub(super) struct Programs {
    /// The program that every kernel version evaluates.
    pub(super) primary: Executable,
    /// The same policy with OPA's semantics, if they can differ. From kernel version 13 it can only make the vote stricter.
    ///
    /// An error here is no compile error, because stored policies must still load.
    pub(super) cross_check: Option<Result<Executable, RegoError>>,
    /// Otherwise the cross-check runs only after `count` or `sprintf` got an argument that OPA treats differently.
    pub(super) is_always_checked: bool,
    pub(super) patterns: matching::Written,
}

impl Programs {
    /// An estimate of the programs' memory, without the patterns.
    pub(super) fn bytes(&self) -> usize {
        /// An instruction with its span, its parameters and its share of the stops.
        const INSTRUCTION_BYTES: usize = 96;
        let programs = self.cross_check.iter().flatten().chain([&self.primary]).map(|it| &it.program);
        let sources = programs.clone().flat_map(|program| &program.sources).map(|source| source.content.len());
        programs.map(|program| program.instructions.len().saturating_mul(INSTRUCTION_BYTES)).chain(sources).sum()
    }
}

/// The inputs of a compilation.
pub(super) struct Sources<'a> {
    pub(super) entry: &'a str,
    pub(super) shape: Option<&'a ResultShape>,
    pub(super) modules: &'a [(&'a str, &'a str)],
    pub(super) data: &'a Rego,
    pub(super) meaning: Meaning,
    pub(super) features: Features,
}

impl Sources<'_> {
    pub(super) fn compile(&self, patterns: Patterns) -> Result<(Programs, Survey), RegoError> {
        let mut engine = self.parse(self.engine(), self.texts())?;
        let mut survey = Survey::default();
        let guards = engine.get_modules().iter().map(|it| (survey.add(it, false), Survey::default().add(it, true)));
        let (guards, cross_check_guards): (Vec<Guards>, Vec<Guards>) = guards.unzip();
        let has_corrections = cross_check_guards.iter().any(|guards| guards.has_corrections);
        let (guarded, is_declared) = (self.guarded(guards), self.shape.is_some());
        if self.features.has_with {
            // regorus interprets a comprehension in a default value while it compiles, and would apply `with` there.
            heads::faults(&survey, true).next().map_or(Ok(()), Err)?;
        }
        if is_declared {
            engine = self.parse(self.engine(), guarded.iter().map(String::as_str))?;
        }
        let program = self.program(engine, &survey, is_declared)?;
        survey.reached = program.rule_infos.iter().map(|rule| rule.name.clone()).collect();
        let mut sources: Vec<String> = meter::written_patterns(&program).into_iter().collect();
        let mut producers = conflicts::producers(&program);
        let mut can_differ = has_corrections || Corrections::of(&program).are_needed;
        let calls = |name: &str| program.builtin_info_table.iter().any(|builtin| builtin.name == name);
        let may_differ = calls("count") || calls("sprintf");
        if is_declared {
            heads::faults(&survey, true).next().map_or(Ok(()), Err)?;
            sources.extend(matching::constant_patterns(&survey));
        } else {
            can_differ |= !producers.is_empty() || guarded.iter().ne(self.texts()) || calls("sprintf");
            producers.clear();
        }
        let primary =
            meter::instrument(program, &producers, &Corrections::default()).ok_or_else(|| self.error(TOO_LONG))?;
        let cross_check = || {
            let compiled = self.cross_check(cross_check_guards, &survey);
            compiled.map_err(|error| RegoError { message: format!("cross-check: {}", error.message), ..error })
        };
        let unsupported_head = heads::faults(&survey, false).next();
        let is_always_checked = can_differ || unsupported_head.is_some();
        let cross_check = unsupported_head.map(Err).or_else(|| (can_differ || may_differ).then(cross_check));
        let patterns = matching::Written::compile(sources, patterns, is_declared);
        Ok((Programs { primary, cross_check, is_always_checked, patterns }, survey))
    }

    fn cross_check(&self, guards: Vec<Guards>, survey: &Survey) -> Result<Executable, RegoError> {
        // A stored policy may predate this limit.
        self.modules.iter().try_for_each(|(file, source)| depth::check_indexes(file, source))?;
        let guarded = self.guarded(guards);
        let modules: Vec<_> =
            self.modules.iter().zip(&guarded).map(|((file, _), text)| (*file, text.as_str())).collect();
        modules.iter().try_for_each(|(file, source)| depth::check_guarded(file, source))?;
        depth::check_cost(&modules, GUARDED_COST_MAX)?;
        let engine = self.parse(engine_without_length_limits(), guarded.iter().map(String::as_str))?;
        let mut program = self.program(engine, survey, true)?;
        builtins::bind_cross_check(&mut program);
        let (producers, corrections) = (conflicts::producers(&program), Corrections::of(&program));
        meter::instrument(program, &producers, &corrections).ok_or_else(|| self.error(TOO_LONG))
    }

    /// Hoisted imports share one line, which may be longer than any that was written.
    fn engine(&self) -> Engine {
        if self.features.has_late_import { engine_without_length_limits() } else { Engine::new() }
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        self.modules.iter().map(|(_, source)| *source)
    }

    fn guarded(&self, guards: Vec<Guards>) -> Vec<String> {
        guards.into_iter().zip(self.texts()).map(|(guards, source)| guards.apply(source)).collect()
    }

    fn error(&self, text: &str) -> RegoError {
        RegoError::from_text(text, self.modules.first().map_or("rego", |(file, _)| file))
    }

    /// Parses `texts` under the modules' names.
    fn parse<'t>(&self, mut engine: Engine, texts: impl Iterator<Item = &'t str>) -> Result<Engine, RegoError> {
        engine.add_data(self.data.clone()).map_err(|error| self.error(&format!("{error:#}")))?;
        for ((file, _), text) in self.modules.iter().zip(texts) {
            engine
                .add_policy((*file).to_owned(), text.to_owned())
                .map_err(|error| RegoError::from_text(&format!("{error:#}"), file))?;
        }
        Ok(engine)
    }

    fn program(&self, mut engine: Engine, survey: &Survey, as_opa: bool) -> Result<Program, RegoError> {
        if let Some(shape) = self.shape {
            add_result(&mut engine, shape, survey)?;
        }
        let policy = engine.compile_with_entrypoint(&Rc::from(self.entry)).map_err(|error| {
            let text = format!("{error:#}");
            if text.contains(NO_RULE) { error::no_rule(self.entry, self.modules) } else { self.error(&text) }
        })?;
        let hosted: &[(&str, usize)] = if self.features.calls_glob { &[(glob::NAME, 3)] } else { &[] };
        let program = Compiler::compile_from_policy_with_host_await(&policy, &[self.entry], hosted)
            .map_err(|error| self.error(&error.to_string()))?;
        let mut program = Arc::unwrap_or_clone(program);
        if let Some(name) = builtins::bind(&mut program, self.meaning, as_opa).first() {
            let (file, line, column) = place_of_builtin(&program, name).unwrap_or_else(|| ("rego".to_owned(), 1, 1));
            let message = format!("the built-in `{name}` is not available to policies");
            return Err(RegoError::new(&file, line, column, message));
        }
        refuse_dynamic_lookups(&program)?;
        if let Some(rule) = meter::recursive_rule(&program) {
            return Err(self.error(&format!("the rule `{rule}` calls itself, directly or indirectly")));
        }
        program.check_rule_data_conflicts(self.data).map_err(|error| self.error(&error.to_string()))?;
        Ok(program)
    }
}

/// Guards lengthen a source that has already passed the limits.
fn engine_without_length_limits() -> Engine {
    let mut engine = Engine::new();
    engine.set_policy_length_config(PolicyLengthConfig {
        max_col: NonZeroU32::MAX,
        max_file_bytes: NonZeroUsize::MAX,
        max_lines: NonZeroUsize::MAX,
    });
    engine
}

/// Adds the module that collects a declared result. Each path must lead to a rule or into a rule's value.
fn add_result(engine: &mut Engine, shape: &ResultShape, survey: &Survey) -> Result<(), RegoError> {
    let rules: Vec<String> = survey.rules.iter().map(|rule| rule.path.join(".")).collect();
    for path in shape.paths() {
        let leads_to =
            |rule: &String| path.strip_prefix(rule).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        if !rules.iter().any(leads_to) {
            let hint = crate::bundle::error::nearest_hint(path, rules.iter().map(String::as_str));
            return Err(RegoError {
                hint,
                ..RegoError::new(shape::FILE, 1, 1, format!("no module has a rule at `{path}`"))
            });
        }
    }
    let added = engine.add_policy(shape::FILE.to_owned(), shape.module());
    added.map(drop).map_err(|error| RegoError::from_text(&format!("{error:#}"), shape::FILE))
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
