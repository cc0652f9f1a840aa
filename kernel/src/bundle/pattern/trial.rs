//! A trial compilation that limits the compile time of a new policy's patterns.
//!
//! The size limits do not: a pattern that fails takes no memory, and a small one can take seconds to ignore case.

use super::automaton::Pattern;
use super::syntax::{self, PatternError, PatternSize};
use crate::bundle::error::{BundleError, BundleErrorKind};

/// The cost of all patterns of a policy. A unit is one byte of an automaton or one case-folded character, and takes about 13 ns.
const COST_MAX: u64 = 256 << 20;

/// The cost so far, and the pattern at which it passed the limit.
#[derive(Debug, Default)]
pub(super) struct Trial {
    cost: u64,
    last: String,
}

impl Trial {
    /// Charges for a pattern. Returns an empty one, so that reading the policy reaches all the others. Tables have their own budget.
    pub(super) fn compile(&mut self, source: &str) -> Result<Pattern, PatternError> {
        if self.cost <= COST_MAX {
            source.clone_into(&mut self.last);
            self.cost += syntax::cost_of_classes(source);
        }
        if self.cost <= COST_MAX {
            self.cost += match syntax::automaton(source, PatternSize::OFFERED) {
                Ok(automaton) => automaton.memory_usage() as u64,
                Err(PatternError::TooLarge(bytes)) => bytes as u64,
                Err(PatternError::Syntax(_) | PatternError::TooWide) => 0,
            };
        }
        Pattern::compile("", PatternSize::OFFERED, 0)
    }

    pub(super) fn error(&self) -> Option<BundleError> {
        (self.cost > COST_MAX).then(|| BundleError {
            line: 1,
            column: 1,
            kind: BundleErrorKind::TooLarge,
            message: format!("the patterns up to `{:.60}` would take too long to compile", self.last),
            hint: Some("use smaller repetition counts, and fewer Unicode classes in patterns with `(?i)`".to_owned()),
        })
    }
}
