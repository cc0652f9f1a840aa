//! The facts and counters that a simulation cannot know, and the decisions that they make unreliable.

use std::collections::BTreeSet;
use std::sync::Arc;

use assent_kernel::bundle::CompiledBundle;
use assent_kernel::event::PolicyDecision;
use assent_kernel::reason::ReasonCode;
use assent_kernel::verdict::Verdict;
use assent_ledger::ids::Time;

use super::findings::Limitation;

/// The state that the draft would have had, and that the record does not provide.
#[derive(Default)]
pub(super) struct Unknowns {
    /// The time from which the draft's facts are collected. Runs that were opened earlier lack some.
    pub(super) facts_since: Time,
    /// Runs that lack a result, arguments or a user's message.
    pub(super) runs: BTreeSet<String>,
    /// The draft's budgets that lack a charge or a usage.
    budgets: BTreeSet<Arc<str>>,
}

impl Unknowns {
    /// Notes that the charges of a call of this tool were erased.
    pub(super) fn lose_charges(&mut self, draft: &CompiledBundle, tool: &str) {
        self.budgets.extend(budgets_of(draft, tool).cloned());
    }

    /// Checks that the draft's decision `now`, in a run with this id and opening time, does not result from what is unknown.
    pub(super) fn check(
        &self,
        draft: &CompiledBundle,
        (run, opened): (&str, Time),
        (was, now): (&PolicyDecision, &PolicyDecision),
    ) -> Result<(), Limitation> {
        // An allow rule that needs an unknown fact is skipped. Only a denial has a code that shows this.
        let may_have_skipped = draft.uses_facts()
            && now.verdict != was.verdict
            && matches!(now.verdict, Verdict::Escalate | Verdict::Compute);
        let lacks_facts = opened < self.facts_since || self.runs.contains(run);
        if lacks_facts && (may_have_skipped || now.codes.contains(&ReasonCode::FactMissing)) {
            return Err(Limitation::FactsUnknown);
        }
        let may_have_exceeded = was.verdict == Verdict::Escalate || was.codes.contains(&ReasonCode::BudgetExceeded);
        let lacks_charges = budgets_of(draft, &now.tool).any(|id| self.budgets.contains(id));
        if lacks_charges && may_have_exceeded && now.verdict > was.verdict {
            return Err(Limitation::BudgetUnknown);
        }
        Ok(())
    }
}

fn budgets_of<'a>(draft: &'a CompiledBundle, tool: &str) -> impl Iterator<Item = &'a Arc<str>> + use<'a> {
    draft.tool(tool).into_iter().flat_map(|tool| draft.budgets_of(tool)).map(|budget| &budget.id)
}
