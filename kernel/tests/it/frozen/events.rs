//! The bytes of every event body, which are the canonical JSON that a leaf holds. No text and no number comes twice in an example.

use std::collections::BTreeSet;

use assent_kernel::command::{KillTarget, Role, TenantSettings, WriteOnce};
use assent_kernel::event::{
    BundleActivated, BundleOffered, CredentialRegistered, CredentialRevoked, EntriesLost, EventBody, ExpirySwept,
    KernelActivated, KillSwitchSet, LedgerRestored, NamedTenant, OperatorRecovered, PayloadErased, PayloadsRead,
    PrincipalDisabled, PrincipalEnabled, PrincipalRegistered, RetentionSet, RuntimeRulesSet, StorageChecked,
    TenantConfigured, TenantCreated, TenantDisabled,
};
use assent_ledger::ids::{NodeId, Seq, Time, TreeSize};
use assent_ledger::json::Value;
use assent_ledger::seal::{SealReason, SpanSealed};

use super::parts::*;
use super::{Family, events_of_agents, events_of_calls};

#[test]
fn every_event_has_its_bytes() {
    let family = Family {
        file: "events.jsonl",
        kinds: EventBody::KINDS.iter().copied().collect(),
        kind: EventBody::kind,
        write: EventBody::to_value,
        read: |body, stored| EventBody::from_value(body.kind(), stored).unwrap().unwrap(),
    };
    let bodies = [
        ledger(),
        tenants(),
        events_of_calls::all(),
        events_of_agents::all(),
        super::identity::events(),
        super::signing::events(),
        super::retention::events(),
        super::lifecycle::events(),
        super::quotas::events(),
        super::people::events(),
        super::audit::events(),
        vec![EntriesLost { from: Seq(11), lineage: 12, since: Time(13) }.into()],
    ]
    .concat();
    for body in &bodies {
        let mut known = BTreeSet::new();
        each_leaf(&body.to_value(), &mut |leaf| assert!(known.insert(leaf.clone()), "{leaf} twice in {body:?}"));
    }
    family.check(&bodies);
}

fn each_leaf(value: &Value, take: &mut impl FnMut(String)) {
    match value {
        Value::Map(fields) => fields.values().for_each(|value| each_leaf(value, take)),
        Value::List(items) => items.iter().for_each(|value| each_leaf(value, take)),
        // Flags have two values: another example of the kind tells those of one body apart.
        Value::Bool(_) => {}
        leaf => take(super::shown(leaf)),
    }
}

fn ledger() -> Vec<EventBody> {
    let sealed = SpanSealed {
        kernel_version: 1,
        leader_node: NodeId(9),
        log_index: 12,
        membership: vec![NodeId(7), NodeId(8)],
        reason: SealReason::Count,
        root: hash(13),
        size: TreeSize(15),
        span_start: Seq(14),
        state_digest: hash(16),
        tenant_map_root: hash(17),
        term: 18,
    };
    let [log, cosigner] = endorsed();
    let [kept, plain] = anchored();
    vec![
        created().into(),
        log.into(),
        cosigner.into(),
        retired().into(),
        sealed.into(),
        cosigned().into(),
        kept.into(),
        plain.into(),
        KernelActivated { previous: 1, supports: vec![NodeId(7), NodeId(8)], version: 2 }.into(),
        ExpirySwept { minute: 12, row: 13, tokens: Seq(14) }.into(),
        OperatorRecovered { expires: Time(12), name: "name".into(), signature: [13; 64], token_hash: hash(14) }.into(),
        LedgerRestored { lineage: 12, root: hash(13) }.into(),
    ]
}

fn tenants() -> Vec<EventBody> {
    let named = NamedTenant { tenant: tenant(), blind: [12; 32] };
    let credential =
        |subject| CredentialRegistered { name: "name".into(), role: Role::Auditor, subject, token_hash: hash(14) };
    let activated = |previous| BundleActivated { environment: "environment".into(), bundle: hash(15), previous };
    let settings = |observe, require_attested, opened_runs| TenantConfigured {
        settings: TenantSettings { observe, require_attested, opened_runs },
    };
    let read = |subject| PayloadsRead {
        keys: 22,
        payloads: 23,
        reader: "reader".into(),
        reader_tenant: tenant(),
        role: Role::Auditor,
        since: Time(24),
        subject,
        until: Time(25),
        waiting_calls: 26,
    };
    vec![
        read(some("subject")).into(),
        read(None).into(),
        TenantCreated { opaque: hash(13), named: Some(named) }.into(),
        TenantCreated { opaque: hash(13), named: None }.into(),
        PrincipalRegistered { subject: "subject".into(), owner: some("owner") }.into(),
        PrincipalRegistered { subject: "subject".into(), owner: None }.into(),
        PrincipalDisabled { subject: "subject".into() }.into(),
        PrincipalEnabled { subject: "subject".into() }.into(),
        credential(some("subject")).into(),
        credential(None).into(),
        CredentialRevoked { name: "name".into(), token_hash: hash(14) }.into(),
        BundleOffered { bundle: hash(15) }.into(),
        activated(Some(hash(16))).into(),
        activated(None).into(),
        RuntimeRulesSet { bundle: hash(15), environment: "environment".into(), rules: 17, runtime: hash(18) }.into(),
        settings(true, false, false).into(),
        settings(false, true, false).into(),
        settings(false, true, true).into(),
        TenantDisabled { disabled: true }.into(),
        KillSwitchSet { engaged: true, target: KillTarget::Tenant }.into(),
        KillSwitchSet { engaged: true, target: KillTarget::Agent("subject".into()) }.into(),
        KillSwitchSet { engaged: false, target: KillTarget::Tool("name".into()) }.into(),
        PayloadErased { commitment: hash(19), entry: Seq(20) }.into(),
        RetentionSet { days: 21 }.into(),
        StorageChecked { reason: "reason".into(), storage: "storage".into(), write_once: WriteOnce::Failed }.into(),
    ]
}
