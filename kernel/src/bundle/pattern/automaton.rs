//! A compiled pattern: a deterministic automaton where it is small enough, else one that is walked place by place.

use core::fmt;
use std::sync::Arc;

use regex_automata::Input;
use regex_automata::dfa::{Automaton as _, StartKind, dense};
use regex_automata::nfa::thompson::NFA;

use super::packed::{Dense, PackedTable};
use super::syntax::{self, PatternError, PatternSize};
use super::{lazy, walk};
use crate::bundle::limits::PATTERN_INPUT_BYTES_MAX;
use crate::bundle::work::Work;

// Limits are in bytes of the library's own structures: replicas must agree on them.
const _: () = assert!(usize::BITS == 64);

/// A regular expression. It matches anywhere in a text unless it is anchored. Cheap to clone.
///
/// What it costs depends on the pattern and the text alone, not on what was looked for before: a search leaves no state behind.
#[derive(Clone)]
pub(in crate::bundle) struct Pattern(pub(super) Arc<Compiled>);

/// The part of a pattern that its clones share.
pub(super) struct Compiled {
    source: Box<str>,
    form: Form,
    /// The size that counts against a policy's limits: that of the library's structure, also where the table is packed.
    bytes: usize,
}

impl Compiled {
    /// Bytes of the automaton in memory.
    pub(super) fn resident_bytes(&self) -> usize {
        match &self.form {
            Form::Packed(table) => table.bytes(),
            Form::Table(_) | Form::Places(_) => self.bytes,
        }
    }
}

enum Form {
    /// One step a byte.
    Table(Box<Dense>),
    /// The same results for the same units, in less memory.
    Packed(Box<PackedTable>),
    /// Several places at once.
    Places(NFA),
}

/// The prices of a search. They do not affect its result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::bundle) enum Pricing {
    /// Before kernel version 13: one unit per byte with a table, and otherwise each byte pays for its NFA states.
    Original,
    /// One unit for this many bytes with a table, or with the known transitions of a [lazy] DFA.
    Lazy { bytes_per_unit: usize },
}

impl fmt::Debug for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Pattern").field(&self.0.source).finish()
    }
}

impl Pattern {
    /// Compiles a pattern of at most this size, with a table of at most `table_bytes_max` and without one where it would be larger.
    pub(in crate::bundle) fn compile(
        source: &str,
        size: PatternSize,
        table_bytes_max: usize,
    ) -> Result<Pattern, PatternError> {
        Ok(Pattern::of(source, syntax::automaton(source, size)?, table_bytes_max))
    }

    /// The same from the pattern's NFA.
    pub(super) fn of(source: &str, nfa: NFA, table_bytes_max: usize) -> Pattern {
        let table = table(&nfa, table_bytes_max);
        let bytes = table.as_ref().map_or_else(|| nfa.memory_usage(), Dense::memory_usage);
        let form = match table {
            Some(table) => match PackedTable::of(&table) {
                Some(packed) => Form::Packed(Box::new(packed)),
                None => Form::Table(Box::new(table)),
            },
            None => Form::Places(nfa),
        };
        Pattern(Arc::new(Compiled { source: source.into(), form, bytes }))
    }

    /// Bytes of the table; nothing when there is none.
    pub(super) fn table_bytes(&self) -> Option<usize> {
        match &self.0.form {
            Form::Table(_) | Form::Packed(_) => Some(self.0.bytes),
            Form::Places(_) => None,
        }
    }

    /// Bytes that count against a policy's limits.
    pub(super) fn bytes(&self) -> usize {
        self.0.bytes
    }

    /// The pattern as it was written.
    pub(in crate::bundle) fn as_str(&self) -> &str {
        &self.0.source
    }

    /// Whether there is a match in the text; `None` when the text is too long or the work could not be paid for, after which the
    /// call is denied.
    pub(in crate::bundle) fn finds(&self, text: &str, work: &Work) -> Option<bool> {
        if text.len() > PATTERN_INPUT_BYTES_MAX {
            return None;
        }
        let pricing = if work.is_strict { Pricing::Lazy { bytes_per_unit: 1 } } else { Pricing::Original };
        self.finds_paying(text, pricing, |units| work.spend_pattern(units))
    }

    /// The same for any length of text; `pay` takes the units from the caller's budget.
    pub(in crate::bundle) fn finds_paying(
        &self,
        text: &str,
        pricing: Pricing,
        mut pay: impl FnMut(usize) -> bool,
    ) -> Option<bool> {
        /// What looking for a pattern costs besides the text's bytes.
        const OVERHEAD_UNITS: usize = 16;
        let bytes_per_unit = if let Pricing::Lazy { bytes_per_unit } = pricing { bytes_per_unit } else { 1 };
        let table_units = text.len().div_ceil(bytes_per_unit).saturating_add(OVERHEAD_UNITS);
        match &self.0.form {
            Form::Table(table) => pay(table_units).then(|| search(table, text))?,
            Form::Packed(table) => pay(table_units).then(|| table.finds(text))?,
            Form::Places(nfa) => {
                if !pay(OVERHEAD_UNITS) {
                    return None;
                }
                if pricing != Pricing::Original && text.len() >= lazy::TEXT_BYTES_MIN {
                    return lazy::finds(nfa, text.as_bytes(), bytes_per_unit, &mut pay).ok();
                }
                walk::finds(nfa, text.as_bytes(), &mut pay).ok()
            }
        }
    }
}

/// Whether there is a match in the text. Without bytes that make it give up the automaton always answers.
pub(super) fn search(table: &Dense, text: &str) -> Option<bool> {
    table.try_search_fwd(&Input::new(text).earliest(true)).ok().map(|found| found.is_some())
}

/// The automaton made deterministic, if both it and what it takes to get there stay within the bound.
pub(super) fn table(nfa: &NFA, bytes_max: usize) -> Option<Dense> {
    if bytes_max == 0 {
        return None;
    }
    let config = dense::Config::new()
        .start_kind(StartKind::Unanchored)
        .dfa_size_limit(Some(bytes_max))
        .determinize_size_limit(Some(bytes_max));
    dense::Builder::new().configure(config).build_from_nfa(nfa).ok()
}
