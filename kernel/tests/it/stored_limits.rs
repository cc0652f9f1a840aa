//! Invariant: whatever a command stores can be read back. `World::apply` reads back every record; these tests drive it to the limits.

use std::sync::Arc;

use assent_kernel::bundle::CompiledBundle;
use assent_kernel::command::{Batch, CommandBody, Complete, Completion, ExecutionCommand, RequestId};
use assent_kernel::event::{EventBody, PolicyDecision};
use assent_kernel::limits::{KERNEL_VERSION, OBLIGATIONS_MAX};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode::*;
use assent_kernel::refusal::Refusal;
use assent_kernel::state::{MemoryState, Record, StateKey, StateRead};
use assent_kernel::terms::execution::{Obligation, PAIRS_MAX};
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::Entry;
use assent_ledger::hash::Hash;

use crate::support::calls::{activate_baseline, activate_source, ask, denied, softened};
use crate::support::random::at_limits::world_at_limits;
use crate::support::spending::me;
use crate::support::*;
use crate::version_5::replays;
use crate::version_12::activate_version;

/// The decisions of ledgers at the limits. Every entry is readable, and no command reaches the last lines of defence: a panic, or a record that
/// exceeds a limit which `decide` did not check.
fn decisions_at_limits(version: u32) -> Vec<PolicyDecision> {
    let seeds = std::env::var("ASSENT_SEEDS").map_or(12, |count| count.parse().unwrap());
    let mut decisions = Vec::new();
    for seed in 0..seeds {
        println!("seed {seed}");
        let mut world = world_at_limits(seed, version);
        for (command, answer) in world.sent.iter().zip(&world.answers) {
            if let CommandAnswer::Refused(refusal @ (Refusal::KernelFault | Refusal::Malformed { .. })) = answer {
                assert_eq!(command.check().as_ref(), Err(refusal), "{command:?}");
            }
        }
        for entry in world.leaves.iter().map(|leaf| Entry::parse(leaf).unwrap()) {
            if let Some(EventBody::Decision(body)) = EventBody::from_value(&entry.kind, &entry.body).map(Result::unwrap)
            {
                assert!(!body.codes.contains(&KernelFault), "{body:?}");
                decisions.push(*body);
            }
        }
        let before = world.summary();
        world.through_snapshot();
        assert_eq!(world.summary(), before);
    }
    decisions
}

fn most_obligations(decisions: &[PolicyDecision]) -> usize {
    decisions.iter().map(|decision| decision.effects.obligations.len()).max().unwrap()
}

#[test]
fn records_at_the_limits_are_read_back() {
    let decisions = decisions_at_limits(KERNEL_VERSION);
    assert_eq!(most_obligations(&decisions), OBLIGATIONS_MAX);
    for verdict in [Verdict::Allow, Verdict::Compute, Verdict::Escalate, Verdict::Deny] {
        for observe in [false, true] {
            let is_such = |decision: &PolicyDecision| (decision.verdict, decision.observe) == (verdict, observe);
            assert!(decisions.iter().any(is_such), "no {verdict:?} with observe {observe}");
        }
    }
    let running =
        || decisions.iter().map(|decision| &decision.effects).filter(|effects| effects.token_expires.is_some());
    assert!(running().any(|effects| effects.rego_units > 0), "no call under Rego");
    assert!(running().any(|effects| effects.baseline.is_some()), "no call under a baseline");
    assert!(running().any(|effects| effects.approved_by.is_some()), "no approved call");
}

/// Also the negative control: the generator finds the policies under which version 12 exceeds a limit.
#[test]
fn records_that_version_12_stores_beyond_the_limits_are_read_back() {
    assert!(most_obligations(&decisions_at_limits(12)) > OBLIGATIONS_MAX);
}

/// A compute rule with 9 obligations, whose replacement meets a deny rule with 8.
fn world_with_17_obligations(version: u32, mode: &str) -> World {
    let obligations = |team: &str, count| (0..count).map(|n| format!("x-{team}-{n}")).collect::<Vec<_>>().join(", ");
    let source = format!(
        "name: poison\nversion: 1\nmode: {mode}
tools: [{{name: work, class: job, action: do, inputs: {{text: {{type: string}}}}}}]
principals: [{{subject: 'agent-*', capabilities: [{{class: job, actions: [do]}}]}}]
rules:
  - {{id: rewrite, match: {{parameters: {{text: {{in: [raw]}}}}}}, decision: compute, compute: {{set: {{text: clean}}}}, obligations: [{}]}}
  - {{id: block, match: {{parameters: {{text: {{in: [clean]}}}}}}, decision: deny, obligations: [{}]}}",
        obligations("a", 9),
        obligations("b", 8)
    );
    let mut world = World::ready(1_301);
    activate_version(&mut world, version);
    activate_source(&mut world, &source);
    world
}

const RAW: &str = r#"{"text":"raw"}"#;

#[test]
fn too_many_obligations_of_a_denied_replacement_are_a_policy_error() {
    let mut codes = [ComputeRejected, RuleDenied, PolicyError];
    codes.sort();
    denied(&ask(&mut world_with_17_obligations(13, "enforce"), "work", RAW), &codes);
    let mut world = world_with_17_obligations(13, "observe");
    let decision = ask(&mut world, "work", RAW);
    softened(&decision, &codes);
    assert_eq!(decision.effects.obligations.len(), 9, "those of the call that runs");
    replays(&world);
}

#[test]
fn an_amount_that_cannot_be_read_back_does_not_evade_the_baseline() {
    for mode in ["enforce", "observe"] {
        let source = format!(
            "name: sums\nversion: 1\nmode: {mode}
tools: [{{name: work, class: job, action: do, inputs: {{x: {{type: number}}}}}}]
principals: [{{subject: 'agent-*', capabilities: [{{class: job, actions: [do]}}]}}]
contract: [{{id: sum, tools: [work], require: [{{sum: x, per: day, op: '!=', value: 0}}]}}]
rules: [{{id: rest, match: {{}}, decision: allow}}]"
        );
        let mut world = World::ready(1_303);
        activate_version(&mut world, 12);
        activate_source(&mut world, &source);
        let baseline =
            "name: two\nversion: 1\ntools: [{name: work, class: job, action: do, inputs: {x: {type: number}}}]
contract: [{id: two, tools: [work], require: [{count: '*', per: day, op: '<=', value: 2}]}]";
        activate_baseline(&mut world, baseline);
        for amount in ["1e999", "10e999", "10e999", "10e999"] {
            assert_eq!(ask(&mut world, "work", &format!(r#"{{"x":{amount}}}"#)).effective, Verdict::Allow, "uncounted");
        }
        activate_version(&mut world, 13);
        denied(&ask(&mut world, "work", r#"{"x":10e999}"#), &[PolicyError]);
        replays(&world);
    }
}

/// Redeems the newest decision, and returns the command that completes it.
fn redeem_newest(world: &mut World) -> CommandBody {
    let (_, token) = world.seen.tokens.last().unwrap().clone();
    let redeemed = world.send(me(), CommandBody::Execution(Box::new(ExecutionCommand::Redeem(token.clone()))));
    assert!(matches!(redeemed, CommandAnswer::Ruled { verdict: Verdict::Allow, .. }), "{redeemed:?}");
    CommandBody::Execution(Box::new(ExecutionCommand::Complete(Complete {
        decision_id: token.decision_id,
        seq: token.seq,
        status: Completion::Success,
        duration_ms: 1,
        content_type: "text/plain".into(),
        output: b"done".to_vec(),
        redacted: None,
        taint: Vec::new(),
        fulfilled: Vec::new(),
        usage: None,
    })))
}

#[test]
fn a_call_that_version_12_stored_beyond_the_limits_completes_under_version_13() {
    let mut world = world_with_17_obligations(12, "observe");
    assert_eq!(ask(&mut world, "work", RAW).effects.obligations.len(), 17);
    let command = world.sent.last().unwrap().clone();
    world.through_snapshot();
    activate_version(&mut world, 13);
    let repeated = world.send_command(command);
    assert!(matches!(repeated, CommandAnswer::Decided { replayed: true, terms, .. } if terms.obligations.len() == 17));
    let complete = redeem_newest(&mut world);
    let completed = world.send(me(), complete);
    assert!(matches!(&completed, CommandAnswer::Ruled { details, .. } if details.len() == 17), "{completed:?}");
    replays(&world);
}

/// No known command exceeds a limit that `decide` overlooks, so this test plants a record from which the response grows too long.
#[test]
fn only_version_13_refuses_a_command_that_would_exceed_a_limit() {
    for version in [12, 13] {
        let mut world = world_with_17_obligations(version, "observe");
        ask(&mut world, "work", RAW);
        let key = StateKey::Outstanding(world.machine.size().0 - 1);
        let complete = redeem_newest(&mut world);
        let Some(Record::Outstanding(mut call)) = world.state.get(&key).as_deref().cloned() else { panic!("no call") };
        let obligation = |n| Obligation { kind: format!("x-{n}"), required: true, params: Vec::new() };
        call.obligations = (0..=PAIRS_MAX).map(obligation).collect();
        world.state.commit(&[(key, Some(Arc::new(Record::Outstanding(call))))], &[]);
        if version == 12 {
            assert!(matches!(world.send(me(), complete), CommandAnswer::Ruled { .. }));
        } else {
            assert!(matches!(world.refused(me(), complete), Refusal::Malformed { field: "details", .. }));
            ask(&mut world, "work", RAW);
        }
    }
}

/// A state that panics when a request of a later minute is remembered, which happens after its entries have changed the state.
struct FaultyState<'a>(&'a MemoryState);

impl StateRead for FaultyState<'_> {
    fn get(&self, key: &StateKey) -> Option<Arc<Record>> {
        assert!(
            !matches!(key, StateKey::RequestBucket(minute) if *minute > START_MICROS / (60 * SECOND)),
            "on purpose"
        );
        self.0.get(key)
    }

    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        self.0.bundle(hash)
    }
}

#[test]
fn a_panic_after_the_decision_refuses_its_command_and_no_other() {
    let (mut world, mut without) = (World::ready(1_302), World::ready(1_302));
    let [first, mut faulty, last] = [(); 3].map(|()| world.command(me(), mail()));
    faulty.request_id = RequestId::new(START_MICROS / 1_000 + 120_000, [1; 10]);
    let batch = Batch { commands: vec![first.clone(), faulty, last.clone()] };
    let applied = world.machine.apply(&FaultyState(&world.state), &batch, &position(99));
    assert_eq!(applied.answers[1], CommandAnswer::Refused(Refusal::KernelFault));
    assert_eq!(applied.state, without.apply(vec![first, last]).state);
    assert_eq!(world.summary(), without.summary());
}
