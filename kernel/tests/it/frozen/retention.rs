//! Examples of the commands, events and records of retention, bases and partitions.

use assent_kernel::command::{CommandBody, ControlCommand, RetentionCommand};
use assent_kernel::event::*;
use assent_kernel::state::keys::*;
use assent_kernel::state::{Record, StateKey};
use assent_ledger::base::{BaseMarked, RetentionStep};
use assent_ledger::ids::{Seq, Time, TreeSize};

use super::parts::*;

pub fn commands() -> Vec<CommandBody> {
    use RetentionCommand::*;
    let (name, why) = (|| "case".to_owned(), || b"why".to_vec());
    let all = [
        PlaceHold { tenant: tenant(), name: name(), from: Seq(12), through: Some(Seq(13)), justification: why() },
        PlaceHold { tenant: tenant(), name: name(), from: Seq(12), through: None, justification: Vec::new() },
        ReleaseHold { tenant: tenant(), name: name(), justification: why() },
        Configure { tenant: tenant(), destroy_expired: Some(true), close_idle_seconds: Some(600) },
        Configure { tenant: tenant(), destroy_expired: None, close_idle_seconds: None },
        End { tenant: tenant(), from: Seq(12), through: Seq(13), sealed: Time(14) },
        CloseIdleRun { tenant: tenant(), run_id: "run".into(), idle_since: Time(12), expected: Some(hash(13)) },
        Offboard { tenant: tenant(), justification: why() },
        Sweep { tenant: tenant(), decisions: vec![Seq(12), Seq(13)], last: true },
    ];
    let default = CommandBody::Control(Box::new(ControlCommand::SetDefaultRetention { days: 12 }));
    all.into_iter().map(CommandBody::from).chain([default]).collect()
}

fn marker() -> BaseMarked {
    let step = |before, until| RetentionStep { before: TreeSize(before), until };
    BaseMarked { retention: vec![step(21, None), step(22, Some(Time(23)))] }
}

pub fn events() -> Vec<EventBody> {
    vec![
        marker().into(),
        HoldPlaced { from: Seq(12), name: "case".into(), through: Some(Seq(13)) }.into(),
        HoldPlaced { from: Seq(12), name: "case".into(), through: None }.into(),
        HoldReleased { name: "case".into() }.into(),
        RetentionConfigured { close_idle_seconds: 600, destroy_expired: true }.into(),
        RetentionEnded { days: 12, from: Seq(13), sealed: Time(14), through: Seq(15) }.into(),
        RunClosed { subject: "subject".into(), reason: RunCloseReason::Abandoned }.into(),
        TenantOffboarded { created: Time(12) }.into(),
        TenantSwept { decisions: vec![Seq(12), Seq(13)], last: true }.into(),
        TenantSwept { decisions: Vec::new(), last: false }.into(),
    ]
}

pub fn records() -> Vec<(StateKey, Record)> {
    let hold = |name: &str, through| Hold { name: name.into(), from: Seq(12), through, placed: Time(14) };
    let holds = vec![hold("case", Some(Seq(13))), hold("open", None)];
    let policy = RetentionPolicyRecord { destroy_expired: true, close_idle_seconds: 600 };
    let classes = ClassesRecord { tenants: [(12, 13)].into(), sealed: marker(), last_base: Time(14) };
    let mut partition = PartitionRecord::default();
    partition.sum.insert(b"key", b"record");
    let approved = ApprovedDecisionRecord { call: hash(13), tenant: Some(tenant()) };
    vec![
        (StateKey::Partition(hash(12)), Record::Partition(partition)),
        (StateKey::Census, Record::Census(CensusRecord { counts: [(12, 13)].into() })),
        (StateKey::Classes, Record::Classes(classes)),
        (StateKey::LongestClass(12), Record::LongestClass(RetentionRecord { days: 13, since: Seq(14) })),
        (StateKey::ApprovedDecision(12), Record::ApprovedDecision(approved)),
        (StateKey::Holds(tenant()), Record::Holds(HoldsRecord { holds })),
        (StateKey::RetentionPolicy(tenant()), Record::RetentionPolicy(policy)),
        (StateKey::Expired(tenant()), Record::Expired(ExpiredRecord { ranges: vec![(12, 13)], recorded: Time(14) })),
        (StateKey::Offboarded(tenant()), Record::Offboarded(OffboardedRecord { time: Time(12), swept: true })),
    ]
}
