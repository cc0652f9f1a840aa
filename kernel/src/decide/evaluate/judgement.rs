//! What is known of a call on its way through the pipeline, and what was found against it.

use assent_ledger::hash::Hash;

use super::layers::Layers;
use crate::bundle::{Adjustment, Behaviour, CompiledBundle, Knowledge, Limits, Outcome, Tool, Work};
use crate::charge::Shares;
use crate::command::{Evaluate, Signals};
use crate::counters::CounterCharge;
use crate::event::{Effects, ModeTrigger, OrchestrationAdjusted};
use crate::facts::FactsPayload;
use crate::reason::ReasonCode;
use crate::rules::Rules;
use crate::state::keys::{RunMode, RunRecord, SubjectStateRecord};
use crate::value::Object;
use crate::verdict::Verdict;

/// A call whose subject, run, tool and arguments are known to be in order.
pub(super) struct CheckedCall<'a> {
    pub(super) subject: &'a str,
    pub(super) run_id: &'a str,
    pub(super) run: &'a RunRecord,
    pub(super) of_subject: &'a SubjectStateRecord,
    pub(super) mode: RunMode,
    pub(super) bundle: &'a CompiledBundle,
    pub(super) layers: &'a Layers,
    pub(super) tool: &'a Tool,
    /// As the bundle compares them.
    pub(super) args: &'a Object,
    /// The arguments as the caller wrote them.
    pub(super) written: &'a Object,
    /// The bundle's limits, as reported signals have left them.
    pub(super) limits: Limits,
    pub(super) adjustment: &'a Adjustment,
    pub(super) reported: Signals,
    /// What the decision may still spend on what the policy's author can make long.
    pub(super) work: &'a Work,
    /// The rules of the kernel version in force.
    pub(super) rules: Rules,
}

/// The call that runs instead of the requested one.
pub(super) struct ReplacementCall {
    pub(super) evaluate: Evaluate,
    pub(super) schema: Option<Hash>,
}

/// How far a call got, and what was found.
pub(super) struct Judgement {
    pub(super) run_id: Option<String>,
    pub(super) bundle: Option<Hash>,
    pub(super) schema: Option<Hash>,
    pub(super) outcome: Outcome,
    /// The cause of an error outside the rules. It is kept apart because later steps replace the outcome.
    pub(super) cause: Option<String>,
    pub(super) effects: Effects,
    pub(super) counts: Vec<&'static str>,
    /// Counters that move by what the call is, whatever becomes of it.
    pub(super) seen: Vec<&'static str>,
    /// The mode that behaviour leads to.
    pub(super) mode_change: Option<(RunMode, ModeTrigger, Option<Behaviour>)>,
    /// What the call adds to contracts across steps, as a payload.
    pub(super) accumulate: Option<Vec<u8>>,
    /// What it adds to the counters of budgets.
    pub(super) charges: Vec<CounterCharge>,
    pub(super) facts: Option<FactsPayload>,
    pub(super) replacement: Option<ReplacementCall>,
    /// Whether a budget was asked.
    pub(super) budget_asked: bool,
    /// Whether the call is charged to something that was not counted in its run before.
    pub(super) new_in_run: bool,
    /// What reported signals make stricter, to be recorded.
    pub(super) adjusted: Option<OrchestrationAdjusted>,
    /// What they leave of rates and budgets.
    pub(super) shares: Shares,
    /// Whether tenant or bundle only observe.
    pub(super) observe: bool,
    /// Whether observe mode lets the call pass all the same: what is structural it does not.
    pub(super) soft: bool,
    /// Whether the tool is declared to only read.
    pub(super) only_reads: bool,
    /// Whether a denial is no strike, whatever its reasons.
    pub(super) is_excused: bool,
}

impl Judgement {
    pub(super) fn deny(code: ReasonCode) -> Judgement {
        Judgement {
            run_id: None,
            bundle: None,
            schema: None,
            outcome: Outcome::deny(code),
            cause: None,
            effects: Effects::default(),
            counts: Vec::new(),
            seen: Vec::new(),
            mode_change: None,
            accumulate: None,
            charges: Vec::new(),
            facts: None,
            replacement: None,
            budget_asked: false,
            new_in_run: false,
            adjusted: None,
            shares: Shares::default(),
            observe: false,
            soft: false,
            only_reads: false,
            is_excused: false,
        }
    }

    /// What is enforced. A tenant that only observes softens its own policy, not that of the operator's baseline.
    pub(super) fn effective(&self) -> Verdict {
        let bound = self.outcome.baseline <= Verdict::Escalate;
        if self.observe && self.soft && !bound { Verdict::Allow } else { self.outcome.verdict }
    }

    /// Who is denied for what it tried gets a strike: for want of a capability, by policy or for its behaviour. What it is, what
    /// its budgets are and what the enforcement point lacks does not count.
    pub(super) fn is_strike(&self) -> bool {
        let codes = &self.outcome.codes;
        // A rule that lacks a look-up has not judged the call.
        let is_excused =
            |code: &ReasonCode| codes.contains(&ReasonCode::FactMissing) && Knowledge::DENIALS.contains(code);
        // What could not be paid for counts as if it matched, and was not judged.
        self.outcome.verdict == Verdict::Deny
            && !self.is_excused
            && codes.iter().any(|code| code.is_strike() && !is_excused(code))
            && !codes.contains(&ReasonCode::PolicyBudget)
    }
}

/// Whose call it is, and in which run.
pub(super) struct ActingSubject<'a> {
    pub(super) subject: &'a str,
    pub(super) run_id: &'a str,
    pub(super) run: &'a RunRecord,
    pub(super) of_subject: &'a SubjectStateRecord,
}

/// A reason against the call: it joins those of its kind, or takes the place of what was more lenient. What the call adds up stays
/// known: where the reason is not enforced, the call runs.
pub(super) fn against(outcome: &mut Outcome, code: ReasonCode) {
    if outcome.verdict != Verdict::Deny {
        outcome.verdict = Verdict::Deny;
        outcome.codes.clear();
        outcome.approval = None;
    }
    outcome.codes.push(code);
    outcome.codes.sort_unstable();
    outcome.codes.dedup();
}
