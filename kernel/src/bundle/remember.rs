//! A tool's keys `remember`, `forget`, `rego_facts` and `usage`, and the facts that a bundle's tools define together.

use std::collections::BTreeMap;
use std::sync::Arc;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Seq, Time};

use super::capability::SubjectPattern;
use super::cel::{Cel, Reading, Type};
use super::compiled::CompiledBundle;
use super::error::{BundleErrorKind, Diagnostics, Position, nearest_hint};
use super::fields::{Fields, list, one_of, one_or_many, text};
use super::identity::read_patterns;
use super::limits::{FACT_CLAUSES_MAX, FACT_MEMBERS_MAX};
use super::pattern::Patterns;
use super::source::{Node, NodeKind};
use super::tool::Tool;
use crate::calendar;
use crate::limits::{FACT_LIFE_MICROS, FACT_TABLES_MAX};
use crate::state::keys::facts::FactDefinition;

/// Most bytes of a fact's name.
const NAME_BYTES_MAX: usize = 64;

/// What a tool declares about facts and usage.
#[derive(Debug, Clone, Default)]
pub(super) struct ToolFacts {
    pub(super) remember: Vec<Remember>,
    pub(super) forget: Vec<Forget>,
    /// The facts in Rego's input for its calls.
    pub(super) for_rego: Vec<Arc<str>>,
    /// Where its result states the tokens and the cost.
    pub(super) usage: [Option<Cel>; 2],
    /// Whether its callers report usage.
    pub(super) reports_usage: bool,
}

/// One item of `remember`.
#[derive(Debug, Clone)]
pub(crate) struct Remember {
    pub(super) at: Position,
    pub(super) fact: Arc<str>,
    pub(super) each: Option<Cel>,
    pub(super) when: Option<Cel>,
    pub(super) key: Option<Cel>,
    /// Also true if `key` does not compile, so that this causes no further errors.
    has_key: bool,
    pub(super) value: Remembered,
    pub(crate) keeps_first: bool,
    /// In microseconds.
    pub(crate) max_age: Option<u64>,
    reporters: Option<Vec<SubjectPattern>>,
    /// The clause's source in a form that ignores layout.
    written: Vec<u8>,
}

/// The value of a row.
#[derive(Debug, Clone)]
pub(super) enum Remembered {
    /// `true`.
    Presence,
    Value(Cel),
    Members(Vec<(String, Cel)>),
}

/// One item of `forget`.
#[derive(Debug, Clone)]
pub(super) struct Forget {
    at: Position,
    pub(super) fact: Arc<str>,
    /// `None` forgets every row.
    pub(super) key: Option<Cel>,
    /// Whether the row can be looked up again after an unknown outcome.
    pub(super) releases: bool,
    written: Vec<u8>,
}

/// The facts of a bundle.
#[derive(Debug, Default)]
pub(super) struct BundleFacts {
    pub(super) tables: BTreeMap<Arc<str>, Definition>,
    /// The credentials whose steps count as the user's words; `None` for all.
    pub(super) input_recorders: Option<Vec<SubjectPattern>>,
    /// Where the bundle first uses facts, the user's words or usage from results.
    pub(super) first_use: Option<Position>,
}

/// One fact.
#[derive(Debug)]
pub(super) struct Definition {
    /// Digest of the clauses that remember and forget it.
    pub(super) digest: Hash,
    has_keys: bool,
    pub(super) is_list: bool,
    /// Whether a row can have another value than `true`.
    pub(super) has_values: bool,
    /// The number of clauses that remember it.
    pub(super) clauses: usize,
    /// The tools that an agent can be told to call for it. A write is none, or the agent would cancel an order to be compensated.
    pub(super) sources: Vec<Arc<str>>,
}

pub(super) fn is_listed(patterns: &[SubjectPattern], credential: Option<&str>) -> bool {
    credential.is_some_and(|name| patterns.iter().any(|pattern| pattern.matches(name)))
}

impl Remember {
    /// Whether it records what its tool has read, and not what the tool has done.
    pub(super) fn is_lookup(&self, tool: &Tool) -> bool {
        tool.category().map_or_else(|| self.expressions().any(Cel::reads_result), |category| category == "read")
    }

    /// Whether it accepts an outcome that this credential has reported.
    pub(crate) fn trusts(&self, reporter: &str) -> bool {
        self.reporters.as_ref().is_none_or(|patterns| is_listed(patterns, Some(reporter)))
    }

    pub(super) fn expressions(&self) -> impl Iterator<Item = &Cel> {
        let (one, members) = match &self.value {
            Remembered::Presence => (None, &[][..]),
            Remembered::Value(value) => (Some(value), &[][..]),
            Remembered::Members(members) => (None, members.as_slice()),
        };
        [&self.each, &self.when, &self.key]
            .into_iter()
            .flatten()
            .chain(one)
            .chain(members.iter().map(|(_, value)| value))
    }

    fn read(node: &Node, patterns: &mut Patterns, d: &mut Diagnostics) -> Option<Remember> {
        const KNOWN: [&str; 8] = ["fact", "each", "when", "key", "value", "keep", "max_age", "reported_by"];
        let fields = Fields::open(node, "an item of `remember`", &KNOWN, &[], d)?;
        let fact = fields.required("fact", d).and_then(|node| read_name(node, d));
        let reading = if fields.get("each").is_some() { Reading::Item } else { Reading::Result };
        let mut expression = |node: &Node, what: &str, reading: Reading, wanted: Type, d: &mut Diagnostics| {
            Cel::read_expression(node, (what, reading, wanted), patterns, d)
        };
        let each = fields.get("each").and_then(|node| expression(node, "each", Reading::Result, Type::List, d));
        let when = fields.get("when").and_then(|node| expression(node, "when", reading, Type::Bool, d));
        let key = fields.get("key").and_then(|node| expression(node, "key", reading, Type::Any, d));
        let has_key = fields.get("key").is_some();
        if fields.get("each").is_some() && !has_key {
            fields.missing("key", d);
        }
        // A clause with an error still defines its fact, or each rule that reads the fact would be an error too.
        let value = match fields.get("value") {
            None => Remembered::Presence,
            Some(Node { at, kind: NodeKind::Map(members) }) => {
                if members.len() > FACT_MEMBERS_MAX {
                    d.error(
                        *at,
                        BundleErrorKind::TooLarge,
                        format!("`value` may have at most {FACT_MEMBERS_MAX} members"),
                    );
                }
                let read = members.iter().filter_map(|(name, node)| {
                    Some((name.text.clone(), expression(node, "value", reading, Type::Any, d)?))
                });
                Remembered::Members(read.collect())
            }
            Some(node) => {
                expression(node, "value", reading, Type::Any, d).map_or(Remembered::Presence, Remembered::Value)
            }
        };
        let keep = fields.get("keep").and_then(|node| one_of(node, "keep", &["latest", "first"], d));
        let max_age =
            fields.get("max_age").and_then(|node| read_duration(node, "max_age", 1_000_000..=FACT_LIFE_MICROS, d));
        let reporters = fields.get("reported_by").map(|node| read_patterns(node, "a credential", d));
        let (keeps_first, written) = (keep == Some("first"), super::diff::bytes(node, false));
        Some(Remember {
            at: node.at,
            fact: fact?,
            each,
            when,
            key,
            has_key,
            value,
            keeps_first,
            max_age,
            reporters,
            written,
        })
    }
}

impl Forget {
    fn read(node: &Node, patterns: &mut Patterns, d: &mut Diagnostics) -> Option<Forget> {
        let fields = Fields::open(node, "an item of `forget`", &["fact", "key", "on_unknown"], &[], d)?;
        let fact = fields.required("fact", d).and_then(|node| read_name(node, d));
        let key = fields
            .get("key")
            .and_then(|node| Cel::read_expression(node, ("key", Reading::Arguments, Type::Any), patterns, d));
        let on_unknown = fields.get("on_unknown").and_then(|node| one_of(node, "on_unknown", &["hold", "release"], d));
        let releases = on_unknown == Some("release");
        Some(Forget { at: node.at, fact: fact?, key, releases, written: super::diff::bytes(node, false) })
    }
}

impl ToolFacts {
    pub(super) fn read(fields: &Fields<'_>, patterns: &mut Patterns, d: &mut Diagnostics) -> ToolFacts {
        let items = |key: &str, d: &mut Diagnostics| {
            fields.since(13, key, d).map_or(&[][..], |node| list(node, key, FACT_CLAUSES_MAX, d))
        };
        let remember = items("remember", d).iter().filter_map(|item| Remember::read(item, patterns, d)).collect();
        let forget = items("forget", d).iter().filter_map(|item| Forget::read(item, patterns, d)).collect();
        let for_rego = fields
            .since(13, "rego_facts", d)
            .map_or(&[][..], |node| one_or_many(node, "rego_facts", FACT_CLAUSES_MAX, d));
        let for_rego = for_rego.iter().filter_map(|item| read_name(item, d)).collect();
        let mut facts = ToolFacts { remember, forget, for_rego, ..ToolFacts::default() };
        match fields.since(13, "usage", d) {
            Some(node @ Node { kind: NodeKind::Scalar { .. }, .. }) => {
                facts.reports_usage = one_of(node, "usage", &["reported"], d).is_some();
            }
            Some(node) => {
                const UNITS: [&str; 2] = ["tokens", "cost_micro_usd"];
                let usage = Fields::open(node, "usage", &UNITS, &[], d);
                facts.usage = UNITS.map(|unit| {
                    Cel::read_expression(usage.as_ref()?.get(unit)?, (unit, Reading::Result, Type::Number), patterns, d)
                });
            }
            None => {}
        }
        facts
    }

    pub(super) fn expressions(&self) -> impl Iterator<Item = &Cel> {
        let forget = self.forget.iter().filter_map(|clause| clause.key.as_ref());
        self.remember.iter().flat_map(Remember::expressions).chain(forget).chain(self.usage.iter().flatten())
    }

    /// Whether the start or the outcome of a call changes facts or usage.
    pub(super) fn reads_outcomes(&self) -> bool {
        !self.remember.is_empty() || !self.forget.is_empty() || self.usage.iter().any(Option::is_some)
    }

    pub(super) fn reads_arguments(&self) -> bool {
        // A list is complete only if its look-up has no arguments.
        self.expressions().any(Cel::reads_arguments) || self.remember.iter().any(|clause| self.relists(clause))
    }

    fn relists(&self, clause: &Remember) -> bool {
        clause.has_key && self.forget.iter().any(|forget| forget.fact == clause.fact && forget.key.is_none())
    }
}

impl BundleFacts {
    /// Collects the facts that tools remember, and checks the other uses of their names in tools.
    pub(super) fn read(fields: &Fields<'_>, tools: &BTreeMap<Arc<str>, Tool>, d: &mut Diagnostics) -> BundleFacts {
        let mut facts = BundleFacts::default();
        if let Some(node) = fields.since(13, "user_input", d) {
            let recorders = Fields::open(node, "user_input", &["recorded_by"], &[], d)
                .and_then(|fields| fields.required("recorded_by", d));
            facts.input_recorders = recorders.map(|node| read_patterns(node, "a credential", d));
        }
        for (tool, clause) in
            tools.values().flat_map(|tool| tool.facts.remember.iter().map(move |clause| (tool, clause)))
        {
            let new = Definition {
                digest: Hash::default(),
                has_keys: clause.has_key,
                is_list: false,
                has_values: false,
                clauses: 0,
                sources: Vec::new(),
            };
            let table = facts.tables.entry(clause.fact.clone()).or_insert(new);
            if table.has_keys != clause.has_key {
                let message = format!("`{}` is remembered both with and without a key", clause.fact);
                d.error(clause.at, BundleErrorKind::InvalidValue, message);
            }
            table.include(b"remember", tool, &clause.written);
            if tool.replaces(&clause.fact) {
                table.is_list = true;
                table.include(b"list", tool, &[]);
            }
            table.clauses += 1;
            table.has_values |= !matches!(clause.value, Remembered::Presence);
            if clause.is_lookup(tool) && table.sources.last() != Some(&tool.name) {
                table.sources.push(tool.name.clone());
            }
            if facts.tables.len() > FACT_TABLES_MAX {
                d.error(
                    clause.at,
                    BundleErrorKind::TooLarge,
                    format!("a bundle may define at most {FACT_TABLES_MAX} facts"),
                );
                break;
            }
        }
        for tool in tools.values() {
            tool.facts.for_rego.iter().for_each(|fact| facts.check(fact, tool.at, d));
            for clause in &tool.facts.forget {
                facts.check(&clause.fact, clause.at, d);
                let Some(table) = facts.tables.get_mut(&clause.fact) else { continue };
                table.include(b"forget", tool, &clause.written);
                if clause.key.is_some() && !table.has_keys {
                    d.error_hint(
                        clause.at,
                        BundleErrorKind::InvalidValue,
                        format!("`{}` has no keys", clause.fact),
                        "remove `key`",
                    );
                }
            }
            facts.first_use = facts.first_use.or(tool.facts.reads_outcomes().then_some(tool.at));
        }
        facts
    }

    /// Checks the facts that an expression reads, and returns whether it reads any or the user's words.
    pub(super) fn check_reads(&self, expression: &Cel, at: Position, d: &mut Diagnostics) -> bool {
        expression.facts().into_iter().for_each(|fact| self.check(fact, at, d));
        expression.reads_knowledge()
    }

    /// A misspelt fact would be absent in every run, which can switch a rule off.
    fn check(&self, fact: &str, at: Position, d: &mut Diagnostics) {
        if !self.tables.contains_key(fact) {
            let hint = nearest_hint(fact, self.tables.keys().map(|known| &**known));
            let hint =
                hint.unwrap_or_else(|| format!("add `remember: [{{fact: {fact}, …}}]` to the tool that returns it"));
            d.error_hint(at, BundleErrorKind::UnknownName, format!("no tool remembers the fact `{fact}`"), &hint);
        }
    }
}

impl Definition {
    fn include(&mut self, kind: &[u8], tool: &Tool, clause: &[u8]) {
        // The category determines whether a running call holds rows.
        let access = [tool.category().map_or(0, |_| 1 + u8::from(tool.only_reads()))];
        let name = tool.name.as_bytes();
        self.digest = sha256(&[b"assent fact/1\n", &self.digest.0, &access, kind, b"\n", name, b"\n", clause]);
    }
}

impl CompiledBundle {
    /// The name and definition of each fact, as if it were collected since the first entry.
    pub(crate) fn fact_definitions(&self) -> impl Iterator<Item = (&str, FactDefinition)> {
        self.facts.tables.iter().map(|(name, &Definition { digest, has_keys, is_list, .. })| {
            (&**name, FactDefinition { digest, has_keys, is_list, since: Seq(0), time: Time(0) })
        })
    }

    /// The names of the facts that its tools remember, each with whether it has keys.
    pub fn fact_names(&self) -> impl Iterator<Item = (&str, bool)> {
        self.fact_definitions().map(|(name, fact)| (name, fact.has_keys))
    }

    /// Whether it reads calls' results or the user's words.
    pub const fn uses_facts(&self) -> bool {
        self.facts.first_use.is_some()
    }
}

impl Tool {
    pub(super) fn only_reads(&self) -> bool {
        self.category().is_some_and(|category| category == "read")
    }

    /// Whether it is a look-up that forgets every row of a fact with keys, and remembers new ones.
    pub(super) fn replaces(&self, fact: &str) -> bool {
        self.facts
            .remember
            .iter()
            .any(|clause| *clause.fact == *fact && self.facts.relists(clause) && clause.is_lookup(self))
    }

    /// Whether its results or arguments change facts or usage, so that a replay needs them.
    pub fn reads_outcomes(&self) -> bool {
        self.facts.reads_outcomes()
    }

    /// Whether budgets are settled with a usage that it reads from its results.
    pub(crate) fn reads_usage(&self) -> bool {
        self.facts.usage.iter().any(Option::is_some)
    }
}

/// A name that a condition can write after `facts.`.
fn read_name(node: &Node, d: &mut Diagnostics) -> Option<Arc<str>> {
    let name = text(node, "a fact", d)?;
    let is_valid = name.len() <= NAME_BYTES_MAX
        && name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if !is_valid {
        let message =
            format!("a fact's name must start with a letter, and have at most {NAME_BYTES_MAX} letters, digits or _");
        d.error(node.at, BundleErrorKind::InvalidValue, message);
    }
    is_valid.then(|| name.into())
}

/// A duration in microseconds.
pub(super) fn read_duration(
    node: &Node,
    what: &str,
    range: core::ops::RangeInclusive<u64>,
    d: &mut Diagnostics,
) -> Option<u64> {
    let micros =
        calendar::duration(text(node, what, d)?).map(i64::unsigned_abs).filter(|micros| range.contains(micros));
    if micros.is_none() {
        let (least, most) = (range.start() / 1_000_000, range.end() / crate::limits::DAY_MICROS);
        let message = format!("`{what}` must be a duration from {least}s to {most}d");
        d.error_hint(node.at, BundleErrorKind::InvalidValue, message, "write it as 90s, 1h30m or 7d");
    }
    micros
}
