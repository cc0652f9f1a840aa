//! What a call costs, what has to be done with it, and how it ends.

use assent_ledger::hash::Hash;

use super::{numbered, words};
use crate::codec::{List, Pair, Text, record};
use crate::limits::{NAME_BYTES_MAX, TEXT_BYTES_MAX};

/// Most names and values in one list.
pub const PAIRS_MAX: usize = 32;
// The response to an outcome lists the missing obligations, of which version 12 could store twice the limit.
const _: () = assert!(2 * crate::limits::OBLIGATIONS_MAX <= PAIRS_MAX);
/// Names and values.
pub type Pairs = List<Pair<Text<TEXT_BYTES_MAX>, Text<TEXT_BYTES_MAX>>, PAIRS_MAX>;

words! {
    /// How an execution ended. The numbers are stored.
    pub enum Completion {
        /// As it should.
        Success = 1, "success";
        /// It failed.
        Failure = 2, "failure";
        /// Nobody knows: it may have happened.
        Unknown = 3, "unknown";
        /// Whoever let it run does not get to see how it ends, such as a proxy.
        NotObserved = 4, "not-observed";
        /// It has paused before its end, and an identical call can resume it.
        Suspended = 5, "suspended";
        /// The executor infers a failure from a response. Only a report has this status: its entry has `Failure` and the code `FAILURE_PRESUMED`.
        PresumedFailure = 6, "presumed-failure";
    }

    /// What became of a decision that does not wait any more.
    pub enum Ended {
        /// Nobody redeemed it in time.
        Expired = 1, "expired";
        /// It was redeemed, and its outcome is known.
        Redeemed = 2, "redeemed";
    }
}

numbered! { Completion, Ended }

record! {
    /// What something uses.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
    pub struct Usage {
        /// Tokens.
        pub tokens: u64,
        /// Millionths of a US dollar.
        pub cost_micro_usd: u64,
    }

    /// Something that the enforcement point has to do.
    #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
    pub struct Obligation {
        /// What, such as `audit_log` or `redact`.
        pub kind: String as Text<NAME_BYTES_MAX>,
        /// Whether the call must not run without it.
        pub required: bool,
        /// How, as the bundle says: names and values.
        pub params: Vec<(String, String)> as Pairs,
    }

    /// An obligation that was fulfilled.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Fulfilled {
        /// Which kind.
        pub kind: String as Text<TEXT_BYTES_MAX>,
        /// Digest of the proof, which the executor keeps.
        pub proof: Hash,
    }

    /// An amount that is set aside of a budget.
    #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
    pub struct Reservation {
        /// The budget's key within the tenant's state.
        pub budget: String as Text<TEXT_BYTES_MAX>,
        /// How much, in the budget's unit.
        pub amount: u64,
    }
}
