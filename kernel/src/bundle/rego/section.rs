//! The `rego` section of a bundle, and the policy's vote among the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::mapping::InputMapping;
use super::readings::Evaluation;
use super::shape::{self, ResultShape};
use super::{ENTRYPOINT, RegoDecision, RegoError, RegoInput, RegoPolicy, RegoRun, RegoTool, RegoVote, depth, limits};
use crate::bundle::call::{Call, Seen};
use crate::bundle::combine::Votes;
use crate::bundle::compiled::CompiledBundle;
use crate::bundle::error::{BundleError, BundleErrorKind, Diagnostics, LintKind, Position};
use crate::bundle::fields::{Fields, list, literal, text, wrong_type};
use crate::bundle::limits::{OBLIGATION_BYTES_MAX, OBLIGATION_PARAMS_MAX, OBLIGATIONS_MAX};
use crate::bundle::obligation::{params_bytes, read_kind};
use crate::bundle::source::{Node, NodeKind};
use crate::bundle::{ErrorCause, Facts, Obligation, Replacement, Tool, Work};
use crate::reason::ReasonCode;
use crate::value::{Object, Value};
use crate::verdict::Verdict;

const KEYS: [&str; 6] = ["entrypoint", "modules", "data", "obligations", "result", "input"];

/// Modules and data that come from files beside the bundle's YAML.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(in crate::bundle) struct Files {
    /// Name and source of each module.
    pub(in crate::bundle) modules: Vec<(String, String)>,
    /// The data document.
    pub(in crate::bundle) data: Option<Object>,
    /// Warnings about the data files.
    pub(in crate::bundle) warnings: Vec<String>,
}

/// Reads the section and compiles it together with the files; `None` when there is no policy, or an error was reported.
pub(in crate::bundle) fn read(
    node: Option<&Node>,
    files: &Files,
    tools: &BTreeMap<Arc<str>, Tool>,
    d: &mut Diagnostics,
) -> Option<RegoPolicy> {
    let mut at = Position { line: 1, column: 1 };
    let mut entry = ENTRYPOINT;
    let mut modules: Vec<(&str, &str)> = files.modules.iter().map(|(file, text)| (&**file, &**text)).collect();
    let mut data = files.data.clone();
    let mut kinds: Vec<Arc<str>> = Vec::new();
    let (mut shape, mut mapping) = (None, None);
    if let Some(node) = node {
        at = node.at;
        let fields = Fields::open(node, "rego", &KEYS, &[], d)?;
        if let Some(node) = fields.get("entrypoint") {
            entry = text(node, "entrypoint", d)?;
        }
        if let Some(node) = fields.get("result") {
            if fields.get("entrypoint").is_some() {
                let message = "`result` and `entrypoint` both name the rules to evaluate";
                d.error_hint(node.at, BundleErrorKind::Duplicate, message, "keep one of them");
            }
            shape = Some(ResultShape::read(node, d)?);
        }
        if let Some(node) = fields.get("input") {
            mapping = Some(Arc::new(InputMapping::read(node, d)?));
        }
        if let Some(node) = fields.get("data") {
            data = read_data(node, data, d);
        }
        let own = fields.get("obligations").map_or(&[][..], |node| list(node, "obligations", OBLIGATIONS_MAX, d));
        kinds.extend(own.iter().filter_map(|item| read_kind(item, d)));
        let items = fields.items("modules", limits::MODULES_MAX, d);
        modules.extend(items.iter().filter_map(|item| read_module(item, d)));
    } else if modules.is_empty() {
        return None;
    }
    match RegoPolicy::compile_as(entry, shape, &modules, data.as_ref(), d.meaning, d.shared.as_ref()) {
        Ok((policy, survey)) => {
            if policy.features.has_with || policy.features.has_late_import {
                d.needs_version(13);
            }
            let reads_declaration = survey.reads_declaration(mapping.as_deref());
            let spellings = Arc::new(survey.arguments.spellings(&survey.rules, mapping.as_deref(), data.as_ref()));
            let names = Arc::new(spellings.names().map(Box::from).collect());
            let policy = RegoPolicy { kinds: kinds.into(), mapping, reads_declaration, spellings, names, ..policy };
            super::lint::lint(&policy, &survey, tools, at, d);
            files.warnings.iter().for_each(|warning| d.lint(at, LintKind::RegoDifference, warning.clone()));
            Some(policy)
        }
        Err(errors) => {
            errors.iter().for_each(|error| report(error, at, d));
            None
        }
    }
}

/// Reports modules that are too deep or too slow to compile, and leaves all other errors to [`read`].
pub(in crate::bundle) fn check_depth(node: Option<&Node>, files: &Files, d: &mut Diagnostics) {
    let ignored = &mut Diagnostics::of(d.meaning);
    let fields = node.and_then(|node| Fields::open(node, "rego", &KEYS, &[], ignored));
    let shape = fields.as_ref().and_then(|fields| ResultShape::read(fields.get("result")?, ignored));
    let generated = shape.map(|shape| shape.module());
    let items = fields.map_or(&[][..], |fields| fields.items("modules", limits::MODULES_MAX, ignored));
    let inline = items.iter().filter_map(|item| read_module(item, ignored));
    let inline = inline.chain(generated.as_deref().map(|source| (shape::FILE, source)));
    let modules: Vec<_> = files.modules.iter().map(|(file, text)| (&**file, &**text)).chain(inline).collect();
    for error in depth::check(&modules).err().unwrap_or_default() {
        report(&error, node.map_or(Position { line: 1, column: 1 }, |node| node.at), d);
    }
}

fn report(error: &RegoError, at: Position, d: &mut Diagnostics) {
    let place = format!("{}:{}:{}: {}", error.file, error.line, error.column, error.message);
    match &error.hint {
        Some(hint) => d.error_hint(at, BundleErrorKind::InvalidValue, place, hint),
        None => d.error(at, BundleErrorKind::InvalidValue, place),
    }
}

fn read_module<'n>(node: &'n Node, d: &mut Diagnostics) -> Option<(&'n str, &'n str)> {
    let fields = Fields::open(node, "a module", &["file", "source"], &[], d)?;
    let file = fields.required("file", d).and_then(|node| text(node, "file", d));
    let source = fields.required("source", d).and_then(|node| match &node.kind {
        NodeKind::Scalar { text, .. } => Some(text.as_str()),
        _ => {
            wrong_type(node, "source", "a string", d);
            None
        }
    });
    file.zip(source)
}

fn read_data(node: &Node, files: Option<Object>, d: &mut Diagnostics) -> Option<Object> {
    if files.is_some() {
        let message = "the data is defined twice: here and in the bundle's data file";
        d.error_hint(node.at, BundleErrorKind::Duplicate, message, "keep one of them");
    }
    match literal(node, "data", d)? {
        Value::Object(data) => Some(data),
        _ => {
            wrong_type(node, "data", "a mapping", d);
            None
        }
    }
}

impl CompiledBundle {
    /// The policy's vote on a call, with what is left to spend.
    pub(in crate::bundle) fn rego_vote(&self, call: &Call<'_>, facts: &impl Facts, work: &Work) -> RegoVote {
        let Some(policy) = &self.rego else { return RegoVote::Absent };
        if work.rego() == 0 {
            return RegoVote::BudgetExhausted;
        }
        self.evaluate_rego(policy, call, facts, work).vote
    }

    fn evaluate_rego(&self, policy: &RegoPolicy, call: &Call<'_>, facts: &impl Facts, work: &Work) -> Evaluation {
        // Only this bundle's own declaration counts, so that a tenant cannot hide an argument from the baseline.
        let (declared, budgets) = (self.tool(call.tool.name()), (work.rego(), work.cross_check.get()));
        let evaluation = with_input(call, facts, |input| policy.eval_readings((input, declared), facts, budgets));
        work.spend_rego(evaluation.spent, evaluation.checked);
        evaluation
    }

    /// An estimate of the memory that its compiled Rego takes, without patterns.
    pub fn rego_bytes(&self) -> usize {
        self.rego.as_ref().map_or(0, |policy| policy.programs.bytes())
    }

    /// Refuses Rego that compiles only for the kernel versions before 13.
    pub(crate) fn check_rego(&self) -> Result<(), Vec<BundleError>> {
        let Some(error) = self.rego.as_ref().and_then(RegoPolicy::unsupported) else { return Ok(()) };
        let mut d = Diagnostics::of(self.meaning);
        report(error, Position { line: 1, column: 1 }, &mut d);
        Err(d.errors)
    }

    /// Whether its Rego needs kernel version 12: it declares a result, maps the input or calls `glob.match`.
    pub fn has_extended_rego(&self) -> bool {
        self.rego.as_ref().is_some_and(RegoPolicy::is_extended)
    }

    /// What the policy returns for a call, in lines for `explain`.
    pub(in crate::bundle) fn explain_rego(&self, call: &Call<'_>, facts: &impl Facts) -> Vec<String> {
        let Some(policy) = &self.rego else { return Vec::new() };
        let mut lines = with_input(call, facts, |input| policy.explain(input, facts, limits::BUDGET_DEFAULT));
        let Evaluation { vote, converted, .. } = self.evaluate_rego(policy, call, facts, &Work::default());
        lines.extend(converted.iter().map(|(path, value)| {
            let (path, value) = (path.escape_debug(), super::vote::shown(value));
            format!("rego: a server may read `{path}` as {value}, for which the result is stricter; if it does not, declare the argument's type")
        }));
        if let RegoVote::Vote(decision) = vote {
            for obligation in &decision.obligations {
                let fault = match params(&obligation.params) {
                    _ if !is_known(&obligation.kind, &policy.kinds) => {
                        "is neither built in nor listed in `rego.obligations`"
                    }
                    None => "has parameters that are too large, or are not scalars or lists of scalars",
                    Some(_) => continue,
                };
                lines.push(format!("rego: the obligation `{}` {fault}", obligation.kind.escape_debug()));
            }
        }
        lines
    }

    /// Adds the policy's vote to the others; a bundle without a policy abstains.
    pub(in crate::bundle) fn rego_votes(
        &self,
        seen: &Seen<'_>,
        facts: &impl Facts,
        work: &Work,
        votes: &mut Votes<'_>,
    ) {
        match self.rego_vote(&seen.compared(), facts, work) {
            RegoVote::Absent => {}
            RegoVote::Undefined => votes.deny(ReasonCode::RegoUndefined),
            RegoVote::Error => votes.error(ErrorCause::Rego),
            RegoVote::BudgetExhausted => votes.deny(ReasonCode::PolicyBudget),
            RegoVote::Vote(decision) => {
                let kinds = self.rego.as_ref().map_or(&[][..], |policy| &policy.kinds);
                vote(decision, kinds, &seen.written(), votes);
            }
        }
    }
}

/// A kind gets into the leaf: one that was not written in the bundle could be made of arguments.
fn is_known(kind: &str, kinds: &[Arc<str>]) -> bool {
    Obligation::is_kind(kind) && (!Obligation::is_own(kind) || kinds.iter().any(|own| **own == *kind))
}

fn vote(decision: RegoDecision, kinds: &[Arc<str>], call: &Call<'_>, votes: &mut Votes<'_>) {
    votes.explain(decision.reasons);
    for obligation in &decision.obligations {
        match params(&obligation.params).filter(|_| is_known(&obligation.kind, kinds)) {
            Some(params) => votes.oblige(Obligation {
                kind: obligation.kind.as_str().into(),
                required: obligation.required,
                params,
                made: true,
            }),
            None => votes.error(ErrorCause::Rego),
        }
    }
    match (decision.verdict, decision.compute) {
        (Verdict::Allow, _) => votes.agree(ReasonCode::RegoAllowed),
        (Verdict::Escalate, _) => votes.ask(ReasonCode::ApprovalRequired),
        (Verdict::Compute, Some(compute)) => {
            let mut members: Vec<(String, Value)> = call
                .args
                .iter()
                .filter(|(name, _)| compute.set.get(name).is_none() && !compute.remove.iter().any(|r| r == name))
                .map(|(name, value)| (name.to_owned(), value.clone()))
                .collect();
            members.extend(compute.set.iter().map(|(name, value)| (name.to_owned(), value.clone())));
            match Object::new(members).ok() {
                Some(args) => {
                    let tool = compute.tool.as_deref().map(Arc::from);
                    votes.compute(Replacement { tool, args }, call);
                }
                None => votes.error(ErrorCause::Rego),
            }
        }
        (Verdict::Deny | Verdict::Compute, _) => votes.deny(ReasonCode::RegoDenied),
    }
}

/// Parameters as an obligation carries them: names and texts, a list as one pair for each item.
fn params(object: &Object) -> Option<Vec<(Arc<str>, Arc<str>)>> {
    let mut out: Vec<(Arc<str>, Arc<str>)> = Vec::new();
    for (name, value) in object.iter() {
        let items = match value {
            Value::Array(items) => items.as_slice(),
            _ => core::slice::from_ref(value),
        };
        for item in items {
            let text: Arc<str> = match item {
                Value::String(text) => text.as_str().into(),
                Value::Number(number) => number.text().into(),
                Value::Bool(bool) => if *bool { "true" } else { "false" }.into(),
                Value::Null | Value::Array(_) | Value::Object(_) => return None,
            };
            out.push((name.into(), text));
        }
    }
    (out.len() <= OBLIGATION_PARAMS_MAX && params_bytes(&out) <= OBLIGATION_BYTES_MAX).then_some(out)
}

/// Calls `then` with the input document of a call.
fn with_input<T>(call: &Call<'_>, facts: &impl Facts, then: impl FnOnce(&RegoInput<'_>) -> T) -> T {
    let situation = facts.situation();
    let actions: Vec<&str> = call.tool.actions().collect();
    let taint: Vec<&str> = situation.call_taint.union(situation.run_taint).iter().map(|s| s.name()).collect();
    let chain: Vec<&str> = situation.chain.iter().map(String::as_str).collect();
    let labels: Vec<&str> = situation.labels.iter().map(String::as_str).collect();
    let input = RegoInput {
        tool: RegoTool {
            name: call.tool.name(),
            class: call.tool.class(),
            actions: &actions,
            category: call.tool.category(),
            risk_tier: call.tool.risk_tier(),
        },
        subject: call.subject,
        chain: &chain,
        environment: situation.environment,
        args: call.args,
        run: RegoRun {
            calls: situation.run.calls,
            denied: situation.run.denied,
            egress: situation.run.egress,
            sensitive_reads: situation.run.sensitive_reads,
            mode: situation.mode,
        },
        taint: &taint,
        risk_milli: situation.risk_milli,
        labels: &labels,
        time_ns: situation.now.0.saturating_mul(1_000),
    };
    then(&input)
}
