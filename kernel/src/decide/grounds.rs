//! The facts and budgets behind a waiting call, for its approvers. No decision reads these.

use assent_ledger::ids::{Seq, TenantId, Time};

use super::active_bundle;
use super::budgets::{estimate, for_each_holder};
use crate::bundle::{Budget, Call, Knowledge, Situation, Work};
use crate::charge::Scope;
use crate::counters::{record_text, reserved_use, with_record};
use crate::facts::{FactView, Lookup};
use crate::limits::BUDGETS_PER_CALL_MAX;
use crate::state::keys::PendingCall;
use crate::state::keys::counters::Amount;
use crate::state::{Record, StateKey, StateRead};
use crate::value::parse_object;

/// A waiting call and the facts that it can read now.
#[derive(Debug)]
pub struct Grounds<'a> {
    tenant: &'a TenantId,
    call: &'a PendingCall,
    view: FactView,
}

impl<'a> Grounds<'a> {
    /// Reads the facts of the call's run.
    pub fn of(state: &impl StateRead, tenant: &'a TenantId, call: &'a PendingCall, now: Time) -> Grounds<'a> {
        let evaluate = &call.evaluate;
        let place = (evaluate.environment.as_str(), evaluate.run_id.as_deref().unwrap_or_default());
        let view = FactView::of(state, tenant, place, evaluate.context.end_user().unwrap_or_default(), now);
        Grounds { tenant, call, view }
    }

    /// The value that the decision at `seq` read, as JSON; `None` if it has since changed, expired or been erased.
    pub fn fact_value(&self, fact: &str, key: &str, seq: Seq) -> Option<String> {
        match self.view.lookup(fact, key) {
            Lookup::Known(row, value) if row.changed <= seq => String::from_utf8(value.to_json()).ok(),
            _ => None,
        }
    }

    /// One line for each budget of the active bundle that the call would be charged to, with what is left of it now. A budget whose key or
    /// amount cannot be computed is left out.
    pub fn budgets(self, state: &impl StateRead, approval: &str) -> Vec<String> {
        let (tenant, evaluate, now) = (self.tenant, &self.call.evaluate, self.view.now);
        let (environment, context) = (evaluate.environment.as_str(), &evaluate.context);
        let Some(bundle) = active_bundle(state, tenant, environment) else { return Vec::new() };
        let tool = bundle.tool(&evaluate.tool).filter(|tool| bundle.budgets_of(tool).next().is_some());
        let Some(tool) = tool else { return Vec::new() };
        let args = parse_object(self.call.modified.as_ref().unwrap_or(&evaluate.inputs)).unwrap_or_default();
        let args = tool.without_nulls(&args).unwrap_or(args);
        let args = bundle.compared(&args);
        let call = Call { subject: evaluate.subject.as_deref().unwrap_or_default(), tool, args: &args };
        let (chain, end_user) = (context.on_behalf_of.as_slice(), context.end_user());
        let known = state.named(StateKey::PendingIdentity, tenant, &[approval]);
        let identity = match known.as_deref() {
            Some(Record::PendingIdentity(known)) => Some(&known.identity),
            _ => None,
        };
        let situation = Situation { now, environment, chain, end_user, identity, ..Situation::default() };
        let mut work = Work::with_path_roots(context.path_roots());
        work.knowledge = Knowledge::new(&bundle, self.view);
        let (acting, mut lines) = ((evaluate.run_id.as_deref().unwrap_or_default(), call.subject, chain), Vec::new());
        for budget in bundle.budgets_of(tool).take(BUDGETS_PER_CALL_MAX) {
            let claim = budget.counter_terms().map(|terms| terms.claim(&call, &situation, &work)).transpose();
            let Ok((key, amount)) = claim.map(Option::unwrap_or_default) else { continue };
            let unit = amount.is_none().then(|| budget.unit.name());
            let amount = amount.unwrap_or_else(|| Amount::whole(budget.unit.of(estimate(context.usage, tool))));
            let add = |holder: &str| {
                let used = match budget.own_counters() {
                    Some(terms) => {
                        let text = record_text(state, (tenant, environment), (budget, terms), (holder, &key));
                        with_record(state, tenant, &text, |known| known.used(&key, now))
                    }
                    None => reserved_use(state, (tenant, environment), budget, holder, now),
                };
                lines.push(line(budget, holder, unit, used, amount));
            };
            for_each_holder(acting, budget.scope, |subject| budget.charges(subject), add);
        }
        lines
    }
}

/// Such as `refunds: 200 of 500 left (day); this call needs 300`.
fn line(budget: &Budget, holder: &str, unit: Option<&str>, used: Amount, amount: Amount) -> String {
    let (id, limit, left) = (&budget.id, budget.limit, Amount::whole(budget.limit).minus(used));
    let unit = unit.map(|unit| format!(" {unit}")).unwrap_or_default();
    let window = budget.counter_terms().map_or(budget.period.name(), |terms| &terms.window_text);
    let subject = holder.split_once(':').filter(|_| budget.scope == Scope::Principal);
    let whose = subject.map(|(_, subject)| format!(" for {subject}")).unwrap_or_default();
    let over = Some(used.minus(Amount::whole(limit))).filter(|over| *over > Amount::default());
    let over = over.map(|over| format!(", already {over} over")).unwrap_or_default();
    format!("{id}: {left} of {limit}{unit} left{whose} ({window}){over}; this call needs {amount}")
}
