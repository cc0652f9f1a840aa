//! Kernel version 13: a failure that the executor only presumes keeps its amount, and only a success makes room in a net sum.

use std::fmt::Display;

use assent_kernel::command::Completion::{self, Failure, NotObserved, PresumedFailure, Success, Unknown};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_kernel::verdict::Verdict::{Allow, Deny};

use crate::call_lifecycle::{for_user, pay, replays, world_at};
use crate::facts::{PENDING, cancel, desk, look_up, refund};
use crate::support::World;
use crate::support::calls::{activate_baseline, activate_source, in_run};
use crate::support::desk::*;
use crate::support::spending::{complete, me};

const TOOLS: &str = "tools: [{name: pay, class: any, action: do, schema: {type: object}}]";

fn policy(limit: &str) -> String {
    format!("form: short\ntools: [pay]\n{limit}\nrules: [{{decision: allow}}]")
}

fn under(limit: &str) -> World {
    world_at(13, &policy(limit))
}

fn contract(bounds: &[impl Display]) -> String {
    let require: Vec<_> = bounds.iter().map(|bound| format!("{{sum: amount, {bound}}}")).collect();
    format!("contract: [{{id: cap, tools: [pay], require: [{}]}}]", require.join(", "))
}

fn fail(world: &mut World, amount: i64, status: Completion) {
    start(world, for_user("ann", pay(amount))).finish(world, status, "{}");
}

#[test]
fn only_a_known_failure_returns_an_amount() {
    for limit in [
        &contract(&["per: day, op: '<=', value: 100"]),
        &contract(&["per: run, op: '<', value: 101"]),
        "budgets: [{id: cap, amount: args.amount, key: end_user, limit: 100, per: day}]",
    ] {
        let mut world = under(limit);
        fail(&mut world, 100, Failure);
        fail(&mut world, 60, PresumedFailure);
        world.through_snapshot();
        assert_eq!([41, 40].map(|amount| verdict(&mut world, for_user("ann", pay(amount)))), [Deny, Allow], "{limit}");
        replays(&world);
    }
}

#[test]
fn only_a_success_makes_room_in_a_net_sum() {
    let (cap, floor) = ("op: '<=', value: 100, negative: subtract", "op: '>=', value: -100");
    // The outcome of a call of 50 or -50, and how far the sum can then go in the same and in the opposite direction.
    let outcomes = [
        (None, 50, 100),
        (Some(Unknown), 50, 100),
        (Some(NotObserved), 50, 100),
        (Some(PresumedFailure), 50, 100),
        (Some(Failure), 100, 100),
        (Some(Success), 50, 150),
    ];
    for (bounds, per, is_baseline) in [
        (&[cap][..], "day", false),
        (&[floor], "run", true),
        (&[cap, floor], "run", false),
        (&[cap, floor], "day", true),
    ] {
        let written: Vec<_> = bounds.iter().map(|bound| format!("per: {per}, {bound}")).collect();
        let contract = contract(&written);
        for ((outcome, same, opposite), sign) in outcomes.into_iter().flat_map(|row| [(row, 1), (row, -1)]) {
            let mut world = under(if is_baseline { "" } else { &contract });
            if is_baseline {
                activate_baseline(&mut world, &format!("name: base\nversion: 1\n{TOOLS}\n{contract}\nrules: []"));
            }
            let first = start(&mut world, pay(50 * sign));
            outcome.into_iter().for_each(|status| first.finish(&mut world, status, "{}"));
            world.through_snapshot();
            for (bound, direction) in [(cap, 1), (floor, -1)].into_iter().filter(|(bound, _)| bounds.contains(bound)) {
                let most = direction * if direction == sign { same } else { opposite };
                let beyond = verdict(&mut world, pay(most + direction));
                assert_eq!(beyond, Deny, "{contract}: {bound} after {outcome:?} of {sign}");
                fail(&mut world, most, Failure);
            }
            replays(&world);
        }
    }
}

#[test]
fn a_credit_stays_pending_under_a_later_cap() {
    let earlier = ["op: '<=', value: 100, negative: subtract", "op: '>=', value: -100", "op: '!=', value: 7"];
    for (per, bound) in ["day", "run"].into_iter().flat_map(|per| earlier.map(|bound| (per, bound))) {
        let cap = format!("per: {per}, op: '<=', value: 100");
        let mut world = under(&contract(&[format!("per: {per}, {bound}")]));
        let credit = start(&mut world, pay(-50));
        activate_source(&mut world, &policy(&contract(&[cap])));
        assert_eq!([101, 100].map(|amount| verdict(&mut world, pay(amount))), [Deny, Allow], "{per} {bound}");
        credit.finish(&mut world, Success, "{}");
        assert_eq!([51, 50].map(|amount| verdict(&mut world, pay(amount))), [Deny, Allow], "{per}");
        replays(&world);
    }
}

#[test]
fn a_failed_credit_makes_no_room_even_if_its_refund_has_too_many_digits() {
    let exactly = |amount: &str| in_run("pay", &format!(r#"{{"amount":{amount}}}"#), "run-1");
    let (nearly_one, rest) = (format!("0.{}", "9".repeat(37)), format!("0.{}1", "0".repeat(36)));
    for per in ["day", "run"] {
        let mut world = under(&contract(&[format!("per: {per}, op: '<=', value: 100, negative: subtract")]));
        let debit = start(&mut world, exactly(&nearly_one));
        for amount in [&rest, "99"] {
            start(&mut world, exactly(amount)).finish(&mut world, Success, "{}");
        }
        let credit = start(&mut world, pay(-100));
        debit.finish(&mut world, Failure, "{}");
        credit.finish(&mut world, Failure, "{}");
        verdict(&mut world, exactly(&nearly_one));
        assert_eq!(verdict(&mut world, pay(2)), Deny, "{per}");
        replays(&world);
    }
}

#[test]
fn a_write_may_have_changed_its_facts_and_a_read_has_not() {
    for (status, again) in [(Failure, Allow), (PresumedFailure, Deny)] {
        let mut world = desk();
        look_up(&mut world, PENDING);
        start(&mut world, call("get_order", "{}")).finish(&mut world, status, "{}");
        assert_eq!(verdict(&mut world, cancel()), Allow);
        start(&mut world, refund(5)).finish(&mut world, status, "{}");
        assert_eq!(verdict(&mut world, refund(6)), again);
        replays(&world);
    }
}

#[test]
fn version_12_refuses_the_status() {
    let rest = "principals: [{subject: '*', capabilities: [{class: any, actions: [do]}]}]\nrules: [{id: all, match: {}, decision: allow}]";
    let mut world = world_at(12, &format!("name: desk\nversion: 1\n{TOOLS}\n{rest}"));
    let report = start(&mut world, pay(1)).outcome(PresumedFailure, "{}");
    let answer = world.send(me(), complete(report));
    assert!(matches!(answer, CommandAnswer::Refused(Refusal::NeedsKernel { .. })), "{answer:?}");
}
