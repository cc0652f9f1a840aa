//! Budgets that escalate, or have an amount, a key or a window of their own. They are checked after the rules, for the call that would run.

use super::judgement::{CheckedCall, Judgement, against};
use super::policy;
use crate::bundle::{ApprovalNeed, Budget, Call, CounterTerms, ErrorCause, Facts, Situation, Tool};
use crate::counters::{CounterCharge, record_text, reserved_use, with_record};
use crate::decide::budgets::{estimate, for_each_holder};
use crate::decide::call::CallRequest;
use crate::decide::context::Context;
use crate::decide::grants::Cover;
use crate::denial::BUDGET_REASON;
use crate::limits::BUDGETS_PER_CALL_MAX;
use crate::reason::ReasonCode;
use crate::state::StateRead;
use crate::state::keys::counters::Amount;
use crate::state::keys::{ApprovalDetailsRecord, ExceededBudget};
use crate::value::parse_object;
use crate::verdict::Verdict;

/// What the budgets have against a call.
#[derive(Default)]
struct Findings {
    charges: Vec<CounterCharge>,
    denials: Vec<ReasonCode>,
    approval: Option<ApprovalNeed>,
    /// The budgets that need the approval, once for each holder.
    exceeded: Vec<Claim>,
    reasons: Vec<String>,
}

/// What a call needs of a budget.
struct Claim {
    budget: ExceededBudget,
    amount: Amount,
    is_estimate: bool,
}

impl Claim {
    /// A caller's estimate of 0 does not pass a budget that is used up.
    fn exceeds(&self, left: Amount) -> bool {
        self.amount > left || (left.0 == 0 && self.is_estimate)
    }

    /// An approver who lowers an amount until it fits has not agreed to exceed the budget, and none has agreed that more of this amount
    /// exceeds it than was shown.
    fn is_covered_by(&self, shown: &ExceededBudget) -> bool {
        (&shown.id, shown.holder) == (&self.budget.id, self.budget.holder)
            && self.exceeds(shown.left)
            && self.budget.left >= shown.left
    }
}

/// Charges the call of `tool` to its subject and to those of `chain`, and denies or escalates it if a budget does not suffice. Returns the
/// budgets that escalate it.
pub(super) fn charge<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    called: &CheckedCall<'_>,
    (tool, chain): (&Tool, &[String]),
    judged: &mut Judgement,
) -> Vec<ExceededBudget> {
    let mut budgets =
        called.bundle.budgets_of(tool).filter_map(|budget| Some((budget, budget.counter_terms()?))).peekable();
    if budgets.peek().is_none() || asked.is_charged() || judged.effective() == Verdict::Deny {
        return Vec::new();
    }
    let replaced = judged.replacement.as_ref().map(|replaced| {
        let args = parse_object(&replaced.evaluate.inputs).unwrap_or_default();
        called.bundle.compared(&tool.without_nulls(&args).unwrap_or(args)).into_owned()
    });
    let call = Call { subject: called.subject, tool, args: replaced.as_ref().unwrap_or(called.args) };
    let context = policy::context(ctx, asked, called, Cover::default());
    let charging = Charging { ctx, asked, called, call, situation: context.situation(), chain, judged };
    let mut found = Findings::default();
    for budget in budgets {
        if found.charges.len() <= BUDGETS_PER_CALL_MAX {
            charging.charge(budget, &mut found);
        }
    }
    if found.charges.len() + judged.effects.reserved.len() > BUDGETS_PER_CALL_MAX {
        // What cannot be charged must not run, observed or not.
        (judged.soft, judged.cause) = (false, ctx.recorded_cause(ErrorCause::Charges));
        found = Findings { denials: vec![ReasonCode::PolicyError], ..Findings::default() };
    }
    judged.budget_asked |= !found.charges.is_empty();
    judged.charges = found.charges;
    judged.outcome.reasons.extend(found.reasons.into_iter().take(3));
    found.denials.into_iter().for_each(|code| against(&mut judged.outcome, code));
    called.work.knowledge.advise((called.bundle, tool), &[ReasonCode::FactMissing], &mut judged.outcome);
    if let Some(need) = found.approval.filter(|_| judged.outcome.verdict != Verdict::Deny) {
        escalate(ctx, asked, called, (need, &found.exceeded), judged);
    }
    found.exceeded.into_iter().map(|claim| claim.budget).take(BUDGETS_PER_CALL_MAX).collect()
}

/// A call that is being charged.
struct Charging<'a, S: StateRead> {
    ctx: &'a Context<'a, S>,
    asked: &'a CallRequest<'a>,
    called: &'a CheckedCall<'a>,
    call: Call<'a>,
    situation: Situation<'a>,
    chain: &'a [String],
    judged: &'a Judgement,
}

impl<S: StateRead> Charging<'_, S> {
    fn charge(&self, (budget, terms): (&Budget, &CounterTerms), found: &mut Findings) {
        let mut holders = Vec::new();
        let acting = (self.called.run_id, self.call.subject, self.chain);
        for_each_holder(
            acting,
            budget.scope,
            |subject| budget.charges(subject),
            |holder| holders.push(holder.to_owned()),
        );
        if holders.is_empty() {
            return;
        }
        let reason = |text: &str| format!("{BUDGET_REASON}`{}` {text}", budget.id);
        let (key, amount) = match terms.claim(&self.call, &self.situation, self.called.work) {
            Ok(claim) => claim,
            Err((code, fault)) => {
                found.reasons.push(reason(&fault));
                return found.denials.push(code);
            }
        };
        let unit = amount.is_none().then(|| budget.unit.name().to_owned());
        let amount = amount.unwrap_or_else(|| {
            Amount::whole(budget.unit.of(estimate(self.asked.evaluate.context.usage, self.call.tool)))
        });
        let (state, now, tenant) = (self.ctx.state, self.ctx.now, &self.asked.caller.tenant);
        for (position, holder) in (0..).zip(holders) {
            let place = (tenant, self.asked.evaluate.environment.as_str());
            let record = budget.own_counters().map(|terms| record_text(state, place, (budget, terms), (&holder, &key)));
            let (admits, used) = match &record {
                Some(text) => {
                    with_record(state, tenant, text, |known| (known.admits(&key, now), known.used(&key, now)))
                }
                None => (true, reserved_use(state, place, budget, &holder, now)),
            };
            if !admits {
                found.reasons.push(reason("has no space for another key in its current window"));
                found.denials.push(ReasonCode::BudgetExceeded);
                continue;
            }
            let left = Amount::whole(self.judged.shares.of_budget(budget.limit)).minus(used);
            let shown = ExceededBudget { id: budget.id.to_string(), holder: position, left };
            let claim = Claim { budget: shown, amount, is_estimate: unit.is_some() };
            if claim.exceeds(left) {
                let (limit, window) = (budget.limit, &terms.window_text);
                found
                    .reasons
                    .push(reason(&format!("has {left} left of {limit} per {window}, and this call needs {amount}")));
                match terms.approval.clone() {
                    Some(need) => {
                        found.exceeded.push(claim);
                        found.approval = found.approval.take().into_iter().chain([need]).reduce(ApprovalNeed::and)
                    }
                    None => found.denials.push(ReasonCode::BudgetExceeded),
                }
            }
            let charge =
                |record| CounterCharge { record, key: key.clone(), unit: unit.clone(), ends: terms.end(now), amount };
            found.charges.extend(record.map(charge));
        }
    }
}

/// Adds a budget's requirement to that of the rules. One approval has to satisfy both.
fn escalate<S: StateRead>(
    ctx: &Context<'_, S>,
    asked: &CallRequest<'_>,
    called: &CheckedCall<'_>,
    (mut need, exceeded): (ApprovalNeed, &[Claim]),
    judged: &mut Judgement,
) {
    let outcome = &mut judged.outcome;
    need.required = need.required.max(called.adjustment.approvers());
    let need = outcome.approval.take().into_iter().chain(outcome.granted.take()).fold(need, ApprovalNeed::and);
    let needs_signatures = called.bundle.demands_signatures_for_all();
    let has_shown_all = |id| {
        let shown = ApprovalDetailsRecord::of(ctx.state, &asked.caller.tenant, id).derived.exceeds;
        exceeded.iter().all(|claim| shown.iter().any(|shown| claim.is_covered_by(shown)))
    };
    let is_granted = asked.approved_by.is_some_and(|given| {
        given.granted.meets(&need) && (given.signed || !needs_signatures) && has_shown_all(given.approval)
    });
    if is_granted && outcome.verdict != Verdict::Escalate {
        outcome.codes.extend((outcome.verdict == Verdict::Allow).then_some(ReasonCode::Approved));
        (outcome.granted, judged.budget_asked) = (Some(need), false);
    } else {
        outcome.codes.retain(|code| code.is_escalate());
        // Only an approver can agree to exceed a budget.
        outcome.obligations.retain(|known| &*known.kind != crate::bundle::Obligation::CONFIRM);
        outcome.codes.push(ReasonCode::ApprovalRequired);
        outcome.codes.extend(needs_signatures.then_some(ReasonCode::SignaturesRequired));
        (outcome.verdict, outcome.approval) = (Verdict::Escalate, Some(need));
    }
    outcome.codes.sort_unstable();
    outcome.codes.dedup();
}
