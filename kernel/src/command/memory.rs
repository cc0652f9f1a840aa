//! Memory: what agents keep for later, and what they retrieve from elsewhere.

use assent_ledger::ids::TenantId;

use super::field::{FieldRule, MediaType, Name, Payload, Stated, part};
use super::rows::commands;
use crate::codec::{List, Plain, choice};
use crate::limits::MEMORY_ITEMS_MAX;
use crate::refusal::Refusal;
use crate::taint::{Labels, TaintLabel};
use crate::terms::memory::Sensitivity;

commands! {
    /// A command about memory.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum MemoryCommand {
        /// Keeps a value.
        29 "memory-write" [Agent] Write(Box<MemoryWrite>);
        /// Asks for a value of the built-in store, or to query an external one.
        30 "memory-read" [Agent] Read(Box<MemoryRead>);
        /// Drops a value.
        31 "memory-forget" [Agent] Forget {
            /// Who, where.
            act: MemoryAct,
            /// The entry's name.
            key: String as Name,
        };
        /// Asks which of the items that an external query has found may be used.
        32 "memory-release" [Agent] Release(Box<MemoryRelease>);
        /// Keeps an entry or an external item from being read, or lets it be read again.
        43 "memory-quarantine" [Operator, TenantAdmin] Quarantine(MemoryQuarantine);
    }
}

part! {
    /// Who acts on which namespace.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct MemoryAct {
        /// The environment whose bundle decides; memory of another one is apart.
        pub environment: String as Name,
        /// The namespace.
        pub namespace: String as Name,
        /// The asserted subject; only honoured for tenant-wide credentials.
        pub subject: Option<String> as Stated,
        /// The run; `None` for the subject's implicit run.
        pub run_id: Option<String> as Name,
        /// The caller's trace.
        pub trace_id: Option<String> as Name,
    }

    /// A value that is to be kept.
    #[derive(Clone, PartialEq, Eq)]
    pub struct MemoryWrite {
        /// Who, where.
        pub act: MemoryAct,
        /// The entry's name: a name, never text of the value.
        pub key: String as Name,
        /// Media type of the value.
        pub content_type: String as MediaType,
        /// The exact bytes of the value, or of a reference to it.
        pub value: Vec<u8> as Payload,
        /// Whether the value lies elsewhere and the bytes are a reference (DARE's `payload_ref`).
        pub external: bool,
        /// How long it is to last, in seconds; `None` for as long as the namespace lets it.
        pub ttl_seconds: Option<u64>,
        /// Labels of the value, besides those of the run.
        pub labels: Vec<TaintLabel> as Labels,
        /// How sensitive the value is.
        pub classification: Sensitivity,
    }

    /// A value that is asked for.
    #[derive(Clone, PartialEq, Eq)]
    pub struct MemoryRead {
        /// Who, where.
        pub act: MemoryAct,
        /// Which.
        pub target: MemoryTarget,
        /// The highest classification that this use admits; `None` for the namespace's.
        pub clearance: Option<Sensitivity>,
    }

    /// What an external query has found.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct MemoryRelease {
        /// Who, where: as in the query.
        pub act: MemoryAct,
        /// Event id of the query's decision.
        pub query: String as Name,
        /// The items.
        pub items: Vec<RetrievedItem> as Items,
    }

    /// One item of an external store.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RetrievedItem {
        /// Its id in that store.
        pub id: String as Name,
        /// Labels of where it came from.
        pub labels: Vec<TaintLabel> as Labels,
        /// How sensitive it is.
        pub classification: Sensitivity,
    }

    /// An entry or an external item that is suspected, or cleared.
    #[derive(Clone, PartialEq, Eq)]
    pub struct MemoryQuarantine {
        /// The tenant.
        pub tenant: TenantId,
        /// The environment.
        pub environment: String as Name,
        /// The namespace.
        pub namespace: String as Name,
        /// The entry's name, or the external item's id.
        pub key: String as Name,
        /// Whether it is kept from being read.
        pub quarantined: bool,
        /// Why, in words; a payload of the entry.
        pub justification: Vec<u8> as Payload,
    }
}

choice! {
    /// What is read.
    #[derive(Clone, PartialEq, Eq)]
    pub enum MemoryTarget {
        /// An entry of the built-in store.
        1 => Key(String as Name),
        /// A query to an external store, whose results need a second decision.
        2 => Query {
            /// Media type.
            content_type: String as MediaType,
            /// The exact bytes.
            query: Vec<u8> as Payload,
        },
    }
}

impl FieldRule<MemoryTarget> for Plain {
    fn check(target: &MemoryTarget, _: &'static str) -> Result<(), Refusal> {
        match target {
            MemoryTarget::Key(key) => Name::check(key, "key"),
            MemoryTarget::Query { content_type, query } => {
                MediaType::check(content_type, "content_type")?;
                Payload::check(query, "query")
            }
        }
    }
}

impl core::fmt::Debug for MemoryWrite {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // Keys and values are the agents' data: a value's length is all that a log may show.
        write!(f, "MemoryWrite({}, {} bytes)", self.act.namespace, self.value.len())
    }
}

impl core::fmt::Debug for MemoryRead {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match &self.target {
            MemoryTarget::Key(_) => write!(f, "MemoryRead({})", self.act.namespace),
            MemoryTarget::Query { query, .. } => {
                write!(f, "MemoryRead({}, query of {} bytes)", self.act.namespace, query.len())
            }
        }
    }
}

impl core::fmt::Debug for MemoryQuarantine {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "MemoryQuarantine({}, {})", self.namespace, self.quarantined)
    }
}

/// What a query has found.
pub(crate) type Items = List<Plain, MEMORY_ITEMS_MAX>;
