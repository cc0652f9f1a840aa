//! Invariant: a running ledger ignores a clock jump, and one that started a year ahead accepts commands and keeps time after the correction.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use assent_chaos_tests::support::dev_node::DevNode;
use assent_chaos_tests::support::health;
use assent_kernel::command::{Caller, Command, CommandBody, OfferedSource, RequestId, Role};
use assent_kernel::machine::CommandAnswer;
use assent_ledger::ids::{TenantId, Time};
use assent_node::support::clock::{Clock, SystemClock};

const YEAR_MICROS: u64 = 365 * 86_400_000_000;

/// The system's clock with an offset that its uptime does not share.
#[derive(Default)]
struct Stepped(AtomicU64);

impl Clock for Stepped {
    fn now(&self) -> Time {
        Time(SystemClock.now().0 + self.0.load(Ordering::SeqCst))
    }

    fn uptime(&self) -> Option<Duration> {
        SystemClock.uptime()
    }
}

/// Commits an operator's command with an id of this time, and returns whether it was a repetition.
async fn is_replayed(node: &DevNode, time: Time, number: u8) -> bool {
    let (tenant, credential) = (TenantId::system(), "operator".to_owned());
    let caller = Caller { tenant, subject: None, attested: true, role: Role::Operator, credential };
    let source =
        format!("name: clock\nversion: '{number}'\nrules: [{{id: all, match: {{}}, decision: deny}}]\n").into_bytes();
    let body = CommandBody::OfferBundle(OfferedSource { tenant: TenantId::system(), source });
    node.gate().opened().await;
    let command =
        Command { request_id: RequestId::new(time.0 / 1_000, [number; 10]), stamp: node.stamp(), caller, body };
    match node.batcher().submit(command).await.unwrap().answer {
        CommandAnswer::Recorded { replayed, .. } => replayed,
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clock_that_is_a_year_ahead_is_survived_while_running_and_at_boot() {
    let (dir, clock, start) = (tempfile::tempdir().unwrap(), Arc::new(Stepped::default()), SystemClock.now());
    let node = DevNode::start(dir.path(), clock.clone(), |_| {}).await;
    clock.0.store(YEAR_MICROS, Ordering::SeqCst);
    assert!(!is_replayed(&node, start, 1).await);
    assert!(node.stamp().time.0 < start.0 + YEAR_MICROS);
    health::wait(node.servers.addresses()[2].port(), "/health/ready", "clock stepped forward").await;
    node.stop().await;

    let node = DevNode::start(dir.path(), clock.clone(), |_| {}).await;
    assert!(!is_replayed(&node, clock.now(), 2).await, "it may have been off for a year");
    clock.0.store(0, Ordering::SeqCst);
    health::wait(node.servers.addresses()[2].port(), "/health/ready", "ahead of the clocks").await;
    let before = node.stamp().time;
    assert!(is_replayed(&node, start, 1).await);
    assert!(!is_replayed(&node, clock.now(), 3).await);
    assert!(before.0 > start.0 + YEAR_MICROS && node.stamp().time > before);
    node.stop().await;
}
