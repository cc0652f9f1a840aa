//! Kernel version 11 changes where a store keeps requests and outstanding decisions, and no decision.

use assent_kernel::command::ControlCommand;
use assent_kernel::machine::CommandAnswer;
use assent_ledger::ids::NodeId;

use crate::support::spending::me;
use crate::support::*;
use crate::version_5::replays;
use crate::version_6::redeem_evaluated;

#[test]
fn a_call_from_before_the_activation_is_repeated_and_redeemed_after_it() {
    let mut world = World::ready(1_101);
    let activation = |version| {
        control(ControlCommand::ActivateKernelVersion { version, supports: vec![NodeId(1), NodeId(2), NodeId(3)] })
    };
    world.must(operator(), activation(10));
    let call = world.command(me(), mail());
    assert!(matches!(world.send_command(call.clone()), CommandAnswer::Decided { .. }));
    world.must(operator(), activation(11));
    assert!(world.apply(vec![call.clone()]).entries.is_empty());
    let commands = vec![world.command(me(), redeem_evaluated(call.request_id)), world.command(node(), world.seal())];
    let applied = world.apply(commands);
    assert!(matches!(applied.answers[0], CommandAnswer::Ruled { .. }));
    assert_eq!(applied.sealed.len(), 1);
    replays(&world);
}
