//! A trial compilation that limits the compile time of a new policy's patterns.
//!
//! The size limits do not: a pattern that fails takes no memory, and a small one can take seconds to ignore case or to build its table.

use regex_automata::nfa::thompson::NFA;

use super::automaton::Pattern;
use super::syntax::{self, PatternError, PatternSize};
use super::table_cost;
use crate::bundle::error::{BundleError, BundleErrorKind};

/// The cost of all patterns of a policy. A unit is one byte of an automaton or one case-folded character, and takes about 13 ns.
const COST_MAX: u64 = 256 << 20;
/// The visits to NFA states, while a table is built, that take as long as one unit.
const VISITS_PER_UNIT: usize = 2;

/// The cost so far, and the pattern at which it passed the limit.
#[derive(Debug, Default)]
pub(super) struct Trial {
    cost: u64,
    last: String,
}

impl Trial {
    /// Charges for a pattern. An empty one stands in for a valid one whose table need not be built.
    ///
    /// The trial must never have less of the budget for tables left than the real compilation, so it fails on the same patterns.
    pub(super) fn compile(&mut self, source: &str, table_bytes_max: usize) -> Result<Pattern, PatternError> {
        match self.charge_automaton(source).transpose()? {
            Some(nfa) if self.charge_table(&nfa, table_bytes_max).is_some() => {
                Ok(Pattern::of(source, nfa, table_bytes_max))
            }
            _ => Pattern::compile("", PatternSize::OFFERED, table_bytes_max),
        }
    }

    /// `None` past the limit.
    fn charge_automaton(&mut self, source: &str) -> Option<Result<NFA, PatternError>> {
        self.charge(0)?;
        source.clone_into(&mut self.last);
        self.charge(syntax::cost_of_classes(source))?;
        let nfa = syntax::automaton(source, PatternSize::OFFERED);
        self.charge(match &nfa {
            Ok(nfa) => nfa.memory_usage() as u64,
            Err(PatternError::TooLarge(bytes)) => *bytes as u64,
            Err(PatternError::Syntax(_) | PatternError::TooWide) => 0,
        })?;
        Some(nfa)
    }

    /// `None` past the limit, or if there is nothing to charge.
    fn charge_table(&mut self, nfa: &NFA, bytes_max: usize) -> Option<u64> {
        let left = self.charge(0).filter(|_| bytes_max > 0 && !table_cost::is_narrow(nfa))?;
        let visits = table_cost::visits(nfa, bytes_max, left as usize * VISITS_PER_UNIT);
        self.charge(visits.map_or(left + 1, |visits| (visits / VISITS_PER_UNIT) as u64))
    }

    /// Returns the units that are left, or `None` past the limit.
    const fn charge(&mut self, cost: u64) -> Option<u64> {
        self.cost += cost;
        COST_MAX.checked_sub(self.cost)
    }

    pub(super) fn error(&self) -> Option<BundleError> {
        (self.cost > COST_MAX).then(|| BundleError {
            line: 1,
            column: 1,
            kind: BundleErrorKind::TooLarge,
            message: format!("the patterns up to `{:.60}` would take too long to compile", self.last),
            hint: Some(
                "use smaller repetition counts, and fewer alternatives and Unicode classes in patterns with `(?i)`"
                    .to_owned(),
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bundle::limits::PATTERN_TABLE_BYTES_MAX;

    fn is_refused(source: &str, table_bytes_max: usize) -> bool {
        let mut trial = Trial { cost: COST_MAX - (1 << 20), ..Trial::default() };
        assert!(trial.compile(source, table_bytes_max).is_ok());
        trial.error().is_some()
    }

    #[test]
    fn an_invalid_pattern_fails_as_in_the_real_compilation() {
        assert!(matches!(Trial::default().compile("(", PATTERN_TABLE_BYTES_MAX), Err(PatternError::Syntax(_))));
    }

    #[test]
    fn a_table_costs_its_active_states_and_not_its_size() {
        let duplicates = format!("(?:{}){{100}}", "|".repeat(400));
        for prefix in ["(?:~?){2000}", "(?:~*){2000}", r"\b(?:~*){2000}", &duplicates] {
            let source = format!("{prefix}abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");
            assert!(is_refused(&source, PATTERN_TABLE_BYTES_MAX) && !is_refused(&source, 0), "{source}");
        }
        for source in ["^.{1,200}$", "^[a-z0-9]{1,2000}$", "[A-Za-z0-9+/]{200,}", r"^[\w.+-]+@example\.com$"] {
            assert!(!is_refused(source, PATTERN_TABLE_BYTES_MAX), "{source}");
        }
    }
}
