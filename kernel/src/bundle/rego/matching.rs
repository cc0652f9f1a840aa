//! `regex.match`: patterns that the policy writes out are compiled with it, others when they are met, which costs more.

use std::borrow::Cow;
use std::collections::BTreeMap;

use regorus::Value as Rego;

use super::fuel::{Exhausted, Fuel};
use super::limits::SCANNED_BYTES_PER_PATTERN_UNIT;
use super::re2;
use super::survey::Survey;
use crate::bundle::limits::PATTERN_BYTES_MAX;
use crate::bundle::pattern::{Pattern, PatternError, PatternSize, Patterns, Pricing};

/// The result of a call, or the syntax error of its pattern.
pub(super) type Match = Result<Rego, String>;

/// The patterns of a policy, by their text. Those that do not compile are not among them.
#[derive(Debug, Default)]
pub(super) struct Written {
    patterns: BTreeMap<String, Pattern>,
    bytes: usize,
    /// Whether patterns are read as OPA reads them.
    is_re2: bool,
}

impl Written {
    /// Compiles all that compile; what does not is met again when it is looked for.
    pub(super) fn compile(sources: Vec<String>, mut patterns: Patterns, is_re2: bool) -> Written {
        let compiled = sources
            .into_iter()
            .filter_map(|source| Some((patterns.compile_text(&dialect(&source, is_re2)).ok()?, source)));
        let compiled = compiled.map(|(pattern, source)| (source, pattern)).collect();
        Written { patterns: compiled, bytes: patterns.bytes(), is_re2 }
    }

    /// Their texts as they were compiled.
    pub(super) fn sources(&self) -> impl Iterator<Item = &str> {
        self.patterns.values().map(Pattern::as_str)
    }

    /// How many bytes they take.
    pub(super) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn contains(&self, source: &str) -> bool {
        self.patterns.contains_key(source)
    }

    /// Why [`Self::matches`] cannot use a pattern that was not compiled with the policy.
    pub(super) fn error(&self, source: &str) -> Option<String> {
        if source.len() > PATTERN_BYTES_MAX {
            return Some(format!("the pattern has more than {PATTERN_BYTES_MAX} bytes"));
        }
        Pattern::compile(&dialect(source, self.is_re2), PatternSize::once(true), 0).err().map(|error| error.to_string())
    }

    /// Whether there is a match in the text, or why the pattern is invalid. Undefined when one of the two is no text, as in OPA.
    ///
    /// # Errors
    /// The budget is spent, or the pattern is too large to be compiled here.
    pub(super) fn matches(
        &self,
        pattern: &Rego,
        text: &Rego,
        is_strict: bool,
        fuel: &mut Fuel,
    ) -> Result<Match, Exhausted> {
        let (Rego::String(source), Rego::String(text)) = (pattern, text) else { return Ok(Ok(Rego::Undefined)) };
        if let Some(known) = self.patterns.get(source.as_ref()) {
            return find(known, text, is_strict, fuel).map(Ok);
        }
        if source.len() > PATTERN_BYTES_MAX {
            return Err(Exhausted);
        }
        fuel.compile_pattern(source)?;
        match Pattern::compile(&dialect(source, self.is_re2), PatternSize::once(is_strict), 0) {
            Ok(pattern) => find(&pattern, text, is_strict, fuel).map(Ok),
            Err(PatternError::Syntax(cause)) => Ok(Err(cause)),
            Err(PatternError::TooLarge(_) | PatternError::TooWide) => Err(Exhausted),
        }
    }
}

fn find(pattern: &Pattern, text: &str, is_strict: bool, fuel: &mut Fuel) -> Result<Rego, Exhausted> {
    let pricing =
        if is_strict { Pricing::Lazy { bytes_per_unit: SCANNED_BYTES_PER_PATTERN_UNIT } } else { Pricing::Original };
    let found = pattern.finds_paying(text, pricing, |units| fuel.match_pattern(units).is_ok());
    found.map(Rego::Bool).ok_or(Exhausted)
}

fn dialect(source: &str, is_re2: bool) -> Cow<'_, str> {
    if is_re2 && source.len() <= PATTERN_BYTES_MAX { Cow::Owned(re2::translate(source)) } else { Cow::Borrowed(source) }
}

/// The constants that may reach `regex.match`. Policies for OPA usually name their patterns, and compiling those per call would exhaust the budget.
pub(super) fn constant_patterns(survey: &Survey) -> Vec<String> {
    let calls = || survey.calls.iter().filter(|call| call.name == "regex.match");
    let is_computed = calls().any(|call| call.first.is_none());
    let likely =
        survey.constants.iter().filter(|text| is_computed && text.contains(['\\', '[', '(', '^', '$', '*', '+', '|']));
    calls().filter_map(|call| call.first.clone()).chain(likely.cloned()).collect()
}
