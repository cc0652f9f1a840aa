//! The records of a call's lifecycle, from kernel version 13 on.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::counters::Amount;
use super::recent_calls::CallDigest;
use crate::codec::{Appended, Bytes, List, Pair, Plain, Text, record};
use crate::limits::{
    BUDGETS_PER_CALL_MAX, END_USER_BYTES_MAX, INDEXED_APPROVALS_MAX, INDEXED_CALLS_MAX, NAME_BYTES_MAX,
    PAYLOAD_BYTES_MAX, SUSPENDED_CALLS_MAX,
};
use crate::state::{Record, StateKey, StateRead};
use crate::terms::approval::Binding;

/// Most payloads that a call keeps.
pub(crate) const RETAINED_PAYLOADS_MAX: usize = 8;

record! {
    /// The state of an allowed call that its outcome or its resumption needs. It is the default for a decision before version 13.
    #[derive(Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct CallProgress {
        /// The call's id.
        pub id: String as Text<NAME_BYTES_MAX>,
        /// Roles and bytes of the payloads that it keeps.
        pub payloads: Vec<(String, Vec<u8>)> as List<Pair<Text<NAME_BYTES_MAX>, Bytes<PAYLOAD_BYTES_MAX>>, RETAINED_PAYLOADS_MAX>,
        /// Whether one of its decision's payloads was erased. It then keeps none, and cannot be resumed.
        pub is_erased: bool,
        /// How often it was suspended.
        pub suspensions: u32,
        /// While it is suspended: the deadline for resuming it.
        pub suspended_until: Option<Time>,
        /// The digest of the policy that was in force when it was last suspended.
        pub policy: Option<Hash>,
        /// In a decision that resumes the call: the credential that ran it before.
        pub executor: Option<String> as Text<NAME_BYTES_MAX>,
        /// Whether it was ever redeemed under an executor's name, as by a gateway.
        pub has_named_executor: bool,
        /// Whether its outcome was reported as unknown since it was last redeemed.
        pub has_unknown_outcome: bool,
        /// Whether its decision has the payload `facts`, even if that was erased.
        pub uses_facts: bool as Appended,
    }

    /// The state of an approval that [`ApprovalRecord`](super::ApprovalRecord) has no field for.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct ApprovalDetailsRecord {
        /// The conversation that it is restricted to.
        pub binding: Option<Binding>,
        /// Whether it was granted under version 13 or later, so that its last vote has charged nothing.
        pub is_grant: bool,
        /// Whether its first vote has modified the call. A modification may also come from an earlier approval.
        pub is_modified: bool,
        /// Position of the latest question.
        pub question: Option<Seq>,
        /// Position of the answer to that question.
        pub answer: Option<Seq>,
        /// The digest of its call, while that is stored. One tick can end hundreds of approvals, and must not parse their calls.
        pub call: Option<Hash>,
        /// Position of the decision with which its call began to wait; 0 if that was before version 13.
        pub began: Seq,
        /// The digest of the facts that its call's decision has relied on; zeros if that has no payload `facts`.
        pub facts: Hash as Appended,
        /// It must be the default without `facts`, which precedes it in the encoding.
        pub(crate) derived: DerivedDetails as Appended,
    }

    /// What else an approval takes from the payload `facts`.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub(crate) struct DerivedDetails {
        /// The budgets that its approvers were asked to exceed.
        pub(crate) exceeds: Vec<ExceededBudget> as List<Plain, BUDGETS_PER_CALL_MAX>,
        /// See [`StateWrite::salt`](crate::state::StateWrite::salt).
        pub(crate) salt: Hash,
    }

    /// A budget that a call would exceed.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub(crate) struct ExceededBudget {
        pub(crate) id: String as Text<NAME_BYTES_MAX>,
        /// Whose it is, counted from 0: a delegated call is charged to several subjects.
        pub(crate) holder: u64,
        pub(crate) left: Amount,
    }

    /// The end users who have an approval or a refusal of one call. It keeps their names, and digests of them, out of the state's keys.
    #[derive(Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct EndUsersRecord {
        /// Each end user with a random alias.
        pub aliases: Vec<(String, String)> as List<Pair<Text<END_USER_BYTES_MAX>, Text<NAME_BYTES_MAX>>, INDEXED_APPROVALS_MAX>,
    }

    /// The calls of a run that have started and have no known outcome.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct OpenCallsRecord {
        /// Those that can be resumed: each call's digest and the position of its latest decision.
        pub suspended: Vec<(CallDigest, Seq)> as List<Pair<Plain, Plain>, SUSPENDED_CALLS_MAX>,
        /// The latest decision of each call. It lacks calls that started before version 13 or while it was full.
        pub started: Vec<Seq> as List<Plain, INDEXED_CALLS_MAX>,
    }
}

impl CallProgress {
    /// The bytes of a payload that it keeps.
    pub(crate) fn payload(&self, role: &str) -> Option<&[u8]> {
        self.payloads.iter().find(|(known, _)| known == role).map(|(_, bytes)| bytes.as_slice())
    }

    /// Replaces a payload if it keeps one of that role.
    pub(crate) fn replace_payload(&mut self, role: &str, bytes: &[u8]) {
        self.payloads.iter_mut().filter(|(known, _)| known == role).for_each(|(_, known)| *known = bytes.to_vec());
    }
}

impl ApprovalDetailsRecord {
    /// The details of an approval; the default if it has none.
    pub fn of(state: &impl StateRead, tenant: &TenantId, approval: &str) -> ApprovalDetailsRecord {
        match state.named(StateKey::ApprovalDetails, tenant, &[approval]).as_deref() {
            Some(Record::ApprovalDetails(known)) => known.clone(),
            _ => ApprovalDetailsRecord::default(),
        }
    }
}

impl OpenCallsRecord {
    pub(crate) fn of(state: &impl StateRead, tenant: &TenantId, run_id: &str) -> OpenCallsRecord {
        match state.named(StateKey::OpenCalls, tenant, &[run_id]).as_deref() {
            Some(Record::OpenCalls(known)) => known.clone(),
            _ => OpenCallsRecord::default(),
        }
    }
}

// Payload text must not reach a log.
impl core::fmt::Debug for CallProgress {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("CallProgress")
            .field("id", &self.id)
            .field("suspensions", &self.suspensions)
            .finish_non_exhaustive()
    }
}

impl core::fmt::Debug for EndUsersRecord {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "EndUsersRecord({})", self.aliases.len())
    }
}
