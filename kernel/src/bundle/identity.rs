//! The caller's verified identity in policy: `issuer` and `claims` in a rule's `match`, and the claims that conditions and Rego read.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::capability::SubjectPattern;
use super::cel::Cel;
use super::compiled::CompiledBundle;
use super::error::{BundleErrorKind, Diagnostics};
use super::fields::{Fields, names, one_or_many, text, wrong_type};
use super::layers::RuntimeRules;
use super::rules::Rule;
use super::source::{Node, NodeKind};
use crate::limits::{CLAIM_VALUES_MAX, ISSUERS_MAX};
use crate::terms::issuer::VerifiedIdentity;
use crate::value::{Object, Value};

/// Most patterns of one claim.
const PATTERNS_MAX: usize = 64;

/// The issuers and claims that a rule matches.
#[derive(Debug, Clone)]
pub(super) struct IdentityMatch {
    pub(super) issuers: Vec<Arc<str>>,
    claims: Vec<(String, Vec<SubjectPattern>)>,
}

impl IdentityMatch {
    /// Whether the caller has one of the issuers, and a matching value for each claim. A missing claim counts against the caller.
    pub(super) fn holds(&self, identity: Option<&VerifiedIdentity>, against_caller: bool) -> bool {
        let Some(identity) = identity.filter(|known| self.issuers.iter().any(|name| **name == *known.issuer)) else {
            return false;
        };
        self.claims.iter().all(|(name, patterns)| {
            let mut values = identity.claims.iter().filter(|(known, _)| known == name).peekable();
            (against_caller && values.peek().is_none())
                || values.any(|(_, value)| patterns.iter().any(|pattern| pattern.matches(value)))
        })
    }

    /// Reads the two keys of `match`.
    pub(super) fn read(fields: &Fields<'_>, d: &mut Diagnostics) -> Option<IdentityMatch> {
        let claims = fields.get("claims");
        let Some(issuer) = fields.get("issuer") else {
            let message = "`claims` needs `issuer`, because any issuer can give a claim the same name";
            d.error_hint(claims?.at, BundleErrorKind::InvalidValue, message, "add the issuer's name");
            return None;
        };
        let issuers = names(issuer, "issuer", ISSUERS_MAX, d).into_iter().map(|(_, name)| name).collect();
        Some(IdentityMatch { issuers, claims: claims.map(|node| read_claims(node, d)).unwrap_or_default() })
    }
}

fn read_claims(node: &Node, d: &mut Diagnostics) -> Vec<(String, Vec<SubjectPattern>)> {
    match &node.kind {
        NodeKind::Map(members) if (1..=CLAIM_VALUES_MAX).contains(&members.len()) => {
            members.iter().map(|(key, node)| (key.text.clone(), read_patterns(node, "a claim", d))).collect()
        }
        _ => {
            wrong_type(node, "claims", "a mapping from 1 to 32 claim names to patterns", d);
            Vec::new()
        }
    }
}

/// Reads exact values and prefixes that end in `*`.
pub(super) fn read_patterns(node: &Node, what: &str, d: &mut Diagnostics) -> Vec<SubjectPattern> {
    let mut patterns = Vec::new();
    for item in one_or_many(node, what, PATTERNS_MAX, d) {
        let Some(written) = text(item, &format!("{what}'s pattern"), d) else { continue };
        let prefix = written.strip_suffix('*');
        if prefix.unwrap_or(written).contains('*') {
            d.error(item.at, BundleErrorKind::InvalidValue, format!("{what}'s pattern has at most one *, at its end"));
        }
        patterns
            .push(prefix.map_or_else(|| SubjectPattern::Exact(written.into()), |it| SubjectPattern::Prefix(it.into())));
    }
    patterns
}

/// Each claim with the list of its values. The record does not distinguish a single value from a list of one.
pub(super) fn claims_object(claims: &[(String, String)]) -> Object {
    let mut lists: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for (name, value) in claims {
        lists.entry(name).or_default().push(Value::String(value.clone()));
    }
    let members = lists.into_iter().map(|(name, values)| (name.to_owned(), Value::Array(values)));
    Object::new(members.collect()).unwrap_or_default()
}

fn reads_identity(rule: &Rule) -> bool {
    rule.identity.is_some() || rule.condition.as_ref().is_some_and(Cel::reads_identity)
}

impl CompiledBundle {
    /// Whether a rule matches a verified identity, which needs kernel version 12.
    pub fn matches_identities(&self) -> bool {
        self.rules.iter().any(reads_identity)
    }
}

impl RuntimeRules {
    /// Whether a rule matches a verified identity, which needs kernel version 12.
    pub fn matches_identities(&self) -> bool {
        self.rules.iter().any(reads_identity)
    }
}
