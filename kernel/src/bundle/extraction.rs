//! Evaluating a tool's `remember`, `forget` and `usage` for one call. It has a step limit of its own, and whatever fails is unknown.

use core::cell::OnceCell;
use std::collections::BTreeSet;

use super::cel::{Cel, Operands};
use super::compiled::CompiledBundle;
use super::limits::EXTRACTION_STEPS_MAX;
use super::remember::{BundleFacts, Remember, Remembered};
use super::tool::Tool;
use super::work::Work;
use crate::charge::Unit;
use crate::facts::result_of;
use crate::limits::{FACT_BYTES_MAX, FACT_KEY_BYTES_MAX};
use crate::state::keys::facts::{Change, FactValue, ITEM_BYTES};
use crate::value::{Object, Value, parse_object};

/// What guards write in place of redacted text. A key that contains it could have been any key.
const REDACTED: &str = "[redacted]";

/// One call's arguments and result.
pub(crate) struct Extraction<'b> {
    facts: &'b BundleFacts,
    tool: &'b Tool,
    args: Option<Object>,
    output: Option<&'b [u8]>,
    result: OnceCell<Option<Value>>,
    work: Work,
}

/// The usage that a result states.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ResultUsage([Option<u64>; 2]);

impl ResultUsage {
    pub(crate) const fn of(self, unit: Unit) -> Option<u64> {
        match (unit, self.0) {
            (Unit::Calls, _) => None,
            (Unit::Tokens, [tokens, _]) => tokens,
            (Unit::CostMicroUsd, [_, cost]) => cost,
        }
    }
}

impl<'b> Extraction<'b> {
    /// `inputs` and `output` are `None` if they are unknown.
    pub(crate) fn new(
        (bundle, tool): (&'b CompiledBundle, &'b Tool),
        inputs: Option<&[u8]>,
        output: Option<&'b [u8]>,
    ) -> Extraction<'b> {
        let args = inputs.filter(|_| tool.facts.reads_arguments()).and_then(|inputs| parse_object(inputs).ok());
        let args = args.map(|args| tool.meaning.arguments(&tool.without_nulls(&args).unwrap_or(args)).into_owned());
        let work = Work::default();
        work.steps.set(EXTRACTION_STEPS_MAX);
        Extraction { facts: &bundle.facts, tool, args, output, result: OnceCell::new(), work }
    }

    pub(crate) fn has_clauses(&self) -> bool {
        !self.tool.facts.remember.is_empty() || !self.tool.facts.forget.is_empty()
    }

    /// For each clause: its fact, its key if the arguments alone determine it, and what it does to the row.
    pub(crate) fn targets(&self) -> impl Iterator<Item = (&str, Option<String>, Change)> {
        let key = |key: &Cel| self.key_of_arguments(key);
        let remember = self.tool.facts.remember.iter().map(move |clause| {
            let key = clause.key.as_ref().map_or(Some(String::new()), key);
            (&*clause.fact, key, self.change_of(clause))
        });
        let forget = self.tool.facts.forget.iter();
        forget.map(move |clause| (&*clause.fact, clause.key.as_ref().and_then(key), Change::Forgets)).chain(remember)
    }

    /// The same without the keys.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (&str, Change)> {
        let remember = self.tool.facts.remember.iter().map(|clause| (&*clause.fact, self.change_of(clause)));
        self.tool.facts.forget.iter().map(|clause| (&*clause.fact, Change::Forgets)).chain(remember)
    }

    fn change_of(&self, clause: &Remember) -> Change {
        let has_values = self.facts.tables.get(&clause.fact).is_some_and(|fact| fact.has_values);
        let overwrites = (has_values || clause.when.is_some()) && !clause.keeps_first && !clause.is_lookup(self.tool);
        if overwrites { Change::Overwrites } else { Change::Adds }
    }

    /// Whether an open call that makes this change can make the result of a newer look-up untrue.
    pub(crate) fn holds(&self, fact: &str, change: Change, has_unknown_outcome: bool) -> bool {
        let mut clauses = self.tool.facts.forget.iter().filter(|clause| *clause.fact == *fact).peekable();
        let is_released = has_unknown_outcome && clauses.peek().is_some() && clauses.all(|clause| clause.releases);
        let only_reads = self.replaces(fact) || self.tool.only_reads();
        change == Change::Overwrites || (change == Change::Forgets && !only_reads && !is_released)
    }

    /// Whether the tool forgets a fact or, for any other change, remembers it.
    pub(crate) fn has_clause(&self, fact: &str, change: Change) -> bool {
        match change {
            Change::Forgets => self.tool.facts.forget.iter().any(|clause| *clause.fact == *fact),
            _ => self.remembering(fact).next().is_some(),
        }
    }

    /// Whether the call forgets one row of a fact, and it is unknown which.
    pub(crate) fn forgets_unknown_key(&self, fact: &str) -> bool {
        let clauses = self.tool.facts.forget.iter().filter(|clause| *clause.fact == *fact);
        clauses.filter_map(|clause| clause.key.as_ref()).any(|key| self.key_of_arguments(key).is_none())
    }

    /// Whether the call is a look-up that forgets every row of a fact and remembers new ones.
    pub(crate) fn replaces(&self, fact: &str) -> bool {
        self.tool.replaces(fact)
    }

    /// Whether the call is known to have no arguments, with which an agent could select a page or a part of a list.
    pub(crate) fn is_unfiltered(&self) -> bool {
        self.args.as_ref().is_some_and(|args| args.iter().all(|(_, value)| *value == Value::Null))
    }

    /// Whether no other tool remembers a fact.
    pub(crate) fn is_only_source(&self, fact: &str) -> bool {
        self.facts.tables.get(fact).is_some_and(|known| known.clauses == self.remembering(fact).count())
    }

    /// The clauses that remember a fact.
    pub(crate) fn remembering(&self, fact: &str) -> impl Iterator<Item = &'b Remember> {
        self.tool.facts.remember.iter().filter(move |clause| *clause.fact == *fact)
    }

    /// The keys and values that a clause takes from the call; `None` if any of them is unknown, or they exceed a run's space.
    pub(crate) fn rows(&self, clause: &Remember) -> Option<Vec<(String, FactValue)>> {
        let operands = self.operands();
        let (mut rows, mut bytes) = (Vec::new(), 0);
        for item in &self.items(clause)? {
            let operands = Operands { item: Some(item), ..operands };
            match clause.when.as_ref().map_or(Ok(Value::Bool(true)), |when| when.value(operands, &self.work)) {
                Ok(Value::Bool(true)) => {}
                Ok(Value::Bool(false)) => continue,
                _ => return None,
            }
            let key = clause.key.as_ref().map_or(Some(String::new()), |key| self.key(key, operands))?;
            let json = self.value(&clause.value, operands)?.to_json();
            bytes += ITEM_BYTES + key.len() + json.len();
            rows.push((key, FactValue::of_json((bytes <= FACT_BYTES_MAX).then_some(json)?)?));
        }
        Some(rows)
    }

    /// Starts a second pass over the result, with its own step limit.
    pub(crate) fn restart(&self) {
        self.work.steps.set(EXTRACTION_STEPS_MAX);
    }

    /// The keys of a clause that can be read, whatever its `when` and `value` give. `None` if there are too many, or with `needs_all` if
    /// one cannot be read.
    pub(crate) fn keys(&self, clause: &Remember, needs_all: bool) -> Option<BTreeSet<String>> {
        let Some(key) = &clause.key else { return Some(BTreeSet::from([String::new()])) };
        let items = self.items(clause).or_else(|| (!needs_all).then(Vec::new))?;
        let keys = items.iter().map(|item| self.key(key, Operands { item: Some(item), ..self.operands() }));
        let keys: Option<_> = keys.filter(|key| needs_all || key.is_some()).collect();
        keys.filter(|_| self.work.steps.get() > 0)
    }

    fn items(&self, clause: &Remember) -> Option<Vec<Value>> {
        match clause.each.as_ref().map(|each| each.value(self.operands(), &self.work)) {
            None => Some(vec![Value::Null]),
            Some(Ok(Value::Array(items))) => Some(items),
            Some(_) => None,
        }
    }

    /// Amounts are rounded up.
    pub(crate) fn usage(&self) -> ResultUsage {
        self.restart();
        ResultUsage(self.tool.facts.usage.each_ref().map(|expression| {
            let amount =
                expression.as_ref().filter(|_| self.output.is_some())?.value(self.operands(), &self.work).ok()?;
            Some(u64::try_from(amount.as_number()?.ceil_scaled(0)).unwrap_or(u64::MAX))
        }))
    }

    fn operands(&self) -> Operands<'_> {
        let parsed = || Some(self.tool.meaning.value(&result_of(self.output?)?));
        Operands { args: self.args.as_ref(), result: self.result.get_or_init(parsed).as_ref(), item: None }
    }

    fn key_of_arguments(&self, key: &Cel) -> Option<String> {
        self.key(key, Operands { args: self.args.as_ref(), result: None, item: None })
    }

    fn key(&self, key: &Cel, operands: Operands<'_>) -> Option<String> {
        let key = super::cel::key_text(&key.value(operands, &self.work).ok()?)?;
        (key.len() <= FACT_KEY_BYTES_MAX && !key.to_ascii_lowercase().contains(REDACTED)).then_some(key)
    }

    fn value(&self, value: &Remembered, operands: Operands<'_>) -> Option<Value> {
        match value {
            Remembered::Presence => Some(Value::Bool(true)),
            Remembered::Value(value) => value.value(operands, &self.work).ok(),
            Remembered::Members(members) => {
                let member =
                    |(name, value): &(String, Cel)| Some((name.clone(), value.value(operands, &self.work).ok()?));
                Object::new(members.iter().map(member).collect::<Option<_>>()?).ok().map(Value::Object)
            }
        }
    }
}
