//! The conditions of a search, and how they apply to a shape.

use assent_ledger::ids::Time;

use crate::index::shape::{OTHERS, Outcome, Shape, Verdict};

/// Conditions that a call must all meet.
#[derive(Debug, Clone, Default)]
pub(crate) struct Filter {
    pub(crate) environment: Option<String>,
    pub(crate) agent: Option<String>,
    pub(crate) tool: Option<String>,
    pub(crate) rule: Option<String>,
    pub(crate) verdict: Option<Verdict>,
    pub(crate) outcome: Option<Outcome>,
    pub(crate) run: Option<String>,
    /// A run's id, part of the name of an agent, tool or rule, or the position of an entry.
    pub(crate) text: Option<String>,
    pub(crate) from: Option<Time>,
    /// Exclusive.
    pub(crate) until: Option<Time>,
}

/// Whether the calls of a shape meet a filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Match {
    No,
    /// The shape lacks a name that the filter tests, so only each call's own row can tell.
    Maybe,
    Yes,
}

impl Filter {
    /// Tests everything but run and time. `text` is the lower-case text to find in a name.
    pub(super) fn test(&self, shape: &Shape, text: Option<&str>) -> Match {
        let has_verdict = self.verdict.is_none_or(|verdict| match verdict {
            Verdict::Escalate if shape.waited => true,
            Verdict::Deny if shape.is_denied() => true,
            verdict => verdict == shape.verdict,
        });
        if !has_verdict || self.outcome.is_some_and(|outcome| outcome != shape.outcome) {
            return Match::No;
        }
        let one = std::slice::from_ref;
        let names = [
            (&self.agent, one(&shape.agent)),
            (&self.tool, one(&shape.tool)),
            (&self.rule, shape.rules.as_slice()),
            (&self.environment, one(&shape.environment)),
        ];
        let mut result = Match::Yes;
        for (wanted, names) in names {
            if let Some(wanted) = wanted {
                result = result.min(any(names.iter(), |name| name == wanted));
            }
        }
        match text {
            Some(text) if result != Match::No => {
                let names = [&shape.agent, &shape.tool].into_iter().chain(&shape.rules);
                result.min(any(names, |name| name.to_ascii_lowercase().contains(text)))
            }
            _ => result,
        }
    }
}

fn any<'a>(names: impl Iterator<Item = &'a String>, mut is_wanted: impl FnMut(&'a str) -> bool) -> Match {
    let mut result = Match::No;
    for name in names {
        if name == OTHERS {
            result = Match::Maybe;
        } else if is_wanted(name) {
            return Match::Yes;
        }
    }
    result
}
