//! The records of the state, by area. Which key each stands under is in `state/table.rs`.

pub(crate) mod accumulator;
pub(crate) mod approval;
pub(crate) mod archive;
pub(crate) mod budget;
pub(crate) mod bundle;
pub(crate) mod call;
pub(crate) mod counters;
pub(crate) mod credential;
pub(crate) mod decided;
pub(crate) mod expiry;
pub(crate) mod facts;
pub(crate) mod issuer;
pub(crate) mod keyring;
pub(crate) mod lease;
pub(crate) mod ledger;
pub(crate) mod memory;
pub(crate) mod message;
pub(crate) mod nesting;
pub(crate) mod outstanding;
pub(crate) mod partition;
pub(crate) mod pending_call;
pub(crate) mod person;
pub(crate) mod progress;
pub(crate) mod quota;
pub(crate) mod recent_calls;
pub(crate) mod recovery;
pub(crate) mod request;
pub(crate) mod retention;
pub(crate) mod run;
pub(crate) mod run_counts;
pub(crate) mod run_rate;
pub(crate) mod signal;
pub(super) mod signers;
pub(crate) mod subject_state;
pub(crate) mod tally;
pub(crate) mod tenant;
pub(crate) mod value_digest;

pub use super::table::StateKey;
pub use crate::terms::approval::ApprovalStatus;
pub use crate::terms::counters::RunCounters;
pub use crate::terms::run::RunMode;
pub use accumulator::AccumulatorRecord;
pub use approval::{
    ApprovalRecord, ApprovedDecisionRecord, ConditionPayloadsRecord, DecisionConditionsRecord, RefusedCallRecord,
    StandingApprovalRecord, Vote,
};
pub use archive::{ClassesRecord, RetentionRecord, StorageCheckRecord};
pub use budget::{BudgetRecord, RateRecord};
pub use bundle::{ActiveBundleRecord, BundleRecord, EnvironmentsRecord, OfferedBundleRecord, RuntimeRulesRecord};
pub use call::{ApprovalDetailsRecord, CallProgress, EndUsersRecord, OpenCallsRecord};
pub(crate) use call::{DerivedDetails, ExceededBudget};
pub use counters::CountersRecord;
pub use credential::{CredentialNameRecord, CredentialRecord};
pub use decided::{DecidedRecord, DecisionStatusRecord, DecisionTerms, ReplacedDecision, RuledRecord};
pub use expiry::{ExpiryBucketRecord, ExpiryCursorRecord, ExpiryRecord};
pub use facts::{DerivedRecord, FactDefinitionsRecord, FactsRecord};
pub use issuer::{
    CredentialTermsRecord, HolderRecord, IssuerOptionsRecord, IssuersRecord, KnownPerson, Lapse, PendingIdentityRecord,
    TrustedIssuer,
};
pub use keyring::{KeyEvent, KeyringRecord};
pub use lease::{ALL_ACTIONS, LeaseConstraints, LeaseIndexRecord, LeaseRecord};
pub use ledger::LedgerRecord;
pub use memory::{MemoryEntry, MemoryKey, MemoryQuery, MemoryRecord, SaltedKey};
pub use message::{AgentKeyRecord, MessageNonceRecord, pair_text};
pub use nesting::{NestingRecord, NotUnderWay, UnderWay};
pub use outstanding::{EffectKeyRecord, InOrderRecord, OutstandingRecord, RedeemedRecord};
pub use partition::{CensusRecord, PartitionRecord};
pub use pending_call::{PendingCall, PendingPayloadRecord};
pub use person::{FormerTiesRecord, NameRecord, PersonRecord};
pub use progress::{CosignedRecord, ProgressRecord};
pub use quota::QuotasRecord;
pub use recent_calls::{CallDigest, RecentCalls, call_digest};
pub use recovery::{OperatorsRecord, RestoredRecord};
pub use request::{RequestBucketRecord, RequestRecord, RequestSharesRecord, RequestWindowRecord};
pub use retention::{ExpiredRecord, Hold, HoldsRecord, OffboardedRecord, RetentionPolicyRecord};
pub use run::{ImplicitRunRecord, RunRecord, ShadowState};
pub use run_counts::{Counted, CountedKind, RunCountsRecord, is_among};
pub use run_rate::{Bucket, RunRate};
pub use signal::{AdjustmentRecord, Reported, SignalRecord};
pub use signers::{ApprovalSignaturesRecord, KeyRequest, SignedVote, SignersRecord};
pub use subject_state::{InboxLabel, SubjectStateRecord};
pub use tally::{Burst, Repeat, Restriction, Tally};
pub use tenant::{ErasedPayloadRecord, KillSwitchRecord, PrincipalRecord, TenantRecord, TenantSettingsRecord};
pub use value_digest::{ValueDigest, value_digest};
