//! What kernel version 9 changes: outstanding decisions lie in the state trie by their positions.

use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::machine::export_digest;
use assent_kernel::state::StateKey;
use assent_kernel::verdict::Verdict::Allow;
use assent_ledger::hash::sha256;
use assent_ledger::ids::NodeId;
use assent_ledger::trie::StateTrie;

use crate::support::spending::{me, ruled};
use crate::support::*;
use crate::version_5::replays;
use crate::version_6::redeem_evaluated;

/// Compares the digest with its definition, before and after a start. Gives how many decisions lie by digest, and how many by position.
fn placed(world: &mut World, activation: u64) -> [usize; 2] {
    let (mut trie, mut counts) = (StateTrie::new(), [0; 2]);
    for (key, record) in world.state.records().filter(|(key, _)| key.in_trie()) {
        let mut place = sha256(&[&key.encode()]);
        if let StateKey::Outstanding(seq) = key {
            counts[usize::from(*seq > activation)] += 1;
            if *seq > activation {
                place = format!("{seq:064x}").parse().unwrap();
            }
        }
        trie.insert_digests(place, sha256(&[&record.encode()]));
    }
    assert_eq!(world.machine.state_digest(), export_digest(&mut trie, 9));
    world.through_snapshot();
    assert_eq!(world.machine.state_digest(), export_digest(&mut trie, 9));
    counts
}

#[test]
fn decisions_on_both_sides_of_the_activation_are_redeemed_and_expire() {
    let mut world = World::ready(902);
    let supports = vec![NodeId(1), NodeId(2), NodeId(3)];
    let [first, second, third, fourth] = [(); 4].map(|()| world.command(me(), mail()));
    let to_redeem = [first.request_id, third.request_id];
    let activate = world.command(operator(), control(ControlCommand::ActivateKernelVersion { version: 9, supports }));
    let seal = world.command(node(), world.seal());
    let applied = world.apply(vec![first, second, activate, third, seal, fourth]);
    assert_eq!(applied.sealed.len(), 1);
    let activation = applied.entries.iter().find(|entry| entry.kind == "assent.kernel.activated").unwrap().seq.0;
    assert_eq!(placed(&mut world, activation), [2, 2]);

    for request in to_redeem {
        assert_eq!(ruled(world.send(me(), redeem_evaluated(request))).0, Allow);
    }
    assert_eq!(placed(&mut world, activation), [2, 2]);

    world.clock += 3_600 * SECOND;
    world.must(node(), CommandBody::Tick);
    assert_eq!(placed(&mut world, activation), [1, 1]);
    replays(&world);
}
