//! Kernel version 10 changes how batches and payloads are kept, and no decision.

use assent_kernel::command::{Batch, Command, ControlCommand};
use assent_ledger::ids::NodeId;

use crate::support::spending::me;
use crate::support::*;
use crate::version_5::replays;

#[test]
fn a_compact_batch_comes_to_what_a_plain_one_does() {
    let mut world = World::ready(1_002);
    let supports = vec![NodeId(1), NodeId(2), NodeId(3)];
    world.must(operator(), control(ControlCommand::ActivateKernelVersion { version: 10, supports }));
    let mut commands = [(); 24].map(|()| world.command(me(), mail())).to_vec();
    commands.insert(12, world.command(node(), world.seal()));
    let compact = Batch::frame_compact(&commands.iter().map(Command::encode).collect::<Vec<_>>());
    assert!(compact.len() < Batch { commands: commands.clone() }.encode().len());
    let decoded = world.machine.clone().apply(&world.state, &Batch::decode(&compact).unwrap(), &position(1));
    let plain = world.machine.clone().apply(&world.state, &Batch { commands: commands.clone() }, &position(1));
    assert_eq!((decoded.entries, decoded.state), (plain.entries, plain.state));
    assert_eq!(world.apply(commands).sealed.len(), 1);
    replays(&world);
}
