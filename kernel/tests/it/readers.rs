//! Kernel version 12: the role `monitor`, and the nodes' counts of payload reads.

use assent_kernel::command::{Caller, CommandBody, ControlCommand, PayloadReadCount, Role};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_ledger::entry::Entry;
use assent_ledger::ids::{TenantId, Time};

use crate::recovery::version_12;
use crate::support::*;
use crate::version_5::replays;

fn count(of: &str) -> PayloadReadCount {
    PayloadReadCount {
        tenant: tenant(of),
        reader_tenant: TenantId::system(),
        reader: operator().credential,
        role: Role::Operator,
        subject: None,
        since: Time(START_MICROS),
        until: Time(START_MICROS + 60 * SECOND),
        payloads: 3,
        keys: 2,
        waiting_calls: 1,
    }
}

fn record(count: PayloadReadCount) -> CommandBody {
    control(ControlCommand::RecordPayloadReads(count))
}

fn monitor(of: &str) -> Caller {
    Caller { role: Role::Monitor, credential: "index".into(), ..agent(of, None) }
}

/// Continues a world at version 12 with a count that is refused and one that is recorded.
pub(super) fn counted(mut world: World) -> World {
    assert_eq!(world.refused(node(), record(count("nobody"))), Refusal::TenantUnknown);
    world.must(node(), record(count("acme")));
    world
}

pub(super) fn monitors_and_counts() -> World {
    let mut world = World::ready(1_240);
    for (caller, body) in [(node(), record(count("acme"))), (admin("acme"), credential_of(&monitor("acme")))] {
        assert_eq!(world.refused(caller, body), Refusal::NeedsKernel { version: 12 });
    }
    world.must(operator(), version_12());
    assert_eq!(world.refused(admin("acme"), credential_of(&monitor("-"))), Refusal::OtherTenant);
    world.must(admin("acme"), credential_of(&monitor("acme")));
    world.must(operator(), credential_of(&monitor("-")));
    world.must(node(), record(count("-")));
    counted(world)
}

#[test]
fn a_count_is_recorded_once_in_the_chain_of_the_tenant_that_was_read() {
    let mut world = monitors_and_counts();
    world.must(operator(), control(ControlCommand::SetTenantDisabled { tenant: tenant("acme"), disabled: true }));
    let command = world.command(node(), record(count("acme")));
    assert!(matches!(world.send_command(command.clone()), CommandAnswer::Recorded { replayed: false, .. }));
    assert!(matches!(world.send_command(command), CommandAnswer::Recorded { replayed: true, .. }));
    let entry = Entry::parse(world.leaves.last().unwrap()).unwrap();
    assert_eq!((entry.kind.as_str(), entry.tenant.as_str()), ("assent.payload.read", "acme"));
    replays(&world);
}

#[test]
fn only_nodes_record_counts_and_none_is_empty_or_of_an_unknown_reader() {
    let mut world = monitors_and_counts();
    for caller in [operator(), admin("acme"), monitor("acme")] {
        assert!(matches!(world.refused(caller, record(count("acme"))), Refusal::RoleNotPermitted { .. }));
    }
    let stranger = PayloadReadCount { reader: "stranger".into(), ..count("acme") };
    for count in [stranger, PayloadReadCount { role: Role::Auditor, ..count("acme") }] {
        assert_eq!(world.refused(node(), record(count)), Refusal::CredentialUnknown);
    }
    let empty = PayloadReadCount { payloads: 0, waiting_calls: 0, ..count("acme") };
    let endless = PayloadReadCount { until: Time(u64::MAX), ..count("acme") };
    let instant = PayloadReadCount { until: Time(START_MICROS), ..count("acme") };
    for count in [empty, endless, instant] {
        assert!(matches!(world.refused(node(), record(count)), Refusal::Malformed { .. }));
    }
}

#[test]
fn a_monitor_may_give_no_command() {
    let mut world = monitors_and_counts();
    crate::call_lifecycle::upgrade(&mut world, 13);
    let bodies = random::FIXED[0].sent.iter().map(|command| &command.body);
    let one_of_each: std::collections::BTreeMap<_, _> = bodies.map(|body| (body.name(), body)).collect();
    assert!(one_of_each.len() > 30);
    for (name, body) in one_of_each {
        for of in ["acme", "-"] {
            let refusal = world.refused(monitor(of), body.clone());
            assert!(
                matches!(refusal, Refusal::RoleNotPermitted { .. } | Refusal::Malformed { .. }),
                "{name}: {refusal}"
            );
        }
    }
}
