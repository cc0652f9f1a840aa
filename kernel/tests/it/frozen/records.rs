//! Examples of the state's records about the ledger, its tenants, their policies and switches, and what ends when.

use assent_kernel::command::{KillTarget, Role, TenantSettings, WriteOnce};
use assent_kernel::state::keys::{
    ActiveBundleRecord, AgentKeyRecord, BundleRecord, CosignedRecord, CredentialNameRecord, CredentialRecord,
    EnvironmentsRecord, ErasedPayloadRecord, ExpiryBucketRecord, ExpiryCursorRecord, ExpiryRecord, InOrderRecord,
    KeyEvent, KeyringRecord, KillSwitchRecord, LedgerRecord, OfferedBundleRecord, OperatorsRecord, PrincipalRecord,
    ProgressRecord, RequestBucketRecord, RequestSharesRecord, RequestWindowRecord, RestoredRecord, RetentionRecord,
    RuntimeRulesRecord, StorageCheckRecord, TenantRecord, TenantSettingsRecord, pair_text,
};
use assent_kernel::state::{Record, StateKey};
use assent_ledger::ids::{Seq, Time, TreeSize};

use super::parts::*;

pub fn all() -> Vec<(StateKey, Record)> {
    [ledger(), tenants(), policies(), switches(), ends(), archive(), recovery()].concat()
}

fn ledger() -> Vec<(StateKey, Record)> {
    let created = created();
    let ledger = LedgerRecord {
        origin: created.origin,
        root_key: created.root_key,
        quorum: created.quorum,
        seal_entries: created.seal_entries,
        seal_seconds: created.seal_seconds,
        interval_max_seconds: created.interval_max_seconds,
        kernel_version: created.kernel_version,
        first_kernel_version: created.kernel_version,
        created: Time(11),
        signature: created.signature,
    };
    let progress = ProgressRecord {
        time: Time(12),
        size: TreeSize(13),
        span_start: Seq(14),
        span_entries: 15,
        span_since: Time(16),
        sealed: TreeSize(17),
        cosigned: Some(CosignedRecord { size: TreeSize(18), checkpoint: hash(19), manifest: hash(20) }),
        anchored: TreeSize(21),
    };
    let mut events = endorsed().map(KeyEvent::Endorsed).to_vec();
    events.push(KeyEvent::Retired(retired()));
    vec![
        (StateKey::Ledger, Record::Ledger(ledger)),
        (StateKey::Progress, Record::Progress(progress.clone())),
        (StateKey::Progress, Record::Progress(ProgressRecord { cosigned: None, ..progress })),
        (StateKey::Keyring, Record::Keyring(KeyringRecord { events })),
        (StateKey::RequestWindow, Record::RequestWindow(RequestWindowRecord { oldest: 12, newest: 13, count: 14 })),
        (StateKey::RequestBucket(12), Record::RequestBucket(RequestBucketRecord { count: 13, digest: hash(14) })),
    ]
}

fn tenants() -> Vec<(StateKey, Record)> {
    let tenant_record = TenantRecord { blind: [12; 32], opaque: hash(13), disabled: true, created: Time(14) };
    let credential = |revoked, subject| {
        let record = CredentialRecord { tenant: tenant(), name: "name".into(), role: Role::Reporter, subject, revoked };
        (StateKey::Credential(hash(12)), Record::Credential(record))
    };
    let principal = |owner, disabled| {
        let record = PrincipalRecord { owner, disabled };
        (StateKey::Principal(tenant(), "subject".into()), Record::Principal(record))
    };
    let settings = |observe, require_attested, opened_runs| {
        let settings = TenantSettings { observe, require_attested, opened_runs };
        (StateKey::TenantSettings(tenant()), Record::TenantSettings(TenantSettingsRecord { settings }))
    };
    let key = |retired| {
        let record = AgentKeyRecord { public_key: [12; 32], registered: Time(13), retired };
        (StateKey::AgentKey(tenant(), pair_text("subject", "key")), Record::AgentKey(record))
    };
    vec![
        (StateKey::Tenant(tenant()), Record::Tenant(tenant_record)),
        principal(some("owner"), false),
        principal(None, true),
        credential(false, some("subject")),
        credential(true, None),
        (
            StateKey::CredentialName(tenant(), "name".into()),
            Record::CredentialName(CredentialNameRecord { token_hash: hash(12) }),
        ),
        settings(true, false, false),
        settings(false, true, false),
        settings(false, true, true),
        key(Some(Time(14))),
        key(None),
    ]
}

fn policies() -> Vec<(StateKey, Record)> {
    let runtime = RuntimeRulesRecord { bundle: hash(12), hash: hash(13), source: b"rules: []".to_vec() };
    vec![
        (
            StateKey::ActiveBundle(tenant(), "environment".into()),
            Record::ActiveBundle(ActiveBundleRecord { bundle: hash(12) }),
        ),
        (
            StateKey::Environments(tenant()),
            Record::Environments(EnvironmentsRecord { names: texts(["prod", "staging"]) }),
        ),
        (StateKey::OfferedBundle(tenant(), hash(12)), Record::OfferedBundle(OfferedBundleRecord { offered: Time(13) })),
        (StateKey::Bundle(hash(12)), Record::Bundle(BundleRecord { source: b"source".to_vec() })),
        (StateKey::RuntimeRules(tenant(), "environment".into()), Record::RuntimeRules(runtime)),
    ]
}

fn switches() -> Vec<(StateKey, Record)> {
    let switch = |target: KillTarget, engaged| {
        let record = KillSwitchRecord { engaged, engaged_at: Seq(12), changed: Time(13) };
        (StateKey::KillSwitch(tenant(), target.key()), Record::KillSwitch(record))
    };
    vec![
        switch(KillTarget::Tenant, true),
        switch(KillTarget::Agent("subject".into()), true),
        switch(KillTarget::Tool("tool".into()), false),
        (
            StateKey::ErasedPayload(tenant(), hash(12)),
            Record::ErasedPayload(ErasedPayloadRecord { entry: Seq(13), erased: Time(14) }),
        ),
    ]
}

fn ends() -> Vec<(StateKey, Record)> {
    let cursor = ExpiryCursorRecord { minute: 12, row: 13, newest: 14, pending: 15, tokens: Seq(16) };
    let item = StateKey::Lease(tenant(), "lease".into());
    vec![
        (StateKey::ExpiryBucket(12), Record::ExpiryBucket(ExpiryBucketRecord { rows: 13 })),
        (StateKey::Expiry(12, 13), Record::Expiry(ExpiryRecord { item })),
        (StateKey::ExpiryCursor, Record::ExpiryCursor(cursor)),
    ]
}

fn archive() -> Vec<(StateKey, Record)> {
    let (storage, reason) = ("storage".into(), "reason".into());
    let check = StorageCheckRecord { storage, write_once: WriteOnce::Configured, reason, checked: Time(15) };
    let span = CosignedRecord { size: TreeSize(17), checkpoint: hash(18), manifest: hash(19) };
    vec![
        (StateKey::Retention(tenant(), 12), Record::Retention(RetentionRecord { days: 13, since: Seq(14) })),
        (StateKey::InOrder, Record::InOrder(InOrderRecord { from: Seq(909) })),
        (StateKey::StorageCheck, Record::StorageCheck(check)),
        (StateKey::Backlog(16), Record::Backlog(span)),
    ]
}

fn recovery() -> Vec<(StateKey, Record)> {
    vec![
        (StateKey::RequestShares(12), Record::RequestShares(RequestSharesRecord { counts: vec![(tenant(), 13)] })),
        (StateKey::Operators, Record::Operators(OperatorsRecord { tokens: vec![hash(14), hash(15)] })),
        (StateKey::Restored, Record::Restored(RestoredRecord { seq: Seq(16), time: Time(17), root: hash(18) })),
    ]
}
