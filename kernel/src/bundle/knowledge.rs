//! The facts of one decision, with what its policy has read of them and what it has missed.

use core::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use super::compiled::CompiledBundle;
use super::facts::{Accumulated, Facts, Situation};
use super::outcome::{Outcome, Per};
use super::tool::Tool;
use super::words;
use crate::facts::{FactView, FactsPayload, Lookup, Read, occurs};
use crate::limits::{FACT_KEY_BYTES_MAX, FACT_READS_MAX};
use crate::reason::ReasonCode;
use crate::state::Record;
use crate::state::keys::FactsRecord;
use crate::state::keys::facts::{FactDefinition, FactRow, FactTable, FactValue, UserMessage};
use crate::value::{Object, Value};
use crate::verdict::Verdict;

/// What the recorded reason for a missing fact starts with.
pub(crate) const FACT_REASON: &str = "missing fact: ";
/// Most tools that a reason names.
const LOOKUPS_SHOWN_MAX: usize = 3;

/// Something that a condition has not found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Gap<'a> {
    /// The fact has no such row.
    Absent(&'a str),
    /// The fact may have such a row.
    Unknown(&'a str),
    /// Some of the user's words are gone.
    UserInput,
}

/// Facts and user input that [`CompiledBundle::explain_assuming`] takes as given.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Assumptions {
    /// Each fact by its name: an object of its rows, or the value of a fact without keys.
    pub facts: Object,
    /// The user's messages.
    pub user_input: Vec<String>,
}

/// The default knows nothing, and every fact is unknown.
#[derive(Debug, Default)]
pub(crate) struct Knowledge {
    pub(super) view: FactView,
    /// The positions of the messages that count as the user's words.
    heard: Vec<usize>,
    /// Their texts in normal form and in lower case.
    texts: OnceCell<Vec<(Seq, String, String)>>,
    reads: RefCell<BTreeSet<Read>>,
    /// The gaps that have kept a rule from letting the call pass: the fact, or `None` for the user's words, and whether it is unknown.
    lacking: RefCell<BTreeSet<(Option<String>, bool)>>,
    /// Set while a shadow rule is evaluated, which must have no effect.
    is_muted: Cell<bool>,
}

impl Knowledge {
    /// The denials that a missing fact can cause: first those of rules, then those of Rego.
    pub(crate) const DENIALS: [ReasonCode; 5] = [
        ReasonCode::FactMissing,
        ReasonCode::RuleDenied,
        ReasonCode::NoMatchingRule,
        ReasonCode::RegoDenied,
        ReasonCode::RegoUndefined,
    ];

    /// What a bundle may read of a run's facts.
    pub(crate) fn new(bundle: &CompiledBundle, mut view: FactView) -> Knowledge {
        // A draft that is tried on recorded state may define a fact in another way.
        view.definitions
            .retain(|name, known| bundle.facts.tables.get(name.as_str()).is_some_and(|own| own.digest == known.digest));
        let counts = |message: &UserMessage| {
            let is_listed = |patterns: &Vec<_>| super::remember::is_listed(patterns, message.credential.as_deref());
            message.end_user == view.end_user && bundle.facts.input_recorders.as_ref().is_none_or(is_listed)
        };
        let heard = view.messages().0.iter().enumerate().filter(|(_, message)| counts(message)).map(|(index, _)| index);
        Knowledge { heard: heard.collect(), view, ..Knowledge::default() }
    }

    /// A run that knows exactly what is assumed.
    pub(super) fn assumed(bundle: &CompiledBundle, assumed: &Assumptions) -> Knowledge {
        let (entry, time) = (Seq(0), Time(0));
        let row = |key: &str, value: &Value| FactRow {
            key: bundle.meaning.text(key).into_owned(),
            end_user: String::new(),
            value: FactValue::of_json(bundle.meaning.value(value).to_json()),
            is_excluded: false,
            decision: entry,
            entry,
            changed: entry,
            time,
            until: Time::MAX,
        };
        let (mut view, mut record) = (FactView::default(), FactsRecord::default());
        for (name, definition @ FactDefinition { has_keys, .. }) in bundle.fact_definitions() {
            view.definitions.insert(name.to_owned(), definition);
            let mut rows: Vec<FactRow> = match assumed.facts.get(name) {
                Some(Value::Object(rows)) if has_keys => rows.iter().map(|(key, value)| row(key, value)).collect(),
                value => value.filter(|_| !has_keys).map(|value| row("", value)).into_iter().collect(),
            };
            rows.sort_by(|a, b| a.key.cmp(&b.key));
            let listing = assumed.facts.get(name).map(|_| row("", &Value::Null));
            record.tables.push(FactTable { name: name.to_owned(), rows, listing, ..FactTable::default() });
        }
        let message =
            |text: &String| UserMessage { entry, time, credential: None, end_user: String::new(), text: text.clone() };
        record.messages = assumed.user_input.iter().map(message).collect();
        view.record = Some(Arc::new(Record::Facts(record)));
        Knowledge { view, heard: (0..assumed.user_input.len()).collect(), ..Knowledge::default() }
    }

    /// Looks up a key, and notes that the decision relies on the answer.
    pub(super) fn read(&self, fact: &str, key: &str) -> Lookup<'_> {
        let found = self.view.lookup(fact, key);
        let entry = match found {
            Lookup::Known(row, _) => Some(row.entry),
            Lookup::Absent => None,
            Lookup::Unknown => return found,
        };
        if key.len() > FACT_KEY_BYTES_MAX || self.reads.borrow().len() >= FACT_READS_MAX {
            self.read_whole(fact);
        } else {
            self.rely(Read { fact: Some(fact.to_owned()), key: Some(key.to_owned()), entry });
        }
        found
    }

    pub(super) fn read_whole(&self, fact: &str) {
        self.rely(Read { fact: Some(fact.to_owned()), key: None, entry: None });
    }

    fn rely(&self, read: Read) {
        if !self.is_muted.get() {
            self.reads.borrow_mut().insert(read);
        }
    }

    pub(super) fn muted<T>(&self, is_muted: bool, evaluate: impl FnOnce() -> T) -> T {
        self.is_muted.set(is_muted);
        let result = evaluate();
        self.is_muted.set(false);
        result
    }

    /// Evaluates a deny rule that is about some calls only. If it matches, what earlier rules lacked is not why the call is denied.
    pub(super) fn superseding(&self, matches: impl FnOnce() -> Result<bool, ReasonCode>) -> Result<bool, ReasonCode> {
        if self.lacking.borrow().is_empty() {
            return matches();
        }
        let earlier = self.lacking.take();
        let matched = matches();
        if matched != Ok(true) {
            self.lacking.borrow_mut().extend(earlier);
        }
        matched
    }

    fn messages(&self) -> impl Iterator<Item = &UserMessage> {
        self.heard.iter().filter_map(|index| self.view.messages().0.get(*index))
    }

    pub(super) fn input_bytes(&self) -> usize {
        self.messages().map(|message| message.text.len() + 16).sum()
    }

    /// Whether the user wrote a value; `None` if that may be in a message that is gone.
    pub(super) fn said(&self, value: &str) -> Option<bool> {
        let prepare = |message: &UserMessage| {
            let text = super::compared_text(&message.text).into_owned();
            (message.entry, text.to_ascii_lowercase(), text)
        };
        let texts = self.texts.get_or_init(|| self.messages().map(prepare).collect());
        match texts.iter().find(|(_, lowered, text)| occurs(value, text, lowered)) {
            Some((entry, ..)) => {
                self.rely(Read { fact: None, key: None, entry: Some(*entry) });
                Some(true)
            }
            None => self.view.messages().1.then_some(false),
        }
    }

    /// Notes the gaps without which a rule or a budget might have let the call pass.
    pub(super) fn lacks(&self, gaps: &[Gap<'_>]) {
        let owned = gaps.iter().filter(|_| !self.is_muted.get()).map(|gap| match gap {
            Gap::Absent(fact) => (Some((*fact).to_owned()), false),
            Gap::Unknown(fact) => (Some((*fact).to_owned()), true),
            Gap::UserInput => (None, true),
        });
        self.lacking.borrow_mut().extend(owned);
    }

    /// Adds `FACT_MISSING` and the look-ups to make, if one of the codes in `causes` denies the call after a gap. It forgets the gaps.
    pub(crate) fn advise(
        &self,
        (bundle, tool): (&CompiledBundle, &Tool),
        causes: &[ReasonCode],
        outcome: &mut Outcome,
    ) {
        let lacking = self.lacking.take();
        if lacking.is_empty()
            || outcome.verdict != Verdict::Deny
            || !causes.iter().any(|code| outcome.codes.contains(code))
        {
            return;
        }
        let advice = lacking.iter().filter_map(|(fact, is_unknown)| {
            let Some(fact) = fact else { return Some("some of the user's words are no longer stored; ask the user to write the value again".to_owned()) };
            let sources = bundle.facts.tables.get(fact.as_str()).into_iter().flat_map(|table| &table.sources);
            let lookups = sources.filter(|name| **name != tool.name).take(LOOKUPS_SHOWN_MAX);
            let lookups = words::list(lookups.map(|name| format!("`{name}`"))).replace(", ", " or ");
            let writes = words::list(self.view.open_writes(fact).into_iter().take(LOOKUPS_SHOWN_MAX).map(str::to_owned));
            let settle = format!("tell the user that an admin has to settle the earlier calls without a known outcome; the latest: {writes}");
            match (is_unknown, lookups.is_empty()) {
                (false, true) => None,
                (false, false) => Some(format!(
                    "no look-up in this run has returned the `{fact}` that the call needs; if you have not yet, or a call may have changed it since, call {lookups} first"
                )),
                (true, false) if self.view.lacks_listing(fact) && self.view.has_lost_rows(fact) => Some(format!(
                    "the list `{fact}` is incomplete, for example because its look-up failed, overlapped with another, was too large or did not fit the policy's `remember`; call {lookups} without arguments, and tell the user if that does not help"
                )),
                (true, false) if self.view.lacks_listing(fact) => {
                    Some(format!("the call needs a recent and complete list `{fact}`; call {lookups} without arguments"))
                }
                (true, false) if !writes.is_empty() => Some(format!(
                    "`{fact}` is not known for this call; wait for running calls, then call {lookups}. If that does not help, {settle}"
                )),
                (true, true) if !writes.is_empty() => Some(format!("`{fact}` is not known; wait for running calls, or {settle}")),
                (true, false) if !self.view.has_all_rows(fact) => Some(format!(
                    "`{fact}` is incomplete in this run, for example because a result was too large or did not fit the policy's `remember`; call {lookups}, and tell the user if that does not help"
                )),
                (true, false) => {
                    Some(format!("`{fact}` is not known for this call; wait for running calls, then call {lookups}. If that does not help, tell the user, because an earlier call may have an unknown outcome"))
                }
                (true, true) => Some(format!(
                    "`{fact}` is not known, because an earlier call's outcome is unknown or no longer stored"
                )),
            }
        });
        let before = outcome.reasons.len();
        outcome.reasons.extend(advice.take(LOOKUPS_SHOWN_MAX).map(|text| format!("{FACT_REASON}{text}")));
        if outcome.reasons.len() > before && !outcome.codes.contains(&ReasonCode::FactMissing) {
            outcome.codes.push(ReasonCode::FactMissing);
            outcome.codes.sort_unstable();
        }
    }

    /// The facts that Rego gets for a call of this tool; `None` if one is incomplete, because Rego cannot tell that from absence.
    pub(super) fn for_rego(&self, tool: &Tool) -> Option<Object> {
        let (mut facts, mut is_known) = (Object::default(), true);
        for name in &tool.facts.for_rego {
            let (rows, mut is_whole) = self.view.rows(name);
            if self.view.has_keys(name) {
                self.read_whole(name);
                let rows = rows.into_iter().map(|(row, value)| (row.key.clone(), value.clone()));
                facts.set(name, Value::Object(Object::new(rows.collect()).unwrap_or_default()));
            } else {
                let found = self.read(name, "");
                is_whole = !matches!(found, Lookup::Unknown);
                if let Lookup::Known(_, value) = found {
                    facts.set(name, value.clone());
                }
            }
            if !is_whole {
                self.lacks(&[Gap::Unknown(name)]);
                is_known = false;
            }
        }
        is_known.then_some(facts)
    }

    /// Adds the advice for a denial by the rules, or else by Rego while a fact in its input is empty.
    pub(super) fn advise_votes(&self, of: (&CompiledBundle, &Tool), outcome: &mut Outcome) {
        let (by_rules, by_rego) = Knowledge::DENIALS.split_at(3);
        self.advise(of, by_rules, outcome);
        for name in
            of.1.facts.for_rego.iter().filter(|name| matches!(self.view.rows(name), (rows, true) if rows.is_empty()))
        {
            self.lacks(&[Gap::Absent(name)]);
        }
        self.advise(of, by_rego, outcome);
    }

    /// The payload of a decision for which this tool would run; `None` if facts play no part in it. A policy that is only observed
    /// relies on nothing, because it must void no token.
    pub(crate) fn payload(&self, runs: &Tool, is_enforced: bool) -> Option<FactsPayload> {
        let relied_on: Vec<Read> = self.reads.take().into_iter().filter(|_| is_enforced).collect();
        let is_needed = !relied_on.is_empty() || runs.facts.reads_outcomes();
        is_needed.then(|| FactsPayload {
            keeps_arguments: runs.facts.reads_arguments(),
            relied_on,
            exceeds: Vec::new(),
        })
    }
}

/// The surroundings of a call with the facts that Rego reads.
pub(super) struct WithTables<'f, F>(&'f F, Option<&'f Object>);

impl<'f, F> WithTables<'f, F> {
    /// The input of a tool that lists no facts has no such member, as in earlier kernel versions.
    pub(super) fn of(facts: &'f F, tool: &Tool, tables: &'f Object) -> Self {
        WithTables(facts, (!tool.facts.for_rego.is_empty()).then_some(tables))
    }
}

impl<F: Facts> Facts for WithTables<'_, F> {
    fn situation(&self) -> Situation<'_> {
        self.0.situation()
    }

    fn accumulated(&self, key: &str, per: Per, value: Option<&Hash>) -> Accumulated {
        self.0.accumulated(key, per, value)
    }

    fn has_strict_rego(&self) -> bool {
        self.0.has_strict_rego()
    }

    fn tables(&self) -> Option<&Object> {
        self.1
    }
}
