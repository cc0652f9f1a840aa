//! Policies are compiled once, the inactive ones are bounded, and tenants take turns.
#![allow(clippy::unwrap_used, clippy::panic, reason = "tests")]

use super::active::Pins;
use super::limits::{PINNED_BYTES_MAX, TURN_COMMANDS_MAX};
use super::precompile::Turn;
use super::*;
use assent_kernel::bundle::{Meaning, bundle_hash};
use assent_kernel::command::{Batch, Caller, Command, CommandBody, OfferedSource, RequestId, Role};
use assent_kernel::stamp::Stamp;
use assent_kernel::state::StateKey;
use assent_ledger::ids::{TenantId, Time};
use futures::FutureExt;

fn source(name: &str) -> Vec<u8> {
    format!("name: {name}\nversion: 1\ntools: [{{name: t, class: c, action: a}}]\n").into_bytes()
}

fn same(a: &Compiled, b: &Compiled) -> bool {
    match (a, b) {
        (Ok(a), Ok(b)) => Arc::ptr_eq(a, b),
        (Err(a), Err(b)) => Arc::ptr_eq(a, b),
        _ => false,
    }
}

#[test]
fn a_source_is_compiled_once_whether_it_is_right_or_wrong() {
    let bundles = CompiledBundles::default();
    for source in [source("one"), b"nothing: good".to_vec()] {
        let hash = bundle_hash(&source);
        let first = bundles.get(&hash, &source);
        assert!(same(&first, &bundles.get(&hash, &source)));
        assert!(bundles.in_state(&hash).is_none(), "nothing has said that the state holds it");
        assert!(same(&first, &bundles.get_in_state(&hash, &source)));
        assert!(same(&first, &bundles.in_state(&hash).unwrap()));
    }
    assert!(bundles.get(&bundle_hash(&source("one")), &source("one")).is_ok());
}

#[test]
fn a_held_policy_outlasts_any_number_of_others_and_those_are_bounded() {
    let bundles = CompiledBundles::default();
    let [held, unheld] = ["held", "unheld"].map(|name| bundle_hash(&source(name)));
    let _slot = bundles.slot(PolicyKey::Bundle(held));
    assert!(bundles.get_in_state(&held, &source("held")).is_ok());
    assert!(bundles.get_in_state(&unheld, &source("unheld")).is_ok() && bundles.in_state(&unheld).is_some());
    for n in 0..100u32 {
        let other = bundles.slot(PolicyKey::Bundle(bundle_hash(&n.to_be_bytes())));
        other.weight.store(RECENT_BYTES_MAX / 8, Ordering::Relaxed);
        bundles.keep_recent(other);
    }
    assert!(bundles.in_state(&held).is_some() && bundles.in_state(&unheld).is_none());
    let slots = lock(&bundles.0.slots);
    assert_eq!((slots.recent.len(), slots.recent_bytes), (8, RECENT_BYTES_MAX));
    assert!(slots.by_key.len() <= 20, "the keys of freed policies are removed, too");
}

#[tokio::test]
async fn a_tenant_has_one_turn_at_a_time_and_leaves_a_thread_to_others() {
    let scheduler = Scheduler::default();
    let [noisy, quiet] = ["noisy", "quiet"].map(|name| TenantId::new(name).unwrap());
    let first = scheduler.turn(&noisy, false).await.unwrap();
    let mut second = Box::pin(scheduler.turn(&noisy, false));
    assert!((&mut second).now_or_never().is_none());
    assert!(scheduler.turn(&quiet, false).now_or_never().is_some());
    assert!(scheduler.threads.available_permits() > 1);
    drop(first);
    assert!(second.now_or_never().is_some());
}

#[tokio::test]
async fn the_queue_for_a_turn_is_bounded_and_the_operator_passes_it() {
    let (scheduler, noisy) = (Scheduler::default(), TenantId::new("noisy").unwrap());
    let _first = scheduler.turn(&noisy, false).await.unwrap();
    let mut waiting: Vec<_> = (1..TURN_COMMANDS_MAX).map(|_| Box::pin(scheduler.turn(&noisy, false))).collect();
    assert!(waiting.iter_mut().all(|turn| turn.now_or_never().is_none()));
    assert!(scheduler.turn(&noisy, false).now_or_never().unwrap().is_err());
    assert!(scheduler.turn(&noisy, true).now_or_never().unwrap().is_ok());
    waiting.pop();
    assert!(scheduler.turn(&noisy, false).now_or_never().is_none());
}

#[tokio::test]
async fn a_turn_lasts_for_its_pause() {
    let (scheduler, noisy) = (Scheduler::default(), TenantId::new("noisy").unwrap());
    drop(Turn { guard: scheduler.turn(&noisy, false).await.ok(), pause: std::time::Duration::from_millis(1) });
    assert!(scheduler.turn(&noisy, false).now_or_never().is_none());
    assert!(scheduler.turn(&noisy, false).await.is_ok());
}

#[test]
fn a_tenant_recompiles_one_evicted_bundle_at_a_time() {
    let bundles = CompiledBundles::default();
    let [noisy, quiet] = ["noisy", "quiet"].map(|name| TenantId::new(name).unwrap());
    let [compiled, evicted] = ["compiled", "evicted"].map(|name| bundle_hash(&source(name)));
    assert!(bundles.get(&compiled, &source("compiled")).is_ok());
    let turn = bundles.try_turn(&noisy, &[Some(evicted)]).unwrap();
    assert!(bundles.try_turn(&noisy, &[Some(compiled), Some(evicted)]).is_err());
    assert!(bundles.try_turn(&noisy, &[Some(compiled), None]).is_ok());
    assert!(bundles.try_turn(&quiet, &[Some(evicted)]).is_ok());
    drop(turn);
    assert!(bundles.try_turn(&noisy, &[Some(evicted)]).is_ok());
}

#[test]
fn only_the_heaviest_tenant_loses_pins() {
    let (mut pins, mut losers) = (Pins::default(), Vec::new());
    let mut activate = |tenant: &str, environment: usize, policy: &str, bytes: usize| {
        let record = StateKey::ActiveBundle(TenantId::new(tenant).unwrap(), environment.to_string());
        let slot = Arc::new(Slot { weight: bytes.into(), ..Slot::default() });
        pins.pin(record, PolicyKey::Bundle(bundle_hash(policy.as_bytes())), slot);
        losers.extend(pins.shed(|| 0));
    };
    (0..20).for_each(|n| activate("heavy", n, &n.to_string(), 48 << 20));
    for name in (0..1000).map(|n| format!("t{n}")) {
        (0..3).for_each(|environment| activate(&name, environment, &name, 512 << 10));
    }
    (20..64).for_each(|n| activate("heavy", n, &n.to_string(), 48 << 20));
    assert_eq!(losers, vec![TenantId::new("heavy").unwrap(); 5]);
}

#[test]
fn patterns_cost_pins_only_if_they_take_the_memory() {
    let rule = r"{id: r, match: {parameters: {a: {pattern: '\w+@\w'}}}, decision: deny}";
    let tools = "[{name: t, class: c, action: a, inputs: {a: {type: string}}}]";
    let source = format!("{{name: n, version: 1, tools: {tools}, rules: [{rule}]}}").into_bytes();
    let (bundles, hash, tenant) = (CompiledBundles::default(), bundle_hash(&source), TenantId::new("acme").unwrap());
    let patterns = bundles.get(&hash, &source).unwrap().pattern_bytes();
    let (mut pins, slot) = (Pins::default(), bundles.slot(PolicyKey::Bundle(hash)));
    for n in 0..=PINNED_BYTES_MAX / patterns {
        let policy = PolicyKey::Bundle(bundle_hash(&n.to_be_bytes()));
        pins.pin(StateKey::ActiveBundle(tenant.clone(), n.to_string()), policy, slot.clone());
    }
    assert_eq!(pins.shed(|| bundles.pattern_bytes()), None);
    assert_eq!(pins.shed(|| PINNED_BYTES_MAX), Some(tenant));
}

#[test]
fn a_short_source_counts_for_the_patterns_that_it_makes() {
    let bundles = CompiledBundles::default();
    // Each gets a table of some hundred kilobytes.
    let rule = |n: usize| {
        let pattern = format!("(?:a|b)*a(?:a|b){{10}}x{n}");
        format!(
            "  - {{id: r{n}, match: {{parameters: {{a: {{pattern: '{pattern}'}}}}}}, decision: deny, reason: no}}\n"
        )
    };
    let tools = "tools: [{name: t, class: c, action: a, inputs: {a: {type: string}}}]";
    let source = format!("name: n\nversion: 1\n{tools}\nrules:\n{}", (0..8).map(rule).collect::<String>());
    let source = source.as_bytes();
    let hash = bundle_hash(source);
    let compiled = bundles.get(&hash, source).unwrap();
    assert!(source.len() < 2_000 && compiled.pattern_bytes() > 100 * source.len(), "{}", compiled.pattern_bytes());
    assert_eq!(lock(&bundles.0.slots).recent_bytes, weight(source, compiled.pattern_bytes()));
}

#[tokio::test]
async fn an_offer_is_compiled_when_its_batch_is_seen() {
    let caller = Caller {
        tenant: TenantId::system(),
        subject: None,
        attested: true,
        role: Role::Operator,
        credential: "operator".into(),
    };
    let offered = OfferedSource { tenant: TenantId::new("acme").unwrap(), source: source("ahead") };
    let stamp = Stamp { time: Time(7), seed: [9; 32] };
    let body = CommandBody::OfferBundle(offered);
    let batch = Batch { commands: vec![Command { request_id: RequestId::new(1, [0; 10]), stamp, caller, body }] };
    let bundles = CompiledBundles::default();
    bundles.set_version(2);
    bundles.compile_ahead(&batch.encode());
    let hash = Meaning::Second.hash(&source("ahead"));
    let compiled = || bundles.existing(PolicyKey::Bundle(hash)).and_then(|slot| slot.bundle.get().cloned());
    let waiting = async {
        while compiled().is_none() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(30), waiting).await.unwrap();
    assert!(compiled().unwrap().is_ok() && bundles.in_state(&hash).is_none());
}
