//! Every key of the state and the record that stands under it, one row each. The numbers of keys are append-only; a record's version comes first in
//! its bytes.
//!
//! A key's bytes are its number, then its parts: a tenant after one byte of length, numbers big-endian, and whatever text is last bare. Their order
//! groups a tenant's records and a minute's requests.

use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use super::keys::accumulator::AccumulatorRecord;
use super::keys::approval::{
    ApprovalRecord, ApprovedDecisionRecord, ConditionPayloadsRecord, DecisionConditionsRecord, RefusedCallRecord,
    StandingApprovalRecord,
};
use super::keys::archive::{ClassesRecord, RetentionRecord, StorageCheckRecord};
use super::keys::budget::{BudgetRecord, RateRecord};
use super::keys::bundle::{
    ActiveBundleRecord, BundleRecord, EnvironmentsRecord, OfferedBundleRecord, RuntimeRulesRecord,
};
use super::keys::call::{ApprovalDetailsRecord, EndUsersRecord, OpenCallsRecord};
use super::keys::counters::CountersRecord;
use super::keys::credential::{CredentialNameRecord, CredentialRecord};
use super::keys::decided::{DecidedRecord, DecisionStatusRecord};
use super::keys::expiry::{ExpiryBucketRecord, ExpiryCursorRecord, ExpiryRecord};
use super::keys::facts::{DerivedRecord, FactDefinitionsRecord, FactsRecord};
use super::keys::issuer::{
    CredentialTermsRecord, HolderRecord, IssuerOptionsRecord, IssuersRecord, PendingIdentityRecord,
};
use super::keys::keyring::KeyringRecord;
use super::keys::lease::{LeaseConstraints, LeaseIndexRecord, LeaseRecord};
use super::keys::ledger::LedgerRecord;
use super::keys::memory::MemoryRecord;
use super::keys::message::{AgentKeyRecord, MessageNonceRecord};
use super::keys::nesting::NestingRecord;
use super::keys::outstanding::{EffectKeyRecord, InOrderRecord, OutstandingRecord};
use super::keys::partition::{CensusRecord, PartitionRecord};
use super::keys::pending_call::{PendingCall, PendingPayloadRecord};
use super::keys::person::{FormerTiesRecord, NameRecord, PersonRecord};
use super::keys::progress::{CosignedRecord, ProgressRecord};
use super::keys::quota::QuotasRecord;
use super::keys::recovery::{OperatorsRecord, RestoredRecord};
use super::keys::request::{RequestBucketRecord, RequestRecord, RequestSharesRecord, RequestWindowRecord};
use super::keys::retention::{ExpiredRecord, HoldsRecord, OffboardedRecord, RetentionPolicyRecord};
use super::keys::run::{ImplicitRunRecord, RunRecord};
use super::keys::run_counts::RunCountsRecord;
use super::keys::signal::{AdjustmentRecord, SignalRecord};
use super::keys::signers::{ApprovalSignaturesRecord, SignersRecord};
use super::keys::subject_state::SubjectStateRecord;
use super::keys::tenant::{ErasedPayloadRecord, KillSwitchRecord, PrincipalRecord, TenantRecord, TenantSettingsRecord};
use crate::codec::{CodecError, Coded, Reader, Writer};
use crate::terms::request_id::RequestId;

/// A record with its version.
pub(super) trait Stored: Sized {
    fn store(&self, w: &mut Writer);
    fn load(r: Reader<'_>) -> Result<Self, CodecError>;

    #[cfg(test)]
    fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        Self::load(Reader::new(bytes))
    }

    #[cfg(test)]
    fn encode(&self) -> Vec<u8> {
        Writer::bytes_of(|w| self.store(w))
    }
}

/// A part of a key. `last` says that nothing follows it.
trait KeyPart: Sized {
    fn write(&self, last: bool, w: &mut Writer);
    fn read(last: bool, r: &mut Reader<'_>) -> Result<Self, CodecError>;
    fn into_name(self) -> Option<String> {
        None
    }
    fn tenant(&self) -> Option<&TenantId> {
        None
    }
}

macro_rules! state {
    ($(
        $(#[$meta:meta])*
        $number:literal $name:ident $(($($part:ident: $type:ty),+))? => $record:ident $($version:literal)?;
    )*) => {
        /// Where a record of the state stands.
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum StateKey {
            $($(#[$meta])* $name $(($($type),+))?,)*
        }

        /// A record of the state; its kind is that of its key.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum Record {
            $(#[doc = concat!("See [`", stringify!($record), "`].")] $name($record),)*
        }

        impl StateKey {
            /// The number and name of every kind.
            pub const KINDS: &'static [(u8, &'static str)] = &[$(($number, stringify!($name))),*];

            /// The tenant among its parts, if there is one.
            pub fn tenant(&self) -> Option<&TenantId> {
                match self {
                    $(StateKey::$name $(($($part),+))? => None$($(.or(KeyPart::tenant($part)))+)?,)*
                }
            }

            /// The number of the key's kind.
            pub const fn number(&self) -> u8 {
                match self {
                    $(StateKey::$name { .. } => $number,)*
                }
            }

            /// The text among its parts, if there is one.
            pub(super) fn into_name(self) -> Option<String> {
                match self {
                    $(StateKey::$name $(($($part),+))? => None$($(.or(KeyPart::into_name($part)))+)?,)*
                }
            }

            /// The key's bytes.
            pub fn encode(&self) -> Vec<u8> {
                Writer::bytes_of(|w| self.write(w))
            }

            /// Appends them.
            pub fn write(&self, w: &mut Writer) {
                w.u8(self.number());
                match self {
                    $(StateKey::$name $(($($part),+))? => {
                        $(let mut left = [$(stringify!($part)),+].len();
                        $(left -= 1;
                        KeyPart::write($part, left == 0, w);)+)?
                    })*
                }
            }

            /// Reads a key of any length; any bytes are safe.
            pub fn decode(bytes: &[u8]) -> Result<StateKey, CodecError> {
                let mut r = Reader::new(bytes);
                let key = match r.u8("a state key")? {
                    $($number => {
                        $(let mut left = [$(stringify!($part)),+].len();
                        $(left -= 1;
                        let $part = <$type as KeyPart>::read(left == 0, &mut r)?;)+)?
                        StateKey::$name $(($($part),+))?
                    })*
                    got => return Err(CodecError::Choice { what: "a state key", got: u64::from(got) }),
                };
                r.finish()?;
                Ok(key)
            }
        }

        impl Record {
            /// The record's bytes.
            pub fn encode(&self) -> Vec<u8> {
                Writer::bytes_of(|w| self.write(w))
            }

            /// Appends them.
            pub fn write(&self, w: &mut Writer) {
                match self {
                    $(Record::$name(record) => record.store(w),)*
                }
            }

            /// Reads the record that is stored under `key`; any bytes are safe. Limits do not apply: a stored record is part of the
            /// ledger's state, and kernel versions before 13 could store one that exceeds them.
            pub fn decode(key: &StateKey, bytes: &[u8]) -> Result<Record, CodecError> {
                Record::load(key, Reader::new(bytes).unlimited())
            }

            pub(super) fn load(key: &StateKey, r: Reader<'_>) -> Result<Record, CodecError> {
                match key {
                    $(StateKey::$name { .. } => $record::load(r).map(Record::$name),)*
                }
            }
        }

        $($(impl Stored for $record {
            fn store(&self, w: &mut Writer) {
                w.u8($version);
                self.write(w);
            }

            fn load(r: Reader<'_>) -> Result<Self, CodecError> {
                let what = stringify!($record);
                let mut reader = r.after_version(what, $version)?;
                let record = Self::read(&mut reader, what)?;
                reader.finish()?;
                Ok(record)
            }
        })?)*
    };
}

state! {
    /// The ledger's parameters.
    1 Ledger => LedgerRecord;
    /// How far time, seals, cosignatures and anchors have come.
    2 Progress => ProgressRecord 2;
    /// Endorsements and retirements, in their order.
    3 Keyring => KeyringRecord 1;
    /// Which request ids are remembered.
    4 RequestWindow => RequestWindowRecord 1;
    /// A tenant.
    10 Tenant(tenant: TenantId) => TenantRecord 1;
    /// A subject of a tenant.
    11 Principal(tenant: TenantId, subject: String) => PrincipalRecord 1;
    /// A credential, by the hash of its token.
    12 Credential(token: Hash) => CredentialRecord 1;
    /// A credential, by its name.
    13 CredentialName(tenant: TenantId, name: String) => CredentialNameRecord 1;
    /// A run.
    14 Run(tenant: TenantId, run_id: String) => RunRecord 4;
    /// The implicit run of a subject.
    15 ImplicitRun(tenant: TenantId, subject: String) => ImplicitRunRecord 1;
    /// The bundle that decides in an environment.
    16 ActiveBundle(tenant: TenantId, environment: String) => ActiveBundleRecord 1;
    /// In which environments a tenant has bundles. State is read by key only, so that the keys are listed here.
    46 Environments(tenant: TenantId) => EnvironmentsRecord 1;
    /// That a bundle was offered to a tenant.
    17 OfferedBundle(tenant: TenantId, bundle: Hash) => OfferedBundleRecord 1;
    /// A bundle's source, by its hash; shared by all who offered it.
    18 Bundle(bundle: Hash) => BundleRecord 1;
    /// Digest over the requests of one minute.
    20 RequestBucket(minute: u64) => RequestBucketRecord 1;
    /// One remembered request: the minute of its id's own time, the caller's tenant, the id, and whose it is, as of `Command::principal`. Not in the
    /// state trie: its minute's digest is.
    21 Request(minute: u64, tenant: TenantId, id: RequestId, principal: String) => RequestRecord 2;
    /// What holds for all runs of a subject.
    32 SubjectState(tenant: TenantId, subject: String) => SubjectStateRecord 4;
    /// The rules that are asked before those of the bundle in an environment.
    38 RuntimeRules(tenant: TenantId, environment: String) => RuntimeRulesRecord 1;
    /// Something about memory, by `MemoryKey::text`.
    34 Memory(tenant: TenantId, what: String) => MemoryRecord 1;
    /// A nonce that was used, by `pair_text` of sender and nonce.
    35 MessageNonce(tenant: TenantId, nonce: String) => MessageNonceRecord 1;
    /// A key with which an agent signs, by `pair_text` of subject and key id.
    36 AgentKey(tenant: TenantId, key: String) => AgentKeyRecord 1;
    /// A kill switch, by `KillTarget::key`.
    31 KillSwitch(tenant: TenantId, target: String) => KillSwitchRecord 1;
    /// That a payload was erased, by its commitment. Kept for ever: an erased value never comes back.
    39 ErasedPayload(tenant: TenantId, commitment: Hash) => ErasedPayloadRecord 1;
    /// How a tenant is decided for; absent while nobody set anything.
    42 TenantSettings(tenant: TenantId) => TenantSettingsRecord 1;
    /// Which decisions lie in the state trie by their positions. Changes sort by these rows: this one must stand before `Outstanding`.
    53 InOrder => InOrderRecord 1;
    /// A decision that may be redeemed, or was, by its position.
    22 Outstanding(seq: u64) => OutstandingRecord 2;
    /// What of a budget is used that is not a run's, by its key.
    25 Budget(tenant: TenantId, budget: String) => BudgetRecord 1;
    /// The bucket of a rate that is not a run's, by its key.
    26 Rate(tenant: TenantId, rate: String) => RateRecord 1;
    /// All that is counted in a run, by its id.
    47 RunCounts(tenant: TenantId, run_id: String) => RunCountsRecord 1;
    /// What calls of a day added up to under a contract across steps.
    41 Accumulator(tenant: TenantId, contract: String) => AccumulatorRecord 3;
    /// How many rows end in a minute.
    23 ExpiryBucket(minute: u64) => ExpiryBucketRecord 1;
    /// What ends in a minute: the minute and the row.
    24 Expiry(minute: u64, row: u32) => ExpiryRecord 1;
    /// That an effect was allowed.
    37 EffectKey(tenant: TenantId, effect: Hash) => EffectKeyRecord 1;
    /// How far expiries were walked.
    43 ExpiryCursor => ExpiryCursorRecord 1;
    /// A lease, by its id.
    27 Lease(tenant: TenantId, lease: String) => LeaseRecord 2;
    /// What a subject holds and waits for, by `LeaseIndexRecord::text`.
    28 LeaseIndex(tenant: TenantId, holder: String) => LeaseIndexRecord 1;
    /// An approval, by its id.
    29 Approval(tenant: TenantId, approval: String) => ApprovalRecord 2;
    /// The call that an approval is about, by the approval's id.
    30 PendingCall(tenant: TenantId, approval: String) => PendingCall 3;
    /// The waiting call that a payload is part of, by the payload's commitment.
    60 PendingPayload(tenant: TenantId, commitment: Hash) => PendingPayloadRecord 1;
    /// The payloads that an approval's conditions came from, by the approval's id.
    70 ConditionPayloads(tenant: TenantId, approval: String) => ConditionPayloadsRecord 1;
    /// The conditions of an approved decision, by its position.
    71 DecisionConditions(tenant: TenantId, seq: u64) => DecisionConditionsRecord 1;
    /// The approval that stands for a call, by what the call says.
    48 StandingApproval(tenant: TenantId, call: Hash) => StandingApprovalRecord 1;
    /// That a person refused a call, by what the call says.
    61 RefusedCall(tenant: TenantId, call: Hash) => RefusedCallRecord 1;
    /// That a decision was allowed by an approval, by its position.
    49 ApprovedDecision(seq: u64) => ApprovedDecisionRecord 1;
    /// What became of a decision that waited for people, by the decision's id.
    40 DecisionStatus(tenant: TenantId, decision: String) => DecisionStatusRecord 1;
    /// What was reported about a run, a subject or the tenant, by `SignalScope::key`.
    33 Signal(tenant: TenantId, scope: String) => SignalRecord 1;
    /// What orchestration rules have made stricter in a run.
    44 Adjustment(tenant: TenantId, run_id: String) => AdjustmentRecord 1;
    /// The executions of a run that are under way.
    45 Nesting(tenant: TenantId, run_id: String) => NestingRecord 1;
    /// A tenant's retention class for spans that begin before a position.
    50 Retention(tenant: TenantId, before: u64) => RetentionRecord 1;
    /// The longest retention class of the ledger, for spans that begin before a position; 0 while there is no default class.
    81 LongestClass(before: u64) => RetentionRecord;
    /// The retention classes in use.
    80 Classes => ClassesRecord 1;
    /// The set hash of an owner's records, by its opaque id.
    78 Partition(owner: Hash) => PartitionRecord 1;
    /// The number of records of each kind.
    79 Census => CensusRecord 1;
    /// The last trial of the archive's storage.
    51 StorageCheck => StorageCheckRecord 1;
    /// A cosigned span that waits for its anchor and is not the newest, by its size.
    52 Backlog(size: u64) => CosignedRecord 1;
    /// The tenants with the most request ids in a crowded minute.
    54 RequestShares(minute: u64) => RequestSharesRecord 1;
    /// The newest operators.
    55 Operators => OperatorsRecord 1;
    /// The last restore.
    56 Restored => RestoredRecord 1;
    /// A tenant's legal holds; the system's cover the whole ledger.
    83 Holds(tenant: TenantId) => HoldsRecord 1;
    /// A tenant's retention opt-ins; absent if it has none.
    84 RetentionPolicy(tenant: TenantId) => RetentionPolicyRecord 1;
    /// The positions at which a tenant's retention has ended.
    85 Expired(tenant: TenantId) => ExpiredRecord 1;
    /// That a tenant was off-boarded.
    86 Offboarded(tenant: TenantId) => OffboardedRecord 1;
    /// The issuers that a tenant trusts.
    72 Issuers(tenant: TenantId) => IssuersRecord 1;
    /// A credential's expiry and verified identity, by the hash of its token; absent if it does not expire.
    73 CredentialTerms(token: Hash) => CredentialTermsRecord 1;
    /// A subject that has exchanged a token.
    74 Holder(tenant: TenantId, subject: String) => HolderRecord 1;
    /// The verified identity of a waiting call, by the approval's id.
    75 PendingIdentity(tenant: TenantId, approval: String) => PendingIdentityRecord 1;
    /// The keys of a tenant's approvers, and the policy that they guard.
    76 Signers(tenant: TenantId) => SignersRecord 1;
    /// The signatures on an approval.
    77 ApprovalSignatures(tenant: TenantId, approval: String) => ApprovalSignaturesRecord 1;
    /// An approval's binding and its latest question.
    87 ApprovalDetails(tenant: TenantId, approval: String) => ApprovalDetailsRecord 1;
    /// The end users with an approval or a refusal of a call, by what the call says.
    88 EndUsers(tenant: TenantId, call: Hash) => EndUsersRecord 1;
    /// The calls of a run that have started and have no known outcome.
    89 OpenCalls(tenant: TenantId, run_id: String) => OpenCallsRecord 1;
    /// A tenant's own limits; the system's are the default. Absent if none is set.
    90 Quotas(tenant: TenantId) => QuotasRecord 1;
    /// The facts and the user input of a run.
    91 Facts(tenant: TenantId, run_id: String) => FactsRecord 1;
    /// The facts that the active bundle of an environment defines.
    92 FactDefinitions(tenant: TenantId, environment: String) => FactDefinitionsRecord 1;
    /// Some counters of a budget, by environment, id, holder, terms and shard.
    93 Counters(tenant: TenantId, shard: String) => CountersRecord 1;
    /// The facts and counters that hold text from an entry, by its position.
    94 Derived(tenant: TenantId, seq: u64) => DerivedRecord 1;
    /// The person behind a subject.
    95 Person(tenant: TenantId, subject: String) => PersonRecord 1;
    /// The subjects that go by an address or a claim, by its digest.
    96 Name(tenant: TenantId, digest: Hash) => NameRecord 1;
    /// A tenant's ended ownerships and links.
    97 FormerTies(tenant: TenantId) => FormerTiesRecord 1;
    /// An issuer's options and earlier terms, by its name.
    98 IssuerOptions(tenant: TenantId, issuer: String) => IssuerOptionsRecord 1;
}

impl StateKey {
    /// Whether the state trie covers the record, itself or through its partition. Requests are covered by the digest of their minute.
    pub const fn in_trie(&self) -> bool {
        !matches!(self, StateKey::Request(..))
    }

    /// What the encoded keys of a minute's requests start with, and no other key does.
    pub fn request_prefix(minute: u64) -> Vec<u8> {
        let request = StateKey::Request(minute, TenantId::system(), RequestId::new(0, [0; 10]), String::new());
        let mut prefix = request.encode();
        prefix.truncate(1 + size_of::<u64>());
        prefix
    }
}

impl Record {
    /// Whether the record holds text of a payload, which a store must not keep in plain text.
    pub fn holds_payload_text(&self) -> bool {
        // Parameters that a Rego policy computes may repeat arguments.
        let has_params = |decided: &DecidedRecord| decided.terms.obligations.iter().any(|one| !one.params.is_empty());
        match self {
            Record::PendingCall(_) | Record::Bundle(_) | Record::RuntimeRules(_) | Record::DecisionConditions(_) => {
                true
            }
            Record::EndUsers(_) | Record::Facts(_) | Record::Counters(_) => true,
            Record::Outstanding(decision) => !decision.progress.payloads.is_empty(),
            Record::Approval(approval) => !approval.conditions.is_empty(),
            Record::ApprovalDetails(details) => !details.derived.exceeds.is_empty(),
            Record::Lease(lease) => matches!(lease.constraints, LeaseConstraints::Json(_)),
            Record::Request(request) => request.decided.as_ref().is_some_and(has_params),
            Record::DecisionStatus(status) => status.replaced.as_ref().is_some_and(|later| has_params(&later.decided)),
            _ => false,
        }
    }
}

impl KeyPart for TenantId {
    fn tenant(&self) -> Option<&TenantId> {
        Some(self)
    }

    fn write(&self, last: bool, w: &mut Writer) {
        if last { w.fixed(self.as_str().as_bytes()) } else { w.short_text(self.as_str()) }
    }

    fn read(last: bool, r: &mut Reader<'_>) -> Result<TenantId, CodecError> {
        let what = "a tenant";
        let name = if last { r.rest_text(what, TENANT_BYTES_MAX)? } else { r.short_text(what, TENANT_BYTES_MAX)? };
        TenantId::new(name).map_err(|_| CodecError::Invalid { what })
    }
}

const TENANT_BYTES_MAX: usize = assent_ledger::limits::TENANT_BYTES_MAX;
const _: () = assert!(TENANT_BYTES_MAX <= u8::MAX as usize);

impl KeyPart for String {
    fn write(&self, _: bool, w: &mut Writer) {
        w.fixed(self.as_bytes());
    }

    fn read(_: bool, r: &mut Reader<'_>) -> Result<String, CodecError> {
        r.rest_text("a name", usize::MAX)
    }

    fn into_name(self) -> Option<String> {
        Some(self)
    }
}

/// Parts that are as long wherever they stand.
macro_rules! fixed_parts {
    ($($type:ty),*) => {
        $(impl KeyPart for $type {
            fn write(&self, _: bool, w: &mut Writer) {
                Coded::write(self, w);
            }

            fn read(_: bool, r: &mut Reader<'_>) -> Result<$type, CodecError> {
                Coded::read(r, "a part of a state key")
            }
        })*
    };
}

fixed_parts! { Hash, RequestId, u32, u64 }
