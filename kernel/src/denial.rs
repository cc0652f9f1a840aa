//! The `detail` of a denial: why the call was denied and what can be done about it. It is made from the state and from payloads when a caller is
//! answered, and is in no leaf: arguments and an approver's message may have to be erased.

use assent_ledger::ids::{TenantId, Time};

use crate::bundle::{CAUSE_REASON, DeniedCall, ErrorCause, FACT_REASON, Limits};
use crate::command::CallContext;
use crate::event::{CONTEXT_ROLE, DETAIL_ROLE, END_USER_ROLE, INPUT_ROLE, PolicyDecision, PolicyDetail};
use crate::limits::{REFUSAL_MICROS, REPEATS_CEILING_FACTOR};
use crate::reason::ReasonCode;
use crate::refusal::beginning;
use crate::rules::{Rules, version_in_force};
use crate::state::keys::{Restriction, RunMode, RunRecord};
use crate::state::{Record, StateKey, StateRead};
use crate::verdict::Verdict;

/// Most bytes of the reasons that were recorded with a decision that are repeated.
const REASONS_BYTES_MAX: usize = 1_024;

/// What the recorded reason of a budget starts with.
pub(crate) const BUDGET_REASON: &str = "the budget ";

/// A decision whose verdict is deny, with what its entry says besides.
pub struct Denial<'a> {
    /// The tenant.
    pub tenant: &'a TenantId,
    /// The run.
    pub run_id: Option<&'a str>,
    /// The decision.
    pub decision: &'a PolicyDecision,
    /// Returns the decision's payload of a role.
    pub payload: &'a dyn Fn(&str) -> Option<Vec<u8>>,
}

impl Denial<'_> {
    /// The detail; `None` when the arguments were erased. For a decision with a standing refusal, use [`refusal`] instead.
    pub fn detail(&self, state: &impl StateRead) -> Option<String> {
        let PolicyDecision { codes, effects, rules, .. } = self.decision;
        let has = |code| codes.contains(&code);
        let inputs = (self.payload)(INPUT_ROLE)?;
        let reasons = (self.payload)(DETAIL_ROLE).and_then(|bytes| PolicyDetail::read(&bytes));
        let mut reasons = reasons.unwrap_or_default().reasons;
        // A case variant may be one of any layer's names, so the kernel records which argument it is.
        if has(ReasonCode::ArgumentsInvalid) && !has(ReasonCode::ComputeRejected) && !reasons.is_empty() {
            return reasons.pop();
        }
        let [context, end_user] = [CONTEXT_ROLE, END_USER_ROLE].map(self.payload);
        let context = CallContext::from_payloads(context.as_deref(), end_user.as_deref()).unwrap_or_default();
        let bundle = self.decision.bundle.and_then(|hash| state.bundle(&hash));
        let baseline = effects.baseline.and_then(|hash| state.bundle(&hash));
        let runtime = effects.runtime.and_then(|hash| {
            state.runtime(self.tenant, &self.decision.environment).filter(|rules| rules.hash() == hash)
        });
        let may_have_cause = has(ReasonCode::PolicyError) || has(ReasonCode::ComputeRejected);
        let is_cause = |reason: &mut String| may_have_cause && reason.starts_with(CAUSE_REASON);
        let mut causes: Vec<String> =
            reasons.extract_if(.., is_cause).map(|mut reason| reason.split_off(CAUSE_REASON.len())).collect();
        causes.dedup();
        // Only an error without a recorded cause is inferred from the rules. A rule whose condition failed has not matched.
        let (mut unexplained, mut rules) = (codes.clone(), rules.clone().map(|rules| rules.shown).unwrap_or_default());
        unexplained.retain(|code| causes.is_empty() || *code != ReasonCode::PolicyError);
        for cause in &causes {
            // Only once, because the baseline may have a rule with the same id.
            rules.extract_if(.., |id| *cause == ErrorCause::Condition(id).text()).next();
        }
        let call = DeniedCall {
            bundle: bundle.as_deref(),
            runtime: runtime.as_deref(),
            baseline: baseline.as_deref(),
            subject: self.decision.subject.as_deref(),
            tool: &self.decision.tool,
            inputs: &inputs,
            context: &context,
            codes: &unexplained,
            rules: &rules,
        };
        let limits = bundle.as_ref().map(|bundle| bundle.limits()).unwrap_or_default();
        let is_own = |reason: &mut String| {
            (has(ReasonCode::FactMissing) && reason.starts_with(FACT_REASON))
                || ((has(ReasonCode::BudgetExceeded) || has(ReasonCode::FactMissing))
                    && reason.starts_with(BUDGET_REASON))
        };
        let mut said: Vec<String> = reasons.extract_if(.., is_own).collect();
        // An allow rule that lacks a fact has not judged the call, and a budget's own reason is more precise than the list of all.
        let explained = [ReasonCode::FactMissing, ReasonCode::BudgetExceeded, ReasonCode::NoMatchingRule];
        if said.is_empty() || !codes.iter().all(|code| explained.contains(code)) {
            said.extend(call.detail());
        }
        said.extend(joined(&causes));
        if !has(ReasonCode::RegoDenied) {
            // What Rego said about a vote that did not deny is not why the call was denied. A sequence is recorded last.
            let is_named = has(ReasonCode::BehaviourSequence) && Rules::of(version_in_force(state)).sequences_are_named;
            reasons = reasons.pop().filter(|_| is_named).into_iter().collect();
        }
        said.extend(joined(&reasons));
        said.extend(codes.iter().filter_map(|code| self.limit(*code, limits)));
        if let Some(bundle) = bundle.as_ref().filter(|_| has(ReasonCode::TooManyWaiting)) {
            let most = bundle.approvals().max_waiting;
            said.push(format!("{} (`approvals.max_waiting` is {most})", ReasonCode::TooManyWaiting.description()));
        }
        let of_run = self.of_run(state, limits);
        if said.is_empty() && !(has(ReasonCode::RunRestricted) && of_run.is_some()) {
            said.extend(meaning(codes));
        }
        said.extend(of_run);
        Some(said.join("; "))
    }

    /// The limit that a code stands for.
    fn limit(&self, code: ReasonCode, limits: Limits) -> Option<String> {
        let (key, limit) = match code {
            ReasonCode::BehaviourLoop => ("repeats", limits.repeats),
            ReasonCode::BehaviourCascade => ("generation", limits.generation),
            ReasonCode::BehaviourDepth => ("depth", limits.depth?),
            ReasonCode::BehaviourFanOut => ("fan_out", limits.fan_out?),
            _ => return None,
        };
        let ceiling = match code {
            ReasonCode::BehaviourLoop => {
                format!(", and at most {} with progress", limit.saturating_mul(REPEATS_CEILING_FACTOR))
            }
            _ => String::new(),
        };
        let lowered = if self.decision.effects.adjusted.is_some() { "; reported signals may lower it" } else { "" };
        Some(format!("{} (`limits.{key}` is {limit}{ceiling}{lowered})", code.description()))
    }

    /// Why the run is restricted and how that is lifted, or a warning before the last strike.
    fn of_run(&self, state: &impl StateRead, limits: Limits) -> Option<String> {
        let run_id = self.run_id.filter(|_| !self.decision.observe || self.decision.effective == Verdict::Deny)?;
        let record = state.get(&StateKey::Run(self.tenant.clone(), run_id.to_owned()))?;
        let Record::Run(run) = &*record else { return None };
        let is_strike = self.decision.effects.counts.contains(&"strikes");
        if run.mode == RunMode::Restricted && (is_strike || self.decision.codes.contains(&ReasonCode::RunRestricted)) {
            return Some(restriction(self.tenant, run_id, run));
        }
        let is_last =
            run.mode == RunMode::Normal && is_strike && run.counters.strikes.saturating_add(1) == limits.strikes;
        is_last.then(|| "one more denial restricts this run to reading (`limits.strikes`)".to_owned())
    }
}

/// What the main code means for every call. Beside `COMPUTE_REJECTED`, it is usually about the replacement.
fn meaning(codes: &[ReasonCode]) -> Option<String> {
    let (main, rejected) = (*codes.first()?, ReasonCode::ComputeRejected);
    Some(match main != rejected && codes.contains(&rejected) {
        true => format!("{}; {}", rejected.description(), main.description()),
        false => main.description().to_owned(),
    })
}

fn joined(reasons: &[String]) -> Option<String> {
    (!reasons.is_empty()).then(|| beginning(&reasons.join("; "), REASONS_BYTES_MAX).into_owned())
}

fn restriction(tenant: &TenantId, run_id: &str, run: &RunRecord) -> String {
    let cause = match run.tally.restriction {
        Restriction::Strikes => format!(" after {} strikes for denied calls (`limits.strikes`)", run.counters.strikes),
        Restriction::Behaviour => " by a behaviour rule".to_owned(),
        Restriction::Person => " by an admin".to_owned(),
        Restriction::Unknown => String::new(),
    };
    // Names need no quotes, unless the shell would read a comment or the program a flag.
    let arguments = if run_id.starts_with(['-', '#']) {
        format!("--tenant {tenant} -- '{run_id}' normal")
    } else {
        format!("{run_id} normal --tenant {tenant}")
    };
    format!(
        "the run is restricted to reading{cause}; an admin can lift the restriction with `assent run set-mode {arguments}`"
    )
}

/// The detail of a call that a person has refused. `message` is the payload that the person wrote for the agent, and `expires` the end of the refusal,
/// if it stands.
pub fn refusal(message: Option<&[u8]>, expires: Option<Time>) -> String {
    let message = message.map(|text| format!(" and wrote: \"{}\"", String::from_utf8_lossy(text))).unwrap_or_default();
    let stands = expires.map(|expires| {
        let minutes = REFUSAL_MICROS / 60_000_000;
        format!("; the refusal applies for {minutes} minutes, until {expires}, and the same call opens no new approval before then")
    });
    format!("a person refused this call{message}{}", stands.unwrap_or_default())
}
