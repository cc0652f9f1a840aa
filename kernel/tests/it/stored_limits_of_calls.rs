//! The limits of a call's lifecycle, which the short random ledgers of `stored_limits` cannot reach. `World::apply` reads back every record.

use assent_kernel::command::{ApprovalAction, CommandBody, Completion, Evaluate, QuestionAnswer};
use assent_kernel::limits::{JUSTIFICATION_BYTES_MAX, SUSPENDED_CALLS_MAX, SUSPENSIONS_MAX};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode::{PolicyError, RateExceeded, TooManyWaiting};
use assent_kernel::refusal::Refusal;
use assent_kernel::verdict::Verdict;

use crate::call_lifecycle::{for_user, me, pay, runs, vote, world_at};
use crate::support::World;
use crate::support::calls::{activate_baseline, decide, denied};

/// Equals the kernel's private `INDEXED_APPROVALS_MAX`.
const END_USERS_MAX: usize = 2_000;

fn world_that(decision: &str) -> World {
    let source = format!(
        "name: desk\nversion: 1
tools: [{{name: pay, class: any, action: do, schema: {{type: object}}}}]
principals: [{{subject: 'agent-*', capabilities: [{{class: any, actions: [do]}}]}}]
limits: {{repeats: 10000}}
rules: [{{id: all, match: {{}}, decision: {decision}}}]"
    );
    world_at(13, &source)
}

/// Expects a recorded denial. A refusal would mean that only the final check before storage caught the limit.
fn cannot_suspend(world: &mut World, call: Evaluate) {
    assert!(!runs(world, call, Completion::Suspended));
    let answer = world.answers.last().unwrap();
    assert!(matches!(answer, CommandAnswer::Ruled { codes, .. } if *codes == [RateExceeded]), "{answer:?}");
    world.through_snapshot();
}

#[test]
fn a_call_is_suspended_up_to_the_limit() {
    let mut world = world_that("allow");
    for count in 0..SUSPENSIONS_MAX {
        assert!(runs(&mut world, pay(1), Completion::Suspended), "{count}");
    }
    cannot_suspend(&mut world, pay(1));
}

#[test]
fn a_run_holds_suspended_calls_up_to_the_limit() {
    let mut world = world_that("allow");
    for amount in (1..).take(SUSPENDED_CALLS_MAX) {
        assert!(runs(&mut world, pay(amount), Completion::Suspended), "{amount}");
    }
    cannot_suspend(&mut world, pay(0));
    assert!(runs(&mut world, pay(1), Completion::Success));
    assert!(runs(&mut world, pay(-1), Completion::Suspended), "a finished call frees its place");
}

#[test]
fn a_call_is_approved_for_end_users_up_to_the_limit() {
    let mut world = world_that("escalate");
    for user in 0..END_USERS_MAX {
        let waiting = decide(&mut world, for_user(&user.to_string(), pay(1)));
        assert_eq!(waiting.verdict, Verdict::Escalate, "{user}: {:?}", waiting.codes);
        vote(&mut world, &waiting, ApprovalAction::Approve);
    }
    denied(&decide(&mut world, for_user("another", pay(1))), &[RateExceeded, TooManyWaiting]);
    world.through_snapshot();
    // The subject's index of approvals is full too.
    assert_eq!(decide(&mut world, pay(2)).verdict, Verdict::Escalate);
    assert!(runs(&mut world, for_user("0", pay(1)), Completion::Success));
}

#[test]
fn a_call_that_needs_more_approvers_than_can_vote_is_denied() {
    let roles: Vec<String> = (0..16).map(|number| format!("r{number}")).collect();
    let mut world = world_that(&format!("escalate, approval: {{roles: [{}]}}", roles.join(", ")));
    assert_eq!(decide(&mut world, pay(1)).verdict, Verdict::Escalate);
    let baseline = "name: b\nversion: 1\nrules: [{id: b, match: {}, decision: escalate, approval: {role: other}}]";
    activate_baseline(&mut world, baseline);
    denied(&decide(&mut world, pay(2)), &[PolicyError]);
}

#[test]
fn an_answer_is_recorded_up_to_the_limit() {
    let mut world = world_that("escalate");
    let waiting = decide(&mut world, pay(1));
    vote(&mut world, &waiting, ApprovalAction::RequestMoreInfo);
    let answer = |bytes| {
        let approval = waiting.effects.approval.clone().unwrap();
        CommandBody::AnswerQuestion(Box::new(QuestionAnswer::new(approval, None, vec![b'x'; bytes])))
    };
    let checked = world.command(me(), answer(JUSTIFICATION_BYTES_MAX + 1)).check();
    assert!(matches!(checked, Err(Refusal::Malformed { field: "answer", .. })), "{checked:?}");
    world.must(me(), answer(JUSTIFICATION_BYTES_MAX));
}
