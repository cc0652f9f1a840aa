//! What a bundle says about tools that it does not declare.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::cel::Cel;
use super::contract::Contract;
use super::rules::Rule;
use crate::verdict::Verdict;

/// Which rules and contract rules may concern tools that a bundle does not declare: those of their class that name no tool, for tools
/// that rules name are declared.
#[derive(Debug, Default)]
pub(super) struct Undeclared {
    pub(super) contracts: ByClass,
    pub(super) rules: ByClass,
    /// Whether a tool without any declaration could avoid a restriction of theirs.
    pub(super) reads_declaration: bool,
}

/// Positions of what is about a class, and of what is about any.
#[derive(Debug, Default)]
pub(super) struct ByClass {
    classes: BTreeMap<Arc<str>, Vec<u32>>,
    any: Vec<u32>,
}

impl Undeclared {
    /// Sorts out the rules of a bundle.
    pub(super) fn of(contracts: &[Contract], rules: &[Rule]) -> Undeclared {
        let mut sorted = Undeclared::default();
        for (position, contract) in (0u32..).zip(contracts) {
            sorted.contracts.add(position, &contract.classes);
            sorted.reads_declaration |= !contract.shadow && !contract.classes.is_empty();
        }
        for (position, rule) in (0u32..).zip(rules).filter(|(_, rule)| rule.tools.is_none()) {
            let restricts = rule.verdict != Verdict::Allow || !rule.obligations.is_empty();
            let selects = restricts && (rule.classes.is_some() || rule.actions.is_some());
            sorted.reads_declaration |=
                !rule.shadow && (selects || rule.condition.as_ref().is_some_and(Cel::reads_declaration));
            match &rule.classes {
                Some(classes) => sorted.rules.add(position, classes),
                None => sorted.rules.any.push(position),
            }
        }
        sorted
    }
}

impl ByClass {
    fn add(&mut self, position: u32, classes: &[Arc<str>]) {
        for class in classes {
            let known = self.classes.entry(class.clone()).or_default();
            if known.last() != Some(&position) {
                known.push(position);
            }
        }
    }

    /// The positions for a class, in their order.
    pub(super) fn of(&self, class: &str) -> impl Iterator<Item = u32> {
        let of_class = self.classes.get(class).map_or(&[][..], Vec::as_slice);
        let mut all = [of_class, &self.any].concat();
        all.sort_unstable();
        all.into_iter()
    }
}
