//! Budgets that are counted in [`CountersRecord`]s: where a key's counter is, what a call is charged, and what is left of any budget.
//!
//! Amounts and keys derive from arguments, so a charge is part of the decision's payload `accumulate` and never of its leaf.

use assent_ledger::hash::sha256;
use assent_ledger::ids::{TenantId, Time};

use crate::accumulator::{self, DAY_MICROS};
use crate::bundle::{Budget, ContractCap, CounterTerms, Per};
use crate::charge::{Period, RUN_HOLDER, Scope, Unit, budget_key};
use crate::codec::{Text, record};
use crate::limits::{COUNTER_KEY_BYTES_MAX, COUNTER_SHARDS, NAME_BYTES_MAX, TEXT_BYTES_MAX};
use crate::state::keys::counters::Amount;
use crate::state::keys::{Counted, CountedKind, CountersRecord};
use crate::state::{Record, StateKey, StateRead};

record! {
    /// What a decision adds to one counter.
    #[derive(Clone, PartialEq, Eq)]
    pub(crate) struct CounterCharge {
        /// The text of the record's state key.
        pub(crate) record: String as Text<TEXT_BYTES_MAX>,
        pub(crate) key: String as Text<COUNTER_KEY_BYTES_MAX>,
        /// The name of the unit whose usage settles it; `None` for an amount from the arguments.
        pub(crate) unit: Option<String> as Text<NAME_BYTES_MAX>,
        /// When it stops counting.
        pub(crate) ends: Time,
        pub(crate) amount: Amount,
    }
}

/// The text of the state key under which a key's counter is stored.
pub(crate) fn record_text(
    state: &impl StateRead,
    (tenant, environment): (&TenantId, &str),
    (budget, terms): (&Budget, &CounterTerms),
    (holder, key): (&str, &str),
) -> String {
    // Agents do not know the tenant's blinding value, so they cannot choose keys that fill one shard.
    let shard = match state.get(&StateKey::Tenant(tenant.clone())).as_deref() {
        Some(Record::Tenant(known)) if !key.is_empty() => {
            let [high, low, ..] = sha256(&[b"assent counter shard/1\n", &known.blind, key.as_bytes()]).0;
            u16::from_be_bytes([high, low]) % COUNTER_SHARDS
        }
        _ => 0,
    };
    format!("{environment}|{}|{holder}|{}|{shard}", budget.id, terms.digest)
}

/// Reads the record under this text, which is empty if none is stored.
pub(crate) fn with_record<T>(
    state: &impl StateRead,
    tenant: &TenantId,
    text: &str,
    read: impl FnOnce(&CountersRecord) -> T,
) -> T {
    match state.named(StateKey::Counters, tenant, &[text]).as_deref() {
        Some(Record::Counters(known)) => read(known),
        _ => read(&CountersRecord::default()),
    }
}

/// Whose use of an environment's budgets is requested. A budget needs the parts that its `scope` and `key` distinguish.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BudgetQuery {
    /// The subject, for budgets of scope `principal`.
    pub subject: Option<String>,
    /// The run, for budgets of scope `run`.
    pub run_id: Option<String>,
    /// The key, for budgets that have one.
    pub key: Option<String>,
}

/// A budget and what is left of it. Amounts are decimal numbers.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct BudgetStatus {
    /// The budget's id.
    pub id: String,
    /// Its scope.
    pub scope: Scope,
    /// The source of its `key`, if it has one.
    pub key: Option<String>,
    /// The name of its unit, or the source of its `amount`.
    pub measure: String,
    /// Its window, such as `day (Europe/Berlin)` or `rolling 24h`.
    pub window: String,
    /// Its limit.
    pub limit: String,
    /// What is spent or reserved; `None` if the query lacks a part that the budget needs.
    pub used: Option<String>,
    /// The limit less `used`, at least 0.
    pub left: Option<String>,
    /// The next time at which `used` falls, if it ever does.
    pub next_release: Option<Time>,
}

/// The budgets of an environment's active bundle and then its contract's caps, in the order written; `None` if no bundle is active.
pub fn budget_status(
    state: &impl StateRead,
    (tenant, environment): (&TenantId, &str),
    query: &BudgetQuery,
    now: Time,
) -> Option<Vec<BudgetStatus>> {
    let bundle = crate::decide::active_bundle(state, tenant, environment)?;
    let status = |budget: &Budget| {
        let (used, next_release) = usage(state, (tenant, environment), budget, query, now).unzip();
        let terms = budget.counter_terms();
        let amount = terms.and_then(|terms| terms.amount_source());
        BudgetStatus {
            id: budget.id.to_string(),
            scope: budget.scope,
            key: terms.and_then(|terms| terms.key_source()).map(str::to_owned),
            measure: amount.unwrap_or(budget.unit.name()).to_owned(),
            window: terms.map_or(budget.period.name(), |terms| &terms.window_text).to_owned(),
            limit: budget.limit.to_string(),
            used: used.map(|used| used.to_string()),
            left: used.map(|used| Amount::whole(budget.limit).minus(used).to_string()),
            next_release: next_release.flatten(),
        }
    };
    let caps = bundle.contract_caps().map(|cap| cap_status(state, (tenant, environment), &cap, query, now));
    Some(bundle.budgets().iter().map(status).chain(caps).collect())
}

fn cap_status(
    state: &impl StateRead,
    (tenant, environment): (&TenantId, &str),
    cap: &ContractCap<'_>,
    query: &BudgetQuery,
    now: Time,
) -> BudgetStatus {
    let (scope, period, holder) = match cap.per {
        Per::Run => (Scope::Run, Period::Run, &query.run_id),
        Per::Day => (Scope::Principal, Period::Day, &query.subject),
    };
    let used = holder.as_deref().map(|holder| {
        let counted = accumulator::Scope { tenant, environment, run_id: holder, subject: holder, now };
        cap.used(|key| counted.read(state, key, cap.per, None))
    });
    let (spent, returned) = used.as_ref().map(|used| (Amount::of(used), Amount::of(&used.negated()))).unzip();
    let midnight = Time((now.0 / DAY_MICROS + 1).saturating_mul(DAY_MICROS));
    BudgetStatus {
        id: cap.id.to_owned(),
        scope,
        key: None,
        measure: cap.measure(),
        window: period.name().to_owned(),
        limit: cap.limit.to_string(),
        used: spent.map(|spent| spent.to_string()),
        left: spent.zip(returned).map(|(spent, returned)| cap.limit.plus(returned).minus(spent).to_string()),
        next_release: spent.filter(|spent| spent.0 > 0 && cap.per == Per::Day).map(|_| midnight),
    }
}

fn usage(
    state: &impl StateRead,
    (tenant, environment): (&TenantId, &str),
    budget: &Budget,
    query: &BudgetQuery,
    now: Time,
) -> Option<(Amount, Option<Time>)> {
    let holder = match budget.scope {
        Scope::Run => [RUN_HOLDER, query.run_id.as_deref()?].concat(),
        Scope::Principal => ["principal:", query.subject.as_deref()?].concat(),
        Scope::Tenant => "tenant".to_owned(),
    };
    if let Some(terms) = budget.own_counters() {
        let key =
            if terms.key_source().is_some() { crate::bundle::compared_text(query.key.as_deref()?) } else { "".into() };
        let text = record_text(state, (tenant, environment), (budget, terms), (&holder, &key));
        return Some(with_record(state, tenant, &text, |record| {
            (record.used(&key, now), record.next_release(&key, now))
        }));
    }
    let used = reserved_use(state, (tenant, environment), budget, &holder, now);
    Some((used, budget.period_end(now).filter(|_| used.0 > 0)))
}

/// What a holder has spent or reserved of a budget without counters of its own.
pub(crate) fn reserved_use(
    state: &impl StateRead,
    (tenant, environment): (&TenantId, &str),
    budget: &Budget,
    holder: &str,
    now: Time,
) -> Amount {
    let key = match holder.strip_prefix(RUN_HOLDER) {
        Some(run_id) => StateKey::RunCounts(tenant.clone(), run_id.to_owned()),
        None => {
            StateKey::Budget(tenant.clone(), budget_key(environment, &budget.id, holder, budget.unit, budget.period))
        }
    };
    let known = match state.get(&key).as_deref() {
        Some(Record::Budget(known)) => Some(*known),
        Some(Record::RunCounts(counts)) => {
            match counts.get(environment, CountedKind::Budget(budget.unit, budget.period), &budget.id) {
                Some(Counted::Budget(_, _, known)) => Some(*known),
                _ => None,
            }
        }
        _ => None,
    };
    Amount::whole(known.filter(|known| known.window == budget.period.window(now)).map_or(0, |known| known.used()))
}

impl CounterCharge {
    pub(crate) fn unit(&self) -> Option<Unit> {
        self.unit.as_deref().and_then(Unit::from_name)
    }
}
