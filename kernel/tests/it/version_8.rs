//! What kernel version 8 adds: retention classes, trials of the storage, and a record for each span of a backlog.

use assent_kernel::command::{CommandBody, ControlCommand, WriteOnce};
use assent_kernel::decide::retention_days;
use assent_kernel::refusal::Refusal;
use assent_kernel::state::StateKey;
use assent_ledger::ids::NodeId;

use crate::support::*;
use crate::version_5::replays;

fn under(version: u32) -> World {
    let mut world = World::ready(801);
    let supports = vec![NodeId(1), NodeId(2), NodeId(3)];
    world.must(operator(), control(ControlCommand::ActivateKernelVersion { version, supports }));
    world
}

fn retain(days: u32) -> CommandBody {
    control(ControlCommand::SetRetention { tenant: tenant("acme"), days })
}

/// Seals and cosigns the open span; gives the command that would record its anchor.
fn close_span(world: &mut World) -> CommandBody {
    world.must(node(), world.seal());
    world.must(node(), world.cosigned());
    world.anchored()
}

/// A world with the entries that this version adds.
pub fn archived() -> World {
    let mut world = under(8);
    world.must(operator(), retain(30));
    let (storage, reason) = ("s3://bucket/prefix".into(), "compliance".into());
    let write_once = WriteOnce::Proven;
    world.must(operator(), control(ControlCommand::RecordStorageCheck { storage, write_once, reason }));
    world
}

#[test]
fn a_sealed_span_keeps_its_retention_class() {
    assert_eq!(under(7).refused(operator(), retain(30)), Refusal::NeedsKernel { version: 8 });
    let mut world = under(8);
    let starts = [&[][..], &[10, 30], &[], &[7, 2555], &[0]].map(|changes| {
        for days in changes {
            world.must(operator(), retain(*days));
        }
        let start = world.progress().span_start;
        close_span(&mut world);
        start
    });
    let classes = |of| starts.map(|start| retention_days(&world.state, &tenant(of), start));
    assert_eq!((classes("acme"), classes("zeta")), ([0, 30, 30, 2555, 0], [0; 5]));
    assert_eq!(world.refused(operator(), retain(0)), Refusal::Unchanged);
    assert!(matches!(world.refused(operator(), retain(36_501)), Refusal::Malformed { .. }));
    assert!(matches!(world.refused(admin("acme"), retain(1)), Refusal::RoleNotPermitted { .. }));
    replays(&world);
}

#[test]
fn each_span_of_a_backlog_is_recorded_once() {
    let mut world = archived();
    for anchored in [(); 3].map(|()| close_span(&mut world)) {
        let CommandBody::Anchored(mut other) = anchored.clone() else { unreachable!() };
        other.manifest.0[0] ^= 1;
        assert_eq!(world.refused(node(), CommandBody::Anchored(other)), Refusal::StaleAnchored);
        world.must(node(), anchored.clone());
        assert_eq!(world.refused(node(), anchored), Refusal::StaleAnchored);
    }
    assert!(!world.state.records().any(|(key, _)| matches!(key, StateKey::Backlog(_))));
    replays(&world);
}

#[test]
fn version_7_records_the_newest_span_only() {
    let mut world = under(7);
    let [older, newest] = [(); 2].map(|()| close_span(&mut world));
    assert_eq!(world.refused(node(), older), Refusal::StaleAnchored);
    world.must(node(), newest);
}
