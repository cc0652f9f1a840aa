//! Regular expressions of a bundle: linear time, bounded in size and in work, shared when written twice.
//!
//! A pattern is made deterministic when the bundle is offered, so that looking for it takes one step for each byte of text and builds
//! nothing. What would need too large a table is walked place by place instead, and pays for each place.

mod automaton;
mod boundary_lint;
mod lazy;
mod lint;
mod packed;
mod path_lint;
mod shared;
mod syntax;
mod table_cost;
#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests;
mod trial;
mod walk;
mod width;

use std::collections::BTreeMap;

use super::error::{BundleErrorKind, Diagnostics};
use super::fields::text;
use super::limits::{PATTERN_BYTES_MAX, PATTERN_TABLE_BYTES_MAX, PATTERNS_MAX};
use super::meaning::Meaning;
use super::source::Node;

pub(super) use automaton::{Pattern, Pricing};
pub(super) use boundary_lint::lint_boundaries;
pub(super) use lint::{is_url_argument, leaves_host_open};
pub(super) use path_lint::escapable_path;
pub use shared::SharedPatterns;
pub(super) use syntax::{PatternError, PatternSize};

/// The message and the hint for a pattern that cannot be used.
type Failure = (String, Option<&'static str>);

/// The patterns compiled so far, by their text.
pub(super) struct Patterns {
    compiled: BTreeMap<String, Pattern>,
    /// They would fail again: `bytes_left` only shrinks, and runs out after `tables_left`.
    failed: BTreeMap<String, Failure>,
    /// Bytes that tables may still take together. A table that got too large counts as one of the largest: trying took as long.
    tables_left: usize,
    /// Bytes that all patterns may still take together.
    bytes_left: usize,
    bytes_max: usize,
    size: PatternSize,
    most: usize,
    /// How many different ones were compiled, in vain or not.
    tried: usize,
    shared: Option<SharedPatterns>,
}

impl Patterns {
    /// Patterns of a source that is read with this meaning.
    pub(super) fn of(meaning: Meaning) -> Patterns {
        let (tables_left, bytes_max) = meaning.pattern_bytes_max();
        Patterns {
            compiled: BTreeMap::new(),
            failed: BTreeMap::new(),
            tables_left,
            bytes_left: bytes_max,
            bytes_max,
            size: PatternSize::OFFERED,
            most: PATTERNS_MAX,
            tried: 0,
            shared: None,
        }
    }

    /// Patterns of a policy, which it shares with others if the caller wants that.
    pub(super) fn of_policy(meaning: Meaning, shared: Option<&SharedPatterns>) -> Patterns {
        let patterns = Patterns { shared: shared.cloned(), ..Patterns::of(meaning) };
        // A trial must not stop before a pattern that the real compilation reaches.
        let is_trial = shared.is_some_and(SharedPatterns::is_trial);
        if is_trial { Patterns { most: usize::MAX, bytes_left: usize::MAX, ..patterns } } else { patterns }
    }

    /// How many bytes those compiled so far take.
    pub(super) const fn bytes(&self) -> usize {
        self.bytes_max.saturating_sub(self.bytes_left)
    }

    /// Patterns of something that is compiled for one decision: few, and without tables, which take longer to build than one text
    /// takes to be looked through.
    pub(super) fn few(most: usize, is_strict: bool) -> Patterns {
        Patterns { tables_left: 0, size: PatternSize::once(is_strict), most, ..Patterns::of(Meaning::First) }
    }

    /// How many different ones were compiled, in vain or not.
    pub(super) const fn tried(&self) -> usize {
        self.tried
    }

    /// Compiles the pattern in `node`. It matches anywhere in a text unless it is anchored.
    pub(super) fn compile(&mut self, node: &Node, d: &mut Diagnostics) -> Option<Pattern> {
        let source = text(node, "a pattern", d)?;
        match self.compile_text(source) {
            Ok(pattern) => {
                // Only a policy has warnings, and a decision does not pay for them.
                if self.most == PATTERNS_MAX {
                    lint_boundaries(source, node.at, d);
                }
                Some(pattern)
            }
            Err((message, Some(hint))) => {
                d.error_hint(node.at, BundleErrorKind::InvalidValue, message, hint);
                None
            }
            Err((message, None)) => {
                d.error(node.at, BundleErrorKind::TooLarge, message);
                None
            }
        }
    }

    /// Compiles a pattern that is part of a condition; the error says what is wrong with it, and what to do.
    pub(super) fn compile_text(&mut self, source: &str) -> Result<Pattern, Failure> {
        if let Some(pattern) = self.compiled.get(source) {
            return Ok(pattern.clone());
        }
        if source.len() > PATTERN_BYTES_MAX || self.tried >= self.most {
            let most = self.most;
            return Err((
                format!(
                    "a pattern may have at most {PATTERN_BYTES_MAX} bytes, and there may be at most {most} distinct patterns"
                ),
                None,
            ));
        }
        self.tried = self.tried.saturating_add(1);
        if let Some(failure) = self.failed.get(source) {
            return Err(failure.clone());
        }
        self.compile_new(source).inspect_err(|failure| {
            self.failed.insert(source.to_owned(), failure.clone());
        })
    }

    fn compile_new(&mut self, source: &str) -> Result<Pattern, Failure> {
        let table_bytes_max = self.tables_left.min(PATTERN_TABLE_BYTES_MAX);
        let compiled = match &self.shared {
            Some(shared) => shared.compile(source, table_bytes_max),
            None => Pattern::compile(source, self.size, table_bytes_max),
        };
        let pattern = compiled.map_err(|error| (error.to_string(), Some(error.hint())))?;
        let Some(left) = self.bytes_left.checked_sub(pattern.bytes()) else {
            let max = self.bytes_max;
            return Err((format!("all patterns together compile to more than {max} bytes"), None));
        };
        self.bytes_left = left;
        self.tables_left = self.tables_left.saturating_sub(pattern.table_bytes().unwrap_or(PATTERN_TABLE_BYTES_MAX));
        self.compiled.insert(source.to_owned(), pattern.clone());
        Ok(pattern)
    }
}
