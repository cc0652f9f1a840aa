//! A key is absent from a deny list only after a recent and complete look-up that no write can have outdated.

use assent_kernel::bundle::check;
use assent_kernel::command::Completion::{Failure, Success, Unknown};
use assent_kernel::event::OUTPUT_ROLE;
use assent_kernel::verdict::Verdict::{self, Allow, Deny};

use crate::call_lifecycle::{for_user, replays, world_at};
use crate::facts::pay;
use crate::support::World;
use crate::support::calls::activate_source;
use crate::support::desk::*;
use crate::support::erasure::erase_all;

const DENY_LIST: &str = "form: short
limits: {strikes: 99}
tools: [pay, {name: unblock, forget: [{fact: flagged, key: args.to}]}, {name: list, category: read, forget: [{fact: flagged}], remember: [{fact: flagged, each: result, key: item, max_age: 1m}]}]
rules: [{tool: pay, condition: args.to in facts.flagged, decision: deny}, {decision: allow}]";

fn verdicts(world: &mut World) -> [Verdict; 2] {
    ["A", "B"].map(|to| verdict(world, for_user("ann", pay(to))))
}

#[test]
fn a_deny_list_needs_a_recent_unfiltered_look_up_of_the_same_end_user() {
    let spoilers: [fn(&mut World); 6] = [
        |world| {
            let slow = start(world, for_user("ann", call("list", "{}")));
            world.clock += 31_000_000;
            slow.finish(world, Success, r#"["A"]"#);
            world.clock += 30_000_000;
        },
        |world| start(world, for_user("ann", call("unblock", r#"{"to":"A"}"#))).finish(world, Failure, ""),
        |world| world.clock += 61_000_000,
        |world| perform(world, for_user("ann", call("list", r#"{"page":2}"#)), "[]"),
        |world| perform(world, for_user("bob", call("list", "{}")), "[]"),
        |world| {
            erase_all(world, OUTPUT_ROLE);
            perform(world, for_user("bob", call("list", "{}")), "[]");
        },
    ];
    for (number, spoil) in spoilers.into_iter().enumerate() {
        let mut world = world_at(13, DENY_LIST);
        assert_eq!(verdicts(&mut world), [Deny, Deny], "before the first look-up");
        perform(&mut world, for_user("ann", call("list", "{}")), r#"["A"]"#);
        world.through_snapshot();
        assert_eq!(verdicts(&mut world), [Deny, Allow]);
        spoil(&mut world);
        assert_eq!(verdicts(&mut world), [Deny, Deny], "{number}");
        perform(&mut world, for_user("ann", call("list", "{}")), r#"["B"]"#);
        assert_eq!(verdicts(&mut world), [Allow, Deny], "{number}");
    }
}

#[test]
fn a_slow_list_does_not_lift_a_newer_block() {
    let block = "[pay, {name: block, remember: [{fact: flagged, key: args.to}]},";
    let mut world = world_at(13, &DENY_LIST.replace("[pay,", block));
    perform(&mut world, for_user("ann", call("list", "{}")), "[]");
    assert_eq!(verdicts(&mut world), [Allow, Allow]);
    let slow = start(&mut world, for_user("ann", call("list", "{}")));
    perform(&mut world, for_user("ann", call("block", r#"{"to":"A"}"#)), "true");
    slow.finish(&mut world, Success, "[]");
    assert_eq!(verdict(&mut world, for_user("ann", pay("A"))), Deny);
}

#[test]
fn a_deny_list_is_unknown_from_a_bad_refresh_until_a_good_one() {
    let list = |user| for_user(user, call("list", "{}"));
    let results =
        [r#"{"error":"timeout"}"#, r#"{"content":[]}"#, r#"["DE[redacted]"]"#].map(|result| (Success, result));
    for (status, result) in results.into_iter().chain([(Failure, ""), (Unknown, "")]) {
        let mut world = world_at(13, DENY_LIST);
        perform(&mut world, list("ann"), r#"["A"]"#);
        assert_eq!(verdicts(&mut world), [Deny, Allow]);
        start(&mut world, list("ann")).finish(&mut world, status, result);
        assert_eq!(verdicts(&mut world), [Deny, Deny], "{status:?}");
        perform(&mut world, list("ann"), r#"["B"]"#);
        assert_eq!(verdicts(&mut world), [Allow, Deny], "{status:?}");
        start(&mut world, list("ann")).finish(&mut world, status, result);
        perform(&mut world, list("bob"), "[]");
        assert_eq!(verdicts(&mut world), [Deny, Deny], "another end user's list lifts nothing");
        replays(&world);
    }
}

#[test]
fn a_deny_list_is_unknown_until_a_write_that_timed_out_is_settled() {
    for loses_clause in [false, true] {
        let mut world = world_at(13, DENY_LIST);
        let write = start(&mut world, for_user("ann", call("unblock", r#"{"to":"A"}"#)));
        write.finish(&mut world, Unknown, "");
        perform(&mut world, for_user("ann", call("list", "{}")), "[]");
        world.through_snapshot();
        assert_eq!(verdicts(&mut world), [Deny, Allow]);
        if loses_clause {
            activate_source(&mut world, &DENY_LIST.replace(", forget: [{fact: flagged, key: args.to}]", ""));
        }
        perform(&mut world, for_user("ann", call("list", "{}")), "[]");
        write.finish(&mut world, Success, "");
        assert_eq!(verdicts(&mut world), [Deny, Deny], "the list predates the outcome");
        perform(&mut world, for_user("ann", call("list", "{}")), "[]");
        assert_eq!(verdicts(&mut world), [Allow, Allow], "{loses_clause}");
        replays(&world);
    }
}

#[test]
fn a_write_holds_its_list_across_a_rename_and_back() {
    let mut world = world_at(13, DENY_LIST);
    let write = start(&mut world, for_user("ann", call("unblock", r#"{"to":"A"}"#)));
    for (source, is_reported) in [(DENY_LIST.replace("flagged", "other"), false), (DENY_LIST.replace("1m", "2m"), true)]
    {
        activate_source(&mut world, &source);
        perform(&mut world, for_user("ann", call("list", "{}")), "[]");
        if !is_reported {
            write.finish(&mut world, Unknown, "");
        }
    }
    assert_eq!(verdicts(&mut world), [Deny, Allow]);
    replays(&world);
}

#[test]
fn a_new_look_up_replaces_one_that_hangs_and_one_of_an_earlier_policy() {
    let mut world = world_at(13, DENY_LIST);
    let hung = start(&mut world, for_user("ann", call("list", "{}")));
    world.clock += 1_000_000;
    perform(&mut world, for_user("ann", call("list", "{}")), r#"["A"]"#);
    assert_eq!(verdicts(&mut world), [Deny, Allow]);
    hung.finish(&mut world, Success, "[]");
    assert_eq!(verdicts(&mut world), [Deny, Deny], "its late result lifts no block");
    world.clock += 1_000_000;
    activate_source(&mut world, &DENY_LIST.replace("key: item", "key: string(item)"));
    assert_eq!(verdicts(&mut world), [Deny, Deny]);
    perform(&mut world, for_user("ann", call("list", "{}")), r#"["B"]"#);
    assert_eq!(verdicts(&mut world), [Allow, Deny]);
    replays(&world);
}

#[test]
fn lint_finds_a_deny_list_that_needs_no_look_up() {
    let warns =
        |source: &str| check(source.as_bytes()).1.iter().any(|lint| lint.message.contains("never calls `list`"));
    assert!(!warns(DENY_LIST));
    for open in [
        DENY_LIST.replace("category: read", "category: external_effect"),
        DENY_LIST.replace("forget: [{fact: flagged}], ", ""),
    ] {
        let with = |rule: &str| warns(&open.replace("args.to in facts.flagged, decision: deny", rule));
        assert!(warns(&open) && with("'!(args.to in facts.flagged)', decision: allow"));
        assert!(with("'facts.flagged.exists(key, key == args.to)', decision: escalate"));
        assert!(!with("'!(args.to in facts.flagged)', decision: deny"), "an allow list");
    }
}
