//! An embedded ledger decides, survives its process, and is an ordinary ledger to the other programs.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod crash;
mod decisions;
mod directory;

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use assent_embedded::sdk::{Deadline, v1};
use assent_embedded::{EmbeddedLedger, Role};
use assent_testkit::binaries::Binaries;

const POLICY: &str = "
name: refunds
version: 1
tools:
  - {name: refund, class: payment, action: send, inputs: {cents: {type: integer, required: true}}}
principals:
  - {subject: bot, capabilities: [{class: payment, actions: [send]}]}
rules:
  - {id: huge, priority: 1, match: {parameters: {cents: {min: 900000}}}, decision: deny}
  - {id: large, priority: 2, match: {parameters: {cents: {min: 500000}}}, decision: escalate}
  - {id: small, priority: 3, match: {tool: refund}, decision: allow}
";

fn deadline() -> Deadline {
    Deadline::after(Duration::from_secs(60))
}

async fn open(directory: &Path) -> EmbeddedLedger {
    let ledger = EmbeddedLedger::open(directory).await.unwrap();
    ledger.activate("prod", POLICY).await.unwrap();
    ledger
}

fn refund(cents: u64) -> v1::EvaluateRequest {
    v1::EvaluateRequest {
        environment: "prod".into(),
        run_id: format!("run-{cents}"),
        tool: "refund".into(),
        inputs: format!("{{\"cents\":{cents}}}").into(),
        ..Default::default()
    }
}

/// Decides one allowed call and returns its position.
async fn decide(ledger: &EmbeddedLedger, cents: u64) -> u64 {
    let agent = ledger.client(Role::Agent, "bot").await.unwrap();
    let decision = agent.evaluate(refund(cents), deadline()).await.unwrap();
    assert!(decision.is_allowed() && decision.receipt.is_some(), "{decision:?}");
    decision.response.seq
}

/// Runs `assent-verify` on a closed ledger's archive, and returns the verified size.
fn verified_size(directory: &Path) -> u64 {
    let mut verify = Command::new(Binaries::find().unwrap().assent_verify);
    let output = verify.current_dir(directory).args(["anchors", "--root-key", "root.pub", "--quiet"]).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{text}");
    let size = text.split_once("VALID up to size ").unwrap().1;
    size.split(|c: char| !c.is_ascii_digit()).next().unwrap().parse().unwrap()
}

/// Polls until `check` gives a value.
async fn eventually<T>(mut check: impl AsyncFnMut() -> Option<T>) -> T {
    let until = deadline();
    loop {
        if let Some(value) = check().await {
            return value;
        }
        assert!(!until.has_passed(), "the condition never held");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
