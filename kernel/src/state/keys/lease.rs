//! Capabilities that subjects hold for a time, granted or passed on, and what each subject holds and waits for.

use assent_ledger::ids::{Seq, Time};

use super::message::pair_text;
use crate::codec::{Bytes, List, Text, choice, record};
use crate::limits::{
    CHAIN_MAX, INDEXED_APPROVALS_MAX, LEASE_ACTIONS_MAX, LEASE_CONSTRAINTS_BYTES_MAX, LEASES_PER_SUBJECT_MAX,
    NAME_BYTES_MAX, SUBJECT_BYTES_MAX,
};

record! {
    /// A lease.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct LeaseRecord {
        /// Who may use it.
        pub holder: String as Text<SUBJECT_BYTES_MAX>,
        /// The run to which it is bound; `None` holds in every run of the holder.
        pub run_id: Option<String> as Text<NAME_BYTES_MAX>,
        /// The environment in whose bundle it lies.
        pub environment: String as Text<NAME_BYTES_MAX>,
        /// The class of tools.
        pub class: String as Text<NAME_BYTES_MAX>,
        /// The actions; `*` alone is every action that the bundle's capability covers.
        pub actions: Vec<String> as List<Text<NAME_BYTES_MAX>, LEASE_ACTIONS_MAX>,
        /// What arguments must satisfy besides.
        pub constraints: LeaseConstraints,
        /// How many calls are left.
        pub calls_left: u32,
        /// From when on it is worth nothing.
        pub expires: Time,
        /// Position of the entry that granted it: it dies when somebody in it is stopped later.
        pub granted: Seq,
        /// Whether it was revoked, or died with a quarantine.
        pub revoked: bool,
        /// The lease that it was passed on from; `None` for one that was granted, and for one passed on from a standing capability.
        pub parent: Option<String> as Text<NAME_BYTES_MAX>,
        /// Who passed it on, from the nearest to the origin; empty for one that was granted.
        pub chain: Vec<String> as List<Text<SUBJECT_BYTES_MAX>, CHAIN_MAX>,
    }

    /// The leases and the pending approvals of one subject, each in the order in which they came; or the leases that it holds from one other
    /// subject, which have a limit of their own. State is read by key only, so that the keys are listed here.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct LeaseIndexRecord {
        /// Ids of its leases. Dead ones leave when room is needed or their time comes.
        pub leases: Vec<String> as List<Text<NAME_BYTES_MAX>, LEASES_PER_SUBJECT_MAX>,
        /// Ids of the approvals that its calls wait for.
        pub approvals: Vec<String> as List<Text<NAME_BYTES_MAX>, INDEXED_APPROVALS_MAX>,
    }
}

choice! {
    /// What arguments must satisfy, beyond the bundle's own capability.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum LeaseConstraints {
        /// Nothing more.
        0 => None,
        /// JSON as `bundle` reads it.
        1 => Json(Vec<u8> as Bytes<LEASE_CONSTRAINTS_BYTES_MAX>),
        /// They were erased: nothing satisfies them.
        2 => Unknown,
    }
}

/// Stands for every action.
pub const ALL_ACTIONS: &str = "*";

impl LeaseRecord {
    /// On whose authority it rests: the subject whose capability in the bundle it narrows.
    pub fn authority(&self) -> &str {
        self.chain.last().unwrap_or(&self.holder)
    }

    /// Whether it covers these actions of a class.
    pub fn covers(&self, class: &str, actions: impl IntoIterator<Item = impl AsRef<str>>) -> bool {
        let every = self.actions.iter().any(|action| action == ALL_ACTIONS);
        self.class == class
            && (every || actions.into_iter().all(|action| self.actions.iter().any(|known| known == action.as_ref())))
    }
}

impl LeaseIndexRecord {
    /// The text of the key under which a holder's leases stand: its own, or those that the nearest in a chain passed on to it.
    pub fn text(holder: &str, chain: &[String]) -> String {
        chain.first().map_or_else(|| holder.to_owned(), |giver| pair_text(holder, giver))
    }

    /// Whether there is nothing to know.
    pub fn is_empty(&self) -> bool {
        self.leases.is_empty() && self.approvals.is_empty()
    }
}
