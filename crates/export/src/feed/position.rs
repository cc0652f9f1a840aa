//! A feed's position: which entries it covers, and how far it has delivered them. Pure.

use std::collections::BTreeSet;
use std::fmt;

use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::Mark;
use serde::{Deserialize, Serialize};

/// The stored position of a feed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Position {
    /// The ledger's name.
    pub origin: String,
    pub scope: Scope,
    pub start: Start,
    pub cursor: Cursor,
}

/// The entries that a feed covers. A position is valid for one scope only: with a wider one, earlier entries would be missing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Scope {
    /// `None`: the whole ledger.
    pub tenant: Option<String>,
    /// Patterns of the types to deliver; empty: all types.
    pub types: BTreeSet<String>,
    /// Patterns of the types to omit.
    pub excluded_types: BTreeSet<String>,
}

/// The point at which a new feed begins.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Start {
    /// The first position.
    pub seq: u64,
    /// The earliest time.
    pub time: Option<Time>,
}

/// A feed's progress.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cursor {
    /// The last entry that was delivered or filtered out.
    pub last_entry: Option<Mark>,
    /// The position of the last entry that passed the filter.
    pub last_event_seq: Option<u64>,
}

/// Whether a type matches a pattern: the type itself, or a prefix followed by `*`.
pub fn matches(pattern: &str, kind: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == kind, |prefix| kind.starts_with(prefix))
}

impl Scope {
    /// Whether entries of a type are delivered.
    pub fn admits(&self, kind: &str) -> bool {
        let any = |patterns: &BTreeSet<String>| patterns.iter().any(|pattern| matches(pattern, kind));
        (self.types.is_empty() || any(&self.types)) && !any(&self.excluded_types)
    }

    /// Whether `entry` directly follows `last` in the hash chain of this scope.
    pub fn is_next(&self, last: &Mark, entry: &EntryView<'_>) -> bool {
        let link = if self.tenant.is_some() { entry.tprev } else { entry.prev };
        link.to_string() == last.leaf_hash
    }
}

/// The flags that select the scope.
impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.tenant {
            Some(tenant) => write!(f, "--tenant {tenant}")?,
            None => f.write_str("--all-tenants")?,
        }
        self.types.iter().try_for_each(|pattern| write!(f, " --type '{pattern}'"))?;
        self.excluded_types.iter().try_for_each(|pattern| write!(f, " --exclude-type '{pattern}'"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_is_a_whole_type_or_a_prefix_with_a_star_and_exclusions_win() {
        let scope = Scope {
            tenant: None,
            types: ["dare.*".to_owned(), "assent.run".to_owned()].into(),
            excluded_types: ["dare.tool.request".to_owned()].into(),
        };
        assert!(scope.admits("dare.policy.decision") && scope.admits("dare.tool.response"));
        assert!(!scope.admits("dare.tool.request") && !scope.admits("assent.run.opened"));
        assert!(Scope::default().admits("assent.run.opened"));
        let flags = "--all-tenants --type 'assent.run' --type 'dare.*' --exclude-type 'dare.tool.request'";
        assert_eq!(scope.to_string(), flags);
    }
}
