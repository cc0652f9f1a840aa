//! Calls that wait for people. An approval stays after it was answered, so that it is used once.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use crate::codec::{CodecError, Form, List, Plain, Reader, Text, Writer, record};
use crate::limits::{
    APPROVAL_ROLES_MAX, APPROVERS_MAX, CHAIN_MAX, CONDITION_BYTES_MAX, CONDITION_PAYLOADS_MAX, CONDITIONS_MAX,
    NAME_BYTES_MAX, SUBJECT_BYTES_MAX,
};
use crate::terms::approval::ApprovalStatus;

record! {
    /// An approval.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ApprovalRecord {
        /// How far it has come.
        pub status: ApprovalStatus,
        /// The decision that the caller got: its answer is what this approval changes.
        pub decision: String as Text<NAME_BYTES_MAX>,
        /// Whose call it is.
        pub subject: String as Text<SUBJECT_BYTES_MAX>,
        /// On whose behalf, from the nearest to the origin.
        pub chain: Vec<String> as List<Text<SUBJECT_BYTES_MAX>, CHAIN_MAX>,
        /// The run.
        pub run_id: Option<String> as Text<NAME_BYTES_MAX>,
        /// The environment.
        pub environment: String as Text<NAME_BYTES_MAX>,
        /// The tool.
        pub tool: String as Text<NAME_BYTES_MAX>,
        /// The policy that asked for it, as of `policy_hash`; under another one it is void.
        pub policy: Hash,
        /// Roles of which each must be held by one of those who agree; empty: any approver.
        pub roles: Vec<String> as List<Text<NAME_BYTES_MAX>, APPROVAL_ROLES_MAX>,
        /// How many have to agree.
        pub required: u32,
        /// Arguments that an approver may change; empty: any; `(none)`: none.
        pub fields: Vec<String> as List<Text<NAME_BYTES_MAX>, APPROVAL_ROLES_MAX>,
        /// From when on it is too late.
        pub expires: Time,
        /// Who has agreed to the call as it stands.
        pub votes: Vec<Vote> as List<Plain, APPROVERS_MAX>,
        /// What those who agreed have set as a condition, each once.
        pub conditions: Vec<String> as List<Text<CONDITION_BYTES_MAX>, CONDITIONS_MAX>,
    }

    /// The payloads that an approval's conditions came from. Erasing any of them removes the conditions and the call.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct ConditionPayloadsRecord {
        /// Their commitments.
        pub payloads: Vec<Hash> as List<Plain, CONDITION_PAYLOADS_MAX>,
    }

    /// The conditions of an approved decision, kept for retries until its request is forgotten or its payload is erased.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct DecisionConditionsRecord {
        /// Commitment of the decision's payload `conditions`.
        pub payload: Hash,
        /// The conditions.
        pub conditions: Vec<String> as List<Text<CONDITION_BYTES_MAX>, CONDITIONS_MAX>,
    }

    /// One person's agreement.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Vote {
        /// Who.
        pub approver: String as Text<SUBJECT_BYTES_MAX>,
        /// In which of the roles that are asked for.
        pub roles: Vec<String> as List<Text<NAME_BYTES_MAX>, APPROVAL_ROLES_MAX>,
        /// Name of the credential with which the person agreed.
        pub credential: String as Text<NAME_BYTES_MAX>,
        /// Position of the answer's entry.
        pub seq: Seq,
    }

    /// The approval that stands for a call: one that it waits for, or one that was given and is not used yet.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct StandingApprovalRecord {
        /// The approval.
        pub approval: String as Text<NAME_BYTES_MAX>,
        /// From when on it is of no use.
        pub expires: Time,
        /// Position of the last decision that it allowed. Only that one can be redeemed, and then the approval is used.
        pub decision: Option<Seq>,
    }

    /// A person's refusal of a call. The message for the agent stays in the payload of the refusal's entry, where it can be erased.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RefusedCallRecord {
        /// The approval that was refused.
        pub approval: String as Text<NAME_BYTES_MAX>,
        /// The policy that asked for it; under another one the call may open an approval again.
        pub policy: Hash,
        /// Position of the refusal's entry.
        pub entry: Seq,
        /// When it ends.
        pub expires: Time,
    }

    /// That a decision may be redeemed because people have approved its call.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ApprovedDecisionRecord {
        /// The call, as of `digest_of_approved`.
        pub call: Hash,
        /// Whose call it is, from kernel version 12 on.
        pub tenant: Option<TenantId> as AppendedTenant,
    }
}

/// A tenant at the end of a record that earlier versions wrote without it.
struct AppendedTenant;

impl Form<Option<TenantId>> for AppendedTenant {
    fn write(value: &Option<TenantId>, w: &mut Writer) {
        value.iter().for_each(|tenant| w.text(tenant.as_str()));
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<Option<TenantId>, CodecError> {
        if r.left().is_empty() { Ok(None) } else { r.tenant(what).map(Some) }
    }
}
