//! The bytes of every state key and of the records that stand under them.

use assent_kernel::state::{Record, StateKey};
use assent_ledger::json::Value;

use super::{Family, records, records_of_calls, records_of_runs, unhex};

type Row = (StateKey, Record);

#[test]
fn every_state_key_has_its_bytes() {
    let family = Family {
        file: "state-keys.jsonl",
        kinds: KINDS.iter().copied().collect(),
        kind: |(key, _): &Row| kind(key),
        write: |(key, _)| Value::hex(&key.encode()),
        read: |(_, record), stored| (StateKey::decode(&unhex(stored)).unwrap(), record.clone()),
    };
    family.check(&rows());
}

#[test]
fn every_state_record_has_its_bytes() {
    let family = Family {
        file: "state-records.jsonl",
        kinds: KINDS.iter().copied().collect(),
        kind: |(key, _): &Row| kind(key),
        write: |(_, record)| Value::hex(&record.encode()),
        read: |(key, _), stored| (key.clone(), Record::decode(key, &unhex(stored)).unwrap()),
    };
    family.check(&rows());
}

fn rows() -> Vec<Row> {
    [
        records::all(),
        records_of_runs::all(),
        records_of_calls::all(),
        super::identity::records(),
        super::signing::records(),
        super::retention::records(),
        super::lifecycle::records(),
        super::quotas::records(),
        super::facts::records(),
        super::people::records(),
    ]
    .concat()
}

macro_rules! kinds {
    ($($pattern:pat => $kind:literal,)*) => {
        const KINDS: &[&str] = &[$($kind),*];

        /// A match without a wildcard: a new key does not compile until it has a name, and a name needs an example.
        fn kind(key: &StateKey) -> &'static str {
            match key {
                $($pattern => $kind,)*
            }
        }
    };
}

kinds! {
    StateKey::Ledger => "ledger",
    StateKey::Progress => "progress",
    StateKey::Keyring => "keyring",
    StateKey::RequestWindow => "request-window",
    StateKey::Tenant(_) => "tenant",
    StateKey::Principal(..) => "principal",
    StateKey::Credential(_) => "credential",
    StateKey::CredentialName(..) => "credential-name",
    StateKey::Run(..) => "run",
    StateKey::ImplicitRun(..) => "implicit-run",
    StateKey::ActiveBundle(..) => "active-bundle",
    StateKey::Environments(_) => "environments",
    StateKey::OfferedBundle(..) => "offered-bundle",
    StateKey::Bundle(_) => "bundle",
    StateKey::RequestBucket(_) => "request-bucket",
    StateKey::Request(..) => "request",
    StateKey::SubjectState(..) => "subject-state",
    StateKey::RuntimeRules(..) => "runtime-rules",
    StateKey::Memory(..) => "memory",
    StateKey::MessageNonce(..) => "message-nonce",
    StateKey::AgentKey(..) => "agent-key",
    StateKey::KillSwitch(..) => "kill-switch",
    StateKey::ErasedPayload(..) => "erased-payload",
    StateKey::TenantSettings(_) => "tenant-settings",
    StateKey::Outstanding(_) => "outstanding",
    StateKey::Budget(..) => "budget",
    StateKey::Rate(..) => "rate",
    StateKey::RunCounts(..) => "run-counts",
    StateKey::Accumulator(..) => "accumulator",
    StateKey::ExpiryBucket(_) => "expiry-bucket",
    StateKey::Expiry(..) => "expiry",
    StateKey::EffectKey(..) => "effect-key",
    StateKey::ExpiryCursor => "expiry-cursor",
    StateKey::Lease(..) => "lease",
    StateKey::LeaseIndex(..) => "lease-index",
    StateKey::Approval(..) => "approval",
    StateKey::PendingCall(..) => "pending-call",
    StateKey::PendingPayload(..) => "pending-payload",
    StateKey::ConditionPayloads(..) => "condition-payloads",
    StateKey::DecisionConditions(..) => "decision-conditions",
    StateKey::DecisionStatus(..) => "decision-status",
    StateKey::StandingApproval(..) => "standing-approval",
    StateKey::RefusedCall(..) => "refused-call",
    StateKey::ApprovedDecision(_) => "approved-decision",
    StateKey::Signal(..) => "signal",
    StateKey::Adjustment(..) => "adjustment",
    StateKey::Nesting(..) => "nesting",
    StateKey::Retention(..) => "retention",
    StateKey::InOrder => "in-order",
    StateKey::StorageCheck => "storage-check",
    StateKey::Backlog(_) => "backlog",
    StateKey::RequestShares(_) => "request-shares",
    StateKey::Operators => "operators",
    StateKey::Restored => "restored",
    StateKey::Issuers(_) => "issuers",
    StateKey::CredentialTerms(_) => "credential-terms",
    StateKey::Holder(..) => "holder",
    StateKey::PendingIdentity(..) => "pending-identity",
    StateKey::Partition(_) => "partition",
    StateKey::Census => "census",
    StateKey::Classes => "classes",
    StateKey::LongestClass(_) => "longest-class",
    StateKey::Holds(_) => "holds",
    StateKey::RetentionPolicy(_) => "retention-policy",
    StateKey::Expired(_) => "expired",
    StateKey::Offboarded(_) => "offboarded",
    StateKey::Signers(_) => "signers",
    StateKey::ApprovalSignatures(..) => "approval-signatures",
    StateKey::ApprovalDetails(..) => "approval-details",
    StateKey::EndUsers(..) => "end-users",
    StateKey::OpenCalls(..) => "open-calls",
    StateKey::Quotas(_) => "quotas",
    StateKey::Facts(..) => "facts",
    StateKey::FactDefinitions(..) => "fact-definitions",
    StateKey::Counters(..) => "counters",
    StateKey::Derived(..) => "derived",
    StateKey::Person(..) => "person",
    StateKey::Name(..) => "name",
    StateKey::FormerTies(_) => "former-ties",
    StateKey::IssuerOptions(..) => "issuer-options",
}
