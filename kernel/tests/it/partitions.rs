//! From version 12 on, memory does not grow with the records, and the digest still covers each of them. Classes and bases are signed.

use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::decide::signed_days;
use assent_kernel::limits::DAY_MICROS;
use assent_kernel::machine::Machine;
use assent_kernel::state::{MemoryState, PartitionSums, StateKey, StateRead};
use assent_ledger::ids::{NodeId, TenantId};

use crate::support::calls::{decide, in_run, run_record};
use crate::support::random::random_world;
use crate::support::*;

fn version(version: u32) -> CommandBody {
    control(ControlCommand::ActivateKernelVersion { version, supports: vec![NodeId(1), NodeId(2), NodeId(3)] })
}

fn sums_match(state: &MemoryState) -> bool {
    PartitionSums::recomputed(state).finish().iter().all(|(key, record)| state.get(key).as_deref() == record.as_ref())
}

fn mail_in(world: &mut World, run: &str) {
    decide(world, in_run("mail.send", GOOD_MAIL, run));
}

fn close_span(world: &mut World) -> u32 {
    let (_, entries) = world.must(node(), world.seal());
    world.must(node(), world.cosigned());
    world.must(node(), world.anchored());
    entries
}

#[test]
fn the_sums_cover_every_record_of_a_random_ledger() {
    let mut world = random_world(44, 600);
    world.send(operator(), version(12));
    assert!(world.state.get(&StateKey::Census).is_some() && sums_match(&world.state));
    let mut kinds: Vec<_> = world.state.records().map(|(key, _)| key).filter(|key| key.is_partitioned()).collect();
    kinds.dedup_by_key(|key| key.number());
    assert!(kinds.len() > 10);
    for key in kinds {
        let mut lacking = world.state.clone();
        lacking.commit(&[(key.clone(), None)], &[]);
        assert!(!sums_match(&lacking), "{key:?}");
    }
}

#[test]
fn abandoned_runs_leave_memory_and_resume_after_a_start_that_did_not_read_them() {
    let mut world = World::ready(45);
    world.must(operator(), version(11));
    (0..40).for_each(|run| mail_in(&mut world, &format!("old-{run}")));
    assert!(world.machine.resident_records() > 40);
    world.must(operator(), version(12));
    let resident = world.machine.resident_records();
    (0..40).for_each(|run| mail_in(&mut world, &format!("new-{run}")));
    assert!(resident < 20 && world.machine.resident_records() <= resident + 1);

    let (before, run) = (world.summary(), run_record(&world, "old-0"));
    let read = world.state.records().filter(|(key, _)| key.is_resident() || matches!(key, StateKey::Tenant(_)));
    let heads: Vec<_> = world.machine.tenant_heads().map(|(tenant, head)| (tenant.clone(), *head)).collect();
    let rows = read.map(|(key, record)| (key.encode(), record.encode()));
    world.machine = Machine::restore(origin(), world.machine.head(), heads, rows).unwrap();
    assert_eq!(world.summary(), before);
    mail_in(&mut world, "old-0");
    let resumed = run_record(&world, "old-0");
    assert!(resumed.opened == run.opened && resumed != run && sums_match(&world.state));
}

#[test]
fn an_activation_and_seals_inside_a_batch_give_the_same_ledger() {
    let (mut single, mut batched) = (World::ready(46), World::ready(46));
    let first = single.sent.len();
    for body in [version(11), version(12), new_tenant("third")] {
        mail_in(&mut single, "run");
        single.must(operator(), body);
        mail_in(&mut single, "run");
        close_span(&mut single);
    }
    let digests = |world: &World| -> Vec<String> {
        let texts = world.leaves.iter().map(|leaf| String::from_utf8_lossy(leaf));
        texts.filter_map(|text| Some(text.split_once("\"state_digest\"")?.1[..66].to_owned())).collect()
    };
    batched.apply(single.sent[first..].to_vec());
    assert_eq!((digests(&batched).len(), digests(&batched)), (3, digests(&single)));
    assert!(sums_match(&batched.state));
}

#[test]
fn shared_objects_outlast_every_class_and_a_change_or_a_day_makes_a_base() {
    let mut world = World::ready(47);
    let retain = |days| control(ControlCommand::SetRetention { tenant: tenant("acme"), days });
    world.must(operator(), version(11));
    world.must(operator(), retain(90));
    world.must(operator(), version(12));
    let span = |world: &mut World| {
        let start = world.progress().span_start;
        let is_base = close_span(world) == 2;
        ([tenant("acme"), tenant("zeta"), TenantId::system()].map(|of| signed_days(&world.state, &of, start)), is_base)
    };
    assert_eq!(span(&mut world), ([90, 0, 0], false));
    world.must(node(), control(ControlCommand::SetDefaultRetention { days: 30 }));
    assert_eq!([span(&mut world), span(&mut world)], [([90, 30, 0], true), ([90, 30, 92], false)]);
    world.must(operator(), retain(7));
    assert_eq!([span(&mut world), span(&mut world)], [([7, 30, 92], true), ([7, 30, 32], false)]);
    world.clock += DAY_MICROS;
    assert_eq!([span(&mut world).1, span(&mut world).1], [true, false]);
    crate::version_5::replays(&world);
}
