//! What kernel version 5 decides in another way than the one before it: an approval stands for its call until it is used or expires.

use std::convert::Infallible;

use assent_kernel::command::{
    ApprovalAction, CallContext, CommandBody, ControlCommand, Evaluate, ExecutionCommand, Redeem, RunCommand,
    RunRequest,
};
use assent_kernel::decide::request_hash;
use assent_kernel::reason::ReasonCode::{self, *};
use assent_kernel::replay::replay;
use assent_kernel::state::StateKey;
use assent_kernel::state::keys::RunMode;
use assent_kernel::verdict::Verdict::{Allow, Compute, Deny, Escalate};
use assent_ledger::ids::NodeId;

use crate::approvals::{
    GRANTS, PAY, Seen, activate_source, again, answer, heard, me, person, seen, wait_for, world, yes,
};
use crate::support::archive::archive_of;
use crate::support::*;

/// The same payment as `PAY`, written in another way.
const PAY_AGAIN: &str = r#"{ "account": "pr\u0069mary", "amount_usd": 4.0e3 }"#;

pub(super) fn version_5() -> CommandBody {
    let supports = vec![NodeId(1), NodeId(2), NodeId(3)];
    control(ControlCommand::ActivateKernelVersion { version: 5, supports })
}

fn standing(seed: u64) -> World {
    let mut world = world(seed);
    world.must(operator(), version_5());
    world
}

fn ask(world: &mut World, inputs: &str) -> Seen {
    seen(world.send(me(), evaluate(call("pay.send", inputs))))
}

fn approved(world: &mut World) -> String {
    let (_, approval) = wait_for(world, call("pay.send", PAY));
    assert_eq!(heard(world, person("alice"), yes(&approval)), (Allow, Approved, true));
    approval
}

pub(super) fn redeem(world: &mut World, decision: &Seen, inputs: &str) -> ReasonCode {
    let bundle = assent_kernel::bundle::compile(GRANTS.as_bytes()).unwrap();
    let schema = bundle.tool("pay.send").unwrap().schema_hash();
    let redeem = Redeem {
        decision_id: decision.id.clone(),
        seq: decision.seq,
        request_hash: request_hash(&tenant("acme"), Some("agent-1"), &call("pay.send", inputs), Some(&schema)),
        request_salt: decision.salt,
        audience: None,
    };
    match world.send(me(), CommandBody::Execution(Box::new(ExecutionCommand::Redeem(redeem)))) {
        assent_kernel::machine::CommandAnswer::Ruled { codes, .. } => codes[0],
        other => panic!("{other:?}"),
    }
}

/// Nothing is left of approvals that were used or are over.
fn nothing_stands(world: &World) {
    let left = world.state.records().filter(|(key, _)| {
        matches!(key, StateKey::StandingApproval(..) | StateKey::ApprovedDecision(_) | StateKey::PendingCall(..))
    });
    assert_eq!(left.count(), 0);
}

/// The record decides itself again.
pub(super) fn replays(world: &World) {
    let archive = archive_of(world.sent.clone());
    let mut found = Vec::new();
    let entries = archive.entries.iter().cloned().map(Ok::<_, Infallible>);
    replay(entries, &archive, |finding| found.push(finding)).unwrap();
    assert_eq!(found, []);
}

#[test]
fn an_approved_call_is_found_under_any_request_id_and_runs_once() {
    let mut world = standing(601);
    let (first, approval) = wait_for(&mut world, call("pay.send", PAY));
    let joined = world.command(me(), evaluate(call("pay.send", PAY_AGAIN)));
    let applied = world.apply(vec![joined.clone()]);
    assert_eq!(applied.entries.len(), 1, "people are asked once");
    assert_eq!(seen(applied.answers[0].clone()).terms.approval.as_ref(), Some(&approval));
    assert_eq!(heard(&mut world, person("alice"), yes(&approval)), (Allow, Approved, true));
    let of_first = again(&mut world, &first);
    assert_eq!(of_first.verdict, Allow);
    assert_eq!(again(&mut world, &joined), of_first, "both requests get the same answer");
    world.through_snapshot();

    let now = ask(&mut world, PAY_AGAIN);
    assert_eq!((now.verdict, now.codes.contains(&Approved)), (Allow, true));
    assert_eq!(redeem(&mut world, &of_first, PAY), DecisionUnknown, "people have agreed to one execution");
    assert_eq!(redeem(&mut world, &now, PAY_AGAIN), Redeemed);
    let next = ask(&mut world, PAY);
    assert_eq!(next.verdict, Escalate);
    assert_ne!(next.terms.approval, Some(approval));
    assert_eq!(
        heard(&mut world, person("alice"), answer(&next.terms.approval.unwrap(), ApprovalAction::Deny, &[])).0,
        Deny
    );
    nothing_stands(&world);
    replays(&world);
}

#[test]
fn an_approval_is_good_until_it_expires() {
    let mut world = standing(602);
    approved(&mut world);
    // The first decision is over after five minutes, the approval after ten.
    world.clock += 540 * SECOND;
    world.must(node(), CommandBody::Tick);
    let now = ask(&mut world, PAY);
    assert_eq!(now.verdict, Allow);
    assert!(now.terms.token_expires.unwrap().0 <= world.clock + 60 * SECOND, "no longer than the approval");
    world.clock += 61 * SECOND;
    assert_eq!(ask(&mut world, PAY).verdict, Escalate);
    world.clock += 1_200 * SECOND;
    world.must(node(), CommandBody::Tick);
    nothing_stands(&world);
    replays(&world);
}

#[test]
fn a_word_given_at_the_last_moment_lasts_as_long_as_its_decision() {
    let mut world = standing(603);
    let (_, approval) = wait_for(&mut world, call("pay.send", PAY));
    world.clock += 599 * SECOND;
    assert_eq!(heard(&mut world, person("alice"), yes(&approval)), (Allow, Approved, true));
    world.clock += 200 * SECOND;
    assert_eq!(ask(&mut world, PAY).verdict, Allow);
    world.clock += 101 * SECOND;
    assert_eq!(ask(&mut world, PAY).verdict, Escalate);
}

#[test]
fn a_condition_about_time_ends_the_approval() {
    let mut world = standing(604);
    let (_, approval) = wait_for(&mut world, call("pay.send", PAY));
    let soon = answer(&approval, ApprovalAction::Approve, &["expires_in_seconds:30"]);
    assert_eq!(heard(&mut world, person("alice"), soon), (Allow, Approved, true));
    world.clock += 20 * SECOND;
    let now = ask(&mut world, PAY);
    assert_eq!(now.verdict, Allow);
    world.clock += 11 * SECOND;
    assert_eq!(redeem(&mut world, &now, PAY), TokenExpired);
    assert_eq!(ask(&mut world, PAY).verdict, Escalate);
}

#[test]
fn what_people_put_in_its_place_runs_whoever_asks_again() {
    let mut world = standing(605);
    let (_, approval) = wait_for(&mut world, call("pay.send", PAY));
    let less = PAY.replace("4000", "30");
    let modify = answer(&approval, ApprovalAction::Modify(less.clone().into_bytes()), &[]);
    assert_eq!(heard(&mut world, person("alice"), modify), (Allow, Approved, true));
    let now = ask(&mut world, PAY_AGAIN);
    assert_eq!((now.verdict, now.terms.replacement.is_some()), (Compute, true));
    assert_eq!(redeem(&mut world, &now, &less), Redeemed);
    replays(&world);
}

#[test]
fn nothing_else_is_approved() {
    let mut world = standing(606);
    let approval = approved(&mut world);
    let other = |call: Evaluate| evaluate(call);
    for call in [
        call("pay.send", &PAY.replace("4000", "4001")),
        Evaluate {
            context: Box::new(CallContext { on_behalf_of: vec!["agent-1".into()], ..CallContext::default() }),
            ..call("pay.send", PAY)
        },
    ] {
        assert_ne!(seen(world.send(me(), other(call))).verdict, Allow);
    }
    // Whoever names the approval means the same.
    let context = Box::new(CallContext { approval_id: Some(approval), ..CallContext::default() });
    assert_eq!(seen(world.send(me(), evaluate(Evaluate { context, ..call("pay.send", PAY) }))).verdict, Allow);
}

#[test]
fn a_word_ends_with_the_policy_the_approver_or_the_agents_standing() {
    let another_policy = |world: &mut World| activate_source(world, &GRANTS.replace("version: 1", "version: 2"));
    let revoked = |world: &mut World| {
        let revoke = CommandBody::RevokeCredential { tenant: tenant("acme"), name: person("alice").credential };
        world.must(admin("acme"), revoke);
    };
    let quarantined = |world: &mut World| {
        let (tenant, run_id, justification) = (tenant("acme"), "r1".to_owned(), b"odd".to_vec());
        let run = |command| CommandBody::Run(Box::new(command));
        let mode = RunMode::Quarantined;
        let (of, id, why) = (tenant.clone(), run_id.clone(), justification.clone());
        world.must(admin("acme"), run(RunCommand::SetRunMode { tenant: of, run_id: id, mode, justification: why }));
        world.must(person("bob"), run(RunCommand::ReleaseQuarantine { tenant, run_id, justification }));
    };
    let changes: [&dyn Fn(&mut World); 3] = [&another_policy, &revoked, &quarantined];
    for (seed, change) in (610..).zip(changes) {
        let mut world = standing(seed);
        world.must(me(), CommandBody::OpenRun(RunRequest { run_id: "r1".into(), subject: None, parent_run_id: None }));
        approved(&mut world);
        assert_eq!(ask(&mut world, PAY).verdict, Allow, "{seed}");
        change(&mut world);
        assert_eq!(ask(&mut world, PAY).verdict, Escalate, "{seed}");
    }
}

#[test]
fn a_closed_run_does_not_end_what_people_are_asked() {
    let mut world = standing(607);
    let run = |id: &str| RunRequest { run_id: id.into(), subject: None, parent_run_id: None };
    let (first, approval) = wait_for(&mut world, Evaluate { run_id: Some("job-1".into()), ..call("pay.send", PAY) });
    world.must(me(), CommandBody::CloseRun(run("job-1")));
    assert_eq!(heard(&mut world, person("alice"), yes(&approval)), (Allow, Approved, true));
    assert_eq!(again(&mut world, &first).codes, [RunClosed]);
    let now = seen(world.send(me(), evaluate(Evaluate { run_id: Some("job-2".into()), ..call("pay.send", PAY) })));
    assert_eq!(now.verdict, Allow);
    replays(&world);
}

#[test]
fn what_was_set_aside_for_the_first_decision_is_there_for_the_next() {
    let mut world = standing(608);
    let once =
        GRANTS.to_owned() + "budgets:\n  - {id: once, unit: calls, limit: 1, per: day, match: {tool: pay.send}}\n";
    activate_source(&mut world, &once);
    approved(&mut world);
    let now = ask(&mut world, PAY);
    assert_eq!(now.verdict, Allow, "{:?}", now.codes);
    assert_eq!(redeem(&mut world, &now, PAY), Redeemed);
    assert_eq!(ask(&mut world, PAY).codes, [BudgetExceeded]);
    replays(&world);
}
