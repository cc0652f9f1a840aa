//! The payload `facts` of a decision: what it relied on. Approvers and auditors read it, and a redemption checks that it is still true.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Seq;

use super::{FactView, Lookup};
use crate::codec::Writer;
use crate::event::{FACTS_ROLE, PayloadIntent};
use crate::state::keys::ExceededBudget;
use crate::state::keys::counters::Amount;
use crate::value::{Number, Object, Value, parse_object};

/// One thing that a policy has read.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Read {
    /// `None` for the user's words.
    pub(crate) fact: Option<String>,
    /// `None` for a whole table.
    pub(crate) key: Option<String>,
    /// The outcome or step that it came from; `None` if the key was absent.
    pub(crate) entry: Option<Seq>,
}

/// As JSON: `{"keeps_arguments":true,"relied_on":[{"entry":12,"fact":"order","key":"A1"}]}`, without what is false or absent.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct FactsPayload {
    /// Whether the call's arguments stay in the state until its outcome, because its tool's clauses read them.
    pub(crate) keeps_arguments: bool,
    pub(crate) relied_on: Vec<Read>,
    /// In an escalation: the budgets that approvers are asked to exceed.
    pub(crate) exceeds: Vec<ExceededBudget>,
}

impl Read {
    /// Whether a policy would read the same now as it did at an entry.
    pub(crate) fn is_unchanged(&self, view: &FactView, since: Seq) -> bool {
        let Some(fact) = &self.fact else {
            return view.messages().0.iter().any(|message| Some(message.entry) == self.entry);
        };
        match self.key.as_ref().map(|key| view.lookup(fact, key)) {
            None => view.rows(fact).1 && !view.has_changed(fact, since),
            Some(Lookup::Known(row, _)) => row.changed <= since,
            Some(Lookup::Absent) => self.entry.is_none(),
            Some(Lookup::Unknown) => false,
        }
    }

    fn to_value(&self) -> Value {
        let members = [
            ("entry", self.entry.map(|entry| Value::Number(Number::from_u64(entry.0)))),
            ("fact", self.fact.clone().map(Value::String)),
            ("key", self.key.clone().map(Value::String)),
        ];
        Value::Object(object(members))
    }

    fn of_value(value: &Value) -> Read {
        let text = |name: &str| value.child(name).and_then(Value::as_str).map(str::to_owned);
        let entry = value.child("entry").and_then(Value::as_number).and_then(Number::whole);
        Read { fact: text("fact"), key: text("key"), entry: entry.map(|entry| Seq(entry.unsigned_abs())) }
    }
}

impl FactsPayload {
    /// A digest of the keys and values that were read. It is the same in another run that has looked up the same values.
    pub(crate) fn digest(&self, view: &FactView) -> Hash {
        let mut w = Writer::new();
        for (fact, key) in self.relied_on.iter().filter_map(|read| Some((read.fact.as_ref()?, read.key.as_deref()))) {
            let rows = match key.map(|key| view.lookup(fact, key)) {
                None => view.rows(fact).0,
                Some(Lookup::Known(row, value)) => vec![(row, value)],
                Some(_) => Vec::new(),
            };
            w.text(fact);
            w.text_opt(key);
            w.count(rows.len());
            for (row, value) in rows {
                w.text(&row.key);
                w.bytes(&value.canonical_bytes());
            }
        }
        sha256(&[b"assent facts/1\n", &w.finish()])
    }

    pub(crate) fn to_payload(&self) -> PayloadIntent {
        let reads = Value::Array(self.relied_on.iter().map(Read::to_value).collect());
        let shown = |budget: &ExceededBudget| {
            Value::Object(object([
                ("budget", Some(Value::String(budget.id.clone()))),
                ("holder", (budget.holder > 0).then(|| Value::Number(Number::from_u64(budget.holder)))),
                ("left", Some(Value::String(budget.left.to_string()))),
            ]))
        };
        let exceeds = Value::Array(self.exceeds.iter().map(shown).collect());
        let members = [
            ("exceeds", (!self.exceeds.is_empty()).then_some(exceeds)),
            ("keeps_arguments", self.keeps_arguments.then_some(Value::Bool(true))),
            ("relied_on", Some(reads)),
        ];
        PayloadIntent {
            role: FACTS_ROLE,
            content_type: "application/json".to_owned(),
            bytes: object(members).to_json(),
        }
    }

    pub(crate) fn read(bytes: &[u8]) -> Option<FactsPayload> {
        let members = parse_object(bytes).ok()?;
        let Value::Array(reads) = members.get("relied_on")? else { return None };
        let keeps_arguments = members.get("keeps_arguments").is_some();
        let shown = |item: &Value| {
            let text = |name: &str| item.child(name).and_then(Value::as_str);
            let holder = item.child("holder").and_then(Value::as_number).and_then(Number::whole).unwrap_or_default();
            let left = Amount::of(&Number::parse(text("left")?).ok()?);
            Some(ExceededBudget { id: text("budget")?.to_owned(), holder: holder.unsigned_abs(), left })
        };
        let exceeds = match members.get("exceeds") {
            Some(Value::Array(items)) => items.iter().filter_map(shown).collect(),
            _ => Vec::new(),
        };
        Some(FactsPayload { keeps_arguments, relied_on: reads.iter().map(Read::of_value).collect(), exceeds })
    }
}

fn object<const N: usize>(members: [(&str, Option<Value>); N]) -> Object {
    let present = members.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));
    Object::new(present.collect()).unwrap_or_default()
}
