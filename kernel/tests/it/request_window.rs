//! From kernel version 12 on no tenant can move the window of request ids past the present. The worlds start with the counts of a flood, not its rows.

use std::sync::Arc;

use assent_kernel::command::{Caller, CommandBody, RequestId, Role, RoleMapping, VerifiedToken};
use assent_kernel::idempotency::bucket_of;
use assent_kernel::limits::{REQUEST_SHARE_MIN, REQUESTS_MAX};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_kernel::state::keys::{RequestBucketRecord, RequestSharesRecord, RequestWindowRecord};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;

use crate::issuers::{exchange, issuer, set, verified};
use crate::support::*;
use crate::version_12::activate_version;

const AHEAD: u64 = 290 * SECOND;

fn window(world: &World) -> RequestWindowRecord {
    match world.state.get(&StateKey::RequestWindow).as_deref() {
        Some(Record::RequestWindow(window)) => window.clone(),
        other => panic!("{other:?}"),
    }
}

/// A world whose window `acme` has filled with ids from the future, up to two below the cap. It lacks one counted id to be refused.
fn flooded(version: u32) -> World {
    let mut world = World::ready(1_210);
    activate_version(&mut world, version);
    flood(world)
}

fn flood(mut world: World) -> World {
    let (minute, known) = (bucket_of(Time(world.clock + AHEAD)), window(&world));
    let bucket = RequestBucketRecord { count: REQUESTS_MAX - 2 - known.count, digest: Hash::default() };
    let window = RequestWindowRecord { newest: minute, count: REQUESTS_MAX - 2, ..known };
    let shares = RequestSharesRecord { counts: vec![(tenant("acme"), REQUEST_SHARE_MIN - 1)] };
    let rows = [
        (StateKey::RequestBucket(minute), Record::RequestBucket(bucket)),
        (StateKey::RequestWindow, Record::RequestWindow(window)),
        (StateKey::RequestShares(minute), Record::RequestShares(shares)),
    ];
    world.state.commit(&rows.map(|(key, record)| (key, Some(Arc::new(record)))), &[]);
    world
}

fn of(tenant: &str) -> Caller {
    agent(tenant, Some("agent-1"))
}

fn from_the_future(world: &mut World, caller: Caller, body: CommandBody) -> CommandAnswer {
    let mut command = world.command(caller, body);
    command.request_id = RequestId::new((world.clock + AHEAD) / 1_000, world.dice.bytes());
    world.send_command(command)
}

fn is_decided(answer: &CommandAnswer) -> bool {
    matches!(answer, CommandAnswer::Decided { replayed: false, .. })
}

/// The first refusal that a flooding tenant gets.
pub(super) fn refusal_of_a_flood() -> Refusal {
    let mut world = flooded(12);
    let mut answers = (0..3).map(|_| from_the_future(&mut world, of("acme"), mail()));
    answers.find_map(|answer| if let CommandAnswer::Refused(refusal) = answer { Some(refusal) } else { None }).unwrap()
}

#[test]
fn a_full_window_refuses_only_the_tenant_with_the_most_ids() {
    let mut world = flooded(12);
    let early = world.command(of("acme"), mail());
    assert!(is_decided(&world.send_command(early.clone())));
    assert!(is_decided(&from_the_future(&mut world, of("acme"), mail())));
    assert_eq!(world.refused(of("acme"), mail()), Refusal::TooManyRequests);
    for _ in 0..3 {
        assert!(is_decided(&from_the_future(&mut world, of("zeta"), mail())));
        assert!(is_decided(&world.send(of("zeta"), mail())));
    }
    assert!(matches!(world.send_command(early), CommandAnswer::Decided { replayed: true, .. }));
    world.must(node(), world.seal());
    world.must(admin("acme"), CommandBody::RevokeCredential { tenant: tenant("acme"), name: "key-wide".into() });
    assert!(window(&world).oldest <= bucket_of(Time(world.clock - 600 * SECOND)));

    world.clock += 9 * 60 * SECOND;
    assert_eq!(world.refused(of("acme"), mail()), Refusal::TooManyRequests);
    world.clock += 7 * 60 * SECOND;
    assert!(is_decided(&world.send(of("acme"), mail())));
    // The flood's minute is forgotten only when the window overflows again.
    let room = REQUESTS_MAX - window(&world).count;
    (0..=room).for_each(|_| assert!(is_decided(&world.send(of("zeta"), mail()))));
    assert_eq!(window(&world).count, room + 2);
    assert!(!world.state.records().any(|(key, _)| matches!(key, StateKey::RequestShares(_))));
}

#[test]
fn from_version_13_token_exchanges_count_towards_their_tenants_share() {
    for version in [12, 13] {
        let mut world = World::ready(1_211);
        activate_version(&mut world, version);
        let mut trusted = issuer("k8s");
        trusted.roles.push(RoleMapping { role: Role::TenantAdmin, claim: "groups".into(), value: "admins".into() });
        for name in ["acme", "zeta"] {
            world.must(admin(name), set(name, trusted.clone()));
        }
        let mut world = flood(world);
        let mut sign_in = |name, role| {
            world.clock += SECOND;
            let token = VerifiedToken { role, ..verified(&world, (name, "k8s"), &[]) };
            match from_the_future(&mut world, node(), exchange(token)) {
                CommandAnswer::Recorded { .. } => true,
                CommandAnswer::Refused(Refusal::TooManyRequests) => false,
                other => panic!("{other:?}"),
            }
        };
        assert_eq!([(); 3].map(|()| sign_in("acme", Role::Agent)), [true, true, version == 12]);
        assert!(sign_in("zeta", Role::Agent) && sign_in("acme", Role::TenantAdmin));
        world.must(node(), world.seal());
    }
}

#[test]
fn nodes_get_through_a_window_that_version_11_left_in_the_future() {
    let mut world = flooded(11);
    let forgotten = world.command(of("zeta"), mail());
    assert!(is_decided(&world.send_command(forgotten.clone())));
    // The cap forgets the present minute, and with it the few ids that this world has there.
    assert!((0..2).all(|_| is_decided(&from_the_future(&mut world, of("acme"), mail()))));
    assert_eq!(world.refused(node(), world.seal()), Refusal::RequestIdTooOld);

    let activated = from_the_future(&mut world, operator(), crate::recovery::version_12());
    assert!(matches!(activated, CommandAnswer::Recorded { .. }), "{activated:?}");
    let before = window(&world);
    world.must(node(), world.seal());
    assert_eq!(window(&world), before, "no row is left where nothing removes it");
    assert_eq!(world.send_command(forgotten), CommandAnswer::Refused(Refusal::RequestIdTooOld), "never decided twice");
    world.clock += 6 * 60 * SECOND;
    assert!(is_decided(&world.send(of("zeta"), mail())));
}
