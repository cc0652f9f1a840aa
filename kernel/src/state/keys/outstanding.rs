//! Decisions that may be redeemed, or were and are being carried out, and effects that must not happen twice.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::call::CallProgress;
use super::recent_calls::CallDigest;
use crate::codec::{Appended, List, Plain, Text, record};
use crate::limits::{
    BUDGETS_PER_CALL_MAX, CHAIN_MAX, NAME_BYTES_MAX, OBLIGATIONS_MAX, SUBJECT_BYTES_MAX, TEXT_BYTES_MAX,
};
use crate::taint::{Labels, TaintLabel};
use crate::terms::execution::{Obligation, Reservation};
use crate::terms::run::RunMode;

record! {
    /// A decision that may be redeemed, or was. It is gone when its outcome is known or its time is over; a redeemed one stays until its outcome
    /// is known, however long that takes.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct OutstandingRecord {
        /// Its tenant.
        pub tenant: TenantId,
        /// Its event id.
        pub decision_id: String as Text<TEXT_BYTES_MAX>,
        /// The run.
        pub run_id: String as Text<TEXT_BYTES_MAX>,
        /// Whose call it is.
        pub subject: String as Text<SUBJECT_BYTES_MAX>,
        /// On whose behalf, from the nearest to the origin.
        pub chain: Vec<String> as List<Text<SUBJECT_BYTES_MAX>, CHAIN_MAX>,
        /// The environment.
        pub environment: String as Text<TEXT_BYTES_MAX>,
        /// The tool that is to run.
        pub tool: String as Text<TEXT_BYTES_MAX>,
        /// `SHA-256(salt ‖ request hash)` of what is to run.
        pub commitment: Hash,
        /// Until when it can be redeemed.
        pub expires: Time,
        /// The only executor that can redeem it.
        pub audience: Option<String> as Text<NAME_BYTES_MAX>,
        /// What is set aside for it.
        pub reserved: Vec<Reservation> as List<Plain, BUDGETS_PER_CALL_MAX>,
        /// The leases that a call was taken from: the caller's, then those that it was passed on from. Each gets it back by itself, for one may
        /// have ended before the other.
        pub leases: Vec<String> as List<Text<NAME_BYTES_MAX>, { CHAIN_MAX + 1 }>,
        /// The effect's key, if the caller gave one.
        pub effect: Option<Hash>,
        /// What the executor has to do besides.
        pub obligations: Vec<Obligation> as List<Plain, OBLIGATIONS_MAX>,
        /// Labels of what the tool returns.
        pub output_labels: Vec<TaintLabel> as Labels,
        /// The run's mode when it was decided.
        pub mode: RunMode,
        /// How many calls it is nested in.
        pub depth: u32,
        /// How many calls were made in its execution.
        pub children: u32,
        /// Its redemption.
        pub redeemed: Option<RedeemedRecord>,
        /// The call whose repetitions its result belongs to, from kernel version 12 on; otherwise zeros.
        pub call: CallDigest as Appended,
        /// The call's id and what it keeps, from kernel version 13 on. `call` is never zeros then.
        pub progress: CallProgress as Appended,
    }

    /// Where kernel version 9 began. Earlier decisions keep their place in the state trie until they end, so that activating moves nothing.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct InOrderRecord {
        /// Decisions from this position on lie by their positions.
        pub from: Seq,
    }

    /// A redemption.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RedeemedRecord {
        /// Name of the credential that redeemed it, and may say what came of it.
        pub redeemer: String as Text<NAME_BYTES_MAX>,
        /// The redemption's entry.
        pub seq: Seq,
        /// When.
        pub time: Time,
    }

    /// An effect that must not happen twice, by the digest of subject, tool and the caller's key.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct EffectKeyRecord {
        /// The decision that allowed it.
        pub seq: Seq,
        /// Until when it is remembered.
        pub expires: Time,
    }
}

impl OutstandingRecord {
    /// Whether it was redeemed and its outcome is not known: an open intent.
    pub const fn is_open_intent(&self) -> bool {
        self.redeemed.is_some()
    }

    /// Whether it counts towards the quota `running_calls`: it has started, and has no outcome, not even an unknown one.
    pub const fn is_running(&self) -> bool {
        (self.redeemed.is_some() || self.progress.suspensions > 0) && !self.progress.has_unknown_outcome
    }

    /// Whether its executor has suspended it.
    pub const fn is_suspended(&self) -> bool {
        self.progress.suspended_until.is_some()
    }

    /// The call's id, which is that of its first decision.
    pub fn call_id(&self) -> &str {
        if self.progress.id.is_empty() { &self.decision_id } else { &self.progress.id }
    }

    /// Whether it is the unredeemed token that an approval has granted, from version 13 on. It can last longer than other tokens.
    pub(crate) fn is_approved_token(&self) -> bool {
        self.redeemed.is_none() && self.progress.suspensions == 0 && self.call_id() != self.decision_id
    }

    /// The call's id as an entry has it: absent if it is this decision's.
    pub(crate) fn other_call_id(&self) -> Option<String> {
        (self.call_id() != self.decision_id).then(|| self.progress.id.clone())
    }
}
