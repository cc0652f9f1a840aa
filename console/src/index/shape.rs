//! Shapes: the combinations of attributes by which calls are filtered and counted.
//!
//! A tenant has far fewer shapes than calls. A query matches its filter against the shapes in memory, and then reads only their calls or
//! their counts, so its cost does not depend on how rare the combination is.

use std::collections::{BTreeMap, HashMap};
use std::ops::AddAssign;
use std::sync::Arc;

use assent_calls::{CallRecord, CallState, Expiry};
use serde::{Deserialize, Serialize};

use super::limits::{SHAPES_MAX, UNDECLARED_SHAPES_MAX};

/// Replaces a name when a tenant has too many shapes. Names in entries are ASCII, so none can equal it.
pub(super) const OTHERS: &str = "… others";

/// A policy's verdict.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Verdict {
    Allow,
    #[default]
    Deny,
    Escalate,
    Compute,
}

impl Verdict {
    /// An unknown verdict counts as a denial.
    pub(super) fn named(name: &str) -> Verdict {
        match name {
            "allow" => Verdict::Allow,
            "escalate" => Verdict::Escalate,
            "compute" => Verdict::Compute,
            _ => Verdict::Deny,
        }
    }
}

/// The console's word for a call's state, which distinguishes the three ways to expire.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(
    rename_all = "kebab-case",
    expecting = "give the state of a call, such as denied or success, or void or unused"
)]
pub(crate) enum Outcome {
    Void,
    Unused,
    #[serde(untagged)]
    State(CallState),
}

impl Default for Outcome {
    fn default() -> Outcome {
        Outcome::State(CallState::default())
    }
}

impl Outcome {
    pub(crate) fn of(call: &CallRecord) -> Outcome {
        match (call.state, call.expiry) {
            (_, Some(Expiry::Void)) => Outcome::Void,
            // A call that was suspended has run in part.
            (_, Some(Expiry::Unused)) if !call.has_started() => Outcome::Unused,
            (state, _) => Outcome::State(state),
        }
    }
}

/// The attributes of a call, except its tenant, run and time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Shape {
    pub(super) environment: String,
    pub(super) agent: String,
    pub(super) tool: String,
    /// The rules of all its decisions, including a shadow rule.
    pub(super) rules: Vec<String>,
    /// Those of them that denied it. The others merely matched.
    #[serde(default)]
    pub(super) denied_by: Vec<String>,
    /// Whether a decision had more rules than its entry names.
    pub(super) has_more_rules: bool,
    pub(super) verdict: Verdict,
    pub(super) effective: Verdict,
    pub(super) waited: bool,
    pub(super) outcome: Outcome,
}

impl Shape {
    /// Whether the policy or an approver stopped the call.
    pub(super) fn is_denied(&self) -> bool {
        matches!(self.outcome, Outcome::State(CallState::Denied | CallState::Refused))
    }

    /// The counts for `calls` calls of this shape.
    pub(super) fn counts(&self, calls: u64) -> Counts {
        let only = |condition: bool| if condition { calls } else { 0 };
        let would_deny = self.verdict == Verdict::Deny && self.effective != Verdict::Deny;
        Counts { calls, denied: only(self.is_denied()), would_deny: only(would_deny), waited: only(self.waited) }
    }
}

/// Numbers of calls.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Counts {
    pub(super) calls: u64,
    pub(super) denied: u64,
    /// Denials that observe mode did not enforce.
    pub(super) would_deny: u64,
    pub(super) waited: u64,
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Counts) {
        self.calls += other.calls;
        self.denied += other.denied;
        self.would_deny += other.would_deny;
        self.waited += other.waited;
    }
}

/// The shapes of each tenant with their ids: a copy of the `shapes` table.
#[derive(Debug, Default)]
pub(super) struct Catalog {
    pub(super) tenants: BTreeMap<String, HashMap<Arc<Shape>, u32>>,
    /// Greater than every id.
    pub(super) next_id: u32,
}

impl Catalog {
    /// The id under which a call is indexed, or else the shape to add for it, which has fewer names if the tenant has too many shapes.
    pub(super) fn find(&self, tenant: &str, shape: &Shape, is_declared: bool) -> Result<u32, Box<Shape>> {
        let Some(shapes) = self.tenants.get(tenant) else { return Err(Box::new(shape.clone())) };
        if let Some(id) = shapes.get(shape) {
            return Ok(*id);
        }
        let mut shape = shape.clone();
        if shapes.len() >= if is_declared { SHAPES_MAX } else { UNDECLARED_SHAPES_MAX } {
            (shape.tool, shape.environment) = (OTHERS.to_owned(), OTHERS.to_owned());
        }
        if shapes.len() >= SHAPES_MAX {
            (shape.agent, shape.rules, shape.has_more_rules) = (OTHERS.to_owned(), vec![OTHERS.to_owned()], true);
            shape.denied_by.clear();
        }
        shapes.get(&shape).copied().ok_or_else(|| Box::new(shape))
    }

    pub(super) fn insert(&mut self, tenant: &str, shape: Shape, id: u32) {
        self.tenants.entry(tenant.to_owned()).or_default().insert(Arc::new(shape), id);
        self.next_id = self.next_id.max(id + 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outcome_is_the_name_of_a_state_or_of_a_way_to_expire() {
        let known = [
            ("void", Outcome::Void),
            ("unused", Outcome::Unused),
            ("not-observed", Outcome::State(CallState::NotObserved)),
        ];
        for (word, outcome) in known {
            assert_eq!(serde_json::to_value(outcome).unwrap(), word);
            assert_eq!(serde_json::from_value::<Outcome>(word.into()).unwrap(), outcome);
        }
        let error = serde_json::from_value::<Outcome>("not-started".into()).unwrap_err();
        assert!(error.to_string().contains("void or unused"), "{error}");
    }

    #[test]
    fn invented_tools_cannot_displace_declared_ones() {
        let shape = |tool: String| Shape { tool, agent: "agent".to_owned(), ..Shape::default() };
        let mut catalog = Catalog::default();
        for number in 0..UNDECLARED_SHAPES_MAX + 100 {
            if let Err(new) = catalog.find("acme", &shape(number.to_string()), false) {
                catalog.insert("acme", *new, catalog.next_id);
            }
        }
        assert_eq!(catalog.tenants["acme"].len(), UNDECLARED_SHAPES_MAX + 1);
        let pay = shape("pay".to_owned());
        assert_eq!(catalog.find("acme", &pay, true), Err(Box::new(pay.clone())));
        assert_eq!(catalog.find("other", &pay, false), Err(Box::new(pay)));
    }
}
