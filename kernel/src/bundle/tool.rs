//! Tools of a bundle: what they are, and whether a call's arguments fit their declared inputs.

use std::collections::BTreeSet;
use std::sync::Arc;

use assent_ledger::hash::{Hash, sha256};

use super::condition::Scratch;
use super::encoder::Encoder;
use super::error::{BundleErrorKind, Diagnostics, Position};
use super::fields::{Fields, boolean, count, list, name, names, number, one_of, text};
use super::inputs::{ArgumentError, Inputs};
use super::meaning::Meaning;
use super::parts::PartSource;
use super::pattern::Patterns;
use super::remember::ToolFacts;
use super::schema::Schema;
use super::sensitivity::{Resource, by_default_patterns};
use super::source::Node;
use super::spelling::{Spellings, SpellingsBuilder};
use super::work::Work;
use crate::command::Usage;
use crate::limits::TAINT_LABELS_MAX;
use crate::taint::{TaintLabel, TaintSource};
use crate::terms::memory::Sensitivity;
use crate::value::Object;

/// Most actions of one tool.
const ACTIONS_MAX: usize = 1_024;
/// Largest cost of one call, in tokens or millionths of a US dollar.
const COST_MAX: u64 = 1 << 53;
/// Actions of class `http` that send something out.
const EGRESS_ACTIONS: [&str; 4] = ["post", "put", "patch", "delete"];
/// The risk tiers, from the lowest.
const RISK_TIERS: [&str; 4] = ["low", "medium", "high", "critical"];
/// The categories of effects.
const CATEGORIES: [&str; 4] = ["read", "reversible_write", "irreversible_write", "external_effect"];
/// The keys of a tool.
const KNOWN: [&str; 22] = [
    "name",
    "description",
    "summary",
    "class",
    "action",
    "actions",
    "category",
    "risk_tier",
    "inputs",
    "schema",
    "pin",
    "output_labels",
    "sensitivity",
    "resources",
    "quarantine_safe",
    "cost",
    "egress",
    "remember",
    "forget",
    "rego_facts",
    "usage",
    "parts",
];

/// A tool the bundle declares.
#[derive(Debug, Clone)]
pub struct Tool {
    pub(super) at: Position,
    /// How the bundle that declares it is read.
    pub(super) meaning: Meaning,
    pub(super) name: Arc<str>,
    pub(super) class: Arc<str>,
    pub(super) actions: Vec<Arc<str>>,
    /// The same as a set, so that comparing them with a list is not quadratic.
    pub(crate) action_set: BTreeSet<Arc<str>>,
    category: Option<&'static str>,
    risk_tier: Option<&'static str>,
    accepts: Accepts,
    /// The names that its inputs, schema and resources use.
    pub(super) spellings: Spellings,
    schema_hash: Hash,
    pin: Option<Hash>,
    output_labels: Vec<TaintLabel>,
    sensitivity: Sensitivity,
    pub(super) resources: Vec<Resource>,
    /// Whether the bundle switches the default patterns of sensitive paths on.
    pub(super) sensitivity_defaults: bool,
    quarantine_safe: bool,
    cost: Usage,
    egress: Option<bool>,
    pub(super) facts: ToolFacts,
    /// Where the parts of its calls come from.
    pub(super) parts: Option<Box<PartSource>>,
    /// Positions of the rules that can match this tool, in the order they are asked.
    pub(super) rules: Arc<[u32]>,
    /// Positions of the contract rules for this tool.
    pub(super) contracts: Vec<u32>,
    /// Positions of the budgets and of the rates that its calls may be charged to.
    pub(super) charged: (Vec<u32>, Vec<u32>),
}

/// What arguments a tool accepts.
#[derive(Debug, Clone)]
enum Accepts {
    Inputs(Inputs),
    Schema(Box<Schema>),
}

impl Tool {
    /// The tool's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The tool's class, which capabilities and rules name.
    pub fn class(&self) -> &str {
        &self.class
    }

    /// The tool's actions, in the order written.
    pub fn actions(&self) -> impl Iterator<Item = &str> {
        self.actions.iter().map(|action| &**action)
    }

    /// Whether one of its actions is listed.
    pub(super) fn has_action_in(&self, listed: &[Arc<str>]) -> bool {
        listed.iter().any(|action| self.action_set.contains(action))
    }

    /// Whether all of its actions are listed.
    pub(super) fn has_all_actions_in(&self, listed: &[Arc<str>]) -> bool {
        match self.action_set.len() {
            1 => self.has_action_in(listed),
            all => listed.iter().filter_map(|action| self.action_set.get(action)).collect::<BTreeSet<_>>().len() == all,
        }
    }

    /// The declared category: `read`, `reversible_write`, `irreversible_write` or `external_effect`.
    pub const fn category(&self) -> Option<&'static str> {
        self.category
    }

    /// The declared risk tier: `low`, `medium`, `high` or `critical`.
    pub const fn risk_tier(&self) -> Option<&'static str> {
        self.risk_tier
    }

    /// SHA-256 over what the bundle declares of the tool (name, class, actions, category, risk tier, inputs), independent of
    /// layout, order of inputs and descriptions.
    pub const fn schema_hash(&self) -> Hash {
        self.schema_hash
    }

    /// SHA-256 of the tool's declaration as its server lists it, when the bundle pins it.
    pub const fn pin(&self) -> Option<Hash> {
        self.pin
    }

    /// Labels of what the tool returns; they hold for every call of it.
    pub fn output_labels(&self) -> &[TaintLabel] {
        &self.output_labels
    }

    /// How sensitive what a call with these arguments touches is: the highest of the tool's and its resources' labels, and of
    /// the default patterns when the bundle switches them on.
    pub fn sensitivity(&self, args: &Object) -> Sensitivity {
        self.sensitivity_within(args, &Work::default())
    }

    /// [`Tool::sensitivity`] with what is left to spend. What could not be looked for counts as if it were there.
    pub fn sensitivity_within(&self, args: &Object, work: &Work) -> Sensitivity {
        let args = self.meaning.arguments(args);
        let memo = Scratch::new(work);
        let labelled =
            self.resources.iter().map(|resource| resource.touched(&args, &memo)).fold(self.sensitivity, Ord::max);
        if self.sensitivity_defaults { labelled.max(by_default_patterns(&args, work)) } else { labelled }
    }

    /// Whether the tool may still be called in a quarantined run.
    pub const fn is_quarantine_safe(&self) -> bool {
        self.quarantine_safe
    }

    /// What one call costs at least.
    pub const fn cost(&self) -> Usage {
        self.cost
    }

    /// Whether a call sends something out: as declared, else class `http` with post, put, patch or delete, or category
    /// `external_effect`.
    pub fn is_egress(&self) -> bool {
        let sends = || &*self.class == "http" && EGRESS_ACTIONS.iter().any(|action| self.action_set.contains(*action));
        self.egress.unwrap_or_else(|| self.category == Some("external_effect") || sends())
    }

    /// Whether the tool declares this argument, and if so whether it requires it.
    pub(super) fn requires(&self, argument: &str) -> Option<bool> {
        match &self.accepts {
            Accepts::Inputs(inputs) => inputs.requires(argument),
            Accepts::Schema(schema) => schema.requires(argument),
        }
    }

    /// Whether a call may have arguments that the tool does not declare.
    pub(super) fn accepts_undeclared(&self) -> bool {
        matches!(&self.accepts, Accepts::Schema(schema) if schema.is_open())
    }

    /// Whether an argument can be of one of these types, as far as its declaration says.
    pub(super) fn may_be(&self, argument: &str, types: &[&str]) -> bool {
        let declared = match &self.accepts {
            Accepts::Inputs(inputs) => inputs.types(argument),
            Accepts::Schema(schema) => schema.types(argument),
        };
        let fits = |name: &&str| types.contains(if *name == "integer" { &"number" } else { name });
        declared.is_empty() || declared.iter().any(fits)
    }

    /// The arguments without each `null` that stands for an optional argument which does not accept it; `None` when there is none. From kernel version
    /// 12 on, policy sees the call in this form.
    pub fn without_nulls(&self, args: &Object) -> Option<Object> {
        match &self.accepts {
            Accepts::Inputs(inputs) => inputs.without_nulls(args),
            Accepts::Schema(schema) => schema.without_nulls(args),
        }
    }

    /// Whether the declaration allows a value of this JSON Schema type at a place in the arguments. `None` is any element.
    pub(super) fn admits(&self, place: &[Option<Arc<str>>], of_type: &str) -> bool {
        match &self.accepts {
            Accepts::Inputs(inputs) => inputs.admits(place, of_type),
            Accepts::Schema(schema) => schema.admits(place, of_type),
        }
    }

    /// What the declaration requires of an argument's value, in words.
    pub(super) fn bounds(&self, argument: &str) -> Vec<String> {
        match &self.accepts {
            Accepts::Inputs(inputs) => inputs.bounds(argument),
            Accepts::Schema(schema) => schema.bounds(argument),
        }
    }

    /// Checks arguments against the declared inputs or schema; the first misfit in order of names is the error.
    pub fn check_arguments(&self, args: &Object) -> Result<(), ArgumentError> {
        self.check_arguments_within(args, &Work::default())
    }

    /// [`Tool::check_arguments`] with what is left to spend. Where `work` is exhausted afterwards, a text did not fit its pattern
    /// because it could not be looked for.
    pub fn check_arguments_within(&self, args: &Object, work: &Work) -> Result<(), ArgumentError> {
        let args = self.meaning.arguments(args);
        match &self.accepts {
            Accepts::Inputs(inputs) => inputs.check(&args),
            Accepts::Schema(schema) => schema.check(&args, work),
        }
    }

    /// A tool of which nothing but its name is known: its class and its only action are nameless, so that nothing that names one is
    /// about it.
    pub(super) fn undeclared(name: &str, meaning: Meaning) -> Tool {
        Tool {
            at: Position::default(),
            meaning,
            name: name.into(),
            class: "".into(),
            actions: vec!["".into()],
            action_set: ["".into()].into(),
            category: None,
            risk_tier: None,
            accepts: Accepts::Inputs(Inputs::default()),
            spellings: Spellings::default(),
            schema_hash: Hash::default(),
            pin: None,
            output_labels: Vec::new(),
            sensitivity: Sensitivity::default(),
            resources: Vec::new(),
            sensitivity_defaults: false,
            quarantine_safe: false,
            cost: Usage::default(),
            egress: None,
            facts: ToolFacts::default(),
            parts: None,
            rules: Arc::from([]),
            contracts: Vec::new(),
            charged: (Vec::new(), Vec::new()),
        }
    }

    /// Reads one item of `tools`.
    pub(super) fn read(node: &Node, patterns: &mut Patterns, d: &mut Diagnostics) -> Option<Tool> {
        let fields = Fields::open(node, "a tool", &KNOWN, &[], d)?;
        fields.get("description").into_iter().for_each(|node| _ = text(node, "description", d));
        let tool_name = fields.required("name", d).and_then(|node| name(node, "a tool's name", d));
        let class = fields.required("class", d).and_then(|node| name(node, "a tool's class", d));
        let actions: Vec<Arc<str>> = match fields.any(&["action", "actions"], d) {
            Some(node) => names(node, "action", ACTIONS_MAX, d).into_iter().map(|(_, action)| action).collect(),
            None => {
                fields.missing("action", d);
                Vec::new()
            }
        };
        let category = fields.get("category").and_then(|node| one_of(node, "category", &CATEGORIES, d));
        let risk_tier = fields.get("risk_tier").and_then(|node| one_of(node, "risk_tier", &RISK_TIERS, d));
        let accepts = Accepts::read(&fields, patterns, d);
        let flag = |key: &str, d: &mut Diagnostics| fields.get(key).and_then(|node| boolean(node, key, d));
        let mut tool = Tool {
            at: node.at,
            meaning: d.meaning,
            name: tool_name?,
            class: class?,
            action_set: actions.iter().cloned().collect(),
            actions,
            category,
            risk_tier,
            accepts: accepts?,
            spellings: Spellings::default(),
            schema_hash: Hash::default(),
            pin: fields.get("pin").and_then(|node| read_pin(node, d)),
            output_labels: fields
                .get("output_labels")
                .map(|node| read_labels(node, "output_labels", d))
                .unwrap_or_default(),
            sensitivity: fields.get("sensitivity").and_then(|node| Sensitivity::read(node, d)).unwrap_or_default(),
            resources: fields.get("resources").map(|node| Resource::read_all(node, patterns, d)).unwrap_or_default(),
            sensitivity_defaults: false,
            quarantine_safe: flag("quarantine_safe", d).unwrap_or(false),
            cost: fields.get("cost").and_then(|node| read_cost(node, d)).unwrap_or_default(),
            egress: flag("egress", d),
            facts: ToolFacts::read(&fields, patterns, d),
            parts: None,
            rules: Arc::from([]),
            contracts: Vec::new(),
            charged: (Vec::new(), Vec::new()),
        };
        fields.since(13, "summary", d).into_iter().for_each(|node| super::summary::check(node, &tool, d));
        tool.parts = fields.since(13, "parts", d).and_then(|node| PartSource::read(node, &tool, d)).map(Box::new);
        (tool.schema_hash, tool.spellings) = (tool.hash_schema(), tool.collect_spellings());
        Some(tool)
    }

    fn collect_spellings(&self) -> Spellings {
        let mut builder = SpellingsBuilder::new();
        match &self.accepts {
            Accepts::Inputs(inputs) => inputs.names().for_each(|name| builder.path(&[name])),
            Accepts::Schema(schema) => schema.add_spellings(&mut builder),
        }
        self.resources.iter().for_each(|resource| builder.path(resource.selector.steps()));
        self.facts.expressions().for_each(|expression| expression.add_spellings(&mut builder));
        self.parts.iter().for_each(|parts| parts.add_spellings(&mut builder));
        builder.finish()
    }

    fn hash_schema(&self) -> Hash {
        let mut out = Encoder(b"assent tool schema/1\n".to_vec());
        out.text(&self.name);
        out.text(&self.class);
        let mut actions: Vec<&str> = self.actions().collect();
        actions.sort_unstable();
        out.count(actions.len());
        actions.iter().for_each(|action| out.text(action));
        out.text(self.category.unwrap_or_default());
        out.text(self.risk_tier.unwrap_or_default());
        match &self.accepts {
            Accepts::Inputs(inputs) => inputs.encode(&mut out),
            Accepts::Schema(schema) => {
                out.text("schema");
                schema.encode(&mut out);
            }
        }
        sha256(&[&out.0])
    }
}

impl Accepts {
    fn read(fields: &Fields<'_>, patterns: &mut Patterns, d: &mut Diagnostics) -> Option<Accepts> {
        match (fields.get("inputs"), fields.get("schema")) {
            (Some(_), Some(schema)) => {
                let message = "a tool has either inputs or a schema";
                d.error_hint(schema.at, BundleErrorKind::Duplicate, message, "remove one of them");
                None
            }
            (inputs, None) => Some(Accepts::Inputs(inputs.map(|node| Inputs::read(node, d)).unwrap_or_default())),
            (None, Some(schema)) => Some(Accepts::Schema(Box::new(Schema::read_root(schema, patterns, d)?))),
        }
    }
}

fn read_pin(node: &Node, d: &mut Diagnostics) -> Option<Hash> {
    let written = text(node, "pin", d)?;
    let hash = written.strip_prefix("sha256:").unwrap_or(written).parse().ok();
    if hash.is_none() {
        let hint = "write the 64 lower-case hexadecimal digits of the SHA-256 of the tool's declaration";
        d.error_hint(node.at, BundleErrorKind::InvalidValue, "this pin is not a digest", hint);
    }
    hash
}

/// `[{source, origin, confidence}]`, or sources alone.
/// A list of taint labels: sources, or sources with origin and confidence.
pub(super) fn read_labels(node: &Node, what: &str, d: &mut Diagnostics) -> Vec<TaintLabel> {
    let mut labels = Vec::new();
    for item in list(node, what, TAINT_LABELS_MAX, d) {
        labels.extend(read_label(item, d));
    }
    labels.sort();
    labels.dedup();
    labels
}

fn read_label(node: &Node, d: &mut Diagnostics) -> Option<TaintLabel> {
    let names = TaintSource::ALL.map(TaintSource::name);
    let source =
        |node: &Node, d: &mut Diagnostics| one_of(node, "taint source", &names, d).and_then(TaintSource::from_name);
    if node.scalar_value().is_some() {
        let source = source(node, d)?;
        return Some(TaintLabel {
            source,
            origin: source.name().to_owned(),
            confidence_milli: 1_000,
            propagated_from: None,
        });
    }
    let fields = Fields::open(node, "an output label", &["source", "origin", "confidence"], &[], d)?;
    let source = fields.required("source", d).and_then(|node| source(node, d));
    let origin = fields.get("origin").map(|node| name(node, "origin", d));
    let confidence_milli = match fields.get("confidence") {
        None => 1_000,
        Some(node) => {
            let milli = number(node, "confidence", d)?.to_milli().filter(|milli| *milli <= 1_000);
            if milli.is_none() {
                let message = "confidence must be a fraction from 0 to 1 with at most three decimals";
                d.error(node.at, BundleErrorKind::InvalidValue, message);
            }
            u16::try_from(milli?).ok()?
        }
    };
    let source = source?;
    let origin = match origin {
        Some(origin) => origin?.to_string(),
        None => source.name().to_owned(),
    };
    Some(TaintLabel { source, origin, confidence_milli, propagated_from: None })
}

fn read_cost(node: &Node, d: &mut Diagnostics) -> Option<Usage> {
    let fields = Fields::open(node, "cost", &["tokens", "cost_micro_usd"], &[], d)?;
    let amount = |key: &str, d: &mut Diagnostics| match fields.get(key) {
        Some(node) => count(node, key, COST_MAX, d),
        None => Some(0),
    };
    let (tokens, cost_micro_usd) = (amount("tokens", d), amount("cost_micro_usd", d));
    Some(Usage { tokens: tokens?, cost_micro_usd: cost_micro_usd? })
}
