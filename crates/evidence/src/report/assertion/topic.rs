//! The kinds of entries that an assertion can be about, and the words for each.

use crate::record::{Record, kind};

/// The entries that an assertion examines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    Calls,
    /// Both, because no clause applies only to calls.
    CallsAndMemory,
    /// One of [`OPERATIONS`].
    Memory(&'static str),
    Events,
}

/// The words after `memory`.
pub const OPERATIONS: [&str; 4] = ["access", "read", "write", "forget"];

impl Topic {
    pub const fn has_calls(self) -> bool {
        matches!(self, Topic::Calls | Topic::CallsAndMemory)
    }

    /// Whether it includes a memory access or an application event. A query and the release of its results read an external store.
    pub fn has(self, record: &Record) -> bool {
        match self {
            _ if record.kind == kind::APPLICATION_EVENT => self == Topic::Events,
            // These are an admin's interventions, which neither read nor change a value.
            _ if matches!(record.text("op"), "quarantine" | "restore") => false,
            Topic::CallsAndMemory | Topic::Memory("access") => true,
            Topic::Memory("read") => matches!(record.text("op"), "read" | "query" | "release"),
            Topic::Memory(operation) => operation == record.text("op"),
            Topic::Calls | Topic::Events => false,
        }
    }

    /// The singular and the plural.
    pub fn nouns(self) -> (&'static str, &'static str) {
        match self {
            Topic::Calls => ("call", "calls"),
            Topic::CallsAndMemory => ("call or memory access", "calls or memory accesses"),
            Topic::Memory("read") => ("memory read", "memory reads"),
            Topic::Memory("write") => ("memory write", "memory writes"),
            Topic::Memory("forget") => ("memory deletion", "memory deletions"),
            Topic::Memory(_) => ("memory access", "memory accesses"),
            Topic::Events => ("application event", "application events"),
        }
    }

    /// The preposition and the noun of an assertion's `name`, `agent` and `place`.
    pub const fn clauses(self) -> [(&'static str, &'static str); 3] {
        match self {
            Topic::Calls | Topic::CallsAndMemory => [("to", "tool"), ("by", "agent"), ("in", "environment")],
            Topic::Memory(_) => [("in", "namespace"), ("by", "agent"), ("in", "environment")],
            Topic::Events => [("of", "type"), ("by", "actor"), ("on", "target")],
        }
    }
}
