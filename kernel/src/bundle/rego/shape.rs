//! `rego.result`: the rules that make up a policy's result, and the vote that their values stand for.

use regorus::Value as Rego;

use super::limits::{REASON_BYTES_MAX, REASONS_MAX, RESULT_RULES_MAX};
use super::vote::{RegoDecision, RegoVote, shown};
use crate::bundle::error::{BundleErrorKind, Diagnostics};
use crate::bundle::fields::{Fields, one_or_many, text};
use crate::bundle::source::Node;
use crate::verdict::Verdict;

/// The name of the generated module that collects the declared rules.
pub(super) const FILE: &str = "rego.result";
/// The generated module's rule.
pub(super) const ENTRY: &str = "data.assent_declared_result.values";
/// The members of a message object that may contain its text.
const MESSAGE_KEYS: [&str; 4] = ["msg", "message", "reason", "description"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Allow,
    Deny,
    Escalate,
    Reason,
}

/// The declared rules, each with its role.
#[derive(Debug, Clone)]
pub(super) struct ResultShape(Vec<(Role, String)>);

impl ResultShape {
    pub(super) fn read(node: &Node, d: &mut Diagnostics) -> Option<ResultShape> {
        let roles =
            [("allow", Role::Allow), ("deny", Role::Deny), ("escalate", Role::Escalate), ("reason", Role::Reason)];
        let fields = Fields::open(node, "`result`", &roles.map(|(key, _)| key), &[], d)?;
        let mut rules = Vec::new();
        for (key, role) in roles {
            let Some(value) = fields.get(key) else { continue };
            for item in one_or_many(value, key, RESULT_RULES_MAX, d) {
                let path = text(item, key, d)?;
                if !super::is_rule_path(path) {
                    let hint = format!("write data, the package and the rule, such as data.authz.{key}");
                    d.error_hint(item.at, BundleErrorKind::InvalidValue, format!("`{path}` is not a rule path"), &hint);
                    return None;
                }
                rules.push((role, path.to_owned()));
            }
        }
        if fields.get("allow").is_none() && fields.get("deny").is_none() {
            if !rules.iter().any(|(role, _)| *role == Role::Escalate) {
                d.error(node.at, BundleErrorKind::MissingKey, "`result` needs a rule in `allow`, `deny` or `escalate`");
                return None;
            }
            d.needs_version(13);
        }
        Some(ResultShape(rules))
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(_, path)| path.as_str())
    }

    /// A module that evaluates all rules in one run. Each value is wrapped in an array, which is empty if the rule is undefined.
    pub(super) fn module(&self) -> String {
        let items: Vec<String> =
            self.paths().zip(0u32..).map(|(path, n)| format!("[v{n} | v{n} := {path}],\n")).collect();
        format!("package assent_declared_result\nvalues := [\n{}]\n", items.concat())
    }

    fn values<'a>(&'a self, collected: &'a Rego) -> impl Iterator<Item = (Role, &'a str, &'a Rego)> {
        let item = |value: &'a Rego, n: usize| match value {
            Rego::Array(items) => items.iter().nth(n).unwrap_or(&Rego::Undefined),
            _ => &Rego::Undefined,
        };
        self.0.iter().enumerate().map(move |(n, (role, path))| (*role, path.as_str(), item(item(collected, n), 0)))
    }

    /// The vote. Only `reason` may be undefined or of any type.
    pub(super) fn vote(&self, collected: &Rego) -> RegoVote {
        let (mut denied, mut escalated, mut undefined) = (false, false, false);
        let (mut denials, mut escalations, mut reasons) = (Vec::new(), Vec::new(), Vec::new());
        for (role, _, value) in self.values(collected) {
            match (role, value) {
                (Role::Reason, _) => reasons.extend(messages(value)),
                (_, Rego::Undefined) => undefined = true,
                _ if fault(role, value).is_some() => return RegoVote::Error,
                (Role::Allow, _) => denied |= *value != Rego::Bool(true),
                (Role::Deny, _) => {
                    denied |= fires(value);
                    denials.extend(findings(value));
                }
                (Role::Escalate, _) => {
                    escalated |= fires(value);
                    escalations.extend(findings(value));
                }
            }
        }
        let (verdict, mut all) = match (denied, escalated) {
            (true, _) => (Verdict::Deny, denials),
            _ if undefined => return RegoVote::Undefined,
            (_, true) => (Verdict::Escalate, escalations),
            _ => (Verdict::Allow, Vec::new()),
        };
        all.append(&mut reasons);
        all.truncate(REASONS_MAX);
        RegoVote::Vote(RegoDecision { verdict, reasons: all, obligations: Vec::new(), compute: None })
    }

    /// One line for each declared rule.
    pub(super) fn explain(&self, collected: &Rego) -> Vec<String> {
        let line = |(role, path, value): (Role, &str, &Rego)| match (value, fault(role, value)) {
            (Rego::Undefined, Some(_)) => format!(
                "rego: {path} is undefined, which denies; no definition applies (add a `default`), or two conflict"
            ),
            (Rego::Undefined, None) => format!("rego: {path} is undefined"),
            (_, Some(fault)) => format!("rego: {path} returned {}, which is not a decision: {fault}", shown(value)),
            (_, None) => format!("rego: {path} returned {}", shown(value)),
        };
        self.values(collected).map(line).collect()
    }
}

const fn fault(role: Role, value: &Rego) -> Option<&'static str> {
    match (role, value) {
        (Role::Reason, _) | (_, Rego::Bool(_)) => None,
        (Role::Allow, _) => Some("`result.allow` must be a boolean; append a member's name to the path to select it"),
        (_, Rego::Set(_) | Rego::Array(_) | Rego::Object(_)) => None,
        _ => Some("`result.deny` and `result.escalate` must be a boolean, set, array or object"),
    }
}

fn fires(value: &Rego) -> bool {
    match value {
        Rego::Set(items) => !items.is_empty(),
        Rego::Array(items) => !items.is_empty(),
        Rego::Object(members) => !members.is_empty(),
        other => *other != Rego::Bool(false),
    }
}

/// The messages of a deny or escalate rule. `deny[msg] if …` builds an object whose keys are the messages.
fn findings(value: &Rego) -> Vec<String> {
    match value {
        Rego::Object(members) if members.iter_sorted().all(|(_, value)| *value == Rego::Bool(true)) => {
            members.iter_sorted().take(REASONS_MAX).map(|(key, _)| message(key)).collect()
        }
        other => messages(other),
    }
}

/// The messages of a `reason`, which may have any type.
pub(super) fn messages(value: &Rego) -> Vec<String> {
    match value {
        Rego::Undefined | Rego::Null | Rego::Bool(_) => Vec::new(),
        Rego::String(text) if text.is_empty() => Vec::new(),
        Rego::Set(items) => items.iter_sorted().take(REASONS_MAX).map(message).collect(),
        Rego::Array(items) => items.iter().take(REASONS_MAX).map(message).collect(),
        other => vec![message(other)],
    }
}

/// Long messages are cut: their length must not change the verdict.
fn message(value: &Rego) -> String {
    let member = MESSAGE_KEYS.iter().map(|key| super::mapping::member(value, key));
    let text = core::iter::once(value).chain(member).find_map(|item| match item {
        Rego::String(text) => Some(text.as_ref().to_owned()),
        _ => None,
    });
    let mut text = text.unwrap_or_else(|| shown(value));
    let end = (0..=REASON_BYTES_MAX).rev().find(|end| text.is_char_boundary(*end));
    text.truncate(end.unwrap_or_default());
    text
}
