//! Salted memory keys: no leaf contains them, every operation still finds their records, and an erasure leaves no trace in the state.

use assent_kernel::bundle::Sensitivity;
use assent_kernel::command::{
    CommandBody, MemoryCommand, MemoryQuarantine, MemoryRead, MemoryRelease, MemoryTarget, MemoryWrite, OfferedSource,
    RetrievedItem,
};
use assent_kernel::event::KEY_ROLE;
use assent_kernel::reason::ReasonCode::{self, *};
use assent_kernel::refusal::Refusal;
use assent_kernel::state::StateKey;
use assent_kernel::state::keys::SaltedKey;
use assent_kernel::taint::TaintSource;

use crate::memory::{act, ask, kept, read, write};
use crate::memory_labels::last;
use crate::support::calls::activate_source;
use crate::support::erasure::{erase, erase_all, in_leaves, in_state, payloads, replays_without_erased};
use crate::support::runs::label;
use crate::support::spending::me;
use crate::support::*;
use crate::version_5::replays;
use crate::version_12::activate_version;

const ANN: &str = "ann.lee@example.org";
const SALTED: &str = ", salted_keys: true";

fn source(setting: &str) -> String {
    let namespace = format!("{{namespace: people, readers: '*', writers: '*', labels: []{setting}}}");
    format!("name: keys\nversion: 1\nprincipals: [{{subject: agent-1}}]\nmemory: [{namespace}]")
}

fn world_with(setting: &str) -> World {
    let mut world = World::ready(4_003);
    activate_version(&mut world, 12);
    activate_source(&mut world, &source(setting));
    world
}

fn store(world: &mut World, tainted: bool, external: bool) -> ReasonCode {
    let mut write = MemoryWrite { external, ttl_seconds: Some(600), ..write("people", ANN) };
    write.act.run_id = Some(format!("writer-{}", world.index));
    write.labels.extend(tainted.then(|| label(TaintSource::Web, "a.example")));
    ask(world, me(), kept(write)).code
}

/// The version that a read finds.
fn version(world: &mut World) -> Result<u32, ReasonCode> {
    let code = ask(world, me(), read("people", ANN)).code;
    last(world).value.map(|value| value.version).ok_or(code)
}

fn forget(world: &mut World) -> ReasonCode {
    ask(world, me(), MemoryCommand::Forget { act: act("people"), key: ANN.into() }).code
}

fn quarantine(world: &mut World, quarantined: bool) {
    let (environment, namespace, key) = ("prod".into(), "people".into(), ANN.into());
    let justification = b"review".to_vec();
    let asked = MemoryQuarantine { tenant: tenant("acme"), environment, namespace, key, quarantined, justification };
    assert_eq!(ask(world, admin("acme"), MemoryCommand::Quarantine(asked)).code, MemoryAllowed);
}

fn release(world: &mut World) -> ReasonCode {
    let target = MemoryTarget::Query { content_type: "text/plain".into(), query: b"all".to_vec() };
    let query = MemoryCommand::Read(Box::new(MemoryRead { act: act("people"), target, clearance: None }));
    let query = ask(world, me(), query).event_id;
    let items = vec![RetrievedItem { id: ANN.into(), labels: Vec::new(), classification: Sensitivity::None }];
    ask(world, me(), MemoryCommand::Release(Box::new(MemoryRelease { act: act("people"), query, items }))).code
}

fn sweep(world: &mut World) {
    world.clock += 3_600 * SECOND;
    world.must(node(), CommandBody::Tick);
}

fn records(world: &World) -> usize {
    let is_of_key = |key: &StateKey| matches!(key, StateKey::Memory(_, text) if !text.starts_with("query "));
    world.state.records().filter(|(key, _)| is_of_key(key)).count()
}

#[test]
fn every_operation_works_without_the_key_in_a_leaf_or_the_state() {
    let mut world = world_with(SALTED);
    assert_eq!(version(&mut world), Err(MemoryUnknown));
    assert_eq!((store(&mut world, false, false), store(&mut world, false, false)), (MemoryAllowed, MemoryAllowed));
    let alias = last(&world).key.unwrap();
    world.through_snapshot();
    assert_eq!((version(&mut world), last(&world).key), (Ok(2), Some(alias.clone())));
    quarantine(&mut world, true);
    assert_eq!(version(&mut world), Err(MemoryQuarantined));
    assert_eq!((forget(&mut world), release(&mut world)), (MemoryQuarantined, MemoryQuarantined));
    quarantine(&mut world, false);
    assert_eq!((store(&mut world, true, false), version(&mut world)), (MemoryAllowed, Ok(2)));
    quarantine(&mut world, false);
    assert_eq!(version(&mut world), Ok(3));
    assert!(!in_state(&world, ANN));

    assert_eq!(forget(&mut world), MemoryAllowed);
    assert_eq!(store(&mut world, false, false), MemoryAllowed);
    assert_ne!(last(&world).key, Some(alias), "nothing links a key to its forgotten alias");
    sweep(&mut world);
    assert_eq!(records(&world), 0);
    assert!(!in_leaves(&world, 0, ANN));
    replays(&world);
}

#[test]
fn a_store_is_never_asked_to_write_or_delete_the_key() {
    let mut world = world_with(SALTED);
    for asked in [kept(write("people", ANN)), MemoryCommand::Forget { act: act("people"), key: ANN.into() }] {
        let command = world.command(me(), CommandBody::Memory(Box::new(asked)));
        assert!(!format!("{:?}", world.apply(vec![command]).state).contains(ANN));
    }
}

#[test]
fn denied_and_misdirected_accesses_do_not_record_the_key() {
    let mut world = world_with(SALTED);
    assert_eq!(ask(&mut world, agent("acme", None), read("people", ANN)).code, PrincipalUnknown);
    assert_eq!(ask(&mut world, me(), kept(write("peopel", ANN))).code, MemoryAcl);
    let mut elsewhere = write("people", ANN);
    elsewhere.act.environment = "staging".into();
    assert_eq!(ask(&mut world, me(), kept(elsewhere)).code, NoActiveBundle);
    assert_eq!((payloads(&world, KEY_ROLE).len(), records(&world)), (3, 0));
    assert!(!in_leaves(&world, 0, ANN));
    replays(&world);
}

#[test]
fn erasing_the_latest_key_payload_removes_the_key_and_its_digest() {
    let mut world = world_with(SALTED);
    let digest = SaltedKey::digest_of("prod", "people", ANN).to_string();
    store(&mut world, false, true);
    store(&mut world, false, true);
    assert_eq!(version(&mut world), Ok(2));
    let [older, latest, of_read] = payloads(&world, KEY_ROLE)[..] else { panic!("three accesses") };
    [older, of_read].into_iter().for_each(|payload| erase(&mut world, payload));
    assert_eq!(version(&mut world), Ok(2));
    assert!(in_state(&world, &digest));
    erase(&mut world, latest);
    assert_eq!((records(&world), in_state(&world, &digest)), (0, false));
    assert_eq!(version(&mut world), Err(MemoryUnknown));
    sweep(&mut world);
    replays_without_erased(&world);
}

#[test]
fn records_from_before_the_opt_in_keep_working() {
    let mut world = world_with("");
    store(&mut world, false, false);
    world.clock += 300 * SECOND;
    store(&mut world, true, false);
    quarantine(&mut world, true);
    assert!(in_leaves(&world, 0, ANN));
    activate_source(&mut world, &source(SALTED));
    let opted_in = world.leaves.len();
    assert_eq!((version(&mut world), release(&mut world)), (Err(MemoryQuarantined), MemoryQuarantined));
    quarantine(&mut world, false);
    assert_eq!(version(&mut world), Ok(2));
    assert!(!in_leaves(&world, opted_in, ANN));
    replays(&world);
    erase_all(&mut world, KEY_ROLE);
    assert_eq!(records(&world), 0);
    sweep(&mut world);
    replays_without_erased(&world);

    for is_rewritten in [false, true] {
        let mut world = world_with("");
        store(&mut world, false, false);
        activate_source(&mut world, &source(SALTED));
        let opted_in = world.leaves.len();
        assert_eq!(version(&mut world), Ok(1));
        if is_rewritten {
            assert_eq!((store(&mut world, false, false), version(&mut world)), (MemoryAllowed, Ok(2)));
        }
        assert_eq!((forget(&mut world), version(&mut world)), (MemoryAllowed, Err(MemoryUnknown)));
        assert_eq!((records(&world), in_leaves(&world, opted_in, ANN)), (0, false));
        replays(&world);
    }
}

#[test]
fn a_salted_key_stays_salted_after_an_opt_out() {
    let mut world = world_with(SALTED);
    store(&mut world, false, true);
    activate_source(&mut world, &source(", salted_keys: false"));
    assert_eq!((store(&mut world, false, true), version(&mut world)), (MemoryAllowed, Ok(2)));
    sweep(&mut world);
    assert_eq!(release(&mut world), MemoryExpired, "the record of an external item outlives its expiry");
    assert_eq!((forget(&mut world), records(&world)), (MemoryAllowed, 0));
    assert!(!in_leaves(&world, 0, ANN));
    replays(&world);
}

#[test]
fn the_setting_needs_version_12() {
    let mut world = World::ready(4_004);
    activate_version(&mut world, 11);
    for setting in [SALTED, ", salted_keys: false"] {
        let offer = CommandBody::OfferBundle(OfferedSource { tenant: tenant("acme"), source: source(setting).into() });
        assert_eq!(world.refused(admin("acme"), offer), Refusal::NeedsKernel { version: 12 });
    }
}
