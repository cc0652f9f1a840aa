//! Predicates across steps: the sum, the number or the number of distinct values that would hold after this call.
//!
//! An amount that moves a sum away from a bound is *pending* until its call succeeds: it is also added to a second sum, which the bound's predicate
//! deducts. Otherwise a call that is running, has an unknown outcome or never starts would make room for others.

use std::collections::BTreeSet;
use std::sync::Arc;

use assent_ledger::hash::{Hash, sha256};

use super::compiled::CompiledBundle;
use super::condition::{NumberTest, Order};
use super::contract::{Strength, Test};
use super::error::{BundleErrorKind, Diagnostics};
use super::facts::{Accumulated, Facts};
use super::fields::{Fields, number, one_of, text};
use super::limits::DISTINCT_MAX;
use super::outcome::{Accumulate, Addend, Per};
use super::select::Selector;
use super::source::Node;
use super::words;
use super::work::Work;
use crate::state::keys::counters::Amount;
use crate::state::keys::{CountedKind, ValueDigest};
use crate::value::{Number, Object, Value};

/// What is added up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Quantity {
    Sum,
    Count,
    Distinct,
}

/// One predicate across steps.
#[derive(Debug, Clone)]
pub(super) struct Across {
    quantity: Quantity,
    /// `None` counts every call.
    pub(super) selector: Option<Selector>,
    per: Per,
    test: NumberTest,
    key: Arc<str>,
    /// How many distinct values are told apart: with one more than the bound no further value changes the answer.
    told_apart: u64,
    /// Whether a negative amount lowers the sum.
    subtracts: bool,
}

impl Across {
    /// What it requires, in words.
    pub(super) fn words(&self) -> String {
        let quantity = match (self.quantity, &self.selector) {
            (Quantity::Sum, Some(selector)) => format!("the sum of `{selector}`"),
            (Quantity::Distinct, Some(selector)) => format!("the number of distinct values of `{selector}`"),
            _ => "the number of calls".to_owned(),
        };
        format!("{quantity} per {} must be {}", self.per.name(), words::comparison(&self.test))
    }

    /// Whether the predicate would hold after this call, and what the call adds. An argument that is missing or wrongly typed,
    /// a sum that cannot be held exactly and too many distinct values count against the caller.
    pub(super) fn holds(&self, args: &Object, facts: &impl Facts, work: &Work) -> (bool, Vec<Accumulate>) {
        let value = match &self.selector {
            Some(selector) => match selector.find(args) {
                Some(value) => Some(value),
                None => return (false, Vec::new()),
            },
            None => None,
        };
        let Some(mut add) = self.addend(value, work) else { return (false, Vec::new()) };
        if let Addend::Sum(amount) = &mut add
            && *amount < Number::default()
            && !self.subtracts
            && facts.ignores_negative_amounts()
        {
            *amount = Number::default();
        }
        let digest = match &add {
            Addend::Distinct(hash) => Some(hash),
            Addend::Count | Addend::Sum(_) => None,
        };
        let before = facts.accumulated(&self.key, self.per, digest);
        // What is told apart beyond the need of the predicate is not kept in the run, where room is short.
        let is_needless = matches!(add, Addend::Distinct(_))
            && self.per == Per::Run
            && !before.seen
            && before.distinct >= self.told_apart;
        let after = match &add {
            Addend::Count => before.count.checked_add(1).map(Number::from_u64),
            Addend::Sum(number) => before.sum.checked_add(number),
            Addend::Distinct(_) => {
                let distinct = before.distinct.saturating_add(u64::from(!before.seen));
                (distinct <= DISTINCT_MAX).then(|| Number::from_u64(distinct))
            }
        };
        let Some(mut after) = after else { return (false, Vec::new()) };
        let mut added = Vec::new();
        if let Addend::Sum(amount) = &add
            && facts.ignores_negative_amounts()
        {
            let pending = self.pending_key().map(|key| facts.pending(&key, self.per)).unwrap_or_default();
            let Some(certain) = after.checked_add(&pending.negated()) else { return (false, Vec::new()) };
            after = certain;
            if let Some(key) = self.pending_key_of(amount) {
                if facts.pending(&key, self.per).checked_add(amount).is_none() {
                    return (false, Vec::new());
                }
                added.push(Accumulate { key, per: self.per, add: add.clone() });
            }
        }
        added.extend((!is_needless).then(|| Accumulate { key: self.key.clone(), per: self.per, add }));
        (self.test.holds(&after), added)
    }

    /// The key of the pending amounts that this bound must not count. It is as long as the sum's own, which has `/` in place of the sign.
    /// A cap that ignores negative amounts has it too, because an earlier bundle may have subtracted them.
    fn pending_key(&self) -> Option<Arc<str>> {
        match self.test.order {
            _ if self.quantity != Quantity::Sum => None,
            Order::Less | Order::LessOrEqual => self.key_with('-'),
            Order::Greater | Order::GreaterOrEqual => self.key_with('+'),
            Order::Equal | Order::NotEqual => None,
        }
    }

    /// The key under which an amount is pending, if it is. A negative one always is, because a later bundle may add a cap.
    fn pending_key_of(&self, amount: &Number) -> Option<Arc<str>> {
        let zero = Number::default();
        match self.test.order {
            _ if *amount < zero => self.key_with('-'),
            Order::Greater | Order::GreaterOrEqual if *amount > zero => self.key_with('+'),
            _ => None,
        }
    }

    fn key_with(&self, sign: char) -> Option<Arc<str>> {
        let (name, per) = self.key.rsplit_once('/')?;
        Some(format!("{name}{sign}{per}").into())
    }

    fn addend(&self, value: Option<&Value>, work: &Work) -> Option<Addend> {
        Some(match (self.quantity, value) {
            (Quantity::Count, _) => Addend::Count,
            (Quantity::Sum, value) => Addend::Sum(value?.as_number()?.clone()),
            (Quantity::Distinct, value) => {
                let value = value?;
                work.spend_pattern(value.weight()).then(|| Addend::Distinct(digest(value)))?
            }
        })
    }

    /// The most that it permits, if it is a cap.
    fn limit(&self) -> Option<Amount> {
        let step = if self.quantity == Quantity::Sum { Amount(1) } else { Amount::whole(1) };
        let bound = Amount::of(&self.test.bound);
        let limit = match self.test.order {
            Order::LessOrEqual => bound,
            Order::Less => bound.minus(Amount(1)),
            _ => return None,
        };
        let limit = if self.quantity == Quantity::Distinct { limit.min(Amount::whole(DISTINCT_MAX)) } else { limit };
        Some(Amount(limit.0 - limit.0 % step.0))
    }

    /// Whether a predicate's mapping is one across steps.
    pub(super) fn is_meant(fields: &Fields<'_>) -> bool {
        ["sum", "count", "distinct"].iter().any(|key| fields.get(key).is_some())
    }

    /// Reads `{sum|count|distinct: argument, per: run|day, op, value}`; the rule's id, `owner`, and what is
    /// added up name it, so that its place among the others and its bound may change.
    pub(super) fn read(fields: &Fields<'_>, owner: &str, d: &mut Diagnostics) -> Option<Across> {
        let given: Vec<(Quantity, &Node)> =
            [(Quantity::Sum, "sum"), (Quantity::Count, "count"), (Quantity::Distinct, "distinct")]
                .into_iter()
                .filter_map(|(quantity, key)| Some((quantity, fields.get(key)?)))
                .collect();
        let [(quantity, argument)] = given.as_slice() else {
            d.error(
                fields.at,
                BundleErrorKind::Duplicate,
                "a predicate must have exactly one of sum, count and distinct",
            );
            return None;
        };
        if let Some(node) = fields.get("argument") {
            let message = "a predicate across steps takes its argument from sum, count or distinct";
            d.error_hint(node.at, BundleErrorKind::Duplicate, message, "remove `argument`");
        }
        let written = text(argument, "the argument", d)?;
        let selector = match (quantity, written) {
            (Quantity::Count, "*") => None,
            _ => Some(Selector::read(written, argument.at, d)?),
        };
        let per = fields.required("per", d).and_then(|node| read_per(node, d));
        let op = fields.required("op", d).and_then(|node| read_op(node, d));
        let value = fields.required("value", d).and_then(|node| number(node, "value", d));
        let (per, op, value) = (per?, op?, value?);
        let key = key(owner, *quantity, selector.as_ref(), per);
        let told_apart = told_apart(&value);
        let negative = fields.since(13, "negative", d);
        if let Some(node) = negative.filter(|_| *quantity != Quantity::Sum) {
            d.error(node.at, BundleErrorKind::InvalidValue, "`negative` needs `sum`");
        }
        // Ignoring negative amounts would loosen any other comparison than a cap.
        let subtracts = negative.and_then(|node| one_of(node, "negative", &["ignore", "subtract"], d))
            == Some("subtract")
            || !matches!(op, Order::Less | Order::LessOrEqual);
        Some(Across {
            quantity: *quantity,
            selector,
            per,
            test: NumberTest::new(op, value),
            key,
            told_apart,
            subtracts,
        })
    }

    /// Makes the predicates of a rule that share a sum treat negative amounts alike: if one subtracts them, all do.
    pub(super) fn align(predicates: &mut [&mut Across]) {
        let net: BTreeSet<_> = predicates.iter().filter(|one| one.subtracts).map(|one| one.key.clone()).collect();
        predicates.iter_mut().for_each(|one| one.subtracts = net.contains(&one.key));
    }

    /// What a run keeps for it: the name, and the most bytes under a name of that many. Nothing for what is added up by the day.
    pub(super) fn in_run(&self) -> Option<(&Arc<str>, impl Fn(usize) -> usize)> {
        let kind = match self.quantity {
            Quantity::Sum => CountedKind::Sum,
            Quantity::Count => CountedKind::Calls,
            Quantity::Distinct => CountedKind::Distinct,
        };
        let values = if self.quantity == Quantity::Distinct { self.told_apart } else { 0 };
        let values = usize::try_from(values).unwrap_or(usize::MAX).saturating_mul(size_of::<ValueDigest>());
        (self.per == Per::Run).then_some((&self.key, move |name| kind.item_bytes(name).saturating_add(values)))
    }
}

/// A cap that a contract sets, which is another spelling of a budget.
pub(crate) struct ContractCap<'b> {
    pub(crate) id: &'b str,
    pub(crate) per: Per,
    pub(crate) limit: Amount,
    across: &'b Across,
}

impl ContractCap<'_> {
    /// What it counts, in a budget's terms.
    pub(crate) fn measure(&self) -> String {
        match (self.across.quantity, &self.across.selector) {
            (Quantity::Sum, Some(selector)) => format!("sum of {selector}"),
            (Quantity::Distinct, Some(selector)) => format!("distinct {selector}"),
            _ => "calls".to_owned(),
        }
    }

    /// What is used of it, which a net sum can make negative. `read` gives what is added up under a key.
    pub(crate) fn used(&self, read: impl Fn(&str) -> Accumulated) -> Number {
        let counted = read(&self.across.key);
        match self.across.quantity {
            Quantity::Sum => {
                let pending = self.across.pending_key().map(|key| read(&key).sum).unwrap_or_default();
                counted.sum.checked_add(&pending.negated()).unwrap_or(counted.sum)
            }
            Quantity::Count => Number::from_u64(counted.count),
            Quantity::Distinct => Number::from_u64(counted.distinct),
        }
    }
}

impl CompiledBundle {
    /// The caps of the hard contract rules that it enforces, in the order written.
    pub(crate) fn contract_caps(&self) -> impl Iterator<Item = ContractCap<'_>> {
        let enforced = self.contracts.iter().filter(|rule| rule.strength == Strength::Hard && !rule.shadow);
        enforced.flat_map(|rule| {
            rule.predicates.iter().filter_map(|predicate| {
                let Test::Across(across) = &predicate.test else { return None };
                Some(ContractCap { id: &rule.id, per: across.per, limit: across.limit()?, across })
            })
        })
    }
}

/// Whether a text ends with the key of pending amounts.
pub(crate) fn is_pending(text: &str) -> bool {
    [Per::Run, Per::Day].iter().any(|per| text.strip_suffix(per.name()).is_some_and(|name| name.ends_with(['+', '-'])))
}

fn read_per(node: &Node, d: &mut Diagnostics) -> Option<Per> {
    match text(node, "per", d)? {
        "run" => Some(Per::Run),
        "day" => Some(Per::Day),
        other => {
            let message = format!("`{other}` is not a valid value for `per`");
            d.error_hint(node.at, BundleErrorKind::InvalidValue, message, "use run or day");
            None
        }
    }
}

fn read_op(node: &Node, d: &mut Diagnostics) -> Option<Order> {
    let op = match text(node, "op", d)? {
        "==" => Order::Equal,
        "!=" => Order::NotEqual,
        "<" => Order::Less,
        "<=" => Order::LessOrEqual,
        ">" => Order::Greater,
        ">=" => Order::GreaterOrEqual,
        other => {
            let message = format!("`{other}` cannot compare sums or counts");
            d.error_hint(node.at, BundleErrorKind::InvalidValue, message, "use one of ==, !=, <, <=, >, >=");
            return None;
        }
    };
    Some(op)
}

/// The smallest whole number above a bound; at most one more than are ever told apart.
fn told_apart(bound: &Number) -> u64 {
    let (mut least, mut most) = (0, DISTINCT_MAX + 1);
    while least < most {
        let middle = least.midpoint(most);
        if Number::from_u64(middle) > *bound {
            most = middle;
        } else {
            least = middle + 1;
        }
    }
    least
}

/// What names a sum for good. Two predicates of a rule about the same sum share it.
fn key(owner: &str, quantity: Quantity, selector: Option<&Selector>, per: Per) -> Arc<str> {
    let quantity = match quantity {
        Quantity::Sum => "sum",
        Quantity::Count => "count",
        Quantity::Distinct => "distinct",
    };
    let argument = selector.map(ToString::to_string).unwrap_or_default();
    // The digest keeps keys short, however long a pointer is.
    let digest = sha256(&[b"assent accumulator/1\n", quantity.as_bytes(), &[0], argument.as_bytes()]);
    let short: String = digest.0.iter().take(8).map(|byte| format!("{byte:02x}")).collect();
    format!("{owner}#{short}/{}", per.name()).into()
}

/// A digest that equal values share, whatever was written.
fn digest(value: &Value) -> Hash {
    sha256(&[b"assent distinct value/1\n", &value.canonical_bytes()])
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]
    use super::*;

    #[test]
    fn one_value_more_than_the_bound_is_told_apart() {
        for (bound, values) in
            [("-1", 0), ("0", 1), ("0.5", 1), ("5", 6), ("5.0001", 6), ("1023", 1_024), ("1024", 1_025), ("1e9", 1_025)]
        {
            assert_eq!(told_apart(&Number::parse(bound).unwrap()), values, "{bound}");
        }
    }
}
