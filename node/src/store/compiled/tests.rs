//! Policies are compiled once, the inactive ones are bounded, and tenants take turns.
#![allow(clippy::unwrap_used, clippy::panic, reason = "tests")]

use super::*;
use assent_kernel::bundle::{Meaning, bundle_hash};
use assent_kernel::command::{Batch, Caller, Command, CommandBody, OfferedSource, RequestId, Role};
use assent_kernel::stamp::Stamp;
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
    let first = scheduler.turn(&noisy).await;
    let mut second = Box::pin(scheduler.turn(&noisy));
    assert!((&mut second).now_or_never().is_none());
    assert!(scheduler.turn(&quiet).now_or_never().is_some());
    assert!(scheduler.threads.available_permits() > 1);
    drop(first);
    assert!(second.now_or_never().is_some());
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
