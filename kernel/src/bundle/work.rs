//! What one decision may still spend on what a policy's author can make arbitrarily long: patterns, conditions and Rego.
//!
//! Capabilities, schemas, labels of resources, contracts, rules and the second pass of a replaced call share it. What cannot be paid
//! for is not done, counts against the caller, and the call is denied with `POLICY_BUDGET`. Units are counted and not timed, so that
//! every replica runs out at the same point.

use core::cell::Cell;

use super::knowledge::Knowledge;
use super::limits::{CONDITION_STEPS_MAX, PATTERN_UNITS_PER_CALL_MAX};
use super::path::Roots;
use super::rego::limits::{BUDGET_DEFAULT as REGO_UNITS_PER_CALL_MAX, CROSS_CHECK_UNITS};
use crate::rules::Version;

/// The budgets of one decision, and the path roots and facts that all its conditions share. The default is full and has no roots.
#[derive(Debug)]
pub struct Work {
    /// Units that patterns may still take; nothing when there were not enough.
    pattern: Cell<Option<usize>>,
    /// Steps that conditions may still take.
    pub(super) steps: Cell<u32>,
    /// Units that Rego may still take.
    rego: Cell<u64>,
    /// Units that its cross-checks may still take.
    pub(super) cross_check: Cell<u64>,
    rego_spent: Cell<u64>,
    pub(super) roots: Roots,
    /// Whether schemas and a lease's patterns have the limits of kernel version 13, as they do by default.
    pub(super) is_strict: bool,
    /// Whether conditions iterate over objects and accept any whole number as an index, as they do from kernel version 13 on.
    pub(super) has_facts: bool,
    /// The facts that conditions read.
    pub(crate) knowledge: Knowledge,
}

impl Default for Work {
    fn default() -> Work {
        Work {
            pattern: Cell::new(Some(PATTERN_UNITS_PER_CALL_MAX)),
            steps: Cell::new(CONDITION_STEPS_MAX),
            rego: Cell::new(REGO_UNITS_PER_CALL_MAX),
            cross_check: Cell::new(CROSS_CHECK_UNITS),
            rego_spent: Cell::new(0),
            roots: Roots::default(),
            is_strict: true,
            has_facts: true,
            knowledge: Knowledge::default(),
        }
    }
}

impl Work {
    /// Full budgets for a call whose relative paths are resolved against these [roots](crate::command::CallContext::path_roots).
    pub fn with_path_roots<'a>(roots: impl IntoIterator<Item = &'a str>) -> Work {
        Work { roots: Roots::new(roots), ..Work::default() }
    }

    /// The same budgets with the limits of a kernel version.
    pub(crate) fn under(self, version: Version) -> Work {
        Work { is_strict: version.bounds_command_cost(), has_facts: version.has_facts(), ..self }
    }

    /// Pays for looking for a pattern. Once something could not be paid for, nothing can.
    pub(super) fn spend_pattern(&self, units: usize) -> bool {
        let left = self.pattern.get().and_then(|left| left.checked_sub(units));
        self.pattern.set(left);
        left.is_some()
    }

    /// Units that patterns may still take.
    pub(super) fn pattern_units(&self) -> usize {
        self.pattern.get().unwrap_or_default()
    }

    /// Whether a pattern could not be paid for.
    pub fn is_exhausted(&self) -> bool {
        self.pattern.get().is_none()
    }

    /// Lets Rego take nothing: the tenant has used up what it has for it.
    pub fn refuse_rego(&self) {
        self.rego.set(0);
    }

    /// Units that Rego may still take.
    pub(super) fn rego(&self) -> u64 {
        self.rego.get()
    }

    /// Counts what an evaluation of Rego and its cross-check took. It may be somewhat more than there was.
    pub(super) fn spend_rego(&self, units: u64, cross_checked: u64) {
        self.rego.set(self.rego.get().saturating_sub(units));
        self.cross_check.set(self.cross_check.get().saturating_sub(cross_checked));
        self.rego_spent.set(self.rego_spent.get().saturating_add(units).saturating_add(cross_checked));
    }

    /// Units that Rego has taken.
    pub fn rego_spent(&self) -> u64 {
        self.rego_spent.get()
    }
}
