//! Kernel version 13: an agent cannot take back the charges of a call that a named executor runs with a credential of the same subject.

use assent_kernel::command::{Caller, CommandBody, Complete, Completion, Evaluate, ExecutionCommand, Usage};
use assent_kernel::event::{EventBody, ToolResponse};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::verdict::Verdict::{Allow, Deny};
use assent_ledger::entry::Entry;

use crate::call_lifecycle::{me, pay, replays, world_at};
use crate::support::calls::{activate_source, decide};
use crate::support::*;

const SOURCE: &str = "
name: desk
version: 1
tools: [{name: pay, class: any, action: do, category: reversible_write, schema: {type: object}}]
principals: [{subject: 'agent-*', capabilities: [{class: any, actions: [do]}]}]
contract: [{id: daily, tools: [pay], require: [{sum: amount, per: day, op: '<=', value: 250}]}]
rules: [{id: rest, match: {}, decision: allow, obligations: [x-mask]}]
";

fn other() -> Caller {
    Caller { credential: "key-other".into(), ..me() }
}

fn world() -> World {
    let mut world = world_at(13, SOURCE);
    world.must(admin("acme"), credential_of(&other()));
    world
}

fn payment() -> Evaluate {
    payment_of(250)
}

fn payment_of(amount: i64) -> Evaluate {
    let mut call = pay(amount);
    call.context.fulfils = Some(vec!["x-mask".into()]);
    call
}

/// Decides and redeems the payment, and returns a report of its failure.
fn start(world: &mut World, caller: &Caller, executor: Option<&str>) -> Complete {
    start_call(world, caller, executor, payment())
}

fn start_call(world: &mut World, caller: &Caller, executor: Option<&str>, call: Evaluate) -> Complete {
    let request = world.command(caller.clone(), evaluate(call));
    let audience = executor.map(str::to_owned);
    let redeem = ExecutionCommand::RedeemEvaluated { evaluated: request.request_id, subject: None, audience };
    let CommandAnswer::Decided { decision_id, seq, .. } = world.send_command(request) else { panic!() };
    let redeemed = world.send(caller.clone(), CommandBody::Execution(Box::new(redeem)));
    assert!(matches!(redeemed, CommandAnswer::Ruled { verdict: Allow, .. }), "{redeemed:?}");
    let (output, taint, fulfilled, redacted) = Default::default();
    let (status, content_type, usage) = (Completion::Failure, "application/json".into(), Some(Usage::default()));
    Complete { decision_id, seq, status, duration_ms: 1, content_type, output, redacted, taint, fulfilled, usage }
}

fn report(world: &mut World, caller: Caller, report: Complete) -> ToolResponse {
    world.send(caller, CommandBody::Execution(Box::new(ExecutionCommand::Complete(report))));
    let entry = Entry::parse(world.leaves.last().unwrap()).unwrap();
    let Some(Ok(EventBody::ToolResponse(recorded))) = EventBody::from_value(&entry.kind, &entry.body) else { panic!() };
    *recorded
}

#[test]
fn another_credential_neither_suspends_nor_frees_the_call_of_a_named_executor() {
    let mut world = world();
    let failure = start(&mut world, &me(), Some("gateway"));
    let pause = Complete { status: Completion::Suspended, ..failure.clone() };
    assert_eq!(report(&mut world, other(), pause).verdict, Deny);
    let recorded = report(&mut world, other(), failure.clone());
    assert_eq!((recorded.verdict, recorded.status, recorded.usage), (Allow, Completion::Unknown, None));
    let presumed = Complete { status: Completion::PresumedFailure, ..failure.clone() };
    assert_eq!(report(&mut world, other(), presumed).status, Completion::Unknown);
    assert_eq!(decide(&mut world, payment()).verdict, Deny);
    // The executor's own report still counts.
    assert_eq!(report(&mut world, me(), failure).status, Completion::Failure);
    assert_eq!(decide(&mut world, payment()).verdict, Allow);
    replays(&world);
}

#[test]
fn another_credential_makes_no_room_by_claiming_a_success() {
    for (reporter, verdict) in [(other(), Deny), (me(), Allow)] {
        let mut world = world();
        activate_source(&mut world, &SOURCE.replace("per: day", "per: day, negative: subtract"));
        let failure = start_call(&mut world, &me(), Some("gateway"), payment_of(-50));
        assert_eq!(report(&mut world, reporter, Complete { status: Completion::Success, ..failure }).verdict, Allow);
        assert_eq!(decide(&mut world, payment_of(300)).verdict, verdict);
        replays(&world);
    }
}

#[test]
fn resuming_a_call_gives_no_right_to_free_it() {
    let mut world = world();
    let pause = Complete { status: Completion::Suspended, ..start(&mut world, &me(), Some("gateway")) };
    assert_eq!(report(&mut world, me(), pause).verdict, Allow);
    let failure = start(&mut world, &other(), None);
    assert_eq!(report(&mut world, other(), failure).status, Completion::Unknown);
    assert_eq!(decide(&mut world, payment()).verdict, Deny);
    replays(&world);
}

#[test]
fn an_agent_that_runs_its_own_call_reports_a_failure_with_a_renewed_credential() {
    let mut world = world();
    let failure = start(&mut world, &me(), None);
    assert_eq!(report(&mut world, other(), failure).status, Completion::Failure);
    assert_eq!(decide(&mut world, payment()).verdict, Allow);
}
